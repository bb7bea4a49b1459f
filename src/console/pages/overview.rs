//! The first screen: all dead-letter queues, the growing ones first, and the replays that have not ended.

use std::sync::Arc;

use axum::extract::State;
use kube::ResourceExt;
use maud::{Markup, html};
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::{DlqReplay, RetryPipeline};

use super::layout::{PageLayout, PageRefresh};
use super::overview_rows::{self, ShownDlq};
use super::parts::{badge, command, figure, number, operation_badge};
use super::replay_result::replay_phase;
use super::replay_sections::expected;
use super::{BROKER_WAIT, ConsoleState, PageResult, collection, direct_replay, opened_queues, replay};
use crate::actions::access::leased_read::{APPROXIMATE_COUNTS, mark_count};
use crate::actions::overview::{
    ClusterQuery, DeadLetterOverview, LiveAccess, UserConnector, is_awaiting_approval,
};
use crate::console::error::PageError;
use crate::console::state::{Console, ConsoleSource};
use crate::console::team::TeamUser;

pub(in crate::console) async fn show(State(console): ConsoleState) -> PageResult {
    let words = console.capabilities().words;
    let overview = Box::pin(read_overview(&console)).await?;
    let opened = opened_queues::follow(&console, &overview).await;
    let rows = ShownDlq::list(&console, &overview, &opened);
    let content = html! {
        div #overview .stack data-live {
            h1 { "Dead letters" }
            // Without rows, zeros would suggest that there are no dead letters.
            @if !rows.is_empty() { (figures(&console, &overview, &rows)) }
            @if !overview.replays.is_empty() { (open_replays(&overview.replays, words)) }
            @if rows.is_empty() { (empty_list(&console, &overview)) } @else { (overview_rows::section(&rows, overview.now, words)) }
            (collection::notices(&overview.collection_notes()))
            @if overview.has_approximate_counts() { p.muted { (APPROXIMATE_COUNTS) } }
            @if !overview.omissions.is_empty() { section.omissions {
                h2.label { "Not in this list" }
                @for sentence in &overview.omissions { p.muted { (sentence) } }
                @if console.has_cluster() { p.muted { "You see only the pipelines that your roles allow. Their pages show parking lots and quarantines." } }
            } }
            @if !console.has_cluster() { (direct_replay::list(&console)) (other_queues(&console, &overview)) }
        }
    };
    // Each update lists all pipelines.
    let refresh = match overview.pipelines.len() {
        0..=100 if overview.queues.len() <= 500 => PageRefresh::Live,
        0..=500 => PageRefresh::Normal,
        _ => PageRefresh::Slow,
    };
    Ok(PageLayout { title: "Dead letters", refresh, parents: &[] }.render(&content))
}

async fn read_overview(console: &Console) -> Result<DeadLetterOverview, PageError> {
    let monitor = &console.monitor;
    match &console.source {
        ConsoleSource::Broker { broker, .. } => Ok(monitor.of_broker(broker, None, BROKER_WAIT).await),
        ConsoleSource::Team(team) => {
            Ok(team.overview(monitor, console.list().await?, console.list().await?, BROKER_WAIT).await?)
        }
        ConsoleSource::Cluster { cluster, is_one_namespace, .. } => {
            let access =
                |_: &RetryPipeline| if *is_one_namespace { LiveAccess::Vhost } else { LiveAccess::Broker };
            let query = ClusterQuery {
                pipelines: console.list().await?,
                replays: console.list().await?,
                connector: Arc::new(UserConnector(cluster.client.clone())),
                access: &access,
            };
            let mut overview = monitor.of_cluster(query, BROKER_WAIT).await;
            if *is_one_namespace {
                overview
                    .omissions
                    .push(format!("Pipelines are listed only for the namespace {}.", cluster.namespace));
            }
            Ok(overview)
        }
    }
}

