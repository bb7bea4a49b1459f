//! Whether a queue may be read: [`read_refusals`] decides for every reader.
//!
//! A read consumes without acknowledging, and requeues by closing its channels. It is permitted only if every setting
//! of the queue is known to keep the messages then.

mod facts;
mod known;
mod overflow;
#[cfg(test)]
mod tests;

pub use self::facts::{ReadVhost, ReportedQueue};
use super::model::Policy;
use super::queue_settings::{LiftingUserPolicy, SHOVEL_REMEDY};
use crate::finding_code::FindingCode;

/// The lowest limit with which a queue is read. Each read uses one delivery, and shows only afterwards how many were
/// left. The limit must therefore leave room for many refused reads.
const MIN_DELIVERY_LIMIT: i64 = 1_000;

/// A limit that no message reaches, even in a loop of redeliveries in its work queue.
pub const UNREACHABLE_DELIVERY_LIMIT: i64 = 1_000_000_000;

/// The effective settings and the state of a queue, as far as they matter to a read.
#[derive(Clone, Debug, Default)]
pub struct ReadFacts {
    pub name: String,
    /// The product, version, queue type and keys whose effect is unknown, each as a noun phrase.
    pub unknown: Vec<String>,
    pub is_stream: bool,
    pub is_auto_delete: bool,
    pub is_exclusive: bool,
    pub has_single_active_consumer: bool,
    pub has_other_consumers: bool,
    pub requeue_delay: Option<RequeueDelay>,
    pub delivery_limit: Option<DeliveryLimit>,
    pub reported_delivery_limit: Option<i64>,
    /// The highest delivery count that a read has seen.
    pub delivery_count: i64,
    /// The limits above which the queue drops its oldest messages.
    pub max_length: Option<i64>,
    pub max_bytes: Option<i64>,
    /// How to keep the queue from dropping messages at those limits, if a policy can.
    pub overflow_remedy: Option<String>,
    /// Whether the oldest messages are at the head again after they are requeued.
    pub requeues_in_place: bool,
    pub messages: i64,
    pub bytes: Option<i64>,
    /// The message count in the statistics that reported `bytes`.
    pub sized_messages: i64,
}

/// A delayed retry that applies to requeued messages.
#[derive(Clone, Debug)]
pub struct RequeueDelay {
    /// The policy or argument that sets it.
    source: String,
    remedy: String,
}

/// The deliveries after which a queue drops a message.
#[derive(Clone, Debug, Default)]
pub struct DeliveryLimit {
    pub deliveries: i64,
    pub is_default: bool,
    /// A queue whose dead letters can arrive with their deliveries used up.
    pub exhausting_sender: Option<String>,
    /// How to lift the limit, as the end of a sentence.
    pub remedy: String,
    /// The operator policy that lifts the limit, if one can.
    pub lifting_policy: Option<Policy>,
    pub lifting_user_policy: Option<LiftingUserPolicy>,
}

/// The options that differ between readers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReaderOptions {
    pub allows_unknown: bool,
    /// Whether it reads periodically or in rounds. It then leaves half of a delivery limit to users.
    pub is_periodic: bool,
}

/// The source of the facts behind a refusal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalBasis {
    Settings,
    /// The next statistics of the broker may resolve it.
    Statistics,
}

/// One reason not to read a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadRefusal {
    /// The code of the finding in a plan.
    pub code: FindingCode,
    pub basis: RefusalBasis,
    /// The cause and the remedy. It has no counts, so that a status with it changes only with the settings.
    pub message: String,
}

/// The reasons not to read a queue. No option overrides a known loss.
pub fn read_refusals(queue: &ReadFacts, reader: ReaderOptions) -> Vec<ReadRefusal> {
    use RefusalBasis::{Settings, Statistics};
    let mut refusals = Vec::new();
    let mut refuse = |code, basis, text: &str| {
        refusals.push(ReadRefusal { code, basis, message: format!("the queue {:?} {text}", queue.name) });
    };
    if !queue.unknown.is_empty() && !reader.allows_unknown {
        let text = format!(
            "is not known to keep its messages when it is read, because Redrive does not know {}: to read it anyway, \
             use --allow-unknown-settings, or set deadLetter.allowUnknownSettings in its pipeline",
            queue.unknown.join(", ")
        );
        refuse(FindingCode::OriginUnknownSettings, Settings, &text);
    }
    for (code, text) in declaration_dangers(queue) {
        refuse(code, Settings, &text);
    }
    if let Some((basis, text)) = queue.overflow_danger(reader) {
        refuse(FindingCode::OriginDropsHead, basis, &text);
    }
    // Last, because its remedy can end with a command.
    let wanted = queue.delivery_limit.as_ref();
    if let Some(text) = wanted.and_then(|limit| limit.danger(queue.delivery_count, reader)) {
        refuse(FindingCode::OriginDeliveryLimit, Settings, &text);
    } else if let Some(reported) = queue.reported_delivery_limit
        && reported < wanted.map_or(UNREACHABLE_DELIVERY_LIMIT, |limit| limit.deliveries)
    {
        let text = format!(
            "reports that it drops messages after {} deliveries, unlike its visible settings, so reading could delete \
             them: check its policies and operator policies, and change one of them so that the broker applies it \
             again, or {SHOVEL_REMEDY}",
            reported.max(0)
        );
        refuse(FindingCode::OriginDeliveryLimit, Statistics, &text);
    }
    // A reader waits for current statistics only if no setting forbids every read.
    if refusals
        .iter()
        .any(|refusal| refusal.basis == Settings && refusal.code != FindingCode::OriginDropsHead)
    {
        refusals.retain(|refusal| refusal.basis == Settings);
    }
    refusals
}

