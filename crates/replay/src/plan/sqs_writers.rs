//! The findings that depend on which service or client has written the dead letters of an SQS queue.

use std::collections::BTreeMap;

use super::finding::{PreflightFinding, UNMOVABLE_CHECK};
use crate::edit::MessageEdit;
use crate::message::{HeaderValue, Message, Outgoing, Properties};
use crate::run::{ReplayTarget, Rewriting};
use crate::sqs::format::{
    DeadLetterWriter, MAX_MESSAGE_BYTES, NewMessage, SendRefusal, SendTarget, SqsView, function_name,
};

const LOSES_RECORD: &str = "the queue receives only the requestPayload of a Lambda destination's record, without its \
    error and its function: to copy whole records, export and restore them";

/// How the target would get another input than at its first attempt.
pub(super) fn replay_warning(writer: DeadLetterWriter, sent: &Outgoing) -> Option<&'static str> {
    // A message that is only set aside keeps its record, and so its writer.
    let is_unwrapped = writer == DeadLetterWriter::LambdaDestination
        && SqsView::of(&sent.properties).is_some_and(|view| view.writer != writer);
    if is_unwrapped && function_name(&sent.routing_key).is_none() {
        return Some(LOSES_RECORD);
    }
    writer.replay_warning()
}

/// Why no queue accepts these attributes, regardless of the body.
fn attribute_refusal(properties: &Properties) -> Option<SendRefusal> {
    NewMessage::check(properties, b"{}", SendTarget { is_fifo: false, max_bytes: MAX_MESSAGE_BYTES }).err()
}

/// Refuses an edit that sets a header with a name that no attribute can have.
pub(super) fn header_name_finding(edit: &MessageEdit) -> Option<PreflightFinding> {
    edit.headers.iter().find_map(|(name, value)| {
        let headers = BTreeMap::from([(name.clone(), HeaderValue::from(value.as_deref()?))]);
        attribute_refusal(&Properties { headers: Some(headers), ..Properties::default() })
            .filter(|why| matches!(why, SendRefusal::AttributeName(_)))
            .map(|why| PreflightFinding::error("InvalidHeaderName", why.to_string()))
    })
}

/// Whether the edit gives the message too many attributes.
pub(super) fn is_overfull(message: &Message, edit: &MessageEdit) -> bool {
    !edit.headers.is_empty()
        && edit.preview(message, false).is_ok_and(|preview| {
            matches!(attribute_refusal(&preview.after.properties), Some(SendRefusal::TooManyAttributes(_)))
        })
}

pub(super) fn overfull_finding(count: u64) -> PreflightFinding {
    let message = format!(
        "some messages stay in the queue, because the edit gives them more than ten attributes ({count} in all): \
         set fewer headers, or remove others"
    );
    PreflightFinding::warning(UNMOVABLE_CHECK, message)
}

pub(super) fn input_findings(
    warnings: &BTreeMap<&'static str, u64>,
) -> impl Iterator<Item = PreflightFinding> {
    warnings.iter().map(|(warning, count)| {
        PreflightFinding::warning("InputMayDiffer", format!("{warning} ({count} in all)"))
    })
}

/// A function gets only a payload, so a change of headers would have no effect.
pub(super) fn check_function_headers(
    target: &ReplayTarget,
    edit: Option<&MessageEdit>,
    rewriting: &Rewriting,
) -> Option<PreflightFinding> {
    function_name(&target.only_queue(&[])?)?;
    let edits_headers = edit.is_some_and(|edit| !edit.headers.is_empty());
    let message = "a function receives no headers: leave out the edited headers and the idempotency header";
    (edits_headers || rewriting.idempotency.is_some())
        .then(|| PreflightFinding::error("TargetWithoutHeaders", message.to_owned()))
}
