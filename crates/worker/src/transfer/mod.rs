//! The one driver of a [`Run`], on any broker.
//!
//! The run decides, and the `driver` carries its commands out: on a broker's session, and through a [`RunHost`] for the
//! reads that need none. If the session is lost, `opening` connects again. Deliveries pass `classification` on their way to
//! the run. Bounded channels connect the parts, and a message that stays in the queue takes only a few bytes of memory.

mod audited;
mod checklist;
mod classification;
mod driver;
mod host;
mod journal;
mod opening;
mod originals;
mod part;
mod returns;

use std::sync::Arc;

use redrive_brokers::interface::ScanError;
use redrive_replay::run::{Part, Run};
use redrive_replay::settings::ReplayControls;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

pub use self::audited::AuditedFields;
pub(crate) use self::audited::AuditedPast;
pub use self::checklist::SharedChecklist;
pub(crate) use self::checklist::UnmovedMessages;
use self::driver::Driver;
pub use self::host::{RunHost, SurveyFindings};
pub use self::journal::{JournalError, MovedMessage, TransferJournal};
pub use self::originals::{OriginalsKeeper, OriginalsReport};
pub(crate) use self::part::PlannedCauses;
pub use self::part::TransferPart;
pub use self::returns::{ReturnTracker, left_in_queue};

/// What the driver needs for the passes of a run.
pub struct RunTransfer<'a> {
    /// In the order of the run's parts. The first one connects. Empty for a run that opens no pass.
    pub parts: Vec<TransferPart>,
    /// The name of the replayed queue.
    pub queue: String,
    /// Whether the run shares the queue with other replays between its passes, and so waits for the lock.
    pub takes_turns: bool,
    /// If set, the journal gets only these fields of each message.
    pub audited: Option<AuditedFields>,
    pub journal: Option<&'a dyn TransferJournal>,
    /// Set if the classifiers make copies of the messages.
    pub keeper: Option<&'a OriginalsKeeper>,
}

/// How a worker steers its run.
pub struct RunSteering {
    /// Changes apply immediately.
    pub controls: watch::Receiver<ReplayControls>,
    /// Each notification ends a pause of the replay guard.
    pub test_requests: Arc<Notify>,
    /// Settles the messages in flight, and leaves the rest to another worker.
    pub stop: CancellationToken,
}

pub struct DrivenRun {
    pub parts: Vec<Part>,
    /// Why the parts were handed over: an error that lasts until an administrator acts, or another reader that had the
    /// lock before the run began.
    pub failure: Option<ScanError>,
}

/// Returns when the run has ended. No message is unacknowledged then, and the session is closed.
pub async fn drive(
    run: Run,
    transfer: RunTransfer<'_>,
    host: &dyn RunHost,
    steering: RunSteering,
) -> DrivenRun {
    Box::pin(Driver::new(run, transfer, host, steering).run()).await
}
