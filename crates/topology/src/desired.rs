//! The desired objects of a pipeline, each with its stage in the order of writes.
//!
//! Everything whose absence could lose, loop or strand a message is an argument
//! of its queue; policies carry only numbers that may change at any time.
//!
//! A dead letter of the work queue passes a chain of exchanges, each one's alternate exchange being the next:
//!
//! ```text
//! Q.dlx, Q.dlx.alt   fanout   the slots: exactly one is bound to the chain's generation in use
//!   Q.dlx.dead       headers  asked for the DLQ             -> DLQ
//!   Q.dlx.category.c headers  one per quarantine category   -> its queue
//!   Q.dlx.ladder     headers  rejected after tier N         -> tier N + 1, at last the DLQ
//!   Q.dlx.guard      headers  rejected after any tier       -> Q.dlx.rest
//!   Q.dlx.first      headers  rejected                      -> the first tier
//!   Q.dlx.rest       fanout   everything else               -> DLQ
//! Q.dlx.fallback     fanout   neither slot is bound         -> DLQ
//! ```
//!
//! `Q.return.N` returns messages from tier N to the work queue, and `Q.return.replay` returns replayed messages.
//! `Q.dlx.failed` takes a consumer's copy of a failed message to the DLQ, but only after the last attempt.
//!
//! There are two slots because a change of the chain must reach the messages in one atomic step: the new generation is
//! built in addition to the old one, bound to the slot that is not in use, and activated by one bind or one unbind. A
//! headers exchange can't do that itself, since it routes to *every* binding that matches. The end of the chain is part
//! of the generation, so that a switch to another DLQ is atomic too.
//!
//! Each delay has its own queue, because RabbitMQ expires messages only at the head of a queue.

mod auxiliary;
mod in_use;
mod queues;
mod routing;
mod source;

pub use auxiliary::MAX_ERROR_SAMPLES;
pub use in_use::{Generations, TemporaryQueues};
pub use queues::retry_queue;
use queues::{holding_queue, new_queue};
pub(crate) use routing::replayed_match;
pub use source::delivery_limit;

use super::model::{ApplyTo, Arg, Args, Binding, Destination, Exchange, Policy, Queue, QueueType};
use super::names;
use super::observed::BrokerFacts;
use super::ownership::policy_name;
use super::spec::{Mode, SettingsSpec};
use super::validate::Pipeline;
use crate::change_list::Stage;

/// The broker's own delivery limit of quorum queues since 4.0.
pub const DEFAULT_DELIVERY_LIMIT: i64 = 20;

/// What a queue is for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum QueuePurpose {
    /// The work queue.
    Source,
    /// Holds messages for one delay.
    Retry {
        /// The tier's number in names.
        number: u32,
    },
    /// The dead-letter queue.
    DeadLetter,
    /// Quarantine of a category.
    Quarantine(String),
    /// The parking lot, for long-term storage of dead letters.
    ParkingLot,
    /// Keeps copies of replayed and discarded messages.
    Originals,
    /// Keeps the samples of errors that consumers report.
    RecentErrors,
}

impl QueuePurpose {
    /// Whether the queue is outside the routes of failed messages, so that their guarantees don't depend on it.
    #[must_use]
    pub fn is_auxiliary(&self) -> bool {
        matches!(self, Self::Originals | Self::RecentErrors)
    }
}

/// A queue that a pipeline wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredQueue {
    /// When to declare it.
    pub stage: Stage,
    /// What it is for.
    pub role: QueuePurpose,
    /// The queue itself.
    pub queue: Queue,
    /// `false` for an External queue: it must exist and is never declared.
    pub declared: bool,
    /// Its generation; only retry queues have later ones.
    pub generation: u32,
}

impl DesiredQueue {
    /// Whether a Redrive policy sets its dead-letter exchange, so that dead letters are lost without it.
    #[must_use]
    pub fn needs_policy(&self) -> bool {
        self.role == QueuePurpose::Source && !self.queue.arguments.contains_key("x-dead-letter-exchange")
    }

