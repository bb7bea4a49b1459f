//! Requests to JetStream's API.

use std::time::Duration;

use redrive_dead_letter::nats::format::check_name;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::NatsClient;
use super::connection::{NatsRequest, REQUEST_TIMEOUT};
use super::errors::{JetStreamRefusal, NatsError, NatsErrorKind};

const READ_RETRY_DELAYS: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(1)];

#[derive(Deserialize)]
struct JetStreamAnswer {
    error: Option<JetStreamRefusal>,
}

impl NatsClient {
    /// Sends one request to `$JS.API.{api}`. `action` completes "can't", and `Null` sends no body.
    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        action: &str,
        api: &str,
        body: &Value,
    ) -> Result<T, NatsError> {
        let subject = format!("$JS.API.{api}");
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let pending = self.connection().await?.send(NatsRequest::new(action, &subject, body)).await?;
        parse_answer(action, &pending.body().await?)
    }

    /// A call that changes nothing, and can therefore be repeated.
    pub(super) async fn read<T: DeserializeOwned>(
        &self,
        action: &str,
        api: &str,
        body: &Value,
    ) -> Result<T, NatsError> {
        repeat_read(|| self.read_current(action, api, body)).await
    }

    /// Reads decide on deletions and acknowledgements, for which the server has no conditions. An answer that has
    /// waited for a frozen process is too old for that.
    async fn read_current<T: DeserializeOwned>(
        &self,
        action: &str,
        api: &str,
        body: &Value,
    ) -> Result<T, NatsError> {
        loop {
            let started = Instant::now();
            let answer = self.call(action, api, body).await?;
            if started.elapsed() <= REQUEST_TIMEOUT {
                return Ok(answer);
            }
        }
    }
}

/// Repeats a read that fails, to outlast the election of a leader.
pub(super) async fn repeat_read<T, F>(read: impl Fn() -> F) -> Result<T, NatsError>
where
    F: Future<Output = Result<T, NatsError>>,
{
    use NatsErrorKind::{NoResponders, Unanswered, Unavailable};
    for delay in READ_RETRY_DELAYS {
        match read().await {
            Err(NatsError { kind: Unanswered | NoResponders | Unavailable, error })
                if error.is_transient() =>
            {
                tracing::debug!(%error, ?delay, "repeating a request")
            }
            result => return result,
        }
        sleep(delay).await;
    }
    read().await
}

/// The error does not quote the answer: any subscriber of a subject can send one.
pub(super) fn parse_answer<T: DeserializeOwned>(action: &str, answer: &[u8]) -> Result<T, NatsError> {
    let malformed = |_| NatsErrorKind::Unanswered.because(action, "the answer is not one of JetStream");
    match serde_json::from_slice::<JetStreamAnswer>(answer).map_err(malformed)?.error {
        Some(refusal) => Err(refusal.into_error(action)),
        None => serde_json::from_slice(answer).map_err(malformed),
    }
}

/// The name of a stream or a consumer becomes one token of a subject.
pub(super) fn checked(name: &str) -> Result<&str, NatsError> {
    check_name(name).map_err(|error| NatsErrorKind::Invalid.because("send a request", &error.to_string()))?;
    Ok(name)
}

pub(super) fn unless_missing<T>(
    result: Result<T, NatsError>,
    missing: &[NatsErrorKind],
) -> Result<Option<T>, NatsError> {
    match result {
        Err(error) if missing.contains(&error.kind) => Ok(None),
        result => result.map(Some),
    }
}
