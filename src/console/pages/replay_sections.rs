//! The parts of a replay's page that only show its spec and status.

use kube::ResourceExt;
use maud::{Markup, html};
use serde_json::{Value, json};

use super::parts::{ago, command, counted, date, facts, figure, number, seconds, words};
use crate::actions::audit::{needs_stream, read_records};
use crate::api::conditions::ReplayReason;
use crate::api::{AdmittedBy, DlqReplay, ReplayPlan, Selection, Severity};
use crate::console::error::PageError;
use crate::replay::message::truncate;

/// The audit records on the page.
const MAX_RECORDS: usize = 20;

/// The messages that a replay will move, by its plan and its limits.
pub(super) fn expected(replay: &DlqReplay, plan: &ReplayPlan) -> i64 {
    let limits = [
        replay.spec.select.as_ref().and_then(|select| select.limit),
        replay.admission().and_then(|admission| admission.max_messages),
    ];
    limits.into_iter().flatten().fold(plan.matching, i64::min)
}

/// Each field of a part of a spec, so that the page hides nothing from an approver.
fn fields(value: &Value) -> Markup {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    html! { @for (name, value) in value.as_object().into_iter().flatten() {
        span.tag { (words(name)) @match value {
            Value::Array(values) => { ": " (values.iter().map(text).collect::<Vec<_>>().join(", ")) }
            Value::Object(fields) if fields.is_empty() => {}
            value => { ": " (text(value)) }
        } }
    } }
}

pub(super) fn selection(select: Option<&Selection>) -> Markup {
    select
        .filter(|select| **select != Selection::default())
        .map_or_else(|| html! { "all messages" }, |select| fields(&json!(select)))
}

pub(super) fn progress(replay: &DlqReplay) -> Markup {
    let status = replay.status.as_ref();
    let (plan, progress) =
        (status.and_then(|status| status.plan.as_ref()), status.and_then(|status| status.progress.as_ref()));
    let (summary, total) = (replay.summary(), plan.map(|plan| expected(replay, plan)));
    let moved = summary
        .map(|summary| summary.replayed)
        .or(progress.map(|progress| progress.replayed))
        .unwrap_or_default();
    let is_unstarted =
        replay.spec.suspend && replay.phase() == Some(ReplayReason::Paused) && replay.admission().is_none();
    let steps = [
        ("Plan", plan.is_some()),
        ("Approval", replay.admission().is_some() || is_unstarted),
        ("Move", progress.is_some() && summary.is_some()),
        ("Result", summary.is_some()),
    ];
    let current = steps.iter().position(|(_, is_done)| !is_done).filter(|_| summary.is_none());
    let unknown = || "–".to_owned();
    html! {
        section.card {
            ol.steps { @for (index, (name, is_done)) in steps.into_iter().enumerate() {
                li.done[is_done] aria-current=[(current == Some(index)).then_some("step")] { (name) }
            } }
            p #message { @if is_unstarted { "The plan is ready, and no message has moved. Read the plan, then start the replay." }
            @else if replay.phase() == Some(ReplayReason::AwaitingApproval) { "No message has moved. Another user has to read the plan and approve it." }
            @else {
                (replay.succeeded().map_or("The operator has not seen this replay yet. If this persists, run redrive check.", |condition| &condition.message))
            } }
            @if progress.is_some() { progress value=(moved) max=(total.unwrap_or_default().max(1)) aria-label="Messages moved" {} }
        }
        @if let Some(progress) = progress { div.figures {
            (figure(&format!("Moved, of {}", total.map_or_else(unknown, number)), number(moved)))
            @if let Some(summary) = summary {
                @if let Some(returned) = summary.returned { (figure("Failed again", number(returned))) }
                (figure("Stayed", summary.stayed.map_or_else(unknown, number)))
                (figure("Possible duplicates", number(summary.duplicates_possible)))
            } @else {
                (figure("Could not move", number(progress.failed)))
                (figure("Per second", progress.rate.clone().unwrap_or_else(unknown)))
                (figure("Time left", progress.eta.map_or_else(unknown, |eta| eta.to_string())))
            }
        } }
    }
}

