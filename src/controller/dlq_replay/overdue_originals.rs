//! Removes the originals that RabbitMQ keeps beyond their retention.
//!
//! RabbitMQ drops an expired message only at the head of its queue. After the retention was lowered, newer copies expire
//! behind older ones. A read of the queue brings each copy to the head.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::ListParams;
use redrive_brokers::interface::{MessageVisitor, OpenOptions};
use redrive_dead_letter::message::Message;
use redrive_resources::RetryPipeline;
use redrive_resources::replay_history::ReplayHistory;
use tokio_util::sync::CancellationToken;

use super::resolve;
use crate::controller::api_server::written;
use crate::controller::{Context, watching};

/// The history has whole seconds.
const MARGIN: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_secs(60);
const ATTEMPTS: usize = 60;

struct NoVisitor;

impl MessageVisitor for NoVisitor {
    fn visit(&mut self, _: Message) {}
}

/// Schedules the reads that an earlier operator may not have made.
pub(in crate::controller) async fn resume(context: Arc<Context>) {
    let now = Timestamp::now();
    for api in watching::apis::<ReplayHistory>(&context.client, &context.settings.namespaces) {
        let mut page = ListParams::default().limit(20);
        while let Ok(histories) = written(api.list(&page))
            .await
            .inspect_err(|error| tracing::warn!(%error, "the histories can't be listed"))
        {
            for history in &histories {
                let spec = &history.spec;
                let times = BTreeSet::from_iter(
                    spec.replays.iter().filter_map(|record| Some(spec.blocked_expiry(record, now)?.max(now))),
                );
                if times.is_empty() {
                    continue;
                }
                let pipelines = kube::Api::<RetryPipeline>::namespaced(
                    context.client.clone(),
                    &history.namespace().unwrap_or_default(),
                );
                if let Ok(pipeline) = written(pipelines.get(&history.name_any())).await {
                    schedule(&pipeline, times, &context);
                }
            }
            page.continue_token = histories.metadata.continue_.filter(|token| !token.is_empty());
            if page.continue_token.is_none() {
                break;
            }
        }
    }
}

/// Reads the pipeline's queue of originals after each of these times.
pub(super) fn schedule(
    pipeline: &RetryPipeline,
    times: impl IntoIterator<Item = Timestamp>,
    context: &Arc<Context>,
) {
    let times = Vec::from_iter(times);
    if times.is_empty() || !pipeline.spec.broker.has_topology() {
        return;
    }
    let pipeline = pipeline.clone();
    let context = context.clone();
    tokio::spawn(async move {
        for time in times {
            tokio::time::sleep(
                Duration::try_from(time.duration_since(Timestamp::now())).unwrap_or_default() + MARGIN,
            )
            .await;
            for _ in 0..ATTEMPTS {
                let Err(error) = Box::pin(read_through(&pipeline, &context)).await else { break };
                tracing::warn!(%error, pipeline = pipeline.name_any(), "expired originals can't be removed yet");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    });
}

async fn read_through(
    pipeline: &RetryPipeline,
    context: &Context,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let Some(name) = pipeline.spec.originals_queue() else { return Ok(()) };
    let broker = resolve::own_broker(pipeline, context).await?;
    let options = OpenOptions::new("redrive removal of expired originals", pipeline.spec.reader_options());
    let queue = broker.open(pipeline.spec.vhost(), &name, options).await?;
    let read = match queue.state() {
        Some(_) => queue.scan(u64::MAX, &CancellationToken::new(), NoVisitor).await.map(drop),
        None => Ok(()),
    };
    queue.close().await;
    Ok(read?)
}
