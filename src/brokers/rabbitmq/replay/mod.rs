//! Replays on the broker: the driver around the AMQP client.
//!
//! The engine in `replay` decides, and this module carries its commands out. One connection reads and another one
//! publishes, because an alarm blocks only publishers. If one is lost, the driver opens both again.
//!
//! One loop (`driver`) calls the engine. A task reads, a thread classifies, and a task publishes and takes the
//! confirms. Bounded channels connect them. A message that stays in the queue takes only a few bytes of memory.
//!
//! `scanner` reads a queue without changing it.

mod checklist;
mod classification;
mod clock;
mod confirms;
mod driver;
mod journal;
pub mod lock;
mod opening;
mod other_clients;
pub mod preflight;
mod publisher;
mod queue_counter;
mod queue_lock;
pub(crate) mod queue_read;
mod read_check;
mod reader;
mod replay_exchange;
mod replayed_queue;
pub mod returns;
pub mod scanner;
mod session;
mod signals;
mod size_limit;
mod target_check;
mod target_watch;
mod vhost_routes;

use std::sync::Arc;

use tokio::sync::{Notify, mpsc, watch};
use tokio_util::sync::CancellationToken;

pub(crate) use self::checklist::SharedChecklist;
use self::classification::ClassifierThread;
use self::clock::WallClock;
use self::driver::{Driver, DriverParts, Inputs};
pub use self::journal::{Journal, MovedMessage, RunReport};
use self::opening::SessionOpening;
pub(crate) use self::queue_counter::{count_remaining, may_have_consumers};
pub(crate) use self::queue_lock::QueueLock;
use self::replay_exchange::ReplayExchange;
pub use self::replayed_queue::ReplayedQueue;
use self::returns::{ReturnSearch, ReturnTracker};
use self::session::{SessionSenders, SessionSettings};
use self::size_limit::MessageSizeLimit;
use self::target_check::TargetCheck;
pub(crate) use self::target_watch::TargetWatch;
use crate::brokers::interface::BrokerError;
pub use crate::replay::classifier::MessageClassifier;
use crate::replay::engine::{Engine, EngineOptions, Setup};
use crate::replay::outcome::{Checkpoint, ReplayOutcome, RunEnd};
pub use crate::replay::run::ReplayControls;
use crate::replay::run::{Limits, ReplayTarget, RunFence};

/// The fixed settings of a run.
pub struct Assignment<J> {
    /// The queue to read.
    pub from: ReplayedQueue,
    /// The target to publish to.
    pub target: ReplayTarget,
    /// The exchange by which messages for a target queue keep their routing key, if the classifier uses one.
    pub replay_exchange: Option<String>,
    /// Selects and rewrites the messages.
    pub classifier: J,
    /// The limits of the run.
    pub limits: Limits,
    /// The checkpoint of an earlier worker of the same run; without it the fence is set now.
    pub checkpoint: Option<Checkpoint>,
    /// The ready messages when the run was planned: together with the fence this gives the usual arrival rate.
    /// Without it no arrivals are expected.
    pub planned: Option<RunFence>,
    /// The single queue that the target routes to, if known. The run checks its depth and its consumers. For
    /// [`ReplayTarget::Queue`] the target queue is used instead.
    pub watched: Option<String>,
    /// Whether the broker lets a consumer set its own timeout (since 4.3). If so, the timeout is the run's deadline.
    pub sets_consumer_timeout: bool,
    /// The run as `namespace/name`, as its messages carry it.
    pub request: String,
}

/// What a replay worker adds to an [`Assignment`].
pub(crate) struct RunOptions {
    pub(crate) engine: EngineOptions,
    /// Remembers the moved messages, for the replay guard and for a count after the run.
    pub(crate) returns: ReturnTracker,
    /// The messages of an exact plan. The classifier gets no others.
    pub(crate) checklist: Option<SharedChecklist>,
    /// If set, the journal gets only these headers of each message, its id, and its origin as exchange and routing key.
    pub(crate) audit_headers: Option<Vec<String>>,
    /// Each notification ends a pause of the replay guard.
    pub(crate) test_requests: Arc<Notify>,
    /// The exits of the target. The classifier must add each message to it.
    pub(crate) target: Option<TargetWatch>,
}

