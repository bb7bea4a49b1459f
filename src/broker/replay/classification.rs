//! The classifier's own thread: expressions and rewriting keep no IO waiting.

use std::sync::Arc;

use lapin::message::Delivery;
use tokio::sync::{OwnedSemaphorePermit, mpsc};

use super::largest::MessageSizeLimit;
use super::publisher::OutgoingPublish;
use super::reader::ReaderOutput;
use super::{MessageClassifier, convert};
use crate::replay::engine::{PublishOutcome, Tag};
use crate::replay::message::Message;
use crate::replay::run::{KeptReason, MessageDecision, RunFence};
use crate::replay::size;

/// What is kept of a selected message until it is settled.
#[derive(Debug)]
pub(super) struct MessageContent {
    /// What is to be published; nothing for a discard, and while it is under way.
    pub(super) outgoing: Option<Arc<OutgoingPublish>>,
    /// What was read, without its body, where records are kept.
    pub(super) original: Option<Arc<Message>>,
    /// The exchange and routing key that it is published to.
    pub(super) went: Option<(String, String)>,
    pub(super) replay_id: Option<String>,
}

/// A classified message. The content of one that is left in the queue has been dropped.
#[derive(Debug)]
pub(super) struct ClassifiedMessage {
    pub(super) tag: Tag,
    pub(super) bytes: u64,
    pub(super) decision: PublishOutcome,
    pub(super) content: Option<MessageContent>,
}

/// The output of the classifier's thread, in the order of its input.
#[derive(Debug)]
pub(super) enum ClassifierOutput {
    /// With the memory that the reader has reserved for them.
    Classified(Vec<ClassifiedMessage>, OwnedSemaphorePermit),
    Cancelled,
}

/// Something on its way through, with its session and the fence of that time.
#[derive(Debug)]
pub(super) struct ClassifierInput {
    pub(super) session: u32,
    pub(super) fence: RunFence,
    pub(super) brought: ReaderOutput,
    pub(super) memory: OwnedSemaphorePermit,
}

/// The classifier with what it needs.
pub(super) struct ClassifierThread<J> {
    pub(super) classifier: J,
    pub(super) keeps_records: bool,
    pub(super) largest: MessageSizeLimit,
}

impl<J: MessageClassifier> ClassifierThread<J> {
    /// Classifies until one of its channels is closed. Blocks its thread.
    pub(super) fn run(
        mut self,
        mut cases: mpsc::Receiver<ClassifierInput>,
        classified: &mpsc::Sender<(u32, ClassifierOutput)>,
    ) {
        while let Some(ClassifierInput { session, fence, brought, memory }) = cases.blocking_recv() {
            let what = match brought {
                ReaderOutput::Cancelled => ClassifierOutput::Cancelled,
                ReaderOutput::Messages(messages) => {
                    let classified =
                        messages.into_iter().map(|(tag, delivery)| self.one(tag, delivery, fence));
                    ClassifierOutput::Classified(classified.collect(), memory)
                }
            };
            if classified.blocking_send((session, what)).is_err() {
                return;
            }
        }
    }

    fn one(&mut self, tag: Tag, delivery: Delivery, fence: RunFence) -> ClassifiedMessage {
        let message = convert::message(delivery);
        let size = size::header_frame(&message.properties).saturating_add(message.body.len());
        let classified = |decision, content| ClassifiedMessage { tag, bytes: size as u64, decision, content };
        let name = message.properties.message_id.clone();
        let original = self.keeps_records.then(|| Arc::new(without_body(&message)));
        match self.classifier.classify(message, fence) {
            MessageDecision::Publish { message, over_limit } => {
                let went = Some((message.exchange.clone(), message.routing_key.clone()));
                let fits = self.largest.takes(message.body.len());
                let Some(outgoing) = fits.then(|| OutgoingPublish::pack(*message).ok()).flatten() else {
                    let decision = PublishOutcome::Leave { why: KeptReason::Unmovable, name };
                    return classified(decision, None);
                };
                let replay_id = Some(outgoing.id.clone());
                let outgoing = Some(Arc::new(outgoing));
                let content = Some(MessageContent { outgoing, original, went, replay_id });
                classified(PublishOutcome::Publish { over_limit }, content)
            }
            MessageDecision::Discard => {
                let content = Some(MessageContent { outgoing: None, original, went: None, replay_id: None });
                classified(PublishOutcome::Discard, content)
            }
            MessageDecision::Leave(why) => {
                let name = if why == KeptReason::Unmovable { name } else { None };
                classified(PublishOutcome::Leave { why, name }, None)
            }
        }
    }
}

fn without_body(message: &Message) -> Message {
    Message {
        exchange: message.exchange.clone(),
        routing_key: message.routing_key.clone(),
        redelivered: message.redelivered,
        properties: message.properties.clone(),
        body: Vec::new(),
    }
}