pub(super) fn request(replay: &DlqReplay) -> Markup {
    let spec = &replay.spec;
    let approval = spec.approval.as_ref().map(|approval| {
        html! {
            (approval.approved_by) ", for at most " (counted(approval.max_messages, "message"))
            @if let Some(comment) = &approval.comment { small { (comment) } }
        }
    });
    let without_approval = replay
        .admission()
        .filter(|admission| admission.by != AdmittedBy::Approval)
        .map(|_| html! { "not required" });
    let mut others = json!(spec);
    let shown = [
        "pipelineRef",
        "from",
        "to",
        "select",
        "pace",
        "guard",
        "justification",
        "requestedBy",
        "approval",
        "recovery",
        "suspend",
        "cancel",
    ];
    others
        .as_object_mut()
        .into_iter()
        .for_each(|others| others.retain(|name, _| !shown.contains(&name.as_str())));
    html! {
        section.card { h2 { "Request" } (facts([
            ("Requested by", spec.requested_by.as_ref().map(|user| html! { (user) })),
            ("Created", Some(html! { (date(replay.creation_timestamp().as_ref().map(seconds))) })),
            ("Approval", approval.or(without_approval)),
            ("Selection", Some(selection(spec.select.as_ref()))),
            ("From", Some(fields(&json!(spec.from())))),
            ("To", Some(fields(&json!(spec.to())))),
            ("Pace", spec.pace.as_ref().map(|pace| fields(&json!(pace)))),
            ("Guard", spec.guard.as_ref().map(|guard| fields(&json!(guard)))),
            ("Options", (others != json!({})).then(|| fields(&others))),
            ("Ended", replay.summary().map(|summary| html! { (date(Some(seconds(&summary.finished)))) })),
        ])) }
    }
}

pub(super) fn plan(replay: &DlqReplay) -> Markup {
    let plan = replay.status.as_ref().and_then(|status| status.plan.as_ref());
    html! {
        section.card { h2 { "Plan" } @if let Some(plan) = plan {
            (facts([
                ("Selected", Some(html! { b { (number(plan.matching)) } " of " (counted(plan.in_queue, "message")) " in the queue, " (ago(Some(seconds(&plan.made))))
                    @if replay.admission().is_none() && replay.summary().is_none() { small { "Matching messages that arrive before the start move too, up to any limit or approval." } } })),
                ("Causes", (!plan.causes.is_empty()).then(|| html! { @for cause in &plan.causes { div { (number(cause.count)) " " (cause.summary) " " code { (cause.id) } } } })),
                ("Target", (!plan.routes.is_empty()).then(|| html! { (plan.routes.join(", ")) })),
                ("Duration", plan.expected_duration.map(|duration| html! { "about " (duration) })),
                ("Hash", Some(html! { code title=(plan.hash) { (truncate(&plan.hash, 12)) } })),
            ]))
            @for finding in &plan.findings {
                @let tone = match finding.severity { Severity::Error => "bad", Severity::Warning => "warn", Severity::Info => "plain" };
                p class={ "notice " (tone) } { b { (words(&finding.check)) ": " } (finding.message) }
            }
        } @else if replay.summary().is_some() { p.muted { "The replay has ended without a plan." } }
        @else { p.muted { "The operator reads the queue and checks the target." } } }
    }
}

/// The first records in the status. Those in an audit stream need its broker user.
pub(super) async fn records(replay: &DlqReplay, flags: &str) -> Result<Markup, PageError> {
    let (mut records, name) = (Vec::new(), replay.name_any());
    let coverage =
        read_records((&replay.namespace().unwrap_or_default(), &name), Some(replay), None, |record| {
            records.extend((records.len() < MAX_RECORDS).then(|| record.clone()));
        })
        .await?;
    Ok(html! {
        @if coverage.records + coverage.missing > 0 { section.card {
            div.heading { h2 { "Audit records" } span.muted { (number(records.len())) " of " (number(coverage.records)) " in the status" } }
            @if !records.is_empty() { table {
                thead { tr { th { "Message id" } th { "Outcome" } th.wide { "Routing key" } th.wide { "Time" } } }
                tbody { @for record in &records { tr {
                    td.id { (record.message_id.as_deref().unwrap_or("–")) } td { (format!("{:?}", record.outcome)) }
                    td.wide.id { (record.origin.routing_key) } td.wide { (record.time) }
                } } }
            } }
            @if needs_stream(replay) { p.muted { "The audit stream has further records. This command prints all:" } }
            @else if coverage.missing > 0 && replay.summary().is_some() { p.muted { "The status has no records of " (counted(coverage.missing, "message")) ". An audit stream would keep all." } }
            (command(&format!("redrive audit {name}{flags}")))
        } }
    })
}
