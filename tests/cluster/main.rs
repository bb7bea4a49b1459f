//! The controller against a real Kubernetes API server and real brokers.
//!
//! Each test has its own namespace and vhost, an in-process operator that watches only that namespace, and a proxy for
//! the management API that records requests and injects failures. Start the development cluster first: `hack/dev up`,
//! then `eval "$(hack/dev env)"`.

#![allow(clippy::unwrap_used)] // a test fails by panicking

mod admission;
mod auxiliary_queues;
mod bad_input;
mod broker_users;
mod causes;
mod check;
mod closed_amqp;
mod commands;
mod completion;
mod conflicts;
mod console;
mod counts;
mod create;
mod deletion;
mod deletion_orders;
mod deletion_troubles;
mod discovery;
mod discovery_tls;
mod doubts;
mod drift;
mod drift_blocked;
mod drift_events;
mod drift_kinds;
mod edits;
mod existing_queues;
mod external;
mod faults;
mod few;
mod frameworks;
mod generated_credentials;
mod gitops;
mod helm_wait;
mod http_proxy;
mod import;
mod import_advice;
mod inspect;
mod interrupted;
#[cfg(feature = "kafka")]
mod kafka_pipeline;
mod kafka_replays;
mod kill;
mod leftovers;
mod listening;
#[path = "../support/manifests.rs"]
mod manifests;
mod message_keys;
mod metrics;
mod migrations;
mod migrations_kill;
mod names;
#[cfg(feature = "nats")]
mod nats_pipeline;
mod odd_messages;
mod operator_roles;
mod operator_start;
mod outages;
mod own;
mod platforms;

mod preset;
mod read_safety;
mod recovery;
mod refused;
mod released;
mod replay;
mod replay_adaptive;
mod replay_audit;
mod replay_batch;
mod replay_breaker;
mod replay_channels;
mod replay_consent;
mod replay_control;
mod replay_edit;
mod replay_examples;
mod replay_exits;
mod replay_input;
mod replay_kill;
mod replay_ledger;
mod replay_originals;
mod replay_plans;
mod replay_refused;
mod replay_returns;
mod replay_routing_keys;
mod replay_success;
mod replay_sums;
mod replay_undo;
mod replicas;
mod retrying;
mod rights;
mod rollouts;
mod runbooks;
#[path = "../support/seeded.rs"]
mod seeded;
mod shared;
mod size;
mod soak;
mod sqs_pipeline;
mod status_command;
mod stop;
mod story;
mod stranded;
mod support;
mod takeover;
mod tenants;
mod tls;
mod traces;
mod unlisted_bindings;
mod versions;
