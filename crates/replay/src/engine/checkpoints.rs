//! Checkpoints. Each one announces a number of messages as possibly moved, and no more may be published before the
//! next one is saved. That bounds what a crash leaves uncounted.
//!
//! The next checkpoint is requested when half of that number is used, so that saving it does not slow the run down.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::event::{CommandNumber, EngineCommand};
use super::outbox::Outbox;
use super::progress::RunProgress;
use super::retry::RetryBackoff;
use crate::settings::RunPace;

const MIN_INTERVAL: Duration = Duration::from_secs(1);
/// Bounds how long a run that is slower than its pace takes to notice a failing store, or to apply a wider window.
const MAX_INTERVAL: Duration = Duration::from_secs(5);

/// What a checkpoint permits.
#[derive(Clone, Copy, Debug, Default)]
struct SavedAllowance {
    /// Messages that may be published.
    messages: u64,
    /// Messages that were published, including those that were unsettled when the checkpoint was taken.
    used: u64,
    /// Messages that may be unsettled at a time; zero before the first checkpoint.
    window: u64,
}

#[derive(Debug, Default)]
pub(super) struct Checkpoints {
    saved: SavedAllowance,
    saving: Option<(CommandNumber, SavedAllowance)>,
    last_request: Option<Timestamp>,
    pub(super) backoff: RetryBackoff,
}

impl Checkpoints {
    /// The store may already have the checkpoint that is being saved, so both must stay true.
    fn in_force(&self) -> impl Iterator<Item = &SavedAllowance> {
        [&self.saved].into_iter().chain(self.saving.as_ref().map(|(_, allowance)| allowance))
    }

    pub(super) fn on_publish(&mut self) {
        self.saved.used += 1;
        self.saving.iter_mut().for_each(|(_, allowance)| allowance.used += 1);
    }

    /// Requires a new checkpoint before the next publish, because the saved one no longer covers it.
    pub(super) fn revoke(&mut self) {
        self.saved.messages = 0;
        self.saving = None;
    }

    /// The maximum number of unsettled messages. A wider window applies only after the next checkpoint.
    pub(super) fn window(&self, pace: &RunPace) -> u64 {
        let wanted = u64::from(pace.window).max(1);
        self.in_force().map(|allowance| allowance.window).filter(|window| *window > 0).fold(wanted, u64::min)
    }

    /// Whether the checkpoints permit the next publish. Requests a checkpoint if one is due.
    pub(super) fn permit_publish(
        &mut self,
        progress: &RunProgress,
        pace: &RunPace,
        unsettled: u64,
        outbox: &mut Outbox,
        now: Timestamp,
    ) -> bool {
        let messages = u64::from(pace.batch.max(pace.per_second.saturating_mul(2)));
        let is_needed = self.saved.used * 2 >= self.saved.messages
            || self.last_request.is_some_and(|last| last.plus(MAX_INTERVAL) <= now);
        if is_needed
            && self.saving.is_none()
            && outbox.is_due(self.last_request.map_or(now, |last| last.plus(MIN_INTERVAL)), now)
            && let Some(mut checkpoint) = progress.checkpoint(messages, pace.window)
        {
            // A worker that crashes in its first batch must not restart the deadline.
            checkpoint.started.get_or_insert(now);
            let allowance = SavedAllowance { messages, used: unsettled, window: checkpoint.in_flight };
            self.saving =
                Some((outbox.request(|number| EngineCommand::Checkpoint(number, checkpoint)), allowance));
            self.last_request = Some(now);
        }
        self.in_force().all(|allowance| allowance.used < allowance.messages)
    }

    /// Requests a checkpoint without messages in flight. `None` before the fence is set.
    pub(super) fn save_settled(
        &mut self,
        progress: &RunProgress,
        outbox: &mut Outbox,
    ) -> Option<CommandNumber> {
        let checkpoint = progress.checkpoint(0, 0)?;
        self.revoke();
        Some(outbox.request(|number| EngineCommand::Checkpoint(number, checkpoint)))
    }

    pub(super) fn on_answer(&mut self, number: CommandNumber, result: Result<(), String>, now: Timestamp) {
        let Some((_, allowance)) = self.saving.take_if(|(saving, _)| *saving == number) else { return };
        match result {
            Ok(()) => {
                self.saved = allowance;
                self.backoff.reset();
            }
            Err(why) => {
                // The store may have either checkpoint.
                self.revoke();
                self.backoff.fail(format!("the progress can't be saved: {why}"), now);
            }
        }
    }
}
