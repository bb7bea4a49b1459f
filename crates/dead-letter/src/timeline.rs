//! What has happened to a dead letter, in the order of time.

use super::{broker_rules, failure, origin, rewrite};
use crate::framework::FrameworkTable;
use crate::message::event::MessageEvent;
use crate::message::{Message, death};

/// The timeline of a message. For repeated deaths with the same queue and reason, the broker records only the first
/// time.
pub fn events(message: &Message, frameworks: &FrameworkTable) -> Vec<MessageEvent> {
    let time = |name| message.properties.header(name)?.as_time();
    let published = origin::origin(message).map(|origin| {
        let exchange = if origin.exchange.is_empty() { "the default exchange" } else { &origin.exchange };
        let text = format!("Published to {exchange} with the key {}", origin.routing_key);
        MessageEvent { time: failure::publish_time(message), text }
    });
    let repeated = |count: u64| if count > 1 { format!(", {count} times") } else { String::new() };
    let replayed = time(rewrite::header::AT).filter(|_| rewrite::replays(message) > 0).map(|time| {
        MessageEvent { time: Some(time), text: format!("Replayed{}", repeated(rewrite::replays(message))) }
    });
    let has_time = frameworks.failure_time(message).is_some();
    let by_broker = broker_rules::events(message, frameworks, has_time);
    if message.origin.subject().is_some() {
        return replayed.into_iter().chain(by_broker).collect();
    }
    let mut deaths = death::deaths(message).entries;
    deaths.reverse();
    deaths.sort_by_key(|death| death.time);
    let deaths = deaths.into_iter().map(|death| {
        let what = match death.reason.as_deref() {
            Some("rejected") => "Rejected by a consumer of",
            Some("expired") => "Waited and expired in",
            Some("delivery_limit") => "Exceeded the delivery limit of",
            Some("maxlen") => "Exceeded the length limit of",
            _ => "Dead-lettered in",
        };
        let text = format!("{what} {}{}", death.queue.unwrap_or_default(), repeated(death.count));
        MessageEvent { time: death.time, text }
    });
    published.into_iter().chain(replayed).chain(deaths).chain(by_broker).collect()
}
