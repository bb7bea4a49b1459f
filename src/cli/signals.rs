//! The signals that stop a command: Ctrl-C, SIGTERM, and SIGHUP from a closed terminal.

use std::io::{IsTerminal as _, stdout};

use futures::stream::{self, Stream, StreamExt as _};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

#[derive(Debug, thiserror::Error)]
#[error("signals can't be received: {0}")]
pub(super) struct SignalError(#[source] std::io::Error);

/// Cancels the token on the first signal, and ends the process on the second SIGINT or SIGTERM.
pub(super) fn stop_on_signals(shutdown: CancellationToken) -> Result<(), SignalError> {
    let mut signals = stop_signals()?;
    tokio::spawn(async move {
        let mut is_requested = false;
        while let Some(kind) = signals.next().await {
            // SIGHUP never counts as the second signal: both the shell and the kernel send it when a terminal closes.
            if kind != SignalKind::hangup() && std::mem::replace(&mut is_requested, true) {
                tracing::warn!("received a second signal to stop: exiting without finishing running work");
                std::process::exit(1);
            }
            tracing::info!("received a signal to stop: finishing running work");
            shutdown.cancel();
        }
    });
    Ok(())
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
    fn nohup_is_recognised_by_the_ignored_signals() {
        let statuses = ["SigBlk:\t0000\nSigIgn:\t1007\n", "SigIgn:\t1006\nSigCgt:\t0001\n", ""];
        assert_eq!(statuses.map(ignores_hangup), [Some(true), Some(false), None]);
    }

    #[test]
    fn nohup_is_assumed_without_proc_only_if_the_output_is_redirected() {
        assert_eq!([false, true].map(|is_terminal| runs_under_nohup("", is_terminal)), [true, false]);
    }
}
