//! NATS JetStream, as another program sees it. Each test starts its own server, so all can use the same names.

mod backup;
mod consumer;
mod message;
mod raw;
mod server;
mod trio;

use std::sync::Arc;
use std::time::Duration;

use async_nats::{Client, ConnectOptions, jetstream};
use serde_json::{Value, json};

#[allow(unused_imports, reason = "each test binary uses its own part")]
pub use self::{
    consumer::{Answer, Ledger},
    message::{TestMessage, sorted_bodies},
    server::Server,
    trio::NatsTrio,
};
use super::patience::eventually;

const NO_MESSAGE_FOUND: u64 = 10037;
const PUBLISH_WINDOW: usize = 200;
/// Longer than any test.
const ACK_WAIT: Duration = Duration::from_secs(3600);

/// The server runs until the last clone is dropped.
#[derive(Clone)]
pub struct Nats {
    pub client: Client,
    pub jetstream: jetstream::Context,
    server: Arc<Server>,
}

/// Applies a JSON merge patch.
pub fn merged(mut base: Value, patch: &Value) -> Value {
    json_patch::merge(&mut base, patch);
    base
}

impl Nats {
    pub async fn start() -> Self {
        Self::start_with("", ConnectOptions::new()).await
    }

    /// `config` is added to the server's configuration file. `login` is for the test's own client.
    pub async fn start_with(config: &str, login: ConnectOptions) -> Self {
        Self::connect(Server::start(config).await, login).await
    }

    async fn connect(server: Server, login: ConnectOptions) -> Self {
        let client = login.ignore_discovered_servers().connect(server.url()).await.unwrap();
        Self { jetstream: jetstream::new(client.clone()), client, server: Arc::new(server) }
    }

    pub fn server(&self) -> &Server {
        &self.server
    }

    pub fn url(&self) -> String {
        self.server.url()
    }

    pub fn port(&self) -> u16 {
        self.server.port()
    }

    /// Requests `$JS.API.{api}`, without a body for `Null`. The error has a `description`, and any `err_code`.
    pub async fn try_api(&self, api: &str, request: Value) -> Result<Value, Value> {
        let body = if request.is_null() { String::new() } else { request.to_string() };
        let response = self.client.request(format!("$JS.API.{api}"), body.into()).await;
        let response = response.map_err(|error| json!({"description": error.to_string()}))?;
        let response: Value = serde_json::from_slice(&response.payload).unwrap();
        match response.get("error") {
            Some(error) => Err(error.clone()),
            None => Ok(response),
        }
    }

    pub async fn api(&self, api: &str, request: Value) -> Value {
        self.try_api(api, request).await.unwrap_or_else(|error| panic!("{api}: {error}"))
    }

    pub async fn create_stream(&self, stream: &str, config: Value) {
        self.api(&format!("STREAM.CREATE.{stream}"), merged(json!({"name": stream}), &config)).await;
    }

    pub async fn update_stream(&self, stream: &str, patch: Value) {
        let config = self.stream_info(stream).await["config"].take();
        self.api(&format!("STREAM.UPDATE.{stream}"), merged(config, &patch)).await;
    }

    pub async fn delete_stream(&self, stream: &str) {
        self.api(&format!("STREAM.DELETE.{stream}"), Value::Null).await;
    }

    /// The server sorts them.
    pub async fn stream_names(&self) -> Vec<String> {
        let names = self.api("STREAM.NAMES", Value::Null).await["streams"].take();
        serde_json::from_value::<Option<_>>(names).unwrap().unwrap_or_default()
    }

    pub async fn stream_info(&self, stream: &str) -> Value {
        self.api(&format!("STREAM.INFO.{stream}"), Value::Null).await
    }

    /// Creates or updates a durable pull consumer, which by default delivers each message once.
    pub async fn create_consumer(&self, stream: &str, consumer: &str, config: Value) {
        let defaults = json!({
            "durable_name": consumer,
            "ack_policy": "explicit",
            "ack_wait": ACK_WAIT.as_nanos(),
            "max_deliver": 1,
            "max_ack_pending": -1,
        });
        let request = json!({"stream_name": stream, "config": merged(defaults, &config)});
        self.api(&format!("CONSUMER.CREATE.{stream}.{consumer}"), request).await;
    }

    pub async fn delete_consumer(&self, stream: &str, consumer: &str) {
        self.api(&format!("CONSUMER.DELETE.{stream}.{consumer}"), Value::Null).await;
    }

    pub async fn consumer_info(&self, stream: &str, consumer: &str) -> Value {
        self.api(&format!("CONSUMER.INFO.{stream}.{consumer}"), Value::Null).await
    }

    /// Returns the stream sequences.
    pub async fn publish(&self, messages: &[TestMessage]) -> Vec<u64> {
        let mut sequences = Vec::new();
        for window in messages.chunks(PUBLISH_WINDOW) {
            let mut confirmations = Vec::new();
            for message in window {
                let sent = self.jetstream.send_publish(message.subject.clone(), message.to_publish());
                confirmations.push(sent.await.unwrap());
            }
            for confirmation in confirmations {
                sequences.push(confirmation.await.unwrap().sequence);
            }
        }
        sequences
    }

    pub async fn count(&self, stream: &str) -> u64 {
        self.stream_info(stream).await["state"]["messages"].as_u64().unwrap()
    }

    /// Also waits for the stream itself.
    pub async fn wait_for_count(&self, stream: &str, count: u64) {
        eventually(&format!("{stream} has {count} messages"), async || {
            let info = self.try_api(&format!("STREAM.INFO.{stream}"), Value::Null).await;
            let stored = info.map_err(|error| error.to_string())?["state"]["messages"].take();
            if stored == count { Ok(()) } else { Err(stored.to_string()) }
        })
        .await;
    }

    /// The sequence of the first message that a DLQ has ever stored.
    pub async fn initial_sequence(&self, stream: &str) -> u64 {
        self.stream_info(stream).await["config"]["first_seq"].as_u64().unwrap()
    }

    /// Reads the stored messages without changing anything.
    pub async fn messages(&self, stream: &str) -> Vec<TestMessage> {
        let mut messages: Vec<TestMessage> = Vec::new();
        loop {
            let next = messages.last().map_or(1, |last| last.sequence + 1);
            let request = json!({"seq": next, "next_by_subj": ">"});
            match self.try_api(&format!("STREAM.MSG.GET.{stream}"), request).await {
                Ok(response) => messages.push(TestMessage::from_stored(&response["message"])),
                Err(error) if error["err_code"] == NO_MESSAGE_FOUND => return messages,
                Err(error) => panic!("reading {stream}: {error}"),
            }
        }
    }
}
