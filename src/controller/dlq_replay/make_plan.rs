//! Makes the plan of a `DlqReplay`, with the findings that concern its pipeline and the operator.

use super::finished_replays::{HAS_RUN_BEFORE, is_marked_on_broker};
use super::undo::{self, FoundOriginals};
use crate::controller::retry_pipeline::replay_endpoint;
use redrive_resources::replay_history::ReplayHistorySpec;
use redrive_resources::{ReplayOperation, ReplayTo};
use std::sync::Arc;
use std::time::Duration;

use redrive_brokers::interface::{Broker, DeadLetterQueue, OpenOptions, ScanError};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::plan::settings::RunSettings;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, MessageKey, ReplayPlan, RetryPipeline};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_worker::plan;
use redrive_worker::plan::NewPlan;
use tokio_util::sync::CancellationToken;

use super::planning::PlanFailure;
use super::{decoded, line, originals, recovery_inputs, replay_history, resolve};
use crate::controller::Context;
use crate::controller::api_server::WriteError;
use crate::controller::dlq_identity::{DlqIdentity, needs_queue};

/// How long one attempt waits for the end of a round.
const ROUND_TIMEOUT: Duration = Duration::from_secs(60);

/// Waits for the lock if an adaptive replay runs, including one of a pipeline that shares the DLQ. [`make_plan`]
/// reports all errors.
pub(super) async fn lock_between_rounds(
    replay: DlqReplay,
    pipeline: RetryPipeline,
    context: Arc<Context>,
) -> Option<Box<dyn DeadLetterQueue>> {
    let users = DlqIdentity::of(&pipeline).pipelines(&context.store);
    let is_in_rounds = |other: &DlqReplay| line::moves_in_rounds(other) && needs_queue(other, &users);
    if !decoded(&context.replays.all()).into_iter().any(is_in_rounds) {
        return None;
    }
    let run = replay.to_settings(&pipeline).ok()?;
    let broker = resolve::broker(&pipeline, &context, false).await.ok()?;
    let options = OpenOptions { lock_wait: ROUND_TIMEOUT, ..plan::open_options(&run) };
    broker.open(&run.vhost, &run.from, options).await.ok()
}

/// Makes the plan. With `failed_before`, the credentials are read again.
pub(super) async fn make_plan(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    context: &Context,
    locked: Option<Box<dyn DeadLetterQueue>>,
    failed_before: bool,
    stop: &CancellationToken,
) -> Result<NewPlan, PlanFailure> {
    let words = pipeline.spec.broker.capabilities().words;
    let failure =
        |message, can_pass| PlanFailure { reason: ReplayReason::PreflightFailed, message, can_pass };
    let mut run = replay
        .to_settings(pipeline)
        .map_err(|error| PlanFailure::permanent(ReplayReason::InvalidSpec, error.to_string()))?;
    let history = replay_history::read(&context.client, replay)
        .await
        .map_err(|error| failure(error.to_string(), true))?;
    add_history(&mut run, replay, pipeline, &history, context)
        .await
        .map_err(|error| failure(error.to_string(), true))?;
    let broker = Box::pin(prepare_broker(&mut run, replay, pipeline, context, failed_before, stop)).await?;
    let mut log_retention = None;
    let mut may_repeat = true;
    let read = async {
        let queue = match locked {
            Some(queue) => queue,
            None => {
                require_recorded_broker(&*broker, pipeline).await?;
                broker.open(&run.vhost, &run.from, plan::open_options(&run)).await?
            }
        };
        // Each further attempt would hide the messages again, and count as a receive.
        may_repeat = !broker.capabilities().has_leased_reads;
        log_retention = queue.state().and_then(|state| state.retention);
        let plan = plan::make_plan(&*queue, &run, stop, words).await;
        queue.close().await;
        plan
    };
    let result = Box::pin(read).await;
    let mut plan = result.map_err(|error| to_failure(&error, may_repeat, &run, pipeline))?;
    refuse_discard_of_retries(&mut plan.shown, replay.spec.operation());
    require_recorded_ledger(&plan.shown, pipeline)?;
    if replay.is_automatic() && !pipeline.spec.uses_replay_topic(&replay.spec) {
        refuse_unknown_partitions(&mut plan.shown);
    }
    if let Some(undone) = replay.spec.undone_replay() {
        let found = FoundOriginals::of(&plan.shown, run.withheld.len(), replay.spec.select.is_some());
        let found = FoundOriginals { is_exact: found.is_exact || plan.messages.is_some(), ..found };
        plan.shown.add_findings(undo::findings(undone, &found, &history, words));
    } else if !run.withheld.is_empty() {
        plan.shown.add_findings([withheld_finding(plan.messages.is_some(), words)]);
    }
    let originals = originals::to_finding(&run, replay, pipeline, &plan.shown, log_retention, context).await;
    plan.shown.add_findings(originals);
    plan.shown.add_findings(replay.capped_rate_finding(pipeline));
    plan.shown.add_findings(check_headers(pipeline));
    plan.shown.add_findings(check_key(pipeline));
    plan.shown.add_findings(check_audit(context, words).await);
    Ok(plan)
}