    /// Whether both Redrive and the application may declare it.
    #[must_use]
    pub fn is_shared(&self) -> bool {
        self.declared && self.needs_policy()
    }
}

/// An exchange that a pipeline wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredExchange {
    /// When to declare it.
    pub stage: Stage,
    /// The exchange itself.
    pub exchange: Exchange,
    /// Whether other pipelines may own it too: only the user's exchange.
    pub shared: bool,
    /// Whether Redrive manages all its bindings, so that any other binding is drift.
    pub closed: bool,
    /// Its generation.
    pub generation: u32,
}

/// A binding that a pipeline wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredBinding {
    /// When to bind.
    pub stage: Stage,
    /// The binding itself.
    pub binding: Binding,
    /// Whether it comes from `source.bindings`. The inventory records those bindings individually.
    pub user: bool,
}

/// A policy that a pipeline wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredPolicy {
    /// When to write it.
    pub stage: Stage,
    /// The queue it is for.
    pub queue: String,
    /// The policy itself.
    pub policy: Policy,
}

/// The desired topology of a pipeline.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Desired {
    /// Queues, in the order of their stages.
    pub queues: Vec<DesiredQueue>,
    /// Exchanges.
    pub exchanges: Vec<DesiredExchange>,
    /// Bindings, except those of the slots.
    pub bindings: Vec<DesiredBinding>,
    /// Policies.
    pub policies: Vec<DesiredPolicy>,
    /// The slots, if the pipeline has dead-letter routing.
    pub slots: Option<Slots>,
}

impl Desired {
    /// The policy that is wanted for a queue.
    #[must_use]
    pub fn policy_of(&self, queue: &str) -> Option<&Policy> {
        self.policies.iter().find(|wanted| wanted.queue == queue).map(|wanted| &wanted.policy)
    }
}

/// The two slots in front of a chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Slots {
    /// The work queue's dead-letter exchange.
    pub head: String,
    /// Its alternate exchange.
    pub alternate: String,
    /// The first exchange of the generation that must be in use.
    pub entry: String,
}

impl Slots {
    /// The binding that activates a chain at a slot.
    #[must_use]
    pub fn binding(slot: &str, entry: &str) -> Binding {
        bind(slot, Destination::Exchange(entry.to_owned()), Args::new())
    }
}

/// The desired DLQ, quarantine queues and parking lot, under their own names rather than those of temporary queues.
#[must_use]
pub fn holding_queues(pipeline: &Pipeline, facts: &BrokerFacts) -> Vec<Queue> {
    let generations = Generations::default();
    let mut builder = Builder { pipeline, facts, generations: &generations, desired: Desired::default() };
    builder.holding_queues();
    builder.desired.queues.into_iter().map(|wanted| wanted.queue).collect()
}

/// A temporary queue: it has safe settings, whatever those of the queue that it replaces.
#[must_use]
pub fn temporary_queue(facts: &BrokerFacts, name: String, group_size: Option<i64>) -> Queue {
    holding_queue(facts, name, QueueType::Quorum, group_size)
}

/// Computes the desired topology of a pipeline.
#[must_use]
pub fn build(pipeline: &Pipeline, facts: &BrokerFacts, generations: &Generations) -> Desired {
    let mut builder = Builder { pipeline, facts, generations, desired: Desired::default() };
    if pipeline.spec.dead_letter.is_external {
        builder.external_queues();
        builder.parking_lot();
        builder.replays();
        builder.originals();
        return builder.desired;
    }
    builder.holding_queues();
    builder.tiers();
    if pipeline.has_routing() {
        builder.chain();
    }
    if matches!(pipeline.spec.mode, Mode::Broker | Mode::None) {
        builder.failure_reports();
    }
    builder.source();
    builder.replays();
    builder.user_side();
    builder.originals();
    builder.recent_errors();
    builder.desired
}

struct Builder<'a> {
    pipeline: &'a Pipeline,
    facts: &'a BrokerFacts,
    generations: &'a Generations,
    desired: Desired,
}

