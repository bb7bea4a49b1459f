//! The fields that a broker without exchanges can't honour, with and without a pipeline.

use redrive_replay::capabilities::Capabilities;
use redrive_topology::validate::Problem;

use super::super::{AcceptedLoss, DlqReplaySpec, OnFailure};

impl DlqReplaySpec {
    pub(crate) fn problems_with_broker(&self, broker: Capabilities) -> Vec<Problem> {
        let is_leased = broker.has_leased_reads;
        if broker.has_exchanges {
            return Vec::new();
        }
        let guard = self.guard.clone().unwrap_or_default();
        let has_no_exit = |loss: &_| matches!(loss, AcceptedLoss::QueueDeletion | AcceptedLoss::DlqOverflow);
        let is_by_retention = |loss: &_| matches!(loss, AcceptedLoss::Expiry | AcceptedLoss::Overflow);
        let fields = [
            (
                "adaptivePace",
                is_leased && self.adaptive_pace,
                "each round would read and hide the whole queue",
            ),
            ("guard.maxUnroutable", guard.max_unroutable.is_some(), "it has no exchanges"),
            (
                "acceptLoss",
                is_leased && self.accept_loss.iter().any(|loss| *loss != AcceptedLoss::Expiry),
                "a target loses messages only by expiry",
            ),
            (
                "acceptLoss",
                broker.has_collector && self.accept_loss.iter().any(has_no_exit),
                "only a rejection, an expiry or an overflow can be accepted",
            ),
            (
                "acceptLoss",
                broker.has_ledger && !self.accept_loss.iter().all(is_by_retention),
                "a topic loses records only by expiry or overflow",
            ),
            ("allowFanout", is_leased && self.allow_fanout, "each message has one target"),
            (
                "onFailure",
                (is_leased || broker.has_collector) && self.on_failure == Some(OnFailure::DeadLetter),
                "the target's own retries always apply",
            ),
        ];
        let to_problem = |(field, _, why): (&str, bool, &str)| Problem {
            field: field.to_owned(),
            message: format!("this does not apply to {}, because {why}: leave it out", broker.words.product),
        };
        fields.into_iter().filter(|(_, is_refused, _)| *is_refused).map(to_problem).collect()
    }
}