fn to_failure(
    error: &ScanError,
    may_repeat: bool,
    run: &RunSettings,
    pipeline: &RetryPipeline,
) -> PlanFailure {
    tracing::warn!(replay = run.rewriting.request, %error, "the plan can't be made");
    let message = match error {
        ScanError::Broker(error) if error.concerns_connection() => {
            format!("{error} ({})", pipeline.spec.broker_for_replays().connection_source())
        }
        error => error.to_string(),
    };
    PlanFailure { reason: ReplayReason::PreflightFailed, message, can_pass: may_repeat && error.can_pass() }
}

/// Connects, and makes the requests and reads that precede the plan's own read.
async fn prepare_broker(
    run: &mut RunSettings,
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    context: &Context,
    failed_before: bool,
    stop: &CancellationToken,
) -> Result<Arc<dyn Broker>, PlanFailure> {
    let failure =
        |message, can_pass| PlanFailure { reason: ReplayReason::PreflightFailed, message, can_pass };
    let endpoint = replay_endpoint(pipeline, context, failed_before)
        .await
        .map_err(|error| failure(error.to_string(), true))?;
    let broker = endpoint.client_for(run.undone_replay.as_deref(), context.replays.guard.clone());
    let ordinary = endpoint.client(context.replays.guard.clone());
    let explain = |error: ScanError| to_failure(&error, true, run, pipeline);
    let may_have_run = !replay.is_automatic() && !replay.spec.dry_run;
    if may_have_run
        && is_marked_on_broker(replay, pipeline, &*ordinary).await.map_err(|error| explain(error.into()))?
    {
        return Err(PlanFailure::permanent(ReplayReason::AlreadyRun, HAS_RUN_BEFORE.to_owned()));
    }
    if replay.spec.to() == (ReplayTo::ParkingLot {}) && !pipeline.resolved_spec().has_parking_lot() {
        let declared = context.queue_requests.request(pipeline, &pipeline.spec.parking_lot_name()).await;
        declared.map_err(|error| {
            failure(format!("the parking lot can't be declared: {}", error.why), error.can_pass)
        })?;
    }
    if let Some(undone) = replay.spec.undone_replay() {
        let excluded =
            plan::find_excluded_originals(&*broker, &*ordinary, run, stop).await.map_err(explain)?;
        if !broker.has_queue(&run.vhost, &run.from).await.map_err(|error| explain(error.into()))? {
            let why = format!("no original of {undone} is left, because {:?} does not exist", run.from);
            return Err(failure(why, false));
        }
        run.withheld = Arc::new(excluded);
    }
    Ok(broker)
}

/// Adds what earlier replays have done.
async fn add_history(
    run: &mut RunSettings,
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    history: &ReplayHistorySpec,
    context: &Context,
) -> Result<(), WriteError> {
    if replay.is_automatic() {
        run.withheld = recovery_inputs::withheld_messages(pipeline, context).await?;
        context.replays.recovery_memories.get(pipeline).apply_to(&mut run.recovery);
    } else if replay.spec.selected_names().next().is_some() {
        run.moved_before = Arc::new(replay_history::moved_before(replay, history, context));
    }
    Ok(())
}

/// The pipeline's reconciliation checks only its own connection, and the worker refuses another broker.
async fn require_recorded_broker(broker: &dyn Broker, pipeline: &RetryPipeline) -> Result<(), ScanError> {
    if pipeline.spec.broker_for_replays() != pipeline.spec.broker
        && let Some(recorded) = pipeline.status.as_ref().and_then(|status| status.broker_id.as_ref())
        && let Some(found) = broker.id().await?
        && *recorded != found
    {
        return Err(ScanError::Unsafe(format!(
            "replayPolicy.secretRef leads to the broker {found}, but the pipeline's {} are on {recorded}: correct that Secret",
            broker.capabilities().words.queues
        )));
    }
    Ok(())
}

/// The pipeline reports a lost ledger only after its next poll.
fn require_recorded_ledger(plan: &ReplayPlan, pipeline: &RetryPipeline) -> Result<(), PlanFailure> {
    let recorded = pipeline.status.as_ref().and_then(|status| status.ledger.as_ref()?.topic_id.as_ref());
    let Some((recorded, read)) = recorded.zip(plan.end_offsets.as_ref()) else { return Ok(()) };
    if read.ledger_id.as_ref() == Some(recorded) {
        return Ok(());
    }
    let why = "the pipeline's ledger was deleted or recreated, or can't be read, so the replay would repeat records: \
               check the pipeline's conditions, and the ACL Read on the ledger";
    Err(PlanFailure::permanent(ReplayReason::PreflightFailed, why.to_owned()))
}

