//! Tries a patch on the messages of the last scan, before a replay exists. It does not read the queue.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use redrive_dead_letter::edit::by_example::PathConflict;
use redrive_dead_letter::edit::json_difference::differences;
use redrive_dead_letter::edit::{EditFailure, JsonPatch, MessageEdit};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::payload::EnvelopeFields;
use redrive_replay::inspection::export::ExportReader;

use super::index::MessageDetails;
use super::scans::QueueScan;
use crate::actions::replay::edit_examples::{EditExample, MAX_CHANGES, shorten};

const MAX_SHOWN: usize = 3;
const CHUNK_MESSAGES: usize = 50;
/// Bounds the time of a trial. Each segment of each path can parse a body again.
const MAX_PARSED_BYTES: usize = 1 << 30;

/// The JSON to which the paths of a patch refer. For an envelope, that is the message inside.
pub(super) struct ScannedBody {
    /// The key, the id or the fingerprint of its message.
    pub(super) name: String,
    pub(super) body: Vec<u8>,
    pub(super) envelope_fields: EnvelopeFields,
    wrapped: Option<WrappedMessage>,
}

/// A patch can also name the fields of an envelope.
struct WrappedMessage {
    message: Message,
    frameworks: FrameworkTable,
}

/// Finds bodies by fingerprint. It locks the scan for one chunk at a time, so that pages don't wait.
pub(super) struct ScannedBodies {
    scan: Option<Arc<QueueScan>>,
    positions: HashMap<Fingerprint, usize>,
}

impl ScannedBodies {
    pub(super) fn new(scan: Option<Arc<QueueScan>>) -> Self {
        let mut positions = HashMap::new();
        if let Some(scan) = &scan
            && let Some(index) = &scan.progress().index
        {
            positions.extend(
                index.rows.iter().enumerate().rev().map(|(position, row)| (row.fingerprint, position)),
            );
        }
        Self { scan, positions }
    }

    /// One item for each fingerprint: `None` if the scan lacks the message or its whole body.
    pub(super) fn read(&self, fingerprints: &[String]) -> impl Iterator<Item = Option<ScannedBody>> {
        fingerprints.chunks(CHUNK_MESSAGES).flat_map(|chunk| self.read_chunk(chunk))
    }

    fn read_chunk(&self, fingerprints: &[String]) -> Vec<Option<ScannedBody>> {
        let progress = self.scan.as_ref().map(|scan| scan.progress());
        let Some(index) = progress.as_ref().and_then(|progress| progress.index.as_ref()) else {
            return fingerprints.iter().map(|_| None).collect();
        };
        let mut details = index.details_reader();
        let find = |fingerprint: &String| {
            let wanted: Fingerprint = fingerprint.parse().ok()?;
            let position = *self.positions.get(&wanted)?;
            let row = index.rows.get(position).filter(|row| row.fingerprint == wanted)?;
            let key = index.queue.key.as_ref().and_then(|location| Some(location.label(row.key.as_ref()?)));
            let name = key.as_deref().or(row.id.as_deref()).unwrap_or(fingerprint).to_owned();
            ScannedBody::new(name, details(position)?, &index.queue.frameworks)
        };
        fingerprints.iter().map(find).collect()
    }
}

impl ScannedBody {
    fn new(name: String, details: MessageDetails, frameworks: &FrameworkTable) -> Option<Self> {
        let MessageDetails { mut message, body_note, converted_from, wrapped, .. } = details;
        if body_note.is_some()
            || converted_from.is_some()
            || wrapped.as_ref().is_some_and(|whole| whole.is_cut)
        {
            return None;
        }
        message.as_object_mut()?.retain(|key, _| key != "omittedHeaders" && key != "bodyBytes");
        if let Some(whole) = &wrapped {
            message["body"] = whole.text.as_str().into();
        }
        let mut message = ExportReader::new(1, true).read_line(message.to_string().as_bytes()).ok()?.message;
        // The index has decompressed the body.
        message.properties.content_encoding = None;
        message.properties.headers.get_or_insert_default().remove("compression");
        let preview = MessageEdit::default().preview(&message, frameworks, false).ok()?;
        Some(Self {
            name,
            body: preview.before.body,
            envelope_fields: preview.envelope_fields,
            wrapped: wrapped.map(|_| WrappedMessage { message, frameworks: frameworks.clone() }),
        })
    }

    /// Returns the patched JSON, and keeps its earlier form as the body.
    fn apply(&mut self, patch: &JsonPatch) -> Result<Vec<u8>, EditFailure> {
        let Some(WrappedMessage { message, frameworks }) = &self.wrapped else {
            return patch.apply(&self.body);
        };
        let edit = MessageEdit { patch: Some(patch.clone()), ..MessageEdit::default() };
        let preview = edit.preview(message, frameworks, false)?;
        self.body = preview.before.body;
        Ok(preview.after.body)
    }
}

