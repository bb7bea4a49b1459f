//! Reads schemas from a registry with Confluent's API, so that bodies can be shown and searched as JSON.
//!
//! No failure ends a read. It is recorded in the message, whose body then matches nothing.

mod avro;
mod avro_schema;
mod fetch;
mod protobuf;
mod source;
#[cfg(test)]
mod tests;
mod wire;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use redrive_dead_letter::kafka::record::RecordSource;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::body::schema::{FramedBody, SchemaDecoder, SchemaFailure, SchemaHash};
use redrive_dead_letter::message::body::{MAX_DECODED_BYTES, schema};
use serde::de::IgnoredAny;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use self::avro_schema::AvroSchema;
use self::fetch::{RegistryClient, SchemaKey};
use self::protobuf::ProtobufSchema;
use self::source::SchemaSource;
use super::config::KafkaEndpoint;
use crate::address_guard::AddressGuard;
use crate::kafka_options::MAX_TOPIC_LENGTH;

/// The time for one schema with its references.
const FETCH_TIMEOUT: Duration = Duration::from_secs(15);
/// How long failures are remembered.
const RETRY_DELAY: Duration = Duration::from_secs(60);
/// The maximum number of failed ids in that time. Binary bodies can look like a million different ids.
const MAX_FAILED_IDS: usize = 256;
const MAX_KNOWN_IDS: usize = 10_000;

/// Marks messages with their schemas. Clones share their answers; the default has no registry.
#[derive(Clone, Debug, Default)]
pub struct SchemaReader(Option<Arc<Mutex<CachedRegistry>>>);

impl SchemaReader {
    pub fn new(endpoint: &KafkaEndpoint, guard: &AddressGuard) -> Self {
        Self(endpoint.registry.clone().map(|registry| {
            Arc::new(Mutex::new(CachedRegistry {
                client: RegistryClient::new(registry, guard.clone()),
                known: HashMap::new(),
                failed: HashMap::new(),
                outage: None,
                retry_at: None,
            }))
        }))
    }

    /// Fetches the schema that the message names, unless it is cached.
    pub async fn mark(&self, message: &mut Message) {
        let Some(registry) = &self.0 else { return };
        let Some(FramedBody { id, .. }) = FramedBody::of(message) else { return };
        let topic = RecordSource::of(&message.origin, &message.properties)
            .topic
            .filter(|topic| topic.len() <= MAX_TOPIC_LENGTH);
        let subject = format!("{}-value", topic.as_ref().unwrap_or(&message.routing_key));
        let result = registry.lock().await.resolve(SchemaKey { id, subject }).await;
        schema::mark(message, result);
    }
}

#[derive(Debug)]
struct CachedRegistry {
    client: RegistryClient,
    known: HashMap<SchemaKey, SchemaHash>,
    failed: HashMap<SchemaKey, SchemaFailure>,
    /// A failure that applies to every further id.
    outage: Option<SchemaFailure>,
    retry_at: Option<Instant>,
}

impl CachedRegistry {
    async fn resolve(&mut self, key: SchemaKey) -> Result<SchemaHash, SchemaFailure> {
        if let Some(hash) = self.known.get(&key).filter(|hash| schema::is_kept(hash)) {
            return Ok(*hash);
        }
        if self.retry_at.take_if(|time| *time <= Instant::now()).is_some() {
            self.failed.clear();
            self.outage = None;
        }
        if let Some(failure) = self.failed.get(&key).copied().or(self.outage) {
            return Err(failure);
        }
        let hash =
            Box::pin(self.load(&key)).await.inspect_err(|failure| self.record_failure(&key, *failure))?;
        if self.known.len() >= MAX_KNOWN_IDS {
            self.known.clear();
        }
        self.known.insert(key, hash);
        Ok(hash)
    }

    async fn load(&mut self, key: &SchemaKey) -> Result<SchemaHash, SchemaFailure> {
        let source = timeout(FETCH_TIMEOUT, self.client.fetch(key))
            .await
            .map_err(|_| SchemaFailure::Unreachable)??;
        let compiled = tokio::task::spawn_blocking(move || compile(&source)).await;
        compiled.ok().flatten().ok_or(SchemaFailure::InvalidSchema)
    }

    fn record_failure(&mut self, key: &SchemaKey, failure: SchemaFailure) {
        self.failed.insert(key.clone(), failure);
        self.retry_at.get_or_insert_with(|| Instant::now() + RETRY_DELAY);
        if matches!(failure, SchemaFailure::Unreachable | SchemaFailure::NotAllowed) {
            self.outage = Some(failure);
        } else if self.failed.len() >= MAX_FAILED_IDS {
            self.outage = Some(SchemaFailure::TooMany);
        }
    }
}

/// Compiles a schema and keeps it. `None` if it is invalid.
fn compile(source: &SchemaSource) -> Option<SchemaHash> {
    let hash = source.hash();
    if schema::is_kept(&hash) {
        return Some(hash);
    }
    let decoder: Arc<dyn SchemaDecoder> = match source.schema_type.as_str() {
        "AVRO" => Arc::new(AvroSchema::parse(source)?),
        "PROTOBUF" => Arc::new(ProtobufSchema::parse(source)?),
        "JSON" => Arc::new(JsonSchemaBody),
        _ => return None,
    };
    schema::keep(hash, decoder, source.bytes());
    Some(hash)
}

/// The body is not validated: it may have failed because it violates its schema.
struct JsonSchemaBody;

impl SchemaDecoder for JsonSchemaBody {
    fn format(&self) -> &'static str {
        "JSON Schema"
    }

    fn to_json(&self, body: FramedBody<'_>) -> Result<Vec<u8>, SchemaFailure> {
        if body.payload.len() > MAX_DECODED_BYTES {
            return Err(SchemaFailure::TooLarge);
        }
        serde_json::from_slice::<IgnoredAny>(body.payload).map_err(|_| SchemaFailure::Mismatch)?;
        Ok(body.payload.to_vec())
    }
}
