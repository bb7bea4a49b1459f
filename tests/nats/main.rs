//! Tests of the commands on NATS JetStream. Each test starts its own server.

#![cfg(feature = "nats")]
#![allow(clippy::unwrap_used)] // a test fails by panicking

#[path = "../support/command.rs"]
mod command;
#[path = "../support/plain_console.rs"]
mod plain_console;
#[path = "../support/printed.rs"]
mod printed;

mod commands;
mod console;
mod guard;
mod logins;
mod orders;
mod queue;
mod released;
mod running_replay;
mod targets;
