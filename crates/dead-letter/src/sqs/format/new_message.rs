//! Converts a message to what SQS is sent, and refuses what SQS would refuse.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};

use super::attribute::{
    AttributeValue, MessageAttribute, MessageAttributes, is_accepted_text, is_attribute_name, total_size,
};
use super::own_attribute::{OWN_ATTRIBUTE, displace, key_of, pack};
use crate::message::origin::is_fifo;
use crate::message::replay_header::KEPT_FOR;
use crate::message::{MessageOrigin, Properties};

/// The highest `MaximumMessageSize`, and the largest payload of an asynchronous invocation.
pub const MAX_MESSAGE_BYTES: usize = 1 << 20;
const MAX_ATTRIBUTES: usize = 10;
const MAX_GROUP_BYTES: usize = 128;

/// What decides whether a queue accepts a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SendTarget {
    pub is_fifo: bool,
    /// Its `MaximumMessageSize`.
    pub max_bytes: usize,
}

impl SendTarget {
    pub fn named(queue: &str, max_bytes: Option<u64>) -> Self {
        let max_bytes = max_bytes.and_then(|bytes| usize::try_from(bytes).ok());
        Self { is_fifo: is_fifo(queue), max_bytes: max_bytes.unwrap_or(MAX_MESSAGE_BYTES) }
    }
}

/// Why a message is not sent. It has no content of the message, except the name of an attribute.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendRefusal {
    #[error("SQS accepts only a body of UTF-8 text that is not empty and has no control characters")]
    Body,
    #[error("the message has {bytes} bytes with its attributes, and its target accepts {max_bytes}")]
    TooLarge { bytes: usize, max_bytes: usize },
    #[error("the message has {0} attributes, and SQS accepts {MAX_ATTRIBUTES}: remove some")]
    TooManyAttributes(usize),
    #[error(
        "an attribute can't be named {0:?}: use letters, digits, hyphens, underscores and single dots, and avoid \
         {OWN_ATTRIBUTE} and the prefixes AWS. and Amazon."
    )]
    AttributeName(String),
    #[error(
        "the attribute {0:?} is empty or does not fit its type: write a String without control characters, a Number \
         as a string of up to 38 digits, or Binary as bytes"
    )]
    AttributeValue(String),
    #[error("the message has no MessageGroupId, which a FIFO queue requires: send it to a standard queue")]
    MissingGroup,
    #[error(
        "the MessageGroupId is invalid: write 1 to {MAX_GROUP_BYTES} letters, digits or punctuation marks"
    )]
    InvalidGroup,
    #[error("the dead letter does not contain the failed message: export or discard it")]
    LacksContent,
    #[error(
        "only JSON from a dead letter of Lambda, SNS or EventBridge can go to a function: send it to a queue"
    )]
    NotAnEvent,
}

/// A message to send.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewMessage {
    pub body: String,
    pub attributes: MessageAttributes,
    pub group: Option<String>,
    /// Only for a FIFO queue.
    pub deduplication_id: Option<String>,
    /// `AWSTraceHeader`.
    pub trace: Option<String>,
    /// Whether Redrive's headers were left out, because the message has no room for their attribute.
    pub omits_own_headers: bool,
}

impl NewMessage {
    pub fn from_parts(
        origin: &MessageOrigin,
        properties: &Properties,
        body: Vec<u8>,
        target: SendTarget,
    ) -> Result<Self, SendRefusal> {
        let body = String::from_utf8(body).map_err(|_| SendRefusal::Body)?;
        let (mut attributes, mut own_fields) = checked_attributes(origin, properties, &body, target)?;
        let id = properties.message_id.as_deref().unwrap_or_default();
        let deduplication_id = target.is_fifo.then(|| to_deduplication_id(id, &body, &attributes));
        // An undo finds an original by Redrive's headers, and no consumer reads it.
        let is_original = properties.header(KEPT_FOR).is_some();
        let mut has_place = attributes.len() < MAX_ATTRIBUTES && !attributes.contains_key(OWN_ATTRIBUTE);
        if is_original && !has_place {
            displace(&mut attributes, &mut own_fields);
            has_place = true;
        }
        let mut omits_own_headers = false;
        if !own_fields.is_empty() {
            let own = pack(&own_fields);
            let own_bytes = own.as_ref().map_or(0, |own| own.size(OWN_ATTRIBUTE));
            let bytes = body.len() + total_size(&attributes) + own_bytes;
            let own = own.filter(|_| has_place && bytes <= target.max_bytes);
            omits_own_headers = own.is_none();
            if omits_own_headers && is_original {
                return Err(SendRefusal::TooLarge { bytes, max_bytes: target.max_bytes });
            }
            attributes.extend(own.map(|own| (OWN_ATTRIBUTE.to_owned(), own)));
        }
        Ok(Self {
            body,
            attributes,
            group: origin.group().map(str::to_owned),
            deduplication_id,
            trace: origin.trace_header().map(str::to_owned),
            omits_own_headers,
        })
    }

