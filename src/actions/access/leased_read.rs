//! Reads that hide messages and are billed: they need a user's request, and the user learns their effects first. Pure.

use std::time::Duration;

use redrive_brokers::interface::Capabilities;

/// A full batch of ten takes one request to receive, and one to release.
const MESSAGES_PER_REQUEST: u64 = 5;

/// The pause between two counts of a queue. A gap of 30 seconds would restart its trend.
pub(crate) const BILLED_COUNT_PAUSE: Duration = Duration::from_secs(20);

pub(crate) const APPROXIMATE_COUNTS: &str = "Counts with ~ are approximate, and can be a minute late.";

/// The part of [`describe_effects`] that matters for a replay, which removes what it hides.
pub(crate) const REPLAY_EFFECTS: &str = "reads are billed, and raise receive counts";

/// A read that no user has asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a read hides messages and is billed, so the queue is read only on request")]
pub(crate) struct UnrequestedRead;

/// Decides for every read of the commands and the console. A request is a command whose purpose is to read, or a button.
pub(crate) fn permit_read(broker: Capabilities, is_requested: bool) -> Result<(), UnrequestedRead> {
    if broker.has_leased_reads && !is_requested { Err(UnrequestedRead) } else { Ok(()) }
}

/// What a read changes and costs, to follow a label such as `note:`.
pub(crate) fn describe_effects() -> String {
    format!(
        "a read hides the messages until it ends, and raises their receive counts, which can clear alarms on the \
         queue's depth and age. It takes at least one billed request for every {MESSAGES_PER_REQUEST} messages"
    )
}

pub(crate) fn mark_count(count: String, is_approximate: bool) -> String {
    if is_approximate { format!("~{count}") } else { count }
}
