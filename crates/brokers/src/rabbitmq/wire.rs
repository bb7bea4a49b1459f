//! The formats of the management API's responses, and the fields that Redrive keeps.

use std::collections::{BTreeSet, HashMap};

use redrive_topology::model::{ApplyTo, Arg, Args, Binding, Destination, Policy, QueueType};
use redrive_topology::observed::{Observed, ObservedExchange, ObservedQueue, Totals};
use redrive_topology::outage::QueueOutage;
use serde::de::MapAccess;
use serde_json::value::RawValue;

use super::lenient::{self, Row, Scalar, take, take_names, take_table};
use super::refusal::bounded;

/// A queue of `/api/queues`.
#[derive(Default)]
pub struct QueueRow {
    pub name: Option<String>,
    pub(super) kind: Option<String>,
    durable: Option<bool>,
    auto_delete: Option<bool>,
    exclusive: Option<bool>,
    arguments: Option<Args>,
    state: Option<String>,
    node: Option<String>,
    members: Option<BTreeSet<String>>,
    online: Option<BTreeSet<String>>,
    messages: Option<i64>,
    ready: Option<i64>,
    unacknowledged: Option<i64>,
    /// Dead letters that wait for their next queue.
    pub dead_lettering: Option<i64>,
    /// Delayed retries of the queue itself.
    pub delayed: Option<i64>,
}

impl Row for QueueRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        match key {
            "name" => take(&mut self.name, map, Scalar::text),
            "type" => take(&mut self.kind, map, Scalar::text),
            "durable" => take(&mut self.durable, map, Scalar::bool),
            "auto_delete" => take(&mut self.auto_delete, map, Scalar::bool),
            "exclusive" => take(&mut self.exclusive, map, Scalar::bool),
            "arguments" => take_table(&mut self.arguments, map),
            "state" => take(&mut self.state, map, Scalar::text),
            "node" => take(&mut self.node, map, Scalar::text),
            "members" => take_names(&mut self.members, map),
            "online" => take_names(&mut self.online, map),
            "messages" => take(&mut self.messages, map, Scalar::int),
            "messages_ready" => take(&mut self.ready, map, Scalar::int),
            "messages_unacknowledged" => take(&mut self.unacknowledged, map, Scalar::int),
            "messages_dlx" => take(&mut self.dead_lettering, map, Scalar::int),
            "messages_delayed" => take(&mut self.delayed, map, Scalar::int),
            _ => Ok(false),
        }
    }
}

impl QueueRow {
    /// The counts in the row; none for an unavailable queue (QQ-07), for which the broker reports zero.
    pub fn totals(&self) -> Totals {
        if !self.is_available() {
            return Totals::default();
        }
        Totals { messages: self.messages, ready: self.ready, unacknowledged: self.unacknowledged }
    }

    /// Whether the queue is available. It is not if its nodes are down or it has no majority.
    pub(crate) fn is_available(&self) -> bool {
        self.state.as_deref().is_none_or(|state| matches!(state, "running" | "idle" | "flow"))
    }

    /// The queue's name and its stopped nodes, if a list shows it as down.
    pub(super) fn outage(&self) -> Option<(String, QueueOutage)> {
        let outage = match (&self.members, &self.online) {
            (Some(members), Some(online)) => QueueOutage::of_members(members, online)?,
            (None, _) if self.state.as_deref() == Some("down") => {
                QueueOutage::of_node(bounded(self.node.as_ref()?))
            }
            _ => return None,
        };
        Some((self.name.clone()?, outage))
    }

    /// Whether this row of a single read lacks reliable totals. Before RabbitMQ 3.13 such a row comes from the
    /// database, and has the state `live` even if the queue is not running.
    pub(super) fn needs_listed_totals(&self) -> bool {
        let is_classic = self.kind.as_deref().is_none_or(|kind| queue_type(kind) == QueueType::Classic);
        self.state.as_deref() == Some("live") || (self.is_available() && !is_classic)
    }

    /// Takes the state and the totals from the queue's row in a list.
    pub(super) fn replace_totals(&mut self, listed: Option<&Self>) {
        if let Some(listed) = listed {
            self.state.clone_from(&listed.state);
        }
        self.set_totals(listed.map(Self::totals).unwrap_or_default());
    }

