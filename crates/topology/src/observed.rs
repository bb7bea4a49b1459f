//! The objects in a vhost, normalised from the broker's responses.
//!
//! A snapshot serves every pipeline that shares its endpoint, vhost and credentials. A key that the broker left out is
//! unknown, never zero.

use std::cmp::Ordering;
use std::collections::hash_map::DefaultHasher;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::ops::Range;

use super::model::{Arg, Args, Binding, Destination, Exchange, Policy, Queue, QueueType};
use super::names::OWNER_EXCHANGE;
use super::outage::QueueOutage;
use crate::change_list::Step;

/// Version and capabilities of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerFacts {
    /// Major, minor, patch.
    pub version: (u32, u32, u32),
    /// Exchange types that the broker knows.
    pub exchange_types: BTreeSet<String>,
}

/// A queue as observed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedQueue {
    /// Its type.
    pub kind: QueueType,
    /// Whether it survives a restart of the broker.
    pub durable: bool,
    /// Whether it is deleted when its last consumer is gone.
    pub auto_delete: bool,
    /// Whether it belongs to one connection.
    pub exclusive: bool,
    /// Its arguments, without `x-queue-type`, which `kind` holds.
    pub arguments: Args,
    /// How many messages it holds.
    pub totals: Totals,
}

/// Message counts; `None` means that the broker did not report one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Totals {
    /// Ready, unacknowledged, delayed and waiting for dead-lettering together.
    pub messages: Option<i64>,
    /// Ready for delivery.
    pub ready: Option<i64>,
    /// Delivered and not settled.
    pub unacknowledged: Option<i64>,
}

impl Totals {
    /// Messages that are neither ready nor delivered: dead letters that wait for their next
    /// queue and, in mode Native, delayed retries.
    #[must_use]
    pub fn waiting(self) -> Option<i64> {
        Some(self.messages? - self.ready? - self.unacknowledged?)
    }

    /// Whether the broker reported that the queue holds no messages at all. A missing
    /// count is no proof.
    #[must_use]
    pub fn proven_empty(self) -> bool {
        self.messages == Some(0) && self.ready == Some(0) && self.unacknowledged == Some(0)
    }
}

impl ObservedQueue {
    /// Whether its arguments dead-letter directly to this queue, as those of a retry queue in mode Application do.
    #[must_use]
    pub fn leads_to(&self, queue: &str) -> bool {
        let is =
            |key: &str, text: &str| matches!(self.arguments.get(key), Some(Arg::Str(found)) if found == text);
        is("x-dead-letter-exchange", "") && is("x-dead-letter-routing-key", queue)
    }

    /// The state of a newly declared queue.
    fn fresh(queue: &Queue) -> Self {
        let mut arguments = queue.arguments.clone();
        arguments.remove("x-queue-type");
        let totals = Totals { messages: Some(0), ready: Some(0), unacknowledged: Some(0) };
        Self { kind: queue.kind, durable: true, auto_delete: false, exclusive: false, arguments, totals }
    }
}

/// Why a quorum queue has no leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leaderless {
    /// All its members have an empty log, whose first entry would be the election.
    NeverElected,
    /// It has a leader that has not received the queue's settings, and no message either. On RabbitMQ 4.0 it would
    /// take messages without applying its message TTL.
    NotConfigured,
    /// A member has no process although all nodes are running, and no other member has seen an election.
    NotStarted,
    /// A node is down, or an election is in progress.
    Undecided,
}

/// An exchange as observed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ObservedExchange {
    /// Its type.
    pub kind: String,
    /// Whether it survives a restart of the broker.
    pub durable: bool,
    /// Whether it is deleted when its last binding is removed.
    pub auto_delete: bool,
    /// Whether it is internal, so that clients can't publish to it.
    pub internal: bool,
    /// Its arguments.
    pub arguments: Args,
}

impl ObservedExchange {
    /// The state of a newly declared exchange.
    fn fresh(exchange: &Exchange) -> Self {
        Self {
            kind: exchange.kind.clone(),
            durable: true,
            auto_delete: false,
            internal: exchange.internal,
            arguments: exchange.arguments.clone(),
        }
    }
}

