//! The series that the operator and the broker export during an outage, with one sample a minute.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::{Value, json};

/// The default retry delays, in seconds.
const DELAYS: [usize; 4] = [5, 30, 120, 600];
/// The operator does not survey a deeper dead-letter queue.
const SURVEY_LIMIT: f64 = 20_000.0;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Recovery {
    Off,
    On,
    WithBreaker,
    Blocked,
    GivesUp,
}

/// A pipeline whose deliveries all fail during `outage`. Times are in minutes.
#[derive(Clone)]
pub(super) struct Pipeline {
    pub(super) namespace: &'static str,
    pub(super) name: String,
    pub(super) owner: &'static str,
    pub(super) messages_per_second: f64,
    pub(super) recovery: Recovery,
    pub(super) outage: Range<usize>,
    pub(super) without_consumers: Range<usize>,
    /// From this minute, the surveys find another top cause.
    pub(super) second_cause: usize,
}

#[derive(Clone, Copy, Default)]
struct Queues {
    ready: f64,
    retrying: [f64; 4],
    dead: f64,
    dead_since: Option<usize>,
    delivered: f64,
    acknowledged: f64,
}

impl Pipeline {
    pub(super) fn new(name: &str, recovery: Recovery, outage: Range<usize>) -> Self {
        Self {
            namespace: "shop",
            name: name.to_owned(),
            owner: "checkout",
            messages_per_second: 20.0,
            recovery,
            outage,
            without_consumers: 0..0,
            second_cause: usize::MAX,
        }
    }

    fn is_breaker_open(&self, minute: usize) -> bool {
        self.recovery == Recovery::WithBreaker && self.outage.contains(&minute)
    }

    /// The queues at the start of each minute. Recovery replays at its lowest default limit.
    fn simulate(&self, minutes: usize) -> Vec<Queues> {
        let (mut queues, mut waiting, mut samples) = (Queues::default(), [0.0; 5], Vec::new());
        let mut due = BTreeMap::new();
        for second in 0..=minutes * 60 {
            let minute = second / 60;
            if second % 60 == 0 {
                samples.push(queues);
            }
            let is_down = self.outage.contains(&minute);
            waiting[0] += self.messages_per_second * [0.9, 1.0, 1.1][minute % 3];
            for tier in 0..DELAYS.len() {
                let returned = due.remove(&(second, tier)).unwrap_or(0.0);
                queues.retrying[tier] -= returned;
                waiting[tier + 1] += returned;
            }
            if !is_down && matches!(self.recovery, Recovery::On | Recovery::WithBreaker) {
                let replayed = queues.dead.min(10.0);
                queues.dead -= replayed;
                waiting[0] += replayed;
            }
            if !self.without_consumers.contains(&minute) {
                for (attempt, messages) in std::mem::take(&mut waiting).into_iter().enumerate() {
                    queues.delivered += messages;
                    if !is_down {
                        queues.acknowledged += messages;
                    } else if attempt == DELAYS.len() || self.is_breaker_open(minute) {
                        queues.dead += messages;
                    } else {
                        queues.retrying[attempt] += messages;
                        due.insert((second + DELAYS[attempt], attempt), messages);
                    }
                }
            }
            queues.ready = waiting.iter().sum();
            queues.dead_since = (queues.dead > 0.0).then_some(queues.dead_since.unwrap_or(second));
        }
        samples
    }

