//! The result of planning, as text and JSON show it.
//!
//! JSON, version `plan.redrive.dev/v1`; within it fields are only ever added:
//!
//! ```text
//! apiVersion  "plan.redrive.dev/v1"
//! outcome     "nothing" | "changes" | "failed", as the exit codes 0, 2 and 1
//! pipelines[] file, document, namespace, name, vhost
//!             broker          {version, address}; no address without --broker
//!             objects         {queues[], exchanges[], bindings[], policies[]} of the spec
//!             steps[]         {stage, text, step} in the order of writes
//!             blocked[]       {by, object, why}
//!             draining[]      queues that are deleted when they are empty
//!             moves[]         {from, to} of messages, so that some of these become empty
//!             pending?        {hash, why} of a change that needs approval
//!             clientContract[] queues that applications may declare, with their arguments
//!             notes[]         {level: "info" | "warning", topic, text}
//!             cost            {policyWrites, queues?, policies?, estimatedSeconds?}
//!             capacity?       {load, rows[], total, assumptions[]}
//! kafkaPipelines[]? file, document, namespace, name, manifests[] of KafkaTopics, notes[]
//! sqsPipelines[]?   file, document, namespace, name, policy for IAM, notes[]
//! natsPipelines[]?  file, document, namespace, name, queue, streams[], changes[]?, blocked[], notes[] {level, text}
//! skipped[]   file, document, kind, name
//! errors[]    file?, document?, line?, field?, message
//! ```

use redrive_topology::change_list::{ChangeList, Stage, StagedStep, Step};
use redrive_topology::desired::{Desired, Slots};
use redrive_topology::finding::Finding;
use redrive_topology::model::{Binding, Exchange, Policy, Queue};
use redrive_topology::validate::Pipeline;
use serde::Serialize;
use serde::ser::{SerializeStruct, Serializer};

use super::cost::Cost;
use super::kafka::TopicsDiff;
use super::nats::StreamsDiff;
use super::sqs::AccessDiff;
use crate::cli::CommandOutcome;
use crate::cli::commands::diff::capacity::Capacity;
use crate::cli::manifest::{ManifestProblem, Skipped};

const API_VERSION: &str = "plan.redrive.dev/v1";

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct DiffReport {
    api_version: &'static str,
    #[serde(serialize_with = "outcome")]
    pub(super) outcome: CommandOutcome,
    pub(super) pipelines: Vec<PipelineDiff>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) kafka_pipelines: Vec<TopicsDiff>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) sqs_pipelines: Vec<AccessDiff>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) nats_pipelines: Vec<StreamsDiff>,
    pub(super) skipped: Vec<Skipped>,
    pub(super) errors: Vec<ManifestProblem>,
}

impl DiffReport {
    pub(super) fn new(skipped: Vec<Skipped>, errors: Vec<ManifestProblem>) -> Self {
        Self {
            api_version: API_VERSION,
            outcome: CommandOutcome::Success,
            pipelines: Vec::new(),
            kafka_pipelines: Vec::new(),
            sqs_pipelines: Vec::new(),
            nats_pipelines: Vec::new(),
            skipped,
            errors,
        }
    }

