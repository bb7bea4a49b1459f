//! Decides whether a sent form makes a plan, or first shows what its edit does to the selected messages.

use maud::{Markup, html};
use redrive_dead_letter::edit::by_example::ExamplePatch;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::{MAX_SELECTED_FINGERPRINTS, ReplayEdit, Selection};
use sha2::{Digest, Sha256};

use super::{EditFields, EditFormError, NEXT_EXAMPLE, PREVIEW, examples, statements};
use crate::console::edit_trial::{EditTrial, ScannedBodies};
use crate::console::error::PageError;
use crate::console::pages::parts::{counted, number};
use crate::console::scans::{QueueSource, Scans};
use crate::console::team::MessageData;

pub(in crate::console::pages) enum EditReview {
    Accepted {
        edit: Option<ReplayEdit>,
        /// The part of the selected messages that the preview has kept. It is never empty.
        fingerprints: Option<Vec<String>>,
    },
    Preview(Markup),
    Invalid(EditFormError),
}

impl From<Result<Option<ReplayEdit>, EditFormError>> for EditReview {
    fn from(edit: Result<Option<ReplayEdit>, EditFormError>) -> Self {
        edit.map_or_else(Self::Invalid, |edit| Self::Accepted { edit, fingerprints: None })
    }
}

impl EditFields {
    pub(in crate::console::pages) async fn review(
        &mut self,
        scans: &Scans,
        source: &QueueSource,
        select: &Selection,
    ) -> Result<EditReview, PageError> {
        if self.step.is_empty() && (self.original.is_empty() || select.fingerprints.len() == 1) {
            return Ok(self.to_single_edit().into());
        }
        source.access().require_visible(&[MessageData::Bodies])?;
        source.access().log_read("form", None);
        let turn = scans.other_turns.clone().acquire_owned().await;
        let bodies = ScannedBodies::new(scans.last(source));
        if self.step == NEXT_EXAMPLE {
            self.choose_next_example(&bodies);
            return Ok(EditReview::Preview(html! {}));
        }
        let fields = self.clone();
        let selected = select.fingerprints.clone();
        let words = source.capabilities().words;
        let review = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            fields.try_on(&selected, &bodies, words).unwrap_or_else(EditReview::Invalid)
        });
        review.await.map_err(PageError::invalid)
    }

    /// `selected` is empty for a selection that is too large to list.
    fn try_on(
        &self,
        selected: &[String],
        bodies: &ScannedBodies,
        words: BrokerWords,
    ) -> Result<EditReview, EditFormError> {
        let example = self.example_patch()?;
        let edit = self.to_edit(example.to_text())?;
        if example.statements.is_empty() && self.step != PREVIEW {
            return Ok(Ok(edit).into());
        }
        let edit = edit.unwrap_or_default();
        let Some(patch) = edit.compile().ok().and_then(|compiled| compiled.patch) else {
            return Ok(EditReview::Preview(
                html! { p.notice.plain { "The bodies are unchanged. The plan shows the headers before and after." } },
            ));
        };
        let is_listed = (1..=MAX_SELECTED_FINGERPRINTS).contains(&selected.len());
        if !is_listed && !example.conflicts.is_empty() {
            return Err(EditFormError::TooManyMessages);
        }
        let tried = if is_listed { selected.to_vec() } else { self.candidates() };
        let trial = EditTrial::run(&patch, &example.conflicts, &tried, bodies.read(&tried));
        let hash = format!("{:x}", Sha256::digest(format!("{:?}", (&edit.patch, &trial.fingerprints))));
        // An empty list of fingerprints would select every message.
        if self.step.is_empty() && self.previewed == hash && !trial.fingerprints.is_empty() {
            return Ok(EditReview::Accepted {
                edit: Some(edit),
                fingerprints: is_listed.then_some(trial.fingerprints),
            });
        }
        Ok(EditReview::Preview(html! { section #preview .stack tabindex="-1" autofocus {
            h2 { "Preview" }
            input type="hidden" name="previewed" value=(hash);
            @if self.step.is_empty() { p.notice.warn { "There is no plan yet. Check this preview, and then make the plan." } }
            (results(&example, &trial, is_listed, words))
            details { summary { "The patch" } (statements(&edit)) }
        } }))
    }
}

fn results(example: &ExamplePatch, trial: &EditTrial, is_listed: bool, words: BrokerWords) -> Markup {
    html! {
        @if !example.statements.is_empty() { ul { @for statement in &example.statements { li { (statement) } } } }
        p {
            b { "The edit applies to " (number(trial.edited)) " of " @if !is_listed { "the first " } (counted(trial.total, words.message)) "." }
            @if !is_listed { " The plan counts the others." }
        }
        @for (reason, group) in &trial.unedited { p.notice.warn {
            (counted(group.count, words.message)) " will stay in the " (words.queue) ", because " (reason) ": "
            (group.first_names.join(", ")) @if group.count > group.first_names.len() { ", …" }
        } }
        @if trial.untried > 0 { p.notice.warn {
            "Not tried: " (counted(trial.untried, words.message)) ". The last read lacks them, or their bodies are too large or not JSON. "
            @if example.conflicts.is_empty() { "The plan tries them." } @else { "They stay in the " (words.queue) ", because the edit could overwrite a value." }
        } }
        @if !trial.examples.is_empty() { (examples(&trial.examples, words)) }
    }
}

#[cfg(test)]
mod tests {
    use redrive_brokers::interface::Capabilities;

    use super::*;

    fn review(body: &str, previewed: &str, selected: &[String]) -> Result<EditReview, EditFormError> {
        let form = format!(r#"set_headers=&original={{"a":1}}&body={body}&previewed={previewed}"#);
        serde_urlencoded::from_str::<EditFields>(&form).unwrap().try_on(
            selected,
            &ScannedBodies::new(None),
            Capabilities::RABBITMQ.words,
        )
    }

    fn is_accepted(previewed_body: &str, sent_body: &str) -> bool {
        let selected = ["b", "c"].map(|letter| letter.repeat(16));
        let Ok(EditReview::Preview(page)) = review(previewed_body, "", &selected) else {
            panic!("no preview")
        };
        let hash = &page.0.split_once("value=\"").unwrap().1[..64];
        matches!(review(sent_body, hash, &selected), Ok(EditReview::Accepted { .. }))
    }

    #[test]
    fn plan_needs_the_preview_of_the_same_change() {
        assert!(is_accepted(r#"{"a":2}"#, r#"{"a":2}"#));
        assert!(!is_accepted(r#"{"a":2}"#, r#"{"a":3}"#));
    }

    #[test]
    fn rename_without_checked_messages_makes_no_plan() {
        assert!(!is_accepted(r#"{"b":1}"#, r#"{"b":1}"#));
        assert!(review(r#"{"b":1}"#, "", &[]).is_err_and(|why| why.to_string().contains("at most 10,000")));
    }
}
