//! Compares a pipeline's streams with its spec, and writes the differences.

use redrive_replay::nats::format::desired::{
    DesiredStreams, StreamRole, differing_settings, immutable_setting, stream_names,
};
use redrive_replay::nats::format::{AccountTier, StreamConfig, StreamInfo, StreamRetention};
use redrive_replay::nats::losses::{KeepTerminated, check_ack_policy, check_version, loss_findings};
use redrive_replay::plan::preflight::PreflightFinding;

use super::snapshot::{PipelineStreams, StreamsSnapshot};
use crate::brokers::interface::{BrokerError, CollectorSpec, StreamAction, StreamChange, StreamComparison};

#[derive(Default)]
pub(crate) struct StreamPlan {
    pub(crate) comparison: StreamComparison,
    /// One for each change of the comparison.
    pub(crate) configs: Vec<StreamConfig>,
    /// Without limits if they are unknown.
    account: AccountTier,
}

impl StreamPlan {
    pub(crate) async fn read(
        streams: PipelineStreams<'_>,
        snapshot: &StreamsSnapshot,
        spec: &CollectorSpec,
    ) -> Result<Self, BrokerError> {
        let name = streams.name;
        let mut plan = Self::default();
        let comparison = &mut plan.comparison;
        let keeps_recent = spec.keep_terminated
            && snapshot
                .source
                .as_ref()
                .is_none_or(|source| source.config.retention != StreamRetention::Limits);
        comparison.streams = stream_names(name, keeps_recent);
        comparison.blockers.extend(check_owner(snapshot, spec));
        let (Some(source), Some(consumer)) = (&snapshot.source, &snapshot.consumer) else {
            comparison.blockers.push(snapshot.missing_source());
            return Ok(plan);
        };
        let consumer = &consumer.config;
        let capturing = find_capturing_streams(streams, snapshot).await?;
        let keep = if spec.keep_terminated { KeepTerminated::On } else { KeepTerminated::Off };
        comparison.findings = loss_findings(name, &source.config, consumer, keep);
        comparison.findings.extend(check_version(name, &source.config, streams.client.version().await?));
        comparison.blockers.extend(check_ack_policy(name, consumer));
        comparison.blockers.extend(capturing.iter().find_map(check_capturing_stream));
        if !comparison.blockers.is_empty() {
            return Ok(plan);
        }

        plan.account = streams
            .client
            .account_limits()
            .await?
            .unwrap_or_default()
            .tier(source.config.num_replicas)
            .clone();
        let replay_subject = spec.replay_subject.as_deref();
        let desired = DesiredStreams {
            name,
            owner: &spec.owner,
            replay_subject,
            source,
            keeps_recent,
            capturing: &capturing,
        };
        for role in StreamRole::ALL.into_iter().filter(|role| *role != StreamRole::Recent) {
            plan.compare_stream(&desired, role, snapshot.stream(role));
        }
        let recent = snapshot.stream(StreamRole::Recent);
        if keeps_recent {
            plan.compare_stream(&desired, StreamRole::Recent, recent);
        } else if let Some(obsolete) = recent
            && !streams.is_recent_shared().await?
        {
            plan.add_change(StreamAction::Delete, obsolete.config.clone());
        }
        plan.check_account();
        Ok(plan)
    }

    /// Declares no stream unless all fit.
    fn check_account(&mut self) {
        let changes = self.comparison.changes.iter().zip(&self.configs);
        let created = Vec::from_iter(changes.filter(|(change, _)| change.action == StreamAction::Create));
        let message = match self.account.free_streams() {
            Some(free) if free < created.len() as u64 => format!(
                "the account allows fewer streams than the {} that the pipeline adds: raise its \
                max_streams, or delete other streams",
                created.len()
            ),
            _ if self.account.requires_sizes() && created.iter().any(|(_, config)| config.max_bytes <= 0) => {
                "the account has no storage left to reserve: raise its limit, or lower the \
                max_bytes of another stream"
                    .to_owned()
            }
            _ => return,
        };
        self.comparison.blockers.push(PreflightFinding::error("AccountLimit", message));
        self.comparison.changes.clear();
        self.configs.clear();
    }

    fn compare_stream(
        &mut self,
        desired: &DesiredStreams<'_>,
        role: StreamRole,
        existing: Option<&StreamInfo>,
    ) {
        let stored = existing.map_or(0, |existing| existing.state.bytes);
        let existing = existing.map(|existing| &existing.config);
        let mut config = desired.config(role, existing);
        if config.max_bytes <= 0
            && let Some(size) = self.account.size(role, config.num_replicas, stored)
        {
            config.max_bytes = size.cast_signed();
        }
        let Some(existing) = existing else {
            return self.add_change(StreamAction::Create, config);
        };
        let settings = differing_settings(existing, &config);
        if let Some(setting) = immutable_setting(existing) {
            let message = format!(
                "stream {} has the setting {setting}, which the server can't undo: export the dead letters, and delete \
                 that stream so that Redrive can declare it again",
                config.name
            );
            self.comparison.blockers.push(PreflightFinding::error("ImmutableSetting", message));
        } else if !settings.is_empty() {
            self.add_change(StreamAction::Update(settings), config);
        }
    }

    fn add_change(&mut self, action: StreamAction, config: StreamConfig) {
        self.comparison.changes.push(StreamChange { stream: config.name.clone(), action });
        self.configs.push(config);
    }
}

fn check_owner(snapshot: &StreamsSnapshot, spec: &CollectorSpec) -> Option<PreflightFinding> {
    let previous_owner = spec.previous_owner.as_ref().unwrap_or(&spec.owner);
    let message = match snapshot.find_foreign(&[&spec.owner, previous_owner])? {
        (stream, Some(owner)) => {
            format!(
                "stream {stream} belongs to the pipeline {owner:?}: a consumer can have only one pipeline"
            )
        }
        (stream, None) => format!(
            "stream {stream} has no ownership marker, so Redrive does not change it: save its messages and delete it"
        ),
    };
    Some(PreflightFinding::error("NotOwned", message))
}

async fn find_capturing_streams(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
) -> Result<Vec<StreamInfo>, BrokerError> {
    let mut capturing = Vec::new();
    for subject in streams.name.advisory_subjects() {
        if !snapshot.stream(StreamRole::Advisories).is_some_and(|own| own.config.captures(&subject)) {
            capturing.extend(streams.client.list_streams(Some(&subject)).await?);
        }
    }
    let own_streams = stream_names(streams.name, true);
    capturing.retain(|stream| !own_streams.contains(&stream.config.name));
    Ok(capturing)
}

fn check_capturing_stream(stream: &StreamInfo) -> Option<PreflightFinding> {
    let problem = if stream.config.retention == StreamRetention::WorkQueue {
        "has workqueue retention, so Redrive would take them from its consumers"
    } else if stream.config.subject_transform.is_some() {
        "transforms subjects, so Redrive can't select them"
    } else {
        return None;
    };
    let message = format!(
        "stream {} captures the consumer's advisories and {problem}: remove their subjects from that stream",
        stream.config.name
    );
    Some(PreflightFinding::error("AdvisoriesCaptured", message))
}

pub(crate) async fn write_change(
    streams: PipelineStreams<'_>,
    action: &StreamAction,
    config: &StreamConfig,
) -> Result<(), BrokerError> {
    let client = streams.writer()?;
    let result = match action {
        StreamAction::Create => client.create_stream(&config.name, config).await.map(drop),
        StreamAction::Update(_) => client.update_stream(&config.name, config).await.map(drop),
        StreamAction::Delete => client.delete_stream(&config.name).await.map(drop),
    };
    Ok(result?)
}
