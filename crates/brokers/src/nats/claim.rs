//! The right to delete dead letters, which one replay has at a time.
//!
//! A claim is a consumer of the dead-letter stream that receives nothing. It therefore fits into a full stream, never
//! counts as a dead letter, and ends with its stream. The server creates it for only one replay, and deletes it after
//! [`CLAIM_LEASE`] without a renewal. Its start time is random and immutable, so only its holder can renew it.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use redrive_dead_letter::nats::format::{ConsumerInfo, NatsTime};
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep};

use super::client::{NatsError, NatsErrorKind};
use super::dead_letters::DeadLetterStream;
use crate::interface::{BrokerError, ScanError};
use crate::log_session::{CLAIM_LEASE, POLL_INTERVAL};

pub(super) const APPLICATION_FILTER: &str = "redrive.claim";
pub(super) const CONSUMER: &str = "redrive-replay";
const TOKEN_KEY: &str = "redrive.dev/claim";
const REPLAY_KEY: &str = "redrive.dev/replay";

/// Dropping it releases the claim in the background, so that the successor of a cancelled worker need not wait.
pub(super) struct StreamClaim {
    holder: ClaimHolder,
    renewals: AtomicU32,
}

#[derive(Clone)]
struct ClaimHolder {
    stream: DeadLetterStream,
    token: String,
    /// Random, and positive as an `i32`.
    number: u64,
    /// The replay and its user, which a waiting replay reports.
    replay: String,
}

impl StreamClaim {
    /// After `wait`, it gives up as soon as it sees that the holder is alive.
    pub(super) async fn take(
        stream: &DeadLetterStream,
        replay: &str,
        wait: Duration,
    ) -> Result<Self, ScanError> {
        let random = getrandom::u64().map_err(|error| ScanError::Failed(error.to_string()))?;
        let holder = ClaimHolder {
            stream: stream.clone(),
            // 60 bits give a time in the past.
            token: NatsTime(random >> 4).to_string(),
            number: (random >> 34) + 1,
            replay: format!("{replay} of {}", stream.client.endpoint().user()),
        };
        let claim = Self { holder, renewals: AtomicU32::default() };
        let deadline = Instant::now() + wait;
        let mut seen = None;
        loop {
            let current = claim.holder.find_or_create().await?;
            if claim.holder.owns(&current) {
                return Ok(claim);
            }
            let is_renewed = seen.is_some_and(|seen| seen != current.config);
            // A consumer of this name that Redrive has not created may never expire.
            if Instant::now() >= if is_renewed { deadline } else { deadline + CLAIM_LEASE * 2 } {
                return Err(claim.holder.to_held_error(&current).into());
            }
            seen = Some(current.config);
            tracing::debug!("waiting for the claim of another replay");
            sleep(POLL_INTERVAL).await;
        }
    }

    pub(super) async fn renew(&self) -> Result<(), BrokerError> {
        let renewals = self.renewals.fetch_add(1, Ordering::Relaxed) + 1;
        let Err(error) = self.holder.write("update", renewals).await else { return Ok(()) };
        self.check().await.and(Err(error.into()))
    }

    /// Proves that no other replay has taken over, and that the stream was not recreated.
    pub(super) async fn check(&self) -> Result<(), BrokerError> {
        match self.holder.find().await? {
            Some(current) if self.holder.owns(&current) => Ok(()),
            Some(current) => Err(self.holder.to_held_error(&current)),
            None => Err(BrokerError::NotFound {
                action: format!("keep the claim on the queue {:?}", self.holder.stream.queue()),
                reason: "it has expired, or the queue was deleted".to_owned(),
            }),
        }
    }

    pub(super) async fn release(&self) -> Result<(), BrokerError> {
        self.holder.clone().release().await
    }
}

impl Drop for StreamClaim {
    fn drop(&mut self) {
        if let Ok(runtime) = Handle::try_current() {
            runtime.spawn(self.holder.clone().release());
        }
    }
}

impl ClaimHolder {
    fn owns(&self, claim: &ConsumerInfo) -> bool {
        claim.config.metadata.get(TOKEN_KEY) == Some(&self.token)
    }

    async fn find(&self) -> Result<Option<ConsumerInfo>, BrokerError> {
        Ok(self.stream.client.consumer_info(&self.stream.name, CONSUMER).await?)
    }

    async fn find_or_create(&self) -> Result<ConsumerInfo, BrokerError> {
        let deadline = Instant::now() + CLAIM_LEASE;
        loop {
            if let Some(current) = self.find().await? {
                return Ok(current);
            }
            match self.write("create", 0).await {
                Ok(created) => return Ok(created),
                // A cluster reserves the name for a faster replay before it shows that replay's consumer.
                Err(error) if error.kind == NatsErrorKind::NameInUse && Instant::now() < deadline => {
                    tracing::debug!("waiting until the cluster shows the claim of another replay");
                    sleep(POLL_INTERVAL).await;
                }
                Err(error) => return self.find().await?.ok_or(error.into()),
            }
        }
    }

    /// The server restarts its timer when the threshold changes, so each renewal adds a nanosecond.
    async fn write(&self, action: &str, renewals: u32) -> Result<ConsumerInfo, NatsError> {
        let DeadLetterStream { client, consumer, name, .. } = &self.stream;
        let mut config = json!({
            "durable_name": CONSUMER,
            "ack_policy": "explicit",
            "inactive_threshold": CLAIM_LEASE.as_nanos() + u128::from(renewals),
            "metadata": {TOKEN_KEY: self.token, REPLAY_KEY: self.replay},
        });
        if let Some(consumer) = consumer {
            config["filter_subject"] = consumer.own_subject("claim").into();
            config["deliver_policy"] = "by_start_time".into();
            config["opt_start_time"] = self.token.as_str().into();
        } else {
            // An application's stream can be a work queue, which allows no start time. This limit is immutable too.
            config["filter_subject"] = APPLICATION_FILTER.into();
            config["max_waiting"] = self.number.into();
        }
        let request = json!({"stream_name": name, "action": action, "config": config});
        let purpose = format!("claim the queue {:?} for this replay", self.stream.queue());
        client.call(&purpose, &format!("CONSUMER.CREATE.{name}.{CONSUMER}"), &request).await
    }

    async fn release(self) -> Result<(), BrokerError> {
        if self.find().await?.is_some_and(|current| self.owns(&current)) {
            let api = format!("CONSUMER.DELETE.{}.{CONSUMER}", self.stream.name);
            self.stream.client.call::<Value>("release the claim", &api, &Value::Null).await?;
        }
        Ok(())
    }

    fn to_held_error(&self, current: &ConsumerInfo) -> BrokerError {
        let holder = match current.config.metadata.get(REPLAY_KEY) {
            Some(replay) => format!("the replay {:?}", format!("{replay:.200}")),
            None => format!("the consumer {CONSUMER:?} of the stream {:?}", self.stream.name),
        };
        BrokerError::InUse { action: format!("take over the queue {:?} from {holder}", self.stream.queue()) }
    }
}
