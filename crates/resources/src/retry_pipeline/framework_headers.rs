//! A user's row in the table of frameworks.

use std::collections::BTreeSet;

use redrive_dead_letter::edit::is_managed_header;
use redrive_dead_letter::framework::{FrameworkColumn, FrameworkTable};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::super::{rules, schema};

const NO_HEADER: &str = "no header is named: write at least one, such as errorMessage: x-failure-reason";
const HEADER_TWICE: &str = "two fields name the same header: keep one of them";

/// The headers in which an application records its failures. A JSON Pointer, such as /error/message, names a field of
/// the body instead.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = admission_rules()))]
pub struct FrameworkHeaders {
    /// The header with the error's type or code. Statuses and metrics show its values, unless they contain whitespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "rules::application_header")]
    pub error_type: Option<String>,
    /// The header with the error's message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "rules::application_header")]
    pub error_message: Option<String>,
    /// The header with the stack trace. It also gives the type and the message, if their headers are missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "rules::application_header")]
    pub stack_trace: Option<String>,
    /// The header with the name of the queue in which the message failed. Not on NATS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "rules::application_header")]
    pub work_queue: Option<String>,
    /// The header with the time of the failure: RFC 3339, or a Unix time in seconds or a smaller unit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "rules::application_header")]
    pub failure_time: Option<String>,
    /// The header that counts the retries so far. A replay removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "rules::application_header")]
    pub retry_count: Option<String>,
    /// The header with the partition in which a Kafka record failed, as digits or as four big-endian bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "rules::application_header")]
    pub partition: Option<String>,
    /// The header with the offset at which a Kafka record failed, as digits or as eight big-endian bytes. With the partition,
    /// it shows which records are outdated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "rules::application_header")]
    pub offset: Option<String>,
}

impl FrameworkHeaders {
    fn columns(&self) -> [(FrameworkColumn, Option<&String>); 8] {
        [
            (FrameworkColumn::ErrorType, self.error_type.as_ref()),
            (FrameworkColumn::ErrorMessage, self.error_message.as_ref()),
            (FrameworkColumn::StackTrace, self.stack_trace.as_ref()),
            (FrameworkColumn::WorkQueue, self.work_queue.as_ref()),
            (FrameworkColumn::FailureTime, self.failure_time.as_ref()),
            (FrameworkColumn::RetryCount, self.retry_count.as_ref()),
            (FrameworkColumn::Partition, self.partition.as_ref()),
            (FrameworkColumn::Offset, self.offset.as_ref()),
        ]
    }

    pub fn to_table(&self) -> FrameworkTable {
        let named = self.columns().into_iter().filter_map(|(column, header)| Some((column, header?.clone())));
        FrameworkTable::with_row(named.collect())
    }

    /// Repeats the rules of the CRD for files. Each violation has its path below `spec`.
    pub fn violations(&self) -> Vec<(String, &'static str)> {
        let mut found = Vec::new();
        let mut named = BTreeSet::new();
        for (column, header) in self.columns() {
            let Some(header) = header else { continue };
            let path = format!("frameworkHeaders.{}", column.field());
            if !named.insert(header) {
                found.push(("frameworkHeaders".to_owned(), HEADER_TWICE));
            } else if header.len() > 127 || header.contains(char::is_control) {
                found.push((path, rules::HEADER_NAME));
            } else if is_managed_header(header) {
                found.push((path, rules::PROTECTED_HEADER));
            }
        }
        if named.is_empty() {
            found.push(("frameworkHeaders".to_owned(), NO_HEADER));
        }
        found
    }
}

fn admission_rules() -> Value {
    let fields = FrameworkHeaders::default().columns().map(|(column, _)| column.field());
    let has_any = fields.map(|field| format!("has(self.{field})")).join(" || ");
    let mut differences = Vec::new();
    for (index, first) in fields.iter().enumerate() {
        for second in &fields[index + 1..] {
            differences.push(format!(
                "(!has(self.{first}) || !has(self.{second}) || self.{first} != self.{second})"
            ));
        }
    }
    schema::rules(&[(&has_any, NO_HEADER), (&differences.join(" && "), HEADER_TWICE)])
}
