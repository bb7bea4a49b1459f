//! Reaches one of the listed servers, and logs in.
//!
//! The library has no hook for its resolver, so it gets one IP address that the guard has allowed, and the host name
//! for TLS. It never uses the addresses that a cluster advertises.

use std::error::Error;
use std::future::ready;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use async_nats::{AuthError, Client, ConnectError, ConnectErrorKind, ConnectOptions};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use nkeys::KeyPair;
use redrive_dead_letter::nats::format::NatsVersion;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use tokio::time::{sleep, timeout};

use super::signals::NatsSignals;
use crate::address_guard::AddressGuard;
use crate::dial::{allowed_addresses, connect_error};
use crate::interface::{BrokerError, RefusedLogin};
use crate::nats::credentials::NatsCredentials;
use crate::nats::endpoint::NatsEndpoint;
use crate::rabbitmq::connection::BrokerAddress;
use crate::rabbitmq::tls;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The delay between the starts of two attempts, so that a silent server does not block the others.
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(100);
const MAX_ADDRESSES: usize = 16;
/// The library gives up on a server after three silent intervals.
const PING_INTERVAL: Duration = Duration::from_secs(5);
/// The library drops further messages of a subscription.
const MAX_UNREAD_MESSAGES: usize = 16_384;

type LoginResult = Result<(Client, NatsSignals), BrokerError>;

pub(super) async fn connect(endpoint: &NatsEndpoint, guard: &AddressGuard) -> LoginResult {
    let attempts =
        Vec::from_iter(endpoint.servers.iter().map(|server| connect_to_host(endpoint, guard, server)));
    first_success(endpoint, attempts).await
}

async fn connect_to_host(
    endpoint: &NatsEndpoint,
    guard: &AddressGuard,
    server: &BrokerAddress,
) -> LoginResult {
    let resolved = timeout(CONNECT_TIMEOUT, allowed_addresses(guard, server)).await;
    let mut addresses = resolved
        .unwrap_or_else(|elapsed| Err(elapsed.into()))
        .map_err(|error| connect_error(server, error))?;
    addresses.truncate(MAX_ADDRESSES);
    let attempts = Vec::from_iter(addresses.into_iter().map(|address| log_in(endpoint, server, address)));
    first_success(endpoint, attempts).await
}

/// If all fail, a refusal explains more than a server that is down. The error does not depend on timing.
async fn first_success(
    endpoint: &NatsEndpoint,
    attempts: Vec<impl Future<Output = LoginResult>>,
) -> LoginResult {
    let mut running = FuturesUnordered::new();
    for (position, attempt) in (0u32..).zip(attempts) {
        running.push(async move {
            sleep(ATTEMPT_INTERVAL * position).await;
            (position, attempt.await)
        });
    }
    let mut errors = Vec::new();
    while let Some((position, result)) = running.next().await {
        match result {
            Ok(connected) => return Ok(connected),
            Err(error) => errors.push((position, error)),
        }
    }
    Err(match errors.into_iter().min_by_key(|(position, error)| (error.is_transient(), *position)) {
        Some((_, error)) => error,
        None => {
            BrokerError::Unreachable { address: endpoint.address(), why: "it has no address", source: None }
        }
    })
}

async fn log_in(endpoint: &NatsEndpoint, server: &BrokerAddress, address: SocketAddr) -> LoginResult {
    let signals = NatsSignals::new(&endpoint.inbox_prefix);
    let listener = signals.clone();
    let options = login_options(endpoint.credentials.clone())
        .name("redrive")
        .ignore_discovered_servers()
        // 0 would mean no limit. The one attempt goes to the same address, and no new call uses its connection.
        .max_reconnects(1)
        .connection_timeout(CONNECT_TIMEOUT)
        .ping_interval(PING_INTERVAL)
        .subscription_capacity(MAX_UNREAD_MESSAGES)
        .custom_inbox_prefix(&endpoint.inbox_prefix)
        .tls_server_name(&server.host)
        .event_callback(move |event| {
            listener.on_event(event);
            ready(())
        });
    let options = with_tls(options, endpoint)
        .map_err(|source| BrokerError::Setup { address: server.to_string(), source: Some(source.into()) })?;
    let client =
        options.connect(address.to_string()).await.map_err(|error| explain(endpoint, server, &error))?;
    check_version(server, &client.server_info().version)?;
    Ok((client, signals))
}

