//! Undoes a replay or discard without a cluster: restores its originals, or the selected ones.

use std::collections::BTreeSet;
use std::io::{IsTerminal, stdin, stdout};

use jiff::Timestamp;
use redrive_dead_letter::message::Message;
use redrive_replay::inspection::search::TextSearch;
use redrive_replay::selection::{CompiledSelection, SelectionAnswer};
use redrive_replay::settings::RunFence;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::Selection;
use redrive_topology::formatting::counted;

use super::unfinished::UnfinishedArchiveArguments;
use super::{RestoreCommandError, RestoreRequest, choose_queue, restore_file, to_messages};
use crate::actions::replay::direct_replay::earlier_files::ReplayFiles;
use crate::actions::restore::{ExportFile, ExportMessages, UndoFiles};
use crate::cli::CommandError;
use crate::cli::cluster::Cluster;
use crate::cli::confirm::ask;
use crate::cli::flags::accept_loss::ExitArgument;
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::flags::queue_access::{ChosenQueue, QueueArguments};
use crate::cli::outcome::CommandOutcome;
use crate::cli::render::escape::clean;
use crate::cli::{print, print_problem};

pub(in crate::cli) struct ArchiveUndo<'a> {
    pub(in crate::cli) name: String,
    /// The files that this machine has of the replay.
    pub(in crate::cli) files: Option<ReplayFiles>,
    pub(in crate::cli) queue: QueueArguments,
    pub(in crate::cli) select: Selection,
    pub(in crate::cli) search: Option<TextSearch>,
    pub(in crate::cli) justification: String,
    pub(in crate::cli) is_dry_run: bool,
    pub(in crate::cli) is_confirmed: bool,
    pub(in crate::cli) accepted: &'a [ExitArgument],
    pub(in crate::cli) broker: &'a BrokerAccess,
    pub(in crate::cli) cluster: &'a Cluster,
}

/// The selected messages of one archive, and the lines that a killed replay has not removed from the queue.
type SelectedArchive = (ExportMessages, Option<BTreeSet<u64>>);

impl ArchiveUndo<'_> {
    pub(in crate::cli) async fn run(mut self) -> Result<CommandOutcome, CommandError> {
        let chosen = choose_queue(&self.queue, self.broker, self.cluster).await?;
        let local = self.files.take();
        let name = &self.name;
        let files = match UndoFiles::find(name, local, &chosen.queue, &chosen.broker, &chosen.stop).await {
            Ok(files) => files,
            Err(error) if error.is_refusal() => return Ok(refuse(&error.to_string())),
            Err(error) => return Err(RestoreCommandError::FindOriginals(Box::new(error)).into()),
        };
        if files.paths.is_empty() {
            print(&format!("Nothing is left to undo of {}.\n", clean(name)));
            return Ok(CommandOutcome::Success);
        }
        let (archives, count) = self.select_messages(&files, &chosen)?;
        let words = chosen.capabilities().words;
        let selected = counted(count, words.message);
        if count == 0 {
            return Ok(refuse(&format!("no {} of {name} matches the selection", words.message)));
        }
        print_plan(&selected, files.was_delivered, &chosen);
        if self.is_dry_run {
            return Ok(CommandOutcome::Success);
        }
        if !self.is_confirmed {
            if !stdin().is_terminal() || !stdout().is_terminal() {
                let _ = print_problem("there is no terminal on which to confirm the undo: add --yes");
                return Ok(CommandOutcome::Failed);
            }
            if !ask(format!("Restore {selected}?")).await? {
                return Err(RestoreCommandError::NotConfirmed.into());
            }
        }
        let request =
            RestoreRequest { broker: self.broker, accepted: self.accepted, allows_duplicates: false };
        for (messages, undeleted_lines) in archives {
            restore_file(messages, BTreeSet::new(), undeleted_lines.as_ref(), &chosen, &request).await?;
        }
        Ok(CommandOutcome::Success)
    }

    /// The archives that have selected messages, and the number of those.
    fn select_messages(
        &self,
        files: &UndoFiles,
        chosen: &ChosenQueue,
    ) -> Result<(Vec<SelectedArchive>, u64), CommandError> {
        let queue = &chosen.queue;
        let mut problems = Vec::new();
        let criteria =
            self.select.to_criteria(queue.queues.clone(), true, SettingNames::Flags, &mut problems);
        let selection = CompiledSelection::new(criteria, true).ok().filter(|_| problems.is_empty());
        let selection = selection.ok_or_else(|| {
            RestoreCommandError::InvalidSelection(SettingNames::Flags.describe_problems(&problems))
        })?;
        let fence = RunFence::at(0, Timestamp::now());
        let limit = self.select.limit.map_or(u64::MAX, i64::unsigned_abs);
        let mut count = 0;
        let mut is_selected = |message: &Message| {
            let is_match = count < limit
                && selection.answer(message, fence) == SelectionAnswer::Yes
                && self.search.as_ref().is_none_or(|search| queue.search(search, message).is_ok());
            count += u64::from(is_match);
            is_match
        };
        let mut archives = Vec::new();
        for path in &files.paths {
            let mut file = ExportFile::open(path)
                .map_err(|source| RestoreCommandError::OpenFile { input: path.clone(), source })?;
            let undeleted_lines = UnfinishedArchiveArguments::default()
                .undeleted_lines(&mut file)
                .map_err(RestoreCommandError::UnfinishedArchive)?;
            let mut messages = ExportMessages {
                skipped_lines: undeleted_lines.clone().unwrap_or_default(),
                justification: self.justification.clone(),
                undone_replay: Some(self.name.clone()),
                ..to_messages(file, path, chosen)
            };
            if messages
                .retain(&mut is_selected)
                .map_err(|error| RestoreCommandError::CheckFile(Box::new(error)))?
                > 0
            {
                archives.push((messages, undeleted_lines));
            }
        }
        Ok((archives, count))
    }
}

fn print_plan(selected: &str, was_delivered: bool, chosen: &ChosenQueue) {
    print(&format!(
        "The undo restores up to {selected} to {}. It skips those that are there, or that this machine has brought back before.\n",
        clean(&chosen.queue.name)
    ));
    if was_delivered {
        eprintln!(
            "warning: consumers have already received them, and a replay of the restored ones delivers them a second time"
        );
    } else if !chosen.capabilities().has_ledger {
        eprintln!(
            "warning: if a colleague has restored and replayed them on another machine, that is unknown here"
        );
    }
}

fn refuse(why: &str) -> CommandOutcome {
    let _ = print_problem(clean(why));
    CommandOutcome::Refused
}
