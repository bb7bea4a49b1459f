//! What a dead letter is, as pure data and pure functions.
//!
//! | question | modules |
//! |---|---|
//! | What does it contain? | [`message`], [`payload`], [`time`] |
//! | Who has written its headers? | [`framework`], [`origin`] |
//! | Where, when and why has it failed? | [`failure`], [`timeline`], [`cause`] |
//! | What does a move change? | [`rewrite`], [`relocate`], [`edit`], [`compatibility`] |
//! | How do brokers differ? | [`broker_rules`], [`capabilities`], [`words`] |
//!
//! [`kafka`], [`sqs`] and [`nats`] have the formats of these brokers.
//!
//! Left out: clients, clocks and randomness.

pub mod broker_rules;
pub mod capabilities;
pub mod cause;
pub mod compatibility;
pub mod edit;
pub mod envelope;
pub mod error_text;
pub mod error_type;
pub mod failure;
mod failure_headers;
pub mod framework;
mod inherited;
pub mod kafka;
pub mod kept;
pub mod message;
pub mod nats;
pub mod origin;
pub mod payload;
pub mod pipeline_queues;
pub mod relocate;
pub mod rewrite;
pub mod rewriting;
pub mod secrets;
pub mod sqs;
pub mod stack_trace;
pub mod time;
pub mod timeline;
pub mod topic_names;
pub mod trace_link;
pub mod vhost_routes;
pub mod words;
