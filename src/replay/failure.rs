//! Why, where and when a dead letter has failed. The broker records that if it dead-letters the message. If a consumer
//! publishes a copy instead, the broker's headers are those of an earlier attempt, and only the library's are current.

use super::death::{self, Death, Deaths};
use super::envelope::envelope;
use super::error_type::error_type;
use super::message::{HeaderValue, Message, to_seconds};
use super::origin;
use super::pipeline_queues::PipelineQueues;

const EXPIRED: &str = "expired";

/// Headers with the time of the failure: MassTransit, NServiceBus, Wolverine.
const FAILURE_TIMES: [&str; 3] = ["MT-Fault-Timestamp", "NServiceBus.TimeOfFailure", "failed-at"];

/// Headers with the queue of the failed consumer: NServiceBus, Rebus.
const FAILURE_QUEUES: [&str; 2] = ["NServiceBus.FailedQ", "rbs2-source-queue"];

/// The failure that has brought a message into its dead-letter queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Failure {
    /// The broker's reason; `None` if a client has published the message to this queue.
    pub reason: Option<String>,
    /// The queue in which it failed.
    pub queue: Option<String>,
    /// The queue of its first failure.
    pub first_queue: Option<String>,
}

impl Failure {
    /// Reads the headers of a message.
    #[must_use]
    pub fn of(message: &Message, queues: &PipelineQueues) -> Self {
        let deaths = death::deaths(message);
        let last = deaths.last.clone().filter(|last| !is_end_of_delay(last, &deaths, message, queues));
        let Death { reason, queue, .. } = last.unwrap_or_default();
        let before_delay = || deaths.entries.iter().find(|death| !is_expiry(death))?.queue.clone();
        let queue = match queue {
            Some(queue) if queues.contains(&queue) => Some(queue),
            queue => library_queue(message).or(queue).or_else(before_delay),
        };
        let first_queue = deaths.first.and_then(|first| first.queue).or_else(|| queue.clone());
        Self { reason, queue, first_queue }
    }

    /// Whether it has failed in a queue of another pipeline or application, which shares the dead-letter queue.
    #[must_use]
    pub fn is_foreign(&self, queues: &PipelineQueues) -> bool {
        self.queue.as_deref().is_some_and(|queue| !queues.contains(queue))
    }
}

/// When a message has failed, in seconds since 1970; else when it was published.
#[must_use]
pub fn time(message: &Message) -> Option<u64> {
    let header = |name: &str| message.properties.header(name)?.as_time();
    let in_envelope = || HeaderValue::from(envelope(message)?.field(["DateTime", "dateTime"])?).as_time();
    let failed = FAILURE_TIMES.into_iter().filter_map(header).chain(death::last_time(message)).max();
    failed
        .or_else(in_envelope)
        .or_else(|| to_seconds(message.properties.timestamp?))
        .or_else(|| header("timestamp_in_ms"))
}

fn is_expiry(death: &Death) -> bool {
    death.reason.as_deref() == Some(EXPIRED)
}

/// Whether a death only brought the message back to its work queue, whose consumer then gave up.
fn is_end_of_delay(death: &Death, deaths: &Deaths, message: &Message, queues: &PipelineQueues) -> bool {
    let is_work_queue =
        |death: &Death| death.queue.as_deref().is_some_and(|queue| queues.is_work_queue(queue));
    is_expiry(death)
        && !is_work_queue(death)
        && (death.queue.as_deref().is_some_and(|queue| queues.is_retry_queue(queue))
            || deaths.entries.iter().any(is_work_queue)
            || error_type(message).is_some())
}

fn library_queue(message: &Message) -> Option<String> {
    let header = |name: &str| message.properties.header(name);
    let rascal = || match header("rascal")? {
        HeaderValue::Table(table) => table.get("originalQueue"),
        _ => None,
    };
    let named = FAILURE_QUEUES.into_iter().find_map(header).or_else(rascal).and_then(HeaderValue::as_text);
    (named.map(str::to_owned))
        .or_else(|| origin::masstransit_queue(message))
        .or_else(|| envelope(message)?.field(["Queue", "queue"]).map(str::to_owned))
}
