//! The timeline of a dead letter.

use crate::message::event::MessageEvent;
use crate::message::origin::{AdvisoryKind, NatsMetadata, NatsTime};

pub(crate) fn events(nats: &NatsMetadata) -> [MessageEvent; 2] {
    let subject = if nats.subject.is_empty() { "an unknown subject" } else { &nats.subject };
    let mut published = format!("Published to {subject}");
    published.extend(nats.stream_sequence.map(|sequence| format!(", stream sequence {sequence}")));
    let failure = match nats.kind {
        Some(AdvisoryKind::Exhausted) => "Used up its deliveries to",
        Some(AdvisoryKind::Terminated) => "Terminated by",
        None => "Reported as failed by",
    };
    [
        MessageEvent { time: nats.published_at.map(NatsTime::seconds), text: published },
        MessageEvent {
            time: Some(nats.failed_at.seconds()),
            text: match nats.work_queue.as_str() {
                "" => format!("{failure} the application"),
                name => format!("{failure} the consumer {name}"),
            },
        },
    ]
}
