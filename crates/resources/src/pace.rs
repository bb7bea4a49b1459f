//! The speed and the replay guard of a replay.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Duration;

/// How fast messages move.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pace {
    /// The maximum number of messages per second, 1 to 100000. Default 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub messages_per_second: Option<i32>,
    /// Messages between two pauses, 1 to 100000. Default: a tenth of the rate, from 50 to 2000; with a pause, 50.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub batch: Option<i32>,
    /// How long to pause after each batch. Default: no pause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pause_between_batches: Option<Duration>,
    /// Start slowly. Default: at full speed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ramp: Option<Ramp>,
    /// Messages in flight, 1 to 10000; a crash duplicates at most that many. Default: a tenth of the rate, from 500
    /// to 1000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10_000))]
    pub window: Option<i32>,
}

/// A slow start: the rate grows step by step up to `messagesPerSecond`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Ramp {
    /// Messages per second at the start, 1 to 100000.
    #[schemars(range(min = 1, max = 100_000))]
    pub from: i32,
    /// How long each step lasts.
    pub every: Duration,
    /// The factor by which each step increases the rate, 2 to 100.
    #[schemars(range(min = 2, max = 100))]
    pub factor: i32,
}

/// The replay guard: when a replay pauses or stops automatically.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Guard {
    /// Pause when this percentage of the last `sample` messages has failed again, 1 to 100. Default 20.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100))]
    pub stop_on_return_percent: Option<i32>,
    /// The number of recently moved messages over which the percentage is calculated, 1 to 100000. Default
    /// 50.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub sample: Option<i32>,
    /// Messages that must have failed again before the percentage applies, 1 to 100000. Default 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub min_returns: Option<i32>,
    /// Test messages (canary), which check after a pause whether the failures are over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canary: Option<Canary>,
    /// Pause while the target has more messages than this. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub pause_above_target_depth: Option<i64>,
    /// Move only while the target has a consumer. On SQS, the test waits instead while the target is deeper than
    /// before. Default: true, but false for a quarantine and the parking lot, which have no consumers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub require_consumers: Option<bool>,
    /// Stop when the target has routed this many messages to no queue, 1 to 100000. Default 1. Not on SQS or NATS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub max_unroutable: Option<i32>,
    /// How long to wait after the last message before counting those that failed again, at most 5m. With
    /// 0s they are not counted.
    /// Default 1s, but 0s for a quarantine, the parking lot and discarded messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "self <= duration('5m')", "message": "is too long: write at most 5m"}
    ]))]
    pub wait_for_returns: Option<Duration>,
}

/// How a paused replay tests whether the failures are over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Canary {
    /// Messages per test, 1 to 1000. Default 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000))]
    pub messages: Option<i32>,
    /// How long to wait before each test. Default 5m.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Duration>,
    /// Failed tests after which the replay stops permanently, 1 to 100. Default 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100))]
    pub tries: Option<i32>,
}
