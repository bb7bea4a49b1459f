//! One row for each writer of Kafka's dead-letter topics. AMQP messages never meet these rows.

use std::collections::HashSet;
use std::sync::LazyLock;

use super::FieldLocation::Header;
use super::FrameworkMarker::HeaderPrefix;
use super::table::{EMPTY, OTHERS, REDRIVE, WATERMILL, WOLVERINE};
use super::{FieldLocations, FrameworkFormat};

/// The columns that only writers of records have.
#[derive(Clone, Copy, Debug)]
pub struct RecordColumns {
    /// The header with the partition of the failed record.
    pub partition: Option<&'static str>,
    /// The header with its offset.
    pub offset: Option<&'static str>,
    /// The headers that can have the group of the failed consumer.
    pub groups: &'static [&'static str],
    /// The header with the key of the failed record, if the dead letter has another.
    pub key: Option<&'static str>,
    pub placement: HeaderPlacement,
    /// The progress through retry topics. A replayed record that keeps it gets one attempt.
    pub retry_topics: FieldLocations,
    /// Whether the counter of attempts includes the next one.
    pub counts_next_attempt: bool,
    /// Whether a dead letter has the timestamp of the failed record, and not the time of the failure.
    pub copies_timestamp: bool,
    /// Whether a dead letter can lack the key and the value of the failed record.
    pub may_omit_content: bool,
}

/// Where a writer puts its headers among the inherited ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeaderPlacement {
    Appended,
    /// It appends its error, and keeps an origin that the record has already.
    OriginOnce,
    /// It prepends them, or keeps all headers in a map.
    Unordered,
}

pub(super) static RECORD_FRAMEWORKS: &[FrameworkFormat] = &[
    FrameworkFormat { markers: &[HeaderPrefix("x-error-")], ..REDRIVE },
    SPRING_KAFKA,
    SPRING_RETRY_TOPICS,
    SPRING_CLOUD_STREAM,
    CONNECT,
    STREAMS,
    SHARE_GROUPS,
    QUARKUS,
    QUARKUS_RETRIES,
    WATERMILL_ON_KAFKA,
    WOLVERINE_ON_KAFKA,
    KARAFKA,
    OLD_KARAFKA,
    DJANGO_KAFKA,
    LARAVEL_KAFKA,
    ARROYO,
    KAFKA_KONSUMER,
    FrameworkFormat { message_type: &[Header("__TypeId__"), Header("type")], ..OTHERS },
];

const _: () = assert!(RECORD_FRAMEWORKS.len() <= u32::BITS as usize, "a record has one bit for each row");

/// The size of the big-endian number in one of Spring's headers. Fingerprints depend on this list.
pub(crate) fn binary_number_bytes(header: &str) -> Option<usize> {
    match header {
        "kafka_dlt-original-partition" | "kafka_original-partition" | "retry_topic-attempts" => Some(4),
        "kafka_dlt-original-offset"
        | "kafka_original-offset"
        | "kafka_dlt-original-timestamp"
        | "kafka_original-timestamp" => Some(8),
        _ => None,
    }
}

/// Whether a writer of records puts an error message or a stack trace into this header.
pub fn is_record_error_text(header: &str) -> bool {
    static NAMES: LazyLock<HashSet<&str>> = LazyLock::new(|| {
        let columns = RECORD_FRAMEWORKS.iter().flat_map(|row| [row.error_message, row.exception, row.frames]);
        columns
            .flatten()
            .filter_map(|location| if let Header(name) = location { Some(*name) } else { None })
            .collect()
    });
    NAMES.contains(header)
}

/// Quarkus adds these headers to a record that it can't deserialize. While they exist, its dead letters take the key and
/// the value from them (`KafkaDeadLetterSerializationHandler.java`), and not from the record.
pub(crate) fn is_deserialization_header(header: &str) -> bool {
    header.starts_with("deserialization-failure-")
}

/// Whether a header repeats the key or the value of its record, and must be hidden with them.
pub fn is_body_copy(header: &str) -> bool {
    is_deserialization_header(header) && header.ends_with("-data")
}

