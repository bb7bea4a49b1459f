//! Redrive reconciles RabbitMQ retry topology as Kubernetes resources and
//! replays dead letters without losing one. ARCHITECTURE.md draws the map.
//!
//! This library serves only the binary, its tests and its benchmarks. Any item can change in any version.

#![recursion_limit = "256"] // proving that lapin's nested types are `Send` exceeds the default

// The files in `tests/support` name the library as every test binary does.
#[cfg(test)]
extern crate self as redrive;

mod actions;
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
