//! Forwards the ports of a cluster with several servers, each when a client first connects to it.

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::{fmt, io};

use futures::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use redrive_brokers::address_guard::{AddressGuard, PortForwarder};
use tokio::sync::{OnceCell, watch};

use super::{BrokerAddress, ForwardedPort, ReachedBroker, forward_address, is_reachable};
use crate::actions::access::cluster::Connected;
use crate::actions::error::ActionError;

const MAX_ADDRESSES: usize = 512;

/// `None` for an address that is reached directly.
type AddressRoute = OnceCell<Option<ForwardedPort>>;

impl ReachedBroker {
    /// Fails if none of the servers can be reached or forwarded.
    pub(super) async fn forwarder_for(
        &self,
        cluster: &Connected,
        servers: &[BrokerAddress],
    ) -> Result<ServiceForwarder, ActionError> {
        let forwarder = ServiceForwarder {
            cluster: Connected { client: cluster.client.clone(), namespace: cluster.namespace.clone() },
            guard: self.guard.clone(),
            routes: Mutex::default(),
            failure: self.failure.clone(),
        };
        let attempts = join_all(servers.iter().map(|server| forwarder.local_port(server))).await;
        attempts.into_iter().reduce(Result::or).transpose()?;
        Ok(forwarder)
    }
}

/// Forwards each address at its first use, with the user's rights.
pub(super) struct ServiceForwarder {
    cluster: Connected,
    guard: AddressGuard,
    routes: Mutex<HashMap<String, Arc<AddressRoute>>>,
    failure: watch::Sender<Option<String>>,
}

impl ServiceForwarder {
    pub(super) async fn local_port(&self, address: &BrokerAddress) -> Result<Option<u16>, ActionError> {
        let route = self.route_of(address)?;
        match route.get_or_try_init(|| self.forward_if_needed(address)).await {
            Ok(forwarded) => Ok(forwarded.as_ref().map(|local| local.port)),
            Err(error) => {
                self.failure.send_replace(Some(error.to_string()));
                Err(error)
            }
        }
    }

    fn route_of(&self, address: &BrokerAddress) -> Result<Arc<AddressRoute>, ActionError> {
        let mut routes = self.routes.lock();
        let key = address.to_string();
        if routes.len() >= MAX_ADDRESSES && !routes.contains_key(&key) {
            return Err(ActionError::Unavailable(format!(
                "the cluster has advertised more than {MAX_ADDRESSES} addresses"
            )));
        }
        Ok(routes.entry(key).or_default().clone())
    }

    async fn forward_if_needed(&self, address: &BrokerAddress) -> Result<Option<ForwardedPort>, ActionError> {
        if is_reachable(&self.cluster, &self.guard, address).await {
            return Ok(None);
        }
        forward_address(&self.cluster, address, pod_hostname(&address.host), &self.failure).await
    }
}

impl PortForwarder for ServiceForwarder {
    fn local_address<'a>(
        &'a self,
        host: &'a str,
        port: u16,
    ) -> BoxFuture<'a, io::Result<Option<SocketAddr>>> {
        Box::pin(async move {
            let address = BrokerAddress { host: host.to_owned(), port, tls: false };
            let local = self.local_port(&address).await.map_err(io::Error::other)?;
            Ok(local.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port))))
        })
    }
}

impl fmt::Debug for ServiceForwarder {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ServiceForwarder").finish_non_exhaustive()
    }
}

/// The pod that a name below a headless Service refers to. Each broker serves only its own partitions.
fn pod_hostname(host: &str) -> Option<&str> {
    match Vec::from_iter(host.split('.'))[..] {
        [pod, _, _, "svc", ..] => Some(pod),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advertised_name_selects_one_pod_and_a_bootstrap_name_any() {
        assert_eq!(pod_hostname("main-kafka-1.main-kafka-brokers.kafka.svc"), Some("main-kafka-1"));
        assert_eq!(pod_hostname("main-kafka-bootstrap.kafka.svc.cluster.local"), None);
    }
}
