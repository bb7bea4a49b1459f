//! The copies that have arrived under a new or shorter TTL before the run noticed it.
//!
//! Their originals are gone, so nothing protects them. The run can only tell whether consumers took them in time.

use std::collections::BTreeMap;
use std::time::Duration;

use super::departures::SeenDepartures;
use super::earlier_ttl::dropping_ttl;
use super::pace::describe_time;
use super::vhost::VhostState;
use super::{MIN_RETENTION, TargetExits};

#[derive(Debug, Default)]
pub(super) struct ShortenedTtls(BTreeMap<String, UnprotectedCopies>);

#[derive(Debug)]
struct UnprotectedCopies {
    ttl: Duration,
    /// The last read that showed the earlier rule.
    from: Duration,
    /// The first check that has applied the new rule.
    until: Option<Duration>,
}

impl ShortenedTtls {
    /// `before` is from a read at `read_at`.
    pub(super) fn record_change(&mut self, before: &TargetExits, after: &TargetExits, read_at: Duration) {
        for exit in &after.exits {
            let Some(ttl) = dropping_ttl(exit).filter(|ttl| *ttl < MIN_RETENTION) else { continue };
            let earlier =
                before.exits.iter().filter(|other| other.queue == exit.queue).find_map(dropping_ttl);
            // Under a short TTL, the run has kept the originals.
            if earlier.is_none_or(|earlier| earlier >= MIN_RETENTION) {
                self.0.entry(exit.queue.clone()).or_insert(UnprotectedCopies {
                    ttl,
                    from: read_at,
                    until: None,
                });
            }
        }
    }

    /// Forgets the copies that have left their queue before they could expire.
    pub(super) fn on_check(
        &mut self,
        departures: &BTreeMap<String, SeenDepartures>,
        vhost: &VhostState,
        now: Duration,
    ) {
        self.0.retain(|queue, copies| {
            let until = *copies.until.get_or_insert(now);
            let held = vhost.statistics.get(queue).and_then(|statistics| statistics.unacknowledged);
            let wait = departures.get(queue).zip(held).and_then(|(seen, held)| seen.longest_wait(held));
            let have_left = wait.is_some_and(|wait| until + wait <= now);
            !(have_left && now < copies.from + copies.ttl)
        });
    }

    /// What may have happened by this time, as a clause.
    pub(super) fn describe_loss(&self, now: Duration) -> Option<String> {
        let (queue, copies) = self.0.iter().find(|(_, copies)| now >= copies.from + copies.ttl)?;
        Some(format!("{queue:?} began to drop messages after {}", describe_time(copies.ttl)))
    }
}
