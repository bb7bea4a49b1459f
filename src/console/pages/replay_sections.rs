//! The read-only sections of a replay's page, which show its spec and status.

use crate::actions::access::cluster::Connected;
use kube::ResourceExt;
use maud::{Markup, html};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::edit::EditRecord;
use redrive_dead_letter::message::truncate;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{
    AdmittedBy, DlqReplay, ReplayOperation, ReplayPlan, ReplayProgress, ReplaySummary, Selection, StoredCode,
    Time,
};
use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting::span;
use serde_json::{Value, json};

use super::parts::{ago, command, counted, date, facts, figure, number, seconds, split_words};
use super::replay_result;
use crate::actions::replay::approve::{has_unmapped_requester, is_draft};
use crate::actions::replay::audit::{needs_stream, read_records};
use crate::actions::replay::direct_replay::ledger::DISCARD_ERASES_NOTHING;
use crate::actions::replay::replay_result::result_figures;

/// The maximum number of audit records on the page.
const MAX_RECORDS: usize = 20;
/// Longer lists of fingerprints are only counted.
const MAX_FINGERPRINTS: usize = 3;
/// The operator keeps a plan that involves an approver for at least this long.
const APPROVAL_LIFETIME: std::time::Duration = std::time::Duration::from_secs(24 * 3_600);

/// The messages that a replay will move, by its plan and its limits.
pub(super) fn expected(replay: &DlqReplay, plan: &ReplayPlan) -> i64 {
    replay.message_limit().map_or(plan.movable(), |limit| limit.min(plan.movable()))
}

/// As [`expected`], including the messages of planned groups that the plan could not see.
pub(super) fn maximum(replay: &DlqReplay, plan: &ReplayPlan) -> i64 {
    plan.max_messages().min(replay.message_limit().unwrap_or(i64::MAX))
}

/// The words before [`expected`].
pub(super) fn bound(replay: &DlqReplay) -> &'static str {
    let may_move_more = replay.plan().is_some_and(|plan| maximum(replay, plan) > expected(replay, plan));
    if may_move_more { "at least " } else { "" }
}

/// "delete N messages", for a discard that can still delete them, within the `limit` of an approver.
pub(super) fn deletion(replay: &DlqReplay, limit: Option<i64>, words: BrokerWords) -> Option<String> {
    let left = expected(replay, replay.plan()?).min(limit.unwrap_or(i64::MAX))
        - replay.progress().map_or(0, |progress| progress.replayed);
    let is_open = replay.summary().is_none() && !replay.spec.dry_run && !replay.spec.cancel;
    (is_open && replay.spec.operation() == ReplayOperation::Discard)
        .then(|| format!("{} {}", ReplayOperation::Discard.verb(words), counted(left.max(0), words.message)))
}

pub(super) fn deletion_warning(replay: &DlqReplay, limit: Option<i64>, capabilities: Capabilities) -> Markup {
    let keeps_originals = replay.plan().is_some_and(|plan| plan.facts().originals.is_some());
    html! { @if let Some(deletion) = deletion(replay, limit, capabilities.words) {
        @if capabilities.has_ledger { p.notice.warn { (DISCARD_ERASES_NOTHING) } }
        @else if keeps_originals { p.notice.warn { b { "This discard will " (deletion) "." } " An undo brings them back while their originals are kept." } }
        @else { p.notice.bad { b { "This discard will " (deletion) " permanently." } " No consumer gets them, and they can't be restored." } }
    } }
}

/// When the replay guard sends its test messages, unless a user has paused or ended the replay.
pub(super) fn next_test(replay: &DlqReplay) -> Option<&Time> {
    let is_active = !replay.spec.suspend && !replay.spec.cancel && replay.summary().is_none();
    replay.progress()?.next_test.as_ref().filter(|_| is_active)
}

/// A warning if the plan's message count differs from the number that the form has `shown` or the selection lists.
pub(super) fn difference(replay: &DlqReplay, shown: Option<usize>, words: BrokerWords) -> Markup {
    let listed =
        replay.spec.select.as_ref().map(|select| select.fingerprints.len()).filter(|count| *count > 0);
    count_difference(
        shown.or(listed).zip(replay.plan().and_then(|plan| usize::try_from(plan.matching).ok())),
        words,
    )
}

pub(super) fn count_difference(counts: Option<(usize, usize)>, words: BrokerWords) -> Markup {
    html! { @if let Some((chosen, planned)) = counts.filter(|(chosen, planned)| chosen != planned) {
        p.notice.warn {
            b { "The plan has " (counted(planned, words.message)) " instead of the chosen " (number(chosen)) ". " }
            @if planned > chosen { "It includes " (words.messages) " that the console has not shown." } @else { "The others have left the " (words.queue) ", or can't be selected." }
        }
    } }
}

