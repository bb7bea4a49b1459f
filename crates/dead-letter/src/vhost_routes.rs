//! Applies the routes of a vhost to the messages of one queue. They show where a message is from if its headers don't.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use redrive_topology::effective::PolicyIndex;
use redrive_topology::model::{Arg, Args};
use redrive_topology::names::is_auxiliary_queue;
use redrive_topology::observed::Observed;
use redrive_topology::routes::roles::{QueueRoutes, VhostRoles};
use redrive_topology::routes::unroutable::{CurrentRoute, PublishedMessage};
use redrive_topology::routes::{DeadLetterRoute, QueueClients, follow};

use crate::broker_rules::SubjectRoute;
use crate::framework::{self, FAILURE_STAMP};
use crate::message::death::{self, Death};
use crate::message::{HeaderValue, Message};
use crate::origin;

/// The maximum number of routes whose queues are cached.
const MAX_REMEMBERED: usize = 1_000;

type ExchangeAndKey = (String, String);
type ReachedQueueNames = Arc<BTreeSet<String>>;

/// One read of a vhost, for one dead-letter queue.
pub struct VhostRoutes {
    observed: Observed,
    policies: PolicyIndex,
    dlq: String,
    /// The dead-letter exchange of each queue, and the key that replaces the message's.
    dead_letter_routes: HashMap<String, (String, Option<String>)>,
    /// The queues that dead-letter to the DLQ with a dead-letter routing key, by exchange and key.
    senders: BTreeMap<ExchangeAndKey, BTreeSet<String>>,
    remembered: Mutex<HashMap<ExchangeAndKey, Option<ReachedQueueNames>>>,
    collected: Mutex<HashMap<ExchangeAndKey, Option<CurrentRoute>>>,
    clients: QueueClients,
    /// Computed on demand, because surveys and workers only attribute messages.
    of_queue: OnceLock<QueueRoutes>,
    pub by_subject: Vec<SubjectRoute>,
}

impl VhostRoutes {
    /// `observed` has the whole vhost.
    #[must_use]
    pub fn new(observed: Observed, dlq: &str) -> Self {
        let policies = PolicyIndex::of(&observed);
        let mut dead_letter_routes = HashMap::new();
        let mut senders = BTreeMap::<_, BTreeSet<_>>::new();
        for (name, queue) in
            observed.queues.iter().filter(|(name, _)| *name != dlq && !is_auxiliary_queue(name))
        {
            let Some(DeadLetterRoute { exchange, key, .. }) = DeadLetterRoute::of(name, queue, &policies)
            else {
                continue;
            };
            dead_letter_routes.insert(name.clone(), (exchange.to_owned(), key.map(str::to_owned)));
            if let Some(key) = key.filter(|_| !exchange.is_empty()) {
                senders.entry((exchange.to_owned(), key.to_owned())).or_default().insert(name.clone());
            }
        }
        senders.retain(|(exchange, key), _| {
            follow(&observed, &policies, exchange, Some(key)).queues.contains(dlq)
        });
        Self {
            observed,
            policies,
            dlq: dlq.to_owned(),
            dead_letter_routes,
            senders,
            remembered: Mutex::default(),
            collected: Mutex::default(),
            clients: QueueClients::default(),
            of_queue: OnceLock::new(),
            by_subject: Vec::new(),
        }
    }

    /// For a broker that reports the work queues of a DLQ itself. These routes attribute no message.
    pub fn without_exchanges(dlq: &str, routes: QueueRoutes) -> Self {
        Self { of_queue: routes.into(), ..Self::new(Observed::default(), dlq) }
    }

    /// Whether the origin that a framework has recorded leads only to other queues.
    pub(crate) fn origin_excludes(&self, queue: &str, message: &Message) -> bool {
        let reached = origin::by_framework(message)
            .and_then(|origin| self.work_queues_behind(&origin.exchange, &origin.routing_key));
        reached.is_some_and(|queues| !queues.contains(queue))
    }

    /// Whether a message has reached its queue on another route than the dead-letter route of `queue`.
    pub(crate) fn has_arrived_otherwise(&self, queue: &str, message: &Message) -> bool {
        let (exchange, key) = origin::arrival(message);
        self.dead_letter_routes.get(queue).is_some_and(|(own_exchange, own_key)| {
            own_exchange != exchange || own_key.as_ref().is_some_and(|own| own != key)
        })
    }

    pub fn with_subjects(self, by_subject: Vec<SubjectRoute>) -> Self {
        Self { by_subject, ..self }
    }

    pub fn with_clients(self, clients: QueueClients) -> Self {
        Self { clients, ..self }
    }

    pub fn of_queue(&self) -> &QueueRoutes {
        self.of_queue
            .get_or_init(|| VhostRoles::new(&self.observed, &self.policies, &self.clients).of(&self.dlq))
    }

    pub fn collected_route(&self, message: &Message) -> Option<CurrentRoute> {
        let (exchange, key) = origin::arrival(message);
        if self.may_have_failed(message, exchange) {
            return None;
        }
        let address = (exchange.to_owned(), key.to_owned());
        let mut collected = self.collected.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = collected.get(&address) {
            return known.clone();
        }
        let published = PublishedMessage { queue: &self.dlq, exchange, key, headers: &to_arguments(message) };
        let traced = published.trace(&self.observed, &self.policies);
        if !traced.depends_on_headers && collected.len() < MAX_REMEMBERED {
            collected.insert(address, traced.route.clone());
        }
        traced.route
    }

