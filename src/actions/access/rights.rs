//! Checks the user's RBAC permissions, so that a page can show them before the user tries an action.

use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use kube::api::PostParams;
use kube::{Api, Resource};
use redrive_resources::DlqReplay;

use super::cluster::Connected;
use crate::actions::error::ActionError;

/// Whether the user has a verb on the replays of the namespace, or on the one with this name.
pub(crate) async fn is_permitted(
    cluster: &Connected,
    verb: &str,
    name: Option<&str>,
) -> Result<bool, ActionError> {
    is_permitted_on::<DlqReplay>(cluster, verb, name).await
}

/// As [`is_permitted`], for any kind of resource.
pub(crate) async fn is_permitted_on<K: Resource<DynamicType = ()>>(
    cluster: &Connected,
    verb: &str,
    name: Option<&str>,
) -> Result<bool, ActionError> {
    let attributes = ResourceAttributes {
        group: Some(K::group(&()).into_owned()),
        resource: Some(K::plural(&()).into_owned()),
        namespace: Some(cluster.namespace.clone()),
        name: name.map(str::to_owned),
        verb: Some(verb.to_owned()),
        ..ResourceAttributes::default()
    };
    let spec = SelfSubjectAccessReviewSpec { resource_attributes: Some(attributes), ..Default::default() };
    let review = SelfSubjectAccessReview { spec, ..Default::default() };
    let review = Api::all(cluster.client.clone()).create(&PostParams::default(), &review).await?;
    Ok(review.status.is_some_and(|status| status.allowed))
}
