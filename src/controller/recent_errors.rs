//! Reports the causes in each pipeline's queue of recent errors while messages are retrying.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use kube::ResourceExt;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::interface::{BrokerError, ScanError};
use redrive_dead_letter::cause::row::CauseRow;
use redrive_resources::conditions::shortened;
use redrive_resources::{RecentCause, RecentErrors, RetryPipeline, Time};
use tokio::time::{Instant, interval};
use tokio_util::sync::CancellationToken;

use super::Context;
use super::patch_status::write_part;
use super::retry_pipeline::{fresh_endpoint, replay_endpoint, uid};
use crate::kubernetes::recent_errors::read_recent_errors;

/// A check reads only in-memory state.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const READ_INTERVAL: Duration = Duration::from_secs(15);
/// An existing queue can have the argument `x-expires`, and is then deleted an hour after its last read.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_mins(10);
const PARALLEL_UPDATES: usize = 4;

/// When the next update of a pipeline may begin, and when it must keep the queue from expiring.
#[derive(Clone, Copy)]
struct UpdateSchedule {
    /// `None` during an update.
    update: Option<Instant>,
    keep_alive: Instant,
}

pub(super) async fn run(context: Arc<Context>, shutdown: &CancellationToken) {
    let mut schedules: HashMap<String, UpdateSchedule> = HashMap::new();
    let mut updates = FuturesUnordered::new();
    let mut checks = interval(CHECK_INTERVAL);
    let mut due = Vec::new();
    loop {
        tokio::select! {
            () = shutdown.cancelled() => return,
            Some((uid, keep_alive)) = updates.next() => {
                schedules.insert(uid, UpdateSchedule { update: Some(Instant::now() + READ_INTERVAL), keep_alive });
            }
            _ = checks.tick() => due = find_due(&context, &mut schedules),
        }
        while updates.len() < PARALLEL_UPDATES
            && let Some(pipeline) = due.pop()
        {
            let Some(schedule) = schedules.get_mut(&uid(&pipeline)) else { continue };
            schedule.update = None;
            updates.push(Box::pin(update(pipeline, schedule.keep_alive, &context)));
        }
    }
}

/// The pipeline that has waited longest comes last. Drops the schedules of pipelines that need none.
fn find_due(context: &Context, schedules: &mut HashMap<String, UpdateSchedule>) -> Vec<Arc<RetryPipeline>> {
    let now = Instant::now();
    let mut earlier = std::mem::take(schedules);
    let mut due = Vec::new();
    for object in context.store.state() {
        let Ok(pipeline) = &object.0 else { continue };
        let is_reported = reported(pipeline).is_some();
        if !pipeline.spec.recent_errors && !is_reported {
            continue;
        }
        let uid = uid(pipeline);
        let schedule = earlier.remove(&uid).unwrap_or(UpdateSchedule { update: Some(now), keep_alive: now });
        let has_work = is_reported
            || schedule.keep_alive <= now
            || context.queue_metrics.has_retries(&uid) == Some(true);
        if let Some(time) = schedule.update.filter(|time| *time <= now && has_work && pipeline.is_ready()) {
            due.push((time, pipeline.0.clone()));
        }
        schedules.insert(uid, schedule);
    }
    due.sort_by_key(|(time, _)| std::cmp::Reverse(*time));
    due.into_iter().map(|(_, pipeline)| pipeline).collect()
}

fn reported(pipeline: &RetryPipeline) -> Option<&RecentErrors> {
    pipeline.status.as_ref()?.recent_errors.as_ref()
}

/// Returns the pipeline's UID, and the time of the next read that keeps the queue from expiring.
async fn update(
    pipeline: Arc<RetryPipeline>,
    mut keep_alive: Instant,
    context: &Context,
) -> (String, Instant) {
    let next = match read(&pipeline, &mut keep_alive, context).await {
        Ok(causes) => Some(RecentErrors { causes, not_read: None }).filter(|all| !all.causes.is_empty()),
        Err(ScanError::Broker(BrokerError::InUse { .. })) => reported(&pipeline).cloned(),
        Err(error) => Some(RecentErrors { causes: Vec::new(), not_read: Some(shortened(error.to_string())) }),
    };
    if next.as_ref() != reported(&pipeline)
        && let Err(error) = write_part(&context.client, &pipeline, "recentErrors", next).await
    {
        tracing::info!(namespace = pipeline.namespace(), name = pipeline.name_any(), %error, "the recent errors can't be recorded");
    }
    (uid(&pipeline), keep_alive)
}

/// The pipeline's own user keeps the queue from expiring, because some brokers let only that user count it.
async fn read(
    pipeline: &RetryPipeline,
    keep_alive: &mut Instant,
    context: &Context,
) -> Result<Vec<RecentCause>, ScanError> {
    if !pipeline.spec.recent_errors {
        return Ok(Vec::new());
    }
    let unresolved = |error: &dyn std::error::Error| ScanError::Failed(error.to_string());
    let guard = &context.replays.guard;
    if *keep_alive <= Instant::now() {
        let endpoint = fresh_endpoint(pipeline, context).await.map_err(|error| unresolved(&error))?;
        read_recent_errors(pipeline, &*BrokerEndpoint::from(endpoint).client(guard.clone())).await?;
        *keep_alive = Instant::now() + KEEP_ALIVE_INTERVAL;
    }
    if context.queue_metrics.has_retries(&uid(pipeline)) == Some(false) {
        return Ok(Vec::new());
    }
    let endpoint = replay_endpoint(pipeline, context, false).await.map_err(|error| unresolved(&error))?;
    Ok(to_status(read_recent_errors(pipeline, &*endpoint.client(guard.clone())).await?))
}

/// It has no counts and a stable order, so that it changes only with the set of causes.
fn to_status(rows: Vec<CauseRow>) -> Vec<RecentCause> {
    let to_cause = |row: CauseRow| {
        Some(RecentCause { since: Time(row.period.first_seen?), id: row.id, summary: row.summary })
    };
    let mut causes = Vec::from_iter(rows.into_iter().filter_map(to_cause));
    causes.sort_by(|one, other| (&one.since, &one.id).cmp(&(&other.since, &other.id)));
    causes
}
