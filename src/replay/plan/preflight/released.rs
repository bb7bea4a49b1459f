//! The warnings about the target's limits, for the released functions. Those have only `PreflightFacts`, which lack the
//! routes that exits need.

use super::super::facts::{PreflightFacts, QueueFacts, TargetFacts};
use super::{PlannedRead, PreflightFinding, PreflightFindings};
use crate::topology::names;

impl PreflightFacts {
    pub(super) fn planned_read(&self) -> PlannedRead {
        PlannedRead {
            ready: self.from_queue.as_ref().and_then(|queue| queue.ready),
            max_header_size: self.frame_max,
            is_discard: self.target == TargetFacts::Discard,
        }
    }
}

pub(super) fn limit_warnings(facts: &PreflightFacts) -> Vec<PreflightFinding> {
    let mut found = PreflightFindings::default();
    for QueueFacts { name, max_length, max_length_bytes, rejects, message_ttl, .. } in facts.target.reached()
    {
        if max_length.or(*max_length_bytes).is_some() && !rejects {
            let message = format!(
                "{name:?} has a limit and drops its oldest messages when it is full: set overflow to reject-publish"
            );
            found.warning("TargetDropsHead", message);
        }
        if let Some(ttl) = message_ttl.map(names::duration) {
            let message =
                format!("messages in {name:?} expire after {ttl}: make sure that its consumers keep up");
            found.warning("TargetExpires", message);
        }
    }
    found.0
}
