//! The rules for dead letters that each broker's format supplies. [`MessageOrigin`] has the plain facts.

mod nats_origin;

pub use self::nats_origin::SubjectRoute;
use crate::framework::{self, FrameworkTable};
use crate::kafka::record as kafka;
use crate::message::broker::BrokerKind;
use crate::message::event::MessageEvent;
pub use crate::message::missing_target::MissingTarget;
use crate::message::publishing::{MoveRefusal, Purpose, Wire};
use crate::message::{HeaderValue, Message, MessageOrigin, Outgoing, Properties, death};
use crate::nats::format as nats;
use crate::origin;
use crate::sqs::format as sqs;
pub use crate::sqs::named_target::{NamedTarget, TargetNameError};

pub struct RecordedFailure {
    pub queue: Option<String>,
    pub reason: Option<&'static str>,
}

/// `None` if the broker writes a timeline of failures into `x-death` instead.
pub(crate) fn recorded_failure(
    message: &Message,
    frameworks: &FrameworkTable,
    routes: &[SubjectRoute],
) -> Option<RecordedFailure> {
    Some(match &message.origin {
        MessageOrigin::RabbitMq => return None,
        MessageOrigin::Kafka(_) => {
            RecordedFailure { queue: framework::work_queue(message, frameworks), reason: None }
        }
        MessageOrigin::Sqs(metadata) => RecordedFailure {
            queue: sqs::failed_in(message, frameworks),
            reason: (metadata.writer == sqs::DeadLetterWriter::RedrivePolicy).then_some(sqs::RECEIVE_LIMIT),
        },
        MessageOrigin::Nats(metadata) => RecordedFailure {
            queue: nats_origin::failed_in(message, frameworks, routes),
            reason: metadata.kind.map(|kind| kind.reason()),
        },
    })
}

/// Chooses between the time that a consumer has written and the broker's. All are in seconds since 1970.
pub fn failure_time(
    message: &Message,
    in_headers: Option<u64>,
    last_replay: impl Fn() -> Option<u64>,
) -> Option<u64> {
    match &message.origin {
        MessageOrigin::RabbitMq => in_headers.max(death::last_time(message)),
        // A time from before the last replay is that of an earlier failure.
        MessageOrigin::Kafka(_) => {
            in_headers.filter(|time| Some(*time) >= last_replay()).or_else(|| kafka::failure_time(message))
        }
        MessageOrigin::Sqs(_) => in_headers.or_else(|| sqs::failure_time(message)),
        MessageOrigin::Nats(metadata) => in_headers.or(Some(metadata.failed_at.seconds())),
    }
}

/// Whether the timestamp of a message can be days before its failure.
pub(crate) fn has_only_send_time(message: &Message) -> bool {
    match message.origin.broker() {
        BrokerKind::Sqs => sqs::has_only_send_time(message),
        BrokerKind::RabbitMq | BrokerKind::Kafka | BrokerKind::Nats => false,
    }
}

/// Records the time of a failure, which the broker would replace when the dead letter moves to another queue.
pub(crate) fn keep_failure_time(origin: &MessageOrigin, properties: &mut Properties) {
    match origin {
        MessageOrigin::Kafka(record) => kafka::record_arrival(record, properties),
        MessageOrigin::Sqs(metadata) => sqs::keep_failure(metadata, properties),
        MessageOrigin::RabbitMq | MessageOrigin::Nats(_) => {}
    }
}

/// Why a dead letter can't return. `None` if it can, or if its broker knows no reasons.
pub fn missing_target(message: &Message, frameworks: &FrameworkTable) -> Option<MissingTarget> {
    if framework::has_ambiguous_writer(message, frameworks) {
        return Some(MissingTarget::AmbiguousWriter);
    }
    match message.origin.broker() {
        BrokerKind::Sqs => sqs::return_target(message, frameworks).err(),
        BrokerKind::Nats => nats_origin::origin_subject(message, frameworks)
            .is_none()
            .then_some(MissingTarget::UnrecordedSubject),
        BrokerKind::RabbitMq | BrokerKind::Kafka => None,
    }
}

/// Where a message has failed, on a broker without exchanges or subjects.
pub(crate) fn describe_source(message: &Message, frameworks: &FrameworkTable) -> Option<String> {
    match message.origin.broker() {
        BrokerKind::Kafka => {
            let topic = framework::work_queue(message, frameworks)?;
            Some(match kafka::consumer_group(message) {
                Some(group) => format!("{topic}, group {group}"),
                None => topic,
            })
        }
        BrokerKind::Sqs => sqs::failed_in(message, frameworks),
        BrokerKind::RabbitMq | BrokerKind::Nats => None,
    }
}

/// The queues whose own settings have dead-lettered the message.
pub fn dead_lettering_queues(message: &Message) -> Vec<String> {
    match message.origin.broker() {
        BrokerKind::Sqs => Vec::from_iter(sqs::redrive_source(message)),
        BrokerKind::RabbitMq | BrokerKind::Kafka | BrokerKind::Nats => death::queues(message).collect(),
    }
}

