//! The retry topology, as pure data and pure functions.
//!
//! From a checked pipeline and the broker's objects, this crate computes the desired topology ([`desired`]), the
//! differences ([`diff`]) and the ordered steps that remove them ([`change_list`]). It does no IO, reads no clock, draws no
//! random number, and knows neither Kubernetes nor HTTP: the same input always gives the same change list. A test
//! enforces that. The crate is internal: its API can change in any version.

mod auxiliary;
mod budget;
pub mod change_list;
pub mod changes;
mod comparison;
pub mod consumers;
pub mod desired;
pub mod diff;
mod documented_names;
pub mod drift;
pub mod effective;
mod expand;
pub mod external;
pub mod finding;
pub mod finding_code;
pub mod formatting;
pub mod generations;
pub mod import;
pub mod mismatch;
pub mod model;
pub mod names;
pub mod observed;
pub mod outage;
pub mod ownership;
pub mod pipeline;
pub mod policy_check;
mod problem;
pub mod queue_settings;
pub mod queue_troubles;
pub mod read_safety;
mod recreation;
pub mod remedy_command;
pub mod removal;
pub mod retired_queues;
pub mod rights;
pub mod routes;
pub mod spec;
pub mod statistics;
pub mod temporary_queues;
pub mod topic;
pub mod unlisted_bindings;
pub mod unmarked;
mod unused_policies;
mod upgrades;
mod uses;
pub mod validate;
pub mod versions;
pub mod warnings;
