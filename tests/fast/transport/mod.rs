//! The client's behaviour with servers that are slow, broken, untrusted or not RabbitMQ. No broker is needed.

mod answers;
mod certificates;
mod limits;

use std::net::SocketAddr;
use std::time::Duration;

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::connection::EndpointParts;
use redrive_brokers::rabbitmq::{Endpoint, Management};

/// A guard that allows loopback addresses.
fn local() -> AddressGuard {
    AddressGuard::new(true, [])
}

fn endpoint(uri: &str) -> Endpoint {
    Endpoint::new(EndpointParts { uri, username: "user", password: "secret", ..EndpointParts::default() })
        .unwrap()
}

/// A client of a server on loopback, with at most 3 concurrent calls.
fn client(address: SocketAddr) -> Management {
    client_within(address, Duration::from_secs(20))
}

/// Like [`client`], with a timeout for each call.
fn client_within(address: SocketAddr, limit: Duration) -> Management {
    Management::with_limits(&endpoint(&format!("http://{address}")), local(), 3, limit).unwrap()
}
