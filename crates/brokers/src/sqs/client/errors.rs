//! Decides whether a failed request can be repeated, and names its cause and the remedy.

use std::error::Error;
use std::sync::Arc;

use aws_sdk_sqs::error::{ProvideErrorMetadata, SdkError};

use super::call::AwsCall;
use crate::interface::{BrokerError, ErrorSource, RefusedLogin, ReplyCode};
use crate::rabbitmq::tls;

const MAX_REASON_LENGTH: usize = 500;
pub(super) const INVALID_RECEIPT: &str = "ReceiptHandleIsInvalid";

/// The error that AWS gives for a request, or for one entry of a batch.
#[derive(Clone, Debug)]
pub(super) struct AwsError {
    status: u16,
    pub(super) code: String,
    pub(super) message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AwsErrorKind {
    Throttled,
    Internal,
    InvalidCredentials,
    Denied,
    KeyDenied,
    KeyUnusable,
    Missing,
    TooManyHidden,
    /// A message or a receipt is at fault, and others can succeed.
    InvalidEntry,
    Other,
}

impl AwsError {
    pub(super) fn new(status: u16, code: &str, message: &str) -> Self {
        // The query and the JSON protocol spell the same codes differently.
        let code = code.trim_start_matches("AWS.SimpleQueueService.").trim_end_matches("Exception");
        let code = code.replace("KMS.", "Kms").replace("KMS", "Kms");
        let (code, message) = match code.as_str() {
            "InvalidParameterValue" if message.contains("ReceiptHandle") => {
                (INVALID_RECEIPT, "the lease has ended")
            }
            INVALID_RECEIPT | "InvalidIdFormat" | "MessageNotInflight" => {
                (INVALID_RECEIPT, "the lease has ended")
            }
            // Lambda's own text quotes the payload.
            code @ "InvalidRequestContent" => (code, "Lambda can't parse the payload as JSON"),
            code => (code, message),
        };
        let clean = |text: &str| {
            text.chars().filter(|character| !character.is_control()).take(MAX_REASON_LENGTH).collect()
        };
        Self { status, code: clean(code), message: clean(message) }
    }

    pub(super) fn kind(&self) -> AwsErrorKind {
        match self.code.as_str() {
            code if code.contains("Throttl") || self.status == 429 => AwsErrorKind::Throttled,
            // The SDK retries these error codes regardless of the HTTP status.
            "TooManyRequests"
            | "RequestLimitExceeded"
            | "BandwidthLimitExceeded"
            | "LimitExceeded"
            | "SlowDown" => AwsErrorKind::Throttled,
            "RequestTimeout" => AwsErrorKind::Internal,
            "InvalidClientTokenId"
            | "UnrecognizedClient"
            | "InvalidAccessKeyId"
            | "SignatureDoesNotMatch"
            | "InvalidSignature"
            | "IncompleteSignature"
            | "MissingAuthenticationToken"
            | "InvalidSecurity"
            | "ExpiredToken"
            | "RequestExpired" => AwsErrorKind::InvalidCredentials,
            "KmsAccessDenied" => AwsErrorKind::KeyDenied,
            "AccessDenied" if self.message.contains("perform: kms:") => AwsErrorKind::KeyDenied,
            "AccessDenied" | "NotAuthorized" => AwsErrorKind::Denied,
            code if code.starts_with("Kms") => AwsErrorKind::KeyUnusable,
            "NonExistentQueue" | "QueueDoesNotExist" | "ResourceNotFound" => AwsErrorKind::Missing,
            "OverLimit" => AwsErrorKind::TooManyHidden,
            INVALID_RECEIPT
            | "InvalidParameterValue"
            | "MissingParameter"
            | "InvalidMessageContents"
            | "InvalidAttributeValue"
            | "BatchRequestTooLong"
            | "InvalidRequestContent"
            | "RequestTooLarge" => AwsErrorKind::InvalidEntry,
            _ if self.status == 413 => AwsErrorKind::InvalidEntry,
            _ if self.status >= 500 || self.status == 408 => AwsErrorKind::Internal,
            _ => AwsErrorKind::Other,
        }
    }

