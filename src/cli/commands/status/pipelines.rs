//! The pipelines and the open replays of a cluster.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kube::ResourceExt;
use redrive_dead_letter::cause::row::CauseRow;
use redrive_replay::inspection::depth_trend::DepthTrend;
use redrive_resources::{DlqReplay, RecoveryStatus, RetryPipeline};
use serde::Serialize;
use serde_json::{Value, json};

use super::pipelines_text::{inspect_command, pipeline_state, replay_state, to_text};
use super::{StatusArguments, StatusCommandError, StatusScreen};
use crate::actions::access::cluster::Connected;
use crate::actions::access::list;
use crate::actions::access::rights::is_permitted_on;
use crate::actions::overview::{
    CauseList, ClusterQuery, DataAge, LiveAccess, OverviewMonitor, PipelineRow, QueueOverviewRow,
    UserConnector,
};
use crate::actions::read::collection::CollectionReport;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PipelineStatusRow<'a> {
    namespace: String,
    name: String,
    retrying: Option<u64>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    recent_errors: &'a [CauseRow],
    #[serde(skip_serializing_if = "Option::is_none")]
    failure_loop: Option<&'static str>,
    dead_letters: Option<i64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    approximate: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    shared_total: Option<i64>,
    #[serde(flatten)]
    age: DataAge,
    #[serde(flatten)]
    trend: &'a DepthTrend,
    state: &'a str,
    /// It has the age of `causes`.
    top_cause: Option<String>,
    causes: Option<&'a CauseList>,
    #[serde(skip_serializing_if = "Option::is_none")]
    not_read: Option<&'a str>,
    recovery: Option<&'a RecoveryStatus>,
    /// Set if no operator has updated `recovery` in time.
    #[serde(skip_serializing_if = "Option::is_none")]
    recovery_out_of_date: Option<String>,
    retries_paused: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    collector: Option<CollectionReport>,
}

pub(super) async fn read(
    arguments: &StatusArguments,
    cluster: &Connected,
    monitor: &OverviewMonitor,
    wait: Duration,
) -> Result<StatusScreen, StatusCommandError> {
    let namespace = &arguments.cluster.namespace;
    let lists = match namespace {
        Some(_) => tokio::try_join!(list::in_namespace(cluster), list::in_namespace(cluster)),
        None => tokio::try_join!(list::everywhere(cluster), list::everywhere(cluster)),
    };
    let lists = lists.map_err(StatusCommandError::ListResources)?;
    let access = |_: &RetryPipeline| if namespace.is_some() { LiveAccess::Vhost } else { LiveAccess::Broker };
    let connector = Arc::new(UserConnector(cluster.client.clone()));
    let query = ClusterQuery { pipelines: lists.0, replays: lists.1, connector, access: &access };
    let mut overview = monitor.of_cluster(query, wait).await;
    let everywhere = Connected { client: cluster.client.clone(), namespace: String::new() };
    if namespace.is_none() && is_permitted_on::<RetryPipeline>(&everywhere, "list", None).await == Ok(false) {
        overview
            .omissions
            .push("You may not list all namespaces. If a pipeline is missing, add --namespace.".to_owned());
    }
    let mut value = json!({
        "pipelines": Vec::from_iter(overview.pipelines.iter().map(|row| pipeline_row(row, overview.now))),
        "queuesWithoutPipeline": Vec::from_iter(overview.queues.iter().map(queue_row)),
        "replays": Vec::from_iter(overview.replays.iter().map(replay_row)),
        "omissions": overview.omissions,
    });
    if !overview.dropping_queues.is_empty() {
        value["droppingQueues"] = json!(overview.dropping_queues);
    }
    Ok(StatusScreen { value, text: to_text(arguments, &overview), warnings: Vec::new() })
}

fn pipeline_row(row: &PipelineRow, now: Timestamp) -> PipelineStatusRow<'_> {
    let pipeline = &*row.pipeline;
    let top_cause =
        |list: &CauseList| Some(list.label(list.causes.iter().min_by_key(|cause| Reverse(cause.row.count))?));
    PipelineStatusRow {
        namespace: pipeline.namespace().unwrap_or_default(),
        name: pipeline.name_any(),
        retrying: row.retrying.ok(),
        recent_errors: &row.recent_errors,
        failure_loop: pipeline.failure_loop(),
        dead_letters: row.dead_letters,
        approximate: row.is_approximate(),
        shared_total: row.shared_total,
        age: row.age,
        trend: &row.trend,
        state: pipeline_state(pipeline),
        top_cause: row.causes.as_ref().and_then(top_cause),
        causes: row.causes.as_ref(),
        not_read: row.why_not_read.as_deref(),
        recovery: pipeline.recovery_status(),
        recovery_out_of_date: pipeline.recovery_status().and_then(|status| status.staleness(now)),
        retries_paused: pipeline.has_paused_retries(),
        collector: row.collection(),
    }
}

fn queue_row(row: &QueueOverviewRow) -> Value {
    let mut value = json!(row);
    value["inspectCommand"] = inspect_command(row).to_string().into();
    value
}

fn replay_row(replay: &DlqReplay) -> Value {
    json!({
        "namespace": replay.namespace().unwrap_or_default(),
        "name": replay.name_any(),
        "moved": replay.progress().map_or(0, |progress| progress.replayed),
        "state": replay_state(replay),
        "pipeline": replay.spec.pipeline_ref.name,
    })
}
