//! `RetryPipeline`: the whole retry topology of one work queue.

mod broker;
mod consumers;
mod dead_letter;
mod drift;
mod external_rules;
mod framework_headers;
mod kafka;
mod kafka_rules;
mod message_key;
mod missing_settings;
mod nats;
mod nats_rules;
mod preset;
mod queue_problems;
mod recent_errors;
mod recovery;
mod replay_policy;
mod retry;
mod source;
mod source_type;
mod sqs;
mod sqs_rules;
mod status;
mod survey;
mod topology;
mod usability;

pub use broker::Broker;
pub use consumers::*;
pub use dead_letter::*;
pub use drift::*;
pub use framework_headers::*;
pub use kafka::{KafkaBroker, RecordedLedger};
use kube::CustomResource;
pub use message_key::*;
pub use missing_settings::{MissingSettings, PolicyNeed};
pub use nats::{CollectorStatus, NatsBroker};
pub use preset::ReplayPreset;
pub use queue_problems::{MAX_QUEUE_PROBLEMS, QueueProblem, QueueProblemKind};
pub use recent_errors::{RecentCause, RecentErrors};
pub use recovery::*;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_topology::read_safety::ReaderOptions;
pub use replay_policy::*;
pub use retry::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use source::*;
pub use sqs::SqsBroker;
pub use status::*;
pub use survey::*;

use super::conditions::{PipelineCondition, PipelineReason};
use super::{is_false, rules, schema};

