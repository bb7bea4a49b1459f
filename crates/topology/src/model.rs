//! The broker's objects, as Redrive declares and observes them.
//!
//! Keys stay structs and arguments stay typed from the specification to the
//! wire: an integer never becomes a string or a float on the way, because the
//! broker treats `30000`, `"30000"` and `3e4` as three different arguments.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, LazyLock};

use litemap::LiteMap;
use serde::Serialize;

/// A typed value of an argument or a policy key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(untagged)]
pub enum Arg {
    /// A boolean.
    Bool(bool),
    /// An integer. Redrive writes no other kind of number.
    Int(i64),
    /// A string.
    Str(String),
    /// Any other value that a broker reports (floats, tables, lists), as JSON. It is only compared, shown and written
    /// back unchanged.
    Other(String),
}

impl fmt::Display for Arg {
    /// Strings keep their quotes, so that `30000` and `"30000"` look different.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool(value) => write!(f, "{value}"),
            Self::Int(value) => write!(f, "{value}"),
            Self::Str(value) => write!(f, "{value:?}"),
            Self::Other(value) => write!(f, "{value}"),
        }
    }
}

impl From<serde_json::Value> for Arg {
    fn from(value: serde_json::Value) -> Self {
        match value {
            serde_json::Value::Bool(value) => Self::Bool(value),
            serde_json::Value::String(value) => Self::Str(value),
            // `is_i64` is false for 3e4, which is a float to the broker as well.
            serde_json::Value::Number(number) if number.is_i64() => {
                number.as_i64().map_or_else(|| Self::Other(number.to_string()), Self::Int)
            }
            other => Self::Other(other.to_string()),
        }
    }
}

impl From<&Arg> for serde_json::Value {
    /// An integer stays an integer (IMM-02, IMM-03).
    fn from(value: &Arg) -> Self {
        match value {
            Arg::Bool(value) => Self::from(*value),
            Arg::Int(value) => Self::from(*value),
            Arg::Str(value) => Self::from(value.as_str()),
            Arg::Other(text) => serde_json::from_str(text).unwrap_or_else(|_| text.as_str().into()),
        }
    }
}

impl From<i64> for Arg {
    fn from(value: i64) -> Self {
        Self::Int(value)
    }
}

impl From<bool> for Arg {
    fn from(value: bool) -> Self {
        Self::Bool(value)
    }
}

impl From<&str> for Arg {
    fn from(value: &str) -> Self {
        Self::Str(value.to_owned())
    }
}

/// Arguments of a queue, exchange or binding, or the definition of a policy.
///
/// Clones share their entries until one is changed: a vhost of a thousand pipelines has tens of thousands of bindings
/// with a few different arguments. A sorted list takes a third of the memory of a B-tree, whose smallest node has room
/// for eleven entries.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Args(Arc<Entries>);

type Entries = LiteMap<String, Arg>;

impl Args {
    /// No arguments.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }
}

impl Default for Args {
    /// All empty `Args` share one allocation, since most bindings have no arguments.
    fn default() -> Self {
        static EMPTY: LazyLock<Arc<Entries>> = LazyLock::new(Arc::default);
        Self(EMPTY.clone())
    }
}

impl Deref for Args {
    type Target = Entries;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Args {
    fn deref_mut(&mut self) -> &mut Self::Target {
        Arc::make_mut(&mut self.0)
    }
}

impl FromIterator<(String, Arg)> for Args {
    fn from_iter<I: IntoIterator<Item = (String, Arg)>>(arguments: I) -> Self {
        Self(Arc::new(arguments.into_iter().collect()))
    }
}

impl<const N: usize> From<[(String, Arg); N]> for Args {
    fn from(arguments: [(String, Arg); N]) -> Self {
        arguments.into_iter().collect()
    }
}

impl IntoIterator for Args {
    type Item = (String, Arg);
    type IntoIter = <Entries as IntoIterator>::IntoIter;

    fn into_iter(self) -> Self::IntoIter {
        Arc::unwrap_or_clone(self.0).into_iter()
    }
}

impl<'a> IntoIterator for &'a Args {
    type Item = (&'a String, &'a Arg);
    type IntoIter = <&'a Entries as IntoIterator>::IntoIter;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

impl Serialize for Args {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}

/// The type of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum QueueType {
    /// Replicated; the only type with at-least-once dead-lettering.
    Quorum,
    /// Not replicated; dead-letters at most once.
    Classic,
    /// A stream, or a type from a plugin. Redrive observes these, but never declares them.
    Stream,
}

impl QueueType {
    /// The value of `x-queue-type`.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Quorum => "quorum",
            Self::Classic => "classic",
            Self::Stream => "stream",
        }
    }
}

impl fmt::Display for QueueType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A queue to declare: always durable, never exclusive or auto-delete, always
/// with an explicit `x-queue-type` among its arguments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Queue {
    /// Its name, at most 255 bytes.
    pub name: String,
    /// Its type, which `arguments` repeats.
    #[serde(rename = "type")]
    pub kind: QueueType,
    /// Its arguments.
    pub arguments: Args,
}

/// An exchange to declare: always durable, never auto-delete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Exchange {
    /// Its name, at most 255 bytes.
    pub name: String,
    /// Its type, such as `topic`, `headers` or `x-random`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Whether it is internal, so that clients can't publish to it.
    pub internal: bool,
    /// Its arguments.
    pub arguments: Args,
}

/// The destination of a binding.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Destination {
    /// A queue.
    Queue(String),
    /// Another exchange.
    Exchange(String),
}

