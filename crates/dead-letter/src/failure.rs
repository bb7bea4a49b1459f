//! Why, where and when a dead letter has failed. The broker records that if it dead-letters the message. If a consumer
//! publishes a copy instead, the broker's headers are those of an earlier attempt, and only the library's are current.

use std::cell::LazyCell;

use super::broker_rules;
use super::broker_rules::{MissingTarget, RecordedFailure};
use crate::framework::{self, FrameworkColumn, FrameworkTable};
use crate::message::death::{self, Death, Deaths};
use crate::message::{HeaderValue, Message, to_seconds};
use crate::pipeline_queues::{DeadLetterQueueUse, PipelineQueues};
use crate::rewrite::{header, replays};
use crate::{inherited, origin};

const EXPIRED: &str = "expired";

/// What decides how the dead letters of one queue are read.
#[derive(Clone, Copy, Debug)]
pub struct FailureContext<'a> {
    pub queues: &'a PipelineQueues,
    pub frameworks: &'a FrameworkTable,
}

/// The failure that has brought a message into its dead-letter queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Failure {
    /// The broker's reason; `None` if a client has published the message to this queue.
    pub reason: Option<String>,
    /// The queue in which it failed.
    pub queue: Option<String>,
    /// The queue of its first failure.
    pub first_queue: Option<String>,
    /// Whether its route leads to several queues, and to none of the pipeline's, or its writers name different queues.
    pub is_routed_elsewhere: bool,
}

impl Failure {
    /// Reads the headers of a message.
    pub fn read(message: &Message, context: FailureContext<'_>) -> Self {
        let Some(RecordedFailure { queue, reason }) =
            broker_rules::recorded_failure(message, context.frameworks, context.queues.subject_routes())
        else {
            return Self::from_deaths(message, context);
        };
        let is_routed_elsewhere = queue.is_none()
            && context.queues.work_queue.is_some()
            && framework::has_ambiguous_writer(message, context.frameworks);
        Self { reason: reason.map(str::to_owned), first_queue: queue.clone(), queue, is_routed_elsewhere }
    }

    fn from_deaths(message: &Message, context: FailureContext<'_>) -> Self {
        let FailureContext { queues, frameworks } = context;
        // The last death explains most messages.
        let deaths = LazyCell::new(|| death::deaths(message));
        let last = death::last(message).filter(|last| !is_end_of_delay(last, message, context));
        let known_routes = queues.routes.as_deref();
        let is_own =
            |death: &Death| is_expiry(death) || !inherited::is_inherited(death, message, known_routes);
        let Death { reason, queue, .. } = last.filter(is_own).unwrap_or_default();
        let before_delay = || {
            deaths.entries.iter().find(|death| !is_expiry(death)).filter(|death| is_own(death))?.queue.clone()
        };
        let queue = match queue {
            Some(queue) if queues.contains(&queue) => Some(queue),
            // A user's row must not claim a message that another application has rejected.
            Some(queue) if reason.as_deref() != Some("expired") => {
                framework::work_queue(message, FrameworkTable::BUILT_IN)
                    .filter(|_| inherited::is_written_after_death(message) != Some(false))
                    .or(Some(queue))
            }
            queue => framework::work_queue(message, frameworks).or(queue).or_else(before_delay),
        };
        let is_ambiguous = |queue: &String| match reason.as_deref() {
            None => inherited::is_contradicted(queue, message, known_routes),
            Some(reason) => {
                reason != EXPIRED
                    && queues.work_queue.is_none()
                    && inherited::is_undecided(queue, message, known_routes)
            }
        };
        if queue.as_ref().is_some_and(is_ambiguous) {
            return Self { is_routed_elsewhere: queues.work_queue.is_some(), ..Self::default() };
        }
        let routes = known_routes.filter(|_| queue.is_none());
        let possible = routes.and_then(|routes| routes.possible_work_queues(message, last_entry(&deaths)));
        let queue = queue.or_else(|| possible.as_ref().filter(|all| all.len() == 1)?.first().cloned());
        let is_routed_elsewhere = queue.is_none()
            && (possible.is_some_and(|all| !all.iter().any(|one| queues.contains(one)))
                || queues.work_queue.is_some() && framework::has_ambiguous_writer(message, frameworks));
        let first_queue = death::first_queue(message).or_else(|| queue.clone());
        Self { reason, queue, first_queue, is_routed_elsewhere }
    }

    /// Whether it has failed in a queue of another pipeline or application, which shares the dead-letter queue.
    #[must_use]
    pub fn is_foreign(&self, queues: &PipelineQueues) -> bool {
        self.queue.as_deref().is_some_and(|queue| !queues.contains(queue))
    }

