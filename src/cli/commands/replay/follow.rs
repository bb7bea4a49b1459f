//! Follows a replay to its end, with a progress bar on a terminal and progress lines otherwise.
//!
//! Results go to standard output, and progress goes to standard error.

use std::io::{IsTerminal as _, Write as _};
use std::pin::pin;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use indicatif::{ProgressBar, ProgressStyle};
use kube::core::Status;
use kube::runtime::WatchStreamExt as _;
use kube::runtime::watcher::{self, watch_object};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::DlqReplay;
use redrive_resources::conditions::ReplayReason;

use super::edit::print_examples;
use super::listing::print_listing;
use super::short_text::ReplayText;
use super::text;
use crate::actions::access::cluster::Connected;
use crate::actions::error::refusal;
use crate::cli::render::output::OutputFormat;
use crate::cli::{CommandError, CommandOutcome, print};

/// The shortest time between two lines that only show progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// How long a replay may have no status before the user gets a hint.
const OPERATOR_PATIENCE: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Until {
    /// The replay has ended.
    Ended,
    /// The replay has ended or waits for approval.
    EndedOrAwaitsApproval,
    /// The replay has ended, or has a plan that can start.
    Planned,
}

/// Why the command no longer follows a replay.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum FollowError {
    #[error("{}", refusal(.0))]
    WatchRefused(#[source] Box<Status>),
    #[error("the API server ended the watch of {0}")]
    WatchEnded(String),
    #[error("the replay {0} was deleted before it had ended")]
    Deleted(String),
    #[error(
        "interrupted, but the replay continues. To follow or end it:\n  {follow_command}\n  {cancel_command}"
    )]
    Interrupted { follow_command: String, cancel_command: String },
}

/// The text of an error after which the watch is retried, or `Err` for a permanent one.
fn for_good(error: watcher::Error) -> Result<String, FollowError> {
    match &error {
        watcher::Error::InitialListFailed(kube::Error::Api(status))
        | watcher::Error::WatchStartFailed(kube::Error::Api(status))
            if (400..429).contains(&status.code) =>
        {
            Err(FollowError::WatchRefused(status.clone()))
        }
        other => Ok(crate::actions::error::chain(other)),
    }
}

/// The exit code, if `until` is reached.
fn ending(replay: &DlqReplay, until: Until) -> Option<CommandOutcome> {
    let status = replay.status.as_ref()?;
    if let Some(summary) = &status.summary {
        return Some(CommandOutcome::of_replay(summary.result));
    }
    if until == Until::Planned {
        return (status.plan.is_some() && replay.phase() != Some(ReplayReason::Planning))
            .then_some(CommandOutcome::Success);
    }
    let is_waiting = replay.spec.approval.is_none() && replay.phase() == Some(ReplayReason::AwaitingApproval);
    (until == Until::EndedOrAwaitsApproval && is_waiting).then_some(CommandOutcome::AwaitingApproval)
}

/// Whether the status still asks for an approval that the operator has not seen yet.
fn is_approval_unseen(replay: &DlqReplay) -> bool {
    replay.spec.approval.is_some()
        && replay.phase() == Some(ReplayReason::AwaitingApproval)
        && replay.succeeded().is_some_and(|phase| phase.observed_generation != replay.metadata.generation)
}

/// Shows the progress, as a bar on a terminal and as lines otherwise.
pub(in crate::cli) struct Screen {
    bar: Option<ProgressBar>,
    lines: ProgressLines,
    began: Instant,
    /// The hash of the last plan that the user has seen.
    pub(super) shown_plan: Option<String>,
    pub(super) text: ReplayText,
    output: OutputFormat,
    capabilities: Capabilities,
}

impl Screen {
    pub(in crate::cli) fn new(replay: &DlqReplay, output: OutputFormat, capabilities: Capabilities) -> Self {
        let shown_plan = replay.plan().map(|plan| plan.hash.clone());
        let bar = std::io::stderr().is_terminal().then(bar);
        Self {
            capabilities,
            bar,
            lines: ProgressLines::default(),
            began: Instant::now(),
            shown_plan,
            text: ReplayText::default(),
            output,
        }
    }

