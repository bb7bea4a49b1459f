//! Restricts the engine to one round of an adaptive replay.

use std::collections::HashMap;

use redrive_replay::edit::AppliedEdit;
use redrive_replay::message::Message;
use redrive_replay::message::fingerprint::Fingerprint;
use redrive_replay::recovery::adaptive::ReplayRound;
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::settings::{KeptReason, MessageDecision, ReplayControls, RunFence};

/// Leaves the messages that don't belong to the round. It never selects more than the replay's classifier.
pub(super) struct RoundClassifier {
    classifier: ReplayClassifier,
    /// How many messages with each id may still move. `None` without rounds.
    wanted: Option<HashMap<u64, u32>>,
}

impl RoundClassifier {
    pub(super) fn new(classifier: ReplayClassifier, round: Option<&ReplayRound>) -> Self {
        let wanted = round.map(|round| {
            let mut wanted = HashMap::new();
            round.messages.iter().for_each(|id| *wanted.entry(*id).or_default() += 1);
            wanted
        });
        Self { classifier, wanted }
    }

    fn classify_in_round(&mut self, message: Message, fence: RunFence) -> MessageDecision {
        let Some(wanted) = &mut self.wanted else { return self.classifier.classify(message, fence) };
        let wanted = wanted.get_mut(&Fingerprint::of(&message).0).filter(|count| **count > 0);
        match (self.classifier.classify(message, fence), wanted) {
            (left @ MessageDecision::Leave(_), _) => left,
            (_, None) => MessageDecision::Leave(KeptReason::NotSelected),
            (decision, Some(count)) => {
                *count -= 1;
                decision
            }
        }
    }
}

impl MessageClassifier for RoundClassifier {
    fn prepare(&self, message: &mut Message) {
        self.classifier.prepare(message);
    }

    fn take_edit(&mut self) -> Option<AppliedEdit> {
        self.classifier.take_edit()
    }

    fn classify(&mut self, message: Message, fence: RunFence) -> MessageDecision {
        self.classify_in_round(message, fence)
    }
}

/// The controls for a round. The user's controls remain upper limits, and the round's result replaces the replay
/// guard's failure check.
pub(super) fn controls_of(round: Option<&ReplayRound>, mut controls: ReplayControls) -> ReplayControls {
    if let Some(round) = round {
        let ReplayControls { pace, guard, .. } = &mut controls;
        pace.per_second = pace.per_second.min(round.per_second);
        pace.ramp = None;
        guard.min_returns = u32::MAX;
        guard.pause_above_target_depth =
            Some(guard.pause_above_target_depth.unwrap_or(u64::MAX).min(round.max_target_depth));
    }
    controls
}
