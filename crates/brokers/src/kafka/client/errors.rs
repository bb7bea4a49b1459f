//! Turns the errors of the client library into messages that name the cause and the remedy.

use std::borrow::Cow;
use std::error::Error;
use std::sync::Arc;
use std::{fmt, io};

use krafka::error::ErrorCode;
use krafka::{KrafkaError, ProtocolErrorKind};
use rustls::CertificateError;

use crate::interface::{BrokerError, ErrorSource, RefusedLogin, ReplyCode};
use crate::kafka::config::{KafkaEndpoint, Sasl};
use crate::rabbitmq::tls;

const MAX_REASON_LENGTH: usize = 500;

/// An operation of Kafka's ACLs, with its code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Read = 3,
    Write = 4,
    Create = 5,
    Describe = 8,
    DescribeConfigs = 10,
}

impl Operation {
    /// Whether a bit field of authorized operations has this one.
    pub(super) fn is_in(self, operations: i32) -> bool {
        operations & (1 << self as i32) != 0
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// What a call does, and therefore which ACL it needs.
#[derive(Clone, Copy)]
pub(super) enum KafkaCall<'a> {
    Topic(Operation, &'a str),
    DescribeGroup(&'a str),
    DescribeCluster,
}

impl KafkaCall<'_> {
    fn operation(self) -> Operation {
        match self {
            Self::Topic(operation, _) => operation,
            Self::DescribeGroup(_) | Self::DescribeCluster => Operation::Describe,
        }
    }

    fn resource(self) -> String {
        match self {
            Self::Topic(_, topic) => format!("topic {topic:?}"),
            Self::DescribeGroup(group) => format!("group {group:?}"),
            Self::DescribeCluster => "the cluster".to_owned(),
        }
    }

    pub(super) fn action(self) -> String {
        let verb = match self.operation() {
            Operation::Read => "read",
            Operation::Write => "write to",
            Operation::Create => "create",
            Operation::Describe => "describe",
            Operation::DescribeConfigs => "read the configuration of",
        };
        format!("{verb} {}", self.resource())
    }

    /// The action of Amazon MSK that stands for the ACL.
    fn iam_action(self) -> &'static str {
        match self {
            Self::Topic(Operation::Read, _) => "ReadData",
            Self::Topic(Operation::Write, _) => "WriteData",
            Self::Topic(Operation::Create, _) => "CreateTopic",
            Self::Topic(Operation::Describe, _) => "DescribeTopic",
            Self::Topic(Operation::DescribeConfigs, _) => "DescribeTopicDynamicConfiguration",
            Self::DescribeGroup(_) => "DescribeGroup",
            Self::DescribeCluster => "DescribeCluster",
        }
    }

    pub(super) fn forbidden(self, endpoint: &KafkaEndpoint) -> BrokerError {
        if uses_iam(endpoint) {
            let reason =
                format!("it needs the IAM action kafka-cluster:{} on {}", self.iam_action(), self.resource());
            return self.forbidden_because(endpoint, reason);
        }
        let mut reason = format!("it needs the ACL {} on {}", self.operation(), self.resource());
        if matches!(self, Self::Topic(Operation::Describe, _)) {
            reason.push_str(", which Read and Write include");
        }
        self.forbidden_because(endpoint, reason)
    }

    fn forbidden_because(self, endpoint: &KafkaEndpoint, reason: String) -> BrokerError {
        tracing::debug!(action = self.action(), reason, "an ACL is missing");
        BrokerError::Forbidden { username: Some(endpoint.user()), action: self.action(), reason }
    }

    pub(super) fn refused(self, code: ErrorCode, reason: &str) -> BrokerError {
        let reason =
            reason.chars().filter(|character| !character.is_control()).take(MAX_REASON_LENGTH).collect();
        tracing::debug!(action = self.action(), ?code, "Kafka has refused a request");
        BrokerError::Refused { action: self.action(), code: to_reply_code(code), reason }
    }

    pub(super) fn to_broker_error(self, endpoint: &KafkaEndpoint, error: KrafkaError) -> BrokerError {
        match error {
            KrafkaError::Broker { code, message } => self.explain_code(endpoint, code, &message),
            KrafkaError::UnknownTopic { .. } => {
                self.explain_code(endpoint, ErrorCode::UnknownTopicOrPartition, "")
            }
            KrafkaError::OutOfOrderSequence { .. } => self.refused(
                ErrorCode::OutOfOrderSequenceNumber,
                "it has lost records that it had acknowledged: check for an unclean leader election",
            ),
            KrafkaError::Protocol { kind: ProtocolErrorKind::UnknownApiVersion, .. } => {
                self.refused(ErrorCode::UnsupportedVersion, "it does not support this request")
            }
            error => connection_error(endpoint, error),
        }
    }

    fn explain_code(self, endpoint: &KafkaEndpoint, code: ErrorCode, message: &str) -> BrokerError {
        match code {
            // Unlike the ACL Write, the action for a topic does not include a producer id.
            ErrorCode::ClusterAuthorizationFailed if uses_iam(endpoint) && self.operation() == Operation::Write => {
                let reason = format!(
                    "it needs the IAM actions kafka-cluster:WriteDataIdempotently on the cluster, and \
                     kafka-cluster:WriteData on {}",
                    self.resource()
                );
                self.forbidden_because(endpoint, reason)
            }
            // A user who may write to no topic gets no producer id, with the cluster's error.
            ErrorCode::TopicAuthorizationFailed
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed => self.forbidden(endpoint),
            ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => {
                BrokerError::NotFound { action: self.action(), reason: "the topic does not exist".to_owned() }
            }
            ErrorCode::InvalidTopic => self.refused(
                code,
                "the name is invalid or collides with another: use up to 249 letters, digits, dots, hyphens and underscores",
            ),
            code if code.is_retriable() => {
                tracing::debug!(action = self.action(), ?code, "Kafka can't serve a request now");
                BrokerError::ServerError { action: format!("{} ({code:?})", self.action()), code: to_reply_code(code) }
            }
            code => self.refused(code, format!("{code:?} {message}").trim_end()),
        }
    }
}

fn uses_iam(endpoint: &KafkaEndpoint) -> bool {
    matches!(endpoint.sasl, Some(Sasl::Iam(_)))
}

/// `None` for the only negative code, which stands for an unknown error.
fn to_reply_code(code: ErrorCode) -> Option<ReplyCode> {
    Some(code.to_i16()).filter(|code| *code > 0).map(ReplyCode::Kafka)
}

pub(super) fn check_code(code: ErrorCode) -> krafka::Result<()> {
    if code.is_ok() { Ok(()) } else { Err(KrafkaError::broker(code, "")) }
}

pub(super) fn incomplete_response() -> KrafkaError {
    KrafkaError::protocol_kind(ProtocolErrorKind::Malformed, "the response is incomplete")
}

pub(super) fn unsupported_request() -> KrafkaError {
    KrafkaError::protocol_kind(ProtocolErrorKind::UnknownApiVersion, "no common version")
}

pub(super) fn is_unsupported(error: &KrafkaError) -> bool {
    matches!(
        error,
        KrafkaError::Protocol { kind: ProtocolErrorKind::UnknownApiVersion, .. }
            | KrafkaError::Broker { code: ErrorCode::UnsupportedVersion, .. }
    )
}

fn connection_error(endpoint: &KafkaEndpoint, error: KrafkaError) -> BrokerError {
    if let Some(from_token_endpoint) = find_cause::<BrokerError>(&error) {
        return from_token_endpoint.clone();
    }
    let address = endpoint.address();
    let source: Option<ErrorSource> = Some(Arc::new(error.clone()));
    if let Some(cause) = find_cause::<rustls::Error>(&error) {
        return BrokerError::Tls { address, why: explain_tls(cause), source };
    }
    let why = match error {
        KrafkaError::Auth { message, .. } if message.contains("SASL handshake failed") => {
            "it does not offer this SASL mechanism: check sasl.mechanism and security.protocol"
        }
        KrafkaError::Auth { .. } => {
            tracing::debug!(address, "Kafka has refused the login");
            let has_token = matches!(endpoint.sasl, Some(Sasl::OAuth(_)));
            let login =
                if has_token { RefusedLogin::OAuthToken } else { RefusedLogin::User(endpoint.user()) };
            return BrokerError::Unauthorized { address, login };
        }
        KrafkaError::Timeout { .. } | KrafkaError::DeliveryTimeout { .. } => {
            return BrokerError::Timeout { address, action: None, source };
        }
        KrafkaError::Config { .. } => return BrokerError::Setup { address, source },
        // A listener closes the connection without a reason if the protocol is wrong.
        _ if endpoint.tls.is_some() => {
            "the connection ended. If this continues, check security.protocol, and whether the listener needs a \
             client certificate"
        }
        _ => {
            "the connection ended. If this continues, check that the port is Kafka's, and whether it needs TLS or \
             SASL (security.protocol)"
        }
    };
    BrokerError::Unreachable { address, why, source }
}

fn explain_tls(error: &rustls::Error) -> Cow<'static, str> {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            "its certificate is not signed by a trusted authority: set ssl.truststore.location or ssl.ca.location, \
             or in a Secret ca.crt or caSecret"
                .into()
        }
        rustls::Error::AlertReceived(_) => {
            "it refuses the handshake: it may want a client certificate that it trusts".into()
        }
        _ => tls::why(error),
    }
}

/// As [`tls::find`], and also inside the shared I/O errors of the library.
fn find_cause<'a, T: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a T> {
    tls::find(error).or_else(|| find_cause(&**tls::find::<Arc<io::Error>>(error)?))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::kafka::config::ClientConfig;

    const IAM: &str = "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM";

    #[rstest]
    #[case(IAM, ErrorCode::ClusterAuthorizationFailed, "kafka-cluster:WriteDataIdempotently on the cluster")]
    #[case(IAM, ErrorCode::TopicAuthorizationFailed, "the IAM action kafka-cluster:WriteData on topic")]
    #[case("", ErrorCode::ClusterAuthorizationFailed, "the ACL Write on topic")]
    fn refused_write_names_the_right_of_its_login(
        #[case] config: &str,
        #[case] code: ErrorCode,
        #[case] right: &str,
    ) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, config).unwrap();
        // The name only gives the region: nothing connects.
        let address = "b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com:9098";
        let endpoint = ClientConfig::from_file(Some(address), Some(file.path()), &[]).unwrap().endpoint;
        let call = KafkaCall::Topic(Operation::Write, "orders");
        let error = call.to_broker_error(&endpoint, KrafkaError::broker(code, "")).to_string();
        assert!(error.contains(right), "{error}");
    }
}
