//! Reconciles a pipeline without a topology: resolve its connection, check and count its queues, and report.
//!
//! The application owns its queues, and the broker publishes no events, so the pipeline is polled. Only a collector's
//! streams are repaired and deleted.

mod kafka;
mod nats;
mod nats_status;
mod result;
mod sqs;
mod status;

use std::time::Duration;

use kube::ResourceExt;
use kube::runtime::controller::Action;
use redrive_brokers::interface::{BrokerError, BrokerStorage};
use redrive_resources::annotations::ACCEPT_BROKER;
use redrive_resources::{RetryPipeline, RetryPipelineStatus};

use self::result::PollResult;
use super::obstacle::Obstacle;
use super::{Reconciled, applied, changed_broker, report, resolve, uid, update_status};
use crate::controller::Context;
use crate::controller::api_server::WriteError;
use crate::controller::backoff::jittered;
use crate::controller::dlq_identity::DlqIdentity;
use crate::controller::vhost::VhostError;
use crate::kubernetes::aws_role::external_id;

/// The pause before an unfinished count continues.
const COUNT_PAUSE: Duration = Duration::from_secs(1);

pub(super) async fn reconcile(object: &RetryPipeline, context: &Context) -> Result<Reconciled, WriteError> {
    let uid = uid(object);
    let interval = context.settings.poll_interval;
    context.convergence.begin(
        &uid,
        object.metadata.generation.unwrap_or_default(),
        applied::is_settled(object),
    );
    let mut next = object.status.clone().unwrap_or_default();
    let pause = match observe(object, &mut next, context).await {
        Ok(polled) => {
            status::record_poll(&mut next, object, &polled);
            context.queue_metrics.replace(&uid, polled.queues);
            polled.blocker.is_none().then_some(if polled.is_counting { COUNT_PAUSE } else { interval })
        }
        Err(obstacle) => {
            // Recovery and surveys must not continue with the client.
            if obstacle.parks() || matches!(obstacle, Obstacle::BrokerChanged { .. }) {
                super::leave_vhost(&uid, context);
            }
            let is_stalled = obstacle.stalls(object, interval, jiff::Timestamp::now());
            status::record_obstacle(&mut next, object, &obstacle, is_stalled);
            None
        }
    };
    if object.spec.broker.role_arn().is_some() {
        let namespace = object.namespace().unwrap_or_default();
        status::show_external_id(&mut next, &external_id(&context.cluster, &namespace));
    }
    report::save_with_repairs(object, next, context).await?;
    // Only a poll notices a new queue, permission or Secret, so even a stalled pipeline is polled.
    let Some(pause) = pause else {
        return Ok(Err(Action::requeue(context.backoff.next(&uid).min(jittered(interval)))));
    };
    context.backoff.reset(&uid);
    context.convergence.end(&uid);
    Ok(Ok(Action::requeue(jittered(pause))))
}

/// Polls the broker. `next` receives the broker's identity and the effective settings.
async fn observe(
    object: &RetryPipeline,
    next: &mut RetryPipelineStatus,
    context: &Context,
) -> Result<PollResult, Obstacle> {
    let pipeline = object.to_pipeline().map_err(Obstacle::Invalid)?;
    let uses = object.spec.used_queues();
    let endpoint =
        resolve::polled_endpoint(object, &object.spec.broker, &uses, context, !object.is_ready()).await?;
    // The team console reads with the Secret for replays, and relies on Ready for its grants.
    let has_collector = object.spec.broker.capabilities().has_collector;
    let replay_access = match resolve::replay_endpoint(object, context, false).await {
        Err(error) if error.parks() || !has_collector => return Err(error.into()),
        // Failures are collected even while that Secret is missing.
        result => result,
    };

    let clients = &context.pipeline_clients;
    let client = clients.connect(&uid(object), &endpoint, &context.settings);
    let to_obstacle = |error: BrokerError| {
        clients.record_poll(&uid(object), !error.concerns_connection());
        Obstacle::Vhost(VhostError::Broker(error))
    };
    record_broker(object, client.broker.id().await.map_err(to_obstacle)?, next)?;
    let _turn = client.reads.acquire().await;
    let polled = match client.broker.storage() {
        BrokerStorage::Streams(collector) => {
            nats::poll(&client.broker, collector, object, next, context).await
        }
        BrokerStorage::Topics(topics) => {
            kafka::poll(&*client.broker, topics, &object.spec, &mut next.ledger, clients).await
        }
        BrokerStorage::LeasedQueues(queues) => sqs::poll(queues, &object.spec).await,
        BrokerStorage::Queues => unreachable!("a vhost worker reconciles the pipelines with a topology"),
    };
    let polled = polled.map_err(to_obstacle)?;
    clients.record_poll(&uid(object), true);
    replay_access?;

    let users = DlqIdentity::on(next.broker_id.as_deref(), object).pipelines(&context.store);
    let has_other_user = users.iter().any(|other| other.metadata.uid != object.metadata.uid);
    let shares_dlq = polled.has_other_sources || (has_other_user && object.spec.has_external_dlq());
    let mut effective = update_status::effective(object, &pipeline, shares_dlq);
    let retention = polled.retention.and_then(|retention| retention.as_millis().try_into().ok());
    effective.dead_letter.retention = retention.map(redrive_resources::Duration::from_millis);
    next.effective = Some(effective);
    next.broker_address_hash = Some(endpoint.address_hash());
    Ok(polled)
}

/// Records the id of the first broker, or of one that a user has accepted.
fn record_broker(
    object: &RetryPipeline,
    found: Option<String>,
    next: &mut RetryPipelineStatus,
) -> Result<(), Obstacle> {
    if let Some(obstacle) = changed_broker(object, found.as_ref()) {
        if object.annotations().get(ACCEPT_BROKER).map(|id| id.trim()) != found.as_deref() {
            return Err(obstacle);
        }
        next.ledger = None;
    }
    next.broker_id = found.or(next.broker_id.take());
    Ok(())
}
