//! The CEL rules that the API server checks at admission, with their messages.
//!
//! Each message says what to write instead. A rule is attached to the object that contains all the fields it compares,
//! so that it also applies when an optional field is added or removed. The controller performs the checks that need the
//! broker, or expanded templates and backoffs.

use kube::core::Rule;
use redrive_dead_letter::cause::ID_PATTERN;
use redrive_dead_letter::edit::PROTECTED_HEADERS;
use redrive_dead_letter::message::fingerprint::{FINGERPRINT_PATTERN, InvalidFingerprint};
use redrive_replay::settings::setting_names::{NamedSetting, SettingNames};
use serde_json::{Value, json};

use super::schema;

/// The rule for the names of pipelines and replays, which become part of names on the broker and of worker Jobs.
pub(super) const OBJECT_NAME: (&str, &str) =
    ("self.metadata.name.size() <= 63", "metadata.name is longer than 63 characters: shorten it");

/// CEL for "is this queue classic", where a queue without a type is quorum.
macro_rules! classic {
    ($owner:literal, $field:literal) => {
        concat!("(has(", $owner, ".", $field, ") && ", $owner, ".", $field, " == 'classic')")
    };
}

/// CEL for "this optional field is unchanged", where an omitted field has its default.
macro_rules! unchanged {
    ($path:literal, $default:literal) => {
        concat!(
            "(has(self.",
            $path,
            ") ? self.",
            $path,
            " : ",
            $default,
            ") == ",
            "(has(oldSelf.",
            $path,
            ") ? oldSelf.",
            $path,
            " : ",
            $default,
            ")"
        )
    };
}

/// CEL for "this block is absent, or one of its fields isn't set".
macro_rules! unset {
    ($block:literal, $field:literal) => {
        concat!("(!has(self.", $block, ") || !has(self.", $block, ".", $field, "))")
    };
}

/// Rules over the whole spec of a RetryPipeline.
pub(super) fn retry_pipeline() -> Value {
    let external = EXTERNAL_DLQ.map(|(rule, message)| (format!("{NOT_EXTERNAL} || {rule}"), message));
    let external = external.iter().map(|(rule, message)| (rule.as_str(), *message));
    schema::rules(&PIPELINE_IMMUTABLE.into_iter().chain(PIPELINE).chain(external).collect::<Vec<_>>())
}

/// A rule of the whole object, because a spec without a type may gain the type that its status reports.
pub(super) fn immutable_source_type() -> Rule {
    let rule = concat!(
        "!has(self.spec.source.queue) || !has(oldSelf.spec.source.queue) || ",
        unchanged!("spec.source.queue.type", "'quorum'"),
        " || (!has(oldSelf.spec.source.queue.type) && has(oldSelf.status) && has(oldSelf.status.effective)",
        " && oldSelf.status.effective.sourceType == 'classic')"
    );
    let message = "source.queue.type is immutable: create a new RetryPipeline with another queue name. If the queue already has the new type, keep its name: delete this RetryPipeline with deletionPolicy Retain (the default), and apply it again";
    Rule::new(rule).message(message).field_path(".spec")
}

const NOT_EXTERNAL: &str =
    "!has(self.deadLetter) || !has(self.deadLetter.ownership) || self.deadLetter.ownership != 'External'";

/// Rules for a pipeline with an External DLQ.
pub const EXTERNAL_DLQ: [(&str, &str); 5] = [
    (
        "has(self.source.ownership) && self.source.ownership == 'External'",
        "an External dead-letter queue needs an External work queue: set source.ownership to External",
    ),
    (
        "!has(self.retry) || has(self.retry.mode) && self.retry.mode == 'None'",
        "a pipeline with an External dead-letter queue has no retries: leave out retry",
    ),
    (
        "!(has(self.deadLetter.retention) || has(self.deadLetter.groupSize) || has(self.deadLetter.maxLength) || has(self.deadLetter.quarantine) && self.deadLetter.quarantine.size() > 0)",
        "Redrive does not change an External dead-letter queue: leave out retention, groupSize, maxLength and quarantine",
    ),
    (
        "!(has(self.source.exchange) || has(self.source.bindings) && self.source.bindings.size() > 0 || has(self.source.exclusiveBindings) && self.source.exclusiveBindings || has(self.source.deliveryLimit) || has(self.source.queue.maxLength) || has(self.source.queue.maxLengthBytes) || has(self.source.queue.maxPriority) || has(self.source.queue.messageTTL) || has(self.source.queue.consumerTimeout))",
        "with an External dead-letter queue Redrive does not change the work queue: keep only ownership, queue.name and queue.type in source",
    ),
    (
        "!(has(self.settings) || has(self.mergePolicy) && self.mergePolicy || has(self.adopt) && self.adopt)",
        "with an External dead-letter queue Redrive writes no policy and adopts nothing: leave out settings, mergePolicy and adopt",
    ),
];

