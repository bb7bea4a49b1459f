//! What a user must know before a replay or a discard on a broker with a ledger.

use redrive_brokers::interface::{Broker, BrokerError};
use redrive_replay::plan::preflight::UNKNOWN_FINDINGS;
use redrive_resources::{DlqReplaySpec, ReplayOperation};

use super::DirectReplay;

pub(crate) const DISCARD_ERASES_NOTHING: &str = "A discard erases nothing. The ledger hides the records from Redrive, \
    and other clients can read them until they expire.";
pub(crate) const ONLY_THIS_MACHINE: &str =
    "Only this machine will know of this replay; others and recovery may repeat it.";
pub(crate) const NO_HISTORY: &str =
    "Some records are older than Redrive's ledger, and another tool may have replayed them.";

/// Whether the replay may repeat what another tool has replayed, because it has no lower bound and names no messages.
pub(crate) async fn needs_start_time(
    broker: &dyn Broker,
    queue: &str,
    spec: &DlqReplaySpec,
) -> Result<bool, BrokerError> {
    let Some(topics) = broker.storage().topics() else { return Ok(false) };
    let is_bounded = spec.select.as_ref().is_some_and(|select| {
        let names_messages = !select.message_ids.is_empty() || !select.fingerprints.is_empty();
        select.failed_after.is_some() || select.newer_than.is_some() || names_messages
    });
    Ok(!is_bounded && spec.operation() == ReplayOperation::Replay && topics.predates_ledger(queue).await?)
}

impl DirectReplay {
    /// Whether the broker has not shown a fact on which the safety of the replay depends.
    pub(crate) fn has_unknown_facts(&self) -> bool {
        self.parts
            .iter()
            .any(|part| UNKNOWN_FINDINGS.iter().any(|check| part.replay.finding(*check).is_some()))
    }
}
