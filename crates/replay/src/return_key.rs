//! Recognises a message that has failed again, even if its consumer has dropped Redrive's headers.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use redrive_dead_letter::broker_rules::record_key;
use redrive_dead_letter::envelope;
use redrive_dead_letter::framework::{self, php};
use redrive_dead_letter::message::{HeaderValue, Message};

/// A hash of the parts of a dead letter that are the same after each failure. It is valid only within one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ReturnKey(pub u64);

impl ReturnKey {
    pub fn of(message: &Message) -> Self {
        Self::identify(message).0
    }

    /// The key, and whether it is the hash of an id.
    pub(crate) fn identify(message: &Message) -> (Self, bool) {
        let hasher = BuildHasherDefault::<DefaultHasher>::new();
        let content = envelope::open(message);
        let properties = content.as_ref().map_or(&message.properties, |content| &content.properties);
        let body = content.as_ref().and_then(|content| content.body.as_ref()).unwrap_or(&message.body);
        let by_framework = framework::values(message, |row| row.id).next();

        let own_id = properties.message_id.as_deref().filter(|_| message.origin.id_survives_replay());
        let id = by_framework.as_ref().and_then(HeaderValue::as_text).or(own_id);
        let id = id.filter(|id| !id.is_empty());
        let hash = match id {
            Some(id) => hasher.hash_one(id),
            None => hasher.hash_one((
                &properties.correlation_id,
                record_key(message),
                php::application_message(body).as_ref().unwrap_or(body),
            )),
        };
        (Self(hash), id.is_some())
    }
}
