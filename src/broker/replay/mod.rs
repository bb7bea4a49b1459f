//! Replays on the broker: the driver around the AMQP client.
//!
//! The pure `replay` decides, this module does: one connection reads, another publishes,
//! since alarms block publishers only. The AMQP client does not reconnect automatically; the
//! driver opens both again where one is lost.
//!
//! One loop (`driver`) calls the engine and never waits. In addition there are a task that reads, one
//! that publishes and takes confirms, and the classifier's thread. Between them are bounded
//! channels; what the broker may send is bounded by the prefetch, and what is kept of a
//! message that is left in the queue is one or two bytes.

mod classification;
mod clock;
mod confirms;
pub mod convert;
mod driver;
pub mod examine;
mod largest;
pub mod lock;
mod opening;
pub mod preflight;
mod publisher;
mod queue_counter;
mod reader;
mod return_exchange;
pub mod returns;
mod session;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use self::classification::ClassifierThread;
use self::clock::WallClock;
use self::driver::{Driver, Inputs};
use self::largest::MessageSizeLimit;
use self::opening::SessionOpening;
pub(crate) use self::queue_counter::count_remaining;
use self::return_exchange::ReturnExchange;
use self::returns::ReturnSearch;
use self::session::{SessionSenders, SessionSettings};
use super::{AddressGuard, BrokerError, Endpoint};
pub use crate::replay::classifier::MessageClassifier;
use crate::replay::engine::{Engine, Setup};
use crate::replay::message::Message;
use crate::replay::outcome::{Activity, Checkpoint, Counts, ReplayOutcome, RunEnd};
pub use crate::replay::run::ReplayControls;
use crate::replay::run::{Limits, ReplayTarget, RunFence};

/// Where a replay reads.
#[derive(Clone)]
pub struct ReplaySource {
    /// The broker and the user.
    pub endpoint: Arc<Endpoint>,
    /// Which addresses may be connected to.
    pub guard: AddressGuard,
    /// The vhost of origin and target.
    pub vhost: String,
    /// The origin queue.
    pub queue: String,
}

/// One moved message as the audit trail keeps it: never the body.
#[derive(Clone, Debug, PartialEq)]
pub struct MovedMessage {
    /// What was read, without its body.
    pub message: Arc<Message>,
    /// The exchange and routing key that it was published to; `None` for a discard.
    pub went: Option<(String, String)>,
    /// Its replay id.
    pub replay_id: Option<String>,
    /// Milliseconds since 1970.
    pub time: u64,
}

/// What outlives the process: records and checkpoints.
pub trait Journal: Send + Sync + 'static {
    /// Whether records are kept at all; without them [`Journal::record`] is never called.
    fn keeps_records(&self) -> bool {
        true
    }
    /// Records moved messages, before they are acknowledged on the origin queue. An error
    /// leaves them unacknowledged.
    fn record(&self, entries: Vec<MovedMessage>) -> impl Future<Output = Result<(), String>> + Send;
    /// Keeps how far the run is, before a batch.
    fn checkpoint(&self, checkpoint: Checkpoint) -> impl Future<Output = Result<(), String>> + Send;
}

/// The fixed settings of a run.
pub struct Assignment<J> {
    /// Where it reads.
    pub site: ReplaySource,
    /// Where it publishes.
    pub target: ReplayTarget,
    /// The exchange by which messages for a target queue keep their routing key, if the classifier uses one.
    pub return_exchange: Option<String>,
    /// Selects and rewrites the messages.
    pub classifier: J,
    /// The limits of the run.
    pub limits: Limits,
    /// The checkpoint of an earlier worker of the same run; without it the fence is set now.
    pub checkpoint: Option<Checkpoint>,
    /// The ready messages when the run was planned: together with the fence this gives the usual arrival rate.
    /// Without it no arrivals are expected.
    pub planned: Option<RunFence>,
    /// The one queue that the target reaches, where it is known: its depth and its consumers
    /// count. For [`ReplayTarget::Queue`] that queue is taken.
    pub watched: Option<String>,
    /// Whether the broker lets a consumer set its own timeout (from 4.3 on); it gets the
    /// deadline then.
    pub sets_consumer_timeout: bool,
    /// The run as `namespace/name`, as its messages carry it.
    pub request: String,
}

