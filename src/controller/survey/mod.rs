//! Surveys: the operator reads a DLQ whose depth has changed, and reports its causes in the pipeline's status.
//!
//! One task reads one queue at a time, outside the vhost workers. It reads a quorum queue whole or not at all,
//! because a partial read can reorder it.

mod decision;

use std::sync::Arc;
use std::time::{Duration, Instant};

use kube::ResourceExt;
use redrive_brokers::interface::{BrokerError, CoveredScan, DeadLetterQueue, ScanError};
use redrive_resources::conditions::now;
use redrive_resources::{DeadLetterSurvey, RetryPipeline};
use redrive_topology::pipeline::Pipeline;
use redrive_worker::survey::count_causes;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::decision::{SurveyResult, SurveyStep};
use super::Context;
use super::dlq_identity::{DlqIdentity, needs_queue};
use super::dlq_replay::resolve;
use super::patch_status::write_part;
use super::retry_pipeline::uid;

/// The interval between checks for queues that are due. A check reads only in-memory state.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The interval at which a survey checks whether a replay needs its queue.
const YIELD_INTERVAL: Duration = Duration::from_millis(50);

/// Surveys until the shutdown.
pub(super) async fn run(context: Arc<Context>, shutdown: &CancellationToken) {
    while shutdown.run_until_cancelled(sleep(CHECK_INTERVAL)).await.is_some() {
        let mut objects = context.store.state();
        // Least recently surveyed first, because a broker's budget may not be enough for all queues.
        objects.sort_by_cached_key(|object| object.uid().and_then(|uid| context.survey_times.last_end(&uid)));
        for object in objects {
            if let Ok(pipeline) = &object.0
                && !shutdown.is_cancelled()
            {
                check(pipeline, &context, shutdown).await;
            }
        }
    }
}

async fn check(pipeline: &RetryPipeline, context: &Context, shutdown: &CancellationToken) {
    let uid = uid(pipeline);
    let interval = context.settings.survey_interval;
    match decision::decide(pipeline, context.queue_metrics.dlq_depth(&uid), interval, now().0) {
        SurveyStep::Clear => write(pipeline, None, context).await,
        SurveyStep::Read(depth) if context.survey_times.may_begin(&uid) => {
            let Some(budget) = context.budget_of(&uid).filter(|budget| budget.may_survey()) else {
                return;
            };
            let users = DlqIdentity::of(pipeline).pipelines(&context.store);
            if is_needed_by_replay(&users, context) {
                return;
            }
            context.survey_times.begin(&uid);
            let stop = shutdown.child_token();
            let began = Instant::now();
            let result = tokio::select! {
                result = survey(pipeline, context, &stop) => result,
                never = yield_to_replays(&users, context, &stop) => never,
            };
            if !matches!(&result, Err(ScanError::Broker(error)) if error.concerns_connection()) {
                budget.charge_survey(began.elapsed());
            }
            let is_postponed = |error: &ScanError| {
                matches!(error, ScanError::Cancelled | ScanError::Broker(BrokerError::InUse { .. }))
            };
            if let Some(error) = result.as_ref().err().filter(|error| is_postponed(error)) {
                tracing::debug!(namespace = pipeline.namespace(), name = pipeline.name_any(), %error, "the scan is postponed");
                return context.survey_times.end(&uid, interval / 5);
            }
            context.survey_times.end(&uid, interval);
            let last = pipeline.status.as_ref().and_then(|status| status.dead_letters.as_ref());
            let status = decision::status(last, result.map_err(|error| error.to_string()), depth, now());
            if last != Some(&status) {
                write(pipeline, Some(status), context).await;
            }
        }
        SurveyStep::Read(_) | SurveyStep::Nothing => {}
    }
}

/// Cancels the survey when a replay needs its queue. Never returns: a scan must not be dropped.
async fn yield_to_replays<T>(users: &[Arc<RetryPipeline>], context: &Context, stop: &CancellationToken) -> T {
    while !is_needed_by_replay(users, context) {
        sleep(YIELD_INTERVAL).await;
    }
    stop.cancel();
    std::future::pending().await
}

fn is_needed_by_replay(users: &[Arc<RetryPipeline>], context: &Context) -> bool {
    context
        .replays
        .all()
        .iter()
        .any(|replay| replay.0.as_ref().is_ok_and(|replay| needs_queue(replay, users)))
}

async fn survey(
    pipeline: &RetryPipeline,
    context: &Context,
    stop: &CancellationToken,
) -> Result<SurveyResult, ScanError> {
    let checked = pipeline.to_pipeline().map_err(|_| ScanError::Failed("the spec is invalid".to_owned()))?;
    let open = resolve::open_dlq(pipeline, context, "redrive survey");
    let dlq = stop.run_until_cancelled(open).await.ok_or(ScanError::Cancelled)??;
    let result = scan(&*dlq, pipeline, &checked, stop).await;
    context.delivery_counts.record(pipeline, dlq.delivery_count());
    dlq.close().await;
    result
}

async fn scan(
    dlq: &dyn DeadLetterQueue,
    pipeline: &RetryPipeline,
    checked: &Pipeline,
    stop: &CancellationToken,
) -> Result<SurveyResult, ScanError> {
    let queue = dlq.state();
    let needs_caution =
        decision::requested(pipeline).is_none() && !pipeline.spec.broker.capabilities().has_free_reads;
    if queue.and_then(|queue| queue.consumers) > Some(0) && needs_caution {
        let why = "the queue has consumers, whose messages a scan would delay: set deadLetter.survey to true to read it anyway";
        return Err(ScanError::Unsafe(why.to_owned()));
    }
    let bytes = dlq.size().await?;
    if bytes.is_none() && needs_caution {
        let why = "the broker reports no size of the queue: set deadLetter.survey to true to read it anyway";
        return Err(ScanError::Unsafe(why.to_owned()));
    }
    let CoveredScan { visitor: counter, coverage, .. } =
        count_causes(dlq, bytes, &pipeline.spec.to_queues(checked), pipeline.frameworks(), stop).await?;
    let retention = queue.and_then(|queue| queue.retention);
    let mut histogram = counter.statistics.histogram();
    // The alert for a new cause counts from this time. After long retries, the first failure would be too old for it.
    for cause in &mut histogram.causes {
        cause.times = counter.statistics.dead_letter_times(std::slice::from_ref(&cause.id));
    }
    Ok(SurveyResult {
        messages: counter.messages,
        unknown: counter.unknown,
        histogram,
        retention,
        coverage,
        framework_hash: counter.frameworks.custom_hash(),
    })
}

/// After a failure the next check repeats a removal, and the next survey writes its own result.
async fn write(pipeline: &RetryPipeline, survey: Option<DeadLetterSurvey>, context: &Context) {
    if let Err(error) = write_part(&context.client, pipeline, "deadLetters", survey).await {
        tracing::info!(namespace = pipeline.namespace(), name = pipeline.name_any(), %error, "the scan can't be recorded");
    }
}
