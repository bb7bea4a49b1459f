//! Ownership of broker objects: the inventory in the resource's status, and markers on the broker.
//!
//! A marker is a binding from the internal exchange [`OWNER_EXCHANGE`] to a queue or exchange; its arguments name the
//! owner. It survives a restore of the Kubernetes cluster and distinguishes two operators. An object is deleted only if
//! inventory *and* marker agree. A policy's name is its marker.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::model::{Arg, Args, Binding, Destination, Exchange, ObjectKey, Policy};
use super::names::OWNER_EXCHANGE;
use super::observed::Observed;
use super::spec::Identity;

/// The lifecycle state of a recorded object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordState {
    /// About to be declared; recorded before the first write.
    Intended,
    /// Declared by Redrive.
    Created,
    /// Existed before and was adopted; deleted only on request.
    Adopted,
    /// As `Created`, but about to be deleted: its absence is no drift. [`after_deletions`] resolves it.
    Deleting,
}

/// An inventory's record of one object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ObjectRecord {
    /// The object's lifecycle state.
    pub state: RecordState,
    /// The object's generation.
    pub generation: u32,
}

/// The objects that a pipeline has, or is about to declare, on its broker.
pub type Inventory = BTreeMap<ObjectKey, ObjectRecord>;

/// The inventory without the `Deleting` objects that no longer exist. Those that still exist are `Created` again.
#[must_use]
pub fn after_deletions<'a>(recorded: &'a Inventory, observed: &Observed) -> Cow<'a, Inventory> {
    let mut inventory = Cow::Borrowed(recorded);
    for (key, record) in recorded.iter().filter(|(_, record)| record.state == RecordState::Deleting) {
        let exists = match key {
            ObjectKey::Queue(name) => observed.queues.contains_key(name),
            _ => observed.exchanges.contains_key(key.name()),
        };
        if exists {
            inventory.to_mut().insert(key.clone(), ObjectRecord { state: RecordState::Created, ..*record });
        } else {
            inventory.to_mut().remove(key);
        }
    }
    inventory
}

/// The source exchange of all ownership markers. Its type is `headers`, but its bindings are never matched: it is
/// internal, so no client publishes to it.
#[must_use]
pub fn owner_exchange() -> Exchange {
    Exchange {
        name: OWNER_EXCHANGE.to_owned(),
        kind: "headers".to_owned(),
        internal: true,
        arguments: Args::new(),
    }
}

/// The argument that only markers of adopted objects have.
const ADOPTED: &str = "adopted";

/// The binding that marks an object as a pipeline's own.
#[must_use]
pub fn marker(owner: &Identity, object: Destination) -> Binding {
    marker_with(owner_arguments(owner), object)
}

/// The marker of an adopted object. The broker must record the adoption, because the status may be lost and Redrive
/// must not delete adopted objects.
#[must_use]
pub fn adopted_marker(owner: &Identity, object: Destination) -> Binding {
    marker_with(adopted_arguments(owner), object)
}

fn marker_with(arguments: Args, object: Destination) -> Binding {
    Binding { source: OWNER_EXCHANGE.to_owned(), destination: object, routing_key: String::new(), arguments }
}

fn owner_arguments(owner: &Identity) -> Args {
    let fields = [
        ("cluster", &owner.cluster),
        ("namespace", &owner.namespace),
        ("name", &owner.name),
        ("uid", &owner.uid),
    ];
    fields.into_iter().map(|(key, value)| (key.to_owned(), Arg::Str(value.clone()))).collect()
}

fn adopted_arguments(owner: &Identity) -> Args {
    let mut arguments = owner_arguments(owner);
    arguments.insert(ADOPTED.to_owned(), true.into());
    arguments
}

/// The ownership markers of one pipeline, which share their arguments.
#[derive(Clone, Debug)]
pub struct PipelineMarkers {
    created: Args,
    adopted: Args,
}

impl PipelineMarkers {
    /// Builds the marker arguments for this pipeline.
    #[must_use]
    pub fn new(owner: &Identity) -> Self {
        Self { created: owner_arguments(owner), adopted: adopted_arguments(owner) }
    }

    /// The marker that belongs to an object in this state.
    #[must_use]
    pub fn of(&self, object: Destination, state: RecordState) -> Binding {
        let arguments = if state == RecordState::Adopted { &self.adopted } else { &self.created };
        marker_with(arguments.clone(), object)
    }

