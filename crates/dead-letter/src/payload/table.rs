//! One row for each envelope. Its fields identify it on every broker, and inside any other envelope.

use std::sync::LazyLock;

use regex::bytes::Regex;

use crate::message::body_fields::BodyField;

/// How an envelope holds its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ContentEncoding {
    Json,
    String,
    Base64String,
    /// The whole body is Base64.
    Base64,
    /// The content is stored outside the message.
    Reference,
}

#[derive(Debug)]
pub struct EnvelopeRow {
    pub name: &'static str,
    /// Text without which a body is not parsed.
    marker: &'static str,
    /// Pointers that must exist, each with the start of its string unless that is empty.
    required: &'static [(&'static str, &'static str)],
    pub(super) content: &'static str,
    pub(super) encoding: ContentEncoding,
    /// The fields that its writer leaves out if they are empty.
    pub(super) optional: &'static [&'static str],
    /// The pointers of the content's type and of its compression.
    pub(super) declarations: Option<[&'static str; 2]>,
    pub(super) signature: Option<&'static str>,
    /// Whether a message key names a field of the envelope first, as every other path does.
    pub(super) shadows_keys: bool,
}

const EMPTY: EnvelopeRow = EnvelopeRow {
    name: "",
    marker: "",
    required: &[],
    content: "",
    encoding: ContentEncoding::Json,
    optional: &[],
    declarations: None,
    signature: None,
    shadows_keys: false,
};

pub(super) const MASSTRANSIT: &str = "MassTransit envelope";
pub(super) const CELERY: &str = "Celery message";

pub(super) const BASE64: EnvelopeRow = EnvelopeRow { name: "Base64 text", ..EMPTY };

/// The user's row has the pointer.
pub(super) const CUSTOM: EnvelopeRow = EnvelopeRow { name: "error wrapper", ..EMPTY };

pub(super) const S3_POINTER: EnvelopeRow =
    EnvelopeRow { name: "pointer to S3", encoding: ContentEncoding::Reference, ..EMPTY };

/// The extended clients of AWS and of Node.js take any body for a pointer if its message has one of these attributes.
pub(super) const S3_POINTER_HEADERS: [&str; 3] =
    ["ExtendedPayloadSize", "SQSLargePayloadSize", "S3MessageBodyKey"];

pub static ENVELOPES: &[EnvelopeRow] = &[
    EnvelopeRow {
        name: "SNS notification",
        marker: "\"TopicArn\"",
        required: &[("/Type", "Notification"), ("/TopicArn", "arn:")],
        content: "/Message",
        encoding: ContentEncoding::String,
        optional: &["Subject", "MessageAttributes"],
        signature: Some("/Signature"),
        ..EMPTY
    },
    EnvelopeRow {
        name: "SNS event",
        marker: "\"aws:sns\"",
        required: &[("/Records/0/EventSource", "aws:sns")],
        content: "/Records/0/Sns/Message",
        encoding: ContentEncoding::String,
        signature: Some("/Records/0/Sns/Signature"),
        ..EMPTY
    },
    EnvelopeRow {
        name: "Lambda invocation record",
        marker: "\"requestPayload\"",
        required: &[("/requestContext/functionArn", "arn:")],
        content: "/requestPayload",
        optional: &["responseContext", "responsePayload"],
        ..EMPTY
    },
    EnvelopeRow {
        marker: "PayloadS3Pointer",
        required: &[("/0", "software.amazon.payloadoffloading.")],
        ..S3_POINTER
    },
    EnvelopeRow {
        marker: "MessageS3Pointer",
        required: &[("/0", "com.amazon.sqs.javamessaging.")],
        ..S3_POINTER
    },
    EnvelopeRow {
        name: CELERY,
        marker: "\"body_encoding\"",
        required: &[("/properties/body_encoding", "base64"), ("/content-type", "")],
        content: "/body",
        encoding: ContentEncoding::Base64String,
        declarations: Some(["/content-type", "/headers/compression"]),
        ..EMPTY
    },
    EnvelopeRow {
        name: MASSTRANSIT,
        marker: "\"urn:message:",
        required: &[("/messageType/0", "urn:message:")],
        content: "/message",
        optional: &[
            "correlationId",
            "expirationTime",
            "faultAddress",
            "headers",
            "initiatorId",
            "requestId",
            "responseAddress",
        ],
        shadows_keys: true,
        ..EMPTY
    },
    EnvelopeRow {
        name: "EasyNetQ error",
        marker: "\"BasicProperties\"",
        required: &[("/BasicProperties", ""), ("/Message", "")],
        content: "/Message",
        encoding: ContentEncoding::String,
        ..EMPTY
    },
    EnvelopeRow {
        name: "EasyNetQ error",
        marker: "\"basicProperties\"",
        required: &[("/basicProperties", ""), ("/message", "")],
        content: "/message",
        encoding: ContentEncoding::String,
        ..EMPTY
    },
    EnvelopeRow {
        name: "Sneakers error",
        marker: "\"num_attempts\"",
        required: &[("/error", ""), ("/num_attempts", ""), ("/failed_at", ""), ("/payload", "")],
        content: "/payload",
        encoding: ContentEncoding::Base64String,
        ..EMPTY
    },
];

pub fn find_row(body: &[u8]) -> Option<&'static EnvelopeRow> {
    static MARKERS: LazyLock<Option<Regex>> = LazyLock::new(|| {
        Regex::new(&Vec::from_iter(ENVELOPES.iter().map(|row| regex::escape(row.marker))).join("|")).ok()
    });
    let mut tried = Vec::new();
    MARKERS.as_ref()?.find_iter(body).find_map(|found| {
        let row = ENVELOPES
            .iter()
            .find(|row| row.marker.as_bytes() == found.as_bytes() && !tried.contains(&row.marker))?;
        tried.push(row.marker);
        row.applies_to(body).then_some(row)
    })
}

impl EnvelopeRow {
    fn applies_to(&self, body: &[u8]) -> bool {
        self.required.iter().all(|(pointer, start)| {
            let field = BodyField::at(body, pointer);
            field.exists() && field.as_string().unwrap_or_default().starts_with(start)
        })
    }
}
