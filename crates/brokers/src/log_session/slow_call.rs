//! Keeps the engine from giving up on a call that a broker's quota delays.

use std::time::Duration;

use crate::interface::{SessionOutput, SessionSignal};

const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// `call` must have a time limit of its own.
pub(super) async fn report_wait<T>(output: &SessionOutput, call: impl Future<Output = T>) -> T {
    let mut call = std::pin::pin!(call);
    loop {
        if let Ok(result) = tokio::time::timeout(REPORT_INTERVAL, &mut call).await {
            return result;
        }
        tracing::info!("waiting for the broker, which may apply a quota");
        // Without a driver, nothing times out.
        let _ = output.signal(SessionSignal::StillWaiting).await;
    }
}
