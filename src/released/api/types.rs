//! The fields of the frozen copies. These lists never change: name a new field in `added { … }` after them.

use std::collections::BTreeMap;

use super::frozen::{Frozen, frozen_resource, frozen_struct};
use super::stay_reason::StayReason;
use crate::resources::conditions::ReplayReason;
use crate::resources::{
    AcceptedLoss, Admission, Approval, AuditLevel, BreakerStatus, Broker, ByteString, CauseCount,
    CircuitBreakerSpec, Cleanup, CollectorStatus, Condition, ContractQueue, DeadLetter, DeadLetterSurvey,
    DeathReason, DeletionPolicy, Drift, DriftDetection, DriftPolicy, Duration, Effective, ExactPlan,
    Expiration, Fence, Finding, GivenUpMessages, Guard, Histogram, HourlyMoves, Idempotency, InventoryEntry,
    JsonObject, MessageKey, OidcAccount, OnFailure, Owner, Pace, PendingPlan, PipelineRef, PlannedOffsets,
    ProgressOutcome, ProgressState, QueueDepth, RecordedLedger, RecoveryOverload, RecoveryState,
    ReplayChange, ReplayFrom, ReplayOperation, ReplayPreset, ReplayRecord, ReplayTo, Retry, SecretRef,
    Settings, Source, TargetKind, Time, UndatedMessages, UnlistedBinding, VariantCount,
};

frozen_resource! {
    /// One audited, throttled, loss-free replay of dead letters.
    DlqReplay { spec: DlqReplaySpec, status: DlqReplayStatus }
}

frozen_struct! {
    /// The spec of a [`DlqReplay`].
    #[derive(Default)]
    DlqReplaySpec {
        pipeline_ref: PipelineRef,
        from: Option<ReplayFrom>,
        to: Option<ReplayTo>,
        pace: Option<Pace>,
        adaptive_pace: bool,
        guard: Option<Guard>,
        on_failure: Option<OnFailure>,
        expiration: Option<Expiration>,
        max_replays_per_message: Option<i32>,
        idempotency: Option<Idempotency>,
        allow_fanout: bool,
        allow_incompatible: bool,
        accept_loss: Vec<AcceptedLoss>,
        string_headers: bool,
        dry_run: bool,
        justification: String,
        requested_by: Option<String>,
        requester_account: Option<OidcAccount>,
        approval: Option<Approval>,
        not_before: Option<Time>,
        plan_expires_after: Option<Duration>,
        deadline: Option<Duration>,
        suspend: bool,
        cancel: bool,
        ttl_after_finished: Option<Duration>,
    }
    frozen {
        select: Option<Selection>,
        recovery: Option<ReplayRecovery>,
    }
    added { after_release }
}

frozen_struct! {
    /// The rule of an automatic replay.
    #[derive(Default, Eq)]
    ReplayRecovery {
        delays: Vec<Duration>,
        others_succeed: bool,
        include_unknown_age: bool,
        excused_since: Option<Time>,
        searches_all: bool,
        recent_successes: Option<i64>,
        default_limit: Option<i32>,
    }
    added { after_rollout }
}

frozen_struct! {
    /// Selects the messages to move: all given conditions must match.
    #[derive(Default, Eq)]
    Selection {
        causes: Vec<String>,
        headers: BTreeMap<String, String>,
        reasons: Vec<DeathReason>,
        first_death_queues: Vec<String>,
        routing_keys: Vec<String>,
        message_ids: Vec<String>,
        fingerprints: Vec<String>,
        failed_after: Option<Time>,
        failed_before: Option<Time>,
        older_than: Option<Duration>,
        newer_than: Option<Duration>,
        expression: Option<String>,
        limit: Option<i64>,
        scan_limit: Option<i64>,
        empty_fields: Vec<String>,
    }
    added { outdated }
}

