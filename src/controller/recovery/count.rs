//! Reads a DLQ, to count the messages that are due.

use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use crate::api::RetryPipeline;
use crate::brokers::interface::{DeadLetterQueue, MessageVisitor, ScanError};
use crate::controller::Context;
use crate::controller::dlq_replay::resolve;
use crate::controller::retry_pipeline::uid;
use crate::replay::classifier::ReplayClassifier;
use crate::replay::message::Message;
use crate::replay::recovery::count::RecoveryCount;
use crate::replay::settings::RunSettings;
use crate::replay_worker::clock::epoch_millis;
use crate::replay_worker::plan::build_classifier;

/// The count, and how long the read has taken.
pub(super) type CountResult = Result<(RecoveryCount, Duration), ScanError>;

pub(super) async fn count(
    pipeline: &RetryPipeline,
    excused_since: Option<u64>,
    context: &Context,
    stop: &CancellationToken,
) -> CountResult {
    let run = pipeline.to_pipeline().and_then(|checked| pipeline.spec.recovery_settings(&checked));
    // The decision reports an invalid rule.
    let mut run = run.ok().flatten().ok_or(ScanError::Cancelled)?;
    run.criteria.recovery_scope.excused_since = excused_since;
    let open = resolve::open_dlq(pipeline, context, "redrive recovery");
    let dlq = stop.run_until_cancelled(open).await.ok_or(ScanError::Cancelled)??;
    context.survey_times.begin(&uid(pipeline));
    let result = scan(&*dlq, &run, stop).await;
    context.delivery_counts.record(pipeline, dlq.delivery_count());
    dlq.close().await;
    context.survey_times.end(&uid(pipeline), Duration::ZERO);
    result
}

async fn scan(dlq: &dyn DeadLetterQueue, run: &RunSettings, stop: &CancellationToken) -> CountResult {
    let limit = run.limits.scan;
    if dlq.ready() > Some(limit) {
        let why = format!("the queue has more than {limit} messages: raise recovery.select.scanLimit");
        return Err(ScanError::Unsafe(why));
    }
    let mut run = run.clone();
    run.criteria.queues = dlq.with_routes(&run.criteria.queues).await?;
    let classifier = build_classifier(&run, dlq.max_header_size())?;
    let began = Instant::now();
    let counter = RecoveryCounter { classifier, now: epoch_millis(), count: RecoveryCount::default() };
    Ok((dlq.scan(limit, stop, counter).await?.visitor.count, began.elapsed()))
}

struct RecoveryCounter {
    classifier: ReplayClassifier,
    now: u64,
    count: RecoveryCount,
}

impl MessageVisitor for RecoveryCounter {
    fn visit(&mut self, message: Message) {
        self.count.add(message, &mut self.classifier, self.now);
    }
}
