//! The form for a replay. It creates the replay suspended, so that the user sees the plan before a message moves.

use axum::Form;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect};
use jiff::Timestamp;
use kube::ResourceExt;
use maud::{Markup, html};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::{
    DlqReplay, DlqReplaySpec, Duration, EffectiveReplayPolicy, ReplayEdit, ReplayPolicy, ReplayTo, Selection,
    TargetKind, TargetQueue,
};
use serde::Deserialize;
use serde_json::json;

use super::activity::FormMessages;
use super::edit::{EditFields, EditReview, MAX_CANDIDATES};
use super::layout::PageLayout;
use super::missing_settings::policy_refusal;
use super::parts::{NO_REQUESTER, ago, command, counted, facts};
use super::replay_sections::selection;
use super::search::from_flag;
use super::suggested_pace::SuggestedPace;
use super::{ConsoleState, PageResult, later_messages, replay, rest};
use crate::actions::access::rights::is_permitted;
use crate::actions::error::ActionError;
use crate::actions::replay::create;
use crate::actions::replay::create::generated_name;
use crate::actions::replay::direct_replay::ledger::DISCARD_ERASES_NOTHING;
use crate::console::edit_trial::ScannedBodies;
use crate::console::error::PageError;
use crate::console::filter::{MessageFilter, ShownSelection};
use crate::console::state::{Console, ShownQueue};
use crate::console::team::MessageData;

const UNAPPROVABLE: &str = "this request needs an approval, and requests from this console can't be approved: use redrive \
    replay, or ask an administrator to set the chart value console.approvals.names";
/// The number of messages in a test replay.
const TEST_MESSAGES: i64 = 5;
/// The highest value of `maxReplaysPerMessage`.
const MAX_REPLAYS: i32 = 100;
/// The operator cancels a plan that is not started within this time.
pub(super) const PLAN_LIFETIME: Duration = Duration::from_secs(3_600);

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::console) struct ReplayForm {
    /// The replay's name. It is chosen when the form is shown, so that a double click creates only one replay.
    name: String,
    /// The selection that the form has shown, as JSON.
    select: String,
    /// The number of messages that the form has shown.
    shown: Option<usize>,
    /// The query with which the form was opened.
    opened_with: Option<String>,
    #[serde(default)]
    is_test: bool,
    rate: i32,
    #[serde(default)]
    is_adaptive: bool,
    /// Whether messages move even if they have reached the default limit of replays.
    #[serde(default)]
    ignores_replay_limit: bool,
    justification: String,
    /// Without a cluster: a queue that gets all messages.
    #[serde(default)]
    target_queue: String,
    #[serde(default)]
    without_consumers: bool,
    #[serde(default)]
    allow_fanout: bool,
    #[serde(flatten)]
    edit: EditFields,
    #[serde(skip)]
    preview: Markup,
}

impl ReplayForm {
    /// The number of messages, the age of their read, and what the form leaves out.
    async fn describe_messages(&self, console: &Console, queue: &ShownQueue) -> Result<Markup, PageError> {
        let words = queue.source.capabilities().words;
        let query = self.opened_with.as_deref().unwrap_or_default();
        let filter: MessageFilter = serde_urlencoded::from_str(query).map_err(invalid_form)?;
        let page = if self.edit.is_present() { "/edit" } else { "/replay" };
        let notice = match self.shown {
            Some(shown) => later_messages::notice(console, queue, &filter, shown, page).await,
            None => Markup::default(),
        };
        let is_exact = !self.selection()?.fingerprints.is_empty();
        let read = filter.scan.map(|millis| millis.unsigned_abs() / 1_000);
        Ok(html! {
            input type="hidden" name="opened_with" value=(query);
            @if let Some(count) = self.shown {
                b { (counted(count, words.message)) }
                @if !filter.after.is_empty() { " left by the test" } @else if read.is_some() { ", read " (ago(read)) } @else { " at the last read" }
            }
            small { @if is_exact { "The plan takes no other " (words.message) "." } @else { "The plan applies the selection to the " (words.queue) ", and counts the " (words.messages) "." } }
            (notice)
        })
    }

    fn selection(&self) -> Result<Selection, PageError> {
        serde_json::from_str(&self.select).map_err(invalid_form)
    }
}

