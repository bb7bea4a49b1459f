//! Compares a pipeline's streams with its spec, and writes the differences.

use redrive_dead_letter::nats::format::desired::{
    DesiredStreams, StreamRole, differing_settings, disconnect_recent, immutable_setting, stream_names,
};
use redrive_dead_letter::nats::format::{StreamConfig, StreamInfo, StreamRetention};
use redrive_replay::nats::losses::{check_ack_policy, check_version, loss_findings, weigh_by_losses};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::sizes::{create_within_share, limit_fitted, read_account, read_room};
use super::snapshot::{PipelineStreams, StreamsSnapshot};
use crate::interface::{
    BrokerError, CollectorSpec, StreamAction, StreamChange, StreamComparison, StreamReservation,
};

#[derive(Default)]
pub(crate) struct StreamChanges {
    pub comparison: StreamComparison,
    /// One for each change of the comparison.
    pub configs: Vec<StreamConfig>,
}

/// A stream with the retention `Limits` keeps terminated messages itself.
fn needs_recent_stream(snapshot: &StreamsSnapshot, spec: &CollectorSpec) -> bool {
    spec.keep_terminated == Some(true)
        && snapshot.source.as_ref().is_none_or(|source| source.config.retention != StreamRetention::Limits)
}

impl StreamChanges {
    pub(crate) async fn read(
        streams: PipelineStreams<'_>,
        snapshot: &StreamsSnapshot,
        spec: &CollectorSpec,
    ) -> Result<Self, BrokerError> {
        let name = streams.name;
        let mut plan = Self::default();
        let comparison = &mut plan.comparison;
        let keeps_recent = needs_recent_stream(snapshot, spec);
        comparison.streams = stream_names(name, keeps_recent);
        comparison.blockers.extend(check_owner(snapshot, spec));
        let (Some(source), Some(consumer)) = (&snapshot.source, &snapshot.consumer) else {
            comparison.blockers.push(snapshot.missing_source());
            return Ok(plan);
        };
        let consumer = &consumer.config;
        let capturing = find_capturing_streams(streams, snapshot).await?;
        let never_terminates = spec.keep_terminated == Some(false);
        comparison.findings = loss_findings(name, &source.config, consumer, spec.keep_terminated.into());
        if never_terminates {
            let lost = snapshot.last_entry.totals.count_gone().at_least();
            weigh_by_losses(&mut comparison.findings, &source.config, lost);
        }
        comparison.findings.extend(check_version(name, &source.config, streams.client.version().await?));
        comparison.blockers.extend(check_ack_policy(name, consumer));
        comparison.blockers.extend(capturing.iter().find_map(check_capturing_stream));
        if !comparison.blockers.is_empty() {
            return Ok(plan);
        }

        let replay_subject = spec.replay_subject.as_deref();
        let desired = DesiredStreams {
            name,
            owner: &spec.owner,
            replay_subject,
            source,
            keeps_recent,
            never_terminates,
            capturing: &capturing,
            ledger: snapshot.stream(StreamRole::Ledger),
        };
        let roles = StreamRole::ALL.into_iter().filter(|role| keeps_recent || *role != StreamRole::Recent);
        let existing = |role| snapshot.stream(role).map(|stream| &stream.config);
        let mut configs = Vec::from_iter(roles.map(|role| (role, desired.config(role, existing(role)))));
        let obsolete = match existing(StreamRole::Recent) {
            Some(recent) if !keeps_recent && !streams.is_recent_shared().await? => Some(recent),
            _ => None,
        };
        if let Some(recent) = obsolete.filter(|_| snapshot.waiting_advisories() > 0) {
            configs.push((StreamRole::Recent, disconnect_recent(name, recent)));
        }
        if let Some(problem) = add_sizes(streams, snapshot, &mut configs).await? {
            plan.comparison.blockers.push(Finding::error(FindingCode::AccountLimit, problem));
            return Ok(plan);
        }
        for (role, config) in configs {
            plan.compare_stream(config, existing(role));
        }
        if let Some(recent) = obsolete {
            plan.add_change(StreamAction::Delete, recent.clone());
        }
        Ok(plan)
    }

