//! The plan and the worker name the fields of a `DlqReplay`. A user without a cluster has only flags.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::api::DlqReplay;

/// The first entry that matches applies.
const REPLACEMENTS: &[(&str, &str)] = &[
    (" (guard.requireConsumers: false)", ""),
    (" (deadLetter.retention, if Redrive declares the queue)", ""),
    (", or set a quarantine in the pipeline", ""),
    ("set allowIncompatible (--allow-incompatible)", "add --allow-incompatible"),
    ("use expiration Drop", "leave out --keep-expiration"),
    ("allowIncompatible", "--allow-incompatible"),
    ("maxReplaysPerMessage", "--max-replays-per-message"),
    ("deadline", "--deadline"),
    ("from", "--queue"),
    ("to.queue.name", "--to"),
    ("to", "--to"),
    ("idempotency.header", "--idempotency-header"),
    ("guard.canary.after", "--canary-after"),
    ("guard.minReturns", "--min-returns"),
    ("guard.pauseAboveTargetDepth", "--pause-above-target-depth"),
    ("guard.sample", "--sample"),
    ("guard.waitForReturns", "--wait-for-returns"),
    ("pace.messagesPerSecond", "--rate"),
    ("pace.pauseBetweenBatches", "--pause"),
    ("pace.ramp.every", "--ramp-every"),
    ("pace.ramp.from", "--ramp-from"),
    ("of select.fingerprints", "of the plan"),
    ("select.expression", "--expression"),
    ("select.failedBefore", "--failed-before"),
    ("select.firstDeathQueues", "--first-death-queue"),
    ("select.limit", "--limit"),
    ("select.newerThan", "--newer-than"),
    ("select.scanLimit", "--scan-limit"),
    ("failedAfter", "--failed-after"),
    ("failedBefore", "--failed-before"),
    ("newerThan", "--newer-than"),
    ("olderThan", "--older-than"),
];

/// Matches quoted names too, so that they stay unchanged. A field that is an ordinary word needs its prefix.
static FIELDS: LazyLock<Regex> = LazyLock::new(|| {
    let patterns = REPLACEMENTS.iter().map(|(field, _)| {
        let is_word = field.bytes().all(|letter| letter.is_ascii_lowercase());
        format!(r"|(?:spec\.){}{}", if is_word { "" } else { "?" }, regex::escape(field))
    });
    Regex::new(&format!(r#""(?:\\.|[^"\\])*"{}"#, patterns.collect::<String>())).expect("escaped patterns")
});

pub(super) fn name_flags(text: &str) -> String {
    let replace = |found: &Captures<'_>| {
        let entry = REPLACEMENTS.iter().find(|(field, _)| *field == found[0].trim_start_matches("spec."));
        entry.map_or(&found[0], |(_, flag)| flag).to_owned()
    };
    FIELDS.replace_all(text, replace).into_owned()
}

/// A copy for display, whose findings and phase name flags.
pub(super) fn with_flag_names(replay: &DlqReplay) -> DlqReplay {
    let mut replay = replay.clone();
    if let Some(status) = &mut replay.status {
        let findings = status.plan.iter_mut().flat_map(|plan| &mut plan.findings);
        (findings.map(|finding| &mut finding.message))
            .chain(status.conditions.iter_mut().map(|condition| &mut condition.message))
            .chain(status.progress.iter_mut().filter_map(|progress| progress.message.as_mut()))
            .for_each(|text| *text = name_flags(text));
    }
    replay
}

#[cfg(test)]
mod tests {
    use clap::Args as _;

    use super::*;
    use crate::cli::replay::ReplayArguments;

    #[test]
    fn fields_become_flags_except_in_quoted_names() {
        assert_eq!(
            name_flags(
                r#"spec.to.queue.name: from "a\"spec.to" to spec.to, spec.guard.sample, select.limit 1"#
            ),
            r#"--to: from "a\"spec.to" to --to, --sample, --limit 1"#
        );
    }

    #[test]
    fn every_named_flag_exists() {
        let command = ReplayArguments::augment_args(clap::Command::new("replay"));
        for (_, flag) in REPLACEMENTS.iter().filter_map(|(_, text)| text.split_once("--")) {
            assert!(command.get_arguments().any(|argument| argument.get_long() == Some(flag)), "{flag}");
        }
    }
}
