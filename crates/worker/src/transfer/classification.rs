//! Classifies messages on the blocking threads, so that expressions and rewriting don't delay IO.

mod leased;

use redrive_brokers::interface::AppendedMessage;
use std::cell::LazyCell;
use std::sync::{Arc, OnceLock};

use redrive_brokers::interface::{Delivered, PendingPublish, Transfer};
use redrive_dead_letter::edit::{AppliedEdit, EditRecord};
use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{HeaderValue, Message, Outgoing, size};
use redrive_dead_letter::rewrite::header;
use redrive_replay::engine::{DrainedRead, MessageAction, Tag};
use redrive_replay::plan::messages::PlanPosition;
use redrive_replay::policy::PartFacts;
use redrive_replay::return_key::ReturnKey;
use redrive_replay::selection::classifier::arrived_later;
use redrive_replay::selection::message_groups::GroupKey;
use redrive_replay::settings::{KeptReason, MessageDecision, RunFence};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::task::spawn_blocking;

use self::leased::LeasedClassification;
use super::audited::{AuditedFields, AuditedPast};
use super::part::TransferPart;

/// The parts of a selected message that are kept until it is settled.
#[derive(Debug, Default)]
pub(super) struct MessageContent {
    /// The index of its part.
    pub(super) part: usize,
    pub(super) fingerprint: Option<Fingerprint>,
    /// The index of its cause in the plan.
    pub(super) cause: Option<u8>,
    /// Its position in an exact plan.
    pub(super) position: Option<PlanPosition>,
    /// Its id, if it is a record.
    pub(super) record: Option<RecordPosition>,
    /// The message to publish; `None` for a discard, and while the publish is in flight.
    pub(super) outgoing: Option<Arc<PendingPublish>>,
    /// Its copy for the queue of originals, until that is stored.
    pub(super) copy: Option<Box<AppendedMessage>>,
    /// The message as it was read, without its body.
    pub(super) original: Arc<Message>,
    pub(super) past: AuditedPast,
    /// The exchange and routing key that it is published to.
    pub(super) target: Option<(String, String)>,
    pub(super) replay_id: Option<String>,
    /// `None` unless the message goes to the target.
    pub(super) return_key: Option<ReturnKey>,
    /// The hash of the published body, if the return key may be that of an id.
    pub(super) body_key: Option<ReturnKey>,
    pub(super) edit: Option<Box<EditRecord>>,
    /// The number of its last publish.
    pub(super) publish: u64,
}

/// A classified message. The content of one that is left in the queue has been dropped.
#[derive(Debug)]
pub(super) struct ClassifiedMessage {
    pub(super) tag: Tag,
    pub(super) bytes: u64,
    pub(super) decision: MessageAction,
    /// The index of its part, or 0 if no plan has it.
    pub(super) part: usize,
    pub(super) content: Option<MessageContent>,
    /// On a leased queue, the number of the publish of which it is the return.
    pub(super) return_of: Option<u64>,
    /// Set if it is to move as a part of its whole group.
    pub(super) group: Option<GroupKey>,
}

/// The output of the classification, in the order of its input.
#[derive(Debug)]
pub(super) enum ClassifierOutput {
    /// The messages, and the memory that the reader has reserved for them.
    Classified(Vec<ClassifiedMessage>, OwnedSemaphorePermit),
    Cancelled,
    Drained(DrainedRead),
    /// The classifier has panicked, and no more output follows.
    Panicked,
}

/// The part to which a message belongs.
struct PartMatch {
    fingerprint: Fingerprint,
    part: usize,
    position: Option<PlanPosition>,
    is_above_limit: bool,
}

pub(super) struct Classification {
    parts: Vec<TransferPart>,
    /// The transfer whose sessions publish the messages of all parts.
    transfer: Arc<dyn Transfer>,
    audited: Option<AuditedFields>,
    /// The driver sets it before it starts the first consumer.
    fence: Arc<OnceLock<RunFence>>,
    leased: Option<LeasedClassification>,
}

impl Classification {
    /// `facts` are those of the first part. `None` without parts.
    pub(super) fn new(
        parts: Vec<TransferPart>,
        facts: &PartFacts,
        audited: Option<AuditedFields>,
        keeps_messages: bool,
        fence: &Arc<OnceLock<RunFence>>,
    ) -> Option<Self> {
        let transfer = parts.first()?.tracking.transfer.clone();
        let leased = facts.leased.map(|_| LeasedClassification::new(facts.planned.is_some(), keeps_messages));
        Some(Self { parts, transfer, audited, fence: fence.clone(), leased })
    }

