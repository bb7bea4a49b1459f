//! Checks the consumer and the stream that a run touches, for its plan and again before its start.

use redrive_replay::nats::format::ConsumerName;
use redrive_replay::nats::target::ConsumerRequest;
use redrive_replay::plan::preflight::PreflightFinding;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::run::ReplayTarget;
use redrive_replay::run::setting_names::NamedSetting;

use super::client::NatsClient;
use super::target_watch::NatsTargetReader;
use crate::brokers::interface::BrokerError;
use crate::brokers::polled_target::{PolledCheck, PolledWatch};

pub(super) type NatsPlanCheck = PolledCheck<NatsTargetReader>;

impl NatsPlanCheck {
    pub(super) async fn read(
        client: &NatsClient,
        settings: &RunSettings,
        ready: Option<u64>,
    ) -> Result<Self, BrokerError> {
        let Some(name) = find_origin(client, &settings.from).await? else {
            let message =
                format!("the dead-letter queue {:?} does not exist: apply its pipeline", settings.from);
            return Ok(Self::new(ready, Some(PreflightFinding::error("OriginMissing", message))));
        };
        let mut check = Self::new(ready, None);
        let Some(query) = settings.exit_query() else { return Ok(check) };
        if query.target != ReplayTarget::Queue(name.work_queue()) || query.limit_queue.is_some() {
            let to = settings.names.full_name(NamedSetting::TO);
            let message =
                format!("a message can move only to the consumer in which it has failed: leave out {to}");
            check.general.push(PreflightFinding::error("TargetUnsupported", message));
            return Ok(check);
        }
        let reader = NatsTargetReader::new(client.clone(), name, settings.asked.allow_fanout);
        let watch = PolledWatch::start(reader, query.clone()).await?;
        if let Some(target) = watch.reader.first().cloned() {
            let request = ConsumerRequest::new(settings);
            check.facts.routes.push(target.name.work_queue());
            check.check_messages =
                Box::new(move |outgoing| target.findings(&query, request, &outgoing.subjects));
        } else {
            check.general.extend(watch.findings());
        }
        check.watch = Some(watch);
        Ok(check)
    }
}

async fn find_origin(client: &NatsClient, queue: &str) -> Result<Option<ConsumerName>, BrokerError> {
    let Ok(name) = ConsumerName::from_queue(queue) else { return Ok(None) };
    Ok(client.stream_info(&name.dead_letter_stream()).await?.map(|_| name))
}