fn login_options(credentials: NatsCredentials) -> ConnectOptions {
    match credentials {
        NatsCredentials::Anonymous => ConnectOptions::new(),
        NatsCredentials::Password { user, password } => {
            ConnectOptions::with_user_and_password(user, password)
        }
        NatsCredentials::Token(token) => ConnectOptions::with_token(token),
        NatsCredentials::Key { seed, jwt: None, .. } => ConnectOptions::with_nkey(seed),
        NatsCredentials::Key { seed, jwt: Some(jwt), .. } => ConnectOptions::with_jwt(jwt, move |nonce| {
            ready(KeyPair::from_seed(&seed).and_then(|pair| pair.sign(&nonce)).map_err(AuthError::new))
        }),
    }
}

fn with_tls(
    options: ConnectOptions,
    endpoint: &NatsEndpoint,
) -> Result<ConnectOptions, Box<dyn Error + Send + Sync>> {
    if !endpoint.requires_tls() {
        return Ok(options.tls_optional());
    }
    let certificates = |pem| CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(match &endpoint.ca {
        Some(pem) => certificates(pem)?,
        None => rustls_native_certs::load_native_certs().certs,
    });
    let builder = ClientConfig::builder().with_root_certificates(roots);
    let config = match &endpoint.identity {
        Some(identity) => builder.with_client_auth_cert(
            certificates(&identity.chain)?,
            PrivateKeyDer::from_pem_slice(&identity.key)?,
        )?,
        None => builder.with_no_client_auth(),
    };
    let options = options.require_tls(true).tls_client_config(config);
    Ok(if endpoint.is_tls_first { options.tls_first() } else { options })
}

/// Drops the library's error, which can quote a server that is not NATS.
fn explain(endpoint: &NatsEndpoint, server: &BrokerAddress, error: &ConnectError) -> BrokerError {
    let address = server.to_string();
    if let Some(error) = tls::find::<rustls::Error>(error) {
        return BrokerError::Tls { address, why: tls::why(error), source: None };
    }
    let why = match (error.kind(), tls::find::<io::Error>(error).map(io::Error::kind)) {
        (ConnectErrorKind::Authentication | ConnectErrorKind::AuthorizationViolation, _) => {
            return login_error(address, &endpoint.credentials);
        }
        (ConnectErrorKind::Tls, Some(_)) => return BrokerError::Setup { address, source: None },
        (ConnectErrorKind::Tls, None) => {
            let why = "it offers no TLS, which tls://, a certificate authority and a client certificate each require";
            return BrokerError::Tls { address, why: why.into(), source: None };
        }
        (ConnectErrorKind::TimedOut, _) => {
            return BrokerError::Timeout { address, action: None, source: None };
        }
        (_, Some(ErrorKind::InvalidInput)) => "it does not answer like a NATS server",
        (_, Some(kind)) => tls::why_io(kind),
        (_, None) => {
            "it closed the connection: check the port and its limit of connections. A server with handshake_first \
             needs --tls-first, or tlsFirst in the Secret"
        }
    };
    BrokerError::Unreachable { address, why, source: None }
}

fn login_error(address: String, credentials: &NatsCredentials) -> BrokerError {
    tracing::debug!(address, "NATS has refused the login");
    let login = match credentials {
        NatsCredentials::Password { user, .. } => RefusedLogin::User(user.clone()),
        NatsCredentials::Anonymous => RefusedLogin::NatsAnonymous,
        NatsCredentials::Token(_) => RefusedLogin::NatsToken,
        NatsCredentials::Key { .. } => RefusedLogin::NatsKey,
    };
    BrokerError::Unauthorized { address, login }
}

fn check_version(server: &BrokerAddress, version: &str) -> Result<(), BrokerError> {
    let found = match NatsVersion::parse(version) {
        Some(version) if version >= NatsVersion::MINIMUM => return Ok(()),
        Some(version) => format!("it runs NATS {version}"),
        None => "its version is unknown".to_owned(),
    };
    let reason = format!("{found}: upgrade it to {} or later", NatsVersion::MINIMUM);
    Err(BrokerError::Refused { action: format!("use {server}"), code: None, reason })
}
