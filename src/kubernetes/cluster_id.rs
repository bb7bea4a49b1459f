//! The id of a Kubernetes cluster in ownership markers and external ids.

use k8s_openapi::api::core::v1::Namespace;
use kube::{Api, Client, ResourceExt};

/// The UID of a namespace that every cluster has.
pub(crate) async fn default_cluster_id(client: &Client) -> Result<String, kube::Error> {
    let system = Api::<Namespace>::all(client.clone()).get("kube-system").await?;
    Ok(system.uid().unwrap_or_default())
}
