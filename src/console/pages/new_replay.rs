//! The form for a replay. It creates the replay suspended, so that the user sees the plan before a message moves.

use axum::Form;
use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Redirect};
use jiff::Timestamp;
use kube::ResourceExt;
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::json;

use super::layout::PageLayout;
use super::parts::{NO_REQUESTER, command, counted, facts};
use super::replay_sections::selection;
use super::search::from_flag;
use super::{ConsoleState, PageResult, replay, rest};
use crate::actions::create::{self, generated_name};
use crate::actions::error::ActionError;
use crate::actions::rights::is_permitted;
use crate::api::{DlqReplay, DlqReplaySpec, EffectiveReplayPolicy, ReplayTo, Selection, TargetQueue};
use crate::console::error::PageError;
use crate::console::filter::{MessageFilter, ShownSelection};
use crate::console::state::{Console, ShownQueue};

/// The messages of a test replay.
const TEST_MESSAGES: i64 = 5;
const DEFAULT_RATE: i32 = 10;
/// The operator cancels a plan that is not started within this time.
const PLAN_LIFETIME: &str = "1h";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::console) struct ReplayForm {
    /// Chosen when the form is shown, so that a second click finds the replay of the first.
    name: String,
    /// The selection that the form has shown, as JSON.
    select: String,
    /// The number of messages that the form has shown.
    shown: Option<usize>,
    #[serde(default)]
    is_test: bool,
    rate: i32,
    #[serde(default)]
    is_adaptive: bool,
    justification: String,
    /// Without a cluster: a queue that gets all messages.
    #[serde(default)]
    target_queue: String,
    #[serde(default)]
    without_consumers: bool,
}

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((namespace, name)): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let is_direct = !console.has_cluster();
    let may_create = if is_direct {
        console.own_replays().map(|_| true)?
    } else {
        is_permitted(&console.cluster_for(&namespace, &name)?, "create", None).await?
    };
    let queue = console.queue(namespace, name, &filter).await?;
    let ShownSelection { select, count, example } = selected(&console, &queue, &filter).await?;
    let status = queue.source.pipeline().and_then(|pipeline| pipeline.status.as_ref());
    let policy = status.and_then(|status| Some(&status.effective.as_ref()?.replay_policy));
    let rate = policy.map_or(DEFAULT_RATE, |policy| policy.max_rate.min(DEFAULT_RATE));
    let is_aside = target(&console, &filter, "")?.is_some();
    let (title, to, destination) = match (is_aside, is_direct) {
        (true, true) => ("Discard messages", "", "an archive on this machine"),
        (true, false) => ("Set messages aside", " --to parking-lot", "its parking lot"),
        (false, true) => ("Replay messages", "", "the queue in which each message has failed"),
        (false, false) => ("Replay messages", "", "its work queue"),
    };
    let flags = filter
        .flags(&select)
        .map(|select| format!("{}{}{to}{select}", console.flags(&queue.scope), from_flag(&filter.from)));
    let form_address = MessageFilter { to: filter.to.clone(), ..filter.cleared() }
        .address(&format!("{}/replay", queue.path));
    let content = html! {
        h1 { (title) }
        form.card.form method="post" action=(form_address) {
            input type="hidden" name="name" value=(generated_name(&queue.name, Timestamp::now()));
            input type="hidden" name="select" value=(json!(select));
            @if let Some(count) = count { input type="hidden" name="shown" value=(count); }
            (facts([
                ("Messages", Some(html! {
                    @if let Some(count) = count { b { (counted(count, "message")) } @if filter.after.is_empty() { " at the last read" } @else { " left by the test" } }
                    small { @if select.fingerprints.is_empty() { "The plan applies the selection to the queue, and counts the messages." } @else { "The plan takes no other message." } }
                })),
                ("Selection", Some(selection(Some(&select)))),
                ("First message", example.map(|error| html! { span.error { (error) } })),
                ("From", Some(html! { @if !is_direct { @if filter.from.is_empty() { "the dead-letter queue" } @else { (filter.from) } " of " } (queue.name) })),
                ("To", Some(html! { (destination) })),
                ("Approval", policy.and_then(approval)),
            ]))
            (fields(is_aside, is_direct, count, rate, policy))
            div.actions {
                button.button.primary disabled[!may_create] { "Make the plan" }
                span.muted { @if may_create { "No message moves until you have seen the plan and start it." } @else { (NO_REQUESTER) } }
            }
            @if let Some(flags) = flags.filter(|_| !is_direct) {
                div { h2.label { "Command with the same filter" } (command(&format!("redrive replay {}{flags} --rate {rate} --watch -j JUSTIFICATION", queue.name))) }
            }
        }
    };
    let parents = &[(&*queue.name, &*filter.cleared().address(&queue.path))];
    Ok(PageLayout { title, parents, has_history: !is_direct, ..PageLayout::default() }.render(&content))
}

async fn selected(
    console: &Console,
    queue: &ShownQueue,
    filter: &MessageFilter,
) -> Result<ShownSelection, PageError> {
    if filter.after.is_empty() {
        return console.selection(&queue.source, filter);
    }
    let test =
        console.cluster_for(&queue.scope, &filter.after)?.api::<DlqReplay>().get(&filter.after).await?;
    rest::after_test(&test).ok_or_else(|| {
        PageError::invalid(
            "this replay is no completed test, or has settings that the form lacks: use redrive replay",
        )
    })
}

