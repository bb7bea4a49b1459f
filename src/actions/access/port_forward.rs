//! Reaches a broker that only pods can reach, through the API server, as `kubectl port-forward` does.

#[cfg(feature = "kafka")]
mod kafka;
#[cfg(any(feature = "kafka", feature = "nats"))]
mod servers;

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::ListParams;
use kube::core::Selector;
use kube::{Api, ResourceExt};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::interface::{Broker, BrokerError, ScanError};
use redrive_brokers::rabbitmq::connection::BrokerAddress;
use redrive_brokers::rabbitmq::{Endpoint, Management};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use super::cluster::Connected;
use crate::actions::error::ActionError;

/// How long a direct connection may take before the port is forwarded.
const DIRECT_TIMEOUT: Duration = Duration::from_secs(3);

const USE_AMQP_FLAG: &str = "use --amqp. Without that flag Redrive assumes the standard port if the broker is behind \
    a proxy, or if the broker user lacks the monitoring tag";

/// A broker that this machine reaches directly or through forwarded ports. Dropping it stops the forwarding.
pub(crate) struct ReachedBroker {
    pub(crate) endpoint: BrokerEndpoint,
    pub(crate) guard: AddressGuard,
    client: OnceLock<Arc<dyn Broker>>,
    forwarders: Vec<AbortOnDropHandle<()>>,
    /// Why the last forwarding has failed. A client sees only a closed connection.
    failure: watch::Sender<Option<String>>,
}

impl ReachedBroker {
    /// Loopback is allowed: the user has typed the address, or may read the Secret.
    pub(crate) fn direct(endpoint: impl Into<BrokerEndpoint>) -> Self {
        Self {
            endpoint: endpoint.into(),
            guard: AddressGuard::new(true, []),
            client: OnceLock::new(),
            forwarders: Vec::new(),
            failure: watch::Sender::new(None),
        }
    }

    /// Forwards the ports of a broker whose host is a Service that this machine can't reach.
    pub(crate) async fn through(
        cluster: &Connected,
        endpoint: impl Into<BrokerEndpoint>,
    ) -> Result<Self, ActionError> {
        Self::direct(endpoint).forward_unreachable(cluster).await
    }

    /// Like [`Self::through`], for an address that a tenant has chosen and the operator has reached. It contacts no
    /// other host, and its name can't lead to this machine or to an unrelated Service.
    pub(crate) async fn unasked(cluster: &Connected, endpoint: &BrokerEndpoint) -> Result<Self, ActionError> {
        let refused =
            || ActionError::Forbidden(format!("{} is contacted only on request", endpoint.address()));
        let mut endpoint = Endpoint::clone(endpoint.rabbitmq().ok_or_else(refused)?);
        if !endpoint.has_one_host() {
            endpoint.amqp = endpoint.management.clone();
        }
        let address = endpoint.management.clone();
        let guard = AddressGuard::new(is_explicitly_local(&address.host), []);
        let mut reached = Self { guard, ..Self::direct(endpoint) };
        if is_cluster_name(&address.host) {
            reached = reached.forward_unreachable(cluster).await?;
        }
        // Each connection checks this again, but its error has advice for the operator.
        match reached.guard.resolve(&address.host, address.port).await {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => Err(ActionError::Forbidden(
                format!("{address} is contacted only on request, so use redrive inspect ({error})"),
            )),
            _ => Ok(reached),
        }
    }

    async fn forward_unreachable(self, cluster: &Connected) -> Result<Self, ActionError> {
        match self.endpoint.clone() {
            BrokerEndpoint::RabbitMq(endpoint) => self.forward_rabbitmq(cluster, endpoint).await,
            #[cfg(feature = "sqs")]
            BrokerEndpoint::Sqs(_) => Ok(self),
            #[cfg(feature = "nats")]
            BrokerEndpoint::Nats(endpoint) => {
                let mut guard = self.guard.clone();
                guard.forward_with(Arc::new(self.forwarder_for(cluster, &endpoint.servers).await?));
                Ok(Self { guard, ..self })
            }
            #[cfg(feature = "kafka")]
            BrokerEndpoint::Kafka { endpoint, options } => {
                self.forward_kafka(cluster, Arc::unwrap_or_clone(endpoint), options).await
            }
        }
    }