frozen_struct! {
    /// The status of a [`DlqReplay`].
    #[derive(Default)]
    DlqReplayStatus {
        observed_generation: Option<i64>,
        conditions: Vec<Condition>,
        accepted: Option<Time>,
        admission: Option<Admission>,
        killed_generation: Option<i64>,
        operator_kills: Option<i64>,
        changes: Vec<ReplayChange>,
    }
    frozen {
        plan: Option<ReplayPlan>,
        progress: Option<ReplayProgress>,
        summary: Option<ReplaySummary>,
    }
    added { reverified }
}

frozen_struct! {
    /// The plan of a replay.
    #[derive(Eq)]
    ReplayPlan {
        hash: String,
        settings_hash: Option<String>,
        framework_hash: Option<String>,
        operation: Option<ReplayOperation>,
        is_edit: bool,
        exact: Option<ExactPlan>,
        cut_off: Option<Time>,
        end_offsets: Option<PlannedOffsets>,
        for_review: bool,
        made: Time,
        in_queue: i64,
        matching: i64,
        matching_bytes: Option<i64>,
        causes: Vec<CauseCount>,
        variants: Vec<VariantCount>,
        histogram: Option<Histogram>,
        routes: Vec<String>,
        route_count: i64,
        colliding_ids: i64,
        findings: Vec<Finding>,
        expected_duration: Option<Duration>,
    }
    added { staying, keys }
}

frozen_struct! {
    /// The progress that the replay worker reports.
    #[derive(Default, Eq)]
    ReplayProgress {
        state: Option<ProgressState>,
        message: Option<String>,
        queue_released: bool,
        next_test: Option<Time>,
        started: Option<Time>,
        outcome: Option<ProgressOutcome>,
        fence: Option<Fence>,
        examined: i64,
        matched: i64,
        replayed: i64,
        failed: i64,
        unroutable: i64,
        nacked: i64,
        quarantined: i64,
        unmovable: i64,
        unmovable_messages: Vec<String>,
        skipped: i64,
        duplicates_possible: i64,
        beyond_fence: i64,
        disappeared: Option<i64>,
        uncounted: Option<i64>,
        returned: Option<i64>,
        unfinished: Option<i64>,
        harmful_rate: Option<i32>,
        headers_dropped: bool,
        unverified_exits: Vec<String>,
        dropping_exit: Option<String>,
        audited: Option<i64>,
        unaudited: Option<i64>,
        audit_error: Option<String>,
        audit_records: Option<ByteString>,
        target_depth_before: Option<i64>,
        moved_positions: Option<ByteString>,
        under_way: i64,
        in_flight: i64,
        rate: Option<String>,
        eta: Option<Duration>,
        last_checkpoint: Option<Time>,
    }
    frozen {
        stayed_because: Vec<StayedMessages>,
    }
    added { has_more_to_move, causes, heartbeat, replayed_outdated }
}

frozen_struct! {
    /// The result of a replay that has ended.
    #[derive(Eq)]
    ReplaySummary {
        result: ReplayReason,
        message: String,
        started: Option<Time>,
        finished: Time,
        selected: Option<i64>,
        matched: i64,
        replayed: i64,
        quarantined: Option<i64>,
        stayed: Option<i64>,
        failed: i64,
        skipped: i64,
        duplicates_possible: i64,
        disappeared: Option<i64>,
        uncounted: Option<i64>,
        returned: Option<i64>,
        audited: Option<i64>,
        unaudited: Option<i64>,
    }
    frozen {
        stayed_because: Vec<StayedMessages>,
    }
}

frozen_struct! {
    #[derive(Copy, Eq)]
    StayedMessages {
        count: i64,
    }
    frozen {
        reason: StayReason,
    }
}

frozen_struct! {
    #[derive(Default, Eq)]
    FrameworkHeaders {
        error_type: Option<String>,
        error_message: Option<String>,
        stack_trace: Option<String>,
        work_queue: Option<String>,
        failure_time: Option<String>,
        retry_count: Option<String>,
        partition: Option<String>,
    }
    added { offset }
}

frozen_resource! {
    /// A work queue, its retries and its dead-letter queue.
    RetryPipeline { spec: RetryPipelineSpec, status: RetryPipelineStatus }
}

