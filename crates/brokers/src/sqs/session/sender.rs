//! Sends one batch to a queue or a function.

use std::sync::Arc;

use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::sqs::format::{NewMessage, function_name};
use redrive_replay::engine::Tag;

use super::consumer::Delivery;
use crate::interface::PendingPublish;
use crate::sqs::client::EntryError;
use crate::sqs::leases::Leases;
use crate::sqs::target_watch::TargetWatch;

pub(super) struct PublishRequest {
    pub(super) tag: Tag,
    pub(super) delivery: Delivery,
    pub(super) pending: Arc<PendingPublish>,
}

impl PublishRequest {
    pub(super) fn target(&self) -> &str {
        &self.pending.message.routing_key
    }
}

/// The id of the new message or of the invocation.
pub(super) type SendResult = Result<String, EntryError>;

#[derive(Clone)]
pub(super) struct BatchSender {
    pub(super) leases: Arc<Leases>,
    pub(super) watch: Arc<TargetWatch>,
}

impl BatchSender {
    /// All requests have the same target.
    pub(super) async fn send(self, batch: Vec<PublishRequest>) -> Vec<(PublishRequest, SendResult)> {
        let messages =
            Vec::from_iter(batch.iter().map(|request| (request.delivery, &request.pending.message)));
        let results = self.send_all(messages).await;
        batch.into_iter().zip(results).collect()
    }

    async fn send_all(&self, messages: Vec<(Delivery, &Outgoing)>) -> Vec<SendResult> {
        let Some((_, Outgoing { routing_key: target, .. })) = messages.first() else { return Vec::new() };
        if !messages.iter().all(|(delivery, _)| self.leases.has_time_to_move(delivery.id)) {
            return vec![Err(EntryError::Failed(self.leases.lapse_error())); messages.len()];
        }
        let Some(function) = function_name(target) else {
            return self.send_to_queue(target, &messages).await;
        };
        let mut results = Vec::new();
        for (_, message) in &messages {
            results.push(self.leases.client.invoke(function, &message.body).await);
        }
        results
    }

    async fn send_to_queue(&self, queue: &str, messages: &[(Delivery, &Outgoing)]) -> Vec<SendResult> {
        let target = self.watch.send_target(queue);
        let mut valid = Vec::new();
        let mut refusals = Vec::new();
        for (index, (_, message)) in messages.iter().enumerate() {
            match NewMessage::from_parts(&message.origin, &message.properties, message.body.clone(), target) {
                Ok(message) => valid.push(message),
                Err(refusal) => refusals.push((index, refusal.to_string())),
            }
        }
        let mut results = self.leases.client.send(queue, &valid).await;
        for (index, reason) in refusals {
            results.insert(
                index,
                Err(EntryError::Rejected { code: "InvalidMessageContents".to_owned(), reason }),
            );
        }
        results
    }
}