/// Renders every field of a part of the spec, so that the page hides nothing from an approver.
fn fields(value: &Value, words: BrokerWords) -> Markup {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    html! { @for (name, value) in value.as_object().into_iter().flatten() {
        span.tag { (label(name, words)) @match value {
            Value::Array(values) if name == "fingerprints" && values.len() > MAX_FINGERPRINTS => { " of " (counted(values.len(), words.message)) }
            Value::Array(values) => { ": " (values.iter().map(text).collect::<Vec<_>>().join(", ")) }
            Value::Object(fields) if fields.is_empty() => {}
            value => { ": " (text(value)) }
        } }
    } }
}

pub(super) fn selection(select: Option<&Selection>, words: BrokerWords) -> Markup {
    select
        .filter(|select| **select != Selection::default())
        .map_or_else(|| html! { "all " (words.messages) }, |select| fields(&json!(select), words))
}

pub(super) fn progress(replay: &DlqReplay, words: BrokerWords) -> Markup {
    let plan = replay.plan();
    let progress = replay.progress();
    let summary = replay.summary();
    let operation = replay.spec.operation();
    let total = plan.map_or(0, |plan| expected(replay, plan));
    let is_unstarted =
        replay.spec.suspend && replay.phase() == Some(ReplayReason::Paused) && replay.admission().is_none();
    let steps = [
        ("Plan", plan.is_some()),
        ("Approval", replay.admission().is_some() || is_unstarted),
        (&capitalized(operation.verb(words)), progress.is_some() && summary.is_some()),
        ("Result", summary.is_some()),
    ];
    let view = replay_result::to_view(replay, words);
    let current = steps.iter().position(|(_, is_done)| !is_done).filter(|_| summary.is_none());
    html! {
        section.card {
            ol.steps { @for (index, (name, is_done)) in steps.into_iter().enumerate() {
                li.done[is_done] aria-current=[(current == Some(index)).then_some("step")] { (name) }
            } }
            (replay_result::answer(view.as_ref()))
            p #message { @if is_unstarted { "The plan is ready, and no " (words.message) " was " (operation.participle(words)) ". Read the plan, then start the " (operation.noun()) "." }
            @else if replay.phase() == Some(ReplayReason::AwaitingApproval) { "No " (words.message) " was " (operation.participle(words)) ". " @if has_unmapped_requester(replay) { "It needs an approval, " a href="#approval" { "which no user can give" } "." } @else if is_draft(replay) { "Read the plan, then submit it. It runs as soon as another user has approved it." } @else { "Another user has to read the plan and approve it." } }
            @else {
                (replay.succeeded().map_or("The operator has not seen this replay yet. If this persists, run redrive check.", |condition| &condition.message))
            } }
            @if let Some(time) = next_test(replay) {
                p.notice.warn { b { "Next test at " (date(Some(seconds(time)))) ". " } "If the consumer is fixed, choose Test now." }
            }
            @if let Some(progress) = progress.filter(|_| view.is_none()) { (bar(replay, progress, total, words)) }
            (replay_result::table(view.as_ref()))
        }
        @if let Some(progress) = progress { (figures(replay, progress, total, words)) }
    }
}

pub(super) fn bar(replay: &DlqReplay, progress: &ReplayProgress, total: i64, words: BrokerWords) -> Markup {
    html! { progress value=(progress.replayed) max=(total.max(1)) aria-label={ (capitalized(words.messages)) " " (replay.spec.operation().participle(words)) } {} }
}

pub(super) fn figures(
    replay: &DlqReplay,
    progress: &ReplayProgress,
    total: i64,
    words: BrokerWords,
) -> Markup {
    match replay.summary() {
        Some(summary) => figures_of_result(replay, summary, words),
        None => figures_of_progress(replay, progress, total, words),
    }
}

fn figures_of_result(replay: &DlqReplay, summary: &ReplaySummary, words: BrokerWords) -> Markup {
    html! { div.figures {
        @for shown in result_figures(replay, summary, number, words) {
            (figure(&shown.label, html! {
                (number(shown.count))
                @for detail in &shown.details { small { (detail) } }
            }))
        }
    } }
}