/// A retry pipeline: a work queue, its retries and its dead-letter queue.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[kube(
    group = "redrive.dev",
    version = "v1alpha1",
    kind = "RetryPipeline",
    plural = "retrypipelines",
    shortname = "rp",
    category = "redrive",
    namespaced,
    status = "RetryPipelineStatus",
    derive = "PartialEq",
    doc = "A complete, guarded retry topology on RabbitMQ for one work queue, the existing dead-letter queue of one work queue on Kafka or Amazon SQS, or a dead-letter queue for one consumer on NATS JetStream.",
    validation = rules::OBJECT_NAME,
    validation = rules::immutable_source_type(),
    printcolumn(name = "Ready", type_ = "string", json_path = r#".status.conditions[?(@.type=="Ready")].status"#, description = "Whether the topology is complete and matches the spec"),
    printcolumn(name = "Reason", type_ = "string", json_path = r#".status.conditions[?(@.type=="Ready")].reason"#, description = "The reason of the condition Ready"),
    printcolumn(name = "Mode", type_ = "string", json_path = ".status.effective.mode", priority = 1, description = "How failed messages are retried"),
    printcolumn(name = "Steps", type_ = "integer", json_path = ".status.effective.steps", priority = 1, description = "Retries before a message goes to the dead-letter queue"),
    printcolumn(name = "DLQ", type_ = "integer", json_path = r#".status.queues[?(@.role=="DeadLetter")].messages"#, description = "Messages in the dead-letter queue, including unacknowledged ones"),
    printcolumn(name = "Drifted", type_ = "string", json_path = r#".status.conditions[?(@.type=="Drifted")].status"#, description = "Whether the broker differs from the pipeline"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    printcolumn(name = "Top cause", type_ = "string", json_path = ".status.deadLetters.topCause", priority = 1, description = "The largest cause in the dead-letter queue"),
    printcolumn(name = "Recovery", type_ = "string", json_path = ".status.recovery.state", priority = 1, description = "The state of automatic recovery"),
    printcolumn(name = "Broker", type_ = "string", json_path = ".status.effective.broker", priority = 1, description = "The broker's reference"),
    printcolumn(name = "Vhost", type_ = "string", json_path = ".status.effective.vhost", priority = 1),
    printcolumn(name = "Owner", type_ = "string", json_path = ".spec.owner.team", priority = 1, description = "The team to ask"),
    printcolumn(name = "Message", type_ = "string", json_path = r#".status.conditions[?(@.type=="Ready")].message"#, priority = 1)
)]
#[serde(rename_all = "camelCase", remote = "Self")]
#[schemars(
    rename = "RetryPipelineSpec",
    extend("x-kubernetes-validations" = rules::retry_pipeline()),
    transform = schema::spec,
    transform = kafka_rules::add_rules,
    transform = sqs_rules::add_rules,
    transform = nats_rules::add_rules
)]
pub struct RetryPipelineSpec {
    /// The team that is responsible for this pipeline. Alerts show only `team`, as the label `owner`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Owner>,

    /// The connection to the broker. `secretRef` may name another Secret that leads to the same broker.
    pub broker: Broker,

    /// The virtual host, which must exist. Default "/". Immutable. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::foreign_name")]
    pub vhost: Option<String>,

    /// The work queue, its exchange and its bindings.
    pub source: Source,

    /// How often a failed message is retried, and after which delays. Default: mode Broker with delays of 5s, 30s, 2m
    /// and 10m. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry: Option<Retry>,

    /// The queue for messages that failed for good. Default: "{queue}.dlq", without limits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dead_letter: Option<DeadLetter>,

    /// The headers in which the application records its failures, if Redrive does not know its framework. Every reader
    /// of the dead letters sees them. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub framework_headers: Option<FrameworkHeaders>,

    /// The pods of the consumer, in this namespace. The status then lists their rollouts, and replays wait for them.
    /// The operator needs the chart's value rbac.watchPods. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consumer_selector: Option<ConsumerSelector>,

    /// Keeps the last 200 errors that consumers report in the queue "{queue}.redrive.errors", so that the cause is known
    /// while messages are still retrying. Print the consumers' code again with redrive client. Default false. Only on
    /// RabbitMQ.
    #[serde(default, skip_serializing_if = "is_false")]
    pub recent_errors: bool,

    /// The value by which your team knows a message, such as {body: /orderId}. Lists and small plans show it, and a
    /// search for orderId=4711 matches it exactly. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message_key: Option<MessageKey>,

    /// Where Redrive stores limits and retention times. Default: in a policy with priority 10. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<Settings>,

    /// For an External source that has a policy of its own: true merges the keys of that policy into Redrive's policy
    /// until the pipeline is deleted, false (default) refuses the pipeline. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "is_false")]
    pub merge_policy: bool,

    /// Limits for every DlqReplay of this pipeline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay_policy: Option<ReplayPolicy>,

    /// Replays dead letters automatically after an outage; {} enables it with the defaults. Not on SQS or NATS.
    /// Default: off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,

    /// What Redrive does if others change the pipeline's objects on the broker: Correct (default) repairs and reports,
    /// Report only reports. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift_policy: Option<DriftPolicy>,

    /// What happens on the broker when this resource is deleted: Retain (default) keeps all objects, DeleteIfEmpty
    /// deletes the objects that Redrive created once all queues are proven empty, Delete deletes them with their
    /// messages (not on NATS). Kafka and SQS refuse this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion_policy: Option<DeletionPolicy>,

    /// Take over existing objects that match the spec. Default false: Redrive reports a Conflict. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "is_false")]
    pub adopt: bool,

    /// Apply the deletion policy to adopted objects as well. Default false. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "is_false")]
    pub delete_adopted: bool,

    /// Stop all changes on the broker, including the collector on NATS. Deletion still proceeds. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub suspend: bool,
}

impl RetryPipeline {
    pub fn frameworks(&self) -> FrameworkTable {
        let payload = self.metadata.annotations.as_ref().and_then(|all| all.get(super::annotations::PAYLOAD));
        let table = self.spec.framework_headers.as_ref().map(FrameworkHeaders::to_table).unwrap_or_default();
        table.with_payload(payload.map(String::as_str))
    }

    /// The status, once the operator has reported. Until then, the status is the default of the CRD.
    pub fn reported_status(&self) -> Option<&RetryPipelineStatus> {
        self.status.as_ref().filter(|status| !status.conditions.is_empty())
    }

    /// Whether the current spec is Ready, and the pipeline is neither suspended nor being deleted.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        let mut conditions = self.status.iter().flat_map(|status| &status.conditions);
        let ready = conditions.find(|condition| condition.type_ == PipelineCondition::Ready.as_str());
        ready.is_some_and(|ready| {
            ready.status == "True" && ready.observed_generation == self.metadata.generation
        }) && !self.spec.suspend
            && self.metadata.deletion_timestamp.is_none()
    }

    /// What consumers do wrong, if their messages fail without reaching a retry queue or the DLQ.
    pub fn failure_loop(&self) -> Option<&'static str> {
        let mut conditions = self.status.iter().flat_map(|status| &status.conditions);
        let health =
            conditions.find(|condition| condition.type_ == PipelineCondition::ConsumersHealthy.as_str())?;
        let loops = [
            (PipelineReason::Requeueing, "consumers requeue failed messages in a loop"),
            (PipelineReason::Crashing, "consumers crash while they hold messages"),
        ];
        loops.into_iter().find_map(|(reason, text)| (reason.as_str() == health.reason).then_some(text))
    }

    /// The collector's streams, as the status records them.
    pub fn declared_streams(&self) -> &[String] {
        let collector = self.status.as_ref().and_then(|status| status.collector.as_ref());
        collector.map_or(&[], |collector| &collector.streams)
    }

    /// The state of recovery.
    #[must_use]
    pub fn recovery_status(&self) -> Option<&RecoveryStatus> {
        self.status.as_ref()?.recovery.as_ref()
    }

    /// Whether the circuit breaker requires rejected messages to skip the retry queues.
    #[must_use]
    pub fn should_pause_retries(&self) -> bool {
        let state = self.recovery_status().and_then(|status| Some(status.circuit_breaker.as_ref()?.state));
        self.metadata.deletion_timestamp.is_none()
            && match self.spec.breaker_mode() {
                Some(BreakerMode::ForceOpen) => true,
                Some(BreakerMode::Enforce) => state == Some(BreakerState::Open),
                Some(BreakerMode::Report) | None => false,
            }
    }

    /// Whether the status reports that rejected messages skip the retry queues.
    #[must_use]
    pub fn has_paused_retries(&self) -> bool {
        self.status.as_ref().is_some_and(|status| status.retries_paused)
    }

    /// The queues of dead letters that the status lists, including those that were removed from the spec.
    #[must_use]
    pub fn dead_letter_queues(&self) -> Vec<&str> {
        let queues = self.status.iter().flat_map(|status| &status.queues);
        let holding = queues.filter(|queue| !matches!(queue.role, QueueRole::Source | QueueRole::Retry));
        holding.map(|queue| queue.name.as_str()).collect()
    }
}

