//! Bodies in the wire format of Confluent's schema registry.
//!
//! The reader of a topic fetches the schema, and marks the message with its hash. Decoding then needs no IO, and happens
//! only if the body is used. Since the hash covers the schema's content, pipelines can't affect each other's results.

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::message::{HeaderValue, Message};

const ID_HEADER: &str = "__value_schema_id";
/// The limit for the sources of all kept schemas. A small schema counts as the minimum.
const MAX_KEPT_BYTES: usize = 8 << 20;
const MIN_SCHEMA_BYTES: usize = 4 << 10;

/// Why a body with a schema is not decoded. It has no content of the message or of the registry's answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum SchemaFailure {
    #[error("the schema registry gave no usable answer: check its address and its certificate")]
    Unreachable,
    #[error("the address of the schema registry is not allowed, or its TLS settings are invalid")]
    NotAllowed,
    #[error("the schema registry has refused the request: check basic.auth.user.info and that user's rights")]
    Refused,
    #[error("the schema registry does not have the schema")]
    Unknown,
    #[error("the schema is invalid, too large, or of an unknown type")]
    InvalidSchema,
    #[error("the topic refers to too many schemas")]
    TooMany,
    #[error("the bytes don't fit the schema")]
    Mismatch,
    #[error("the value is too large or too deeply nested")]
    TooLarge,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SchemaId {
    Number(u32),
    Guid(u128),
}

/// A body that names its schema, in a prefix or in a header.
#[derive(Clone, Copy, Debug)]
pub struct FramedBody<'a> {
    pub id: SchemaId,
    /// What follows the id, if that is in a header.
    pub rest_of_header: Option<&'a [u8]>,
    pub payload: &'a [u8],
}

impl<'a> FramedBody<'a> {
    pub fn of(message: &'a Message) -> Option<Self> {
        message.origin.kafka().filter(|record| !record.has_null_value)?;
        let mut payload = message.body.as_slice();
        if let Some(HeaderValue::Text(header)) = message.properties.header(ID_HEADER) {
            let mut rest = header.as_slice();
            let id = read_id(&mut rest)?;
            return Some(Self { id, rest_of_header: Some(rest), payload });
        }
        // Ids begin at 1. A plain big-endian number also begins with zeros.
        let id = read_id(&mut payload).filter(|id| matches!(id, SchemaId::Number(1..)))?;
        Some(Self { id, rest_of_header: None, payload })
    }
}

fn read_id(bytes: &mut &[u8]) -> Option<SchemaId> {
    match bytes.split_off_first()? {
        0 => Some(SchemaId::Number(u32::from_be_bytes(bytes.split_off(..4)?.try_into().ok()?))),
        1 => Some(SchemaId::Guid(u128::from_be_bytes(bytes.split_off(..16)?.try_into().ok()?))),
        _ => None,
    }
}

/// A compiled schema.
pub trait SchemaDecoder: Send + Sync {
    fn format(&self) -> &'static str;

    /// Must limit its time, its memory and its depth of recursion for any input.
    fn to_json(&self, body: FramedBody<'_>) -> Result<Vec<u8>, SchemaFailure>;
}

/// The hash of a schema and of all that it refers to.
pub type SchemaHash = [u8; 32];

struct KeptSchemas {
    decoders: BTreeMap<SchemaHash, Arc<dyn SchemaDecoder>>,
    /// The size of each schema, the oldest first.
    sizes: VecDeque<(SchemaHash, usize)>,
}

fn kept_schemas() -> MutexGuard<'static, KeptSchemas> {
    static KEPT: Mutex<KeptSchemas> =
        Mutex::new(KeptSchemas { decoders: BTreeMap::new(), sizes: VecDeque::new() });
    KEPT.lock().unwrap_or_else(PoisonError::into_inner)
}

pub fn is_kept(hash: &SchemaHash) -> bool {
    kept_schemas().decoders.contains_key(hash)
}

/// Adds a schema, and drops the oldest ones beyond the limit.
pub fn keep(hash: SchemaHash, decoder: Arc<dyn SchemaDecoder>, source_bytes: usize) {
    let mut kept = kept_schemas();
    if kept.decoders.insert(hash, decoder).is_none() {
        kept.sizes.push_back((hash, source_bytes.max(MIN_SCHEMA_BYTES)));
    }
    while kept.sizes.iter().map(|(_, bytes)| bytes).sum::<usize>() > MAX_KEPT_BYTES
        && let Some((oldest, _)) = kept.sizes.pop_front()
    {
        kept.decoders.remove(&oldest);
    }
}

/// Records the result of fetching a message's schema. The fingerprint stays the same.
pub fn mark(message: &mut Message, schema: Result<SchemaHash, SchemaFailure>) {
    if let Some(record) = message.origin.kafka_mut() {
        record.schema = Some(schema);
    }
}

pub fn has_schema(message: &Message) -> bool {
    message.origin.kafka().is_some_and(|record| record.schema.is_some())
}

pub struct SchemaBody {
    pub(super) json: Vec<u8>,
    pub(super) format: &'static str,
}

/// `None` for a message that is not marked.
pub fn decode(message: &Message) -> Result<Option<SchemaBody>, SchemaFailure> {
    let Some(fetched) = message.origin.kafka().and_then(|record| record.schema) else { return Ok(None) };
    let hash = fetched?;
    let decoder = kept_schemas().decoders.get(&hash).cloned().ok_or(SchemaFailure::TooMany)?;
    let body = FramedBody::of(message).ok_or(SchemaFailure::Mismatch)?;
    // Libraries trust their descriptors, and these come from a registry.
    let json = catch_unwind(AssertUnwindSafe(|| decoder.to_json(body)))
        .map_err(|_| SchemaFailure::InvalidSchema)??;
    Ok(Some(SchemaBody { json, format: decoder.format() }))
}
