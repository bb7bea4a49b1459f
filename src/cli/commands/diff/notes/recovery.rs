//! Explains a recovery rule.

use redrive_replay::settings::thresholds::{EARLY_REPEATS, MAX_AGE, POISON_REPLAYS, QUIET_RATE_LIMIT};
use redrive_resources::{BreakerMode, Duration, Recovery, RetryMode};
use redrive_topology::diff::has_paused_retries;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting::span;
use redrive_topology::observed::Observed;
use redrive_topology::pipeline::{Pipeline, REPLAY_LIMIT_CATEGORY};

use super::{NoteContext, Notes};

impl Notes<'_> {
    pub(super) fn recovery(&mut self) {
        let spec = self.circumstances.spec;
        let pipeline = self.pipeline();
        let Some(rule) = &spec.recovery else { return };
        let max_rate = spec.replay_policy.clone().unwrap_or_default().resolved().max_rate;
        let limit = match rule.pace.as_ref().and_then(|pace| pace.messages_per_second) {
            None if max_rate.unsigned_abs() > QUIET_RATE_LIMIT => {
                format!(
                    "twice the usual traffic or what consumers have handled at their peak (up to {max_rate} per second)"
                )
            }
            rate => format!("{} per second", rate.unwrap_or(max_rate)),
        };
        let delays: Vec<String> = rule.delays().iter().map(|delay| span(delay.as_millis())).collect();
        let mut text = format!(
            "The operator tests each cause in {} with a few messages. While they succeed it speeds up, to at most \
             {limit}. A message that fails again is replayed after {}, and is then given up. With its early repeat at the end \
             of an outage, recovery replays it at most {} times.",
            pipeline.dlq,
            delays.join(", "),
            delays.len() as u64 + 1 + EARLY_REPEATS
        );
        if spec.consumer_selector.is_some() {
            text += " Rollouts of the consumer add at most ten replays.";
        }
        if spec.mode() != RetryMode::Application && !pipeline.spec.dead_letter.quarantine.is_empty() {
            text += &format!(
                " A message moves to {} if it has failed in {POISON_REPLAYS} replays with the same cause while others succeeded.",
                pipeline.names().quarantine(REPLAY_LIMIT_CATEGORY)
            );
        }
        if spec.has_external_dlq() && !rule.include_unknown_age {
            text += " Existing messages without a time of failure or a timestamp need recovery.includeUnknownAge.";
        }
        self.info(FindingCode::Recovery, text);
        self.longest_outage(rule);
        self.circuit_breaker(rule);
    }

    fn longest_outage(&mut self, rule: &Recovery) {
        let total: i64 = rule.delays().iter().map(|delay| delay.as_millis()).sum();
        let select = rule.select.clone().unwrap_or_default();
        let default_age = Duration::from_millis(i64::try_from(MAX_AGE.as_millis()).unwrap_or(i64::MAX));
        let age = select.newer_than.or(select.older_than.is_none().then_some(default_age));
        let retention = self.circumstances.spec.dead_letter.as_ref().and_then(|dlq| dlq.retention);
        let limits = [
            (age, "older dead letters are not replayed: raise recovery.select.newerThan"),
            (retention, "RabbitMQ then deletes dead letters: raise deadLetter.retention"),
        ];
        let limits = limits.into_iter().filter_map(|(limit, why)| Some((limit?.as_millis(), why)));
        let survives = |time| format!("Recovery survives an outage of up to {}", span(time));
        match limits.filter(|(limit, _)| *limit < total).min() {
            Some((limit, why)) => {
                self.warn(FindingCode::LongestOutage, format!("{}, because {why}.", survives(limit)));
            }
            None => {
                self.info(FindingCode::LongestOutage, format!("{}, the sum of its delays.", survives(total)));
            }
        }
    }

    fn circuit_breaker(&mut self, rule: &Recovery) {
        let Some(breaker) = &rule.circuit_breaker else { return };
        let thresholds = breaker.thresholds(self.pipeline().tiers.len());
        let outage = format!(
            "{} % of the last {} messages fail, until deliveries have succeeded for {}",
            thresholds.failure_percent,
            thresholds.min_deliveries,
            span(i64::try_from(thresholds.close_after.as_millis()).unwrap_or(i64::MAX))
        );
        let skip = format!("Rejected messages skip the retry queues and go to {}", self.pipeline().dlq);
        let NoteContext { pipeline, desired, observed, .. } = *self.circumstances;
        let switching = Pipeline { switches_retries: true, ..pipeline.clone() };
        let is_declared = |observed: &&Observed| observed.exchanges.contains_key(&pipeline.names().head());
        if !pipeline.pauses_retries
            && observed
                .filter(is_declared)
                .is_some_and(|observed| has_paused_retries(&switching, desired, observed))
        {
            let text = "Retries are paused on the broker. The operator binds the retry queues when the breaker closes.";
            self.warn(FindingCode::RetriesPaused, text);
        }
        match breaker.mode.unwrap_or_default() {
            BreakerMode::Enforce => self.info(FindingCode::CircuitBreaker, format!("{skip} when {outage}.")),
            BreakerMode::Report => {
                self.info(
                    FindingCode::CircuitBreaker,
                    format!("The circuit breaker only reports when {outage}."),
                );
            }
            BreakerMode::ForceOpen => {
                self.warn(
                    FindingCode::CircuitBreaker,
                    format!("{skip}, and are not recovered, until the mode changes."),
                );
            }
        }
    }
}
