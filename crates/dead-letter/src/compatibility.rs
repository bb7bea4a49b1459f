//! Prepares a dead letter for its consumer: it must reach its handler with fresh retries, and be kept if it fails again.

use jiff::Timestamp;

use crate::broker_rules::{keep_origin, prepare_replay};
use crate::envelope;
use crate::failure::{Failure, FailureContext};
use crate::framework::table::MASSTRANSIT_ENVELOPE;
use crate::framework::{self, FieldLocation, FrameworkFormat, FrameworkHazard, SNEAKERS_INFO, json};
use crate::message::{HeaderValue, Message, Properties};
use crate::payload::{Payload, remove_custom_wrappers};
use crate::pipeline_queues::{DeadLetterQueueUse, OWN_HEADERS};
use crate::time::to_epoch_seconds;

/// The maximum depth of nested envelopes. An envelope that is replayed unopened fails again, and gets wrapped in
/// another.
const MAX_ENVELOPES: usize = 4;
/// Words in the name of a header that may depend on the bytes of the body.
const SIGNATURE_WORDS: [&str; 7] = ["sig", "sign", "hmac", "digest", "checksum", "md5", "sha256"];

/// Why a replayed message may not work in its consumer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Incompatibility {
    /// Its envelope does not determine the original message.
    Envelope,
    /// A signature covers its retry state or its expiry.
    Signed,
    /// Its body has retry state, and can't be edited.
    UneditableBody,
    /// Its signature is valid only once.
    SignatureExpired,
    /// It keeps a deadline that has passed.
    DeadlinePassed,
    /// The time for its retries is over.
    RetriesOver,
    /// Nothing shows that its consumer dead-letters failures.
    FailureNotKept,
    /// AMQP 0.9.1 can't carry one of its fields.
    Amqp10Field,
    /// Its value is the Base64 of a record that can't be found.
    Undeserialized,
    /// The record at its offset has its key, but contradicts its value.
    OtherFailedRecord,
}

/// An incompatibility, and the framework or the protocol that has it.
pub type IncompatibleFormat = (&'static str, Incompatibility);

impl Incompatibility {
    /// The explanation for users. It follows the words "some messages".
    #[must_use]
    pub fn explanation(self) -> &'static str {
        match self {
            Self::Envelope => {
                "are in an error envelope from which the original body or headers can't be restored exactly"
            }
            Self::Signed => {
                "are signed, so their retry state and expiry can't be reset, and a second failure may delete them"
            }
            Self::UneditableBody => {
                "have their retry state in a body that Redrive can't edit, so they may get no retries, and a second failure may delete them"
            }
            Self::SignatureExpired => {
                "have a signature that is valid only once and for a short time, so their consumer would refuse them"
            }
            Self::DeadlinePassed => {
                "have expired, and their consumer may delete them unhandled unless the replay has expiration Drop"
            }
            Self::RetriesOver => {
                "are past the time that ends their retries, and without that time only the consumer's own limit of attempts applies"
            }
            Self::FailureNotKept => {
                "were dead-lettered without a rejection, and by default their consumer deletes a message that fails (for Celery, redrive client prints the settings that keep it)"
            }
            Self::Undeserialized => {
                "were written as Base64 after a deserialization error, and the work topic does not show the record that has failed"
            }
            Self::OtherFailedRecord => {
                "disagree in a JSON field with the record at their offset, so either their writer has changed them or that is another record"
            }
            Self::Amqp10Field => {
                "would lose or change fields, such as the subject, a binary id or a reply address"
            }
        }
    }
}

/// How a replay treats the formats of frameworks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CompatibilityRules {
    /// The target is another queue of dead letters, so messages keep their envelope and their body.
    pub only_stores: bool,
    /// Incompatible messages move too.
    pub allows_incompatible: bool,
}

/// Finds the traces of a conversion that RabbitMQ's `mc_amqpl.erl` does not reverse. It marks a body as AMQP 1.0 unless
/// that consists of data sections.
pub fn check_amqp10(Message { origin, properties, .. }: &Message) -> Option<IncompatibleFormat> {
    let ids = [("x-message-id", &properties.message_id), ("x-correlation-id", &properties.correlation_id)];
    let has_moved_id = ids.into_iter().any(|(name, id)| match properties.header(name) {
        Some(HeaderValue::Bytes(_)) => id.is_none(),
        Some(HeaderValue::Text(text)) => id.is_none() && text.len() > 255,
        _ => false,
    });
    let changes = has_moved_id
        || properties.reply_to.as_ref().is_some_and(|address| address.starts_with("/exchanges/"))
        || properties.kind.as_deref() == Some("amqp-1.0");
    (changes && origin.is_rabbitmq()).then_some(("AMQP 1.0", Incompatibility::Amqp10Field))
}

/// Prepares one message. The counters of built-in rows in headers are left to [`crate::rewrite`].
pub struct ConsumerPreparation<'a> {
    pub context: FailureContext<'a>,
    pub keep_expiration: bool,
    pub now: Timestamp,
}

