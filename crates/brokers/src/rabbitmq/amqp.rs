//! AMQP connections, with the same address checks and TLS settings as HTTP, and exact counts of ready messages.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_rs::Tokio;
use lapin::options::QueueDeclareOptions;
use lapin::tcp::{AsyncTcpStream, RustlsConnector, RustlsConnectorConfig};
use lapin::types::{FieldTable, ShortString};
use lapin::uri::{AMQPAuthority, AMQPQueryString, AMQPScheme, AMQPUri, AMQPUserInfo};
use lapin::{Channel, Connection, ConnectionProperties, ErrorKind};
use redrive_topology::names::MAX_NAME_BYTES;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::time::timeout;

use super::backpressure::Backpressure;
use super::connection::Endpoint;
use super::frame_margin::{BrokerFrameMax, FrameMarginSocket};
use super::http::{CONNECT_TIMEOUT, REQUEST_TIMEOUT};
use super::refusal::{self, bounded};
use super::tls;
use crate::address_guard::{AddressGuard, AddressRefused};
use crate::interface::{BrokerError, ReplyCode};

/// How long a broker waits for the leader of a quorum queue before it answers a passive declaration
/// with 0 messages and 0 consumers (`rabbit_quorum_queue:stat/1`, 4.0 to 4.3).
const LEADER_TIMEOUT: Duration = Duration::from_millis(250);

/// How long a connection or a channel may take to close.
const CLOSING: Duration = Duration::from_secs(5);

/// The AMQP reply codes that this module distinguishes.
pub(super) mod code {
    pub(in crate::rabbitmq) const ACCESS_REFUSED: u16 = 403;
    pub(in crate::rabbitmq) const NOT_FOUND: u16 = 404;
    pub(super) const NOT_ALLOWED: u16 = 530;
    pub(in crate::rabbitmq) const INTERNAL_ERROR: u16 = 541;
}

/// The largest frame of a connection. The client reserves room for 64 of them: half a MiB, instead of the 8 MiB of
/// RabbitMQ's own limit.
pub const SMALL_FRAME: u32 = 8 << 10;

/// The largest frame of the connection for broker events, whose headers list the arguments of an object.
pub(super) const EVENT_FRAME: u32 = 32 << 10;

/// Connects to a vhost, each address checked by `guard`, TLS with the same roots and client certificate as HTTP. `name`
/// is the connection name that the broker shows. There is no automatic reconnect.
///
/// # Errors
/// [`BrokerError::Unauthorized`], [`BrokerError::VhostNotFound`], [`BrokerError::QuotaExceeded`] at a connection limit
/// (VHO-05), and connection errors. The TCP and TLS connection may take 5 seconds, the AMQP handshake 30.
pub async fn connect(
    endpoint: &Endpoint,
    guard: &AddressGuard,
    vhost: &str,
    name: &str,
) -> Result<Connection, BrokerError> {
    connect_with(endpoint, guard, vhost, name, AMQPQueryString::default(), None).await
}

/// As [`connect`], with frames of at most this size: the connection takes little memory, but closes if it receives a
/// message with larger properties.
///
/// # Errors
/// As [`connect`].
pub async fn connect_small(
    endpoint: &Endpoint,
    guard: &AddressGuard,
    vhost: &str,
    name: &str,
    frame: u32,
) -> Result<Connection, BrokerError> {
    let query = AMQPQueryString { frame_max: Some(frame), ..AMQPQueryString::default() };
    connect_with(endpoint, guard, vhost, name, query, None).await
}

pub(super) async fn connect_with(
    endpoint: &Endpoint,
    guard: &AddressGuard,
    vhost: &str,
    name: &str,
    query: AMQPQueryString,
    reading: Option<(Backpressure, BrokerFrameMax)>,
) -> Result<Connection, BrokerError> {
    if vhost.len() > MAX_NAME_BYTES {
        return Err(BrokerError::VhostNotFound { vhost: vhost.to_owned() });
    }
    let tls_connector = if endpoint.amqp.tls { Some(Arc::new(connector(endpoint)?)) } else { None };
    let properties = ConnectionProperties::default().with_connection_name(name.into());
    let guard = guard.clone();
    let (backpressure, frame_max) = reading.unzip();
    let backpressure = backpressure.unwrap_or_default();
    let open = Connection::connector(
        uri(endpoint, vhost, query),
        backpressure.runtime(),
        async move |uri: AMQPUri, _| {
            let AMQPAuthority { host, port, .. } = &uri.authority;
            let limit = timeout(CONNECT_TIMEOUT, async {
                let addresses = guard.resolve(host, *port).await?;
                let mut stream = AsyncTcpStream::connect(&Tokio::current(), addresses.as_slice()).await?;
                if let Some(connector) = &tls_connector {
                    stream = stream.into_rustls(connector, host).await?;
                }
                Ok::<_, std::io::Error>(AsyncTcpStream::Plain(match frame_max.clone() {
                    Some(frame_max) => backpressure.limit(FrameMarginSocket::new(stream, frame_max)),
                    None => backpressure.limit(stream),
                }))
            });
            Ok(limit.await.unwrap_or_else(|_| Err(std::io::ErrorKind::TimedOut.into()))?)
        },
        properties,
    );
    match timeout(REQUEST_TIMEOUT, open).await {
        Ok(Ok(connection)) => Ok(connection),
        Ok(Err(error)) => Err(classify_error(endpoint, vhost, "connect", error)),
        Err(_) => Err(late(endpoint)),
    }
}

