//! The stream that keeps the audit records of all replays, with one subject for each key.

use std::sync::Arc;

use futures::future::{BoxFuture, try_join_all};
use redrive_dead_letter::nats::format::desired::StreamRole;
use redrive_dead_letter::nats::format::sizes::MIN_BYTES;
use redrive_dead_letter::nats::format::{
    NatsHeaders, NewStreamMessage, StreamConfig, StreamDiscard, StreamRetention,
};
use sha2::{Digest as _, Sha256};
use tokio::sync::Mutex;

use super::client::{NatsClient, NatsError, NatsErrorKind};
use super::streams::sizes::{read_account, read_room};
use crate::interface::{ALL_KEYS, RecordStream, RecordStreamError};

const MAX_UNCONFIRMED: usize = 256;

pub(crate) struct NatsAuditStream {
    client: NatsClient,
    name: String,
    /// False until the stream is checked, and again after an error.
    is_prepared: Mutex<bool>,
}

#[derive(Debug, thiserror::Error)]
#[error(
    "the stream {0:?} can't keep audit records: it needs the subject redrive.audit.{0}.*, the retention limits, and \
     neither a subject transform nor max_msgs_per_subject"
)]
struct UnfitAuditStream(String);

impl NatsAuditStream {
    pub(crate) fn new(client: NatsClient, name: &str) -> Self {
        Self { client, name: name.to_owned(), is_prepared: Mutex::default() }
    }

    fn subject(&self, key: &str) -> String {
        format!("redrive.audit.{}.{:.16x}", self.name, Sha256::digest(key))
    }

    /// Creates the stream if it is missing.
    async fn prepare(&self) -> Result<(), RecordStreamError> {
        let config = match self.client.stream_info(&self.name).await? {
            Some(stream) => stream.config,
            None => {
                let mut config = StreamConfig {
                    name: self.name.clone(),
                    subjects: vec![format!("redrive.audit.{}.*", self.name)],
                    discard: StreamDiscard::New,
                    ..StreamConfig::default()
                };
                let room = read_room(&self.client, &read_account(&self.client).await?, &config, 0).await?;
                config.max_bytes = room.new_size(StreamRole::DeadLetters).unwrap_or(MIN_BYTES).cast_signed();
                self.client.create_stream(&self.name, &config).await?.config
            }
        };
        let keeps_all = config.retention == StreamRetention::Limits && config.max_msgs_per_subject <= 0;
        if !keeps_all || config.subject_transform.is_some() || !config.captures(&self.subject("")) {
            return Err(RecordStreamError::Client(Arc::new(UnfitAuditStream(self.name.clone()))));
        }
        Ok(())
    }

    /// The server stores it only in `stream`.
    fn to_message(
        &self,
        key: &str,
        stream: &str,
        body: &[u8],
    ) -> Result<NewStreamMessage, RecordStreamError> {
        let mut headers = NatsHeaders::default();
        headers.push("Nats-Expected-Stream", stream).map_err(|_| RecordStreamError::Refused)?;
        Ok(NewStreamMessage { subject: self.subject(key), headers, body: body.to_vec() })
    }
}

impl RecordStream for NatsAuditStream {
    fn append<'a>(
        &'a self,
        key: &'a str,
        records: Vec<Vec<u8>>,
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(async move {
            let mut is_prepared = self.is_prepared.lock().await;
            if !std::mem::take(&mut *is_prepared) {
                self.prepare().await?;
            }
            for batch in records.chunks(MAX_UNCONFIRMED) {
                let mut pending = Vec::new();
                for record in batch {
                    let message = self.to_message(key, &self.name, record)?;
                    pending.push(self.client.start_publish(&message).await?);
                }
                try_join_all(pending).await?;
            }
            *is_prepared = true;
            Ok(())
        })
    }

    fn read<'a>(
        &'a self,
        key: &'a str,
        visit: &'a mut (dyn FnMut(Vec<u8>) + Send),
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(async move {
            let subject =
                if key == ALL_KEYS { format!("redrive.audit.{}.*", self.name) } else { self.subject(key) };
            let mut sequence = 1;
            while let Some(record) = self.client.next_message(&self.name, sequence, &subject).await? {
                sequence = record.sequence + 1;
                visit(record.body);
            }
            Ok(())
        })
    }

    fn check(&self) -> BoxFuture<'_, Result<(), RecordStreamError>> {
        Box::pin(async move {
            self.prepare().await?;
            // No stream has this name, so the message proves the permission and is not stored.
            let probe = self.to_message("", "*", &[])?;
            match self.client.publish(&probe).await {
                Err(error) if error.kind != NatsErrorKind::WrongStream => Err(error.into()),
                _ => Ok(()),
            }
        })
    }
}

impl From<NatsError> for RecordStreamError {
    fn from(error: NatsError) -> Self {
        Self::Connection(error.into())
    }
}

#[cfg(test)]
#[cfg(feature = "service-tests")]
mod on_nats {
    use redrive_testkit::nats::Nats;

    use super::*;

    #[tokio::test]
    async fn records_are_read_by_key_and_a_stream_that_would_drop_them_is_refused() {
        let nats = Nats::start().await;
        let stream = NatsAuditStream::new(NatsClient::for_test(&nats.url()), "AUDIT");
        stream.check().await.unwrap();
        assert_eq!(nats.count("AUDIT").await, 0);
        for (key, record) in [("a b.>", "1"), ("other", "2"), ("a b.>", "3")] {
            stream.append(key, vec![record.into()]).await.unwrap();
        }
        let mut records = Vec::new();
        stream.read("a b.>", &mut |record| records.push(record)).await.unwrap();
        assert_eq!(records, [b"1", b"3"]);
        nats.update_stream("AUDIT", serde_json::json!({"max_msgs_per_subject": 1})).await;
        assert!(stream.check().await.unwrap_err().to_string().contains("max_msgs_per_subject"));
    }
}