    pub(super) fn set_totals(&mut self, totals: Totals) {
        Totals { messages: self.messages, ready: self.ready, unacknowledged: self.unacknowledged } = totals;
    }

    /// Adds a queue from a list with totals. A quorum queue without totals has no leader, even if its
    /// state is `running`: a node failed while it was declared.
    pub(crate) fn add_to(self, observed: &mut Observed) {
        let available = self.is_available();
        let Some((name, queue)) = self.into_queue() else { return };
        if !available || (queue.kind == QueueType::Quorum && queue.totals.messages.is_none()) {
            observed.unavailable.insert(name.clone());
        }
        observed.queues.insert(name, queue);
    }

    /// Adds a queue from a list without totals.
    pub(super) fn add_declaration(self, observed: &mut Observed) {
        observed.outages.extend(self.outage());
        observed.queues.extend(self.into_queue());
    }

    /// Adds a queue that the list with totals leaves out, as it does with unavailable queues.
    pub(crate) fn add_left_out(self, observed: &mut Observed) {
        observed.outages.extend(self.outage());
        let Some((name, queue)) = self.into_queue() else { return };
        if !observed.queues.contains_key(&name) {
            observed.unavailable.insert(name.clone());
            observed.queues.insert(name, ObservedQueue { totals: Totals::default(), ..queue });
        }
    }

    /// Name and queue, or `None` if the row has no name.
    pub(crate) fn into_queue(self) -> Option<(String, ObservedQueue)> {
        let totals = self.totals();
        let mut arguments = self.arguments.unwrap_or_default();
        let argument = match arguments.remove("x-queue-type") {
            Some(Arg::Str(text)) => Some(text),
            _ => None,
        };
        let kind = self.kind.or(argument).as_deref().map_or(QueueType::Classic, queue_type);
        let queue = ObservedQueue {
            kind,
            durable: self.durable.unwrap_or_default(),
            auto_delete: self.auto_delete.unwrap_or_default(),
            exclusive: self.exclusive.unwrap_or_default(),
            arguments,
            totals,
        };
        Some((self.name?, queue))
    }
}

pub(super) fn queue_type(name: &str) -> QueueType {
    match name {
        "quorum" | "rabbit_quorum_queue" => QueueType::Quorum,
        "classic" | "rabbit_classic_queue" => QueueType::Classic,
        _ => QueueType::Stream,
    }
}

/// An exchange of `/api/exchanges`.
#[derive(Default)]
pub(crate) struct ExchangeRow {
    name: Option<String>,
    kind: Option<String>,
    durable: Option<bool>,
    auto_delete: Option<bool>,
    internal: Option<bool>,
    arguments: Option<Args>,
}

impl Row for ExchangeRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        match key {
            "name" => take(&mut self.name, map, Scalar::text),
            "type" => take(&mut self.kind, map, Scalar::text),
            "durable" => take(&mut self.durable, map, Scalar::bool),
            "auto_delete" => take(&mut self.auto_delete, map, Scalar::bool),
            "internal" => take(&mut self.internal, map, Scalar::bool),
            "arguments" => take_table(&mut self.arguments, map),
            _ => Ok(false),
        }
    }
}

impl ExchangeRow {
    /// Name and exchange; `None` for the default exchange, which has no owner.
    pub(crate) fn into_exchange(self) -> Option<(String, ObservedExchange)> {
        let name = self.name.filter(|name| !name.is_empty())?;
        let exchange = ObservedExchange {
            kind: self.kind.unwrap_or_default(),
            durable: self.durable.unwrap_or_default(),
            auto_delete: self.auto_delete.unwrap_or_default(),
            internal: self.internal.unwrap_or_default(),
            arguments: self.arguments.unwrap_or_default(),
        };
        Some((name, exchange))
    }
}

/// A binding of `/api/bindings`.
#[derive(Default)]
pub(crate) struct BindingRow {
    source: Option<String>,
    destination: Option<String>,
    destination_type: Option<String>,
    routing_key: Option<String>,
    arguments: Option<Box<RawValue>>,
    /// The last segment of the binding's own path, as it was before encoding.
    pub properties_key: Option<String>,
}

