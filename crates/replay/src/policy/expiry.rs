//! Limits a run whose target drops expired messages. The engine keeps each original until its copy is finished.

use std::time::Duration;

use redrive_dead_letter::time::TimestampExt;

use super::{Allowance, Notice, Permit, Policy, Situation};
use crate::engine::outcome::ReplayOutcome;

/// Counts don't show which of several copies a consumer still holds. After this time the run therefore lets consumers
/// finish all of them, which bounds the originals that can stay although their copies were handled.
const MAX_BATCH_TIME: Duration = Duration::from_secs(20);

#[derive(Debug, Default)]
pub(super) struct TargetExpiry {
    /// Set once an original has stayed. Another pass would publish it again.
    stop_reason: Option<String>,
}

impl Policy for TargetExpiry {
    fn permit(&mut self, situation: &Situation<'_>) -> Permit {
        if let Some(why) = &self.stop_reason {
            return Permit::End(ReplayOutcome::Stopped(why.clone()));
        }
        match situation.pass.oldest_unfinished_copy {
            Some(confirmed) if situation.now >= confirmed.plus(MAX_BATCH_TIME) => {
                Permit::Move(Allowance::of(0))
            }
            _ => Permit::UNLIMITED,
        }
    }

    fn on_notice(&mut self, notice: &Notice<'_>, _: &Situation<'_>) {
        if let Notice::OriginalsStay(why) = notice {
            self.stop_reason.get_or_insert_with(|| (*why).to_owned());
        }
    }
}
