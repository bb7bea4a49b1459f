//! Tests that span several modules of the crate.

#![allow(clippy::unwrap_used)] // a test fails by panicking

mod cause_accuracy;
mod causes;
mod engine;
mod failures;
mod formats;
mod plans;
mod preflight;
mod rewriting;
