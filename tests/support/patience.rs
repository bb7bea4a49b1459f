//! Waiting for a cause, however slow the machine is.

#![allow(dead_code, unreachable_pub, reason = "each test binary uses its own part")]

use std::time::{Duration, Instant};

/// How long nothing may change before a test gives up.
pub const PATIENCE: Duration = Duration::from_secs(240);

/// Upper limit of one wait, also while the state keeps changing.
const LONGEST: Duration = Duration::from_secs(1_200);

/// How often a condition is checked at first, and at least. In between it is an eighth of the time
/// waited so far: a check costs the broker or the API server something, and many tests wait at a time.
pub const STEP: Duration = Duration::from_millis(100);
const LONGEST_STEP: Duration = Duration::from_secs(1);

/// Waits until `check` has an answer. Fails when the reason why it has none has not changed for
/// `PATIENCE`: put the progress into the reason, such as a count, and a slow machine fails nothing.
pub async fn eventually<T>(what: &str, check: impl AsyncFnMut() -> Result<T, String>) -> T {
    eventually_within(PATIENCE, what, check).await
}

/// The same with a patience of its own, for what stands still by design.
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
