//! An upper bound for the work of an expression on one message, computed before evaluation.
//!
//! A step is one byte that one syntax node reads or copies; a number counts as eight. A node reads no more than its
//! children produce: its constants, and each variable as often as it is named. Inside a loop that applies to each
//! iteration, except for the loop's own variable, whose values add up to the list only once.

use redrive_dead_letter::broker_rules::record_key;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message};

use super::check::UsedFields;

/// The maximum number of steps on one message. The expression fails on a message that could need more.
pub(super) const MAX_STEPS: u64 = 1 << 30;

/// The cost of a value in addition to its text.
const VALUE_STEPS: u64 = 8;

/// Properties that a loop could iterate over.
const PROPERTIES: u64 = 16;

/// An upper bound for the steps that an expression of this length takes on this message.
pub(super) fn steps(uses: &UsedFields, length: u64, message: &Message, body_bytes: usize) -> u64 {
    let mut values = 0;
    let mut bytes = properties(message);
    if uses.record_key {
        bytes += record_key(message).map_or(0, <[u8]>::len) as u64;
    }
    if uses.headers {
        message.properties.headers.iter().for_each(|headers| add_table(headers, &mut values, &mut bytes));
    }
    // The expression itself may contain a list, too.
    let turns = if uses.loops { values + PROPERTIES + length } else { 0 };
    let repeated = bytes.saturating_mul(uses.inside).saturating_add(length).saturating_mul(turns);
    let once = bytes.saturating_mul(uses.outside).saturating_add(length);
    let bodies = (body_bytes as u64).saturating_mul(uses.bodies);
    repeated.saturating_add(once).saturating_add(bodies).saturating_mul(uses.parts)
}

fn properties(message: &Message) -> u64 {
    let found = &message.properties;
    let texts = [
        &found.content_type,
        &found.content_encoding,
        &found.correlation_id,
        &found.reply_to,
        &found.expiration,
        &found.message_id,
        &found.kind,
        &found.user_id,
        &found.app_id,
    ];
    let texts: usize = texts.into_iter().flatten().map(String::len).sum();
    PROPERTIES * VALUE_STEPS + (texts + message.exchange.len() + message.routing_key.len()) as u64
}

fn add_table(table: &HeaderTable, values: &mut u64, bytes: &mut u64) {
    for (name, value) in table {
        *bytes += name.len() as u64;
        add(value, values, bytes);
    }
}

fn add(value: &HeaderValue, values: &mut u64, bytes: &mut u64) {
    *values += 1;
    *bytes += VALUE_STEPS;
    match value {
        HeaderValue::Array(list) => list.iter().for_each(|value| add(value, values, bytes)),
        HeaderValue::Table(table) => add_table(table, values, bytes),
        HeaderValue::Text(text) | HeaderValue::Bytes(text) => *bytes += text.len() as u64,
        HeaderValue::Short(text) => *bytes += text.len() as u64,
        _ => {}
    }
}
