//! Pace and guard with their defaults; both may change while a run is under way.

use redrive_replay::settings as replay;
use redrive_replay::settings::setting_names::{NamedSetting, SettingNames};
use redrive_topology::validate::Problem;

use super::super::DlqReplaySpec;
use super::add;
use crate::rules::{ADAPTIVE_NEEDS_CONSUMERS, describe_guard_of_adaptive_pace};
use crate::{Canary, Duration, Guard, Pace, Ramp, ReplayOperation, ReplayPolicy};

/// The default of `guard.waitForReturns`.
const DEFAULT_WAIT_FOR_RETURNS: Duration = Duration::from_secs(1);

/// The longest wait for returned messages.
const MAX_WAIT_FOR_RETURNS: Duration = Duration::from_secs(300);

/// The default of `pace.messagesPerSecond`, unless the pipeline's `maxRate` is lower.
pub(in crate::dlq_replay) const DEFAULT_RATE: i32 = 10;
pub const MAX_RATE: i32 = 100_000;
pub(in crate::dlq_replay) const DEFAULT_BATCH: i32 = 50;
pub(in crate::dlq_replay) const DEFAULT_WINDOW: i32 = 500;

impl DlqReplaySpec {
    /// The pace with its defaults, checked against the pipeline's `maxRate`.
    ///
    /// # Errors
    /// All problems of the pace, each with what to write instead.
    pub fn to_pace(&self, policy: &ReplayPolicy) -> Result<replay::RunPace, Vec<Problem>> {
        self.validate_pace(policy, SettingNames::Fields)
    }

    pub(super) fn validate_pace(
        &self,
        policy: &ReplayPolicy,
        names: SettingNames,
    ) -> Result<replay::RunPace, Vec<Problem>> {
        let mut problems = Vec::new();
        let found = &mut problems;
        let pace = self.pace.clone().unwrap_or_default();
        let batch = pace.batch_or_default();
        let window = pace.window_or_default();
        let Pace { messages_per_second, pause_between_batches, ramp, .. } = pace;
        let most = policy.resolved().max_rate;
        let rate = messages_per_second.unwrap_or(DEFAULT_RATE.min(most));
        if rate > most {
            let message = format!(
                "{rate} is above what the pipeline allows: write at most {most}, or raise replayPolicy.maxRate in the RetryPipeline"
            );
            add(found, "pace.messagesPerSecond", message);
        }
        if self.adaptive_pace && self.operation() != ReplayOperation::Replay {
            add(found, "to", ADAPTIVE_NEEDS_CONSUMERS);
        }
        let pace = replay::RunPace {
            per_second: within(found, "pace.messagesPerSecond", rate, 1, MAX_RATE),
            batch: within(found, "pace.batch", batch, 1, 100_000),
            pause: pause_between_batches.map_or(std::time::Duration::ZERO, Duration::to_std),
            ramp: ramp.map(|ramp| to_ramp(&ramp, rate, names, found)),
            window: within(found, "pace.window", window, 1, 10_000),
        };
        if problems.is_empty() { Ok(pace) } else { Err(problems) }
    }

    /// The replay guard with its defaults.
    ///
    /// # Errors
    /// All problems of the guard, each with what to write instead.
    pub fn to_guard(&self) -> Result<replay::RunGuard, Vec<Problem>> {
        self.validate_guard(SettingNames::Fields)
    }

