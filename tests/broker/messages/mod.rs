//! Follows messages through the planned topology, on real brokers.
//!
//! A small operator applies plans as the controller does, without Kubernetes. The tests make publishers, consumers and
//! the operator fail, and then account for every message. The brokers come from `eval "$(hack/dev env)"`, and each test
//! has its own vhost. `REDRIVE_TEST_FULL=1` adds the series that take longer than a few minutes.

mod alone;
mod breakage;
mod clients;
mod edits;
mod facts;
mod jitter;
mod lab;
mod limits;
mod load;
mod migrations;
mod native;
mod poison;
mod rabbitkit;
mod source;
mod strangers;
mod walk;
