//! Import: derives RetryPipelines from the topology of a vhost.
//!
//! There are two kinds of topology. Objects that Redrive declared have ownership markers, which name their pipeline,
//! and a structure of their own ([`own`]). Objects of applications and client libraries have neither ([`foreign`]). A
//! work queue that dead-letters directly to a queue becomes a pipeline in mode Application, together with the TTL
//! queues that return messages directly to it. Any other work queue with one DLQ becomes a pipeline that changes
//! neither queue.
//!
//! Each result is a guess. It is checked by the comparison that the operator would make with `adopt`: the
//! guess is right if the change list writes nothing but ownership markers ([`verify`]).

mod foreign;
mod naming;
mod numbers;
mod own;
mod verify;

use std::collections::{BTreeMap, BTreeSet};

pub use naming::resource_name;
use verify::Refused;
pub use verify::{AdoptionEffect, BY_HAND};

use super::effective::PolicyIndex;
use super::names::OWNER_EXCHANGE;
use super::observed::{BrokerFacts, Observed};
pub use super::routes::clients::{QueueClients, QueueTraffic};
use super::routes::graph::QueueGraph;
use super::routes::{RouteInput, marked};
use super::spec::{Identity, PipelineSpec};
use super::validate::Pipeline;

/// The vhost to import from, and the owner of the new pipelines.
#[derive(Clone, Copy, Debug)]
pub struct ImportInput<'a> {
    /// The objects in the vhost.
    pub observed: &'a Observed,
    /// The broker's version and capabilities.
    pub facts: &'a BrokerFacts,
    /// The vhost's policies, compiled.
    pub policies: &'a PolicyIndex,
    /// The namespace for new pipelines.
    pub namespace: &'a str,
    /// The id of the Kubernetes cluster whose operator will own them.
    pub cluster: &'a str,
    /// How clients use its queues.
    pub clients: &'a QueueClients,
    /// Queues that the user names as work queues.
    pub work_queues: &'a BTreeSet<String>,
    /// Whether to leave an existing DLQ as it is even if a pipeline could adopt it.
    pub prefers_external: bool,
}

impl<'a> ImportInput<'a> {
    fn routes(&self) -> RouteInput<'a> {
        let Self { observed, policies, clients, work_queues, .. } = *self;
        RouteInput { observed, policies, clients, work_queues }
    }
}

/// A pipeline that describes a part of the vhost.
#[derive(Clone, Debug)]
pub struct ImportedPipeline {
    /// Whether ownership markers name its owner; otherwise the import chose name and namespace.
    pub marked: bool,
    /// The checked pipeline.
    pub pipeline: Pipeline,
    /// What applying it with `adopt` would do.
    pub effect: AdoptionEffect,
    /// Notes on settings that the broker does not report or that the manifest leaves out.
    pub remarks: Vec<String>,
}

/// A queue that takes part in dead-lettering and that no pipeline can describe.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnfitQueue {
    /// The queue.
    pub queue: String,
    /// Other queues that belong to it.
    pub related: Vec<String>,
    /// Why no pipeline can describe it.
    pub why: String,
    /// The remedy.
    pub instead: String,
}

/// Pipelines and queues that an import has found.
#[derive(Clone, Debug, Default)]
pub struct ImportResult {
    /// The pipelines, sorted by namespace and name.
    pub pipelines: Vec<ImportedPipeline>,
    /// The queues that no pipeline can describe, sorted by name.
    pub unfit: Vec<UnfitQueue>,
    /// The number of queues that take no part in dead-lettering.
    pub plain: usize,
}

/// What to do if the ownership markers exist and the rest is damaged.
const MANIFEST: &str = "apply the manifest that it was created from";

/// The remark for pipelines of the same name from several Kubernetes clusters.
const TWICE: &str =
    "Pipelines of several clusters have this namespace and name: apply only the one of your own cluster.";

