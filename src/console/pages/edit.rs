//! The fields that edit messages in the form for a replay, and the edit on a replay's page.

mod error;
mod review;

use maud::{Markup, html};
use redrive_dead_letter::edit::by_example::{EqualValues, ExamplePatch, OtherValues};
use redrive_dead_letter::edit::json_difference::{differences, to_patch};
use redrive_dead_letter::payload::EnvelopeFields;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::{EditedHeader, ReplayEdit, ReplayPolicy};
use serde::Deserialize;

use self::error::EditFormError;
pub(super) use self::review::EditReview;
use super::body::FormattedBody;
use crate::actions::replay::edit_examples::{EditExample, describe_edit};
use crate::console::edit_trial::ScannedBodies;
use crate::console::team::{MessageData, QueueAccess};

const EXAMPLE_PATCH: &str = r#"[{"op": "replace", "path": "/currency", "value": "EUR"}]"#;

/// The number of messages that can serve as the example.
pub(super) const MAX_CANDIDATES: usize = 200;
const PREVIEW: &str = "preview";
const NEXT_EXAMPLE: &str = "next-example";

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct EditFields {
    /// `NAME=VALUE` on each line. `None` in a form without these fields.
    set_headers: Option<String>,
    remove_headers: String,
    patch: String,
    /// The body of the example, as the form showed it.
    original: String,
    body: String,
    /// The [`EnvelopeFields`] of the example, as JSON.
    envelope: String,
    example_name: String,
    /// Comma-separated fingerprints of the first selected messages. That of the example is last.
    candidates: String,
    /// A checkbox: whether constants replace other values than the example's.
    overwrite: Option<String>,
    /// A checkbox: whether all new values are constants.
    constants: Option<String>,
    /// [`PREVIEW`] or [`NEXT_EXAMPLE`], if the form was sent with one of these buttons.
    step: String,
    /// A hash of the patch and the messages of the preview that the user has seen.
    previewed: String,
    /// The edit of the test that this replay continues, as JSON.
    tested_edit: String,
}

impl EditFields {
    pub(super) fn new(candidates: &[String], bodies: &ScannedBodies) -> Self {
        let mut fields =
            Self { set_headers: Some(String::new()), candidates: candidates.join(","), ..Self::default() };
        fields.choose_next_example(bodies);
        fields
    }

    fn candidates(&self) -> Vec<String> {
        self.candidates.split_terminator(',').take(MAX_CANDIDATES).map(str::to_owned).collect()
    }

    fn choose_next_example(&mut self, bodies: &ScannedBodies) {
        let mut candidates = self.candidates();
        let found = bodies.read(&candidates).enumerate().find_map(|(position, message)| {
            let message = message?;
            Some((position, message.name, message.envelope_fields, editable_text(message.body)?))
        });
        if let Some((position, name, envelope, text)) = found {
            self.envelope = serde_json::json!(envelope).to_string();
            self.example_name = name;
            self.original.clone_from(&text);
            self.body = text;
            candidates.rotate_left(position + 1);
            self.candidates = candidates.join(",");
        }
    }

    /// The changes to the example, for other messages.
    fn example_patch(&self) -> Result<ExamplePatch, EditFormError> {
        if self.original.is_empty() {
            return Ok(ExamplePatch::default());
        }
        let other_values = if self.overwrite.is_some() { OtherValues::Overwrite } else { OtherValues::Keep };
        let equal_values =
            if self.constants.is_some() { EqualValues::Coincidence } else { EqualValues::MovedOrCopied };
        ExamplePatch::new(&self.original, &self.body, other_values, equal_values)
            .map_err(EditFormError::Example)
    }

    /// The edit of a single message needs no tests, which would reveal its old values.
    fn to_single_edit(&self) -> Result<Option<ReplayEdit>, EditFormError> {
        if self.original.is_empty() {
            return self.to_edit(None);
        }
        let found = differences(self.original.as_bytes(), self.body.as_bytes());
        let found = found.map_err(EditFormError::InvalidBody)?;
        self.to_edit((!found.is_empty()).then(|| to_patch(&found)))
    }

    pub(super) fn after_test(edit: &ReplayEdit) -> Self {
        Self { tested_edit: serde_json::json!(edit).to_string(), ..Self::default() }
    }

