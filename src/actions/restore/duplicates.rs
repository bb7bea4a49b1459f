//! Finds the lines of an export whose messages the queue already has, as after a colleague's restore of the same file.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use redrive_brokers::interface::{MessageVisitor, ScanError};
use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::rewrite::header;
use redrive_replay::originals::{content_link, has_stable_id};

use super::{CONNECTION_NAME, QueueRestore, RestoreContext, RestoreError, RestoreEvent};
use crate::actions::access::readable_queue::ReadableQueue;

/// Bounds the time and the memory of the comparison.
const SCAN_LIMIT: u64 = 1_000_000;

/// A value by which a message on the broker matches a line.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum QueuedKey {
    /// It is the exported message itself, or an identical one.
    Same(Fingerprint),
    RestoredFrom(Fingerprint),
    /// It has the same id and body, or it is a replayed message with that body that has failed again.
    Content(u64),
    /// It was brought back before, and differs only in Redrive's headers.
    Unmarked(u64),
}

/// A hash of what stays the same however often a message is discarded and brought back.
pub(super) fn unmarked_link(message: &Message) -> u64 {
    let mut properties = message.properties.clone();
    if !has_stable_id(message) {
        // Some brokers set both for each copy.
        (properties.message_id, properties.timestamp) = (None, None);
    }
    properties.headers.get_or_insert_default().retain(|name, _| !name.starts_with("x-redrive-"));
    let mut hasher = DefaultHasher::new();
    (Fingerprint::of(&Message { properties, ..Message::default() }), &message.body).hash(&mut hasher);
    hasher.finish()
}

#[derive(Default)]
pub(super) struct QueuedMessages {
    /// The positions in `is_taken` of the messages that have a key.
    by_key: HashMap<QueuedKey, Vec<usize>>,
    is_taken: Vec<bool>,
    fingerprints: Vec<Fingerprint>,
}

impl MessageVisitor for QueuedMessages {
    fn visit(&mut self, message: Message) {
        let header = |name| message.properties.header(name);
        let restored =
            header(header::RESTORED_FROM).and_then(HeaderValue::as_text).and_then(|text| text.parse().ok());
        let restored = restored.map(QueuedKey::RestoredFrom);
        let unmarked = header(header::RESTORED_AT).map(|_| QueuedKey::Unmarked(unmarked_link(&message)));
        let fingerprint = Fingerprint::of(&message);
        let keys = match KeptFor::read(&message.properties) {
            // A kept original shows that a restored message has been replayed since.
            Some(kept) if kept.operation == KeptOperation::Discard => [None; 4],
            Some(_) => [restored, unmarked, None, None],
            None => {
                let is_recognisable = has_stable_id(&message) || header(header::AT).is_some();
                let content = is_recognisable.then(|| QueuedKey::Content(content_link(&message)));
                [restored, unmarked, Some(QueuedKey::Same(fingerprint)), content]
            }
        };
        for key in keys.into_iter().flatten() {
            self.by_key.entry(key).or_default().push(self.is_taken.len());
        }
        self.is_taken.push(false);
        self.fingerprints.push(fingerprint);
    }
}

impl QueuedMessages {
    /// Each queued message matches only one line, because an export can have identical messages.
    pub(super) fn take(&mut self, key: QueuedKey) -> bool {
        self.take_unless(key, None)
    }

    /// A message with the fingerprint `twin` is no match.
    fn take_unless(&mut self, key: QueuedKey, twin: Option<Fingerprint>) -> bool {
        let Some(positions) = self.by_key.get_mut(&key) else { return false };
        std::iter::from_fn(|| positions.pop())
            .filter(|position| Some(self.fingerprints[*position]) != twin)
            .any(|position| !std::mem::replace(&mut self.is_taken[position], true))
    }
}

impl QueueRestore {
    /// Leaves out the lines that the queue has. A queue that can't be read does not prevent the restore.
    pub(super) async fn skip_queued(&mut self, context: &RestoreContext<'_>) -> Result<(), RestoreError> {
        let queue = self.messages.queue.clone();
        let mut queued = match self.read_queue(&queue, QueuedMessages::default(), context).await {
            Ok(queued) => queued,
            Err(ScanError::Cancelled) => return Err(RestoreError::Interrupted),
            Err(error) => {
                (context.report)(RestoreEvent::Warning(format!(
                    "the queue was not checked for these messages: {error}"
                )));
                return Ok(());
            }
        };
        self.progress.already_queued += self.skip_matches(&mut queued)?;
        let originals = queue.pipeline.as_ref().and_then(|pipeline| pipeline.spec.originals_queue());
        if let Some(name) = originals.filter(|name| *name != queue.name && self.remaining.messages > 0)
            && matches!(self.broker.has_queue(&queue.vhost, &name).await, Ok(true))
            && let Ok(mut kept) =
                self.read_queue(&ReadableQueue { name, ..queue }, QueuedMessages::default(), context).await
        {
            self.progress.restored_before += self.skip_matches(&mut kept)?;
        }
        Ok(())
    }

    async fn read_queue(
        &mut self,
        queue: &ReadableQueue,
        visitor: QueuedMessages,
        context: &RestoreContext<'_>,
    ) -> Result<QueuedMessages, ScanError> {
        let open = ReadableQueue { is_requested: true, ..queue.clone() }
            .open(&*self.broker, CONNECTION_NAME, context.stop)
            .await?;
        let scan = open.scan(SCAN_LIMIT, context.stop, visitor).await;
        open.close().await;
        let scan = scan?;
        if !scan.coverage.is_complete() {
            (context.report)(RestoreEvent::Warning(format!(
                "only a part of {:?} could be checked for these messages",
                queue.name
            )));
        }
        Ok(scan.visitor)
    }

    fn skip_matches(&mut self, queued: &mut QueuedMessages) -> Result<u64, RestoreError> {
        if queued.is_taken.is_empty() {
            return Ok(0);
        }
        // The messages of an archive have left the queue, so an identical message there is another one.
        let has_left = self.messages.undone_replay.is_some();
        self.skip_lines(|line| {
            queued.take(QueuedKey::RestoredFrom(line.exported))
                || !has_left && queued.take(QueuedKey::Same(line.exported))
                || queued.take_unless(QueuedKey::Content(line.content), has_left.then_some(line.exported))
                || queued.take(QueuedKey::Unmarked(line.unmarked))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queued_message_matches_one_line_by_any_of_its_keys() {
        let mut message = Message::default();
        message.properties.message_id = Some("m-1".to_owned());
        let mut queued = QueuedMessages::default();
        queued.visit(message.clone());
        assert!(!queued.take(QueuedKey::RestoredFrom(Fingerprint::of(&message))));
        assert!(queued.take(QueuedKey::Same(Fingerprint::of(&message))));
        assert!(!queued.take(QueuedKey::Content(content_link(&message))));
    }

    #[test]
    fn message_without_an_id_is_recognised_after_any_number_of_undos() {
        let exported = Message { body: b"order".to_vec(), ..Message::default() };
        let mut other = exported.clone();
        other.properties.headers = Some([("tenant".to_owned(), "acme".into())].into());
        let mut undone = exported.clone();
        redrive_dead_letter::kept::mark_restored(
            &mut undone.properties,
            Some("ann"),
            jiff::Timestamp::UNIX_EPOCH,
        );
        let mut queued = QueuedMessages::default();
        queued.visit(undone);

        let taken =
            [&other, &exported, &exported].map(|line| queued.take(QueuedKey::Unmarked(unmarked_link(line))));

        assert_eq!(taken, [false, true, false]);
    }
}