/// A candidate for the spec of a pipeline.
#[derive(Clone, Debug, PartialEq)]
struct PipelineGuess {
    spec: PipelineSpec,
    remarks: Vec<String>,
}

/// Imports the pipelines whose work queue is `wanted`.
#[must_use]
pub fn import(input: &ImportInput<'_>, wanted: &dyn Fn(&str) -> bool) -> ImportResult {
    import_with_dlqs(input, wanted, &[])
}

/// Like [`import`], with pairs of a work queue and a DLQ that the user names. Their pipelines are External.
pub fn import_with_dlqs(
    input: &ImportInput<'_>,
    wanted: &dyn Fn(&str) -> bool,
    pairs: &[(String, String)],
) -> ImportResult {
    let mut found = ImportState {
        input,
        taken: TakenNames::default(),
        names: BTreeSet::new(),
        result: ImportResult::default(),
    };
    found.own(wanted);
    let foreign = QueueGraph::new(&input.routes());
    found.add_pairs(&foreign, pairs);
    found.foreign(&foreign, wanted);
    found.rest(&foreign, wanted);
    found.add_route_notes(&foreign);
    found.finish()
}

/// The queues whose totals and clients decide how the `wanted` ones are imported.
#[must_use]
pub fn related_queues(input: &ImportInput<'_>, wanted: &dyn Fn(&str) -> bool) -> BTreeSet<String> {
    let mut related = QueueGraph::new(&input.routes()).neighbours(wanted);
    for (owner, objects) in marked::owners(&input.routes()) {
        if marked::source(&input.routes(), &owner, &objects).is_some_and(|queue| wanted(&queue)) {
            related.extend(objects.queues);
        }
    }
    related.into_iter().map(str::to_owned).collect()
}

/// The names that earlier results of this import have claimed.
#[derive(Debug, Default)]
struct TakenNames {
    /// Queues and exchanges, each with the pipeline's name.
    objects: BTreeMap<verify::Object, String>,
    /// Queues that a result already covers.
    described: BTreeSet<String>,
}

struct ImportState<'a> {
    input: &'a ImportInput<'a>,
    taken: TakenNames,
    names: BTreeSet<(String, String)>,
    result: ImportResult,
}

