//! The rows of causes in the plan of a replay. A status has no error text, so the user's client reads it.
//!
//! No user has asked for these reads. They happen only where the overview would read too, and a failure only leaves the
//! texts out.

use std::time::Duration;

use redrive_brokers::interface::{Broker, DeadLetterQueue};
use redrive_dead_letter::cause::row::{CauseRow, SeenPeriod};
use redrive_resources::{CauseCount, DlqReplaySpec, ReplayPlan, RetryPipeline};
use redrive_topology::read_safety::ReaderOptions;
use redrive_worker::survey::{SurveyCounter, scan_small_queue};
use tokio_util::sync::CancellationToken;

use crate::actions::access::cluster::Connected;
use crate::actions::access::credentials;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::ReadableQueue;

/// How long the texts may delay a plan before their read begins.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The causes of a plan, with the texts and times of the `known` rows.
pub(crate) fn planned_rows(plan: &ReplayPlan, known: &[CauseRow]) -> Vec<CauseRow> {
    let to_row = |cause: &CauseCount| {
        let row = known.iter().find(|row| row.id == cause.id).cloned().unwrap_or_else(|| CauseRow {
            id: cause.id.clone(),
            summary: cause.summary.clone(),
            period: SeenPeriod {
                first_seen: cause.since.as_ref().map(|time| time.0),
                ..SeenPeriod::default()
            },
            ..CauseRow::default()
        });
        CauseRow { count: cause.count.unsigned_abs(), ..row }
    };
    plan.causes.iter().map(to_row).collect()
}

/// The causes in the queue that a replay of a pipeline reads.
pub(crate) async fn read_pipeline_causes(
    cluster: &Connected,
    spec: &DlqReplaySpec,
    stop: &CancellationToken,
) -> Vec<CauseRow> {
    let reach = async {
        let pipeline = cluster.api::<RetryPipeline>().get(&spec.pipeline_ref.name).await.ok();
        let pipeline = pipeline.filter(RetryPipeline::is_surveyed)?;
        let queue = ReadableQueue::of_pipeline(cluster, &pipeline, &spec.from()).await.ok()?;
        let broker = pipeline.spec.broker_for_replays();
        let endpoint = credentials::of_broker(cluster, &pipeline, &broker).await.ok()?;
        Some((queue, ReachedBroker::through(cluster, endpoint).await.ok()?))
    };
    let reach = tokio::time::timeout(CONNECT_TIMEOUT, Box::pin(reach));
    let Some(Ok(Some((queue, broker)))) = stop.run_until_cancelled(reach).await else { return Vec::new() };
    read_cause_rows(&queue, &*broker.client(), stop).await
}

/// The causes in a queue, the largest first.
async fn read_cause_rows(
    queue: &ReadableQueue,
    broker: &dyn Broker,
    stop: &CancellationToken,
) -> Vec<CauseRow> {
    let queue = ReadableQueue {
        is_requested: false,
        reader: ReaderOptions { is_periodic: true, ..queue.reader },
        on_wait: |_| (),
        ..queue.clone()
    };
    let open = tokio::time::timeout(CONNECT_TIMEOUT, queue.open(broker, "redrive causes of a replay", stop));
    let Ok(Ok(open)) = open.await else { return Vec::new() };
    let rows = scan(&*open, &queue, stop).await;
    open.close().await;
    rows.unwrap_or_default()
}

async fn scan(
    open: &dyn DeadLetterQueue,
    queue: &ReadableQueue,
    stop: &CancellationToken,
) -> Option<Vec<CauseRow>> {
    open.state().filter(|state| state.consumers == Some(0) && !state.has_limited_reads)?;
    let counter = SurveyCounter::new(open.with_routes(&queue.queues).await.ok()?, queue.frameworks.clone());
    let scan = scan_small_queue(open, open.size().await.ok()?, counter, stop).await.ok()?;
    Some(scan.visitor.statistics.cause_rows())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn plan_keeps_its_own_counts_and_lists_causes_without_a_known_text() {
        let cause = |id: &str, count: u64| json!({"id": id, "summary": "KeyError", "count": count});
        let plan = serde_json::from_value(json!({
            "hash": "h", "made": "2026-11-29T22:00:00Z", "inSource": 99, "matching": 7, "routeCount": 0,
            "collidingIds": 0, "causes": [cause("b", 5), cause("c", 2)],
        }));
        let known = CauseRow {
            id: "b".to_owned(),
            summary: "KeyError".to_owned(),
            text: Some("'currency'".to_owned()),
            count: 90,
            ..CauseRow::default()
        };
        let rows = planned_rows(&plan.unwrap(), &[known]);
        let rows = Vec::from_iter(rows.iter().map(|row| format!("{} {}", row.count, row.error())));
        assert_eq!(rows, ["5 KeyError: 'currency'", "2 KeyError"]);
    }
}
