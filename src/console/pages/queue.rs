//! A pipeline, or a queue of a broker: its state, the causes of its dead letters, and a search.

use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, Uri};
use axum::response::{IntoResponse, Redirect};
use jiff::Timestamp;
use maud::{Markup, html};
use redrive_brokers::interface::LedgerState;
use redrive_dead_letter::words::capitalized;
use redrive_resources::DlqReplay;
use serde::Deserialize;

use super::cause_groups::{CauseOrder, MessageGroup};
use super::layout::PageLayout;
use super::notes::ShownNotes;
use super::parts::{ago, badge, external_link, readiness, seconds};
use super::search::QueueSearch;
use super::story::StorySection;
use super::{
    ConsoleState, PageResult, collection, diagram, header_hints, lists, message_list, overview, recovery,
    restore,
};
use crate::actions::access::list;
use crate::actions::overview::retain_open;
use crate::console::filter::MessageFilter;
use crate::console::scans::{QueueSource, ScanProgress};

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((scope, name)): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
    headers: HeaderMap,
) -> PageResult {
    let order = CauseOrder::from_query(&filter.sort)?;
    if let Some(page) = collection::creation_page(&console, &name).await? {
        return Ok(page);
    }
    let search = QueueSearch::open(&console, scope, name, filter).await?;
    let stories = StorySection::open(&console, &search, &headers);
    let replays = open_replays(&search).await;
    let notes = ShownNotes::read(&search).await;
    let queue = &search.queue;
    let uncollected = collection::queue_notices(&console, &queue.source).await;
    let progress = search.scan.progress();
    let pipeline = queue.source.pipeline();
    let owner = pipeline.and_then(|pipeline| pipeline.spec.owner.as_ref());
    let retrying = retrying(&search, &progress);
    let retries =
        (retrying > 0).then(|| console.retry_reads.current(&console.scans, &queue.source)).flatten();
    let retries = super::retries::notice(retrying, retries.as_deref(), search.now);
    let is_failing = retrying > 0
        || has_recent_failures(&progress, search.now)
        || pipeline.is_some_and(|pipeline| pipeline.failure_loop().is_some());
    let refresh = stories.refresh(QueueSearch::refresh(&progress));
    let content = html! {
        div #state .stack data-live {
            div {
                div.title { h1 { (queue.name) } @if let Some(pipeline) = pipeline { @if !(is_failing && pipeline.is_ready()) { (readiness(pipeline)) } span.narrow { (recovery::badges(pipeline)) } } @if is_failing { (badge("bad", "Failing")) } }
                p.meta {
                    @if !queue.scope.is_empty() { span { @if pipeline.is_some() { "Namespace " } @else { "Vhost " } (queue.scope) } }
                    @if !search.capabilities().has_vhosts { span { (search.capabilities().words.product) } }
                    @else if let Some(pipeline) = pipeline { span { "Vhost " (pipeline.spec.vhost()) } }
                    @if let Some(team) = owner.and_then(|owner| owner.team.as_ref()) { span { "Team " (team) } }
                    @if let Some(contact) = owner.and_then(|owner| owner.contact.as_ref()) { span { (contact) } }
                    @if let Some(runbook) = owner.and_then(|owner| owner.runbook.as_ref()) { span { (external_link("Runbook", runbook)) } }
                    (restore::link(&search))
                }
            }
            @if let Some(pipeline) = pipeline { (diagram::problems(pipeline)) }
            (uncollected)
            (replays)
        }
        div #queues .stack.later data-live { @if let Some(pipeline) = pipeline {
            (diagram::queues(pipeline, &queue.path, &progress.depths))
            (recovery::section(pipeline))
        } }
        (search.form())
        (stories.render(&search))
        (results(&search, &progress, order, &notes, &retries))
        div #jobs .later data-live { (super::missing_settings::forbidden_jobs(&console, queue)) }
    };
    Ok(PageLayout { title: &queue.name, refresh, parents: &[] }.render(&content))
}

/// Zero for the queues that retries don't lead to, and if the retries can't be counted.
fn retrying(search: &QueueSearch, progress: &ScanProgress) -> u64 {
    progress.retries().ok().filter(|_| search.filter.from.is_empty()).unwrap_or(0)
}

