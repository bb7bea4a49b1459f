//! The content of one audit record.

use redrive_dead_letter::message::fingerprint::Fingerprint;
use std::borrow::Borrow;
use std::collections::BTreeMap;

use jiff::Timestamp;
use redrive_dead_letter::edit::EditRecord;
use redrive_dead_letter::message::{HeaderTable, HeaderValue};
use redrive_dead_letter::time::TimestampExt;
use redrive_resources::ReplayOperation;
use redrive_resources::conditions::cut;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::transfer::{AuditedPast, MovedMessage};

/// The version of the schema of records.
const VERSION: u32 = 1;

/// The maximum length of a header's string in a record, in bytes.
const MAX_HEADER: usize = 1_024;

/// A replay or a pipeline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditedResource {
    pub namespace: String,
    pub name: String,
    pub uid: String,
}

/// An exchange and a routing key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AuditedRoute {
    pub exchange: String,
    pub routing_key: String,
}

/// The outcome for one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuditedResult {
    /// The target has it.
    Replayed,
    /// The queue for messages that were replayed too often has it.
    Quarantined,
    /// The parking lot or a quarantine queue has it, as a user has requested.
    SetAside,
    /// It was deleted.
    Discarded,
    /// An undo or a restore has made it a dead letter again.
    Restored,
}

/// The fields that all records of a run share.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AuditSubject {
    pub run: AuditedResource,
    pub pipeline: AuditedResource,
    /// Only without a cluster, where no pipeline names the broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker_id: Option<String>,
    pub vhost: String,
    pub queue: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requested_by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approved_by: Option<String>,
    pub justification: String,
    #[serde(skip)]
    pub operation: ReplayOperation,
    /// Headers that may be kept.
    #[serde(skip)]
    pub headers: Vec<String>,
    /// The queue for messages that were replayed too often.
    #[serde(skip)]
    pub replay_limit_queue: Option<String>,
}

/// One record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AuditRecord<Subject = AuditSubject> {
    pub version: u32,
    #[serde(flatten)]
    pub about: Subject,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay_id: Option<String>,
    /// The `replay_id` of the message's last replay before this move.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_replay_id: Option<String>,
    /// As `NAME=VALUE`, if the pipeline allows it. Only then does the record have the error type and the time of the failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error_type: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed: Option<Timestamp>,
    /// Where the message was first published, or else its exchange and routing key when it was read.
    pub origin: AuditedRoute,
    /// Where it was published; `None` if it was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<AuditedRoute>,
    pub outcome: AuditedResult,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edit: Option<EditRecord>,
    /// In the record of a restore: a hash of the line of its file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<String>,
    /// When the record was made, after the broker's confirm.
    pub time: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Json>,
}

impl<Subject: Borrow<AuditSubject>> AuditRecord<Subject> {
    /// The record of one message, whose exchange and routing key are those of its origin.
    pub fn new(subject: Subject, entry: &MovedMessage) -> Self {
        let about = subject.borrow();
        let place = |(exchange, routing_key): (String, String)| AuditedRoute { exchange, routing_key };
        let to_limit = |target: &(String, String)| {
            target.0.is_empty() && Some(&target.1) == about.replay_limit_queue.as_ref()
        };
        let outcome = match &entry.target {
            _ if about.operation == ReplayOperation::Undo => AuditedResult::Restored,
            None => AuditedResult::Discarded,
            Some(_) if about.operation == ReplayOperation::SetAside => AuditedResult::SetAside,
            Some(target) if to_limit(target) => AuditedResult::Quarantined,
            Some(_) => AuditedResult::Replayed,
        };
        let message = &entry.message;
        let kept = |name: &String| Some((name.clone(), json(message.properties.header(name)?)));
        let AuditedPast { previous_replay_id, key, error_type, failed } = entry.past.clone();
        Self {
            version: VERSION,
            key,
            error_type,
            failed,
            message_id: message.properties.message_id.clone(),
            fingerprint: entry.fingerprint.map(|fingerprint| fingerprint.to_string()),
            replay_id: entry.replay_id.clone(),
            previous_replay_id,
            origin: place((message.exchange.clone(), message.routing_key.clone())),
            target: entry.target.clone().map(place),
            outcome,
            edit: entry.edit.clone(),
            line: None,
            time: entry.time.to_whole_millis().to_string(),
            headers: about.headers.iter().filter_map(kept).collect(),
            about: subject,
        }
    }
}

impl<'a> AuditRecord<&'a AuditSubject> {
    /// The record of a message that was restored from the `line` of a file, in which it has this fingerprint.
    pub fn of_restore(
        about: &'a AuditSubject,
        message_id: Option<String>,
        fingerprint: Fingerprint,
        line: Option<String>,
        time: Timestamp,
    ) -> Self {
        Self {
            version: VERSION,
            about,
            message_id,
            fingerprint: Some(fingerprint.to_string()),
            replay_id: None,
            previous_replay_id: None,
            key: None,
            error_type: None,
            failed: None,
            origin: AuditedRoute::default(),
            target: Some(AuditedRoute { exchange: String::new(), routing_key: about.queue.clone() }),
            outcome: AuditedResult::Restored,
            edit: None,
            line,
            time: time.to_whole_millis().to_string(),
            headers: BTreeMap::new(),
        }
    }
}

impl AuditRecord {
    /// Whether it is about a replay of this name.
    pub(crate) fn is_about(&self, namespace: &str, name: &str) -> bool {
        self.about.run.namespace == namespace && self.about.run.name == name
    }
}

