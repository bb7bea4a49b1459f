//! Checks the queues or the function that a run touches, for its plan and again before its start.

use std::time::Duration;

use futures::future::{BoxFuture, ready};

use super::client::SqsClient;
use super::reader::read_refusal;
use super::target_exits::TargetLookup;
use super::target_watch::TargetWatch;
use crate::brokers::interface::{BrokerError, ExitWatch, PlanCheck, PlanFacts, PlanFindings};
use crate::replay::exits::{MIN_RETENTION, OutgoingMessages, describe_time};
use crate::replay::plan::counts::SelectionCounts;
use crate::replay::plan::exit_findings::exit_findings;
use crate::replay::plan::preflight::{PreflightFinding, PreflightSeverity};
use crate::replay::run::ReplayTarget;
use crate::replay::setting_names::NamedSetting;
use crate::replay::settings::RunSettings;
use crate::replay::sqs::is_fifo;
use crate::replay::sqs::queue_settings::QueueSettings;
use crate::replay::topic::to_permit;

pub(super) struct SqsPlanCheck {
    pub(super) facts: PlanFacts,
    /// `None` for a discard that keeps no originals.
    pub(super) watch: Option<TargetWatch>,
    /// The findings that don't depend on the messages.
    general: Vec<PreflightFinding>,
}

impl SqsPlanCheck {
    pub(super) async fn read(client: &SqsClient, settings: &RunSettings) -> Result<Self, BrokerError> {
        let origin = client.find_queue(&settings.from).await?;
        let general = Vec::from_iter(check_origin(&settings.from, origin.as_ref()));
        let mut check = Self { facts: PlanFacts::default(), watch: None, general };
        if let Some(finding) = check_target_name(settings) {
            check.general.push(finding);
        } else if let Some(query) = settings.exit_query() {
            check.add_target(TargetWatch::open(client.clone(), query).await?, settings);
        }
        // A read hides messages and costs money, so a plan that can't run makes none.
        check.facts.is_refused = check.refusal().is_some();
        Ok(check)
    }

    fn add_target(&mut self, watch: TargetWatch, settings: &RunSettings) {
        let exits = watch.current();
        self.general.extend(exit_findings(&exits, &to_permit(&exits)));
        if let ReplayTarget::Queue(name) = &settings.target
            && let Some(target) = watch.target().filter(TargetLookup::exists)
        {
            self.facts.routes.push(name.clone());
            self.general.extend(check_order(name, settings));
            self.general.extend(check_depth(name, &target, settings));
            if target.queue().is_some() && !settings.compatibility.only_stores {
                let message =
                    format!("the consumers of {name:?} can't be counted: check that one is running");
                self.general.push(PreflightFinding::info("ConsumersUncounted", message));
            }
        }
        self.watch = Some(watch);
    }

    /// Why the run must not start.
    pub(super) fn refusal(&self) -> Option<String> {
        let errors = self.general.iter().filter(|finding| finding.severity == PreflightSeverity::Error);
        errors.map(|finding| finding.message.clone()).reduce(|all, next| format!("{all}; {next}"))
    }

    pub(super) fn originals_problem(&self) -> Option<&'static str> {
        self.watch.as_ref()?.originals_problem()
    }

    fn check_size(&self, largest: usize) -> Option<PreflightFinding> {
        let name = self.facts.routes.first()?;
        let limit = self.watch.as_ref()?.target()?.queue()?.max_message_size?;
        let message = format!(
            "some messages are too large for {name:?}, and stay: raise its MaximumMessageSize from {limit} to {largest}"
        );
        (largest > limit).then(|| PreflightFinding::warning("MessagesTooLarge", message))
    }
}

impl PlanCheck for SqsPlanCheck {
    fn facts(&self) -> &PlanFacts {
        &self.facts
    }

    fn failure_time(&self) -> Option<Duration> {
        self.watch.as_ref()?.failure_time()
    }

    fn findings<'a>(
        &'a self,
        _: Option<&'a SelectionCounts>,
        outgoing: &'a OutgoingMessages,
    ) -> BoxFuture<'a, Result<PlanFindings, BrokerError>> {
        Box::pin(ready(Ok(PlanFindings {
            hashed: self
                .general
                .iter()
                .cloned()
                .chain(self.check_size(outgoing.largest_sqs_message))
                .collect(),
            originals_problem: self.originals_problem(),
            routing_key_problem: None,
        })))
    }
}

fn check_origin(name: &str, queue: Option<&QueueSettings>) -> Option<PreflightFinding> {
    let Some(queue) = queue else {
        let message = format!("the queue {name:?} does not exist: check its name, account and region");
        return Some(PreflightFinding::error("OriginMissing", message));
    };
    if let Some(why) = read_refusal(queue) {
        return Some(PreflightFinding::error("OriginUnsafe", why));
    }
    let retention = describe_time(queue.retention.filter(|retention| *retention < MIN_RETENTION)?);
    let message = format!(
        "{name:?} deletes messages after {retention}, also those that fail again: raise its MessageRetentionPeriod"
    );
    Some(PreflightFinding::warning("OriginExpires", message))
}

fn check_target_name(settings: &RunSettings) -> Option<PreflightFinding> {
    let to = settings.names.full_name(NamedSetting::TO);
    match &settings.target {
        ReplayTarget::Queue(queue) if *queue == settings.from => {
            let message = format!("the target is {queue:?}, from which the replay reads: correct {to}");
            Some(PreflightFinding::error("TargetIsOrigin", message))
        }
        ReplayTarget::Queue(_) | ReplayTarget::Discard => None,
        ReplayTarget::Exchange { .. } | ReplayTarget::Origin { .. } => {
            let message = format!("SQS has no exchanges: name a queue or a function in {to}");
            Some(PreflightFinding::error("TargetMissing", message))
        }
    }
}

fn check_order(target: &str, settings: &RunSettings) -> Option<PreflightFinding> {
    let message =
        format!("{target:?} is not a FIFO queue, so the messages of a group can be handled in any order");
    (is_fifo(&settings.from) && !is_fifo(target)).then(|| PreflightFinding::warning("OrderLost", message))
}

fn check_depth(name: &str, target: &TargetLookup, settings: &RunSettings) -> Option<PreflightFinding> {
    let limit = settings.guard.pause_above_target_depth?;
    let setting = settings.names.name(NamedSetting::PAUSE_ABOVE_TARGET_DEPTH);
    let Some(counts) = target.queue().and_then(|queue| queue.counts) else {
        let message = format!("{name:?} reports no depth: remove {setting}, and limit the rate instead");
        return Some(PreflightFinding::error("TargetDepth", message));
    };
    let message =
        format!("the depth of {name:?} is above {setting} ({limit}): the replay waits until it is lower");
    (counts.visible > limit).then(|| PreflightFinding::warning("TargetDepth", message))
}
