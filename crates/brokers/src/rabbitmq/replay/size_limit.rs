//! The broker's `max_message_size`, learnt from the first publish that exceeds it.
//!
//! The broker does not report the limit beforehand: it closes the channel on a larger publish, with a reason that names
//! the limit. Publishes in flight on that channel are then in doubt, so larger messages are left in the queue from then
//! on.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::rabbitmq::amqp;

const PRECONDITION_FAILED: u16 = 406;

/// The limit in bytes, shared by the connections' tasks and the classifier's thread.
#[derive(Clone, Debug)]
pub(super) struct MessageSizeLimit(Arc<AtomicU64>);

impl Default for MessageSizeLimit {
    fn default() -> Self {
        Self(Arc::new(AtomicU64::new(u64::MAX)))
    }
}

impl MessageSizeLimit {
    /// Whether a body of this size is within the known limit.
    pub(super) fn takes(&self, bytes: usize) -> bool {
        bytes as u64 <= self.0.load(Ordering::Relaxed)
    }

    /// Learns the limit from the error that closed a channel. Call it before reporting a lost connection, so that the
    /// next session knows the limit.
    pub(super) fn learn(&self, error: &lapin::Error) {
        if let Some((PRECONDITION_FAILED, text)) = amqp::reply(error)
            && let Some(limit) = limit(&text)
        {
            self.0.fetch_min(limit, Ordering::Relaxed);
        }
    }
}

/// The last number in the broker's reply text, if that is about the message size.
fn limit(text: &str) -> Option<u64> {
    let (_, sizes) = text.split_once("message size ")?;
    let mut numbers = sizes.rsplit(|letter: char| !letter.is_ascii_digit()).filter(|part| !part.is_empty());
    numbers.next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_is_parsed_only_from_message_size_errors() {
        for (text, found) in [
            ("PRECONDITION_FAILED - message size 2001 is larger than configured max size 1000", Some(1_000)),
            ("PRECONDITION_FAILED - message size 2001 is larger than max size 1000", Some(1_000)),
            ("PRECONDITION_FAILED - delivery acknowledgement on channel 3 timed out", None),
            ("PRECONDITION_FAILED - message size is too large", None),
        ] {
            assert_eq!(limit(text), found, "{text}");
        }
    }

    #[test]
    fn any_size_is_accepted_until_a_limit_is_known() {
        let largest = MessageSizeLimit::default();
        assert!(largest.takes(usize::MAX));
        largest.0.fetch_min(1_000, Ordering::Relaxed);
        assert!(largest.takes(1_000) && !largest.takes(1_001));
    }
}
