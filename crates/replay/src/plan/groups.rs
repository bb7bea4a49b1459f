//! What the read of a plan has seen of the groups of a FIFO queue.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use redrive_dead_letter::message::Message;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;

use super::messages::PlannedMessages;
use crate::selection::CompiledSelection;
use crate::selection::message_groups::{GroupKey, has_arrived_by, ordered_group};
use crate::settings::setting_names::{NamedSetting, SettingNames};
use crate::settings::{KeptReason, MessageDecision, RunFence};

/// The most that one read sees of a group.
pub(super) const VISIBLE_MESSAGES: u64 = 10;

/// Both follow the words "some messages".
pub const BLOCKED_ADVICE: &str = "stay, because an earlier message of their group stays or has another target: \
    replay or discard that message first";
pub const LATE_ADVICE: &str = "stay, because they were sent after the cut-off: make another plan, and check the clock if they are older";

/// What would happen to a message if it had no group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberVerdict {
    Moves,
    /// It counts as selected, and can't move.
    Unmovable,
    /// It matches the selectors, and the plan leaves it out, such as for its work queue.
    Excluded,
    /// It could move, but not to the target of the messages in front of it.
    OtherTarget,
    NotSelected,
}

impl MemberVerdict {
    pub(super) fn of(decision: &MessageDecision) -> Self {
        match decision {
            MessageDecision::Leave(KeptReason::NotSelected) => Self::NotSelected,
            MessageDecision::Leave(why) if why.is_selected() => Self::Unmovable,
            MessageDecision::Leave(_) => Self::Excluded,
            MessageDecision::Publish { .. } | MessageDecision::Discard => Self::Moves,
        }
    }
}

/// A message of a group, without its content.
pub struct GroupMember {
    pub key: GroupKey,
    group: String,
    is_after_cut_off: bool,
    /// A selection that ends at a time only sets an earlier cut-off.
    is_too_recent: bool,
}

impl GroupMember {
    /// `fence` has the time of the plan. A discard gives `None` too, because it may leave gaps in a group.
    pub fn of(message: &Message, selection: &CompiledSelection, fence: RunFence) -> Option<Self> {
        let group = ordered_group(message).filter(|_| !selection.is_for_discard())?;
        Some(Self {
            key: GroupKey::of_name(group),
            group: group.to_owned(),
            is_after_cut_off: !has_arrived_by(message, fence.time),
            is_too_recent: selection.is_too_recent(message, fence),
        })
    }
}

#[derive(Default)]
struct SeenGroup {
    name: String,
    messages: u64,
    is_planned: bool,
    is_blocked: bool,
    /// Whether a selected message follows one that is not selected.
    is_split: bool,
    has_unselected: bool,
}

impl SeenGroup {
    fn may_continue(&self) -> bool {
        self.is_planned && !self.is_blocked
    }
}

/// The size of a read limits the number of groups.
#[derive(Default)]
pub struct SeenGroups {
    groups: BTreeMap<GroupKey, SeenGroup>,
    /// Selected messages behind one that stays.
    pub blocked: u64,
    /// Selected messages that have arrived after the cut-off.
    pub late: u64,
    is_discard: bool,
}

impl SeenGroups {
    /// From the name of each group and the number of its visible messages.
    pub(super) fn of_discard(groups: impl Iterator<Item = (String, u64)>) -> Self {
        let to_entry = |(name, messages): (String, u64)| {
            (GroupKey::of_name(&name), SeenGroup { name, messages, is_planned: true, ..SeenGroup::default() })
        };
        Self { groups: groups.map(to_entry).collect(), is_discard: true, ..Self::default() }
    }

