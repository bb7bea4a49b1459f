//! Tests that need RabbitMQ: `hack/dev up brokers`, then `eval "$(hack/dev env)"`.

#![allow(clippy::unwrap_used)] // a test fails by panicking

mod apply;
mod cli;
mod contract;
mod definitions;
mod import;
mod logs;
mod messages;
mod read_safety;
#[path = "../support/readable_queue.rs"]
mod readable_queue;
mod replay;
#[path = "../support/replay_queues.rs"]
mod replay_queues;
mod restore;
#[path = "../support/seeded.rs"]
mod seeded;
#[path = "../support/broker.rs"]
mod support;
#[path = "../support/trio.rs"]
mod trio;

use redrive_testkit::{command, interrupt};
