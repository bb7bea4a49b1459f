//! Makes the plan of a `DlqReplay`, with the findings that concern its pipeline and the operator.

use tokio_util::sync::CancellationToken;

use super::planning::PlanFailure;
use super::resolve;
use crate::api::conditions::{ReplayReason, cut};
use crate::api::{DlqReplay, Finding, MAX_FINDING, RetryPipeline, Severity};
use crate::broker::replay::ReplayedQueue;
use crate::broker::replay::queue_read::ScanError;
use crate::controller::Context;
use crate::replay::error_text::is_error_text;
use crate::replay_worker::plan::{self, NewPlan};

/// If an attempt has `failed_before`, the credentials are read again.
pub(super) async fn make_plan(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    context: &Context,
    failed_before: bool,
    stop: &CancellationToken,
) -> Result<NewPlan, PlanFailure> {
    let failure =
        |message, can_pass| PlanFailure { reason: ReplayReason::PreflightFailed, message, can_pass };
    let run = replay
        .to_run(pipeline)
        .map_err(|error| PlanFailure::permanent(ReplayReason::InvalidSpec, error.to_string()))?;
    let from = ReplayedQueue {
        endpoint: resolve::endpoint(pipeline, context, failed_before)
            .await
            .map_err(|error| failure(error.to_string(), true))?,
        guard: context.replays.guard.clone(),
        vhost: pipeline.spec.vhost().to_owned(),
        queue: run.from.clone(),
    };
    let mut plan =
        plan::make_plan(&run, &from, pipeline.spec.reader_options(), stop).await.map_err(|error| {
            tracing::warn!(replay = run.rewriting.request, %error, "the plan can't be made");
            let message = match &error {
                ScanError::Broker(error) if error.concerns_connection() => {
                    format!("{error} ({})", pipeline.spec.broker_for_replays().connection_source())
                }
                error => error.to_string(),
            };
            failure(message, error.can_pass())
        })?;
    plan.shown.findings.extend(check_headers(pipeline));
    plan.shown.findings.extend(check_audit(context).await);
    Ok(plan)
}

/// A finding if the audit stream takes no records. The plan's hash leaves it out, because it can pass.
async fn check_audit(context: &Context) -> Option<Finding> {
    let why = match resolve::stream(context).await {
        Ok(stream) => stream?.check(&context.replays.guard).await.err()?.to_string(),
        Err(error) => error.to_string(),
    };
    let message = format!(
        "the audit stream accepts no records ({why}): repair it first, or messages wait (replayPolicy.audit: \
         Required) or move without a durable record"
    );
    let check = ReplayReason::AuditStreamUnavailable.to_string();
    Some(Finding { severity: Severity::Warning, check, message: cut(&message, MAX_FINDING) })
}

/// A finding if the pipeline lists headers that plans and audit records leave out. The plan's hash leaves it out.
fn check_headers(pipeline: &RetryPipeline) -> Option<Finding> {
    let listed = &pipeline.spec.replay_policy.as_ref()?.audit_headers;
    let header = listed.iter().find(|name| is_error_text(name))?;
    let message = format!(
        "replayPolicy.auditHeaders lists {header}, but plans and audit records contain no error texts: read them with redrive inspect"
    );
    Some(Finding { severity: Severity::Info, check: "ErrorTextOmitted".to_owned(), message })
}
