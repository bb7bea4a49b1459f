//! The headers in which brokers, Redrive and client libraries record a failure.

use crate::framework::{
    FRAMEWORKS, FrameworkTable, SNEAKERS_INFO, all_record_rows, is_record_error_text, service_row,
};
use crate::message::MessageOrigin;
use crate::pipeline_queues::OWN_HEADERS;

/// The prefixes of the headers in which RabbitMQ and Redrive record a failure.
const FAILURE_HEADERS: [&str; 6] =
    ["x-death", "x-first-death-", "x-last-death-", "x-delivery-count", "x-acquired-count", OWN_HEADERS];

impl FrameworkTable {
    /// Whether RabbitMQ, Redrive or a client library records a failure in this header.
    pub fn is_failure_header(&self, name: &str) -> bool {
        let mut starts = FAILURE_HEADERS.iter().chain(FRAMEWORKS.iter().flat_map(|row| row.exported));
        // The header of Sneakers also contains all headers of the application.
        self.custom_column(name).is_some()
            || self.is_amqp_error_text(name) && name != SNEAKERS_INFO
            || starts.any(|start| name.starts_with(start))
    }

    /// Includes the headers of its writer on Kafka, SQS or NATS. Elsewhere, those names are the application's.
    pub fn is_failure_header_in(&self, origin: &MessageOrigin, name: &str) -> bool {
        all_record_rows(origin).flat_map(|row| row.exported).any(|start| name.starts_with(start))
            || origin.is_record() && is_record_error_text(name)
            || service_row(origin).is_some_and(|row| row.exported.contains(&name))
            || self.is_failure_header(name)
    }
}
