//! The released paths of `redrive_replay`. That crate is internal, and has more public items.

#![allow(missing_docs, deprecated, reason = "these modules only re-export")]

pub mod adaptive {
    pub use redrive_replay::recovery::adaptive::{
        AdaptiveSettings, AdaptiveStep, GroupKey, PacedMessage, ReplayRound, TargetCounts,
    };
    pub use redrive_replay::released::adaptive::AdaptivePace;
}

pub mod body {
    pub use redrive_replay::message::body::{MAX_DECODED_BYTES, decoded};
}

pub mod breaker {
    pub use redrive_replay::released::circuit_breaker::CircuitBreaker;
    pub use redrive_replay::results::replay_guard::{
        DepthCheck, DepthCheck as OriginQueueCheck, are_too_many, exceeds, returned,
    };
}

pub mod cause {
    pub use redrive_replay::cause::{
        Cause, CauseExample, CauseSummary, CauseVariant, ID_PATTERN, SharedValue, VariantSummary, is_id,
    };
    pub use redrive_replay::released::statistics::{CauseStatistics, CauseValues};
}

pub mod classifier {
    pub use redrive_replay::released::selection::ReplayClassifier;
    pub use redrive_replay::selection::classifier::{
        MessageClassifier, TimeSource, UnjudgedMessages, was_moved_by,
    };
}

pub mod compatibility {
    pub use redrive_replay::dead_letter::compatibility::{
        CompatibilityRules, Incompatibility, IncompatibleFormat,
    };
}

pub mod death {
    pub use redrive_replay::message::death::{
        Death, Deaths, deaths, delivery_count, first, is_after, last_time,
    };
    pub use redrive_replay::released::built_in_frameworks::time as entered;
}

pub mod drain {
    pub use redrive_replay::released::drain::{DrainState, MAX_STANDSTILL, TargetDrain};
}

pub mod edit {
    pub use redrive_replay::edit::{AppliedEdit, EditFailure, EditRecord};

    pub use crate::released::api::replay_run::MessageEdit;
}

pub mod engine {
    pub use redrive_replay::engine::{
        CONFIRM_TIMEOUT, CONFIRM_TIMEOUT as PATIENCE, CommandNumber, MessageAction,
        MessageAction as PublishOutcome, ReturnCount as Counted, ReturnCount, Setup, Tag, TargetQueueState,
    };
    pub use redrive_replay::released::engine::{Engine, EngineCommand, EngineEvent};
}

pub mod error_text {
    pub use redrive_replay::released::built_in_frameworks::{error_message, is_error_text};
}

pub mod error_type {
    pub use redrive_replay::dead_letter::error_type::HEADER;
    pub use redrive_replay::released::built_in_frameworks::error_type;
}

pub mod export {
    pub use redrive_replay::inspection::export::ExportRules;
    pub use redrive_replay::released::built_in_frameworks::is_failure_header;
    pub use redrive_replay::released::export::ExportedMessage;
}

pub mod failure {
    pub use redrive_replay::dead_letter::failure::{Failure, publish_time};
    pub use redrive_replay::released::built_in_frameworks::{
        attempts, has_outdated_error, is_assumed_own, is_hidden, time,
    };
}

pub mod fingerprint {
    pub use redrive_replay::message::fingerprint::{Fingerprint, InvalidFingerprint};
}

pub mod framework {
    pub use redrive_replay::framework::{
        EnvelopeFormat, FRAMEWORKS, FieldLocation, FieldLocations, FrameworkFormat, FrameworkHazard,
        FrameworkMarker, OriginWitness,
    };
}

pub mod id {
    pub use redrive_replay::message::id::{replay_id, short_id};
}

pub mod message {
    pub use redrive_replay::message::{HeaderTable, HeaderValue, Message, Outgoing, Properties, truncate};
}

pub mod origin {
    pub use redrive_replay::dead_letter::origin::{Origin, OriginWitness, origin};
    pub use redrive_replay::framework::OriginWitness as OriginSource;

    pub mod header {
        pub use redrive_replay::dead_letter::origin::header::{
            ARRIVAL_EXCHANGE, ARRIVAL_KEY, EXCHANGE, KEYS, QUEUE, REASON, TIME, USER_ID,
        };
    }
}

pub mod outcome {
    pub use redrive_replay::engine::outcome::{Activity, Checkpoint, Counts, ReplayOutcome, RunEnd};
}

pub mod pipeline_queues {
    pub use redrive_replay::dead_letter::pipeline_queues::{DeadLetterQueueUse, OWN_HEADERS, PipelineQueues};
}