    /// Follows a replay. Fails if the replay is deleted before it has ended.
    ///
    /// Prints each plan except the one that `replay` already has. With JSON or YAML output, the result is the final
    /// resource.
    pub(super) async fn follow(
        mut self,
        cluster: &Connected,
        replay: &DlqReplay,
        until: Until,
    ) -> Result<CommandOutcome, CommandError> {
        let (last, ending) = self.watch(cluster, replay, until).await?;
        self.finish(cluster, &last).await.map(|()| ending)
    }

    /// Prints the last state. It can read the queue, so it handles Ctrl-C itself.
    pub(in crate::cli) async fn finish(
        self,
        cluster: &Connected,
        last: &DlqReplay,
    ) -> Result<(), CommandError> {
        self.clear_bar();
        if self.output == OutputFormat::Text {
            let stop = print_examples(cluster, last).await?;
            if last.spec.dry_run {
                print_listing(cluster, last, None, &stop, self.capabilities.words).await?;
            }
        }
        self.end(last);
        Ok(())
    }

    /// Shows the plan and the progress, and returns the last state.
    pub(in crate::cli) async fn watch(
        &mut self,
        cluster: &Connected,
        replay: &DlqReplay,
        until: Until,
    ) -> Result<(DlqReplay, CommandOutcome), FollowError> {
        let name = replay.metadata.name.clone().unwrap_or_default();
        let mut seen = pin!(watch_object(cluster.api::<DlqReplay>(), &name).default_backoff());
        let mut needs_hint = false;
        loop {
            let event = tokio::select! {
                event = seen.next() => event.ok_or_else(|| FollowError::WatchEnded(name.clone()))?,
                () = tokio::time::sleep(OPERATOR_PATIENCE), if std::mem::take(&mut needs_hint) => {
                    self.without_bar(|| eprintln!("no operator has responded yet: `redrive check` shows whether one is running"));
                    continue;
                }
            };
            match event {
                Ok(Some(found)) if found.metadata.uid == replay.metadata.uid => {
                    needs_hint = found.reported_status().is_none();
                    let ending = ending(&found, until);
                    self.show(&found, ending.is_some());
                    if let Some(ending) = ending {
                        return Ok((found, ending));
                    }
                }
                Ok(_) => return Err(FollowError::Deleted(name.clone())),
                Err(error) => self.trouble(&for_good(error)?),
            }
        }
    }

    /// The plan as text, unless the user has seen it.
    fn next_plan(&mut self, replay: &DlqReplay) -> Option<String> {
        let plan = replay.plan()?;
        let heading = match self.shown_plan.replace(plan.hash.clone()) {
            Some(shown) if shown == plan.hash => return None,
            Some(_) => "The plan was made again:\n",
            None => "",
        };
        let commands = super::outdated::suggest_commands([replay]);
        Some(format!("{heading}{}\n{commands}", self.text.plan(replay, plan, self.capabilities)))
    }

    pub(super) fn show(&mut self, replay: &DlqReplay, is_end: bool) {
        let words = self.capabilities.words;
        if let Some(plan) = self.next_plan(replay) {
            self.result(&plan);
        }
        let Some(bar) = &self.bar else {
            for line in self.lines.next(replay, is_end, self.began.elapsed(), words) {
                let _ = writeln!(std::io::stderr(), "{line}");
            }
            return;
        };
        if let Some(plan) = replay.plan() {
            bar.set_length(text::most(replay, plan).max(0).unsigned_abs());
        }
        if is_approval_unseen(replay) {
            return bar.set_message("waiting for the operator");
        }
        let mut message = text::phase(replay);
        let is_current =
            replay.succeeded().is_some_and(|phase| phase.observed_generation == replay.metadata.generation);
        let is_new = is_current && std::mem::replace(&mut self.lines.phase, message.clone()) != message;
        let is_waiting =
            |phase: &ReplayReason| matches!(phase, ReplayReason::Paused | ReplayReason::AwaitingApproval);
        if let Some(phase) = replay.phase().filter(is_waiting) {
            // The reason stays on the screen after the replay has continued.
            if is_new && !is_end {
                bar.suspend(|| drop(write!(std::io::stderr(), "{}", text::wrap(&message))));
            }
            message = phase.to_string();
        }
        if let Some(progress) = replay.progress() {
            bar.set_position(progress.replayed.max(0).unsigned_abs());
            let line = text::progress(replay, progress, words);
            message = if text::is_moving(replay) {
                progress.message.as_deref().map_or(line, text::clean)
            } else {
                format!("{message}  {line}")
            };
        }
        bar.set_message(fit_to_bar(message));
    }

