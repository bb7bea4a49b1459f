//! Readers of the forms in which earlier versions have stored a status.

mod plan_facts;
mod queue_problems;
