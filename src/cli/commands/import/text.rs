//! What `redrive import` prints: manifests with comments, and a report of the rest.

use std::collections::BTreeSet;

use redrive_topology::formatting::counted;
use redrive_topology::import::{AdoptionEffect, ImportResult, ImportedPipeline, UnfitQueue};

use super::manifest::ImportedManifest;
use crate::cli::commands::replay::text::{clean, number};
use crate::cli::render::wrap::at_spaces;

/// The maximum number of queues that the report lists individually.
const LISTED: usize = 50;

/// The maximum number of steps that a comment lists.
const STEPS: usize = 40;

/// The columns of a comment after its `# `.
const COMMENT_WIDTH: usize = 98;

/// Objects that Redrive adds to every pipeline, in addition to its queues and their routing.
const ADDITIONS: &str = "ownership markers and exchanges for replays or error reports";

/// The comments above a manifest.
pub(super) fn comments(described: &ImportedPipeline) -> String {
    let pipeline = &described.pipeline;
    let mut lines = vec![what(described)];
    match &described.effect {
        AdoptionEffect::Nothing if pipeline.spec.dead_letter.is_external => {
            lines
                .push("Applying it changes neither queue, and only adds an exchange for replays.".to_owned());
        }
        AdoptionEffect::Nothing => {
            lines.push(format!("Applying it only adds {ADDITIONS}."));
        }
        AdoptionEffect::Steps(steps) => {
            lines.push(format!("Applying it adds {ADDITIONS}, and takes these steps on the broker:"));
            lines.extend(steps.iter().take(STEPS).map(|step| format!("  {step}")));
            if steps.len() > STEPS {
                lines.push(format!("  … and {} more: redrive diff shows all", steps.len() - STEPS));
            }
        }
    }
    if described.marked {
        lines.push(format!(
            "The operator that applies it must run with the cluster id {} (--cluster-id).",
            pipeline.identity.cluster
        ));
        lines.push(
            "The broker does not store owner, replayPolicy, driftPolicy and deletionPolicy: add them yourself."
                .to_owned(),
        );
    }
    lines.extend(described.remarks.iter().flat_map(|remark| wrap_remark(remark)));
    lines.iter().map(|line| format!("# {}\n", clean(line))).collect()
}

/// Breaks a remark at spaces. A command at its end gets one line, so that it can be copied.
fn wrap_remark(remark: &str) -> Vec<String> {
    let (prose, command) = remark.split_at(remark.find(" rabbitmqctl ").unwrap_or(remark.len()));
    let mut lines =
        Vec::from_iter(textwrap::wrap(prose, at_spaces(COMMENT_WIDTH)).into_iter().map(String::from));
    lines.extend((!command.is_empty()).then(|| format!(" {command}")));
    lines
}

fn what(described: &ImportedPipeline) -> String {
    let pipeline = &described.pipeline;
    if pipeline.spec.dead_letter.is_external {
        return format!(
            "{} and its dead-letter queue {}, as they are.",
            pipeline.spec.source.queue, pipeline.dlq
        );
    }
    let queues: usize = pipeline.tiers.iter().map(|tier| tier.shards.len()).sum();
    let retries = match queues {
        0 => "no retry queue".to_owned(),
        1 => "1 retry queue".to_owned(),
        many => format!("{many} retry queues"),
    };
    format!("{} with {retries} and the dead-letter queue {}.", pipeline.spec.source.queue, pipeline.dlq)
}

/// All manifests as one stream.
pub(super) fn stream(written: &[ImportedManifest]) -> String {
    written.iter().map(|manifest| format!("---\n{}", manifest.text)).collect()
}

/// The summary on standard error, with the queues that were not imported.
pub(super) fn report(written: &[ImportedManifest], found: &ImportResult, queues: usize) -> String {
    let changing = written.iter().filter(|manifest| manifest.effect != AdoptionEffect::Nothing).count();
    let additions =
        if written.iter().all(|manifest| manifest.is_external) { "exchanges for replays" } else { ADDITIONS };
    let mut out = format!("{} in the vhost.\n", counted(commas(queues), "queue"));
    out.push_str(&match (written.len(), changing) {
        (0, _) => "No RetryPipeline describes any of them.\n".to_owned(),
        (all, 0) => {
            format!("{} written; applying only adds {additions}.\n", counted(commas(all), "RetryPipeline"))
        }
        (all, some) => format!(
            "{} written; {some} of them would change something: see the comments above each.\n",
            counted(commas(all), "RetryPipeline")
        ),
    });
    let warnings: BTreeSet<_> = written.iter().flat_map(|manifest| &manifest.warnings).collect();
    warnings.iter().take(LISTED).for_each(|text| out.push_str(&format!("warning: {}\n", clean(text))));
    if !found.unfit.is_empty() {
        out.push_str(&format!("Could not import {}:\n", counted(commas(found.unfit.len()), "queue")));
        found.unfit.iter().take(LISTED).for_each(|unfit| out.push_str(&entry(unfit)));
        if found.unfit.len() > LISTED {
            out.push_str(&format!(
                "  … and {} more: name those that matter with --queue\n",
                commas(found.unfit.len() - LISTED)
            ));
        }
    }
    if found.plain > 0 {
        out.push_str(&format!(
            "{} without a part in dead-lettering: nothing to describe.\n  \
             If consumers publish failed messages to such a queue, add --dlq WORK_QUEUE=DLQ.\n",
            counted(commas(found.plain), "queue")
        ));
    }
    out
}

fn entry(unfit: &UnfitQueue) -> String {
    const RELATED: usize = 5;
    let more = unfit.related.len().saturating_sub(RELATED);
    let mut related = unfit.related.iter().take(RELATED).cloned().collect::<Vec<_>>().join(", ");
    if more > 0 {
        related.push_str(&format!(" and {more} more"));
    }
    let with = if related.is_empty() { String::new() } else { format!(" (with {related})") };
    let line = format!("{}{with}: {}", unfit.queue, unfit.why);
    format!("  {}\n    {}\n", clean(&line), clean(&sentence(&unfit.instead)))
}

/// Capitalises the text and appends a full stop.
fn sentence(text: &str) -> String {
    let mut characters = text.chars();
    let first = characters.next().map(char::to_uppercase);
    first.into_iter().flatten().chain(characters).chain(['.']).collect()
}

fn commas(count: usize) -> String {
    number(i64::try_from(count).unwrap_or(i64::MAX))
}