fn figures(console: &Console, overview: &DeadLetterOverview, rows: &[ShownDlq<'_>]) -> Markup {
    let failing = rows.iter().filter(|row| row.is_failing()).count();
    let unknown = rows.iter().filter(|row| row.may_be_failing()).count();
    let not_ready = overview.pipelines.iter().filter(|row| !row.pipeline.is_ready()).count();
    let awaiting = overview.replays.iter().filter(|replay| is_awaiting_approval(replay)).count();
    html! { div.figures {
        (figure("Failing now", html! {
            span.alarm[failing > 0] { @if unknown == rows.len() { "–" } @else { (number(failing)) } } " "
            small { "of " (number(rows.len())) @if unknown > 0 { ", " (number(unknown)) " unknown" } }
        }))
        (figure("Dead letters", html! { (number(overview.total())) " " small { @if overview.has_approximate_counts() { "approximate" } @else if overview.is_live() { "live" } @else { "with older counts" } } }))
        @if console.has_cluster() { (figure("Not ready", number(not_ready))) (figure("Awaiting approval", number(awaiting))) }
    } }
}

fn empty_list(console: &Console, overview: &DeadLetterOverview) -> Markup {
    let capabilities = console.capabilities();
    let words = capabilities.words;
    html! { section.card.empty {
        @if let Ok(user) = TeamUser::current() {
            h2 { "You can see no pipeline" }
            p { "One of your groups (" (user.groups.join(", ")) ") needs the redrive-viewer or redrive-inspector role in the namespace of a pipeline." }
            p.muted { "If it has that role, an administrator has to list the namespace in the chart value console.namespaces." }
        } @else if console.has_cluster() {
            h2 { "No pipelines yet" }
            p { "You can see no RetryPipeline. Describe the " (words.queues) " that you already have, without changing them:" }
            (command("redrive import --external --vhost VHOST --broker http://USER@HOST:15672"))
        } @else if !overview.unlisted.is_empty() {
            h2 { "The dead-letter " (words.queues) " are not known yet" }
        } @else if capabilities.has_collector {
            p { @if overview.queues.is_empty() { "The user sees no durable consumer. Check its account and its permissions." } @else { "No consumer has a dead-letter queue yet. To create one, open a consumer below." } }
        } @else if overview.queues.is_empty() {
            p { "The broker user sees no " (words.queue) ". Give it read permission" @if capabilities.has_vhosts { " in a vhost" } "." }
        } @else {
            p { @if capabilities.has_exchanges { "No " (words.queue) " dead-letters to another." } @else { "No dead-letter " (words.queue) " was found." } " If your application keeps failed " (words.messages) " in a " (words.queue) ", open it below." }
        }
    } }
}

/// The queues of a broker that are not known to keep dead letters.
fn other_queues(console: &Console, overview: &DeadLetterOverview) -> Markup {
    let capabilities = console.capabilities();
    let words = capabilities.words;
    if capabilities.has_collector {
        return collection::consumers_without_dlq(console, overview);
    }
    let rows = Vec::from_iter(overview.queues.iter().filter(|row| !row.queue.routes.role.keeps_messages()));
    // With consumer groups, a queue has no single depth.
    let has_depths = !capabilities.has_consumer_groups;
    html! { @if !rows.is_empty() { section.card { h2 { "Other " (words.queues) } table {
        thead { tr { th { (capitalized(words.queue)) } @if capabilities.has_vhosts { th { "Vhost" } } @if has_depths { th.number { (capitalized(words.messages)) } } } }
        tbody { @for row in rows { tr {
            td { a.row href=(console.queue_path(&row.queue.vhost, &row.queue.name)) { (row.queue.name) } }
            @if capabilities.has_vhosts { td { (row.queue.vhost) } }
            @if has_depths { td.number {
                (row.queue.messages.map_or_else(|| "–".to_owned(), |depth| mark_count(number(depth), row.is_approximate)))
                @if !row.age.is_live() { small { (row.age.describe(overview.now)) } }
            } }
        } } }
    } } } }
}

pub(super) fn open_replays(replays: &[DlqReplay], words: BrokerWords) -> Markup {
    html! {
        section.card { h2 { "Open replays" } table {
            thead { tr { th { "Replay" } th.wide { "Justification" } th.wide { "Requested by" } th.number { (capitalized(words.messages)) } th { "State" } } }
            tbody { @for one in replays {
                @let status = one.status.as_ref();
                tr {
                    td { a.row href=(replay::path(one)) { (one.name_any()) } small { (one.namespace().unwrap_or_default()) } }
                    td.wide { (one.spec.justification) }
                    td.wide { (one.spec.requested_by.as_deref().unwrap_or("–")) }
                    td.number {
                        (number(status.and_then(|status| status.progress.as_ref()).map_or(0, |progress| progress.replayed)))
                        @if let Some(plan) = status.and_then(|status| status.plan.as_ref()) { small { "of " (number(expected(one, plan))) " " (one.spec.operation().participle(words)) } }
                    }
                    td { (operation_badge(one.spec.operation())) " " @if one.spec.edit().is_some() { (badge("plain", "Edit")) " " } (replay_phase(one)) }
                }
            } }
        } }
    }
}
