//! Queues and exchanges: whether they exist, match the spec, and are owned by the pipeline.

use super::super::auxiliary;
use super::super::desired::{Desired, DesiredExchange, DesiredQueue, QueuePurpose};
use super::super::formatting::shell_word;
use super::super::mismatch::{
    SettingMismatch, describe_mismatches, exchange_mismatches, mismatches_in_role, redeclared,
    shared_mismatches,
};
use super::super::model::{Arg, Args, Destination, ObjectKey, PRIORITIES, Queue, QueueType};
use super::super::names::{OWNER_EXCHANGE, replaced_queue};
use super::super::observed::ObservedQueue;
use super::super::ownership::{self, MarkerOwnership, RecordState, describe, marker_ownership, markers_of};
use super::super::removal::is_replaced;
use super::DiffBuilder;
use super::leaderless::NO_RESPONSE;
use crate::change_list::{BlockedBy, Stage, Step};

const EXCHANGE_ADVICE: &str = "; to use it as it is, leave out source.exchange and keep source.bindings";

/// An existing object, with the facts that decide its ownership.
struct ExistingObject<'a> {
    key: ObjectKey,
    object: Destination,
    mismatches: &'a [SettingMismatch],
    /// Whether other pipelines may own it too.
    shared: bool,
    /// Whether its application may have declared it.
    by_application: bool,
    /// False for a quorum queue without a majority.
    responds: bool,
    generation: u32,
    /// The purpose of a queue.
    role: Option<&'a QueuePurpose>,
    /// The advice if it differs from the specification.
    advice: String,
}

/// The owner of an existing object.
pub(super) enum ObjectOwner {
    ThisPipeline(RecordState),
    /// Redrive was declaring it, and it does not respond.
    NotResponding,
    /// Not owned by this pipeline, and different from the spec.
    Unequal,
    Conflict(String),
}

