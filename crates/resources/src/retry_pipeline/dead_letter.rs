//! The dead-letter queue and the quarantine queues.

use crate::{ObjectKind, RetryPipeline, RetryPipelineSpec};
use redrive_topology::names::EXTERNAL_PARKING_SUFFIX;
use std::borrow::Cow;
use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{DeathReason, Duration, is_false, rules, schema};
use super::ChosenQueueType;

/// The queues for messages that failed for good.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = rules::dead_letter()))]
pub struct DeadLetter {
    /// Who declares the queue and the route to it. Managed (default): Redrive. External: the application; Redrive
    /// changes neither queue, and on RabbitMQ adds only an exchange for replays and any parking lot. External needs
    /// source.ownership External, and has no retries. Kafka and SQS need External. Not on NATS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ownership: Option<DeadLetterOwnership>,
    /// Whether the operator reads the queue when its depth changes, to report causes and the oldest dead
    /// letter. Default: true if Redrive declared the queue and it has no consumer, and on Kafka and NATS. Not on SQS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub survey: Option<bool>,
    /// Read the dead letters even if Redrive does not know the broker's product or version, the queue's type, or a key
    /// of its policy. A setting that is known to lose messages still forbids reading. Default false. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "is_false")]
    pub allow_unknown_settings: bool,
    /// The queue's name, with {queue} for the work queue. Default "{queue}.dlq". Not on NATS, where it is
    /// STREAM/CONSUMER.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::dead_letter_name")]
    pub name: Option<String>,
    /// Further queues in which the application keeps dead letters of this work queue, such as "{queue}_skipped", at
    /// most 8. Each name contains {queue}. A replay reads them with from.queue. Only on RabbitMQ, with ownership
    /// External.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(max = 255)), extend("x-kubernetes-list-type" = "atomic"))]
    pub additional_queues: Vec<String>,

    /// How long a dead letter is kept before the broker deletes it. Default: no limit. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<Duration>,

    /// The type of the dead-letter, quarantine and parking lot queues: quorum (default) or classic. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue_type: Option<ChosenQueueType>,

    /// Replicas of the dead-letter, quarantine and parking lot queues, if they are quorum queues, 1 to 15. Default: the
    /// broker's. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 15))]
    pub group_size: Option<i32>,

    /// The maximum number of dead letters. If the queue is full, new dead letters stay in the queue that they come
    /// from, and none are dropped. Default: no limit. Not for classic work or retry queues, which would lose the new
    /// dead letters. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_length: Option<i64>,

    /// Separate queues for certain dead letters, named "<name>.quarantine.<category>", at most 16. The first match
    /// applies; all others go to the dead-letter queue. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 16),
        extend("x-kubernetes-list-type" = "atomic", "x-kubernetes-validations" = rules::quarantine())
    )]
    pub quarantine: Vec<Quarantine>,

    /// The queue "<name>.parking" for messages that users set aside. With ownership External its name is
    /// "{queue}.redrive.parking". true declares it with the pipeline, and false forbids it. Default: it is declared when a
    /// replay first needs it. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parking_lot: Option<bool>,
}

/// Who declares the dead-letter queue and the route to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeadLetterOwnership {
    /// Redrive.
    Managed,
    /// The application.
    External,
}

/// Selects the dead letters of one quarantine queue: all given conditions must match.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = rules::quarantine_entry()))]
pub struct Quarantine {
    /// The suffix of the queue's name: lower case letters, digits and hyphens, up to 40.
    #[schemars(schema_with = "schema::category")]
    pub category: String,
    /// Why the message was dead-lettered: any of rejected, expired, maxlen, delivery_limit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4), extend("x-kubernetes-list-type" = "atomic"))]
    pub reasons: Vec<DeathReason>,
    /// Headers and the exact value that each must have. A header is an AMQP 1.0 annotation or a header
    /// of the published message.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "schema::headers")]
    pub headers: BTreeMap<String, String>,
}

impl RetryPipelineSpec {
    fn parking_lot(&self) -> Option<bool> {
        self.dead_letter.as_ref()?.parking_lot
    }

    pub fn parking_lot_name(&self) -> String {
        match self.declares_routing() {
            true => format!("{}.parking", self.dead_letter_name()),
            false => format!("{}{EXTERNAL_PARKING_SUFFIX}", self.source.queue.name),
        }
    }

    pub fn has_parking_lot(&self) -> bool {
        self.parking_lot() == Some(true)
    }

    /// Whether it has a parking lot, or gets one when a replay needs it.
    pub fn allows_parking_lot(&self) -> bool {
        self.broker.has_topology() && self.parking_lot() != Some(false)
    }
}

impl RetryPipeline {
    /// `spec`, with the parking lot if an earlier replay has had it declared.
    pub fn with_declared_parking_lot<'a>(
        &self,
        mut spec: Cow<'a, RetryPipelineSpec>,
    ) -> Cow<'a, RetryPipelineSpec> {
        let entries = self.status.iter().flat_map(|status| &status.inventory);
        let mut queues =
            entries.filter(|entry| entry.kind == ObjectKind::Queue).flat_map(|entry| &entry.names);
        if spec.parking_lot().is_none()
            && queues.any(|name| name.ends_with(".parking") && *name == spec.parking_lot_name())
        {
            spec.to_mut().dead_letter.get_or_insert_default().parking_lot = Some(true);
        }
        spec
    }
}
