//! A pipeline takes over the objects of another resource.
//!
//! The annotation that asks for it acts once. Otherwise two pipelines that both have it would overwrite each other's
//! ownership markers for ever.

use kube::ResourceExt;
use redrive_resources::RetryPipeline;
use redrive_resources::annotations::TAKE_OVER;
use redrive_topology::change_list::{ChangeList, Step};
use redrive_topology::ownership::owner_of;
use redrive_topology::spec::Identity;
use sha2::{Digest, Sha256};

use super::uid;
use crate::controller::Context;
use crate::controller::events::EventKind;

/// The pipeline in the format of the annotation, which is also the ownership marker of its streams.
pub(super) fn owner_name(object: &RetryPipeline, context: &Context) -> String {
    format!("{}/{}/{}", context.cluster, object.namespace().unwrap_or_default(), object.name_any())
}

/// The owner that the annotation names, unless the takeover is complete.
pub(super) fn requested_owner(object: &RetryPipeline) -> Option<[String; 3]> {
    parse_owner(object.annotations().get(TAKE_OVER)?).filter(|_| !is_done(object))
}

/// The hash of the annotation for the status, once the takeover is complete.
pub(super) fn hash_after(object: &RetryPipeline, is_applied: bool) -> Option<String> {
    hash(object).filter(|_| is_applied || is_done(object))
}

fn is_done(object: &RetryPipeline) -> bool {
    object.status.as_ref().is_some_and(|status| status.take_over_hash == hash(object))
}

/// The hash includes the UID, because a restored backup can give the status to another resource.
fn hash(object: &RetryPipeline) -> Option<String> {
    let digest = Sha256::digest(format!("{} {}", uid(object), object.annotations().get(TAKE_OVER)?));
    Some(digest.iter().take(8).map(|byte| format!("{byte:02x}")).collect())
}

/// Parses `CLUSTER/NAMESPACE/NAME`; a cluster id may contain a slash.
fn parse_owner(owner: &str) -> Option<[String; 3]> {
    let mut parts = owner.trim().rsplitn(3, '/').map(str::to_owned);
    let name = parts.next()?;
    let namespace = parts.next()?;
    let cluster = parts.next()?;
    Some([cluster, namespace, name])
}

/// The resource whose markers the change list replaces.
pub(super) fn previous_owner(object: &RetryPipeline, change_list: &ChangeList) -> Option<Identity> {
    change_list.steps.iter().find_map(|planned| match &planned.step {
        Step::Unmark(marker) => owner_of(marker).filter(|owner| owner.uid != uid(object)),
        _ => None,
    })
}

/// Publishes the event of a takeover.
pub(super) async fn report(object: &RetryPipeline, previous: Identity, context: &Context) {
    let Identity { cluster, namespace, name, uid, .. } = previous;
    let note = format!(
        "took over the objects of the RetryPipeline {namespace}/{name} with the UID {uid} and the cluster id {cluster}. \
         If that one still exists, it reports Conflict and writes nothing"
    );
    context.events.publish(object, EventKind::Normal, "TakenOver", "Reconcile", &note).await;
}
