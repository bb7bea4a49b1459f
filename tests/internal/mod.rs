//! Tests that need the library's private items.

#![allow(clippy::unwrap_used)]

mod contract;
mod harness;
mod worker;

#[path = "../support"]
mod support {
    pub(super) mod broker;
    pub(super) mod patience;
}