const NO_COLUMNS: RecordColumns = RecordColumns {
    partition: None,
    offset: None,
    groups: &[],
    key: None,
    placement: HeaderPlacement::Appended,
    retry_topics: &[],
    counts_next_attempt: false,
    copies_timestamp: false,
    may_omit_content: false,
};

const UNORDERED: RecordColumns = RecordColumns { placement: HeaderPlacement::Unordered, ..NO_COLUMNS };

/// `DeadLetterPublishingRecoverer.java`. It appends the origin at each failure.
const SPRING_KAFKA: FrameworkFormat = FrameworkFormat {
    name: "Spring Kafka",
    markers: &[HeaderPrefix("kafka_dlt-")],
    error_type: &[
        Header("kafka_dlt-exception-cause-fqcn"),
        Header("kafka_dlt-exception-fqcn"),
        Header("kafka_dlt-key-exception-fqcn"),
    ],
    error_message: &[Header("kafka_dlt-exception-message"), Header("kafka_dlt-key-exception-message")],
    exception: &[Header("kafka_dlt-exception-stacktrace"), Header("kafka_dlt-key-exception-stacktrace")],
    work_queue: &[Header("kafka_dlt-original-topic")],
    exported: &["kafka_dlt-"],
    record: Some(RecordColumns {
        partition: Some("kafka_dlt-original-partition"),
        offset: Some("kafka_dlt-original-offset"),
        groups: &["kafka_dlt-original-consumer-group"],
        ..NO_COLUMNS
    }),
    ..EMPTY
};

/// `DeadLetterPublishingRecovererFactory.java`. It writes the origin only once, so that names the main topic.
const SPRING_RETRY_TOPICS: FrameworkFormat = FrameworkFormat {
    name: "Spring Kafka's retry topics",
    markers: &[HeaderPrefix("kafka_original-"), HeaderPrefix("kafka_exception-")],
    error_type: &[
        Header("kafka_exception-cause-fqcn"),
        Header("kafka_exception-fqcn"),
        Header("kafka_key-exception-fqcn"),
    ],
    error_message: &[Header("kafka_exception-message"), Header("kafka_key-exception-message")],
    exception: &[Header("kafka_exception-stacktrace"), Header("kafka_key-exception-stacktrace")],
    work_queue: &[Header("kafka_original-topic")],
    attempts: Some((Header("retry_topic-attempts"), 0)),
    exported: &["kafka_original-", "kafka_exception-", "kafka_key-exception-", "retry_topic-"],
    record: Some(RecordColumns {
        partition: Some("kafka_original-partition"),
        offset: Some("kafka_original-offset"),
        groups: &["kafka_original-consumer-group", "kafka_dlt-original-consumer-group"],
        placement: HeaderPlacement::OriginOnce,
        retry_topics: &[
            Header("retry_topic-attempts"),
            Header("retry_topic-backoff-timestamp"),
            Header("retry_topic-original-timestamp"),
        ],
        counts_next_attempt: true,
        ..NO_COLUMNS
    }),
    ..EMPTY
};

/// `KafkaMessageChannelBinder.java`. Applications also use the name `x-original-topic`, so it is no marker.
const SPRING_CLOUD_STREAM: FrameworkFormat = FrameworkFormat {
    name: "Spring Cloud Stream",
    markers: &[
        HeaderPrefix("x-exception-stacktrace"),
        HeaderPrefix("x-exception-fqcn"),
        HeaderPrefix("x-original-timestamp-type"),
    ],
    error_type: &[Header("x-exception-fqcn")],
    error_message: &[Header("x-exception-message")],
    exception: &[Header("x-exception-stacktrace")],
    work_queue: &[Header("x-original-topic")],
    exported: &["x-exception-", "x-original-partition", "x-original-offset", "x-original-timestamp"],
    record: Some(RecordColumns {
        partition: Some("x-original-partition"),
        offset: Some("x-original-offset"),
        ..NO_COLUMNS
    }),
    ..EMPTY
};

