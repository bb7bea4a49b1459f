//! Problems of queues at runtime: consumers on retry queues, and dead letters that don't move.
//!
//! Neither shows in a vhost's configuration, and Redrive can repair neither: a consumer belongs
//! to an application, and dead letters are held because the next queue does not accept them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::consumers::ConsumerVerdict;
use super::desired::{Desired, QueuePurpose};
use super::outage::QueueOutage;
use crate::change_list::{Blocked, BlockedBy};

/// Findings about the queues of a vhost, from several reads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct QueueFindings {
    /// The consuming users of each queue. A user that the broker does not report is an empty string. The set is empty
    /// if the caller may not see any.
    pub consumers: BTreeMap<String, BTreeSet<String>>,
    /// Queues whose dead letters do not move.
    pub stuck: BTreeSet<String>,
    /// Queues that have lacked a majority for a while.
    pub unavailable: BTreeSet<String>,
    /// The consumer mistake or blind spot of each work queue.
    pub verdicts: BTreeMap<String, ConsumerVerdict>,
}

/// A problem of a queue, and the users who cause it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueTrouble {
    pub queue: String,
    /// The obstacle to report.
    pub blocked: Blocked,
    /// The broker's users who cause it, if the broker reports them.
    pub by: Option<String>,
}

impl QueueTrouble {
    fn new(queue: &str, kind: BlockedBy, why: String) -> Self {
        let blocked = Blocked { by: kind, object: format!("queue {queue}"), why };
        Self { queue: queue.to_owned(), blocked, by: None }
    }
}

/// The problems of a pipeline's queues: consumers on its retry queues, and dead letters that don't
/// move from its work queue and its retry queues, old generations included.
#[must_use]
pub fn troubles(
    desired: &Desired,
    draining: &[String],
    seen: &QueueFindings,
    outages: &BTreeMap<String, QueueOutage>,
) -> Vec<QueueTrouble> {
    let named = |is_meant: fn(&QueuePurpose) -> bool| {
        let meant = desired.queues.iter().filter(move |queue| is_meant(&queue.role));
        meant.map(|queue| queue.queue.name.as_str())
    };
    let tiers = named(|role| matches!(role, QueuePurpose::Retry { .. }));
    let consumed = tiers.filter_map(|name| Some(consumed(name, seen.consumers.get(name)?)));
    let dying = named(|role| matches!(role, QueuePurpose::Retry { .. } | QueuePurpose::Source));
    let dying = dying.chain(draining.iter().map(String::as_str));
    let stuck = dying.filter(|name| seen.stuck.contains(*name));
    let stuck = stuck.map(held);
    let all: BTreeSet<&str> =
        named(|role| !role.is_auxiliary()).chain(draining.iter().map(String::as_str)).collect();
    let unavailable = all.into_iter().filter(|name| seen.unavailable.contains(*name));
    let unavailable = unavailable.map(|name| without_majority(name, outages.get(name)));
    consumed.chain(stuck).chain(unavailable).collect()
}

fn consumed(queue: &str, users: &BTreeSet<String>) -> QueueTrouble {
    let known: Vec<&str> = users.iter().map(String::as_str).filter(|user| !user.is_empty()).collect();
    let by = (!known.is_empty()).then(|| known.join(", "));
    let who = by.as_ref().map_or_else(|| "a client".to_owned(), |users| format!("the user {users}"));
    let why = format!(
        "{who} consumes from this retry queue, so its messages are not retried: let that consumer read the work queue instead"
    );
    QueueTrouble { by, ..QueueTrouble::new(queue, BlockedBy::Consumer, why) }
}

fn held(queue: &str) -> QueueTrouble {
    let why = "its dead letters are held and do not move: the queue that they lead to is full, gone or without a \
        majority; make room there, and they move within six minutes";
    QueueTrouble::new(queue, BlockedBy::Stuck, why.to_owned())
}

fn without_majority(queue: &str, outage: Option<&QueueOutage>) -> QueueTrouble {
    let advice = match outage {
        Some(outage) => {
            &format!("start the {}, and the queue recovers with its messages", outage.name_nodes())
        }
        None => {
            "start them, and the queue recovers with its messages. If all nodes run, restart the one on which \
             `rabbitmq-queues quorum_status` shows no process"
        }
    };
    QueueTrouble::new(queue, BlockedBy::Unavailable, format!("too few of its nodes are running: {advice}"))
}

/// Since when queues are unavailable. The broker reports a queue as down for a moment when one of its
/// nodes starts, although the others have a majority.
#[derive(Clone, Debug, Default)]
pub struct UnavailableQueues {
    since: BTreeMap<String, Duration>,
    /// Queues that the operator had reported before it restarted.
    restored: BTreeSet<String>,
}

