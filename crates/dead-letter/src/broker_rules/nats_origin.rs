//! Where a dead letter returns. In an application's own stream it names no consumer, so it returns to the subject that
//! it records, for the consumer that receives this subject.

use crate::framework::{self, FrameworkColumn, FrameworkTable};
use crate::message::Message;
use crate::nats::format::{ConsumerConfig, subject_matches};

/// A consumer, with the subjects that reach it.
#[derive(Clone, Debug)]
pub struct SubjectRoute {
    pub work_queue: String,
    pub stream_subjects: Vec<String>,
    pub consumer: ConsumerConfig,
}

/// The subject on which a dead letter has failed. In the user's row, `dlq.>` stands for the rest of its own subject.
pub(crate) fn origin_subject(message: &Message, frameworks: &FrameworkTable) -> Option<String> {
    let nats = message.origin.nats()?;
    if !nats.is_of_application_stream() {
        return Some(nats.subject.clone());
    }
    let by_filter = || {
        let filter = frameworks
            .custom_header(FrameworkColumn::WorkQueue)
            .filter(|filter| filter.ends_with(".>") && subject_matches(filter, &nats.subject))?;
        nats.subject.splitn(filter.split('.').count(), '.').last().map(str::to_owned)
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
    let nats = message.origin.nats()?;
    if !nats.is_of_application_stream() {
        return Some(nats.work_queue.clone());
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
    if !message.origin.nats().is_some_and(|nats| nats.is_of_application_stream()) {
        return;
    }
    let subject = origin_subject(message, frameworks).unwrap_or_default();
    if let Some(nats) = message.origin.nats_mut() {
        nats.subject = subject;
    }
}