    async fn forward_rabbitmq(
        self,
        cluster: &Connected,
        endpoint: Arc<Endpoint>,
    ) -> Result<Self, ActionError> {
        let (management, amqp) = tokio::join!(
            is_reachable(cluster, &self.guard, &endpoint.management),
            is_reachable(cluster, &self.guard, &endpoint.amqp)
        );
        let hosts =
            [(!management).then_some(&*endpoint.management.host), (!amqp).then_some(&*endpoint.amqp.host)];
        match self.forward_hosts(cluster, Endpoint::clone(&endpoint), hosts).await {
            // Some commands need only the management API.
            Err(error) if management => {
                Ok(Self { failure: watch::Sender::new(Some(error.to_string())), ..self })
            }
            result => result,
        }
    }

    /// The broker behind the interface of all brokers. It works only while `self` exists.
    pub(crate) fn client(&self) -> Arc<dyn Broker> {
        self.client.get_or_init(|| self.endpoint.client(self.guard.clone())).clone()
    }

    #[cfg(test)]
    pub(crate) fn with_client(self, client: Arc<dyn Broker>) -> Self {
        Self { client: client.into(), ..self }
    }

    /// Whether a port was forwarded, and has failed since.
    pub(crate) fn has_lost_forwarding(&self) -> bool {
        !self.forwarders.is_empty() && self.failure.borrow().is_some()
    }

    /// For commands that concern RabbitMQ's topology.
    pub(crate) fn management(&self) -> Result<Management, BrokerError> {
        let endpoint = self.endpoint.rabbitmq().ok_or_else(|| BrokerError::Unreachable {
            address: self.endpoint.address(),
            why: "this command needs RabbitMQ's management API",
            source: None,
        })?;
        Management::new(endpoint, self.guard.clone())
    }

    /// Appends the reason of the last port-forwarding failure to an error.
    pub(crate) fn explain(&self, error: impl std::fmt::Display) -> String {
        format!("{error}{}", self.forwarding_note())
    }

    /// The suffix that [`Self::explain`] appends. Empty if no port forwarding has failed.
    pub(crate) fn forwarding_note(&self) -> String {
        self.failure.borrow().as_ref().map(|why| format!(" ({why})")).unwrap_or_default()
    }

    /// Like [`Self::explain`], and adds a remedy if the AMQP address may be wrong. Another broker may listen on it.
    pub(crate) fn explain_scan(&self, error: &ScanError, has_pipeline: bool) -> String {
        format!("{error}{}", self.scan_advice(error, has_pipeline))
    }

    /// The suffix that [`Self::explain_scan`] appends.
    pub(crate) fn scan_advice(&self, error: &ScanError, has_pipeline: bool) -> String {
        let ScanError::Broker(
            BrokerError::Unreachable { address, .. }
            | BrokerError::Timeout { address, .. }
            | BrokerError::Unauthorized { address, .. },
        ) = error
        else {
            return self.forwarding_note();
        };
        if self.endpoint.rabbitmq().is_none_or(|endpoint| *address != endpoint.amqp_address()) {
            return self.forwarding_note();
        }
        let remedy =
            if has_pipeline { "put it into the Secret's key amqpUri, or use --amqp" } else { USE_AMQP_FLAG };
        format!(": if AMQP has another address, {remedy}{}", self.forwarding_note())
    }

    /// Forwards all ports of these hosts, because their names then resolve to this machine.
    async fn forward_hosts(
        &self,
        cluster: &Connected,
        mut endpoint: Endpoint,
        hosts: [Option<&str>; 2],
    ) -> Result<Self, ActionError> {
        let mut reached = Self { guard: self.guard.clone(), ..Self::direct(endpoint.clone()) };
        for address in [&mut endpoint.management, &mut endpoint.amqp] {
            if !hosts.contains(&Some(&address.host)) {
                continue;
            }
            let Some(local) = forward_address(cluster, address, None, &reached.failure).await? else {
                continue;
            };
            address.port = local.port;
            reached.guard.forward(&address.host);
            reached.forwarders.push(local.task);
        }
        Ok(Self { endpoint: endpoint.into(), ..reached })
    }
}

/// A port of this machine that leads to a pod.
struct ForwardedPort {
    port: u16,
    task: AbortOnDropHandle<()>,
}