    /// Classifies until one of its channels is closed. Each item comes with the number of its session.
    pub(super) async fn run(
        mut self,
        mut deliveries: mpsc::Receiver<(u32, Delivered)>,
        classified: mpsc::Sender<(u32, ClassifierOutput)>,
    ) {
        loop {
            let next = tokio::select! {
                next = deliveries.recv() => next,
                () = classified.closed() => None,
            };
            let Some((session, delivered)) = next else { return };
            let classify = move || (self.classify_batch(delivered), self);
            let Ok((output, this)) = spawn_blocking(classify).await else {
                let _ = classified.send((session, ClassifierOutput::Panicked)).await;
                return;
            };
            self = this;
            if classified.send((session, output)).await.is_err() {
                return;
            }
        }
    }

    fn classify_batch(&mut self, delivered: Delivered) -> ClassifierOutput {
        let (messages, memory) = match delivered {
            Delivered::Messages(messages, memory) => (messages, memory),
            Delivered::Cancelled => return ClassifierOutput::Cancelled,
            Delivered::Drained(read) => return ClassifierOutput::Drained(read),
        };
        let fence = *self.fence.get().expect("a consumer starts only after the fence is set");
        let classified = messages.into_iter().map(|(tag, message)| self.classify(tag, message, fence));
        ClassifierOutput::Classified(classified.collect(), memory)
    }

    /// A part without an exact plan gets every message.
    fn find_part(&self, message: &Message, pass: u32) -> Option<PartMatch> {
        let fingerprint = LazyCell::new(|| Fingerprint::of(message));
        self.parts.iter().enumerate().find_map(|(part, TransferPart { tracking, .. })| {
            let Some(checklist) = &tracking.checklist else {
                return Some(PartMatch {
                    fingerprint: *fingerprint,
                    part,
                    position: None,
                    is_above_limit: false,
                });
            };
            if checklist.lock().is_exhausted(pass) {
                return None;
            }
            let fingerprint = *fingerprint;
            let mut checklist = checklist.lock();
            let position = checklist.find(fingerprint, pass)?;
            Some(PartMatch {
                fingerprint,
                part,
                position: Some(position),
                is_above_limit: !checklist.is_within_limit(position),
            })
        })
    }

    fn reason_for_unplanned(&self, message: &Message, fence: RunFence) -> KeptReason {
        // The plan's read has flagged all earlier messages as redelivered.
        let has_overtaken = !message.redelivered && message.properties.priority > Some(0);
        let unplanned = if has_overtaken { KeptReason::BehindFence } else { KeptReason::NotSelected };
        let mut requests = self.parts.iter().map(|part| &part.tracking.returns.criteria.request);
        requests.find_map(|request| arrived_later(message, request, fence)).unwrap_or(unplanned)
    }

    fn classify(&mut self, tag: Tag, message: Message, fence: RunFence) -> ClassifiedMessage {
        let found = self.find_part(&message, tag.pass);
        match self.leased {
            Some(_) => self.classify_leased(tag, message, found, fence),
            None => self.classify_found(tag, message, found, fence),
        }
    }

    /// What the run keeps of a selected message, before the classifier takes it.
    fn read_content(&mut self, part: usize, message: &Message) -> MessageContent {
        let original = Arc::new(match &self.audited {
            Some(fields) => fields.extract(message),
            None => without_body(message),
        });
        let past = self.audited.as_ref().map(|fields| fields.read_past(message)).unwrap_or_default();
        let TransferPart { causes, tracking, .. } = &mut self.parts[part];
        let cause =
            causes.as_mut().map(|causes| causes.index_of(message, tracking.returns.criteria.context()));
        MessageContent {
            part,
            cause,
            record: message.origin.kafka().map(|record| record.position),
            original,
            past,
            ..MessageContent::default()
        }
    }

