//! Tests that need RabbitMQ: `hack/dev up brokers`, then `eval "$(hack/dev env)"`.

#![allow(clippy::unwrap_used)] // a test fails by panicking

mod apply;
#[path = "../support/authority.rs"]
mod authority;
mod cli;
#[path = "../support/command.rs"]
mod command;
mod contract;
mod definitions;
#[path = "../support/full.rs"]
mod full;
mod import;
#[path = "../support/interrupt.rs"]
mod interrupt;
mod logs;
mod messages;
#[path = "../support/patience.rs"]
mod patience;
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
#[path = "../support/tls_listener.rs"]
mod tls_listener;
#[path = "../support/trio.rs"]
mod trio;