fn figures_of_progress(
    replay: &DlqReplay,
    progress: &ReplayProgress,
    total: i64,
    words: BrokerWords,
) -> Markup {
    let operation = replay.spec.operation();
    let unknown = || "–".to_owned();
    html! { div.figures {
        (figure(&format!("{}, of {}", capitalized(operation.participle(words)), number(total)), number(progress.replayed)))
        @if let Some(returned) = progress.returned.filter(|_| operation == ReplayOperation::Replay) { (figure("Failed again", number(returned))) }
        @if progress.quarantined > 0 { (figure("Quarantined", number(progress.quarantined))) }
        (figure(&format!("Could not {}", operation.verb(words)), number(progress.failed + progress.skipped)))
        (figure("Per second", progress.rate.clone().unwrap_or_else(unknown)))
        (figure("Time left", progress.eta.map_or_else(unknown, |eta| span(eta.as_millis()))))
    } }
}

pub(super) fn request(replay: &DlqReplay, words: BrokerWords) -> Markup {
    let spec = &replay.spec;
    let approval = spec.approval.as_ref().map(|approval| {
        html! {
            (approval.approved_by) ", for at most " (counted(approval.max_messages, words.message))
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
        "adaptivePace",
        "guard",
        "justification",
        "requestedBy",
        "requesterAccount",
        "approval",
        "recovery",
        "suspend",
        "cancel",
        "cancelReason",
        "planExpiresAfter",
        "deadline",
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
            ("Selection", Some(selection(spec.select.as_ref(), words))),
            ("From", Some(spec.undone_replay().map_or_else(|| fields(&json!(spec.from()), words), |name| html! { "the originals of " (name) }))),
            ("To", Some(fields(&json!(replay.shown_target()), words))),
            ("Pace", (spec.pace.is_some() || spec.is_adaptive()).then(|| html! {
                (fields(&json!(spec.pace), words))
                @if spec.is_adaptive() { small { "Adaptive: the rate is an upper limit." } }
            })),
            ("Replay guard", spec.guard.as_ref().map(|guard| fields(&json!(guard), words))),
            ("Options", (others != json!({})).then(|| fields(&others, words))),
            ("Ended", replay.summary().map(|summary| html! { (date(Some(seconds(&summary.finished)))) })),
        ])) }
    }
}

/// Which messages a plan can take.
fn scope(replay: &DlqReplay, plan: &ReplayPlan, words: BrokerWords) -> Markup {
    let is_waiting = replay.admission().is_none() && replay.summary().is_none();
    let is_reviewed = plan.for_review
        || replay.spec.approval.is_some()
        || replay.phase() == Some(ReplayReason::AwaitingApproval);
    html! {
        @if is_waiting && !is_reviewed { "Preliminary: the plan is made again at the start." }
        @else if plan.exact.is_some() { "Exact: no other " (words.message) " is " (replay.spec.operation().participle(words)) "." }
        @else if let Some(time) = plan.cut_off.as_ref().filter(|_| plan.moves_groups()) { "Whole groups, with the messages that have arrived until " (date(Some(seconds(time)))) "." }
        @else if let Some(time) = &plan.cut_off { "Cut-off: matching " (words.messages) " that have failed until " (date(Some(seconds(time)))) "." }
        @else { "Not exact: the selection is applied again at the start." }
    }
}

fn expiry(replay: &DlqReplay, plan: &ReplayPlan) -> Option<Markup> {
    let is_held = replay.spec.suspend && replay.admission().is_none() && replay.summary().is_none();
    let lifetime = replay.spec.plan_expires_after.filter(|_| is_held)?.to_std();
    let has_approval =
        replay.spec.approval.is_some() || replay.phase() == Some(ReplayReason::AwaitingApproval);
    let lifetime = if has_approval { lifetime.max(APPROVAL_LIFETIME) } else { lifetime };
    Some(html! { (date(Some(seconds(&plan.made) + lifetime.as_secs()))) ", unless it is started" })
}

pub(super) fn plan(replay: &DlqReplay, capabilities: Capabilities) -> Markup {
    let words = capabilities.words;
    let plan = replay.plan();
    html! {
        section.card { h2 { "Plan" } @if let Some(plan) = plan {
            (facts([
                ("Operation", Some(html! { b { @if replay.spec.edit().is_some() { "Edit and replay" } @else { (capitalized(replay.spec.operation().verb(words))) } @if !plan.is_uncounted() { " " (bound(replay)) (counted(expected(replay, plan), words.message)) } } })),
                ("Selected", (!plan.is_uncounted()).then(|| html! { b { @if plan.has_unseen_messages() { "at least " } (number(plan.matching)) } " of " (counted(plan.in_queue, words.message)) " in the " (words.queue) small { (scope(replay, plan, words)) } })),
                ("Made", Some(ago(Some(seconds(&plan.made))))),
                ("Expires", expiry(replay, plan)),
                ("Target", (!plan.routes.is_empty()).then(|| html! { (plan.routes.join(", ")) })),
                ("Duration", plan.expected_duration.map(|duration| html! { @if replay.spec.is_adaptive() || capabilities.has_leased_reads { "at least " } @else { "about " } (span(duration.as_millis())) })),
                ("Deadline", Some(html! { (replay.deadline()) " after the first " (words.message) })),
                ("Hash", Some(html! { code title=(plan.hash) { (truncate(&plan.hash, 12)) } })),
            ]))
            @for finding in &plan.findings {
                @let tone = match finding.severity { Severity::Error => "bad", Severity::Warning => "warn", Severity::Info => "plain" };
                p class={ "notice " (tone) } { b { (finding_label(&finding.code, words)) ": " } (finding.message) }
            }
        } @else if replay.summary().is_some() { p.muted { "The " (replay.spec.operation().noun()) " has ended without a plan." } }
        @else { p.muted { "The operator reads the " (words.queue) " and checks the target." } } }
    }
}