impl DiffBuilder<'_> {
    pub(super) fn contested(&mut self, desired: &Desired) {
        let queues = desired.queues.iter().map(|queue| ObjectKey::Queue(queue.queue.name.clone()));
        let exchanges = desired.exchanges.iter().filter(|exchange| !exchange.shared);
        let keys =
            queues.chain(exchanges.map(|exchange| ObjectKey::Exchange(exchange.exchange.name.clone())));
        for key in keys.collect::<Vec<_>>() {
            if let Some(who) = self.context.contested.get(&key) {
                let why = format!("{who} claims it as well and is older; use another name");
                self.block(BlockedBy::Conflict, &key, why);
            }
        }
    }

    pub(super) fn owner_exchange(&mut self) {
        let wanted = ownership::owner_exchange();
        let Some(found) = self.context.observed.exchanges.get(OWNER_EXCHANGE) else {
            self.change_list.push(Stage::Owner, Step::CreateExchange { exchange: wanted, marker: None });
            return;
        };
        let mismatches = exchange_mismatches(&wanted, found);
        if !mismatches.is_empty() {
            let object = format!("exchange {OWNER_EXCHANGE}");
            self.block(BlockedBy::Conflict, object, describe_mismatches(&mismatches));
        }
    }

    pub(super) fn exchange(&mut self, wanted: &DesiredExchange) {
        let exchange = &wanted.exchange;
        let object = Destination::Exchange(exchange.name.clone());
        let key = ObjectKey::Exchange(exchange.name.clone());
        let Some(found) = self.context.observed.exchanges.get(&exchange.name) else {
            let marker = Some(self.markers.of(object.clone(), RecordState::Created));
            self.change_list.push(wanted.stage, Step::CreateExchange { exchange: exchange.clone(), marker });
            self.record(key, RecordState::Created, wanted.generation);
            self.usable.insert(object);
            return;
        };
        let mismatches = exchange_mismatches(exchange, found);
        self.existing(&ExistingObject {
            key,
            object,
            mismatches: &mismatches,
            shared: wanted.shared,
            by_application: wanted.shared && self.context.pipeline.spec.source.ownership.uses_policy(),
            responds: true,
            generation: wanted.generation,
            role: None,
            advice: if wanted.shared && !mismatches.is_empty() { EXCHANGE_ADVICE } else { "" }.to_owned(),
        });
    }

    pub(super) fn queue(&mut self, desired: &Desired, wanted: &DesiredQueue) {
        let queue = &wanted.queue;
        let object = Destination::Queue(queue.name.clone());
        let key = ObjectKey::Queue(queue.name.clone());
        let found = self.context.observed.queues.get(&queue.name);
        if (wanted.role == QueuePurpose::Source && self.is_ownership_refused())
            || self.leaderless.contains(&queue.name)
        {
            return;
        }
        // The broker may hide the bindings of an unavailable queue, and their repair would fail the whole change list.
        if wanted.role.is_auxiliary() && self.context.observed.unavailable.contains(&queue.name) {
            return;
        }
        if !wanted.declared {
            self.external_source(queue, found);
            return;
        }
        let Some(found) = found else {
            let marker = self.markers.of(object.clone(), RecordState::Created);
            let queue = redeclared(self.context.pipeline, desired, wanted);
            self.change_list.push(wanted.stage, Step::CreateQueue { queue, marker });
            self.record(key, RecordState::Created, wanted.generation);
            self.usable.insert(object);
            return;
        };
        let was_in_use = matches!(self.known(&key), Some(RecordState::Created | RecordState::Adopted));
        let mismatches = match desired.policy_of(&queue.name) {
            Some(policy) if wanted.is_shared() => shared_mismatches(queue, &policy.definition, found),
            _ => mismatches_in_role(wanted, found),
        };
        self.existing(&ExistingObject {
            key,
            object,
            mismatches: &mismatches,
            shared: false,
            by_application: wanted.is_shared(),
            responds: !self.context.observed.unavailable.contains(&queue.name),
            generation: wanted.generation,
            role: Some(&wanted.role),
            advice: if wanted.role == QueuePurpose::Source {
                advice(wanted, found, &mismatches, was_in_use)
            } else {
                String::new()
            },
        });
    }

    fn external_source(&mut self, queue: &Queue, found: Option<&ObservedQueue>) {
        let object = Destination::Queue(queue.name.clone());
        let Some(found) = found else {
            let why =
                "does not exist: its application must declare an External source, or use ownership Managed";
            self.block(BlockedBy::Missing, &object, why);
            self.is_external_source_missing = true;
            return;
        };
        match external_problem(queue, found) {
            Some((by, why)) => {
                self.block(by, &object, why);
                self.blocking.extend(self.context.applied.is_none().then_some(object));
            }
            None => {
                self.usable.insert(object);
            }
        }
    }

    /// Compares an existing object, and adds its ownership marker if that is missing.
    fn existing(&mut self, existing: &ExistingObject<'_>) {
        let ExistingObject { key, object, mismatches, generation, .. } = existing;
        let is_marked =
            self.known(key).is_some_and(|state| self.markers.are_on(object, state, self.context.observed));
        if existing.shared && mismatches.is_empty() && is_marked {
            self.usable.insert(object.clone());
            return;
        }
        let state = match self.find_owner(existing) {
            ObjectOwner::Conflict(why) => return self.block(BlockedBy::Conflict, key, why),
            ObjectOwner::NotResponding => return self.block(BlockedBy::Unavailable, key, NO_RESPONSE),
            ObjectOwner::Unequal => {
                let why = format!("{}{}", describe_mismatches(mismatches), existing.advice);
                // No route of the pipeline leads to the user's exchange.
                if !existing.shared {
                    self.avoid_if_new(object.clone());
                }
                return self.block(BlockedBy::ArgumentMismatch, key, why);
            }
            ObjectOwner::ThisPipeline(state) => state,
        };
        if !mismatches.is_empty() && !self.refuse_edit(key, existing.role, mismatches) {
            // The pipeline owns it and it works, and no known edit explains the difference.
            self.block(BlockedBy::ArgumentMismatch, key, describe_mismatches(mismatches));
            self.unequal.insert(object.name().to_owned());
        }
        let observed = self.context.observed;
        let us = &self.context.pipeline.identity;
        let wanted = self.markers.of(object.clone(), state);
        let mut stale = match marker_ownership(observed, object, us) {
            MarkerOwnership::Inherited { stale, .. } => stale,
            _ => Vec::new(),
        };
        stale.extend(markers_of(observed, object, us).filter(|found| **found != wanted).cloned());
        if !observed.has_binding(&wanted) {
            self.change_list.push(Stage::Owner, Step::Mark(wanted));
        }
        for marker in stale {
            self.change_list.push(Stage::Unbind, Step::Unmark(marker));
        }
        self.record(key.clone(), state, *generation);
        self.usable.insert(object.clone());
    }

    fn find_owner(&self, existing: &ExistingObject<'_>) -> ObjectOwner {
        let equal = existing.mismatches.is_empty();
        let known = self.known(&existing.key);
        let recorded = matches!(known, Some(RecordState::Created | RecordState::Adopted));
        let is_as_before_edit =
            || existing.role.is_some() && is_replaced(self.context, existing.object.name()) == Some(false);
        let ours = |adopted: bool| {
            ObjectOwner::ThisPipeline(if adopted { RecordState::Adopted } else { RecordState::Created })
        };
        match marker_ownership(self.context.observed, &existing.object, &self.context.pipeline.identity) {
            // Two operators have marked it at the same time: the one whose inventory lists it keeps it.
            MarkerOwnership::Owned { others, .. } | MarkerOwnership::Inherited { others, .. }
                if !others.is_empty() && !existing.shared && !recorded =>
            {
                self.conflict_with(&others)
            }
            MarkerOwnership::Owned { adopted, .. } => ours(adopted || known == Some(RecordState::Adopted)),
            MarkerOwnership::Inherited { adopted, .. } => ours(adopted),
            // An exchange that matches the spec may have several owners. The last owner deletes it, unless it was
            // adopted.
            MarkerOwnership::Foreign { adopted, .. } if existing.shared && equal => ours(adopted),
            MarkerOwnership::Foreign { owners, .. } if existing.shared => ObjectOwner::Conflict(format!(
                "belongs to {} as well, and {}",
                describe(&owners),
                describe_mismatches(existing.mismatches)
            )),
            MarkerOwnership::Foreign { owners, .. } => self.conflict_with(&owners),
            MarkerOwnership::Unmarked if known == Some(RecordState::Intended) && !existing.responds => {
                ObjectOwner::NotResponding
            }
            MarkerOwnership::Unmarked if !(equal || recorded && is_as_before_edit()) => ObjectOwner::Unequal,
            // Redrive declared it, and was interrupted before it wrote the marker.
            MarkerOwnership::Unmarked if equal && self.context.is_unfinished(&existing.object) => ours(false),
            MarkerOwnership::Unmarked if auxiliary::is_declared_by_redrive(&existing.object, self.context.observed) => ours(false),
            // Another user deleted and declared it again, or removed the marker: it is used, but Redrive deletes
            // nothing without proof of ownership.
            MarkerOwnership::Unmarked if recorded || self.context.adopt || existing.by_application => ours(true),
            MarkerOwnership::Unmarked => ObjectOwner::Conflict(
                "exists already and belongs to no pipeline: set adopt: true to take it over, or use another name"
                    .to_owned(),
            ),
        }
    }

    /// Reports a new temporary queue that does not respond, and returns whether all respond.
    pub(super) fn check_temporary_queues(&mut self) -> bool {
        let unavailable = self.context.observed.unavailable.iter();
        let temporary = unavailable.filter(|name| replaced_queue(name).is_some());
        let mut keys = temporary.map(|name| ObjectKey::Queue(name.clone()));
        let Some(key) = keys.find(|key| self.known(key) == Some(RecordState::Intended)) else { return true };
        self.block(BlockedBy::Unavailable, key, NO_RESPONSE);
        false
    }
}

