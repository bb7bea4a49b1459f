//! The result of checking one part of an installation.

use std::fmt::Display;

use serde::Serialize;

use super::write_finding;
use crate::cli::CommandOutcome;
use crate::cli::replay::text::clean;

/// One part of the installation.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct CheckedPart {
    part: String,
    state: PartState,
    message: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) enum PartState {
    Works,
    Problem,
    /// The part is optional, or the caller may not read it.
    NotChecked,
}

impl CheckedPart {
    pub(super) fn new(part: &str, state: PartState, message: impl Display) -> Self {
        Self { part: part.to_owned(), state, message: message.to_string() }
    }

    pub(super) fn of(part: &str, result: Result<String, impl Display>) -> Self {
        match result {
            Ok(message) => Self::new(part, PartState::Works, message),
            Err(message) => Self::new(part, PartState::Problem, message),
        }
    }
}

pub(super) fn text(parts: &[CheckedPart]) -> String {
    let mut out = String::new();
    for CheckedPart { part, state, message } in parts {
        let state = match state {
            PartState::Works => "ok",
            PartState::Problem => "problem",
            PartState::NotChecked => "-",
        };
        write_finding(&mut out, &format!("{state:<8} "), &clean(&format!("{part}: {message}")));
    }
    out
}

pub(super) fn outcome(parts: &[CheckedPart]) -> CommandOutcome {
    match parts.iter().any(|part| part.state == PartState::Problem) {
        true => CommandOutcome::Changes,
        false => CommandOutcome::Nothing,
    }
}