    pub(super) fn validate_guard(&self, names: SettingNames) -> Result<replay::RunGuard, Vec<Problem>> {
        let mut problems = Vec::new();
        let found = &mut problems;
        let guard = self.guard.clone().unwrap_or_default();
        let Guard {
            stop_on_return_percent,
            sample,
            min_returns,
            canary,
            pause_above_target_depth,
            require_consumers,
            max_unroutable,
            wait_for_returns,
        } = guard;
        if self.adaptive_pace
            && (stop_on_return_percent.or(sample).or(min_returns).is_some() || canary.is_some())
        {
            add(found, "guard", describe_guard_of_adaptive_pace(names));
        }
        let sample = sample.unwrap_or(50);
        // The default of minReturns is capped at the sample; otherwise a small sample would disable the replay guard.
        let returns = min_returns.unwrap_or(10.min(sample));
        if returns > sample {
            let message = format!(
                "{returns} of the last {sample} can never fail again: write at most {sample}, or a larger {}",
                names.name(NamedSetting::SAMPLE)
            );
            add(found, "guard.minReturns", message);
        }
        let percent = stop_on_return_percent.unwrap_or(20);
        let is_replay = self.operation() == ReplayOperation::Replay;
        let default_wait = if is_replay { DEFAULT_WAIT_FOR_RETURNS } else { Duration::from_secs(0) };
        let wait_for_returns = wait_for_returns.unwrap_or(default_wait);
        if wait_for_returns > MAX_WAIT_FOR_RETURNS {
            let message = format!("{wait_for_returns} is too long: write at most {MAX_WAIT_FOR_RETURNS}");
            add(found, "guard.waitForReturns", message);
        }
        let guard = replay::RunGuard {
            stop_on_return_percent: within(found, "guard.stopOnReturnPercent", percent, 1, 100),
            sample: within(found, "guard.sample", sample, 1, 100_000),
            min_returns: within(found, "guard.minReturns", returns, 1, 100_000),
            canary: to_canary(canary.unwrap_or_default(), found),
            pause_above_target_depth: pause_above_target_depth
                .map(|depth| positive(found, "guard.pauseAboveTargetDepth", depth)),
            require_consumers: require_consumers.unwrap_or(is_replay),
            max_unroutable: within(found, "guard.maxUnroutable", max_unroutable.unwrap_or(1), 1, 100_000),
            wait_for_returns: wait_for_returns.to_std(),
        };
        if problems.is_empty() { Ok(guard) } else { Err(problems) }
    }
}

fn to_ramp(ramp: &Ramp, rate: i32, names: SettingNames, problems: &mut Vec<Problem>) -> replay::RunRamp {
    if ramp.from > rate {
        let message = format!(
            "{} is above the full rate of {rate}: write at most {rate}, or a higher {}",
            ramp.from,
            names.name(NamedSetting::RATE)
        );
        add(problems, "pace.ramp.from", message);
    }
    if ramp.every.as_millis() == 0 {
        add(
            problems,
            "pace.ramp.every",
            "0s is too short for a step: write a longer duration, such as 30s, or leave the ramp out",
        );
    }
    replay::RunRamp {
        from: within(problems, "pace.ramp.from", ramp.from, 1, 100_000),
        every: ramp.every.to_std(),
        factor: within(problems, "pace.ramp.factor", ramp.factor, 2, 100),
    }
}

fn to_canary(canary: Canary, problems: &mut Vec<Problem>) -> replay::RunCanary {
    replay::RunCanary {
        messages: within(problems, "guard.canary.messages", canary.messages.unwrap_or(5), 1, 1_000),
        after: canary.after.unwrap_or(Duration::from_secs(300)).to_std(),
        tries: within(problems, "guard.canary.tries", canary.tries.unwrap_or(3), 1, 100),
    }
}

/// Adds a problem if a number is out of its range, which the API server checks too.
pub(super) fn within(problems: &mut Vec<Problem>, field: &str, number: i32, low: i32, high: i32) -> u32 {
    if !(low..=high).contains(&number) {
        add(problems, field, format!("{number} is out of range: write {low} to {high}"));
    }
    number.unsigned_abs()
}

/// Adds a problem if a number is below one.
pub(super) fn positive(problems: &mut Vec<Problem>, field: &str, number: i64) -> u64 {
    if number < 1 {
        add(problems, field, format!("{number} is out of range: write 1 or more"));
    }
    number.unsigned_abs()
}
