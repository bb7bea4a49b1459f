//! Follows the exits of a target during a run, and decides how many messages may move.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use redrive_dead_letter::message::Outgoing;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::statistics::{MAX_STATISTICS_DELAY, STATISTICS_DELAY};

use super::departures::SeenDepartures;
use super::earlier_ttl::EarlierTtls;
use super::expiry::{DeliveryCounters, TargetExpiry};
use super::job_time::{JobTimes, LateCount};
use super::outgoing::OutgoingMessages;
use super::pace::{PaceHold, PaceMeasurements, PaceRule, QueueDepths, describe_time};
use super::shortened_ttl::ShortenedTtls;
use super::stall::StallDetector;
use super::vhost::{QueueStatistics, VhostState};
use super::{ExitEffect, ExitQuery, RunDepth, TargetExit, TargetExits, TargetUse, list_exits};

/// The maximum number of exits that a result names.
const MAX_UNVERIFIED: usize = 4;

/// If reads have failed for this long, a node may have stopped and started again unnoticed.
const MAX_UNREAD_TIME: Duration = Duration::from_secs(10);

const UNREAD_ROUTE: &str =
    "the failure route could not be read for a while, so failures may have been dropped";

/// What the target permits now. The strings name the cause and the remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetPermit {
    /// This many messages may move before the next check.
    Allows(u64),
    /// The broker has not reported a number that the pace needs.
    Unmeasured(String),
    /// The target has no room until consumers take messages.
    Wait(String),
    /// As `Wait`, but consumers can't make that room.
    Blocked(String),
    /// The target would drop messages until a user repairs it.
    Unsafe(String),
    /// The run must end, because its pace has not prevented a possible loss.
    End(String),
}

impl TargetPermit {
    /// The stricter of two permits.
    pub fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Allows(first), Self::Allows(second)) => Self::Allows(first.min(second)),
            (_, hold @ Self::End(_)) | (Self::Allows(_), hold) | (hold, _) => hold,
        }
    }
}

/// The exits through which moved messages may have left unnoticed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnverifiedExits {
    pub causes: BTreeSet<String>,
    /// Why the target began to drop messages after the first one had moved.
    pub dropped: Option<String>,
}

impl UnverifiedExits {
    /// The exits as one clause, if there are any.
    pub fn describe(&self) -> Option<String> {
        let dropped = self
            .dropped
            .iter()
            .map(|cause| format!("during the replay, {cause}, so moved messages may be lost"));
        let clauses = Vec::from_iter(dropped.chain(self.causes.iter().cloned()));
        (!clauses.is_empty()).then(|| clauses.join("; "))
    }

    pub fn add(&mut self, cause: String) {
        if self.causes.len() < MAX_UNVERIFIED {
            self.causes.insert(cause);
        }
    }
}

/// The exits of a run's target over time. Times count from any fixed moment, and never decrease.
#[derive(Debug)]
pub struct TargetMonitor {
    query: ExitQuery,
    vhost: VhostState,
    read_at: Duration,
    messages: OutgoingMessages,
    exits: TargetExits,
    /// The number of changes of `messages`.
    revision: u64,
    /// Whether `messages` have changed since `exits` were listed.
    is_outdated: bool,
    /// The time and the number of moved messages at each check at which that number grew, back to the collection of the
    /// statistics.
    moves: VecDeque<(Duration, u64)>,
    has_moved: bool,
    departures: BTreeMap<String, SeenDepartures>,
    /// For each queue in which messages expire.
    stalls: BTreeMap<String, StallDetector>,
    jobs: BTreeMap<String, JobTimes>,
    counters: BTreeMap<String, DeliveryCounters>,
    earlier_ttls: EarlierTtls,
    shortened_ttls: ShortenedTtls,
    may_have_leftovers: bool,
    unverified: UnverifiedExits,
}

impl TargetMonitor {
    pub fn new(query: ExitQuery, messages: OutgoingMessages, vhost: VhostState, now: Duration) -> Self {
        Self {
            exits: list_exits(&vhost, &query, &messages),
            query,
            vhost,
            read_at: now,
            messages,
            revision: 0,
            is_outdated: false,
            moves: VecDeque::new(),
            has_moved: false,
            departures: BTreeMap::new(),
            stalls: BTreeMap::new(),
            jobs: BTreeMap::new(),
            counters: BTreeMap::new(),
            earlier_ttls: EarlierTtls::default(),
            shortened_ttls: ShortenedTtls::default(),
            may_have_leftovers: false,
            unverified: UnverifiedExits::default(),
        }
    }

