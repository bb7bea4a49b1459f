//! The flags that edit messages, and their values before and after as text.

use std::fmt::Write as _;

use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::{DlqReplay, DlqReplaySpec, EditedHeader, ReplayEdit};
use tokio_util::sync::CancellationToken;

use super::error::{ReplayFlagError, ReplayStartError};
use super::flags::Header;
use crate::actions::access::cluster::Connected;
use crate::actions::input_file::{SizeLimit, read_text};
use crate::actions::replay::edit_examples::{EditExample, read_examples};
use crate::cli::render::escape::clean;
use crate::cli::signals::stop_on_signals;
use crate::cli::{CommandError, print};

const PATCH_LIMIT: SizeLimit = SizeLimit { mebibytes: 1, explanation: " and can't be a patch" };

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Edit")]
#[group(conflicts_with = "pipelines")]
pub(super) struct EditArguments {
    /// Set this header in each replayed message. Repeat the flag for several. With a pipeline, each edit needs
    /// replayPolicy.allowEdit, and is visible to all users who can read the DlqReplay.
    #[arg(long, value_name = "NAME=VALUE")]
    set_header: Vec<Header>,

    /// Remove this header. Repeat the flag for several.
    #[arg(long, value_name = "NAME")]
    remove_header: Vec<String>,

    /// Apply this JSON Patch (RFC 6902) to each body. A message to which it does not apply stays in the queue.
    #[arg(long, value_name = "JSON")]
    patch: Option<String>,

    /// Read the patch from a file, or from standard input for -.
    #[arg(long, value_name = "FILE", conflicts_with = "patch")]
    patch_file: Option<String>,
}

impl EditArguments {
    pub(super) fn add_to(&self, spec: &mut DlqReplaySpec) -> Result<(), ReplayFlagError> {
        let file = self.patch_file.as_ref().map(|file| read_text(file, PATCH_LIMIT)).transpose();
        let file = file.map_err(ReplayFlagError::PatchFile)?;
        let headers =
            self.set_header.iter().cloned().map(|Header { name, value }| EditedHeader { name, value });
        let edit = ReplayEdit {
            target: None,
            set_headers: headers.collect(),
            remove_headers: self.remove_header.clone(),
            patch: file.as_ref().or(self.patch.as_ref()).map(|text| text.trim().to_owned()),
        };
        if edit == ReplayEdit::default() {
            return Ok(());
        }
        if let Err(problems) = edit.compile() {
            return Err(ReplayFlagError::InvalidEdit(clean(
                &SettingNames::Flags.describe_problems(&problems),
            )));
        }
        spec.set_edit(edit).map_err(ReplayFlagError::UneditableTarget)
    }
}

pub(super) fn describe_examples(examples: &[EditExample]) -> String {
    if examples.is_empty() {
        return "The edit applies to no selected message in the queue.\n\n".to_owned();
    }
    let mut out = "Before (-) and after (+), in the first messages\n".to_owned();
    for EditExample { message, changes, note } in examples {
        let _ = writeln!(out, "  {}", clean(message));
        for [field, before, after] in changes {
            let _ =
                writeln!(out, "    {}\n      - {}\n      + {}", clean(field), clean(before), clean(after));
        }
        out.extend(note.iter().map(|note| format!("    {note}\n")));
    }
    out + "\n"
}

/// Prints the examples of a planned edit that has not started, or why the user can't see them.
///
/// Killing the read would reorder the queue, so once the read starts, Ctrl-C only cancels the returned token.
pub(in crate::cli) async fn print_examples(
    cluster: &Connected,
    replay: &DlqReplay,
) -> Result<CancellationToken, CommandError> {
    let stop = CancellationToken::new();
    if replay.spec.edit().is_some() && replay.plan().is_some() && replay.is_under_review() {
        stop_on_signals(stop.clone())?;
        print(&match Box::pin(read_examples(cluster, replay, &stop)).await {
            _ if stop.is_cancelled() => return Err(ReplayStartError::Interrupted.into()),
            Ok(examples) => describe_examples(&examples),
            Err(why) => format!("Before and after are not shown: {}\n\n", clean(&why)),
        });
    }
    Ok(stop)
}
