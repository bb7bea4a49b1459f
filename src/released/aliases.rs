//! Released names of items that have moved or were renamed. The module that had the name re-exports it from here.

pub use crate::controller::{AuditStream, ReplaySettings, WorkerMode};
