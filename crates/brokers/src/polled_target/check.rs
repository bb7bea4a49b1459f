//! The result of the checks for a plan, which a run repeats before its start.

use std::time::Duration;

use futures::future::{BoxFuture, ready};
use redrive_replay::exits::{OutgoingMessages, TargetExit};
use redrive_replay::plan::counts::SelectionCounts;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_replay::settings::setting_names::NamedSetting;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::watch::{PolledWatch, TargetReader};
use crate::interface::{BrokerError, ExitWatch, PlanCheck, PlanFacts, PlanFindings, TransferFacts};

type OutgoingCheck<T> = Box<dyn Fn(&OutgoingMessages) -> Vec<T> + Send + Sync>;

pub(crate) struct PolledCheck<R: TargetReader> {
    pub facts: PlanFacts,
    /// `None` for a discard.
    pub watch: Option<PolledWatch<R>>,
    /// The findings that don't depend on the messages.
    pub general: Vec<Finding>,
    /// Makes the other findings. It gets no messages before the queue is read.
    pub check_messages: OutgoingCheck<Finding>,
    /// Lists the exits behind those findings, if a run compares the routes of failures with its plan.
    pub list_exits: Option<OutgoingCheck<TargetExit>>,
    pub leased_failure_time: Option<Duration>,
}

impl<R: TargetReader> PolledCheck<R> {
    /// `origin` is a finding about the replayed queue. An error forbids its read.
    pub(crate) fn new(ready: Option<u64>, origin: Option<Finding>) -> Self {
        let is_refused = origin.as_ref().is_some_and(Finding::is_error);
        Self {
            facts: PlanFacts { ready, is_refused, ..PlanFacts::default() },
            watch: None,
            general: Vec::from_iter(origin),
            check_messages: Box::new(|_| Vec::new()),
            list_exits: None,
            leased_failure_time: None,
        }
    }

    /// Why the run must not start.
    pub(crate) fn refusal(&self) -> Option<String> {
        let errors = self.list_findings(&OutgoingMessages::default()).into_iter().filter(Finding::is_error);
        errors.map(|finding| finding.message).reduce(|all, next| format!("{all}; {next}"))
    }

    pub(crate) fn to_transfer_facts(&self, settings: &RunSettings) -> TransferFacts {
        TransferFacts {
            subject: self.facts.subject.clone(),
            refusal: self.refusal(),
            routes: self.facts.routes.clone(),
            queues: settings.criteria.queues.clone(),
            channels: u16::MAX,
            ..TransferFacts::default()
        }
    }

    fn list_findings(&self, outgoing: &OutgoingMessages) -> Vec<Finding> {
        self.general.iter().cloned().chain((self.check_messages)(outgoing)).collect()
    }
}

impl<R: TargetReader> PlanCheck for PolledCheck<R> {
    fn facts(&self) -> &PlanFacts {
        &self.facts
    }

    fn failure_time(&self) -> Option<Duration> {
        self.leased_failure_time
    }

    fn findings<'a>(
        &'a self,
        _: Option<&'a SelectionCounts>,
        outgoing: &'a OutgoingMessages,
    ) -> BoxFuture<'a, Result<PlanFindings, BrokerError>> {
        Box::pin(ready(Ok(PlanFindings {
            hashed: self.list_findings(outgoing),
            exits: self.list_exits.as_ref().map(|list| list(outgoing)),
            may_lose_messages: self.watch.as_ref().is_some_and(|watch| watch.current().may_lose_messages()),
            routing_key_problem: None,
        })))
    }
}

/// `targets` names the objects that the `product` has instead of exchanges.
pub(crate) fn check_target_name(settings: &RunSettings, product: &str, targets: &str) -> Option<Finding> {
    let to = settings.names.full_name(NamedSetting::TO);
    match &settings.target {
        ReplayTarget::Queue(queue) if *queue == settings.from => {
            let message = format!("the target is {queue:?}, from which the replay reads: correct {to}");
            Some(Finding::error(FindingCode::TargetIsOrigin, message))
        }
        ReplayTarget::Queue(_) | ReplayTarget::Discard => None,
        ReplayTarget::Exchange { .. } | ReplayTarget::Origin { .. } => {
            let message = format!("{product} has no exchanges: name {targets} in {to}");
            Some(Finding::error(FindingCode::TargetMissing, message))
        }
    }
}