fn invalid_form(why: impl std::fmt::Display) -> PageError {
    PageError::invalid(format!("the form is invalid: {why}"))
}

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path(names): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    show_new_form(&console, names, &filter, false).await
}

pub(in crate::console) async fn show_with_edit(
    State(console): ConsoleState,
    Path(names): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    if !filter.to.is_empty() || !filter.after.is_empty() {
        return Err(PageError::invalid(
            "an edit starts a new replay to the work queue: remove to and after from the address",
        ));
    }
    show_new_form(&console, names, &filter, true).await
}

async fn show_new_form(
    console: &Console,
    (scope, name): (String, String),
    filter: &MessageFilter,
    is_edit: bool,
) -> PageResult {
    if !console.has_cluster() {
        console.own_replays()?;
    }
    let queue = console.queue(scope, name, filter).await?;
    let (ShownSelection { select, count, example }, tested) = selected(console, &queue, filter).await?;
    queue.source.access().log_read("form", select.fingerprints.join(",").parse().ok());
    let spec = DlqReplaySpec { to: target(console, filter, "")?, ..DlqReplaySpec::default() };
    let is_plain_replay = !is_edit && filter.to.is_empty() && filter.after.is_empty();
    let form = ReplayForm {
        is_adaptive: is_plain_replay
            && FormMessages::find(console, &queue.source, &select).pace == SuggestedPace::Adaptive,
        name: generated_name(&queue.name, Timestamp::now()),
        select: json!(select).to_string(),
        shown: count,
        opened_with: serde_urlencoded::to_string(filter).ok(),
        rate: spec.usual_rate(policy(&queue).map(|policy| policy.resolved().max_rate)),
        edit: if is_edit { edit_fields(console, &queue, filter, &select) } else { tested },
        ..ReplayForm::default()
    };
    render(console, &queue, filter, &form, example, None).await
}

