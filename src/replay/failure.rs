//! Why, where and when a dead letter has failed. The broker records that if it dead-letters the message. If a consumer
//! publishes a copy instead, the broker's headers are those of an earlier attempt, and only the library's are current.

use super::death::{self, Death, Deaths};
use super::envelope::envelope;
use super::error_type::error_type;
use super::message::{HeaderValue, Message, to_seconds};
use super::origin;
use super::pipeline_queues::{DeadLetterQueueUse, PipelineQueues};
use super::rewrite::header;

const EXPIRED: &str = "expired";

/// Headers with the time of the failure: Redrive's, and those of MassTransit, NServiceBus, Wolverine and rabbitkit.
const FAILURE_TIMES: [&str; 5] = [
    "x-error-time",
    "MT-Fault-Timestamp",
    "NServiceBus.TimeOfFailure",
    "failed-at",
    "x-rabbitkit-last-failed-at",
];
/// Headers with the retries of a library: MassTransit, rabbitkit.
const LIBRARY_RETRIES: [&str; 2] = ["MT-Fault-RetryCount", "x-rabbitkit-retry-count"];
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

    /// Whether it could belong to any of the work queues that share the dead-letter queue.
    #[must_use]
    pub fn is_ambiguous(&self, queues: &PipelineQueues) -> bool {
        self.queue.is_none() && queues.dead_letter_queue == DeadLetterQueueUse::ExternalShared
    }
}

/// Whether inspections and surveys leave out a message, because it may belong to another user of an External queue.
#[must_use]
pub fn is_hidden(message: &Message, queues: &PipelineQueues) -> bool {
    queues.dead_letter_queue != DeadLetterQueueUse::Managed && {
        let failure = Failure::of(message, queues);
        failure.is_foreign(queues) || failure.is_ambiguous(queues)
    }
}

/// Whether a message counts as the pipeline's only because no other user of its External queue is known.
#[must_use]
pub fn is_assumed_own(message: &Message, queues: &PipelineQueues) -> bool {
    queues.dead_letter_queue == DeadLetterQueueUse::External && Failure::of(message, queues).queue.is_none()
}

/// Whether the error in a message's headers is from before its last replay. No consumer reports an error if the message
/// then expires or exceeds a limit.
#[must_use]
pub fn has_outdated_error(message: &Message, queues: &PipelineQueues) -> bool {
    let time = |name: &str| message.properties.header(name)?.as_time();
    time(header::AT).is_some_and(|replayed| {
        Failure::of(message, queues).reason.is_some_and(|reason| reason != "rejected")
            && FAILURE_TIMES.into_iter().filter_map(time).all(|failed| failed < replayed)
    })
}

/// How often consumers have attempted a message, if the broker or a library has counted that.
#[must_use]
pub fn attempts(message: &Message, queues: &PipelineQueues) -> Option<u64> {
    let count = |name| message.properties.header(name)?.printed()?.parse::<u64>().ok();
    let by_library = LIBRARY_RETRIES.into_iter().find_map(count).map(|retries| retries.saturating_add(1));
    let by_wolverine = || message.properties.header("exception-type").and_then(|_| count("attempts"));
    by_library.or_else(by_wolverine).or_else(|| {
        let deaths = death::deaths(message);
        let rejections = deaths.entries.iter().filter(|death| death.reason.as_deref() == Some("rejected"));
        let rejections = rejections.map(|death| death.count).fold(0, u64::saturating_add);
        // A consumer that publishes a copy acknowledges its last attempt.
        let is_copy =
            deaths.last.as_ref().is_some_and(|last| is_end_of_delay(last, &deaths, message, queues));
        (rejections > 0).then(|| rejections.saturating_add(is_copy.into()))
    })
}

/// When a message has failed, in seconds since 1970; else when it was published.
#[must_use]
pub fn time(message: &Message) -> Option<u64> {
    let header = |name: &str| message.properties.header(name)?.as_time();
    let in_envelope = || HeaderValue::from(envelope(message)?.field(["DateTime", "dateTime"])?).as_time();
    let failed = FAILURE_TIMES.into_iter().filter_map(header).chain(death::last_time(message)).max();
    failed.or_else(in_envelope).or_else(|| publish_time(message))
}

/// When a message was published, in seconds since 1970, if its publisher or the broker has recorded that.
#[must_use]
pub fn publish_time(message: &Message) -> Option<u64> {
    let by_broker = || message.properties.header("timestamp_in_ms")?.as_time();
    message.properties.timestamp.and_then(to_seconds).or_else(by_broker)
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
        && (queues.dead_letter_queue == DeadLetterQueueUse::External
            || death.queue.as_deref().is_some_and(|queue| queues.is_retry_queue(queue))
            || deaths.entries.iter().any(is_work_queue)
            || error_type(message).is_some())
}

fn library_queue(message: &Message) -> Option<String> {
    let header = |name: &str| message.properties.header(name);
    let rascal = || header("rascal")?.field("originalQueue");
    let named = FAILURE_QUEUES.into_iter().find_map(header).or_else(rascal).and_then(HeaderValue::as_text);
    (named.map(str::to_owned))
        .or_else(|| origin::masstransit_queue(message))
        .or_else(|| envelope(message)?.field(["Queue", "queue"]).map(str::to_owned))
}
