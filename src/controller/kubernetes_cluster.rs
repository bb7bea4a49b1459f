//! The identity and addresses of the Kubernetes cluster in which the operator runs.

use std::net::IpAddr;

use k8s_openapi::api::core::v1::Service;
use kube::{Api, Client};

use super::ControllerError;
use crate::kubernetes::cluster_id::default_cluster_id;

pub(super) async fn id(client: &Client) -> Result<String, ControllerError> {
    default_cluster_id(client).await.map_err(|source| ControllerError::Kubernetes {
        what: "the namespace kube-system (or set the chart value clusterId, without Helm --cluster-id)",
        source,
    })
}

/// The API server's addresses, which no Secret may use as a broker's address.
pub(crate) async fn api_server_addresses(client: &Client) -> Vec<IpAddr> {
    let services: Api<Service> = Api::namespaced(client.clone(), "default");
    let Ok(Some(service)) = services.get_opt("kubernetes").await else { return Vec::new() };
    let addresses = service.spec.and_then(|spec| spec.cluster_ips).unwrap_or_default();
    addresses.iter().filter_map(|address| address.parse().ok()).collect()
}