/// The capacity of a channel between two tasks, in batches or signals.
const CHANNEL_CAPACITY: usize = 16;

/// Carries out one worker's part of a run. Changes of `controls` apply immediately. Reports replace each other, at most
/// five times a second, and the last one is complete. `stop` settles the messages in flight and leaves the rest to
/// another worker.
///
/// Returns when no message is unacknowledged and both connections are closed.
///
/// # Errors
/// A broker error that lasts until an administrator acts, and [`BrokerError::InUse`] if another reader has the lock
/// before the run has begun.
pub async fn run<J: MessageClassifier, R: Journal>(
    assignment: Assignment<J>,
    controls: watch::Receiver<ReplayControls>,
    reports: watch::Sender<RunReport>,
    journal: R,
    stop: CancellationToken,
) -> Result<RunEnd, BrokerError> {
    let search = ReturnSearch { request: assignment.request.clone(), scan_limit: assignment.limits.scan };
    let options = RunOptions {
        engine: Default::default(),
        returns: search.to_tracker(),
        checklist: Default::default(),
        audit_headers: Default::default(),
        test_requests: Default::default(),
        target: Default::default(),
    };
    run_with(assignment, options, controls, reports, journal, stop).await
}

/// As [`run`], with the options of a replay worker.
pub(crate) async fn run_with<J: MessageClassifier, R: Journal>(
    assignment: Assignment<J>,
    RunOptions { engine: options, returns, checklist, audit_headers, test_requests, target: watch }: RunOptions,
    controls: watch::Receiver<ReplayControls>,
    reports: watch::Sender<RunReport>,
    journal: R,
    stop: CancellationToken,
) -> Result<RunEnd, BrokerError> {
    let (unclassified, classifier_input) = mpsc::channel(CHANNEL_CAPACITY);
    let (classifier_output, classified) = mpsc::channel(CHANNEL_CAPACITY);
    let (signal_sender, signals) = mpsc::channel(CHANNEL_CAPACITY);
    let Assignment { from, target, classifier, limits, checkpoint, planned, watched, .. } = assignment;
    let size_limit = MessageSizeLimit::default();
    let deadline = u64::try_from(limits.deadline.as_millis()).unwrap_or(u64::MAX);
    let settings = SessionSettings {
        is_round: options.is_round,
        from: from.clone(),
        replay_exchange: ReplayExchange::new(assignment.replay_exchange, &target),
        target: if let ReplayTarget::Queue(name) = target { Some(name) } else { watched },
        consumer_timeout: assignment.sets_consumer_timeout.then_some(deadline),
        senders: SessionSenders { unclassified, signals: signal_sender },
        size_limit: size_limit.clone(),
        crashes: Arc::default(),
        delivery_count: Default::default(),
    };
    let delivery_count = settings.delivery_count.clone();
    let thread = ClassifierThread {
        classifier,
        checklist: checklist.clone(),
        request: assignment.request,
        audit_headers,
        keeps_records: journal.keeps_records(),
        size_limit,
        delivery_count,
    };
    let thread = tokio::task::spawn_blocking(move || thread.run(classifier_input, &classifier_output));
    let queue = from.queue.clone();
    let clock = WallClock::start();
    let opening = SessionOpening::new(settings, checkpoint.is_some());
    let setup = Setup { limits, controls: controls.borrow().clone(), checkpoint, planned };
    let engine = Engine::new(setup, clock.now()).with_options(options, clock.now());
    let journal = Arc::new(journal);
    let target = watch.map(TargetCheck::new);
    let driver = Driver::new(DriverParts {
        engine,
        from,
        returns,
        checklist,
        target,
        opening,
        journal,
        clock,
        reports,
    });
    let end = driver.run(Inputs { controls, classified, signals, test_requests, stop }).await;
    // The thread ends once the driver has dropped its ends of the channels.
    let _ = thread.await;
    match end {
        Err(BrokerError::NotFound { .. }) => {
            Ok(RunEnd::Finished(ReplayOutcome::Failed(format!("the queue {queue:?} does not exist"))))
        }
        end => end,
    }
}
