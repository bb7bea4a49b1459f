//! A pipeline's spec, with defaults applied but not yet validated.
//!
//! These are the topology's own types: they know neither Kubernetes nor HTTP.
//! Durations are milliseconds.

pub use super::model::BindingSpec;
use super::model::{Args, QueueType};

/// The identity of a pipeline. An ownership marker consists of its cluster, namespace, name and UID.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Identity {
    /// The id of the Kubernetes cluster (UID of the namespace `kube-system`).
    pub cluster: String,
    /// The namespace of the resource.
    pub namespace: String,
    /// The name of the resource.
    pub name: String,
    /// The UID of the resource. A recreated resource has a new one.
    pub uid: String,
    /// Pipelines whose objects it takes over, by cluster, namespace and name.
    pub previous_owners: Vec<[String; 3]>,
}

impl Identity {
    /// Its own name and those of its previous owners. Its own is included because a pipeline takes over the objects of
    /// a deleted pipeline with the same name.
    pub fn all_names(&self) -> impl Iterator<Item = [&str; 3]> {
        let previous = self.previous_owners.iter().map(|name| name.each_ref().map(String::as_str));
        std::iter::once([self.cluster.as_str(), &self.namespace, &self.name]).chain(previous)
    }

    /// Whether it takes over the objects of the pipeline with this name.
    #[must_use]
    pub fn replaces(&self, name: [&str; 3]) -> bool {
        self.all_names().any(|known| known == name)
    }
}

/// A pipeline as its resource describes it.
#[derive(Clone, Debug, PartialEq)]
pub struct PipelineSpec {
    /// The work queue, its exchange and its bindings.
    pub source: SourceSpec,
    /// Whether the broker or the application sends messages to the retry queues.
    pub mode: Mode,
    /// The retry delays; ignored in the modes Native and None.
    pub delays: Delays,
    /// Spreads each delay over several queues.
    pub jitter: Option<JitterSpec>,
    /// The name template of the retry queues, such as `{queue}.retry.{attempt}`.
    pub retry_template: String,
    /// The number of the first tier in names.
    pub number_from: u32,
    /// Type of the retry queues.
    pub retry_type: QueueType,
    /// Initial group size of the retry queues.
    pub retry_group_size: Option<i64>,
    /// The dead-letter queue, quarantine queues and parking lot.
    pub dead_letter: DeadLetterSpec,
    /// Where the tunable values are set.
    pub settings: SettingsSpec,
    /// Whether to merge the keys of an External work queue's existing policy.
    pub merge_policy: bool,
    /// Whether replays keep their originals in the pipeline's own queue of originals.
    pub keeps_originals: bool,
    /// Whether consumers report samples of their errors.
    pub has_recent_errors: bool,
}

/// Who declares the work queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceOwnership {
    /// Redrive declares it.
    Managed,
    /// Redrive or the application, whichever comes first.
    Shared,
    /// The application declares it; it must already exist.
    External,
}

impl SourceOwnership {
    /// Whether Redrive declares the queue where it is missing.
    #[must_use]
    pub fn declares(self) -> bool {
        self != Self::External
    }

    /// Whether the application may declare the queue, so that all settings are applied by policy.
    #[must_use]
    pub fn uses_policy(self) -> bool {
        self != Self::Managed
    }
}

