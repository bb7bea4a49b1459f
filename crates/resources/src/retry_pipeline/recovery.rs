//! The recovery rule of a pipeline, and its status.

use redrive_replay::recovery::retry_breaker::BreakerThresholds;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::selection::{Selection, deserialize_selection};
use super::super::{Duration, Pace, Time, schema};

/// The default of `recovery.delays`, in minutes.
const DEFAULT_DELAYS: [i64; 5] = [5, 30, 120, 480, 1_440];

/// Replays that the operator creates by itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Recovery {
    /// The minimum time between the attempts for one message, 1 to 10 delays. The first attempt has no delay. Each
    /// message can be repeated early once, when an outage or an overload ends. Recovery gives up on a
    /// message that fails after the last delay. Default: 5m, 30m, 2h, 8h, 24h.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 10), extend("x-kubernetes-list-type" = "atomic"))]
    pub delays: Option<Vec<Duration>>,

    /// Selects the messages to recover, as in a DlqReplay. Default: all messages that failed in a consumer in
    /// the last 48 hours, except those that exceeded the delivery limit outside mode Native.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "deserialize_selection")]
    pub select: Option<Selection>,

    /// Also replay messages without a time of failure or a timestamp, which were in the dead-letter queue before
    /// recovery watched it, and may be of any age. Default false. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub include_unknown_age: bool,

    /// The upper limit of the adaptive pace, with the fields of a DlqReplay. Default: twice the usual traffic of the
    /// work queue, or 10 messages per second without steady traffic. More if consumers were seen to handle more, but at
    /// most replayPolicy.maxRate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pace: Option<Pace>,

    /// How long a failing message takes to reach the dead-letter queue. A test waits that long before it counts as a
    /// success. Set it if the framework keeps failed messages outside the broker. Default: the delays of the retry queues.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure_time: Option<Duration>,

    /// Pauses retries while all deliveries fail, so that rejected messages go straight to the dead-letter queue. Only
    /// on RabbitMQ, in mode Broker. Default: off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub circuit_breaker: Option<CircuitBreakerSpec>,
}

impl Recovery {
    /// The delays, with their default.
    #[must_use]
    pub fn delays(&self) -> Vec<Duration> {
        let default = || DEFAULT_DELAYS.map(|minutes| Duration::from_secs(minutes * 60)).to_vec();
        self.delays.clone().unwrap_or_else(default)
    }

    pub fn rate(&self) -> Option<i32> {
        self.pace.as_ref()?.messages_per_second
    }

    /// The first delay.
    #[must_use]
    pub fn first_delay(&self) -> Duration {
        self.delays().first().copied().unwrap_or_default()
    }
}

/// The circuit breaker for the dependency of a pipeline's consumers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CircuitBreakerSpec {
    /// Enforce (default) pauses retries. Report only reports when it would. ForceOpen pauses retries and recovery
    /// until the mode changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<BreakerMode>,
    /// The breaker opens when this percentage of the last messages has failed, 50 to 100. Default 100: no
    /// message has succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 50, max = 100))]
    pub failure_percent: Option<i32>,
    /// The minimum number of messages within five minutes before failurePercent applies, 5 to 1000000.
    /// Default 20.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 5, max = 1_000_000))]
    pub min_deliveries: Option<i32>,
    /// How long deliveries must succeed before the breaker closes. Default 30s.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub close_after: Option<Duration>,
}

/// What a circuit breaker does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum BreakerMode {
    /// It pauses retries during an outage.
    #[default]
    Enforce,
    /// It only reports when it would.
    Report,
    /// It pauses retries and recovery.
    ForceOpen,
}

/// The state of recovery.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RecoveryStatus {
    /// Idle: there are no messages to replay. Waiting: for the next test, until messages are due, or for a user.
    /// Replaying. Blocked: see the reason.
    pub state: RecoveryState,
    /// Why recovery is in this state, as one word.
    #[schemars(length(max = 64))]
    pub reason: String,
    /// What recovery does next, when, and why.
    #[schemars(length(max = 1_024))]
    pub message: String,
    /// Messages that are due. Absent if the number may have changed since the operator last read the dead-letter queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<i64>,
    /// Messages that recovery does not replay any more, in the dead-letter queue and in the quarantine queue
    /// replay-limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given_up: Option<i64>,
    /// The same messages by reason, each with its remedy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), extend("x-kubernetes-list-type" = "atomic"))]
    pub given_up_because: Vec<GivenUpMessages>,
    /// When recovery tries next. The end of an outage makes that earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub next_attempt: Option<Time>,
    /// When the operator last created a replay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub last_attempt: Option<Time>,
    /// The end of the last rollout after which recovery has tested its waiting and given-up causes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub tested_rollout: Option<Time>,
    /// The name of the last replay that the operator created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub replay: Option<String>,
    /// The highest rate that this replay may reach, in messages per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate_limit: Option<i32>,
    /// The circuit breaker's decision. status.retriesPaused shows whether it is applied on the broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub circuit_breaker: Option<BreakerStatus>,
    /// The last overload that recovery has caused. It applies for seven days, or until recovery.pace.messagesPerSecond
    /// is added or raised.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overload: Option<RecoveryOverload>,
    /// The messages without a time of failure that were in the dead-letter queue before recovery watched it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undated: Option<UndatedMessages>,
    /// After this time the status is out of date: a running operator would have updated it. Absent if recovery plans no
    /// next step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub valid_until: Option<Time>,
}

