//! Appends messages to one queue.

use futures::future::BoxFuture;
use redrive_brokers::interface::{
    AppendedMessage, BatchReceipt, BrokerError, QueueLock, QueueRoom, QueueWriteError, QueueWriter,
    WriteOutcome,
};
use redrive_dead_letter::message::Outgoing;
use redrive_replay::exits::{ExitQuery, OutgoingMessages, RunDepth, TargetExits, TargetPermit};

use super::USER;
use super::state::Connection;

pub(super) struct MemoryWriter {
    pub(super) connection: Connection,
    pub(super) queue: String,
}

impl QueueWriter for MemoryWriter {
    fn user(&self) -> &str {
        USER
    }

    fn append<'a>(&'a mut self, batch: &'a [AppendedMessage]) -> BoxFuture<'a, BatchReceipt> {
        Box::pin(async move {
            let to_outgoing = |message: &AppendedMessage| Outgoing {
                origin: message.origin.clone(),
                exchange: String::new(),
                routing_key: self.queue.clone(),
                properties: message.properties.clone(),
                body: message.body.clone(),
            };
            let is_routed =
                self.connection.change(|state| Ok(batch.iter().all(|one| state.publish(to_outgoing(one)))));
            let error = is_routed
                .map_or_else(|error| Some(error.into()), |all| (!all).then_some(QueueWriteError::Deleted));
            let outcome = if error.is_some() { WriteOutcome::Absent } else { WriteOutcome::Confirmed };
            BatchReceipt { outcomes: vec![outcome; batch.len()], error }
        })
    }
}

pub(super) struct MemoryLock {
    pub(super) connection: Connection,
    pub(super) queue: String,
}

impl QueueLock for MemoryLock {
    fn is_taken(&self) -> bool {
        true
    }

    fn is_lost(&self) -> bool {
        !self.connection.is_open()
    }

    fn watch_room<'a>(
        &'a self,
        _: ExitQuery,
        _: OutgoingMessages,
    ) -> BoxFuture<'a, Result<Option<Box<dyn QueueRoom + 'a>>, BrokerError>> {
        Box::pin(async move {
            let exists = self.connection.read(|state| Ok(state.queues.contains_key(&self.queue)))?;
            Ok(exists.then(|| Box::new(self) as Box<dyn QueueRoom>))
        })
    }

    fn release(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {})
    }
}

impl QueueRoom for &MemoryLock {
    fn exits(&self) -> TargetExits {
        TargetExits::default()
    }

    fn permit(&self, _: OutgoingMessages, _: RunDepth) -> BoxFuture<'_, Result<TargetPermit, BrokerError>> {
        Box::pin(
            async move { self.connection.read(|state| Ok(state.queue(&self.queue)?.permit(&self.queue))) },
        )
    }
}
