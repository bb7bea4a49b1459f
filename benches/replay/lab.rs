//! A work queue and its DLQ, with their own vhost and namespace.

use std::collections::BTreeMap;
use std::time::Duration;

use lapin::options::{BasicPublishOptions, ConfirmSelectOptions, QueuePurgeOptions};
use lapin::types::{AMQPValue, FieldArray, FieldTable};
use lapin::{BasicProperties, Channel, Connection};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::{Endpoint, amqp};
use reqwest::{Client, Method, Url};
use serde_json::{Value, json};

use crate::namespace::LabNamespace;
use crate::{Result, poll};

/// The variable with the broker's AMQP address.
pub(crate) const AMQP_URI: &str = "REDRIVE_BROKER_43_AMQP_URI";
/// The variable with the address of its management API.
pub(crate) const MANAGEMENT_URI: &str = "REDRIVE_BROKER_43_URI";
pub(crate) const DLQ: &str = "work.dlq";
pub(crate) const ORIGINALS: &str = "work.redrive.originals";
pub(crate) const WORK_QUEUE: &str = "work";

/// Bytes in each message.
const BODY: usize = 1_024;
/// Publishes whose confirms are awaited together.
const PORTION: usize = 1_000;
/// One in this number of messages has the header that a selection can match.
pub(crate) const ONE_IN: u64 = 10;
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A connection to the broker, and its management API.
pub(crate) struct Lab {
    pub(crate) namespace: LabNamespace,
    pub(crate) vhost: String,
    endpoint: Endpoint,
    uri: Url,
    client: Client,
    connection: Connection,
    channel: Channel,
}

/// The keys of a connection Secret, from the variables of `hack/dev`.
fn connection_secret() -> Result<BTreeMap<&'static str, String>> {
    let named =
        |key: &str| std::env::var(key).map_err(|_| format!("{key} names no broker: see hack/README.md"));
    let uri = Url::parse(&named(MANAGEMENT_URI)?)?;
    let mut bare = uri.clone();
    let user = uri.username().to_owned();
    let password = uri.password().unwrap_or_default().to_owned();
    let mut amqp = Url::parse(&named(AMQP_URI)?)?;
    for uri in [&mut bare, &mut amqp] {
        let cleared = uri.set_username("").and_then(|()| uri.set_password(None));
        cleared.map_err(|()| "the broker's address takes no user")?;
    }
    let data = [
        ("uri", bare.to_string()),
        ("amqpUri", amqp.to_string()),
        ("username", user),
        ("password", password),
    ];
    Ok(data.into())
}

impl Lab {
    /// Runs `measure` on the queues of a new pipeline, and deletes the lab even if `measure` fails.
    pub(crate) async fn run<T>(figure: &str, measure: impl AsyncFnOnce(&Self) -> Result<T>) -> Result<T> {
        let lab = Self::create(format!("bench-{figure}-{}", std::process::id())).await?;
        let run = async {
            lab.namespace.create_pipeline(json!(connection_secret()?)).await?;
            measure(&lab).await
        };
        let result = run.await;
        let deleted = lab.call(Method::DELETE, &format!("/api/vhosts/{}", lab.vhost), &Value::Null).await;
        let deleted = deleted.and(lab.namespace.delete().await);
        result.and_then(|value| deleted.map(|()| value))
    }

    async fn create(vhost: String) -> Result<Self> {
        let secret =
            connection_secret()?.into_iter().map(|(key, value)| (key.to_owned(), value.into_bytes()));
        let endpoint = Endpoint::from_secret(&secret.collect())?;
        let namespace = LabNamespace::create(&vhost).await?;
        let uri = Url::parse(&std::env::var(MANAGEMENT_URI)?)?;
        let client = Client::builder().no_proxy().build()?;
        let http =
            |method: Method, path: String| client.request(method, uri.join(&path).unwrap_or(uri.clone()));
        let user = encoded(&endpoint.credentials.username);
        let made = http(Method::PUT, format!("/api/vhosts/{vhost}")).json(&json!({})).send().await?;
        made.error_for_status()?;
        let rights = json!({"configure": ".*", "write": ".*", "read": ".*"});
        let path = format!("/api/permissions/{vhost}/{user}");
        http(Method::PUT, path).json(&rights).send().await?.error_for_status()?;
        let guard = AddressGuard::new(true, []);
        let connection = amqp::connect(&endpoint, &guard, &vhost, "redrive bench").await?;
        let channel = connection.create_channel().await?;
        channel.confirm_select(ConfirmSelectOptions::default()).await?;
        Ok(Self { namespace, vhost, endpoint, uri, client, connection, channel })
    }

