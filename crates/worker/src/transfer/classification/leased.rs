//! What a pass over a leased queue learns from its messages, so that the run needs no further read for it.

use std::sync::Arc;

use redrive_dead_letter::message::Message;
use redrive_replay::engine::{MessageAction, Tag};
use redrive_replay::return_key::ReturnKey;
use redrive_replay::selection::message_groups::{BlockedGroups, GroupKey};
use redrive_replay::settings::{KeptReason, RunFence};

use super::{Classification, ClassifiedMessage, PartMatch};

pub(in crate::transfer) struct LeasedClassification {
    /// Set if the run moves whole groups, and has no exact plan.
    blocked: Option<BlockedGroups>,
    /// Whether the journal gets whole messages.
    keeps_messages: bool,
}

impl LeasedClassification {
    pub(in crate::transfer) fn new(has_exact_plan: bool, keeps_messages: bool) -> Self {
        Self { blocked: (!has_exact_plan).then(BlockedGroups::default), keeps_messages }
    }
}

impl Classification {
    /// Such a run has one part.
    pub(super) fn classify_leased(
        &mut self,
        tag: Tag,
        message: Message,
        found: Option<PartMatch>,
        fence: RunFence,
    ) -> ClassifiedMessage {
        let tracking = self.parts[0].tracking.clone();
        let position = found.as_ref().and_then(|found| found.position);
        let return_of =
            position.is_none().then(|| tracking.returns.moved().find_sent(&message, fence)).flatten();
        let group = GroupKey::of(&message);
        let whole = self.leased.as_ref().filter(|leased| leased.keeps_messages).map(|_| message.clone());
        let mut classified = self.classify_found(tag, message, found.filter(|_| return_of.is_none()), fence);
        let left = match classified.decision {
            MessageAction::Leave { why, .. } => Some(why),
            MessageAction::Publish { .. } | MessageAction::Discard => None,
        };
        if let Some((checklist, position)) = tracking.checklist.as_ref().zip(position) {
            checklist.unmoved().insert(position, left);
        }
        let blocked = self.leased.as_mut().and_then(|leased| leased.blocked.as_mut());
        // A discarded message overtakes no other.
        let blocked = blocked.filter(|_| !matches!(classified.decision, MessageAction::Discard));
        let moves_groups = blocked.is_some();
        if blocked.is_some_and(|blocked| blocked.must_stay(group, tag.pass, left.is_some())) {
            classified.decision = MessageAction::Leave { why: KeptReason::Unmovable, name: None };
            classified.content = None;
        }
        if let Some(content) = &mut classified.content {
            // The id of the dead letter does not return.
            let sent = content.return_key.and(content.outgoing.as_ref());
            content.return_key = sent.map(|sent| ReturnKey::of_bytes(&sent.message.body));
            if let Some(whole) = whole {
                classified.bytes += whole.body.len() as u64;
                content.original = Arc::new(whole);
            }
        }
        let group = group.filter(|_| moves_groups && classified.content.is_some());
        ClassifiedMessage { return_of, group, ..classified }
    }
}