/// The service that has sent a message. It stands in for a missing message type.
pub(crate) fn describe_sender(message: &Message) -> Option<String> {
    match message.origin.broker() {
        BrokerKind::Sqs => Some(format!("SNS topic {}", sqs::sns_topic(message)?)),
        BrokerKind::RabbitMq | BrokerKind::Kafka | BrokerKind::Nats => None,
    }
}

/// When a message first failed, in milliseconds since 1970. Replays and restores don't change it.
pub fn first_failure_millis(message: &Message) -> Option<u64> {
    let properties = &message.properties;
    let seconds = match &message.origin {
        MessageOrigin::Kafka(record) => return kafka::origin_millis(record, properties),
        MessageOrigin::RabbitMq | MessageOrigin::Sqs(_) | MessageOrigin::Nats(_) => {
            let recorded = properties.header(origin::header::TIME).and_then(HeaderValue::as_time);
            recorded.or_else(|| origin::first_failure(message)?.time)?
        }
    };
    Some(seconds.saturating_mul(1_000))
}

/// The key of the failed record. It is hidden wherever the body is.
pub fn record_key(message: &Message) -> Option<&[u8]> {
    match message.origin.broker() {
        BrokerKind::Kafka => kafka::original_key(message),
        BrokerKind::RabbitMq | BrokerKind::Sqs | BrokerKind::Nats => None,
    }
}

/// Whether a cause with this reason is keyed by its source queue.
pub(crate) fn is_keyed_by_source(reason: &str) -> bool {
    reason == sqs::RECEIVE_LIMIT
}

/// Whether a cause with this reason is keyed by its subject.
pub(crate) fn is_keyed_by_subject(reason: &str) -> bool {
    nats::AdvisoryKind::from_reason(reason).is_some()
}

/// Whether a dead letter is known to have the headers, or else the key and the value, of the failed message.
pub fn is_faithful_copy(message: &Message) -> bool {
    match message.origin.broker() {
        BrokerKind::Kafka => kafka::is_faithful_copy(message),
        BrokerKind::RabbitMq | BrokerKind::Sqs | BrokerKind::Nats => false,
    }
}

/// `None` if keys are matched as the patterns of a topic exchange.
pub fn matches_key(message: &Message, frameworks: &FrameworkTable, keys: &[String]) -> Option<bool> {
    match &message.origin {
        // The name of a group can have the wildcards of a pattern.
        MessageOrigin::Sqs(metadata) => Some(keys.iter().any(|group| metadata.group.as_ref() == Some(group))),
        MessageOrigin::Nats(metadata) => {
            let origin = nats_origin::origin_subject(message, frameworks).unwrap_or_default();
            Some(keys.iter().any(|filter| {
                nats::subject_matches(filter, &metadata.subject) || nats::subject_matches(filter, &origin)
            }))
        }
        MessageOrigin::RabbitMq | MessageOrigin::Kafka(_) => None,
    }
}

/// Keeps the parts of the origin that the publisher and later replays need. The publisher does not know the user's row.
pub(crate) fn keep_origin(message: &mut Message, frameworks: &FrameworkTable) {
    match message.origin.broker() {
        BrokerKind::Kafka => kafka::keep_origin(message, frameworks),
        BrokerKind::Nats => nats_origin::restore_subject(message, frameworks),
        BrokerKind::RabbitMq | BrokerKind::Sqs => {}
    }
}

/// Changes what the broker's format requires of a replayed message.
pub fn prepare_replay(message: &mut Message) {
    match message.origin.broker() {
        BrokerKind::RabbitMq | BrokerKind::Kafka => {}
        BrokerKind::Sqs => sqs::prepare_replay(message),
        BrokerKind::Nats => {
            framework::remove_failure_headers(message);
            nats::prepare_replay(&mut message.properties);
        }
    }
}

/// Removes what is left of the record of a failure, after the edit.
pub(crate) fn remove_failure(message: &mut Message, target: &str, with_retries: bool) {
    match message.origin.broker() {
        BrokerKind::Kafka => kafka::prepare_replay(message, target, with_retries),
        BrokerKind::RabbitMq | BrokerKind::Sqs | BrokerKind::Nats => {}
    }
}

pub(crate) fn adapt_to_target(message: &mut Outgoing) {
    match message.origin.broker() {
        BrokerKind::Sqs => sqs::adapt_to_target(message),
        BrokerKind::RabbitMq | BrokerKind::Kafka | BrokerKind::Nats => {}
    }
}

/// Refuses a message that the broker would refuse or change.
pub(crate) fn check_outgoing(message: &Outgoing, purpose: Purpose, wire: Wire) -> Result<(), MoveRefusal> {
    match message.origin.broker() {
        BrokerKind::RabbitMq => Ok(()),
        BrokerKind::Kafka => crate::kafka::outgoing::check(message, purpose, wire),
        BrokerKind::Sqs => crate::sqs::outgoing::check(message, purpose, wire),
        BrokerKind::Nats => crate::nats::outgoing::check(message, purpose, wire),
    }
}

