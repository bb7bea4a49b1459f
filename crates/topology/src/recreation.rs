//! Recreates the work queue, and queues that clients publish to, under the same names.
//!
//! Their arguments can't be changed, and clients know the names. Messages published to the user's exchanges are
//! diverted to a temporary queue in one step, so each message always has one route. Then all messages in the work queue
//! and its retry queues are moved there. With nothing left to consume, no message fails and no client publishes to a
//! retry queue, so the proof that all are empty remains valid. The queues that differ from the spec are deleted, and
//! the usual comparison declares them:
//!
//! ```text
//! E -> Q                            as before
//! E -> Q.moving -> Q                Q.moving is a fanout exchange; Q gets one copy, by two ways
//! E -> Q.moving --alternate exchange--> Q.moving.aside -> queue Q.moving     one unbind
//! Q, retry queues ==> queue Q.moving; proven empty, then deleted, then declared
//! E -> Q.moving -> Q                one bind; then E -> Q as before, and the rest is deleted
//! queue Q.moving ==> Q
//! ```
//!
//! The current step is derived from the existing objects. A recreation needs approval: messages published to `Q`
//! through the default exchange are briefly unroutable, and its consumers are cancelled.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use sha2::{Digest, Sha256};

use super::comparison::ComparisonInput;
use super::desired;
use super::model::{Arg, Args, Binding, Destination, Exchange, ObjectKey, Queue};
use super::names::{self, OWNER_EXCHANGE};
use super::ownership::{Inventory, ObjectRecord, RecordState, marker, marker_ownership};
use super::spec::{Identity, SourceOwnership};
use crate::change_list::{ChangeList, Move, Stage, StagedStep, Step};

/// Queues to recreate.
pub(crate) struct Recreation<'a> {
    pub(crate) context: &'a ComparisonInput<'a>,
    /// The queues to delete: they differ from the spec, or are obsolete.
    pub(crate) going: BTreeSet<String>,
    /// All existing retry queues of the pipeline.
    pub(crate) tiers: BTreeSet<String>,
}

/// Whether a recreation is in progress: its temporary queue exists.
pub(crate) fn is_under_way(context: &ComparisonInput<'_>) -> bool {
    let source = &context.pipeline.spec.source.queue;
    is_owned(context, &Destination::Queue(names::temporary_queue(source, 1)))
}

/// The hash that a user approves. It covers the changed fields and the recreated queues, and is the same for a change
/// list that is computed from a file.
pub(crate) fn hash(us: &Identity, changes: &[(String, String, String)], going: &BTreeSet<String>) -> String {
    // JSON delimits lists and strings, so that no two change lists give the same bytes.
    let covered = serde_json::json!(["redrive recreation 1", us.namespace, us.name, changes, going]);
    let mut text = String::with_capacity(16);
    for byte in Sha256::digest(covered.to_string()).iter().take(8) {
        // Writing to a `String` never fails.
        let _ = write!(text, "{byte:02x}");
    }
    text
}