// The Secret may change: the operator identifies the broker by its id, and writes nothing to another one. `clusterRef`
// may not: the operator identifies a cluster by its UID, which can't tell a recreated cluster from a different one.
const PIPELINE_IMMUTABLE: [(&str, &str); 10] = [
    (
        "has(self.broker.nats) == has(oldSelf.broker.nats) && (!has(self.broker.nats) || \
         self.broker.nats.stream == oldSelf.broker.nats.stream && \
         self.broker.nats.consumer == oldSelf.broker.nats.consumer)",
        "broker.nats can't be added or removed, and its stream and consumer are immutable: create a new RetryPipeline",
    ),
    (
        "has(self.broker.sqs) == has(oldSelf.broker.sqs) && (!has(self.broker.sqs) || \
         self.broker.sqs.region == oldSelf.broker.sqs.region)",
        "broker.sqs can't be added or removed, and its region is immutable: create a new RetryPipeline",
    ),
    (
        concat!(
            "!has(self.broker.kafka) || !has(oldSelf.broker.kafka) || ",
            unchanged!("broker.kafka.consumerGroup", "''")
        ),
        "broker.kafka.consumerGroup is immutable: create a new RetryPipeline for another group",
    ),
    (
        "has(self.broker.kafka) == has(oldSelf.broker.kafka)",
        "broker.kafka can't be added or removed: create a new RetryPipeline for another broker",
    ),
    (
        concat!(
            "!has(self.broker.kafka) || !has(oldSelf.broker.kafka) || ",
            unchanged!("broker.kafka.ledgerTopic", "''")
        ),
        "broker.kafka.ledgerTopic is immutable, because replays would repeat the records of the old ledger: create a new RetryPipeline",
    ),
    (
        "has(self.broker.clusterRef) == has(oldSelf.broker.clusterRef) && (!has(self.broker.clusterRef) || \
         self.broker.clusterRef == oldSelf.broker.clusterRef)",
        "broker.clusterRef is immutable: create a new RetryPipeline for another broker",
    ),
    (unchanged!("vhost", "'/'"), "vhost is immutable: create a new RetryPipeline in the other vhost"),
    (
        "self.source.queue.name == oldSelf.source.queue.name",
        "source.queue.name is immutable: create a new RetryPipeline for another queue",
    ),
    (
        unchanged!("source.queue.singleActiveConsumer", "false"),
        "source.queue.singleActiveConsumer is fixed once declared: create a new RetryPipeline with another queue name",
    ),
    (
        unchanged!("source.queue.groupSize", "0"),
        "source.queue.groupSize is fixed once declared: create a new RetryPipeline with another queue name",
    ),
];

pub(crate) const BREAKER_NEEDS_RETRIES: &str = "the circuit breaker pauses the retry queues of mode Broker: leave out recovery.circuitBreaker, or use that mode";
pub(crate) const RECOVERY_NEEDS_TARGET: &str =
    "recovery replays to the work queue: add WorkQueue to replayPolicy.allowedTargets, or leave out recovery";

pub const RECENT_ERRORS_NEED_RETRIES: &str = "recentErrors explains the messages in the retry queues of the modes Broker and Application: leave it out, or use one of these modes";