/// What a run shows of itself; the newest replaces the one before.
#[derive(Clone, Debug, PartialEq)]
pub struct RunReport {
    /// What it does.
    pub activity: Activity,
    /// Where it stops reading, once it is set.
    pub fence: Option<RunFence>,
    /// The numbers.
    pub counts: Counts,
    /// Messages per second at present.
    pub rate: f64,
}

/// The capacity of a channel between two tasks, in messages or signals.
const BETWEEN: usize = 16;

/// How long a task that was woken waits for company, where much is under way. Woken for each
/// message, the tasks and the client's threads would spend more time waking each other than
/// working.
const LINGER: Duration = Duration::from_millis(1);

/// Carries out a run, or one worker's part of it. Orders take effect at once; reports replace
/// each other, at most five a second, and the last one is complete. With `stop` it settles
/// what is under way and leaves the rest to another worker.
///
/// Returns once nothing is unacknowledged and both connections are closed.
///
/// # Errors
/// Where connecting fails in a way that trying again won't cure, and [`BrokerError::InUse`]
/// where another replay has the queue's lock.
pub async fn run<J: MessageClassifier, R: Journal>(
    assignment: Assignment<J>,
    orders: watch::Receiver<ReplayControls>,
    reports: watch::Sender<RunReport>,
    journal: R,
    stop: CancellationToken,
) -> Result<RunEnd, BrokerError> {
    let (cases, to_judge) = mpsc::channel(BETWEEN);
    let (classified_sender, classified) = mpsc::channel(BETWEEN);
    let (signals, received) = mpsc::channel(BETWEEN);
    let Assignment { site, target, classifier, limits, checkpoint, planned, watched, request, .. } =
        assignment;
    let return_exchange = ReturnExchange::new(assignment.return_exchange, &target);
    let queue = site.queue.clone();
    let watched = match target {
        ReplayTarget::Queue(name) => Some(name),
        _ => watched,
    };
    let deadline = u64::try_from(limits.deadline.as_millis()).unwrap_or(u64::MAX);
    let largest = MessageSizeLimit::default();
    let sets_consumer_timeout = assignment.sets_consumer_timeout;
    let returns = ReturnSearch::new(site.clone(), watched.clone(), request, &limits, sets_consumer_timeout);
    let plan = SessionSettings {
        site,
        target: watched,
        returns: Arc::new(returns),
        consumer_timeout: sets_consumer_timeout.then_some(deadline),
        lines: SessionSenders { cases, signals },
        largest: largest.clone(),
        return_exchange,
        crashes: Arc::default(),
    };
    let clock = WallClock::start();
    let opening = SessionOpening::new(checkpoint.is_some());
    let now = orders.borrow().clone();
    let engine = Engine::new(Setup { limits, orders: now, checkpoint, planned }, clock.now());
    let keeps_records = journal.keeps_records();
    let classification = ClassifierThread { classifier, keeps_records, largest };
    let classification =
        tokio::task::spawn_blocking(move || classification.run(to_judge, &classified_sender));
    let mut driver = Driver::new(engine, plan, Arc::new(journal), clock, reports, opening);
    let ended = driver.run(Inputs { orders, classified, signals: received, stop }).await;
    // Without the driver's end of its channels the classifier's thread ends.
    drop(driver);
    let _ = classification.await;
    match ended {
        Err(BrokerError::NotFound { .. }) => {
            Ok(RunEnd::Finished(ReplayOutcome::Failed(format!("the queue {queue:?} does not exist"))))
        }
        ended => ended,
    }
}