impl UnavailableQueues {
    /// Replaces the queues that are unavailable at present. `now` comes from a monotonic clock.
    pub fn update(&mut self, now: Duration, names: impl IntoIterator<Item = String>) {
        let before = std::mem::take(&mut self.since);
        let since = |name: String| {
            let since = before.get(&name).copied().unwrap_or(now);
            (name, since)
        };
        self.since = names.into_iter().map(since).collect();
        self.restored.retain(|name| self.since.contains_key(name));
    }

    /// Restores the findings that the operator had reported before it restarted.
    pub fn restore(&mut self, was_reported: impl Fn(&str) -> bool) {
        let reported = self.since.keys().filter(|name| was_reported(name));
        self.restored.extend(reported.cloned());
    }

    /// Queues that have been unavailable for at least this long.
    #[must_use]
    pub fn longer_than(&self, now: Duration, after: Duration) -> BTreeSet<String> {
        let is_old = |since: &Duration| now.saturating_sub(*since) >= after;
        let old = self.since.iter().filter(|(name, since)| is_old(since) || self.restored.contains(*name));
        old.map(|(name, _)| name.clone()).collect()
    }
}

/// Consumers of retry queues, across several reads.
///
/// Right after a consumer has connected, the broker may not report its user yet. A consumer whose user is
/// unknown counts only if the next read shows it as well, so that the report can name the user.
#[derive(Clone, Debug, Default)]
pub struct ConsumerChecks {
    unnamed: BTreeSet<String>,
}

impl ConsumerChecks {
    /// Records a read of the consuming users by queue, and returns the entries to report.
    pub fn update(
        &mut self,
        mut found: BTreeMap<String, BTreeSet<String>>,
    ) -> BTreeMap<String, BTreeSet<String>> {
        let before = std::mem::take(&mut self.unnamed);
        found.retain(|queue, users| {
            let is_unnamed = users.remove("") && users.is_empty();
            if is_unnamed {
                users.insert(String::new());
                self.unnamed.insert(queue.clone());
            }
            !is_unnamed || before.contains(queue)
        });
        found
    }
}

/// Dead letters that queues hold, across several reads.
///
/// A busy queue has some in transit at nearly every read, but their number falls now and then. If it
/// never falls, they are stuck: none leaves, and more may arrive.
#[derive(Clone, Debug, Default)]
pub struct HeldDeadLetters(BTreeMap<String, HeldCount>);

/// The minimum number of reads for a finding. Fewer can find the same count by chance, however far apart they are.
const MIN_READS: u32 = 5;

#[derive(Clone, Copy, Debug)]
struct HeldCount {
    count: i64,
    /// When the count last fell, or was first seen.
    since: Duration,
    /// The reads since then.
    reads: u32,
    /// Whether the operator had reported them as stuck before it restarted.
    recalled: bool,
}

impl HeldDeadLetters {
    /// Adds a read: the number of dead letters that each queue holds. A queue that is not named, or
    /// has none, is forgotten. `now` comes from a monotonic clock.
    pub fn update(&mut self, now: Duration, counts: impl IntoIterator<Item = (String, i64)>) {
        let before = std::mem::take(&mut self.0);
        let waiting = counts.into_iter().filter(|(_, count)| *count > 0);
        self.0 = waiting
            .map(|(name, count)| {
                let held = before.get(&name).filter(|held| held.count <= count);
                let since = held.map_or(now, |held| held.since);
                let recalled = held.is_some_and(|held| held.recalled);
                let reads = held.map_or(1, |held| held.reads.saturating_add(1));
                (name, HeldCount { count, since, reads, recalled })
            })
            .collect();
    }

    /// Marks a queue's dead letters as stuck immediately, if it has any: the operator had reported them before it
    /// restarted.
    pub fn restore_stuck(&mut self, queue: &str) {
        if let Some(held) = self.0.get_mut(queue) {
            held.recalled = true;
        }
    }

    /// Queues whose count of held dead letters has not fallen for `after`.
    #[must_use]
    pub fn stuck(&self, now: Duration, after: Duration) -> BTreeSet<String> {
        let is_old = |held: &HeldCount| {
            held.recalled || (held.reads >= MIN_READS && now.saturating_sub(held.since) >= after)
        };
        let old = self.0.iter().filter(|(_, held)| is_old(held));
        old.map(|(name, _)| name.clone()).collect()
    }

    /// The number of dead letters that a queue holds.
    #[must_use]
    pub fn count(&self, queue: &str) -> i64 {
        self.0.get(queue).map_or(0, |held| held.count)
    }

    /// Whether no queue holds dead letters.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_secs(300);

    fn at(second: u64) -> Duration {
        Duration::from_secs(second)
    }

