//! The resources `RetryPipeline` and `DlqReplay`, group `redrive.dev`, version `v1alpha1`.
//!
//! The two resources and their larger parts are frozen copies: they have the fields of the released versions, and drop
//! newer fields when they are deserialized. Their schema is always the current one.

mod frozen;
mod methods;
pub(super) mod replay_run;
mod stay_reason;
mod types;

pub(super) use self::frozen::Frozen;
#[doc(hidden)]
pub use self::replay_run::ReplayRun;
pub use self::stay_reason::StayReason;
pub use self::types::{
    DlqReplay, DlqReplaySpec, DlqReplayStatus, FrameworkHeaders, Recovery, RecoveryStatus, ReplayPlan,
    ReplayPolicy, ReplayProgress, ReplayRecovery, ReplaySummary, RetryPipeline, RetryPipelineSpec,
    RetryPipelineStatus, Selection, StayedMessages,
};
pub use crate::resources::*;
