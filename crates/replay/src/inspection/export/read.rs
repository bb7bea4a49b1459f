//! Reads the lines of an export back into messages.

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::{HeaderTable, Message, Properties};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::brokers::kafka::ExportedRecord;
use super::brokers::nats::ExportedNatsParts;
use super::brokers::sqs::ExportedSqsParts;
use super::header_types::{RawFields, read_bytes, read_table};
use super::integrity::LineIntegrity;

const ALLOW_PARTIAL: &str = "To restore the lines that it has, add --allow-partial";

/// Why a line is not the next complete message of the export.
#[derive(Debug, thiserror::Error)]
pub enum ExportLineError {
    #[error(
        "the line ends inside a message: the file was cut off or reformatted. Use the original export, which has each message on one line"
    )]
    CutOff,
    #[error("this is not a message as `redrive export` writes it: {0}")]
    Invalid(String),
    #[error("the export has no body: export again with --broker and --queue, or with replayPolicy.allowBody")]
    MissingBody,
    #[error(
        "the export lacks the headers {0}: export again with --broker and --queue, or list them in replayPolicy.visibleHeaders"
    )]
    OmittedHeaders(String),
    #[error(
        "the body has {found} bytes, but bodyBytes is {exported}: if you have edited the body, add --allow-edited"
    )]
    BodySize { found: usize, exported: usize },
    #[error(
        "the message differs from its fingerprint: use the original export, or add --allow-edited if you have edited it on purpose"
    )]
    Changed,
    #[error(
        "the message differs from its fingerprint, and has a number that looks rounded. Tools such as jq and Node.js \
         round large integers: use the original export, and filter it with a tool that copies whole lines, such as \
         grep. To restore the changed message, add --allow-edited"
    )]
    Rounded,
    #[error("the body is invalid: write a string, or {{\"base64\": \"…\"}}")]
    InvalidBody,
    #[error("the header {0:?} does not fit its entry in headerTypes: correct the value, or remove the entry")]
    HeaderType(String),
    #[error(
        "the export is incomplete or reordered: expected message {expected}, found message {found}. {ALLOW_PARTIAL}"
    )]
    OutOfSequence { expected: u64, found: u64 },
    #[error(
        "the export is incomplete: it was interrupted, cut off or filtered after message {0}. {ALLOW_PARTIAL}"
    )]
    MissingEnd(u64),
}

impl ExportLineError {
    /// Whether its remedy is a flag of the command line.
    pub fn needs_flag(&self) -> bool {
        match self {
            Self::MissingBody
            | Self::OmittedHeaders(_)
            | Self::BodySize { .. }
            | Self::Changed
            | Self::Rounded
            | Self::OutOfSequence { .. }
            | Self::MissingEnd(_) => true,
            Self::CutOff | Self::Invalid(_) | Self::InvalidBody | Self::HeaderType(_) => false,
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", expecting = "one JSON object on each line")]
struct ExportLine<'a> {
    /// Missing in the first version of the format.
    fingerprint: Option<String>,
    exchange: String,
    routing_key: String,
    #[serde(borrow)]
    record: Option<ExportedRecord<String, &'a RawValue>>,
    sqs: Option<ExportedSqsParts<String>>,
    nats: Option<ExportedNatsParts>,
    #[serde(with = "ExportedProperties")]
    properties: Properties,
    #[serde(borrow)]
    headers: RawFields<'a>,
    /// Missing in the first version of the format, and null for a message without a table of headers.
    #[serde(borrow, default, deserialize_with = "present")]
    header_types: Option<Option<RawFields<'a>>>,
    #[serde(default)]
    omitted_headers: Vec<String>,
    body_bytes: Option<usize>,
    #[serde(borrow)]
    body: Option<&'a RawValue>,
    /// Missing in the first version of the format.
    sequence: Option<u64>,
    #[serde(default)]
    last: bool,
}

#[derive(Deserialize)]
#[serde(remote = "Properties", rename_all = "camelCase", deny_unknown_fields)]
struct ExportedProperties {
    content_type: Option<String>,
    content_encoding: Option<String>,
    #[serde(skip)]
    headers: Option<HeaderTable>,
    delivery_mode: Option<u8>,
    priority: Option<u8>,
    correlation_id: Option<String>,
    reply_to: Option<String>,
    expiration: Option<String>,
    message_id: Option<String>,
    timestamp: Option<u64>,
    #[serde(rename = "type")]
    kind: Option<String>,
    user_id: Option<String>,
    app_id: Option<String>,
    cluster_id: Option<String>,
}

fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

/// The message of a line, and which optional fields the line has.
#[derive(Debug)]
pub struct ParsedExportLine {
    pub message: Message,
    pub has_types: bool,
    pub has_sequence: bool,
    pub integrity: LineIntegrity,
}

/// Reads one export or several concatenated exports, and detects missing and changed lines.
#[derive(Clone)]
pub struct ExportReader {
    /// The sequence number of the previous line: 0 between exports, and `None` if that line was skipped.
    previous: Option<u64>,
    allows_partial: bool,
    allows_edits: bool,
}

impl ExportReader {
    pub fn new(first_line: u64, allows_partial: bool) -> Self {
        Self { previous: (first_line == 1).then_some(0), allows_partial, allows_edits: false }
    }

    /// Whether to accept lines that differ from their `fingerprint` or `bodyBytes`.
    pub fn allowing_edits(self, allows_edits: bool) -> Self {
        Self { allows_edits, ..self }
    }

    pub fn read_line(&mut self, line: &[u8]) -> Result<ParsedExportLine, ExportLineError> {
        let line: ExportLine<'_> = serde_json::from_slice(line).map_err(|error| match error.is_eof() {
            true => ExportLineError::CutOff,
            false => ExportLineError::Invalid(error.to_string().replace(" at line 1 column ", " at column ")),
        })?;
        if let Some(found) = line.sequence.filter(|_| !self.allows_partial) {
            let expected = self.previous.map_or(found, |previous| previous.saturating_add(1));
            if found != expected {
                return Err(ExportLineError::OutOfSequence { expected, found });
            }
            self.previous = Some(if line.last { 0 } else { found });
        }
        let body_bytes = line.body_bytes;
        let parsed = parse_message(line)?;
        if !self.allows_edits {
            check_unedited(&parsed, body_bytes)?;
        }
        Ok(parsed)
    }

