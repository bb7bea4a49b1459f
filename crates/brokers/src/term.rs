//! The leader's term: the time during which this process may write.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// A leader's term: until it ends, no other process has taken over. Clones share it.
///
/// It is checked before each write, because a suspended process resumes before any of its timers fire.
#[derive(Clone, Debug)]
pub struct Term {
    began: Instant,
    /// In milliseconds since `began`.
    until: Arc<AtomicU64>,
}

impl Term {
    /// A term that never ends, for a process without leader election.
    #[must_use]
    pub fn unlimited() -> Self {
        Self { began: Instant::now(), until: Arc::new(AtomicU64::new(u64::MAX)) }
    }

    /// A term that ends at `end`, unless it is extended.
    #[must_use]
    pub fn until(end: Instant) -> Self {
        let began = Instant::now();
        let until = millis(end.saturating_duration_since(began));
        Self { began, until: Arc::new(AtomicU64::new(until)) }
    }

    /// Whether this process may write now.
    #[must_use]
    pub fn holds(&self) -> bool {
        millis(self.began.elapsed()) < self.until.load(Ordering::Acquire)
    }

    /// Extends the term. A term that has ended can't be extended.
    pub fn prolong(&self, end: Instant) {
        let end = millis(end.saturating_duration_since(self.began));
        let now = millis(self.began.elapsed());
        let prolonged = |until| (now < until).then_some(end.max(until));
        let _ = self.until.fetch_update(Ordering::AcqRel, Ordering::Acquire, prolonged);
    }

    /// Ends the term now, permanently.
    pub fn end(&self) {
        self.until.store(0, Ordering::Release);
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_term_ends_when_it_is_not_prolonged() {
        let term = Term::until(Instant::now() + Duration::from_secs(60));
        assert!(term.holds());
        assert!(!Term::until(Instant::now()).holds());
    }

    #[test]
    fn ended_term_cannot_be_prolonged() {
        let later = Instant::now() + Duration::from_secs(60);
        let late = Term::until(Instant::now());
        late.prolong(later);
        assert!(!late.holds());
        let given_up = Term::until(later);
        given_up.end();
        given_up.prolong(later);
        assert!(!given_up.holds());
    }

    #[test]
    fn a_term_that_is_prolonged_outlasts_its_first_end() {
        let term = Term::until(Instant::now() + Duration::from_millis(200));
        term.prolong(Instant::now() + Duration::from_secs(60));
        std::thread::sleep(Duration::from_millis(250));
        assert!(term.holds());
    }

    #[test]
    fn end_of_a_term_applies_to_its_clones() {
        let term = Term::unlimited();
        let shared = term.clone();
        assert!(shared.holds());
        term.end();
        assert!(!shared.holds());
    }
}
