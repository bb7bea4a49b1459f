//! One row for each writer of SQS's dead-letter queues. A message meets only the row of its last writer, so the
//! attributes of an earlier failure explain nothing.
//!
//! For a service of AWS, `exported` has the whole names of all attributes that it adds. A replay removes them.

use super::FieldLocation::{Body, Header};
use super::FrameworkFormat;
use super::FrameworkMarker::JsonBody;
use super::table::{
    CELERY, CONSUMER, EMPTY, MASSTRANSIT, MASSTRANSIT_ENVELOPE, OTHERS, WATERMILL, WOLVERINE,
};
use crate::message::origin::{DeadLetterWriter, SqsMetadata};

pub(super) static SQS_FRAMEWORKS: &[FrameworkFormat] =
    &[CELERY_ON_SQS, CONSUMER, MASSTRANSIT_ON_SQS, MASSTRANSIT_ENVELOPE, WOLVERINE, WATERMILL];

pub(crate) fn sqs_row(writer: DeadLetterWriter) -> &'static FrameworkFormat {
    match writer {
        DeadLetterWriter::Consumer => &CONSUMER,
        DeadLetterWriter::RedrivePolicy => &REDRIVE_POLICY,
        DeadLetterWriter::LambdaDestination => &LAMBDA_DESTINATION,
        DeadLetterWriter::LambdaDeadLetterQueue => &LAMBDA_DEAD_LETTER_QUEUE,
        DeadLetterWriter::EventBridge => &EVENTBRIDGE,
        DeadLetterWriter::Scheduler => &SCHEDULER,
        DeadLetterWriter::Sns => &SNS,
        DeadLetterWriter::StreamPointer => &STREAM_POINTER,
    }
}

/// `None` for a consumer's copy.
pub(super) fn sqs_row_of(sqs: &SqsMetadata) -> Option<&'static FrameworkFormat> {
    (sqs.writer != DeadLetterWriter::Consumer).then(|| sqs_row(sqs.writer))
}

/// Whether a service of AWS puts an error message into this attribute. On other brokers it is the application's.
pub fn is_sqs_error_text(attribute: &str) -> bool {
    let columns = [LAMBDA_DEAD_LETTER_QUEUE.error_message, EVENTBRIDGE.error_message];
    columns.into_iter().flatten().any(|location| location.is_in_header(attribute))
}

/// SQS records neither an error nor a time.
const REDRIVE_POLICY: FrameworkFormat =
    FrameworkFormat { name: "redrive policy", failure_time: &[], ..OTHERS };

/// An event that has expired or was throttled has a condition, but no response.
const LAMBDA_DESTINATION: FrameworkFormat = FrameworkFormat {
    name: "Lambda destination",
    error_type: &[Body("responsePayload.errorType"), Body("requestContext.condition")],
    error_message: &[Body("responsePayload.errorMessage")],
    frames: &[Body("responsePayload.stackTrace"), Body("responsePayload.trace")],
    failure_time: &[Body("timestamp")],
    attempts: Some((Body("requestContext.approximateInvokeCount"), 0)),
    ..EMPTY
};

/// Its `ErrorCode` is an HTTP status, which is 200 for every error of the function.
const LAMBDA_DEAD_LETTER_QUEUE: FrameworkFormat = FrameworkFormat {
    name: "Lambda dead-letter queue",
    error_message: &[Header("ErrorMessage")],
    exported: &["RequestID", "ErrorCode", "ErrorMessage"],
    ..EMPTY
};

const EVENTBRIDGE: FrameworkFormat = FrameworkFormat {
    name: "EventBridge",
    error_type: &[Header("ERROR_CODE")],
    error_message: &[Header("ERROR_MESSAGE")],
    attempts: Some((Header("RETRY_ATTEMPTS"), 1)),
    exported: &[
        "RULE_ARN",
        "TARGET_ARN",
        "ERROR_CODE",
        "ERROR_MESSAGE",
        "EXHAUSTED_RETRY_CONDITION",
        "RETRY_ATTEMPTS",
    ],
    ..EMPTY
};

const SCHEDULER: FrameworkFormat = FrameworkFormat { name: "EventBridge Scheduler", ..EVENTBRIDGE };

/// Its dead letters need not have an error.
const SNS: FrameworkFormat = FrameworkFormat {
    name: "SNS subscription",
    error_type: &[Header("ErrorCode")],
    ..LAMBDA_DEAD_LETTER_QUEUE
};

const STREAM_POINTER: FrameworkFormat = FrameworkFormat {
    name: "Lambda on a stream",
    error_type: &[Body("requestContext.condition"), Body("context.condition")],
    ..LAMBDA_DESTINATION
};

/// `transport/virtual/base.py` of kombu, which puts the headers into the body.
const CELERY_ON_SQS: FrameworkFormat = FrameworkFormat {
    name: CELERY.name,
    markers: &[JsonBody("body", &["headers.task"])],
    message_type: &[Body("headers.task")],
    retry_state: &[Body("headers.retries")],
    deadline: &[Body("headers.expires")],
    ..EMPTY
};

/// `SqsMoveTransport.cs`, which records only the reason, the error's message and the address.
const MASSTRANSIT_ON_SQS: FrameworkFormat =
    FrameworkFormat { origin: None, exported: &["MT-Fault-", "MT-Reason"], ..MASSTRANSIT };
