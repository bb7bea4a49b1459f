//! Compares one pipeline with its vhost.

use std::collections::{BTreeMap, BTreeSet};

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::Overview;
use redrive_topology::change_list::{Blocked, BlockedBy};
use redrive_topology::diff::{ComparisonInput, Diff};
use redrive_topology::effective::PolicyIndex;
use redrive_topology::model::{Args, ObjectKey, PRIORITIES};
use redrive_topology::observed::{BrokerFacts, Observed, ObservedExchange, ObservedQueue, Totals};
use redrive_topology::ownership::Inventory;
use redrive_topology::spec::SourceOwnership;
use redrive_topology::validate::{Pipeline, Unsupported};
use redrive_topology::warnings::warnings;
use redrive_topology::{diff, validate};

use super::cost::Cost;
use super::notes::{self, NoteContext};
use super::ownership;
use super::report::{BrokerReport, PipelineDiff};
use crate::cli::manifest::Manifest;
use crate::cli::render::units::Version;

/// Why the objects of a vhost are unknown.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum UnreadVhostError {
    #[error(transparent)]
    Refused(BrokerError),
    #[error("the vhost {0} was not read")]
    NotRequested(String),
}

/// A broker and the objects in its vhosts: read with `--broker`, or else assumed to be empty.
pub(super) struct ComparedBroker {
    facts: BrokerFacts,
    why_unmanageable: Option<String>,
    version: String,
    /// `None` without `--broker`.
    address: Option<String>,
    vhosts: BTreeMap<String, Result<Observed, BrokerError>>,
    /// Queues that are empty and that no route leads to, by vhost and name.
    pub(super) proven_empty: BTreeSet<(String, String)>,
}

impl ComparedBroker {
    /// An empty broker with every plugin that a pipeline can need.
    pub(super) fn empty(version: &Version) -> Self {
        let types = ["direct", "fanout", "headers", "topic", "x-random"];
        let exchange_types = types.into_iter().map(str::to_owned).collect();
        Self {
            facts: BrokerFacts { version: version.numbers, exchange_types },
            why_unmanageable: None,
            version: version.to_string(),
            address: None,
            vhosts: BTreeMap::new(),
            proven_empty: BTreeSet::new(),
        }
    }

    /// A broker with the vhosts that were read from it.
    pub(super) fn observed(
        address: String,
        overview: Overview,
        why_unmanageable: Option<String>,
        vhosts: BTreeMap<String, Result<Observed, BrokerError>>,
    ) -> Self {
        Self {
            facts: overview.facts,
            why_unmanageable,
            version: overview.version,
            address: Some(address),
            vhosts,
            proven_empty: BTreeSet::new(),
        }
    }

    /// A vhost, or why it could not be read.
    pub(super) fn vhost(&self, name: &str) -> Result<&Observed, UnreadVhostError> {
        match self.vhosts.get(name) {
            Some(Ok(observed)) => Ok(observed),
            Some(Err(error)) => Err(UnreadVhostError::Refused(error.clone())),
            None => Err(UnreadVhostError::NotRequested(name.to_owned())),
        }
    }

    /// Whether the broker's totals of a queue are all zero.
    pub(super) fn has_no_message(&self, vhost: &str, queue: &str) -> bool {
        let queues = self.vhost(vhost).map(|observed| &observed.queues);
        queues.is_ok_and(|queues| queues.get(queue).is_none_or(|queue| queue.totals.proven_empty()))
    }

    /// The scope within which names are unique: the vhost, and its broker if several are possible.
    fn place(&self, manifest: &Manifest) -> String {
        match &self.address {
            Some(_) => manifest.spec.vhost().to_owned(),
            // Other brokers may well have queues of the same name.
            None => format!("{:?} {}", manifest.spec.broker, manifest.spec.vhost()),
        }
    }
}

/// The pipeline that declares each name in the files read so far, by broker and vhost.
#[derive(Default)]
pub(super) struct DeclaredNames(BTreeMap<(String, ObjectKey), String>);

impl DeclaredNames {
    /// Records the names that a pipeline declares. Returns those that another pipeline declares too.
    fn claim_names(&mut self, place: &str, who: &str, diff: &Diff) -> Vec<Blocked> {
        let queues = diff.desired.queues.iter().map(|queue| ObjectKey::Queue(queue.queue.name.clone()));
        let exchanges = diff.desired.exchanges.iter().filter(|exchange| !exchange.shared);
        let exchanges = exchanges.map(|exchange| ObjectKey::Exchange(exchange.exchange.name.clone()));
        let mut taken = Vec::new();
        for key in queues.chain(exchanges) {
            let object = key.to_string();
            let owner = self.0.entry((place.to_owned(), key)).or_insert_with(|| who.to_owned());
            if owner != who {
                let why = format!("{owner} in the same files declares it as well: use another name");
                taken.push(Blocked { by: BlockedBy::Conflict, object, why });
            }
        }
        taken
    }
}