/// `example` is the error of the first message, and `problem` the reason why the form is shown again.
async fn render(
    console: &Console,
    queue: &ShownQueue,
    filter: &MessageFilter,
    form: &ReplayForm,
    example: Option<String>,
    problem: Option<String>,
) -> PageResult {
    let capabilities = queue.source.capabilities();
    let words = capabilities.words;
    let is_direct = !console.has_cluster();
    let may_create =
        is_direct || is_permitted(&console.cluster_for(&queue.scope, &queue.name)?, "create", None).await?;
    let select = form.selection()?;
    let policy = policy(queue);
    let is_edit = form.edit.is_present();
    let limits = policy.as_ref().map(ReplayPolicy::resolved);
    let kind = target(console, filter, "")?.and_then(|to| to.kind()).unwrap_or(TargetKind::WorkQueue);
    let keeps_originals = policy.as_ref().is_some_and(ReplayPolicy::keeps_originals);
    let title = &form_title(kind, is_edit, words);
    let destination = describe_destination(kind, is_direct, keeps_originals, words);
    let to = match kind {
        TargetKind::Discard => " --to discard",
        TargetKind::ParkingLot => " --to parking-lot",
        _ => "",
    };
    let adaptive = if form.is_adaptive { " --adaptive" } else { "" };
    let flags = filter.flags(&select).filter(|_| !is_direct && !is_edit);
    let address = MessageFilter { to: filter.to.clone(), ..filter.cleared() }
        .address(&format!("{}/replay", queue.path));
    let messages = form.describe_messages(console, queue).await?;
    let refusal = policy_refusal(console, queue, kind, is_edit).or_else(|| {
        let is_refused = is_unapprovable(console, policy.as_ref()?, kind, is_edit);
        is_refused.then(|| html! { section.card #refusal { p { (capitalized(UNAPPROVABLE)) "." } } })
    });
    let content = html! {
        h1 { (title) }
        @if let Some(refusal) = refusal { (refusal) } @else { form.card.form method="post" action=(address) {
            @if let Some(problem) = problem { p.notice.bad role="alert" { (capitalized(&problem)) } }
            @if kind == TargetKind::Discard { (discard_notice(is_direct || keeps_originals, capabilities)) }
            @if kind == TargetKind::WorkQueue && !is_edit { (FormMessages::find(console, &queue.source, &select).warning) }
            input type="hidden" name="name" value=(form.name);
            input type="hidden" name="select" value=(form.select);
            @if let Some(count) = form.shown { input type="hidden" name="shown" value=(count); }
            (facts([
                (capitalized(words.messages).as_str(), Some(messages)),
                ("Selection", Some(selection(Some(&select), words))),
                (format!("First {}", words.message).as_str(), example.map(|error| html! { span.error { (error) } })),
                ("From", Some(html! { @if !is_direct { @if filter.from.is_empty() { "the dead-letter " (words.queue) } @else { (filter.from) } " of " } (queue.name) })),
                ("To", Some(html! { (destination) })),
                ("Approval", policy.as_ref().and_then(|policy| approval(console, policy, kind, is_edit, words))),
            ]))
            (form.edit.render(policy.as_ref(), queue.source.access(), select.fingerprints.len() == 1, &form.preview, words))
            (fields(form, kind, limits.as_ref(), capabilities))
            div.actions {
                button.button.primary disabled[!may_create] { @if capabilities.has_leased_reads { "Read the " (words.queue) " and make the plan" } @else { "Make the plan" } }
                span.muted { @if may_create { "No " (words.message) " leaves the " (words.queue) " until you have seen the plan and start it." } @else { (NO_REQUESTER) } }
            }
            @if let Some(flags) = flags { div {
                h2.label { "Command with the same filter" }
                (command(&format!("redrive replay {}{}{}{to}{flags} --rate {}{adaptive} -j JUSTIFICATION", queue.name, console.flags(&queue.scope), from_flag(&filter.from), form.rate)))
            } }
        } }
    };
    let parents = &[(&*queue.name, &*filter.cleared().address(&queue.path))];
    Ok(PageLayout { title, parents, ..PageLayout::default() }.render(&content))
}

fn discard_notice(keeps_copy: bool, capabilities: Capabilities) -> Markup {
    html! {
        @if capabilities.has_ledger { p.notice.warn { (DISCARD_ERASES_NOTHING) } }
        @else if !keeps_copy { p.notice.bad { b { "A discard deletes " (capabilities.words.messages) " permanently." } " This pipeline has keepOriginals: false, so no undo can bring them back." } }
    }
}

/// `None` without a cluster.
fn policy(queue: &ShownQueue) -> Option<ReplayPolicy> {
    Some(queue.source.pipeline()?.spec.replay_policy.clone().unwrap_or_default())
}

fn edit_fields(
    console: &Console,
    queue: &ShownQueue,
    filter: &MessageFilter,
    select: &Selection,
) -> EditFields {
    let scan = console.scans.last(&queue.source);
    let mut candidates = Vec::from_iter(select.fingerprints.iter().take(MAX_CANDIDATES).cloned());
    if candidates.is_empty()
        && let Some(scan) = &scan
        && let Some(index) = &scan.progress().index
    {
        let rows = filter.rows(index, Timestamp::now()).unwrap_or_default();
        candidates.extend(rows.iter().take(MAX_CANDIDATES).map(|(_, row)| row.fingerprint.to_string()));
    }
    EditFields::new(&candidates, &ScannedBodies::new(scan))
}

/// The selection for the form. A replay that continues a test also gets that test's edit.
async fn selected(
    console: &Console,
    queue: &ShownQueue,
    filter: &MessageFilter,
) -> Result<(ShownSelection, EditFields), PageError> {
    if filter.after.is_empty() {
        let mut shown = console.selection(&queue.source, filter)?;
        // A read shows only the start of each group, so fingerprints would split the longer groups.
        if moves_groups(queue, filter) && !filter.has_text() {
            shown.select = filter.selection(None, Timestamp::now()).map_err(PageError::invalid)?.select;
        }
        return Ok((shown, EditFields::default()));
    }
    let test =
        console.cluster_for(&queue.scope, &filter.after)?.api::<DlqReplay>().get(&filter.after).await?;
    let rest = rest::after_test(&test, queue.source.capabilities()).ok_or_else(|| {
        PageError::invalid(
            "this replay is no completed test, or has settings that the form lacks: use redrive replay",
        )
    })?;
    Ok((rest, test.spec.edit().map(EditFields::after_test).unwrap_or_default()))
}

fn moves_groups(queue: &ShownQueue, filter: &MessageFilter) -> bool {
    let name = queue
        .source
        .pipeline()
        .map_or_else(|| queue.name.clone(), |pipeline| pipeline.spec.dead_letter_name());
    queue.source.capabilities().kind.has_ordered_groups(&name) && filter.to.is_empty()
}

fn target(console: &Console, filter: &MessageFilter, queue: &str) -> Result<Option<ReplayTo>, PageError> {
    match (filter.to.as_str(), queue, console.has_cluster()) {
        ("", "", _) => Ok(None),
        ("", name, false) => Ok(Some(ReplayTo::Queue(TargetQueue { name: name.to_owned() }))),
        ("parking-lot", "", true) => Ok(Some(ReplayTo::ParkingLot {})),
        ("origin", "", false) if console.capabilities().has_exchanges => Ok(Some(ReplayTo::Origin {})),
        ("discard", "", _) => Ok(Some(ReplayTo::Discard {})),
        (other, "", _) | (_, other, _) => Err(PageError::invalid(format!(
            "the console can't move messages to {other:?}: use redrive replay --to"
        ))),
    }
}

/// Whether the request needs an approval however few messages it moves, and no user may give it.
fn is_unapprovable(console: &Console, policy: &ReplayPolicy, kind: TargetKind, is_edit: bool) -> bool {
    let has_no_budget =
        policy.resolved().messages_without_approval.map_or(policy.require_approval, |free| free == 0);
    !console.allows_approval()
        && (has_no_budget || kind == TargetKind::Discard || (is_edit && policy.edits_need_approval()))
}

fn approval(
    console: &Console,
    policy: &ReplayPolicy,
    kind: TargetKind,
    is_edit: bool,
    words: BrokerWords,
) -> Option<Markup> {
    let rule = match policy.resolved().messages_without_approval {
        _ if kind == TargetKind::Discard || (is_edit && policy.edits_need_approval()) => {
            Some(html! { "always, by another user" })
        }
        Some(free @ 1..) => Some(html! { "by another user, above " (counted(free, words.message)) " a day" }),
        Some(_) => Some(html! { "by another user" }),
        None => policy.require_approval.then(|| html! { "by another user" }),
    }?;
    Some(html! { (rule) @if !console.allows_approval() { p.notice.warn {
        "A request from this form can't be approved until an administrator sets the chart value console.approvals.names. "
        "If it needs an approval, use redrive replay."
    } } })
}

fn fields(
    form: &ReplayForm,
    kind: TargetKind,
    policy: Option<&EffectiveReplayPolicy>,
    capabilities: Capabilities,
) -> Markup {
    let words = capabilities.words;
    let is_aside = !matches!(kind, TargetKind::WorkQueue | TargetKind::Origin);
    let is_direct = policy.is_none();
    let offers_test = !is_aside && form.shown.is_none_or(|count| count as u64 > TEST_MESSAGES.unsigned_abs());
    let watches_consumers = !is_aside && !capabilities.has_leased_reads;
    let max_rate = policy.map(|policy| policy.max_rate);
    html! {
        @if offers_test { fieldset {
            legend { "How many" }
            label.choice { input type="radio" name="is_test" value="false" checked[!form.is_test]; span {
                "All selected " (words.messages)
                small { "The replay pauses if they fail again" @if watches_consumers { ", unless its pace is adaptive" } "." }
            } }
            label.choice { input type="radio" name="is_test" value="true" checked[form.is_test]; span {
                (TEST_MESSAGES) " test " (words.messages) " first" small { @if is_direct { "The rest stays in the " (words.queue) "." } @else { "The result offers to replay the rest." } }
            } }
        } }
        label { (capitalized(words.messages)) " per second" input.short type="number" name="rate" value=(form.rate) min="1" max=[max_rate] required;
            @if let Some(max_rate) = max_rate { small { "The pipeline permits up to " (max_rate) "." } }
        }
        @if watches_consumers { label.choice { input type="checkbox" name="is_adaptive" value="true" checked[form.is_adaptive]; span {
            "Adaptive pace"
            small { "Tests each cause first, and speeds up to this rate while " (words.messages) " succeed. It stops moving a cause that keeps failing. The order of the " (words.messages) " changes" @if capabilities.kind == BrokerKind::Kafka { ", except within a key" } "." }
        } } }
        @if !is_aside { label.choice { input type="checkbox" name="ignores_replay_limit" value="true" checked[form.ignores_replay_limit]; span {
            "Replay again" small { "Also moves " (words.messages) " that were replayed three times or more, by raising maxReplaysPerMessage to " (MAX_REPLAYS) "." }
        } } }
        @if is_direct && watches_consumers {
            label.choice { input type="checkbox" name="without_consumers" value="true" checked[form.without_consumers]; span {
                "Without consumers" small { "Moves " (words.messages) " even if their target has no consumer. Otherwise the replay waits for one. This turns the adaptive pace off, because no consumer would test a cause." }
            } }
        }
        @if capabilities.has_consumer_groups && !is_aside {
            label.choice { input type="checkbox" name="allow_fanout" value="true" checked[form.allow_fanout]; span {
                @if capabilities.kind == BrokerKind::Nats {
                    "Allow other consumers" small { "Every consumer whose filter matches the subject gets the messages, even if it has handled them before." }
                } @else {
                    "Allow several consumer groups" small { "Every group that reads the target gets the " (words.messages) ", even if it has handled them before." }
                }
            } }
        }
        @if is_direct && kind == TargetKind::WorkQueue && capabilities.kind != BrokerKind::Nats {
            label { "Target " (words.queue) ", optional" input name="target_queue" value=(form.target_queue) autocomplete="off";
                small { "Sends all selected " (words.messages) " to this " (words.queue) " instead, even if their " (words.work_queue) " is unknown." @if capabilities.kind == BrokerKind::Sqs { " For a Lambda function, write function:NAME." } }
            }
        }
        label { "Justification" input name="justification" value=(form.justification) minlength="5" required autofocus[!form.edit.is_present()] autocomplete="off";
            small { "For " @if !is_direct { "the approver and " } "the audit records, such as the fix that is deployed. At least 5 characters." }
        }
    }
}

/// Refuses a request that no user can approve, or whose plan would reveal data that the team console hides. The selection
/// comes from the browser.
async fn check_team_request(
    console: &Console,
    namespace: &str,
    spec: &DlqReplaySpec,
) -> Result<(), PageError> {
    if console.team().is_none() {
        return Ok(());
    }
    let source = console.pipeline_queue(namespace, &spec.pipeline_ref.name, spec.from()).await?;
    let read = MessageData::read_by_plan(spec);
    source.access().require_visible(&read)?;
    let policy =
        source.pipeline().and_then(|pipeline| pipeline.spec.replay_policy.clone()).unwrap_or_default();
    if spec.to().kind().is_some_and(|kind| is_unapprovable(console, &policy, kind, spec.edit().is_some())) {
        return Err(ActionError::Forbidden(UNAPPROVABLE.to_owned()).into());
    }
    if read.contains(&MessageData::Bodies) {
        source.access().log_read("plan", None);
    }
    Ok(())
}

pub(in crate::console) async fn create(
    State(console): ConsoleState,
    Path((namespace, pipeline)): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
    Form(mut form): Form<ReplayForm>,
) -> PageResult {
    if !form.edit.is_present() {
        return make_plan(&console, namespace, pipeline, filter, form, None).await;
    }
    let queue = console.queue(namespace.clone(), pipeline.clone(), &filter).await?;
    let select = form.selection()?;
    match form.edit.review(&console.scans, &queue.source, &select).await? {
        EditReview::Accepted { edit, fingerprints } => {
            if let Some(fingerprints) = fingerprints {
                form.shown = Some(fingerprints.len());
                form.select = json!(Selection { fingerprints, ..select }).to_string();
            }
            make_plan(&console, namespace, pipeline, filter, form, edit).await
        }
        EditReview::Preview(preview) => {
            render(&console, &queue, &filter, &ReplayForm { preview, ..form }, None, None).await
        }
        EditReview::Invalid(error) => {
            let page = render(&console, &queue, &filter, &form, None, Some(error.to_string())).await?;
            Ok((StatusCode::BAD_REQUEST, page).into_response())
        }
    }
}

async fn make_plan(
    console: &Console,
    namespace: String,
    pipeline: String,
    filter: MessageFilter,
    form: ReplayForm,
    edit: Option<ReplayEdit>,
) -> PageResult {
    let has_cluster = console.has_cluster();
    let select = Selection { limit: form.is_test.then_some(TEST_MESSAGES), ..form.selection()? };
    let mut spec: DlqReplaySpec = serde_json::from_value(json!({
        "pipelineRef": {"name": pipeline},
        "from": (has_cluster && !filter.from.is_empty()).then_some(filter.queue()?),
        "to": target(console, &filter, &form.target_queue)?,
        "select": (select != Selection::default()).then_some(select),
        "pace": {"messagesPerSecond": form.rate},
        "guard": form.without_consumers.then(|| json!({"requireConsumers": false})),
        "maxReplaysPerMessage": form.ignores_replay_limit.then_some(MAX_REPLAYS),
        "allowFanout": form.allow_fanout,
        "adaptivePace": form.is_adaptive && !form.without_consumers,
        "justification": form.justification,
        "requesterAccount": console.account()?,
        "suspend": has_cluster,
        "planExpiresAfter": has_cluster.then_some(PLAN_LIFETIME),
    }))
    .map_err(invalid_form)?;
    if let Some(edit) = edit {
        spec.set_edit(edit).map_err(invalid_form)?;
    }
    let wanted = DlqReplay::new(&form.name, spec);
    let query = form.shown.map(|count| format!("?shown={count}")).unwrap_or_default();
    submit(console, namespace, &filter, wanted, &query).await
}

/// Has the plan made, and leads to the page of the replay. `query` is appended to its address.
pub(super) async fn submit(
    console: &Console,
    namespace: String,
    filter: &MessageFilter,
    wanted: DlqReplay,
    query: &str,
) -> PageResult {
    let pipeline = wanted.spec.pipeline_ref.name.clone();
    if !console.has_cluster() {
        let ShownQueue { source, scope, .. } = console.queue(namespace, pipeline, filter).await?;
        let path = console.own_replays()?.plan(console.scans.clone(), source, scope, wanted)?;
        return Ok(Redirect::to(&(path + query)).into_response());
    }
    let cluster = console.cluster_for(&namespace, &pipeline)?;
    console.cluster_for(&namespace, &wanted.name_any())?;
    check_team_request(console, &namespace, &wanted.spec).await?;
    let created = match create::create(&cluster, wanted.clone(), false).await {
        Err(ActionError::Conflict(_)) => {
            let existing = cluster.api::<DlqReplay>().get(&wanted.name_any()).await?;
            // The second request of a double click may arrive after the replay has started.
            let spec = DlqReplaySpec {
                requested_by: None,
                suspend: true,
                approval: None,
                deadline: wanted.spec.deadline,
                ..existing.spec.clone()
            };
            if spec == wanted.spec { existing } else { create::create(&cluster, wanted, true).await? }
        }
        created => created?,
    };
    Ok(Redirect::to(&(replay::path(&created) + query)).into_response())
}

fn form_title(kind: TargetKind, is_edit: bool, words: BrokerWords) -> String {
    let messages = words.messages;
    match kind {
        TargetKind::Discard => format!("Discard {messages}"),
        TargetKind::ParkingLot => format!("Set {messages} aside"),
        TargetKind::Origin => format!("Route {messages} again"),
        _ if is_edit => "Edit and replay".to_owned(),
        _ => format!("Replay {messages}"),
    }
}

fn describe_destination(
    kind: TargetKind,
    is_direct: bool,
    keeps_originals: bool,
    words: BrokerWords,
) -> String {
    let BrokerWords { queue, work_queue, message, .. } = words;
    match kind {
        TargetKind::Discard if is_direct => "an archive on this machine".to_owned(),
        TargetKind::Discard if keeps_originals => format!("the pipeline's {queue} of originals"),
        TargetKind::Discard => format!("no {queue}"),
        TargetKind::ParkingLot => "its parking lot".to_owned(),
        TargetKind::Origin => "the exchange that could not route them".to_owned(),
        _ if is_direct => format!("the {queue} in which each {message} has failed"),
        _ => format!("its {work_queue}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn form_accepts_a_justification_as_short_as_the_commands_do() {
        let page =
            fields(&ReplayForm::default(), TargetKind::WorkQueue, None, Capabilities::RABBITMQ).into_string();
        assert!(page.contains(r#"name="justification" value="" minlength="5""#), "{page}");
    }
}
