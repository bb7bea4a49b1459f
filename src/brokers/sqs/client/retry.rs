//! The time limit of a request, and the pauses between its attempts.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::{Instant, sleep, timeout};

use super::errors::CallFailure;

pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// No attempt starts later, so a call ends well within a lease and within the five minutes of deduplication.
const RETRY_TIME: Duration = Duration::from_secs(30);
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const MAX_RETRIES: u32 = 7;

pub(super) struct Backoff {
    began: Instant,
    retries: u32,
}

impl Backoff {
    pub(super) fn start() -> Self {
        Self { began: Instant::now(), retries: 0 }
    }

    /// Waits for the next attempt. False if there is none.
    pub(super) async fn pause(&mut self) -> bool {
        if self.retries == MAX_RETRIES || self.began.elapsed() > RETRY_TIME {
            return false;
        }
        let percent = 50 + (random() % 50) as u32;
        tracing::debug!(retries = self.retries, "repeating a request");
        sleep(FIRST_PAUSE * (1 << self.retries) * percent / 100).await;
        self.retries += 1;
        true
    }
}

pub(super) async fn call_once<T, E: Into<CallFailure>>(
    limit: Duration,
    request: BoxFuture<'_, Result<T, E>>,
) -> Result<T, CallFailure> {
    timeout(limit, request).await.map_err(|_| CallFailure::Timeout)?.map_err(Into::into)
}

/// For a request that does no harm if it takes effect twice.
pub(super) async fn call_with_retries<'a, T, E: Into<CallFailure>>(
    request: impl Fn() -> BoxFuture<'a, Result<T, E>>,
) -> Result<T, CallFailure> {
    let mut backoff = Backoff::start();
    loop {
        match call_once(REQUEST_TIMEOUT, request()).await {
            Err(failure) if failure.is_transient() && backoff.pause().await => {}
            result => return result,
        }
    }
}

/// An id by which SQS tells a repeated request from a new one.
pub(in crate::brokers::sqs) fn unique_id() -> String {
    format!("redrive-{:016x}{:016x}", random(), random())
}

fn random() -> u64 {
    RandomState::new().hash_one(())
}