/// `None` if the address is not that of a Service. Without a `hostname`, any of its pods will do.
async fn forward_address(
    cluster: &Connected,
    address: &BrokerAddress,
    hostname: Option<&str>,
    failure: &watch::Sender<Option<String>>,
) -> Result<Option<ForwardedPort>, ActionError> {
    let Some((pods, pod, port)) = find_pod(cluster, address, hostname).await? else { return Ok(None) };
    let refused = |error| {
        ActionError::Forbidden(format!(
            "{address} is only reachable inside the cluster, and the port of the pod {pod} can't be forwarded, which \
             needs the verbs get and create on pods/portforward ({error})"
        ))
    };
    pods.portforward(&pod, &[port]).await.map_err(refused)?.abort();
    let unavailable = |error| ActionError::Unavailable(format!("no local port can be opened: {error}"));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(unavailable)?;
    Ok(Some(ForwardedPort {
        port: listener.local_addr().map_err(unavailable)?.port(),
        task: AbortOnDropHandle::new(tokio::spawn(forward(listener, pods, pod, port, failure.clone()))),
    }))
}

/// An address that can't be a Service counts as reachable.
async fn is_reachable(cluster: &Connected, guard: &AddressGuard, address: &BrokerAddress) -> bool {
    service_of(&address.host, &cluster.namespace).is_none()
        || matches!(timeout(DIRECT_TIMEOUT, connect(guard, address)).await, Ok(Ok(_)))
}

async fn connect(guard: &AddressGuard, address: &BrokerAddress) -> std::io::Result<TcpStream> {
    let allowed = guard.resolve(&address.host, address.port).await?;
    TcpStream::connect(allowed.as_slice()).await
}

/// An operator reaches such a host only if it allows local brokers.
fn is_explicitly_local(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Whether the cluster's DNS is asked for this name first. The owner of a domain answers for `a.b.svc.example.com`.
fn is_cluster_name(host: &str) -> bool {
    let labels = Vec::from_iter(host.split('.'));
    match labels[..] {
        [_, _, "svc", ref domain @ ..] | [_, _, _, "svc", ref domain @ ..] => {
            matches!(domain, [] | ["cluster", "local"] | ["cluster", "local", ""])
        }
        _ => labels.len() <= 2,
    }
}

/// A Service that a host name may refer to.
#[derive(Debug, PartialEq, Eq)]
struct ServiceName<'a> {
    name: &'a str,
    namespace: &'a str,
    /// False for `rabbit` and `rabbit.shop`, which may be names outside the cluster.
    is_certain: bool,
}

fn service_of<'a>(host: &'a str, namespace: &'a str) -> Option<ServiceName<'a>> {
    match host.split('.').collect::<Vec<_>>()[..] {
        [name, namespace, "svc", ..] | [_, name, namespace, "svc", ..] => {
            Some(ServiceName { name, namespace, is_certain: true })
        }
        [name, namespace] => Some(ServiceName { name, namespace, is_certain: false }),
        [name] if name != "localhost" && !name.contains(':') => {
            Some(ServiceName { name, namespace, is_certain: false })
        }
        _ => None,
    }
}

/// A ready pod behind an address, and its port. `None` if the address is not that of a Service.
async fn find_pod(
    cluster: &Connected,
    address: &BrokerAddress,
    hostname: Option<&str>,
) -> Result<Option<(Api<Pod>, String, u16)>, ActionError> {
    let Some(ServiceName { name, namespace, is_certain }) = service_of(&address.host, &cluster.namespace)
    else {
        return Ok(None);
    };
    let problem = |why: &str| {
        ActionError::Unavailable(format!(
            "{address} is only reachable inside the cluster, and its port can't be forwarded: {why}"
        ))
    };
    let refused = |error: kube::Error| problem(&ActionError::from(error).to_string());
    let service = match Api::<Service>::namespaced(cluster.client.clone(), namespace).get(name).await {
        Ok(service) => service.spec.unwrap_or_default(),
        Err(error) => return if is_certain { Err(refused(error)) } else { Ok(None) },
    };
    let labels = service
        .selector
        .filter(|labels| !labels.is_empty())
        .ok_or_else(|| problem("its Service selects no pods"))?;
    let port = service.ports.into_iter().flatten().find(|port| port.port == i32::from(address.port));
    // A headless Service need not list its ports.
    let target = port.and_then(|port| port.target_port).unwrap_or(IntOrString::Int(address.port.into()));
    let pods = Api::<Pod>::namespaced(cluster.client.clone(), namespace);
    let selected =
        pods.list(&ListParams::default().labels_from(&Selector::from_iter(labels))).await.map_err(refused)?;
    let found = selected
        .iter()
        .filter(|pod| is_ready(pod) && hostname.is_none_or(|wanted| hostname_of(pod) == Some(wanted)))
        .find_map(|pod| Some((pod.name_any(), container_port(pod, &target)?)));
    let (pod, port) = found.ok_or_else(|| problem("its Service has no ready pod with that port"))?;
    Ok(Some((pods, pod, port)))
}

