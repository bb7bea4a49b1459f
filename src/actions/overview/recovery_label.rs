//! The state of recovery in the words that commands, the console and the runbooks share.

use redrive_resources::{RecoveryState, RecoveryStatus};

/// Two or three words for the state and its reason.
pub(crate) fn recovery_label(status: &RecoveryStatus) -> &'static str {
    match status.state {
        _ if status.staleness(jiff::Timestamp::now()).is_some() => "Recovery out of date",
        RecoveryState::Waiting if status.reason == "GivenUp" => "Messages given up",
        RecoveryState::Waiting if status.reason == "Unknown" => "Test result unknown",
        RecoveryState::Waiting if status.reason == "Outage" => "Outage",
        RecoveryState::Waiting => "Recovery waiting",
        RecoveryState::Idle if status.given_up > Some(0) => "Messages given up",
        RecoveryState::Idle => "Recovery idle",
        RecoveryState::Replaying => "Recovering",
        RecoveryState::Blocked => "Recovery blocked",
    }
}