/// The messages that stay in the queue for one reason.
#[derive(Debug, Default)]
pub(super) struct UneditedMessages {
    pub(super) count: usize,
    pub(super) first_names: Vec<String>,
}

#[derive(Debug, Default)]
pub(super) struct EditTrial {
    pub(super) total: usize,
    pub(super) edited: usize,
    /// Messages whose body the console lacks, or that are beyond the limit of a trial.
    pub(super) untried: usize,
    pub(super) unedited: BTreeMap<String, UneditedMessages>,
    pub(super) examples: Vec<EditExample>,
    /// The messages that a replay may select. Untried messages are among them if the patch's own tests protect them.
    pub(super) fingerprints: Vec<String>,
}

impl EditTrial {
    pub(super) fn run(
        patch: &JsonPatch,
        conflicts: &BTreeSet<PathConflict>,
        fingerprints: &[String],
        mut bodies: impl Iterator<Item = Option<ScannedBody>>,
    ) -> Self {
        let mut trial = Self { total: fingerprints.len(), ..Self::default() };
        let mut parsed_bytes = 0;
        for fingerprint in fingerprints {
            let found = if parsed_bytes < MAX_PARSED_BYTES { bodies.next().flatten() } else { None };
            let Some(mut message) = found else {
                trial.untried += 1;
                trial.fingerprints.extend(conflicts.is_empty().then(|| fingerprint.clone()));
                continue;
            };
            parsed_bytes += message.body.len() * (patch.segments() + conflicts.len());
            let conflict = conflicts.iter().find(|conflict| conflict.applies_to(&message.body));
            match (conflict, message.apply(patch)) {
                (Some(conflict), _) => trial.add_unedited(message, conflict.to_string()),
                (None, Err(failure)) => trial.add_unedited(message, describe_failure(patch, failure)),
                (None, Ok(after)) => {
                    trial.fingerprints.push(fingerprint.clone());
                    trial.add_edited(message, &after);
                }
            }
        }
        trial
    }

    fn add_edited(&mut self, message: ScannedBody, after: &[u8]) {
        self.edited += 1;
        if self.examples.len() < MAX_SHOWN
            && let Ok(found) = differences(&message.body, after)
        {
            let note = (found.len() > MAX_CHANGES).then(|| "further changes are not shown".to_owned());
            let changes = found
                .into_iter()
                .take(MAX_CHANGES)
                .map(|one| [Some(one.path), one.before, one.after].map(shorten));
            self.examples.push(EditExample { message: message.name, changes: changes.collect(), note });
        }
    }

    fn add_unedited(&mut self, message: ScannedBody, reason: String) {
        let group = self.unedited.entry(reason).or_default();
        group.count += 1;
        if group.first_names.len() < MAX_SHOWN {
            group.first_names.push(message.name);
        }
    }
}

fn describe_failure(patch: &JsonPatch, failure: EditFailure) -> String {
    match failure {
        EditFailure::TestFailed(number) => format!("{} has another value", patch.read_path(number)),
        EditFailure::MissingPath(number) => {
            format!("the body lacks a field for the change of {}", patch.read_path(number))
        }
        failure => failure.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::edit::by_example::{EqualValues, ExamplePatch, OtherValues};
    use rstest::rstest;

    use super::*;

    const BODIES: [&str; 4] = [r#"{"a":1}"#, r#"{"a":2}"#, r#"{"a":1,"b":3}"#, "not in the scan"];

    #[rstest]
    #[case::corrected(r#"{"a":9}"#, &[0, 2, 3], "/a has another value")]
    #[case::renamed(r#"{"b":1}"#, &[0, 1], "the body already has /b")]
    fn untried_message_is_selected_only_if_the_patch_protects_it(
        #[case] after: &str,
        #[case] selected: &[usize],
        #[case] reason: &str,
    ) {
        let example =
            ExamplePatch::new(BODIES[0], after, OtherValues::Keep, EqualValues::MovedOrCopied).unwrap();
        let patch = JsonPatch::parse(&example.to_text().unwrap()).unwrap();
        let find = |body: &str| {
            body.starts_with('{').then(|| ScannedBody {
                name: String::new(),
                body: body.into(),
                envelope_fields: EnvelopeFields::default(),
                wrapped: None,
            })
        };
        let trial = EditTrial::run(
            &patch,
            &example.conflicts,
            &BODIES.map(str::to_owned),
            BODIES.into_iter().map(find),
        );
        assert_eq!(trial.fingerprints, Vec::from_iter(selected.iter().map(|index| BODIES[*index])));
        assert_eq!([trial.edited, trial.untried, trial.unedited[reason].count], [2, 1, 1]);
    }
}