    /// Fails if [`Self::from_parts`] would.
    pub fn check(
        origin: &MessageOrigin,
        properties: &Properties,
        body: &[u8],
        target: SendTarget,
    ) -> Result<(), SendRefusal> {
        let body = str::from_utf8(body).map_err(|_| SendRefusal::Body)?;
        checked_attributes(origin, properties, body, target).map(drop)
    }

    /// The bytes that count towards the limits of a message and of a batch.
    pub fn size(&self) -> usize {
        self.body.len() + total_size(&self.attributes)
    }
}

/// Covers the dead letter's id and the content that is sent, so a FIFO queue drops only the copy that a crash repeats.
/// With the message's own deduplication id, it could accept and drop the first copy, or an edited one.
fn to_deduplication_id(id: &str, body: &str, attributes: &MessageAttributes) -> String {
    let mut parts = vec![id.as_bytes(), body.as_bytes()];
    for (name, attribute) in attributes {
        let value = match &attribute.value {
            AttributeValue::Text(text) => text.as_bytes(),
            AttributeValue::Binary(bytes) => bytes.as_slice(),
        };
        parts.extend([name.as_bytes(), attribute.data_type.as_bytes(), value]);
    }
    let mut digest = Sha256::new();
    for part in parts {
        digest.update((part.len() as u64).to_be_bytes());
        digest.update(part);
    }
    format!("redrive-{:x}", digest.finalize())
}

/// The application's attributes, and the fields of Redrive's attribute.
fn checked_attributes<'a>(
    origin: &MessageOrigin,
    properties: &'a Properties,
    body: &str,
    target: SendTarget,
) -> Result<(MessageAttributes, BTreeMap<&'a str, String>), SendRefusal> {
    check_group(origin.group(), target)?;
    if !is_accepted_text(body) {
        return Err(SendRefusal::Body);
    }
    let mut attributes = MessageAttributes::new();
    let mut own_fields = BTreeMap::new();
    for (name, value) in properties.iter_headers() {
        let listed_type = origin.header_type(name);
        let invalid_value = || SendRefusal::AttributeValue(name.clone());
        if let Some(key) = key_of(name).filter(|_| listed_type.is_none()) {
            own_fields.insert(key, value.printed().ok_or_else(invalid_value)?);
        } else if !is_attribute_name(name) || name == OWN_ATTRIBUTE && listed_type.is_none() {
            return Err(SendRefusal::AttributeName(name.clone()));
        } else {
            let attribute = MessageAttribute::from_header(value, listed_type).ok_or_else(invalid_value)?;
            attributes.insert(name.clone(), attribute);
        }
    }
    if attributes.len() > MAX_ATTRIBUTES {
        return Err(SendRefusal::TooManyAttributes(attributes.len()));
    }
    let bytes = body.len() + total_size(&attributes);
    if bytes > target.max_bytes {
        return Err(SendRefusal::TooLarge { bytes, max_bytes: target.max_bytes });
    }
    Ok((attributes, own_fields))
}

fn check_group(group: Option<&str>, target: SendTarget) -> Result<(), SendRefusal> {
    let is_valid = |group: &str| {
        (1..=MAX_GROUP_BYTES).contains(&group.len()) && group.bytes().all(|byte| byte.is_ascii_graphic())
    };
    match group {
        // A made-up group would let the message overtake those of its real one.
        None if target.is_fifo => Err(SendRefusal::MissingGroup),
        Some(group) if !is_valid(group) => Err(SendRefusal::InvalidGroup),
        _ => Ok(()),
    }
}
