//! Tests of the commands on a real Kafka: `hack/dev up kafka`, then `eval "$(hack/dev env)"`.

#![cfg(feature = "kafka")]
#![allow(clippy::unwrap_used)] // a test fails by panicking

mod frameworks;
mod killed_leader;

mod acls;
mod commands;
mod console;
mod hosted;
mod incident;
mod ledger;
mod lost_tail;
mod orders;
mod outdated;
mod progress;
mod released;
mod returns;
mod schemas;
mod seeks;
mod story;
mod traps;

use redrive_testkit::{command, plain_console, printed};
