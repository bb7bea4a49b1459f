//! The deletion of a collector's streams. The collector runs until they are empty and deleted.

use std::time::Duration;

use redrive_brokers::interface::{StreamDeletion, StreamDeletionMode};
use redrive_resources::RetryPipeline;
use redrive_resources::conditions::PipelineReason;

use super::super::obstacle::Obstacle;
use super::super::{changed_broker, conditions, report, resolve, takeover, uid, update_status};
use super::{CleanupNext, give_up_later};
use crate::controller::Context;
use crate::controller::api_server::WriteError;
use crate::controller::vhost::VhostError;

/// The maximum time between two attempts.
const RECHECK: Duration = Duration::from_secs(30);

pub(super) async fn pass(object: &RetryPipeline, context: &Context) -> Result<CleanupNext, WriteError> {
    match delete_if_empty(object, context).await {
        Ok(StreamDeletion::Deleted(_)) => Ok(CleanupNext::Release),
        Ok(StreamDeletion::NotOwned { stream, .. }) => {
            let why = format!("the stream {stream} does not have this pipeline's ownership marker");
            report::left_behind(object, context, &why).await;
            Ok(CleanupNext::Release)
        }
        Ok(deletion @ (StreamDeletion::NotEmpty { .. } | StreamDeletion::HasOriginals { .. })) => {
            let message = match deletion {
                StreamDeletion::HasOriginals { stream, .. } => format!(
                    "the stream {stream} has originals: wait until they expire, purge it, or set deletionPolicy to Retain"
                ),
                _ => format!(
                    "dead letters or uncollected failures are left: replay or discard them with `redrive replay --broker \
                 URL --queue {}`, or set deletionPolicy to Retain to keep the streams",
                    object.spec.dead_letter_name()
                ),
            };
            let mut next = object.status.clone().unwrap_or_default();
            next.cleanup = None;
            let updates = conditions::of_deletion(PipelineReason::QueueNotEmpty, &message);
            update_status::set_conditions(&mut next, object, updates);
            report::save(object, &next, context).await?;
            Ok(CleanupNext::Wait(RECHECK.min(context.settings.poll_interval)))
        }
        // One attempt covers an operator that was killed between the declaration and its record.
        Err(_) if object.declared_streams().is_empty() => Ok(CleanupNext::Release),
        Err(obstacle) => {
            if obstacle.parks() {
                context.collector_tasks.stop(&uid(object));
            }
            let (reason, message) = conditions::explain(object, &obstacle);
            give_up_later(object, context, reason, message, true).await
        }
    }
}

async fn delete_if_empty(object: &RetryPipeline, context: &Context) -> Result<StreamDeletion, Obstacle> {
    let uid = uid(object);
    let uses = object.spec.used_queues();
    let clients = &context.pipeline_clients;
    let broker = match resolve::polled_endpoint(object, &object.spec.broker, &uses, context, false).await {
        Ok(endpoint) => clients.connect(&uid, &endpoint, &context.settings).broker,
        // The deletion of a namespace can remove the Secret first.
        Err(error) => clients.get(&uid).filter(|_| error.is_gone()).ok_or(error)?.broker,
    };
    if let Some(obstacle) = changed_broker(object, broker.id().await.map_err(VhostError::Broker)?.as_ref()) {
        return Err(obstacle);
    }
    let Some(collector) = broker.storage().collector() else {
        unreachable!("the Secret was resolved for this spec")
    };
    let tasks = &context.collector_tasks;
    let queue = object.spec.dead_letter_name();
    let owner = takeover::owner_name(object, context);
    let mode = StreamDeletionMode { with_messages: false, dry_run: false };
    let deletion = collector.delete(&queue, &owner, mode, &tasks.term).await.map_err(VhostError::Broker)?;
    if matches!(deletion, StreamDeletion::NotEmpty { .. } | StreamDeletion::HasOriginals { .. }) {
        tasks.keep_running(&uid, &broker, &queue).await;
    }
    Ok(deletion)
}
