//! The exit of the replayed queue itself: after an interruption, duplicates that fail can push out other messages.
//!
//! `plan::full_queue` refuses a queue that is already full. This exit covers one that fills up during the run.

use redrive_dead_letter::capabilities::Capabilities;
use redrive_topology::finding_code::FindingCode;

use super::vhost::VhostState;
use super::{ExitEffect, ExitKind, ExitQuery, PaceRule, TargetExit, TargetExits};

/// `None` if the replayed queue pushes out nothing, or no message can return to it. `listed` has all other exits.
pub(super) fn duplicate_exit(
    vhost: &VhostState,
    query: &ExitQuery,
    listed: &TargetExits,
) -> Option<TargetExit> {
    let name = query.replayed_queue.as_ref().filter(|_| query.reserves_duplicate_room)?;
    let queue = vhost.queue(name)?;
    let limits = queue.limits().filter(|limits| limits.drops_head)?;
    let has_route_back = listed.exits.iter().any(|exit| exit.code == FindingCode::OriginFills);
    // A consumer can publish its failures to the queue without any route.
    let has_consumers = listed.targets.iter().any(|target| vhost.consumers(target) != Some(0));
    let by_policy =
        queue.settings.overflow_remedy().map(|remedy| format!("{remedy}, or ")).unwrap_or_default();
    (has_route_back || has_consumers).then(|| TargetExit {
        words: Capabilities::RABBITMQ.words,
        kind: ExitKind::DlqOverflow,
        queue: name.clone(),
        effect: ExitEffect::NeedsPace(PaceRule::DuplicateRoom { queue: name.clone(), limits }),
        code: FindingCode::OriginDropsHead,
        cause: format!("{name:?} drops its oldest messages when it is full"),
        repair: format!(
            "{by_policy}cancel the replay, and save the whole queue with redrive export{}",
            query.names.pipeline_advice(" --broker")
        ),
        names: query.names,
    })
}