    /// Whether a failure may have sent the message to `exchange`. Consumers also copy `x-death` to new messages.
    fn may_have_failed(&self, message: &Message, exchange: &str) -> bool {
        let may_lead_here = |death: Death| {
            let route = death.queue.and_then(|queue| self.dead_letter_routes.get(&queue));
            route.is_none_or(|(dead_letter_exchange, _)| dead_letter_exchange == exchange)
        };
        death::last(message).is_some_and(may_lead_here) || origin::by_framework(message).is_some()
    }

    /// The queues that a route reaches, if the bindings determine them and the DLQ is not among them.
    fn work_queues_behind(&self, exchange: &str, key: &str) -> Option<ReachedQueueNames> {
        let mut remembered = self.remembered.lock().unwrap_or_else(PoisonError::into_inner);
        if remembered.len() >= MAX_REMEMBERED {
            remembered.clear();
        }
        let find = || {
            let reached = follow(&self.observed, &self.policies, exchange, Some(key));
            let is_known = reached.unknown.is_none() && !reached.queues.is_empty();
            (is_known && !reached.queues.contains(&self.dlq)).then(|| Arc::new(reached.queues))
        };
        remembered.entry((exchange.to_owned(), key.to_owned())).or_insert_with(find).clone()
    }

    /// The routing key and the queues of a message after this death, if the death did not lead to the DLQ.
    pub(crate) fn after_delay(&self, death: &Death) -> Option<(String, ReachedQueueNames)> {
        let (exchange, key) = self.dead_letter_routes.get(death.queue.as_ref()?)?;
        let key = key.as_ref().or(death.routing_keys.first())?;
        Some((key.clone(), self.work_queues_behind(exchange, key)?))
    }

    /// Whether the broker may have dead-lettered a message from the queue of `earlier` to the queue of `later`.
    pub(crate) fn may_lead_to(&self, earlier: &Death, later: &Death) -> bool {
        let Some(from) = &earlier.queue else { return false };
        let Some((exchange, key)) = self.dead_letter_routes.get(from) else {
            // The route of a deleted queue is unknown.
            return !self.observed.queues.contains_key(from);
        };
        let key = key.as_ref().or(earlier.routing_keys.first());
        later.exchange.as_ref() == Some(exchange) && later.routing_keys.first() == key
    }

    /// The queue with the name of the message's topic, and the queues behind the fanout exchange with that name.
    fn subscribers_of_topic(&self, message: &Message) -> Option<ReachedQueueNames> {
        let topic = framework::values(message, |row| row.topic).next()?;
        let topic = topic.as_text().filter(|name| !name.is_empty())?;
        let is_fanout = self.observed.exchanges.get(topic).is_some_and(|exchange| exchange.kind == "fanout");
        let bound = is_fanout.then(|| self.work_queues_behind(topic, "")).flatten();
        match (self.work_queues_behind("", topic), bound) {
            (Some(named), Some(bound)) => Some(Arc::new(&*named | &*bound)),
            (named, bound) => named.or(bound),
        }
    }

    /// The possible work queues of a message that a consumer has published to the DLQ. `delay` is its last death.
    /// `None` if nothing is known.
    pub(crate) fn possible_work_queues(
        &self,
        message: &Message,
        delay: Option<&Death>,
    ) -> Option<ReachedQueueNames> {
        let (exchange, routing_key) = origin::arrival(message);
        let origin = origin::by_framework(message);
        let delivered = (origin
            .as_ref()
            .and_then(|origin| self.work_queues_behind(&origin.exchange, &origin.routing_key)))
        .or_else(|| Some(self.after_delay(delay?)?.1))
        .or_else(|| self.subscribers_of_topic(message));
        // A key that the message had before its failure may equal the name of any queue.
        let has_new_key = origin.map_or_else(
            || FAILURE_STAMP.read(message).is_some(),
            |origin| origin.routing_key != routing_key,
        );
        let names_queue = has_new_key && framework::formats(message).any(|row| row.routes_by_queue_name);
        let by_name = names_queue.then(|| self.work_queues_behind("", routing_key)).flatten();
        // Any consumer may use the only route to the DLQ.
        let by_route = || {
            let senders = self.senders.get(&(exchange.to_owned(), routing_key.to_owned()));
            senders.filter(|queues| queues.len() == 1 && self.senders.len() > 1).cloned().map(Arc::new)
        };
        match (by_name.or_else(by_route), delivered) {
            // The facts contradict each other, for example because a binding was removed.
            (Some(named), Some(all)) if !named.is_subset(&all) => Some(Arc::new(&*named | &*all)),
            (named, all) => named.or(all),
        }
    }
}

/// The headers in the form of a binding's arguments. Values of other types can't be compared.
fn to_arguments(message: &Message) -> Args {
    let to_argument = |value: &HeaderValue| match value {
        HeaderValue::Bool(value) => Some(Arg::Bool(*value)),
        _ => value.as_text().map(Arg::from).or_else(|| value.printed()?.parse().ok().map(Arg::Int)),
    };
    let headers = message.properties.iter_headers();
    headers
        .map(|(name, value)| (name.clone(), to_argument(value).unwrap_or(Arg::Other(String::new()))))
        .collect()
}

impl fmt::Debug for VhostRoutes {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("VhostRoutes").field("dlq", &self.dlq).finish_non_exhaustive()
    }
}

/// Compares by identity: two reads of a vhost are never equal.
impl PartialEq for VhostRoutes {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for VhostRoutes {}