/// The advice for a work queue that its application has declared with other settings.
fn advice(
    wanted: &DesiredQueue,
    found: &ObservedQueue,
    mismatches: &[SettingMismatch],
    was_in_use: bool,
) -> String {
    let queue = &wanted.queue;
    // If the queue was in use, another user has replaced it, and the spec is right.
    let is_new = !was_in_use && found.kind != QueueType::Stream;
    let is_other_exchange = |mismatch: &SettingMismatch| {
        mismatch.key == "x-dead-letter-exchange" && found.arguments.contains_key(&mismatch.key)
    };
    if is_new && mismatches.iter().any(is_other_exchange) {
        return "; it has its own dead-letter exchange: `redrive import --external` prints a pipeline that keeps it".to_owned();
    }
    let with_its_type = Queue { kind: found.kind, ..queue.clone() };
    if is_new && queue.kind != found.kind && shared_mismatches(&with_its_type, &Args::new(), found).is_empty()
    {
        let ownership = if wanted.is_shared() { "" } else { ", and set source.ownership: Shared" };
        if found.kind == QueueType::Classic {
            return format!(
                "; to use this queue, leave out source.queue.type and any setting that needs a quorum queue{ownership}"
            );
        }
        return format!(
            "; to use this queue, set source.queue.type: {}{ownership}. The type is immutable, so if the \
             RetryPipeline exists, delete it and apply it again. With deletionPolicy Retain (the default), all \
             queues and messages are kept",
            found.kind
        );
    }
    if queue.kind == QueueType::Quorum && found.kind == QueueType::Classic {
        return "; an application that names no x-queue-type gets the vhost's default: let it name x-queue-type: \
                quorum, and delete the queue once it is empty".to_owned();
    }
    if !wanted.is_shared() && shared_mismatches(queue, &Args::new(), found).is_empty() {
        return "; set source.ownership: Shared to use it as its application declared it".to_owned();
    }
    String::new()
}