/// Recovery can't ask a user.
fn refuse_unknown_partitions(plan: &mut ReplayPlan) {
    plan.refuse_for(FindingCode::PartitionUnknown, |why| {
        format!("recovery needs a replayTopic, because {why}")
    });
}

/// Only an exact plan can leave out single messages.
fn withheld_finding(is_exact: bool, words: BrokerWords) -> Finding {
    let message = match is_exact {
        true => {
            format!("the plan leaves out the {} of replays that are paused or await approval", words.messages)
        }
        false => {
            format!(
                "the plan is too large to leave out the {} of a replay that is on hold: approve, resume or cancel that replay",
                words.messages
            )
        }
    };
    let severity = if is_exact { Severity::Info } else { Severity::Error };
    Finding::new(severity, FindingCode::MessagesWithheld, message)
}

/// A finding if the audit stream accepts no records. It is not part of the plan's hash, because it can be transient.
async fn check_audit(context: &Context, words: BrokerWords) -> Option<Finding> {
    let why = match resolve::stream(context).await {
        Ok(stream) => stream?.to_client(&context.replays.guard).check().await.err()?.to_string(),
        Err(error) => error.to_string(),
    };
    let message = format!(
        "the audit stream accepts no records ({why}): repair it first, or {} wait (replayPolicy.audit: \
         Required) or their records go to AuditRecordSets",
        words.messages
    );
    Some(Finding::warning(FindingCode::AuditStreamUnavailable, message))
}

/// A finding if the pipeline lists a key that audit records omit. It is not part of the plan's hash.
fn check_key(pipeline: &RetryPipeline) -> Option<Finding> {
    let Some(MessageKey::Body(pointer)) = pipeline.spec.listed_key() else { return None };
    let message = format!(
        "replayPolicy.auditHeaders lists {pointer}, but audit records get a key from the body only with replayPolicy.allowBody"
    );
    let finding = Finding::warning(FindingCode::KeyOmitted, message);
    pipeline.spec.audited_key().is_none().then_some(finding)
}

/// A finding if the pipeline lists headers that plans and audit records omit. It is not part of the plan's hash.
fn check_headers(pipeline: &RetryPipeline) -> Option<Finding> {
    let listed = &pipeline.spec.replay_policy.as_ref()?.audit_headers;
    let frameworks = pipeline.frameworks();
    let broker = pipeline.spec.broker.capabilities().kind;
    let header =
        listed.iter().find(|name| frameworks.may_have_error_text(name) || broker.has_error_text_in(name))?;
    let message = format!(
        "replayPolicy.auditHeaders lists {header}, but plans and audit records contain no error texts: read them with redrive inspect"
    );
    Some(Finding::info(FindingCode::ErrorTextOmitted, message))
}

/// A pipeline that names a retry queue as its DLQ must not delete the messages that wait there.
fn refuse_discard_of_retries(plan: &mut ReplayPlan, operation: ReplayOperation) {
    if operation == ReplayOperation::Discard {
        let remedy =
            "Correct deadLetter.name. To delete retries then, use redrive replay --broker --discard-retries";
        plan.refuse_for(FindingCode::RetryQueue, |why| format!("{why}. {remedy}"));
    }
}

#[cfg(test)]
mod tests {

    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    #[rstest]
    #[case(ReplayOperation::Discard, Severity::Error)]
    #[case(ReplayOperation::Replay, Severity::Warning)]
    fn retry_queue_forbids_only_a_discard(#[case] operation: ReplayOperation, #[case] severity: Severity) {
        let plan = json!({"hash": "h", "made": "2026-11-29T22:00:00Z", "inSource": 1, "matching": 1, "routeCount": 0, "collidingIds": 0});
        let mut plan: ReplayPlan = serde_json::from_value(plan).unwrap();
        plan.add_findings([Finding::warning(FindingCode::RetryQueue, "")]);
        refuse_discard_of_retries(&mut plan, operation);
        assert_eq!(plan.findings[0].severity, severity);
    }

    #[rstest]
    #[case::hidden_body(json!({"auditHeaders": ["/orderId"]}), true)]
    #[case::visible_body(json!({"auditHeaders": ["/orderId"], "allowBody": true}), false)]
    #[case::unlisted_key(json!({}), false)]
    fn plan_warns_if_audit_records_omit_a_listed_key(#[case] policy: Value, #[case] warns: bool) {
        let spec = json!({
            "broker": {"secretRef": {"name": "broker"}},
            "source": {"queue": {"name": "orders"}},
            "messageKey": {"body": "/orderId"},
            "replayPolicy": policy,
        });
        let pipeline = RetryPipeline::new("orders", serde_json::from_value(spec).unwrap());
        assert_eq!(check_key(&pipeline).is_some(), warns);
    }
}
