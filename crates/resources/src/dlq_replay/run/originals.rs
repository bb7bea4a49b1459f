//! Which runs keep the originals of their messages, and how an undo reads them.

use redrive_dead_letter::kept::{KeptFor, KeptOperation, OriginalsPlace};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::rewrite::header::SET_ASIDE_BY;
use redrive_replay::exits::ExitKind;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::pipeline::Pipeline;
use redrive_topology::validate::MAX_TTL;
use redrive_topology::validate::Problem;

use super::places;
use crate::{DlqReplaySpec, Duration, ReplayOperation, RetryPipelineSpec};

/// The field of a replay to which a problem with the pipeline's settings for originals is attributed.
pub(in crate::dlq_replay) const KEEP_ORIGINALS_FIELD: &str = "pipelineRef";

/// Why a pipeline's settings give a run no place for its originals.
#[derive(Debug, thiserror::Error)]
pub(in crate::dlq_replay) enum OriginalsSettingError {
    #[error(
        "the work queue's name is too long for a queue of originals: name one in replayPolicy.originalsQueue, or set replayPolicy.keepOriginals to false"
    )]
    NoQueue,
    #[error(
        "{0:?} can't keep the originals, because the replay or its pipeline reads it: name another queue in replayPolicy.originalsQueue"
    )]
    QueueIsRead(String),
    #[error("replayPolicy.originalsRetention is {0}: write 1s to 3650d")]
    Retention(Duration),
}

impl From<OriginalsSettingError> for Problem {
    fn from(error: OriginalsSettingError) -> Self {
        Self { field: KEEP_ORIGINALS_FIELD.to_owned(), message: error.to_string() }
    }
}

impl DlqReplaySpec {
    pub(super) fn kept_for(&self) -> KeptFor {
        KeptFor {
            operation: match self.operation() {
                ReplayOperation::Replay if self.edit().is_some() => KeptOperation::Edit,
                ReplayOperation::Replay => KeptOperation::Replay,
                ReplayOperation::SetAside => KeptOperation::SetAside,
                ReplayOperation::Discard => KeptOperation::Discard,
                ReplayOperation::Undo => KeptOperation::Undo,
            },
            requested_by: self.requested_by.clone(),
            approved_by: self.approval.as_ref().map(|approval| approval.approved_by.clone()),
            justification: self.justification.clone(),
        }
    }
}

impl RetryPipelineSpec {
    /// Chooses the queue for the originals, if the run needs one. The original of an edit is kept in any case.
    pub(in crate::dlq_replay) fn choose_originals(
        &self,
        run: &mut RunSettings,
        checked: &Pipeline,
    ) -> Result<(), Problem> {
        let policy = self.replay_policy.clone().unwrap_or_default();
        let has_ledger = self.broker.capabilities().has_ledger;
        let needs_copies = match run.kept_for.operation {
            KeptOperation::SetAside => false,
            KeptOperation::Undo => return Ok(self.read_originals(run)?),
            KeptOperation::Edit => !has_ledger || policy.originals_queue.is_some(),
            // The dead-letter topic keeps them. A further copy is made only on request.
            _ if has_ledger => policy.keep_originals == Some(true) && policy.originals_queue.is_some(),
            KeptOperation::Replay | KeptOperation::Discard => policy.keeps_originals(),
        };
        if !needs_copies {
            return Ok(());
        }
        let Some(queue) = self.originals_queue() else {
            // Copies must not block a replay that has worked without them.
            let is_needed =
                run.kept_for.operation != KeptOperation::Replay || policy.keep_originals.is_some();
            return if is_needed { Err(OriginalsSettingError::NoQueue.into()) } else { Ok(()) };
        };
        if places::is_read_by_replays(&queue, &run.from, checked) {
            return Err(OriginalsSettingError::QueueIsRead(queue).into());
        }
        let retention = policy.originals_retention();
        if !(1_000..=MAX_TTL).contains(&retention.as_millis()) {
            return Err(OriginalsSettingError::Retention(retention).into());
        }
        let has_limits = matches!(self.broker.capabilities().kind, BrokerKind::RabbitMq | BrokerKind::Nats);
        run.originals = Some(OriginalsPlace {
            queue,
            retention: (has_limits && policy.originals_queue.is_none()).then(|| retention.to_std()),
            max_bytes: has_limits.then(|| policy.originals_max_bytes()),
        });
        Ok(())
    }

    /// Turns a run that would move dead letters to their own queue into the undo of `run.undone_replay`.
    fn read_originals(&self, run: &mut RunSettings) -> Result<(), OriginalsSettingError> {
        // The undone replay has already decided which messages are this pipeline's.
        run.criteria.queues.work_queue = None;
        run.external_dlq = None;
        run.rewriting.replay_limit_queue = None;
        if self.broker.capabilities().has_ledger {
            // Nothing is published. The run's client shows the settled records, and settles them by reopening them.
            run.target = ReplayTarget::Discard;
            return Ok(());
        }
        run.from = self.originals_queue().ok_or(OriginalsSettingError::NoQueue)?;
        run.criteria
            .headers
            .extend(run.undone_replay.clone().map(|replay| (SET_ASIDE_BY.to_owned(), replay)));
        // The retention of the dead-letter queue applies to these messages as to any other.
        run.accepted_losses.insert(ExitKind::Expiry);
        Ok(())
    }
}
