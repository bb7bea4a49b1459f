//! One row for each framework. The comment of a row names the framework's source files that it follows.
//! `make references` writes the table to `docs/reference/framework-messages.md`.

use super::FieldLocation::{self, Address, Body, Header, InHeader, Rejection, Stamp};
use super::FrameworkMarker::{ContentType, Field, HeaderPrefix, JsonBody, MessageType, PhpEnvelope};
use super::{EnvelopeFormat, FrameworkFormat, FrameworkHazard, OriginWitness};
use crate::message::header_types::HeaderTypes;

/// The formats on RabbitMQ. If several rows describe the same failure, the first row wins.
pub static FRAMEWORKS: &[FrameworkFormat] = &[
    REDRIVE,
    CELERY,
    TASKIQ,
    TASKIQ_RETRIES,
    MASSTRANSIT,
    MASSTRANSIT_ENVELOPE,
    NSERVICEBUS,
    WOLVERINE,
    RABBITKIT,
    SPRING,
    REBUS,
    RASCAL,
    EASYNETQ,
    SYMFONY,
    LARAVEL,
    DRAMATIQ,
    SNEAKERS,
    OLD_SNEAKERS,
    WATERMILL,
    MOLECULER,
    OTHERS,
];

pub(crate) const MASSTRANSIT_TYPE: &str = "MT-Fault-MessageType";
pub(crate) const REBUS_DETAILS: &str = "rbs2-error-details";
pub const SNEAKERS_INFO: &str = "retry_info";
pub(crate) const WATERMILL_REASON: &str = "reason_poisoned";
/// Symfony drops a failed message that has this stamp.
pub(crate) const FAILURE_STAMP: FieldLocation = Stamp("SentToFailureTransportStamp", "originalReceiverName");

pub(super) const EMPTY: FrameworkFormat = FrameworkFormat {
    name: "",
    markers: &[],
    error_type: &[],
    error_message: &[],
    exception: &[],
    frames: &[],
    failure_time: &[],
    work_queue: &[],
    work_queue_parts: &[],
    routes_by_queue_name: false,
    topic: &[],
    origin: None,
    message_type: &[],
    id: &[],
    attempts: None,
    retry_state: &[],
    deadline: &[],
    time_to_live: &[],
    envelope: None,
    hazard: None,
    exported: &[],
    counted: &[],
    header_types: HeaderTypes::Any,
    record: None,
};

pub(super) const REDRIVE: FrameworkFormat = FrameworkFormat {
    name: "The code from `redrive client`",
    error_type: &[Header("x-error-type")],
    error_message: &[Header("x-error-message")],
    frames: &[Header("x-error-stack")],
    failure_time: &[Header("x-error-time")],
    work_queue: &[Header("x-error-queue")],
    // Consumers copy headers to messages for other queues.
    retry_state: &[Header("x-error-queue")],
    exported: &["x-error-", "x-opt-category"],
    ..EMPTY
};

/// A consumer's own copy on SQS and NATS.
pub(super) const CONSUMER: FrameworkFormat = FrameworkFormat {
    name: "A consumer's own copy",
    message_type: OTHERS.message_type,
    retry_state: OTHERS.retry_state,
    ..REDRIVE
};

/// `app/amqp.py`, `worker/request.py`.
pub(super) const CELERY: FrameworkFormat = FrameworkFormat {
    name: "Celery",
    markers: &[Field(Header("task"))],
    message_type: &[Header("task")],
    id: &[Header("id")],
    attempts: Some((Header("retries"), 1)),
    retry_state: &[Header("retries")],
    deadline: &[Header("expires")],
    hazard: Some(FrameworkHazard::AcknowledgesFailures),
    ..EMPTY
};

/// `receiver/receiver.py`, and `broker.py` of taskiq-aio-pika. A worker never rejects a message.
const TASKIQ: FrameworkFormat = FrameworkFormat {
    name: "Taskiq",
    markers: &[JsonBody("task_id", &["task_name", "labels"])],
    message_type: &[Header("task_name")],
    id: &[Header("task_id")],
    hazard: Some(FrameworkHazard::AcknowledgesFailures),
    ..EMPTY
};

