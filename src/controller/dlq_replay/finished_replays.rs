//! Keeps a finished replay from running again, and charges its pipeline's budget.
//!
//! The pipeline's `ReplayHistory` has the hash of each replay that has run. The broker has a copy of the last hashes, for a
//! cluster that is built again. A replay's annotation has its own hash, for a backup of that replay alone.

use std::time::Duration;

use jiff::Timestamp;
use kube::ResourceExt;
use redrive_brokers::interface::{Broker, BrokerError, RunMarkPlace};
use redrive_resources::AdmittedBy;
use redrive_resources::DlqReplay;
use redrive_resources::HourlyMoves;
use redrive_resources::RetryPipeline;
use redrive_resources::annotations::HAS_RUN;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::replay_history::{ReplayHistorySpec, RunHash};

use super::released_records::{self, ReleasedHashes};
use super::resolve;
use crate::controller::Context;

/// A broker that is down must not keep a finished replay's turn. The next replay writes the missed hash too.
const MARK_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) const HAS_RUN_BEFORE: &str =
    "a replay of this name and spec has run before: use another name for a new replay";

/// What the cluster knows of the finished replays of one pipeline.
#[derive(Clone, Debug, Default)]
pub(super) struct FinishedReplays {
    pub(super) history: ReplayHistorySpec,
    pub(super) released: ReleasedHashes,
}

impl FinishedReplays {
    pub(super) fn has_run(&self, replay: &DlqReplay, pipeline: &RetryPipeline) -> bool {
        self.history.run_hashes().contains(&replay.run_hash())
            || pipeline.status.as_ref().is_some_and(|status| released_records::is_in_status(status, replay))
            || self.released.has_run(replay)
    }

    /// The message for a replay that [has run](Self::has_run).
    pub(super) fn describe_run(&self, replay: &DlqReplay, pipeline: &RetryPipeline) -> String {
        let words = pipeline.spec.broker.capabilities().words;
        let mut ended = self.history.replays.iter().rev().filter(|record| record.name == replay.name_any());
        let Some((record, result)) = ended.find_map(|record| {
            Some((record, record.result.filter(|result| *result != ReplayReason::AlreadyRun)?))
        }) else {
            return HAS_RUN_BEFORE.to_owned();
        };
        format!(
            "a replay of this name and spec ended as {result} and {} {} {}: use another name for a new replay",
            record.operation.participle(words),
            record.removed(),
            words.messages
        )
    }

    /// The messages that have moved without approval in the last 24 hours.
    pub(super) fn moved_without_approval(&self, pipeline: &RetryPipeline, now: Timestamp) -> i64 {
        let released = pipeline
            .status
            .as_ref()
            .map_or(0, |status| released_records::moved_without_approval(status, now));
        HourlyMoves::sum_recent(self.history.unapproved.iter().cloned(), now).saturating_add(released)
    }
}

/// Whether an ended replay must not be created again. One that was refused may. Only the operator can start an automatic
/// one.
pub(super) fn counts_as_run(replay: &DlqReplay) -> bool {
    // A replay that has selected nothing must not move later messages if it is applied again.
    let has_selected_nothing =
        matches!(replay.phase(), Some(ReplayReason::Completed | ReplayReason::ScanLimitReached));
    (replay.admission().is_some() || replay.spec.cancel || has_selected_nothing)
        && !replay.spec.dry_run
        && !replay.is_automatic()
}

/// What an ended replay takes from the budget. `None` if an earlier version has charged it.
pub(super) fn unapproved_moves(replay: &DlqReplay, pipeline: Option<&RetryPipeline>) -> Option<HourlyMoves> {
    let summary = replay
        .summary()
        .filter(|_| replay.admission().is_some_and(|start| start.by != AdmittedBy::Approval))?;
    let is_charged = pipeline
        .and_then(|pipeline| pipeline.status.as_ref())
        .is_some_and(|status| released_records::is_in_status(status, replay));
    let counts = [Some(summary.replayed), summary.quarantined, summary.uncounted];
    (!is_charged).then(|| HourlyMoves {
        finished: summary.finished.clone(),
        moved: counts.into_iter().flatten().fold(0, i64::saturating_add),
    })
}

fn to_hex(hash: &[u8]) -> String {
    hash.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The annotation that a replay gets before it may move messages.
pub(super) fn run_mark(replay: &DlqReplay) -> String {
    format!("{}/{}", replay.uid().unwrap_or_default(), to_hex(&replay.run_hash()))
}

/// Whether a replay has the annotation from [`run_mark`]. That of an earlier version has another hash.
pub(super) fn is_marked(replay: &DlqReplay) -> bool {
    replay.annotations().get(HAS_RUN) == Some(&run_mark(replay))
}

/// Whether another replay of this name and spec has run, and this one is its copy from a backup.
pub(super) fn is_copy_of_run(replay: &DlqReplay) -> bool {
    let Some((uid, hash)) = replay.annotations().get(HAS_RUN).and_then(|mark| mark.split_once('/')) else {
        return false;
    };
    let own_hashes = [to_hex(&replay.run_hash()), to_hex(&released_records::short_hash(replay))];
    own_hashes.iter().any(|own| own == hash) && replay.metadata.uid.as_deref() != Some(uid)
}

/// Whether the broker remembers the replay. A user who may not read its marks has written none.
pub(super) async fn is_marked_on_broker(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    broker: &dyn Broker,
) -> Result<bool, BrokerError> {
    let dlq = pipeline.spec.dead_letter_name();
    match broker.read_run_marks(to_place(pipeline, &dlq)).await {
        Err(BrokerError::Forbidden { .. } | BrokerError::NotFound { .. }) => Ok(false),
        marks => Ok(marks?.contains(&replay.run_hash())),
    }
}

/// Copies the last of a history's hashes to the broker, unless it has them.
pub(super) async fn mark_on_broker(hashes: &[RunHash], pipeline: &RetryPipeline, context: &Context) {
    let write = async {
        let broker = resolve::own_broker(pipeline, context).await.map_err(|error| error.to_string())?;
        let dlq = pipeline.spec.dead_letter_name();
        let place = to_place(pipeline, &dlq);
        let found = broker.read_run_marks(place).await.map_err(|error| error.to_string())?;
        let marks = found.clone().with(hashes);
        match marks == found {
            true => Ok(()),
            false => broker.write_run_marks(place, &marks).await.map_err(|error| error.to_string()),
        }
    };
    if let Err(error) =
        tokio::time::timeout(MARK_TIMEOUT, Box::pin(write)).await.unwrap_or_else(|late| Err(late.to_string()))
    {
        tracing::warn!(
            error,
            pipeline = pipeline.name_any(),
            "the broker has no record of a finished replay, which could run again in a new cluster"
        );
    }
}

fn to_place<'a>(pipeline: &'a RetryPipeline, dlq: &'a str) -> RunMarkPlace<'a> {
    RunMarkPlace { vhost: pipeline.spec.vhost(), work_queue: &pipeline.spec.source.queue.name, dlq }
}
