//! Divides the memory of the team console among its scans. Pure.
//!
//! Each scan that a page shows is entitled to an equal share. It can borrow unused memory, and is dropped and read
//! again if another scan needs that memory. Scans within their shares all fit, so they don't evict each other.

/// One scan takes at most `1 / MIN_SHARES` of the memory.
const MIN_SHARES: usize = 4;

/// The use of a scan. The variants are in eviction order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ScanUse {
    Idle,
    /// A waiting scan can still hold the rows of the scan that it repeats.
    Waiting,
    Shown,
    /// A running scan is counted at its limit, and is never dropped.
    Reading,
}

/// Returns the memory limit of a new scan, and the positions of the scans to drop for it. `others` has sizes in bytes,
/// most recently used first.
pub(super) fn allot(total: usize, others: &[(ScanUse, usize)]) -> (usize, Vec<usize>) {
    let in_use = || others.iter().filter(|(usage, _)| *usage != ScanUse::Idle);
    let share = total / (in_use().count() + 1);
    let needed =
        in_use().map(|(usage, bytes)| if *usage == ScanUse::Waiting { share.max(*bytes) } else { *bytes });
    let limit = total.saturating_sub(needed.sum()).max(share).min(total / MIN_SHARES);
    let mut dropped: Vec<_> =
        (0..others.len()).rev().filter(|at| others[*at].0 != ScanUse::Reading).collect();
    dropped.sort_by_key(|at| (others[*at].0, others[*at].1 <= share));
    let mut used = limit + others.iter().map(|(_, bytes)| bytes).sum::<usize>();
    dropped.retain(|at| {
        let is_needed = used > total;
        used -= others[*at].1;
        is_needed
    });
    (limit, dropped)
}

#[cfg(test)]
mod tests {
    use super::ScanUse::{Idle, Reading, Shown};
    use super::*;

    #[test]
    fn idle_scan_is_dropped_first_and_a_running_scan_never() {
        assert_eq!(allot(100, &[(Idle, 25), (Idle, 25), (Shown, 25), (Reading, 25)]), (25, vec![1]));
        assert_eq!(allot(100, &[(Shown, 25), (Shown, 25), (Shown, 20), (Reading, 25)]), (20, vec![1]));
    }

    #[test]
    fn twenty_large_scans_stay_within_the_memory_and_stop_dropping_each_other() {
        let mut scans = Vec::new();
        for shown in 1..=20 {
            scans.push((Shown, 0));
            for _ in 0..shown {
                let Some(missing) = scans.iter().position(|(_, bytes)| *bytes == 0) else { break };
                scans.remove(missing);
                let (limit, dropped) = allot(1_000, &scans);
                dropped.into_iter().for_each(|at| scans[at].1 = 0);
                scans.insert(0, (Shown, limit));
                assert!(scans.iter().map(|(_, bytes)| bytes).sum::<usize>() <= 1_000, "{scans:?}");
            }
            assert!(scans.iter().all(|(_, bytes)| *bytes >= 50), "{scans:?}");
        }
    }
}
