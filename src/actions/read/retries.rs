//! The messages that have failed, and wait for another attempt. Pure, except for `application` and `waiting`.

mod application;
#[cfg(test)]
mod tests;
mod waiting;

use std::collections::{BTreeMap, BTreeSet};

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_replay::inspection::fill_level::FillLevel;
use redrive_resources::{QueueRole, RetryMode, RetryPipeline};

pub(crate) use self::application::{ApplicationRetries, ApplicationRetryQueues, count_consumer_retries};
pub(crate) use self::waiting::{WaitingRead, read_waiting};

/// Why the number of retrying messages is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RetryCountError {
    #[error("the broker's count is missing")]
    NotCounted,
    #[error("they wait among the other messages of the work queue")]
    InWorkQueue,
    #[error("they wait among the consumer's other messages")]
    InStream,
    #[error("other work queues use the same retry queue")]
    SharedQueue,
    #[error("no retry queue is known, but the application may retry by itself")]
    NoKnownQueue,
    #[error("the operator counts no retry topics")]
    InRetryTopics,
}

pub(crate) type RetryCount = Result<u64, RetryCountError>;

/// Whether any retry queues are the application's, so that only the routes show them.
pub(in crate::actions) fn needs_routes(pipeline: &RetryPipeline) -> bool {
    pipeline.spec.mode() == RetryMode::None && pipeline.spec.has_external_dlq()
}

/// `depths` has the counted queues of the pipeline's vhost. `by_routes` counts the application's retry queues.
pub(crate) fn count_retries(
    pipeline: Option<&RetryPipeline>,
    depths: &BTreeMap<String, u64>,
    by_routes: impl FnOnce() -> RetryCount,
) -> RetryCount {
    let Some(pipeline) = pipeline.filter(|pipeline| !needs_routes(pipeline)) else { return by_routes() };
    if pipeline.spec.broker.capabilities().kind == BrokerKind::Nats {
        return retries_of_consumer(depths.get(&pipeline.spec.source.queue.name).copied());
    }
    match pipeline.spec.mode() {
        RetryMode::Native if depths.get(&pipeline.spec.source.queue.name) != Some(&0) => {
            Err(RetryCountError::InWorkQueue)
        }
        _ => {
            let names = retry_queues(pipeline, depths).ok_or(RetryCountError::NotCounted)?;
            sum_depths(names, depths)
        }
    }
}

/// A failed message stays among the `unfinished` messages of its consumer until its last delivery.
fn retries_of_consumer(unfinished: Option<u64>) -> RetryCount {
    match unfinished {
        Some(0) => Ok(0),
        Some(_) => Err(RetryCountError::InStream),
        None => Err(RetryCountError::NotCounted),
    }
}

fn sum_depths<'a>(names: impl IntoIterator<Item = &'a String>, depths: &BTreeMap<String, u64>) -> RetryCount {
    names.into_iter().map(|name| depths.get(name).copied().ok_or(RetryCountError::NotCounted)).sum()
}

/// `None` if the queue of a delay is not found.
fn retry_queues<'a>(
    pipeline: &'a RetryPipeline,
    depths: &'a BTreeMap<String, u64>,
) -> Option<BTreeSet<&'a String>> {
    let status = pipeline.status.as_ref()?;
    let effective = status.effective.as_ref()?;
    let listed = status.queues.iter().filter(|queue| queue.role == QueueRole::Retry);
    let mut names = BTreeSet::from_iter(listed.map(|queue| &queue.name));
    if names.len() >= usize::try_from(effective.steps.saturating_mul(effective.shards)).ok()? {
        return Some(names);
    }
    // The status lacks the queues that were new or unavailable at the operator's last poll.
    for tier in &pipeline.to_pipeline().ok()?.tiers {
        let prefix = format!("{}.", tier.name);
        let found =
            Vec::from_iter(depths.keys().filter(|name| **name == tier.name || name.starts_with(&prefix)));
        if found.is_empty() {
            return None;
        }
        names.extend(found);
    }
    Some(names)
}

/// Whether a cause can still fail although its dead letters have stopped.
pub(crate) fn may_hide_failures(retries: RetryCount) -> bool {
    !matches!(retries, Ok(0) | Err(RetryCountError::NoKnownQueue))
}

/// Whether a new failure would be in the DLQ by now. No cause counts as ended otherwise.
pub(crate) fn shows_all_failures(room: FillLevel, retries: RetryCount) -> bool {
    room == FillLevel::Free && !may_hide_failures(retries)
}

/// The retrying messages that [`read_waiting`] can't read.
pub(crate) fn unsearched_retries(pipeline: &RetryPipeline) -> Option<String> {
    let words = pipeline.spec.broker.capabilities().words;
    let broker = pipeline.spec.broker.capabilities().kind;
    let place = match pipeline.spec.mode() {
        RetryMode::Broker | RetryMode::Application => return None,
        RetryMode::Native => format!("the {}", words.work_queue),
        RetryMode::None if broker == BrokerKind::Sqs => format!("the {}", words.work_queue),
        RetryMode::None if broker == BrokerKind::Nats => "the stream".to_owned(),
        RetryMode::None if pipeline.spec.has_external_dlq() => {
            format!("any retry {} of the application that Redrive does not know", words.queues)
        }
        RetryMode::None => return None,
    };
    Some(format!("{place}, where a failed {} waits for its next attempt", words.message))
}
