//! Reads a DLQ, to count the messages that are due.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use redrive_brokers::interface::{DeadLetterQueue, MessageVisitor, ScanError};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::keys::SharedKeyRecords;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::recovery::count::DeadLetterCensus;
use redrive_replay::recovery::undated;
use redrive_replay::selection::classifier::ReplayClassifier;
use redrive_replay::selection::schedule::AttemptsByKey;
use redrive_replay::settings::RunFence;
use redrive_resources::{DlqReplay, RetryPipeline, UndatedMessages};
use redrive_worker::clock;
use redrive_worker::keys::KeyRecordRead;
use redrive_worker::plan::build_classifier;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// What a count needs to know from the state of recovery.
#[derive(Clone, Debug, Default)]
pub(crate) struct CountRequest {
    pub(super) excused_since: Option<Timestamp>,
    pub(super) after_rollout: Option<Timestamp>,
    pub(super) old_undated: Option<OldUndated>,
    /// Whether all undated messages count as old, because any of them may have been replayed.
    pub(super) headers_dropped: bool,
    pub(super) remembered: Arc<AttemptsByKey>,
    /// The messages of users' replays that are paused or await approval.
    pub(crate) withheld: Arc<HashSet<Fingerprint>>,
}

/// The undated messages that were in a DLQ before recovery watched it.
#[derive(Clone, Debug)]
pub(super) struct OldUndated {
    pub(super) queue: String,
    pub(super) messages: Arc<HashSet<Fingerprint>>,
    pub(super) status: UndatedMessages,
}

impl OldUndated {
    pub(super) fn new(queue: &str, messages: HashSet<Fingerprint>) -> Self {
        let status =
            UndatedMessages { count: messages.len() as i64, digest: undated::digest(queue, &messages) };
        Self { queue: queue.to_owned(), messages: Arc::new(messages), status }
    }
}

#[derive(Debug, Default)]
pub(crate) struct CountedDeadLetters {
    pub(super) census: DeadLetterCensus,
    pub(super) took: Duration,
    pub(super) excused_since: Option<Timestamp>,
    /// `None` if the read may have missed messages.
    pub(super) old_undated: Option<OldUndated>,
}

pub(crate) async fn count(
    pipeline: &RetryPipeline,
    dlq: &dyn DeadLetterQueue,
    request: CountRequest,
    stop: &CancellationToken,
) -> Result<CountedDeadLetters, ScanError> {
    let replay = pipeline.spec.automatic_replay("", false).map(|spec| DlqReplay::new("", spec));
    // The decision reports an invalid rule.
    let mut run = replay.and_then(|replay| replay.to_settings(pipeline).ok()).ok_or(ScanError::Cancelled)?;
    if dlq.count_ready().await? > Some(run.limits.scan) {
        let why =
            format!("the queue has more than {} messages: raise recovery.select.scanLimit", run.limits.scan);
        return Err(ScanError::Unsafe(why));
    }
    run.criteria.recovery_scope.excused_since = request.excused_since;
    run.criteria.queues = dlq.with_routes(&run.criteria.queues).await?;
    run.recovery.ledger_start = dlq.history_since();
    run.recovery.after_rollout = request.after_rollout;
    run.recovery.remembered = request.remembered;
    run.withheld = request.withheld;
    run.recovery.old_undated = request.old_undated.map(|old| old.messages).or(run.recovery.old_undated);
    let mut stored = pipeline.recovery_status().and_then(|status| status.undated.clone()).unwrap_or_default();
    if request.headers_dropped {
        run.recovery.old_undated = None;
        stored = UndatedMessages::default();
    }
    let counted = scan(dlq, &run, &stored, stop).await?;
    let has_new = |old: &&OldUndated| counted.census.undated.iter().any(|one| !old.messages.contains(one));
    match counted.old_undated.as_ref().filter(|_| run.recovery.old_undated.is_none()).filter(has_new) {
        // The first read of this process has taken the new messages for old ones.
        Some(old) => {
            run.recovery.old_undated = Some(old.messages.clone());
            let again = scan(dlq, &run, &stored, stop).await?;
            Ok(CountedDeadLetters { old_undated: Some(old.clone()), ..again })
        }
        None => Ok(counted),
    }
}

async fn scan(
    dlq: &dyn DeadLetterQueue,
    run: &RunSettings,
    stored: &UndatedMessages,
    stop: &CancellationToken,
) -> Result<CountedDeadLetters, ScanError> {
    let now = clock::now();
    let began = Instant::now();
    let counter = RecoveryCounter {
        classifier: build_classifier(run, dlq.max_header_size())?,
        withheld: run.withheld.clone(),
        history: read_history(dlq, run, now, stop).await?,
        now,
        census: DeadLetterCensus::default(),
    };
    let read = dlq.scan(run.limits.scan, stop, counter).await?;
    let census = read.visitor.census;
    let old = match &run.recovery.old_undated {
        Some(old) => census.undated.iter().copied().filter(|one| old.contains(one)).collect(),
        None => undated::find_old(&run.from, &census.undated, stored.count.unsigned_abs(), &stored.digest),
    };
    Ok(CountedDeadLetters {
        census,
        took: began.elapsed(),
        excused_since: run.criteria.recovery_scope.excused_since,
        old_undated: read.coverage.is_complete().then(|| OldUndated::new(&run.from, old)),
    })
}

async fn read_history(
    dlq: &dyn DeadLetterQueue,
    run: &RunSettings,
    now: Timestamp,
    stop: &CancellationToken,
) -> Result<Option<SharedKeyRecords>, ScanError> {
    let classifier = build_classifier(run, dlq.max_header_size())?;
    KeyRecordRead::of_selection(run, classifier, RunFence::at(0, now)).run(dlq, stop).await
}

struct RecoveryCounter {
    classifier: ReplayClassifier,
    withheld: Arc<HashSet<Fingerprint>>,
    history: Option<SharedKeyRecords>,
    now: Timestamp,
    census: DeadLetterCensus,
}

impl MessageVisitor for RecoveryCounter {
    fn visit(&mut self, message: Message) {
        let is_withheld = !self.withheld.is_empty() && self.withheld.contains(&Fingerprint::of(&message));
        let history = self.history.as_ref().map(SharedKeyRecords::read);
        self.census.add(message, is_withheld, history.as_deref(), &mut self.classifier, self.now);
    }
}