const PIPELINE: [(&str, &str); 16] = [
    (
        concat!(
            "!has(self.recentErrors) || !self.recentErrors || (",
            unset!("retry", "mode"),
            " || self.retry.mode in ['Broker', 'Application']) && (",
            unset!("deadLetter", "ownership"),
            " || self.deadLetter.ownership != 'External')"
        ),
        RECENT_ERRORS_NEED_RETRIES,
    ),
    (
        concat!(unset!("replayPolicy", "originalsQueue"), " || !has(self.replayPolicy.originalsRetention)"),
        RETENTION_NEEDS_OWN_QUEUE,
    ),
    (
        concat!(
            unset!("recovery", "circuitBreaker"),
            " || (",
            unset!("retry", "mode"),
            " || self.retry.mode == 'Broker') && (",
            unset!("deadLetter", "ownership"),
            " || self.deadLetter.ownership != 'External')"
        ),
        BREAKER_NEEDS_RETRIES,
    ),
    (
        concat!(
            "!has(self.recovery) || ",
            unset!("replayPolicy", "allowedTargets"),
            " || 'WorkQueue' in self.replayPolicy.allowedTargets"
        ),
        RECOVERY_NEEDS_TARGET,
    ),
    (
        concat!(
            unset!("recovery", "pace"),
            " || !has(self.recovery.pace.messagesPerSecond) || self.recovery.pace.messagesPerSecond <= (",
            unset!("replayPolicy", "maxRate"),
            " ? 100 : self.replayPolicy.maxRate)"
        ),
        "recovery.pace.messagesPerSecond is above replayPolicy.maxRate, by default 100: lower the rate, or raise the limit",
    ),
    (
        concat!("!has(self.source.queue.maxPriority) || ", classic!("self.source.queue", "type")),
        "quorum queues have priorities without an argument: leave out source.queue.maxPriority, or make the queue classic",
    ),
    (
        concat!("!has(self.source.deliveryLimit) || !", classic!("self.source.queue", "type")),
        "classic queues have no delivery limit: leave out source.deliveryLimit, or make the queue quorum",
    ),
    (
        concat!("!has(self.source.queue.groupSize) || !", classic!("self.source.queue", "type")),
        "classic queues have no replicas: leave out source.queue.groupSize, or make the queue quorum",
    ),
    (
        "!has(self.source.ownership) || self.source.ownership == 'Managed' || !has(self.settings) || !has(self.settings.arguments)",
        "the arguments of a Shared or External queue belong to its application: use settings.policy",
    ),
    (
        "!has(self.source.ownership) || self.source.ownership == 'Managed' || !(has(self.source.queue.singleActiveConsumer) && self.source.queue.singleActiveConsumer || has(self.source.queue.groupSize))",
        "an application declares a Shared or External queue without these: leave out singleActiveConsumer and groupSize, or use ownership Managed",
    ),
    (
        "!has(self.mergePolicy) || !self.mergePolicy || (has(self.source.ownership) && self.source.ownership == 'External')",
        "mergePolicy is for an External source: leave it out",
    ),
    (
        concat!(
            "!has(self.deadLetter) || !has(self.deadLetter.maxLength) || !(",
            classic!("self.source.queue", "type"),
            " || has(self.retry) && ",
            classic!("self.retry", "queueType"),
            ")"
        ),
        "classic queues lose what a full dead-letter queue refuses: leave out deadLetter.maxLength, or make source and retry queues quorum",
    ),
    (
        concat!(
            "!has(self.retry) || !has(self.retry.mode) || self.retry.mode != 'Native' || !",
            classic!("self.source.queue", "type")
        ),
        "mode Native needs a quorum queue: set source.queue.type to quorum, or use mode Broker",
    ),
    (
        "!has(self.retry) || !has(self.retry.mode) || self.retry.mode != 'Native' || !has(self.source.deliveryLimit)",
        "in mode Native retry.native.attempts sets the delivery limit: leave out source.deliveryLimit",
    ),
    (
        // The controller compares the expanded names; this rule catches the most likely mistake.
        concat!(
            unset!("deadLetter", "name"),
            " || self.deadLetter.name != '{queue}' && self.deadLetter.name != self.source.queue.name"
        ),
        "the dead-letter queue has the work queue's name: give deadLetter.name another one",
    ),
    (
        "!has(self.deleteAdopted) || !self.deleteAdopted || (has(self.adopt) && self.adopt)",
        "deleteAdopted has no effect without adopt: set adopt as well, or leave it out",
    ),
];

