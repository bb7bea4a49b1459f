//! Replays with default settings into busy queues, in simulated time: the real planner, run and driver on the in-memory
//! broker. Each seed draws the consumers, the target, the other messages and the broker's evidence independently. Every
//! promise of the replay guide is checked in every mode, against the consumers' own record. `keys` does the same for
//! the order of a key's records.
//!
//! `REDRIVE_SEEDS` multiplies the number of seeds. A failed test prints its scenarios, and `--nocapture` prints all.

mod application;
mod keys;
mod promises;
mod replay;
mod scenario;
