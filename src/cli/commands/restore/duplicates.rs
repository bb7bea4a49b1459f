//! Asks before a restore adds messages that the queue already has.

use std::io::{IsTerminal as _, stdin, stdout};

use redrive_dead_letter::message::broker::BrokerKind;

use super::command_error::RestoreCommandError;
use crate::actions::restore::{QueueRestore, RestoreError};
use crate::cli::CommandError;
use crate::cli::confirm::ask;
use crate::cli::flags::queue_access::ChosenQueue;
use crate::cli::render::escape::clean;

/// Whether the user wants to go on. A script is not asked, and its restore reads nothing.
pub(super) async fn confirm(restore: &mut QueueRestore, chosen: &ChosenQueue) -> Result<bool, CommandError> {
    // Kafka's ledger prevents duplicates, a read of SQS is billed, and NATS gives a copy another fingerprint.
    if chosen.capabilities().kind != BrokerKind::RabbitMq || !stdin().is_terminal() || !stdout().is_terminal()
    {
        return Ok(true);
    }
    let queued = match restore.read_queue(&chosen.stop).await {
        Ok(queued) => queued,
        Err(RestoreError::Interrupted) => return Ok(false),
        Err(error) => {
            eprintln!("warning: the queue was not checked for these messages: {}", clean(&error.to_string()));
            return Ok(true);
        }
    };
    if !queued.is_complete {
        eprintln!("warning: only a part of the queue could be checked for these messages");
    }
    let duplicates =
        restore.find_duplicates(queued).map_err(|error| RestoreCommandError::CheckFile(Box::new(error)))?;
    let count = duplicates.count();
    let total = restore.total();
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
    Ok(ask(format!("Restore all {total}, including the {count} duplicates?")).await?)
}
