//! Redrive reconciles RabbitMQ retry topology as Kubernetes resources and
//! replays dead letters without losing one. ARCHITECTURE.md draws the map.
//!
//! This library serves the binary and its tests. Released public paths keep working: `released` has an alias
//! for each moved item, and a deprecated wrapper for each replaced function.

#![warn(missing_docs)]
#![recursion_limit = "256"] // proving that lapin's nested types are `Send` exceeds the default

// The files in `tests/support` name the library as every test binary does.
#[cfg(test)]
extern crate self as redrive;

mod actions;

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
mod replay_worker;
mod resources;

#[doc(hidden)]
pub use crate::released::broker;
#[doc(inline)]
pub use crate::released::{api, replay, topology};
