//! Prints the progress and the result of each part of a replay without a cluster.

use crate::actions::replay::direct_replay::earlier_files::replay_of_archive;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, ReplayOperation, ReplaySummary};

use super::joint_progress::JointProgress;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::direct_replay::ledger::DISCARD_ERASES_NOTHING;
use crate::actions::replay::direct_replay::{DirectReplay, PartObserver};
use crate::actions::replay::result_view::ResultView;
use crate::cli::commands::replay::follow::Screen;
use crate::cli::commands::replay::result_table::{answer_line, result_table};
use crate::cli::commands::replay::short_text::ReplayText;
use crate::cli::commands::replay::{ReplayArguments, text};
use crate::cli::{CommandOutcome, print};

pub(super) struct PartPrinter<'a> {
    arguments: &'a ReplayArguments,
    direct: &'a DirectReplay,
    queue: &'a ReadableQueue,
    screen: Option<Screen>,
    /// Set while parts move together.
    joint: Option<JointProgress>,
    /// Each part, with its result once it has ended.
    parts: Vec<DlqReplay>,
    /// Whether a part has passed the checks at its start.
    pub(super) has_started: bool,
    has_printed_undo: bool,
    /// The target and the result of each part that has not completed.
    pub(super) incomplete: Vec<String>,
}

impl<'a> PartPrinter<'a> {
    pub(super) fn new(
        arguments: &'a ReplayArguments,
        direct: &'a DirectReplay,
        queue: &'a ReadableQueue,
    ) -> Self {
        Self {
            arguments,
            direct,
            queue,
            screen: None,
            joint: None,
            parts: direct.parts.iter().map(|part| part.replay.clone()).collect(),
            has_started: false,
            has_printed_undo: false,
            incomplete: Vec::new(),
        }
    }

    /// `redrive undo` finds only the files with default names, and covers all parts.
    fn print_undo(&mut self, archive: &str) {
        let ReplayArguments { broker, direct, .. } = self.arguments;
        let command = match replay_of_archive(archive).filter(|_| direct.has_default_files()) {
            Some(_) if std::mem::replace(&mut self.has_printed_undo, true) => return,
            Some(name) => broker.command_with(&["undo", name], "", ""),
            None => broker.command_with(&["restore", archive], &self.queue.vhost, &self.queue.name),
        };
        print("To restore the originals:\n");
        print(&command.to_block());
    }

    /// Prints the result of all parts together, if there are several.
    pub(super) fn print_sum(&self) {
        let words = self.direct.capabilities().words;
        if let Some(view) = ResultView::of_parts(&self.parts, words) {
            let heading = format!("\nAll {} {}\n", self.parts.len(), words.work_queues);
            let sum = heading + &answer_line(&view) + &result_table(&view);
            print(&text::wrap_for(&std::io::stdout(), sum));
        }
    }

    fn note_result(&mut self, index: usize, result: ReplayReason) {
        let words = self.direct.capabilities().words;
        let plan = self.direct.parts[index].replay.plan().filter(|_| result != ReplayReason::Completed);
        self.incomplete.extend(plan.map(|plan| format!("{} ({result})", text::routes(plan, words))));
    }

    fn begin_part(&mut self, index: usize) {
        let words = self.direct.capabilities().words;
        self.screen = None;
        self.joint = None;
        if let Some(plan) = self.direct.parts[index].replay.plan().filter(|_| self.direct.parts.len() > 1) {
            print(&format!("\nTo {}\n", text::routes(plan, words)));
        }
    }
}

impl PartObserver for PartPrinter<'_> {
    fn on_skipped(&mut self, index: usize) {
        let words = self.direct.capabilities().words;
        self.begin_part(index);
        self.note_result(index, ReplayReason::Cancelled);
        print(&format!(
            "Not started: its {messages} stay in the {queue}\n",
            queue = words.queue,
            messages = words.messages
        ));
    }

    fn on_joint_start(&mut self, indexes: &[usize]) {
        let capabilities = self.direct.capabilities();
        eprintln!("\nReplaying to {} work {}", indexes.len(), capabilities.words.queues);
        let joint = JointProgress::new(
            indexes.iter().map(|index| (*index, self.direct.parts[*index].replay.clone())),
        );
        self.screen = Some(self.arguments.screen(&joint.to_replay(), capabilities));
        self.joint = Some(joint);
    }

    fn on_start(&mut self, index: usize) {
        self.begin_part(index);
        self.screen =
            Some(self.arguments.screen(&self.direct.parts[index].replay, self.direct.capabilities()));
    }

    fn on_progress(&mut self, index: usize, replay: &DlqReplay) {
        let sum = self.joint.as_mut().map(|joint| {
            joint.update(index, replay.clone());
            joint.to_replay()
        });
        let replay = sum.as_ref().unwrap_or(replay);
        if let Some(screen) = &mut self.screen {
            screen.show(replay, replay.progress().is_some_and(|progress| progress.outcome.is_some()));
        }
    }

    fn on_end(&mut self, index: usize, replay: &DlqReplay, summary: ReplaySummary) {
        let capabilities = self.direct.capabilities();
        let words = capabilities.words;
        self.screen = None;
        self.note_result(index, summary.result);
        self.parts[index] = replay.clone();
        self.parts[index].status.get_or_insert_default().summary = Some(summary.clone());
        self.has_started |= CommandOutcome::of_replay(summary.result) != CommandOutcome::Refused;
        let shown = ReplayText { length: self.arguments.text_length(), ..ReplayText::default() };
        print(&text::wrap_for(&std::io::stdout(), shown.result(replay, &summary, words)));
        if capabilities.has_ledger && replay.spec.operation() == ReplayOperation::Discard {
            print(&text::wrap(DISCARD_ERASES_NOTHING));
        }
        if let Some(archive) = self.direct.parts[index].kept_archive() {
            self.print_undo(&archive.to_string_lossy());
        } else if !self.arguments.direct.no_archive {
            eprintln!(
                "{}",
                format!(
                    "The archive is not kept, because the command has removed none of its {messages} from the {queue}.",
                    queue = words.queue,
                    messages = words.messages
                )
            );
        }
    }
}