/// `simple_retry_middleware.py`, `smart_retry_middleware.py`. Workers read the body, and the header is a copy.
const TASKIQ_RETRIES: FrameworkFormat = FrameworkFormat {
    name: "Taskiq's retry middleware",
    markers: &[Field(Header("_retries"))],
    attempts: Some((Header("_retries"), 1)),
    retry_state: &[Header("_retries"), Body("labels._retries")],
    hazard: Some(FrameworkHazard::CountsInBody(&[Header("_retries")])),
    ..EMPTY
};

/// `MessageHeaders.cs`, `RabbitMqErrorTransport.cs`.
pub(super) const MASSTRANSIT: FrameworkFormat = FrameworkFormat {
    name: "MassTransit",
    markers: &[HeaderPrefix("MT-")],
    error_type: &[Header("MT-Fault-ExceptionType")],
    error_message: &[Header("MT-Fault-Message")],
    frames: &[Header("MT-Fault-StackTrace")],
    failure_time: &[Header("MT-Fault-Timestamp")],
    work_queue: &[Address("MT-Fault-InputAddress")],
    origin: Some((OriginWitness::MassTransit, Address("MT-Fault-InputAddress"), None)),
    message_type: &[Header(MASSTRANSIT_TYPE)],
    attempts: Some((Header("MT-Fault-RetryCount"), 1)),
    retry_state: &[Header("MT-Redelivery-Count")],
    exported: &["MT-Fault-"],
    counted: &[MASSTRANSIT_TYPE],
    ..EMPTY
};

/// `EnvelopeMessageContext.cs`, `CopyContextPipe.cs`. With another content type, the body is the application's.
pub(crate) const MASSTRANSIT_ENVELOPE: FrameworkFormat = FrameworkFormat {
    name: "MassTransit's message envelope",
    markers: &[ContentType("application/vnd.masstransit")],
    retry_state: &[Body("headers.MT-Redelivery-Count")],
    deadline: &[Body("expirationTime")],
    hazard: Some(FrameworkHazard::CountsInBody(&[
        Header("MT-Redelivery-Count"),
        Header("MT-Fault-RedeliveryCount"),
    ])),
    ..EMPTY
};

/// `MoveToError.cs`, `DefaultRecoverabilityPolicy.cs`: a timestamp older than a day rules out delayed retries.
const NSERVICEBUS: FrameworkFormat = FrameworkFormat {
    name: "NServiceBus",
    markers: &[HeaderPrefix("NServiceBus.")],
    error_type: &[Header("NServiceBus.ExceptionInfo.ExceptionType")],
    error_message: &[Header("NServiceBus.ExceptionInfo.Message")],
    frames: &[Header("NServiceBus.ExceptionInfo.StackTrace")],
    failure_time: &[Header("NServiceBus.TimeOfFailure")],
    work_queue: &[Header("NServiceBus.FailedQ")],
    message_type: &[Header("NServiceBus.EnclosedMessageTypes")],
    retry_state: &[
        Header("NServiceBus.Retries"),
        Header("NServiceBus.FLRetries"),
        Header("NServiceBus.Retries.Timestamp"),
    ],
    time_to_live: &[Header("NServiceBus.TimeToBeReceived")],
    exported: &[
        "NServiceBus.FailedQ",
        "NServiceBus.TimeOfFailure",
        "NServiceBus.ExceptionInfo.ExceptionType",
    ],
    ..EMPTY
};

/// `DeadLetterQueueConstants.cs`, `EnvelopeMapper.cs`, `HandlerPipeline.cs`.
pub(super) const WOLVERINE: FrameworkFormat = FrameworkFormat {
    name: "Wolverine",
    markers: &[HeaderPrefix("exception-"), Field(Header("wolverine-protocol-version"))],
    error_type: &[Header("exception-type")],
    error_message: &[Header("exception-message")],
    frames: &[Header("exception-stack")],
    failure_time: &[Header("failed-at")],
    work_queue: &[Address("original-destination")],
    attempts: Some((Header("attempts"), 0)),
    retry_state: &[Header("attempts")],
    deadline: &[Header("deliver-by")],
    exported: &["exception-type", "original-destination"],
    ..EMPTY
};