fn edit_record(edit: &EditRecord) -> Markup {
    let hash = |hash: &str| html! { code title=(hash) { (truncate(hash, 12)) } };
    html! {
        " with the edit"
        @if let (Some(before), Some(after)) = (&edit.original_body_sha256, &edit.edited_body_sha256) { small { "SHA-256 of the body: " (hash(before)) " → " (hash(after)) } }
        @if let Some(queue) = &edit.originals_queue { small { "Original copied to " (queue) } }
    }
}

/// The first audit records in the cluster. Records in an audit stream are not shown: they need the stream's credentials.
pub(super) async fn records(
    cluster: &Connected,
    replay: &DlqReplay,
    flags: &str,
    capabilities: Capabilities,
) -> Markup {
    let words = capabilities.words;
    let mut records = Vec::new();
    let name = replay.name_any();
    let read = read_records(
        Some(cluster),
        &replay.namespace().unwrap_or_default(),
        &name,
        Some(replay),
        None,
        |record| {
            records.extend((records.len() < MAX_RECORDS).then(|| record.clone()));
        },
    )
    .await;
    let coverage = match read {
        Ok(coverage) => coverage,
        Err(_) if replay.admission().is_none() => return html! {},
        Err(error) => {
            return html! { section.card { h2 { "Audit records" } p.muted { "They can't be read: " (error) } } };
        }
    };
    html! {
        @if coverage.records + coverage.missing > 0 { section.card {
            div.heading { h2 { "Audit records" } span.muted { (number(records.len())) " of " (number(coverage.records)) } }
            @if !records.is_empty() { table {
                thead { tr { th { "Id or fingerprint" } th { "Outcome" } @if capabilities.has_exchanges { th.wide { (capitalized(words.key)) } } th.wide { "Time" } } }
                tbody { @for record in &records { tr {
                    td.id { @if let Some(key) = &record.key { b { (key) } " " } (record.message_id.as_deref().or(record.fingerprint.as_deref()).unwrap_or("–")) }
                    td { (split_words(&format!("{:?}", record.outcome))) @if let Some(edit) = &record.edit { (edit_record(edit)) } }
                    @if capabilities.has_exchanges { td.wide.id { (record.origin.routing_key) } } td.wide { (record.time) }
                } } }
            } }
            @if needs_stream(replay) { p.muted { "The audit stream has further records. This command prints all:" } }
            @else if coverage.missing > 0 && replay.summary().is_some() { p.muted { "The cluster has no records of " (counted(coverage.missing, words.message)) ". An audit stream would keep all." } }
            (command(&format!("redrive audit {name}{flags}")))
        } }
    }
}

/// The name of a finding, in words.
fn finding_label(code: &StoredCode, words: BrokerWords) -> String {
    let BrokerWords { queue, queues, work_queues, message, .. } = words;
    match code {
        StoredCode::Known(FindingCode::NoSuchMessage) => format!("No such {message}"),
        StoredCode::Known(FindingCode::OtherQueues) => format!("Other {queues}"),
        StoredCode::Known(FindingCode::UnknownQueue) => format!("Unknown {queue}"),
        StoredCode::Known(FindingCode::QueueAssumed) => format!("{} assumed", capitalized(queue)),
        StoredCode::Known(FindingCode::WorkQueues) => capitalized(work_queues),
        _ => split_words(code.as_str()),
    }
}

/// The name of a field, in words.
fn label(name: &str, words: BrokerWords) -> String {
    let BrokerWords { queue, queues, work_queue, message, messages, key, .. } = words;
    match name {
        "queue" => queue.to_owned(),
        "workQueue" => work_queue.to_owned(),
        "routingKeys" => format!("{key}s"),
        "messageIds" => format!("{message} ids"),
        "messagesPerSecond" => format!("{messages} per second"),
        "firstDeathQueues" => format!("first death {queues}"),
        _ => split_words(name),
    }
}
