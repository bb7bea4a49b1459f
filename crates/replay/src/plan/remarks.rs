//! The findings that a broker's format raises about single messages, and about a run's headers.

use std::collections::BTreeMap;

use redrive_dead_letter::edit::MessageEdit;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::rewriting::Rewriting;
use redrive_dead_letter::words::BrokerWords;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use crate::settings::{KeptReason, MessageDecision, ReplayTarget};

/// The number of messages with each remark of the classifier.
#[derive(Default)]
pub(super) struct RemarkCounts {
    warnings: BTreeMap<&'static str, u64>,
    refusals: BTreeMap<&'static str, u64>,
}

impl RemarkCounts {
    pub(super) fn add(&mut self, remark: &'static str, decision: &MessageDecision) {
        let counts = match decision {
            MessageDecision::Publish { .. } => &mut self.warnings,
            MessageDecision::Leave(KeptReason::Unmovable) => &mut self.refusals,
            MessageDecision::Leave(_) | MessageDecision::Discard => return,
        };
        *counts.entry(remark).or_default() += 1;
    }

    pub(super) fn findings(&self, words: BrokerWords) -> impl Iterator<Item = Finding> {
        let BrokerWords { messages, queue, .. } = words;
        let warnings = self.warnings.iter().map(|(warning, count)| {
            Finding::warning(FindingCode::InputMayDiffer, format!("{warning} ({count} in all)"))
        });
        warnings.chain(self.refusals.iter().map(move |(reason, count)| {
            let text = format!("some {messages} stay in the {queue} ({count} in all), because {reason}");
            Finding::warning(FindingCode::Unmovable, text)
        }))
    }
}

/// Refuses an edit that sets a header with a name that the broker does not accept.
pub(super) fn check_header_names(broker: BrokerKind, edit: &MessageEdit) -> Option<Finding> {
    let mut set_headers = edit.headers.iter().filter(|(_, value)| value.is_some());
    let why = set_headers.find_map(|(name, _)| broker.refuse_header_name(name))?;
    Some(Finding::error(FindingCode::InvalidHeaderName, why))
}

/// A function gets only a payload, so a change of headers would have no effect.
pub(super) fn check_function_headers(
    broker: BrokerKind,
    target: &ReplayTarget,
    edit: Option<&MessageEdit>,
    rewriting: &Rewriting,
) -> Option<Finding> {
    target.only_queue(&[]).filter(|name| broker.is_function(name))?;
    let edits_headers = edit.is_some_and(|edit| !edit.headers.is_empty());
    let message = "a function receives no headers: leave out the edited headers and the idempotency header";
    (edits_headers || rewriting.idempotency.is_some())
        .then(|| Finding::error(FindingCode::TargetWithoutHeaders, message))
}
