//! Whether a queue or a function accepts a message, and gets the same input as before.

use super::format::{DeadLetterWriter, NewMessage, SendRefusal, SendTarget, check_replay, function_name};
use crate::message::publishing::{MoveRefusal, Purpose, Unmovable, Wire};
use crate::message::{HeaderTable, Message, MessageOrigin, Outgoing, Properties, size};

const LOSES_RECORD: &str = "the queue receives only the requestPayload of a Lambda destination's record, without its \
                            error and its function: to copy whole records, export and restore them";

pub(crate) fn check(message: &Outgoing, purpose: Purpose, wire: Wire) -> Result<(), MoveRefusal> {
    let Outgoing { origin, properties, body, routing_key: name, .. } = message;
    let target = SendTarget::named(name, wire.max_body);
    let checked = match purpose {
        Purpose::Replay => check_replay(message, target),
        Purpose::Quarantine => NewMessage::check(origin, properties, body, target),
    };
    checked.map_err(|refusal| {
        let kind = match refusal {
            SendRefusal::TooLarge { bytes, .. } => Unmovable::Body { bytes },
            SendRefusal::Body | SendRefusal::LacksContent | SendRefusal::NotAnEvent => {
                Unmovable::Body { bytes: body.len() }
            }
            _ => Unmovable::Headers { bytes: size::without_body(origin, properties) },
        };
        kind.because(explain(&refusal))
    })
}

/// One text for all messages with this kind of refusal.
fn explain(refusal: &SendRefusal) -> &'static str {
    match refusal {
        SendRefusal::Body => "their body is empty or has control characters, which SQS refuses",
        SendRefusal::TooLarge { .. } => "they are too large for the target",
        SendRefusal::TooManyAttributes(_) => {
            "they would have more than ten attributes: set fewer headers, or remove others"
        }
        SendRefusal::AttributeName(_) => "SQS refuses the name of an attribute",
        SendRefusal::AttributeValue(_) => "an attribute is empty or does not fit its type",
        SendRefusal::MissingGroup => "they lack the group that a FIFO queue needs",
        SendRefusal::InvalidGroup => "their message group is invalid",
        SendRefusal::LacksContent => {
            "they only point to the records of a stream or a scheduled call: export or discard them"
        }
        SendRefusal::NotAnEvent => {
            "they are not the JSON of Lambda, SNS or EventBridge that a function needs: send them to a queue"
        }
    }
}

/// How `target` would get another input than at the dead letter's first attempt.
pub(crate) fn replay_warning(message: &Message, target: &str) -> Option<&'static str> {
    match DeadLetterWriter::of(message) {
        DeadLetterWriter::LambdaDestination => function_name(target).is_none().then_some(LOSES_RECORD),
        DeadLetterWriter::Sns if function_name(target).is_some() => None,
        writer => writer.replay_warning(),
    }
}

/// Why no attribute can have this name.
pub(crate) fn refuse_attribute_name(name: &str) -> Option<SendRefusal> {
    let headers = HeaderTable::from([(name.to_owned(), "text".into())]);
    let properties = Properties { headers: Some(headers), ..Properties::default() };
    NewMessage::check(&MessageOrigin::Sqs(Box::default()), &properties, b"{}", SendTarget::named("", None))
        .err()
}
