//! The id that a message had before Redrive read all formats of the framework table. Users store ids in manifests, so
//! these ids still select their messages.

use super::Cause;
use crate::error_type::{HEADER, first_word};
use crate::failure::FailureContext;
use crate::framework::{self, EASYNETQ, MASSTRANSIT_TYPE, REBUS_DETAILS, SNEAKERS_INFO, WATERMILL_REASON};
use crate::message::death::{self, Death};
use crate::message::{HeaderValue, Message};
use crate::origin;
use crate::pipeline_queues::PipelineQueues;
use crate::stack_trace::root_cause;

/// The largest envelope that earlier releases read, in bytes.
const MAX_ENVELOPE: usize = 1 << 20;

/// Computes the earlier id from the parts of the message that earlier releases read. `None` if the id can't have
/// changed.
pub fn earlier_id(message: &Message, cause: &Cause, context: FailureContext<'_>) -> Option<String> {
    if !message.origin.is_rabbitmq() {
        return None;
    }
    let delay = death::first(message).filter(|first| origin::first_failure(message).as_ref() != Some(first));
    let queues = &PipelineQueues { routes: None, ..context.queues.clone() };
    let without_routes = FailureContext { queues, ..context };
    if delay.is_none()
        && (context.queues.routes.is_none() || cause.is_same_in(without_routes, message))
        && framework::formats(message).all(|format| format.markers.is_empty())
    {
        return None;
    }
    let properties = message.properties.clone();
    let routing_key = message.routing_key.clone();
    let mut reduced = Message { properties, routing_key, ..Message::default() };
    let headers = reduced.properties.headers.get_or_insert_default();
    headers.retain(|name, _| name != SNEAKERS_INFO && !name.starts_with("X-Message-Stamp-"));
    headers.remove(WATERMILL_REASON);
    headers.remove(MASSTRANSIT_TYPE);
    // Earlier releases took a delay queue for the origin.
    if let Some(Death { exchange: Some(exchange), queue: Some(key), .. }) = delay {
        headers.entry(origin::header::EXCHANGE.to_owned()).or_insert(exchange.as_str().into());
        headers
            .entry(origin::header::KEYS.to_owned())
            .or_insert(HeaderValue::Array(vec![key.as_str().into()]));
    }
    // Earlier releases treated an exception that follows its own message as free text.
    let details = headers.get(REBUS_DETAILS).and_then(|details| details.as_lossy_text());
    if details.is_some_and(|details| root_cause(&details).is_none()) {
        let details = headers.remove(REBUS_DETAILS)?;
        headers.entry("x-exception-message".to_owned()).or_insert(details);
    }
    // Earlier releases took the type of the outermost exception.
    if EASYNETQ.applies_to(message) && message.body.len() <= MAX_ENVELOPE {
        let outermost = EASYNETQ.exception.iter().find_map(|field| first_word(&field.read_text(message)?));
        headers.entry(HEADER.to_owned()).or_insert(outermost.unwrap_or_default().as_str().into());
        reduced.body.clone_from(&message.body);
    }

    Some(Cause::read(&reduced, without_routes).id())
}
