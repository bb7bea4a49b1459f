//! Tests that need the library's private items.

mod contract;
mod harness;
mod worker;

#[path = "../support"]
mod support {
    pub(super) mod broker;
    pub(super) mod patience;
}