/// A header as JSON. A string is truncated; bytes, lists and tables are replaced by the name of their type.
fn json(value: &HeaderValue) -> Json {
    match value {
        HeaderValue::Bool(value) => json!(value),
        HeaderValue::I8(value) => json!(value),
        HeaderValue::U8(value) => json!(value),
        HeaderValue::I16(value) => json!(value),
        HeaderValue::U16(value) => json!(value),
        HeaderValue::I32(value) => json!(value),
        HeaderValue::U32(value) => json!(value),
        HeaderValue::I64(value) => json!(value),
        HeaderValue::F32(value) => json!(value),
        HeaderValue::F64(value) => json!(value),
        HeaderValue::Timestamp(seconds) => json!(seconds),
        HeaderValue::Decimal { scale, value } => json!(f64::from(*value) / 10_f64.powi(i32::from(*scale))),
        HeaderValue::Void => Json::Null,
        HeaderValue::Short(_) | HeaderValue::Text(_) => {
            value.as_text().map_or_else(|| json!("(bytes)"), |text| json!(cut(text, MAX_HEADER)))
        }
        HeaderValue::Array(_) => json!("(list)"),
        HeaderValue::Table(HeaderTable { .. }) => json!("(table)"),
        HeaderValue::Bytes(_) => json!("(bytes)"),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use redrive_dead_letter::message::{Message, Properties};
    use redrive_dead_letter::rewrite::header::ID;

    use super::*;
    use crate::transfer::AuditedFields;

    fn about() -> AuditSubject {
        AuditSubject {
            run: AuditedResource { namespace: "shop".to_owned(), name: "r".to_owned(), uid: "u".to_owned() },
            justification: "the fix is deployed".to_owned(),
            headers: vec!["x-tenant-id".to_owned(), "x-missing".to_owned()],
            replay_limit_queue: Some("dlq.quarantine.replay-limit".to_owned()),
            ..AuditSubject::default()
        }
    }

    fn entry(target: Option<(&str, &str)>) -> MovedMessage {
        let headers: HeaderTable = [
            ("x-tenant-id".to_owned(), HeaderValue::from("42")),
            ("x-card".to_owned(), HeaderValue::from("4111")),
        ]
        .into();
        let properties = Properties {
            headers: Some(headers),
            message_id: Some("m-1".to_owned()),
            ..Properties::default()
        };
        let message = Message { routing_key: "orders.created".to_owned(), properties, ..Message::default() };
        let message = Arc::new(message);
        let target = target.map(|(exchange, key)| (exchange.to_owned(), key.to_owned()));
        MovedMessage {
            edit: None,
            message,
            past: AuditedPast::default(),
            target,
            fingerprint: None,
            replay_id: Some("id".to_owned()),
            time: Timestamp::constant(1_800_000_000, 123_456_789),
        }
    }

    #[test]
    fn record_has_the_documented_json_form() {
        let record = AuditRecord::new(about(), &entry(Some(("", "orders.queue"))));
        assert_eq!(
            serde_json::to_value(&record).unwrap(),
            json!({
                "version": 1,
                "run": {"namespace": "shop", "name": "r", "uid": "u"},
                "pipeline": {"namespace": "", "name": "", "uid": ""},
                "vhost": "", "queue": "", "justification": "the fix is deployed",
                "messageId": "m-1", "replayId": "id",
                "origin": {"exchange": "", "routingKey": "orders.created"},
                "target": {"exchange": "", "routingKey": "orders.queue"},
                "outcome": "Replayed", "time": "2027-01-15T08:00:00.123Z",
                "headers": {"x-tenant-id": "42"},
            })
        );
        assert!(record.is_about("shop", "r") && !record.is_about("other", "r"));
    }

    #[test]
    fn record_names_the_replay_id_that_its_message_had() {
        let mut message = Message::default();
        message.properties.headers = Some([(ID.to_owned(), "earlier".into())].into());
        let past = AuditedFields::default().read_past(&message);
        let record = AuditRecord::new(about(), &MovedMessage { past, ..entry(None) });
        assert_eq!(record.previous_replay_id.as_deref(), Some("earlier"));
    }

    #[test]
    fn publisher_cannot_write_the_key_of_a_record() {
        let mut message = Message::default();
        message.properties.headers = Some([("x-redrive-audit-key".to_owned(), "orderId=1".into())].into());
        let past = AuditedFields::default().read_past(&message);
        let record =
            AuditRecord::new(about(), &MovedMessage { message: message.into(), past, ..entry(None) });
        assert_eq!(record.key, None);
    }

    #[test]
    fn outcome_distinguishes_discard_quarantine_and_replay() {
        let outcome = |target| AuditRecord::new(about(), &entry(target)).outcome;
        assert_eq!(outcome(None), AuditedResult::Discarded);
        assert_eq!(outcome(Some(("", "dlq.quarantine.replay-limit"))), AuditedResult::Quarantined);
        assert_eq!(outcome(Some(("e", "dlq.quarantine.replay-limit"))), AuditedResult::Replayed);
    }

    #[test]
    fn long_header_strings_are_truncated_and_bytes_are_hidden() {
        assert_eq!(json(&HeaderValue::Text(vec![b'x'; 5_000])).as_str().unwrap().len(), MAX_HEADER);
        assert_eq!(json(&HeaderValue::Text(vec![0xff])), json!("(bytes)"));
    }
}