/// Opens a channel. Use it instead of lapin's own method.
///
/// Once the broker has closed a channel, lapin 4.12 fails every later channel with that id, and repeats the old error.
/// An existing queue would then seem missing. The broker never answers `channel.open` with a channel error, so this
/// skips such ids. lapin 4.13.1 reuses them, but can't read deeply nested headers or publish properties with NUL.
pub async fn open_channel(connection: &Connection) -> lapin::Result<Channel> {
    for _ in 0..connection.configuration().channel_max() {
        match connection.create_channel().await {
            Err(error) if error.is_amqp_soft_error() => {}
            opened => return opened,
        }
    }
    Err(ErrorKind::ChannelsLimitReached.into())
}

/// The result of a passive declaration of a queue: exact and current.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PassiveDeclaration {
    /// Messages that are ready.
    pub ready: u32,
    /// The number of consumers.
    pub consumers: u32,
}

/// Declares each queue passively, in sequence; `None` for a queue that does not exist.
///
/// The count omits unacknowledged messages and dead letters that wait for their target queue (API-05), so it can't
/// prove that a queue is empty. The queues share one channel, which is reopened after a missing or refused queue has
/// closed it.
///
/// A queue's error is [`BrokerError::Forbidden`] if the user lacks permission, [`BrokerError::Refused`] while the queue
/// is down, or a connection error. Each declaration may take 30 seconds.
pub async fn declared_all(
    connection: &Connection,
    endpoint: &Endpoint,
    vhost: &str,
    queues: Vec<String>,
) -> Vec<(String, Result<Option<PassiveDeclaration>, BrokerError>)> {
    let mut channel = None;
    let mut answers = Vec::with_capacity(queues.len());
    for queue in queues {
        let answer = declared_over(&mut channel, connection, endpoint, vhost, &queue).await;
        answers.push((queue, answer));
    }
    close_channel(channel).await;
    answers
}

/// Closes the channel of [`declared_over`], and waits at most [`CLOSING`] for the broker's reply.
pub(super) async fn close_channel(channel: Option<Channel>) {
    if let Some(channel) = channel
        && let Ok(Err(error)) = timeout(CLOSING, channel.close(200, "OK".into())).await
    {
        tracing::debug!(%error, "the channel was closed already");
    }
}

/// Closes a connection, and waits at most [`CLOSING`] for the broker's reply.
pub async fn close(connection: &Connection) {
    if let Ok(Err(error)) = timeout(CLOSING, connection.close(200, "done".into())).await {
        tracing::debug!(%error, "the connection was closed already");
    }
}

/// The error of a publish whose message was not checked for the length of its short strings.
pub(super) fn too_long(_: super::convert::TooLong) -> lapin::Error {
    std::io::Error::other("a short string of the message has more than 255 bytes").into()
}

/// As [`declared_all`], for one queue.
///
/// # Errors
/// As [`declared_all`].
pub async fn declared(
    connection: &Connection,
    endpoint: &Endpoint,
    vhost: &str,
    queue: &str,
) -> Result<Option<PassiveDeclaration>, BrokerError> {
    let mut answers = declared_all(connection, endpoint, vhost, vec![queue.to_owned()]).await;
    answers.pop().map_or(Ok(None), |(_, answer)| answer)
}

/// Declares a queue passively. The broker closes the channel if the queue does not exist.
pub(crate) async fn declare_passively(
    channel: &Channel,
    queue: ShortString,
) -> lapin::Result<PassiveDeclaration> {
    let options = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
    let found = channel.queue_declare(queue, options, FieldTable::default()).await?;
    Ok(PassiveDeclaration { ready: found.message_count(), consumers: found.consumer_count() })
}

/// Declares a queue passively, and retries while zero counts may only mean that its leader is slow. The caller must set
/// a timeout.
pub async fn count(channel: &Channel, queue: ShortString) -> lapin::Result<PassiveDeclaration> {
    loop {
        let asked = Instant::now();
        let declared = declare_passively(channel, queue.clone()).await?;
        if declared != (PassiveDeclaration { ready: 0, consumers: 0 }) || asked.elapsed() < LEADER_TIMEOUT {
            return Ok(declared);
        }
    }
}