/// Rules over `spec.retry`.
pub(super) fn retry() -> Value {
    schema::rules(&[
        ("!has(self.delays) || !has(self.backoff)", "delays and backoff are mutually exclusive: keep one"),
        (
            "!has(self.delays) || self.delays.size() > 0 || (has(self.mode) && self.mode == 'Application')",
            "delays is empty: list at least one, or choose mode None, or Application if the client never retries",
        ),
        (
            "!has(self.naming) || !has(self.naming.template) || self.naming.template.contains('{attempt}') || self.naming.template.contains('{delay}') || (has(self.delays) ? self.delays.size() : has(self.backoff) ? self.backoff.steps : 4) < 2",
            "all retry queues would have the same name: put {attempt} or {delay} into naming.template",
        ),
        (
            "!has(self.jitter) || (has(self.delays) ? self.delays.size() : has(self.backoff) ? self.backoff.steps : 4) * self.jitter.shards <= 64",
            "retries times jitter.shards is more than 64 queues: use fewer retries or fewer shards",
        ),
        (
            "has(self.native) == (has(self.mode) && self.mode == 'Native')",
            "mode Native needs native with min, max and attempts, and no other mode takes it",
        ),
        (
            "!has(self.mode) || self.mode != 'Native' || !(has(self.delays) || has(self.backoff))",
            "mode Native has no list of delays: use native.min, native.max and native.attempts instead",
        ),
        (
            "!has(self.mode) || self.mode != 'Native' || !(has(self.jitter) || has(self.naming) || has(self.queueType) || has(self.groupSize))",
            "mode Native has no retry queues: leave out jitter, naming, queueType and groupSize",
        ),
        (
            "!has(self.mode) || self.mode != 'None' || !(has(self.delays) || has(self.backoff) || has(self.jitter) || has(self.naming) || has(self.queueType) || has(self.groupSize))",
            "mode None has no retries: leave out everything else below retry, or choose another mode",
        ),
        (
            concat!("!has(self.groupSize) || !", classic!("self", "queueType")),
            "classic queues have no replicas: leave out retry.groupSize, or make the queues quorum",
        ),
    ])
}

/// Rules over `spec.retry.backoff`.
pub(super) fn backoff() -> Value {
    schema::rules(&[(
        "!has(self.max) || self.max >= self.initial",
        "backoff.max is shorter than backoff.initial: make it longer",
    )])
}

/// Rules over `spec.retry.native`.
pub(super) fn native() -> Value {
    schema::rules(&[("self.max >= self.min", "native.max is shorter than native.min: make it longer")])
}

/// Rules over `spec.deadLetter`.
pub(super) fn dead_letter() -> Value {
    schema::rules(&[
        (
            concat!("!has(self.groupSize) || !", classic!("self", "queueType")),
            "classic queues have no replicas: leave out deadLetter.groupSize, or make the queues quorum",
        ),
        (
            "!has(self.additionalQueues) || size(self.additionalQueues) == 0 || (has(self.ownership) && self.ownership == 'External')",
            "additionalQueues needs ownership External: use quarantine for queues that Redrive declares",
        ),
        (
            "!has(self.additionalQueues) || self.additionalQueues.all(name, name.contains('{queue}'))",
            "an additional queue belongs to one work queue: write {queue} in each name of additionalQueues",
        ),
    ])
}

/// Rules over `spec.deadLetter.quarantine`.
pub(super) fn quarantine() -> Value {
    schema::rules(&[(
        "self.all(one, self.exists_one(other, other.category == one.category))",
        "a category is listed twice in quarantine: give each entry a category of its own",
    )])
}

/// Rules over one entry of `spec.deadLetter.quarantine`.
pub(super) fn quarantine_entry() -> Value {
    schema::rules(&[
        (
            "self.category != 'replay-limit'",
            "the category replay-limit is reserved for messages that were replayed too often: choose another name",
        ),
        (
            "has(self.reasons) && self.reasons.size() > 0 || has(self.headers) && self.headers.size() > 0",
            "the entry matches nothing: give reasons, headers or both",
        ),
    ])
}

/// Rules over `spec.source.bindings`. CEL can't read arguments, so the controller compares those.
pub(super) fn bindings() -> Value {
    schema::rules(&[
        (
            "self.all(one, has(one.arguments) || self.exists_one(other, !has(other.arguments) && other.exchange == one.exchange && (has(other.routingKey) ? other.routingKey : '') == (has(one.routingKey) ? one.routingKey : '')))",
            "a binding is listed twice: remove one",
        ),
        (
            "self.all(one, !has(one.arguments) || !has(one.routingKey) || !one.routingKey.contains('~'))",
            "RabbitMQ can't list a binding that has arguments and a ~ in its routing key: remove one of them",
        ),
    ])
}

