//! All pipelines, the worst first, and the replays that have not ended. Without a cluster: the queues of the broker.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use axum::extract::State;
use kube::ResourceExt;
use maud::{Markup, html};

use super::layout::{PageLayout, PageRefresh};
use super::parts::{ago, command, figure, number, operation_badge, readiness, replay_phase, seconds};
use super::replay_sections::expected;
use super::{ConsoleState, PageResult, direct_replay, recovery, replay};
use crate::actions::error::ActionError;
use crate::actions::overview::{
    dead_letter_queue, dead_letters, is_awaiting_approval, own_share, retain_open, shared_queue,
    sort_worst_first,
};
use crate::actions::port_forward::ReachedBroker;
use crate::api::{DlqReplay, RetryPipeline};
use crate::console::state::{Console, ConsoleSource};
use crate::console::team::TeamUser;

pub(in crate::console) async fn show(State(console): ConsoleState) -> PageResult {
    if let ConsoleSource::Broker { broker, .. } = &console.source {
        return queues(&console, broker).await;
    }
    let (mut pipelines, mut replays) =
        tokio::try_join!(console.list::<RetryPipeline>(), console.list::<DlqReplay>())?;
    sort_worst_first(&mut pipelines);
    retain_open(&mut replays);
    let content = html! {
        div #overview .stack data-live {
            h1 { "Dead letters" }
            // Hidden from a user who sees no pipelines, because zeros would suggest that there are no dead letters.
            @if console.team().is_none() || !pipelines.is_empty() { div.figures {
                (figure("Dead letters", number(total(&pipelines))))
                (figure("Pipelines", number(pipelines.len())))
                (figure("Not ready", number(pipelines.iter().filter(|pipeline| !pipeline.is_ready()).count())))
                (figure("Awaiting approval", number(replays.iter().filter(|replay| is_awaiting_approval(replay)).count())))
            } }
            @if !replays.is_empty() { (open_replays(&replays)) }
            @if let Some(user) = TeamUser::current().ok().filter(|_| pipelines.is_empty()) {
                section.card.empty {
                    h2 { "You can see no pipeline" }
                    p { "One of your groups (" (user.groups.join(", ")) ") needs the role redrive-viewer or redrive-inspector in the namespace of a pipeline." }
                    p.muted { "If it has that role, an administrator has to list the namespace in the chart value console.namespaces." }
                }
            } @else if pipelines.is_empty() {
                section.card.empty {
                    h2 { "No pipelines yet" }
                    p { "You can see no RetryPipeline. Describe the queues that you already have, without changing them:" }
                    (command("redrive import --external --vhost VHOST --broker http://USER@HOST:15672"))
                }
            } @else { (pipeline_table(&console, &pipelines)) }
        }
    };
    let refresh = if pipelines.len() > 100 { PageRefresh::Slow } else { PageRefresh::Normal };
    Ok(PageLayout { title: "Dead letters", has_history: true, refresh, ..PageLayout::default() }
        .render(&content))
}

/// The number of dead letters of all pipelines. A shared queue counts once.
fn total(pipelines: &[RetryPipeline]) -> i64 {
    let depths = pipelines.iter().filter_map(|pipeline| {
        let status = pipeline.status.as_ref()?;
        let queue = dead_letter_queue(pipeline)?;
        let reference =
            || (pipeline.namespace(), status.effective.as_ref().map(|effective| &effective.broker));
        Some((
            (status.broker_id.as_ref().ok_or_else(reference), pipeline.spec.vhost(), &queue.name),
            queue.total(),
        ))
    });
    depths.collect::<BTreeMap<_, _>>().values().sum()
}

