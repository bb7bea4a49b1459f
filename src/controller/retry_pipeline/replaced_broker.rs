//! Handles a replaced broker: the RabbitmqCluster was recreated, or a user has accepted another broker. Redrive
//! declares the whole topology on the new broker.
//!
//! The status still lists the objects on the old broker. With that list, Redrive would report every object as lost on
//! the new one. So Redrive clears the list first, and the pipeline isn't Ready until all objects are declared. If the
//! new broker has the data of the old one, the ownership markers there show which objects Redrive has created.

use std::sync::Arc;

use kube::ResourceExt;
use redrive_resources::RetryPipeline;
use redrive_resources::annotations::ACCEPT_BROKER;
use redrive_resources::conditions::PipelineReason;

use super::super::Context;
use super::super::api_server::WriteError;
use super::{conditions, freshness, report, resolve, update_status};
use crate::kubernetes::rabbitmq_cluster::resource_of;

/// Clears the previous broker's records from the status if the broker was replaced. Returns the updated resource.
pub(super) async fn forget_replaced_broker(
    object: Arc<RetryPipeline>,
    context: &Context,
) -> Result<Arc<RetryPipeline>, WriteError> {
    let mut next = object.status.clone().unwrap_or_default();
    let text = if let Some(uid) = resolve::another_cluster(&object, context).await {
        next.broker_id = None;
        next.cluster_uid = Some(uid);
        let name = resource_of(&object).unwrap_or_default();
        format!("the RabbitmqCluster {name} was created again: Redrive declares everything on it")
    } else if let Some(id) = accepted_broker(&object, context).await {
        next.broker_id = Some(id.clone());
        format!("the broker {id} was accepted by annotation: Redrive declares everything on it")
    } else {
        return Ok(object);
    };
    next.applied_generation = None;
    next.applied_spec = None;
    next.inventory_uid = None;
    next.inventory.clear();
    next.queues.clear();
    update_status::set_conditions(
        &mut next,
        &object,
        conditions::of_rebuilding(PipelineReason::Progressing, &text),
    );
    super::leave_vhost(&super::uid(&object), context);
    report::save(&object, &next, context).await?;
    freshness::latest(&object, context).await
}

/// The broker that the annotation accepts, if it is the one that answers and the status records another one.
async fn accepted_broker(object: &RetryPipeline, context: &Context) -> Option<String> {
    let recorded = object.status.as_ref()?.broker_id.as_ref()?;
    let accepted = object.annotations().get(ACCEPT_BROKER).map(|id| id.trim()).filter(|id| id != recorded)?;
    // The reconciliation that follows reports these errors.
    let endpoint = resolve::fresh_endpoint(object, context).await.ok()?;
    context.vhosts.broker_id(&endpoint).await.ok()?.filter(|id| id == accepted)
}
