//! Where the audit records of all replays are kept. That need not be the broker of a pipeline, nor the same product.

use std::fmt;
use std::sync::Arc;

use super::address_guard::AddressGuard;
use super::endpoint::BrokerEndpoint;
use super::interface::RecordStream;
use super::rabbitmq::audit_stream::AuditStreamAddress;

#[derive(Clone, Debug)]
pub(crate) struct AuditAddress {
    pub(crate) endpoint: BrokerEndpoint,
    /// The vhost of the stream `redrive.audit`. On a broker without vhosts, the name of the topic or stream.
    pub(crate) location: String,
}

impl AuditAddress {
    /// The client connects with its first call.
    pub(crate) fn to_client(&self, guard: &AddressGuard) -> Arc<dyn RecordStream> {
        match &self.endpoint {
            BrokerEndpoint::RabbitMq(endpoint) => {
                AuditStreamAddress { endpoint: endpoint.clone(), vhost: self.location.clone() }
                    .to_client(guard)
            }
            #[cfg(feature = "kafka")]
            BrokerEndpoint::Kafka { endpoint, options } => {
                let kafka = super::kafka::Kafka::new((**endpoint).clone(), options.clone(), guard.clone());
                Arc::new(kafka.audit_topic(&self.location))
            }
            #[cfg(feature = "sqs")]
            BrokerEndpoint::Sqs(_) => Arc::new(super::sqs::audit::NoAuditStream),
            #[cfg(feature = "nats")]
            BrokerEndpoint::Nats(endpoint) => {
                let client = super::nats::client::NatsClient::new(endpoint.clone(), guard.clone());
                Arc::new(super::nats::audit_stream::NatsAuditStream::new(client, &self.location))
            }
        }
    }
}

impl fmt::Display for AuditAddress {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let broker = self.endpoint.capabilities();
        match broker.has_vhosts {
            true => write!(formatter, "redrive.audit in the vhost {}", self.location),
            false if broker.has_collector => write!(formatter, "the stream {}", self.location),
            false => write!(formatter, "the {} {}", broker.words.queue, self.location),
        }
    }
}
