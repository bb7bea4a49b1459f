//! Real parts that really stop: the API server, a broker, nodes of a RabbitMQ cluster.
//!
//! Proxies fail as a test tells them to; a part that stops and starts again has its own ways to
//! do so. Whatever else uses these parts fails meanwhile, so the tests here wait for one another,
//! and nothing else may run beside them: `cargo test --test alone outages::`. `hack/dev` must have started
//! the parts.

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
