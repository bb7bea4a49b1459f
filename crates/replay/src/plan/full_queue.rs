//! Whether a replay can push messages out of the full queue that it reads.
//!
//! Each moved message frees the room that it needs if it fails again. An interruption is the exception: it requeues
//! messages whose copies were already published, and each copy that fails then pushes out the head of the queue. That
//! loses nothing only if the requeued messages are at the head.

use std::collections::BTreeSet;

use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::read_safety::ReadFacts;

use super::facts::TargetFacts;
use crate::exits::ExitKind;
use crate::settings::setting_names::SettingNames;

/// The danger of a replay from a full queue. The plan checks it, and so does the start, because the queue can fill up
/// between the two.
#[derive(Clone, Debug)]
pub struct FullQueueRisk {
    message: String,
    remedy: String,
    is_safe_from_head: bool,
}

impl FullQueueRisk {
    /// `None` if an interruption loses no message. An accepted risk is a warning, and any other risk an error.
    pub fn to_finding(&self, skips_messages: bool, accepted: &BTreeSet<ExitKind>) -> Option<Finding> {
        if self.is_safe_from_head && !skips_messages {
            return None;
        }
        let finding = |severity, message| Finding::new(severity, FindingCode::OriginDropsHead, message);
        Some(match accepted.contains(&ExitKind::DlqOverflow) {
            true => finding(Severity::Warning, self.message.clone()),
            false => finding(Severity::Error, format!("{}: {}", self.message, self.remedy)),
        })
    }
}

/// `None` if the queue has room, or no message can return to it.
pub fn full_queue_risk(
    queue: &ReadFacts,
    target: &TargetFacts,
    has_route_back: bool,
    edits_messages: bool,
    names: SettingNames,
) -> Option<FullQueueRisk> {
    let lack = queue.lack_of_room()?.1;
    // A consumer can publish its failures to the queue without any route.
    let has_consumers = target.reached().into_iter().any(|reached| reached.consumers != Some(0));
    if !has_consumers && !has_route_back {
        return None;
    }
    let remedy = queue.with_overflow_remedy(&format!(
        "save the whole queue with redrive export{}, so that you can restore them, and then {}",
        names.pipeline_advice(" --broker"),
        ExitKind::DlqOverflow.acceptance(names).unwrap_or_default()
    ));
    let message = format!(
        "the queue {:?} {lack}; if this replay is interrupted, messages that fail again can push out others",
        queue.name
    );
    Some(FullQueueRisk { message, remedy, is_safe_from_head: is_safe_from_head(queue, edits_messages) })
}

/// Whether duplicates push out only their own originals, if those were at the head of the queue.
pub fn is_safe_from_head(queue: &ReadFacts, edits_messages: bool) -> bool {
    let can_grow = edits_messages && queue.max_bytes.is_some();
    queue.requeues_in_place && !can_grow
}