/// `middleware/retry.py`, `middleware/signing.py`.
const RABBITKIT: FrameworkFormat = FrameworkFormat {
    name: "rabbitkit",
    markers: &[HeaderPrefix("x-rabbitkit-")],
    error_type: &[Header("x-rabbitkit-error-type")],
    error_message: &[Header("x-rabbitkit-error-message")],
    failure_time: &[Header("x-rabbitkit-last-failed-at")],
    work_queue: &[Header("x-rabbitkit-original-queue")],
    origin: Some((
        OriginWitness::Rabbitkit,
        Header("x-rabbitkit-original-exchange"),
        Some(Header("x-rabbitkit-original-routing-key")),
    )),
    attempts: Some((Header("x-rabbitkit-retry-count"), 1)),
    retry_state: &[Header("x-rabbitkit-retry-count")],
    hazard: Some(FrameworkHazard::SignatureExpires(Header("x-rabbitkit-sign-timestamp"))),
    exported: &["x-rabbitkit-"],
    ..EMPTY
};

/// `RepublishMessageRecoverer.java`, `RabbitMessageChannelBinder.java`.
const SPRING: FrameworkFormat = FrameworkFormat {
    name: "Spring AMQP and Spring Cloud Stream",
    markers: &[HeaderPrefix("x-exception-"), HeaderPrefix("x-original-"), Field(Header("__TypeId__"))],
    error_message: &[Header("x-exception-message")],
    exception: &[Header("x-exception-stacktrace")],
    routes_by_queue_name: true,
    origin: Some((
        OriginWitness::Spring,
        Header("x-original-exchange"),
        Some(Header("x-original-routingKey")),
    )),
    message_type: &[Header("__TypeId__")],
    retry_state: &[Header("retry-count")],
    exported: &["x-original-"],
    ..EMPTY
};

/// `DefaultRetryStep.cs`, `DeadletterQueueErrorHandler.cs`. The details are free text if a handler gives up.
const REBUS: FrameworkFormat = FrameworkFormat {
    name: "Rebus",
    markers: &[HeaderPrefix("rbs2-")],
    error_message: &[Header(REBUS_DETAILS)],
    exception: &[Header(REBUS_DETAILS)],
    work_queue: &[Header("rbs2-source-queue")],
    message_type: &[Header("rbs2-msg-type")],
    retry_state: &[Header("rbs2-delivery-count"), Header("rbs2-defer-count")],
    time_to_live: &[Header("rbs2-time-to-be-received")],
    exported: &["rbs2-source-queue"],
    ..EMPTY
};

/// `SubscriberError.js`, `Subscription.js`.
const RASCAL: FrameworkFormat = FrameworkFormat {
    name: "Rascal",
    markers: &[Field(Header("rascal"))],
    error_type: &[InHeader("rascal", "error.code")],
    error_message: &[InHeader("rascal", "error.message")],
    work_queue: &[InHeader("rascal", "originalQueue")],
    attempts: Some((InHeader("rascal", "recovery.*.republished"), 1)),
    retry_state: &[InHeader("rascal", "recovery")],
    ..EMPTY
};

/// `DefaultConsumeErrorStrategy.cs`, `ErrorRetry.cs`.
pub(crate) const EASYNETQ: FrameworkFormat = FrameworkFormat {
    name: "EasyNetQ",
    markers: &[MessageType("EasyNetQ.SystemMessages.Error")],
    exception: &[Body("Exception")],
    failure_time: &[Body("DateTime")],
    work_queue: &[Body("Queue")],
    origin: Some((OriginWitness::EasyNetQ, Body("Exchange"), Some(Body("RoutingKey")))),
    envelope: Some(EnvelopeFormat::EasyNetQ),
    ..EMPTY
};

/// `SendFailedMessageToFailureTransportListener.php`, `RejectRedeliveredMessageMiddleware.php`, `AmqpSender.php`.
const SYMFONY: FrameworkFormat = FrameworkFormat {
    name: "Symfony Messenger",
    markers: &[PhpEnvelope, HeaderPrefix("X-Message-Stamp-")],
    error_type: &[Stamp("ErrorDetailsStamp", "exceptionClass")],
    error_message: &[Stamp("ErrorDetailsStamp", "exceptionMessage")],
    failure_time: &[Stamp("RedeliveryStamp", "redeliveredAt")],
    routes_by_queue_name: true,
    attempts: Some((Stamp("RedeliveryStamp", "retryCount"), 1)),
    retry_state: &[FAILURE_STAMP, Stamp("RedeliveryStamp", "retryCount")],
    hazard: Some(FrameworkHazard::RejectsRedelivered),
    ..EMPTY
};

