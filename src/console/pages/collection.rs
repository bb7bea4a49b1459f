//! For a broker whose dead letters Redrive collects: the failures that a queue lacks, and consumers without a queue.

use axum::response::Response;
use maud::{Markup, html};
use redrive_topology::finding::Finding;
use redrive_topology::formatting::shell_word;

use super::BROKER_WAIT;
use super::layout::{PageLayout, PageRefresh};
use super::parts::command;
use crate::actions::overview::DeadLetterOverview;
use crate::actions::read::collection::{CollectionReport, note_label};
use crate::actions::read::missing_dlq::ConsumerWithoutDlq;
use crate::console::error::PageError;
use crate::console::scans::QueueSource;
use crate::console::state::{Console, ConsoleSource};

/// The number of warnings that are not folded.
const SHOWN_WARNINGS: usize = 3;

/// The warnings must come first.
pub(super) fn notices(notes: &[Finding]) -> Markup {
    let warnings = notes.iter().take(SHOWN_WARNINGS).filter(|note| note.is_problem()).count();
    let (shown, folded) = notes.split_at(warnings);
    let notice = |note: &Finding| html! { p.notice.warn[note.is_problem()].plain[!note.is_problem()] { b { (note_label(note)) } (note.message) "." } };
    html! {
        @for note in shown { (notice(note)) }
        @if !folded.is_empty() { details #collection {
            summary { "Notes on failures that can be missing here: " (folded.len()) }
            div.stack { @for note in folded { (notice(note)) } }
        } }
    }
}

pub(super) async fn queue_notices(console: &Console, source: &QueueSource) -> Markup {
    let report = match source {
        QueueSource::Pipeline { pipeline, .. } => CollectionReport::of_pipeline(pipeline),
        QueueSource::Broker { broker, queue, .. } => {
            console.monitor.collection(broker, queue, BROKER_WAIT).await
        }
    };
    notices(&report.unwrap_or_default().notes)
}

pub(super) fn consumers_without_dlq(console: &Console, overview: &DeadLetterOverview) -> Markup {
    let consumers = ConsumerWithoutDlq::list(overview.queues.iter().map(|row| &row.queue));
    html! { @if !consumers.is_empty() { section.card { h2 { "Consumers without a dead-letter queue" } table {
        thead { tr { th { "Stream and consumer" } } }
        tbody { @for ConsumerWithoutDlq(name) in &consumers { tr {
            td { a.row href=(console.queue_path("", &name.queue())) { (name) } }
        } } }
    } } } }
}

/// The page that replaces that of a queue which is not declared yet.
pub(super) async fn creation_page(console: &Console, queue: &str) -> Result<Option<Response>, PageError> {
    let ConsoleSource::Broker { broker, .. } = &console.source else { return Ok(None) };
    let found = tokio::time::timeout(BROKER_WAIT, ConsumerWithoutDlq::find(&*broker.client(), queue)).await;
    let Some(consumer) = found.unwrap_or(Ok(None))? else { return Ok(None) };
    let file = consumer.file_name();
    let content = html! {
        h1 { (queue) }
        section.card {
            h2 { "This consumer has no dead-letter queue" }
            p { "To create one, save this manifest as " code { (file) } ". Redrive changes neither the stream nor the consumer." }
            (command(&consumer.manifest()))
            p { "Apply it with kubectl if you run the operator. Otherwise run this command, with the flags for your credentials:" }
            (command(&format!("redrive apply -f {file} --broker {}", shell_word(&broker.endpoint.base_url()))))
            p { a.button href=(console.queue_path("", queue)) { "Check again" } }
        }
    };
    Ok(Some(PageLayout { title: queue, refresh: PageRefresh::Never, parents: &[] }.render(&content)))
}
