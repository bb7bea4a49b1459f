//! The form of a message that is kept in a temporary queue while its own queue is recreated, or that is
//! restored from an export.
//!
//! The message is kept bit for bit, except for the headers and properties that the broker would apply again, refuse, or
//! set itself.

use super::broker_rules::keep_failure_time;
use crate::message::{HeaderValue, Message, Properties};
use crate::origin::arrival;
use crate::origin::header::{ARRIVAL_EXCHANGE, ARRIVAL_KEY, USER_ID};
use crate::rewrite::{DELIVERY_HEADERS, DIRECT_REPLY};

/// The properties with which the message is published again.
#[must_use]
pub fn relocate(properties: Properties) -> Properties {
    let mut headers = properties.headers;
    if let Some(headers) = &mut headers {
        headers.retain(|name, _| !DELIVERY_HEADERS.contains(&name.as_str()));
    }
    // The broker accepts only the user name of the connection.
    if let Some(user) = properties.user_id {
        let known = headers.get_or_insert_default();
        known.entry(USER_ID.to_owned()).or_insert_with(|| HeaderValue::Text(user.into_bytes()));
    }
    // Direct reply-to is valid only on the requester's channel, and the broker refuses it on any other.
    let reply_to = properties.reply_to.filter(|queue| queue != DIRECT_REPLY);
    Properties { headers, reply_to, user_id: None, ..properties }
}

/// The properties with which `user` publishes an exported message to `queue` through the default exchange.
pub fn restore(message: &Message, queue: &str, user: &str) -> Properties {
    let mut properties = message.properties.clone();
    if message.origin.subject().is_some() {
        return properties;
    }
    let user_id = properties.user_id.take_if(|id| id == user);
    let (exchange, routing_key) = arrival(message);
    if (exchange, routing_key) != ("", queue) {
        let headers = properties.headers.get_or_insert_default();
        headers.insert(ARRIVAL_EXCHANGE.to_owned(), exchange.into());
        headers.insert(ARRIVAL_KEY.to_owned(), routing_key.into());
    }
    if message.origin.is_rabbitmq() {
        return Properties { user_id, ..relocate(properties) };
    }
    keep_failure_time(&message.origin, &mut properties);
    properties
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::HeaderTable;

    fn headers(names: &[&str]) -> HeaderTable {
        names.iter().map(|name| ((*name).to_owned(), HeaderValue::I32(1))).collect()
    }

    #[test]
    fn relocate_removes_only_cc_bcc_and_delivery_counters() {
        let before = Properties {
            headers: Some(headers(&[
                "CC",
                "BCC",
                "x-delivery-count",
                "x-acquired-count",
                "x-death",
                "tenant",
            ])),
            reply_to: Some("answers".to_owned()),
            expiration: Some("1000".to_owned()),
            priority: Some(3),
            ..Properties::default()
        };
        let after = relocate(before.clone());
        assert_eq!(after, Properties { headers: Some(headers(&["x-death", "tenant"])), ..before });
    }

    #[test]
    fn user_id_moves_to_a_header_that_keeps_the_first_user() {
        let of = |user: &str, headers: Option<HeaderTable>| {
            let user_id = Some(user.to_owned());
            relocate(Properties { user_id, headers, ..Properties::default() })
        };
        let once = of("billing", None);
        assert_eq!(once.user_id, None);
        assert_eq!(once.header(USER_ID).and_then(HeaderValue::as_text), Some("billing"));
        let twice = of("redrive", once.headers);
        assert_eq!(twice.header(USER_ID).and_then(HeaderValue::as_text), Some("billing"));
    }

    #[test]
    fn direct_reply_to_is_removed() {
        let reply_to = Some(DIRECT_REPLY.to_owned());
        assert_eq!(relocate(Properties { reply_to, ..Properties::default() }), Properties::default());
    }
}