/// A connector can override its group, so its name doesn't determine the group.
const CONNECT: FrameworkFormat = FrameworkFormat {
    name: "Kafka Connect",
    markers: &[HeaderPrefix("__connect.errors.")],
    error_type: &[Header("__connect.errors.exception.class.name")],
    error_message: &[Header("__connect.errors.exception.message")],
    exception: &[Header("__connect.errors.exception.stacktrace")],
    work_queue: &[Header("__connect.errors.topic")],
    exported: &["__connect.errors."],
    record: Some(RecordColumns {
        partition: Some("__connect.errors.partition"),
        offset: Some("__connect.errors.offset"),
        copies_timestamp: true,
        ..NO_COLUMNS
    }),
    ..EMPTY
};

/// The header `exception` can include the message, so it is not read as a type.
const STREAMS: FrameworkFormat = FrameworkFormat {
    name: "Kafka Streams",
    markers: &[HeaderPrefix("__streams.errors.")],
    error_message: &[Header("__streams.errors.message")],
    exception: &[Header("__streams.errors.stacktrace"), Header("__streams.errors.exception")],
    work_queue: &[Header("__streams.errors.topic")],
    exported: &["__streams.errors."],
    record: Some(RecordColumns {
        partition: Some("__streams.errors.partition"),
        offset: Some("__streams.errors.offset"),
        copies_timestamp: true,
        ..NO_COLUMNS
    }),
    ..EMPTY
};

/// The broker writes these dead letters, with its own reason and without the record's headers.
const SHARE_GROUPS: FrameworkFormat = FrameworkFormat {
    name: "Share groups",
    markers: &[HeaderPrefix("__dlq.errors.")],
    error_message: &[Header("__dlq.errors.message")],
    work_queue: &[Header("__dlq.errors.topic")],
    attempts: Some((Header("__dlq.errors.delivery.count"), 0)),
    exported: &["__dlq.errors."],
    record: Some(RecordColumns {
        partition: Some("__dlq.errors.partition"),
        offset: Some("__dlq.errors.offset"),
        groups: &["__dlq.errors.group"],
        may_omit_content: true,
        ..NO_COLUMNS
    }),
    ..EMPTY
};

/// `KafkaDeadLetterQueue.java` of SmallRye Reactive Messaging.
const QUARKUS: FrameworkFormat = FrameworkFormat {
    name: "Quarkus",
    markers: &[HeaderPrefix("dead-letter-")],
    error_type: &[Header("dead-letter-cause-class-name"), Header("dead-letter-exception-class-name")],
    error_message: &[Header("dead-letter-cause"), Header("dead-letter-reason")],
    work_queue: &[Header("dead-letter-topic")],
    exported: &[
        "dead-letter-exception-class-name",
        "dead-letter-cause-class-name",
        "dead-letter-topic",
        "dead-letter-partition",
        "dead-letter-offset",
    ],
    record: Some(RecordColumns {
        partition: Some("dead-letter-partition"),
        offset: Some("dead-letter-offset"),
        ..UNORDERED
    }),
    ..EMPTY
};

/// `KafkaDelayedRetryTopic.java`. The time of the first attempt ends the retries too.
const QUARKUS_RETRIES: FrameworkFormat = FrameworkFormat {
    name: "Quarkus's delayed retries",
    markers: &[HeaderPrefix("delayed-retry-")],
    error_type: &[Header("delayed-retry-cause-class-name"), Header("delayed-retry-exception-class-name")],
    error_message: &[Header("delayed-retry-cause"), Header("delayed-retry-reason")],
    work_queue: &[Header("delayed-retry-topic")],
    attempts: Some((Header("delayed-retry-count"), 1)),
    exported: &["delayed-retry-"],
    record: Some(RecordColumns {
        partition: Some("delayed-retry-partition"),
        offset: Some("delayed-retry-offset"),
        retry_topics: &[
            Header("delayed-retry-count"),
            Header("delayed-retry-original-timestamp"),
            Header("delayed-retry-first-processing-timestamp"),
        ],
        ..UNORDERED
    }),
    ..EMPTY
};