    fn into_broker_error(self, call: AwsCall<'_>, address: String, username: String) -> BrokerError {
        let action = call.action();
        let status = self.status;
        tracing::debug!(action, status, code = self.code, "AWS has refused a request");
        let code = Some(ReplyCode::Http(status));
        // In a refusal, 404 would read as a missing queue, which has an error of its own.
        let refusal_code = code.filter(|_| status != 404);
        let answer = format!("{} {}", self.code, self.message).trim().to_owned();
        match self.kind() {
            AwsErrorKind::Throttled | AwsErrorKind::Internal if self.code.is_empty() => {
                BrokerError::ServerError { action, code }
            }
            AwsErrorKind::Throttled | AwsErrorKind::Internal => {
                BrokerError::ServerError { action: format!("{action} ({})", self.code), code }
            }
            // The answer can quote the signed request, with its session token.
            AwsErrorKind::InvalidCredentials => {
                BrokerError::Unauthorized { address, login: RefusedLogin::AwsKeys }
            }
            AwsErrorKind::Denied => BrokerError::Forbidden {
                username: Some(username),
                action,
                reason: format!("it needs {} ({answer})", call.iam_action()),
            },
            AwsErrorKind::KeyDenied => BrokerError::Forbidden {
                username: Some(username),
                action,
                reason: format!("{} ({answer})", call.key_permission()),
            },
            AwsErrorKind::KeyUnusable => {
                let reason = format!("check that its KMS key exists, is enabled and is symmetric ({answer})");
                BrokerError::Refused { action, code: refusal_code, reason }
            }
            AwsErrorKind::Missing => call.not_found(),
            AwsErrorKind::TooManyHidden => {
                let reason =
                    "it has too many messages in flight: wait until its other readers have ended".to_owned();
                BrokerError::QuotaExceeded { action, reason }
            }
            _ if answer.is_empty() => {
                let reason =
                    format!("this is no answer of {}: check AWS_ENDPOINT_URL and any proxy", call.service());
                BrokerError::Refused { action, code: refusal_code, reason }
            }
            AwsErrorKind::InvalidEntry | AwsErrorKind::Other => {
                BrokerError::Refused { action, code: refusal_code, reason: answer }
            }
        }
    }
}

/// Why one request has failed. It keeps no response, which could contain messages or credentials.
#[derive(Clone, Debug)]
pub(super) enum CallFailure {
    Answered(AwsError),
    /// Credentials or a setting are missing, so nothing was sent.
    Unprepared(BrokerError),
    /// The settings of the SDK yield no request.
    Misconfigured,
    NotConnected(ErrorSource),
    Interrupted(ErrorSource),
    Timeout,
    Incomplete,
}

impl CallFailure {
    pub(super) fn is_transient(&self) -> bool {
        match self {
            Self::Answered(error) => matches!(error.kind(), AwsErrorKind::Throttled | AwsErrorKind::Internal),
            Self::Unprepared(_) | Self::Misconfigured => false,
            Self::NotConnected(_) | Self::Interrupted(_) | Self::Timeout | Self::Incomplete => true,
        }
    }

    pub(super) fn may_have_effect(&self) -> bool {
        match self {
            Self::Answered(error) => error.kind() == AwsErrorKind::Internal,
            Self::Unprepared(_) | Self::Misconfigured | Self::NotConnected(_) => false,
            Self::Interrupted(_) | Self::Timeout | Self::Incomplete => true,
        }
    }

