//! The signals that stop a command: Ctrl-C, SIGTERM, and SIGHUP from a closed terminal.

use std::io::{IsTerminal as _, stdout};
use std::time::{Duration, Instant};

use futures::stream::{self, Stream, StreamExt as _};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// A signal that follows the first one this soon is the same request. `timeout` sends each signal twice: to the process,
/// and to its group.
const SAME_REQUEST: Duration = Duration::from_millis(200);

#[derive(Debug, thiserror::Error)]
#[error("signals can't be received: {0}")]
pub(super) struct SignalError(#[source] std::io::Error);

/// Cancels the token on the first signal, and ends the process on the second SIGINT or SIGTERM.
pub(super) fn stop_on_signals(shutdown: CancellationToken) -> Result<(), SignalError> {
    let mut signals = stop_signals()?;
    tokio::spawn(async move {
        let mut requests = StopRequests::default();
        while let Some(kind) = signals.next().await {
            if requests.is_second(kind, Instant::now()) {
                tracing::warn!("received a second signal to stop: exiting without finishing running work");
                std::process::exit(1);
            }
            tracing::info!("received a signal to stop: finishing running work");
            shutdown.cancel();
        }
    });
    Ok(())
}

#[derive(Default)]
struct StopRequests {
    first: Option<Instant>,
}

impl StopRequests {
    /// SIGHUP never counts: both the shell and the kernel send it when a terminal closes.
    fn is_second(&mut self, kind: SignalKind, now: Instant) -> bool {
        kind != SignalKind::hangup() && now - *self.first.get_or_insert(now) > SAME_REQUEST
    }
}

/// Completes on the first signal.
pub(super) fn interruption() -> Result<impl Future<Output = ()>, SignalError> {
    Ok(stop_signals()?.take(1).for_each(|_| async {}))
}

fn stop_signals() -> Result<impl Stream<Item = SignalKind> + Unpin, SignalError> {
    // A handler would undo `nohup`.
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let has_nohup = runs_under_nohup(&status, stdout().is_terminal());
    let kinds = [SignalKind::interrupt(), SignalKind::terminate()];
    let listen = |kind| {
        let mut signal = signal(kind).map_err(SignalError)?;
        Ok(stream::poll_fn(move |context| signal.poll_recv(context)).map(move |()| kind))
    };
    kinds
        .into_iter()
        .chain((!has_nohup).then(SignalKind::hangup))
        .map(listen)
        .collect::<Result<stream::SelectAll<_>, _>>()
}

/// Without `/proc`, as on macOS, the status is empty, and only the redirected output indicates `nohup`.
fn runs_under_nohup(process_status: &str, prints_to_terminal: bool) -> bool {
    ignores_hangup(process_status).unwrap_or(!prints_to_terminal)
}

/// Whether SIGHUP is ignored. It is the lowest bit of the hexadecimal `SigIgn` mask.
fn ignores_hangup(process_status: &str) -> Option<bool> {
    let mask = process_status.lines().find(|line| line.starts_with("SigIgn:"))?;
    Some(mask.chars().last()?.to_digit(16)? & 1 == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_signal_is_a_second_request() {
        let start = Instant::now();
        let mut requests = StopRequests::default();
        let signals = [
            (SignalKind::hangup(), 0),
            (SignalKind::terminate(), 1_000),
            (SignalKind::terminate(), 1_020),
            (SignalKind::hangup(), 2_000),
            (SignalKind::interrupt(), 2_000),
        ];
        let are_second =
            signals.map(|(kind, millis)| requests.is_second(kind, start + Duration::from_millis(millis)));
        assert_eq!(are_second, [false, false, false, false, true]);
    }

    #[test]
    fn nohup_is_recognised_by_the_ignored_signals() {
        let statuses = ["SigBlk:\t0000\nSigIgn:\t1007\n", "SigIgn:\t1006\nSigCgt:\t0001\n", ""];
        assert_eq!(statuses.map(ignores_hangup), [Some(true), Some(false), None]);
    }

    #[test]
    fn nohup_is_assumed_without_proc_only_if_the_output_is_redirected() {
        assert_eq!([false, true].map(|is_terminal| runs_under_nohup("", is_terminal)), [true, false]);
    }
}
