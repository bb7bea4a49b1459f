//! The report as plain text.

use std::fmt::Write as _;

use redrive_topology::finding::Finding;
use redrive_topology::formatting::span;
use redrive_topology::model::Queue;

use super::cost::Cost;
use super::report::{DiffReport, PipelineDiff};
use crate::cli::commands::diff::capacity::Capacity;
use crate::cli::render::table::table;
use crate::cli::render::units::{bytes, count};
use crate::cli::render::wrap::fill;

/// The report without its errors, which go to standard error.
pub(super) fn render(report: &DiffReport) -> String {
    let mut out = String::new();
    for skipped in &report.skipped {
        let _ = writeln!(
            out,
            "skipped: {}, document {}: {} {} is not a RetryPipeline",
            skipped.file, skipped.document, skipped.kind, skipped.name
        );
    }
    for planned in &report.pipelines {
        if !out.is_empty() {
            out.push('\n');
        }
        pipeline(&mut out, planned);
    }
    out
}

fn pipeline(out: &mut String, planned: &PipelineDiff) {
    let PipelineDiff { file, document, namespace, name, vhost, broker, change_list, .. } = planned;
    let _ = writeln!(out, "{namespace}/{name} ({file}, document {document})");
    let _ = match &broker.address {
        Some(address) => {
            writeln!(out, "compared with RabbitMQ {} at {address}, vhost {vhost:?}", broker.version)
        }
        None => {
            writeln!(
                out,
                "for an empty vhost {vhost:?} of RabbitMQ {}, not compared with a broker",
                broker.version
            )
        }
    };
    let _ = writeln!(out, "\nSteps\n{}", indented(&change_list.to_string()));
    cost(out, &planned.cost);
    contract(out, &planned.client_contract);
    notes(out, &planned.notes);
    if let Some(table) = &planned.capacity {
        capacity(out, table);
    }
}

fn indented(text: &str) -> String {
    text.lines().fold(String::new(), |out, line| out + "  " + line + "\n")
}

fn cost(out: &mut String, cost: &Cost) {
    let writes = match cost.policy_writes {
        0 => return,
        1 => "1 policy write".to_owned(),
        writes => format!("{writes} policy writes"),
    };
    let text = match &cost.vhost {
        Some(vhost) => format!(
            "{writes}, about {} s in all with the {} queues and {} policies of this vhost (an estimate). Each write \
             matches every queue against every policy.",
            vhost.estimated_seconds, vhost.queues, vhost.policies
        ),
        None => format!(
            "{writes}. Each matches every queue of the vhost against every policy: about 0.01 s in a small vhost, \
             0.08 s with 200 queues and 200 policies, 1.1 s with 1,000 and 1,000."
        ),
    };
    out.push_str("Cost\n");
    paragraph(out, "  ", &text);
    out.push('\n');
}

fn contract(out: &mut String, queues: &[Queue]) {
    if queues.is_empty() {
        return;
    }
    out.push_str("Applications may declare these queues, durable and with exactly these arguments\n");
    for queue in queues {
        let arguments: Vec<String> =
            queue.arguments.iter().map(|(key, value)| format!("{key}: {value}")).collect();
        let _ = writeln!(out, "  {} {{{}}}", queue.name, arguments.join(", "));
    }
    out.push('\n');
}

fn notes(out: &mut String, notes: &[Finding]) {
    out.push_str("Notes\n");
    for note in notes {
        paragraph(out, if note.is_problem() { "  ! " } else { "  - " }, &note.message);
    }
}

pub(super) fn capacity(out: &mut String, capacity: &Capacity) {
    out.push_str("\nCapacity (an estimate)\n");
    let head = ["queue", "arrivals", "held for", "messages", "memory", "disk", "members"];
    let mut rows = vec![head.map(str::to_owned)];
    for row in &capacity.rows {
        rows.push([
            row.queue.clone(),
            format!("{}/s", rate(row.arrivals_per_second)),
            held(row.held_seconds),
            count(row.messages),
            bytes(row.memory_bytes),
            bytes(row.disk_bytes),
            format!("× {}", row.replicas),
        ]);
    }
    let total = &capacity.total;
    rows.push([
        "all members".to_owned(),
        String::new(),
        String::new(),
        count(total.messages),
        bytes(total.memory_bytes),
        bytes(total.disk_bytes),
        String::new(),
    ]);
    out.push_str(&indented(&table(&rows, 1..head.len())));
    for assumption in &capacity.assumptions {
        paragraph(out, "  - ", assumption);
    }
}

fn rate(number: f64) -> String {
    let text = format!("{number:.3}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[expect(clippy::cast_possible_truncation, reason = "at most ten years, or what was typed in days")]
fn held(seconds: f64) -> String {
    // Whole seconds are enough for all but the shortest delays.
    let milliseconds = (seconds * 1000.0).round() as i64;
    span(if milliseconds > 5_000 { milliseconds / 1000 * 1000 } else { milliseconds })
}

/// Appends wrapped text whose first line starts with `mark`. A command at the end of the text gets its own line, so
/// that it can be pasted.
pub(in crate::cli) fn paragraph(out: &mut String, mark: &str, text: &str) {
    let indent = " ".repeat(mark.chars().count());
    for program in ["rabbitmqctl", "kubectl"] {
        // Several matches mean that one is inside a name, so the text is split only if there is exactly one.
        if let [prose, arguments] = text.split(&format!(": {program} ")).collect::<Vec<_>>()[..] {
            paragraph(out, mark, &format!("{prose}:"));
            let _ = writeln!(out, "{indent}  {program} {arguments}");
            return;
        }
    }
    fill(out, mark, &indent, text);
}

#[cfg(test)]
mod tests {
    use redrive_topology::diff::default_type_advice;
    use redrive_topology::model::QueueType;

    #[test]
    fn command_is_quoted_and_not_wrapped() {
        let mut out = String::new();
        let vhost = "a  $b".repeat(20);
        super::paragraph(&mut out, "", &default_type_advice(QueueType::Quorum, &vhost));
        let command = format!("  rabbitmqctl update_vhost_metadata '{vhost}' --default-queue-type quorum");
        assert_eq!(out.lines().last(), Some(command.as_str()));
    }
}
