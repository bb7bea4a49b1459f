//! Publishes records in their order, and reports the broker's answers.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use tokio::sync::mpsc;

use crate::brokers::interface::{BrokerError, PendingPublish, Published, SessionOutput, SessionSignal};
use crate::brokers::kafka::client::{PendingRecord, ProduceError, RecordProducer};
use crate::replay::engine::Tag;
use crate::replay::message::Outgoing;
use crate::replay::record::NewRecord;

const BATCH_RECORDS: usize = 256;

/// Chooses the partition of a record, in the topic that its routing key names.
pub(crate) trait RecordPlacement: Send + Sync {
    /// `None` leaves the choice to the producer.
    fn place<'a>(&'a self, message: &'a Outgoing) -> BoxFuture<'a, Result<Option<i32>, BrokerError>>;
}

/// The engine's window limits how many of these wait.
pub(super) type PublishRequest = (Tag, Arc<PendingPublish>);

type SentBatch = Vec<(Tag, PendingRecord)>;

pub(super) struct Publisher {
    pub(super) producer: RecordProducer,
    pub(super) placement: Arc<dyn RecordPlacement>,
}

impl Publisher {
    pub(super) async fn run(
        self,
        mut requests: mpsc::UnboundedReceiver<PublishRequest>,
        output: &SessionOutput,
    ) -> Result<(), BrokerError> {
        let (sent, unanswered) = mpsc::unbounded_channel();
        let send = async move {
            let mut batch = Vec::new();
            while requests.recv_many(&mut batch, BATCH_RECORDS).await > 0 {
                if sent.send(self.send_batch(std::mem::take(&mut batch)).await?).is_err() {
                    break;
                }
            }
            Ok(())
        };
        tokio::try_join!(send, report_answers(unanswered, output)).map(drop)
    }

    /// A record is sent only after its original is written.
    async fn send_batch(&self, batch: Vec<PublishRequest>) -> Result<SentBatch, BrokerError> {
        let mut originals = Vec::new();
        for (_, pending) in &batch {
            originals.push(match &pending.original {
                Some(original) => Some(self.enqueue(original.clone()).await?),
                None => None,
            });
        }
        let mut sent = SentBatch::new();
        for ((tag, pending), original) in batch.into_iter().zip(originals) {
            if let Some(original) = original
                && let Err(error) = original.await
            {
                sent.push((tag, Box::pin(ready(Err(error)))));
            } else {
                sent.push((tag, self.enqueue(pending).await?));
            }
        }
        Ok(sent)
    }

    async fn enqueue(&self, pending: Arc<PendingPublish>) -> Result<PendingRecord, BrokerError> {
        let partition = self.placement.place(&pending.message).await?;
        let message =
            Arc::try_unwrap(pending).map_or_else(|shared| shared.message.clone(), |own| own.message);
        let record = NewRecord::from_parts(message.properties, message.body);
        Ok(self.producer.enqueue(&message.routing_key, partition, record).await)
    }
}

async fn report_answers(
    mut batches: mpsc::UnboundedReceiver<SentBatch>,
    output: &SessionOutput,
) -> Result<(), BrokerError> {
    while let Some(batch) = batches.recv().await {
        let mut answers = Vec::with_capacity(batch.len());
        for (tag, written) in batch {
            answers.push(match written.await {
                Ok(_) => Published::Confirmed(tag),
                // Another attempt would get the same answer, so the record stays.
                Err(ProduceError::Rejected(why)) => {
                    tracing::warn!(why, "the target has rejected a record, which stays unsettled");
                    Published::Unroutable(tag)
                }
                Err(ProduceError::Broker(error)) => return Err(error),
            });
        }
        if output.signal(SessionSignal::Published(answers)).await.is_err() {
            break;
        }
    }
    Ok(())
}
