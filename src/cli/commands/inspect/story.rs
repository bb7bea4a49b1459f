//! The stories of the messages that a search of `redrive inspect` matches, with the commands that undo their discards.

use std::fmt::Write as _;

use redrive_brokers::address_guard::AddressGuard;
use redrive_dead_letter::rewrite::header::SUPERSEDED;
use redrive_replay::inspection::story::{CopyPlace, MessageStory, StoryEvent, StoryState, UndoSource};
use serde::Serialize;

use super::InspectArguments;
use crate::actions::read::inspect::InspectReport;
use crate::actions::read::story::{
    AuditStreamGap, MAX_WAITING_MATCHES, StoryQuery, StoryReport, StorySearch, default_directories,
};
use crate::cli::commands::audit::find_operators_stream;
use crate::cli::commands::replay::text::paragraph;
use crate::cli::flags::queue_access::ChosenQueue;
use crate::cli::render::escape::clean;
use crate::cli::render::suggested_command::SuggestedCommand;

/// The number of stories in the short output.
const SHORT_STORIES: usize = 5;
const TIME_COLUMNS: usize = 20;
const UNKNOWN_TIME: &str = "time unknown";

/// The key `history` of the JSON output. Its strings are escaped.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ShownStories {
    stories: Vec<ShownStory>,
    searched: Vec<String>,
    not_searched: Vec<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ShownStory {
    #[serde(flatten)]
    story: MessageStory,
    #[serde(skip_serializing_if = "Option::is_none")]
    undo_command: Option<String>,
    /// The advice on an undo, with its command.
    #[serde(skip)]
    undo_text: String,
}

impl InspectArguments {
    /// `None` unless the inspection is a search of the dead-letter queue.
    pub(super) async fn search_history(
        &self,
        chosen: &ChosenQueue,
        query: StoryQuery,
        report: &mut InspectReport,
    ) -> Option<ShownStories> {
        let evidence = report.evidence.take().filter(|_| self.queue.is_dead_letter_queue())?;
        if report.shown() > MAX_WAITING_MATCHES {
            return Some(self.to_history(
                chosen,
                StoryReport::of_many_matches(&chosen.queue, chosen.capabilities().words.messages),
            ));
        }
        let cluster = match chosen.pipeline {
            Some(_) => self.cluster.connect().await.ok(),
            None => None,
        };
        let stream = match &cluster {
            Some(cluster) => find_operators_stream(cluster).await,
            None => Err(AuditStreamGap::NoCluster),
        };
        let search = StorySearch {
            query,
            queue: &chosen.queue,
            broker: &*chosen.broker.client(),
            cluster: cluster.as_ref(),
            audit_stream: stream.map(|address| address.to_client(&AddressGuard::new(true, []))),
            directories: default_directories(),
            scan_limit: self.scan_limit,
            stop: &chosen.stop,
        };
        Some(self.to_history(chosen, Box::pin(search.run(evidence)).await))
    }

    fn to_history(&self, chosen: &ChosenQueue, report: StoryReport) -> ShownStories {
        let to_shown = |mut story: MessageStory| {
            let command = story.undo.as_ref().and_then(|source| self.undo_command(chosen, source));
            story.strings_mut().for_each(|text| *text = clean(text));
            let undo_text = describe_undo(&story, command.as_ref());
            ShownStory { story, undo_command: command.map(|command| command.to_string()), undo_text }
        };
        let clean_all = |texts: Vec<String>| texts.iter().map(|text| clean(text)).collect();
        ShownStories {
            stories: report.stories.into_iter().map(to_shown).collect(),
            searched: clean_all(report.searched),
            not_searched: clean_all(report.not_searched),
        }
    }

