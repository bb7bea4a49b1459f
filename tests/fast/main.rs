//! Tests that need neither a broker nor a cluster.

#![allow(clippy::unwrap_used)] // a test fails by panicking

#[path = "../support/authority.rs"]
mod authority;
#[path = "../support/bench.rs"]
mod bench;
mod cases;
mod cause_accuracy;
mod causes;
mod chart;
mod cli;
mod cli_help;
mod cli_import;
mod cli_input;
mod cli_polled_pipeline;
mod cli_replay;
mod cluster_selection;
#[path = "../support/command.rs"]
mod command;
mod console_login;
mod crds;
mod docs;
#[path = "../support/fake.rs"]
mod fake;
#[path = "../support/full.rs"]
mod full;
#[path = "../support/rights.rs"]
mod granted;
#[path = "../support/helm.rs"]
mod helm;
mod imports;
#[path = "../support/lab.rs"]
mod lab;
mod machine_check;
#[path = "../support/patience.rs"]
mod patience;
#[path = "../support/promtool.rs"]
mod promtool;
mod references;
mod released;
mod replay_failures;
mod replay_rewriting;
#[path = "../support/routing.rs"]
mod routing;
mod rules;
#[path = "../support/specs.rs"]
mod specs;
mod structure;
mod topology_blocked;
mod topology_cases;
mod topology_changes;
mod topology_external;
mod topology_golden;
mod topology_import;
mod topology_ownership;
mod topology_properties;
mod topology_rights;
mod topology_rules;
mod topology_scale;
mod topology_source;
mod topology_takeover;
mod topology_unlisted_bindings;
mod topology_validation;
mod transport;
mod unreachable;
#[path = "../support/ways.rs"]
mod ways;
#[path = "../support/world.rs"]
mod world;
