//! Where the audit records of all replays are kept. That need not be the broker of a pipeline, nor the same product.

use std::fmt;
use std::sync::Arc;

use super::address_guard::AddressGuard;
use super::endpoint::BrokerEndpoint;
use super::interface::RecordStream;

#[derive(Clone, Debug)]
pub struct AuditAddress {
    pub endpoint: BrokerEndpoint,
    /// The vhost of the stream `redrive.audit`. On a broker without vhosts, the name of the topic or stream.
    pub location: String,
}

impl AuditAddress {
    /// The client connects with its first call.
    pub fn to_client(&self, guard: &AddressGuard) -> Arc<dyn RecordStream> {
        self.endpoint.audit_stream(&self.location, guard)
    }
}

impl fmt::Display for AuditAddress {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.endpoint.capabilities().kind.sentences().audit_store, self.location)
    }
}