impl Recreation<'_> {
    /// Why the queues can't be recreated, even with a user's consent.
    pub(crate) fn obstacle(&self) -> Option<String> {
        let ComparisonInput { pipeline, .. } = self.context;
        if pipeline.spec.source.ownership == SourceOwnership::External {
            return Some("the application owns the work queue and its bindings".to_owned());
        }
        let kept = self.going.iter().find(|queue| !self.is_deletable(queue));
        if let Some(queue) = kept {
            return Some(format!("queue {queue} was adopted or is shared, so Redrive may not delete it"));
        }
        let stranger = self.inflow().find(|binding| !self.comes_back(binding))?;
        Some(format!(
            "the binding {stranger} is not part of this pipeline and would be lost: list it in source.bindings first"
        ))
    }

    /// The next steps, with the repairs that they need. Updates the inventory.
    pub(crate) fn change_list(&self, inventory: &mut Inventory, repairs: Vec<StagedStep>) -> ChangeList {
        let mut change_list = ChangeList::default();
        change_list.steps.extend(repairs.into_iter().filter_map(|planned| self.around_source(planned)));
        self.declare(&mut change_list, inventory);
        self.divert(&mut change_list);
        let emptied = self.emptied();
        if !change_list.steps.is_empty() {
            change_list.draining.extend(emptied);
        } else if emptied.is_subset(self.context.proven_empty) {
            self.delete(&mut change_list, inventory);
        } else {
            change_list.moves.extend(emptied.iter().map(|queue| self.move_from(queue)));
            change_list.draining.extend(emptied);
        }
        change_list
    }

    /// Rewrites the repair of a user's binding so that it routes to the divert exchange. `None` if that binding exists.
    fn around_source(&self, planned: StagedStep) -> Option<StagedStep> {
        let StagedStep { stage: Stage::UserBinding, step: Step::Bind(direct) } = planned else {
            return Some(planned);
        };
        let diverted = self.diverted(&direct);
        let is_there = self.context.observed.has_binding(&diverted);
        (!is_there).then_some(StagedStep { stage: Stage::UserBinding, step: Step::Bind(diverted) })
    }

    fn diverted(&self, direct: &Binding) -> Binding {
        Binding {
            destination: Destination::Exchange(self.context.pipeline.names().divert()),
            ..direct.clone()
        }
    }

    /// Declares the temporary queues and the exchanges of the diversion.
    fn declare(&self, change_list: &mut ChangeList, inventory: &mut Inventory) {
        let source = &self.context.pipeline.spec.source;
        let mut queues = vec![desired::temporary_queue(
            self.context.facts,
            names::temporary_queue(&source.queue, 1),
            source.group_size,
        )];
        let holding = self.going.iter().filter(|queue| self.ends_the_line(queue));
        queues.extend(holding.map(|queue| {
            desired::temporary_queue(self.context.facts, names::temporary_queue(queue, 1), None)
        }));
        for queue in queues {
            self.declare_queue(queue, change_list, inventory);
        }
        let names = self.context.pipeline.names();
        let alternate = [("alternate-exchange".to_owned(), Arg::from(names.aside().as_str()))].into();
        for (name, arguments) in [(names.aside(), Args::new()), (names.divert(), alternate)] {
            let exchange = Exchange { name, kind: "fanout".to_owned(), internal: true, arguments };
            self.declare_exchange(exchange, change_list, inventory);
        }
    }

    fn declare_queue(&self, queue: Queue, change_list: &mut ChangeList, inventory: &mut Inventory) {
        let object = Destination::Queue(queue.name.clone());
        record(inventory, ObjectKey::Queue(queue.name.clone()));
        let marker = marker(&self.context.pipeline.identity, object.clone());
        if !self.context.observed.queues.contains_key(&queue.name) {
            change_list.push(Stage::DeadLetter, Step::CreateQueue { queue, marker });
        } else if !is_owned(self.context, &object) {
            change_list.push(Stage::Owner, Step::Mark(marker));
        }
    }

    fn declare_exchange(&self, exchange: Exchange, change_list: &mut ChangeList, inventory: &mut Inventory) {
        let object = Destination::Exchange(exchange.name.clone());
        record(inventory, ObjectKey::Exchange(exchange.name.clone()));
        let marker = marker(&self.context.pipeline.identity, object.clone());
        if !self.context.observed.exchanges.contains_key(&exchange.name) {
            // The alternate exchange is declared before the exchange that names it.
            let stage = if exchange.arguments.is_empty() { Stage::Fallback } else { Stage::Rest };
            change_list.push(stage, Step::CreateExchange { exchange, marker: Some(marker) });
        } else if !is_owned(self.context, &object) {
            change_list.push(Stage::Owner, Step::Mark(marker));
        }
    }

    /// Diverts incoming messages to the temporary queue.
    fn divert(&self, change_list: &mut ChangeList) {
        let ComparisonInput { pipeline, observed, .. } = self.context;
        let names = pipeline.names();
        let source = &pipeline.spec.source.queue;
        let temporary_queue = Destination::Queue(names::temporary_queue(source, 1));
        let to_temporary_queue = fanout(&names.aside(), temporary_queue);
        if !observed.has_binding(&to_temporary_queue) {
            change_list.push(Stage::Fallback, Step::Bind(to_temporary_queue));
        }
        let to_source = fanout(&names.divert(), Destination::Queue(source.clone()));
        let is_open = observed.has_binding(&to_source);
        let inflow = self.inflow().collect::<Vec<_>>();
        if !is_open && !inflow.is_empty() {
            change_list.push(Stage::Return, Step::Bind(to_source.clone()));
        }
        for binding in &inflow {
            let diverted = self.diverted(binding);
            if !observed.has_binding(&diverted) {
                change_list.push(Stage::UserBinding, Step::Bind(diverted));
            }
            change_list.push(Stage::Unbind, Step::Unbind((*binding).clone()));
        }
        if is_open || !inflow.is_empty() {
            change_list.push(Stage::Divert, Step::Unbind(to_source));
        }
    }

    /// The bindings through which new messages reach the work queue.
    fn inflow(&self) -> impl Iterator<Item = &Binding> {
        let ComparisonInput { pipeline, observed, .. } = self.context;
        let names = pipeline.names();
        let source = Destination::Queue(pipeline.spec.source.queue.clone());
        let found: Vec<&Binding> = observed.bindings_to(&source).collect();
        found.into_iter().filter(move |binding| {
            let from = &binding.source;
            from != OWNER_EXCHANGE && *from != names.divert() && !names.is_return(from)
        })
    }

    /// Whether the pipeline manages the binding, so that it is restored or was removed from the spec by the user.
    fn comes_back(&self, binding: &Binding) -> bool {
        is_listed(self.context, binding)
            || self.context.inventory.contains_key(&ObjectKey::Binding(binding.into()))
    }

    /// The queues that must be empty at the same time.
    fn emptied(&self) -> BTreeSet<String> {
        let source = [self.context.pipeline.spec.source.queue.clone()];
        let all = self.going.iter().chain(&self.tiers).cloned().chain(source);
        all.filter(|queue| self.context.observed.queues.contains_key(queue)).collect()
    }

    /// Retry queues share the work queue's temporary queue; each final queue, such as the DLQ, has its own.
    fn move_from(&self, queue: &str) -> Move {
        let source = self.context.pipeline.spec.source.queue.as_str();
        let replaced_queue = if self.ends_the_line(queue) { queue } else { source };
        Move { from: queue.to_owned(), to: names::temporary_queue(replaced_queue, 1) }
    }

    fn ends_the_line(&self, queue: &str) -> bool {
        queue != self.context.pipeline.spec.source.queue && !self.tiers.contains(queue)
    }

    fn delete(&self, change_list: &mut ChangeList, inventory: &mut Inventory) {
        let source = &self.context.pipeline.spec.source.queue;
        for queue in self.going.iter().filter(|queue| self.context.observed.queues.contains_key(*queue)) {
            let stage = if queue == source { Stage::RemoveSource } else { Stage::RemoveQueue };
            change_list.push(stage, Step::DeleteQueue(queue.clone()));
            inventory.remove(&ObjectKey::Queue(queue.clone()));
        }
    }

    fn is_deletable(&self, queue: &str) -> bool {
        let ComparisonInput { pipeline, observed, inventory, .. } = self.context;
        let adopted = inventory
            .get(&ObjectKey::Queue(queue.to_owned()))
            .is_none_or(|record| record.state == RecordState::Adopted);
        let object = Destination::Queue(queue.to_owned());
        let marker_ownership = marker_ownership(observed, &object, &pipeline.identity);
        !adopted && marker_ownership.is_owned_alone()
    }
}

