//! A stream to which an application publishes its own dead letters. Its messages name no consumer, so each returns to
//! the subject that it records, for the consumer that receives this subject.

use super::dead_letter::{read_headers, to_message};
use super::desired::OWNER_KEY;
use super::headers::{NatsHeaders, PublishRefusal, is_server_header};
use super::settings::{ConsumerConfig, StreamConfig, StreamRetention};
use super::stored::{NewStreamMessage, StoredMessage};
use super::subject::subject_matches;
use super::view::NatsView;
use crate::framework::{self, FrameworkColumn, FrameworkTable};
use crate::message::broker::RESERVED_HEADER;
use crate::message::{Message, Properties};

/// A consumer, with the subjects that reach it.
#[derive(Clone, Debug)]
pub struct SubjectRoute {
    pub work_queue: String,
    pub stream_subjects: Vec<String>,
    pub consumer: ConsumerConfig,
}

impl StreamConfig {
    /// False for Redrive's own streams, key-value buckets and object stores.
    pub fn is_of_application(&self) -> bool {
        let is_bucket =
            self.subjects.iter().any(|subject| subject.starts_with("$KV.") || subject.starts_with("$O."));
        !is_bucket && !self.metadata.contains_key(OWNER_KEY)
    }

    pub fn has_dead_letter_name(&self) -> bool {
        self.is_of_application() && crate::kafka::names::is_dead_letter_name(&self.name)
    }

    /// The setting with which it can drop a message although it has room.
    pub fn dropping_setting(&self) -> Option<&'static str> {
        let settings = [
            (self.retention == StreamRetention::Interest, "interest retention"),
            (self.max_msgs_per_subject > 0 && !self.discard_new_per_subject, "max_msgs_per_subject"),
            (self.no_ack, "no_ack"),
        ];
        settings.into_iter().find_map(|(is_set, name)| is_set.then_some(name))
    }

    /// The setting that forbids deleting its messages.
    pub fn undeletable_setting(&self) -> Option<&'static str> {
        [(self.sealed, "sealed"), (self.deny_delete, "deny_delete")]
            .into_iter()
            .find_map(|(is_set, name)| is_set.then_some(name))
    }
}

impl StoredMessage {
    pub fn into_application_message(self) -> Message {
        let view = NatsView {
            sequence: self.sequence,
            stored_at: self.time,
            subject: &self.subject,
            failed_at: self.time,
            ..NatsView::default()
        };
        to_message(view, read_headers(self.headers), self.body)
    }
}

impl NatsView<'_> {
    pub fn is_of_application_stream(self) -> bool {
        self.work_queue.is_empty()
    }
}

impl NewStreamMessage {
    /// It has no headers for the server, so the stream never drops it as a duplicate.
    pub fn restored_to_application(
        stream: &StreamConfig,
        properties: &Properties,
        body: Vec<u8>,
        max_bytes: usize,
    ) -> Result<Self, PublishRefusal> {
        let view = NatsView::of(properties)
            .filter(|view| view.is_of_application_stream() && stream.captures(view.subject));
        let subject = view.ok_or(PublishRefusal::Subject)?.subject.to_owned();
        let mut headers = NatsHeaders::default();
        for (name, value) in properties.shown_headers().filter(|(name, _)| !is_server_header(name)) {
            headers.push_values(name, value)?;
        }
        headers.room(body.len(), max_bytes)?;
        Ok(Self { subject, headers, body })
    }
}

/// The subject on which a dead letter has failed. In the user's row, `dlq.>` stands for the rest of its own subject.
pub(crate) fn origin_subject(message: &Message, frameworks: &FrameworkTable) -> Option<String> {
    let view = NatsView::of(&message.properties)?;
    if !view.is_of_application_stream() {
        return Some(view.subject.to_owned());
    }
    let by_filter = || {
        let filter = frameworks
            .custom_header(FrameworkColumn::WorkQueue)
            .filter(|filter| filter.ends_with(".>") && subject_matches(filter, view.subject))?;
        view.subject.splitn(filter.split('.').count(), '.').last().map(str::to_owned)
    };
    let built_in = || framework::values(message, |row| row.topic).find_map(|subject| subject.printed());
    frameworks.custom_text(message, FrameworkColumn::WorkQueue).or_else(by_filter).or_else(built_in)
}

/// The consumer in which a dead letter has failed. `None` if several receive its subject.
pub(crate) fn failed_in(
    message: &Message,
    frameworks: &FrameworkTable,
    routes: &[SubjectRoute],
) -> Option<String> {
    let view = NatsView::of(&message.properties)?;
    if !view.is_of_application_stream() {
        return Some(view.work_queue.to_owned());
    }
    let subject = origin_subject(message, frameworks)?;
    let mut reached = routes.iter().filter(|route| {
        route.stream_subjects.iter().any(|filter| subject_matches(filter, &subject))
            && route.consumer.receives(&subject)
    });
    reached.next().filter(|_| reached.next().is_none()).map(|route| route.work_queue.clone())
}

/// An unknown subject becomes empty, which no replay publishes.
pub(crate) fn restore_subject(message: &mut Message, frameworks: &FrameworkTable) {
    let Some(view) = NatsView::of(&message.properties).filter(|view| view.is_of_application_stream()) else {
        return;
    };
    let subject = origin_subject(message, frameworks).unwrap_or_default();
    let reserved = NatsView { subject: &subject, ..view }.to_header();
    let headers = message.properties.headers.get_or_insert_default();
    // A consumer that adds to these headers would make each a list.
    headers.retain(|name, _| frameworks.custom_column(name).is_none());
    headers.insert(RESERVED_HEADER.to_owned(), reserved);
}