impl Destination {
    /// The name of the queue or exchange.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Queue(name) | Self::Exchange(name) => name,
        }
    }

    /// Its key in an inventory.
    #[must_use]
    pub fn key(&self) -> ObjectKey {
        match self {
            Self::Queue(name) => ObjectKey::Queue(name.clone()),
            Self::Exchange(name) => ObjectKey::Exchange(name.clone()),
        }
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Queue(name) => write!(f, "queue {name}"),
            Self::Exchange(name) => write!(f, "exchange {name}"),
        }
    }
}

/// A binding; the broker identifies it by all four fields together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Binding {
    /// The exchange that routes.
    pub source: String,
    /// Where matching messages go.
    pub destination: Destination,
    /// The routing key.
    pub routing_key: String,
    /// The arguments; a headers exchange matches by them.
    pub arguments: Args,
}

impl fmt::Display for Binding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} -> {}", self.source, self.destination)?;
        if !self.routing_key.is_empty() {
            write!(f, " key {:?}", self.routing_key)?;
        }
        write_args(f, &self.arguments)
    }
}

/// One of the user's bindings of the work queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct BindingSpec {
    /// The exchange.
    pub exchange: String,
    /// The routing key.
    pub routing_key: String,
    /// The arguments; a headers exchange matches by them.
    pub arguments: Args,
}

impl BindingSpec {
    /// A binding without arguments.
    #[must_use]
    pub fn new(exchange: impl Into<String>, routing_key: impl Into<String>) -> Self {
        Self { exchange: exchange.into(), routing_key: routing_key.into(), arguments: Args::new() }
    }

    /// This binding with the given work queue as its destination.
    #[must_use]
    pub fn to_queue(&self, queue: &str) -> Binding {
        let Self { exchange, routing_key, arguments } = self.clone();
        Binding {
            source: exchange,
            destination: Destination::Queue(queue.to_owned()),
            routing_key,
            arguments,
        }
    }
}

impl From<&Binding> for BindingSpec {
    fn from(binding: &Binding) -> Self {
        let Binding { source, routing_key, arguments, .. } = binding.clone();
        Self { exchange: source, routing_key, arguments }
    }
}

/// Which objects a policy may apply to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ApplyTo {
    /// Queues and exchanges.
    All,
    /// Queues of every type.
    Queues,
    /// Exchanges.
    Exchanges,
    /// Quorum queues.
    QuorumQueues,
    /// Classic queues.
    ClassicQueues,
    /// Streams.
    Streams,
}

impl ApplyTo {
    /// The value that the management API takes.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::All => "all",
            Self::Queues => "queues",
            Self::Exchanges => "exchanges",
            Self::QuorumQueues => "quorum_queues",
            Self::ClassicQueues => "classic_queues",
            Self::Streams => "streams",
        }
    }

    /// The narrowest choice that covers queues of this type.
    #[must_use]
    pub fn queues_of(kind: QueueType) -> Self {
        match kind {
            QueueType::Quorum => Self::QuorumQueues,
            QueueType::Classic => Self::ClassicQueues,
            QueueType::Stream => Self::Streams,
        }
    }
}

/// A user or operator policy.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub struct Policy {
    /// Its name, unique in its vhost.
    pub name: String,
    /// The regular expression that queue or exchange names are searched with.
    pub pattern: String,
    /// What it may apply to.
    #[serde(rename = "apply-to")]
    pub apply_to: ApplyTo,
    /// The highest priority among matching policies wins.
    pub priority: i64,
    /// Its keys.
    pub definition: Args,
}

impl fmt::Display for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} on {} {:?} priority {}",
            self.name,
            self.apply_to.as_str(),
            self.pattern,
            self.priority
        )?;
        write_args(f, &self.definition)
    }
}

/// Writes ` {key: value, …}`, or nothing for an empty map.
pub(crate) fn write_args(f: &mut fmt::Formatter<'_>, arguments: &Args) -> fmt::Result {
    if arguments.is_empty() {
        return Ok(());
    }
    f.write_str(" {")?;
    for (index, (key, value)) in arguments.iter().enumerate() {
        let separator = if index == 0 { "" } else { ", " };
        write!(f, "{separator}{key}: {value}")?;
    }
    f.write_str("}")
}

/// The identifier of an object in a vhost and in an inventory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub enum ObjectKey {
    /// A queue, by name.
    Queue(String),
    /// An exchange, by name.
    Exchange(String),
    /// A policy, by name.
    Policy(String),
    /// One of the user's bindings of the work queue.
    Binding(BindingSpec),
}

impl ObjectKey {
    /// The queue or exchange that it names.
    #[must_use]
    pub fn destination(&self) -> Option<Destination> {
        match self {
            Self::Queue(name) => Some(Destination::Queue(name.clone())),
            Self::Exchange(name) => Some(Destination::Exchange(name.clone())),
            Self::Policy(_) | Self::Binding { .. } => None,
        }
    }

    /// The object's name; for a binding, the name of its exchange.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Queue(name) | Self::Exchange(name) | Self::Policy(name) => name,
            Self::Binding(binding) => &binding.exchange,
        }
    }
}

impl fmt::Display for ObjectKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Queue(name) => write!(f, "queue {name}"),
            Self::Exchange(name) => write!(f, "exchange {name}"),
            Self::Policy(name) => write!(f, "policy {name}"),
            Self::Binding(BindingSpec { exchange, routing_key, arguments }) => {
                write!(f, "binding {exchange} key {routing_key:?}")?;
                write_args(f, arguments)
            }
        }
    }
}

/// The argument that gives a classic queue priorities. No policy can set it.
pub const PRIORITIES: &str = "x-max-priority";
