//! `redrive export`: writes dead letters as JSON Lines, and leaves them in their queue.

use std::fmt::Write as _;
use std::io::{self, Write as _};

use redrive_brokers::interface::{Capabilities, ScanError};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::coverage::CoverageGap;
use redrive_replay::inspection::export::ExportedMessage;
use redrive_resources::PolicyNeed;

use super::replay::selection::{SelectionArguments, scan_limit, selection_gaps};
use super::replay::text::{clean, is_invisible};
use crate::actions::read::collection::CollectionReport;
use crate::actions::read::export::{ExportSummary, MessageExport};
use crate::cli::cluster::Cluster;
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::flags::queue_access::QueueAccess;
use crate::cli::{CommandError, CommandOutcome, fail};

const AFTER_HELP: &str = "\
The command writes one line for each selected message to standard output, and
a summary to standard error. On RabbitMQ it requeues all messages, which marks
them as redelivered: see docs/reference/reading.md. On Kafka a read changes
nothing. On SQS a read hides the messages until it ends, raises their receive
counts, and is billed. On NATS it first collects failed messages.

With a pipeline, a line has the body only if replayPolicy.allowBody is true. It
has the headers in replayPolicy.visibleHeaders and auditHeaders, and those that
record the failure. With replayPolicy.preset OnCall, or with --broker and
--queue, it has everything, and redrive restore can put the messages back.

Exit codes:
  0  the export has all selected messages, each with its body and all headers
  1  an error
  2  the export may lack messages, bodies or headers: see the summary";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
#[command(group(clap::ArgGroup::new("key_search").arg("message_key").requires("search")))]
pub(in crate::cli) struct ExportArguments {
    #[command(flatten)]
    queue: QueueAccess,

