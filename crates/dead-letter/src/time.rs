//! Points in time are [`Timestamp`]s, and lengths of time are [`Duration`]s.
//!
//! The operators of `Timestamp` panic on overflow, and settings and headers can have any value, so all arithmetic uses
//! [`TimestampExt`]. Numbers since 1970 are the form in which messages and brokers state a time.

use std::time::Duration;

use jiff::Timestamp;

/// Arithmetic that saturates.
pub trait TimestampExt {
    /// At most [`Timestamp::MAX`], which stands for a time that never comes.
    #[must_use]
    fn plus(self, span: Duration) -> Timestamp;

    /// At least [`Timestamp::MIN`].
    #[must_use]
    fn minus(self, span: Duration) -> Timestamp;

    /// Zero if `earlier` is later, as it can be by another clock.
    fn elapsed_since(self, earlier: Timestamp) -> Duration;

    /// Rounds down to the precision of Redrive's headers and audit records.
    #[must_use]
    fn to_whole_millis(self) -> Timestamp;

    /// Rounds down to the precision of a status.
    #[must_use]
    fn to_whole_seconds(self) -> Timestamp;
}

impl TimestampExt for Timestamp {
    #[inline]
    fn plus(self, span: Duration) -> Timestamp {
        self.checked_add(span).unwrap_or(Timestamp::MAX)
    }

    #[inline]
    fn minus(self, span: Duration) -> Timestamp {
        self.checked_sub(span).unwrap_or(Timestamp::MIN)
    }

    #[inline]
    fn elapsed_since(self, earlier: Timestamp) -> Duration {
        if self > earlier { self.duration_since(earlier).unsigned_abs() } else { Duration::ZERO }
    }

    fn to_whole_millis(self) -> Timestamp {
        from_epoch_millis(to_epoch_millis(self))
    }

    fn to_whole_seconds(self) -> Timestamp {
        from_epoch_seconds(to_epoch_seconds(self))
    }
}

/// Zero for a time before 1970.
#[inline]
pub fn to_epoch_millis(time: Timestamp) -> u64 {
    time.as_millisecond().max(0).unsigned_abs()
}

/// Zero for a time before 1970.
#[inline]
pub fn to_epoch_seconds(time: Timestamp) -> u64 {
    time.as_second().max(0).unsigned_abs()
}

/// At most [`Timestamp::MAX`].
pub fn from_epoch_millis(millis: u64) -> Timestamp {
    Timestamp::UNIX_EPOCH.plus(Duration::from_millis(millis))
}

/// At most [`Timestamp::MAX`].
pub fn from_epoch_seconds(seconds: u64) -> Timestamp {
    Timestamp::UNIX_EPOCH.plus(Duration::from_secs(seconds))
}

/// A length of time in whole milliseconds.
pub fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    fn extreme_values_saturate(
        #[values(Timestamp::MIN, Timestamp::UNIX_EPOCH, Timestamp::MAX)] time: Timestamp,
    ) {
        assert_eq!((time.plus(Duration::MAX), time.minus(Duration::MAX)), (Timestamp::MAX, Timestamp::MIN));
        assert_eq!(time.elapsed_since(Timestamp::MAX), Duration::ZERO);
        assert_eq!(Timestamp::MIN.plus(time.elapsed_since(Timestamp::MIN)), time);
        assert!(time.to_whole_seconds() <= time.to_whole_millis());
    }

    #[test]
    fn numbers_outside_the_range_become_its_limits() {
        assert_eq!([from_epoch_millis(u64::MAX), from_epoch_seconds(u64::MAX)], [Timestamp::MAX; 2]);
        assert_eq!([to_epoch_millis(Timestamp::MIN), to_epoch_seconds(Timestamp::MIN)], [0; 2]);
    }

    #[test]
    fn stored_forms_round_down() {
        let time = Timestamp::constant(1_800_000_000, 123_999_999);
        assert_eq!((to_epoch_millis(time), to_epoch_seconds(time)), (1_800_000_000_123, 1_800_000_000));
        assert_eq!(time.to_whole_millis(), Timestamp::constant(1_800_000_000, 123_000_000));
        assert_eq!(time.to_whole_seconds(), Timestamp::constant(1_800_000_000, 0));
    }
}
