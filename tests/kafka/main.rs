//! Tests of the commands on a real Kafka: `hack/dev up kafka`, then `eval "$(hack/dev env)"`.

#![cfg(feature = "kafka")]
#![allow(clippy::unwrap_used)] // a test fails by panicking

#[path = "../support/command.rs"]
mod command;
mod frameworks;
mod killed_leader;
#[path = "../support/plain_console.rs"]
mod plain_console;
#[path = "../support/printed.rs"]
mod printed;

mod acls;
mod commands;
mod console;
mod incident;
mod ledger;
mod lost_tail;
mod orders;
mod released;
mod returns;
mod schemas;
mod traps;
