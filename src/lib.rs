//! Redrive reconciles RabbitMQ retry topology as Kubernetes resources and
//! replays dead letters without losing one. ARCHITECTURE.md draws the map.
//!
//! This library serves the binary and its tests. Released public paths keep working: a moved item has a hidden
//! re-export at its old path, and a replaced function has a deprecated wrapper.

#![recursion_limit = "256"] // proving that lapin's nested types are `Send` exceeds the default

#[cfg(test)]
extern crate self as redrive;

mod actions;
pub mod api;
mod brokers;
pub mod cli;
mod console;
pub mod controller;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
#[cfg(test)]
#[path = "../tests/internal/mod.rs"]
mod internal_tests;
mod kubernetes;
pub mod ops;
mod released;
pub mod replay;
mod replay_worker;
pub mod topology;

pub use self::released::broker;
