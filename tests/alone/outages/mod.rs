//! Real outages of the API server, a broker, and nodes of a RabbitMQ cluster.
//!
//! A proxy injects only the failures that a test selects, while a real restart has its own. Every other user of these
//! services fails meanwhile, so these tests run one at a time and nothing else may run in parallel:
//! `hack/cargo test --test alone outages::`. `hack/dev` must have started the services.

mod api_server;
mod brokers;
mod definitions;
mod events;
mod leaders;
mod parts;
mod quorum;
mod recreation;
mod replays;
mod runbook;
mod soak;
mod stopped_nodes;