fn hostname_of(pod: &Pod) -> Option<&str> {
    pod.spec.as_ref()?.hostname.as_deref().or(pod.metadata.name.as_deref())
}

fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| &status.conditions).flatten();
    pod.metadata.deletion_timestamp.is_none()
        && conditions.any(|found| found.type_ == "Ready" && found.status == "True")
}

fn container_port(pod: &Pod, target: &IntOrString) -> Option<u16> {
    let mut ports =
        pod.spec.iter().flat_map(|spec| &spec.containers).flat_map(|container| &container.ports).flatten();
    let number = match target {
        IntOrString::Int(number) => *number,
        IntOrString::String(name) => ports.find(|port| port.name.as_ref() == Some(name))?.container_port,
    };
    number.try_into().ok()
}

/// Forwards each accepted connection to the pod. A failure is recorded before the connection is closed.
async fn forward(
    listener: TcpListener,
    pods: Api<Pod>,
    pod: String,
    port: u16,
    failure: watch::Sender<Option<String>>,
) {
    while let Ok((mut local, _)) = listener.accept().await {
        let pods = pods.clone();
        let pod = pod.clone();
        let failure = failure.clone();
        tokio::spawn(async move {
            if let Some(why) = forward_connection(&mut local, &pods, &pod, port).await {
                failure
                    .send_replace(Some(format!("port {port} of the pod {pod} can't be forwarded: {why:?}")));
            }
        });
    }
}

/// Returns the error of the API server or the kubelet, if there is one.
async fn forward_connection(local: &mut TcpStream, pods: &Api<Pod>, pod: &str, port: u16) -> Option<String> {
    let mut forwarder = match pods.portforward(pod, &[port]).await {
        Ok(forwarder) => forwarder,
        Err(error) => return Some(error.to_string()),
    };
    let mut remote = forwarder.take_stream(port)?;
    let error = forwarder.take_error(port)?;
    local.set_nodelay(true).ok()?;
    tokio::select! {
        biased;
        Some(why) = error => Some(why),
        _ = tokio::io::copy_bidirectional(local, &mut remote) => None,
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("rabbit.shop", true)]
    #[case("rabbit.shop.svc", true)]
    #[case("server-0.rabbit.shop.svc.cluster.local", true)]
    #[case("rabbit.shop.svc.example.com", false)]
    #[case("rabbit.shop.svc.cluster.local.example.com", false)]
    #[case("rabbit.shop.svc.other.svc", false)]
    fn only_names_of_the_cluster_are_forwarded_unasked(#[case] host: &str, #[case] expected: bool) {
        assert_eq!(is_cluster_name(host), expected);
    }

    #[rstest]
    #[case("localhost", true)]
    #[case("127.0.0.1", true)]
    #[case("::1", true)]
    #[case("localhost.example.com", false)]
    #[case("10.0.0.1", false)]
    fn only_an_explicitly_local_host_may_lead_to_this_machine(#[case] host: &str, #[case] expected: bool) {
        assert_eq!(is_explicitly_local(host), expected);
    }

    #[rstest]
    #[case("rabbit", Some(("shop", false)))]
    #[case("rabbit.messaging", Some(("messaging", false)))]
    #[case("rabbit.messaging.svc", Some(("messaging", true)))]
    #[case("rabbit.messaging.svc.cluster.local", Some(("messaging", true)))]
    #[case("server-0.rabbit.messaging.svc", Some(("messaging", true)))]
    #[case("rabbit.example.com", None)]
    #[case("localhost", None)]
    #[case("10.0.0.1", None)]
    #[case("::1", None)]
    fn host_name_is_parsed_as_a_service_name(#[case] host: &str, #[case] expected: Option<(&str, bool)>) {
        let expected =
            expected.map(|(namespace, is_certain)| ServiceName { name: "rabbit", namespace, is_certain });
        assert_eq!(service_of(host, "shop"), expected);
    }
}
