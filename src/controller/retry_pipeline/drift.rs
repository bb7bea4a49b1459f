//! Drift to report, with the user who caused it and what Redrive does about it.

use redrive_resources::DriftAction;
use redrive_topology::change_list::{Blocked, BlockedBy};
use redrive_topology::diff::Diff;
use redrive_topology::drift::ObjectDrift;
use redrive_topology::queue_troubles::QueueTrouble;

use super::state::DetectedDrift;
use crate::controller::broker_events::ChangeFeed;

/// Adds the findings whose objects `known` does not name yet.
pub(super) fn add_drift(known: &mut Vec<DetectedDrift>, findings: &[DetectedDrift]) {
    for finding in findings {
        if !known.iter().any(|known| known.object == finding.object) {
            known.push(finding.clone());
        }
    }
}

/// Drift that can be repaired.
pub(super) fn repairable_drift(
    found: Vec<ObjectDrift>,
    action: DriftAction,
    changes: &ChangeFeed,
) -> Vec<DetectedDrift> {
    let drift = |ObjectDrift { object, what, is_missing }: ObjectDrift| {
        let by = if is_missing { changes.author_of_missing(&object) } else { changes.author_of(&object) };
        DetectedDrift { object, what, is_missing, by, names_author: false, action }
    };
    found.into_iter().map(drift).collect()
}

/// Drift that Redrive can't repair. An obstacle is drift only after the spec was applied. Problems of the pipeline's
/// queues are reported at any time, except for nodes that are down.
pub(super) fn blocked_drift(
    diff: &Diff,
    settled: bool,
    troubles: &[QueueTrouble],
    changes: &ChangeFeed,
) -> Vec<DetectedDrift> {
    let is_drift = |blocked: &&Blocked| settled && !blocked.by.refuses_edit() && !blocked.by.may_recover();
    let blocked = diff.change_list.blocked.iter().filter(is_drift);
    let blocked = blocked.map(|blocked| drift(blocked, author(blocked, diff, changes)));
    let troubles = troubles.iter().filter(|trouble| !trouble.blocked.by.may_recover());
    let troubles = troubles.map(|trouble| DetectedDrift {
        names_author: trouble.blocked.by == BlockedBy::Consumer,
        ..drift(&trouble.blocked, trouble.by.clone())
    });
    blocked.chain(troubles).collect()
}

/// The user who caused an obstacle. For a policy conflict that is the policy's author, not the user who changed the
/// queue.
fn author(blocked: &Blocked, diff: &Diff, changes: &ChangeFeed) -> Option<String> {
    match blocked.by {
        BlockedBy::PolicyShadowed | BlockedBy::PolicyConflict => {
            changes.author_of_policy(diff.blocking_policy(blocked)?)
        }
        _ => changes.author_of(&blocked.object),
    }
}

fn drift(blocked: &Blocked, by: Option<String>) -> DetectedDrift {
    let action = DriftAction::Blocked;
    DetectedDrift {
        object: blocked.object.clone(),
        what: blocked.why.clone(),
        is_missing: blocked.by == BlockedBy::Missing,
        by,
        names_author: false,
        action,
    }
}