    fn stuck_after(counts: &[i64]) -> Vec<String> {
        let mut waiting = HeldDeadLetters::default();
        for (minute, count) in (0..).zip(counts) {
            waiting.update(at(60 * minute), [("orders".to_owned(), *count)]);
        }
        let end = u64::try_from(counts.len()).unwrap().saturating_sub(1) * 60;
        waiting.stuck(at(end), LONG).into_iter().collect()
    }

    #[test]
    fn dead_letters_are_not_stuck_after_only_two_reads() {
        let mut waiting = HeldDeadLetters::default();
        for second in [0, 3_600] {
            waiting.update(at(second), [("orders".to_owned(), 1)]);
        }
        assert!(waiting.stuck(at(3_600), LONG).is_empty());
    }

    #[test]
    fn dead_letters_that_stay_or_grow_for_five_minutes_are_stuck() {
        assert_eq!(stuck_after(&[32, 32, 32, 32, 32, 32]), ["orders"]);
        assert_eq!(stuck_after(&[0, 0, 1, 5, 32, 32, 700, 700]), ["orders"]);
    }

    #[test]
    fn dead_letters_are_not_stuck_if_their_count_fell_recently() {
        assert!(stuck_after(&[32, 32, 32, 32, 32]).is_empty(), "four minutes are no five");
        assert!(stuck_after(&[3, 5, 4, 4, 4, 6, 6]).is_empty(), "it fell four minutes ago");
        assert!(stuck_after(&[9, 9, 9, 9, 9, 9, 0]).is_empty());
        assert!(stuck_after(&[9, 9, 9, 0, 9, 9, 9]).is_empty());
    }

    #[test]
    fn stuck_finding_survives_a_restart_until_the_count_falls() {
        let mut waiting = HeldDeadLetters::default();
        waiting.update(at(0), [("orders".to_owned(), 3)]);
        waiting.restore_stuck("orders");
        waiting.restore_stuck("empty");
        assert_eq!(waiting.stuck(at(0), LONG).into_iter().collect::<Vec<_>>(), ["orders"]);
        waiting.update(at(60), [("orders".to_owned(), 3)]);
        assert!(!waiting.stuck(at(60), LONG).is_empty());
        waiting.update(at(120), [("orders".to_owned(), 2)]);
        assert!(waiting.stuck(at(120), LONG).is_empty());
    }

    #[test]
    fn consumer_with_an_unknown_user_is_reported_at_the_second_read() {
        let found = |queues: &[(&str, &[&str])]| -> BTreeMap<String, BTreeSet<String>> {
            let users = |users: &[&str]| users.iter().map(|user| (*user).to_owned()).collect();
            queues.iter().map(|(queue, of)| ((*queue).to_owned(), users(of))).collect()
        };
        let mut consumers = ConsumerChecks::default();
        let first = consumers.update(found(&[("a", &[""]), ("b", &["", "shop"]), ("c", &[""])]));
        assert_eq!(first, found(&[("b", &["shop"])]));
        let second = consumers.update(found(&[("a", &["shop"]), ("c", &[""]), ("d", &[""])]));
        assert_eq!(second, found(&[("a", &["shop"]), ("c", &[""])]));
        assert_eq!(consumers.update(found(&[("c", &[""])])), found(&[("c", &[""])]));
        assert_eq!(consumers.update(found(&[])), found(&[]));
        assert_eq!(consumers.update(found(&[("c", &[""])])), found(&[]), "another one, perhaps");
    }

    #[test]
    fn a_queue_is_reported_once_it_has_been_unavailable_for_a_while() {
        let mut down = UnavailableQueues::default();
        let check = |down: &mut UnavailableQueues, second, names: &[&str]| {
            down.update(at(second), names.iter().map(|name| (*name).to_owned()));
            down.longer_than(at(second), at(30)).into_iter().collect::<Vec<_>>()
        };
        assert!(check(&mut down, 0, &["a", "b"]).is_empty());
        assert!(check(&mut down, 25, &["b"]).is_empty());
        assert_eq!(check(&mut down, 30, &["a", "b"]), ["b"]);
        assert_eq!(check(&mut down, 60, &["a"]), ["a"]);
        assert!(check(&mut down, 70, &["b"]).is_empty());
        down.restore(|name| ["a", "b"].contains(&name));
        assert_eq!(check(&mut down, 71, &["a", "b"]), ["b"], "before a restart");
    }

    #[test]
    fn queue_missing_from_a_read_is_forgotten() {
        let mut waiting = HeldDeadLetters::default();
        waiting.update(at(0), [("orders".to_owned(), 3)]);
        assert!(!waiting.is_empty());
        waiting.update(at(200), []);
        assert!(waiting.is_empty());
        waiting.update(at(400), [("orders".to_owned(), 3)]);
        assert!(waiting.stuck(at(600), LONG).is_empty());
    }
}