fn target(console: &Console, filter: &MessageFilter, queue: &str) -> Result<Option<ReplayTo>, PageError> {
    match (filter.to.as_str(), queue, console.has_cluster()) {
        ("", "", _) => Ok(None),
        ("", name, false) => Ok(Some(ReplayTo::Queue(TargetQueue { name: name.to_owned() }))),
        ("parking-lot", "", true) => Ok(Some(ReplayTo::ParkingLot {})),
        ("discard", "", false) => Ok(Some(ReplayTo::Discard {})),
        (other, "", _) | (_, other, _) => Err(PageError::invalid(format!(
            "the console can't move messages to {other:?}: use redrive replay --to"
        ))),
    }
}

fn approval(policy: &EffectiveReplayPolicy) -> Option<Markup> {
    match policy.messages_without_approval {
        Some(free @ 1..) => Some(html! { "by another user, above " (counted(free, "message")) " a day" }),
        Some(_) => Some(html! { "by another user" }),
        None => policy.require_approval.then(|| html! { "by another user" }),
    }
}

fn fields(
    is_aside: bool,
    is_direct: bool,
    count: Option<usize>,
    rate: i32,
    policy: Option<&EffectiveReplayPolicy>,
) -> Markup {
    let offers_test = !is_aside && count.is_none_or(|count| count as u64 > TEST_MESSAGES.unsigned_abs());
    let max_rate = policy.map(|policy| policy.max_rate);
    html! {
        @if offers_test { fieldset {
            legend { "How many" }
            label.choice { input type="radio" name="is_test" value="false" checked; span {
                "All selected messages"
                small { "The replay pauses if they fail again, unless its pace is adaptive." }
            } }
            label.choice { input type="radio" name="is_test" value="true"; span {
                (TEST_MESSAGES) " test messages first" small { @if is_direct { "The rest stays in the queue." } @else { "The result offers to replay the rest." } }
            } }
        } }
        label { "Messages per second" input.short type="number" name="rate" value=(rate) min="1" max=[max_rate] required;
            @if let Some(max_rate) = max_rate { small { "The pipeline permits up to " (max_rate) "." } }
        }
        @if !is_aside { label.choice { input type="checkbox" name="is_adaptive" value="true"; span {
            "Adaptive pace"
            small { "Tests each cause first, and speeds up to this rate while messages succeed. A cause that still fails stays in the queue." }
        } } }
        @if is_direct && !is_aside {
            label.choice { input type="checkbox" name="without_consumers" value="true"; span {
                "Without consumers" small { "Moves messages even if their target has no consumer. Otherwise the replay waits for one." }
            } }
            label { "Target queue, optional" input name="target_queue" autocomplete="off";
                small { "Sends all selected messages to this queue instead, even if their work queue is unknown." }
            }
        }
        label { "Justification" input name="justification" minlength="5" required autofocus autocomplete="off";
            small { "For " @if !is_direct { "the approver and " } "the audit records, such as the fix that is deployed. At least 5 characters." }
        }
    }
}

pub(in crate::console) async fn create(
    State(console): ConsoleState,
    Path((namespace, pipeline)): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
    Form(form): Form<ReplayForm>,
) -> PageResult {
    let has_cluster = console.has_cluster();
    let invalid = |error: serde_json::Error| PageError::invalid(format!("the form is invalid: {error}"));
    let select: Selection = serde_json::from_str(&form.select).map_err(invalid)?;
    let select = Selection { limit: form.is_test.then_some(TEST_MESSAGES), ..select };
    let spec: DlqReplaySpec = serde_json::from_value(json!({
        "pipelineRef": {"name": pipeline},
        "from": (has_cluster && !filter.from.is_empty()).then_some(filter.queue()?),
        "to": target(&console, &filter, &form.target_queue)?,
        "select": (select != Selection::default()).then_some(select),
        "pace": {"messagesPerSecond": form.rate},
        "guard": form.without_consumers.then(|| json!({"requireConsumers": false})),
        "adaptivePace": form.is_adaptive,
        "justification": form.justification,
        "suspend": has_cluster,
        "planExpiresAfter": has_cluster.then_some(PLAN_LIFETIME),
    }))
    .map_err(invalid)?;
    let wanted = DlqReplay::new(&form.name, spec);
    let query = form.shown.map(|count| format!("?shown={count}")).unwrap_or_default();
    if !has_cluster {
        let ShownQueue { source, scope, .. } = console.queue(namespace, pipeline, &filter).await?;
        let path = console.own_replays()?.plan(console.scans.clone(), source, scope, wanted)?;
        return Ok(Redirect::to(&(path + &query)).into_response());
    }
    let cluster = console.cluster_for(&namespace, &pipeline)?;
    console.cluster_for(&namespace, &form.name)?;
    let created = match create::create(&cluster, wanted.clone(), false).await {
        Err(ActionError::Conflict(_)) => {
            let existing = cluster.api::<DlqReplay>().get(&wanted.name_any()).await?;
            // A second click may come after the start.
            let spec =
                DlqReplaySpec { requested_by: None, suspend: true, approval: None, ..existing.spec.clone() };
            if spec == wanted.spec { existing } else { create::create(&cluster, wanted, true).await? }
        }
        created => created?,
    };
    Ok(Redirect::to(&(replay::path(&created) + &query)).into_response())
}
