//! Reads and changes the settings of streams, and reads those of consumers.

use std::collections::BTreeMap;

use redrive_dead_letter::nats::format::{AccountInfo, ConsumerInfo, StreamConfig, StreamInfo};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::NatsClient;
use super::api::{checked, repeat_read, unless_missing};
use super::errors::NatsErrorKind::{ConsumerNotFound, Refused, StreamNotFound, Unavailable};
use super::errors::{NatsError, NatsErrorKind};

const MAX_LISTED: usize = 100_000;

const LIST_STREAMS: &str = "list the streams";

pub(crate) struct PartialList<T> {
    pub entries: Vec<T>,
    /// The names of those that are offline, or have no leader.
    pub offline: Vec<String>,
}

impl<T> PartialList<T> {
    fn into_complete(self, action: &str) -> Result<Vec<T>, NatsError> {
        match self.offline.iter().min() {
            Some(name) => Err(Unavailable.because(action, &format!("{name:?} is offline or has no leader"))),
            None => Ok(self.entries),
        }
    }
}

#[derive(Deserialize)]
struct JetStreamPage<T> {
    total: usize,
    #[serde(alias = "streams", alias = "consumers")]
    entries: Option<Vec<T>>,
    /// The names of those that are offline, or have no leader.
    missing: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct SubjectPage {
    state: SubjectCounts,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct SubjectCounts {
    num_subjects: usize,
    subjects: BTreeMap<String, u64>,
}

impl NatsClient {
    pub(crate) async fn stream_info(&self, stream: &str) -> Result<Option<StreamInfo>, NatsError> {
        let api = format!("STREAM.INFO.{}", checked(stream)?);
        let action = format!("describe the stream {stream:?}");
        unless_missing(self.read(&action, &api, &Value::Null).await, &[StreamNotFound])
    }

    /// The stored messages of each subject. `None` if one page can't list all subjects.
    pub(crate) async fn count_each_subject(
        &self,
        stream: &str,
    ) -> Result<Option<BTreeMap<String, u64>>, NatsError> {
        let api = format!("STREAM.INFO.{}", checked(stream)?);
        let action = format!("count the subjects of the stream {stream:?}");
        let SubjectPage { state } = self.read(&action, &api, &json!({"subjects_filter": ">"})).await?;
        Ok((state.subjects.len() >= state.num_subjects).then_some(state.subjects))
    }

    /// With a `subject`, only the streams whose subjects overlap it. Fails if one of them is offline.
    pub(crate) async fn list_streams(&self, subject: Option<&str>) -> Result<Vec<StreamInfo>, NatsError> {
        repeat_read(|| async {
            self.list(LIST_STREAMS, "STREAM.LIST", json!({"subject": subject}))
                .await?
                .into_complete(LIST_STREAMS)
        })
        .await
    }

    pub(crate) async fn list_online_streams(&self) -> Result<PartialList<StreamInfo>, NatsError> {
        repeat_read(|| self.list(LIST_STREAMS, "STREAM.LIST", json!({}))).await
    }

    /// `None` if the user may not read them.
    pub(crate) async fn account_limits(&self) -> Result<Option<AccountInfo>, NatsError> {
        unless_missing(
            self.read("read the limits of the account", "INFO", &Value::Null).await,
            &[NatsErrorKind::Forbidden],
        )
    }

    /// Whether the server is known to have less unreserved storage. Only a single server answers that without a write: it
    /// checks its limit before it refuses a configuration that is invalid in any case.
    pub(crate) async fn lacks_storage(&self, stream: &str, bytes: u64) -> bool {
        let invalid = json!({"name": stream, "storage": "file", "max_bytes": bytes, "duplicate_window": -1});
        self.create_stream(stream, &invalid).await.is_err_and(|error| error.kind == NatsErrorKind::NoStorage)
    }

    /// As [`Self::lacks_storage`], for a cluster. Its leader checks its own limit before it refuses to move and scale an
    /// existing stream in one update.
    pub(crate) async fn cluster_lacks_storage(&self, existing: &StreamConfig, bytes: u64) -> bool {
        let mut invalid = json!(existing);
        invalid["max_bytes"] = json!(bytes.saturating_add(existing.max_bytes.max(0).unsigned_abs()));
        invalid["num_replicas"] = json!(if existing.num_replicas > 1 { 1 } else { 3 });
        invalid["placement"] = json!({"tags": ["redrive-matches-no-server"]});
        self.update_stream(&existing.name, &invalid)
            .await
            .is_err_and(|error| error.kind == NatsErrorKind::NoStorage)
    }

    /// `None` if it or its stream does not exist.
    pub(crate) async fn consumer_info(
        &self,
        stream: &str,
        consumer: &str,
    ) -> Result<Option<ConsumerInfo>, NatsError> {
        let api = format!("CONSUMER.INFO.{}.{}", checked(stream)?, checked(consumer)?);
        let action = format!("describe the consumer {consumer:?} of the stream {stream:?}");
        unless_missing(self.read(&action, &api, &Value::Null).await, &[StreamNotFound, ConsumerNotFound])
    }

    pub(crate) async fn list_consumers(&self, stream: &str) -> Result<PartialList<ConsumerInfo>, NatsError> {
        let api = format!("CONSUMER.LIST.{}", checked(stream)?);
        let action = format!("list the consumers of the stream {stream:?}");
        repeat_read(|| self.list(&action, &api, json!({}))).await
    }

    pub(crate) async fn create_stream(
        &self,
        stream: &str,
        config: &(impl Serialize + Sync),
    ) -> Result<StreamInfo, NatsError> {
        let api = format!("STREAM.CREATE.{}", checked(stream)?);
        self.call(&format!("create the stream {stream:?}"), &api, &json!(config)).await
    }

    pub(crate) async fn update_stream(
        &self,
        stream: &str,
        config: &(impl Serialize + Sync),
    ) -> Result<StreamInfo, NatsError> {
        let api = format!("STREAM.UPDATE.{}", checked(stream)?);
        self.call(&format!("update the stream {stream:?}"), &api, &json!(config)).await
    }

    /// False if it did not exist.
    pub(crate) async fn delete_stream(&self, stream: &str) -> Result<bool, NatsError> {
        let api = format!("STREAM.DELETE.{}", checked(stream)?);
        let result =
            self.call::<IgnoredAny>(&format!("delete the stream {stream:?}"), &api, &Value::Null).await;
        Ok(unless_missing(result, &[StreamNotFound])?.is_some())
    }

    /// All pages.
    async fn list<T: DeserializeOwned>(
        &self,
        action: &str,
        api: &str,
        mut query: Value,
    ) -> Result<PartialList<T>, NatsError> {
        let mut all = Vec::new();
        let mut offline = Vec::new();
        let mut first_total = None;
        loop {
            query["offset"] = (all.len() + offline.len()).into();
            let page: JetStreamPage<T> = self.call(action, api, &query).await?;
            let missing = page.missing.unwrap_or_default();
            if page.total > MAX_LISTED {
                return Err(Refused.because(action, &format!("there are more than {MAX_LISTED}")));
            }
            let entries = page.entries.unwrap_or_default();
            // A deletion moves an entry to a page that was already read.
            if *first_total.get_or_insert(page.total) != page.total
                || (entries.is_empty() && missing.is_empty() && page.total > 0)
            {
                return Err(Unavailable.because(action, "the list changed while it was read"));
            }
            all.extend(entries);
            offline.extend(missing);
            if all.len() + offline.len() >= page.total {
                return Ok(PartialList { entries: all, offline });
            }
        }
    }
}
