//! What stops parts of the cluster, or changes something for all of it, so that nothing else may use it meanwhile.
//!
//! `hack/dev up` must have started all of it; then `eval "$(hack/dev env)"`.

#![allow(clippy::unwrap_used)] // a test fails by panicking

mod approvals;
mod chart;
mod drained;
mod e2e;
mod oauth;
mod outages;
#[allow(dead_code, reason = "written for more tests than these")]
#[path = "../cluster/support/mod.rs"]
mod support;
#[path = "../support/trio.rs"]
mod trio;