/// Ends the diversion: routes messages to the recreated queue again, before and after the user's own bindings are
/// restored.
pub(crate) fn rejoin(context: &ComparisonInput<'_>, change_list: &mut ChangeList) {
    let ComparisonInput { pipeline, observed, .. } = context;
    let names = pipeline.names();
    let source = Destination::Queue(pipeline.spec.source.queue.clone());
    let divert = Destination::Exchange(names.divert());
    if !observed.exchanges.contains_key(divert.name()) || !is_owned(context, &divert) {
        return;
    }
    let to_source = fanout(divert.name(), source.clone());
    if !observed.has_binding(&to_source) {
        change_list.push(Stage::Return, Step::Bind(to_source));
    }
    for diverted in observed.bindings_to(&divert).filter(|binding| binding.source != OWNER_EXCHANGE) {
        let direct = Binding { destination: source.clone(), ..diverted.clone() };
        let is_wanted = is_listed(context, &direct);
        let comes = change_list.steps.iter().any(|planned| planned.step == Step::Bind(direct.clone()));
        if !is_wanted || comes || observed.has_binding(&direct) {
            change_list.push(Stage::Unbind, Step::Unbind(diverted.clone()));
        }
    }
}

/// Whether `source.bindings` lists this binding.
fn is_listed(context: &ComparisonInput<'_>, binding: &Binding) -> bool {
    context.pipeline.spec.source.bindings.contains(&binding.into())
}

fn is_owned(context: &ComparisonInput<'_>, object: &Destination) -> bool {
    marker_ownership(context.observed, object, &context.pipeline.identity).is_owned()
}

fn record(inventory: &mut Inventory, key: ObjectKey) {
    inventory.insert(key, ObjectRecord { state: RecordState::Created, generation: 1 });
}

fn fanout(source: &str, destination: Destination) -> Binding {
    Binding { source: source.to_owned(), destination, routing_key: String::new(), arguments: Args::new() }
}
