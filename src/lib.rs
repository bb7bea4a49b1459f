//! Redrive reconciles RabbitMQ retry topology as Kubernetes resources and
//! replays dead letters without losing one. ARCHITECTURE.md draws the map.
//!
//! This library serves the program and its tests, and has no stable API.

mod actions;
pub mod api;
pub mod broker;
pub mod cli;
mod console;
pub mod controller;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
pub mod ops;
pub mod replay;
mod replay_worker;
pub mod topology;