impl Builder<'_> {
    fn queue(&mut self, stage: Stage, role: QueuePurpose, queue: Queue, generation: u32) {
        self.desired.queues.push(DesiredQueue { stage, role, queue, declared: true, generation });
    }

    fn exchange(&mut self, stage: Stage, name: String, kind: &str, alternate: Option<&str>, generation: u32) {
        let arguments =
            alternate.map(|next| ("alternate-exchange".to_owned(), Arg::from(next))).into_iter().collect();
        let exchange = Exchange { name, kind: kind.to_owned(), internal: true, arguments };
        self.desired.exchanges.push(DesiredExchange {
            stage,
            exchange,
            shared: false,
            closed: true,
            generation,
        });
    }

    fn bind(&mut self, stage: Stage, source: &str, destination: Destination, arguments: Args) {
        let binding = bind(source, destination, arguments);
        self.desired.bindings.push(DesiredBinding { stage, binding, user: false });
    }

    fn dlq(&self) -> Destination {
        Destination::Queue(self.in_use(&self.pipeline.dlq))
    }

    /// The name of a holding queue, or of its temporary queue.
    fn in_use(&self, queue: &str) -> String {
        self.generations.temporary_queues.in_use(queue)
    }

    /// Adds the DLQ, quarantine queues and parking lot. They are final destinations, so no message may leave them
    /// automatically. Without `x-delivery-limit: -1`, merely reading a quorum DLQ destroys messages on 4.3, which
    /// carries the delivery count over.
    fn holding_queues(&mut self) {
        let names = self.pipeline.names();
        let dead_letter = &self.pipeline.spec.dead_letter;
        let mut queue = holding_queue(
            self.facts,
            self.in_use(&self.pipeline.dlq),
            dead_letter.kind,
            dead_letter.group_size,
        );
        let tunables = [("message-ttl", dead_letter.retention), ("max-length", dead_letter.max_length)];
        self.apply_settings(Stage::Policy, "dlq", &mut queue, &tunables);
        self.queue(Stage::DeadLetter, QueuePurpose::DeadLetter, queue, 1);
        for category in self.pipeline.quarantine_categories() {
            let name = self.in_use(&names.quarantine(category));
            let queue = holding_queue(self.facts, name, dead_letter.kind, dead_letter.group_size);
            self.queue(Stage::DeadLetter, QueuePurpose::Quarantine(category.to_owned()), queue, 1);
        }
        self.parking_lot();
    }

    fn parking_lot(&mut self) {
        let dead_letter = &self.pipeline.spec.dead_letter;
        if dead_letter.parking_lot {
            let name = self.in_use(&self.pipeline.names().parking_lot());
            let queue = holding_queue(self.facts, name, dead_letter.kind, dead_letter.group_size);
            self.queue(Stage::DeadLetter, QueuePurpose::ParkingLot, queue, 1);
        }
    }

    /// Adds the work queue and the DLQs that an application declares.
    fn external_queues(&mut self) {
        let Pipeline { spec, dlq, .. } = self.pipeline;
        let dlqs = [dlq.clone()].into_iter().chain(self.pipeline.additional_dlqs());
        let queues = dlqs
            .map(|name| (Stage::DeadLetter, QueuePurpose::DeadLetter, name, spec.dead_letter.kind))
            .chain([(Stage::Source, QueuePurpose::Source, spec.source.queue.clone(), spec.source.kind)]);
        self.desired.queues.extend(queues.map(|(stage, role, name, kind)| {
            let queue = Queue { name, kind, arguments: Args::new() };
            DesiredQueue { stage, role, queue, declared: false, generation: 1 }
        }));
    }

    /// An exchange to which clients publish.
    fn public_exchange(&mut self, name: &str, kind: &str) {
        let exchange = Exchange {
            name: name.to_owned(),
            kind: kind.to_owned(),
            internal: false,
            arguments: Args::new(),
        };
        let stage = Stage::Tier;
        self.desired.exchanges.push(DesiredExchange {
            stage,
            exchange,
            shared: false,
            closed: true,
            generation: 1,
        });
    }

    fn tiers(&mut self) {
        let pipeline = self.pipeline;
        let names = pipeline.names();
        for tier in &pipeline.tiers {
            let generation = self.generations.tier(tier.number);
            for shard in &tier.shards {
                let queue = retry_queue(pipeline, self.facts, tier, tier.queue(generation, shard), shard.ttl);
                self.queue(Stage::Tier, QueuePurpose::Retry { number: tier.number }, queue, generation);
            }
            if pipeline.spec.mode == Mode::Broker && tier.shards.len() > 1 {
                let exchange = tier.spreader(generation);
                // If all shards are missing, the message goes to the DLQ, as with any missing retry queue.
                self.exchange(Stage::Tier, exchange.clone(), "x-random", Some(&names.fallback()), generation);
                for shard in &tier.shards {
                    self.bind(
                        Stage::Spread,
                        &exchange,
                        Destination::Queue(tier.queue(generation, shard)),
                        Args::new(),
                    );
                }
            }
        }
        for number in self.return_numbers() {
            let exchange = names.returns(number);
            self.exchange(Stage::Tier, exchange.clone(), "fanout", None, 1);
            self.bind(
                Stage::Return,
                &exchange,
                Destination::Queue(pipeline.spec.source.queue.clone()),
                Args::new(),
            );
        }
    }

    /// Adds the exchange through which replays return messages to the work queue.
    fn replays(&mut self) {
        let Some(name) = self.pipeline.names().replays() else { return };
        self.public_exchange(&name, "fanout");
        let source = Destination::Queue(self.pipeline.spec.source.queue.clone());
        self.bind(Stage::Return, &name, source, Args::new());
    }

    /// The tier numbers, including those of removed tiers whose messages may still be in flight.
    fn return_numbers(&self) -> Vec<u32> {
        let mut numbers: Vec<u32> = self.generations.retired.iter().copied().collect();
        if self.pipeline.spec.mode == Mode::Broker {
            numbers.extend(self.pipeline.tiers.iter().map(|tier| tier.number));
        }
        numbers.sort_unstable();
        numbers.dedup();
        numbers
    }

    /// Puts numeric settings into a policy or into the queue's arguments. No policy is written if the broker's defaults
    /// apply.
    fn apply_settings(
        &mut self,
        stage: Stage,
        role: &str,
        queue: &mut Queue,
        numbers: &[(&'static str, Option<i64>)],
    ) {
        let keys = policy_keys(queue, numbers);
        if keys.is_empty() {
            return;
        }
        match self.pipeline.spec.settings {
            SettingsSpec::Arguments => {
                queue.arguments.extend(keys.into_iter().map(|(key, value)| (format!("x-{key}"), value)));
            }
            SettingsSpec::Policy { .. } => {
                let policy = own_policy(self.pipeline, role, queue, keys);
                self.desired.policies.push(DesiredPolicy { stage, queue: queue.name.clone(), policy });
            }
        }
    }
}

pub(crate) fn own_policy(pipeline: &Pipeline, role: &str, queue: &Queue, definition: Args) -> Policy {
    let priority = match pipeline.spec.settings {
        SettingsSpec::Policy { priority } => priority,
        SettingsSpec::Arguments => 0,
    };
    Policy {
        name: policy_name(&pipeline.identity, role),
        pattern: names::exact_pattern(&queue.name),
        apply_to: ApplyTo::queues_of(queue.kind),
        priority,
        definition,
    }
}

fn policy_keys(queue: &Queue, numbers: &[(&'static str, Option<i64>)]) -> Args {
    let mut keys: Args =
        numbers.iter().filter_map(|(key, value)| Some(((*key).to_owned(), Arg::from((*value)?)))).collect();
    if keys.contains_key("delayed-retry-min") && queue.kind == QueueType::Quorum {
        keys.insert("delayed-retry-type".into(), "failed".into());
    }
    keys
}

fn bind(source: &str, destination: Destination, arguments: Args) -> Binding {
    Binding { source: source.to_owned(), destination, routing_key: String::new(), arguments }
}
