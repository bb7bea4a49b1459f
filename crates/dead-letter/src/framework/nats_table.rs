//! The rows for the two writers of a dead-letter queue on NATS: the collector and the consumer.

use super::FieldLocation::Header;
use super::FrameworkFormat;
use super::table::{CONSUMER, EMPTY, OTHERS, WATERMILL};
use crate::message::origin::NatsMetadata;
use crate::nats::format::TERM_REASON;

pub(super) static NATS_FRAMEWORKS: &[FrameworkFormat] = &[CONSUMER, WATERMILL, APPLICATION];

/// NATS has no standard for these headers, and their case counts.
const APPLICATION: FrameworkFormat = FrameworkFormat {
    name: "An application's own stream",
    error_message: &[Header("x-dead-letter-reason"), Header("X-Dead-Letter-Reason")],
    topic: &[
        Header("x-original-subject"),
        Header("X-Original-Subject"),
        Header("original-subject"),
        Header("Original-Subject"),
    ],
    ..EMPTY
};

/// All other headers are the producer's, and explain nothing.
const COLLECTOR: FrameworkFormat = FrameworkFormat {
    name: "collector",
    error_message: &[Header(TERM_REASON)],
    exception: &[Header(TERM_REASON)],
    failure_time: &[],
    exported: &[TERM_REASON],
    ..OTHERS
};

/// `None` for a consumer's copy.
pub(super) fn nats_row_of(nats: &NatsMetadata) -> Option<&'static FrameworkFormat> {
    nats.kind.map(|_| &COLLECTOR)
}
