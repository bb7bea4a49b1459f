//! Reads a stream by sequence, with several requests in flight. A read creates no consumer and changes nothing.

use futures::future::try_join_all;
use redrive_dead_letter::nats::format::{StoredMessage, StreamState};

use super::dead_letters::DeadLetterStream;
use crate::interface::BrokerError;

const MAX_REQUESTS: u64 = 128;

/// The maximum size of the messages of one batch. A larger message is read alone.
const BATCH_BYTES: u64 = 16 << 20;

/// Reads the messages that a stream had at one moment, and still has.
pub(super) struct SequenceReader {
    next: u64,
    last: u64,
    stream_bytes: u64,
    /// The number of sequences that the next batch asks for. It shrinks where most messages are deleted.
    width: u64,
}

impl SequenceReader {
    /// Begins behind the sequence `after`.
    pub(super) fn new(state: &StreamState, after: u64) -> Self {
        Self {
            next: state.first_seq.max(after.saturating_add(1)),
            last: state.last_seq,
            stream_bytes: state.bytes,
            width: MAX_REQUESTS,
        }
    }

    /// At most `limit` messages, in order. Empty only at the end, or for a limit of 0.
    pub(super) async fn read_batch(
        &mut self,
        stream: &DeadLetterStream,
        limit: u64,
    ) -> Result<Vec<StoredMessage>, BrokerError> {
        if self.next > self.last || limit == 0 {
            return Ok(Vec::new());
        }
        let DeadLetterStream { client, name, .. } = stream;
        let fitting = max_requests(self.stream_bytes, client.max_payload().await? as u64);
        let end = self.next.saturating_add(self.width.min(limit).min(fitting) - 1).min(self.last);
        let exact = try_join_all((self.next..end).map(|sequence| client.get_message(name, sequence)));
        // The last request skips any number of deleted messages.
        let (exact, following) = tokio::try_join!(exact, client.next_message(name, end, ">"))?;
        let following = following.filter(|message| (end..=self.last).contains(&message.sequence));
        self.next = following.as_ref().map_or(self.last, |message| message.sequence).saturating_add(1);
        let batch = Vec::from_iter(exact.into_iter().flatten().chain(following));
        self.width = (batch.len() as u64 * 2 + 2).min(MAX_REQUESTS);
        Ok(batch)
    }
}

/// The size of a message is unknown until it arrives, so each request may bring the largest one possible.
fn max_requests(stream_bytes: u64, max_payload: u64) -> u64 {
    if stream_bytes <= BATCH_BYTES {
        return MAX_REQUESTS;
    }
    max_parallel_reads(max_payload)
}

pub(super) fn max_parallel_reads(message_bytes: u64) -> u64 {
    (BATCH_BYTES / message_bytes.max(1)).clamp(1, MAX_REQUESTS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[rstest::rstest]
    #[case::small_stream(1 << 20, 64 << 20, 128)]
    #[case::default_payload(1 << 30, 1 << 20, 16)]
    #[case::largest_payload(1 << 30, 64 << 20, 1)]
    fn requests_in_flight_are_limited_by_the_largest_possible_answers(
        #[case] stream_bytes: u64,
        #[case] max_payload: u64,
        #[case] expected: u64,
    ) {
        assert_eq!(max_requests(stream_bytes, max_payload), expected);
    }
}