/// `RabbitMQJob.php` and `RabbitMQQueue.php` of laravel-queue-rabbitmq, and Laravel's `Worker.php`.
const LARAVEL: FrameworkFormat = FrameworkFormat {
    name: "Laravel",
    markers: &[Field(Header("laravel"))],
    message_type: &[Body("displayName")],
    id: &[Body("uuid")],
    attempts: Some((InHeader("laravel", "attempts"), 1)),
    retry_state: &[InHeader("laravel", "attempts")],
    hazard: Some(FrameworkHazard::RetriesUntil(Body("retryUntil"))),
    ..EMPTY
};

/// `middleware/retries.py`, `middleware/age_limit.py`. The broker dead-letters the body from before the last attempt.
const DRAMATIQ: FrameworkFormat = FrameworkFormat {
    name: "Dramatiq",
    markers: &[JsonBody("queue_name", &["actor_name", "message_timestamp"])],
    exception: &[Body("options.traceback")],
    message_type: &[Body("actor_name")],
    id: &[Body("message_id")],
    attempts: Some((Body("options.retries"), 1)),
    retry_state: &[Body("options.retries")],
    time_to_live: &[Body("options.max_age")],
    ..EMPTY
};

/// `handlers/maxretry.rb`, which counts retries by `x-death`.
const SNEAKERS: FrameworkFormat = FrameworkFormat {
    name: "Sneakers and Kicks",
    markers: &[Field(InHeader(SNEAKERS_INFO, "num_attempts"))],
    error_type: &[InHeader(SNEAKERS_INFO, "error_class")],
    error_message: &[InHeader(SNEAKERS_INFO, "error_message")],
    failure_time: &[InHeader(SNEAKERS_INFO, "failed_at")],
    work_queue: &[Rejection(SNEAKERS_INFO, "properties.headers.x-death")],
    attempts: Some((InHeader(SNEAKERS_INFO, "num_attempts"), 0)),
    envelope: Some(EnvelopeFormat::SneakersHeader),
    ..EMPTY
};

const OLD_SNEAKERS: FrameworkFormat = FrameworkFormat {
    name: "Older versions of Sneakers",
    markers: &[JsonBody("error", &["num_attempts", "failed_at", "payload"])],
    error_type: &[Body("error_class")],
    error_message: &[Body("error_message")],
    failure_time: &[Body("failed_at")],
    attempts: Some((Body("num_attempts"), 0)),
    envelope: Some(EnvelopeFormat::SneakersBody),
    ..EMPTY
};

/// `middleware/poison.go`, and `marshaler.go` of watermill-amqp. The default marshaler refuses a message with any header
/// that is not a string, including `x-death` and the delivery counters. Applications can rename the header of the id.
pub(super) const WATERMILL: FrameworkFormat = FrameworkFormat {
    name: "Watermill",
    markers: &[Field(Header("_watermill_message_uuid")), Field(Header("topic_poisoned"))],
    error_message: &[Header(WATERMILL_REASON)],
    topic: &[Header("topic_poisoned")],
    id: &[Header("_watermill_message_uuid")],
    exported: &["topic_poisoned", "handler_poisoned", "subscriber_poisoned"],
    header_types: HeaderTypes::Strings,
    ..EMPTY
};

/// `adapters/amqp.js` and `utils.js` of moleculer-channels. Its copy for the DLQ has none of the message's headers.
/// Version 0.3 records the error in the headers of the first row.
const MOLECULER: FrameworkFormat = FrameworkFormat {
    name: "Moleculer Channels",
    markers: &[Field(Header("x-original-group")), Field(Header("x-redelivered-count"))],
    failure_time: &[Header("x-error-timestamp")],
    work_queue_parts: &[Header("x-original-group"), Header("x-original-channel")],
    attempts: Some((Header("x-redelivered-count"), 1)),
    retry_state: &[Header("x-redelivered-count")],
    exported: &["x-original-group", "x-original-channel"],
    counted: &["x-original-group", "x-original-channel"],
    ..EMPTY
};

pub(super) const OTHERS: FrameworkFormat = FrameworkFormat {
    name: "Other consumers",
    failure_time: &[Header("failed-at")],
    message_type: &[Header("type")],
    retry_state: &[Header("x-retry-count"), Header("x-retries"), Header("retry-count")],
    ..EMPTY
};
