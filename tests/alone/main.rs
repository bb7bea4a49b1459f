//! Tests that stop parts of the cluster or make cluster-wide changes, so nothing else may use the cluster meanwhile.
//!
//! Start the whole cluster with `hack/dev up`, then run `eval "$(hack/dev env)"`.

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
