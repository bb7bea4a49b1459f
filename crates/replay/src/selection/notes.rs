//! What a selection has assumed or could not find during one read. Plans report it before any message moves.

use std::collections::{BTreeMap, BTreeSet};

use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;

use crate::message::body_fields::to_pointer;
use crate::payload::Payload;
use crate::words::BrokerWords;

#[derive(Debug, Default)]
pub(super) struct SelectionNotes {
    /// The paths of the expression that no message has had so far.
    unseen_paths: BTreeSet<Vec<String>>,
    /// Paths that name a field of an envelope, each with the path to the payload's field of that name.
    shadowed_paths: BTreeMap<String, String>,
    has_read_payload: bool,
    /// The listed ids that no message has had so far.
    pub(super) unseen_ids: BTreeSet<String>,
    /// Messages whose age is that since they were published.
    pub(super) by_publish_time: u64,
    pub(super) with_ambiguous_writer: u64,
}

/// A warning, with the name of its check.
pub struct SelectionWarning {
    pub check: FindingCode,
    pub message: String,
}

impl SelectionNotes {
    pub(super) fn new(paths: BTreeSet<Vec<String>>, ids: BTreeSet<String>) -> Self {
        Self { unseen_paths: paths, unseen_ids: ids, ..Self::default() }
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

    pub(super) fn warnings(&self, words: BrokerWords) -> Vec<SelectionWarning> {
        let BrokerWords { message, messages, work_queue, .. } = words;
        let mut warnings = Vec::new();
        let mut warn = |check, message| warnings.push(SelectionWarning { check, message });
        if !self.unseen_ids.is_empty() {
            let ids = list_names(&self.unseen_ids);
            warn(
                FindingCode::IdNotFound,
                format!(
                    "some ids match no {message} that was read: check their spelling, or see whether they were replayed or discarded already with `redrive inspect --message-id ID` ({ids})"
                ),
            );
        }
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
        warnings
    }
}
