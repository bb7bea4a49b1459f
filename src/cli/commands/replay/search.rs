//! `redrive replay --search`: finds the messages in this process, and selects them by fingerprint. The search text can
//! be personal data, so it is stored in neither a DlqReplay nor an audit record.

use std::sync::Arc;

use kube::ResourceExt;
use redrive_brokers::interface::{Broker, ScanError};
use redrive_dead_letter::rewrite::header::SET_ASIDE_BY;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::export::ExportedMessage;
use redrive_resources::{DlqReplay, DlqReplaySpec, MAX_SELECTED_FINGERPRINTS, PolicyNeed, Selection};

use super::ReplayArguments;
use super::error::ReplayStartError;
use super::selection::{scan_limit, selection_gaps};
use crate::actions::access::readable_queue::{ReadableQueue, ReadableQueueError};
use crate::actions::error::ActionError;
use crate::actions::read::export::{ExportSummary, MessageExport};
use crate::cli::cluster::get_pipeline;
use crate::cli::flags::queue_access::ChosenQueue;
use crate::cli::render::escape::lines;
use crate::cli::{CommandError, CommandOutcome};

/// Why `--search` gives no replay.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ReplaySearchError {
    #[error("{}", lines(&.0.to_string()))]
    Queue(#[source] ReadableQueueError),
    #[error(
        "--search reads the queue with the pipeline's credentials: {}\nWith a broker user of your own, use \
         `redrive inspect PIPELINE --broker URI --search TEXT`, and replay by --fingerprint",
        lines(&.0.to_string())
    )]
    Credentials(#[source] ActionError),
    #[error(
        "--search selects none of the {read} {} that were read; no replay was started",
        .plural
    )]
    NoMatch { plural: &'static str, read: u64 },
    #[error(
        "--search selects {0} messages, and the maximum is {MAX_SELECTED_FINGERPRINTS}: add --limit \
         {MAX_SELECTED_FINGERPRINTS} or another selector"
    )]
    TooManyMatches(u64),
    #[error("interrupted; a replay that was created continues: see `redrive status`")]
    Interrupted,
}

/// Searches the queue of a pipeline, and then creates or prints the replay.
pub(super) async fn run(
    arguments: &ReplayArguments,
    mut manifest: DlqReplay,
) -> Result<CommandOutcome, CommandError> {
    let cluster = arguments.cluster.connect().await?;
    let pipeline = get_pipeline(&cluster, &manifest.spec.pipeline_ref.name).await?;
    let queue = ReadableQueue::of_pipeline(&cluster, &pipeline, &manifest.spec.from()).await;
    let mut queue = queue.map_err(ReplaySearchError::Queue)?;
    if manifest.spec.undone_replay().is_some() && !pipeline.spec.broker.capabilities().has_ledger {
        queue.name = pipeline.spec.originals_queue().unwrap_or(queue.name);
    }
    let broker = arguments.broker.reach_with(&cluster, &pipeline, &pipeline.spec.broker_for_replays()).await;
    let broker = broker.map_err(ReplaySearchError::Credentials)?;
    let chosen = ChosenQueue::prepare(queue, broker, Some(pipeline), false).await?;
    manifest.spec = select_matches(arguments, manifest.spec, &chosen).await?;
    if arguments.print {
        return Ok(super::show(&manifest, arguments.output));
    }
    let create = Box::pin(super::create(arguments, manifest));
    if arguments.is_interactive() || arguments.until().is_some() {
        return create.await;
    }
    // The scan has installed signal handlers, so a signal no longer ends the process.
    tokio::select! {
        ending = create => ending,
        () = chosen.stop.cancelled() => Err(ReplaySearchError::Interrupted.into()),
    }
}

