//! The released paths of `redrive_topology`. That crate is internal, and has more public items.

#![allow(missing_docs, deprecated, reason = "these modules only re-export")]

pub mod changes {
    pub use redrive_topology::changes::{
        AffectedPipelines, BrokerChange, BrokerEvent, OwnWrites, PipelineObjects,
    };
    pub use redrive_topology::released::changes::ChangeAuthors;
}

pub mod consumers {
    pub use redrive_topology::consumers::{
        BlindSpot, Consumer, ConsumerHistory, ConsumerMistake, ConsumerVerdict, QueueCounts, WorkQueue,
    };
}

pub mod desired {
    pub use redrive_topology::desired::{
        DEFAULT_DELIVERY_LIMIT, Desired, DesiredBinding, DesiredExchange, DesiredPolicy, DesiredQueue,
        Generations, QueuePurpose, Slots, TemporaryQueues, build, delivery_limit, holding_queues,
    };
}

pub mod diff {
    pub use redrive_topology::diff::{
        ComparisonInput, Diff, at_most_once_queues, client_contract, default_type_advice, diff,
        has_paused_retries, policy_count,
    };
    pub use redrive_topology::released::mismatch::{SettingMismatch, queue_mismatches};
}

pub mod drift {
    pub use redrive_topology::released::drift::{Difference, findings};
}

pub mod effective {
    pub use redrive_topology::effective::{PolicyIndex, Subject, top_priority};
}

pub mod external {
    pub use redrive_topology::external::has_other_senders;
}

pub mod generations {
    pub use redrive_topology::desired::Generations;
    pub use redrive_topology::generations::wanted;
}

pub mod import {
    pub use redrive_topology::import::{
        AdoptionEffect, BY_HAND, ImportInput, ImportResult, ImportedPipeline, QueueClients, QueueTraffic,
        UnfitQueue, import, related_queues, resource_name,
    };
}

pub mod mismatch {
    pub use redrive_topology::released::mismatch::{SettingMismatch, queue_mismatches};
}

pub mod model {
    pub use redrive_topology::model::{
        ApplyTo, Arg, Args, Binding, BindingSpec, Destination, Exchange, ObjectKey, PRIORITIES, Policy,
        Queue, QueueType,
    };
}

pub mod names {
    pub use redrive_topology::names::{
        MAX_NAME_BYTES, MAX_PATTERN_BYTES, OWNER_EXCHANGE, declared_problem, duration, escape, exact_pattern,
        expand, generation, generation_of, is_replay_lock, problem, replaced_queue, replay_lock, shell_word,
        temporary_queue,
    };
}

pub mod observed {
    pub use redrive_topology::observed::{
        BrokerFacts, Leaderless, Observed, ObservedExchange, ObservedQueue, Totals,
    };
}

pub mod ownership {
    pub use redrive_topology::ownership::{
        ExistingPipelines, Inventory, MarkerOwnership, ObjectRecord, PipelineMarkers, QueueClaim,
        RecordState, adopted_marker, after_deletions, describe, is_marked, is_policy_of, marker,
        marker_ownership, markers_of, owner_exchange, owner_of, policy_name, winner, with_marked,
    };
    pub use redrive_topology::unmarked::lost_markers;
}

pub mod pipeline {
    pub use redrive_topology::pipeline::{Pipeline, PipelineNames, REPLAY_LIMIT_CATEGORY, Shard, Tier};
}

pub mod plan {
    pub use redrive_topology::plan::{Blocked, BlockedBy, Move, PendingEdit, Plan, PlannedStep, Stage, Step};
}

pub mod policy_check {
    pub use redrive_topology::policy_check::{
        UnsafePolicyKey, alternate_by_policy, dangers, harmless_keys, unmergeable,
    };
}

pub mod queue_troubles {
    pub use redrive_topology::queue_troubles::{
        ConsumerChecks, HeldDeadLetters, QueueFindings, QueueTrouble, UnavailableQueues, troubles,
    };
    pub use redrive_topology::released::queue_troubles::{reports_stuck, reports_unavailable};
}

pub mod removal {
    pub use redrive_topology::removal::Removal;
}

pub mod retired_queues {
    pub use redrive_topology::retired_queues::{RetiredQueue, list};
}

pub mod rights {
    pub use redrive_topology::rights::{
        GrantScope, Grants, Malformed, Missing, UsedName, encode, lists_namespace, uses,
    };
}

pub mod routes {
    pub use redrive_topology::routes::{DeadLetterRoute, RouteStep, alternate, follow, step};
}

pub mod spec {
    pub use redrive_topology::spec::{
        BindingSpec, DeadLetterSpec, Delays, ExchangeSpec, Identity, JitterSpec, Mode, PipelineSpec,
        QuarantineSpec, SettingsSpec, SourceOwnership, SourceSpec,
    };
}

pub mod temporary_queues {
    pub use redrive_topology::desired::TemporaryQueues;
}

pub mod topic {
    pub use redrive_topology::topic::Pattern;
}

pub mod unlisted_bindings {
    pub use redrive_topology::unlisted_bindings::{
        UnlistedRoutes, are_lost, bindable_queues, route, routes, unlisted,
    };
}

pub mod validate {
    pub use redrive_topology::validate::{
        MATCH_MODES, MAX_BINDING_ARGUMENTS, MAX_NUMBER_FROM, MAX_PRIORITY, MAX_RETRY_QUEUES, MAX_TIERS,
        MAX_TTL, Pipeline, PipelineNames, Problem, Shard, Tier, Unsupported, check_broker, validate,
    };
    pub use redrive_topology::warnings::ineffective_setting;
}

pub mod warnings {
    pub use redrive_topology::warnings::{SpecWarning, ineffective_setting, warnings};
}