/// Plans one pipeline, or returns why its broker does not support it.
pub(super) fn pipeline(
    manifest: &Manifest,
    broker_state: &ComparedBroker,
    cluster_id: Option<&str>,
    claims: &mut DeclaredNames,
) -> Result<PipelineDiff, Vec<String>> {
    let nothing = Observed::default();
    let observed = match broker_state.vhosts.get(manifest.spec.vhost()) {
        Some(Err(error)) => return Err(vec![error.to_string()]),
        Some(Ok(observed)) => observed,
        None => &nothing,
    };
    let (identity, inventory) =
        ownership::read(manifest, cluster_id, observed).map_err(|error| vec![error.to_string()])?;
    let pipeline = manifest
        .pipeline_in(observed, identity)
        .map_err(|problems| problems.iter().map(ToString::to_string).collect::<Vec<_>>())?;
    check_broker(&pipeline, broker_state)?;

    let assumed = broker_state.address.is_none().then(|| assume(&pipeline));
    let known = observed;
    let observed = assumed.as_ref().unwrap_or(observed);
    let policies = PolicyIndex::of(observed);
    let mut diff = difference(manifest, &pipeline, broker_state, observed, &policies, &inventory);
    let taken = claims.claim_names(
        &broker_state.place(manifest),
        &format!("{}/{}", manifest.namespace, manifest.name),
        &diff,
    );
    if !taken.is_empty() {
        diff.change_list.steps.clear();
        diff.change_list.blocked.extend(taken);
    }
    let circumstances = NoteContext {
        pipeline: &pipeline,
        spec: &manifest.spec,
        facts: &broker_state.facts,
        desired: &diff.desired,
        change_list: &diff.change_list,
        warnings: &warnings(&pipeline, &diff.desired, &broker_state.facts, known, &policies),
        observed: broker_state.address.is_some().then_some(observed),
    };
    let notes = notes::notes(&circumstances);
    let cost = Cost::new(&diff.change_list, broker_state.address.is_some().then_some(observed));
    let mut client_contract = diff::client_contract(&pipeline, &diff.desired, observed);
    // The arguments of an External source are its application's own choice.
    let declared =
        |name: &str| diff.desired.queues.iter().any(|wanted| wanted.declared && wanted.queue.name == name);
    client_contract.retain(|queue| declared(&queue.name));
    Ok(PipelineDiff {
        file: manifest.file.clone(),
        document: manifest.document,
        namespace: manifest.namespace.clone(),
        name: manifest.name.clone(),
        vhost: manifest.spec.vhost().to_owned(),
        broker: BrokerReport { version: broker_state.version.clone(), address: broker_state.address.clone() },
        pipeline,
        desired: diff.desired,
        change_list: diff.change_list,
        recreates: diff.recreates,
        client_contract,
        notes,
        cost,
        capacity: None,
    })
}

fn check_broker(pipeline: &Pipeline, broker: &ComparedBroker) -> Result<(), Vec<String>> {
    let unmanageable = validate::check_manageable(pipeline, broker.why_unmanageable.as_deref());
    let unsupported = validate::check_broker(pipeline, &broker.facts).into_iter().chain(unmanageable);
    let texts: Vec<String> =
        unsupported.map(|(Unsupported::Version(text) | Unsupported::Plugin(text))| text).collect();
    if texts.is_empty() { Ok(()) } else { Err(texts) }
}

fn difference(
    manifest: &Manifest,
    pipeline: &Pipeline,
    broker_state: &ComparedBroker,
    observed: &Observed,
    policies: &PolicyIndex,
    inventory: &Inventory,
) -> Diff {
    let vhost = manifest.spec.vhost();
    let proven_empty =
        broker_state.proven_empty.iter().filter(|(of, _)| of == vhost).map(|(_, queue)| queue.clone());
    diff::diff(&ComparisonInput {
        pipeline,
        facts: &broker_state.facts,
        observed,
        policies,
        inventory,
        adopt: manifest.spec.adopt,
        proven_empty: &proven_empty.collect(),
        contested: &BTreeMap::new(),
        // A file is treated as an edit, because it has no status that shows whether it was applied before.
        edited: true,
        consent: manifest.consent.as_deref(),
        inventory_is_own: false,
        existing_pipelines: None,
        applied: None,
    })
}

/// A vhost with only the objects that the pipeline's applications have to declare.
fn assume(pipeline: &Pipeline) -> Observed {
    let source = &pipeline.spec.source;
    let mut observed = Observed::default();
    observed.operator_policies = Some(Vec::new());
    if source.ownership == SourceOwnership::External {
        let queue = ObservedQueue {
            kind: source.kind,
            durable: true,
            auto_delete: false,
            exclusive: false,
            arguments: source
                .max_priority
                .map(|highest| (PRIORITIES.to_owned(), highest.into()))
                .into_iter()
                .collect(),
            totals: Totals::default(),
        };
        let dlq = &pipeline.spec.dead_letter;
        observed.queues.extend(
            dlq.is_external
                .then(|| (pipeline.dlq.clone(), ObservedQueue { kind: dlq.kind, ..queue.clone() })),
        );
        observed.queues.extend(pipeline.additional_dlqs().map(|name| (name, queue.clone())));
        observed.queues.insert(source.queue.clone(), queue);
    }
    for exchange in pipeline.foreign_exchanges() {
        let assumed = ObservedExchange {
            kind: "topic".to_owned(),
            durable: true,
            auto_delete: false,
            internal: false,
            arguments: Args::new(),
        };
        observed.exchanges.insert(exchange.to_owned(), assumed);
    }
    observed
}