    pub(super) fn is_present(&self) -> bool {
        self.set_headers.is_some() || !self.tested_edit.is_empty()
    }

    fn to_edit(&self, body_patch: Option<String>) -> Result<Option<ReplayEdit>, EditFormError> {
        if !self.tested_edit.is_empty() {
            return serde_json::from_str(&self.tested_edit)
                .map(Some)
                .map_err(EditFormError::InvalidTestedEdit);
        }
        let Some(set_headers) = &self.set_headers else { return Ok(None) };
        let header = |line: &str| match line.split_once('=') {
            Some((name, value)) => {
                Ok(EditedHeader { name: name.trim().to_owned(), value: value.trim().to_owned() })
            }
            None => Err(EditFormError::InvalidHeader(line.to_owned())),
        };
        let written = Some(self.patch.trim().replace("\r\n", "\n")).filter(|patch| !patch.is_empty());
        if written.is_some() && body_patch.is_some() {
            return Err(EditFormError::BodyAndPatch);
        }
        let envelope: EnvelopeFields = serde_json::from_str(&self.envelope).unwrap_or_default();
        let patch = written.or(body_patch.map(|patch| envelope.redirect(&patch).unwrap_or(patch)));
        let edit = ReplayEdit {
            target: None,
            set_headers: filled_lines(set_headers).map(header).collect::<Result<_, _>>()?,
            remove_headers: filled_lines(&self.remove_headers).map(str::to_owned).collect(),
            patch,
        };
        if edit == ReplayEdit::default() {
            return Err(EditFormError::Unchanged);
        }
        edit.compile().map_err(EditFormError::InvalidEdit)?;
        Ok(Some(edit))
    }

    /// `policy` is `None` without a cluster.
    pub(super) fn render(
        &self,
        policy: Option<&ReplayPolicy>,
        access: &QueueAccess,
        is_single: bool,
        preview: &Markup,
        words: BrokerWords,
    ) -> Markup {
        html! {
            @if let Ok(edit) = serde_json::from_str::<ReplayEdit>(&self.tested_edit) {
                input type="hidden" name="tested_edit" value=(self.tested_edit);
                div { h2.label { "The edit of the test" } (statements(&edit)) }
            } @else if let Some(set_headers) = &self.set_headers {
                @if policy.is_some_and(|policy| !policy.allow_body) {
                    p.notice.plain { "To edit bodies too, set " code { "replayPolicy.allowBody: true" } " in the pipeline." }
                } @else if let Err(why) = access.require_visible(&[MessageData::Bodies]) {
                    p.notice.plain { "You can edit only headers. " (capitalized(&why.to_string())) "." }
                } @else {
                    (self.body_fields(is_single, words))
                    (preview)
                }
                label { "Headers to set" textarea name="set_headers" rows="2" spellcheck="false" { (set_headers) } small { "NAME=VALUE on each line." } }
                label { "Headers to remove" textarea name="remove_headers" rows="2" spellcheck="false" { (self.remove_headers) } small { "One name on each line." } }
                @if policy.is_some() { p.notice.plain { "All users who can read replays in this namespace see the new values" @if !is_single { ", the old values that they replace, and removed items of lists" } "." } }
            }
        }
    }