    /// Whether an object has the marker for its recorded state. This avoids reading all markers of a shared exchange,
    /// which may have a thousand owners.
    #[must_use]
    pub fn are_on(&self, object: &Destination, state: RecordState, observed: &Observed) -> bool {
        state != RecordState::Intended && observed.has_binding(&self.of(object.clone(), state))
    }
}

/// All markers by which a pipeline owns an object.
pub fn markers_of<'a>(
    observed: &'a Observed,
    object: &Destination,
    owner: &'a Identity,
) -> impl Iterator<Item = &'a Binding> {
    markers(observed, object).filter(move |marker| owner_fields(marker) == Some(fields_of(owner)))
}

pub(crate) fn markers<'a>(observed: &'a Observed, object: &Destination) -> impl Iterator<Item = &'a Binding> {
    observed.bindings_to(object).filter(|binding| binding.source == OWNER_EXCHANGE)
}

/// Whether a queue has any ownership marker. Redrive writes one only after it has verified the queue.
#[must_use]
pub fn is_marked(observed: &Observed, queue: &str) -> bool {
    markers(observed, &Destination::Queue(queue.to_owned())).next().is_some()
}

/// Reads the owner from a marker; `None` if the binding is not a Redrive marker.
#[must_use]
pub fn owner_of(marker: &Binding) -> Option<Identity> {
    owner_fields(marker).map(identity)
}

/// The owner's cluster, namespace, name and UID. A shared exchange may have a
/// thousand markers, so they are read without a copy.
fn owner_fields(marker: &Binding) -> Option<[&str; 4]> {
    let field = |key: &str| match marker.arguments.get(key) {
        Some(Arg::Str(value)) => Some(value.as_str()),
        _ => None,
    };
    Some([field("cluster")?, field("namespace")?, field("name")?, field("uid")?])
}

fn fields_of(owner: &Identity) -> [&str; 4] {
    [&owner.cluster, &owner.namespace, &owner.name, &owner.uid]
}

/// The recorded inventory, with all other objects that ownership markers on the broker attribute to the
/// pipeline: it was deleted and created again, its status was lost, or it took them over.
#[must_use]
pub fn with_marked(recorded: &Inventory, observed: &Observed, owner: &Identity) -> Inventory {
    let mut inventory = recorded.clone();
    for marker in owner.all_names().flat_map(|name| observed.markers_of_name(name)) {
        let key = marker.destination.key();
        // Skips objects that other pipelines have marked too. An object that is already recorded is kept even then.
        if !inventory.contains_key(&key)
            && !marker_ownership(observed, &marker.destination, owner).has_others()
        {
            let is_adopted = marker.arguments.contains_key(ADOPTED);
            let state = if is_adopted { RecordState::Adopted } else { RecordState::Created };
            inventory.insert(key, ObjectRecord { state, generation: 1 });
        }
    }
    // The name of a policy is its marker. If a status exists, it already lists the policies.
    if recorded.is_empty() || !owner.previous_owners.is_empty() {
        let policies = observed.policies.iter().filter(|policy| is_policy_of(owner, policy));
        for policy in policies {
            let record = ObjectRecord { state: RecordState::Created, generation: 1 };
            inventory.entry(ObjectKey::Policy(policy.name.clone())).or_insert(record);
        }
    }
    inventory
}

/// Whether a policy's name shows that it belongs to this pipeline or to one that it replaces. This includes obsolete
/// policies.
#[must_use]
pub fn is_policy_of(owner: &Identity, policy: &Policy) -> bool {
    owner.all_names().any(|name| policy.name.starts_with(&policy_prefix(name)))
}

/// The name of a policy, which is its owner's marker as well.
#[must_use]
pub fn policy_name(owner: &Identity, role: &str) -> String {
    policy_prefix([&owner.cluster, &owner.namespace, &owner.name]) + role
}

/// Whether any pipeline has written the policy.
pub(crate) fn is_pipeline_policy(policy: &Policy) -> bool {
    policy.name.starts_with("redrive:")
}

fn policy_prefix([cluster, namespace, name]: [&str; 3]) -> String {
    format!("redrive:{cluster}:{namespace}:{name}:")
}

