//! The stored form of a [`ReplayStage`]. Only this module writes and reads these fields of the status.

use redrive_replay::run::ReplayStage;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DlqReplay, ReplayProgress};
use crate::conditions::ReplayReason;
use crate::is_false;

/// The fields of `status.progress` that show the stage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StageFields {
    /// Running, Paused or Canary. After the end, the last of these.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    state: Option<ProgressState>,
    /// Whether the replay has released its queue, so that other replays and inspections can read it: during a pause, or
    /// with the state Running after its last move.
    #[serde(default, skip_serializing_if = "is_false")]
    queue_released: bool,
    /// Set with the state Running and a released queue, if the replay only waits for its consumers before it moves
    /// further messages.
    #[serde(default, skip_serializing_if = "is_false")]
    has_more_to_move: bool,
}

/// What the replay worker currently does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
enum ProgressState {
    /// Messages move.
    Running,
    /// Nothing moves for now.
    Paused,
    /// Test messages check whether the failures are over.
    Canary,
}

impl StageFields {
    /// The fields of a replay that has ended in this stage. Only the state remains.
    pub fn after_end(stage: ReplayStage) -> Self {
        Self { state: Self::from(stage).state, ..Self::default() }
    }
}

impl From<ReplayStage> for StageFields {
    fn from(stage: ReplayStage) -> Self {
        let state = match stage {
            ReplayStage::Connecting => None,
            ReplayStage::Moving | ReplayStage::AwaitingConsumers | ReplayStage::AwaitingResults => {
                Some(ProgressState::Running)
            }
            ReplayStage::Testing { .. } => Some(ProgressState::Canary),
            ReplayStage::Paused { .. } => Some(ProgressState::Paused),
        };
        Self {
            state,
            queue_released: stage.has_released_queue(),
            has_more_to_move: stage == ReplayStage::AwaitingConsumers,
        }
    }
}

impl ReplayProgress {
    /// The stage that the worker has last reported. A status from before `hasMoreToMove` has a released queue with the
    /// state Running only after the last move.
    pub fn stage(&self) -> ReplayStage {
        let StageFields { state, queue_released: has_released_queue, has_more_to_move } = self.stage_fields;
        match state {
            None => ReplayStage::Connecting,
            Some(ProgressState::Running) if !has_released_queue => ReplayStage::Moving,
            Some(ProgressState::Running) if has_more_to_move => ReplayStage::AwaitingConsumers,
            Some(ProgressState::Running) => ReplayStage::AwaitingResults,
            Some(ProgressState::Canary) => ReplayStage::Testing { has_released_queue },
            Some(ProgressState::Paused) => ReplayStage::Paused { has_released_queue },
        }
    }

    /// The phase that users see for the stage.
    pub fn phase(&self) -> ReplayReason {
        match self.stage_fields.state {
            None | Some(ProgressState::Running) => ReplayReason::Running,
            Some(ProgressState::Canary) => ReplayReason::Canary,
            Some(ProgressState::Paused) => ReplayReason::Paused,
        }
    }
}

impl DlqReplay {
    /// `None` until a worker has reported.
    pub fn stage(&self) -> Option<ReplayStage> {
        self.progress().map(ReplayProgress::stage)
    }

    /// Whether the replay has made its last move, and only waits for the consumers' results.
    pub fn awaits_results(&self) -> bool {
        self.summary().is_none() && self.stage() == Some(ReplayStage::AwaitingResults)
    }
}

#[cfg(test)]
mod tests {
    use redrive_replay::run::ReplayStage::{
        AwaitingConsumers, AwaitingResults, Connecting, Moving, Paused, Testing,
    };
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    #[rstest]
    #[case(Connecting, json!({}))]
    #[case(Moving, json!({"state": "Running"}))]
    #[case(AwaitingConsumers, json!({"state": "Running", "queueReleased": true, "hasMoreToMove": true}))]
    #[case(AwaitingResults, json!({"state": "Running", "queueReleased": true}))]
    #[case(Testing { has_released_queue: false }, json!({"state": "Canary"}))]
    #[case(Testing { has_released_queue: true }, json!({"state": "Canary", "queueReleased": true}))]
    #[case(Paused { has_released_queue: false }, json!({"state": "Paused"}))]
    #[case(Paused { has_released_queue: true }, json!({"state": "Paused", "queueReleased": true}))]
    fn stage_is_stored_in_the_documented_fields(#[case] stage: ReplayStage, #[case] fields: Value) {
        let mut stored = json!(ReplayProgress::default());
        stored.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());

        assert_eq!(json!(ReplayProgress { stage_fields: stage.into(), ..ReplayProgress::default() }), stored);
        assert_eq!(serde_json::from_value::<ReplayProgress>(stored).unwrap().stage(), stage);
    }

    #[test]
    fn ended_replay_keeps_only_its_state() {
        assert_eq!(json!(StageFields::after_end(AwaitingConsumers)), json!({"state": "Running"}));
    }
}