/// Limits the selection to the messages that contain the text of `--search`, if the flag is given.
pub(super) async fn select_matches(
    arguments: &ReplayArguments,
    spec: DlqReplaySpec,
    chosen: &ChosenQueue,
) -> Result<DlqReplaySpec, CommandError> {
    let words = chosen.capabilities().words;
    let Some(search) = arguments.select.to_search() else { return Ok(spec) };
    let key_advice = chosen.queue.key_advice(&search);
    let select = spec.select.clone().unwrap_or_default();
    let (searched, client) = narrow_to_originals(&spec, select.clone(), chosen);
    let scan =
        MessageExport::new(&chosen.queue, &searched, |_: &ExportedMessage| Ok(()))?.with_search(Some(search));
    let summary = scan.run(scan_limit(&select), &*client, &chosen.stop).await;
    if matches!(summary, Err(ScanError::Unsafe(_))) {
        suggest_settings(arguments, &spec, chosen, true);
    }
    let summary =
        summary.map_err(|error| ReplayStartError::Scan(chosen.explain(error, &arguments.broker)))?;
    summary.warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
    selection_gaps(&summary, "selected", words).iter().for_each(|gap| eprintln!("warning: --search: {gap}"));
    if let Some(advice) = key_advice.filter(|_| summary.exported == 0) {
        eprintln!("note: {}", lines(&advice));
    }
    if summary.exported == 0 {
        suggest_settings(arguments, &spec, chosen, summary.search_gaps.hidden_headers > 0);
    }
    let fingerprints = fingerprints(&summary, words)?;
    eprintln!("--search selects {} of {} {}", summary.exported, summary.read, words.messages);
    Ok(DlqReplaySpec { select: Some(Selection { fingerprints, ..select }), ..spec })
}

/// The selection and the client of a search. That of an undo sees only the originals of the undone replay.
fn narrow_to_originals(
    spec: &DlqReplaySpec,
    mut select: Selection,
    chosen: &ChosenQueue,
) -> (Selection, Arc<dyn Broker>) {
    let Some((name, pipeline)) = spec.undone_replay().zip(chosen.pipeline.as_ref()) else {
        return (select, chosen.broker.client());
    };
    let replay = format!("{}/{name}", pipeline.namespace().unwrap_or_default());
    let client = chosen.broker.endpoint.client_for(Some(&replay), chosen.broker.guard.clone());
    if !chosen.capabilities().has_ledger {
        select.headers.insert(SET_ASIDE_BY.to_owned(), replay);
    }
    (select, client)
}

/// Prints one patch for the parts that the search could not read, and for the replay that would follow.
fn suggest_settings(
    arguments: &ReplayArguments,
    spec: &DlqReplaySpec,
    chosen: &ChosenQueue,
    needs_headers: bool,
) {
    let Some(pipeline) = &chosen.pipeline else { return };
    let mut needs = spec.policy_needs(pipeline);
    needs.push(PolicyNeed::Bodies);
    needs.extend(needs_headers.then_some(PolicyNeed::AllHeaders));
    needs.extend(arguments.select.to_search().as_ref().and_then(PolicyNeed::key_for));
    chosen.suggest_settings(&needs, &arguments.cluster);
}

/// Never empty, because a selection without fingerprints selects all messages.
fn fingerprints(summary: &ExportSummary, words: BrokerWords) -> Result<Vec<String>, ReplaySearchError> {
    let ExportSummary { read, exported, matches, .. } = summary;
    match matches.len() as u64 {
        0 => Err(ReplaySearchError::NoMatch { plural: words.messages, read: *read }),
        listed if listed < *exported => Err(ReplaySearchError::TooManyMatches(*exported)),
        _ => Ok(matches.iter().map(ToString::to_string).collect()),
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::message::fingerprint::Fingerprint;

    use super::*;

    #[test]
    fn search_is_refused_without_a_match_and_with_more_than_a_replay_can_list() {
        for (exported, listed, wanted) in [(0, 0, None), (2, 2, Some(2)), (3, 2, None)] {
            let summary =
                ExportSummary { exported, matches: vec![Fingerprint(1); listed], ..ExportSummary::default() };
            assert_eq!(fingerprints(&summary, BrokerWords::COMMON).ok().map(|all| all.len()), wanted);
        }
    }
}
