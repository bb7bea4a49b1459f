//! Suggests a row for the headers that no row reads. It uses only their names, because their values may be hidden.

use std::collections::BTreeSet;

use super::custom::has_only_producer_headers;
use super::{CustomFrameworkRow, FieldLocation, FrameworkColumn, FrameworkFormat, FrameworkTable, formats};
use crate::message::Message;
use crate::message::broker::BrokerKind;

/// The maximum length of a name in `frameworkHeaders`.
const MAX_NAME_BYTES: usize = 127;
const FAILURE_WORDS: [&str; 9] =
    ["error", "err", "exception", "failure", "failed", "fail", "fault", "poison", "dlq"];
const ORIGIN_WORDS: [&str; 4] = ["original", "origin", "source", "work"];
/// A replay removes the counter, so a limit must not be taken for it.
const LIMIT_WORDS: [&str; 7] = ["max", "maximum", "limit", "allowed", "remaining", "left", "next"];

#[derive(Debug, Default)]
pub struct RowSuggestion {
    row: CustomFrameworkRow,
    /// The columns of the user's row whose header has occurred. Any other may be misspelt.
    confirmed: BTreeSet<FrameworkColumn>,
}

impl RowSuggestion {
    /// Considers one header of the message.
    pub fn add(&mut self, header: &str, message: &Message, frameworks: &FrameworkTable) {
        if let Some(column) = frameworks.custom_column(header) {
            self.confirmed.insert(column);
            self.row.remove(&column);
            return;
        }
        // No row applies to such a message.
        if has_only_producer_headers(message) {
            return;
        }
        let of_record = || {
            guess_record_column(header)
                .filter(|_| matches!(message.origin.broker(), BrokerKind::Kafka | BrokerKind::Nats))
        };
        let Some(column) = guess_column(header).or_else(of_record) else { return };
        if self.confirmed.contains(&column) || self.row.contains_key(&column) {
            return;
        }
        let mut known = formats(message).flat_map(|row| locations(row, column));
        if known.all(|location| location.read(message).is_none()) {
            self.row.insert(column, header.to_owned());
        }
    }

    /// The names need no escaping in YAML or on a terminal.
    pub fn row(&self) -> &CustomFrameworkRow {
        &self.row
    }
}

fn locations(row: &FrameworkFormat, column: FrameworkColumn) -> Vec<FieldLocation> {
    match column {
        FrameworkColumn::ErrorType => [row.error_type, row.exception].concat(),
        FrameworkColumn::ErrorMessage => [row.error_message, row.exception].concat(),
        FrameworkColumn::StackTrace => [row.frames, row.exception].concat(),
        FrameworkColumn::WorkQueue => [row.work_queue, row.work_queue_parts, row.topic].concat(),
        FrameworkColumn::Payload => Vec::new(),
        FrameworkColumn::FailureTime => row.failure_time.to_vec(),
        FrameworkColumn::Partition => {
            Vec::from_iter(row.record.and_then(|columns| columns.partition).map(FieldLocation::Header))
        }
        FrameworkColumn::Offset => {
            Vec::from_iter(row.record.and_then(|columns| columns.offset).map(FieldLocation::Header))
        }
        FrameworkColumn::RetryCount => {
            let counters = row.retry_state.iter().filter(|state| !row.work_queue.contains(state));
            counters.copied().chain(row.attempts.map(|(counter, _)| counter)).collect()
        }
    }
}

fn is_plain_name(header: &str) -> bool {
    header.len() <= MAX_NAME_BYTES
        && header.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

fn guess_record_column(header: &str) -> Option<FrameworkColumn> {
    let separated = separate_words(header);
    let mut words = separated.rsplit(['-', '_', '.']);
    let column = match words.next()? {
        "topic" | "subject" => FrameworkColumn::WorkQueue,
        "partition" | "part" => FrameworkColumn::Partition,
        "offset" | "off" => FrameworkColumn::Offset,
        _ => return None,
    };
    let names_origin =
        words.any(|word| ORIGIN_WORDS.contains(&word) || ["src", "orig", "failed"].contains(&word));
    (names_origin && is_plain_name(header)).then_some(column)
}

fn guess_column(header: &str) -> Option<FrameworkColumn> {
    if !is_plain_name(header) {
        return None;
    }
    let separated = separate_words(header);
    let words: Vec<&str> = separated.split(['-', '_', '.']).collect();
    let has_any = |wanted: &[&str]| words.iter().any(|word| wanted.contains(word));
    let names_failure = has_any(&FAILURE_WORDS);
    match words.as_slice() {
        [.., "stacktrace" | "traceback" | "backtrace"] | [.., "stack", "trace"] => {
            Some(FrameworkColumn::StackTrace)
        }
        [.., "retries" | "attempts" | "attempt"]
        | [.., "retry" | "retries" | "attempt" | "redelivery", "count" | "counter" | "number"] => {
            (!has_any(&LIMIT_WORDS)).then_some(FrameworkColumn::RetryCount)
        }
        // These name the destination of failed messages, or a setting.
        [.., "error" | "dlq" | "poison", "queue"]
        | [.., "error" | "dlq" | "poison", "queue", "name"]
        | [.., "on", _] => None,
        [.., "queue"] | [.., "queue", "name"] if names_failure || has_any(&ORIGIN_WORDS) => {
            Some(FrameworkColumn::WorkQueue)
        }
        [.., "error" | "err" | "exception" | "failure", "type" | "class" | "name" | "kind" | "code"] => {
            Some(FrameworkColumn::ErrorType)
        }
        _ if !names_failure => None,
        [.., "stack" | "trace"] => Some(FrameworkColumn::StackTrace),
        [.., "at" | "time" | "timestamp" | "date"] => Some(FrameworkColumn::FailureTime),
        [.., "error" | "exception" | "message" | "msg" | "reason" | "text" | "description"] => {
            Some(FrameworkColumn::ErrorMessage)
        }
        _ => None,
    }
}

/// `lastError` becomes `last-error`.
fn separate_words(name: &str) -> String {
    let mut separated = String::new();
    let mut follows_lower_case = false;
    for letter in name.chars() {
        if follows_lower_case && letter.is_ascii_uppercase() {
            separated.push('-');
        }
        follows_lower_case = letter.is_ascii_lowercase();
        separated.push(letter.to_ascii_lowercase());
    }
    separated
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("Acme.ExceptionType", Some("errorType"))]
    #[case("lastError", Some("errorMessage"))]
    #[case("x-failure-reason", Some("errorMessage"))]
    #[case("X-Stack-Trace", Some("stackTrace"))]
    #[case("x-original-queue", Some("workQueue"))]
    #[case("failed_at", Some("failureTime"))]
    #[case("x-attempts", Some("retryCount"))]
    #[case("max_retries", None)]
    #[case("retry_on_error", None)]
    #[case("reply-queue", None)]
    #[case("error-queue", None)]
    #[case("created-at", None)]
    #[case("sentry-trace", None)]
    #[case("a: b\n-error", None)]
    fn column_follows_from_the_words_of_a_name(#[case] header: &str, #[case] field: Option<&str>) {
        assert_eq!(guess_column(header).map(FrameworkColumn::field), field);
    }
}
