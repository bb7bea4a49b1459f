//! The history of a dead letter.

use super::format::{AdvisoryKind, NatsTime, NatsView};
use crate::message::event::MessageEvent;

pub(crate) fn events(view: &NatsView<'_>) -> [MessageEvent; 2] {
    let subject = if view.subject.is_empty() { "an unknown subject" } else { view.subject };
    let mut published = format!("Published to {subject}");
    published.extend(view.stream_sequence.map(|sequence| format!(", stream sequence {sequence}")));
    let failure = match view.kind {
        Some(AdvisoryKind::Exhausted) => "Used up its deliveries to",
        Some(AdvisoryKind::Terminated) => "Terminated by",
        None => "Reported as failed by",
    };
    [
        MessageEvent { time: view.published_at.map(NatsTime::seconds), text: published },
        MessageEvent {
            time: Some(view.failed_at.seconds()),
            text: match view.work_queue {
                "" => format!("{failure} the application"),
                name => format!("{failure} the consumer {name}"),
            },
        },
    ]
}
