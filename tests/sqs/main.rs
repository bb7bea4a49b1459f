//! Tests of the commands on an imitation of Amazon SQS: `hack/dev up sqs`, then `eval "$(hack/dev env)"`.

#![cfg(feature = "sqs")]
#![allow(clippy::unwrap_used)] // a test fails by panicking

mod commands;
mod console;
mod credentials;
mod fifo;
mod frameworks;
mod guard;
mod kept_read;
mod orders;
mod reads;
mod released;
mod replays;
mod restore;
mod story;
mod targets;
mod writers;

use redrive_testkit::{command, plain_console, printed};