/// The findings for settings that forbid every read, whatever the queue contains.
fn declaration_dangers(queue: &ReadFacts) -> Vec<(FindingCode, String)> {
    let mut dangers = Vec::new();
    if queue.is_auto_delete {
        let text = format!(
            "is auto-delete, so the end of a read would delete it with all messages: {SHOVEL_REMEDY}. The end of the \
             shovel deletes this queue too, so route new dead letters to the other queue first"
        );
        dangers.push((FindingCode::OriginAutoDelete, text));
    }
    if queue.is_exclusive {
        let text = "is exclusive to another connection, and is deleted when that connection closes: only its application \
            can read these messages. For future dead letters, bind a durable queue to the dead-letter exchange";
        dangers.push((FindingCode::OriginExclusive, text.to_owned()));
    }
    if queue.has_single_active_consumer {
        let text = format!(
            "has a single active consumer, behind which a replay would wait forever: stop its consumers, {SHOVEL_REMEDY}"
        );
        dangers.push((FindingCode::OriginSingleActiveConsumer, text));
    }
    if let Some(RequeueDelay { source, remedy }) = &queue.requeue_delay {
        let text = format!(
            "has a delayed retry from {source}, so each read would hide its messages: {remedy}, or {SHOVEL_REMEDY}"
        );
        dangers.push((FindingCode::OriginDelayedRetry, text));
    }
    dangers
}

impl DeliveryLimit {
    fn danger(&self, count: i64, reader: ReaderOptions) -> Option<String> {
        let Self { deliveries, remedy, .. } = self;
        let reserve = deliveries / if reader.is_periodic { 2 } else { 10 };
        let detail = match &self.exhausting_sender {
            _ if *deliveries == 0 => " (before RabbitMQ 4.0 a negative limit means 0)".to_owned(),
            _ if *deliveries < MIN_DELIVERY_LIMIT => String::new(),
            Some(sender) => format!(", including the deliveries in the queue {sender:?}"),
            None if count < deliveries - reserve => return None,
            None if reader.is_periodic => format!(
                ", and some have at most {reserve} left (too few for the repeated reads of scans, recovery and \
                 adaptive pace)"
            ),
            None => format!(", and some have at most {reserve} left"),
        };
        let default = if self.is_default { "the broker's default of " } else { "" };
        Some(format!(
            "drops messages after {default}{deliveries} deliveries{detail}, so reading could delete them: {remedy}"
        ))
    }
}

impl ReadFacts {
    /// Replaces the message count by an exact one. Messages that the statistics lack get the mean size of the others.
    pub fn extrapolate_to(&mut self, messages: i64) {
        self.messages = messages;
        if messages > self.sized_messages {
            self.bytes =
                self.bytes.and_then(|bytes| bytes.saturating_mul(messages).checked_div(self.sized_messages));
        }
    }

    /// All refusals as one string, or `None` if the queue may be read.
    pub fn refusal(&self, reader: ReaderOptions) -> Option<String> {
        let messages = read_refusals(self, reader).into_iter().map(|refusal| refusal.message);
        messages.reduce(|all, next| format!("{all}; {next}"))
    }
}

impl<'a> ReadVhost<'a> {
    /// A warning if the declarations of the vhost already show that a queue will be refused.
    pub fn warning(&self, queue: &'a str, allows_unknown: bool) -> Option<String> {
        let facts = self.facts(queue, &ReportedQueue { bytes: Some(0), ..ReportedQueue::default() })?;
        let refusal = facts.refusal(ReaderOptions { allows_unknown, is_periodic: false })?;
        Some(format!("dead letters can't be inspected or replayed: {refusal}"))
    }

    /// Whether the queue's settings are known to be safe for the operator's periodic reads.
    pub fn allows_survey(&self, queue: &'a str) -> bool {
        let facts = self.facts(queue, &ReportedQueue { bytes: Some(0), ..ReportedQueue::default() });
        let reader = ReaderOptions { allows_unknown: false, is_periodic: true };
        facts.is_some_and(|facts| facts.refusal(reader).is_none())
    }
}
