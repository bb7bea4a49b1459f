//! Metrics of resources, computed at each scrape from the operator's current state.

mod convergence;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Weak;
use std::time::UNIX_EPOCH;

pub(crate) use convergence::Convergence;
use kube::ResourceExt;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, LabelSetEncoder};
use prometheus_client::metrics::MetricType;
use redrive_replay::run::ReplayStage;
use redrive_resources::{
    Bucket, CauseCount, CollectorStatus, Condition, DeadLetterSurvey, DlqReplay, RecoveryStatus,
    RetryPipeline, TargetKind, Time,
};
use redrive_topology::desired::QueuePurpose;

use super::Context;
use super::queue_metrics::QueueNumbers;
use super::retry_pipeline::DriftNumbers;
use crate::ops::metrics::family;

/// Collects the metrics of all resources of one controller.
pub(super) struct Resources(pub(super) Weak<Context>);

impl fmt::Debug for Resources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Resources")
    }
}

/// Labels in the order in which they are written.
#[derive(Clone, Debug)]
struct MetricLabels(Vec<(&'static str, String)>);

impl MetricLabels {
    fn with<const N: usize>(&self, more: [(&'static str, String); N]) -> Self {
        Self(self.0.iter().cloned().chain(more).collect())
    }
}

impl EncodeLabelSet for MetricLabels {
    fn encode(&self, encoder: &mut LabelSetEncoder<'_>) -> fmt::Result {
        self.0.as_slice().encode(encoder)
    }
}

/// A family's name, help and values.
struct MetricFamily {
    help: &'static str,
    kind: MetricType,
    values: Vec<(MetricLabels, f64)>,
}

/// Metric families by name. The text format requires the values of a family to be written together.
#[derive(Default)]
struct Families(BTreeMap<&'static str, MetricFamily>);

impl Families {
    fn add(&mut self, name: &'static str, help: &'static str, labels: MetricLabels, value: f64) {
        self.push(MetricType::Gauge, name, help, labels, value);
    }

    fn count(&mut self, name: &'static str, help: &'static str, labels: MetricLabels, value: i64) {
        self.push(MetricType::Counter, name, help, labels, value as f64);
    }

    fn push(
        &mut self,
        kind: MetricType,
        name: &'static str,
        help: &'static str,
        labels: MetricLabels,
        value: f64,
    ) {
        let family = self.0.entry(name).or_insert(MetricFamily { help, kind, values: Vec::new() });
        family.values.push((labels, value));
    }

    fn encode(self, encoder: &mut DescriptorEncoder) -> fmt::Result {
        for (name, MetricFamily { help, kind, values }) in self.0 {
            family(encoder, kind, name, help, values)?;
        }
        Ok(())
    }
}

impl Collector for Resources {
    fn encode(&self, mut encoder: DescriptorEncoder) -> fmt::Result {
        let Some(context) = self.0.upgrade() else { return Ok(()) };
        let mut families = Families::default();
        for object in context.store.state() {
            if let Ok(pipeline) = &object.0 {
                let uid = pipeline.metadata.uid.as_deref().unwrap_or_default();
                families.pipeline(pipeline, context.reported.drift(uid));
                let vhost = pipeline.spec.vhost();
                let labels = of_pipeline(pipeline).with([("vhost", vhost.to_owned())]);
                context.queue_metrics.of(uid, |numbers| families.queue(&labels, numbers));
            }
        }
        for object in context.replays.all() {
            if let Ok(replay) = &object.0 {
                let owner = context.owner_of(replay);
                families.replay(replay, owner);
            }
        }
        for ((broker, vhost), up) in
            context.vhosts.reachable().into_iter().chain(context.pipeline_clients.reachable())
        {
            let labels = MetricLabels(vec![("broker", broker), ("vhost", vhost)]);
            families.add(
                "redrive_broker_up",
                "Whether the last read of a broker or vhost succeeded",
                labels,
                flag(up),
            );
        }
        for (broker, interval) in context.vhosts.poll_intervals() {
            let labels = MetricLabels(vec![("broker", broker)]);
            let help = "The time between two polls of a vhost";
            families.add("redrive_broker_poll_interval_seconds", help, labels, interval.as_secs_f64());
        }
        for (broker, connected) in context.broker_events.listening() {
            let labels = MetricLabels(vec![("broker", broker)]);
            let help = "Whether the events of a broker are read";
            families.add("redrive_broker_events_connected", help, labels, flag(connected));
        }
        families.encode(&mut encoder)
    }
}

impl Context {
    /// The team of a replay's pipeline.
    fn owner_of(&self, replay: &DlqReplay) -> String {
        let namespace = replay.namespace().unwrap_or_default();
        let name = &replay.spec.pipeline_ref.name;
        let pipeline = self.store.get(&kube::runtime::reflector::ObjectRef::new(name).within(&namespace));
        let owner = pipeline.and_then(|pipeline| pipeline.0.as_ref().ok().map(|pipeline| owner(pipeline)));
        owner.unwrap_or_default()
    }
}

fn flag(is: bool) -> f64 {
    f64::from(u8::from(is))
}

fn owner(pipeline: &RetryPipeline) -> String {
    pipeline.spec.owner.as_ref().and_then(|owner| owner.team.clone()).unwrap_or_default()
}

fn of_pipeline(pipeline: &RetryPipeline) -> MetricLabels {
    MetricLabels(vec![
        ("resource_namespace", pipeline.namespace().unwrap_or_default()),
        ("pipeline", pipeline.name_any()),
        ("owner", owner(pipeline)),
    ])
}

fn target_name(target: TargetKind) -> &'static str {
    match target {
        TargetKind::WorkQueue => "work-queue",
        TargetKind::Origin => "origin",
        TargetKind::Quarantine => "quarantine",
        TargetKind::ParkingLot => "parking-lot",
        TargetKind::Queue => "queue",
        TargetKind::Exchange => "exchange",
        TargetKind::Discard => "discard",
    }
}

fn role(role: &QueuePurpose) -> &'static str {
    match role {
        QueuePurpose::Source => "source",
        QueuePurpose::Retry { .. } => "retry",
        QueuePurpose::DeadLetter => "dlq",
        QueuePurpose::Quarantine(_) => "quarantine",
        QueuePurpose::ParkingLot => "parking-lot",
        QueuePurpose::Originals => "originals",
        QueuePurpose::RecentErrors => "recent-errors",
    }
}

impl Families {
    fn pipeline(&mut self, pipeline: &RetryPipeline, drift: DriftNumbers) {
        let labels = of_pipeline(pipeline);
        let Some(status) = pipeline.reported_status() else { return };
        let text = |text: &str| text.to_owned();
        let effective = status.effective.as_ref();
        let info = labels.with([
            ("broker", effective.map(|effective| effective.broker.clone()).unwrap_or_default()),
            ("vhost", text(pipeline.spec.vhost())),
            ("source", text(&pipeline.spec.source.queue.name)),
            ("mode", format!("{:?}", pipeline.spec.mode())),
        ]);
        self.add("redrive_pipeline_info", "A RetryPipeline", info, 1.0);
        let help = "Each condition of a RetryPipeline with its current status";
        self.conditions("redrive_pipeline_condition", help, &labels, &status.conditions);
        let help = "Current differences between the broker and the pipeline";
        self.add("redrive_pipeline_drift_findings", help, labels.clone(), drift.open as f64);
        status.dead_letters.iter().for_each(|survey| self.survey(&labels, survey));
        for cause in pipeline.recent_causes() {
            let labels = labels.with([("cause", cause.id.clone()), ("summary", cause.summary.clone())]);
            let help = "The first error of a cause whose messages are retrying";
            self.add(
                "redrive_retry_cause_since_timestamp_seconds",
                help,
                labels,
                cause.since.0.as_second() as f64,
            );
        }
        status.recovery.iter().for_each(|recovery| self.recovery(&labels, recovery));
        status.collector.iter().for_each(|collector| self.collector(&labels, collector));
        if status.retries_paused || pipeline.spec.breaker_mode().is_some() {
            let help = "Whether rejected messages skip the retry queues";
            self.add("redrive_pipeline_retries_paused", help, labels.clone(), flag(status.retries_paused));
        }
        let help = "Differences on the broker that Redrive has repaired";
        self.count("redrive_pipeline_drift_corrections", help, labels, drift.repaired);
    }

    fn collector(&mut self, labels: &MetricLabels, collector: &CollectorStatus) {
        let float = |count: Option<i64>| count.map(|count| count as f64);
        if let Some(collected) = collector.collected {
            let help = "Failed messages that were copied to the dead-letter queue";
            self.count("redrive_collector_collected_messages", help, labels.clone(), collected);
        }
        let help = "Advisories that the collector has not handled yet";
        self.add_known(
            labels,
            [("redrive_collector_waiting_advisories", help, float(collector.waiting_advisories))],
        );
        let uncollected =
            [("missed", collector.missed), ("gone", collector.gone), ("uncopyable", collector.uncopyable)];
        for (reason, count) in uncollected {
            let labels = labels.with([("reason", reason.to_owned())]);
            let help = "Failed messages that did not reach the dead-letter queue";
            self.add_known(&labels, [("redrive_collector_uncollected_messages", help, float(count))]);
        }
    }

    fn survey(&mut self, labels: &MetricLabels, survey: &DeadLetterSurvey) {
        // Alerts need to know that no message of a shared queue is this pipeline's.
        let Some(messages) = survey.messages.filter(|messages| *messages > 0 || survey.depth > 0) else {
            return;
        };
        let seconds = |time: &Time| time.0.as_second() as f64;
        let mut types = BTreeMap::from([(Bucket::NONE, messages)]);
        for Bucket { value, count } in &survey.error_types {
            // A consumer's error type may have the same name as one of the summary buckets.
            *types.entry(value).or_default() += count;
            *types.entry(Bucket::NONE).or_default() -= count;
        }
        for (error_type, count) in types.into_iter().filter(|(_, count)| *count > 0) {
            let labels = labels.with([("error_type", error_type.to_owned())]);
            self.add("redrive_dead_letters", "Dead letters by error type", labels, count as f64);
        }
        for CauseCount { id, summary, count, since } in &survey.causes {
            let labels = labels.with([("cause", id.clone()), ("summary", summary.clone())]);
            if let Some(since) = since {
                let name = "redrive_dead_letter_cause_since_timestamp_seconds";
                self.add(
                    name,
                    "The first failure among the dead letters of a cause",
                    labels.clone(),
                    seconds(since),
                );
            }
            self.add("redrive_dead_letter_cause_messages", "Dead letters by cause", labels, *count as f64);
        }
        let values = [
            (
                "redrive_dead_letter_survey_timestamp_seconds",
                "Time of the last scan",
                Some(seconds(&survey.surveyed)),
            ),
            (
                "redrive_dead_letter_survey_partial",
                "Whether the last scan has read only a part of the dead letters",
                Some(flag(survey.incomplete.is_some())),
            ),
            (
                "redrive_dead_letter_oldest_timestamp_seconds",
                "When the oldest dead letter failed",
                survey.oldest.as_ref().map(seconds),
            ),
            (
                "redrive_dead_letter_retention_seconds",
                "How long the dead-letter queue keeps a message",
                survey.retention.map(|retention| retention.to_std().as_secs_f64()),
            ),
        ];
        self.add_known(labels, values);
    }

    fn recovery(&mut self, labels: &MetricLabels, recovery: &RecoveryStatus) {
        let state =
            labels.with([("state", format!("{:?}", recovery.state)), ("reason", recovery.reason.clone())]);
        self.add("redrive_recovery_state", "The state of a pipeline's recovery", state, 1.0);
        if let Some(breaker) = &recovery.circuit_breaker {
            let state = labels.with([("state", format!("{:?}", breaker.state))]);
            self.add(
                "redrive_recovery_breaker_state",
                "The state of a pipeline's circuit breaker",
                state,
                1.0,
            );
        }
        let values = [
            ("redrive_recovery_due_messages", "Dead letters that are due for a replay", recovery.due),
            (
                "redrive_recovery_given_up_messages",
                "Dead letters that recovery has given up",
                recovery.given_up,
            ),
        ];
        self.add_known(
            labels,
            values.map(|(name, help, value)| (name, help, value.map(|value| value as f64))),
        );
    }

    fn add_known<const N: usize>(
        &mut self,
        labels: &MetricLabels,
        values: [(&'static str, &'static str, Option<f64>); N],
    ) {
        for (name, help, value) in values {
            if let Some(value) = value {
                self.add(name, help, labels.clone(), value);
            }
        }
    }

    fn conditions(
        &mut self,
        name: &'static str,
        help: &'static str,
        labels: &MetricLabels,
        conditions: &[Condition],
    ) {
        for condition in conditions {
            let labels = labels.with([
                ("type", condition.type_.clone()),
                ("status", condition.status.clone()),
                ("reason", condition.reason.clone()),
            ]);
            self.add(name, help, labels, 1.0);
        }
    }

    fn queue(&mut self, labels: &MetricLabels, numbers: &QueueNumbers) {
        let QueueNumbers {
            name, role: of, delay, max_length, totals, dead_lettering, consumers, filled, ..
        } = numbers;
        let labels = labels.with([("queue", name.clone()), ("role", role(of).to_owned())]);
        let filled = filled.and_then(|filled| filled.duration_since(UNIX_EPOCH).ok());
        let float = |value: Option<i64>| value.map(|value| value as f64);
        let values = [
            ("redrive_queue_messages", "All messages in a queue", float(totals.messages)),
            ("redrive_queue_messages_ready", "Messages that are ready", float(totals.ready)),
            (
                "redrive_queue_messages_unacknowledged",
                "Messages that consumers have not acknowledged",
                float(totals.unacknowledged),
            ),
            (
                "redrive_queue_messages_dead_lettering",
                "Dead letters that a queue has not handed to the next queue yet",
                totals.messages.and(Some(*dead_lettering as f64)),
            ),
            ("redrive_queue_consumers", "Consumers of a queue", consumers.map(|count| count as f64)),
            ("redrive_queue_max_messages", "The length limit of a queue", float(*max_length)),
            (
                "redrive_queue_delay_seconds",
                "How long a retry queue keeps a message",
                delay.map(|delay| delay.as_secs_f64()),
            ),
            (
                "redrive_queue_nonempty_since_timestamp_seconds",
                "Time since which every poll has found messages in a queue",
                filled.map(|filled| filled.as_secs_f64()),
            ),
        ];
        self.add_known(&labels, values);
        if let Some(deliveries) = numbers.deliveries {
            self.count(
                "redrive_queue_deliveries",
                "Deliveries of a work queue to its consumers",
                labels,
                deliveries,
            );
        }
    }

    fn replay(&mut self, replay: &DlqReplay, owner: String) {
        let labels = MetricLabels(vec![
            ("resource_namespace", replay.namespace().unwrap_or_default()),
            ("replay", replay.name_any()),
            ("pipeline", replay.spec.pipeline_ref.name.clone()),
            ("owner", owner),
        ]);
        let Some(status) = replay.reported_status() else { return };
        let target = replay.spec.to().kind().map_or("dead-letter", target_name).to_owned();
        self.add("redrive_replay_info", "A DlqReplay", labels.with([("target", target)]), 1.0);
        if replay.is_automatic() {
            self.add(
                "redrive_replay_automatic",
                "A DlqReplay that recovery has created",
                labels.clone(),
                1.0,
            );
        }
        let help = "Each condition of a DlqReplay with its current status";
        self.conditions("redrive_replay_condition", help, &labels, &status.conditions);
        if let Some(succeeded) = replay.succeeded() {
            let labels = labels.with([("phase", succeeded.reason.clone())]);
            self.add("redrive_replay_phase", "The phase of a DlqReplay", labels, 1.0);
        }
        if let Some(plan) = &status.plan {
            let help = "Messages that the plan of a DlqReplay selects";
            self.add("redrive_replay_expected_messages", help, labels.clone(), plan.matching as f64);
        }
        let Some(progress) = &status.progress else { return };
        let outcomes = [
            ("replayed", progress.replayed),
            ("failed", progress.failed),
            ("unroutable", progress.unroutable),
            ("nacked", progress.nacked),
            ("quarantined", progress.quarantined),
            ("unmovable", progress.unmovable),
            ("skipped", progress.skipped),
            ("stayed", status.summary.as_ref().and_then(|summary| summary.stayed).unwrap_or_default()),
            ("disappeared", progress.disappeared.unwrap_or_default()),
            ("uncounted", progress.uncounted.unwrap_or_default()),
            ("returned", progress.returned.unwrap_or_default()),
            ("unaudited", progress.unaudited.unwrap_or_default()),
        ];
        for (outcome, count) in outcomes {
            let labels = labels.with([("outcome", outcome.to_owned())]);
            self.count("redrive_replay_messages", "Messages of a DlqReplay, by outcome", labels, count);
        }
        let state = match progress.stage() {
            ReplayStage::Connecting => None,
            ReplayStage::Moving | ReplayStage::AwaitingConsumers | ReplayStage::AwaitingResults => {
                Some("closed")
            }
            ReplayStage::Paused { .. } => Some("open"),
            ReplayStage::Testing { .. } => Some("half-open"),
        };
        if let Some(state) = state.filter(|_| status.summary.is_none()) {
            let labels = labels.with([("state", state.to_owned())]);
            let help = "The replay guard: closed while messages move, half-open during test messages";
            self.add("redrive_replay_breaker_state", help, labels, 1.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn survey_that_finds_only_messages_of_other_pipelines_reports_its_time() -> serde_json::Result<()> {
        for (depth, expected) in [
            (0, vec![]),
            (9, vec!["redrive_dead_letter_survey_partial", "redrive_dead_letter_survey_timestamp_seconds"]),
        ] {
            let survey = json!({"surveyed": "2026-01-01T00:00:00Z", "depth": depth, "messages": 0});
            let mut families = Families::default();
            families.survey(&MetricLabels(Vec::new()), &serde_json::from_value(survey)?);
            assert_eq!(families.0.into_keys().collect::<Vec<_>>(), expected);
        }
        Ok(())
    }
}
