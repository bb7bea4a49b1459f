//! Reads the messages that the application's stream has republished for `keepTerminated`.

use futures::future::try_join_all;
use redrive_dead_letter::nats::format::{NatsTime, StoredMessage, StreamInfo};
use redrive_replay::nats::rewinds::{RepublishedMessage, SourceRewinds};

use super::batch::parallel_reads;
use crate::nats::client::{NatsClient, NatsError};

#[derive(Clone, Copy)]
pub(super) struct RepublishedStream<'a> {
    pub(super) client: &'a NatsClient,
    pub(super) stream: &'a StreamInfo,
}

impl RepublishedStream<'_> {
    /// The first original at the positions `from..=to`, with its position.
    pub(super) async fn next_original(
        self,
        mut from: u64,
        to: u64,
    ) -> Result<Option<(u64, StoredMessage)>, NatsError> {
        while from <= to
            && let Some(message) = self.client.next_message(&self.stream.config.name, from, ">").await?
            && message.sequence <= to
        {
            let position = message.sequence;
            match to_original(message) {
                Some(original) => return Ok(Some((position, original))),
                None => from = position + 1,
            }
        }
        Ok(None)
    }

    /// Halves each range that can hide a rewind, until its ends are neighbours.
    pub(super) async fn find_rewinds(self, rewinds: &mut SourceRewinds) -> Result<(), NatsError> {
        let end = self.stream.state.last_seq;
        let Some(oldest) = self.find_first(1, end).await? else { return Ok(()) };
        let newest = self.find_last(oldest, end).await?;
        let parallel = parallel_reads(self.client.max_payload().await?);
        let mut ranges = vec![(oldest, newest)];
        while !ranges.is_empty() {
            let mut next = ranges.split_off(ranges.len().saturating_sub(parallel));
            next.retain(|&(first, last)| rewinds.may_lie_between(first, last));
            let reads =
                next.iter().map(|(first, last)| self.find_middle(first.position + 1, last.position - 1));
            let middles = try_join_all(reads).await?;
            for ((first, last), middle) in next.into_iter().zip(middles) {
                match middle {
                    Some(middle) => ranges.extend([(first, middle), (middle, last)]),
                    None => rewinds.compare_neighbours(first, last),
                }
            }
        }
        rewinds.finish_check(oldest.time, newest.time);
        Ok(())
    }

    async fn find_first(self, from: u64, to: u64) -> Result<Option<RepublishedMessage>, NatsError> {
        let found = self.next_original(from, to).await?;
        Ok(found.map(|(position, original)| RepublishedMessage {
            position,
            sequence: original.sequence,
            time: original.time,
        }))
    }

    /// `None` only if the whole range is empty. Messages with a TTL leave gaps.
    async fn find_middle(self, from: u64, mut to: u64) -> Result<Option<RepublishedMessage>, NatsError> {
        while from <= to {
            let middle = from.midpoint(to);
            if let Some(message) = self.find_first(middle, to).await? {
                return Ok(Some(message));
            }
            to = middle - 1;
        }
        Ok(None)
    }

    async fn find_last(self, known: RepublishedMessage, end: u64) -> Result<RepublishedMessage, NatsError> {
        let mut last = self.find_first(end, end).await?.unwrap_or(known);
        while let Some(later) = self.find_middle(last.position + 1, end).await? {
            last = later;
        }
        Ok(last)
    }
}

/// Removes the headers that the server has appended. The publisher's own headers can have the same names.
fn to_original(republished: StoredMessage) -> Option<StoredMessage> {
    const FIRST_APPENDED: &[u8] = b"\r\nNats-Stream: ";
    let StoredMessage { mut headers, body, .. } = republished;
    let start = headers.windows(FIRST_APPENDED.len()).rposition(|window| window == FIRST_APPENDED)?;
    let appended = String::from_utf8(headers.split_off(start)).ok()?;
    headers.extend_from_slice(b"\r\n\r\n");
    let value = |prefix: &str| appended.lines().find_map(|line| line.strip_prefix(prefix));
    Some(StoredMessage {
        subject: value("Nats-Subject: ")?.to_owned(),
        sequence: value("Nats-Sequence: ")?.parse().ok()?,
        time: NatsTime::parse(value("Nats-Time-Stamp: ")?)?,
        headers,
        body,
    })
}
