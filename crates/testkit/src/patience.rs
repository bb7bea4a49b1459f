//! Waits for conditions, with timeouts that tolerate a slow machine.

use std::time::{Duration, Instant};

/// How long the state may stay unchanged before a test fails.
pub const PATIENCE: Duration = Duration::from_secs(240);

/// Upper limit of one wait, even if the state keeps changing.
const LONGEST: Duration = Duration::from_secs(1_200);

/// The initial polling interval. It grows to an eighth of the time waited so far, up to `LONGEST_STEP`, because each
/// check loads the broker or the API server, and many tests wait in parallel.
pub const STEP: Duration = Duration::from_millis(100);
const LONGEST_STEP: Duration = Duration::from_secs(1);

/// Waits until `check` returns `Ok`. Panics if its error has not changed for `PATIENCE`. Put the progress, such as a
/// count, into the error, so that a slow machine does not fail the test.
pub async fn eventually<T>(what: &str, check: impl AsyncFnMut() -> Result<T, String>) -> T {
    eventually_within(PATIENCE, what, check).await
}

/// Like `eventually` with its own timeout, for states that stay unchanged by design.
pub async fn eventually_within<T>(
    patience: Duration,
    what: &str,
    mut check: impl AsyncFnMut() -> Result<T, String>,
) -> T {
    let began = Instant::now();
    let (mut reason, mut since) = (String::new(), began);
    loop {
        let now = match check().await {
            Ok(answer) => return answer,
            Err(now) => now,
        };
        if now != reason {
            (reason, since) = (now, Instant::now());
        }
        let is_over = since.elapsed() > patience || began.elapsed() > LONGEST;
        assert!(!is_over, "{what}: not after {:?}; last seen: {reason}", began.elapsed());
        tokio::time::sleep((began.elapsed() / 8).clamp(STEP, LONGEST_STEP)).await;
    }
}
