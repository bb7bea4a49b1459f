//! The requests to a schema registry. They only read.

use std::collections::{BTreeMap, VecDeque};

use redrive_dead_letter::message::body::schema::{SchemaFailure, SchemaId};
use reqwest::{Client, StatusCode};
use serde::Deserialize;

use super::source::SchemaSource;
use super::wire::format_uuid;
use crate::address_guard::AddressGuard;
use crate::kafka::config::RegistryEndpoint;

/// The limit for one answer, and for a schema with its references.
const MAX_SCHEMA_BYTES: usize = 1 << 20;
const MAX_REFERENCES: usize = 100;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SchemaAnswer {
    schema: String,
    /// Missing for Avro.
    schema_type: Option<String>,
    references: Option<Vec<SchemaReference>>,
    /// It begins with the context, such as `:.shop:`, unless that is the default one.
    subject: Option<String>,
}

#[derive(Deserialize)]
struct SchemaReference {
    name: String,
    subject: String,
    version: i64,
}

/// Each context of a registry numbers its own schemas. The registry finds the context by the subject.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct SchemaKey {
    pub(super) id: SchemaId,
    pub(super) subject: String,
}

#[derive(Debug)]
pub(super) struct RegistryClient {
    endpoint: RegistryEndpoint,
    guard: AddressGuard,
    /// Created for the first request, because it loads the system's certificates.
    http: Option<Client>,
}

impl RegistryClient {
    pub(super) fn new(endpoint: RegistryEndpoint, guard: AddressGuard) -> Self {
        Self { endpoint, guard, http: None }
    }

    pub(super) async fn fetch(&mut self, key: &SchemaKey) -> Result<SchemaSource, SchemaFailure> {
        let root = self.get_root(key).await?;
        let context = root.subject.as_deref().map_or("", context_of);
        let schema_type = root.schema_type.unwrap_or_else(|| "AVRO".to_owned());
        // JSON can be read without its schema.
        let mut pending =
            VecDeque::from(root.references.filter(|_| schema_type != "JSON").unwrap_or_default());
        let mut source = SchemaSource { schema_type, text: root.schema, references: BTreeMap::new() };
        while let Some(SchemaReference { name, subject, version }) = pending.pop_front() {
            let subject =
                if context_of(&subject).is_empty() { format!("{context}{subject}") } else { subject };
            // Old dead letters can refer to versions that were soft-deleted since.
            let answer = self
                .get(&["subjects", &subject, "versions", &version.to_string()], &[("deleted", "true")])
                .await?;
            source.references.insert(name, answer.schema);
            pending.extend(answer.references.unwrap_or_default());
            pending.retain(|reference| !source.references.contains_key(&reference.name));
            let pending_bytes: usize =
                pending.iter().map(|one| size_of_val(one) + one.name.len() + one.subject.len()).sum();
            if source.references.len() > MAX_REFERENCES || source.bytes() + pending_bytes > MAX_SCHEMA_BYTES {
                return Err(SchemaFailure::InvalidSchema);
            }
        }
        Ok(source)
    }

    async fn get_root(&mut self, key: &SchemaKey) -> Result<SchemaAnswer, SchemaFailure> {
        let number = match key.id {
            SchemaId::Number(number) => number.to_string(),
            SchemaId::Guid(guid) => return self.get(&["schemas", "guids", &format_uuid(guid)], &[]).await,
        };
        let path = ["schemas", "ids", &number];
        match self.get(&path, &[("subject", &key.subject)]).await {
            // The application may name its subjects after its types.
            Err(SchemaFailure::Unknown | SchemaFailure::Refused) => self.get(&path, &[]).await,
            result => result,
        }
    }

    /// Tries twice, because a failure leaves many bodies undecoded.
    async fn get(&mut self, path: &[&str], query: &[(&str, &str)]) -> Result<SchemaAnswer, SchemaFailure> {
        match self.get_once(path, query).await {
            Err(SchemaFailure::Unreachable) => self.get_once(path, query).await,
            result => result,
        }
    }

    async fn get_once(
        &mut self,
        path: &[&str],
        query: &[(&str, &str)],
    ) -> Result<SchemaAnswer, SchemaFailure> {
        if self.http.is_none() {
            self.http = self.endpoint.http_client(&self.guard).ok();
        }
        let http = self.http.as_ref().ok_or(SchemaFailure::NotAllowed)?;
        let mut url = self.endpoint.url.clone();
        url.path_segments_mut().map_err(|()| SchemaFailure::NotAllowed)?.pop_if_empty().extend(path);
        url.set_query(None);
        for (name, value) in query {
            url.query_pairs_mut().append_pair(name, value);
        }
        let request = self.endpoint.authorize(http.get(url));
        let mut response = request.send().await.map_err(|_| SchemaFailure::Unreachable)?;
        match response.status() {
            StatusCode::OK => {}
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => return Err(SchemaFailure::Refused),
            StatusCode::NOT_FOUND | StatusCode::BAD_REQUEST | StatusCode::UNPROCESSABLE_ENTITY => {
                return Err(SchemaFailure::Unknown);
            }
            _ => return Err(SchemaFailure::Unreachable),
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|_| SchemaFailure::Unreachable)? {
            body.extend_from_slice(&chunk);
            if body.len() > MAX_SCHEMA_BYTES {
                return Err(SchemaFailure::InvalidSchema);
            }
        }
        serde_json::from_slice(&body).map_err(|_| SchemaFailure::Unreachable)
    }
}

fn context_of(subject: &str) -> &str {
    let name = subject.strip_prefix(":.").and_then(|rest| rest.split_once(':'));
    name.and_then(|(_, name)| subject.strip_suffix(name)).unwrap_or_default()
}
