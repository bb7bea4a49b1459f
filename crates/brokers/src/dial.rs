//! The first steps of a connection, for client libraries that can't apply the address guard themselves.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;

use super::address_guard::{AddressGuard, AddressRefused};
use super::interface::BrokerError;
use super::rabbitmq::connection::BrokerAddress;
use super::rabbitmq::tls;

/// The server's forwarded port, or else its addresses that the guard allows.
pub(super) async fn allowed_addresses(
    guard: &AddressGuard,
    server: &BrokerAddress,
) -> io::Result<Vec<SocketAddr>> {
    if let Some(forwarded) = guard.forwarded_address(&server.host, server.port).await? {
        return Ok(vec![forwarded]);
    }
    // The resolver's errors have no kind of their own.
    guard.resolve(&server.host, server.port).await.map_err(|error| io::Error::new(ErrorKind::NotFound, error))
}

pub(super) fn connect_error(server: &BrokerAddress, error: io::Error) -> BrokerError {
    let address = server.to_string();
    if let Some(refused) = tls::find::<AddressRefused>(&error) {
        return BrokerError::AddressRefused { address, ip: refused.address, kind: refused.kind };
    }
    match error.kind() {
        ErrorKind::TimedOut => BrokerError::Timeout { address, action: None, source: None },
        kind => BrokerError::Unreachable { address, why: tls::why_io(kind), source: Some(Arc::new(error)) },
    }
}