impl RetryPipelineSpec {
    /// The options for a read of its dead letters that a user has requested.
    pub fn reader_options(&self) -> ReaderOptions {
        let allows_unknown = self.dead_letter.as_ref().is_some_and(|dlq| dlq.allow_unknown_settings);
        ReaderOptions { allows_unknown, is_periodic: false }
    }

    /// The connection that replays and inspections use.
    #[must_use]
    pub fn broker_for_replays(&self) -> Broker {
        let own = self.replay_policy.as_ref().and_then(|policy| policy.secret_ref.clone());
        match (own, &self.broker) {
            (None, broker) => broker.clone(),
            (Some(secret_ref), Broker::Kafka(kafka)) => {
                Broker::Kafka(KafkaBroker { secret_ref, ..kafka.clone() })
            }
            (Some(secret_ref), Broker::Sqs(sqs)) => {
                Broker::Sqs(SqsBroker { role_arn: None, secret_ref: Some(secret_ref), ..sqs.clone() })
            }
            (Some(secret_ref), Broker::Nats(nats)) => Broker::Nats(NatsBroker { secret_ref, ..nats.clone() }),
            (Some(secret_ref), Broker::ClusterRef(_) | Broker::SecretRef(_)) => Broker::SecretRef(secret_ref),
        }
    }

