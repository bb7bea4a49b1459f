//! Errors of calls to a broker.

use std::borrow::Cow;
use std::error::Error;
use std::net::IpAddr;
use std::sync::Arc;

/// The placeholder user name for a token. It contains a colon, which the name of a user with a password can't.
pub(in crate::brokers) const TOKEN_USER: &str = "oauth2:token";

/// Marks the description of a login that has no user name. The type is released, and has no other field for it.
const LOGIN_PREFIX: char = ':';

/// The status of an error that has no code from the broker.
pub(in crate::brokers) const NO_STATUS: u16 = 0;

/// RabbitMQ's reply code for a queue whose node is down. A missing queue has an error of its own.
const NODE_DOWN: u16 = 404;

/// The cause of a [`BrokerError`], for logs only. Its text may come from an unknown server, so it must not appear in a
/// status.
pub type ErrorSource = Arc<dyn Error + Send + Sync>;

/// Why a call failed. `Display` is fit for a condition's message: bounded, without secrets, and without text from a
/// server that has not proved to be RabbitMQ, except for the names and dates of its certificate. Cloning is cheap,
/// because one failure is reported for all pipelines.
#[derive(Clone, Debug, thiserror::Error)]
pub enum BrokerError {
    /// No connection, or it broke before the answer was complete.
    #[error("{address} can't be reached: {why}")]
    Unreachable {
        /// Host and port.
        address: String,
        /// A fixed phrase, such as `connection refused`.
        why: &'static str,
        /// The error of the operating system or the client.
        #[source]
        source: Option<ErrorSource>,
    },
    /// No connection or no complete answer within the time limit.
    #[error("{address} did not answer in time{}", .action.as_deref().map(late_request).unwrap_or_default())]
    Timeout {
        /// Host and port.
        address: String,
        /// The request that the management API has received, if any.
        action: Option<String>,
        /// The underlying error, which shows which timeout expired.
        #[source]
        source: Option<ErrorSource>,
    },
    /// The operator refuses to connect to this address, see `guard`.
    #[error(
        "{address} leads to {ip}, {kind}: Redrive refuses brokers there, unless the operator allows local brokers (chart value allowLocalBrokers)"
    )]
    AddressRefused {
        /// Host and port.
        address: String,
        /// The IP address that the host resolved to.
        ip: IpAddr,
        /// The kind of address, such as `a loopback address`.
        kind: &'static str,
    },
    /// User or password are wrong (API-06). Read the Secret again, once.
    #[error("{address} refuses {}", refused_credentials(username))]
    Unauthorized {
        /// Host and port.
        address: String,
        /// The user.
        username: String,
    },
    /// The user is authenticated but lacks a permission or a tag, or the name is reserved (NAM-08). A new Secret does
    /// not help.
    #[error("{} {action}: {reason}", forbidden_user(username))]
    Forbidden {
        /// The user; empty if the login has no name.
        username: String,
        /// What was tried, such as `declare queue "orders" in vhost "/"`.
        action: String,
        /// The reason that the broker reported.
        reason: String,
    },
    /// TLS failed: trust, name, validity, or no TLS at all.
    #[error("TLS with {address} failed: {why}")]
    Tls {
        /// Host and port.
        address: String,
        /// What to check, and what to do.
        why: Cow<'static, str>,
        /// The error of the TLS library.
        #[source]
        source: Option<ErrorSource>,
    },
    /// The server is not RabbitMQ, or its response is malformed.
    #[error("{address} does not answer like a RabbitMQ broker: {why}")]
    NotRabbit {
        /// Host and port.
        address: String,
        /// A fixed phrase, never text from the server.
        why: &'static str,
    },
    /// The object of the call, or one that it needs, does not exist.
    #[error("can't {action}: {reason}")]
    NotFound {
        /// What was tried.
        action: String,
        /// What is missing.
        reason: String,
    },
    /// The vhost does not exist, or is reported as missing (VHO-09: before 4.3.1 and 4.2.7 a restarting node could
    /// report that for any vhost). Confirm before cleaning up.
    #[error("the vhost {vhost:?} does not exist")]
    VhostNotFound {
        /// Its name.
        vhost: String,
    },
    /// The object exists with a different value for an immutable argument or property.
    #[error("{object} exists with another {key}: wanted {wanted}, found {found}{}", same_text(wanted, found))]
    Inequivalent {
        /// Such as `queue "orders"`.
        object: String,
        /// The argument or property.
        key: String,
        /// The value that Redrive sent.
        wanted: String,
        /// The value on the broker.
        found: String,
    },
    /// A limit of the vhost or the broker is reached (VHO-04, VHO-05).
    #[error("can't {action}: {reason}")]
    QuotaExceeded {
        /// What was tried.
        action: String,
        /// The broker's message, which names the limit.
        reason: String,
    },
    /// An exchange that is to be deleted only if unused is still the source of bindings.
    #[error("can't {action}: it is in use")]
    InUse {
        /// What was tried.
        action: String,
    },
    /// The broker understood and refused; the same call will fail again.
    #[error("can't {action}: {}{reason}", answered_status(*status))]
    Refused {
        /// What was tried.
        action: String,
        /// The HTTP status, or the AMQP reply code.
        status: u16,
        /// The broker's message, truncated to 500 characters.
        reason: String,
    },
    /// The broker fails to deliver a message: seen on 4.0.5 and 4.3.6 with an AMQP 1.0 message that has an application
    /// property of type uuid. Or lapin can't parse it, as with any short string that is not UTF-8.
    #[error(
        "can't {action}: one of its messages is unreadable. It may have headers that are much larger than a frame, an id that is not UTF-8, or a property of AMQP 1.0 that AMQP 0.9.1 can't carry: docs/reference/replays.md explains how to take it out"
    )]
    Unreadable {
        /// What was tried.
        action: String,
    },
    /// No member of a new quorum queue could start, or the node has lost its dead-letter workers: from then on it can
    /// start no queue with at-least-once dead-lettering (seen on 4.0.5 and 4.3.6).
    #[error(
        "can't {action}: the broker could not start it. If this continues, its dead-letter workers may have ended: docs/runbooks/stuck-messages.md explains how to start them again"
    )]
    NotStarted {
        /// What was tried.
        action: String,
    },
    /// The broker or a proxy failed (429, 5xx, and 400 if the call crashed inside the broker). An empty 500 on a write
    /// can also mean an invalid body, which no retry fixes (API-17).
    #[error("can't {action}: {}", describe_failure(*status))]
    ServerError {
        /// What was tried.
        action: String,
        /// The HTTP status, or the AMQP reply code.
        status: u16,
    },
    /// HTTP can't address this name or routing key (NAM-05, and see
    /// [`BrokerError::Unlistable`]); nothing was sent.
    #[error("{name:?} can't be addressed over HTTP: use another name")]
    Unaddressable {
        /// The name.
        name: String,
    },
    /// The broker fails to list the bindings of a vhost. Known cause (4.0.5 and
    /// 4.3.6): a binding with arguments whose routing key has a `~` before its
    /// last character makes every list that holds it fail.
    #[error(
        "the broker can't list the bindings of vhost {vhost:?}: one with arguments may have a ~ in its routing key, which breaks its management API; remove that one over AMQP"
    )]
    Unlistable {
        /// The vhost.
        vhost: String,
    },
    /// This process is no longer the leader, so nothing was sent.
    #[error("nothing is written: another process may have taken over")]
    TermOver,
    /// The endpoint can't be turned into a client.
    #[error(
        "no client for {address} can be made: check that the client certificate matches its key, and that the given or \
         the system's CA certificates are valid"
    )]
    Setup {
        /// Host and port.
        address: String,
        /// The error of the TLS library.
        #[source]
        source: Option<ErrorSource>,
    },
}