    fn compare_stream(&mut self, config: StreamConfig, existing: Option<&StreamConfig>) {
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
            self.comparison.blockers.push(Finding::error(FindingCode::ImmutableSetting, message));
        } else if !settings.is_empty() {
            self.add_change(StreamAction::Update(settings), config);
        }
    }

    fn add_change(&mut self, action: StreamAction, config: StreamConfig) {
        let reservation = to_reservation(&action, &config);
        self.comparison.changes.push(StreamChange { stream: config.name.clone(), action, reservation });
        self.configs.push(config);
    }
}

fn sets_size(action: &StreamAction) -> bool {
    match action {
        StreamAction::Create => true,
        StreamAction::Update(settings) => settings.iter().any(|name| name == "max_bytes"),
        StreamAction::Delete => false,
    }
}

fn to_reservation(action: &StreamAction, config: &StreamConfig) -> Option<StreamReservation> {
    let bytes = u64::try_from(config.max_bytes).ok().filter(|_| sets_size(action))?;
    Some(StreamReservation { bytes, replicas: config.num_replicas })
}

/// Returns why the new streams don't all fit. Sends no request if every stream has a size.
async fn add_sizes(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
    configs: &mut [(StreamRole, StreamConfig)],
) -> Result<Option<String>, BrokerError> {
    let mut unlimited = Vec::from_iter(configs.iter_mut().filter(|(_, config)| config.max_bytes <= 0));
    // A limit could delete the only copy of a waiting failure, or leave no room for it.
    if snapshot.has_unlimited_stream()
        && (snapshot.waiting_advisories() > 0 || streams.may_others_wait(snapshot).await?)
    {
        unlimited.retain(|(role, _)| snapshot.stream(*role).is_none());
    }
    let Some((_, first)) = unlimited.first() else { return Ok(None) };
    let account = read_account(streams.client).await?;
    let new = unlimited.iter().filter(|(role, _)| snapshot.stream(*role).is_none()).count();
    if account.free_streams(first.num_replicas).is_some_and(|free| free < new as u64) {
        return Ok(Some(format!(
            "the account allows fewer streams than the {new} that the pipeline adds: raise its max_streams, or delete \
             other streams"
        )));
    }
    let stored = |role| snapshot.stream(role).map_or(0, |stream| stream.state.bytes);
    let all_stored = unlimited.iter().map(|(role, _)| stored(*role)).sum();
    let room = read_room(streams.client, &account, first, all_stored).await?;
    for (role, config) in unlimited {
        if snapshot.stream(*role).is_none() {
            let Some(size) = room.new_size(*role) else { return Ok(Some(room.describe_shortage())) };
            config.max_bytes = size.cast_signed();
        } else if let Some(size) = room.first_size(*role, stored(*role)) {
            config.max_bytes = size.cast_signed();
        }
    }
    Ok(None)
}

fn check_owner(snapshot: &StreamsSnapshot, spec: &CollectorSpec) -> Option<Finding> {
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
    Some(Finding::error(FindingCode::NotOwned, message))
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

fn check_capturing_stream(stream: &StreamInfo) -> Option<Finding> {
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
    Some(Finding::error(FindingCode::AdvisoriesCaptured, message))
}

/// Corrects the reservation of `change`, because a cluster can accept less than was planned.
pub(crate) async fn write_change(
    streams: PipelineStreams<'_>,
    change: &mut StreamChange,
    config: &StreamConfig,
) -> Result<(), BrokerError> {
    let client = streams.writer()?;
    let written = match &change.action {
        StreamAction::Create => create_within_share(client, streams.name, config).await?,
        StreamAction::Update(_) if sets_size(&change.action) => limit_fitted(client, config).await?,
        StreamAction::Update(_) => client.update_stream(&config.name, config).await?,
        StreamAction::Delete => return Ok(client.delete_stream(&config.name).await.map(drop)?),
    };
    change.reservation = to_reservation(&change.action, &written.config);
    Ok(())
}