    /// Adds a message that is about to move.
    pub fn add(&mut self, message: &Outgoing) {
        if self.messages.add(message) {
            self.revision += 1;
            self.is_outdated = true;
        }
    }

    /// Adds a message that goes to the query's `limit_queue` instead.
    pub fn add_over_limit(&mut self) {
        if !std::mem::replace(&mut self.messages.has_over_limit, true) {
            self.revision += 1;
            self.is_outdated = true;
        }
    }

    pub fn reserve_duplicate_room(&mut self) {
        self.query.reserves_duplicate_room = true;
        self.list_again();
    }

    pub fn replace_messages(&mut self, messages: OutgoingMessages) {
        self.messages = messages;
        self.is_outdated = true;
    }

    /// Changes when a message is added that earlier permits don't cover.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    pub fn exits(&self) -> &TargetExits {
        &self.exits
    }

    pub fn statistics(&self, queue: &str) -> Option<&QueueStatistics> {
        self.vhost.statistics.get(queue)
    }

    /// The exits in another state of the vhost.
    pub fn exits_in(&self, vhost: &VhostState) -> TargetExits {
        list_exits(vhost, &self.query, &self.messages)
    }

    /// Lists the exits for the added messages. Returns the queues whose statistics are missing.
    pub fn update_exits(&mut self) -> BTreeSet<String> {
        if self.is_outdated {
            self.list_again();
        }
        self.exits
            .examined
            .iter()
            .filter(|name| !self.vhost.statistics.contains_key(*name))
            .cloned()
            .collect()
    }

    pub fn add_statistics(&mut self, statistics: impl IntoIterator<Item = (String, QueueStatistics)>) {
        self.vhost.statistics.extend(statistics);
        self.list_again();
    }

    pub fn replace_vhost(&mut self, vhost: VhostState, now: Duration) {
        if self.has_moved {
            self.record_exits();
        }
        self.vhost = vhost;
        let previous_read = std::mem::replace(&mut self.read_at, now);
        let before = std::mem::take(&mut self.exits);
        self.exits = self.exits_in(&self.vhost);
        self.earlier_ttls.record_change(&before, &self.exits);
        self.finish_listing();
        if !self.has_moved {
            return;
        }
        self.shortened_ttls.record_change(&before, &self.exits, previous_read);
        self.may_have_leftovers |= self
            .classic_replayed_queue()
            .is_some_and(|queue| self.vhost.observed.outages.contains_key(queue));
        for deleted in before.targets.iter().filter(|name| self.vhost.queue(name).is_none()) {
            self.unverified.add(format!("{deleted:?} was deleted during the replay"));
        }
        // Other publishers have used the room that the pace has left.
        for (exit, _) in
            self.exits.rules().filter(|(_, rule)| rule.is_full(&self.vhost, self.messages.largest))
        {
            self.unverified.add(format!("{}, as it was during the replay", exit.cause));
        }
        self.record_exits();
    }

    fn list_again(&mut self) {
        self.exits = self.exits_in(&self.vhost);
        self.finish_listing();
    }

    fn finish_listing(&mut self) {
        self.earlier_ttls.apply(&mut self.exits, &self.vhost, &self.query, &self.messages);
        self.is_outdated = false;
    }

    pub fn has_moved(&self) -> bool {
        self.has_moved
    }

    /// Whether the replayed queue may have crashed since the first move. A classic queue then forgets the
    /// acknowledgements that it had not written, however old they are.
    pub fn may_have_leftovers(&self) -> bool {
        self.may_have_leftovers
    }

    fn classic_replayed_queue(&self) -> Option<&String> {
        self.query.replayed_queue.as_ref().filter(|queue| !self.vhost.is_quorum_queue(queue))
    }

    pub fn on_read_failed(&mut self, now: Duration) {
        self.may_have_leftovers |= self.has_moved && self.classic_replayed_queue().is_some();
        if self.has_moved
            && self.query.target_use == TargetUse::Consumption
            && now >= self.read_at + MAX_UNREAD_TIME
        {
            self.unverified.add(UNREAD_ROUTE.to_owned());
        }
    }

    fn record_exits(&mut self) {
        if self.unverified.dropped.is_none() {
            let expired = || self.shortened_ttls.describe_loss(self.read_at);
            self.unverified.dropped = self.exits.outages.loss.clone().or_else(expired);
        }
        for exit in &self.exits.exits {
            match &exit.effect {
                ExitEffect::Keeps
                | ExitEffect::NeedsPace(
                    PaceRule::Room { .. }
                    | PaceRule::DeadLetterRoom { .. }
                    | PaceRule::DuplicateRoom { .. }
                    | PaceRule::ExpiringToDlq { .. },
                ) => {}
                ExitEffect::Drops if exit.code == FindingCode::RouteChanged => {
                    self.unverified.add(exit.cause.clone())
                }
                ExitEffect::Drops => drop(self.unverified.dropped.get_or_insert_with(|| exit.cause.clone())),
                // Counts show which messages consumers have finished only if none overtakes another.
                ExitEffect::NeedsPace(PaceRule::Expiring { .. } | PaceRule::Temporary(_))
                | ExitEffect::Unverified
                | ExitEffect::Accepted => self.unverified.add(exit.cause.clone()),
            }
        }
    }

    /// The exits that moved messages may have taken unnoticed, according to all reads so far. Call it only after a
    /// move.
    pub fn unverified(&mut self) -> UnverifiedExits {
        self.has_moved = true;
        self.record_exits();
        self.unverified.clone()
    }

    /// `depths` has the [counted queues](TargetExits::counted_queues), counted after `run` was taken.
    pub fn permit(&mut self, depths: &QueueDepths, run: RunDepth, now: Duration) -> TargetPermit {
        if self.earlier_ttls.forget_if_settled(run.keeps_originals) {
            self.list_again();
        }
        let recently_moved = self.record_moves(run.moved, now);
        for (queue, depth) in depths {
            let handled = self.vhost.statistics.get(queue).and_then(|statistics| statistics.handled);
            self.departures.entry(queue.clone()).or_default().record(depth.ready, handled, now);
        }
        self.shortened_ttls.on_check(&self.departures, &self.vhost, now);
        if let Some(exit) = self.exits.dropping() {
            return TargetPermit::Unsafe(exit.refusal());
        }
        if let Some(why) = &self.exits.outages.hold {
            return TargetPermit::Unsafe(why.clone());
        }
        self.record_jobs(depths, run, now);
        let measured = PaceMeasurements {
            jobs: &self.jobs,
            departures: &self.departures,
            vhost: &self.vhost,
            depths,
            largest: self.messages.largest,
            recently_moved,
            held: run.held,
            min_replayed_depth: run.at_least,
        };
        let mut allowance = u64::MAX;
        let mut hold = self.earlier_ttls.describe_wait().map(TargetPermit::Wait);
        for (exit, rule) in self.exits.rules() {
            let allowed = rule.allowance(&measured);
            if let PaceRule::Expiring { queue, ttl } = rule
                && let Some(depth) = depths.get(queue).filter(|_| allowed != Ok(u64::MAX))
            {
                let detector = self.stalls.entry(queue.clone());
                let detector = detector.or_insert_with(|| StallDetector::new(depth.ready, run.moved, now));
                detector.record_handled(self.departures[queue].handled(), run, now);
                let is_harmless =
                    rule.keeps_originals(depths) && depth.ready <= self.jobs[queue].outstanding();
                if detector.is_stalled(depth.ready, run.moved, *ttl, now) && !is_harmless {
                    return TargetPermit::End(describe_expiry(exit, *ttl));
                }
            }
            match allowed {
                Ok(allowed) => allowance = allowance.min(allowed),
                Err(PaceHold::Passing(why)) => {
                    hold = hold.or_else(|| Some(to_wait(exit, rule, &why)));
                }
                Err(PaceHold::Unmeasured(why)) => {
                    let why =
                        exit.with_acceptance(&format!("{why}: wait for its statistics, or enable them"));
                    hold = hold.or(Some(TargetPermit::Unmeasured(why)));
                }
                Err(PaceHold::Lasting(why)) => {
                    return TargetPermit::Unsafe(format!("{why}: {}", exit.remedies()));
                }
            }
        }
        hold.unwrap_or(TargetPermit::Allows(allowance))
    }

    /// Set if the run must keep the originals of its messages. The arguments are those of the last [`Self::permit`].
    pub fn check_expiry(
        &mut self,
        depths: &QueueDepths,
        run: RunDepth,
        now: Duration,
    ) -> Option<TargetExpiry> {
        let read_age = now.saturating_sub(self.read_at);
        let mut queues = Vec::new();
        for (exit, rule) in self.exits.rules().filter(|(_, rule)| rule.keeps_originals(depths)) {
            let PaceRule::Expiring { queue, ttl } = rule else { continue };
            let unknown = TargetExpiry {
                ttl: *ttl,
                stop_reason: describe_kept_originals(exit, *ttl),
                ..TargetExpiry::default()
            };
            let Some((depth, statistics)) = depths.get(queue).zip(self.vhost.statistics.get(queue)) else {
                queues.push(unknown);
                continue;
            };
            let counters =
                self.counters.entry(queue.clone()).or_insert_with(|| DeliveryCounters::new(statistics, run));
            let may_hang = statistics.unacknowledged != Some(0)
                && counters.has_deliveries(statistics)
                && !self.departures[queue].has_recent_acks();
            let is_empty = statistics.ready == Some(0) && statistics.unacknowledged == Some(0);
            let delay = if self.vhost.is_quorum_queue(queue) { STATISTICS_DELAY } else { Duration::ZERO };
            queues.push(TargetExpiry {
                longest_wait: statistics
                    .unacknowledged
                    .and_then(|held| self.departures[queue].longest_wait(held)),
                since_empty: is_empty.then_some(read_age + delay),
                counter_age: (!may_hang).then_some(read_age + STATISTICS_DELAY),
                has_requeues: counters.detect_requeues(statistics, *depth),
                acknowledged: counters.acknowledged(statistics, run),
                ..unknown
            });
        }
        queues.into_iter().reduce(TargetExpiry::and)
    }

    fn record_jobs(&mut self, depths: &QueueDepths, run: RunDepth, now: Duration) {
        for (_, rule) in self.exits.rules() {
            let (PaceRule::Expiring { queue, ttl } | PaceRule::ExpiringToDlq { queue, ttl }) = rule else {
                continue;
            };
            let Some(depth) = depths.get(queue) else { continue };
            let held = self.vhost.statistics.get(queue).and_then(|statistics| statistics.unacknowledged);
            let delay = if self.vhost.is_quorum_queue(queue) { MAX_STATISTICS_DELAY } else { Duration::ZERO };
            let count = LateCount {
                is_zero: held == Some(0) && depth.ready == 0,
                counted_until: self.read_at.saturating_sub(delay),
            };
            let rate =
                self.vhost.statistics.get(queue).map_or(0.0, |statistics| statistics.handled_per_second);
            let jobs = self.jobs.entry(queue.clone()).or_insert_with(|| JobTimes::new(run));
            jobs.record(run, count, *ttl, now);
            jobs.record_rate(rate, depth.ready > 0);
        }
    }

    /// Returns the moved messages that the statistics may lack.
    fn record_moves(&mut self, moved: u64, now: Duration) -> u64 {
        let last = self.moves.back().map(|(_, count)| *count);
        if last != Some(moved) {
            self.moves.push_back((now, moved));
        }
        self.has_moved |= moved > 0;
        while self.moves.get(1).is_some_and(|(time, _)| *time + MAX_STATISTICS_DELAY <= self.read_at) {
            self.moves.pop_front();
        }
        self.moves.front().map_or(0, |(_, before)| moved.saturating_sub(*before))
    }
}

fn to_wait(exit: &TargetExit, rule: &PaceRule, why: &str) -> TargetPermit {
    let why = match rule {
        PaceRule::Room { .. } | PaceRule::DeadLetterRoom { .. } => why.to_owned(),
        // Consumers make no room in the replayed queue.
        PaceRule::DuplicateRoom { .. } => {
            return TargetPermit::Blocked(format!("{why}: {}", exit.remedies()));
        }
        PaceRule::Expiring { .. } | PaceRule::ExpiringToDlq { .. } | PaceRule::Temporary(_) => {
            format!("{}; {why}", exit.cause)
        }
    };
    TargetPermit::Wait(format!("{why}: wait for the consumers, or {}", exit.remedies()))
}

fn describe_expiry(exit: &TargetExit, ttl: Duration) -> String {
    format!(
        "messages wait in {:?} without being taken, and may expire after {}: check its consumers, or {}",
        exit.queue,
        describe_time(ttl),
        exit.remedies()
    )
}

fn describe_kept_originals(exit: &TargetExit, ttl: Duration) -> String {
    format!(
        "messages in {:?} may expire after {} without being handled, so their originals remain dead letters: check its consumers, or {}",
        exit.queue,
        describe_time(ttl),
        exit.remedies()
    )
}