/// IMM-02: `30000` and `"30000"` look the same in the broker's message.
fn same_text(wanted: &str, found: &str) -> &'static str {
    if wanted == found { " (of another type)" } else { "" }
}

fn answered_status(status: u16) -> String {
    if matches!(status, NO_STATUS | NODE_DOWN) {
        String::new()
    } else {
        format!("the broker answers {status}: ")
    }
}

fn describe_failure(status: u16) -> String {
    if status == NO_STATUS {
        "the server is not ready for that".to_owned()
    } else {
        format!("the server answers {status}")
    }
}

fn refused_credentials(username: &str) -> String {
    match username {
        TOKEN_USER => "the token: check its expiry, its audience and its scopes".to_owned(),
        _ => match username.strip_prefix(LOGIN_PREFIX) {
            Some(login) => login.to_owned(),
            None => format!("the user {username:?}: check username and password"),
        },
    }
}

fn forbidden_user(username: &str) -> String {
    match username {
        "" => "can't".to_owned(),
        _ => format!("the user {username:?} has no permission to"),
    }
}

fn late_request(action: &str) -> String {
    format!(" to the request to {action}: check the broker's load and alarms")
}

impl BrokerError {
    /// `login` continues "refuses", and names the remedy.
    #[cfg(any(feature = "nats", feature = "sqs"))]
    pub(in crate::brokers) fn login_refused(address: String, login: &str) -> Self {
        Self::Unauthorized { address, username: format!("{LOGIN_PREFIX}{login}") }
    }

