//! Operations: leader election, metrics, traces and probes. This module knows no pipelines: each layer
//! registers its own metrics.

pub mod admin;
pub mod kubernetes;
pub mod lease;
pub mod metrics;
#[cfg(target_os = "linux")]
mod process_metrics;
pub mod traces;
