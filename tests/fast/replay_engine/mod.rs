//! The replay engine against a model of a broker, with events in any order.

mod credit;
mod kinds;
mod model;
mod properties;
mod queue_checks;
mod renewal;
mod returns;
mod the_end;
