//! The figures of a replay's result, which the command and the console show.

use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::{DlqReplay, ReplayPlan, ReplaySummary};

/// A number of messages with its label.
pub(crate) struct ResultFigure {
    pub(crate) label: String,
    pub(crate) count: i64,
    pub(crate) details: Vec<String>,
}

/// The selected and the moved messages, and every other count above zero. `format_count` writes the counts in details.
///
/// Empty for a dry run, and for a replay that was refused before it read the queue or has selected nothing. The message
/// of the summary reports which.
pub(crate) fn result_figures(
    replay: &DlqReplay,
    summary: &ReplaySummary,
    format_count: fn(i64) -> String,
    words: BrokerWords,
) -> Vec<ResultFigure> {
    let selected = summary.selected.unwrap_or(summary.matched);
    if replay.spec.dry_run || selected == 0 && summary.replayed == 0 {
        return Vec::new();
    }
    let figure = |label: &str, count| ResultFigure { label: label.to_owned(), count, details: Vec::new() };
    let stay_reasons = summary
        .stayed_because
        .iter()
        .map(|stayed| format!("{} {}", format_count(stayed.count), stayed.reason.explanation(words)));
    let others = [
        figure("Quarantined", summary.quarantined.unwrap_or_default()),
        ResultFigure {
            label: "Stayed".to_owned(),
            count: summary.stayed.unwrap_or_default(),
            details: stay_reasons.collect(),
        },
        figure("Failed", summary.failed),
        figure("Skipped", summary.skipped),
        ResultFigure {
            label: "Disappeared".to_owned(),
            count: summary.disappeared.unwrap_or_default(),
            details: vec![format!("no longer {}", words.in_queue)],
        },
        figure("Uncounted", summary.uncounted.unwrap_or_default()),
        figure("Failed again", summary.returned.unwrap_or_default()),
        figure("Unaudited", summary.unaudited.unwrap_or_default()),
        figure("Maybe twice", summary.duplicates_possible),
    ];
    // A run that has not read its groups to their ends knows only a part of the selection.
    let is_known = summary.selected.is_some() || !replay.plan().is_some_and(ReplayPlan::has_unseen_messages);
    let mut figures = Vec::from_iter(is_known.then(|| figure("Selected", selected)));
    figures.push(figure(&capitalized(replay.spec.operation().participle(words)), summary.replayed));
    figures.extend(others.into_iter().filter(|other| other.count > 0));
    figures
}