/// Everything in one vhost that can matter to a pipeline.
#[derive(Clone, Debug, Default)]
pub struct Observed {
    /// Queues by name.
    pub queues: BTreeMap<String, ObservedQueue>,
    /// Queues that have lost too many of their nodes: they exist, but their message counts are unknown.
    pub unavailable: BTreeSet<String>,
    /// Queues that were verified and have no leader.
    pub leaderless: BTreeMap<String, Leaderless>,
    /// Exchanges by name.
    pub exchanges: BTreeMap<String, ObservedExchange>,
    /// User policies.
    pub policies: Vec<Policy>,
    /// Operator policies; `None` where the credentials may not read them.
    pub operator_policies: Option<Vec<Policy>>,
    /// The vhost's default queue type, if it was read.
    pub default_queue_type: Option<QueueType>,
    /// The vhost's limit `max-queues`, if it was read.
    pub max_queues: Option<usize>,
    /// The version of the broker that was read.
    pub version: Option<(u32, u32, u32)>,
    /// The queues that are down with their nodes.
    pub outages: BTreeMap<String, QueueOutage>,
    /// The bindings, sorted by destination.
    bindings: Vec<Binding>,
    /// Each destination's range in `bindings`.
    destinations: KeyIndex,
    /// Indexes into `bindings`, grouped by source exchange.
    by_source: Vec<usize>,
    /// Each source exchange's range in `by_source`.
    sources: KeyIndex,
    /// Indexes of the ownership markers in `bindings`, grouped by owner.
    by_owner: Vec<usize>,
    /// Each owner's range in `by_owner`.
    owners: KeyIndex,
}

impl Observed {
    /// Replaces the vhost's bindings. Those of the default exchange are left out, since every queue has one and it
    /// can't be changed.
    pub fn set_bindings(&mut self, bindings: impl IntoIterator<Item = Binding>) {
        self.bindings = bindings.into_iter().filter(|binding| !binding.source.is_empty()).collect();
        self.bindings.sort_by(by_destination);
        self.bindings.dedup();
        self.bindings.shrink_to_fit();
        let bindings = &self.bindings;
        self.destinations = KeyIndex::new(bindings.iter().map(|binding| &binding.destination));
        (self.by_source, self.sources) = grouped(0..bindings.len(), |index| bindings[index].source.as_str());
        let markers = (0..bindings.len()).filter(|index| bindings[*index].source == OWNER_EXCHANGE);
        (self.by_owner, self.owners) = grouped(markers, |index| owner_name(&bindings[index]));
    }

    /// Adds bindings.
    pub fn add_bindings(&mut self, more: impl IntoIterator<Item = Binding>) {
        let mut bindings = std::mem::take(&mut self.bindings);
        bindings.extend(more);
        self.set_bindings(bindings);
    }

    /// Applies the steps that declare, bind, unbind or write policies, and ignores all others. The steps must not both
    /// create and remove the same binding.
    pub fn advance<'a>(&mut self, steps: impl IntoIterator<Item = &'a Step>) {
        let mut bindings = std::mem::take(&mut self.bindings);
        let mut unbound = BTreeSet::new();
        let mut policies = BTreeMap::new();
        for step in steps {
            match step {
                Step::CreateQueue { queue, marker } => {
                    self.queues.insert(queue.name.clone(), ObservedQueue::fresh(queue));
                    bindings.push(marker.clone());
                }
                Step::CreateExchange { exchange, marker } => {
                    self.exchanges.insert(exchange.name.clone(), ObservedExchange::fresh(exchange));
                    bindings.extend(marker.clone());
                }
                Step::Bind(binding) | Step::Mark(binding) => bindings.push(binding.clone()),
                Step::Unbind(binding) => drop(unbound.insert(binding)),
                Step::SetPolicy(policy) => drop(policies.insert(&policy.name, policy)),
                Step::Unmark(_) | Step::ClearPolicy(_) | Step::DeleteQueue(_) | Step::DeleteExchange(_) => {}
            }
        }
        bindings.retain(|found| !unbound.contains(found));
        self.policies.retain(|found| !policies.contains_key(&found.name));
        self.policies.extend(policies.into_values().cloned());
        self.set_bindings(bindings);
    }

    /// Hashes all objects, without the message counts of queues.
    pub fn hash_objects(&self, hasher: &mut impl Hasher) {
        for (name, queue) in &self.queues {
            let ObservedQueue { kind, durable, auto_delete, exclusive, arguments, totals: _ } = queue;
            (name, kind, durable, auto_delete, exclusive, arguments).hash(hasher);
        }
        let Self {
            unavailable, exchanges, policies, operator_policies, default_queue_type, bindings, ..
        } = self;
        (unavailable, exchanges, policies, operator_policies, default_queue_type, bindings).hash(hasher);
    }

    /// All bindings except those of the default exchange.
    #[must_use]
    pub fn bindings(&self) -> &[Binding] {
        &self.bindings
    }

    /// The bindings of an exchange.
    pub fn bindings_from<'a>(&'a self, exchange: &str) -> impl Iterator<Item = &'a Binding> + use<'a> {
        let is_source = |place: usize| self.bindings[self.by_source[place]].source == exchange;
        let places = self.sources.find(exchange, is_source);
        self.by_source[places].iter().map(|index| &self.bindings[*index])
    }

    /// The ownership markers with this cluster, namespace and name, for any UID.
    pub fn markers_of_name<'a>(&'a self, name: [&str; 3]) -> impl Iterator<Item = &'a Binding> + use<'a> {
        let owner = Some(name);
        let is_owner = |place: usize| owner_name(&self.bindings[self.by_owner[place]]) == owner;
        let places = self.owners.find(&owner, is_owner);
        self.by_owner[places].iter().map(|index| &self.bindings[*index])
    }

    /// The bindings that lead to a queue or exchange.
    pub fn bindings_to(&self, destination: &Destination) -> std::slice::Iter<'_, Binding> {
        self.sorted_bindings_to(destination).iter()
    }

    fn sorted_bindings_to(&self, destination: &Destination) -> &[Binding] {
        let is_destination = |place: usize| self.bindings[place].destination == *destination;
        &self.bindings[self.destinations.find(destination, is_destination)]
    }

    /// Whether exactly this binding exists.
    #[must_use]
    pub fn has_binding(&self, wanted: &Binding) -> bool {
        self.sorted_bindings_to(&wanted.destination).binary_search(wanted).is_ok()
    }

    /// Whether a queue can't have held a message, because it has never had a leader. A member without a process may
    /// have a log on disk, so that counts only while the queue has no binding, not even its ownership marker.
    #[must_use]
    pub fn has_never_held_messages(&self, queue: &str) -> bool {
        match self.leaderless.get(queue) {
            Some(Leaderless::NeverElected | Leaderless::NotConfigured) => true,
            Some(Leaderless::NotStarted) => {
                self.bindings_to(&Destination::Queue(queue.to_owned())).len() == 0
            }
            Some(Leaderless::Undecided) | None => false,
        }
    }

    /// A user policy by name.
    #[must_use]
    pub fn policy(&self, name: &str) -> Option<&Policy> {
        self.policies.iter().find(|policy| policy.name == name)
    }
}