impl ConsumerPreparation<'_> {
    /// Applies every possible change, and returns the first incompatibility.
    pub fn prepare(&self, message: &mut Message) -> Option<IncompatibleFormat> {
        let frameworks = self.context.frameworks;
        keep_origin(message, frameworks);
        frameworks.reset_custom_counter(message);
        let is_exact = remove_custom_wrappers(message, frameworks);
        let mut found = unwrap_envelopes(message).or((!is_exact).then_some((
            "the payload of frameworkHeaders is missing, has a wrong character set, or needs the prefix base64: or text:",
            Incompatibility::Envelope,
        )));
        for format in framework::all_formats(message).collect::<Vec<_>>() {
            let problems = [self.handle_hazard(format, message), self.reset(format, message)];
            found = found.or(problems.into_iter().flatten().next().map(|problem| (format.name, problem)));
        }
        found = found
            .or(self.reset_undeclared_envelope(message).map(|problem| (MASSTRANSIT_ENVELOPE.name, problem)));
        prepare_replay(message);
        frameworks.remove_custom_headers(message);
        found
    }

    fn has_passed(&self, time: FieldLocation, message: &Message) -> bool {
        time.read(message)
            .and_then(|time| time.as_time())
            .is_some_and(|time| time <= to_epoch_seconds(self.now))
    }

    /// MassTransit expects its envelope in a message without a content type, including inside a notification of SNS.
    fn reset_undeclared_envelope(&self, message: &mut Message) -> Option<Incompatibility> {
        let properties = &message.properties;
        if !message.origin.broker().carries_only_text()
            || properties.content_type.is_some()
            || properties.header("Content-Type").is_some()
        {
            return None;
        }
        let payload = Payload::open(message, self.context.frameworks);
        let layer = payload.masstransit_layer()?;
        let original = payload.readable_layer(layer).ok()?;
        let mut envelope = Message { body: original.to_vec(), ..Message::default() };
        let problem = self.reset(&MASSTRANSIT_ENVELOPE, &mut envelope);
        if envelope.body != original {
            let Some(body) = payload.rebuild(layer, envelope.body) else {
                return Some(Incompatibility::UneditableBody);
            };
            message.body = body;
        }
        problem
    }

    fn reset(&self, format: &FrameworkFormat, message: &mut Message) -> Option<Incompatibility> {
        let is_late =
            self.keep_expiration && format.deadline.iter().any(|time| self.has_passed(*time, message));
        let mut found = is_late.then_some(Incompatibility::DeadlinePassed);
        for counter in format.retry_state.iter().filter(|counter| counter.is_content()) {
            found = found.or(clear(*counter, message, "0"));
        }
        for expiry in format.deadline.iter().chain(format.time_to_live).filter(|_| !self.keep_expiration) {
            if expiry.read(message).is_some_and(|value| value != HeaderValue::Void) {
                found = found.or(clear(*expiry, message, "null"));
            }
        }
        found
    }

    fn handle_hazard(&self, format: &FrameworkFormat, message: &mut Message) -> Option<Incompatibility> {
        match format.hazard? {
            FrameworkHazard::RejectsRedelivered => None,
            // The consumers of a managed pipeline must reject failed messages anyway.
            FrameworkHazard::AcknowledgesFailures => (self.context.queues.dead_letter_queue
                != DeadLetterQueueUse::Managed
                && Failure::read(message, self.context).reason.is_some_and(|reason| reason != "rejected"))
            .then_some(Incompatibility::FailureNotKept),
            FrameworkHazard::SignatureExpires(field) => {
                field.read(message).map(|_| Incompatibility::SignatureExpired)
            }
            FrameworkHazard::CountsInBody(copies) => (copies.iter().any(|copy| is_set(*copy, message))
                && !json::is_object_or_list(&message.body))
            .then_some(Incompatibility::UneditableBody),
            FrameworkHazard::RetriesUntil(time) => self
                .has_passed(time, message)
                .then(|| clear(time, message, "null").unwrap_or(Incompatibility::RetriesOver)),
        }
    }
}

fn is_set(location: FieldLocation, message: &Message) -> bool {
    location.read(message).is_some_and(|value| value.printed().as_deref() != Some("0"))
}

fn clear(location: FieldLocation, message: &mut Message, blank: &str) -> Option<Incompatibility> {
    if location.is_content() && is_signed(&message.properties) {
        let mut copy = message.clone();
        let is_unchanged = location.clear(&mut copy, blank) && copy == *message;
        return (!is_unchanged).then_some(Incompatibility::Signed);
    }
    (!location.clear(message, blank)).then_some(Incompatibility::UneditableBody)
}

fn is_signed(properties: &Properties) -> bool {
    properties.iter_headers().any(|(name, _)| is_signature_header(name))
}

pub(crate) fn is_signature_header(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name.contains("signature") || name.split(['-', '_', '.']).any(|word| SIGNATURE_WORDS.contains(&word))
}

fn unwrap_envelopes(message: &mut Message) -> Option<IncompatibleFormat> {
    let mut found = None;
    for depth in 0.. {
        let Some(format) = envelope::format_of(message) else { break };
        let incompatible = Some((format.name, Incompatibility::Envelope));
        let Some(content) = envelope::open(message).filter(|_| depth < MAX_ENVELOPES) else {
            return incompatible;
        };
        found = found.or(incompatible.filter(|_| !content.is_exact));
        let outer = std::mem::replace(&mut message.properties, content.properties);
        let headers = message.properties.headers.get_or_insert_default();
        // The envelope has the replay headers that belong to this pipeline.
        headers.retain(|name, _| !name.starts_with(OWN_HEADERS));
        headers.extend(outer.headers.unwrap_or_default());
        headers.remove(SNEAKERS_INFO);
        if let Some(body) = content.body {
            message.body = body;
        }
    }
    found
}
