//! Moves messages on any broker: the loop around the engine.
//!
//! The engine in `replay::engine` decides, and the `driver` carries its commands out on a broker's session. If the
//! session is lost, `opening` connects again. Deliveries pass `classification` on their way to the engine. Bounded
//! channels connect the parts, and a message that stays in the queue takes only a few bytes of memory.

pub(super) mod audited;
mod checklist;
mod classification;
mod driver;
mod journal;
mod opening;
mod part;
mod returns;

use std::sync::Arc;

use redrive_replay::engine::outcome::{ReplayOutcome, RunEnd};
use redrive_replay::engine::{Engine, EngineOptions, Setup};
use redrive_replay::settings::ReplayControls;
use tokio::sync::{Notify, mpsc, watch};
use tokio_util::sync::CancellationToken;

pub(crate) use self::audited::AuditedFields;
pub(crate) use self::checklist::{SharedChecklist, UnmovedMessages};
use self::classification::{Classification, LeasedClassification};
use self::driver::{Driver, DriverParts, Inputs};
pub(crate) use self::journal::{JournalError, TransferJournal};
pub use self::journal::{MovedMessage, RunReport};
use self::opening::SessionOpening;
pub(super) use self::part::PartTracking;
pub(crate) use self::part::TransferPart;
pub(crate) use self::returns::{ReturnTracker, left_in_queue};
use super::clock::WallClock;
use crate::brokers::interface::{BrokerError, SessionOutput, TargetCheck};

/// The classified batches that may wait for the driver.
const CLASSIFIED_CAPACITY: usize = 16;

/// One worker's part of a run, or one round of it.
pub(crate) struct TransferRun {
    /// At least one. The first part connects, and the engine's replay guard counts only its returns. Several parts need
    /// exact plans, and a `check` that guards all of them.
    pub(crate) parts: Vec<TransferPart>,
    pub(crate) check: Arc<dyn TargetCheck>,
    /// The name of the replayed queue.
    pub(crate) queue: String,
    pub(crate) setup: Setup,
    pub(crate) options: EngineOptions,
    /// If set, the journal gets only these fields of each message.
    pub(crate) audited: Option<AuditedFields>,
    pub(crate) journal: Arc<dyn TransferJournal>,
}

/// How a worker steers a transfer, and learns its state.
pub(crate) struct TransferSteering {
    /// Changes apply immediately.
    pub(crate) controls: watch::Receiver<ReplayControls>,
    /// Each notification ends a pause of the replay guard.
    pub(crate) test_requests: Arc<Notify>,
    /// Settles the messages in flight, and leaves the rest to another worker.
    pub(crate) stop: CancellationToken,
    /// Reports replace each other, at most five times a second. The last one is complete.
    pub(crate) reports: watch::Sender<RunReport>,
}

impl TransferRun {
    /// Returns when no message is unacknowledged and the session is closed.
    ///
    /// # Errors
    /// A broker error that lasts until an administrator acts, and [`BrokerError::InUse`] if another reader has the lock
    /// before the run has begun.
    pub(crate) async fn run(self, steering: TransferSteering) -> Result<RunEnd, BrokerError> {
        let words = self.options.words();
        let Self { parts, check, queue, setup, options, audited, journal } = self;
        let tracked = Vec::from_iter(parts.iter().map(|part| part.tracking.clone()));
        let transfer = tracked[0].transfer.clone();
        let TransferSteering { controls, test_requests, stop, reports } = steering;
        let (output, inbox) = SessionOutput::with_inbox();
        let (classified_sender, classified) = mpsc::channel(CLASSIFIED_CAPACITY);
        let fence = Arc::default();
        let leased = options
            .extent
            .leased()
            .map(|_| LeasedClassification::new(options.planned.is_some(), journal.keeps_messages()));
        let classification =
            Classification { parts, transfer: transfer.clone(), audited, fence: Arc::clone(&fence), leased };
        let classification = tokio::spawn(classification.run(inbox.deliveries, classified_sender));
        let clock = WallClock::start();
        let opening =
            SessionOpening::new(transfer.clone(), output, options.is_round, setup.checkpoint.is_some());
        let options = EngineOptions { needs_permit: transfer.exits().is_some(), ..options };
        let driver = Driver::new(DriverParts {
            engine: Engine::start(setup, options, clock.now()),
            queue: queue.clone(),
            check,
            fence,
            tracked,
            opening,
            journal,
            clock,
            reports,
        });
        let end =
            driver.run(Inputs { controls, classified, signals: inbox.signals, test_requests, stop }).await;
        // A batch that is still being classified could mark messages in the checklist of the next round.
        let _ = classification.await;
        match end {
            Err(BrokerError::NotFound { .. }) => Ok(RunEnd::Finished(ReplayOutcome::Failed(format!(
                "the {} {queue:?} does not exist",
                words.queue
            )))),
            end => end,
        }
    }
}