/// Cluster, namespace and name in an ownership marker.
fn owner_name(marker: &Binding) -> Option<[&str; 3]> {
    let field = |key: &str| match marker.arguments.get(key) {
        Some(Arg::Str(value)) => Some(value.as_str()),
        _ => None,
    };
    Some([field("cluster")?, field("namespace")?, field("name")?])
}

/// The order in which bindings are kept.
fn by_destination(a: &Binding, b: &Binding) -> Ordering {
    a.destination.cmp(&b.destination).then_with(|| a.cmp(b))
}

/// Groups indexes by key. Returns the reordered indexes and each key's range in them.
fn grouped<K: Hash + Ord>(
    indexes: impl Iterator<Item = usize>,
    key: impl Fn(usize) -> K,
) -> (Vec<usize>, KeyIndex) {
    let mut keys: Vec<(u64, K, usize)> = indexes
        .map(|index| {
            let key = key(index);
            (hash(&key), key, index)
        })
        .collect();
    keys.sort_unstable();
    let index = KeyIndex::new(keys.iter().map(|(_, key, _)| key));
    (keys.into_iter().map(|(.., index)| index).collect(), index)
}

/// Each key's range in a list that is grouped by key. Lookups use a hash, because names in a vhost have long common
/// prefixes, which make a binary search slow.
#[derive(Clone, Debug, Default)]
struct KeyIndex(Vec<(u64, Range<usize>)>);

impl KeyIndex {
    fn new<K: Hash + PartialEq>(keys: impl Iterator<Item = K>) -> Self {
        let mut found: Vec<(u64, Range<usize>)> = Vec::new();
        let mut last = None;
        for (place, key) in keys.enumerate() {
            match found.last_mut() {
                Some((_, places)) if last.as_ref() == Some(&key) => places.end = place + 1,
                _ => found.push((hash(&key), place..place + 1)),
            }
            last = Some(key);
        }
        found.sort_unstable_by_key(|(hash, _)| *hash);
        found.shrink_to_fit();
        Self(found)
    }

    /// The positions of a key. Two keys may have the same hash: `is_it` checks whether the key at a position matches.
    fn find(&self, key: &(impl Hash + ?Sized), is_it: impl Fn(usize) -> bool) -> Range<usize> {
        let wanted = hash(key);
        let begin = self.0.partition_point(|(hash, _)| *hash < wanted);
        let same_hash = self.0[begin..].iter().take_while(|(hash, _)| *hash == wanted);
        let mut places = same_hash.map(|(_, places)| places.clone());
        places.find(|places| is_it(places.start)).unwrap_or_default()
    }
}

fn hash(key: &(impl Hash + ?Sized)) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}