fn has_recent_failures(progress: &ScanProgress, now: Timestamp) -> bool {
    let mut causes = progress.index.iter().flat_map(|index| index.cause_ids());
    causes.any(|id| progress.activity(&[id], now).is_failing())
}

async fn open_replays(search: &QueueSearch) -> Markup {
    let QueueSource::Pipeline { cluster, .. } = &search.queue.source else { return html! {} };
    match list::in_namespace::<DlqReplay>(cluster).await {
        Ok(mut replays) => {
            replays.retain(|replay| replay.spec.pipeline_ref.name == search.queue.name);
            retain_open(&mut replays);
            html! { @if !replays.is_empty() { (overview::open_replays(&replays, search.capabilities().words)) } }
        }
        Err(error) => html! { p.notice.warn { b { "The open replays can't be listed: " } (error) } },
    }
}

fn results(
    search: &QueueSearch,
    progress: &ScanProgress,
    order: CauseOrder,
    notes: &ShownNotes<'_>,
    retries: &Markup,
) -> Markup {
    let capabilities = search.capabilities();
    let words = capabilities.words;
    let rows = progress.index.as_ref().map(|index| (index, search.filter.rows(index, search.now)));
    let status = search.queue.source.pipeline().and_then(|pipeline| pipeline.reported_status());
    let survey =
        status.and_then(|status| status.dead_letters.as_ref()).filter(|survey| !survey.causes.is_empty());
    html! {
        section.card #causes data-live {
            div.heading { h2 { "Causes" @if let Some((index, _)) = &rows { " in " (index.queue.name) } } (search.state(progress)) }
            @if let Some(note) = progress.ledger.as_ref().and_then(LedgerState::read_note) { p.muted { (capitalized(&note)) "." } }
            (retries)
            @match &rows {
                Some((_, Err(why))) => { p.notice.bad { b { "The search is invalid: " } (why) } }
                Some((index, Ok(rows))) if !rows.is_empty() => {
                    (lists::causes(search, progress, index, MessageGroup::of_causes(index, rows, capabilities), order, notes))
                    (search.actions(progress))
                    (header_hints::notices(index, words))
                }
                _ if progress.is_pending() => { p.empty { "The causes appear while the " (words.queue) " is read." } }
                Some((index, _)) if search.filter.is_filtered() => {
                    @let is_complete = progress.coverage.is_complete() && search.search_gaps(index).0.is_empty();
                    p.empty { "No " (words.message) " matches" @if !is_complete { ", but the search was incomplete" } ". " a href=(search.address("", &search.filter.cleared())) { "Show all" } }
                }
                Some(_) if progress.change.is_some() || !progress.coverage.is_complete() => { p.empty { "The last read found no dead letters." } }
                Some(_) => { p.empty { "There are no dead letters." } }
                None => {
                    @if let Some(survey) = survey.filter(|_| search.filter.from.is_empty()) {
                        p.muted { "The operator found these causes " (ago(Some(seconds(&survey.surveyed)))) ". The search does not apply to them." }
                        @if let Some(why) = &survey.incomplete { p.notice { "In that read, " (why) "." } }
                        (lists::surveyed_causes(search, &survey.causes, notes))
                    } @else if status.is_some() && search.may_replay.is_ok() {
                        p.muted { "The plan of a replay lists the causes too, before any " (words.message) " moves." }
                    }
                    @if status.is_some() { (search.actions(progress)) }
                }
            }
        }
        div #results .stack.later data-live {
            (notes.pipeline_section(progress.index.as_ref()))
            @if let Some((_, Ok(rows))) = &rows { @if !rows.is_empty() { (message_list::messages(search, progress, &search.queue.path, rows)) } }
        }
    }
}

/// The start of the path of a queue's page, or of a page below it.
#[derive(Deserialize)]
pub(in crate::console) struct QueuePagePath {
    scope: String,
    name: String,
}

/// Starts a new scan, and redirects to the same page.
pub(in crate::console) async fn scan_again(
    State(console): ConsoleState,
    Path(QueuePagePath { scope, name }): Path<QueuePagePath>,
    page: Uri,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let queue = console.queue(scope, name, &filter).await?;
    queue.source.access().require_messages()?;
    console.scans.current(&queue.source, true);
    Ok(Redirect::to(&filter.address(page.path())).into_response())
}