impl RecoveryStatus {
    /// A warning if no operator has updated the status in time.
    pub fn staleness(&self, now: jiff::Timestamp) -> Option<String> {
        let until = self.valid_until.as_ref().filter(|until| until.0 < now)?;
        Some(format!("this status is out of date since {}: check that the operator is running", until.0))
    }
}

/// Messages that recovery has given up for one reason.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GivenUpMessages {
    /// NoAttemptLeft, Poison, TooOld, BeforeLedger, UnknownAge, DeliveryLimit, NotSelected, Unmovable, Incompatible,
    /// Outdated or PossiblyOutdated.
    #[schemars(length(max = 64))]
    pub reason: String,
    /// The number of messages.
    pub count: i64,
    /// What a user can do.
    #[schemars(length(max = 256))]
    pub remedy: String,
}

impl std::fmt::Display for GivenUpMessages {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{} given up as {}: {}", self.count, self.reason, self.remedy)
    }
}

/// A rate at which an automatic replay has made messages fail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RecoveryOverload {
    /// The rate, in messages per second.
    pub rate: i32,
    /// The highest rate of later replays.
    pub limit: i32,
    /// When recovery forgets the overload.
    #[schemars(schema_with = "schema::moment")]
    pub until: Time,
    /// The value of recovery.pace.messagesPerSecond at the time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pace: Option<i32>,
}

impl RecoveryOverload {
    pub fn applies_to(&self, rule: &Recovery) -> bool {
        rule.rate() <= self.pace
    }
}

impl std::fmt::Display for RecoveryOverload {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            formatter,
            "messages began to fail at {} replays per second, so recovery stays at {} until {}, or until you raise \
             recovery.pace.messagesPerSecond",
            self.rate, self.limit, self.until.0
        )
    }
}

/// Identifies a set of messages without a time of failure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UndatedMessages {
    /// The number of different messages.
    pub count: i64,
    /// A hash of their fingerprints and of the queue's name.
    #[schemars(length(max = 64))]
    pub digest: String,
}

/// What recovery currently does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RecoveryState {
    /// There are no messages to replay.
    #[default]
    Idle,
    /// It waits for the next test, or until messages are due.
    Waiting,
    /// An automatic replay exists that has not ended.
    Replaying,
    /// It can't replay.
    Blocked,
}

/// The state of a circuit breaker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BreakerStatus {
    /// Closed, Open, ForcedOpen, WouldOpen in mode Report, or Unavailable if the broker counts no deliveries.
    pub state: BreakerState,
    /// Why it is in this state.
    #[schemars(length(max = 1_024))]
    pub message: String,
    /// When the circuit breaker entered this state.
    #[schemars(schema_with = "schema::moment")]
    pub since: Time,
}

/// Whether a circuit breaker pauses retries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum BreakerState {
    /// Messages are retried.
    Closed,
    /// Retries are paused because of an outage.
    Open,
    /// Retries are paused by the mode ForceOpen.
    ForcedOpen,
    /// Retries would be paused in the mode Enforce.
    WouldOpen,
    /// Messages are retried, and the breaker can't detect an outage.
    Unavailable,
}

impl CircuitBreakerSpec {
    /// The thresholds with their defaults, for a pipeline with this number of retries.
    #[must_use]
    pub fn thresholds(&self, retries: usize) -> BreakerThresholds {
        BreakerThresholds {
            failure_percent: self.failure_percent.unwrap_or(100).min(100).unsigned_abs().into(),
            min_deliveries: self.min_deliveries.unwrap_or(20).unsigned_abs().into(),
            close_after: self.close_after.unwrap_or(Duration::from_secs(30)).to_std(),
            attempts: retries as u64 + 1,
        }
    }
}