pub mod plan {
    pub use redrive_replay::plan::{PlanInput, PlannedReplay};

    pub mod counts {
        pub use redrive_replay::plan::counts::SelectionCounts;
        pub use redrive_replay::released::selection::SelectionCounter;
    }

    pub mod duration {
        pub use redrive_replay::plan::duration::expected;
    }

    pub mod facts {
        pub use redrive_replay::plan::facts::{
            ExchangeFacts, PreflightFacts, QueueFacts, QueueKind, Routes, TargetFacts,
        };
    }

    pub mod failure_route {
        pub use redrive_replay::plan::failure_route::{FailureDestination, FailureRoute};
    }

    pub mod hash {
        pub use redrive_replay::plan::hash::hash;
    }

    pub mod preflight {
        pub use redrive_replay::plan::preflight::{PreflightFinding, PreflightSeverity, RequestedRun};
        pub use redrive_replay::released::preflight::{
            OTHER_QUEUES_CHECK, SCAN_LIMIT_CHECK, danger_of_reading, findings,
        };
    }

    pub mod sketch {
        pub use redrive_replay::cause::sketch::{TopValues, ValueCount, ValueSketch};
    }

    pub mod survey {
        pub use redrive_replay::cause::message_statistics::MessageHistogram;
        pub use redrive_replay::plan::counts::SelectionCounts as Summary;
        pub use redrive_replay::released::selection::SelectionCounter as Survey;
    }
}

pub mod rate {
    pub use redrive_replay::engine::rate::{RateLimit, RateMeter};
}

pub mod recovery {

    pub mod count {
        pub use redrive_replay::recovery::count::RecoveryCount;
    }

    pub mod retry_breaker {
        pub use redrive_replay::recovery::retry_breaker::{BreakerThresholds, RetryBreaker};
    }

    pub mod signs {
        pub use redrive_replay::released::recovery_timing::UsualTraffic;
    }

    pub mod timing {
        pub use redrive_replay::recovery::timing::{AttemptResult, RecoveryAction};
        pub use redrive_replay::released::recovery_timing::RecoveryTiming;
    }

    pub mod traffic {
        pub use redrive_replay::recovery::traffic::{TrafficHistory, TrafficSample, TrafficWindow};
    }
}

pub mod relocate {
    pub use redrive_replay::dead_letter::relocate::relocate;
}

pub mod rewrite {
    pub use redrive_replay::dead_letter::rewrite::{
        PublishAddress, Purpose, STRIPPED, Unmovable, Wire, replays, rewrite,
    };
    pub use redrive_replay::released::retry_counters::RETRY_COUNTERS;

    pub mod header {
        pub use redrive_replay::dead_letter::rewrite::header::{
            AT, COUNT, EXCUSED, ID, ON_FAILURE, RECOVERIES, REQUEST, SAME_CAUSE, SET_ASIDE_AT, SET_ASIDE_BY,
            SUPERSEDED, WORK_QUEUE,
        };
    }
}

pub mod run {
    pub use redrive_replay::settings::{
        FailureHandling, IdempotencyHeader, KeptReason, Limits, MessageDecision, ReadResources,
        ReplayControls, ReplayTarget, Rewriting, RunCanary, RunFence, RunGuard, RunPace, RunRamp,
    };
}

pub mod selection {
    pub use redrive_replay::released::selection::CompiledSelection;
    pub use redrive_replay::selection::{Criteria, Expression, ExpressionError, SelectionAnswer, UnjudgedBy};
    pub use redrive_topology::topic::Pattern;

    pub mod attempts {
        pub use redrive_replay::released::recovery::MAX_EXCUSED;
        pub use redrive_replay::selection::attempts::{
            AttemptRule, MessageAttempts, MessageSchedule, POISON_REPLAYS,
        };
    }

    pub mod expression {
        pub use redrive_replay::selection::expression::{Expression, ExpressionError, MAX_BYTES};
    }

    pub mod schedule {
        pub use redrive_replay::selection::schedule::{
            MAX_AGE, MessageSchedule, POISON_REPLAYS, RecoverySchedule, RecoveryScope, recoveries,
        };
    }
}

pub mod size {
    pub use redrive_replay::message::size::{fields, header_frame};
}

pub mod sketch {
    pub use redrive_replay::cause::sketch::{TopValues, ValueCount, ValueSketch};
}

pub mod statistics {
    pub use redrive_replay::cause::message_statistics::MessageHistogram;
    pub use redrive_replay::released::statistics::{MessageStatistics, MessageValues};
}

pub mod vhost_routes {
    pub use redrive_replay::dead_letter::vhost_routes::VhostRoutes;
}
