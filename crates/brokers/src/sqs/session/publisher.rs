//! Publishes the messages of one pass in concurrent batches, and reports the answer for each.

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use redrive_dead_letter::sqs::format::function_name;
use tokio::sync::mpsc;

use super::order::SendOrder;
use super::sender::{BatchSender, PublishRequest, SendResult};
use crate::interface::{BrokerError, Published, ScanError, SessionOutput, SessionSignal};
use crate::sqs::client::{EntryError, MAX_BATCH_ENTRIES};
use crate::sqs::leases::MAX_REQUESTS;

/// With this many requests in flight, a batch waits until it is full. Each request has the same price.
const MAX_PARTIAL_BATCHES: usize = 2;

pub(super) struct Publisher {
    sender: BatchSender,
    output: SessionOutput,
    order: SendOrder<PublishRequest>,
    /// Why the session must end, as soon as the requests in flight are answered.
    failure: Option<BrokerError>,
}

impl Publisher {
    pub(super) fn new(sender: BatchSender, output: SessionOutput) -> Self {
        Self { sender, output, order: SendOrder::new(), failure: None }
    }

    /// The engine's window limits the number of waiting requests.
    pub(super) async fn run(
        mut self,
        mut requests: mpsc::UnboundedReceiver<PublishRequest>,
    ) -> Result<(), ScanError> {
        let mut in_flight = FuturesUnordered::new();
        while self.failure.is_none() || !in_flight.is_empty() {
            let mut added = Vec::new();
            let mut answers = Vec::new();
            tokio::select! {
                1.. = requests.recv_many(&mut added, usize::MAX) => {}
                Some(results) = in_flight.next() => answers = self.on_results(results),
                else => break,
            }
            added.into_iter().for_each(|request| self.order.add(request.delivery.position, request));
            while let Some(batch) = self.next_batch(in_flight.len()) {
                in_flight.push(self.sender.clone().send(batch));
            }
            answers.extend(self.order.blocked.drain(..).map(|request| Published::Unroutable(request.tag)));
            report(&self.output, answers).await;
        }
        // Without an answer, they would count as possible duplicates.
        let unsent = Vec::from_iter(
            self.order.into_unsent().map(|request| Published::Refused(request.tag, request.pending)),
        );
        report(&self.output, unsent).await;
        self.failure.map_or(Ok(()), |error| Err(error.into()))
    }

    fn next_batch(&mut self, in_flight: usize) -> Option<Vec<PublishRequest>> {
        let ready = &mut self.order.ready;
        let target = ready.front()?.target();
        let size = if function_name(target).is_some() { 1 } else { MAX_BATCH_ENTRIES };
        let max_in_flight = if ready.len() < size { MAX_PARTIAL_BATCHES } else { MAX_REQUESTS };
        let count = ready.iter().take(size).take_while(|request| request.target() == target).count();
        (self.failure.is_none() && in_flight < max_in_flight).then(|| ready.drain(..count).collect())
    }

    fn on_results(&mut self, results: Vec<(PublishRequest, SendResult)>) -> Vec<Published> {
        results.into_iter().map(|(request, result)| self.on_result(request, result)).collect()
    }

    fn on_result(&mut self, request: PublishRequest, result: SendResult) -> Published {
        let PublishRequest { tag, delivery, pending } = request;
        let (answer, error) = match result {
            Ok(id) => {
                self.order.on_sent(delivery.position);
                return Published::Sent(tag, id);
            }
            // Another attempt would get the same answer. The reason can quote the message, so it is not logged.
            Err(EntryError::Rejected { code, .. }) => {
                tracing::warn!(code, "the target has rejected a message, which stays in the queue");
                self.order.on_rejected(delivery.position);
                return Published::Unroutable(tag);
            }
            Err(EntryError::Failed(error)) => (Published::Refused(tag, pending), error),
            Err(EntryError::InDoubt(error)) => (Published::InDoubt(tag, pending), error),
        };
        // The engine repeats publishes in any order. A new session reads each group from its start.
        let can_repeat = delivery.position.is_none() && self.sender.leases.has_time_to_move(delivery.id);
        if !can_repeat || !error.is_transient() {
            self.failure.get_or_insert(error);
        }
        answer
    }
}

async fn report(output: &SessionOutput, answers: Vec<Published>) {
    if !answers.is_empty() {
        // A driver that has ended drops the session.
        let _ = output.signal(SessionSignal::Published(answers)).await;
    }
}
