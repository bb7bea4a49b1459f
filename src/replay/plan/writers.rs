//! The findings that depend on which service or client has written the dead letters of an SQS queue.

use std::collections::BTreeMap;

use super::finding::PreflightFinding;
use crate::replay::message::Message;
use crate::replay::sqs::{DeadLetterWriter, SqsView, is_sqs_message};

pub(crate) const MEANING_OF_TIME: &str = "a redrive policy records no time of failure, except in a FIFO queue. Its \
    messages are selected only if their time of sending proves that they have failed in the period. To select by that \
    time itself, compare properties.timestamp in an expression";

pub(crate) fn time_finding() -> PreflightFinding {
    PreflightFinding::info("TimeOfSending", MEANING_OF_TIME.to_owned())
}

/// How the target would get another input than at its first attempt.
pub(super) fn replay_warning(message: &Message) -> Option<&'static str> {
    is_sqs_message(&message.properties).then(|| DeadLetterWriter::of(message).replay_warning()).flatten()
}

pub(super) fn input_findings(
    warnings: &BTreeMap<&'static str, u64>,
) -> impl Iterator<Item = PreflightFinding> {
    warnings.iter().map(|(warning, count)| {
        PreflightFinding::warning("InputMayDiffer", format!("{warning} ({count} in all)"))
    })
}

/// Whether only its sender says that the message belongs to `target`. No sender can set the source that SQS records.
pub(crate) fn is_target_unverified(message: &Message, target: &str) -> bool {
    SqsView::of(&message.properties)
        .is_some_and(|view| view.source_arn.and_then(|arn| arn.rsplit(':').next()) != Some(target))
}

pub(crate) fn unverified_target_finding(target: &str, count: u64) -> Option<PreflightFinding> {
    let message = format!(
        "some messages name {target:?} in their own body or attributes ({count} in all). Anyone who may send to this \
         queue can forge that: check that you expect this target"
    );
    (count > 0).then(|| PreflightFinding::warning("TargetFromMessage", message))
}
