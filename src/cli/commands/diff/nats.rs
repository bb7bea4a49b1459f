//! The change list of a pipeline whose dead letters Redrive collects in streams of its own.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use redrive_brokers::interface::{
    BrokerError, CollectorSpec, DeadLetterCollector, StreamChange, StreamDeletion, StreamDeletionMode,
};
use redrive_brokers::term::Term;
use redrive_dead_letter::nats::format::ConsumerName;
use redrive_dead_letter::nats::format::desired::stream_names;
use redrive_topology::finding::Finding;
use serde::Serialize;

use crate::actions::read::collection::{note_label, serialize_notes};
use crate::cli::commands::replay::text::paragraph;
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::manifest::{Manifest, ManifestProblem};
use crate::cli::render::escape::clean;
use crate::cli::render::units;
use crate::cli::{CommandError, CommandOutcome};
use crate::kubernetes::collector_spec::to_collector_spec;

/// A manifest, with the ownership marker of its streams.
pub(super) struct StreamPipeline {
    pub(super) manifest: Manifest,
    pub(super) spec: CollectorSpec,
}

impl StreamPipeline {
    /// Each manifest must have a collector. A second pipeline of the same consumer is added to `problems`.
    pub(super) fn from_manifests(
        manifests: Vec<Manifest>,
        cluster_id: &str,
        problems: &mut Vec<ManifestProblem>,
    ) -> Vec<Self> {
        let mut owners = BTreeMap::new();
        let mut pipelines = Vec::new();
        for manifest in manifests {
            let name = format!("{}/{}", manifest.namespace, manifest.name);
            let Some(spec) = to_collector_spec(&manifest.spec, format!("{cluster_id}/{name}")) else {
                continue;
            };
            match owners.insert(spec.queue.clone(), name) {
                Some(other) => problems.push(manifest.problem(format!(
                    "the consumer {:?} already has the pipeline {other}: remove one of the two",
                    spec.queue
                ))),
                None => pipelines.push(Self { manifest, spec }),
            }
        }
        pipelines
    }

    pub(super) fn name(&self) -> String {
        format!("{}/{}", self.manifest.namespace, self.manifest.name)
    }

    /// Takes the cluster id from the markers on the broker, if they name this pipeline.
    async fn adopt_cluster_id(&mut self, collector: &dyn DeadLetterCollector) -> Result<(), BrokerError> {
        let mode = StreamDeletionMode { with_messages: false, dry_run: true };
        let found = collector.delete(&self.spec.queue, &self.spec.owner, mode, &Term::unlimited()).await?;
        if let StreamDeletion::NotOwned { owner: Some(owner), .. } = found
            && owner.ends_with(&format!("/{}", self.name()))
        {
            self.spec.owner = owner;
        }
        Ok(())
    }
}

#[derive(Debug, Serialize)]
pub(super) struct StreamsDiff {
    file: String,
    document: usize,
    namespace: String,
    name: String,
    queue: String,
    streams: Vec<String>,
    /// `None` without a broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    changes: Option<Vec<String>>,
    /// The most that the changes reserve, in all replicas. `None` without a broker.
    #[serde(rename = "reservedBytes", skip_serializing_if = "Option::is_none")]
    reserved_bytes: Option<u64>,
    #[serde(skip)]
    change_list: String,
    blocked: Vec<String>,
    #[serde(serialize_with = "serialize_notes")]
    notes: Vec<Finding>,
}

