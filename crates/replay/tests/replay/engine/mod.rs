//! The replay engine against a model of a broker, with events in any order.

mod capacity;
mod credit;
mod kinds;
mod leased;
mod leased_model;
mod model;
pub(super) mod properties;
mod queue_checks;
mod renewal;
mod returns;
mod scope;
mod selective;
mod setup;
mod the_end;
