//! Replays with default settings into busy queues, in simulated time: the real planner and worker on the in-memory
//! broker. Each seed draws the consumers, the other messages and the broker's evidence independently.
//!
//! `REDRIVE_SEEDS` multiplies the number of seeds. A failed test prints its scenario.

mod application;
mod promises;
mod scenario;