/// With `access`, the pipelines are compared with that broker.
pub(super) async fn change_list(
    manifests: Vec<Manifest>,
    access: Option<&BrokerAccess>,
    cluster_id: Option<&str>,
    problems: &mut Vec<ManifestProblem>,
) -> Result<Vec<StreamsDiff>, CommandError> {
    let broker = match access {
        Some(access) => Some(access.connect().await?.client()),
        None => None,
    };
    let mut change_lists = Vec::new();
    for mut pipeline in StreamPipeline::from_manifests(manifests, cluster_id.unwrap_or("plan"), problems) {
        let mut planned = StreamsDiff::new(&pipeline);
        if let Some(collector) = broker.as_deref().and_then(|broker| broker.storage().collector()) {
            if cluster_id.is_none() {
                pipeline.adopt_cluster_id(collector).await?;
            }
            let comparison = collector.compare(&pipeline.spec).await?;
            planned.streams = comparison.streams;
            planned.changes = Some(comparison.changes.iter().map(ToString::to_string).collect());
            planned.reserved_bytes = Some(count_reserved_bytes(&comparison.changes));
            planned.change_list = describe_changes(&comparison.changes, "Would reserve up to");
            planned.blocked = comparison.blockers.into_iter().map(|blocker| blocker.message).collect();
            planned.notes = comparison.findings;
        }
        change_lists.push(planned);
    }
    Ok(change_lists)
}

fn count_reserved_bytes(changes: &[StreamChange]) -> u64 {
    let reservations = changes.iter().filter_map(|change| change.reservation);
    reservations.map(|reservation| reservation.bytes * u64::from(reservation.replicas)).sum()
}

/// One line for each change, and one that starts with `verb` for the storage that they reserve.
pub(super) fn describe_changes(changes: &[StreamChange], verb: &str) -> String {
    let mut out = String::new();
    for change in changes {
        let _ = write!(out, "  {}", clean(&change.to_string()));
        if let Some(reservation) = change.reservation {
            let _ = write!(out, ": {}", units::bytes(reservation.bytes as f64));
            if reservation.replicas > 1 {
                let _ = write!(out, " on each of {} replicas", reservation.replicas);
            }
        }
        out.push('\n');
    }
    let total = count_reserved_bytes(changes);
    if total > 0 {
        let total = units::bytes(total as f64);
        let _ = writeln!(out, "  {verb} {total} of file storage. You can change each stream's max_bytes.");
    }
    out
}

impl StreamsDiff {
    fn new(StreamPipeline { manifest, spec }: &StreamPipeline) -> Self {
        let consumer = ConsumerName::from_queue(&spec.queue);
        Self {
            file: manifest.file.clone(),
            document: manifest.document,
            namespace: manifest.namespace.clone(),
            name: manifest.name.clone(),
            queue: spec.queue.clone(),
            streams: consumer
                .map(|name| stream_names(&name, spec.keep_terminated == Some(true)))
                .unwrap_or_default(),
            changes: None,
            reserved_bytes: None,
            change_list: String::new(),
            blocked: Vec::new(),
            notes: Vec::new(),
        }
    }

    pub(super) fn outcome(&self) -> CommandOutcome {
        match self.changes.as_deref() {
            _ if !self.blocked.is_empty() || self.notes.iter().any(Finding::is_error) => {
                CommandOutcome::Failed
            }
            None | Some([]) => CommandOutcome::Success,
            Some(_) => CommandOutcome::Changes,
        }
    }

    pub(super) fn write(&self, out: &mut String) {
        if !out.is_empty() {
            out.push('\n');
        }
        let Self { namespace, name, queue, .. } = self;
        let _ = writeln!(
            out,
            "The streams of {namespace}/{name}, for the consumer {}. Nothing was written.",
            clean(queue)
        );
        out.push_str(&self.change_list);
        if self.changes.is_none() {
            for stream in &self.streams {
                let _ = writeln!(out, "  {}", clean(stream));
            }
            out.push_str("Add --broker nats://HOST:PORT to see the changes, and what the stream can lose.\n");
        } else if self.outcome() == CommandOutcome::Success {
            out.push_str("  All streams match the spec.\n");
        }
        for why in &self.blocked {
            paragraph(out, "Blocked: ", &clean(why));
        }
        for note in &self.notes {
            paragraph(out, note_label(note), &clean(&note.message));
        }
    }
}
