//! Tests that need neither a broker nor a cluster. Those that run other programs need the feature `service-tests`.

#![allow(clippy::unwrap_used)] // a test fails by panicking

mod cases;
#[cfg(feature = "service-tests")]
mod chart;
mod cli;
mod cli_help;
mod cli_import;
mod cli_input;
mod cli_polled_pipeline;
mod cli_replay;
#[cfg(feature = "service-tests")]
mod cluster_selection;
#[cfg(feature = "service-tests")]
mod console_login;
mod crds;
mod docs;
#[cfg(feature = "service-tests")]
#[path = "../support/rights.rs"]
mod granted;
#[cfg(feature = "service-tests")]
#[path = "../support/helm.rs"]
mod helm;
mod imports;
#[cfg(feature = "service-tests")]
mod machine_check;
#[cfg(feature = "service-tests")]
#[path = "../support/promtool.rs"]
mod promtool;
mod references;
mod released;
#[cfg(feature = "service-tests")]
mod rules;
mod structure;
mod topology_external;
mod transport;
mod unreachable;

use redrive_testkit::command;
