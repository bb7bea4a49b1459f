//! The time limit of a request, and the pauses between its attempts.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder};
use futures::future::BoxFuture;
use tokio::time::{Instant, sleep, timeout};

use super::errors::CallFailure;

pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// No attempt starts later, so a call ends well within a lease and within the five minutes of deduplication.
const RETRY_TIME: Duration = Duration::from_secs(30);
/// The jitter makes each pause up to twice as long.
const PAUSES: ExponentialBuilder =
    ExponentialBuilder::new().with_min_delay(Duration::from_millis(25)).with_jitter().with_max_times(7);

pub(super) struct Backoff {
    began: Instant,
    pauses: ExponentialBackoff,
}

impl Backoff {
    pub(super) fn start() -> Self {
        Self { began: Instant::now(), pauses: PAUSES.build() }
    }

    /// Waits for the next attempt. False if there is none.
    pub(super) async fn pause(&mut self) -> bool {
        let Some(pause) = self.pauses.next().filter(|_| self.began.elapsed() <= RETRY_TIME) else {
            return false;
        };
        tracing::debug!(?pause, "repeating a request");
        sleep(pause).await;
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
pub(in crate::sqs) fn unique_id() -> String {
    format!("redrive-{:016x}{:016x}", random(), random())
}

fn random() -> u64 {
    RandomState::new().hash_one(())
}
