//! The everyday jobs that pipelines forbid. A strict policy can be deliberate, so they count as no problem.

use kube::ResourceExt;
use redrive_brokers::interface::Broker;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_resources::ReplayPolicy;
use redrive_resources::RetryPipeline;
use serde::Serialize;

use super::part::{CheckedPart, PartState};
use super::write_finding;
use crate::cli::CommandOutcome;
use crate::cli::cluster::Cluster;
use crate::cli::render::escape::clean;

const MAX_LISTED_PIPELINES: usize = 10;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct OnCallReport {
    allowed_jobs: Vec<&'static str>,
    forbidden_jobs: Vec<&'static str>,
    /// The command that allows them all.
    #[serde(skip_serializing_if = "Option::is_none")]
    command: Option<String>,
    /// The pipeline's `originalsQueue`, if the broker is known to lack it.
    #[serde(skip_serializing_if = "Option::is_none")]
    missing_originals_queue: Option<String>,
    /// Why it is unknown whether the broker has the `originalsQueue`.
    #[serde(skip_serializing_if = "Option::is_none")]
    originals_queue_error: Option<String>,
    /// What the operator can't see although the spec asks for it, each with its reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_observed: Vec<String>,
    has_message_key: bool,
}

impl OnCallReport {
    pub(super) fn new(pipeline: &RetryPipeline, cluster: &Cluster) -> Self {
        let missing = pipeline.missing_on_call_settings();
        Self {
            missing_originals_queue: None,
            originals_queue_error: None,
            not_observed: list_unobserved(pipeline),
            has_message_key: pipeline.spec.message_key.is_some(),
            allowed_jobs: pipeline.allowed_on_call_jobs(),
            forbidden_jobs: pipeline.forbidden_on_call_jobs(),
            command: missing.map(|missing| cluster.with_kubectl_flags(missing.command_in_namespace())),
        }
    }

    /// Removes the jobs that need a queue for originals that Redrive does not declare, unless the broker is known to have it.
    pub(super) async fn check_originals(&mut self, broker: &dyn Broker, pipeline: &RetryPipeline) {
        let is_named =
            pipeline.spec.replay_policy.as_ref().is_some_and(|policy| policy.originals_queue.is_some());
        let Some(name) = &pipeline
            .spec
            .originals_queue()
            .filter(|_| is_named || pipeline.spec.broker.capabilities().kind == BrokerKind::Sqs)
        else {
            return;
        };
        match broker.has_queue(pipeline.spec.vhost(), name).await {
            Ok(true) => return,
            Ok(false) => self.missing_originals_queue = Some(clean(name)),
            Err(error) => self.originals_queue_error = Some(clean(&error.to_string())),
        }
        let keeps_all = pipeline.spec.replay_policy.as_ref().is_none_or(ReplayPolicy::keeps_originals);
        let jobs: &[&str] = if keeps_all { &["edit", "discard"] } else { &["edit"] };
        self.allowed_jobs.retain(|job| !jobs.contains(job));
    }

    pub(super) fn outcome(&self) -> CommandOutcome {
        match self.missing_originals_queue.is_some()
            || self.originals_queue_error.is_some()
            || !self.not_observed.is_empty()
        {
            true => CommandOutcome::Changes,
            false => CommandOutcome::Success,
        }
    }

    pub(super) fn write(&self, out: &mut String) {
        if let Some(name) = &self.missing_originals_queue {
            write_finding(out, "Not found: ", &format!("{name}, which keeps the originals. Create it."));
        }
        if let Some(error) = &self.originals_queue_error {
            write_finding(out, "Not checked: ", &format!("the jobs that need the originalsQueue: {error}"));
        }
        self.not_observed.iter().for_each(|gap| write_finding(out, "Unknown: ", gap));
        if !self.has_message_key {
            write_finding(
                out,
                "No message key: ",
                "a search such as orderId=4711 needs spec.messageKey, for example {body: /orderId}.",
            );
        }
        if !self.allowed_jobs.is_empty() {
            write_finding(out, "On-call can: ", &format!("{}.", self.allowed_jobs.join(", ")));
        }
        let Some(command) = &self.command else { return };
        let jobs = self.forbidden_jobs.join(", ");
        write_finding(
            out,
            "On-call can't: ",
            &format!("{jobs}. This patch allows that. Another user then approves each edit and discard:"),
        );
        out.extend(["  ", command, "\n"]);
    }
}

fn list_unobserved(pipeline: &RetryPipeline) -> Vec<String> {
    let pods = pipeline.consumer_status().and_then(|status| status.why_unknown());
    let errors = pipeline.status.as_ref().and_then(|status| status.recent_errors.as_ref()?.not_read.clone());
    let gaps = [("the consumer's rollouts", pods), ("the recent errors", errors)];
    gaps.into_iter().filter_map(|(what, why)| Some(clean(&format!("{what}, because {}", why?)))).collect()
}

/// One line for each pipeline that forbids a job.
pub(super) fn check(pipelines: &[RetryPipeline]) -> Vec<CheckedPart> {
    let mut lines = Vec::from_iter(pipelines.iter().filter_map(|pipeline| {
        let name = pipeline.name_any();
        let jobs = pipeline.forbidden_on_call_jobs().join(", ");
        (!jobs.is_empty())
            .then(|| format!("{name} forbids these jobs: {jobs}. `redrive check {name}` prints the patch"))
    }));
    if lines.len() > MAX_LISTED_PIPELINES {
        let more = lines.split_off(MAX_LISTED_PIPELINES).len();
        lines.push(format!("further pipelines that forbid jobs: {more}"));
    }
    lines.iter().map(|line| CheckedPart::new("on-call", PartState::Note, line)).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::internal_tests::memory_broker::MemoryBroker;

    #[tokio::test]
    async fn edit_is_not_listed_if_the_originals_queue_is_missing_or_unknown() {
        let spec = json!({
            "broker": {"secretRef": {"name": "rabbit"}},
            "source": {"queue": {"name": "orders"}},
            "replayPolicy": {"preset": "OnCall", "originalsQueue": "kept"},
        });
        let pipeline = RetryPipeline::new("orders", serde_json::from_value(spec).unwrap());
        let broker = MemoryBroker::default();
        for (is_down, finding) in [(false, "Not found: kept"), (true, "Not checked: ")] {
            broker.set_down(is_down);
            let mut report = OnCallReport::new(&pipeline, &Cluster::default());
            assert!(report.allowed_jobs.contains(&"edit"));

            report.check_originals(&broker, &pipeline).await;

            let mut text = String::new();
            report.write(&mut text);
            assert!(text.contains(finding), "{text}");
            assert!(matches!(report.outcome(), CommandOutcome::Changes), "{text}");
            assert!(!report.allowed_jobs.contains(&"edit") && report.allowed_jobs.contains(&"replay"));
        }
    }
}
