//! The causes in an inspection. Unlike those in a status they include error texts.

use k8s_openapi::jiff::Timestamp;
use serde::Serialize;

use crate::api::timestamp;
use crate::replay::cause::{Cause, CauseExample, CauseSummary, SharedValue};

/// A cause and its messages.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CauseReport {
    pub(crate) id: String,
    pub(crate) count: u64,
    /// Its part of the counted messages, from 0 to 1.
    pub(crate) share: f64,
    /// As in statuses and metrics.
    pub(crate) summary: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error_type: Option<String>,
    /// The error message without its variable parts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) pattern: Option<String>,
    /// With `message_type`, what groups messages without an error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) routing_key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) message_type: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) first_failure: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) last_failure: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) min_attempts: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_attempts: Option<u64>,
    pub(crate) example: CauseExample,
    /// Values that nearly all its messages have, and most others don't.
    pub(crate) distinguished_by: Vec<SharedValue>,
    /// The command that replays it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) replay_command: Option<String>,
}

impl CauseReport {
    pub(super) fn new(summary: CauseSummary, counted: u64) -> Self {
        let CauseSummary { id, cause, count, times, attempts, example, shared_values } = summary;
        let ((first, last), (min_attempts, max_attempts)) = (times.unzip(), attempts.unzip());
        let report = Self {
            id,
            count,
            share: count as f64 / counted.max(1) as f64,
            summary: cause.summary().to_owned(),
            first_failure: first.and_then(timestamp),
            last_failure: last.and_then(timestamp),
            min_attempts,
            max_attempts,
            example,
            distinguished_by: shared_values,
            ..Self::default()
        };
        match cause {
            Cause::Error { error_type, pattern } => Self { error_type, pattern, ..report },
            Cause::Unreported { routing_key, message_type, .. } => {
                Self { routing_key: Some(routing_key), message_type, ..report }
            }
        }
    }

    pub(super) fn strings_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let Self {
            summary, error_type, pattern, routing_key, message_type, example, distinguished_by, ..
        } = self;
        let shared = distinguished_by.iter_mut().flat_map(|shared| [&mut shared.name, &mut shared.value]);
        let optional = [
            error_type,
            pattern,
            routing_key,
            message_type,
            &mut example.message_id,
            &mut example.error_message,
        ];
        optional.into_iter().flatten().chain(shared).chain([summary])
    }
}
