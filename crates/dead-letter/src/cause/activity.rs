//! Whether a cause still produces dead letters, judged by the failure times of its messages.
//!
//! Lists use it for their order and colour, and show only the times. `Ended` and `Unknown` appear only in JSON.

use jiff::Timestamp;
use serde::{Serialize, Serializer};

/// A cause has ended after this many of its average intervals without a failure, within the limits below.
const QUIET_INTERVALS: i64 = 3;
/// A cause still fails, and the console shows it in red, for at least this long after its last failure.
const MIN_QUIET_SECONDS: i64 = 60;
const MAX_QUIET_SECONDS: i64 = 15 * 60;
/// A burst shortens the average interval, and rare failures can follow it.
const MIN_ENDED_SECONDS: i64 = 5 * 60;
/// For how long after its first failure a cause is new.
const NEW_SECONDS: i64 = 5 * 60;

/// What one read of a queue has shown of a cause.
#[derive(Clone, Copy, Debug)]
pub struct CauseEvidence {
    /// When its first and its last dead letter failed, in seconds since 1970.
    pub times: Option<(u64, u64)>,
    pub count: u64,
    /// Whether the read has seen all messages, and each records when it failed. A time of publishing is too early.
    pub is_complete: bool,
    /// The time of the read, or a later time until which the queue has not changed.
    pub read: Timestamp,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CauseActivity {
    /// It has begun recently, and still fails.
    New,
    StillFailing,
    Ended,
    #[default]
    Unknown,
}

impl CauseActivity {
    /// One recent failure proves that a cause still fails. Only a recent and complete read proves its end.
    pub fn of(evidence: &CauseEvidence, now: Timestamp) -> Self {
        let to_time = |seconds: u64| Timestamp::from_second(i64::try_from(seconds).ok()?).ok();
        let Some(first) = evidence.times.and_then(|(first, _)| to_time(first)) else { return Self::Unknown };
        let Some(last) = evidence.times.and_then(|(_, last)| to_time(last)) else { return Self::Unknown };
        let age = |time: Timestamp| now.as_second() - time.as_second();
        let intervals = evidence.count.saturating_sub(1).cast_signed().max(1);
        let quiet = QUIET_INTERVALS * (age(first) - age(last)) / intervals;
        let quiet = quiet.clamp(MIN_QUIET_SECONDS, MAX_QUIET_SECONDS);
        // The clock that has dated the message is wrong, or this machine's.
        if age(last) < -MIN_QUIET_SECONDS {
            return Self::Unknown;
        }
        if age(last) <= quiet {
            let is_new = evidence.is_complete && age(first) <= NEW_SECONDS;
            return if is_new { Self::New } else { Self::StillFailing };
        }
        let is_recent = age(evidence.read) <= MIN_QUIET_SECONDS;
        let was_quiet = age(last) - age(evidence.read) > quiet.max(MIN_ENDED_SECONDS);
        if evidence.is_complete && is_recent && was_quiet { Self::Ended } else { Self::Unknown }
    }

    pub fn is_failing(self) -> bool {
        matches!(self, Self::New | Self::StillFailing)
    }

    pub fn has_ended(self) -> bool {
        self == Self::Ended
    }

    /// What remains known if new failures may not have reached the queue.
    pub fn with_hidden_failures(self) -> Self {
        if self.has_ended() { Self::Unknown } else { self }
    }
}

impl Serialize for CauseActivity {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(match self {
            Self::New => "New",
            Self::StillFailing => "StillFailing",
            Self::Ended => "Ended",
            Self::Unknown => "Unknown",
        })
    }
}

/// For example `12 min ago`.
pub fn describe_age(time: Timestamp, now: Timestamp) -> String {
    match (now.as_second() - time.as_second()).max(0) {
        seconds @ ..60 => format!("{seconds} s ago"),
        seconds @ 60..7_200 => format!("{} min ago", seconds / 60),
        seconds @ 7_200..172_800 => format!("{} h ago", seconds / 3_600),
        seconds => format!("{} days ago", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::CauseActivity::{Ended, New, StillFailing, Unknown};
    use super::*;

    const NOW: i64 = 1_800_000_000;

    #[rstest]
    #[case::just_begun([20, 2], 10, 0, true, New)]
    #[case::for_an_hour([3_600, 2], 1_800, 0, true, StillFailing)]
    #[case::outage([1_400, 720], 600, 0, true, Ended)]
    #[case::every_five_minutes([3_240, 240], 11, 0, true, StillFailing)]
    #[case::rare_after_a_burst([900, 170], 304, 0, true, Unknown)]
    #[case::twice_in_a_week([604_800, 7_200], 2, 0, true, Ended)]
    #[case::failing_at_an_old_read([3_600, 180], 1_800, 180, true, Unknown)]
    #[case::too_soon_at_the_read([3_600, 70], 1_800, 50, true, Unknown)]
    #[case::may_have_resumed([1_400, 720], 600, 180, true, Unknown)]
    #[case::newest_not_read([1_400, 720], 600, 0, false, Unknown)]
    #[case::oldest_not_read([20, 2], 10, 0, false, StillFailing)]
    #[case::wrong_clock([0, -3_600], 10, 0, true, Unknown)]
    fn activity_claims_only_what_the_read_proves(
        #[case] failure_ages: [i64; 2],
        #[case] count: u64,
        #[case] read_age: i64,
        #[case] is_complete: bool,
        #[case] expected: CauseActivity,
    ) {
        let now = Timestamp::constant(NOW, 0);
        let times = Some(failure_ages.map(|age| (NOW - age).unsigned_abs()).into());
        let evidence =
            CauseEvidence { times, count, is_complete, read: Timestamp::constant(NOW - read_age, 0) };
        assert_eq!(CauseActivity::of(&evidence, now), expected);
        for times in [None, Some((0, u64::MAX))] {
            assert_eq!(CauseActivity::of(&CauseEvidence { times, ..evidence }, now), CauseActivity::Unknown);
        }
    }
}