    /// Fails if the last export lacks its end.
    pub fn check_end(&self) -> Result<(), ExportLineError> {
        match self.previous {
            Some(previous @ 1..) => Err(ExportLineError::MissingEnd(previous)),
            _ => Ok(()),
        }
    }
}

/// Removing `bodyBytes` marks a single line as edited on purpose. A rounded number is refused even then.
fn check_unedited(line: &ParsedExportLine, body_bytes: Option<usize>) -> Result<(), ExportLineError> {
    let found = line.message.body.len();
    match (line.integrity, body_bytes) {
        (LineIntegrity::Rounded, _) => Err(ExportLineError::Rounded),
        (_, Some(exported)) if exported != found => Err(ExportLineError::BodySize { found, exported }),
        (LineIntegrity::Changed, Some(_)) => Err(ExportLineError::Changed),
        _ => Ok(()),
    }
}

fn parse_message(mut line: ExportLine<'_>) -> Result<ParsedExportLine, ExportLineError> {
    let ExportLine { exchange, routing_key, mut properties, headers, header_types, .. } = line;
    let body =
        read_bytes(line.body.ok_or(ExportLineError::MissingBody)?).ok_or(ExportLineError::InvalidBody)?;
    if !line.omitted_headers.is_empty() {
        return Err(ExportLineError::OmittedHeaders(line.omitted_headers.join(", ")));
    }
    let has_types = header_types.is_some() || headers.is_empty();
    let types = header_types.flatten();
    if types.is_some() || !headers.is_empty() {
        let table = read_table(headers, &types.unwrap_or_default(), 0);
        properties.headers = Some(table.map_err(ExportLineError::HeaderType)?);
    }
    let mut message = Message { exchange, routing_key, properties, body, ..Message::default() };
    let invalid = |error: &dyn std::error::Error| ExportLineError::Invalid(error.to_string());
    for broker in BrokerKind::ALL {
        match broker {
            BrokerKind::RabbitMq => {}
            BrokerKind::Kafka => {
                if let Some(record) = line.record.take() {
                    record.attach_to(&mut message).map_err(|error| invalid(&error))?;
                }
            }
            BrokerKind::Sqs => {
                if let Some(sqs) = line.sqs.take() {
                    sqs.attach_to(&mut message).map_err(|error| invalid(&error))?;
                }
            }
            BrokerKind::Nats => {
                if let Some(nats) = line.nats.take() {
                    message = nats.attach_to(message).map_err(|error| invalid(&error))?;
                }
            }
        }
    }
    let integrity = LineIntegrity::of(&message, line.fingerprint.as_deref());
    Ok(ParsedExportLine { message, has_types, has_sequence: line.sequence.is_some(), integrity })
}