    /// Sets the outcome: the worst of all pipelines and errors.
    pub(super) fn finish(mut self) -> Self {
        let errors = if self.errors.is_empty() { CommandOutcome::Success } else { CommandOutcome::Failed };
        let of_streams = self.nats_pipelines.iter().map(StreamsDiff::outcome);
        self.outcome = self
            .pipelines
            .iter()
            .map(PipelineDiff::outcome)
            .chain(of_streams)
            .fold(errors, CommandOutcome::max);
        self
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde's signature")]
fn outcome<S: Serializer>(outcome: &CommandOutcome, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(match outcome {
        CommandOutcome::Success => "nothing",
        CommandOutcome::Changes => "changes",
        _ => "failed",
    })
}

/// One pipeline's change list, with its notes, cost and capacity estimate.
#[derive(Debug)]
pub(super) struct PipelineDiff {
    pub(super) file: String,
    pub(super) document: usize,
    pub(super) namespace: String,
    pub(super) name: String,
    pub(super) vhost: String,
    pub(super) broker: BrokerReport,
    pub(super) pipeline: Pipeline,
    pub(super) desired: Desired,
    pub(super) change_list: ChangeList,
    /// Whether queues are recreated, with their messages moved to temporary queues and back.
    pub(super) recreates: bool,
    pub(super) client_contract: Vec<Queue>,
    pub(super) notes: Vec<Finding>,
    pub(super) cost: Cost,
    pub(super) capacity: Option<Capacity>,
}

/// The broker that the change list was made for.
#[derive(Debug, Serialize)]
pub(super) struct BrokerReport {
    pub(super) version: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) address: Option<String>,
}

impl PipelineDiff {
    /// Without `--broker` no changes are known: the outcome only reports whether the file is valid.
    pub(super) fn outcome(&self) -> CommandOutcome {
        if !self.change_list.blocked.is_empty() {
            CommandOutcome::Failed
        } else if self.broker.address.is_some() && !self.change_list.is_empty() {
            CommandOutcome::Changes
        } else {
            CommandOutcome::Success
        }
    }
}

/// The objects of a specification.
#[derive(Serialize)]
pub(super) struct ShownObjects<'a> {
    queues: Vec<&'a Queue>,
    pub(super) exchanges: Vec<&'a Exchange>,
    pub(super) bindings: Vec<Binding>,
    pub(super) policies: Vec<&'a Policy>,
}

impl<'a> ShownObjects<'a> {
    pub(super) fn new(desired: &'a Desired) -> Self {
        let bindings = desired.bindings.iter().map(|wanted| wanted.binding.clone());
        // The broker may have the binding at the other slot instead, but never at both.
        let in_use = desired.slots.iter().map(|slots| Slots::binding(&slots.head, &slots.entry));
        Self {
            queues: desired.queues.iter().map(|wanted| &wanted.queue).collect(),
            exchanges: desired.exchanges.iter().map(|wanted| &wanted.exchange).collect(),
            bindings: bindings.chain(in_use).collect(),
            policies: desired.policies.iter().map(|wanted| &wanted.policy).collect(),
        }
    }
}

#[derive(Serialize)]
struct ShownStep<'a> {
    stage: Stage,
    text: String,
    step: &'a Step,
}

impl<'a> ShownStep<'a> {
    fn new(planned: &'a StagedStep) -> Self {
        Self { stage: planned.stage, text: planned.step.to_string(), step: &planned.step }
    }
}

impl Serialize for PipelineDiff {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut out = serializer.serialize_struct("Planned", 16)?;
        out.serialize_field("file", &self.file)?;
        out.serialize_field("document", &self.document)?;
        out.serialize_field("namespace", &self.namespace)?;
        out.serialize_field("name", &self.name)?;
        out.serialize_field("vhost", &self.vhost)?;
        out.serialize_field("broker", &self.broker)?;
        out.serialize_field("objects", &ShownObjects::new(&self.desired))?;
        let steps: Vec<ShownStep<'_>> = self.change_list.steps.iter().map(ShownStep::new).collect();
        out.serialize_field("steps", &steps)?;
        out.serialize_field("blocked", &self.change_list.blocked)?;
        out.serialize_field("draining", &self.change_list.draining)?;
        out.serialize_field("moves", &self.change_list.moves)?;
        match &self.change_list.pending {
            Some(pending) => out.serialize_field("pending", pending)?,
            None => out.skip_field("pending")?,
        }
        out.serialize_field("clientContract", &self.client_contract)?;
        out.serialize_field("notes", &Vec::from_iter(self.notes.iter().map(ShownNote::new)))?;
        out.serialize_field("cost", &self.cost)?;
        match &self.capacity {
            Some(capacity) => out.serialize_field("capacity", capacity)?,
            None => out.skip_field("capacity")?,
        }
        out.end()
    }
}

/// The JSON form of a note.
#[derive(Serialize)]
struct ShownNote<'a> {
    level: &'static str,
    topic: &'static str,
    text: &'a str,
}

impl<'a> ShownNote<'a> {
    fn new(note: &'a Finding) -> Self {
        let level = if note.is_problem() { "warning" } else { "info" };
        Self { level, topic: note.code.as_str(), text: &note.message }
    }
}
