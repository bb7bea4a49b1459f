//! Forwards the ports of a Kafka cluster. Its brokers are known only once it advertises them.

use std::sync::Arc;

use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::kafka::KafkaOptions;
use redrive_brokers::kafka::config::KafkaEndpoint;

use super::servers::ServiceForwarder;
use super::{BrokerAddress, ReachedBroker};
use crate::actions::access::cluster::Connected;
use crate::actions::error::ActionError;

impl ReachedBroker {
    pub(super) async fn forward_kafka(
        mut self,
        cluster: &Connected,
        mut endpoint: KafkaEndpoint,
        options: KafkaOptions,
    ) -> Result<Self, ActionError> {
        let forwarder = self.forwarder_for(cluster, &endpoint.servers).await?;
        if let Some(registry) = &mut endpoint.registry {
            self.forward_url(&forwarder, &mut registry.url).await;
        }
        self.guard.forward_with(Arc::new(forwarder));
        Ok(Self { endpoint: BrokerEndpoint::Kafka { endpoint: endpoint.into(), options }, ..self })
    }

    /// A failure is only recorded: without the registry, records are read but not decoded.
    async fn forward_url(&mut self, forwarder: &ServiceForwarder, url: &mut reqwest::Url) {
        let Some((host, port)) = url.host_str().zip(url.port_or_known_default()) else { return };
        let address = BrokerAddress { host: host.to_owned(), port, tls: false };
        if let Ok(Some(port)) = forwarder.local_port(&address).await
            && url.set_port(Some(port)).is_ok()
        {
            self.guard.forward(&address.host);
        }
    }
}
