//! The facts of a plan that its worker relies on. The findings describe them for users.

use redrive_dead_letter::time::millis;
use redrive_replay::exits::planned::PlannedRoutes;
use redrive_replay::nats::target::DeliveredSubject;
use redrive_replay::plan::settings::RunSettings;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::plan::{MAX_PLAN_ITEMS, MAX_PLAN_VALUE};
use crate::conditions::cut;
use crate::{Duration, is_false};

/// The longest subject in a status, in bytes.
const MAX_SUBJECT: usize = 1_024;

/// What the worker compares with the broker and the pipeline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoredFacts {
    /// On RabbitMQ and SQS: the routes that the plan has checked. The replay pauses before it takes another route.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub routes: Option<StoredRoutes>,
    /// Where the originals are kept. The replay fails if that changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub originals: Option<StoredOriginals>,
    /// On NATS: the subject with which the consumer gets the messages. The replay fails if it changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<StoredSubject>,
    /// For a FIFO queue: the SHA-256 of the list of planned message groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub groups_digest: Option<String>,
    /// On Kafka: whether the target is compacted, so that the replay moves only records that are not outdated.
    #[serde(default, rename = "compactedTarget", skip_serializing_if = "is_false")]
    pub allows_compaction: bool,
    /// The first 64 causes, ids and fingerprints of the selection that have matched no message.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 255)), extend("x-kubernetes-list-type" = "atomic"))]
    pub unmatched: Vec<String>,
}

/// How the routes differ from those of queues that all send their failures to the dead-letter queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoredRoutes {
    /// The reached queues that have no dead-letter exchange or redrive policy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 255)), extend("x-kubernetes-list-type" = "atomic"))]
    pub without_route: Vec<String>,
    /// The reached queues whose failures are dropped, or go to a queue that the replay does not watch.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 255)), extend("x-kubernetes-list-type" = "atomic"))]
    pub without_returns: Vec<String>,
    /// Whether the target may reach queues that the plan does not name.
    #[serde(default, rename = "incomplete", skip_serializing_if = "is_false")]
    pub is_incomplete: bool,
    /// Whether selected messages take an alternate exchange.
    #[serde(default, rename = "alternateExchange", skip_serializing_if = "is_false")]
    pub takes_alternate: bool,
}

impl StoredRoutes {
    /// `None` if a status has no room for them. A run would take each omitted queue for a change.
    pub fn new(routes: PlannedRoutes) -> Option<Self> {
        let PlannedRoutes { targets, without_route, without_returns, is_incomplete, takes_alternate } =
            routes;
        let stored = Self {
            without_route: Vec::from_iter(without_route),
            without_returns: Vec::from_iter(without_returns),
            is_incomplete,
            takes_alternate,
        };
        let fits = |queues: &[String]| {
            queues.len() < MAX_PLAN_ITEMS && queues.iter().all(|queue| queue.len() <= MAX_PLAN_VALUE)
        };
        (fits(&targets) && fits(&stored.without_route) && fits(&stored.without_returns)).then_some(stored)
    }

    /// `targets` are the `routes` of the plan.
    pub fn into_planned(self, targets: Vec<String>) -> PlannedRoutes {
        PlannedRoutes {
            targets,
            without_route: self.without_route.into_iter().collect(),
            without_returns: self.without_returns.into_iter().collect(),
            is_incomplete: self.is_incomplete,
            takes_alternate: self.takes_alternate,
        }
    }
}

/// The place of the originals.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoredOriginals {
    /// The queue that keeps them.
    #[schemars(length(max = 255))]
    pub queue: String,
    /// How long each copy is kept. Absent if the queue is your own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<Duration>,

    /// Whether a message could be lost without its copy, so that the replay waits until the queue takes copies.
    #[serde(default, rename = "required", skip_serializing_if = "is_false")]
    pub is_required: bool,
}

impl StoredOriginals {
    /// `None` if the run keeps no originals in a queue.
    pub fn of(run: &RunSettings, is_required: bool) -> Option<Self> {
        let place = run.originals.as_ref()?;
        let retention = place.retention.map(|time| Duration::from_millis(millis(time).cast_signed()));
        Some(Self { queue: place.queue.clone(), retention, is_required })
    }
}

/// The subject of replayed messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoredSubject {
    /// The subject of all messages, after the stream's transform. Absent if each message keeps its own subject.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub replacement: Option<String>,
}

impl From<&DeliveredSubject> for StoredSubject {
    fn from(subject: &DeliveredSubject) -> Self {
        match subject {
            DeliveredSubject::Original => Self { replacement: None },
            DeliveredSubject::Replaced(subject) => Self { replacement: Some(cut(subject, MAX_SUBJECT)) },
        }
    }
}

impl From<StoredSubject> for DeliveredSubject {
    fn from(subject: StoredSubject) -> Self {
        subject.replacement.map_or(Self::Original, Self::Replaced)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::few(2, true)]
    #[case::too_many(MAX_PLAN_ITEMS + 1, false)]
    fn routes_are_stored_whole_or_not_at_all(#[case] count: usize, #[case] is_stored: bool) {
        let routes = PlannedRoutes {
            targets: vec!["orders".to_owned()],
            without_route: (0..count).map(|number| format!("orders.{number}")).collect(),
            without_returns: ["orders".to_owned()].into(),
            is_incomplete: false,
            takes_alternate: true,
        };
        let read =
            StoredRoutes::new(routes.clone()).map(|stored| stored.into_planned(routes.targets.clone()));
        assert_eq!(read, is_stored.then_some(routes));
    }
}
