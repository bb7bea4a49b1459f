//! One poll of a pipeline with a collector: declare or repair its streams, keep its task running, and count.

use std::sync::Arc;

use redrive_brokers::interface::{Broker, BrokerError, DeadLetterCollector};
use redrive_resources::conditions::{PipelineCondition, PipelineReason};
use redrive_resources::{RetryPipeline, RetryPipelineStatus};
use redrive_topology::desired::QueuePurpose;

use super::super::{applied, takeover, uid};
use super::nats_status::{check_collector, check_losses, is_repair, to_blocker, to_drift, to_status};
use super::result::{PollBlocker, PollResult, to_numbers, unchecked};
use crate::controller::Context;
use crate::kubernetes::collector_spec::to_collector_spec;

const VERIFIED: &str = "the dead-letter queue and the collector's streams match the spec";

/// `next` receives the streams and their counts.
pub(super) async fn poll(
    broker: &Arc<dyn Broker>,
    collector: &dyn DeadLetterCollector,
    object: &RetryPipeline,
    next: &mut RetryPipelineStatus,
    context: &Context,
) -> Result<PollResult, BrokerError> {
    let tasks = &context.collector_tasks;
    let Some(mut spec) = to_collector_spec(&object.spec, takeover::owner_name(object, context)) else {
        unreachable!("the Secret was resolved for this spec")
    };
    spec.previous_owner = takeover::requested_owner(object).map(|owner| owner.join("/"));
    let declared = collector.declare(&spec, &tasks.term).await?;
    if applied::is_settled(object) && spec.previous_owner.is_none() {
        context
            .reported
            .record_repairs(object, declared.changes.iter().filter(|change| is_repair(change)).map(to_drift));
    }
    let blocker = to_blocker(&declared.blockers);
    next.take_over_hash = takeover::hash_after(object, blocker.is_none());
    let unresolved_loss = declared.unresolved_loss().map(|finding| PollBlocker::Undeclared {
        reason: PipelineReason::TerminatedMessagesLost,
        message: finding.message.clone(),
    });
    let mut health = unchecked(object.spec.broker.health_condition());
    match blocker {
        None => {
            health = check_losses(&object.spec.broker, &declared.findings);
            next.collector.get_or_insert_default().streams = declared.streams;
        }
        Some(PollBlocker::Undeclared { reason: PipelineReason::Conflict, .. }) => next.collector = None,
        // Streams that were declared earlier still need their collector, and alerts need their counts.
        Some(_) => {}
    }
    let mut polled = PollResult::new(VERIFIED, health, blocker);
    polled.collector_health = Some(unchecked(PipelineCondition::CollectorHealthy));
    let Some(status) = &mut next.collector else {
        tasks.stop(&uid(object));
        return Ok(polled);
    };
    let task = tasks.keep_running(&uid(object), broker, &spec.queue).await;
    let counts = match collector.counts(&spec.queue).await {
        Err(BrokerError::NotFound { .. }) if polled.blocker.is_some() => return Ok(polled),
        counts => counts?,
    };
    *status = to_status(status.streams.clone(), &counts);
    let now = jiff::Timestamp::now().as_second().unsigned_abs();
    let overdue_before = now.saturating_sub(context.settings.stuck_after.as_secs());
    polled.collector_health = Some(check_collector(task, &counts, overdue_before));
    if polled.blocker.is_none() {
        let consumer = &object.spec.source.queue.name;
        let pending = broker.count_messages(object.spec.vhost(), consumer).await?;
        polled.queues.push(to_numbers(QueuePurpose::Source, consumer, pending));
    }
    polled.queues.push(to_numbers(QueuePurpose::DeadLetter, &spec.queue, Some(counts.dead_letters)));
    polled.blocker = polled.blocker.or(unresolved_loss);
    Ok(polled)
}