    /// Whether it could belong to any of the work queues that share the dead-letter queue.
    #[must_use]
    pub fn is_ambiguous(&self, queues: &PipelineQueues) -> bool {
        self.is_routed_elsewhere
            || self.queue.is_none() && queues.dead_letter_queue == DeadLetterQueueUse::ExternalShared
    }
}

/// The work queue of its last replay.
fn replayed_to(message: &Message) -> Option<String> {
    let queue = message.properties.header(header::WORK_QUEUE)?.as_text()?;
    (!queue.is_empty()).then(|| queue.to_owned())
}

impl<'a> FailureContext<'a> {
    /// Without a row of the user.
    pub fn built_in(queues: &'a PipelineQueues) -> Self {
        Self { queues, frameworks: FrameworkTable::BUILT_IN }
    }

    /// The queue to which a replay without a pipeline returns a message. That is [`Failure::queue`], unless the message
    /// has only expired there, on the dead-letter route of the queue in which it failed.
    pub fn return_queue(self, message: &Message) -> Option<String> {
        self.return_queue_after(message, Failure::read(message, self).queue)
    }

    /// As [`Self::return_queue`], for a caller that has read [`Failure::queue`].
    pub fn return_queue_after(self, message: &Message, last: Option<String>) -> Option<String> {
        if !message.origin.is_rabbitmq() {
            return match broker_rules::missing_target(message, self.frameworks) {
                None => last.or_else(|| replayed_to(message)),
                Some(MissingTarget::Unrecorded) => replayed_to(message),
                Some(_) => None,
            };
        }
        let entries = death::deaths(message).entries;
        let before_delays = || {
            let routes = self
                .queues
                .routes
                .as_ref()
                .filter(|_| entries.first().is_some_and(|newest| newest.queue == last))?;
            let failure = entries.iter().position(|death| !is_expiry(death))?;
            // Consumers copy `x-death` to follow-up messages, which can expire in their own work queue.
            let is_one_route =
                entries[..=failure].windows(2).all(|pair| routes.may_lead_to(&pair[1], &pair[0]));
            entries[failure].queue.clone().filter(|_| is_one_route)
        };
        // A replay removes `x-death`. Consumers copy its headers to follow-up messages, which can fail elsewhere.
        let is_possible = |queue: &String| {
            let routes = self.queues.routes.as_ref();
            let possible = routes.and_then(|routes| routes.possible_work_queues(message, None));
            possible.is_none_or(|all| all.contains(queue))
        };
        before_delays().or(last).or_else(|| replayed_to(message).filter(is_possible))
    }

    /// Whether inspections and surveys leave out a message, because it belongs to another user of an External queue.
    pub fn is_hidden(self, message: &Message) -> bool {
        self.queues.dead_letter_queue != DeadLetterQueueUse::Managed
            && Failure::read(message, self).is_foreign(self.queues)
    }

    /// Whether a message is shown as "work queue unknown". Its body is not shown, because another pipeline may forbid that.
    pub fn has_unknown_queue(self, message: &Message) -> bool {
        self.queues.dead_letter_queue != DeadLetterQueueUse::Managed
            && Failure::read(message, self).is_ambiguous(self.queues)
    }

    /// Whether a message counts as the pipeline's only because no other user of its External queue is known.
    pub fn is_assumed_own(self, message: &Message) -> bool {
        self.queues.dead_letter_queue == DeadLetterQueueUse::External
            && Failure::read(message, self).queue.is_none()
    }

    /// Whether the error in a message's headers is from another queue, or from before its last replay. No consumer reports an error if the message
    /// then expires or exceeds a limit.
    pub fn has_outdated_error(self, message: &Message) -> bool {
        if !message.origin.broker().replays_error_headers() {
            return false;
        }
        let is_of_other_queue = death::last(message).is_some_and(|last| {
            let is_other = |queue: &String| {
                framework::work_queue(message, FrameworkTable::BUILT_IN)
                    .is_some_and(|recorded| recorded != *queue)
            };
            !is_expiry(&last)
                && last.queue.as_ref().is_some_and(is_other)
                && Failure::read(message, self).queue == last.queue
        });
        let time = |name: &str| message.properties.header(name)?.as_time();
        is_of_other_queue
            || time(header::AT).is_some_and(|replayed| {
                Failure::read(message, self).reason.is_some_and(|reason| reason != "rejected")
                    && self.frameworks.failure_times(message).all(|failed| failed < replayed)
            })
    }

    /// When a message that has failed for good at `last` failed first, before its retries and its replays.
    pub fn first_failure(self, message: &Message, last: u64) -> u64 {
        let recorded =
            message.properties.header(origin::header::FIRST_FAILURE).and_then(HeaderValue::as_time);
        let before_replays = recorded.or_else(|| origin_time(message).filter(|_| replays(message) > 0));
        self.first_attempt(message, last).min(before_replays.unwrap_or(last))
    }

