//! When the DLQ of each pipeline was last surveyed by this process.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use redrive_topology::statistics::MAX_STATISTICS_DELAY;

#[derive(Clone, Copy, Debug)]
struct SurveyTime {
    /// `None` while the survey runs.
    ended: Option<Instant>,
    /// The time until the next survey.
    pause: Duration,
}

/// The last survey of each pipeline, by UID.
#[derive(Debug, Default)]
pub(crate) struct SurveyTimes(Mutex<HashMap<String, SurveyTime>>);

impl SurveyTimes {
    pub(super) fn begin(&self, uid: &str) {
        self.lock().insert(uid.to_owned(), SurveyTime { ended: None, pause: Duration::ZERO });
    }

    pub(super) fn end(&self, uid: &str, pause: Duration) {
        self.lock()
            .entry(uid.to_owned())
            .and_modify(|time| *time = SurveyTime { ended: Some(Instant::now()), pause });
    }

    pub(super) fn last_end(&self, uid: &str) -> Option<Instant> {
        self.lock().get(uid)?.ended
    }

    /// Whether the pause after the last survey is over.
    pub(super) fn may_begin(&self, uid: &str) -> bool {
        self.lock().get(uid).is_none_or(|time| time.ended.is_some_and(|ended| ended.elapsed() >= time.pause))
    }

    /// Whether the broker may count dead letters as unacknowledged because of a survey.
    pub(super) fn affects_counts(&self, uid: &str) -> bool {
        self.lock()
            .get(uid)
            .is_some_and(|time| time.ended.is_none_or(|ended| ended.elapsed() < MAX_STATISTICS_DELAY))
    }

    pub(super) fn forget(&self, uid: &str) {
        self.lock().remove(uid);
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, SurveyTime>> {
        self.0.lock()
    }
}