const WATERMILL_ON_KAFKA: FrameworkFormat =
    FrameworkFormat { work_queue: &[Header("topic_poisoned")], record: Some(UNORDERED), ..WATERMILL };

const WOLVERINE_ON_KAFKA: FrameworkFormat = FrameworkFormat {
    exported: &["original-partition", "original-offset"],
    record: Some(RecordColumns {
        partition: Some("original-partition"),
        offset: Some("original-offset"),
        ..UNORDERED
    }),
    ..WOLVERINE
};

/// Applications also use the name `source_topic`, so it is no marker.
const KARAFKA: FrameworkFormat = FrameworkFormat {
    name: "Karafka Pro",
    markers: &[HeaderPrefix("source_consumer_group")],
    work_queue: &[Header("source_topic")],
    attempts: Some((Header("source_attempts"), 0)),
    exported: &[
        "source_topic",
        "source_partition",
        "source_offset",
        "source_consumer_group",
        "source_attempts",
    ],
    record: Some(RecordColumns {
        partition: Some("source_partition"),
        offset: Some("source_offset"),
        key: Some("source_key"),
        groups: &["source_consumer_group"],
        ..NO_COLUMNS
    }),
    ..EMPTY
};

/// `strategies/dlq/default.rb`.
const OLD_KARAFKA: FrameworkFormat = FrameworkFormat {
    name: "Karafka Pro before 2.5",
    markers: &[HeaderPrefix("original_consumer_group")],
    work_queue: &[Header("original_topic")],
    attempts: Some((Header("original_attempts"), 0)),
    exported: &[
        "original_topic",
        "original_partition",
        "original_offset",
        "original_consumer_group",
        "original_attempts",
    ],
    record: Some(RecordColumns {
        partition: Some("original_partition"),
        offset: Some("original_offset"),
        groups: &["original_consumer_group"],
        key: Some("original_key"),
        ..NO_COLUMNS
    }),
    ..EMPTY
};

const DJANGO_KAFKA: FrameworkFormat = FrameworkFormat {
    name: "django-kafka",
    markers: &[HeaderPrefix("DEAD_LETTER_")],
    error_message: &[Header("DEAD_LETTER_SUMMARY")],
    exception: &[Header("DEAD_LETTER_DETAIL")],
    work_queue: &[Header("DEAD_LETTER_MESSAGE_TOPIC")],
    exported: &["DEAD_LETTER_MESSAGE_"],
    record: Some(RecordColumns {
        partition: Some("DEAD_LETTER_MESSAGE_PARTITION"),
        offset: Some("DEAD_LETTER_MESSAGE_OFFSET"),
        ..NO_COLUMNS
    }),
    ..EMPTY
};

const LARAVEL_KAFKA: FrameworkFormat = FrameworkFormat {
    name: "laravel-kafka",
    markers: &[HeaderPrefix("kafka_throwable_")],
    error_type: &[Header("kafka_throwable_class_name")],
    error_message: &[Header("kafka_throwable_message")],
    exported: &["kafka_throwable_"],
    record: Some(NO_COLUMNS),
    ..EMPTY
};

const ARROYO: FrameworkFormat = FrameworkFormat {
    name: "Arroyo",
    markers: &[HeaderPrefix("original_partition")],
    exported: &["original_partition", "original_offset"],
    record: Some(RecordColumns {
        partition: Some("original_partition"),
        offset: Some("original_offset"),
        ..NO_COLUMNS
    }),
    ..EMPTY
};

/// It records the error in a header of the first row, and the last row resets its counter.
const KAFKA_KONSUMER: FrameworkFormat = FrameworkFormat {
    name: "kafka-konsumer",
    markers: &[HeaderPrefix("x-retry-count")],
    attempts: Some((Header("x-retry-count"), 1)),
    exported: &["x-retry-count"],
    record: Some(NO_COLUMNS),
    ..EMPTY
};
