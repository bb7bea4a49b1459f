//! The exit codes of all commands.

use std::process::ExitCode;

use redrive_resources::conditions::ReplayReason;

/// The result of a command, from best to worst, so that the maximum of several results is the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CommandOutcome {
    /// The command has succeeded. A replay has moved all selected messages, and a comparison has found nothing to change.
    Success,
    /// The command has succeeded, and there are changes to make or mistakes to correct.
    Changes,
    /// Completed, but some selected messages could not be moved.
    WithFailures,
    /// All selected messages were moved, but some failed again.
    Returned,
    /// The replay waits for approval.
    AwaitingApproval,
    /// Stopped by the replay guard or a limit, or cancelled by a user.
    Stopped,
    /// Refused: no message was moved.
    Refused,
    /// An error in the input, the cluster, the broker, the machine or the replay.
    Failed,
}

impl CommandOutcome {
    pub(super) fn exit_code(self) -> ExitCode {
        ExitCode::from(self.number())
    }

    const fn number(self) -> u8 {
        match self {
            Self::Success => 0,
            Self::Failed => 1,
            Self::Changes => 2,
            Self::WithFailures => 3,
            Self::Stopped => 4,
            Self::AwaitingApproval => 5,
            Self::Refused => 6,
            Self::Returned => 7,
        }
    }

    pub(super) fn of_replay(result: ReplayReason) -> Self {
        use ReplayReason::{
            AlreadyRun, ApprovalExpired, ApprovalMismatch, ApprovalUnverifiable, Cancelled, Completed,
            CompletedWithFailures, DeadlineExceeded, InvalidSpec, MessagesReturned, PipelineNotFound,
            PreflightFailed, ScanLimitReached, Stopped, Unroutable,
        };
        match result {
            Completed => Self::Success,
            CompletedWithFailures => Self::WithFailures,
            MessagesReturned => Self::Returned,
            Stopped | Cancelled | DeadlineExceeded | ScanLimitReached | Unroutable => Self::Stopped,
            PreflightFailed | PipelineNotFound | InvalidSpec | AlreadyRun | ApprovalUnverifiable
            | ApprovalExpired | ApprovalMismatch => Self::Refused,
            // `Failed`. The remaining reasons never end a replay.
            _ => Self::Failed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terminal_reasons_map_to_their_exit_codes() {
        let number = |reason: ReplayReason| CommandOutcome::of_replay(reason).number();
        assert_eq!(number(ReplayReason::Completed), 0);
        assert_eq!(number(ReplayReason::Failed), 1);
        assert_eq!(number(ReplayReason::CompletedWithFailures), 3);
        assert_eq!(number(ReplayReason::MessagesReturned), 7);
        for reason in [
            ReplayReason::Stopped,
            ReplayReason::Cancelled,
            ReplayReason::DeadlineExceeded,
            ReplayReason::ScanLimitReached,
            ReplayReason::Unroutable,
        ] {
            assert_eq!(number(reason), 4, "{reason}");
        }
        for reason in [
            ReplayReason::PreflightFailed,
            ReplayReason::PipelineNotFound,
            ReplayReason::InvalidSpec,
            ReplayReason::AlreadyRun,
            ReplayReason::ApprovalUnverifiable,
        ] {
            assert_eq!(number(reason), 6, "{reason}");
        }
    }
}
