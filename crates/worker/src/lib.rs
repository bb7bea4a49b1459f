//! Plans and runs one replay, on any broker and without knowing Kubernetes.
//!
//! | folder | task |
//! |---|---|
//! | [`plan`] | reads the queue, and names the selected messages |
//! | `run` | takes that plan and a [`store::ReplayStore`], follows the store's controls, and ends with an outcome |
//! | [`transfer`] | moves the messages |
//! | `report` | words the progress and the outcome, and accounts for every planned message |
//! | [`survey`] | counts the causes of a queue, without a replay |
//! | [`audit`] | writes a record for each message |
//!
//! A run that has ended never starts again. A worker that is stopped leaves nothing unacknowledged, and the next one
//! continues from the last checkpoint. The caller decides whether a replay may run.

pub mod audit;
pub mod clock;
pub mod keys;
pub mod plan;
mod report;
mod run;
pub mod store;
pub mod survey;
pub mod transfer;

pub use self::plan::WorkerPlan;
pub use self::run::{JointPlan, JointRun, MAX_JOINT_PARTS, WorkerEnd, WorkerError, end_without_run, work};