    fn clear_bar(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }

    fn end(&self, replay: &DlqReplay) {
        let summary = replay.status.as_ref().and_then(|status| status.summary.as_ref());
        let text = match summary {
            Some(summary) => self.text.result(replay, summary, self.capabilities.words),
            None => format!("{}\n", text::phase(replay)),
        };
        self.output.print_resource(replay, &text::wrap_for(&std::io::stdout(), text));
    }

    fn trouble(&self, why: &str) {
        match &self.bar {
            Some(bar) => bar.set_message(fit_to_bar(format!("trying again: {why}"))),
            None => drop(writeln!(std::io::stderr(), "trying again: {why}")),
        }
    }

    /// Prints part of the result. It goes to standard error if standard output is reserved for JSON or YAML.
    pub(super) fn result(&self, text: &str) {
        self.without_bar(|| match self.output {
            OutputFormat::Text => drop(print(text)),
            OutputFormat::Json | OutputFormat::Yaml => eprint!("{text}"),
        });
    }

    fn without_bar(&self, show: impl FnOnce()) {
        match &self.bar {
            Some(bar) => bar.suspend(show),
            None => show(),
        }
    }
}

/// Moves a message below the bar if both don't fit into 80 columns.
fn fit_to_bar(message: String) -> String {
    const COLUMNS_AFTER_BAR: usize = 42;
    match message.chars().count() > COLUMNS_AFTER_BAR {
        true => format!("\n{}", text::wrap(&message).trim_end()),
        false => message,
    }
}

fn bar() -> ProgressBar {
    let bar = ProgressBar::no_length();
    if let Ok(style) = ProgressStyle::with_template("{bar:30} {percent:>3} %  {msg}") {
        bar.set_style(style);
    }
    bar
}

/// Selects the lines to print without a bar.
#[derive(Debug, Default)]
struct ProgressLines {
    phase: String,
    progress: String,
    /// When the last line about progress was written.
    last: Option<Duration>,
}

impl ProgressLines {
    /// Each new phase, and the progress at most every ten seconds. No line at the end, as the
    /// summary follows.
    fn next(&mut self, replay: &DlqReplay, is_end: bool, now: Duration, words: BrokerWords) -> Vec<String> {
        let mut lines = Vec::new();
        if is_end {
            return lines;
        }
        let phase = text::phase(replay);
        if phase != self.phase && !is_approval_unseen(replay) {
            lines.push(phase.clone());
            self.phase = phase;
        }
        let progress = replay.status.as_ref().and_then(|status| status.progress.as_ref());
        let Some(progress) = progress.map(|progress| text::progress(replay, progress, words)) else {
            return lines;
        };
        if progress != self.progress
            && self.last.is_none_or(|last| now.saturating_sub(last) >= PROGRESS_INTERVAL)
        {
            lines.push(progress.clone());
            self.progress = progress;
            self.last = Some(now);
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn replay(reason: &str, replayed: Option<i64>, approval: Value) -> DlqReplay {
        let progress = replayed.map(|replayed| {
            json!({
                "examined": 9, "matched": 9, "replayed": replayed, "failed": 0, "unroutable": 0, "nacked": 0,
                "quarantined": 0, "unmovable": 0, "skipped": 0, "duplicatesPossible": 0, "beyondFence": 0, "underWay": 0, "inFlight": 0,
            })
        });
        serde_json::from_value(json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay", "metadata": {"name": "r"},
            "spec": {
                "pipelineRef": {"name": "orders"}, "justification": "the fix is deployed", "approval": approval,
            },
            "status": {
                "conditions": [{
                    "type": "Succeeded", "status": "Unknown", "reason": reason, "message": "",
                    "lastTransitionTime": "2026-11-29T22:00:00Z",
                }],
                "progress": progress,
            },
        }))
        .unwrap()
    }