    /// `reason` names the node and the remedy.
    pub(in crate::brokers) fn node_down(action: String, reason: String) -> Self {
        Self::Refused { action, status: NODE_DOWN, reason }
    }

    /// Whether a queue exists, but a node that it needs is down.
    pub(crate) fn is_node_down(&self) -> bool {
        matches!(self, Self::Refused { status: NODE_DOWN, .. })
    }

    /// Whether the same call can succeed later without any change, so that it is worth a retry with backoff. Other
    /// errors wait for a change or a slow recheck.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            // NotFound: an object was deleted between the check and the call.
            Self::Unreachable { .. }
            | Self::Timeout { .. }
            | Self::ServerError { .. }
            | Self::NotFound { .. }
            | Self::Unlistable { .. }
            | Self::NotStarted { .. }
            | Self::TermOver
            | Self::Refused { status: NODE_DOWN, .. }
            | Self::InUse { .. } => true,
            Self::AddressRefused { .. }
            | Self::Unauthorized { .. }
            | Self::Forbidden { .. }
            | Self::Tls { .. }
            | Self::NotRabbit { .. }
            | Self::VhostNotFound { .. }
            | Self::Inequivalent { .. }
            | Self::QuotaExceeded { .. }
            | Self::Refused { .. }
            | Self::Unreadable { .. }
            | Self::Unaddressable { .. }
            | Self::Setup { .. } => false,
        }
    }

    /// Whether the same call can succeed after the broker has recovered, or an administrator has changed a limit, a
    /// permission or the credentials. A replay waits for that.
    #[must_use]
    pub fn can_pass(&self) -> bool {
        !matches!(
            self,
            Self::AddressRefused { .. }
                | Self::Inequivalent { .. }
                | Self::Unreadable { .. }
                | Self::Unaddressable { .. }
                // Kafka's codes for an invalid topic, an unsupported request or format, an invalid setting, and a policy.
                | Self::Refused { status: 17 | 35 | 40 | 42..=44 | 76, .. }
        )
    }

    /// Whether other connection settings could help.
    #[must_use]
    pub fn concerns_connection(&self) -> bool {
        matches!(
            self,
            Self::Unreachable { .. }
                | Self::Timeout { .. }
                | Self::AddressRefused { .. }
                | Self::Unauthorized { .. }
                | Self::Tls { .. }
                | Self::NotRabbit { .. }
                | Self::Refused { status: 431, .. }
        )
    }

    /// The condition reason for this error.
    #[must_use]
    pub fn reason(&self) -> &'static str {
        match self {
            Self::Unreachable { .. } | Self::ServerError { .. } => "BrokerUnreachable",
            Self::Timeout { .. } => "Timeout",
            Self::AddressRefused { .. } | Self::Forbidden { .. } => "Forbidden",
            Self::Unauthorized { .. } => "Unauthorized",
            Self::Tls { .. } | Self::Setup { .. } => "TLSVerifyFailed",
            Self::NotRabbit { .. } => "UnsupportedBroker",
            Self::VhostNotFound { .. } => "VhostNotFound",
            Self::Inequivalent { .. } => "ArgumentMismatch",
            Self::NotFound { .. } | Self::InUse { .. } | Self::TermOver => "Progressing",
            Self::QuotaExceeded { .. }
            | Self::Refused { .. }
            | Self::Unlistable { .. }
            | Self::Unreadable { .. }
            | Self::NotStarted { .. } => "Blocked",
            Self::Unaddressable { .. } => "InvalidSpec",
        }
    }
}
