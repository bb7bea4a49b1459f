//! Publishes messages in their order, and reports the broker's answers.

use std::sync::Arc;

use redrive_replay::engine::Tag;
use tokio::sync::mpsc;

use super::log::{BATCH_MESSAGES, DeadLetterLog, LogAnswer, PendingAnswer};
use super::slow_call::report_wait;
use crate::interface::{BrokerError, PendingPublish, Published, ScanError, SessionOutput, SessionSignal};

/// The engine's window limits how many of these wait.
pub(super) type QueuedPublish = (Tag, Arc<PendingPublish>);

type SentBatch = Vec<(Tag, PendingAnswer)>;

pub(super) async fn publish_all(
    log: Arc<impl DeadLetterLog>,
    mut requests: mpsc::UnboundedReceiver<QueuedPublish>,
    output: SessionOutput,
) -> Result<(), ScanError> {
    let (sent, unanswered) = mpsc::unbounded_channel();
    let output = &output;
    let send = async move {
        let mut batch = Vec::new();
        while requests.recv_many(&mut batch, BATCH_MESSAGES).await > 0 {
            if sent.send(report_wait(output, send_batch(&*log, std::mem::take(&mut batch))).await?).is_err() {
                break;
            }
        }
        Ok(())
    };
    tokio::try_join!(send, report_answers(unanswered, output)).map(drop)
}

async fn send_batch(log: &impl DeadLetterLog, batch: Vec<QueuedPublish>) -> Result<SentBatch, BrokerError> {
    let target = log.read_target().await?;
    let mut sent = SentBatch::new();
    for (tag, pending) in batch {
        sent.push((tag, log.start_publish(&target, tag, pending).await?));
    }
    Ok(sent)
}

async fn report_answers(
    mut batches: mpsc::UnboundedReceiver<SentBatch>,
    output: &SessionOutput,
) -> Result<(), ScanError> {
    while let Some(batch) = batches.recv().await {
        let answers = report_wait(output, collect_answers(batch)).await?;
        if output.signal(SessionSignal::Published(answers)).await.is_err() {
            break;
        }
    }
    Ok(())
}

async fn collect_answers(batch: SentBatch) -> Result<Vec<Published>, ScanError> {
    let mut answers = Vec::with_capacity(batch.len());
    for (tag, answer) in batch {
        answers.push(match answer.await? {
            LogAnswer::Stored => Published::Confirmed(tag),
            #[cfg(feature = "kafka")]
            LogAnswer::Repeated(copies) => Published::Repeated(tag, copies),
            #[cfg(feature = "kafka")]
            LogAnswer::Withdrawn => continue,
            LogAnswer::Rejected(why) => {
                tracing::warn!(why, "the target has rejected a message, which stays a dead letter");
                Published::Unroutable(tag)
            }
            #[cfg(feature = "nats")]
            LogAnswer::Deferred(pending) => Published::Refused(tag, pending),
        });
    }
    Ok(answers)
}
