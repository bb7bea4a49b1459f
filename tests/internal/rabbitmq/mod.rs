//! Tests that need RabbitMQ: `hack/dev up brokers`, then `eval "$(hack/dev env)"`.

mod client;
mod on_broker;
#[path = "../../support/readable_queue.rs"]
mod readable_queue;
mod replay;
mod replay_plan;
#[path = "../../support/replay_queues.rs"]
mod replay_queues;
#[path = "../../support/broker.rs"]
pub(crate) mod support;
pub(crate) mod three_nodes;
#[allow(dead_code, reason = "no test here kills a node")]
#[path = "../../support/trio.rs"]
mod trio;