    fn classify_found(
        &mut self,
        tag: Tag,
        mut message: Message,
        found: Option<PartMatch>,
        fence: RunFence,
    ) -> ClassifiedMessage {
        let part = found.as_ref().map_or(0, |found| found.part);
        self.parts[part].classifier.prepare(&mut message);
        let size =
            size::without_body(&message.origin, &message.properties).saturating_add(message.body.len());
        let classified = |decision, content| ClassifiedMessage {
            tag,
            bytes: size as u64,
            decision,
            part,
            content,
            return_of: None,
            group: None,
        };
        let name = stable_name(&message);
        let leave = |why| {
            classified(
                MessageAction::Leave { why, name: name.filter(|_| why == KeptReason::Unmovable) },
                None,
            )
        };
        let Some(PartMatch { fingerprint, position, is_above_limit, .. }) = found else {
            return leave(self.reason_for_unplanned(&message, fence));
        };
        let content =
            MessageContent { fingerprint: Some(fingerprint), position, ..self.read_content(part, &message) };
        let return_key = ReturnKey::of(&message);
        match self.parts[part].classifier.classify(message, fence) {
            MessageDecision::Leave(why) => leave(why),
            _ if is_above_limit => leave(KeptReason::NotSelected),
            MessageDecision::Discard => {
                match self.parts[part].classifier.take_edit().and_then(|edit| edit.original) {
                    // For the engine this is a publish, so that it waits until the original is stored.
                    Some(original) => {
                        let content = MessageContent { copy: Some(to_copy(original)), ..content };
                        classified(MessageAction::Publish { over_limit: false }, Some(content))
                    }
                    None => classified(MessageAction::Discard, Some(content)),
                }
            }
            MessageDecision::Publish { message, over_limit } => {
                self.watch_exits(part, &message, over_limit);
                let edit = self.parts[part].classifier.take_edit();
                // The original is in memory too.
                let bytes = (size + edit.as_ref().map_or(0, |_| message.body.len())) as u64;
                let content = MessageContent { return_key: (!over_limit).then_some(return_key), ..content };
                let Some(content) = self.add_outgoing(content, *message, edit) else {
                    return leave(KeptReason::Unmovable);
                };
                ClassifiedMessage {
                    bytes,
                    ..classified(MessageAction::Publish { over_limit }, Some(content))
                }
            }
        }
    }

    /// `None` if the message can't be published.
    fn add_outgoing(
        &self,
        mut content: MessageContent,
        message: Outgoing,
        edit: Option<AppliedEdit>,
    ) -> Option<MessageContent> {
        content.target = Some((message.exchange.clone(), message.routing_key.clone()));
        let outgoing = self.pack(message)?;
        if let Some(AppliedEdit { original, changes }) = edit {
            content.copy = original.map(to_copy);
            if let Some(changes) = changes {
                content.return_key = Some(ReturnKey::of(&changes.edited));
                content.edit = Some(Box::new(changes.record));
            }
        }
        let published = &outgoing.message;
        Some(MessageContent {
            body_key: published.properties.message_id.is_some().then(|| ReturnKey::of_bytes(&published.body)),
            replay_id: Some(outgoing.replay_id.clone()),
            outgoing: Some(Arc::new(outgoing)),
            ..content
        })
    }

    /// `None` also without a replay id, by which a broker matches its answer to the message.
    fn pack(&self, message: Outgoing) -> Option<PendingPublish> {
        let replay_id = message.properties.header(header::ID).and_then(HeaderValue::as_text)?.to_owned();
        self.transfer.can_publish(&message).then_some(PendingPublish { message, replay_id })
    }

    /// The exits of the target depend on the routing keys and the sizes of its messages.
    fn watch_exits(&self, part: usize, message: &Outgoing, over_limit: bool) {
        match self.parts[part].tracking.transfer.exits() {
            Some(exits) if over_limit => exits.add_over_limit(),
            Some(exits) => exits.add(message),
            None => {}
        }
    }
}

fn to_copy(Outgoing { origin, properties, body, .. }: Outgoing) -> Box<AppendedMessage> {
    Box::new(AppendedMessage { origin, properties, body })
}

/// Unlike the position of a message, this is the same in each pass.
fn stable_name(message: &Message) -> Option<String> {
    let sequence = || message.origin.dlq_sequence().map(|sequence| format!("DLQ sequence {sequence}"));
    message.properties.message_id.clone().or_else(sequence)
}

fn without_body(message: &Message) -> Message {
    Message {
        origin: message.origin.clone(),
        exchange: message.exchange.clone(),
        routing_key: message.routing_key.clone(),
        redelivered: message.redelivered,
        properties: message.properties.clone(),
        body: Vec::new(),
    }
}
