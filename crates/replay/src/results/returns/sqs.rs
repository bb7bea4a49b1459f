//! Recognises returns on a broker that gives each sent message a new id, which dead-lettering keeps.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::rewrite::header;
use redrive_dead_letter::sqs::format::{DeadLetterWriter, invocation_id};
use redrive_dead_letter::time::to_epoch_millis;

use super::ReturnKey;
use crate::settings::RunFence;

/// The maximum number of remembered messages. It covers the largest exact plan.
const MAX_SENT: u64 = 110_000;

impl ReturnKey {
    pub fn of_bytes(bytes: impl AsRef<[u8]>) -> Self {
        Self(BuildHasherDefault::<DefaultHasher>::new().hash_one(bytes.as_ref()))
    }
}

/// A confirmed publish.
pub struct SentMessage<'a> {
    /// Its number among the publishes of the worker.
    pub publish: u64,
    /// The id from the broker's answer.
    pub id: &'a str,
    pub replay_id: Option<&'a str>,
    pub body: ReturnKey,
}

/// The numbers of a worker's latest publishes, by everything that a return may keep.
#[derive(Clone, Debug, Default)]
pub(super) struct SentMessages {
    by_id: HashMap<ReturnKey, u64>,
    /// `None` for a body that several messages share. New failures probably have it too.
    by_body: HashMap<ReturnKey, Option<u64>>,
    pub(super) remembered: u64,
}

impl SentMessages {
    pub(super) fn add(&mut self, sent: &SentMessage<'_>) {
        if self.remembered >= MAX_SENT {
            self.remembered /= 2;
            let oldest = sent.publish.saturating_sub(self.remembered);
            self.by_id.retain(|_, publish| *publish >= oldest);
            self.by_body.retain(|_, publish| *publish >= Some(oldest));
        }
        self.remembered += 1;
        let ids = sent.replay_id.into_iter().chain([sent.id]);
        self.by_id.extend(ids.map(|id| (ReturnKey::of_bytes(id), sent.publish)));
        self.by_body.entry(sent.body).and_modify(|publish| *publish = None).or_insert(Some(sent.publish));
    }

    pub(super) fn has_body_of(&self, message: &Message) -> bool {
        self.by_body.contains_key(&ReturnKey::of_bytes(&message.body))
    }

    /// The publish of which this dead letter is the return.
    pub(super) fn find(&self, message: &Message, fence: RunFence) -> Option<u64> {
        message.origin.sqs()?;
        let by_id = |id: &str| self.by_id.get(&ReturnKey::of_bytes(id)).copied();
        let replay_id = message.properties.header(header::ID).and_then(HeaderValue::as_text);
        let by_body = || {
            let may_be_copy = replay_id.is_none() && !is_earlier(message, fence) && !keeps_sent_id(message);
            may_be_copy.then(|| *self.by_body.get(&ReturnKey::of_bytes(&message.body))?)?
        };
        by_id(message.properties.message_id.as_deref().unwrap_or_default())
            .or_else(|| by_id(replay_id?))
            .or_else(|| by_id(&invocation_id(message)?))
            .or_else(by_body)
    }
}

/// Whether a dead letter was sent before the run began.
pub(super) fn is_earlier(message: &Message, fence: RunFence) -> bool {
    message.origin.sent_at().is_some_and(|sent| sent < to_epoch_millis(fence.time))
}

/// Whether a dead letter would have the id of its publish if it were a return. A consumer's own copy has a new one.
pub(super) fn keeps_sent_id(message: &Message) -> bool {
    matches!(
        DeadLetterWriter::of(message),
        DeadLetterWriter::RedrivePolicy
            | DeadLetterWriter::LambdaDestination
            | DeadLetterWriter::LambdaDeadLetterQueue
    )
}
