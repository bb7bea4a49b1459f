//! Errors of calls to a broker.

use std::borrow::Cow;
use std::error::Error;
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

/// Kafka's codes for an invalid topic, an unsupported request or format, an invalid setting, and a policy.
const PERMANENT_KAFKA_CODES: [i16; 7] = [17, 35, 40, 42, 43, 44, 76];

/// HTTP's status for headers that are too large, such as a long token.
const HEADERS_TOO_LARGE: u16 = 431;

/// The code with which a server has refused or failed a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplyCode {
    /// The status of RabbitMQ's management API, of AWS or of a token endpoint.
    Http(u16),
    /// The reply code of AMQP 0.9.1.
    Amqp(u16),
    /// An error code of Kafka's protocol.
    Kafka(i16),
    /// The field `err_code` of JetStream's API.
    JetStream(u16),
}

impl fmt::Display for ReplyCode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Http(code) | Self::Amqp(code) | Self::JetStream(code) => code.fmt(formatter),
            Self::Kafka(code) => code.fmt(formatter),
        }
    }
}

/// The login that a server has refused. `Display` continues "refuses", and names the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RefusedLogin {
    /// The name of a user, or the id of an OAuth client.
    #[error("the user {0:?}: check username and password")]
    User(String),
    /// An access token of OAuth 2.
    #[error("the token: check its expiry, its audience and its scopes")]
    OAuthToken,
    /// A client of NATS without credentials.
    #[error("clients without a login: give credentials, an nkey, a token or a password")]
    NatsAnonymous,
    /// The token of a NATS server.
    #[error("the token: check it. A user name without a password counts as a token")]
    NatsToken,
    /// An nkey, with or without a user's JWT.
    #[error("the credentials: check their expiry, and that it knows the user or account")]
    NatsKey,
    /// The access keys of AWS.
    #[error("the credentials: check the keys, their expiry, the clock, and that the region is enabled")]
    AwsKeys,
}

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
    /// The credentials are wrong (API-06). Read the Secret again, once.
    #[error("{address} refuses {login}")]
    Unauthorized {
        /// Host and port.
        address: String,
        /// The credentials that Redrive has presented.
        login: RefusedLogin,
    },
    /// The user is authenticated but lacks a permission or a tag, or the name is reserved (NAM-08). A new Secret does
    /// not help.
    #[error("{} {action}: {reason}", forbidden_user(username.as_deref()))]
    Forbidden {
        /// The user; `None` if the login itself is forbidden, as that with an AWS role can be.
        username: Option<String>,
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
    /// Another client holds the lock or the claim, or an object that is to be deleted only if unused is still used.
    #[error("can't {action}: it is in use")]
    InUse {
        /// What was tried.
        action: String,
    },
    /// The broker understood and refused; the same call will fail again.
    #[error("can't {action}: {}{reason}", answered_code(*code))]
    Refused {
        /// What was tried.
        action: String,
        /// `None` if the server has named no code, or Redrive itself has found the problem.
        code: Option<ReplyCode>,
        /// The broker's message, truncated to 500 characters.
        reason: String,
    },
    /// A queue exists, but a node that it needs is down.
    #[error("can't {action}: {reason}")]
    NodeDown {
        /// What was tried.
        action: String,
        /// The node, and the remedy.
        reason: String,
    },
    /// A queue or an exchange was deleted while an AMQP channel used it.
    #[error("can't {action}: {reason}")]
    DeletedInUse {
        /// What was tried.
        action: String,
        /// The broker's message, which names the object.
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
    #[error("can't {action}: {}", describe_failure(*code))]
    ServerError {
        /// What was tried.
        action: String,
        /// `None` if the server has named no code, or Redrive itself has found the problem.
        code: Option<ReplyCode>,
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

fn answered_code(code: Option<ReplyCode>) -> String {
    code.map(|code| format!("the broker answers {code}: ")).unwrap_or_default()
}

fn describe_failure(code: Option<ReplyCode>) -> String {
    match code {
        Some(code) => format!("the server answers {code}"),
        None => "the server is not ready for that".to_owned(),
    }
}

fn forbidden_user(username: Option<&str>) -> String {
    match username {
        Some(username) => format!("the user {username:?} has no permission to"),
        None => "can't".to_owned(),
    }
}

fn late_request(action: &str) -> String {
    format!(" to the request to {action}: check the broker's load and alarms")
}

impl BrokerError {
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
            | Self::NodeDown { .. }
            | Self::DeletedInUse { .. }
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
        match self {
            Self::AddressRefused { .. }
            | Self::Inequivalent { .. }
            | Self::Unreadable { .. }
            | Self::Unaddressable { .. } => false,
            Self::Refused { code: Some(ReplyCode::Kafka(code)), .. } => !PERMANENT_KAFKA_CODES.contains(code),
            _ => true,
        }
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
                | Self::Refused { code: Some(ReplyCode::Http(HEADERS_TOO_LARGE)), .. }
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
            | Self::NodeDown { .. }
            | Self::DeletedInUse { .. }
            | Self::Unlistable { .. }
            | Self::Unreadable { .. }
            | Self::NotStarted { .. } => "Blocked",
            Self::Unaddressable { .. } => "InvalidSpec",
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn refused(code: ReplyCode) -> BrokerError {
        BrokerError::Refused { action: String::new(), code: Some(code), reason: String::new() }
    }

    #[rstest]
    #[case(ReplyCode::Kafka(17), false, false)]
    #[case(ReplyCode::JetStream(17), true, false)]
    #[case(ReplyCode::Http(431), true, true)]
    #[case(ReplyCode::Amqp(431), true, false)]
    #[case(ReplyCode::Http(404), true, false)]
    fn code_of_a_refusal_counts_only_in_its_own_protocol(
        #[case] code: ReplyCode,
        #[case] can_pass: bool,
        #[case] concerns_connection: bool,
    ) {
        let error = refused(code);
        assert_eq!((error.can_pass(), error.concerns_connection()), (can_pass, concerns_connection));
        assert!(!error.is_transient());
    }

    #[rstest]
    fn refusal_names_a_user_with_a_colon(#[values(":app", "oauth2:token")] name: &str) {
        let login = RefusedLogin::User(name.to_owned());
        let error = BrokerError::Unauthorized { address: String::new(), login };
        assert!(error.to_string().contains(&format!("{name:?}")), "{error}");
    }
}