    fn body_fields(&self, is_single: bool, words: BrokerWords) -> Markup {
        let has_example = !self.original.is_empty();
        let patch = html! { label { "JSON Patch" textarea name="patch" rows="5" spellcheck="false" { (self.patch) }
            @if !has_example { small { "There is no body to edit as text, because it is not JSON, is hidden, is too large, or was not read." } }
            small { "For example " code { (EXAMPLE_PATCH) } ". A " (words.message) " to which the patch does not apply stays in the " (words.queue) "." }
        } };
        html! {
            // The Enter key presses the first button of a form.
            button hidden {}
            input type="hidden" name="candidates" value=(self.candidates);
            @if has_example {
                input type="hidden" name="original" value=(self.original);
                input type="hidden" name="envelope" value=(self.envelope);
                input type="hidden" name="example_name" value=(self.example_name);
                label.example { "Body" @if !is_single { " of one example: " (self.example_name) }
                    textarea name="body" rows=(self.body.lines().count().clamp(4, 24)) spellcheck="false" { (self.body) }
                    small {
                        @if is_single { "Only the values that you change are replaced. The body keeps its formatting and the order of its keys." }
                        @else { "Correct this " (words.message) ", and the others get the same change. A renamed field keeps each " (words.message) "'s own value." }
                    }
                }
            } @else { (patch) }
            @if has_example && !is_single { div {
                label.choice { input type="checkbox" name="overwrite" value="true" checked[self.overwrite.is_some()]; span {
                    "Overwrite other values too"
                    small { "Otherwise a " (words.message) " stays in the " (words.queue) " if its old value differs from the example's." }
                } }
                label.choice { input type="checkbox" name="constants" value="true" checked[self.constants.is_some()]; span {
                    "New fields have a fixed value"
                    small { "Otherwise a new field with the value of another field is a rename or a copy." }
                } }
                details open[!self.patch.is_empty()] { summary { "Write a JSON Patch instead" } (patch) }
            } }
            @if !is_single { div.actions {
                button.button name="step" value=(PREVIEW) formnovalidate { "Preview" }
                @if has_example { button.button name="step" value=(NEXT_EXAMPLE) formnovalidate { "Start again with another example" } }
            } }
        }
    }
}

fn filled_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty())
}

/// The indented JSON; `None` for any other body.
fn editable_text(body: Vec<u8>) -> Option<String> {
    let text = FormattedBody::new(&body, "", true).text;
    if differences(&body, text.as_bytes()).ok()?.is_empty() {
        Some(text)
    } else {
        String::from_utf8(body).ok()
    }
}

fn statements(edit: &ReplayEdit) -> Markup {
    html! { pre { (describe_edit(edit).join("\n")) } }
}

/// The edit of a replay, followed by its `examples` or the reason for their absence.
pub(super) fn section(edit: Option<&ReplayEdit>, examples: &Markup) -> Markup {
    html! { @if let Some(edit) = edit { section.card { h2 { "Edit" } (statements(edit)) (examples) } } }
}

pub(super) fn examples(examples: &[EditExample], words: BrokerWords) -> Markup {
    html! {
        @if examples.is_empty() { p.notice.warn { "The edit applies to no selected " (words.message) " in the " (words.queue) "." } } @else { table.changes {
            thead { tr { th { "First " (words.messages) } th { "Before" } th { "After" } } }
            @for example in examples { tbody {
                tr { td colspan="3" { b { (example.message) } @if let Some(note) = &example.note { small { (capitalized(note)) "." } } } }
                @for [field, before, after] in &example.changes { tr {
                    td { code { (field) } } td { code.bad { (before) } } td { code.good { (after) } }
                } }
            } }
        } }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn parse(form: &str) -> Result<Option<ReplayEdit>, EditFormError> {
        serde_urlencoded::from_str::<EditFields>(form).unwrap().to_single_edit()
    }

    #[rstest]
    #[case("set_headers=&original=[1]&body=[ 1 ]", "changes nothing")]
    #[case("set_headers=a=b&original=[1]&body=", "not valid JSON")]
    #[case("set_headers=tenant: acme", "NAME=VALUE")]
    #[case("set_headers=&patch={}", "patch")]
    #[case("set_headers=&original=[1]&body=[2]&patch=[]", "both")]
    #[case("tested_edit=null", "invalid type")]
    fn invalid_edit_is_refused_instead_of_replaying_unchanged(#[case] form: &str, #[case] wanted: &str) {
        let error = parse(form).unwrap_err().to_string();
        assert!(error.contains(wanted), "{error}");
    }

    #[test]
    fn replay_after_a_test_keeps_the_tested_edit() {
        let edit =
            parse("set_headers=a = b=c%0D%0A&remove_headers=d&original=[1]&body=[1.10]").unwrap().unwrap();
        assert_eq!(
            describe_edit(&EditFields::after_test(&edit).to_single_edit().unwrap().unwrap()),
            [
                r#"set header a = "b=c""#,
                "remove header d",
                r#"patch {"op":"replace","path":"/0","value":1.10}"#
            ]
        );
    }
}