/// The message for a string in the place of a cause's id.
pub const NO_CAUSE_ID: &str =
    "the id of a cause has ten letters, and a variant adds a hyphen and six: copy it from `redrive inspect`";

pub(super) fn describe_empty_period(names: SettingNames) -> String {
    let after = names.short_name(NamedSetting::FAILED_AFTER);
    let before = names.short_name(NamedSetting::FAILED_BEFORE);
    format!("no message fails after {after} and before {before}: make {before} the later time")
}

/// Rules over a selection.
pub(super) fn select() -> Value {
    schema::rules(&[
        (
            "!has(self.olderThan) || !has(self.newerThan) || self.olderThan < self.newerThan",
            "nothing is both older than olderThan and newer than newerThan: make newerThan the longer one",
        ),
        (&format!("!has(self.causes) || self.causes.all(id, id.matches('{ID_PATTERN}'))"), NO_CAUSE_ID),
        (
            &format!(
                "!has(self.fingerprints) || self.fingerprints.all(one, one.matches('{FINGERPRINT_PATTERN}'))"
            ),
            &InvalidFingerprint.to_string(),
        ),
        (
            "!has(self.failedAfter) || !has(self.failedBefore) || self.failedAfter < self.failedBefore",
            &describe_empty_period(SettingNames::Fields),
        ),
    ])
}

/// The fields of a DlqReplay that never change and may be left out.
const REPLAY_IMMUTABLE: [&str; 22] = [
    "from",
    "to",
    "select",
    "adaptivePace",
    "onFailure",
    "expiration",
    "maxReplaysPerMessage",
    "idempotency",
    "allowFanout",
    "allowIncompatible",
    "acceptLoss",
    "stringHeaders",
    "dryRun",
    "requestedBy",
    "requesterAccount",
    "notBefore",
    "afterRelease",
    "planExpiresAfter",
    "deadline",
    "ttlAfterFinished",
    "recovery",
    // Required, but compared in the same way.
    "justification",
];

pub const RETENTION_NEEDS_OWN_QUEUE: &str = "replayPolicy.originalsRetention applies to the queue that Redrive declares for originals: leave it out, or leave out originalsQueue";
pub(crate) const UNDO_TARGET: &str = "only an undo moves messages to the dead-letter queue, and it has no other target: write from.originals, and leave out to";
pub(super) const EMPTY_EDIT: &str = "the edit changes nothing: write setHeaders, removeHeaders or patch";
pub(super) const HEADER_NAME: &str = "a header's name has 1 to 127 bytes, and no control characters";
pub(super) const HEADER_TWICE: &str = "a header is set or removed twice: name it once";
pub(super) const PROTECTED_HEADER: &str = "Redrive or the broker manages this header: leave it out";

/// The name of a header that neither Redrive nor the broker manages.
pub(super) fn application_header(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let rules = schema::rules(&[
        ("size(bytes(self)) <= 127 && !self.matches('\\\\p{Cc}')", HEADER_NAME),
        (&format!("!self.matches('{PROTECTED_HEADERS}')"), PROTECTED_HEADER),
    ]);
    schemars::json_schema!({"type": "string", "minLength": 1, "maxLength": 127, "x-kubernetes-validations": rules})
}

pub(super) const EDIT: [(&str, &str); 2] = [
    (
        "has(self.patch) || has(self.setHeaders) && self.setHeaders.size() > 0 || has(self.removeHeaders) && self.removeHeaders.size() > 0",
        EMPTY_EDIT,
    ),
    (
        "!has(self.setHeaders) || self.setHeaders.all(one, self.setHeaders.exists_one(other, other.name == one.name) && !(has(self.removeHeaders) && one.name in self.removeHeaders))",
        HEADER_TWICE,
    ),
];

pub(super) fn describe_guard_of_adaptive_pace(names: SettingNames) -> String {
    let sample = names.name(NamedSetting::SAMPLE);
    let min_returns = names.name(NamedSetting::MIN_RETURNS);
    format!(
        "adaptivePace replaces the failure check of the replay guard: leave out guard.stopOnReturnPercent, {sample}, {min_returns} and guard.canary"
    )
}

