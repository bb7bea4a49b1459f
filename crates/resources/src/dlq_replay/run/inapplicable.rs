//! The fields that a broker without exchanges can't honour, with and without a pipeline.

use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_topology::validate::Problem;

use super::super::{AcceptedLoss, DlqReplaySpec, OnFailure};
use crate::OutdatedRecords;

impl DlqReplaySpec {
    pub fn problems_with_broker(&self, broker: Capabilities) -> Vec<Problem> {
        let is_leased = broker.has_leased_reads;
        if broker.kind == BrokerKind::RabbitMq {
            return Vec::from_iter(self.problem_with_outdated(broker));
        }
        let guard = self.guard.clone().unwrap_or_default();
        let refused_loss = self.accept_loss.iter().find_map(|loss| loss.why_impossible(broker.kind));
        let fields = [
            (
                "adaptivePace",
                is_leased && self.adaptive_pace,
                "each round would read and hide the whole queue",
            ),
            ("guard.maxUnroutable", guard.max_unroutable.is_some(), "it has no exchanges"),
            ("acceptLoss", refused_loss.is_some(), refused_loss.unwrap_or_default()),
            ("allowFanout", !broker.has_consumer_groups && self.allow_fanout, "each message has one target"),
            (
                "onFailure",
                !can_skip_retries(broker.kind) && self.on_failure == Some(OnFailure::DeadLetter),
                "the target's own retries always apply",
            ),
        ];
        let to_problem = |(field, _, why): (&str, bool, &str)| Problem {
            field: field.to_owned(),
            message: format!("this does not apply to {}, because {why}: leave it out", broker.words.product),
        };
        let refused = fields.into_iter().filter(|(_, is_refused, _)| *is_refused).map(to_problem);
        refused.chain(self.problem_with_outdated(broker)).collect()
    }

    pub(super) fn problem_with_outdated(&self, broker: Capabilities) -> Option<Problem> {
        let why = match (self.select.as_ref()?.outdated?, broker.kind) {
            (_, BrokerKind::Kafka) | (OutdatedRecords::Include, BrokerKind::Sqs) => return None,
            (_, BrokerKind::Sqs) => "it keeps no history of a group: write Include, or leave it out",
            _ => "it keeps no history of a key: leave it out",
        };
        Some(Problem {
            field: "select.outdated".to_owned(),
            message: format!("this does not apply to {}, because {why}", broker.words.product),
        })
    }
}

impl AcceptedLoss {
    /// `None` if a target on this broker can lose messages in this way.
    pub fn why_impossible(self, broker: BrokerKind) -> Option<&'static str> {
        match (broker, self) {
            (BrokerKind::RabbitMq, _)
            | (BrokerKind::Sqs, Self::Expiry)
            | (BrokerKind::Kafka, Self::Expiry | Self::Overflow)
            | (BrokerKind::Nats, Self::Rejection | Self::Expiry | Self::Overflow) => None,
            (BrokerKind::Sqs, _) => Some("a target loses messages only by expiry"),
            (BrokerKind::Kafka, _) => Some("a topic loses records only by expiry or overflow"),
            (BrokerKind::Nats, _) => Some("only a rejection, an expiry or an overflow can be accepted"),
        }
    }
}

fn can_skip_retries(broker: BrokerKind) -> bool {
    match broker {
        BrokerKind::RabbitMq | BrokerKind::Kafka => true,
        BrokerKind::Sqs | BrokerKind::Nats => false,
    }
}
