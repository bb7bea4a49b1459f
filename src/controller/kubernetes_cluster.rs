//! The identity and addresses of the Kubernetes cluster in which the operator runs.

use std::net::IpAddr;

use k8s_openapi::api::core::v1::{Namespace, Service};
use kube::{Api, Client, ResourceExt};

use super::ControllerError;

/// The cluster's default id in ownership markers: the UID of a namespace that every cluster has.
pub(super) async fn id(client: &Client) -> Result<String, ControllerError> {
    let namespaces: Api<Namespace> = Api::all(client.clone());
    let system = namespaces.get("kube-system").await.map_err(|source| ControllerError::Kubernetes {
        what: "the namespace kube-system (or set the chart value clusterId, without Helm --cluster-id)",
        source,
    })?;
    Ok(system.uid().unwrap_or_default())
}

/// The API server's addresses, which no Secret may use as a broker's address.
pub(crate) async fn api_server_addresses(client: &Client) -> Vec<IpAddr> {
    let services: Api<Service> = Api::namespaced(client.clone(), "default");
    let Ok(Some(service)) = services.get_opt("kubernetes").await else { return Vec::new() };
    let addresses = service.spec.and_then(|spec| spec.cluster_ips).unwrap_or_default();
    addresses.iter().filter_map(|address| address.parse().ok()).collect()
}
