//! Replaces the `DlqReplay` field names in the texts of the plan and the worker. A user without a cluster knows only
//! the flags or the console's form.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::api::DlqReplay;

/// The first entry that matches applies.
pub(crate) const REPLACEMENTS: &[(&str, &str)] = &[
    (" (guard.requireConsumers: false)", ""),
    (" (deadLetter.retention, if Redrive declares the queue)", ""),
    (" (acceptLoss: [Rejection])", ""),
    (" (acceptLoss: [Expiry])", ""),
    (" (acceptLoss: [Overflow])", ""),
    (" (acceptLoss: [QueueDeletion])", ""),
    ("--accept-loss rejection", "--accept-loss rejection"),
    ("--accept-loss expiry", "--accept-loss expiry"),
    ("--accept-loss overflow", "--accept-loss overflow"),
    ("--accept-loss queue-deletion", "--accept-loss queue-deletion"),
    (", or set a quarantine in the pipeline", ""),
    ("set allowIncompatible (--allow-incompatible)", "add --allow-incompatible"),
    ("use expiration Drop", "leave out --keep-expiration"),
    ("--to queue:NAME", "--to queue:NAME"),
    ("--without-consumers", "--without-consumers"),
    ("allowIncompatible", "--allow-incompatible"),
    ("maxReplaysPerMessage", "--max-replays-per-message"),
    ("deadline", "--deadline"),
    ("from", "--queue"),
    ("to.queue.name", "--to"),
    ("to.edited.patch", "--patch"),
    ("to.edited.removeHeaders", "--remove-header"),
    ("to.edited.setHeaders", "--set-header"),
    ("to.edited", "the edit"),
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

/// Matches the field names, and also quoted names so that they stay unchanged. A field whose name is an ordinary word
/// matches only with the prefix `spec.`.
static FIELDS: LazyLock<Regex> = LazyLock::new(|| {
    let patterns = REPLACEMENTS.iter().map(|(field, _)| {
        let is_word = field.bytes().all(|letter| letter.is_ascii_lowercase());
        format!(r"|(?:spec\.){}{}", if is_word { "" } else { "?" }, regex::escape(field))
    });
    Regex::new(&format!(r#""(?:\\.|[^"\\])*"{}"#, patterns.collect::<String>())).expect("escaped patterns")
});

pub(crate) fn name_flags(text: &str) -> String {
    replace_fields(text, str::to_owned)
}

/// Replaces field names with the labels of the console's form, or with the flag if the form lacks the setting.
pub(crate) fn name_form_fields(text: &str) -> String {
    replace_fields(text, |flag| match flag {
        "--to" | "--to queue:NAME" => "the field \"Target queue\"".to_owned(),
        "--patch" => "the patch".to_owned(),
        "--remove-header" => "\"Headers to remove\"".to_owned(),
        "--set-header" => "\"Headers to set\"".to_owned(),
        "--rate" => "\"Messages per second\"".to_owned(),
        "--without-consumers" => "\"Without consumers\"".to_owned(),
        _ if flag.contains("--") => format!("{flag} (a flag of redrive replay)"),
        _ => flag.to_owned(),
    })
}

fn replace_fields(text: &str, describe_flag: fn(&str) -> String) -> String {
    let replace = |found: &Captures<'_>| {
        let entry = REPLACEMENTS.iter().find(|(field, _)| *field == found[0].trim_start_matches("spec."));
        entry.map_or_else(|| found[0].to_owned(), |(_, flag)| describe_flag(flag))
    };
    FIELDS.replace_all(text, replace).into_owned()
}

/// A copy for display, with `rename` applied to its findings, its phase and its result.
pub(crate) fn with_renamed_fields(replay: &DlqReplay, rename: fn(&str) -> String) -> DlqReplay {
    let mut replay = replay.clone();
    if let Some(status) = &mut replay.status {
        let findings = status.plan.iter_mut().flat_map(|plan| &mut plan.findings);
        (findings.map(|finding| &mut finding.message))
            .chain(status.conditions.iter_mut().map(|condition| &mut condition.message))
            .chain(status.progress.iter_mut().filter_map(|progress| progress.message.as_mut()))
            .chain(status.summary.iter_mut().map(|summary| &mut summary.message))
            .for_each(|text| *text = rename(text));
    }
    replay
}

#[cfg(test)]
mod tests {
    use super::*;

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
    fn console_names_the_fields_of_its_form_and_otherwise_the_command() {
        assert_eq!(
            name_form_fields("spec.to, --without-consumers (guard.requireConsumers: false), spec.deadline"),
            r#"the field "Target queue", "Without consumers", --deadline (a flag of redrive replay)"#
        );
    }
}
