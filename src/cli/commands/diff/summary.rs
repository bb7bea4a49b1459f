//! The report for a terminal: the result first, then only what the user has to review.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use redrive_topology::change_list::Step;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::{Binding, Destination};
use redrive_topology::validate::Pipeline;

use super::report::{DiffReport, PipelineDiff};
use super::text::{capacity, paragraph};
use crate::cli::CommandOutcome;
use crate::cli::commands::replay::text::clean;

/// The maximum number of steps, or of names in one group of steps, that are listed.
const MAX_LISTED: usize = 6;

/// The notes that are shown in addition to warnings.
const MAIN_NOTES: [FindingCode; 4] = [
    FindingCode::FailureReport,
    FindingCode::Retention,
    FindingCode::ExternalQueue,
    FindingCode::ExchangesAssumed,
];

/// The report without its errors, which go to standard error.
pub(super) fn render(report: &DiffReport) -> String {
    let mut out = String::new();
    let mut pipelines = Vec::from_iter(&report.pipelines);
    pipelines.sort_by_key(|planned| Reverse(planned.outcome()));
    for planned in &pipelines {
        write_pipeline(&mut out, planned, pipelines.len() == 1);
    }
    let Some(PipelineDiff { broker, .. }) = pipelines.first() else { return out };
    let version = &broker.version;
    let basis = match &broker.address {
        Some(address) => format!("Compared with RabbitMQ {version} at {address}."),
        None => {
            format!("Planned for an empty vhost of RabbitMQ {version}; --broker compares with your broker.")
        }
    };
    out.push('\n');
    paragraph(&mut out, "", &clean(&basis));
    if !report.skipped.is_empty() {
        paragraph(
            &mut out,
            "",
            &format!("Skipped {}.", format_count(report.skipped.len(), "other resource")),
        );
    }
    out + "Nothing was written. --details lists all steps and notes.\n"
}

fn write_pipeline(out: &mut String, planned: &PipelineDiff, is_only: bool) {
    let PipelineDiff { namespace, name, vhost, change_list, .. } = planned;
    let mut write = |mark: &str, text: &str| paragraph(out, mark, &clean(text));
    let changes = format_count(change_list.steps.len() + change_list.draining.len(), "change");
    let result = match planned.outcome() {
        CommandOutcome::Changes => changes,
        CommandOutcome::Success if change_list.is_empty() => "nothing to do".to_owned(),
        CommandOutcome::Success => format!("valid, {changes}"),
        _ => "blocked".to_owned(),
    };
    write("", &format!("{namespace}/{name}: {result} in vhost {vhost:?}"));
    change_list.blocked.iter().for_each(|blocked| write("  ! ", &blocked.to_string()));
    change_list.pending.iter().for_each(|pending| write("  ? ", &pending.why));
    for (sign, text) in describe_steps(planned) {
        if is_only || sign == '-' {
            write(&format!("  {sign} "), &text);
        }
    }
    if !change_list.draining.is_empty() {
        write("  … ", &format!("deleted once empty: {}", list_names(&change_list.draining)));
    }
    // The notes of a blocked pipeline describe a spec that can't be applied.
    for note in planned.notes.iter().filter(|_| change_list.blocked.is_empty()) {
        if note.is_problem() {
            write("  warning: ", &note.message);
        } else if is_only && !change_list.is_empty() && MAIN_NOTES.contains(&note.code) {
            write("  note: ", &note.message);
        }
    }
    planned.capacity.iter().for_each(|estimate| capacity(out, estimate));
}

/// The sign and the text of each step of a short change list, or else of groups of steps.
fn describe_steps(planned: &PipelineDiff) -> Vec<(char, String)> {
    let steps =
        planned.change_list.steps.iter().map(|one| (&one.step, classify_step(&one.step, &planned.pipeline)));
    if steps.len() <= MAX_LISTED {
        let without_sign = |step: &Step, sign| step.to_string().trim_start_matches([sign, ' ']).to_owned();
        return steps.map(|(step, (sign, ..))| (sign, without_sign(step, sign))).collect();
    }
    let mut groups = BTreeMap::<_, (usize, Vec<String>)>::new();
    for (_, (sign, noun, name)) in steps {
        let (count, names) = groups.entry((sign, name.is_none(), noun)).or_default();
        *count += 1;
        names.extend(name);
    }
    let lines = groups.into_iter().map(|((sign, is_unnamed, noun), (count, names))| match is_unnamed {
        true => (sign, format_count(count, noun)),
        false => (sign, format!("{}: {}", format_count(count, noun), list_names(&names))),
    });
    lines.collect()
}

/// The sign of a step, the noun of its group, and the name by which that group lists it.
fn classify_step(step: &Step, pipeline: &Pipeline) -> (char, &'static str, Option<String>) {
    let source = Destination::Queue(pipeline.spec.source.queue.clone());
    let binding_group = |sign, binding: &Binding| match binding.destination == source
        && !pipeline.names().is_return(&binding.source)
    {
        true => (sign, "work queue binding", Some(binding.to_string())),
        false => (sign, "other binding", None),
    };
    match step {
        Step::CreateQueue { queue, .. } => ('+', "queue", Some(queue.name.clone())),
        Step::DeleteQueue(name) => ('-', "queue", Some(name.clone())),
        Step::CreateExchange { .. } => ('+', "exchange", None),
        Step::DeleteExchange(name) => ('-', "exchange", Some(name.clone())),
        Step::Bind(binding) => binding_group('+', binding),
        Step::Unbind(binding) => binding_group('-', binding),
        Step::Mark(_) => ('+', "ownership marker", None),
        Step::Unmark(_) => ('-', "ownership marker", None),
        Step::SetPolicy(_) => ('~', "policy", None),
        Step::ClearPolicy(_) => ('-', "policy", None),
    }
}

fn list_names(names: &[String]) -> String {
    match names.split_at(names.len().min(MAX_LISTED)) {
        (listed, []) => listed.join(", "),
        (listed, rest) => format!("{} and {} more", listed.join(", "), rest.len()),
    }
}

fn format_count(count: usize, noun: &str) -> String {
    match (count, noun) {
        (1, _) => format!("1 {noun}"),
        (_, "policy") => format!("{count} policies"),
        _ => format!("{count} {noun}s"),
    }
}
