//! The dead-letter queues of a broker.

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use redrive_brokers::interface::DiscoveredQueue;
use redrive_dead_letter::words::BrokerWords;
use redrive_topology::routes::notes::list_names;
use redrive_topology::routes::roles::RouteRole;
use serde_json::json;

use super::text::{QueueCauses, cause_table, collection_notes, estimate_note, notes, queue_table};
use super::{StatusArguments, StatusCommandError, StatusScreen};
use crate::actions::access::missing::suggest_vhost;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::overview::{DeadLetterOverview, OverviewMonitor, QueueOverviewRow};
use crate::actions::read::missing_dlq::ConsumerWithoutDlq;
use crate::cli::commands::replay::text::paragraph;

pub(super) async fn read(
    arguments: &StatusArguments,
    broker: &Arc<ReachedBroker>,
    vhost: Option<&str>,
    monitor: &OverviewMonitor,
    wait: Duration,
) -> Result<StatusScreen, StatusCommandError> {
    let words = broker.endpoint.capabilities().words;
    let mut overview = monitor.of_broker(broker, vhost, wait).await;
    if overview.queues.is_empty() && overview.unlisted.len() >= overview.vhosts {
        let unlisted = overview.unlisted.first().ok_or(StatusCommandError::NoVhost)?;
        if let Some(error) = &unlisted.error {
            let suggestion = suggest_vhost(&*broker.client(), error).await;
            return Err(StatusCommandError::ListQueues { source: Box::new(error.clone()), suggestion });
        }
    }
    let without_dlq = broker.endpoint.capabilities().has_collector.then(|| {
        let consumers = ConsumerWithoutDlq::list(overview.queues.iter().map(|row| &row.queue));
        overview.queues.retain(|row| row.queue.routes.role.keeps_messages());
        Vec::from_iter(consumers.iter().map(|consumer| consumer.0.queue()))
    });
    let shows_all = arguments.all || monitor.only_queue.is_some();
    let is_hidden = |row: &mut QueueOverviewRow| !row.queue.routes.role.keeps_messages() && !shows_all;
    let others = Vec::from_iter(overview.queues.extract_if(.., is_hidden).map(|row| row.queue));
    let mut text = to_text(arguments, &overview, &others, words);
    text += &describe_consumers(arguments, without_dlq.as_deref().unwrap_or_default());
    let filled = |row: &&QueueOverviewRow| {
        row.queue.routes.role.keeps_messages() && (row.queue.messages > Some(0) || row.causes.is_some())
    };
    if let Some(worst) = overview.queues.iter().find(filled) {
        let command = arguments.broker.command("inspect", &worst.queue.vhost, &worst.queue.name);
        let _ = write!(text, "\nSee why the {} have failed:\n{}", words.messages, command.to_block());
    }
    let mut value = json!({"queues": overview.queues, "omissions": overview.omissions});
    if !overview.dropping_queues.is_empty() {
        value["droppingQueues"] = json!(overview.dropping_queues);
    }
    if let Some(names) = without_dlq {
        value["consumersWithoutDeadLetterQueue"] = names.into();
    }
    Ok(StatusScreen { value, text, warnings: overview.omissions })
}

fn to_text(
    arguments: &StatusArguments,
    overview: &DeadLetterOverview,
    others: &[DiscoveredQueue],
    words: BrokerWords,
) -> String {
    let table = match overview.queues.as_slice() {
        [] if overview.unlisted.is_empty() => format!("No dead-letter {} was found.\n", words.queue),
        queues => queue_table(arguments, &words.queue.to_uppercase(), queues, overview.now, words),
    };
    let estimates = notes(estimate_note(overview).into_iter()) + &collection_notes(arguments, overview);
    table
        + if estimates.is_empty() { "" } else { "\n" }
        + &estimates
        + &describe_causes(arguments, overview, words)
        + &describe_copies(&overview.queues)
        + &describe_others(others, words)
}

fn describe_consumers(arguments: &StatusArguments, without_dlq: &[String]) -> String {
    let Some(first) = without_dlq.first() else { return String::new() };
    let rows = without_dlq.iter().map(|name| [name.clone()]);
    format!(
        "\n{}\nPrint the manifest that creates a dead-letter queue:\n{}",
        arguments.table(["CONSUMER WITHOUT A DEAD-LETTER QUEUE"], rows),
        arguments.broker.command("check", "", first).to_block()
    )
}

fn describe_causes(arguments: &StatusArguments, overview: &DeadLetterOverview, words: BrokerWords) -> String {
    let queues = Vec::from_iter(overview.queues.iter().map(|row| QueueCauses {
        name: row.queue.name.clone(),
        retrying: row.retrying.unwrap_or(0),
        recent_errors: &[],
        failure_loop: None,
        list: row.causes.as_ref(),
    }));
    let head = [&*words.queue.to_uppercase(), &words.messages.to_uppercase()];
    let table = cause_table(arguments, head, &queues, overview.now);
    if table.is_empty() { table } else { format!("\n{table}") }
}

fn describe_copies(rows: &[QueueOverviewRow]) -> String {
    let queues = rows.iter().map(|row| &row.queue);
    let names =
        list_names(queues.filter(|queue| !queue.routes.copies_in.is_empty()).map(|queue| &queue.name));
    let mut out = String::new();
    if !names.is_empty() {
        out.push('\n');
        paragraph(
            &mut out,
            "",
            &format!("Messages of {names} have copies in other queues: replay each from one queue only."),
        );
    }
    out
}

fn describe_others(others: &[DiscoveredQueue], words: BrokerWords) -> String {
    let mut out = match others.len() {
        0 => String::new(),
        1 => format!("\n--all also lists 1 other {}.\n", words.queue),
        count => format!("\n--all also lists {count} other {}.\n", words.queues),
    };
    let names = list_names(
        others.iter().filter(|queue| queue.routes.role == RouteRole::Retry).map(|queue| &queue.name),
    );
    if !names.is_empty() {
        paragraph(&mut out, &format!("Retry {}: ", words.queues), &names);
    }
    out
}