/// The ownership of an object according to its markers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MarkerOwnership {
    /// It has no marker.
    Unmarked,
    /// The pipeline owns it, and so do `others`.
    Owned {
        /// Whether it existed before the pipeline.
        adopted: bool,
        /// Further owners.
        others: Vec<Identity>,
    },
    /// It belonged to a pipeline that this one replaces, and still has the old marker.
    Inherited {
        /// Whether the previous owner had adopted it.
        adopted: bool,
        /// The markers to replace.
        stale: Vec<Binding>,
        /// Further owners.
        others: Vec<Identity>,
    },
    /// It has another owner.
    Foreign {
        /// Whether one of the owners has adopted it.
        adopted: bool,
        /// The owners.
        owners: Vec<Identity>,
    },
}

impl MarkerOwnership {
    /// Whether another pipeline has marked it.
    #[must_use]
    pub fn has_others(&self) -> bool {
        match self {
            Self::Unmarked => false,
            Self::Owned { others, .. } | Self::Inherited { others, .. } => !others.is_empty(),
            Self::Foreign { .. } => true,
        }
    }

    /// Whether this pipeline or one that it replaces declared it, and no other pipeline has marked it.
    #[must_use]
    pub fn is_owned_alone(&self) -> bool {
        let is_created =
            matches!(self, Self::Owned { adopted: false, .. } | Self::Inherited { adopted: false, .. });
        is_created && !self.has_others()
    }

    /// Whether a marker names the pipeline as its current or previous owner.
    #[must_use]
    pub fn is_owned(&self) -> bool {
        matches!(self, Self::Owned { .. } | Self::Inherited { .. })
    }
}

/// Reads the markers of an object.
#[must_use]
pub fn marker_ownership(observed: &Observed, object: &Destination, us: &Identity) -> MarkerOwnership {
    let mut ours = false;
    let mut adopted = false;
    let mut stale = Vec::new();
    let mut others = BTreeSet::new();
    let own = fields_of(us);
    for marker in markers(observed, object) {
        adopted |= marker.arguments.contains_key(ADOPTED);
        match owner_fields(marker) {
            Some(owner) if owner == own => ours = true,
            Some([cluster, namespace, name, _]) if us.replaces([cluster, namespace, name]) => {
                stale.push(marker.clone());
            }
            Some(owner) => {
                others.insert(owner);
            }
            // A marker that can't be read counts as another owner's.
            None => {
                others.insert(["unknown"; 4]);
            }
        }
    }
    let others: Vec<Identity> = others.into_iter().map(identity).collect();
    match (ours, stale.is_empty(), others.is_empty()) {
        (true, true, _) => MarkerOwnership::Owned { adopted, others },
        (_, false, _) => MarkerOwnership::Inherited { adopted, stale, others },
        (false, true, true) => MarkerOwnership::Unmarked,
        (false, true, false) => MarkerOwnership::Foreign { adopted, owners: others },
    }
}

fn identity([cluster, namespace, name, uid]: [&str; 4]) -> Identity {
    let [cluster, namespace, name, uid] = [cluster, namespace, name, uid].map(str::to_owned);
    Identity { cluster, namespace, name, uid, previous_owners: Vec::new() }
}

/// Names owners for a message.
#[must_use]
pub fn describe(owners: &[Identity]) -> String {
    let names: Vec<String> =
        owners.iter().map(|owner| format!("{}/{}", owner.namespace, owner.name)).collect();
    names.join(", ")
}

/// The pipelines of this Kubernetes cluster, as far as the operator watches them.
#[derive(Clone, Debug, Default)]
pub struct ExistingPipelines {
    /// The namespaces whose pipelines are known; `None` for all.
    pub namespaces: Option<BTreeSet<String>>,
    /// Namespace and name of each.
    pub names: BTreeSet<[String; 2]>,
}

impl ExistingPipelines {
    /// Whether a pipeline is known not to exist.
    #[must_use]
    pub fn is_deleted(&self, namespace: &str, name: &str) -> bool {
        self.namespaces.as_ref().is_none_or(|known| known.contains(namespace))
            && !self.names.contains(&[namespace.to_owned(), name.to_owned()])
    }
}

/// A pipeline's claim on a name without an owner.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct QueueClaim {
    /// When the resource was created, in seconds since 1970.
    pub created: i64,
    /// Its UID, which breaks ties.
    pub uid: String,
    /// `namespace/name`, for messages.
    pub who: String,
}

/// The claim that wins: the older resource, then the smaller UID.
#[must_use]
pub fn winner<'a>(claims: impl IntoIterator<Item = &'a QueueClaim>) -> Option<&'a QueueClaim> {
    claims.into_iter().min()
}
