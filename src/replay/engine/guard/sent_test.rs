//! When the test messages from a leased queue have reached a consumer. Only the depth of their target shows that.

use std::time::Duration;

/// How late the count of a leased queue can be.
pub(super) const COUNT_DELAY: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SentTest {
    sent: Duration,
    /// Since when consumers may have had the messages.
    pub(super) received: Duration,
    /// Whether the last check has found the target deeper than before the test.
    pub(super) is_in_target: bool,
    /// False once a count from after the test has found no such depth. Later peaks are other traffic.
    pub(super) needs_checks: bool,
}

impl SentTest {
    pub(super) fn new(sent: Duration) -> Self {
        Self { sent, received: sent, is_in_target: false, needs_checks: true }
    }

    pub(super) fn on_check(&mut self, is_deeper: bool, time: Duration) {
        if self.is_in_target && !is_deeper {
            self.received = time;
        }
        self.is_in_target = is_deeper;
        self.needs_checks = is_deeper || time <= self.sent + COUNT_DELAY;
    }
}
