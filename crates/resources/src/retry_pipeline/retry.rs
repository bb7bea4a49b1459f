//! The retries of failed messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{Duration, rules, schema};
use super::ChosenQueueType;

/// How often a failed message is retried, and after which delays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = rules::retry()))]
pub struct Retry {
    /// Broker (default): the consumer rejects a failed message, and the broker moves it through the
    /// retry queues. Application: the client library publishes to the retry queues itself. Native: the
    /// broker delays messages inside the work queue (RabbitMQ 4.3.1 or newer). None: a failed message
    /// goes straight to the dead-letter queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<RetryMode>,

    /// One retry per delay, in this order, at most 32. Default 5s, 30s, 2m, 10m. Empty only in mode
    /// Application, for a client that never retries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "atomic"))]
    pub delays: Option<Vec<Duration>>,

    /// Exponential backoff, as an alternative to a list of delays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backoff: Option<Backoff>,

    /// Spread the delays, so that messages which failed together are not retried together. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Jitter>,

    /// The names of the retry queues.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub naming: Option<Naming>,

    /// The type of the retry queues: quorum (default) or classic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue_type: Option<ChosenQueueType>,

    /// Replicas of each retry queue, if they are quorum queues, 1 to 15. Default: the broker's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 15))]
    pub group_size: Option<i32>,

    /// The delays and attempts of mode Native, which takes neither delays nor backoff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub native: Option<NativeRetry>,
}

/// How failed messages are retried.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum RetryMode {
    /// The broker; the consumer only rejects.
    #[default]
    Broker,
    /// The client library, which publishes to the retry queues itself.
    Application,
    /// The work queue itself, by delayed retry.
    Native,
    /// No retries.
    None,
}

/// Growing delays: `initial`, then each `factor` times the one before, never above `max`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = rules::backoff()))]
pub struct Backoff {
    /// The first delay.
    pub initial: Duration,
    /// Each delay is this many times the one before, 1 to 100.
    #[schemars(range(min = 1, max = 100))]
    pub factor: i32,
    /// The longest delay. Default: only the broker's limit applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max: Option<Duration>,
    /// The number of retries, 1 to 32.
    #[schemars(range(min = 1, max = 32))]
    pub steps: i32,
}

/// How delays are spread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Jitter {
    /// The largest deviation of a delay in either direction, in percent, 0 to 100.
    #[schemars(range(min = 0, max = 100))]
    pub percent: i32,
    /// How many queues share each delay, 2 to 64; retries times shards is 64 at most.
    #[schemars(range(min = 2, max = 64))]
    pub shards: i32,
}

/// The names of the retry queues.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Naming {
    /// The name of each retry queue, with {queue} for the work queue and {attempt} for the retry's number or
    /// {delay} for its delay; a single retry queue needs neither. Default "{queue}.retry.{attempt}".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::retry_name_template")]
    pub template: Option<String>,
    /// The number of the first retry, 0 to 1000. Default 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000))]
    pub number_from: Option<i32>,
}

/// The delays and attempts of mode Native: the n-th retry waits n times `min`, but never longer than `max`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = rules::native()))]
pub struct NativeRetry {
    /// The first delay, and the time by which each further delay grows.
    pub min: Duration,
    /// The longest delay.
    pub max: Duration,
    /// The number of retries, 1 to 10000; sets the delivery limit.
    #[schemars(range(min = 1, max = 10_000))]
    pub attempts: i32,
}