    /// The time of the first failure, if a replay would otherwise lose it.
    pub fn first_failure_to_keep(self, message: &Message) -> Option<u64> {
        let first = self.first_failure(message, self.frameworks.recorded_time(message)?);
        (origin_time(message) != Some(first)).then_some(first)
    }

    /// Consumers copy `x-death` to follow-up messages, and an expiry can be a delay before the first attempt. So only
    /// failures in its own queue count, and expiries in the pipeline's retry queues.
    fn first_attempt(self, message: &Message, last: u64) -> u64 {
        if death::first_time(message).is_none_or(|first| first >= last) {
            return last;
        }
        let own_queue = self.return_queue(message);
        let is_own_failure = |death: &Death| match death.queue.as_deref() {
            Some(queue) if is_expiry(death) => self.queues.is_retry_queue(queue),
            Some(queue) => Some(queue) == own_queue.as_deref() || self.queues.is_work_queue(queue),
            None => false,
        };
        let entries = death::deaths(message).entries;
        entries.into_iter().filter(is_own_failure).filter_map(|death| death.time).fold(last, u64::min)
    }

    /// How often consumers have attempted a message, if the broker or a library has counted that.
    pub fn attempts(self, message: &Message) -> Option<u64> {
        let view = &message.origin;
        if view.is_collected() {
            return view.deliveries();
        }
        let retries = self.frameworks.custom_text(message, FrameworkColumn::RetryCount);
        let custom = retries.and_then(|count| count.parse::<u64>().ok()).map(|count| count.saturating_add(1));
        let by_library = custom.or_else(|| {
            framework::formats_with(message, |row| row.attempts.is_some()).find_map(|row| {
                let (counter, uncounted) = row.attempts?;
                let count = counter.read(message)?.printed()?.parse::<u64>().ok()?;
                let counts_next = row.record.is_some_and(|columns| columns.counts_next_attempt);
                Some(count.saturating_add(uncounted).saturating_sub(counts_next.into()))
            })
        });
        // A library that leaves the retries to the broker counts one attempt.
        by_library.filter(|attempts| *attempts > 1).or_else(|| {
            let rejections = death::rejections(message);
            if rejections == 0 {
                return by_library;
            }
            // A consumer that publishes a copy acknowledges its last attempt.
            let is_copy =
                death::last(message).as_ref().is_some_and(|last| is_end_of_delay(last, message, self));
            Some(rejections.saturating_add(is_copy.into()))
        })
    }
}

impl FrameworkTable {
    /// When a message failed, in seconds since 1970. Falls back to when it was published.
    pub fn failure_time(&self, message: &Message) -> Option<u64> {
        let published = || publish_time(message).filter(|_| !broker_rules::has_only_send_time(message));
        self.recorded_time(message).or_else(published)
    }

    /// When a message failed, if the broker or its consumer has recorded that.
    pub fn recorded_time(&self, message: &Message) -> Option<u64> {
        let in_headers = self.failure_times(message).max();
        let replayed = || message.properties.header(header::AT).and_then(HeaderValue::as_time);
        broker_rules::failure_time(message, in_headers, replayed)
    }

    /// Whether [`Self::failure_time`] is only the time at which the failed message may have been published.
    pub fn has_only_publish_time(&self, message: &Message) -> bool {
        // Only a known writer is known to give a record a new timestamp.
        let is_assumed = message.origin.is_record()
            && framework::formats(message).all(|row| row.record.is_none())
            && self.failure_times(message).next().is_none();
        (is_assumed || self.recorded_time(message).is_none()) && self.failure_time(message).is_some()
    }

    fn failure_times(&self, message: &Message) -> impl Iterator<Item = u64> {
        let custom =
            self.custom_text(message, FrameworkColumn::FailureTime).and_then(|text| parse_time(&text));
        framework::failure_times(message).chain(custom)
    }
}

/// As [`HeaderValue::as_time`], and also for a number with a fraction.
fn parse_time(text: &str) -> Option<u64> {
    HeaderValue::from(text).as_time().or_else(|| {
        let number = text.parse::<f64>().ok().filter(|number| number.is_finite())?;
        to_seconds(number as u64)
    })
}

/// When a message was published, in seconds since 1970, if its publisher or the broker has recorded that.
#[must_use]
pub fn publish_time(message: &Message) -> Option<u64> {
    let by_broker = || message.properties.header("timestamp_in_ms")?.as_time();
    message.properties.timestamp.and_then(to_seconds).or_else(by_broker)
}

/// The time that the origin headers of a replayed message record, in seconds since 1970.
fn origin_time(message: &Message) -> Option<u64> {
    broker_rules::first_failure_millis(message).map(|millis| millis / 1_000)
}

