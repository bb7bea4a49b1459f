//! Errors in the settings of a client.

use crate::sqs::credentials::CredentialSourceError;
use crate::text_file::NotText;

/// Each message names the setting and the remedy, and never a value that could be secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    #[error("{setting} is missing: {advice}")]
    Missing { setting: String, advice: &'static str },
    #[error("{setting} {problem}: {advice}")]
    Invalid { setting: String, problem: &'static str, advice: &'static str },
    #[error("{setting} and {other} contradict each other: remove one")]
    Conflict { setting: String, other: String },
    #[error(
        "Redrive can't honour {}: correct the name, check security.protocol and sasl.mechanism, or remove the setting",
        .0.join(", ")
    )]
    Unsupported(Vec<String>),
    #[error(
        "line {0} of the client configuration is not a setting: write NAME=VALUE, and end a continued line with \\"
    )]
    Syntax(usize),
    #[error("{file} can't be read: {reason}")]
    Unreadable { file: String, reason: String },
    #[error("{file} {NotText}")]
    NotText { file: String },
    #[error(transparent)]
    AwsCredentials(#[from] CredentialSourceError),
}

impl ConfigError {
    pub(super) fn missing(setting: impl Into<String>, advice: &'static str) -> Self {
        Self::Missing { setting: setting.into(), advice }
    }

    pub(super) fn not_text(file: &str) -> impl FnOnce(NotText) -> Self {
        move |NotText| Self::NotText { file: file.to_owned() }
    }

    pub(super) fn invalid(setting: &str, problem: &'static str, advice: &'static str) -> Self {
        Self::Invalid { setting: setting.to_owned(), problem, advice }
    }
}