    /// The mode of the circuit breaker, if there is one.
    #[must_use]
    pub fn breaker_mode(&self) -> Option<BreakerMode> {
        Some(self.recovery.as_ref()?.circuit_breaker.as_ref()?.mode.unwrap_or_default())
    }

    /// The virtual host that the pipeline lives in. Empty on a broker without virtual hosts.
    pub fn vhost(&self) -> &str {
        if self.broker.capabilities().has_vhosts { self.vhost.as_deref().unwrap_or("/") } else { "" }
    }

    /// What Redrive does if others change the pipeline's objects.
    pub fn drift_policy(&self) -> DriftPolicy {
        self.drift_policy.unwrap_or_default()
    }

    /// What happens on the broker when the resource is deleted.
    pub fn deletion_policy(&self) -> DeletionPolicy {
        self.deletion_policy.unwrap_or_default()
    }

    /// How failed messages are retried.
    pub fn mode(&self) -> RetryMode {
        let retry = self.retry.as_ref();
        let default = if self.declares_routing() { RetryMode::Broker } else { RetryMode::None };
        retry.and_then(|retry| retry.mode).unwrap_or(default)
    }

    /// Whether Redrive declares the exchanges that lead to the dead-letter queue.
    pub fn declares_routing(&self) -> bool {
        self.broker.has_topology() && !self.has_external_dlq()
    }

    /// Whether the application declares the dead-letter queue and the route to it.
    pub fn has_external_dlq(&self) -> bool {
        self.dead_letter.as_ref().is_some_and(|dlq| dlq.ownership == Some(DeadLetterOwnership::External))
    }

    /// The name of the dead-letter queue, with its placeholder filled in.
    pub fn dead_letter_name(&self) -> String {
        self.dead_letter_template().replace("{queue}", &self.source.queue.name)
    }

    fn dead_letter_template(&self) -> String {
        let derived = self.broker.nats().map(NatsBroker::dead_letter_queue);
        let template = derived.or_else(|| self.dead_letter.as_ref()?.name.clone());
        template.unwrap_or_else(|| "{queue}.dlq".to_owned())
    }
}

/// The team that is responsible for a pipeline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Owner {
    /// The team's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub team: Option<String>,
    /// How to reach the team, such as a chat channel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub contact: Option<String>,
    /// The URL of the runbook.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 2048))]
    pub runbook: Option<String>,
}

/// A RabbitmqCluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClusterRef {
    /// Its name.
    #[schemars(schema_with = "schema::object_name")]
    pub name: String,
    /// Its namespace. Default: the namespace of this resource. Any other namespace needs a
    /// grant from the RabbitmqCluster's owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub namespace: Option<String>,
}

/// A Secret in the namespace of this resource.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SecretRef {
    /// Its name.
    #[schemars(schema_with = "schema::object_name")]
    pub name: String,
}

/// Where Redrive stores limits and retention times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = schema::union)]
pub enum Settings {
    /// Store the settings in policies, so that a change does not recreate a queue.
    Policy(PolicySettings),
    /// Store the settings in queue arguments; Redrive creates no policies. Not for an External source.
    Arguments {},
}

/// The policies that Redrive writes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PolicySettings {
    /// The policies' priority; only the highest applies to a queue. Default 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000))]
    pub priority: Option<i32>,
}

/// What Redrive does if others change the pipeline's objects on the broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum DriftPolicy {
    /// Repair and report.
    #[default]
    Correct,
    /// Report.
    Report,
}

/// What happens on the broker when a pipeline is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum DeletionPolicy {
    /// Keep all objects.
    #[default]
    Retain,
    /// Delete the objects that Redrive created once all queues are proven empty; wait until then.
    DeleteIfEmpty,
    /// Delete the objects that Redrive created, messages included.
    Delete,
}
