//! Tests of the commands on NATS JetStream. Each test starts its own server.

#![cfg(feature = "nats")]
#![allow(clippy::unwrap_used)] // a test fails by panicking

mod account;
mod application_stream;
mod commands;
mod console;
mod guard;
mod logins;
mod orders;
mod queue;
mod released;
mod running_replay;
#[path = "../sqs/story.rs"]
mod story;
mod targets;

use redrive_testkit::{command, plain_console, printed};
