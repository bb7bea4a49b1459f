//! What a selection has assumed or could not find during one read. Plans report it before any message moves.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::message::body_fields::to_pointer;
use redrive_dead_letter::message::truncate;
use redrive_dead_letter::payload::Payload;
use redrive_dead_letter::words::BrokerWords;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use crate::keys::LeftOutRecords;

const MAX_COUNTED_CAUSES: usize = 1_000;
/// The causes that a warning lists, and the characters of each summary. They fit into a finding.
const MAX_LISTED_CAUSES: usize = 10;
const MAX_SUMMARY: usize = 60;

#[derive(Debug, Default)]
pub(super) struct SelectionNotes {
    /// The paths of the expression that no message has had so far.
    unseen_paths: BTreeSet<Vec<String>>,
    /// Paths that name a field of an envelope, each with the path to the payload's field of that name.
    shadowed_paths: BTreeMap<String, String>,
    has_read_payload: bool,
    /// The listed ids that no selected message has had so far.
    pub(super) unseen_ids: BTreeSet<String>,
    /// The listed causes and variants that no message has had so far.
    pub(super) unseen_causes: BTreeSet<String>,
    /// The summary and the count of each cause that was read while a listed one was unseen, by its id.
    other_causes: BTreeMap<String, (String, u64)>,
    /// Messages whose age is that since they were published.
    pub(super) by_publish_time: u64,
    pub(super) with_ambiguous_writer: u64,
    pub(super) left_out: LeftOutRecords,
}

impl SelectionNotes {
    pub(super) fn new(paths: BTreeSet<Vec<String>>, ids: BTreeSet<String>, causes: BTreeSet<String>) -> Self {
        Self { unseen_paths: paths, unseen_ids: ids, unseen_causes: causes, ..Self::default() }
    }

    pub(super) fn add_cause(&mut self, id: &str, cause: &Cause) {
        if let Some((_, count)) = self.other_causes.get_mut(id) {
            *count += 1;
        } else if self.other_causes.len() < MAX_COUNTED_CAUSES {
            self.other_causes.insert(id.to_owned(), (truncate(cause.summary(), MAX_SUMMARY).to_owned(), 1));
        }
    }

    /// The largest first.
    pub(super) fn describe_causes(&self) -> String {
        let mut causes = Vec::from_iter(&self.other_causes);
        causes.sort_by_key(|(_, (_, count))| Reverse(*count));
        let listed = causes.iter().take(MAX_LISTED_CAUSES);
        let listed =
            Vec::from_iter(listed.map(|(id, (summary, count))| format!("{id} ({summary}, {count})")))
                .join(", ");
        match causes.len() {
            0 => "there are no causes".to_owned(),
            1..=MAX_LISTED_CAUSES => format!("the causes are {listed}"),
            _ => format!("the largest causes are {listed}"),
        }
    }

    pub(super) fn needs_payloads(&self) -> bool {
        !self.unseen_paths.is_empty()
    }

    pub(super) fn add_payload(&mut self, payload: &Payload<'_>) {
        self.has_read_payload |= payload.content().is_ok();
        for path in
            self.unseen_paths.extract_if(.., |path| payload.field(path).is_ok_and(|field| field.exists()))
        {
            self.shadowed_paths
                .extend(payload.path_to_shadowed(&path).map(|inner| (to_pointer(&path), to_pointer(&inner))));
        }
    }

    pub(super) fn warnings(&self, words: BrokerWords) -> Vec<Finding> {
        let BrokerWords { message, messages, work_queue, .. } = words;
        let mut warnings = Vec::new();
        let mut warn = |code, message: String| warnings.push(Finding::warning(code, message));
        if self.has_read_payload && !self.unseen_paths.is_empty() {
            let paths =
                Vec::from_iter(self.unseen_paths.iter().map(|path| format!("{:?}", to_pointer(path))))
                    .join(" or ");
            warn(
                FindingCode::PathNotFound,
                format!("no {message} has the path {paths} of the expression: check its spelling"),
            );
        }
        if let Some((path, inner)) = self.shadowed_paths.first_key_value() {
            warn(
                FindingCode::PathInEnvelope,
                format!(
                    "the expression reads {path:?} of the envelope, and the payload has that field too: for the payload's, write bodyString({inner:?})"
                ),
            );
        }
        if let count @ 1.. = self.by_publish_time {
            warn(
                FindingCode::AgeOfPublication,
                format!(
                    "some {messages} have no time of failure, so the selection uses the time at which they were published: they may have failed much later ({count} in all)"
                ),
            );
        }
        if let count @ 1.. = self.with_ambiguous_writer {
            warn(
                FindingCode::AmbiguousWriter,
                format!(
                    "some {messages} stay, because the headers of several failures name different origins, and the last one is unknown: select those of this {work_queue} by their ids or fingerprints ({count} in all)"
                ),
            );
        }
        warnings.extend(self.left_out.findings());
        warnings
    }
}