impl Row for BindingRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        match key {
            "source" => take(&mut self.source, map, Scalar::text),
            "destination" => take(&mut self.destination, map, Scalar::text),
            "destination_type" => take(&mut self.destination_type, map, Scalar::text),
            "routing_key" => take(&mut self.routing_key, map, Scalar::text),
            "arguments" => {
                self.arguments.get_or_insert(map.next_value()?);
                Ok(true)
            }
            "properties_key" => take(&mut self.properties_key, map, Scalar::text),
            _ => Ok(false),
        }
    }
}

impl BindingRow {
    /// The queue of a binding from the default exchange: every queue has one.
    pub(crate) fn queue_by_default(&self) -> Option<&str> {
        let by_default = self.source.as_deref() == Some("");
        self.destination.as_deref().filter(|_| by_default)
    }

    /// The binding; `None` for a binding from the default exchange.
    pub(crate) fn into_binding(self) -> Option<Binding> {
        self.into_binding_with(&mut BindingArguments::default())
    }

    /// As [`Self::into_binding`], with a cache of arguments for many bindings.
    pub(crate) fn into_binding_with(self, known: &mut BindingArguments) -> Option<Binding> {
        let source = self.source.filter(|source| !source.is_empty())?;
        let destination = self.destination?;
        let destination = match self.destination_type.as_deref() {
            Some("exchange") => Destination::Exchange(destination),
            _ => Destination::Queue(destination),
        };
        let arguments = match self.arguments {
            Some(text) => known.decode(text),
            None => Args::new(),
        };
        Some(Binding { source, destination, routing_key: self.routing_key.unwrap_or_default(), arguments })
    }
}

/// The arguments of bindings, by their JSON text: few differ in a vhost, and each is decoded and stored once.
#[derive(Default)]
pub(crate) struct BindingArguments(HashMap<Box<str>, Args>);

impl BindingArguments {
    fn decode(&mut self, text: Box<RawValue>) -> Args {
        if let Some(known) = self.0.get(text.get()) {
            return known.clone();
        }
        let arguments = lenient::arguments(&text);
        self.0.insert(text.into(), arguments.clone());
        arguments
    }
}

/// A policy or operator policy.
#[derive(Default)]
pub(crate) struct PolicyRow {
    name: Option<String>,
    pattern: Option<String>,
    apply_to: Option<String>,
    priority: Option<i64>,
    definition: Option<Args>,
}

impl Row for PolicyRow {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        match key {
            "name" => take(&mut self.name, map, Scalar::text),
            "pattern" => take(&mut self.pattern, map, Scalar::text),
            "apply-to" => take(&mut self.apply_to, map, Scalar::text),
            "priority" => take(&mut self.priority, map, whole),
            "definition" => take_table(&mut self.definition, map),
            _ => Ok(false),
        }
    }
}

/// Priorities may be fractions (POL-22); the fractional part is dropped.
#[allow(clippy::cast_possible_truncation, reason = "saturates, and nobody orders by such numbers")]
fn whole(value: Scalar) -> Option<i64> {
    match value {
        Scalar::Int(value) => Some(value),
        Scalar::Float(value) => Some(value as i64),
        _ => None,
    }
}

impl PolicyRow {
    /// The policy; `None` without a name or pattern. An unknown `apply-to` value is treated as `all`.
    pub(crate) fn into_policy(self) -> Option<Policy> {
        let apply_to = match self.apply_to.as_deref() {
            Some("queues") => ApplyTo::Queues,
            Some("exchanges") => ApplyTo::Exchanges,
            Some("quorum_queues") => ApplyTo::QuorumQueues,
            Some("classic_queues") => ApplyTo::ClassicQueues,
            Some("streams") => ApplyTo::Streams,
            _ => ApplyTo::All,
        };
        Some(Policy {
            name: self.name?,
            pattern: self.pattern?,
            apply_to,
            priority: self.priority.unwrap_or_default(),
            definition: self.definition.unwrap_or_default(),
        })
    }
}
