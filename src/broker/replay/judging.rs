//! The judge's own thread: expressions and rewriting keep no IO waiting.

use std::sync::Arc;

use lapin::message::Delivery;
use tokio::sync::{OwnedSemaphorePermit, mpsc};

use super::largest::Largest;
use super::publisher::OutgoingPublish;
use super::reader::ReaderOutput;
use super::{MessageJudge, convert};
use crate::replay::engine::{PublishOutcome, Tag};
use crate::replay::message::Message;
use crate::replay::run::{KeptReason, MessageDecision, RunFence};
use crate::replay::size;

/// What is kept of a selected message until it is settled.
#[derive(Debug)]
pub(super) struct MessageContent {
    /// What is to be published; nothing for a discard, and while it is under way.
    pub(super) parcel: Option<Arc<OutgoingPublish>>,
    /// What was read, without its body, where records are kept.
    pub(super) original: Option<Arc<Message>>,
    /// Where it goes.
    pub(super) went: Option<(String, String)>,
    pub(super) replay_id: Option<String>,
}

/// A judged message. What stays has no content any more.
#[derive(Debug)]
pub(super) struct JudgedMessage {
    pub(super) tag: Tag,
    pub(super) bytes: u64,
    pub(super) verdict: PublishOutcome,
    pub(super) content: Option<MessageContent>,
}

/// What comes out of the judge's thread, in the order in which it went in.
#[derive(Debug)]
pub(super) enum JudgeOutput {
    /// With the memory that the reader has reserved for them.
    Judged(Vec<JudgedMessage>, OwnedSemaphorePermit),
    Cancelled,
}

/// Something on its way through, with its session and the fence of that time.
#[derive(Debug)]
pub(super) struct JudgeInput {
    pub(super) session: u32,
    pub(super) fence: RunFence,
    pub(super) brought: ReaderOutput,
    pub(super) memory: OwnedSemaphorePermit,
}

/// The judge with what it needs.
pub(super) struct JudgeThread<J> {
    pub(super) judge: J,
    pub(super) keeps_records: bool,
    pub(super) largest: Largest,
}

impl<J: MessageJudge> JudgeThread<J> {
    /// Judges until no more cases can come, or nobody listens. Blocks its thread.
    pub(super) fn run(
        mut self,
        mut cases: mpsc::Receiver<JudgeInput>,
        said: &mpsc::Sender<(u32, JudgeOutput)>,
    ) {
        while let Some(JudgeInput { session, fence, brought, memory }) = cases.blocking_recv() {
            let what = match brought {
                ReaderOutput::Cancelled => JudgeOutput::Cancelled,
                ReaderOutput::Messages(messages) => {
                    let judged = messages.into_iter().map(|(tag, delivery)| self.one(tag, delivery, fence));
                    JudgeOutput::Judged(judged.collect(), memory)
                }
            };
            if said.blocking_send((session, what)).is_err() {
                return;
            }
        }
    }

    fn one(&mut self, tag: Tag, delivery: Delivery, fence: RunFence) -> JudgedMessage {
        let message = convert::message(delivery);
        let size = size::header_frame(&message.properties).saturating_add(message.body.len());
        let judged = |verdict, content| JudgedMessage { tag, bytes: size as u64, verdict, content };
        let name = message.properties.message_id.clone();
        let original = self.keeps_records.then(|| Arc::new(without_body(&message)));
        match self.judge.judge(message, fence) {
            MessageDecision::Publish { message, over_limit } => {
                let went = Some((message.exchange.clone(), message.routing_key.clone()));
                let fits = self.largest.takes(message.body.len());
                let Some(parcel) = fits.then(|| OutgoingPublish::pack(*message).ok()).flatten() else {
                    let verdict = PublishOutcome::Leave { why: KeptReason::Unmovable, name };
                    return judged(verdict, None);
                };
                let replay_id = Some(parcel.id.clone());
                let parcel = Some(Arc::new(parcel));
                let content = Some(MessageContent { parcel, original, went, replay_id });
                judged(PublishOutcome::Publish { over_limit }, content)
            }
            MessageDecision::Discard => {
                let content = Some(MessageContent { parcel: None, original, went: None, replay_id: None });
                judged(PublishOutcome::Discard, content)
            }
            MessageDecision::Leave(why) => {
                let name = if why == KeptReason::Unmovable { name } else { None };
                judged(PublishOutcome::Leave { why, name }, None)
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