/// How `target` would get another input than at the first attempt.
pub fn replay_warning(message: &Message, target: &str) -> Option<&'static str> {
    match message.origin.broker() {
        BrokerKind::Sqs => crate::sqs::outgoing::replay_warning(message, target),
        BrokerKind::Kafka => kafka::replay_warning(message),
        BrokerKind::Nats => crate::nats::outgoing::replay_warning(&message.origin),
        BrokerKind::RabbitMq => None,
    }
}

/// The timeline that is not in `x-death`.
pub fn events(message: &Message, frameworks: &FrameworkTable, has_failure_time: bool) -> Vec<MessageEvent> {
    match &message.origin {
        MessageOrigin::RabbitMq => Vec::new(),
        MessageOrigin::Kafka(_) => {
            Vec::from_iter(kafka::RecordSource::of(&message.origin, &message.properties).into_event())
        }
        MessageOrigin::Sqs(_) => sqs::events(message, frameworks, has_failure_time),
        MessageOrigin::Nats(metadata) => crate::nats::timeline::events(metadata).into(),
    }
}

/// Whether any broker's writers put error texts into a header of this name.
pub fn is_error_text(header: &str) -> bool {
    BrokerKind::ALL.into_iter().any(|broker| match broker {
        BrokerKind::Kafka => framework::is_record_error_text(header),
        BrokerKind::Nats => header == nats::TERM_REASON,
        BrokerKind::RabbitMq | BrokerKind::Sqs => false,
    })
}

/// Removes the values that a later header of the same name hides.
pub fn remove_earlier_values(origin: &mut MessageOrigin, is_removed: impl Fn(&str) -> bool) {
    match origin {
        MessageOrigin::Kafka(record) => record.remove_earlier_values(is_removed),
        MessageOrigin::RabbitMq | MessageOrigin::Sqs(_) | MessageOrigin::Nats(_) => {}
    }
}

impl BrokerKind {
    /// Whether the error of a dead letter can be from before its last replay.
    pub(crate) fn replays_error_headers(self) -> bool {
        match self {
            Self::RabbitMq | Self::Kafka | Self::Sqs => true,
            Self::Nats => false,
        }
    }

    /// Whether `--to` is the remedy for dead letters that name no work queue.
    pub fn suggests_named_target(self) -> bool {
        match self {
            Self::Kafka | Self::Sqs => true,
            Self::RabbitMq | Self::Nats => false,
        }
    }

    /// Whether this header has an error text on this broker, although its name is ordinary elsewhere.
    pub fn has_error_text_in(self, header: &str) -> bool {
        match self {
            Self::Sqs => framework::is_sqs_error_text(header),
            Self::RabbitMq | Self::Kafka | Self::Nats => false,
        }
    }

    pub(crate) fn can_set_header(self, name: &str, text: &str) -> bool {
        match self {
            Self::Nats => nats::is_settable_header(name, text),
            Self::RabbitMq | Self::Kafka | Self::Sqs => true,
        }
    }

    /// Whether a list in the place of a stack trace has its frames, as Lambda's runtimes write them.
    pub(crate) fn has_frame_lists(self) -> bool {
        match self {
            Self::Sqs => true,
            Self::RabbitMq | Self::Kafka | Self::Nats => false,
        }
    }

    /// Why no header can have this name.
    pub fn refuse_header_name(self, name: &str) -> Option<String> {
        match self {
            Self::Sqs => crate::sqs::outgoing::refuse_attribute_name(name).map(|why| why.to_string()),
            Self::RabbitMq | Self::Kafka | Self::Nats => None,
        }
    }

    /// `None` if a target has only one spelling.
    pub fn parse_target(self, text: &str) -> Option<Result<NamedTarget, TargetNameError>> {
        match self {
            Self::Sqs => Some(NamedTarget::parse(text)),
            Self::Nats => Some(Ok(NamedTarget { name: text.replace('/', "."), broker_id: None })),
            Self::RabbitMq | Self::Kafka => None,
        }
    }

    /// The work queue, if the name of its dead-letter queue determines it.
    pub fn work_queue_of(self, dead_letter_queue: &str) -> Option<String> {
        match self {
            Self::Nats => Some(nats::ConsumerName::from_queue(dead_letter_queue).ok()?.work_queue()),
            Self::RabbitMq | Self::Kafka | Self::Sqs => None,
        }
    }

    /// Whether a function can write dead letters, and be their target. No list of queues has it.
    pub fn has_functions(self) -> bool {
        match self {
            Self::Sqs => true,
            Self::RabbitMq | Self::Kafka | Self::Nats => false,
        }
    }

    /// Whether a target of this name is a function.
    pub fn is_function(self, target: &str) -> bool {
        match self {
            Self::Sqs => sqs::function_name(target).is_some(),
            Self::RabbitMq | Self::Kafka | Self::Nats => false,
        }
    }

    /// Whether a queue of this name delivers the messages of each group in order.
    pub fn has_ordered_groups(self, queue: &str) -> bool {
        match self {
            Self::Sqs => sqs::is_fifo(queue),
            Self::RabbitMq | Self::Kafka | Self::Nats => false,
        }
    }
}
