//! Keeps the exits of the objects to which a run writes current.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::exits::{
    ExitEffect, ExitQuery, OutgoingMessages, PaceRule, RunDepth, TargetExit, TargetExits, TargetPermit,
    UnverifiedExits,
};
use redrive_replay::plan::exit_findings::exit_findings;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use tokio::time::Instant;

use crate::interface::{BrokerError, ExitWatch, QueueRoom};

/// How long a read of the settings permits messages to move.
pub(crate) const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

/// Reads one object of a broker, and knows which of its settings lose messages.
pub(crate) trait TargetReader: Send + Sync {
    /// The object, or why it is unknown.
    type Lookup: Clone + Send;

    /// The broker's word for the object.
    const NOUN: &str;
    const WORDS: BrokerWords;

    fn look_up<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Self::Lookup, BrokerError>>;

    fn list_exits(&self, name: &str, target: &Self::Lookup, query: &ExitQuery) -> Vec<TargetExit>;

    /// A target that refuses messages loses none.
    fn takes_messages(target: &Self::Lookup) -> bool;

    fn was_deleted(before: &Self::Lookup, now: &Self::Lookup) -> bool;

    /// Adds a message that is about to move. Returns whether it needs a new check of the target.
    fn add(&self, _message: &Outgoing) -> bool {
        false
    }
}

pub(crate) struct PolledWatch<R: TargetReader> {
    pub reader: R,
    pub query: ExitQuery,
    /// `None` for a discard.
    target: Option<String>,
    state: Mutex<PolledObjects<R::Lookup>>,
}

struct PolledObjects<L> {
    lookups: BTreeMap<String, L>,
    read_at: Instant,
    exits: TargetExits,
    unverified: UnverifiedExits,
    revision: u64,
}

impl<R: TargetReader> PolledWatch<R> {
    pub(crate) async fn start(reader: R, query: ExitQuery) -> Result<Self, BrokerError> {
        let target = query.target.only_queue(&[]);
        let state = PolledObjects {
            lookups: BTreeMap::new(),
            read_at: Instant::now(),
            exits: TargetExits { targets: target.iter().cloned().collect(), ..TargetExits::default() },
            unverified: UnverifiedExits::default(),
            revision: 0,
        };
        let watch = Self { reader, query, target, state: Mutex::new(state) };
        watch.refresh().await?;
        Ok(watch)
    }

    fn state(&self) -> MutexGuard<'_, PolledObjects<R::Lookup>> {
        self.state.lock()
    }

    pub(crate) fn add_delay_queue(&self, name: String, delay: Duration) {
        let exits = &mut self.state().exits;
        exits.delay += delay;
        exits.delay_queues.insert(name);
    }

    pub(crate) fn add_unverified(&self, cause: String) {
        self.state().unverified.add(cause);
    }

    /// A fact about an object, by the last read.
    pub(crate) fn find<T>(&self, name: &str, fact: impl FnOnce(&R::Lookup) -> Option<T>) -> Option<T> {
        fact(self.state().lookups.get(name)?)
    }

    /// The target by the last read.
    pub(crate) fn target(&self) -> Option<R::Lookup> {
        self.state().lookups.get(self.target.as_ref()?).cloned()
    }

    pub(crate) fn findings(&self) -> Vec<Finding> {
        let exits = self.current();
        exit_findings(&exits, &exits.to_permit())
    }

    pub(crate) fn is_outdated(&self) -> bool {
        self.state().read_at.elapsed() >= REFRESH_INTERVAL
    }

    pub(crate) async fn current_permit(&self) -> Result<TargetPermit, BrokerError> {
        if self.is_outdated() {
            self.refresh().await?;
        }
        Ok(self.state().exits.to_permit())
    }

    fn replace_lookups(&self, lookups: BTreeMap<String, R::Lookup>) {
        let state = &mut *self.state();
        for (name, now) in &lookups {
            if state.lookups.get(name).is_some_and(|before| R::was_deleted(before, now)) {
                state.unverified.add(format!(
                    "{name:?} was deleted during the replay, so moved {} may be lost",
                    R::WORDS.messages
                ));
            }
        }
        if let Some(name) = &self.target {
            let target = &lookups[name];
            state.exits.exits = self.reader.list_exits(name, target, &self.query);
            for exit in state.exits.exits.iter().filter(|_| R::takes_messages(target)) {
                match exit.effect {
                    ExitEffect::Keeps | ExitEffect::NeedsPace(PaceRule::Room { .. }) => {}
                    // A further receiver or another DLQ pauses the run, but loses no message.
                    ExitEffect::Drops
                        if ![FindingCode::TargetFanout, FindingCode::RouteChanged].contains(&exit.code) =>
                    {
                        state.unverified.dropped = Some(exit.cause.clone());
                    }
                    _ => state.unverified.add(exit.cause.clone()),
                }
            }
        }
        state.lookups = lookups;
        state.read_at = Instant::now();
    }
}

impl<R: TargetReader> ExitWatch for PolledWatch<R> {
    fn current(&self) -> TargetExits {
        self.state().exits.clone()
    }

    fn unverified(&self) -> UnverifiedExits {
        self.state().unverified.clone()
    }

    fn add(&self, message: &Outgoing) {
        if self.reader.add(message) {
            self.state().revision += 1;
        }
    }

    fn add_over_limit(&self) {}

    fn reserve_duplicate_room(&self) {}

    fn revision(&self) -> u64 {
        self.state().revision
    }

    fn refresh(&self) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move {
            let mut lookups = BTreeMap::new();
            for name in self.target.iter().chain(&self.query.limit_queue) {
                lookups.insert(name.clone(), self.reader.look_up(name).await?);
            }
            self.replace_lookups(lookups);
            Ok(())
        })
    }
}

impl<R: TargetReader> QueueRoom for PolledWatch<R> {
    fn exits(&self) -> TargetExits {
        self.current()
    }

    fn permit(&self, _: OutgoingMessages, _: RunDepth) -> BoxFuture<'_, Result<TargetPermit, BrokerError>> {
        Box::pin(self.current_permit())
    }
}