impl ImportState<'_> {
    fn own(&mut self, wanted: &dyn Fn(&str) -> bool) {
        for (owner, objects) in marked::owners(&self.input.routes()) {
            let queue = marked::source(&self.input.routes(), &owner, &objects);
            let any = objects.queues.first().copied().unwrap_or_default();
            let known = queue.as_deref().unwrap_or(any);
            let asked_for = wanted(known);
            // Even if the pipeline is not recognised, its queues must not be imported as an application's queues.
            self.taken.described.extend(objects.queues.iter().map(|name| (*name).to_owned()));
            // The routes of the application describe such a pipeline.
            if objects.external_work_queue().is_some() {
                continue;
            }
            let twice = !self.names.insert((owner.namespace.clone(), owner.name.clone()));
            if !asked_for {
                continue;
            }
            let guesses = match queue.as_deref() {
                // Only a definitions file has markers without their exchange.
                _ if !self.input.observed.exchanges.contains_key(OWNER_EXCHANGE) => {
                    // An External work queue has no marker.
                    self.taken.described.insert(known.to_owned());
                    Err(own::OwnedPipelineError::NoInternalExchanges)
                }
                Some(queue) => own::read(self.input, &owner, &objects, queue),
                None => Err(own::OwnedPipelineError::NoWorkQueue),
            };
            let evaluated = guesses
                .map_err(|error| Refused::new(error.to_string(), MANIFEST))
                .and_then(|guesses| self.best(&owner, guesses));
            match evaluated {
                Ok(mut described) => {
                    if twice {
                        described.remarks.push(TWICE.to_owned());
                    }
                    self.describe(ImportedPipeline { marked: true, ..described });
                }
                Err(Refused { why, .. }) => self.result.unfit.push(UnfitQueue {
                    queue: known.to_owned(),
                    related: Vec::new(),
                    why: format!(
                        "belongs to the RetryPipeline {}/{} of Redrive, and {why}",
                        owner.namespace, owner.name
                    ),
                    instead: MANIFEST.to_owned(),
                }),
            }
        }
    }

    fn add_pairs(&mut self, graph: &QueueGraph<'_>, pairs: &[(String, String)]) {
        let mut by_work_queue: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (queue, dlq) in pairs {
            by_work_queue.entry(queue).or_default().push(dlq);
        }
        let marked = self.taken.described.clone();
        let sources = graph.sources();
        for (queue, dlqs) in by_work_queue {
            let owner = self.fresh(queue);
            let guess = match dlqs.iter().chain([&queue]).find(|name| marked.contains(**name)) {
                Some(name) => Err(format!("{name} already belongs to a RetryPipeline")),
                None => graph
                    .external_with(queue, &dlqs)
                    .ok_or_else(|| "a pipeline can't use a stream or an exclusive queue".to_owned()),
            };
            match guess.and_then(|guess| self.best(&owner, vec![guess]).map_err(|refused| refused.why)) {
                Ok(described) => {
                    self.names.insert((owner.namespace, owner.name));
                    self.describe(described);
                }
                Err(why) => self.result.unfit.push(UnfitQueue {
                    queue: queue.to_owned(),
                    related: dlqs.iter().map(|dlq| (*dlq).to_owned()).collect(),
                    why,
                    instead: "correct --dlq, or leave it out".to_owned(),
                }),
            }
            let related = graph.related(queue).into_iter().filter(|name| !sources.contains(name.as_str()));
            self.taken.described.extend(related.chain(dlqs.into_iter().chain([queue]).map(str::to_owned)));
        }
    }

    fn foreign(&mut self, graph: &QueueGraph<'_>, wanted: &dyn Fn(&str) -> bool) {
        let sources = graph.sources();
        for queue in sources.iter().copied() {
            if self.taken.described.contains(queue) || !wanted(queue) {
                continue;
            }
            let related = graph.related(queue);
            let owner = self.fresh(queue);
            let evaluated = match graph.read(self.input, queue) {
                Ok(guesses) => {
                    self.best(&owner, guesses).map_err(|refused| (refused.why, refused.instead.to_owned()))
                }
                Err(refused) => Err(refused),
            };
            let evaluated = match &evaluated {
                Ok(_) if !self.input.prefers_external => evaluated,
                _ => self.external(graph, queue, &owner, evaluated.as_ref().err()).map_or(evaluated, Ok),
            };
            match evaluated {
                Ok(described) => {
                    if described.pipeline.spec.dead_letter.is_external {
                        self.taken
                            .described
                            .extend(related.into_iter().filter(|name| !sources.contains(name.as_str())));
                    }
                    self.names.insert((owner.namespace, owner.name));
                    self.describe(described);
                }
                Err((why, instead)) => {
                    self.taken.described.insert(queue.to_owned());
                    self.taken.described.extend(related.iter().cloned());
                    self.result.unfit.push(UnfitQueue { queue: queue.to_owned(), related, why, instead });
                }
            }
        }
    }

    /// The pipeline that uses a work queue and its DLQ unchanged. `migration` has the reason why Redrive can't manage
    /// them, and the remedy.
    fn external(
        &self,
        graph: &QueueGraph<'_>,
        queue: &str,
        owner: &Identity,
        migration: Option<&(String, String)>,
    ) -> Option<ImportedPipeline> {
        let mut guess = graph.external(queue)?;
        if let Some((why, instead)) = migration.filter(|_| !self.input.prefers_external) {
            guess.remarks.push(format!("Redrive does not manage its retries yet. {queue}: {why}."));
            guess.remarks.push(format!("Optional next step, for managed retries: {instead}."));
        }
        self.best(owner, vec![guess]).ok()
    }

    /// An unused name for a pipeline, made from the name of its work queue.
    fn fresh(&self, queue: &str) -> Identity {
        let base = resource_name(queue);
        let taken = |name: &String| self.names.contains(&(self.input.namespace.to_owned(), name.clone()));
        let numbered = (2_u32..).map(|number| {
            let number = format!("-{number}");
            let room = base.len().min(63 - number.len());
            format!("{}{number}", base[..room].trim_end_matches(['-', '.']))
        });
        let name =
            std::iter::once(base.clone()).chain(numbered).find(|name| !taken(name)).unwrap_or(base.clone());
        verify::newcomer(self.input, name)
    }

    /// The guess that needs the fewest changes, or the first refusal if none is valid.
    fn best(&self, owner: &Identity, guesses: Vec<PipelineGuess>) -> Result<ImportedPipeline, Refused> {
        let mut best: Option<ImportedPipeline> = None;
        let mut refused = None;
        for PipelineGuess { spec, remarks } in guesses {
            match verify::verify(self.input, owner, spec, &self.taken.objects) {
                Ok((pipeline, effect)) => {
                    let better = best.as_ref().is_none_or(|best| effect.size() < best.effect.size());
                    let done = effect == AdoptionEffect::Nothing;
                    if better {
                        best = Some(ImportedPipeline { marked: false, pipeline, effect, remarks });
                    }
                    if done {
                        break;
                    }
                }
                Err(why) => {
                    refused.get_or_insert(why);
                }
            }
        }
        best.ok_or_else(|| {
            refused.unwrap_or_else(|| Refused::new("no RetryPipeline that describes it was found", BY_HAND))
        })
    }

    fn describe(&mut self, described: ImportedPipeline) {
        let identity = &described.pipeline.identity;
        let who = format!("{}/{}", identity.namespace, identity.name);
        self.taken.described.insert(described.pipeline.dlq.clone());
        self.taken.described.extend(described.pipeline.additional_dlqs());
        for object in verify::objects(self.input, &described.pipeline) {
            if let verify::Object::Queue(name) = &object {
                self.taken.described.insert(name.clone());
            }
            self.taken.objects.insert(object, who.clone());
        }
        self.result.pipelines.push(described);
    }

    /// Adds the queues that are in no result so far.
    fn rest(&mut self, graph: &QueueGraph<'_>, wanted: &dyn Fn(&str) -> bool) {
        for entry in graph.queues_of_libraries() {
            let queues = || std::iter::once(&entry.queue).chain(&entry.related);
            let is_wanted = queues().any(|name| wanted(name));
            self.taken.described.extend(queues().cloned());
            // An application with an External pipeline keeps its delay queues.
            let is_kept = self.input.prefers_external && !self.result.pipelines.is_empty();
            if is_wanted && !is_kept {
                self.result.unfit.push(entry);
            }
        }
        for name in self.input.observed.queues.keys() {
            if self.taken.described.contains(name) || !wanted(name) || crate::names::is_auxiliary_queue(name)
            {
                continue;
            }
            match graph.leftover(self.input, name) {
                Some((why, instead)) => {
                    self.result.unfit.push(UnfitQueue {
                        queue: name.clone(),
                        related: Vec::new(),
                        why,
                        instead,
                    });
                }
                None => self.result.plain += 1,
            }
        }
    }

    fn add_route_notes(&mut self, graph: &QueueGraph<'_>) {
        let roles = graph.roles(&self.input.routes());
        for ImportedPipeline { pipeline, remarks, .. } in &mut self.result.pipelines {
            let notes = roles.of(&pipeline.dlq).notes(&pipeline.dlq);
            remarks.extend(notes.iter().map(|note| format!("{}.", note.message)));
        }
    }

    fn finish(mut self) -> ImportResult {
        let key = |described: &ImportedPipeline| {
            let identity = &described.pipeline.identity;
            (identity.namespace.clone(), identity.name.clone(), identity.cluster.clone())
        };
        self.result.pipelines.sort_by_key(key);
        self.result.unfit.sort();
        self.result
    }
}