/// How many messages of a queue are ready; `None` if there is no such queue.
///
/// # Errors
/// As [`declared_all`].
pub async fn ready_count(
    connection: &Connection,
    endpoint: &Endpoint,
    vhost: &str,
    queue: &str,
) -> Result<Option<u32>, BrokerError> {
    Ok(declared(connection, endpoint, vhost, queue).await?.map(|declared| declared.ready))
}

/// Declares one queue passively. Opens `channel` if it is `None`, and resets it to `None` if it may have been closed.
pub(super) async fn declared_over(
    channel: &mut Option<Channel>,
    connection: &Connection,
    endpoint: &Endpoint,
    vhost: &str,
    queue: &str,
) -> Result<Option<PassiveDeclaration>, BrokerError> {
    // Too long for AMQP, so no queue has this name.
    let Ok(name) = ShortString::try_new(queue) else { return Ok(None) };
    let open = channel.take();
    let ask = async {
        let open = match open {
            Some(open) => open,
            None => open_channel(connection).await?,
        };
        let declared = count(&open, name).await?;
        Ok::<_, lapin::Error>((open, declared))
    };
    match timeout(REQUEST_TIMEOUT, ask).await {
        Ok(Ok((open, declared))) => {
            *channel = Some(open);
            Ok(Some(declared))
        }
        Ok(Err(error)) if is_missing_queue(&error) => Ok(None),
        Ok(Err(error)) => Err(with_passive_advice(classify_error(
            endpoint,
            vhost,
            &format!("count queue {queue:?}"),
            error,
        ))),
        Err(_) => Err(late(endpoint)),
    }
}

/// Checks the reply text too: a classic queue whose node is down also answers 404 (`rabbit_amqqueue:absent/2`).
pub(super) fn is_missing_queue(error: &lapin::Error) -> bool {
    reply(error)
        .is_some_and(|(code, text)| code == code::NOT_FOUND && text.starts_with("NOT_FOUND - no queue"))
}

/// A passive declaration needs no permission up to 4.2.5, configure on 4.2.6 and 4.3.0, and any permission on the queue
/// in later versions (`rabbit_channel:handle_method/6`).
fn with_passive_advice(mut error: BrokerError) -> BrokerError {
    if let BrokerError::Forbidden { reason, .. } = &mut error {
        reason
            .push_str("; grant read permission on it, and on RabbitMQ 4.2.6 and 4.3.0 configure permission");
    }
    error
}

fn uri(endpoint: &Endpoint, vhost: &str, query: AMQPQueryString) -> AMQPUri {
    let address = &endpoint.amqp;
    AMQPUri {
        scheme: if address.tls { AMQPScheme::AMQPS } else { AMQPScheme::AMQP },
        authority: AMQPAuthority {
            userinfo: AMQPUserInfo {
                username: endpoint.credentials.username.clone(),
                password: endpoint.credentials.current().password,
            },
            host: address.host.clone(),
            port: address.port,
        },
        vhost: vhost.to_owned(),
        query,
    }
}

fn connector(endpoint: &Endpoint) -> Result<RustlsConnector, BrokerError> {
    build_connector(endpoint).map_err(|error| BrokerError::Setup {
        address: endpoint.amqp.to_string(),
        source: Some(Arc::new(error)),
    })
}

fn build_connector(endpoint: &Endpoint) -> std::io::Result<RustlsConnector> {
    let invalid = |error| std::io::Error::new(std::io::ErrorKind::InvalidData, error);
    let certificates =
        |pem: &[u8]| CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>().map_err(invalid);
    let config = match &endpoint.ca {
        // Trusts only these CAs: the default configuration has no roots.
        Some(ca) => RustlsConnectorConfig::default().with_parsable_certificates(certificates(ca)?),
        None => RustlsConnectorConfig::new_with_native_certs()?,
    };
    match &endpoint.identity {
        Some(identity) => config.connector_with_single_cert(
            certificates(&identity.chain)?,
            PrivateKeyDer::from_pem_slice(&identity.key).map_err(invalid)?,
        ),
        None => config.connector_with_no_client_auth(),
    }
}

pub(super) fn late(endpoint: &Endpoint) -> BrokerError {
    BrokerError::Timeout { address: endpoint.amqp.to_string(), action: None, source: None }
}

/// The broker's reply code and reply text, if this is a protocol error.
pub(super) fn reply(error: &lapin::Error) -> Option<(u16, String)> {
    match error.kind() {
        ErrorKind::ProtocolError(error) => Some((error.get_id(), bounded(error.get_message().as_str()))),
        _ => None,
    }
}