/// Advice on how an application declares a queue of a type that is not the vhost's default. It ends with a command.
#[must_use]
pub fn default_type_advice(kind: QueueType, vhost: &str) -> String {
    format!(
        "let it name x-queue-type: {kind}, or change the default for all applications of the vhost: rabbitmqctl \
         update_vhost_metadata {} --default-queue-type {kind}",
        shell_word(vhost)
    )
}

/// Why an External work queue can't be used: its settings differ from the spec, override Redrive's policy or would lose
/// messages.
fn external_problem(wanted: &Queue, found: &ObservedQueue) -> Option<(BlockedBy, String)> {
    let argument = |key: &str| found.arguments.get(key);
    if found.kind != wanted.kind {
        let why = format!("is of type {} instead of {}: correct source.queue.type", found.kind, wanted.kind);
        return Some((BlockedBy::ArgumentMismatch, why));
    }
    if let Some(key) = found.arguments.keys().find(|key| key.starts_with("x-dead-letter-")) {
        let why = format!(
            "has the argument {key}, which overrides Redrive's policy: its application must declare it without"
        );
        return Some((BlockedBy::PolicyConflict, why));
    }
    if let Some(priority) =
        wanted.arguments.get(PRIORITIES).filter(|wanted| argument(PRIORITIES) != Some(wanted))
    {
        let why = format!(
            "does not have {PRIORITIES}: {priority}: its application must declare it so, or correct source.queue.maxPriority"
        );
        return Some((BlockedBy::ArgumentMismatch, why));
    }
    let fleeting = [
        (!found.durable, "is not durable"),
        (found.auto_delete, "is auto-delete"),
        (found.exclusive, "is exclusive"),
        (argument("x-expires").is_some(), "has the argument x-expires"),
        (
            argument("x-overflow") == Some(&Arg::from("reject-publish-dlx")),
            "has x-overflow reject-publish-dlx",
        ),
    ];
    let (_, what) = fleeting.into_iter().find(|(holds, _)| *holds)?;
    let why = format!("{what} and would lose messages: its application must declare it otherwise");
    Some((BlockedBy::ArgumentMismatch, why))
}