fn is_expiry(death: &Death) -> bool {
    death.reason.as_deref() == Some(EXPIRED)
}

/// Whether a death only brought the message back to its work queue, whose consumer then gave up.
fn is_end_of_delay(death: &Death, message: &Message, context: FailureContext<'_>) -> bool {
    let FailureContext { queues, frameworks } = context;
    let deaths = LazyCell::new(|| death::deaths(message));
    let is_work_queue =
        |death: &Death| death.queue.as_deref().is_some_and(|queue| queues.is_work_queue(queue));
    is_expiry(death)
        && !is_work_queue(death)
        && (queues.dead_letter_queue == DeadLetterQueueUse::External
            || death.queue.as_deref().is_some_and(|queue| queues.is_retry_queue(queue))
            || deaths.entries.iter().any(is_work_queue)
            || queues
                .routes
                .as_ref()
                .is_some_and(|routes| routes.after_delay(last_entry(&deaths).unwrap_or(death)).is_some())
            || frameworks.error_type(message).is_some())
}

/// The entry of the last death, which has its routing keys.
fn last_entry(deaths: &Deaths) -> Option<&Death> {
    let last = deaths.last.as_ref()?;
    deaths.entries.iter().find(|entry| entry.queue == last.queue && entry.reason == last.reason)
}

/// The routing key with which a message has first reached its work queue. That is the key of its origin, unless a
/// delay queue of the application has dead-lettered it first.
pub fn delivery_key(message: &Message, queues: &PipelineQueues) -> Option<String> {
    let is_own = |death: &Death| death.queue.as_deref().is_none_or(|queue| queues.contains(queue));
    let Some(delay) = origin::first_death(message).filter(|first| is_expiry(first) && !is_own(first)) else {
        return origin::origin(message).map(|origin| origin.routing_key);
    };
    let by_broker =
        || death::deaths(message).entries.into_iter().rfind(is_own)?.routing_keys.into_iter().next();
    let by_route = || {
        let (key, reached) = queues.routes.as_ref()?.after_delay(&delay)?;
        reached.iter().any(|queue| queues.contains(queue)).then_some(key)
    };
    (origin::by_framework(message).map(|origin| origin.routing_key))
        .or_else(by_broker)
        .or_else(by_route)
        .or_else(|| delay.routing_keys.first().filter(|key| Some(*key) != delay.queue.as_ref()).cloned())
        .or_else(|| queues.work_queue.clone())
}

#[cfg(test)]
mod tests {
    use redrive_topology::model::QueueType;
    use redrive_topology::observed::{Observed, ObservedQueue};
    use rstest::rstest;

    use super::*;
    use crate::vhost_routes::VhostRoutes;

    #[rstest]
    #[case::delay("wait:expired orders:rejected", "orders")]
    #[case::two_delays("wait:expired pause:expired mails:delivery_limit", "mails")]
    #[case::deleted_work_queue("wait:expired gone:rejected", "gone")]
    #[case::copied_headers("wait:expired mails:rejected", "wait")]
    #[case::second_consumer("wait:rejected orders:rejected", "wait")]
    #[case::no_failure("wait:expired pause:expired", "wait")]
    fn message_returns_to_the_queue_before_its_delays(#[case] deaths: &str, #[case] wanted: &str) {
        let mut observed = Observed::default();
        for (name, next) in [("orders", "wait"), ("mails", "pause"), ("pause", "wait"), ("wait", "dead")] {
            let arguments = [
                ("x-dead-letter-exchange".into(), "".into()),
                ("x-dead-letter-routing-key".into(), next.into()),
            ]
            .into();
            let queue = ObservedQueue {
                kind: QueueType::Classic,
                durable: Default::default(),
                auto_delete: Default::default(),
                exclusive: Default::default(),
                arguments,
                totals: Default::default(),
            };
            observed.queues.insert(name.to_owned(), queue);
        }
        let entries = deaths.split(' ').filter_map(|death| death.split_once(':')).map(|(queue, reason)| {
            let keys = HeaderValue::Array(vec![queue.into()]);
            let fields = [
                ("queue", queue.into()),
                ("reason", reason.into()),
                ("exchange", "".into()),
                ("routing-keys", keys),
            ];
            HeaderValue::Table(fields.map(|(name, value)| (name.to_owned(), value)).into())
        });
        let mut message = Message::default();
        message.properties.headers =
            Some([("x-death".to_owned(), HeaderValue::Array(entries.collect()))].into());
        let routes = Some(VhostRoutes::new(observed, "dead").into());
        let queues = PipelineQueues { routes, ..PipelineQueues::default() };
        assert_eq!(FailureContext::built_in(&queues).return_queue(&message).as_deref(), Some(wanted));
    }
}
