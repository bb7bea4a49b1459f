//! The questions about the ledger and unknown facts. A script answers them with flags.

use std::path::{Path, PathBuf};

use redrive_brokers::interface::LedgerState;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_resources::DlqReplaySpec;
use redrive_topology::formatting::shell_word;

use crate::actions::replay::direct_replay::ledger::ONLY_THIS_MACHINE;
use crate::cli::CommandError;
use crate::cli::commands::replay::ReplayArguments;
use crate::cli::commands::replay::error::ReplayStartError;
use crate::cli::commands::replay::text::clean;
use crate::cli::confirm::{ask, confirm, require_terminal};
use crate::cli::flags::queue_access::ChosenQueue;

pub(super) const NEEDS_UNKNOWN_FLAG: &str =
    "the plan has warnings about facts that are unknown: resolve them, or add --allow-unknown-settings";

fn may_ask(arguments: &ReplayArguments) -> bool {
    !arguments.yes && !arguments.dry_run && require_terminal().is_ok()
}

/// Settles where the replay is recorded. Returns why it must not start.
pub(super) async fn ask_before_plan(
    arguments: &ReplayArguments,
    chosen: &mut ChosenQueue,
    spec: &DlqReplaySpec,
) -> Result<Option<String>, CommandError> {
    let Some(mut ledger) = chosen.broker.client().storage().ledger(&chosen.queue.name).await? else {
        return Ok(None);
    };
    if let Some(file) = ledger.file.as_ref().filter(|file| !file.exists()) {
        eprintln!("warning: --ledger-file: {file:?} is a new file, so it lists no earlier replay");
    }
    arguments.broker.kafka.warn_of_new_ledger(&ledger);
    if let Some(replay) = &ledger.claimed_by {
        eprintln!(
            "warning: the replay {replay:?} has not ended. If it was killed, it may have published some of the \
             remaining records already, at most its --window"
        );
    }
    if let Some(commands) = &ledger.admin_commands {
        eprintln!("You may not write the shared ledger {:?}. An administrator can change that:", ledger.name);
        commands.iter().for_each(|command| eprintln!("  {}", clean(command)));
        if ledger.file.is_some() {
            eprintln!("warning: {ONLY_THIS_MACHINE}\n");
        } else if may_ask(arguments) {
            ledger = switch_to_file(arguments, chosen, spec).await?;
        } else if let Some(why) = ledger.refusal.as_ref().filter(|_| !spec.dry_run) {
            return Ok(Some(format!("{why}. To keep it only on this machine, add --ledger-file FILE")));
        }
    }
    let file = default_file(chosen);
    if ledger.file.is_none() && Path::new(&file).exists() {
        return Ok(Some(format!(
            "the file {file:?} lists earlier replays: pass it as --ledger-file, or remove it if a replay has copied it into {:?}",
            ledger.name
        )));
    }
    Ok(None)
}

fn default_file(chosen: &ChosenQueue) -> String {
    format!("{}.ledger.jsonl", chosen.queue.name)
}

async fn switch_to_file(
    arguments: &ReplayArguments,
    chosen: &mut ChosenQueue,
    spec: &DlqReplaySpec,
) -> Result<LedgerState, CommandError> {
    let file = default_file(chosen);
    let shown = clean(&shell_word(&file));
    if !confirm(&format!("\n{ONLY_THIS_MACHINE}\nKeep the ledger in the file {shown}?"))? {
        return Err(ReplayStartError::NotConfirmed(spec.operation(), BrokerKind::Kafka).into());
    }
    eprintln!("Add --ledger-file {shown} to later commands.\n");
    let mut access = arguments.broker.clone().or_environment();
    access.kafka.ledger = Some(PathBuf::from(file));
    chosen.broker = access.connect().await?;
    Ok(chosen.broker.client().storage().ledger(&chosen.queue.name).await?.unwrap_or_default())
}

pub(super) async fn confirm_unknown_facts(
    spec: &DlqReplaySpec,
    broker: BrokerKind,
) -> Result<(), CommandError> {
    if ask("The plan has warnings about facts that are unknown. Continue anyway?".to_owned()).await? {
        return Ok(());
    }
    Err(ReplayStartError::NotConfirmed(spec.operation(), broker).into())
}
