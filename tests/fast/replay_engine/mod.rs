//! The replay's engine against a model of a broker, through whatever order of events.

mod credit;
mod kinds;
mod model;
mod properties;
mod queue_checks;
mod renewal;
mod returns;
mod the_end;
