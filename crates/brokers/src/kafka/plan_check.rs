//! Checks the topics and the groups that a run touches, for its plan and again before its start.

use std::sync::Arc;

use redrive_replay::kafka::topic::{
    TargetRequest, TopicLookup, TopicTarget, missing_topic_finding, unreadable_topic_finding,
};
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::setting_names::NamedSetting;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::cluster_view::ClusterView;
use super::target_watch::{KafkaTargetReader, TopicWatch};
use crate::interface::BrokerError;
use crate::polled_target::{PolledCheck, check_target_name};

pub(super) type KafkaPlanCheck = PolledCheck<KafkaTargetReader>;

impl KafkaPlanCheck {
    pub(super) async fn read(
        cluster: &Arc<ClusterView>,
        settings: &RunSettings,
        ready: Option<u64>,
    ) -> Result<Self, BrokerError> {
        let unreadable = check_replayed_topic(cluster, &settings.from).await?;
        // A read does no harm, so a plan with another error still shows its records.
        let mut check = Self::new(ready, unreadable);
        if !check.facts.is_refused {
            let ledger = cluster.dead_letter_topic(&settings.from).ledger_status().await?;
            check
                .general
                .extend(ledger.refusal().map(|why| Finding::error(FindingCode::LedgerUnusable, why)));
        }
        let name = check_target_name(settings, "Kafka", "a topic");
        check.general.extend(name.or_else(|| check_ledger_target(cluster, settings)));
        let Some(query) = settings.exit_query() else { return Ok(check) };
        let watch = TopicWatch::open(cluster.clone(), query).await?;
        check.general.extend(watch.findings());
        if let Some(TopicLookup::Found(topic)) = watch.target() {
            check.facts.routes.push(topic.name.clone());
            let readers = cluster.search_groups(&topic.name).await?;
            let request = TargetRequest::new(settings, cluster.options.consumer_group.clone());
            let target = TopicTarget { topic, readers, request };
            check.check_messages = Box::new(move |outgoing| target.findings(&outgoing.records));
        }
        check.watch = Some(watch);
        Ok(check)
    }
}

async fn check_replayed_topic(cluster: &ClusterView, name: &str) -> Result<Option<Finding>, BrokerError> {
    Ok(match cluster.find_topic(name).await? {
        TopicLookup::Found(topic) if topic.may_read => None,
        TopicLookup::Missing => Some(missing_topic_finding(name)),
        TopicLookup::Found(_) | TopicLookup::Hidden => Some(unreadable_topic_finding(name)),
    })
}

fn check_ledger_target(cluster: &ClusterView, settings: &RunSettings) -> Option<Finding> {
    let topic = settings.target.only_queue(&[]).filter(|topic| cluster.is_ledger(topic))?;
    let to = settings.names.full_name(NamedSetting::TO);
    let message = format!("Redrive keeps its own records in {topic:?}: correct {to}");
    Some(Finding::error(FindingCode::TargetInternal, message))
}
