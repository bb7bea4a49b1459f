//! The inputs of a simulation. Times are seconds from its start.

use std::ops::Range;

use redrive_resources::RetryPipeline;
use serde_json::{Value, json};

pub(super) const MINUTE: u64 = 60;
pub(super) const HOUR: u64 = 60 * MINUTE;
pub(super) const DAY: u64 = 24 * HOUR;

pub(super) const WORK_QUEUE: &str = "orders";
pub(super) const DLQ: &str = "orders.dlq";
pub(super) const REPLAY_TOPIC: &str = "orders.replay";

pub(super) fn retry_queue(number: usize) -> String {
    format!("orders.retry.{number}")
}

/// What a consumer does with a message that fails.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Framework {
    Rejects,
    /// It rejects, but publishes its last failure to the DLQ, with the error and the time.
    ReportsErrors,
    /// It publishes a failure to the DLQ without a time, as Spring does.
    Undated,
    /// It publishes a failure to the DLQ with the same error for poison and for an outage.
    OneError,
    /// It publishes a failure to the DLQ without any header.
    DropsHeaders,
    /// The broker retries replayed messages too.
    Native,
    /// It publishes to the pipeline's retry queues.
    Application,
    /// It publishes to delay queues of its own, and then to the DLQ.
    OwnDelayQueue,
    /// The same, but the queues have no TTL that shows the delay.
    PerMessageTtl,
    /// The same, but neither routes nor counts show where the messages wait.
    HiddenDelay,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Consumer {
    Subscribed,
    /// It connects at this interval, and empties the queue.
    Polls(u64),
    /// It handles this many messages per second.
    Slow(u32),
}

/// How an application uses Kafka.
#[derive(Clone, Copy, Debug)]
pub(super) struct KafkaUse {
    /// With 0 it commits each record.
    pub commit_interval: u64,
    /// It is 2 if each record has its own transaction.
    pub offsets_per_record: u64,
    pub has_replay_topic: bool,
}

/// How a dependency reacts to too many calls per second.
#[derive(Clone, Copy, Debug)]
pub(super) enum Capacity {
    Unlimited,
    RefusesAbove(u32),
    /// It refuses only live messages.
    DisplacesAbove(u32),
    /// It is down for 15 seconds.
    CollapsesAbove(u32),
    QuotaPerMinute(u32),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Event {
    /// Good messages arrive in the work queue.
    Batch(u64),
    /// Messages appear in the DLQ.
    GoodDeadLetters(u64),
    PoisonDeadLetters(u64),
    /// The operator is down for this long.
    OperatorStops(u64),
    BrokerStops(u64),
    /// The next creation of a replay fails.
    ApiError,
    /// A discard of the first dead letters begins to await its approval.
    DiscardRequested(usize),
    DiscardCancelled,
}

#[derive(Clone, Debug)]
pub(super) struct Scenario {
    /// They share the dependency.
    pub pipelines: usize,
    /// `spec.recovery`, as YAML.
    pub rule: &'static str,
    /// `None` on RabbitMQ.
    pub kafka: Option<KafkaUse>,
    pub framework: Framework,
    pub retries: &'static [u64],
    pub consumer: Consumer,
    pub prefetch: usize,
    pub per_hour: u64,
    pub poison_percent: u64,
    pub outage: Range<u64>,
    /// The outage repeats with this period, so many times.
    pub repeats: (u64, u64),
    pub affected_percent: u64,
    /// The calls that fail at random after the outage.
    pub failure_percent: u64,
    /// How long a failing call takes.
    pub timeout: u64,
    pub capacity: Capacity,
    /// In the order of their times.
    pub events: &'static [(u64, Event)],
    /// How long the simulation continues after the last outage.
    pub runs_on: u64,
}

/// One message per second, and no poison.
pub(super) const SMALL: Scenario = Scenario {
    pipelines: 1,
    rule: "{}",
    kafka: None,
    framework: Framework::Rejects,
    retries: &[1, 2, 4],
    consumer: Consumer::Subscribed,
    prefetch: 50,
    per_hour: HOUR,
    poison_percent: 0,
    outage: 30..75,
    repeats: (0, 0),
    affected_percent: 100,
    failure_percent: 0,
    timeout: 0,
    capacity: Capacity::Unlimited,
    events: &[],
    runs_on: 4 * MINUTE,
};

/// The plain drill of the benchmark.
pub(super) const PLAIN: Scenario = Scenario {
    per_hour: 20 * HOUR,
    poison_percent: 1,
    events: &[(30, Event::PoisonDeadLetters(5))],
    runs_on: 2 * MINUTE,
    ..SMALL
};

pub(super) const BREAKER: &str = "circuitBreaker: {}";

impl Scenario {
    pub(super) fn is_down(&self, second: u64) -> bool {
        let (period, count) = self.repeats;
        (0..=count)
            .filter_map(|number| second.checked_sub(number * period))
            .any(|time| self.outage.contains(&time))
    }

    pub(super) fn outage_end(&self) -> u64 {
        let (period, count) = self.repeats;
        self.outage.end + period * count
    }

    pub(super) fn replay_topic(&self) -> Option<&'static str> {
        self.kafka?.has_replay_topic.then_some(REPLAY_TOPIC)
    }

    /// A Ready pipeline.
    pub(super) fn to_pipeline(&self) -> RetryPipeline {
        let delays = Vec::from_iter(self.retries.iter().map(|delay| format!("{delay}s")));
        let retry = match self.framework {
            _ if delays.is_empty() => json!({"mode": "None"}),
            Framework::Rejects | Framework::ReportsErrors => json!({"delays": delays}),
            Framework::Application => json!({"mode": "Application", "delays": delays}),
            Framework::Native => {
                let longest = delays.last();
                json!({"mode": "Native", "native": {"min": longest, "max": longest, "attempts": delays.len()}})
            }
            _ => json!({"mode": "None"}),
        };
        let queues =
            (0..delays.len()).map(|number| json!({"role": "Retry", "ready": 0, "name": retry_queue(number)}));
        let ready = json!({
            "type": "Ready", "status": "True", "reason": "Reconciled", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z", "observedGeneration": 1,
        });
        let mut pipeline = json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline",
            "metadata": {"name": "orders", "namespace": "shop", "generation": 1, "uid": "u"},
            "spec": {
                "broker": {"secretRef": {"name": "s"}},
                "source": {"queue": {"name": WORK_QUEUE}},
                "retry": retry,
                "recovery": serde_yaml::from_str::<Value>(self.rule).unwrap(),
            },
            "status": {"conditions": [ready], "queues": Vec::from_iter(queues)},
        });
        if self.kafka.is_some() {
            pipeline["status"]["queues"] = json!([]);
            pipeline["spec"] = json!({
                "broker": {"kafka": {"secretRef": {"name": "s"}, "replayTopic": self.replay_topic()}},
                "source": {"ownership": "External", "queue": {"name": WORK_QUEUE}},
                "deadLetter": {"ownership": "External", "name": DLQ},
                "recovery": pipeline["spec"]["recovery"],
            });
        }
        serde_json::from_value(pipeline).unwrap()
    }
}
