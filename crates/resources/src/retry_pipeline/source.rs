//! The work queue of a pipeline, its exchange and its bindings.

use redrive_topology::model::BindingSpec;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{Duration, JsonObject, is_false, rules, schema};

/// The work queue, its exchange and its bindings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Source {
    /// Who declares the queue. Shared: the application, or Redrive if it is missing; Redrive applies all settings by
    /// policy, so that the queue needs no argument except x-queue-type. Managed (default): Redrive, with the
    /// dead-letter settings as arguments. External: only the application; the queue must exist, and Redrive never
    /// declares or deletes it. Kafka, SQS and NATS need External.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ownership: Option<Ownership>,

    /// The work queue. Required, except on NATS, which refuses it. Kafka and SQS take only its name.
    #[serde(default, skip_serializing_if = "SourceQueue::is_omitted")]
    pub queue: SourceQueue,

    /// The exchange that producers publish to. Redrive declares it. Several pipelines may share one. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exchange: Option<SourceExchange>,

    /// The bindings of the queue, at most 64. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        extend("x-kubernetes-list-type" = "atomic", "x-kubernetes-validations" = rules::bindings())
    )]
    pub bindings: Vec<SourceBinding>,

    /// True: Redrive treats other bindings of the queue as drift. Default false: applications may add bindings. Only on
    /// RabbitMQ.
    #[serde(default, skip_serializing_if = "is_false")]
    pub exclusive_bindings: bool,

    /// How many times consumers may crash on or requeue a message before it is dead-lettered as poison, 1 to 10000.
    /// Default 20. Only for quorum queues of RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10_000))]
    pub delivery_limit: Option<i32>,
}

impl Source {
    /// Who owns the queue.
    pub fn ownership(&self) -> Ownership {
        self.ownership.unwrap_or_default()
    }
}

/// Who owns the work queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Ownership {
    /// Redrive declares it, with its dead-letter settings as arguments.
    #[default]
    Managed,
    /// The application declares it, or Redrive if it is missing.
    Shared,
    /// The application declares it.
    External,
}

/// The kind of a queue on the broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ChosenQueueType {
    /// Replicated; dead-letters at-least-once.
    #[default]
    Quorum,
    /// Not replicated; dead-letters at-most-once.
    Classic,
}

impl ChosenQueueType {
    /// The value of the argument `x-queue-type`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Quorum => "quorum",
            Self::Classic => "classic",
        }
    }
}

/// The work queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceQueue {
    /// The queue's name. Immutable.
    #[schemars(schema_with = "schema::own_name")]
    pub name: String,

    /// The queue's type: quorum (default) or classic. Immutable. With ownership Shared or External, an existing classic
    /// queue needs no type: status.effective.sourceType shows the type that Redrive has found.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub type_: Option<ChosenQueueType>,

    /// The maximum number of messages in the queue. A full queue refuses new messages and drops none.
    /// Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_length: Option<i64>,

    /// The maximum size of all message bodies in the queue, in bytes. From RabbitMQ 4.3, a quorum queue counts headers
    /// too. A full queue refuses new messages and drops none. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_length_bytes: Option<i64>,

    /// The highest priority of a classic queue (x-max-priority), 1 to 255. A change recreates the queue.
    /// Default: a new queue has no priorities, and an existing queue keeps its priorities.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 255))]
    pub max_priority: Option<i32>,

    /// How long a message may wait before it is dead-lettered. Default: no limit.
    #[serde(rename = "messageTTL", default, skip_serializing_if = "Option::is_none")]
    pub message_ttl: Option<Duration>,

    /// How long a consumer may take to acknowledge. Default: the broker's. From RabbitMQ 4.3 on only for quorum queues.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consumer_timeout: Option<Duration>,

    /// Deliver to one consumer at a time. Default false. Fixed once declared.
    #[serde(default, skip_serializing_if = "is_false")]
    pub single_active_consumer: bool,

    /// Replicas of a quorum queue, 1 to 15. Default: the broker's. Fixed once declared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 15))]
    pub group_size: Option<i32>,
}

impl SourceQueue {
    pub(super) fn is_omitted(&self) -> bool {
        *self == Self::default()
    }

    /// The queue's kind.
    pub fn queue_type(&self) -> ChosenQueueType {
        self.type_.unwrap_or_default()
    }
}

/// The exchange that producers publish to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceExchange {
    /// Its name.
    #[schemars(schema_with = "schema::own_name")]
    pub name: String,
    /// How it routes: direct, fanout, headers or topic.
    #[serde(rename = "type")]
    pub type_: ExchangeType,
}

/// How an exchange routes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ExchangeType {
    /// By equal routing keys.
    Direct,
    /// To everything bound.
    Fanout,
    /// By headers.
    Headers,
    /// By patterns over the routing key.
    Topic,
}

impl ExchangeType {
    /// The exchange type as RabbitMQ names it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Direct => "direct",
            Self::Fanout => "fanout",
            Self::Headers => "headers",
            Self::Topic => "topic",
        }
    }
}

/// A binding that feeds the work queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceBinding {
    /// The exchange to bind to: `source.exchange` or any existing one, such as `amq.topic`. Not the
    /// default exchange, which routes to every queue by its name.
    #[schemars(schema_with = "schema::binding_exchange")]
    pub exchange: String,
    /// The routing key, or on a topic exchange the pattern, such as "#" with the quotes. Default: empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(schema_with = "schema::binding_key")]
    pub routing_key: String,
    /// The headers that a headers exchange matches, at most 16: strings, whole numbers or booleans.
    /// x-match is all (default), any, all-with-x or any-with-x.
    #[serde(default, skip_serializing_if = "JsonObject::is_empty")]
    #[schemars(schema_with = "schema::binding_arguments")]
    pub arguments: JsonObject,
}

impl From<&BindingSpec> for SourceBinding {
    fn from(binding: &BindingSpec) -> Self {
        let BindingSpec { exchange, routing_key, arguments } = binding;
        Self { exchange: exchange.clone(), routing_key: routing_key.clone(), arguments: arguments.into() }
    }
}
