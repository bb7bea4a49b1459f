//! Which of the frameworks in a message's headers has dead-lettered it last. Consumers copy headers to follow-up
//! messages, so the others describe an earlier failure, or that of another message.
//!
//! On RabbitMQ, the last writer has recorded the latest time, or has written after the last replay. Without times, it
//! is the broker if the message has arrived through the dead-letter exchange of its `x-death`. On SQS and NATS, it is
//! the service that has moved the message, and otherwise the same rules apply.

use super::{FieldLocation, FrameworkFormat};
use crate::message::{HeaderValue, Message};

pub(super) const REPLAYED_AT: &str = "x-redrive-replayed-at";

impl FrameworkFormat {
    pub(super) fn error_locations(&self) -> impl Iterator<Item = &FieldLocation> {
        [self.error_type, self.error_message, self.exception, self.frames].into_iter().flatten()
    }

    pub(crate) fn queue_locations(&self) -> impl Iterator<Item = &FieldLocation> {
        [self.work_queue, self.work_queue_parts, self.topic].into_iter().flatten()
    }

    /// False for a row that describes only the format of a message.
    pub(super) fn records_failures(&self) -> bool {
        self.error_locations().chain(self.queue_locations()).next().is_some()
            || self.record.is_some_and(|columns| columns.partition.is_some())
    }

    pub(crate) fn has_error_in(&self, header: &str) -> bool {
        self.error_locations().any(|location| location.is_in_header(header))
    }

    /// Whether it writes this header to describe a failure.
    pub(crate) fn has_failure_in(&self, header: &str) -> bool {
        let mut others = self.queue_locations().chain(self.failure_time);
        self.records_failures()
            && (self.exported.iter().any(|start| header.starts_with(start))
                || self.has_error_in(header)
                || others.any(|location| location.is_in_header(header)))
    }

    pub(super) fn read_work_queue(&self, message: &Message) -> Option<String> {
        let read = |location: &FieldLocation| location.read_text(message).filter(|name| !name.is_empty());
        self.work_queue.iter().find_map(read).or_else(|| {
            let parts: Vec<String> = self.work_queue_parts.iter().map(read).collect::<Option<_>>()?;
            (!parts.is_empty()).then(|| parts.join("."))
        })
    }

    fn read_failure_time(&self, message: &Message) -> Option<u64> {
        self.failure_time.iter().find_map(|location| location.read(message)?.as_time())
    }

    fn has_recorded_failure(&self, message: &Message) -> bool {
        let mut locations = self.error_locations().chain(self.queue_locations());
        locations.any(|location| location.read(message).is_some())
    }
}

/// Whether the recorded times show that another of the `rows`, which all apply to the message, has written a later
/// failure.
pub(super) fn is_superseded(
    row: &FrameworkFormat,
    rows: impl Iterator<Item = &'static FrameworkFormat>,
    message: &Message,
) -> bool {
    // A failure in the body belongs to this message.
    let can_be_inherited = row.records_failures() && row.envelope.is_none();
    let Some(time) = can_be_inherited.then(|| row.read_failure_time(message)).flatten() else { return false };
    let replayed = message.properties.header(REPLAYED_AT).and_then(HeaderValue::as_time);
    let is_before_replay = |time| Some(time) < replayed;
    let names_queue = |row: &FrameworkFormat| row.read_work_queue(message).is_some();
    rows.filter(|other| other.name != row.name && other.has_recorded_failure(message)).any(|other| {
        // A row without a queue can add details to the same failure.
        match other.read_failure_time(message) {
            Some(later) => {
                later > time && (names_queue(other) || is_before_replay(time) && !is_before_replay(later))
            }
            None => is_before_replay(time) && (names_queue(other) || !names_queue(row)),
        }
    })
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use crate::framework::{FrameworkTable, work_queue};
    use crate::message::Message;

    #[rstest]
    #[case::later("NServiceBus.TimeOfFailure=1700000900", Some(("bills", "New")))]
    #[case::earlier("NServiceBus.TimeOfFailure=1600000000", Some(("orders", "Old")))]
    #[case::after_a_replay("x-redrive-replayed-at=1700000500000", Some(("bills", "New")))]
    #[case::unknown("", None)]
    fn queue_and_error_are_those_of_the_last_writer(
        #[case] time: &str,
        #[case] wanted: Option<(&str, &str)>,
    ) {
        let first = "MT-Fault-InputAddress=rabbitmq://host/orders MT-Fault-ExceptionType=Old MT-Fault-Timestamp=1700000000";
        let all =
            format!("{first} NServiceBus.FailedQ=bills NServiceBus.ExceptionInfo.ExceptionType=New {time}");
        let headers = all.split(' ').filter_map(|pair| pair.split_once('='));
        let mut message = Message::default();
        message.properties.headers =
            Some(headers.map(|(name, value)| (name.to_owned(), value.into())).collect());
        let table = FrameworkTable::BUILT_IN;
        assert_eq!(work_queue(&message, table).as_deref().zip(table.error_type(&message).as_deref()), wanted);
    }
}
