//! The stages of a deletion that reaches the broker.

use std::time::{Duration, Instant};

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use redrive_brokers::interface::BrokerError;
use redrive_resources::annotations::RELEASE;
use redrive_resources::conditions::{PipelineReason, now, shortened};
use redrive_resources::{Cleanup, CleanupStage, RetryPipeline};
use redrive_topology::names::is_originals_queue;

use super::super::super::api_server::WriteError;
use super::super::super::events::EventKind;
use super::super::removal::{Deletion, RemovalResult, RemovalStep};
use super::super::{conditions, report, update_status};
use super::{CleanupNext, CleanupStop, since};

/// The time between two checks of queues that hold messages.
const RECHECK: Duration = Duration::from_secs(15);

/// Why objects are left after a deletion that succeeded.
const NOT_OURS: &str = "not created by this pipeline, or still in use";

/// The time that a delayed message may need in addition to its delay.
const MARGIN: Duration = Duration::from_secs(2);

impl Deletion<'_> {
    pub(super) async fn delete(&self) -> Result<CleanupNext, CleanupStop> {
        if let RemovalResult::Deleted { left } = self.step(RemovalStep::Delete).await?
            && !left.is_empty()
        {
            report::orphaned(self.object, self.context, EventKind::Normal, NOT_OURS, &left).await;
        }
        Ok(CleanupNext::Release)
    }

    pub(super) async fn delete_if_empty(&self) -> Result<CleanupNext, CleanupStop> {
        let cleanup = self.object.status.as_ref().and_then(|status| status.cleanup.clone());
        match cleanup.as_ref().map(|cleanup| cleanup.stage) {
            None | Some(CleanupStage::Proving | CleanupStage::Waiting) => self.prove().await,
            Some(CleanupStage::Draining) => self.drain(cleanup.map(|cleanup| cleanup.since.0)).await,
            Some(CleanupStage::ProvingAgain) => self.prove_again().await,
        }
    }

    async fn prove(&self) -> Result<CleanupNext, CleanupStop> {
        match self.step(RemovalStep::Prove).await? {
            RemovalResult::Empty => {
                self.record(CleanupStage::Draining, None).await?;
                Ok(match self.step(RemovalStep::Unbind).await? {
                    RemovalResult::Unbound { longest_delay } => CleanupNext::Wait(drain_time(longest_delay)),
                    _ => CleanupNext::Release,
                })
            }
            RemovalResult::NotEmpty(queues) => {
                self.put_back(PipelineReason::QueueNotEmpty, not_empty(&queues, self.object)).await
            }
            RemovalResult::Unprovable(error) => self.put_back_unproven(&error).await,
            RemovalResult::Deleted { .. } => Ok(CleanupNext::Release),
            _ => self.schedule_recheck(CleanupStage::Proving).await,
        }
    }

    /// Waits after the feeding bindings were removed until the last delayed message must have arrived.
    async fn drain(&self, began: Option<Timestamp>) -> Result<CleanupNext, CleanupStop> {
        let RemovalResult::Unbound { longest_delay } = self.step(RemovalStep::Unbind).await? else {
            return Ok(CleanupNext::Release);
        };
        let needed = drain_time(longest_delay);
        let passed = began.map_or(Duration::ZERO, since);
        if passed < needed {
            return Ok(CleanupNext::Wait(needed.checked_sub(passed).unwrap_or_default()));
        }
        self.prove_again().await
    }

    async fn prove_again(&self) -> Result<CleanupNext, CleanupStop> {
        match self.step(RemovalStep::Prove).await? {
            // Delete immediately: an empty queue may have messages again by the next pass.
            RemovalResult::Empty => self.delete().await,
            RemovalResult::NotEmpty(queues) => {
                self.put_back(PipelineReason::QueueNotEmpty, not_empty(&queues, self.object)).await
            }
            RemovalResult::Unprovable(error) => self.put_back_unproven(&error).await,
            RemovalResult::Deleted { .. } => Ok(CleanupNext::Release),
            _ => self.schedule_recheck(CleanupStage::ProvingAgain).await,
        }
    }

    /// Records the stage while the second check has to wait.
    async fn schedule_recheck(&self, stage: CleanupStage) -> Result<CleanupNext, CleanupStop> {
        let looked = Instant::now();
        self.record(stage, None).await?;
        let wait = self.context.settings.proof_interval + Duration::from_millis(200);
        Ok(CleanupNext::Wait(wait.saturating_sub(looked.elapsed())))
    }

    /// Restores the bindings that feed the queues, because the queues may hold messages.
    async fn put_back(&self, reason: PipelineReason, why: String) -> Result<CleanupNext, CleanupStop> {
        self.step(RemovalStep::Rebind).await?;
        self.record(CleanupStage::Proving, Some((reason, why))).await?;
        Ok(CleanupNext::Wait(RECHECK))
    }

    async fn put_back_unproven(&self, error: &BrokerError) -> Result<CleanupNext, CleanupStop> {
        let reason = PipelineReason::from_word(error.reason()).unwrap_or(PipelineReason::Progressing);
        let message = format!("Redrive can't check that the queues are empty: {error}");
        self.put_back(reason, shortened(message)).await
    }

    /// Records the stage of the deletion; its time starts with the stage.
    async fn record(
        &self,
        stage: CleanupStage,
        obstacle: Option<(PipelineReason, String)>,
    ) -> Result<(), WriteError> {
        let mut next = self.object.status.clone().unwrap_or_default();
        let same = next.cleanup.as_ref().is_some_and(|cleanup| cleanup.stage == stage);
        if !same {
            next.cleanup = Some(Cleanup { stage, since: now() });
        }
        let condition_updates = match obstacle {
            Some((reason, message)) => conditions::of_deletion(reason, &message),
            None => conditions::of_deletion(PipelineReason::Progressing, under_way(stage)),
        };
        update_status::set_conditions(&mut next, self.object, condition_updates);
        report::save(self.object, &next, self.context).await
    }
}

