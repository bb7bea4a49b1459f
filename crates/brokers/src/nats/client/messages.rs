//! Reads, publishes and deletes the messages of streams.

use async_nats::{HeaderMap, HeaderName, HeaderValue};
use futures::future::BoxFuture;
use redrive_dead_letter::nats::format::{NatsHeaders, NewStreamMessage, StoredMessage, is_literal_subject};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::NatsClient;
use super::api::{checked, parse_answer, unless_missing};
use super::connection::NatsRequest;
use super::errors::NatsError;
use super::errors::NatsErrorKind::{Invalid, MessageNotFound};

const PUBLISH: &str = "publish a message";

pub(crate) type PendingAck = BoxFuture<'static, Result<PublishAck, NatsError>>;

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct PublishAck {
    pub stream: String,
    #[serde(rename = "seq")]
    pub sequence: u64,
    /// The stream has dropped the message, because it knows its `Nats-Msg-Id`.
    #[serde(default)]
    pub duplicate: bool,
}

#[derive(Deserialize)]
struct MessageGetAnswer {
    message: StoredMessage,
}

#[derive(Deserialize)]
struct StreamPurgeAnswer {
    purged: u64,
}

impl NatsClient {
    pub(crate) async fn get_message(
        &self,
        stream: &str,
        sequence: u64,
    ) -> Result<Option<StoredMessage>, NatsError> {
        self.find_message(stream, json!({"seq": sequence})).await
    }

    /// The first matching message at or after `from_sequence`.
    pub(crate) async fn next_message(
        &self,
        stream: &str,
        from_sequence: u64,
        filter: &str,
    ) -> Result<Option<StoredMessage>, NatsError> {
        self.find_message(stream, json!({"seq": from_sequence, "next_by_subj": filter})).await
    }

    pub(crate) async fn last_message(
        &self,
        stream: &str,
        subject: &str,
    ) -> Result<Option<StoredMessage>, NatsError> {
        self.find_message(stream, json!({"last_by_subj": subject})).await
    }

    async fn find_message(&self, stream: &str, query: Value) -> Result<Option<StoredMessage>, NatsError> {
        let api = format!("STREAM.MSG.GET.{}", checked(stream)?);
        let result =
            self.read::<MessageGetAnswer>(&format!("read the stream {stream:?}"), &api, &query).await;
        unless_missing(result.map(|answer| answer.message), &[MessageNotFound])
    }

    /// False if it did not exist.
    pub(crate) async fn delete_message(&self, stream: &str, sequence: u64) -> Result<bool, NatsError> {
        let api = format!("STREAM.MSG.DELETE.{}", checked(stream)?);
        let action = format!("delete a message of the stream {stream:?}");
        let result =
            self.call::<IgnoredAny>(&action, &api, &json!({"seq": sequence, "no_erase": true})).await;
        Ok(unless_missing(result, &[MessageNotFound])?.is_some())
    }

    /// Deletes the matching messages, and returns their number.
    pub(crate) async fn purge(
        &self,
        stream: &str,
        filter: &str,
        below_sequence: Option<u64>,
    ) -> Result<u64, NatsError> {
        // No message is below these sequences, but the server can take them for "no limit".
        if matches!(below_sequence, Some(0 | 1)) {
            return Ok(0);
        }
        let api = format!("STREAM.PURGE.{}", checked(stream)?);
        let query = json!({"filter": filter, "seq": below_sequence});
        Ok(self
            .call::<StreamPurgeAnswer>(&format!("purge the stream {stream:?}"), &api, &query)
            .await?
            .purged)
    }

    /// Messages are written in the order of the calls, and never repeated. After an error, nothing was sent.
    pub(crate) async fn start_publish(&self, message: &NewStreamMessage) -> Result<PendingAck, NatsError> {
        if !is_literal_subject(&message.subject) {
            return Err(Invalid.because(PUBLISH, "its subject is invalid"));
        }
        let headers =
            to_header_map(&message.headers).ok_or_else(|| Invalid.because(PUBLISH, "a header is invalid"))?;
        let request = NatsRequest {
            headers,
            is_answer: is_from_stream,
            ..NatsRequest::new(PUBLISH, &message.subject, message.body.clone())
        };
        let pending = self.connection().await?.send(request).await?;
        Ok(Box::pin(async move { parse_answer(PUBLISH, &pending.body().await?) }))
    }

    pub(crate) async fn publish(&self, message: &NewStreamMessage) -> Result<PublishAck, NatsError> {
        self.start_publish(message).await?.await
    }

    /// Returns when the consumer has processed `body`, such as `+ACK`.
    pub(crate) async fn acknowledge(&self, ack_subject: &str, body: &str) -> Result<(), NatsError> {
        let request = NatsRequest::new("acknowledge a message", ack_subject, body.to_owned());
        self.connection().await?.send(request).await?.body().await.map(drop)
    }
}

fn is_from_stream(answer: &[u8]) -> bool {
    serde_json::from_slice::<PublishAck>(answer).is_ok()
        || serde_json::from_slice::<Value>(answer).is_ok_and(|answer| answer["error"]["err_code"].is_u64())
}

/// It keeps the order of one name's values, but not the order of the names.
fn to_header_map(headers: &NatsHeaders) -> Option<HeaderMap> {
    let mut map = HeaderMap::new();
    for (name, value) in headers.iter() {
        map.append(name.parse::<HeaderName>().ok()?, value.parse::<HeaderValue>().ok()?);
    }
    Some(map)
}