    pub(super) fn into_broker_error(self, call: AwsCall<'_>, region: &str, username: String) -> BrokerError {
        let address = format!("{} in {region}", call.service());
        let (why, source) = match self {
            Self::Answered(error) => return error.into_broker_error(call, address, username),
            Self::Unprepared(error) => return error,
            Self::Timeout => return BrokerError::Timeout { address, action: None, source: None },
            Self::NotConnected(source) if tls::find::<rustls::Error>(&*source).is_some() => {
                let why = "check the system's CA certificates, or name others in SSL_CERT_FILE".into();
                return BrokerError::Tls { address, why, source: Some(source) };
            }
            Self::NotConnected(source) => {
                ("no connection: check the region, the network and AWS_ENDPOINT_URL", Some(source))
            }
            Self::Misconfigured => ("its endpoint is invalid: check AWS_ENDPOINT_URL and the profile", None),
            Self::Interrupted(source) => (
                "no answer. If this continues, check any proxy, and the scheme of AWS_ENDPOINT_URL",
                Some(source),
            ),
            Self::Incomplete => ("its answer is incomplete", None),
        };
        BrokerError::Unreachable { address, why, source }
    }
}

impl<E: ProvideErrorMetadata + Error + Send + Sync + 'static> From<SdkError<E>> for CallFailure {
    fn from(error: SdkError<E>) -> Self {
        if let Some(cause) = tls::find::<BrokerError>(&error) {
            return Self::Unprepared(cause.clone());
        }
        let transport = tls::find::<hyper_util::client::legacy::Error>(&error);
        let is_unconnected = transport.is_some_and(hyper_util::client::legacy::Error::is_connect);
        match &error {
            SdkError::ServiceError(answer) if !answer.raw().status().is_success() => {
                let status = answer.raw().status().as_u16();
                let cause = answer.err();
                Self::Answered(AwsError::new(
                    status,
                    cause.code().unwrap_or_default(),
                    cause.message().unwrap_or_default(),
                ))
            }
            SdkError::ConstructionFailure(_) => Self::Misconfigured,
            SdkError::DispatchFailure(_) if is_unconnected => Self::NotConnected(Arc::new(error)),
            SdkError::DispatchFailure(failure) if failure.is_timeout() => Self::Timeout,
            SdkError::DispatchFailure(_) => Self::Interrupted(Arc::new(error)),
            SdkError::TimeoutError(_) => Self::Timeout,
            _ => Self::Incomplete,
        }
    }
}

impl From<reqwest::Error> for CallFailure {
    fn from(error: reqwest::Error) -> Self {
        let error = error.without_url();
        if error.is_builder() {
            Self::Misconfigured
        } else if error.is_connect() {
            Self::NotConnected(Arc::new(error))
        } else {
            Self::Interrupted(Arc::new(error))
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("AccessDeniedException", "", "it needs sqs:SendMessage")]
    #[case("KMS.AccessDeniedException", "", "kms:GenerateDataKey")]
    #[case("KmsDisabled", "", "its KMS key")]
    #[case("KMS.ThrottlingException", "", "(KmsThrottling)")]
    #[case("AWS.SimpleQueueService.NonExistentQueue", "", "does not exist")]
    #[case("SignatureDoesNotMatch", "x-amz-security-token:private", "refuses the credentials")]
    #[case("InvalidRequestContentException", "Unrecognized token 'private'", "as JSON")]
    fn error_names_its_remedy_and_no_secret(#[case] code: &str, #[case] message: &str, #[case] wanted: &str) {
        let failure = CallFailure::Answered(AwsError::new(400, code, message));
        let text =
            failure.into_broker_error(AwsCall::Send("orders"), "eu-west-1", "ann".to_owned()).to_string();
        assert!(text.contains(wanted) && !text.contains("private"), "{text}");
    }

    #[rstest]
    #[case("RequestThrottled", AwsErrorKind::Throttled)]
    #[case("RequestLimitExceeded", AwsErrorKind::Throttled)]
    #[case("RequestTimeoutException", AwsErrorKind::Internal)]
    #[case("InvalidIdFormat", AwsErrorKind::InvalidEntry)]
    #[case("OverLimit", AwsErrorKind::TooManyHidden)]
    fn code_decides_the_kind_of_an_error_with_status_400(#[case] code: &str, #[case] kind: AwsErrorKind) {
        assert_eq!(AwsError::new(400, code, "").kind(), kind);
    }
}