    #[command(flatten)]
    select: SelectionArguments,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

pub(in crate::cli) fn run(arguments: &ExportArguments) -> CommandOutcome {
    crate::cli::block_on(export(arguments)).unwrap_or_else(fail)
}

async fn export(arguments: &ExportArguments) -> Result<CommandOutcome, CommandError> {
    let select = arguments.select.to_selection()?;
    let chosen = arguments.queue.choose(&arguments.broker, &arguments.cluster, |_| Ok(())).await?;
    arguments.select.refuse_inapplicable(chosen.broker.endpoint.capabilities())?;
    let mut needs = vec![PolicyNeed::Bodies, PolicyNeed::AllHeaders];
    needs.extend(arguments.select.to_search().as_ref().and_then(PolicyNeed::key_for));
    let suggest_settings = || chosen.suggest_settings(&needs, &arguments.cluster);
    if select.reads_bodies() && !chosen.queue.allows_bodies {
        suggest_settings();
    }
    let export = MessageExport::new(&chosen.queue, &select, write_line)?
        .with_search(arguments.select.to_search())
        .with_settled(select.message_ids.clone());
    let summary = export.run(scan_limit(&select), &*chosen.broker.client(), &chosen.stop).await;
    if matches!(summary, Err(ScanError::Unsafe(_))) {
        suggest_settings();
    }
    let summary = summary.map_err(|error| chosen.explain(error, &arguments.broker))?;
    eprintln!("{}: {}", clean(&chosen.queue.name), totals(&summary, chosen.capabilities()));
    if summary.has_settled {
        eprintln!("note: --message-id also exports records that were replayed or discarded");
    } else {
        chosen.report_omissions(&arguments.broker).await;
    }
    let collection = CollectionReport::read(&*chosen.broker.client(), &chosen.queue.name).await;
    for note in collection.iter().flat_map(|report| &report.notes).filter(|note| note.is_problem()) {
        eprintln!("warning: {}", clean(&note.message));
    }
    if summary.of_other_queues > 0 {
        eprintln!(
            "{} {}",
            summary.of_other_queues,
            format!(
                "{messages} have failed in other {queues}, and are not exported",
                queues = chosen.capabilities().words.queues,
                messages = chosen.capabilities().words.messages
            )
        );
    }
    summary.redelivery_warning.iter().for_each(|warning| eprintln!("warning: {warning}"));
    summary.counts.requeue_warning().iter().for_each(|warning| eprintln!("warning: {warning}"));
    let gaps = gaps(&summary, chosen.queue.allows_bodies, chosen.capabilities().words);
    gaps.iter().for_each(|gap| eprintln!("warning: {gap}"));
    if !gaps.is_empty()
        && (!chosen.queue.allows_bodies
            || !summary.omitted_headers.is_empty()
            || summary.search_gaps.hidden_headers > 0)
    {
        suggest_settings();
    }
    summary.warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
    Ok(if gaps.is_empty() { CommandOutcome::Success } else { CommandOutcome::Changes })
}

fn totals(summary: &ExportSummary, capabilities: Capabilities) -> String {
    let words = capabilities.words;
    let gaps = summary.coverage.gaps();
    let bound = if gaps.iter().any(|gap| gap.messages().is_none()) {
        "at least "
    } else if capabilities.has_leased_reads && !gaps.is_empty() {
        "about "
    } else {
        ""
    };
    // Another client may acknowledge the messages that it holds.
    let is_undisturbed = gaps.iter().all(|gap| matches!(gap, CoverageGap::BeyondScanLimit(_)));
    let assurance = if is_undisturbed && summary.counts.has_kept_all() {
        &format!("; all stay in the {}", words.queue)
    } else {
        ""
    };
    let in_queue = summary.read + summary.coverage.missed();
    format!(
        "{} of {bound}{in_queue} {messages} exported{assurance}",
        summary.exported,
        messages = words.messages
    )
}

/// The reasons why the export is not a complete archive.
fn gaps(summary: &ExportSummary, has_bodies: bool, words: BrokerWords) -> Vec<String> {
    let headers: Vec<String> = summary.omitted_headers.iter().map(|name| clean(name)).collect();
    let gaps = [
        (
            summary.exported > 0 && !has_bodies,
            "the export has no message bodies, because replayPolicy.allowBody is false".to_owned(),
        ),
        (
            !headers.is_empty(),
            format!(
                "the export lacks headers that replayPolicy.visibleHeaders doesn't list: {}",
                headers.join(", ")
            ),
        ),
    ];
    let gaps = gaps.into_iter().filter_map(|(is_gap, text)| is_gap.then_some(text));
    gaps.chain(selection_gaps(summary, "exported", words)).collect()
}

/// Writes one JSON line, and also escapes the control and invisible characters that JSON permits.
fn write_line(message: &ExportedMessage) -> io::Result<()> {
    let mut line = String::new();
    for letter in serde_json::to_string(message)?.chars() {
        if letter.is_control() || is_invisible(letter) {
            let _ = write!(line, "\\u{:04x}", u32::from(letter));
        } else {
            line.push(letter);
        }
    }
    line.push('\n');
    io::stdout().write_all(line.as_bytes())
}

#[cfg(test)]
mod tests {
    use redrive_replay::inspection::coverage::ReadCoverage::{self, Complete, Partial, Unknown};
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(Complete, "6 of 6 messages exported; all stay in the queue")]
    #[case(Partial(vec![CoverageGap::BeyondScanLimit(Some(4))]), "6 of 10 messages exported; all stay in the queue")]
    #[case(Partial(vec![CoverageGap::Held(4)]), "6 of 10 messages exported")]
    #[case(Unknown(vec![CoverageGap::OtherConsumers]), "6 of at least 6 messages exported")]
    fn totals_claim_only_what_the_read_has_seen(#[case] coverage: ReadCoverage, #[case] expected: &str) {
        assert_eq!(
            totals(
                &ExportSummary { read: 6, exported: 6, coverage, ..ExportSummary::default() },
                Capabilities::RABBITMQ
            ),
            expected
        );
    }
}
