//! Applies the address guard to every broker, including those that the cluster advertises.
//!
//! The library's only hook for connections is a SOCKS5 proxy (RFC 1928, 1929), so this is one, on loopback. A random
//! password keeps other processes out. TLS passes through it.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use krafka::ProxyConfig;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader, copy_buf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::address_guard::AddressGuard;
use crate::dial::{allowed_addresses, connect_error};
use crate::interface::BrokerError;
use crate::rabbitmq::connection::BrokerAddress;

/// Shorter than the library's own timeout, whose error does not name the broker.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
const BUFFER_BYTES: usize = 256 * 1024;

const USE_PASSWORD: [u8; 2] = [5, 2];
const PASSWORD_ACCEPTED: [u8; 2] = [1, 0];
const CONNECT_TO_IPV4: [u8; 4] = [5, 1, 0, 1];
const CONNECT_TO_NAME: [u8; 4] = [5, 1, 0, 3];
const CONNECT_TO_IPV6: [u8; 4] = [5, 1, 0, 4];
const CONNECTED: [u8; 10] = [5, 0, 0, 1, 0, 0, 0, 0, 0, 0];

/// The latest failure to connect to a broker.
#[derive(Clone, Default)]
pub(super) struct ConnectFailures(watch::Sender<Option<ConnectFailure>>);

struct ConnectFailure {
    time: Instant,
    error: BrokerError,
}

impl ConnectFailures {
    pub(super) fn latest_since(&self, time: Instant) -> Option<BrokerError> {
        self.0.borrow().as_ref().filter(|failure| failure.time >= time).map(|failure| failure.error.clone())
    }

    /// Waits until the guard refuses an address.
    pub(super) async fn next_refusal(&self) -> BrokerError {
        let started = Instant::now();
        let mut changes = self.0.subscribe();
        loop {
            // `self` keeps the channel open.
            changes.changed().await.ok();
            if let Some(refusal @ BrokerError::AddressRefused { .. }) = self.latest_since(started) {
                return refusal;
            }
        }
    }
}

/// Dropping it closes the listener and all connections.
pub(super) struct GuardedTunnel {
    address: SocketAddr,
    server: Arc<TunnelServer>,
}

struct TunnelServer {
    guard: AddressGuard,
    password: String,
    failures: ConnectFailures,
    closed: CancellationToken,
}

impl GuardedTunnel {
    pub(super) async fn open(guard: AddressGuard, failures: ConnectFailures) -> io::Result<Self> {
        let mut random = [0; 24];
        getrandom::fill(&mut random).map_err(|error| io::Error::other(error.to_string()))?;
        let password = BASE64_STANDARD.encode(random);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let server = Arc::new(TunnelServer { guard, password, failures, closed: CancellationToken::new() });
        tokio::spawn(server.closed.clone().run_until_cancelled_owned(Arc::clone(&server).accept(listener)));
        Ok(Self { address, server })
    }

    pub(super) fn proxy(&self) -> ProxyConfig {
        ProxyConfig::with_credentials(self.address.to_string(), "redrive", &self.server.password)
    }

    pub(super) fn closed(&self) -> CancellationToken {
        self.server.closed.clone()
    }
}

impl Drop for GuardedTunnel {
    fn drop(&mut self) {
        self.server.closed.cancel();
    }
}

impl TunnelServer {
    async fn accept(self: Arc<Self>, listener: TcpListener) {
        loop {
            match listener.accept().await {
                Ok((client, _)) => {
                    tokio::spawn(
                        self.closed.clone().run_until_cancelled_owned(Arc::clone(&self).relay(client)),
                    );
                }
                Err(error) => {
                    tracing::debug!(%error, "the tunnel can't accept a connection");
                    sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
        }
    }

    async fn relay(self: Arc<Self>, mut client: TcpStream) -> io::Result<()> {
        client.set_nodelay(true)?;
        timeout(CONNECT_TIMEOUT, self.authenticate(&mut client)).await??;
        let target = read_target(&mut client).await?;
        let connected = timeout(CONNECT_TIMEOUT, self.connect(&target)).await;
        let broker = match connected.unwrap_or_else(|elapsed| Err(elapsed.into())) {
            Ok(broker) => broker,
            Err(error) => {
                let error = connect_error(&target, error);
                self.failures.0.send_replace(Some(ConnectFailure { time: Instant::now(), error }));
                return Ok(());
            }
        };
        broker.set_nodelay(true)?;
        client.write_all(&CONNECTED).await?;
        relay_until_one_closes(client, broker).await
    }

    async fn authenticate(&self, client: &mut TcpStream) -> io::Result<()> {
        let _version = client.read_u8().await?;
        let _methods = read_field(client).await?;
        client.write_all(&USE_PASSWORD).await?;
        let _version = client.read_u8().await?;
        let _username = read_field(client).await?;
        let password = read_field(client).await?;
        aws_lc_rs::constant_time::verify_slices_are_equal(&password, self.password.as_bytes())
            .map_err(|_| ErrorKind::PermissionDenied)?;
        client.write_all(&PASSWORD_ACCEPTED).await
    }

    async fn connect(&self, target: &BrokerAddress) -> io::Result<TcpStream> {
        let addresses = allowed_addresses(&self.guard, target).await?;
        TcpStream::connect(addresses.as_slice()).await
    }
}

/// Does not wait for the second side, because a dead broker never closes its connection.
async fn relay_until_one_closes(client: TcpStream, broker: TcpStream) -> io::Result<()> {
    let (from_client, mut to_client) = client.into_split();
    let (from_broker, mut to_broker) = broker.into_split();
    let mut requests = BufReader::with_capacity(BUFFER_BYTES, from_client);
    let mut responses = BufReader::with_capacity(BUFFER_BYTES, from_broker);
    tokio::select! {
        biased;
        result = copy_buf(&mut responses, &mut to_client) => result.map(drop),
        result = copy_buf(&mut requests, &mut to_broker) => result.map(drop),
    }
}

async fn read_field(client: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut field = vec![0; client.read_u8().await?.into()];
    client.read_exact(&mut field).await?;
    Ok(field)
}

async fn read_target(client: &mut TcpStream) -> io::Result<BrokerAddress> {
    let host = match client.read_u32().await?.to_be_bytes() {
        CONNECT_TO_IPV4 => Ipv4Addr::from(client.read_u32().await?).to_string(),
        CONNECT_TO_IPV6 => Ipv6Addr::from(client.read_u128().await?).to_string(),
        // The name comes from a server, and appears in errors.
        CONNECT_TO_NAME => read_field(client).await?.escape_ascii().to_string(),
        _ => return Err(ErrorKind::InvalidData.into()),
    };
    Ok(BrokerAddress { tls: false, host, port: client.read_u16().await? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn tunnel_closes_a_connection_with_a_wrong_password() {
        let tunnel =
            GuardedTunnel::open(AddressGuard::new(true, []), ConnectFailures::default()).await.unwrap();
        let mut client = TcpStream::connect(tunnel.address).await.unwrap();
        client.write_all(b"\x05\x01\x02\x01\x07redrive\x05wrong").await.unwrap();
        let mut response = Vec::new();
        client.read_to_end(&mut response).await.unwrap();
        assert_eq!(response, USE_PASSWORD);
    }
}
