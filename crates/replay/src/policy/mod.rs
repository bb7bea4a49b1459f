//! The rules that decide how many messages may move now, or why not and until when.
//!
//! No policy knows another. The run asks each of them in every step, and follows the strictest [`Permit`]. To add a rule,
//! implement [`Policy::permit`] in a file of this folder, and add the type to [`for_part`].

mod adaptive;
mod deadline;
mod expiry;
mod guard;
mod key_order;
mod notice;
mod permit;
mod room;
mod situation;
mod survey;
mod suspension;

use std::fmt::Debug;

use redrive_dead_letter::message::fingerprint::Fingerprint;

pub(crate) use self::guard::MAX_SILENT_WAIT;
pub(crate) use self::notice::Notice;
pub use self::notice::TargetReport;
pub(crate) use self::permit::{Allowance, Permit, QueueRead, Wait};
pub(crate) use self::room::takes_messages;
pub(crate) use self::situation::Situation;
pub use self::situation::{AdaptiveMode, LeasedRun, PartFacts, PolicyFindings};
pub(crate) use self::survey::HeldBackRecords;
pub use self::survey::{SurveyItem, SurveyResult};
use crate::engine::DeliveredMessage;
use crate::recovery::adaptive::PacedMessage;
use crate::selection::message_groups::GroupKey;

pub(crate) trait Policy: Debug + Send + Sync {
    fn permit(&mut self, situation: &Situation<'_>) -> Permit;

    fn on_notice(&mut self, _notice: &Notice<'_>, _situation: &Situation<'_>) {}

    /// Whether a selected message may move in this pass.
    fn admits(&mut self, _message: &DeliveredMessage, _situation: &Situation<'_>) -> bool {
        true
    }

    /// Removes the messages of a survey that the next adaptive round must not choose.
    fn restrict_round(
        &mut self,
        _candidates: &mut Vec<PacedMessage>,
        _situation: &Situation<'_>,
    ) -> HeldBackRecords {
        HeldBackRecords::default()
    }

    /// Whether an admitted message is a test, even if other messages of its pass are not.
    fn is_test(&self, _message: Fingerprint) -> bool {
        false
    }

    /// Whether the admitted messages of a group that has not begun must wait for a later pass after all.
    fn defers(&mut self, _group: GroupKey) -> bool {
        false
    }

    /// Whether the run must go on after a pass that has reached its end.
    fn needs_another_pass(&self) -> bool {
        false
    }

    /// Adds what the status shows, and what the policy needs to resume in another worker.
    fn report(&self, _findings: &mut PolicyFindings) {}
}

/// The policies of one part. Of two permits that are equally strict, the earlier one is shown.
pub(crate) fn for_part(situation: &Situation<'_>, earlier: &PolicyFindings) -> Vec<Box<dyn Policy>> {
    let mut policies: Vec<Box<dyn Policy>> = vec![
        Box::new(suspension::Suspension),
        Box::new(expiry::TargetExpiry::default()),
        Box::new(room::TargetRoom::default()),
        Box::new(deadline::Deadline),
    ];
    let sequences = &situation.facts.key_sequences;
    match situation.facts.adaptive {
        _ if sequences.is_empty() => {}
        Some(_) => policies.push(Box::new(key_order::KeyOrderOfRounds::new(sequences, situation))),
        None => policies.push(Box::new(key_order::KeyOrderOfPasses::new(sequences))),
    }
    match &situation.facts.adaptive {
        Some(mode) => policies.push(Box::new(adaptive::AdaptiveRounds::new(mode, situation, earlier))),
        None if situation.facts.reaches_consumers => {
            policies.push(Box::new(guard::FailureGuard::new(situation, earlier)))
        }
        None => {}
    }
    policies
}