    /// `None` if it would need an export, and the pipeline hides a part of that.
    fn undo_command(&self, chosen: &ChosenQueue, source: &UndoSource) -> Option<SuggestedCommand> {
        let queue = &chosen.queue;
        let on_queue = |words: &[&str], name: &str| {
            self.queue.command_on(words, queue, name, &self.broker, &self.cluster)
        };
        let fingerprint = [("--fingerprint", source.fingerprint.to_string())];
        let in_pipeline = chosen.pipeline.as_ref().and_then(|pipeline| {
            source.replay_in(pipeline.metadata.namespace.as_deref()?, &pipeline.dead_letter_queues())
        });
        if let Some(replay) = in_pipeline {
            return Some(
                SuggestedCommand::new(&["undo", replay]).with(self.cluster.flags()).with(fingerprint),
            );
        }
        let can_export = queue.allows_bodies && queue.headers.is_none();
        let export = match &source.place {
            CopyPlace::Archive(file) => {
                return Some(on_queue(&["restore", file], &queue.name).with(fingerprint));
            }
            CopyPlace::Originals(name)
                if chosen.pipeline.as_ref()?.dead_letter_queues().contains(&name.as_str()) =>
            {
                let pipeline = chosen.pipeline.as_ref()?.metadata.name.as_deref()?;
                let replay = SuggestedCommand::new(&["replay", pipeline]).with(self.cluster.flags());
                let from = [("--from", format!("queue:{name}")), ("--header", format!("{SUPERSEDED}=true"))];
                return Some(replay.with(from).with(fingerprint).with([("-j", "REASON")]));
            }
            CopyPlace::Originals(name) => on_queue(&["export"], name).with(fingerprint),
            CopyPlace::Settled => {
                on_queue(&["export"], &queue.name).with([("--message-id", source.id.as_ref()?)])
            }
            CopyPlace::Queue(_) | CopyPlace::Moved => return None,
        };
        can_export.then(|| export.pipe(on_queue(&["restore", "-"], &queue.name)))
    }
}

fn describe_undo(story: &MessageStory, command: Option<&SuggestedCommand>) -> String {
    let advice = match (story.state, command) {
        (StoryState::Discarded, Some(_)) => "To undo the discard:",

        (_, None) if story.undo.is_some() => {
            "To get it back, the pipeline must show its body and all headers. Or search with --broker and --queue."
        }
        (StoryState::Discarded, None) => "No copy was found from which to undo the discard.",
        _ => return String::new(),
    };
    format!("{advice}\n{}", command.map(SuggestedCommand::to_block).unwrap_or_default())
}

impl ShownStories {
    pub(super) fn has_stories(&self) -> bool {
        !self.stories.is_empty()
    }

    pub(super) fn describe_stories(&self, is_short: bool) -> String {
        let mut out = String::new();
        let count = if is_short { SHORT_STORIES } else { usize::MAX };
        for ShownStory { story, undo_text, .. } in self.stories.iter().take(count) {
            let _ = writeln!(out, "\n{} {}", story.name(), story.describe_state());
            story.events.iter().for_each(|event| describe_event(&mut out, event));
            out += undo_text;
        }
        if let unlisted @ 1.. = self.stories.len().saturating_sub(count) {
            let _ = writeln!(out, "\n{unlisted} more: narrow the search, or add --details");
        }
        out
    }

    /// `known` has the gaps that the report of the queue itself names.
    pub(super) fn describe_places(&self, known: &[String]) -> String {
        let mut out = String::new();
        paragraph(&mut out, "Searched: ", &self.searched.join("; "));
        for gap in self.not_searched.iter().filter(|gap| !known.contains(gap)) {
            paragraph(&mut out, "Not searched: ", gap);
        }
        out
    }
}

fn describe_event(out: &mut String, event: &StoryEvent) {
    let time = event.time.map_or_else(|| UNKNOWN_TIME.to_owned(), |time| time.to_string());
    let _ = writeln!(out, "  {time:TIME_COLUMNS$}  {}", event.describe());
    if let Some(replay) = &event.actor.replay {
        let _ = writeln!(out, "  {:TIME_COLUMNS$}  in {replay}", "");
    }
}