    /// Purges the work queue, and adds dead letters until the DLQ has `count`.
    pub(crate) async fn fill(&self, count: u64) -> Result<()> {
        self.fill_with(count, BODY).await
    }

    /// As [`Self::fill`], with bodies of `size` bytes.
    pub(crate) async fn fill_with(&self, count: u64, size: usize) -> Result<()> {
        self.purge(WORK_QUEUE).await?;
        let body = vec![b'x'; size];
        let mut confirms = Vec::with_capacity(PORTION);
        for number in self.ready(DLQ).await?..count {
            let options = BasicPublishOptions::default();
            let published = self
                .channel
                .basic_publish("".into(), DLQ.into(), options, &body, dead_letter(number))
                .await?;
            confirms.push(published);
            if confirms.len() * size >= PORTION * BODY || number + 1 == count {
                for confirm in confirms.drain(..) {
                    confirm.await?;
                }
            }
        }
        Ok(())
    }

    pub(crate) async fn purge(&self, queue: &str) -> Result<()> {
        self.channel.queue_purge(queue.into(), QueuePurgeOptions::default()).await?;
        Ok(())
    }

    /// How many messages of a queue are ready.
    pub(crate) async fn ready(&self, queue: &str) -> Result<u64> {
        let ready = amqp::ready_count(&self.connection, &self.endpoint, &self.vhost, queue).await?;
        Ok(ready.unwrap_or_default().into())
    }

    pub(crate) async fn await_depth(&self, queue: &str, count: u64) -> Result<()> {
        let what = format!("{count} messages in queue {queue}");
        poll(&what, POLL_INTERVAL, async || Ok((self.ready(queue).await? == count).then_some(()))).await
    }

    async fn call(&self, method: Method, path: &str, body: &Value) -> Result<()> {
        self.client.request(method, self.uri.join(path)?).json(body).send().await?.error_for_status()?;
        Ok(())
    }
}

fn encoded(segment: &str) -> String {
    utf8_percent_encode(segment, NON_ALPHANUMERIC).to_string()
}

/// The properties of a message that the broker has dead-lettered after one rejection.
fn dead_letter(number: u64) -> BasicProperties {
    let text = |text: &str| AMQPValue::LongString(text.into());
    let mut death = FieldTable::default();
    death.insert("count".into(), AMQPValue::LongLongInt(1));
    death.insert("exchange".into(), text("work.exchange"));
    death.insert("queue".into(), text(WORK_QUEUE));
    death.insert("reason".into(), text("rejected"));
    death.insert("routing-keys".into(), AMQPValue::FieldArray(FieldArray::from(vec![text("work.created")])));
    death.insert("time".into(), AMQPValue::Timestamp(1_700_000_000));
    let mut headers = FieldTable::default();
    headers.insert(
        "x-death".into(),
        AMQPValue::FieldArray(FieldArray::from(vec![AMQPValue::FieldTable(death)])),
    );
    for (header, value) in [
        ("x-first-death-exchange", "work.exchange"),
        ("x-first-death-queue", WORK_QUEUE),
        ("x-first-death-reason", "rejected"),
        ("x-last-death-exchange", "work.exchange"),
        ("x-last-death-queue", WORK_QUEUE),
        ("x-last-death-reason", "rejected"),
    ] {
        headers.insert(header.into(), text(value));
    }
    let rare = if number.is_multiple_of(ONE_IN) { "yes" } else { "no" };
    headers.insert("x-rare".into(), text(rare));
    BasicProperties::default()
        .with_delivery_mode(2)
        .with_content_type("application/json".into())
        .with_message_id(format!("message-{number}").into())
        .with_headers(headers)
}