frozen_struct! {
    /// The spec of a [`RetryPipeline`].
    RetryPipelineSpec {
        owner: Option<Owner>,
        broker: Broker,
        vhost: Option<String>,
        source: Source,
        retry: Option<Retry>,
        dead_letter: Option<DeadLetter>,
        message_key: Option<MessageKey>,
        settings: Option<Settings>,
        merge_policy: bool,
        drift_policy: Option<DriftPolicy>,
        deletion_policy: Option<DeletionPolicy>,
        adopt: bool,
        delete_adopted: bool,
        suspend: bool,
    }
    frozen {
        framework_headers: Option<FrameworkHeaders>,
        replay_policy: Option<ReplayPolicy>,
        recovery: Option<Recovery>,
    }
    added { consumer_selector, recent_errors }
}

frozen_struct! {
    /// Limits for every replay of a pipeline.
    #[derive(Default, Eq)]
    ReplayPolicy {
        preset: Option<ReplayPreset>,
        require_approval: bool,
        messages_without_approval: Option<i64>,
        max_rate: Option<i32>,
        allowed_targets: Option<Vec<TargetKind>>,
        allow_body: bool,
        allow_edit: bool,
        keep_originals: bool,
        originals_queue: Option<String>,
        string_headers: bool,
        visible_headers: Vec<String>,
        trace_url: Option<String>,
        audit_headers: Vec<String>,
        audit: Option<AuditLevel>,
        secret_ref: Option<SecretRef>,
    }
    added { originals_retention }
}

frozen_struct! {
    /// The rule for automatic replays.
    #[derive(Default, Eq)]
    Recovery {
        delays: Option<Vec<Duration>>,
        include_unknown_age: bool,
        pace: Option<Pace>,
        failure_time: Option<Duration>,
        circuit_breaker: Option<CircuitBreakerSpec>,
    }
    frozen {
        select: Option<Selection>,
    }
}

frozen_struct! {
    /// The status of a [`RetryPipeline`].
    #[derive(Default)]
    RetryPipelineStatus {
        observed_generation: Option<i64>,
        applied_generation: Option<i64>,
        applied_spec: Option<JsonObject>,
        conditions: Vec<Condition>,
        broker_id: Option<String>,
        broker_address_hash: Option<String>,
        cluster_uid: Option<String>,
        ledger: Option<RecordedLedger>,
        collector: Option<CollectorStatus>,
        effective: Option<Effective>,
        inventory: Vec<InventoryEntry>,
        inventory_uid: Option<String>,
        taken_over: Option<Time>,
        taken_over_from: Option<String>,
        take_over_hash: Option<String>,
        client_contract: Vec<ContractQueue>,
        queues: Vec<QueueDepth>,
        dead_letters_counted: Option<Time>,
        dead_letters: Option<DeadLetterSurvey>,
        retries_paused: bool,
        drift: Option<Drift>,
        drift_detection: Option<DriftDetection>,
        stretched_poll_interval: Option<Duration>,
        replays: Vec<ReplayRecord>,
        earlier_replays: Option<ByteString>,
        earlier_unapproved: Option<Vec<HourlyMoves>>,
        pending_plan: Option<PendingPlan>,
        unlisted_bindings: Vec<UnlistedBinding>,
        cleanup: Option<Cleanup>,
    }
    frozen {
        recovery: Option<RecoveryStatus>,
    }
    added { consumers, recent_errors }
}

frozen_struct! {
    /// The state of automatic recovery.
    #[derive(Default, Eq)]
    RecoveryStatus {
        state: RecoveryState,
        reason: String,
        message: String,
        due: Option<i64>,
        given_up: Option<i64>,
        given_up_because: Vec<GivenUpMessages>,
        next_attempt: Option<Time>,
        last_attempt: Option<Time>,
        replay: Option<String>,
        rate_limit: Option<i32>,
        circuit_breaker: Option<BreakerStatus>,
        overload: Option<RecoveryOverload>,
        undated: Option<UndatedMessages>,
        valid_until: Option<Time>,
    }
    added { tested_rollout }
}