/// Whether the broker's channel has crashed. Errors that the broker expects have the same code, and a reason.
fn is_crash(error: &lapin::Error) -> bool {
    reply(error).is_some_and(|(code, text)| code == code::INTERNAL_ERROR && text == "INTERNAL_ERROR")
}

/// Whether a delivery has crashed the broker's channel, or lapin can't parse it.
pub(super) fn is_unreadable(error: &lapin::Error) -> bool {
    matches!(error.kind(), ErrorKind::ParsingError(_))
        || is_crash(error)
        || reply(error).is_some_and(|(_, text)| text.starts_with("frame too large"))
}

/// Maps lapin's errors to the same variants as HTTP errors.
pub(super) fn classify_error(
    endpoint: &Endpoint,
    vhost: &str,
    verb: &str,
    error: lapin::Error,
) -> BrokerError {
    let address = endpoint.amqp.to_string();
    let username = Some(endpoint.credentials.username.clone());
    let action = format!("{verb} in vhost {vhost:?}");
    match reply(&error) {
        Some((code::ACCESS_REFUSED, text)) if text.contains("Login was refused") => {
            BrokerError::Unauthorized { address, login: endpoint.credentials.to_refused_login() }
        }
        Some((code::ACCESS_REFUSED, reason)) => BrokerError::Forbidden { username, action, reason },
        Some((code::NOT_ALLOWED, reason)) if reason.contains("limit") => {
            BrokerError::QuotaExceeded { action, reason }
        }
        Some((code::NOT_ALLOWED, reason)) if refusal::is_missing_vhost(&reason) => {
            BrokerError::VhostNotFound { vhost: vhost.to_owned() }
        }
        Some((code::NOT_ALLOWED, reason)) => BrokerError::Forbidden { username, action, reason },
        Some((code::NOT_FOUND, reason)) if reason.starts_with("NOT_FOUND - no ") => {
            BrokerError::DeletedInUse { action, reason }
        }
        Some((code::NOT_FOUND, reason)) => BrokerError::NodeDown { action, reason },
        // The channel can crash in the deletion of an exchange, for example (seen on 4.0). A retry succeeds.
        Some((code, _)) if is_crash(&error) => {
            BrokerError::ServerError { action, code: Some(ReplyCode::Amqp(code)) }
        }
        Some((code, reason)) => BrokerError::Refused { action, code: Some(ReplyCode::Amqp(code)), reason },
        None if matches!(error.kind(), ErrorKind::ChannelsLimitReached) => {
            let reason =
                "the connection has all channels that the broker allows: raise its channel_max".to_owned();
            BrokerError::QuotaExceeded { action, reason }
        }
        None => no_reply(address, error),
    }
}

fn no_reply(address: String, error: lapin::Error) -> BrokerError {
    // lapin's own `source` skips the I/O error that it shows.
    let io = match error.kind() {
        ErrorKind::IOError(io) => Some(Arc::clone(io)),
        _ => None,
    };
    let Some(io) = io else {
        return BrokerError::Unreachable {
            address,
            why: "the connection failed",
            source: Some(Arc::new(error)),
        };
    };
    if let Some(refused) = tls::find::<AddressRefused>(&*io) {
        return BrokerError::AddressRefused { address, ip: refused.address, kind: refused.kind };
    }
    if let Some(tls_error) = tls::find::<rustls::Error>(&*io) {
        return BrokerError::Tls { address, why: tls::why(tls_error), source: Some(io) };
    }
    if io.kind() == std::io::ErrorKind::TimedOut {
        return BrokerError::Timeout { address, action: None, source: Some(io) };
    }
    BrokerError::Unreachable { address, why: tls::why_io(io.kind()), source: Some(io) }
}

#[cfg(test)]
mod tests {
    use lapin::protocol::{AMQPError, AMQPHardError};
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::crash("INTERNAL_ERROR", true)]
    #[case::refusal("INTERNAL_ERROR - Cannot declare a queue", false)]
    fn only_a_crash_of_the_channel_is_transient(#[case] text: &str, #[case] is_transient: bool) {
        let secret = [("uri", "http://rabbit:15672"), ("username", "user"), ("password", "password")];
        let secret = secret.into_iter().map(|(key, value)| (key.to_owned(), value.into())).collect();
        let endpoint = Endpoint::from_secret(&secret).expect("a complete Secret");
        let reply = AMQPError::new(AMQPHardError::INTERNALERROR.into(), text.into());
        let error = classify_error(&endpoint, "/", "delete exchange", ErrorKind::ProtocolError(reply).into());
        assert_eq!(error.is_transient(), is_transient, "{error}");
    }
}
