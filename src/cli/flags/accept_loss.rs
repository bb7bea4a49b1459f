//! The flag `--accept-loss` of replays and restores.

use redrive_resources::AcceptedLoss;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub(in crate::cli) enum ExitArgument {
    Rejection,
    Expiry,
    Overflow,
    QueueDeletion,
    DlqOverflow,
}

/// Converts the flag's values and removes duplicates.
pub(in crate::cli) fn to_accepted_losses(exits: &[ExitArgument]) -> Vec<AcceptedLoss> {
    let distinct = std::collections::BTreeSet::from_iter(exits);
    let to_loss = |exit: &ExitArgument| match exit {
        ExitArgument::Rejection => AcceptedLoss::Rejection,
        ExitArgument::Expiry => AcceptedLoss::Expiry,
        ExitArgument::Overflow => AcceptedLoss::Overflow,
        ExitArgument::QueueDeletion => AcceptedLoss::QueueDeletion,
        ExitArgument::DlqOverflow => AcceptedLoss::DlqOverflow,
    };
    distinct.into_iter().map(to_loss).collect()
}