/// The longest time until a delayed message arrives after the feeding bindings were removed.
fn drain_time(longest_delay: i64) -> Duration {
    Duration::from_millis(longest_delay.unsigned_abs()) + MARGIN
}

fn under_way(stage: CleanupStage) -> &'static str {
    match stage {
        CleanupStage::Proving => {
            "the pipeline is being deleted: Redrive checks that all its queues are empty"
        }
        CleanupStage::Draining => {
            "the pipeline is being deleted: its queues get no new messages, and Redrive waits for delayed ones"
        }
        CleanupStage::ProvingAgain => {
            "the pipeline is being deleted: Redrive checks again that all its queues are empty"
        }
        CleanupStage::Waiting => "the pipeline is being deleted: the broker or its Secret can't be reached",
    }
}

fn not_empty(queues: &[(String, Option<i64>)], object: &RetryPipeline) -> String {
    let text = |(name, count): &(String, Option<i64>)| match count {
        Some(count) if is_originals_queue(name) => {
            format!("{name} holds {count} kept originals, until they expire or you purge that queue")
        }
        Some(count) => format!("{name} holds {count} messages"),
        None => format!("{name} can't be proven empty"),
    };
    let texts: Vec<String> = queues.iter().take(5).map(text).collect();
    let release = match object.annotations().get(RELEASE) {
        // Any value but "true" has no effect, which the user could not see otherwise.
        Some(value) => {
            let value: String = value.chars().take(20).collect();
            format!("{RELEASE} is {value:?}, which has no effect: write \"true\"")
        }
        None => format!("set the {RELEASE} annotation to \"true\""),
    };
    let remedy = match queues.iter().all(|(name, _)| is_originals_queue(name)) {
        true => "the deletion then continues",
        false => "consume the messages. To replay them, end the deletion and create the pipeline again",
    };
    let advice = format!("{remedy}. To end it and keep all objects on the broker: {release}");
    shortened(format!("{}: {advice}", texts.join(", ")))
}