pub(super) const ADAPTIVE_NEEDS_CONSUMERS: &str =
    "adaptivePace needs a target with consumers: leave it out to set aside or discard";

/// Rules over the whole spec of a DlqReplay.
pub(super) fn dlq_replay() -> Value {
    replay_changes().into_iter().chain(replay_combinations()).collect()
}

/// What may change in a DlqReplay, and who may approve it.
fn replay_changes() -> Vec<Value> {
    let unchanged: Vec<String> = REPLAY_IMMUTABLE
        .iter()
        .map(|field| {
            format!(
                "(has(self.{field}) ? has(oldSelf.{field}) && self.{field} == oldSelf.{field} : !has(oldSelf.{field}))"
            )
        })
        .collect();
    let unchanged = format!("self.pipelineRef == oldSelf.pipelineRef && {}", unchanged.join(" && "));
    vec![
        json!({
            "rule": unchanged,
            "message": "only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else",
        }),
        json!({
            // On an update there is an old object; at creation there is none.
            "rule": "oldSelf.hasValue() || !has(self.approval)",
            "message": "a DlqReplay can't be created with its approval: leave it out, and let another user add it to the plan",
            "optionalOldSelf": true,
        }),
        json!({
            "rule": "!has(oldSelf.approval) || (has(self.approval) && self.approval == oldSelf.approval)",
            "message": "an approval never changes once set: set cancel, and create a new DlqReplay",
        }),
        json!({
            "rule": "!has(self.approval) || !has(self.requestedBy) || self.approval.approvedBy != self.requestedBy",
            "message": "the requester may not approve their own replay: let another user approve",
        }),
        json!({
            "rule": "!has(self.approval) || !has(self.approval.approverAccount) || !has(self.requesterAccount) || self.approval.approverAccount.issuer != self.requesterAccount.issuer || self.approval.approverAccount.subject != self.requesterAccount.subject",
            "message": "the approver's account has requested this replay: let another user approve",
        }),
        json!({
            "rule": "!has(oldSelf.cancel) || !oldSelf.cancel || (has(self.cancel) && self.cancel)",
            "message": "a cancelled replay never runs again: create a new DlqReplay",
        }),
        json!({
            "rule": "!has(self.cancelReason) || (has(self.cancel) && self.cancel)",
            "message": "cancelReason explains a cancellation: set cancel too, or leave it out",
        }),
        json!({
            "rule": "!has(oldSelf.cancel) || !oldSelf.cancel || (has(self.cancelReason) ? has(oldSelf.cancelReason) && self.cancelReason == oldSelf.cancelReason : !has(oldSelf.cancelReason))",
            "message": "the replay is already cancelled, and its cancelReason never changes",
        }),
    ]
}

/// The fields of a DlqReplay that exclude each other.
fn replay_combinations() -> Vec<Value> {
    vec![
        json!({
            "rule": "!(has(self.from) && has(self.to)) || !(has(self.from.parkingLot) && has(self.to.parkingLot))",
            "message": "from and to are the same queue: choose another target",
        }),
        json!({
            "rule": "!(has(self.from) && has(self.to)) || !(has(self.from.quarantine) && has(self.to.quarantine)) || self.from.quarantine.category != self.to.quarantine.category",
            "message": "from and to are the same queue: choose another target",
        }),
        json!({
            "rule": "!(has(self.adaptivePace) && self.adaptivePace && has(self.guard)) || !(has(self.guard.stopOnReturnPercent) || has(self.guard.sample) || has(self.guard.minReturns) || has(self.guard.canary))",
            "message": describe_guard_of_adaptive_pace(SettingNames::Fields),
        }),
        json!({
            "rule": "!(has(self.adaptivePace) && self.adaptivePace && has(self.to)) || !(has(self.to.quarantine) || has(self.to.parkingLot) || has(self.to.discard))",
            "message": ADAPTIVE_NEEDS_CONSUMERS,
        }),
        json!({
            "rule": "!(has(self.adaptivePace) && self.adaptivePace && has(self.from) && has(self.from.originals))",
            "message": ADAPTIVE_NEEDS_CONSUMERS,
        }),
        json!({
            "rule": "!has(self.to) || has(self.to.deadLetter) == (has(self.from) && has(self.from.originals))",
            "message": UNDO_TARGET,
        }),
    ]
}