fn pipeline_table(console: &Console, pipelines: &[RetryPipeline]) -> Markup {
    html! {
        section.card { h2 { "Pipelines" } table {
            thead { tr {
                th { "Pipeline" } th.number { "Dead letters" } th.wide { "Oldest" } th.wide { "Top cause" } th.wide { "Team" } th { "State" }
            } }
            tbody { @for pipeline in pipelines {
                @let namespace = pipeline.namespace().unwrap_or_default();
                @let survey = pipeline.status.as_ref().and_then(|status| status.dead_letters.as_ref());
                @let count = dead_letters(pipeline);
                tr {
                    td { a.row href=(console.queue_path(&namespace, &pipeline.name_any())) { (pipeline.name_any()) } small { (namespace) } }
                    td.number.alarm[count > Some(0)] {
                        (count.map_or_else(|| "–".to_owned(), number))
                        @if let Some(queue) = shared_queue(pipeline) {
                            small title=(queue.name) { @if own_share(pipeline).is_some() { "of " (number(queue.total())) " " } "shared" }
                        }
                    }
                    td.wide { (ago(survey.and_then(|survey| survey.oldest.as_ref()).map(seconds))) }
                    td.wide { (survey.and_then(|survey| survey.top_cause.as_deref()).unwrap_or("–")) }
                    td.wide { (pipeline.spec.owner.as_ref().and_then(|owner| owner.team.as_deref()).unwrap_or("–")) }
                    td { (readiness(pipeline)) (recovery::badges(pipeline)) }
                }
            } }
        } }
    }
}

pub(super) fn open_replays(replays: &[DlqReplay]) -> Markup {
    html! {
        section.card { h2 { "Open replays" } table {
            thead { tr { th { "Replay" } th.wide { "Justification" } th.wide { "Requested by" } th.number { "Messages" } th { "State" } } }
            tbody { @for one in replays {
                @let status = one.status.as_ref();
                tr {
                    td { a.row href=(replay::path(one)) { (one.name_any()) } small { (one.namespace().unwrap_or_default()) } }
                    td.wide { (one.spec.justification) }
                    td.wide { (one.spec.requested_by.as_deref().unwrap_or("–")) }
                    td.number {
                        (number(status.and_then(|status| status.progress.as_ref()).map_or(0, |progress| progress.replayed)))
                        @if let Some(plan) = status.and_then(|status| status.plan.as_ref()) { small { "of " (number(expected(one, plan))) " " (one.spec.operation().participle()) } }
                    }
                    td { (operation_badge(one.spec.operation())) " " (replay_phase(one)) }
                }
            } }
        } }
    }
}

async fn queues(console: &Console, broker: &ReachedBroker) -> PageResult {
    let listed = broker.client().list_queues().await;
    let mut queues = listed.map_err(|error| ActionError::Unavailable(error.to_string()))?;
    queues.sort_by_key(|queue| Reverse(queue.messages));
    let content = html! {
        h1 { "Queues" }
        p.muted { "Open a dead-letter queue to see why its messages have failed. They stay in the queue." }
        div #replays data-live { (direct_replay::list(console)) }
        section.card #queues data-live {
            @if queues.is_empty() { p.empty { "The broker user sees no queue. Give it read permission in a vhost." } } @else { table {
                thead { tr { th { "Queue" } th { "Vhost" } th.number { "Messages" } } }
                tbody { @for queue in &queues { tr {
                    td { a.row href=(console.queue_path(&queue.vhost, &queue.name)) { (queue.name) } }
                    td { (queue.vhost) }
                    td.number { (queue.messages.map_or_else(|| "–".to_owned(), number)) }
                } } }
            } }
        }
    };
    Ok(PageLayout { title: "Queues", refresh: PageRefresh::Slow, ..PageLayout::default() }.render(&content))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn total_includes_held_messages_and_counts_a_shared_queue_once() -> serde_json::Result<()> {
        let pipeline = |broker: &str, messages: Option<i64>| {
            serde_json::from_value(json!({
                "metadata": {},
                "spec": {"broker": {"secretRef": {"name": "rabbit"}}, "source": {"queue": {"name": "orders"}}},
                "status": {"brokerId": broker, "queues": [{"role": "DeadLetter", "name": "dlq", "ready": 1, "messages": messages}]},
            }))
        };
        assert_eq!(total(&[pipeline("a", Some(49))?, pipeline("a", Some(49))?, pipeline("b", None)?]), 50);
        Ok(())
    }
}
