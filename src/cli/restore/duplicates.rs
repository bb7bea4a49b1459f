//! Asks before a restore adds messages that the queue already has.

use std::io::{IsTerminal as _, stdin, stdout};

use redrive_replay::message::broker::BrokerKind;

use crate::actions::restore::{QueueRestore, RestoreError};
use crate::cli::confirm::{ConfirmError, ask};
use crate::cli::escape::clean;
use crate::cli::queue_access::ChosenQueue;

/// Whether the user wants to go on. A script is not asked, and its restore reads nothing.
pub(super) async fn confirm(
    restore: &mut QueueRestore,
    chosen: &ChosenQueue,
    total: u64,
) -> Result<bool, ConfirmError> {
    // Kafka's ledger prevents duplicates, a read of SQS is billed, and NATS gives a copy another fingerprint.
    if chosen.capabilities().kind != BrokerKind::RabbitMq || !stdin().is_terminal() || !stdout().is_terminal()
    {
        return Ok(true);
    }
    let duplicates = match restore.find_duplicates(&chosen.stop).await {
        Ok(duplicates) => duplicates,
        Err(RestoreError::Interrupted) => return Ok(false),
        Err(error) => {
            eprintln!("warning: the queue was not checked for these messages: {}", clean(&error.to_string()));
            return Ok(true);
        }
    };
    let count = duplicates.count();
    if count == 0 {
        return Ok(true);
    }
    eprintln!(
        "The queue already has {count} of these {total} messages, for example from an earlier restore."
    );
    let ask = async |question| chosen.stop.run_until_cancelled(ask(question)).await.unwrap_or(Ok(false));
    if count < total && ask(format!("Restore only the other {}?", total - count)).await? {
        restore.skip(duplicates);
        return Ok(true);
    }
    ask(format!("Restore all {total}, and have {count} of them twice?")).await
}
