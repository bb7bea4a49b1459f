//! Released names of items that have moved or were renamed. The module that had the name re-exports it from here.

pub use crate::controller::{AuditStream, ReplaySettings, WorkerMode};
pub use crate::replay::engine::{
    CONFIRM_TIMEOUT as PATIENCE, MessageAction as PublishOutcome, ReturnCount as Counted,
};
pub use crate::replay::failure::time as entered;
pub use crate::replay::framework::OriginWitness as OriginSource;
pub use crate::replay::sketch;
pub use crate::topology::desired::{Generations, TemporaryQueues};
pub use crate::topology::mismatch::{SettingMismatch, queue_mismatches};
pub use crate::topology::topic::Pattern;
pub use crate::topology::unmarked::lost_markers;
pub use crate::topology::warnings::ineffective_setting;

/// The replay guard.
pub mod breaker {
    pub use crate::released::circuit_breaker::CircuitBreaker;
    pub use crate::replay::replay_guard::{
        DepthCheck, DepthCheck as OriginQueueCheck, are_too_many, exceeds, returned,
    };
}

/// The counts of a plan.
pub mod survey {
    pub use crate::replay::plan::counts::{SelectionCounter as Survey, SelectionCounts as Summary};
    pub use crate::replay::statistics::MessageHistogram;
}

/// The usual traffic of a pipeline.
pub mod signs {
    pub use crate::replay::recovery::usual_traffic::UsualTraffic;
}
