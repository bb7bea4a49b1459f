//! Checks the topics and the groups that a run touches, for its plan and again before its start.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};

use super::cluster_view::ClusterView;
use super::target_watch::TopicWatch;
use crate::brokers::interface::{BrokerError, ExitWatch, PlanCheck, PlanFacts, PlanFindings};
use crate::replay::exits::{OutgoingMessages, OutgoingRecords};
use crate::replay::plan::counts::SelectionCounts;
use crate::replay::plan::exit_findings::exit_findings;
use crate::replay::plan::preflight::{PreflightFinding, PreflightSeverity};
use crate::replay::run::ReplayTarget;
use crate::replay::setting_names::NamedSetting;
use crate::replay::settings::RunSettings;
use crate::replay::topic::{
    TargetRequest, TopicLookup, TopicTarget, missing_topic_finding, to_permit, unreadable_topic_finding,
};

pub(super) struct KafkaPlanCheck {
    pub(super) facts: PlanFacts,
    /// `None` for a discard that keeps no originals.
    pub(super) watch: Option<TopicWatch>,
    /// The findings that don't depend on the target's readers.
    general: Vec<PreflightFinding>,
    target: Option<TopicTarget>,
}

impl KafkaPlanCheck {
    pub(super) async fn read(
        cluster: &Arc<ClusterView>,
        settings: &RunSettings,
        ready: Option<u64>,
    ) -> Result<Self, BrokerError> {
        let unreadable = check_replayed_topic(cluster, &settings.from).await?;
        // A read does no harm, so a plan with another error still shows its records.
        let facts = PlanFacts { ready, is_refused: unreadable.is_some(), ..PlanFacts::default() };
        let mut check = Self { facts, watch: None, general: Vec::from_iter(unreadable), target: None };
        if !check.facts.is_refused {
            let ledger = cluster.dead_letter_topic(&settings.from).ledger_status().await?;
            check.general.extend(ledger.refusal().map(|why| PreflightFinding::error("LedgerUnusable", why)));
        }
        check.general.extend(check_target_name(cluster, settings));
        let Some(query) = settings.exit_query() else { return Ok(check) };
        let watch = TopicWatch::open(cluster.clone(), query).await?;
        let exits = watch.current();
        check.general.extend(exit_findings(&exits, &to_permit(&exits)));
        if let Some(TopicLookup::Found(topic)) = watch.target() {
            check.facts.routes.push(topic.name.clone());
            let readers = cluster.search_groups(&topic.name).await?;
            let request = TargetRequest::new(settings, cluster.options.consumer_group.clone());
            check.target = Some(TopicTarget { topic, readers, request });
        }
        check.watch = Some(watch);
        Ok(check)
    }

    /// Why the run must not start.
    pub(super) fn refusal(&self) -> Option<String> {
        let findings = self.list_findings(&OutgoingRecords::default()).into_iter();
        let errors = findings.filter(|finding| finding.severity == PreflightSeverity::Error);
        errors.map(|finding| finding.message).reduce(|all, next| format!("{all}; {next}"))
    }

    pub(super) fn originals_problem(&self) -> Option<&'static str> {
        self.watch.as_ref()?.originals_problem()
    }

    fn list_findings(&self, records: &OutgoingRecords) -> Vec<PreflightFinding> {
        let of_target = self.target.iter().flat_map(|target| target.findings(records));
        self.general.iter().cloned().chain(of_target).collect()
    }
}

impl PlanCheck for KafkaPlanCheck {
    fn facts(&self) -> &PlanFacts {
        &self.facts
    }

    fn findings<'a>(
        &'a self,
        _: Option<&'a SelectionCounts>,
        outgoing: &'a OutgoingMessages,
    ) -> BoxFuture<'a, Result<PlanFindings, BrokerError>> {
        Box::pin(ready(Ok(PlanFindings {
            hashed: self.list_findings(&outgoing.records),
            originals_problem: self.originals_problem(),
            routing_key_problem: None,
        })))
    }
}

async fn check_replayed_topic(
    cluster: &ClusterView,
    name: &str,
) -> Result<Option<PreflightFinding>, BrokerError> {
    Ok(match cluster.find_topic(name).await? {
        TopicLookup::Found(topic) if topic.may_read => None,
        TopicLookup::Missing => Some(missing_topic_finding(name)),
        TopicLookup::Found(_) | TopicLookup::Hidden => Some(unreadable_topic_finding(name)),
    })
}

fn check_target_name(cluster: &ClusterView, settings: &RunSettings) -> Option<PreflightFinding> {
    let to = settings.names.full_name(NamedSetting::TO);
    match &settings.target {
        ReplayTarget::Queue(topic) if *topic == settings.from => {
            let message = format!("the target is {topic:?}, from which the replay reads: correct {to}");
            Some(PreflightFinding::error("TargetIsOrigin", message))
        }
        ReplayTarget::Queue(topic) if cluster.is_ledger(topic) => {
            let message = format!("Redrive keeps its own records in {topic:?}: correct {to}");
            Some(PreflightFinding::error("TargetInternal", message))
        }
        ReplayTarget::Queue(_) | ReplayTarget::Discard => None,
        ReplayTarget::Exchange { .. } | ReplayTarget::Origin { .. } => Some(PreflightFinding::error(
            "TargetMissing",
            format!("Kafka has no exchanges: name a topic in {to}"),
        )),
    }
}