    /// The operator's samples: the metric without its prefix, further labels, and the value.
    fn scrape(&self, minute: usize, history: &[Queues]) -> Vec<(&'static str, String, f64)> {
        let (queues, surveyed) = (history[minute], history[minute - minute % 5]);
        let queue = |suffix: &str, role| format!(r#"vhost="/",queue="{}{suffix}",role="{role}""#, self.name);
        let mut samples = vec![
            (
                "pipeline_info",
                format!(r#"broker="secret s",vhost="/",source="{}",mode="Broker""#, self.name),
                1.0,
            ),
            ("queue_messages", queue("", "source"), queues.ready),
            ("queue_messages_ready", queue("", "source"), queues.ready),
            ("queue_consumers", queue("", "source"), f64::from(!self.without_consumers.contains(&minute))),
            ("queue_deliveries_total", queue("", "source"), queues.delivered),
            ("queue_messages", queue(".dlq", "dlq"), queues.dead),
        ];
        for (tier, delay) in DELAYS.into_iter().enumerate() {
            let labels = queue(&format!(".retry.{tier}"), "retry");
            samples.push(("queue_messages", labels.clone(), queues.retrying[tier].abs()));
            samples.push(("queue_delay_seconds", labels, delay as f64));
        }
        if let Some(since) = queues.dead_since {
            samples.push(("queue_nonempty_since_timestamp_seconds", queue(".dlq", "dlq"), since as f64));
        }
        if let Some(since) = surveyed.dead_since.filter(|_| surveyed.dead <= SURVEY_LIMIT) {
            let second_share = if minute < self.second_cause { 0.1 } else { 0.6 };
            for (id, summary, share) in
                [("c1", "Timeout", 1.0 - second_share), ("c2", "Refused", second_share)]
            {
                let labels = format!(r#"cause="{id}",summary="{summary}""#);
                samples.push(("dead_letter_cause_messages", labels.clone(), surveyed.dead * share));
                samples.push(("dead_letter_cause_since_timestamp_seconds", labels, since as f64));
            }
        }
        let (state, reason) = match self.recovery {
            Recovery::Off => return samples,
            Recovery::Blocked => ("Blocked", "QueueUnreadable"),
            rule if rule == Recovery::GivesUp || queues.dead_since.is_none() => ("Idle", "NothingToReplay"),
            // Every fifth scrape finds recovery in a test.
            _ if self.outage.contains(&minute) && minute % 5 < 4 => ("Waiting", "Outage"),
            _ => ("Replaying", "MessagesDue"),
        };
        samples.push(("recovery_state", format!(r#"state="{state}",reason="{reason}""#), 1.0));
        let given_up = if self.recovery == Recovery::GivesUp { queues.dead } else { 0.0 };
        samples.push(("recovery_given_up_messages", String::new(), given_up));
        if self.recovery == Recovery::WithBreaker {
            samples.push(("pipeline_retries_paused", String::new(), f64::from(self.is_breaker_open(minute))));
        }
        samples
    }
}

/// promtool's `input_series`. The operator exports nothing during `restart`, and returns in another pod.
pub(super) fn input_series(pipelines: &[Pipeline], restart: &Range<usize>, minutes: usize) -> Vec<Value> {
    let mut all: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for pipeline in pipelines {
        let Pipeline { namespace, name, owner, .. } = pipeline;
        // Prometheus drops empty labels from a scrape.
        let resource = format!(r#"resource_namespace="{namespace}",pipeline="{name}",owner={owner:?}"#)
            .replace(r#",owner="""#, "");
        let history = pipeline.simulate(minutes);
        for (minute, queues) in history.iter().enumerate() {
            let mut add = |series, value: f64| {
                all.entry(series).or_insert_with(|| vec!["stale".to_owned(); minutes + 1])[minute] =
                    format!("{value:.0}");
            };
            add(format!(r#"rabbitmq_detailed_queue_messages{{vhost="/",queue="{name}.dlq"}}"#), queues.dead);
            add(
                format!(r#"rabbitmq_detailed_queue_messages_acked_total{{vhost="/",queue="{name}"}}"#),
                queues.acknowledged,
            );
            if restart.contains(&minute) {
                continue;
            }
            let pod = if minute < restart.start { "a" } else { "b" };
            add(format!(r#"redrive_build_info{{version="1",pod="{pod}"}}"#), 1.0);
            for (metric, labels, value) in pipeline.scrape(minute, &history) {
                add(format!(r#"redrive_{metric}{{pod="{pod}",{resource},{labels}}}"#), value);
            }
        }
    }
    all.into_iter().map(|(series, values)| json!({"series": series, "values": values.join(" ")})).collect()
}

/// Series of every metric that the model has.
pub(super) fn all_series() -> Vec<Value> {
    input_series(&[Pipeline::new("orders", Recovery::WithBreaker, 1..9)], &(0..0), 10)
}