    #[test]
    fn request_for_approval_is_printed_only_if_the_operator_has_seen_the_approval() {
        let approval = json!({"approvedBy": "ben", "planHash": "a", "maxMessages": 1});
        let mut approved = replay("AwaitingApproval", None, approval);
        assert_eq!(
            ProgressLines::default().next(&approved, false, Duration::ZERO, Capabilities::RABBITMQ.words),
            ["AwaitingApproval"]
        );
        approved.metadata.generation = Some(2);
        assert_eq!(
            ProgressLines::default().next(&approved, false, Duration::ZERO, Capabilities::RABBITMQ.words),
            [""; 0]
        );
    }

    #[test]
    fn phase_is_printed_once_and_progress_at_most_every_ten_seconds() {
        let mut lines = ProgressLines::default();
        let at = Duration::from_secs;
        let running = |replayed| replay("Running", Some(replayed), Value::Null);
        let mut next =
            |replay: &DlqReplay, now| lines.next(replay, false, at(now), Capabilities::RABBITMQ.words);
        assert_eq!(next(&replay("Planning", None, Value::Null), 0), ["Planning"]);
        assert_eq!(next(&replay("Planning", None, Value::Null), 1), [""; 0]);
        assert_eq!(next(&running(1), 2), ["Running", "1 moved, 9 read"]);
        assert_eq!(next(&running(2), 3), [""; 0]);
        assert_eq!(next(&running(3), 12), ["3 moved, 9 read"]);
        assert_eq!(next(&running(3), 30), [""; 0]);
        // No line at the end, because the summary follows.
        assert_eq!(
            lines.next(
                &replay("Completed", Some(9), Value::Null),
                true,
                at(60),
                Capabilities::RABBITMQ.words
            ),
            [""; 0]
        );
    }

    #[test]
    fn awaiting_approval_ends_following_only_if_requested() {
        let waiting = replay("AwaitingApproval", None, Value::Null);
        assert_eq!(ending(&waiting, Until::EndedOrAwaitsApproval), Some(CommandOutcome::AwaitingApproval));
        assert_eq!(ending(&waiting, Until::Ended), None);
        // Approved a moment ago, and not seen by the operator yet.
        let approval = json!({"approvedBy": "a", "maxMessages": 1, "planHash": "h"});
        assert_eq!(ending(&replay("AwaitingApproval", None, approval), Until::EndedOrAwaitsApproval), None);
    }

    #[test]
    fn plan_that_is_made_again_is_shown_only_if_it_differs() {
        let planning = replay("Planning", None, Value::Null);
        let planned = |hash| {
            let plan = json!({
                "hash": hash, "made": "2026-11-29T22:00:00Z", "inSource": 9, "matching": 7, "routeCount": 1,
                "collidingIds": 0,
            });
            DlqReplay { status: serde_json::from_value(json!({"plan": plan})).unwrap(), ..planning.clone() }
        };
        let mut screen = Screen::new(&planning, OutputFormat::Text, Capabilities::RABBITMQ);
        assert!(screen.next_plan(&planned("a")).unwrap().starts_with("r: dead letters"));
        assert_eq!(screen.next_plan(&planning), None);
        assert_eq!(screen.next_plan(&planned("a")), None);
        assert!(screen.next_plan(&planned("b")).unwrap().starts_with("The plan was made again:\n"));
    }

    #[test]
    fn summary_ends_following() {
        let mut ended = replay("Stopped", None, Value::Null);
        let summary = json!({
            "result": "Stopped", "message": "it failed again", "finished": "2026-11-29T22:00:00Z", "matched": 1,
            "replayed": 1, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        });
        ended.status.as_mut().unwrap().summary = serde_json::from_value(summary).unwrap();
        assert_eq!(ending(&ended, Until::Ended), Some(CommandOutcome::Stopped));
    }
}
