//! Replays by the command, on real brokers.
//!
//! Every test runs in its own vhost. `T` with a number is a case of tests/cases/README.md.

mod archive;
mod command;
mod ledger;
mod order;
mod progress;
mod route_changes;
mod routes;
mod success;
