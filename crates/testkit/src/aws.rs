//! The environment that keeps a process away from AWS, and from the developer's credentials.

use std::process::Command;

/// The secret of every access key in `hack/sqs_proxy`.
pub const SECRET_KEY: &str = "made-up-secret";

/// The proxy of `hack/dev up sqs`, or else port 0, on which nothing can listen.
fn endpoint() -> String {
    std::env::var("REDRIVE_SQS").unwrap_or_else(|_| "http://127.0.0.1:0".to_owned())
}

/// Replaces all inherited `AWS_*` variables. The endpoint applies to SQS, STS and Lambda.
pub fn isolate(command: &mut Command) -> &mut Command {
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("AWS_")) {
        command.env_remove(name);
    }
    command
        .env("AWS_EC2_METADATA_DISABLED", "true")
        .env("AWS_ENDPOINT_URL", endpoint())
        .env("AWS_ACCESS_KEY_ID", "made-up")
        .env("AWS_SECRET_ACCESS_KEY", SECRET_KEY)
        .env("AWS_CONFIG_FILE", "/dev/null")
        .env("AWS_SHARED_CREDENTIALS_FILE", "/dev/null")
}
