//! The broker of a pipeline, and the queues that the pipeline uses on a broker without a topology.

use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_topology::rights::UsedName;
use redrive_topology::validate::Problem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::super::conditions::PipelineCondition;
use super::super::schema;
use super::sqs_rules::is_target_name;
use super::{ClusterRef, KafkaBroker, NatsBroker, RetryPipelineSpec, SecretRef, SqsBroker};
use crate::conditions::PipelineReason;

/// How to find the broker and how to log in.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = schema::union)]
pub enum Broker {
    /// A RabbitmqCluster (rabbitmq.com/v1beta1), used with its default user.
    ClusterRef(ClusterRef),
    /// For RabbitMQ: a Secret in the same namespace with the keys uri, username and password (or token instead of
    /// both), and optionally amqpUri, ca.crt, tls.crt and tls.key. Its key credentialsSecret can name a second Secret
    /// with the credentials.
    SecretRef(SecretRef),
    /// A Kafka cluster. source.queue.name is then the work topic, and deadLetter.name the dead-letter topic. Both need
    /// ownership External.
    Kafka(KafkaBroker),
    /// Amazon SQS. source.queue.name is then the work queue, or a Lambda function as function:NAME, and deadLetter.name
    /// its dead-letter queue. Both need ownership External.
    Sqs(SqsBroker),
    /// A consumer on NATS JetStream, for which Redrive declares and fills a dead-letter queue. source then has only
    /// ownership External.
    Nats(NatsBroker),
}

impl Broker {
    /// As `status.effective` shows it, for a pipeline in `namespace`.
    pub fn describe(&self, namespace: &str) -> String {
        match self {
            Self::ClusterRef(cluster) => {
                format!("cluster {}/{}", cluster.namespace.as_deref().unwrap_or(namespace), cluster.name)
            }
            Self::Kafka(kafka) => format!("kafka secret {}", kafka.secret_ref.name),
            Self::Sqs(sqs) => format!("sqs {}", sqs.region),
            Self::Nats(nats) => format!("nats secret {}", nats.secret_ref.name),
            Self::SecretRef(secret) => format!("secret {}", secret.name),
        }
    }

    /// The namespace that a reference names. A Secret is always in the pipeline's own.
    pub fn cluster_namespace(&self) -> Option<&str> {
        match self {
            Self::ClusterRef(cluster) => cluster.namespace.as_deref(),
            Self::SecretRef(_) | Self::Kafka(_) | Self::Sqs(_) | Self::Nats(_) => None,
        }
    }

    pub fn replay_topic(&self) -> Option<&String> {
        self.kafka()?.replay_topic.as_ref()
    }

    /// `None` if a replay may reach queues that the pipeline does not list.
    pub(crate) fn replay_targets(&self) -> Option<&[String]> {
        Some(&self.sqs()?.replay_targets)
    }

    /// [`Self::replay_targets`] with one more, if admission accepts that list.
    pub(super) fn targets_with(&self, name: &str) -> Option<Vec<String>> {
        let mut targets = self.replay_targets()?.to_vec();
        targets.push(name.to_owned());
        (targets.len() <= 16 && is_target_name(name)).then_some(targets)
    }

    /// The application's stream, whose other consumers a replay can reach.
    pub fn stream(&self) -> Option<&str> {
        Some(&self.nats()?.stream)
    }

    /// The source of the address and credentials, for error messages.
    pub fn connection_source(&self) -> String {
        match self {
            Self::SecretRef(SecretRef { name }) => {
                format!(
                    "address and credentials are from the Secret {name}: uri, amqpUri, username, password"
                )
            }
            Self::Kafka(KafkaBroker { secret_ref, .. }) | Self::Nats(NatsBroker { secret_ref, .. }) => {
                format!("address and credentials are from the Secret {}", secret_ref.name)
            }
            Self::Sqs(SqsBroker { secret_ref: Some(secret), .. }) => {
                format!("credentials are from the Secret {}", secret.name)
            }
            Self::Sqs(_) => "credentials are from the role in broker.sqs.roleArn".to_owned(),
            Self::ClusterRef(cluster) => {
                format!("address and credentials are from the RabbitmqCluster {}", cluster.name)
            }
        }
    }

