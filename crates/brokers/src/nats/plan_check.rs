//! Checks the consumer and the stream that a run touches, for its plan and again before its start.

use redrive_dead_letter::nats::format::{ConsumerInfo, StreamInfo, StreamRetention};
use redrive_replay::nats::target::ConsumerRequest;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::setting_names::NamedSetting;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::claim;
use super::client::NatsClient;
use super::collector::NatsCollector;
use super::dead_letters::DeadLetterStream;
use super::target_watch::NatsTargetReader;
use crate::interface::BrokerError;
use crate::polled_target::{PolledCheck, PolledWatch};

pub(super) type NatsPlanCheck = PolledCheck<NatsTargetReader>;

impl NatsPlanCheck {
    pub(super) async fn read(
        client: &NatsClient,
        settings: &RunSettings,
        ready: Option<u64>,
    ) -> Result<Self, BrokerError> {
        let origin = DeadLetterStream::of_queue(&NatsCollector::new(client.clone()), &settings.from)?;
        let Some(info) = origin.find().await? else {
            let message =
                format!("the dead-letter queue {:?} does not exist: apply its pipeline", settings.from);
            return Ok(Self::new(ready, Some(Finding::error(FindingCode::OriginMissing, message))));
        };
        let mut check = Self::new(ready, None);
        if origin.consumer.is_none() {
            let mut consumers = client.list_consumers(&origin.name).await?.entries;
            consumers.retain(|consumer| consumer.name != claim::CONSUMER);
            check.general.extend(check_application_stream(&info, &consumers));
        }
        if let Some(dlq) = origin.undo_target() {
            // That stream refuses messages when it is full, so it has no exits.
            check.facts.routes.push(dlq.queue());
            return Ok(check);
        }
        let Some(query) = settings.exit_query() else { return Ok(check) };
        let Some(name) = origin.target_of(settings).filter(|_| query.limit_queue.is_none()) else {
            let to = settings.names.full_name(NamedSetting::TO);
            let message = match origin.consumer {
                Some(_) => {
                    format!("a message can move only to the consumer in which it has failed: leave out {to}")
                }
                None => format!(
                    "the target must be a consumer of another stream: write queue:STREAM/CONSUMER in {to}"
                ),
            };
            check.general.push(Finding::error(FindingCode::TargetUnsupported, message));
            return Ok(check);
        };
        let reader = NatsTargetReader::new(&origin, name, settings.asked.allow_fanout);
        let watch = PolledWatch::start(reader, query.clone()).await?;
        if let Some(target) = watch.reader.first().cloned() {
            let request = ConsumerRequest::new(settings);
            check.facts.routes.push(target.name.work_queue());
            check.facts.subject = Some(target.delivered_subject());
            check.check_messages =
                Box::new(move |outgoing| target.findings(&query, request, &outgoing.subjects));
        } else {
            check.general.extend(watch.findings());
        }
        check.watch = Some(watch);
        Ok(check)
    }
}

fn check_application_stream(info: &StreamInfo, consumers: &[ConsumerInfo]) -> Option<Finding> {
    let name = &info.config.name;
    if let Some(setting) = info.config.undeletable_setting() {
        let message = format!(
            "the stream {name:?} has the setting {setting}, so no message can leave it: replay from a stream that sources it"
        );
        return Some(Finding::error(FindingCode::OriginUnsupported, message));
    }
    let limit =
        info.config.other.get("max_consumers").and_then(|limit| limit.as_u64()).filter(|limit| *limit > 0);
    let overlaps = info.config.retention == StreamRetention::WorkQueue
        && consumers.iter().any(|consumer| consumer.config.receives(claim::APPLICATION_FILTER));
    if overlaps || limit.is_some_and(|limit| consumers.len() as u64 >= limit) {
        let remedy = if overlaps {
            "give its consumer a filter with the stream's subjects"
        } else {
            "delete a consumer, or raise its max_consumers"
        };
        let message = format!(
            "the stream {name:?} allows no further consumer, which a replay needs as its lock: {remedy}"
        );
        return Some(Finding::error(FindingCode::OriginUnsupported, message));
    }
    let message = format!(
        "the stream {name:?} has consumers, which lose the messages that leave it: check that it has only dead letters"
    );
    (!consumers.is_empty()).then(|| Finding::warning(FindingCode::OriginConsumers, message))
}
