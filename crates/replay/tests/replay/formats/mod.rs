//! Each format of dead letters, through searches, selections, exports and replays.

mod bodies;
mod kafka_records;
mod nats_messages;
mod payloads;
mod sqs_messages;
mod sqs_writers;
