//! `spec.to.edited`.
//!
//! An edit is a target, because older CRDs, operators and workers refuse an unknown target. They would ignore an unknown
//! field, and replay without the edit.

use redrive_dead_letter::edit::{JsonPatch, MessageEdit, is_managed_header, is_protected_header};
use redrive_topology::validate::Problem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DlqReplaySpec, ReplayTo, TargetExchange, TargetQueue};
use crate::{ReplayPolicy, rules, schema};

const MAX_HEADERS: usize = 16;
const MAX_VALUE: usize = 1_024;
const MAX_PATCH: usize = 32_768;

/// Changes to each replayed message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = schema::rules(&rules::EDIT)))]
pub struct ReplayEdit {
    /// Headers to add or replace, at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_HEADERS), extend("x-kubernetes-list-type" = "atomic"))]
    pub set_headers: Vec<EditedHeader>,

    /// Headers to remove, at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "removed_headers")]
    pub remove_headers: Vec<String>,

    /// A JSON Patch (RFC 6902) for the body, with at most 100 operations. It is a string, because the API server would
    /// round large numbers. Needs the pipeline's replayPolicy.allowBody.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = MAX_PATCH))]
    pub patch: Option<String>,

    /// Where the edited messages move to. Default: the work queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<EditedTarget>,
}

/// A header with its new value.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct EditedHeader {
    /// The header's name.
    #[schemars(schema_with = "rules::application_header")]
    pub name: String,
    /// The value. A new header is a string, and an existing header keeps its type.
    #[schemars(length(max = MAX_VALUE))]
    pub value: String,
}

fn removed_headers(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let items = rules::application_header(generator);
    schemars::json_schema!({"type": "array", "maxItems": MAX_HEADERS, "items": items, "x-kubernetes-list-type": "set"})
}

/// Where edited messages move to.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = schema::union)]
pub enum EditedTarget {
    /// The pipeline's work queue.
    WorkQueue {},
    /// The exchange and routing key that each message was first published with. Only on RabbitMQ.
    Origin {},
    /// A queue by name: on Kafka a topic, on SQS also function:NAME. Not on NATS.
    Queue(TargetQueue),
    /// An exchange by name. Only on RabbitMQ.
    Exchange(TargetExchange),
}

impl DlqReplaySpec {
    pub fn edit(&self) -> Option<&ReplayEdit> {
        if let Some(ReplayTo::Edited(edit)) = &self.to { Some(edit) } else { None }
    }

    /// Sets the changes of `edit`, and keeps the current target.
    pub fn set_edit(&mut self, edit: ReplayEdit) -> Result<(), &'static str> {
        let target = match self.to() {
            ReplayTo::WorkQueue {} => None,
            ReplayTo::Origin {} => Some(EditedTarget::Origin {}),
            ReplayTo::Queue(queue) => Some(EditedTarget::Queue(queue)),
            ReplayTo::Exchange(exchange) => Some(EditedTarget::Exchange(exchange)),
            _ => return Err("messages that are set aside or deleted can't be edited: choose another target"),
        };
        self.to = Some(ReplayTo::Edited(ReplayEdit { target, ..edit }));
        Ok(())
    }

    pub(super) fn to_edit(&self, policy: &ReplayPolicy) -> Result<Option<MessageEdit>, Vec<Problem>> {
        match self.edit().and_then(|edit| edit.why_forbidden(policy)) {
            Some(why) => Err(vec![Problem { field: "to.edited".to_owned(), message: why.to_owned() }]),
            None => self.edit().map(ReplayEdit::compile).transpose(),
        }
    }
}

impl ReplayEdit {
    pub(super) fn target(&self) -> ReplayTo {
        match self.target.clone() {
            None | Some(EditedTarget::WorkQueue {}) => ReplayTo::WorkQueue {},
            Some(EditedTarget::Origin {}) => ReplayTo::Origin {},
            Some(EditedTarget::Queue(queue)) => ReplayTo::Queue(queue),
            Some(EditedTarget::Exchange(exchange)) => ReplayTo::Exchange(exchange),
        }
    }

    pub fn why_forbidden(&self, policy: &ReplayPolicy) -> Option<&'static str> {
        if !policy.allow_edit {
            return Some("the pipeline does not allow edits, which need replayPolicy.allowEdit");
        }
        // The plan counts the messages to which a patch applies, which reveals their content.
        (self.patch.is_some() && !policy.allow_body)
            .then_some("a patch reads message bodies: set replayPolicy.allowBody in the RetryPipeline")
    }

    /// Repeats the rules of the CRD for replays without a cluster, and parses the patch.
    pub fn compile(&self) -> Result<MessageEdit, Vec<Problem>> {
        let mut edit = MessageEdit::default();
        let mut problems = Vec::new();
        let mut add = |field: &str, message| problems.push(Problem { field: field.to_owned(), message });
        if self.set_headers.is_empty() && self.remove_headers.is_empty() && self.patch.is_none() {
            add("to.edited", rules::EMPTY_EDIT.to_owned());
        }
        if self.set_headers.len().max(self.remove_headers.len()) > MAX_HEADERS {
            add("to.edited", format!("set at most {MAX_HEADERS} headers, and remove at most {MAX_HEADERS}"));
        }
        let set =
            self.set_headers.iter().map(|one| ("to.edited.setHeaders", &one.name, Some(one.value.clone())));
        let removed = self.remove_headers.iter().map(|name| ("to.edited.removeHeaders", name, None));
        for (field, name, value) in set.chain(removed) {
            if !(1..=127).contains(&name.len()) || name.contains(char::is_control) {
                add(field, format!("{name:?}: {}", rules::HEADER_NAME));
            } else if is_managed_header(name) || (value.is_some() && is_protected_header(name)) {
                add(field, format!("{name:?}: {}", rules::PROTECTED_HEADER));
            } else if value.as_ref().is_some_and(|value| value.chars().count() > MAX_VALUE) {
                add(field, format!("{name:?}: shorten the value to {MAX_VALUE} characters"));
            } else if edit.headers.insert(name.clone(), value).is_some() {
                add(field, format!("{name:?}: {}", rules::HEADER_TWICE));
            }
        }
        match self.patch.as_deref() {
            Some(text) if text.chars().count() > MAX_PATCH => {
                add("to.edited.patch", format!("has more than {MAX_PATCH} characters: shorten it"));
            }
            Some(text) => {
                edit.patch =
                    JsonPatch::parse(text).map_err(|error| add("to.edited.patch", error.to_string())).ok()
            }
            None => {}
        }
        if problems.is_empty() { Ok(edit) } else { Err(problems) }
    }
}
