//! The warnings about the target's limits, for the released functions. Those have only `PreflightFacts`, which lack the
//! routes that exits need.

use super::super::facts::{PreflightFacts, QueueFacts};
use super::{PreflightFinding, PreflightFindings};
use crate::topology::names;

pub(in crate::replay::plan) fn limit_warnings(facts: &PreflightFacts) -> Vec<PreflightFinding> {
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
