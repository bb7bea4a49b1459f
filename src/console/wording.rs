//! The broker's words on a page. The pipelines of a cluster can have different brokers, so each request keeps its own.

use std::cell::Cell;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use redrive_replay::run::setting_names::translate_form_labels;

use crate::api::ReplayOperation;
use crate::brokers::interface::Capabilities;

tokio::task_local! {
    static BROKER: Cell<Capabilities>;
}

pub(super) async fn provide(State(broker): State<Capabilities>, request: Request, next: Next) -> Response {
    BROKER.scope(Cell::new(broker), next.run(request)).await
}

/// For a page about one pipeline. Does nothing outside a request.
pub(super) fn adopt(broker: Capabilities) {
    let _ = BROKER.try_with(|current| current.set(broker));
}

pub(super) fn capabilities() -> Capabilities {
    BROKER.try_with(Cell::get).unwrap_or_default()
}

/// Redrive's own text with the broker's nouns. Text from users and messages must be in double quotes.
pub(super) fn worded(text: &str) -> String {
    let words = capabilities().words;
    translate_form_labels(words.translate(text), words)
}

/// As [`worded`], for a text about the effect of an operation.
pub(super) fn worded_effect(operation: ReplayOperation, text: &str) -> String {
    if operation == ReplayOperation::Discard { capabilities().translate_effect(text) } else { worded(text) }
}

pub(super) fn verb(operation: ReplayOperation) -> String {
    worded_effect(operation, operation.verb())
}

pub(super) fn participle(operation: ReplayOperation) -> String {
    worded_effect(operation, operation.participle())
}
