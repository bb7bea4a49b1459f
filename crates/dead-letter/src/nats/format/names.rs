//! The name of a consumer, and the names of the streams and subjects that Redrive derives from it.

use std::fmt;

use sha2::{Digest, Sha256};

/// The server's limit for streams and consumers.
const MAX_NAME_BYTES: usize = 255;
/// How much of each name is part of the name of Redrive's streams.
const MAX_PART_BYTES: usize = 100;

/// Follows the name of a dead-letter queue, in the name of the queue for its originals.
pub const ORIGINALS_QUEUE_SUFFIX: &str = "/originals";

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidNatsName {
    #[error(
        "{0:?} is not the name of a stream or a consumer: write 1 to 255 bytes without whitespace and without . * > / \\"
    )]
    Name(String),
    #[error(
        "{0:?} does not name a stream and its consumer: write STREAM{1}CONSUMER, such as ORDERS{1}billing"
    )]
    Pair(String, char),
}

pub fn check_name(name: &str) -> Result<(), InvalidNatsName> {
    let is_forbidden = |letter: char| letter.is_control() || " .*>/\\".contains(letter);
    if name.is_empty() || name.len() > MAX_NAME_BYTES || name.contains(is_forbidden) {
        return Err(InvalidNatsName::Name(name.to_owned()));
    }
    Ok(())
}

/// A consumer with its stream. Each of the two names is one literal token of a subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConsumerName {
    stream: String,
    consumer: String,
}

impl ConsumerName {
    pub fn new(stream: &str, consumer: &str) -> Result<Self, InvalidNatsName> {
        check_name(stream)?;
        check_name(consumer)?;
        Ok(Self { stream: stream.to_owned(), consumer: consumer.to_owned() })
    }

    pub fn from_queue(name: &str) -> Result<Self, InvalidNatsName> {
        Self::from_pair(name, '/')
    }

    pub fn from_work_queue(name: &str) -> Result<Self, InvalidNatsName> {
        Self::from_pair(name, '.')
    }

    fn from_pair(name: &str, separator: char) -> Result<Self, InvalidNatsName> {
        let (stream, consumer) =
            name.split_once(separator).ok_or_else(|| InvalidNatsName::Pair(name.to_owned(), separator))?;
        Self::new(stream, consumer)
    }

    pub fn stream(&self) -> &str {
        &self.stream
    }

    pub fn consumer(&self) -> &str {
        &self.consumer
    }

    /// `STREAM/CONSUMER`: the name of its dead-letter queue in the interface of the brokers.
    pub fn queue(&self) -> String {
        self.to_string()
    }

    /// `STREAM.CONSUMER`: its own name in the interface of the brokers.
    pub fn work_queue(&self) -> String {
        format!("{}.{}", self.stream, self.consumer)
    }

    pub fn dead_letter_stream(&self) -> String {
        self.own_stream("DLQ")
    }

    pub fn originals_stream(&self) -> String {
        self.own_stream("ORIGINALS")
    }

    pub fn advisory_stream(&self) -> String {
        self.own_stream("ADVISORIES")
    }

    /// The stream of `keepTerminated`, which is the same for all consumers of a stream.
    pub fn recent_stream(&self) -> String {
        to_stream_name("RECENT", &[self.stream()])
    }

    pub fn own_stream(&self, role: &str) -> String {
        to_stream_name(role, &[self.stream(), self.consumer()])
    }

    pub fn own_subject(&self, role: &str) -> String {
        format!("redrive.{role}.{}.{}", self.stream, self.consumer)
    }

    pub fn advisory_subjects(&self) -> [String; 2] {
        ["MAX_DELIVERIES", "MSG_TERMINATED"]
            .map(|kind| format!("$JS.EVENT.ADVISORY.CONSUMER.{kind}.{}.{}", self.stream, self.consumer))
    }

    /// With explicit acknowledgements, the server finds the message by its stream sequence alone.
    pub fn ack_subject(&self, sequence: u64) -> String {
        format!("$JS.ACK.{}.{}.1.{sequence}.1.0.0", self.stream, self.consumer)
    }
}

/// `REDRIVE_ROLE_STREAM_CONSUMER`. A hash follows if an underscore or a shortened name would make that ambiguous.
fn to_stream_name(role: &str, names: &[&str]) -> String {
    let parts = Vec::from_iter(names.iter().map(|name| &name[..name.floor_char_boundary(MAX_PART_BYTES)]));
    let plain = format!("REDRIVE_{role}_{}", parts.join("_"));
    if names.iter().all(|name| name.len() <= MAX_PART_BYTES && !name.contains('_')) {
        return plain;
    }
    format!("{plain}_{:.12x}", Sha256::digest(names.join("/")))
}

impl fmt::Display for ConsumerName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}", self.stream, self.consumer)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_of_streams_are_the_same_in_every_version() {
        let stream = |queue| ConsumerName::from_queue(queue).unwrap().dead_letter_stream();
        assert_eq!(stream("ORDERS/billing"), "REDRIVE_DLQ_ORDERS_billing");
        assert_eq!(stream("A_B/C"), "REDRIVE_DLQ_A_B_C_93eafc429a2e");
    }

    #[test]
    fn similar_and_long_names_get_different_valid_streams() {
        let long = "€".repeat(84);
        let queues =
            ["A_B/C", "A/B_C", "A_B/C_93eafc429a2e", &format!("{long}/{long}a"), &format!("{long}/{long}b")];
        let streams = queues.map(|queue| ConsumerName::from_queue(queue).unwrap().advisory_stream());
        streams.iter().for_each(|stream| check_name(stream).unwrap());
        assert_eq!(BTreeSet::from(streams).len(), queues.len());
    }

    #[test]
    fn name_that_would_change_a_subject_is_refused() {
        for queue in ["A", "A.b", "A/", "A/b/c", "A/b.c", "A/*", ">/b", "A/b c", "A/b\r\n"] {
            assert!(ConsumerName::from_queue(queue).is_err(), "{queue:?}");
        }
    }
}
