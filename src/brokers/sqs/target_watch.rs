//! Keeps the exits of the queues or the function to which a run writes current.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::Instant;

use super::client::SqsClient;
use super::leases::lock;
use super::target_exits::{TargetLookup, list_target_exits};
use crate::brokers::interface::{BrokerError, ExitWatch, QueueRoom};
use crate::replay::exits::{
    ExitEffect, ExitQuery, OutgoingMessages, RunDepth, TargetExits, TargetPermit, UnverifiedExits,
};
use crate::replay::message::Outgoing;
use crate::replay::sqs::{MAX_MESSAGE_BYTES, NewMessage, SendTarget, function_name, is_fifo};
use crate::replay::topic::to_permit;

/// How long a read of the settings permits messages to move.
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct TargetWatch {
    client: SqsClient,
    query: ExitQuery,
    /// `None` for a discard.
    target: Option<String>,
    state: Mutex<WatchedTargets>,
}

#[derive(Default)]
struct WatchedTargets {
    lookups: BTreeMap<String, TargetLookup>,
    read_at: Option<Instant>,
    exits: TargetExits,
    unverified: UnverifiedExits,
}

impl TargetWatch {
    pub(super) async fn open(client: SqsClient, query: ExitQuery) -> Result<Self, BrokerError> {
        let target = query.target.only_queue(&[]);
        let mut state = WatchedTargets::default();
        state.exits.targets.extend(target.clone());
        let watch = Self { client, query, target, state: Mutex::new(state) };
        watch.refresh().await?;
        Ok(watch)
    }

    /// The target by the last read.
    pub(super) fn target(&self) -> Option<TargetLookup> {
        lock(&self.state).lookups.get(self.target.as_ref()?).cloned()
    }

    pub(super) fn failure_time(&self) -> Option<Duration> {
        self.target()?.failure_time(&self.query)
    }

    pub(super) fn send_target(&self, queue: &str) -> SendTarget {
        let limit = lock(&self.state).lookups.get(queue).and_then(|found| found.queue()?.max_message_size);
        SendTarget { is_fifo: is_fifo(queue), max_bytes: limit.unwrap_or(MAX_MESSAGE_BYTES) }
    }

    /// The rewrite has already checked the payload for a function.
    pub(super) fn can_publish(&self, message: &Outgoing) -> bool {
        let Outgoing { routing_key: name, properties, body, .. } = message;
        if self.query.limit_queue.as_ref() == Some(name) && self.storage_problem(name).is_some() {
            return false;
        }
        function_name(name).is_some() || NewMessage::check(properties, body, self.send_target(name)).is_ok()
    }

    pub(super) fn originals_problem(&self) -> Option<&'static str> {
        self.storage_problem(self.query.originals_queue.as_ref()?)
    }

    fn storage_problem(&self, queue: &str) -> Option<&'static str> {
        lock(&self.state).lookups.get(queue)?.storage_problem(&self.query)
    }

    pub(super) fn is_outdated(&self) -> bool {
        lock(&self.state).read_at.is_none_or(|time| time.elapsed() >= REFRESH_INTERVAL)
    }

    pub(super) async fn current_permit(&self) -> Result<TargetPermit, BrokerError> {
        if self.is_outdated() {
            self.refresh().await?;
        }
        Ok(match self.originals_problem() {
            Some(why) => TargetPermit::Unsafe(format!("the queue for the originals {why}")),
            None => to_permit(&lock(&self.state).exits),
        })
    }

    async fn look_up(&self, name: &str) -> Result<TargetLookup, BrokerError> {
        let found = match function_name(name) {
            Some(function) => self.client.check_invoke(function).await.map(|()| TargetLookup::Function),
            None => self.client.describe(name).await.map(TargetLookup::Queue),
        };
        match found {
            Err(BrokerError::NotFound { .. }) => Ok(TargetLookup::Missing),
            Err(BrokerError::Forbidden { .. }) => Ok(TargetLookup::Forbidden),
            found => found,
        }
    }

    fn replace_lookups(&self, lookups: BTreeMap<String, TargetLookup>) {
        let state = &mut *lock(&self.state);
        for (name, now) in &lookups {
            if *now == TargetLookup::Missing && state.lookups.get(name).is_some_and(TargetLookup::exists) {
                state.unverified.add(format!("{name:?} was deleted during the replay"));
            }
        }
        if let Some(name) = &self.target {
            let target = &lookups[name];
            state.exits.exits = list_target_exits(name, target, &self.query);
            // A target that refuses messages loses none.
            for exit in state.exits.exits.iter().filter(|_| target.exists()) {
                match exit.effect {
                    ExitEffect::Drops => state.unverified.dropped = Some(exit.cause.clone()),
                    _ => state.unverified.add(exit.cause.clone()),
                }
            }
        }
        state.lookups = lookups;
        state.read_at = Some(Instant::now());
    }
}

/// The exits are the same for all messages.
impl ExitWatch for TargetWatch {
    fn current(&self) -> TargetExits {
        lock(&self.state).exits.clone()
    }

    fn unverified(&self) -> UnverifiedExits {
        lock(&self.state).unverified.clone()
    }

    fn add(&self, _: &Outgoing) {}

    fn add_over_limit(&self) {}

    fn reserve_duplicate_room(&self) {}

    fn revision(&self) -> u64 {
        0
    }

    fn refresh(&self) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move {
            let mut lookups = BTreeMap::new();
            for name in self.target.iter().chain(&self.query.originals_queue).chain(&self.query.limit_queue) {
                lookups.insert(name.clone(), self.look_up(name).await?);
            }
            self.replace_lookups(lookups);
            Ok(())
        })
    }
}

impl QueueRoom for TargetWatch {
    fn exits(&self) -> TargetExits {
        self.current()
    }

    fn permit(&self, _: OutgoingMessages, _: RunDepth) -> BoxFuture<'_, Result<TargetPermit, BrokerError>> {
        Box::pin(self.current_permit())
    }
}