    pub fn kafka(&self) -> Option<&KafkaBroker> {
        match self {
            Self::Kafka(kafka) => Some(kafka),
            Self::ClusterRef(_) | Self::SecretRef(_) | Self::Sqs(_) | Self::Nats(_) => None,
        }
    }

    pub fn sqs(&self) -> Option<&SqsBroker> {
        match self {
            Self::Sqs(sqs) => Some(sqs),
            Self::ClusterRef(_) | Self::SecretRef(_) | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    pub fn nats(&self) -> Option<&NatsBroker> {
        match self {
            Self::Nats(nats) => Some(nats),
            Self::ClusterRef(_) | Self::SecretRef(_) | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    pub fn role_arn(&self) -> Option<&str> {
        self.sqs()?.role_arn.as_deref()
    }

    /// Whether Redrive can declare retry queues and routes. Pipelines on other brokers are polled.
    pub fn has_topology(&self) -> bool {
        self.capabilities().has_exchanges
    }

    /// The condition for the settings of the dead-letter queue. A pipeline with a topology does not have it.
    pub fn health_condition(&self) -> PipelineCondition {
        match self.capabilities().kind {
            BrokerKind::Kafka => PipelineCondition::DeadLetterTopicHealthy,
            BrokerKind::RabbitMq | BrokerKind::Sqs | BrokerKind::Nats => {
                PipelineCondition::DeadLetterQueueHealthy
            }
        }
    }

    pub fn missing_queue_reason(&self) -> PipelineReason {
        match self.capabilities().kind {
            BrokerKind::Kafka => PipelineReason::TopicNotFound,
            BrokerKind::RabbitMq | BrokerKind::Sqs | BrokerKind::Nats => PipelineReason::QueueNotFound,
        }
    }

    /// The group to which the pipeline's counts and replays are limited.
    pub fn consumer_group(&self) -> Option<&str> {
        self.kafka()?.consumer_group.as_deref()
    }

    /// The connection Secret, for any product.
    pub fn secret_ref(&self) -> Option<&SecretRef> {
        match self {
            Self::SecretRef(secret) => Some(secret),
            Self::Kafka(kafka) => Some(&kafka.secret_ref),
            Self::Sqs(sqs) => sqs.secret_ref.as_ref(),
            Self::Nats(nats) => Some(&nats.secret_ref),
            Self::ClusterRef(_) => None,
        }
    }

    pub fn capabilities(&self) -> Capabilities {
        match self {
            Self::Kafka(_) => Capabilities::KAFKA,
            Self::Sqs(_) => Capabilities::SQS,
            Self::Nats(_) => Capabilities::NATS,
            Self::ClusterRef(_) | Self::SecretRef(_) => Capabilities::RABBITMQ,
        }
    }
}

impl RetryPipelineSpec {
    /// The violations of the rules for its broker. `written` is this spec as its file has it, without defaults.
    pub fn broker_violations(&self, written: &Value) -> Vec<Problem> {
        [self.kafka_violations(written), self.sqs_violations(written), self.nats_violations(written)].concat()
    }

    /// Every queue or topic that the pipeline reads, writes or creates. Empty on a broker with a topology.
    pub fn used_queues(&self) -> Vec<UsedName> {
        if self.broker.has_topology() {
            return Vec::new();
        }
        if let Some(nats) = self.broker.nats() {
            return vec![UsedName::queue("broker.nats", &nats.dead_letter_queue())];
        }
        let originals = self.replay_policy.as_ref().and_then(|policy| policy.originals_queue.clone());
        let mut queues = vec![
            ("source.queue.name", Some(self.source.queue.name.clone())),
            ("deadLetter.name", Some(self.dead_letter_name())),
            ("broker.kafka.replayTopic", self.broker.kafka().and_then(|kafka| kafka.replay_topic.clone())),
            ("broker.kafka.ledgerTopic", self.ledger_topic()),
            ("replayPolicy.originalsQueue", originals),
        ];
        let targets = self.broker.sqs().into_iter().flat_map(|sqs| &sqs.replay_targets);
        queues.extend(targets.map(|name| ("broker.sqs.replayTargets", Some(name.clone()))));
        let kind = self.broker.capabilities().words.queue;
        let to_used = |(field, name): (&str, Option<String>)| {
            Some(UsedName { field: field.to_owned(), kind, name: name? })
        };
        queues.into_iter().filter_map(to_used).collect()
    }
}