    /// Takes each message in the order of its group. Returns whether its verdict stands: otherwise it stays.
    pub fn add(&mut self, member: GroupMember, verdict: MemberVerdict) -> bool {
        let group =
            self.groups.entry(member.key).or_insert(SeenGroup { name: member.group, ..SeenGroup::default() });
        group.messages += 1;
        let was_blocked = group.is_blocked;
        group.is_blocked |= verdict != MemberVerdict::Moves || member.is_after_cut_off;
        match verdict {
            MemberVerdict::Excluded => true,
            MemberVerdict::NotSelected => {
                group.has_unselected |= !member.is_after_cut_off && !member.is_too_recent;
                true
            }
            _ if member.is_after_cut_off => {
                self.late += 1;
                false
            }
            _ => {
                let stays = was_blocked || verdict == MemberVerdict::OtherTarget;
                group.is_split |= group.has_unselected;
                group.is_planned |= !stays;
                self.blocked += u64::from(stays);
                !stays
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    pub fn contains(&self, key: GroupKey) -> bool {
        self.groups.contains_key(&key)
    }

    /// The keys of the planned groups, sorted.
    pub fn to_stored_list(&self) -> PlannedMessages {
        PlannedMessages(
            self.groups.iter().filter(|(_, group)| group.is_planned).map(|(key, _)| key.0).collect(),
        )
    }

    pub fn count_planned(&self) -> usize {
        self.groups.values().filter(|group| group.is_planned).count()
    }

    pub fn planned_names(&self) -> Option<String> {
        self.names(|group| group.is_planned)
    }

    /// Why the selection is refused, if a message would overtake an earlier one of its group.
    pub fn describe_split(&self, names: SettingNames) -> Option<String> {
        let split = self.names(|group| group.is_split)?;
        Some(format!(
            "a FIFO queue replays each message group from its start, and the selection would split {split}: select the \
             earlier messages too, such as with {}, or first discard the messages that must not move",
            names.name(NamedSetting::MESSAGE_GROUPS)
        ))
    }

    /// `unread` is the difference between the queue's approximate count and the read.
    pub(super) fn findings(&self, unread: u64, is_list: bool) -> Vec<Finding> {
        let staying = [
            (FindingCode::GroupBlocked, self.blocked, BLOCKED_ADVICE),
            (FindingCode::AfterCutOff, self.late, LATE_ADVICE),
        ];
        let staying = staying.into_iter().filter(|(_, count, _)| *count > 0).map(|(check, count, why)| {
            Finding::warning(check, format!("some messages {why} ({count} in all)"))
        });
        self.unseen_finding(unread).filter(|_| !is_list).into_iter().chain(staying).collect()
    }

    /// A short answer of the broker hides the rest of a group too, and its count can be a minute old.
    fn unseen_finding(&self, unread: u64) -> Option<Finding> {
        let mut open = self.groups.values().filter(|group| group.may_continue());
        open.any(|group| unread > 0 || group.messages >= VISIBLE_MESSAGES).then(|| {
            let others = match self.is_discard {
                true => {
                    "are deleted too if they are in its groups and match the selection, as can be \
                    older messages that fail meanwhile; one that stays hides the rest of its group"
                }
                false => {
                    "move too if they are in its groups and match the selection; the first one \
                    that can't move stays with the rest of its group"
                }
            };
            let message = format!(
                "{}. The plan counts only those that it has seen. The others {others}",
                describe_unseen(unread)
            );
            Finding::warning(FindingCode::UnseenMessages, message)
        })
    }

    fn names(&self, is_wanted: impl Fn(&SeenGroup) -> bool) -> Option<String> {
        let mut names =
            Vec::from_iter(self.groups.values().filter(|group| is_wanted(group)).map(|group| &group.name));
        names.sort_unstable();
        (!names.is_empty()).then(|| list_names(names))
    }
}

fn describe_unseen(unread: u64) -> String {
    let rest = match unread {
        0 => "there may be more".to_owned(),
        count => format!("about {count} messages of the queue were not seen"),
    };
    format!("a read sees at most {VISIBLE_MESSAGES} messages of each group, so {rest}")
}
