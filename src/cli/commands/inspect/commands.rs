//! The commands that an inspection suggests. Each selects the messages of one line of the report.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use redrive_dead_letter::broker_rules::MissingTarget;
use redrive_dead_letter::rewrite::header::SUPERSEDED;
use redrive_topology::routes::roles::RouteRole;

use crate::actions::read::inspect::{CauseReport, InspectReport};
use crate::cli::render::suggested_command::SuggestedCommand;

/// The numbers of cause ids and of fingerprints that fit on one terminal line.
const CAUSES_PER_FLAG: usize = 7;
const FINGERPRINTS_PER_FLAG: usize = 4;
/// The maximum number of fingerprints in a command. More matches are selected with `--search`.
const MAX_LISTED_FINGERPRINTS: u64 = 8;

pub(super) struct InspectCommands {
    /// Prints the code with which consumers report their errors.
    pub(super) client: SuggestedCommand,
    /// Replays the whole queue.
    pub(super) replay: SuggestedCommand,
    /// The flags that have limited the report.
    pub(super) filters: Vec<(&'static str, String)>,
    pub(super) is_whole_word: bool,
    /// The only variant in the report. The id of its cause would select more messages.
    pub(super) variant: Option<String>,
    pub(super) has_pipeline: bool,
    /// Set if the queue has recovery, which can make a replay unnecessary.
    pub(super) recovery_note: Option<String>,
    /// The target for messages whose work queue is unknown. `without_queue` counts them by cause id.
    pub(super) work_queue: Option<String>,
    pub(super) without_queue: HashMap<String, u64>,
    /// The messages that an alternate exchange has collected, by cause id.
    pub(super) unroutable: HashMap<String, u64>,
    pub(super) without_target: BTreeMap<MissingTarget, HashMap<String, u64>>,
    /// The kept originals, by cause id.
    pub(super) superseded: HashMap<String, u64>,
    /// The groups of all matches, if a replay moves only whole groups.
    pub(super) groups: BTreeSet<String>,
}

impl InspectCommands {
    /// Replays the messages of a row that have one of `ids`, and for which the expression is true.
    pub(super) fn replay_cause(
        &self,
        row: &CauseReport,
        ids: &[String],
        expression: Option<&str>,
    ) -> SuggestedCommand {
        let counts_all = |counts: &HashMap<String, u64>| counts_whole_row(counts, row);
        let ids = self.variant.as_ref().map_or(ids, std::slice::from_ref);
        let command = (self.replay.clone())
            .with(ids.chunks(CAUSES_PER_FLAG).map(|ids| ("--cause", ids.join(","))))
            .with(expression.map(|expression| ("--expression", expression)))
            .with(self.target(counts_all));
        self.with_reason(self.with_filters(command))
    }

    pub(super) fn replay_matches(&self, report: &InspectReport) -> SuggestedCommand {
        let counts_all = |counts: &HashMap<String, u64>| counts_whole_report(counts, report);
        let selection = match self.groups.is_empty() {
            true => self.select_matches(report),
            false => self.replay.clone().with(self.groups.iter().map(|group| ("--message-group", group))),
        };
        self.with_reason(selection.with(self.originals_filter(report)).with(self.target(counts_all)))
    }

    /// `None` for a retry queue.
    pub(super) fn discard_matches(&self, report: &InspectReport) -> Option<SuggestedCommand> {
        let selection = self.select_matches(report).with(self.originals_filter(report));
        (report.routes.role != RouteRole::Retry)
            .then(|| self.with_reason(selection.with([("--to", "discard")])))
    }

    fn select_matches(&self, report: &InspectReport) -> SuggestedCommand {
        let listed: Vec<&str> = report.oldest.iter().map(|sample| sample.fingerprint.as_str()).collect();
        match listed.len() as u64 == report.shown() && report.shown() <= MAX_LISTED_FINGERPRINTS {
            true => self
                .replay
                .clone()
                .with(listed.chunks(FINGERPRINTS_PER_FLAG).map(|all| ("--fingerprint", all.join(",")))),
            false => self.with_filters(self.replay.clone()),
        }
    }

    pub(super) fn add_to_report(&self, report: &mut InspectReport) {
        for cause in report.causes.iter_mut().chain(&mut report.rows) {
            let row = cause.clone();
            cause.replay_command = (report.routes.role != RouteRole::Retry && self.is_replayable(&row))
                .then(|| self.replay_cause(&row, &row.ids, None).to_string());
            for variant in &mut cause.variants {
                variant.replay_command =
                    self.replay_cause(&row, std::slice::from_ref(&variant.id), None).to_string();
            }
            for one in &mut cause.traits {
                one.replay_command = self.replay_cause(&row, &row.ids, Some(&one.expression)).to_string();
            }
        }
        if let Some(mut search) = report.search.take() {
            search.replay_command = self.replay_matches(report).to_string();
            search.discard_command = self.discard_matches(report).map(|command| command.to_string());
            report.search = Some(search);
        }
    }

    fn is_replayable(&self, row: &CauseReport) -> bool {
        let reasons = [MissingTarget::StreamPointer, MissingTarget::ScheduledCall];
        !reasons
            .iter()
            .filter_map(|why| self.without_target.get(why))
            .chain([&self.superseded])
            .any(|counts| counts_whole_row(counts, row))
    }

    pub(super) fn has_only_originals(&self, report: &InspectReport) -> bool {
        !self.superseded.is_empty() && counts_whole_report(&self.superseded, report)
    }

    /// The `--header` flag, only if all matches are kept originals: it would leave out the others.
    fn originals_filter(&self, report: &InspectReport) -> Option<(&'static str, String)> {
        self.has_only_originals(report).then(|| ("--header", format!("{SUPERSEDED}=true")))
    }

    /// The `--to` flag, only if no message has a known work queue: it would redirect those messages too.
    fn target(&self, counts_all: impl Fn(&HashMap<String, u64>) -> bool) -> Option<(&'static str, String)> {
        if counts_all(&self.unroutable) {
            return Some(("--to", "origin".to_owned()));
        }
        if let Some((why, _)) = self.without_target.iter().find(|(_, counts)| counts_all(counts)) {
            if *why == MissingTarget::UnrecordedSubject {
                return Some(("--framework-headers", "FILE".to_owned()));
            }
            let placeholder =
                if *why == MissingTarget::UnnamedFunction { "function:FUNCTION" } else { "queue:QUEUE" };
            return Some(("--to", placeholder.to_owned()));
        }
        let queue = self.work_queue.as_ref().filter(|_| counts_all(&self.without_queue))?;
        Some(("--to", format!("queue:{queue}")))
    }

    fn with_filters(&self, command: SuggestedCommand) -> SuggestedCommand {
        command.with(self.filters.clone()).with_switch("--whole-word", self.is_whole_word)
    }

    fn with_reason(&self, command: SuggestedCommand) -> SuggestedCommand {
        command.with(self.has_pipeline.then_some(("-j", "REASON")))
    }
}

fn counts_whole_report(counts: &HashMap<String, u64>, report: &InspectReport) -> bool {
    counts.values().sum::<u64>() == report.shown()
}

fn counts_whole_row(counts: &HashMap<String, u64>, row: &CauseReport) -> bool {
    row.ids.iter().filter_map(|id| counts.get(id)).sum::<u64>() == row.count
}