/// The work queue.
#[derive(Clone, Debug, PartialEq)]
pub struct SourceSpec {
    /// Who declares it.
    pub ownership: SourceOwnership,
    /// Its name.
    pub queue: String,
    /// Its type.
    pub kind: QueueType,
    /// The maximum number of messages before publishes are rejected.
    pub max_length: Option<i64>,
    /// The maximum size of its message bodies, in bytes, before publishers are refused.
    pub max_length_bytes: Option<i64>,
    /// Its highest priority (classic only).
    pub max_priority: Option<i64>,
    /// How long a message may wait before it goes to the DLQ, in milliseconds.
    pub message_ttl: Option<i64>,
    /// How long a consumer may hold a message, in milliseconds.
    pub consumer_timeout: Option<i64>,
    /// Whether one consumer at a time is active.
    pub single_active_consumer: bool,
    /// Initial group size.
    pub group_size: Option<i64>,
    /// An exchange to declare for it.
    pub exchange: Option<ExchangeSpec>,
    /// Its bindings.
    pub bindings: Vec<BindingSpec>,
    /// Whether bindings that are not listed are drift.
    pub exclusive_bindings: bool,
    /// Crashes and requeues before a message counts as poison (quorum only);
    /// `None` if the user did not set it.
    pub delivery_limit: Option<i64>,
}

impl SourceSpec {
    /// Whether it has a limit at which it refuses publishers.
    #[must_use]
    pub fn is_limited(&self) -> bool {
        self.max_length.is_some() || self.max_length_bytes.is_some()
    }
}

/// The user's exchange.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExchangeSpec {
    /// Its name.
    pub name: String,
    /// Its type.
    pub kind: String,
}

/// Whether the broker or the application sends messages to the retry queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// The broker; consumers only reject.
    Broker,
    /// The client library, which publishes to the retry queues itself.
    Application,
    /// The work queue itself, by delayed retry (4.3.1 and newer).
    Native {
        /// The first delay, in milliseconds.
        min: i64,
        /// The largest delay, in milliseconds.
        max: i64,
        /// Failed deliveries before a message is dead-lettered.
        attempts: i64,
    },
    /// No retries.
    None,
}

impl Mode {
    /// Whether the mode has retry queues.
    #[must_use]
    pub fn has_tiers(self) -> bool {
        matches!(self, Self::Broker | Self::Application)
    }
}

/// The retry delays, in milliseconds.
#[derive(Clone, Debug, PartialEq)]
pub enum Delays {
    /// An explicit list.
    List(Vec<i64>),
    /// Growing by a factor up to a maximum.
    Backoff {
        /// The first delay.
        initial: i64,
        /// The multiplier from one delay to the next.
        factor: f64,
        /// The upper limit of a delay.
        max: i64,
        /// The number of delays.
        steps: u32,
    },
}

/// Spreads a delay by ± `percent` over `shards` queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JitterSpec {
    /// How far the delays spread, 0 to 100.
    pub percent: u32,
    /// The number of queues per delay.
    pub shards: u32,
}

/// The dead-letter queue, quarantine queues and parking lot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetterSpec {
    /// Whether the application declares the DLQ and the route to it, so that Redrive changes neither.
    pub is_external: bool,
    /// Template of the DLQ's name.
    pub template: String,
    /// Templates for the names of further External queues with dead letters of the work queue.
    pub additional_queues: Vec<String>,
    /// How long messages are kept, in milliseconds; `None`: for ever.
    pub retention: Option<i64>,
    /// Type of the DLQ, the quarantine queues and the parking lot.
    pub kind: QueueType,
    /// Their initial group size.
    pub group_size: Option<i64>,
    /// The maximum number of messages before the DLQ rejects further ones.
    pub max_length: Option<i64>,
    /// The quarantine categories. The first match wins; other dead letters go to the DLQ.
    pub quarantine: Vec<QuarantineSpec>,
    /// Whether there is a parking lot, for long-term storage of dead letters.
    pub parking_lot: bool,
}

/// A quarantine category: any of the reasons, and all of the headers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuarantineSpec {
    /// Its name.
    pub name: String,
    /// Reasons of the last death, such as `delivery_limit`; empty: any.
    pub reasons: Vec<String>,
    /// Headers that must all be equal; empty: any.
    pub headers: Args,
}

/// Where the tunable values are set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingsSpec {
    /// In policies, which can be changed at any time.
    Policy {
        /// The priority of Redrive's policies.
        priority: i64,
    },
    /// In queue arguments, which can't be changed later.
    Arguments,
}
