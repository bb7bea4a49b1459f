// Written by generate_api.py. Don't edit it: if a line fails to compile, restore what it uses.

use redrive::api as _;

use redrive::api::AcceptedLoss as _;
const _: () = { fn check(it: &redrive::api::AcceptedLoss) { use redrive::api::AcceptedLoss as It; match it { It::Rejection | It::Expiry | It::Overflow | It::QueueDeletion | It::DlqOverflow => {} } } };
const _: () = { fn has(it: redrive::api::AcceptedLoss) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::AcceptedLoss) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Admission as _;
const _: () = { fn check(it: &redrive::api::Admission) { let _: redrive::api::Admission = redrive::api::Admission { by: any::<redrive::api::AdmittedBy>(), max_messages: any::<Option<i64>>(), time: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::Admission) -> bool { <redrive::api::Admission>::uses_budget(a0) } };
const _: () = { fn has(it: redrive::api::Admission) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Admission) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::AdmittedBy as _;
const _: () = { fn check(it: &redrive::api::AdmittedBy) { use redrive::api::AdmittedBy as It; match it { It::Approval | It::Budget | It::NotRequired | It::Recovery => {} } } };
const _: () = { fn has(it: redrive::api::AdmittedBy) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::AdmittedBy) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Approval as _;
const _: () = { fn check(it: &redrive::api::Approval) { let _: redrive::api::Approval = redrive::api::Approval { approved_by: any::<String>(), approver_account: any::<Option<redrive::api::OidcAccount>>(), max_messages: any::<i64>(), plan_hash: any::<String>(), comment: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::api::Approval) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::Approval) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::AuditLevel as _;
const _: () = { fn check(it: &redrive::api::AuditLevel) { use redrive::api::AuditLevel as It; match it { It::BestEffort | It::Required => {} } } };
const _: () = { fn has(it: redrive::api::AuditLevel) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::AuditLevel) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Backoff as _;
const _: () = { fn check(it: &redrive::api::Backoff) { let _: redrive::api::Backoff = redrive::api::Backoff { initial: any::<redrive::api::Duration>(), factor: any::<i32>(), max: any::<Option<redrive::api::Duration>>(), steps: any::<i32>() }; } };
const _: () = { fn has(it: redrive::api::Backoff) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Backoff) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::BreakerMode as _;
const _: () = { fn check(it: &redrive::api::BreakerMode) { use redrive::api::BreakerMode as It; match it { It::Enforce | It::Report | It::ForceOpen => {} } } };
const _: () = { fn has(it: redrive::api::BreakerMode) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::BreakerMode) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::BreakerState as _;
const _: () = { fn check(it: &redrive::api::BreakerState) { use redrive::api::BreakerState as It; match it { It::Closed | It::Open | It::ForcedOpen | It::WouldOpen | It::Unavailable => {} } } };
const _: () = { fn has(it: redrive::api::BreakerState) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::BreakerState) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::BreakerStatus as _;
const _: () = { fn check(it: &redrive::api::BreakerStatus) { let _: redrive::api::BreakerStatus = redrive::api::BreakerStatus { state: any::<redrive::api::BreakerState>(), message: any::<String>(), since: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>() }; } };
const _: () = { fn has(it: redrive::api::BreakerStatus) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::BreakerStatus) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Broker as _;
const _: () = { fn check(it: &redrive::api::Broker) { use redrive::api::Broker as It; let _: redrive::api::Broker = It::ClusterRef { 0: any::<redrive::api::ClusterRef>() }; let _: redrive::api::Broker = It::SecretRef { 0: any::<redrive::api::SecretRef>() }; let _: redrive::api::Broker = It::Kafka { 0: any::<redrive::api::KafkaBroker>() }; let _: redrive::api::Broker = It::Sqs { 0: any::<redrive::api::SqsBroker>() }; let _: redrive::api::Broker = It::Nats { 0: any::<redrive::api::NatsBroker>() }; match it { It::ClusterRef { .. } | It::SecretRef { .. } | It::Kafka { .. } | It::Sqs { .. } | It::Nats { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::api::Broker) -> String { <redrive::api::Broker>::connection_source(a0) } };
const _: () = { fn has(it: redrive::api::Broker) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::Broker) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Bucket as _;
const _: () = { fn check(it: &redrive::api::Bucket) { let _: redrive::api::Bucket = redrive::api::Bucket { value: any::<String>(), count: any::<i64>() }; } };
const _: () = { fn check() { let _: &&str = &redrive::api::Bucket::OTHER; } };
const _: () = { fn check() { let _: &&str = &redrive::api::Bucket::ALL_OTHERS; } };
const _: () = { fn check() { let _: &&str = &redrive::api::Bucket::NONE; } };
const _: () = { fn has(it: redrive::api::Bucket) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Bucket) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Canary as _;
const _: () = { fn check(it: &redrive::api::Canary) { let _: redrive::api::Canary = redrive::api::Canary { messages: any::<Option<i32>>(), after: any::<Option<redrive::api::Duration>>(), tries: any::<Option<i32>>() }; } };
const _: () = { fn has(it: redrive::api::Canary) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Canary) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Category as _;
const _: () = { fn check(it: &redrive::api::Category) { let _: redrive::api::Category = redrive::api::Category { category: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::Category) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::Category) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::CauseCount as _;
const _: () = { fn check(it: &redrive::api::CauseCount) { let _: redrive::api::CauseCount = redrive::api::CauseCount { id: any::<String>(), summary: any::<String>(), count: any::<i64>(), since: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>() }; } };
const _: () = { fn has(it: redrive::api::CauseCount) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::convert::From<&'static redrive::replay::cause::CauseSummary> + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::CauseCount) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ChosenQueueType as _;
const _: () = { fn check(it: &redrive::api::ChosenQueueType) { use redrive::api::ChosenQueueType as It; match it { It::Quorum | It::Classic => {} } } };
const _: () = { const fn call(a0: redrive::api::ChosenQueueType) -> &'static str { <redrive::api::ChosenQueueType>::as_str(a0) } };
const _: () = { fn has(it: redrive::api::ChosenQueueType) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ChosenQueueType) -> impl serde::de::Deserialize<'de> { it } };
const _: () = { fn has(it: redrive::topology::model::QueueType) -> impl std::convert::From<redrive::api::ChosenQueueType> { it } };

use redrive::api::CircuitBreakerSpec as _;
const _: () = { fn check(it: &redrive::api::CircuitBreakerSpec) { let _: redrive::api::CircuitBreakerSpec = redrive::api::CircuitBreakerSpec { mode: any::<Option<redrive::api::BreakerMode>>(), failure_percent: any::<Option<i32>>(), min_deliveries: any::<Option<i32>>(), close_after: any::<Option<redrive::api::Duration>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::CircuitBreakerSpec, a1: usize) -> redrive::replay::recovery::retry_breaker::BreakerThresholds { <redrive::api::CircuitBreakerSpec>::thresholds(a0, a1) } };
const _: () = { fn has(it: redrive::api::CircuitBreakerSpec) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::CircuitBreakerSpec) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Cleanup as _;
const _: () = { fn check(it: &redrive::api::Cleanup) { let _: redrive::api::Cleanup = redrive::api::Cleanup { stage: any::<redrive::api::CleanupStage>(), since: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>() }; } };
const _: () = { fn has(it: redrive::api::Cleanup) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Cleanup) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::CleanupStage as _;
const _: () = { fn check(it: &redrive::api::CleanupStage) { use redrive::api::CleanupStage as It; match it { It::Proving | It::Draining | It::ProvingAgain | It::Waiting => {} } } };
const _: () = { fn has(it: redrive::api::CleanupStage) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::CleanupStage) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ClusterRef as _;
const _: () = { fn check(it: &redrive::api::ClusterRef) { let _: redrive::api::ClusterRef = redrive::api::ClusterRef { name: any::<String>(), namespace: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::api::ClusterRef) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ClusterRef) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::CollectorStatus as _;
const _: () = { fn check(it: &redrive::api::CollectorStatus) { let _: &Vec<String> = &it.streams; let _: &Option<i64> = &it.collected; let _: &Option<i64> = &it.missed; let _: &Option<i64> = &it.gone; let _: &Option<i64> = &it.uncopyable; let _: &Vec<i64> = &it.uncopyable_sequences; let _: &Option<i64> = &it.waiting_advisories; } };
const _: () = { fn has(it: redrive::api::CollectorStatus) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::CollectorStatus) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Condition as _;
use redrive::api::conditions::Condition as _;

use redrive::api::ContractQueue as _;
const _: () = { fn check(it: &redrive::api::ContractQueue) { let _: redrive::api::ContractQueue = redrive::api::ContractQueue { name: any::<String>(), type_: any::<redrive::api::ChosenQueueType>(), arguments: any::<redrive::api::JsonObject>() }; } };
const _: () = { fn has(it: redrive::api::ContractQueue) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ContractQueue) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DeadLetter as _;
const _: () = { fn check(it: &redrive::api::DeadLetter) { let _: redrive::api::DeadLetter = redrive::api::DeadLetter { ownership: any::<Option<redrive::api::DeadLetterOwnership>>(), survey: any::<Option<bool>>(), allow_unknown_settings: any::<bool>(), name: any::<Option<String>>(), additional_queues: any::<Vec<String>>(), retention: any::<Option<redrive::api::Duration>>(), queue_type: any::<Option<redrive::api::ChosenQueueType>>(), group_size: any::<Option<i32>>(), max_length: any::<Option<i64>>(), quarantine: any::<Vec<redrive::api::Quarantine>>(), parking_lot: any::<bool>() }; } };
const _: () = { fn has(it: redrive::api::DeadLetter) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::DeadLetter) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DeadLetterOwnership as _;
const _: () = { fn check(it: &redrive::api::DeadLetterOwnership) { use redrive::api::DeadLetterOwnership as It; match it { It::Managed | It::External => {} } } };
const _: () = { fn has(it: redrive::api::DeadLetterOwnership) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::DeadLetterOwnership) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DeadLetterSurvey as _;
const _: () = { fn check(it: &redrive::api::DeadLetterSurvey) { let _: redrive::api::DeadLetterSurvey = redrive::api::DeadLetterSurvey { surveyed: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>(), depth: any::<i64>(), framework_hash: any::<Option<String>>(), not_surveyed: any::<Option<String>>(), incomplete: any::<Option<String>>(), messages: any::<Option<i64>>(), work_queue_unknown: any::<Option<i64>>(), oldest: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), retention: any::<Option<redrive::api::Duration>>(), top_cause: any::<Option<String>>(), causes: any::<Vec<redrive::api::CauseCount>>(), error_types: any::<Vec<redrive::api::Bucket>>() }; } };
const _: () = { fn has(it: redrive::api::DeadLetterSurvey) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::DeadLetterSurvey) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DeathReason as _;
const _: () = { fn check(it: &redrive::api::DeathReason) { use redrive::api::DeathReason as It; match it { It::Rejected | It::Expired | It::Maxlen | It::DeliveryLimit => {} } } };
const _: () = { const fn call(a0: redrive::api::DeathReason) -> &'static str { <redrive::api::DeathReason>::as_str(a0) } };
const _: () = { fn has(it: redrive::api::DeathReason) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::DeathReason) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DeletionPolicy as _;
const _: () = { fn check(it: &redrive::api::DeletionPolicy) { use redrive::api::DeletionPolicy as It; match it { It::Retain | It::DeleteIfEmpty | It::Delete => {} } } };
const _: () = { fn has(it: redrive::api::DeletionPolicy) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::DeletionPolicy) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DetectionMode as _;
const _: () = { fn check(it: &redrive::api::DetectionMode) { use redrive::api::DetectionMode as It; match it { It::Events | It::Polling => {} } } };
const _: () = { fn has(it: redrive::api::DetectionMode) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::DetectionMode) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DlqReplay as _;
const _: () = { fn check(it: &redrive::api::DlqReplay) { let _: redrive::api::DlqReplay = redrive::api::DlqReplay { metadata: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>(), spec: any::<redrive::api::DlqReplaySpec>(), status: any::<Option<redrive::api::DlqReplayStatus>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay, a1: &redrive::api::RetryPipeline) -> bool { <redrive::api::DlqReplay>::follows_rule(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> Option<i64> { <redrive::api::DlqReplay>::message_limit(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> Option<i64> { <redrive::api::DlqReplay>::planned_matches(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay, a1: &str) -> Option<&'it str> { <redrive::api::DlqReplay>::finding(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> i64 { <redrive::api::DlqReplay>::unselected(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay, a1: redrive::api::conditions::ReplayReason) -> Option<i64> { <redrive::api::DlqReplay>::stayed(a0, a1) } };
const _: () = { fn call(a0: &str, a1: redrive::api::DlqReplaySpec) -> redrive::api::DlqReplay { <redrive::api::DlqReplay>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> Option<&'it k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition> { <redrive::api::DlqReplay>::succeeded(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> String { <redrive::api::DlqReplay>::describe_phase(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> bool { <redrive::api::DlqReplay>::is_automatic(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> Option<&'it redrive::api::Admission> { <redrive::api::DlqReplay>::admission(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> Option<&'it redrive::api::ReplaySummary> { <redrive::api::DlqReplay>::summary(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplay) -> Option<redrive::api::conditions::ReplayReason> { <redrive::api::DlqReplay>::phase(a0) } };
const _: () = { fn has(it: redrive::api::DlqReplay) -> impl Clone + PartialEq + Send + Sync + kube::core::Resource + kube::core::crd::v1::CustomResourceExt + kube::core::object::HasSpec + kube::core::object::HasStatus + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::DlqReplay) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DlqReplaySpec as _;
const _: () = { fn check(it: &redrive::api::DlqReplaySpec) { let _: redrive::api::DlqReplaySpec = redrive::api::DlqReplaySpec { pipeline_ref: any::<redrive::api::PipelineRef>(), from: any::<Option<redrive::api::ReplayFrom>>(), to: any::<Option<redrive::api::ReplayTo>>(), select: any::<Option<redrive::api::Selection>>(), pace: any::<Option<redrive::api::Pace>>(), adaptive_pace: any::<bool>(), guard: any::<Option<redrive::api::Guard>>(), on_failure: any::<Option<redrive::api::OnFailure>>(), expiration: any::<Option<redrive::api::Expiration>>(), max_replays_per_message: any::<Option<i32>>(), idempotency: any::<Option<redrive::api::Idempotency>>(), allow_fanout: any::<bool>(), allow_incompatible: any::<bool>(), accept_loss: any::<Vec<redrive::api::AcceptedLoss>>(), string_headers: any::<bool>(), dry_run: any::<bool>(), justification: any::<String>(), requested_by: any::<Option<String>>(), requester_account: any::<Option<redrive::api::OidcAccount>>(), approval: any::<Option<redrive::api::Approval>>(), not_before: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), plan_expires_after: any::<Option<redrive::api::Duration>>(), deadline: any::<Option<redrive::api::Duration>>(), suspend: any::<bool>(), cancel: any::<bool>(), ttl_after_finished: any::<Option<redrive::api::Duration>>(), recovery: any::<Option<redrive::api::ReplayRecovery>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec, a1: &redrive::api::ReplayPolicy) -> Result<redrive::replay::run::RunPace, Vec<redrive::topology::validate::Problem>> { <redrive::api::DlqReplaySpec>::to_pace(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec) -> Result<redrive::replay::run::RunGuard, Vec<redrive::topology::validate::Problem>> { <redrive::api::DlqReplaySpec>::to_guard(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec) -> String { <redrive::api::DlqReplaySpec>::immutable(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec) -> std::time::Duration { <redrive::api::DlqReplaySpec>::time_limit(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec) -> i64 { <redrive::api::DlqReplaySpec>::scan_limit(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec) -> redrive::api::ReplayFrom { <redrive::api::DlqReplaySpec>::from(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec) -> Option<String> { <redrive::api::DlqReplaySpec>::queue_hash(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec) -> redrive::api::ReplayTo { <redrive::api::DlqReplaySpec>::to(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::DlqReplaySpec, a1: redrive::api::RunName<'_>, a2: &redrive::topology::pipeline::Pipeline, a3: &[&str], a4: &redrive::api::ReplayPolicy) -> Result<redrive::api::ReplayRun, Vec<redrive::topology::validate::Problem>> { <redrive::api::DlqReplaySpec>::to_run(a0, a1, a2, a3, a4) } };
const _: () = { fn has(it: redrive::api::DlqReplaySpec) -> impl Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::DlqReplaySpec) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DlqReplayStatus as _;
const _: () = { fn check(it: &redrive::api::DlqReplayStatus) { let _: redrive::api::DlqReplayStatus = redrive::api::DlqReplayStatus { observed_generation: any::<Option<i64>>(), conditions: any::<Vec<k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition>>(), accepted: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), plan: any::<Option<redrive::api::ReplayPlan>>(), admission: any::<Option<redrive::api::Admission>>(), progress: any::<Option<redrive::api::ReplayProgress>>(), killed_generation: any::<Option<i64>>(), operator_kills: any::<Option<i64>>(), summary: any::<Option<redrive::api::ReplaySummary>>(), changes: any::<Vec<redrive::api::ReplayChange>>() }; } };
const _: () = { fn has(it: redrive::api::DlqReplayStatus) -> impl Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::DlqReplayStatus) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Drift as _;
const _: () = { fn check(it: &redrive::api::Drift) { let _: redrive::api::Drift = redrive::api::Drift { count: any::<i64>(), last: any::<Option<redrive::api::DriftFinding>>() }; } };
const _: () = { fn has(it: redrive::api::Drift) -> impl Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Drift) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DriftAction as _;
const _: () = { fn check(it: &redrive::api::DriftAction) { use redrive::api::DriftAction as It; match it { It::Repaired | It::Reported | It::Blocked => {} } } };
const _: () = { fn has(it: redrive::api::DriftAction) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::DriftAction) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DriftDetection as _;
const _: () = { fn check(it: &redrive::api::DriftDetection) { let _: redrive::api::DriftDetection = redrive::api::DriftDetection { mode: any::<redrive::api::DetectionMode>(), why: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::api::DriftDetection) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::DriftDetection) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DriftFinding as _;
const _: () = { fn check(it: &redrive::api::DriftFinding) { let _: redrive::api::DriftFinding = redrive::api::DriftFinding { time: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>(), object: any::<String>(), what: any::<String>(), by: any::<Option<String>>(), action: any::<redrive::api::DriftAction>() }; } };
const _: () = { fn has(it: redrive::api::DriftFinding) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::DriftFinding) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::DriftPolicy as _;
const _: () = { fn check(it: &redrive::api::DriftPolicy) { use redrive::api::DriftPolicy as It; match it { It::Correct | It::Report => {} } } };
const _: () = { fn has(it: redrive::api::DriftPolicy) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::DriftPolicy) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Duration as _;
use redrive::api::duration::Duration as _;
const _: () = { fn check(it: &redrive::api::Duration) {  } };
const _: () = { const fn call(a0: i64) -> redrive::api::Duration { <redrive::api::Duration>::from_millis(a0) } };
const _: () = { const fn call(a0: i64) -> redrive::api::Duration { <redrive::api::Duration>::from_secs(a0) } };
const _: () = { const fn call(a0: redrive::api::Duration) -> i64 { <redrive::api::Duration>::as_millis(a0) } };
const _: () = { const fn call(a0: redrive::api::Duration) -> std::time::Duration { <redrive::api::Duration>::to_std(a0) } };
const _: () = { fn has(it: redrive::api::Duration) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr { it } };
const _: () = { fn has<'de>(it: redrive::api::Duration) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::EditedHeader as _;
const _: () = { fn check(it: &redrive::api::EditedHeader) { let _: redrive::api::EditedHeader = redrive::api::EditedHeader { name: any::<String>(), value: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::EditedHeader) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::EditedHeader) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::EditedTarget as _;
const _: () = { fn check(it: &redrive::api::EditedTarget) { use redrive::api::EditedTarget as It; let _: redrive::api::EditedTarget = It::WorkQueue {  }; let _: redrive::api::EditedTarget = It::Origin {  }; let _: redrive::api::EditedTarget = It::Queue { 0: any::<redrive::api::TargetQueue>() }; let _: redrive::api::EditedTarget = It::Exchange { 0: any::<redrive::api::TargetExchange>() }; match it { It::WorkQueue { .. } | It::Origin { .. } | It::Queue { .. } | It::Exchange { .. } => {} } } };
const _: () = { fn has(it: redrive::api::EditedTarget) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::EditedTarget) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Effective as _;
const _: () = { fn check(it: &redrive::api::Effective) { let _: redrive::api::Effective = redrive::api::Effective { broker: any::<String>(), vhost: any::<String>(), ownership: any::<redrive::api::Ownership>(), source_type: any::<redrive::api::ChosenQueueType>(), delivery_limit: any::<Option<i32>>(), mode: any::<redrive::api::RetryMode>(), steps: any::<i32>(), delays: any::<Vec<redrive::api::Duration>>(), native: any::<Option<redrive::api::NativeRetry>>(), jitter_percent: any::<i32>(), shards: any::<i32>(), retry_type: any::<redrive::api::ChosenQueueType>(), dead_letter: any::<redrive::api::EffectiveDeadLetter>(), settings: any::<redrive::api::Settings>(), replay_policy: any::<redrive::api::EffectiveReplayPolicy>(), drift_policy: any::<redrive::api::DriftPolicy>(), deletion_policy: any::<redrive::api::DeletionPolicy>() }; } };
const _: () = { fn has(it: redrive::api::Effective) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Effective) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::EffectiveDeadLetter as _;
const _: () = { fn check(it: &redrive::api::EffectiveDeadLetter) { let _: redrive::api::EffectiveDeadLetter = redrive::api::EffectiveDeadLetter { ownership: any::<Option<redrive::api::DeadLetterOwnership>>(), shared: any::<bool>(), name: any::<String>(), type_: any::<redrive::api::ChosenQueueType>(), retention: any::<Option<redrive::api::Duration>>(), max_length: any::<Option<i64>>() }; } };
const _: () = { fn has(it: redrive::api::EffectiveDeadLetter) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::EffectiveDeadLetter) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::EffectiveReplayPolicy as _;
const _: () = { fn check(it: &redrive::api::EffectiveReplayPolicy) { let _: redrive::api::EffectiveReplayPolicy = redrive::api::EffectiveReplayPolicy { require_approval: any::<bool>(), messages_without_approval: any::<Option<i64>>(), max_rate: any::<i32>(), allowed_targets: any::<Vec<redrive::api::TargetKind>>(), allow_body: any::<bool>(), audit: any::<redrive::api::AuditLevel>() }; } };
const _: () = { fn has(it: redrive::api::EffectiveReplayPolicy) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::EffectiveReplayPolicy) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ExactPlan as _;
const _: () = { fn check(it: &redrive::api::ExactPlan) { let _: redrive::api::ExactPlan = redrive::api::ExactPlan { messages: any::<i64>(), digest: any::<String>(), first: any::<Vec<String>>() }; } };
const _: () = { fn has(it: redrive::api::ExactPlan) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ExactPlan) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ExchangeType as _;
const _: () = { fn check(it: &redrive::api::ExchangeType) { use redrive::api::ExchangeType as It; match it { It::Direct | It::Fanout | It::Headers | It::Topic => {} } } };
const _: () = { const fn call(a0: redrive::api::ExchangeType) -> &'static str { <redrive::api::ExchangeType>::as_str(a0) } };
const _: () = { fn has(it: redrive::api::ExchangeType) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ExchangeType) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Expiration as _;
const _: () = { fn check(it: &redrive::api::Expiration) { use redrive::api::Expiration as It; match it { It::Drop | It::Keep => {} } } };
const _: () = { fn has(it: redrive::api::Expiration) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::Expiration) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Fence as _;
const _: () = { fn check(it: &redrive::api::Fence) { let _: redrive::api::Fence = redrive::api::Fence { count: any::<i64>(), time: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>() }; } };
const _: () = { fn has(it: redrive::api::Fence) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Fence) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Finding as _;
const _: () = { fn check(it: &redrive::api::Finding) { let _: redrive::api::Finding = redrive::api::Finding { severity: any::<redrive::api::Severity>(), check: any::<String>(), message: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::Finding) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Finding) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::FrameworkHeaders as _;
const _: () = { fn check(it: &redrive::api::FrameworkHeaders) { let _: redrive::api::FrameworkHeaders = redrive::api::FrameworkHeaders { error_type: any::<Option<String>>(), error_message: any::<Option<String>>(), stack_trace: any::<Option<String>>(), work_queue: any::<Option<String>>(), failure_time: any::<Option<String>>(), retry_count: any::<Option<String>>(), partition: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::api::FrameworkHeaders) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::FrameworkHeaders) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::GROUP as _;
const _: () = { fn check() { let _: &&str = &redrive::api::GROUP; } };

use redrive::api::GivenUpMessages as _;
const _: () = { fn check(it: &redrive::api::GivenUpMessages) { let _: redrive::api::GivenUpMessages = redrive::api::GivenUpMessages { reason: any::<String>(), count: any::<i64>(), remedy: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::GivenUpMessages) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display { it } };
const _: () = { fn has<'de>(it: redrive::api::GivenUpMessages) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Guard as _;
const _: () = { fn check(it: &redrive::api::Guard) { let _: redrive::api::Guard = redrive::api::Guard { stop_on_return_percent: any::<Option<i32>>(), sample: any::<Option<i32>>(), min_returns: any::<Option<i32>>(), canary: any::<Option<redrive::api::Canary>>(), pause_above_target_depth: any::<Option<i64>>(), require_consumers: any::<Option<bool>>(), max_unroutable: any::<Option<i32>>(), wait_for_returns: any::<Option<redrive::api::Duration>>() }; } };
const _: () = { fn has(it: redrive::api::Guard) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Guard) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::HeaderBuckets as _;
const _: () = { fn check(it: &redrive::api::HeaderBuckets) { let _: redrive::api::HeaderBuckets = redrive::api::HeaderBuckets { name: any::<String>(), values: any::<Vec<redrive::api::Bucket>>() }; } };
const _: () = { fn has(it: redrive::api::HeaderBuckets) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::HeaderBuckets) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Histogram as _;
const _: () = { fn check(it: &redrive::api::Histogram) { let _: redrive::api::Histogram = redrive::api::Histogram { reasons: any::<Vec<redrive::api::Bucket>>(), error_types: any::<Vec<redrive::api::Bucket>>(), origins: any::<Vec<redrive::api::Bucket>>(), ages: any::<Vec<redrive::api::Bucket>>(), headers: any::<Vec<redrive::api::HeaderBuckets>>() }; } };
const _: () = { fn has(it: redrive::api::Histogram) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Histogram) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::HourlyMoves as _;
const _: () = { fn check(it: &redrive::api::HourlyMoves) { let _: redrive::api::HourlyMoves = redrive::api::HourlyMoves { finished: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>(), moved: any::<i64>() }; } };
const _: () = { fn has(it: redrive::api::HourlyMoves) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::HourlyMoves) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Idempotency as _;
const _: () = { fn check(it: &redrive::api::Idempotency) { let _: redrive::api::Idempotency = redrive::api::Idempotency { header: any::<String>(), generate: any::<bool>() }; } };
const _: () = { fn has(it: redrive::api::Idempotency) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::Idempotency) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::InventoryEntry as _;
const _: () = { fn check(it: &redrive::api::InventoryEntry) { let _: redrive::api::InventoryEntry = redrive::api::InventoryEntry { kind: any::<redrive::api::ObjectKind>(), state: any::<redrive::api::InventoryState>(), deleting: any::<bool>(), generation: any::<Option<i64>>(), names: any::<Vec<String>>(), exchange: any::<Option<String>>(), routing_keys: any::<Vec<String>>(), arguments: any::<redrive::api::JsonObject>() }; } };
const _: () = { fn has(it: redrive::api::InventoryEntry) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::InventoryEntry) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::InventoryState as _;
const _: () = { fn check(it: &redrive::api::InventoryState) { use redrive::api::InventoryState as It; match it { It::Intended | It::Created | It::Adopted => {} } } };
const _: () = { fn has(it: redrive::api::InventoryState) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::InventoryState) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Jitter as _;
const _: () = { fn check(it: &redrive::api::Jitter) { let _: redrive::api::Jitter = redrive::api::Jitter { percent: any::<i32>(), shards: any::<i32>() }; } };
const _: () = { fn has(it: redrive::api::Jitter) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Jitter) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::JsonObject as _;
const _: () = { fn check(it: &redrive::api::JsonObject) {  } };
const _: () = { fn call<'it>(a0: &'it redrive::api::JsonObject) -> std::collections::BTreeMap<String, serde_json::value::Value> { <redrive::api::JsonObject>::fields(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::JsonObject) -> bool { <redrive::api::JsonObject>::is_empty(a0) } };
const _: () = { fn has(it: redrive::api::JsonObject) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::convert::From<&'static redrive::topology::model::Args> + std::fmt::Debug + std::iter::FromIterator<(String, serde_json::value::Value)> { it } };
const _: () = { fn has(it: redrive::topology::model::Args) -> impl std::convert::From<&'static redrive::api::JsonObject> { it } };
const _: () = { fn has<'de>(it: redrive::api::JsonObject) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::KafkaBroker as _;
const _: () = { fn check(it: &redrive::api::KafkaBroker) { let _: &redrive::api::SecretRef = &it.secret_ref; let _: &Option<String> = &it.consumer_group; let _: &Option<String> = &it.replay_topic; let _: &Option<String> = &it.ledger_topic; } };
const _: () = { fn has(it: redrive::api::KafkaBroker) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::KafkaBroker) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::MAX_AUDIT_BYTES as _;
const _: () = { fn check() { let _: &usize = &redrive::api::MAX_AUDIT_BYTES; } };

use redrive::api::MessageKey as _;
const _: () = { fn check(it: &redrive::api::MessageKey) { use redrive::api::MessageKey as It; let _: redrive::api::MessageKey = It::Body { 0: any::<String>() }; let _: redrive::api::MessageKey = It::Header { 0: any::<String>() }; match it { It::Body { .. } | It::Header { .. } => {} } } };
const _: () = { fn has(it: redrive::api::MessageKey) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::MessageKey) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Naming as _;
const _: () = { fn check(it: &redrive::api::Naming) { let _: redrive::api::Naming = redrive::api::Naming { template: any::<Option<String>>(), number_from: any::<Option<i32>>() }; } };
const _: () = { fn has(it: redrive::api::Naming) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Naming) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::NativeRetry as _;
const _: () = { fn check(it: &redrive::api::NativeRetry) { let _: redrive::api::NativeRetry = redrive::api::NativeRetry { min: any::<redrive::api::Duration>(), max: any::<redrive::api::Duration>(), attempts: any::<i32>() }; } };
const _: () = { fn has(it: redrive::api::NativeRetry) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::NativeRetry) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::NatsBroker as _;
const _: () = { fn check(it: &redrive::api::NatsBroker) { let _: &redrive::api::SecretRef = &it.secret_ref; let _: &String = &it.stream; let _: &String = &it.consumer; let _: &bool = &it.keep_terminated; let _: &Option<String> = &it.replay_subject; } };
const _: () = { fn has(it: redrive::api::NatsBroker) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::NatsBroker) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ObjectKind as _;
const _: () = { fn check(it: &redrive::api::ObjectKind) { use redrive::api::ObjectKind as It; match it { It::Queue | It::Exchange | It::Policy | It::Binding => {} } } };
const _: () = { fn has(it: redrive::api::ObjectKind) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ObjectKind) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::OidcAccount as _;
const _: () = { fn check(it: &redrive::api::OidcAccount) { let _: redrive::api::OidcAccount = redrive::api::OidcAccount { issuer: any::<String>(), subject: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::OidcAccount) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::OidcAccount) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::OnFailure as _;
const _: () = { fn check(it: &redrive::api::OnFailure) { use redrive::api::OnFailure as It; match it { It::DeadLetter | It::Retry => {} } } };
const _: () = { fn has(it: redrive::api::OnFailure) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::OnFailure) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Owner as _;
const _: () = { fn check(it: &redrive::api::Owner) { let _: redrive::api::Owner = redrive::api::Owner { team: any::<Option<String>>(), contact: any::<Option<String>>(), runbook: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::api::Owner) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Owner) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Ownership as _;
const _: () = { fn check(it: &redrive::api::Ownership) { use redrive::api::Ownership as It; match it { It::Managed | It::Shared | It::External => {} } } };
const _: () = { fn has(it: redrive::api::Ownership) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::Ownership) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Pace as _;
const _: () = { fn check(it: &redrive::api::Pace) { let _: redrive::api::Pace = redrive::api::Pace { messages_per_second: any::<Option<i32>>(), batch: any::<Option<i32>>(), pause_between_batches: any::<Option<redrive::api::Duration>>(), ramp: any::<Option<redrive::api::Ramp>>(), window: any::<Option<i32>>() }; } };
const _: () = { fn has(it: redrive::api::Pace) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Pace) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::PendingPlan as _;
const _: () = { fn check(it: &redrive::api::PendingPlan) { let _: redrive::api::PendingPlan = redrive::api::PendingPlan { hash: any::<String>(), why: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::PendingPlan) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::PendingPlan) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::PipelineRef as _;
const _: () = { fn check(it: &redrive::api::PipelineRef) { let _: redrive::api::PipelineRef = redrive::api::PipelineRef { name: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::PipelineRef) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::PipelineRef) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::PlannedOffsets as _;
const _: () = { fn check(it: &redrive::api::PlannedOffsets) { let _: redrive::api::PlannedOffsets = redrive::api::PlannedOffsets { topic_id: any::<String>(), ledger_id: any::<Option<String>>(), offsets: any::<Vec<i64>>() }; } };
const _: () = { fn has(it: redrive::api::PlannedOffsets) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::PlannedOffsets) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::PolicySettings as _;
const _: () = { fn check(it: &redrive::api::PolicySettings) { let _: redrive::api::PolicySettings = redrive::api::PolicySettings { priority: any::<Option<i32>>() }; } };
const _: () = { fn has(it: redrive::api::PolicySettings) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::PolicySettings) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ProgressOutcome as _;
const _: () = { fn check(it: &redrive::api::ProgressOutcome) { let _: redrive::api::ProgressOutcome = redrive::api::ProgressOutcome { result: any::<redrive::api::conditions::ReplayReason>(), message: any::<String>(), finished: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>() }; } };
const _: () = { fn has(it: redrive::api::ProgressOutcome) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ProgressOutcome) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ProgressState as _;
const _: () = { fn check(it: &redrive::api::ProgressState) { use redrive::api::ProgressState as It; match it { It::Running | It::Paused | It::Canary => {} } } };
const _: () = { fn has(it: redrive::api::ProgressState) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ProgressState) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Quarantine as _;
const _: () = { fn check(it: &redrive::api::Quarantine) { let _: redrive::api::Quarantine = redrive::api::Quarantine { category: any::<String>(), reasons: any::<Vec<redrive::api::DeathReason>>(), headers: any::<std::collections::BTreeMap<String, String>>() }; } };
const _: () = { fn has(it: redrive::api::Quarantine) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Quarantine) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::QueueDepth as _;
const _: () = { fn check(it: &redrive::api::QueueDepth) { let _: redrive::api::QueueDepth = redrive::api::QueueDepth { role: any::<redrive::api::QueueRole>(), name: any::<String>(), ready: any::<i64>(), messages: any::<Option<i64>>() }; } };
const _: () = { fn has(it: redrive::api::QueueDepth) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::QueueDepth) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::QueueRole as _;
const _: () = { fn check(it: &redrive::api::QueueRole) { use redrive::api::QueueRole as It; match it { It::Source | It::Retry | It::DeadLetter | It::Quarantine | It::ParkingLot => {} } } };
const _: () = { fn has(it: redrive::api::QueueRole) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::QueueRole) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Ramp as _;
const _: () = { fn check(it: &redrive::api::Ramp) { let _: redrive::api::Ramp = redrive::api::Ramp { from: any::<i32>(), every: any::<redrive::api::Duration>(), factor: any::<i32>() }; } };
const _: () = { fn has(it: redrive::api::Ramp) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Ramp) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RecordedLedger as _;
const _: () = { fn check(it: &redrive::api::RecordedLedger) { let _: &String = &it.topic; let _: &Option<String> = &it.topic_id; } };
const _: () = { fn has(it: redrive::api::RecordedLedger) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::RecordedLedger) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Recovery as _;
const _: () = { fn check(it: &redrive::api::Recovery) { let _: redrive::api::Recovery = redrive::api::Recovery { delays: any::<Option<Vec<redrive::api::Duration>>>(), select: any::<Option<redrive::api::Selection>>(), include_unknown_age: any::<bool>(), pace: any::<Option<redrive::api::Pace>>(), failure_time: any::<Option<redrive::api::Duration>>(), circuit_breaker: any::<Option<redrive::api::CircuitBreakerSpec>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::Recovery) -> Vec<redrive::api::Duration> { <redrive::api::Recovery>::delays(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::Recovery) -> redrive::api::Duration { <redrive::api::Recovery>::first_delay(a0) } };
const _: () = { fn has(it: redrive::api::Recovery) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Recovery) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RecoveryOverload as _;
const _: () = { fn check(it: &redrive::api::RecoveryOverload) { let _: redrive::api::RecoveryOverload = redrive::api::RecoveryOverload { rate: any::<i32>(), limit: any::<i32>(), until: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>(), pace: any::<Option<i32>>() }; } };
const _: () = { fn has(it: redrive::api::RecoveryOverload) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display { it } };
const _: () = { fn has<'de>(it: redrive::api::RecoveryOverload) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RecoveryState as _;
const _: () = { fn check(it: &redrive::api::RecoveryState) { use redrive::api::RecoveryState as It; match it { It::Idle | It::Waiting | It::Replaying | It::Blocked => {} } } };
const _: () = { fn has(it: redrive::api::RecoveryState) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::RecoveryState) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RecoveryStatus as _;
const _: () = { fn check(it: &redrive::api::RecoveryStatus) { let _: redrive::api::RecoveryStatus = redrive::api::RecoveryStatus { state: any::<redrive::api::RecoveryState>(), reason: any::<String>(), message: any::<String>(), due: any::<Option<i64>>(), given_up: any::<Option<i64>>(), given_up_because: any::<Vec<redrive::api::GivenUpMessages>>(), next_attempt: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), last_attempt: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), replay: any::<Option<String>>(), rate_limit: any::<Option<i32>>(), circuit_breaker: any::<Option<redrive::api::BreakerStatus>>(), overload: any::<Option<redrive::api::RecoveryOverload>>(), undated: any::<Option<redrive::api::UndatedMessages>>(), valid_until: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>() }; } };
const _: () = { fn has(it: redrive::api::RecoveryStatus) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::RecoveryStatus) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayChange as _;
const _: () = { fn check(it: &redrive::api::ReplayChange) { let _: redrive::api::ReplayChange = redrive::api::ReplayChange { generation: any::<i64>(), time: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>(), by: any::<Option<String>>(), settings: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::ReplayChange) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayChange) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayEdit as _;
const _: () = { fn check(it: &redrive::api::ReplayEdit) { let _: redrive::api::ReplayEdit = redrive::api::ReplayEdit { set_headers: any::<Vec<redrive::api::EditedHeader>>(), remove_headers: any::<Vec<String>>(), patch: any::<Option<String>>(), target: any::<Option<redrive::api::EditedTarget>>() }; } };
const _: () = { fn has(it: redrive::api::ReplayEdit) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayEdit) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayFrom as _;
const _: () = { fn check(it: &redrive::api::ReplayFrom) { use redrive::api::ReplayFrom as It; let _: redrive::api::ReplayFrom = It::DeadLetter {  }; let _: redrive::api::ReplayFrom = It::Quarantine { 0: any::<redrive::api::Category>() }; let _: redrive::api::ReplayFrom = It::ParkingLot {  }; let _: redrive::api::ReplayFrom = It::Queue { 0: any::<redrive::api::TargetQueue>() }; match it { It::DeadLetter { .. } | It::Quarantine { .. } | It::ParkingLot { .. } | It::Queue { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::api::ReplayFrom, a1: &redrive::topology::pipeline::Pipeline, a2: &[&str]) -> Result<String, String> { <redrive::api::ReplayFrom>::queue(a0, a1, a2) } };
const _: () = { fn has(it: redrive::api::ReplayFrom) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayFrom) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayOperation as _;
const _: () = { fn check(it: &redrive::api::ReplayOperation) { use redrive::api::ReplayOperation as It; match it { It::Replay | It::SetAside | It::Discard => {} } } };
const _: () = { fn has(it: redrive::api::ReplayOperation) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayOperation) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayPlan as _;
const _: () = { fn check(it: &redrive::api::ReplayPlan) { let _: redrive::api::ReplayPlan = redrive::api::ReplayPlan { hash: any::<String>(), settings_hash: any::<Option<String>>(), framework_hash: any::<Option<String>>(), operation: any::<Option<redrive::api::ReplayOperation>>(), is_edit: any::<bool>(), exact: any::<Option<redrive::api::ExactPlan>>(), cut_off: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), end_offsets: any::<Option<redrive::api::PlannedOffsets>>(), for_review: any::<bool>(), made: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>(), in_queue: any::<i64>(), matching: any::<i64>(), matching_bytes: any::<Option<i64>>(), causes: any::<Vec<redrive::api::CauseCount>>(), variants: any::<Vec<redrive::api::VariantCount>>(), histogram: any::<Option<redrive::api::Histogram>>(), routes: any::<Vec<String>>(), route_count: any::<i64>(), colliding_ids: any::<i64>(), findings: any::<Vec<redrive::api::Finding>>(), expected_duration: any::<Option<redrive::api::Duration>>() }; } };
const _: () = { fn has(it: redrive::api::ReplayPlan) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::convert::From<redrive::replay::plan::PlannedReplay> + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayPlan) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayPolicy as _;
const _: () = { fn check(it: &redrive::api::ReplayPolicy) { let _: redrive::api::ReplayPolicy = redrive::api::ReplayPolicy { preset: any::<Option<redrive::api::ReplayPreset>>(), require_approval: any::<bool>(), messages_without_approval: any::<Option<i64>>(), max_rate: any::<Option<i32>>(), allowed_targets: any::<Option<Vec<redrive::api::TargetKind>>>(), allow_body: any::<bool>(), allow_edit: any::<bool>(), keep_originals: any::<bool>(), originals_queue: any::<Option<String>>(), string_headers: any::<bool>(), visible_headers: any::<Vec<String>>(), trace_url: any::<Option<String>>(), audit_headers: any::<Vec<String>>(), audit: any::<Option<redrive::api::AuditLevel>>(), secret_ref: any::<Option<redrive::api::SecretRef>>() }; } };
const _: () = { fn call<__S>(a0: &redrive::api::ReplayPolicy, a1: __S) -> Result<__S::Ok, __S::Error> where __S: serde::ser::Serializer { <redrive::api::ReplayPolicy>::serialize(a0, a1) } };
const _: () = { fn call<'de, __D>(a0: __D) -> Result<redrive::api::ReplayPolicy, __D::Error> where __D: serde::de::Deserializer<'de> { <redrive::api::ReplayPolicy>::deserialize(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::ReplayPolicy) -> redrive::api::EffectiveReplayPolicy { <redrive::api::ReplayPolicy>::resolved(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::ReplayPolicy) -> Vec<String> { <redrive::api::ReplayPolicy>::recorded_headers(a0) } };
const _: () = { fn has(it: redrive::api::ReplayPolicy) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayPolicy) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayPreset as _;
const _: () = { fn check(it: &redrive::api::ReplayPreset) { use redrive::api::ReplayPreset as It; match it { It::OnCall | _ => {} } } };
const _: () = { fn has(it: redrive::api::ReplayPreset) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayPreset) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayProgress as _;
const _: () = { fn check(it: &redrive::api::ReplayProgress) { let _: redrive::api::ReplayProgress = redrive::api::ReplayProgress { state: any::<Option<redrive::api::ProgressState>>(), message: any::<Option<String>>(), queue_released: any::<bool>(), next_test: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), started: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), outcome: any::<Option<redrive::api::ProgressOutcome>>(), fence: any::<Option<redrive::api::Fence>>(), examined: any::<i64>(), matched: any::<i64>(), replayed: any::<i64>(), failed: any::<i64>(), unroutable: any::<i64>(), nacked: any::<i64>(), quarantined: any::<i64>(), unmovable: any::<i64>(), unmovable_messages: any::<Vec<String>>(), skipped: any::<i64>(), duplicates_possible: any::<i64>(), beyond_fence: any::<i64>(), stayed_because: any::<Vec<redrive::api::StayedMessages>>(), disappeared: any::<Option<i64>>(), uncounted: any::<Option<i64>>(), returned: any::<Option<i64>>(), unfinished: any::<Option<i64>>(), harmful_rate: any::<Option<i32>>(), headers_dropped: any::<bool>(), unverified_exits: any::<Vec<String>>(), dropping_exit: any::<Option<String>>(), audited: any::<Option<i64>>(), unaudited: any::<Option<i64>>(), audit_error: any::<Option<String>>(), audit_records: any::<Option<k8s_openapi::ByteString>>(), target_depth_before: any::<Option<i64>>(), moved_positions: any::<Option<k8s_openapi::ByteString>>(), under_way: any::<i64>(), in_flight: any::<i64>(), rate: any::<Option<String>>(), eta: any::<Option<redrive::api::Duration>>(), last_checkpoint: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::ReplayProgress) -> i64 { <redrive::api::ReplayProgress>::moved(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::ReplayProgress) -> i64 { <redrive::api::ReplayProgress>::gone(a0) } };
const _: () = { fn has(it: redrive::api::ReplayProgress) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayProgress) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayRecord as _;
const _: () = { fn check(it: &redrive::api::ReplayRecord) { let _: redrive::api::ReplayRecord = redrive::api::ReplayRecord { name: any::<String>(), spec_hash: any::<String>(), result: any::<redrive::api::conditions::ReplayReason>(), finished: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>(), operation: any::<Option<redrive::api::ReplayOperation>>(), moved: any::<i64>(), from: any::<Option<String>>(), approved: any::<bool>() }; } };
const _: () = { fn has(it: redrive::api::ReplayRecord) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayRecord) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayRecovery as _;
const _: () = { fn check(it: &redrive::api::ReplayRecovery) { let _: redrive::api::ReplayRecovery = redrive::api::ReplayRecovery { delays: any::<Vec<redrive::api::Duration>>(), others_succeed: any::<bool>(), include_unknown_age: any::<bool>(), excused_since: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), searches_all: any::<bool>(), recent_successes: any::<Option<i64>>(), default_limit: any::<Option<i32>>() }; } };
const _: () = { fn has(it: redrive::api::ReplayRecovery) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayRecovery) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayRun as _;
const _: () = { fn check(it: &redrive::api::ReplayRun) { let _: redrive::api::ReplayRun = redrive::api::ReplayRun { from: any::<String>(), failure_queues: any::<Vec<String>>(), external_dlq: any::<Option<String>>(), target: any::<redrive::replay::run::ReplayTarget>(), replay_exchange: any::<Option<String>>(), criteria: any::<redrive::replay::selection::Criteria>(), allow_body: any::<bool>(), audit_headers: any::<Vec<String>>(), rewriting: any::<redrive::replay::run::Rewriting>(), edit: any::<Option<redrive::replay::edit::MessageEdit>>(), compatibility: any::<redrive::replay::compatibility::CompatibilityRules>(), pace: any::<redrive::replay::run::RunPace>(), is_adaptive: any::<bool>(), guard: any::<redrive::replay::run::RunGuard>(), limits: any::<redrive::replay::run::Limits>(), asked: any::<redrive::replay::plan::preflight::RequestedRun>(), immutable: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::ReplayRun) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::api::ReplaySummary as _;
const _: () = { fn check(it: &redrive::api::ReplaySummary) { let _: redrive::api::ReplaySummary = redrive::api::ReplaySummary { result: any::<redrive::api::conditions::ReplayReason>(), message: any::<String>(), started: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), finished: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>(), selected: any::<Option<i64>>(), matched: any::<i64>(), replayed: any::<i64>(), quarantined: any::<Option<i64>>(), stayed: any::<Option<i64>>(), stayed_because: any::<Vec<redrive::api::StayedMessages>>(), failed: any::<i64>(), skipped: any::<i64>(), duplicates_possible: any::<i64>(), disappeared: any::<Option<i64>>(), uncounted: any::<Option<i64>>(), returned: any::<Option<i64>>(), audited: any::<Option<i64>>(), unaudited: any::<Option<i64>>() }; } };
const _: () = { fn has(it: redrive::api::ReplaySummary) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplaySummary) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::ReplayTo as _;
const _: () = { fn check(it: &redrive::api::ReplayTo) { use redrive::api::ReplayTo as It; let _: redrive::api::ReplayTo = It::WorkQueue {  }; let _: redrive::api::ReplayTo = It::Origin {  }; let _: redrive::api::ReplayTo = It::Quarantine { 0: any::<redrive::api::Category>() }; let _: redrive::api::ReplayTo = It::ParkingLot {  }; let _: redrive::api::ReplayTo = It::Queue { 0: any::<redrive::api::TargetQueue>() }; let _: redrive::api::ReplayTo = It::Exchange { 0: any::<redrive::api::TargetExchange>() }; let _: redrive::api::ReplayTo = It::Discard {  }; let _: redrive::api::ReplayTo = It::Edited { 0: any::<redrive::api::ReplayEdit>() }; match it { It::WorkQueue { .. } | It::Origin { .. } | It::Quarantine { .. } | It::ParkingLot { .. } | It::Queue { .. } | It::Exchange { .. } | It::Discard { .. } | It::Edited { .. } => {} } } };
const _: () = { const fn call<'it>(a0: &'it redrive::api::ReplayTo) -> redrive::api::TargetKind { <redrive::api::ReplayTo>::kind(a0) } };
const _: () = { fn has(it: redrive::api::ReplayTo) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::ReplayTo) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Retry as _;
const _: () = { fn check(it: &redrive::api::Retry) { let _: redrive::api::Retry = redrive::api::Retry { mode: any::<Option<redrive::api::RetryMode>>(), delays: any::<Option<Vec<redrive::api::Duration>>>(), backoff: any::<Option<redrive::api::Backoff>>(), jitter: any::<Option<redrive::api::Jitter>>(), naming: any::<Option<redrive::api::Naming>>(), queue_type: any::<Option<redrive::api::ChosenQueueType>>(), group_size: any::<Option<i32>>(), native: any::<Option<redrive::api::NativeRetry>>() }; } };
const _: () = { fn has(it: redrive::api::Retry) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Retry) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RetryMode as _;
const _: () = { fn check(it: &redrive::api::RetryMode) { use redrive::api::RetryMode as It; match it { It::Broker | It::Application | It::Native | It::None => {} } } };
const _: () = { fn has(it: redrive::api::RetryMode) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::RetryMode) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RetryPipeline as _;
const _: () = { fn check(it: &redrive::api::RetryPipeline) { let _: redrive::api::RetryPipeline = redrive::api::RetryPipeline { metadata: any::<k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta>(), spec: any::<redrive::api::RetryPipelineSpec>(), status: any::<Option<redrive::api::RetryPipelineStatus>>() }; } };
const _: () = { fn call(a0: &str, a1: redrive::api::RetryPipelineSpec) -> redrive::api::RetryPipeline { <redrive::api::RetryPipeline>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipeline) -> bool { <redrive::api::RetryPipeline>::is_ready(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipeline) -> Option<&'it redrive::api::RecoveryStatus> { <redrive::api::RetryPipeline>::recovery_status(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipeline) -> bool { <redrive::api::RetryPipeline>::should_pause_retries(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipeline) -> bool { <redrive::api::RetryPipeline>::has_paused_retries(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipeline) -> Vec<&'it str> { <redrive::api::RetryPipeline>::dead_letter_queues(a0) } };
const _: () = { fn has(it: redrive::api::RetryPipeline) -> impl Clone + PartialEq + Send + Sync + kube::core::Resource + kube::core::crd::v1::CustomResourceExt + kube::core::object::HasSpec + kube::core::object::HasStatus + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::RetryPipeline) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RetryPipelineSpec as _;
const _: () = { fn check(it: &redrive::api::RetryPipelineSpec) { let _: redrive::api::RetryPipelineSpec = redrive::api::RetryPipelineSpec { owner: any::<Option<redrive::api::Owner>>(), broker: any::<redrive::api::Broker>(), vhost: any::<Option<String>>(), source: any::<redrive::api::Source>(), retry: any::<Option<redrive::api::Retry>>(), dead_letter: any::<Option<redrive::api::DeadLetter>>(), framework_headers: any::<Option<redrive::api::FrameworkHeaders>>(), message_key: any::<Option<redrive::api::MessageKey>>(), settings: any::<Option<redrive::api::Settings>>(), merge_policy: any::<bool>(), replay_policy: any::<Option<redrive::api::ReplayPolicy>>(), recovery: any::<Option<redrive::api::Recovery>>(), drift_policy: any::<Option<redrive::api::DriftPolicy>>(), deletion_policy: any::<Option<redrive::api::DeletionPolicy>>(), adopt: any::<bool>(), delete_adopted: any::<bool>(), suspend: any::<bool>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec, a1: &str, a2: bool) -> Option<redrive::api::DlqReplaySpec> { <redrive::api::RetryPipelineSpec>::automatic_replay(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> redrive::topology::spec::PipelineSpec { <redrive::api::RetryPipelineSpec>::to_topology(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> bool { <redrive::api::RetryPipelineSpec>::cleans_up(a0) } };
const _: () = { fn call<__S>(a0: &redrive::api::RetryPipelineSpec, a1: __S) -> Result<__S::Ok, __S::Error> where __S: serde::ser::Serializer { <redrive::api::RetryPipelineSpec>::serialize(a0, a1) } };
const _: () = { fn call<'de, __D>(a0: __D) -> Result<redrive::api::RetryPipelineSpec, __D::Error> where __D: serde::de::Deserializer<'de> { <redrive::api::RetryPipelineSpec>::deserialize(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> redrive::api::Broker { <redrive::api::RetryPipelineSpec>::broker_for_replays(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> Option<redrive::api::BreakerMode> { <redrive::api::RetryPipelineSpec>::breaker_mode(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> &'it str { <redrive::api::RetryPipelineSpec>::vhost(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> redrive::api::DriftPolicy { <redrive::api::RetryPipelineSpec>::drift_policy(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> redrive::api::DeletionPolicy { <redrive::api::RetryPipelineSpec>::deletion_policy(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> redrive::api::RetryMode { <redrive::api::RetryPipelineSpec>::mode(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> bool { <redrive::api::RetryPipelineSpec>::has_external_dlq(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec) -> String { <redrive::api::RetryPipelineSpec>::dead_letter_name(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::api::RetryPipelineSpec, a1: &redrive::topology::pipeline::Pipeline) -> Result<Option<redrive::api::ReplayRun>, Vec<redrive::topology::validate::Problem>> { <redrive::api::RetryPipelineSpec>::recovery_run(a0, a1) } };
const _: () = { fn has(it: redrive::api::RetryPipelineSpec) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::RetryPipelineSpec) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RetryPipelineStatus as _;
const _: () = { fn check(it: &redrive::api::RetryPipelineStatus) { let _: redrive::api::RetryPipelineStatus = redrive::api::RetryPipelineStatus { observed_generation: any::<Option<i64>>(), applied_generation: any::<Option<i64>>(), applied_spec: any::<Option<redrive::api::JsonObject>>(), conditions: any::<Vec<k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition>>(), broker_id: any::<Option<String>>(), broker_address_hash: any::<Option<String>>(), cluster_uid: any::<Option<String>>(), ledger: any::<Option<redrive::api::RecordedLedger>>(), collector: any::<Option<redrive::api::CollectorStatus>>(), effective: any::<Option<redrive::api::Effective>>(), inventory: any::<Vec<redrive::api::InventoryEntry>>(), inventory_uid: any::<Option<String>>(), taken_over: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), taken_over_from: any::<Option<String>>(), take_over_hash: any::<Option<String>>(), client_contract: any::<Vec<redrive::api::ContractQueue>>(), queues: any::<Vec<redrive::api::QueueDepth>>(), dead_letters_counted: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), dead_letters: any::<Option<redrive::api::DeadLetterSurvey>>(), recovery: any::<Option<redrive::api::RecoveryStatus>>(), retries_paused: any::<bool>(), drift: any::<Option<redrive::api::Drift>>(), drift_detection: any::<Option<redrive::api::DriftDetection>>(), stretched_poll_interval: any::<Option<redrive::api::Duration>>(), replays: any::<Vec<redrive::api::ReplayRecord>>(), earlier_replays: any::<Option<k8s_openapi::ByteString>>(), earlier_unapproved: any::<Option<Vec<redrive::api::HourlyMoves>>>(), pending_plan: any::<Option<redrive::api::PendingPlan>>(), unlisted_bindings: any::<Vec<redrive::api::UnlistedBinding>>(), cleanup: any::<Option<redrive::api::Cleanup>>() }; } };
const _: () = { fn has(it: redrive::api::RetryPipelineStatus) -> impl Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::RetryPipelineStatus) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::RunName as _;
const _: () = { fn check<'a>(it: &redrive::api::RunName<'a>) { let _: redrive::api::RunName<'a> = redrive::api::RunName { namespace: any::<&'a str>(), name: any::<&'a str>(), uid: any::<&'a str>() }; } };
const _: () = { fn has<'a>(it: redrive::api::RunName<'a>) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::api::SecretRef as _;
const _: () = { fn check(it: &redrive::api::SecretRef) { let _: redrive::api::SecretRef = redrive::api::SecretRef { name: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::SecretRef) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::SecretRef) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Selection as _;
const _: () = { fn check(it: &redrive::api::Selection) { let _: redrive::api::Selection = redrive::api::Selection { causes: any::<Vec<String>>(), headers: any::<std::collections::BTreeMap<String, String>>(), reasons: any::<Vec<redrive::api::DeathReason>>(), first_death_queues: any::<Vec<String>>(), routing_keys: any::<Vec<String>>(), message_ids: any::<Vec<String>>(), fingerprints: any::<Vec<String>>(), failed_after: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), failed_before: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>(), older_than: any::<Option<redrive::api::Duration>>(), newer_than: any::<Option<redrive::api::Duration>>(), expression: any::<Option<String>>(), limit: any::<Option<i64>>(), scan_limit: any::<Option<i64>>(), empty_fields: any::<Vec<String>>() }; } };
const _: () = { fn has(it: redrive::api::Selection) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Selection) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Settings as _;
const _: () = { fn check(it: &redrive::api::Settings) { use redrive::api::Settings as It; let _: redrive::api::Settings = It::Policy { 0: any::<redrive::api::PolicySettings>() }; let _: redrive::api::Settings = It::Arguments {  }; match it { It::Policy { .. } | It::Arguments { .. } => {} } } };
const _: () = { fn has(it: redrive::api::Settings) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Settings) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Severity as _;
const _: () = { fn check(it: &redrive::api::Severity) { use redrive::api::Severity as It; match it { It::Info | It::Warning | It::Error => {} } } };
const _: () = { fn has(it: redrive::api::Severity) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::Severity) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Source as _;
const _: () = { fn check(it: &redrive::api::Source) { let _: redrive::api::Source = redrive::api::Source { ownership: any::<Option<redrive::api::Ownership>>(), queue: any::<redrive::api::SourceQueue>(), exchange: any::<Option<redrive::api::SourceExchange>>(), bindings: any::<Vec<redrive::api::SourceBinding>>(), exclusive_bindings: any::<bool>(), delivery_limit: any::<Option<i32>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::Source) -> redrive::api::Ownership { <redrive::api::Source>::ownership(a0) } };
const _: () = { fn has(it: redrive::api::Source) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::Source) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::SourceBinding as _;
const _: () = { fn check(it: &redrive::api::SourceBinding) { let _: redrive::api::SourceBinding = redrive::api::SourceBinding { exchange: any::<String>(), routing_key: any::<String>(), arguments: any::<redrive::api::JsonObject>() }; } };
const _: () = { fn has(it: redrive::api::SourceBinding) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::convert::From<&'static redrive::topology::model::BindingSpec> + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::SourceBinding) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::SourceExchange as _;
const _: () = { fn check(it: &redrive::api::SourceExchange) { let _: redrive::api::SourceExchange = redrive::api::SourceExchange { name: any::<String>(), type_: any::<redrive::api::ExchangeType>() }; } };
const _: () = { fn has(it: redrive::api::SourceExchange) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::SourceExchange) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::SourceQueue as _;
const _: () = { fn check(it: &redrive::api::SourceQueue) { let _: redrive::api::SourceQueue = redrive::api::SourceQueue { name: any::<String>(), type_: any::<Option<redrive::api::ChosenQueueType>>(), max_length: any::<Option<i64>>(), max_length_bytes: any::<Option<i64>>(), max_priority: any::<Option<i32>>(), message_ttl: any::<Option<redrive::api::Duration>>(), consumer_timeout: any::<Option<redrive::api::Duration>>(), single_active_consumer: any::<bool>(), group_size: any::<Option<i32>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::api::SourceQueue) -> redrive::api::ChosenQueueType { <redrive::api::SourceQueue>::queue_type(a0) } };
const _: () = { fn has(it: redrive::api::SourceQueue) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::SourceQueue) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::SqsBroker as _;
const _: () = { fn check(it: &redrive::api::SqsBroker) { let _: &String = &it.region; let _: &Option<String> = &it.role_arn; let _: &Option<redrive::api::SecretRef> = &it.secret_ref; let _: &Vec<String> = &it.replay_targets; } };
const _: () = { fn has(it: redrive::api::SqsBroker) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::SqsBroker) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::StayReason as _;
const _: () = { fn check(it: &redrive::api::StayReason) { use redrive::api::StayReason as It; match it { It::AboveLimit | It::TooManyReplays | It::UnknownOrigin | It::Incompatible | It::Unmovable | It::Unroutable | It::HeldBack | It::NotReached | It::Unchecked => {} } } };
const _: () = { fn has(it: redrive::api::StayReason) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::StayReason) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::StayedMessages as _;
const _: () = { fn check(it: &redrive::api::StayedMessages) { let _: redrive::api::StayedMessages = redrive::api::StayedMessages { reason: any::<redrive::api::StayReason>(), count: any::<i64>() }; } };
const _: () = { fn has(it: redrive::api::StayedMessages) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::StayedMessages) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::TargetExchange as _;
const _: () = { fn check(it: &redrive::api::TargetExchange) { let _: redrive::api::TargetExchange = redrive::api::TargetExchange { name: any::<String>(), routing_key: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::TargetExchange) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::TargetExchange) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::TargetKind as _;
const _: () = { fn check(it: &redrive::api::TargetKind) { use redrive::api::TargetKind as It; match it { It::WorkQueue | It::Origin | It::Quarantine | It::ParkingLot | It::Queue | It::Exchange | It::Discard => {} } } };
const _: () = { fn has(it: redrive::api::TargetKind) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::TargetKind) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::TargetQueue as _;
const _: () = { fn check(it: &redrive::api::TargetQueue) { let _: redrive::api::TargetQueue = redrive::api::TargetQueue { name: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::TargetQueue) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::TargetQueue) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::Time as _;
use redrive::api::conditions::Time as _;

use redrive::api::UndatedMessages as _;
const _: () = { fn check(it: &redrive::api::UndatedMessages) { let _: redrive::api::UndatedMessages = redrive::api::UndatedMessages { count: any::<i64>(), digest: any::<String>() }; } };
const _: () = { fn has(it: redrive::api::UndatedMessages) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::UndatedMessages) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::UnlistedBinding as _;
const _: () = { fn check(it: &redrive::api::UnlistedBinding) { let _: redrive::api::UnlistedBinding = redrive::api::UnlistedBinding { exchange: any::<String>(), queue: any::<String>(), lost: any::<bool>() }; } };
const _: () = { fn has(it: redrive::api::UnlistedBinding) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::UnlistedBinding) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::VERSION as _;
const _: () = { fn check() { let _: &&str = &redrive::api::VERSION; } };

use redrive::api::VariantCount as _;
const _: () = { fn check(it: &redrive::api::VariantCount) { let _: &String = &it.id; let _: &Option<String> = &it.inner_type; let _: &i64 = &it.count; } };
const _: () = { fn has(it: redrive::api::VariantCount) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::convert::From<&'static redrive::replay::cause::VariantSummary> + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::api::VariantCount) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::annotations as _;

use redrive::api::annotations::ACCEPT_BROKER as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::ACCEPT_BROKER; } };

use redrive::api::annotations::ALLOW_RECREATE as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::ALLOW_RECREATE; } };

use redrive::api::annotations::AMQP_URI as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::AMQP_URI; } };

use redrive::api::annotations::BATCH as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::BATCH; } };

use redrive::api::annotations::CHANGED_BY as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::CHANGED_BY; } };

use redrive::api::annotations::CLEANUP_FINALIZER as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::CLEANUP_FINALIZER; } };

use redrive::api::annotations::GRANTS as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::GRANTS; } };

use redrive::api::annotations::HAS_RUN as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::HAS_RUN; } };

use redrive::api::annotations::OPERATOR_CONNECTION_URI as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::OPERATOR_CONNECTION_URI; } };

use redrive::api::annotations::RECOVERY_OF as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::RECOVERY_OF; } };

use redrive::api::annotations::RELEASE as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::RELEASE; } };

use redrive::api::annotations::REPLAY_FINALIZER as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::REPLAY_FINALIZER; } };

use redrive::api::annotations::REPLAY_FLOOR as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::REPLAY_FLOOR; } };

use redrive::api::annotations::REQUESTED_AT as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::REQUESTED_AT; } };

use redrive::api::annotations::TAKE_OVER as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::TAKE_OVER; } };

use redrive::api::annotations::TEST_NOW as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::TEST_NOW; } };

use redrive::api::annotations::TOPOLOGY_ALLOWED_NAMESPACES as _;
const _: () = { fn check() { let _: &&str = &redrive::api::annotations::TOPOLOGY_ALLOWED_NAMESPACES; } };

use redrive::api::conditions as _;

use redrive::api::conditions::PipelineCondition as _;
const _: () = { fn check(it: &redrive::api::conditions::PipelineCondition) { use redrive::api::conditions::PipelineCondition as It; match it { It::Ready | It::AtLeastOnce | It::Drifted | It::Suspended | It::Stalled | It::Reconciling | It::ConsumersHealthy | It::DeadLetterTopicHealthy | It::DeadLetterQueueHealthy | It::CollectorHealthy => {} } } };
const _: () = { fn check() { let _: &&'static [redrive::api::conditions::PipelineCondition] = &redrive::api::conditions::PipelineCondition::ALL; } };
const _: () = { const fn call(a0: redrive::api::conditions::PipelineCondition) -> &'static str { <redrive::api::conditions::PipelineCondition>::as_str(a0) } };
const _: () = { fn call(a0: &str) -> Option<redrive::api::conditions::PipelineCondition> { <redrive::api::conditions::PipelineCondition>::from_word(a0) } };
const _: () = { fn has(it: redrive::api::conditions::PipelineCondition) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };

use redrive::api::conditions::PipelineReason as _;
const _: () = { fn check(it: &redrive::api::conditions::PipelineReason) { use redrive::api::conditions::PipelineReason as It; match it { It::Reconciled | It::Progressing | It::BrokerUnreachable | It::Timeout | It::Unauthorized | It::Forbidden | It::TLSVerifyFailed | It::SecretNotFound | It::ClusterNotFound | It::ClusterScaledToZero | It::NamespaceNotAllowed | It::BrokerChanged | It::VhostNotFound | It::UnsupportedBroker | It::PluginMissing | It::ArgumentMismatch | It::PolicyConflict | It::PolicyShadowed | It::Conflict | It::QueueNotEmpty | It::Migrating | It::Blocked | It::DeadLettersStuck | It::ClassicQueue | It::InSync | It::DriftFound | It::NotSupportedYet | It::Suspended | It::InvalidSpec | It::AutoAcknowledging | It::Requeueing | It::Crashing | It::NotSettling | It::Inconclusive | It::Healthy | It::TopicNotFound | It::TopicCompacted | It::TopicTooSmall | It::TopicSizeLimited | It::RecordsExpiring | It::GroupNotFound | It::LedgerReplaced | It::QueueNotFound | It::QueueUnsafeToRead | It::RedrivePolicyMissing | It::NoRetries | It::RetentionTooShort | It::ConsumerNotFound | It::TerminatedMessagesLost | It::UnlimitedDeliveries | It::ShortBackOff | It::CollectorStuck | It::MessagesMissed => {} } } };
const _: () = { fn check() { let _: &&'static [redrive::api::conditions::PipelineReason] = &redrive::api::conditions::PipelineReason::ALL; } };
const _: () = { const fn call(a0: redrive::api::conditions::PipelineReason) -> &'static str { <redrive::api::conditions::PipelineReason>::as_str(a0) } };
const _: () = { fn call(a0: &str) -> Option<redrive::api::conditions::PipelineReason> { <redrive::api::conditions::PipelineReason>::from_word(a0) } };
const _: () = { fn has(it: redrive::api::conditions::PipelineReason) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };

use redrive::api::conditions::ReplayCondition as _;
const _: () = { fn check(it: &redrive::api::conditions::ReplayCondition) { use redrive::api::conditions::ReplayCondition as It; match it { It::Succeeded | It::Approved | It::Running | It::Suspended | It::Stalled | It::Reconciling | It::Audited => {} } } };
const _: () = { fn check() { let _: &&'static [redrive::api::conditions::ReplayCondition] = &redrive::api::conditions::ReplayCondition::ALL; } };
const _: () = { const fn call(a0: redrive::api::conditions::ReplayCondition) -> &'static str { <redrive::api::conditions::ReplayCondition>::as_str(a0) } };
const _: () = { fn call(a0: &str) -> Option<redrive::api::conditions::ReplayCondition> { <redrive::api::conditions::ReplayCondition>::from_word(a0) } };
const _: () = { fn has(it: redrive::api::conditions::ReplayCondition) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };

use redrive::api::conditions::ReplayReason as _;
const _: () = { fn check(it: &redrive::api::conditions::ReplayReason) { use redrive::api::conditions::ReplayReason as It; match it { It::Planning | It::AwaitingApproval | It::Approved | It::WithinBudget | It::ApprovalNotRequired | It::ApprovalExpired | It::ApprovalMismatch | It::Scheduled | It::Running | It::Paused | It::Canary | It::Stopped | It::Cancelled | It::Completed | It::CompletedWithFailures | It::MessagesReturned | It::Failed | It::AlreadyRun | It::ApprovalUnverifiable | It::ScanLimitReached | It::DeadlineExceeded | It::Unroutable | It::AuditStreamUnavailable | It::PreflightFailed | It::PipelineNotFound | It::InvalidSpec => {} } } };
const _: () = { fn check() { let _: &&'static [redrive::api::conditions::ReplayReason] = &redrive::api::conditions::ReplayReason::ALL; } };
const _: () = { const fn call(a0: redrive::api::conditions::ReplayReason) -> &'static str { <redrive::api::conditions::ReplayReason>::as_str(a0) } };
const _: () = { fn call(a0: &str) -> Option<redrive::api::conditions::ReplayReason> { <redrive::api::conditions::ReplayReason>::from_word(a0) } };
const _: () = { fn has(it: redrive::api::conditions::ReplayReason) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };
const _: () = { fn has<'de>(it: redrive::api::conditions::ReplayReason) -> impl serde::de::Deserialize<'de> { it } };

use redrive::api::crds as _;

use redrive::api::crds::all as _;
const _: () = { fn call() -> Vec<k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition> { redrive::api::crds::all() } };

use redrive::api::crds::render as _;
const _: () = { fn call() -> Result<Vec<(String, String)>, serde_yaml::Error> { redrive::api::crds::render() } };

use redrive::api::duration as _;

use redrive::api::duration::NotADuration as _;
const _: () = { fn check(it: &redrive::api::duration::NotADuration) {  } };
const _: () = { fn has(it: redrive::api::duration::NotADuration) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::api::duration::PATTERN as _;
const _: () = { fn check() { let _: &&str = &redrive::api::duration::PATTERN; } };

use redrive::broker as _;

use redrive::broker::AddressGuard as _;
use redrive::broker::guard::AddressGuard as _;
const _: () = { fn check(it: &redrive::broker::AddressGuard) {  } };
const _: () = { fn call(a0: bool, a1: impl std::iter::IntoIterator<Item = std::net::IpAddr>) -> redrive::broker::AddressGuard { <redrive::broker::AddressGuard>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::broker::AddressGuard, a1: &str) { <redrive::broker::AddressGuard>::forward(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::AddressGuard, a1: std::net::IpAddr) -> Result<(), redrive::broker::guard::AddressRefused> { <redrive::broker::AddressGuard>::check(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::AddressGuard, a1: &str) -> Result<(), redrive::broker::guard::AddressRefused> { <redrive::broker::AddressGuard>::check_literal(a0, a1) } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::AddressGuard, a1: &str, a2: u16) -> std::io::Result<Vec<std::net::SocketAddr>> { <redrive::broker::AddressGuard>::resolve(a0, a1, a2).await } };
const _: () = { fn has(it: redrive::broker::AddressGuard) -> impl Clone + Send + Sync + reqwest::dns::Resolve + std::fmt::Debug { it } };

use redrive::broker::BrokerError as _;
use redrive::broker::error::BrokerError as _;
const _: () = { fn check(it: &redrive::broker::BrokerError) { use redrive::broker::BrokerError as It; let _: redrive::broker::BrokerError = It::Unreachable { address: any::<String>(), why: any::<&'static str>(), source: any::<Option<redrive::broker::error::ErrorSource>>() }; let _: redrive::broker::BrokerError = It::Timeout { address: any::<String>(), action: any::<Option<String>>(), source: any::<Option<redrive::broker::error::ErrorSource>>() }; let _: redrive::broker::BrokerError = It::AddressRefused { address: any::<String>(), ip: any::<std::net::IpAddr>(), kind: any::<&'static str>() }; let _: redrive::broker::BrokerError = It::Unauthorized { address: any::<String>(), username: any::<String>() }; let _: redrive::broker::BrokerError = It::Forbidden { username: any::<String>(), action: any::<String>(), reason: any::<String>() }; let _: redrive::broker::BrokerError = It::Tls { address: any::<String>(), why: any::<std::borrow::Cow<'static, str>>(), source: any::<Option<redrive::broker::error::ErrorSource>>() }; let _: redrive::broker::BrokerError = It::NotRabbit { address: any::<String>(), why: any::<&'static str>() }; let _: redrive::broker::BrokerError = It::NotFound { action: any::<String>(), reason: any::<String>() }; let _: redrive::broker::BrokerError = It::VhostNotFound { vhost: any::<String>() }; let _: redrive::broker::BrokerError = It::Inequivalent { object: any::<String>(), key: any::<String>(), wanted: any::<String>(), found: any::<String>() }; let _: redrive::broker::BrokerError = It::QuotaExceeded { action: any::<String>(), reason: any::<String>() }; let _: redrive::broker::BrokerError = It::InUse { action: any::<String>() }; let _: redrive::broker::BrokerError = It::Refused { action: any::<String>(), status: any::<u16>(), reason: any::<String>() }; let _: redrive::broker::BrokerError = It::Unreadable { action: any::<String>() }; let _: redrive::broker::BrokerError = It::NotStarted { action: any::<String>() }; let _: redrive::broker::BrokerError = It::ServerError { action: any::<String>(), status: any::<u16>() }; let _: redrive::broker::BrokerError = It::Unaddressable { name: any::<String>() }; let _: redrive::broker::BrokerError = It::Unlistable { vhost: any::<String>() }; let _: redrive::broker::BrokerError = It::Setup { address: any::<String>(), source: any::<Option<redrive::broker::error::ErrorSource>>() }; match it { It::Unreachable { .. } | It::Timeout { .. } | It::AddressRefused { .. } | It::Unauthorized { .. } | It::Forbidden { .. } | It::Tls { .. } | It::NotRabbit { .. } | It::NotFound { .. } | It::VhostNotFound { .. } | It::Inequivalent { .. } | It::QuotaExceeded { .. } | It::InUse { .. } | It::Refused { .. } | It::Unreadable { .. } | It::NotStarted { .. } | It::ServerError { .. } | It::Unaddressable { .. } | It::Unlistable { .. } | It::TermOver | It::Setup { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::BrokerError) -> bool { <redrive::broker::BrokerError>::is_transient(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::BrokerError) -> bool { <redrive::broker::BrokerError>::can_pass(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::BrokerError) -> bool { <redrive::broker::BrokerError>::concerns_connection(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::BrokerError) -> &'static str { <redrive::broker::BrokerError>::reason(a0) } };
const _: () = { fn has(it: redrive::broker::BrokerError) -> impl Clone + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };
const _: () = { fn has(it: redrive::broker::replay::examine::ExamineError) -> impl std::convert::From<redrive::broker::BrokerError> { it } };
const _: () = { fn has(it: redrive::broker::events::EventsError) -> impl std::convert::From<redrive::broker::BrokerError> { it } };
const _: () = { fn has(it: redrive::broker::moving::MoveError) -> impl std::convert::From<redrive::broker::BrokerError> { it } };

use redrive::broker::BrokerMeter as _;
const _: () = { fn check(it: &redrive::broker::BrokerMeter) {  } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::BrokerMeter, a1: &mut prometheus_client::registry::Registry) { <redrive::broker::BrokerMeter>::register(a0, a1) } };
const _: () = { fn has(it: redrive::broker::BrokerMeter) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::Credentials as _;
use redrive::broker::connection::Credentials as _;
const _: () = { fn check(it: &redrive::broker::Credentials) { let _: redrive::broker::Credentials = redrive::broker::Credentials { username: any::<String>(), password: any::<String>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::Credentials) -> Option<&'it str> { <redrive::broker::Credentials>::token(a0) } };
const _: () = { fn has(it: redrive::broker::Credentials) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::Declared as _;
const _: () = { fn check(it: &redrive::broker::Declared) { use redrive::broker::Declared as It; match it { It::Created | It::Existed => {} } } };
const _: () = { fn has(it: redrive::broker::Declared) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::Endpoint as _;
use redrive::broker::connection::Endpoint as _;
const _: () = { fn check(it: &redrive::broker::Endpoint) { let _: redrive::broker::Endpoint = redrive::broker::Endpoint { management: any::<redrive::broker::connection::BrokerAddress>(), path_prefix: any::<String>(), amqp: any::<redrive::broker::connection::BrokerAddress>(), credentials: any::<redrive::broker::Credentials>(), ca: any::<Option<Vec<u8>>>(), identity: any::<Option<redrive::broker::connection::ClientCertificate>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::Endpoint) -> String { <redrive::broker::Endpoint>::amqp_address(a0) } };
const _: () = { fn call(a0: &std::collections::BTreeMap<String, Vec<u8>>) -> Result<redrive::broker::Endpoint, redrive::broker::EndpointError> { <redrive::broker::Endpoint>::from_secret(a0) } };
const _: () = { fn call(a0: redrive::broker::connection::EndpointParts<'_>) -> Result<redrive::broker::Endpoint, redrive::broker::EndpointError> { <redrive::broker::Endpoint>::new(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::Endpoint) -> String { <redrive::broker::Endpoint>::base_url(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::Endpoint) -> String { <redrive::broker::Endpoint>::fingerprint(a0) } };
const _: () = { fn has(it: redrive::broker::Endpoint) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::EndpointError as _;
use redrive::broker::connection::EndpointError as _;
const _: () = { fn check(it: &redrive::broker::EndpointError) { use redrive::broker::EndpointError as It; let _: redrive::broker::EndpointError = It::Missing { key: any::<&'static str>(), advice: any::<&'static str>() }; let _: redrive::broker::EndpointError = It::Invalid { key: any::<&'static str>(), problem: any::<&'static str>(), advice: any::<&'static str>() }; match it { It::Missing { .. } | It::Invalid { .. } => {} } } };
const _: () = { fn has(it: redrive::broker::EndpointError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::broker::ListedQueue as _;
const _: () = { fn check(it: &redrive::broker::ListedQueue) { let _: redrive::broker::ListedQueue = redrive::broker::ListedQueue { vhost: any::<String>(), name: any::<String>(), messages: any::<Option<i64>>() }; } };
const _: () = { fn has(it: redrive::broker::ListedQueue) -> impl Clone + Send + Sync + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::broker::ListedQueue) -> impl serde::de::Deserialize<'de> { it } };

use redrive::broker::Management as _;
use redrive::broker::management::Management as _;
const _: () = { fn check(it: &redrive::broker::Management) {  } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<std::collections::BTreeMap<String, redrive::topology::consumers::QueueCounts>, redrive::broker::BrokerError> { <redrive::broker::Management>::queue_counts(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str) -> Result<Option<redrive::topology::consumers::QueueCounts>, redrive::broker::BrokerError> { <redrive::broker::Management>::counts_of(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str) -> Result<Option<Vec<redrive::topology::consumers::Consumer>>, redrive::broker::BrokerError> { <redrive::broker::Management>::consumers_of(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management) -> Result<Vec<redrive::broker::ListedQueue>, redrive::broker::BrokerError> { <redrive::broker::Management>::list_queues(a0).await } };
const _: () = { fn call(a0: &redrive::broker::Endpoint, a1: redrive::broker::AddressGuard) -> Result<redrive::broker::Management, redrive::broker::BrokerError> { <redrive::broker::Management>::new(a0, a1) } };
const _: () = { fn call(a0: &redrive::broker::Endpoint, a1: redrive::broker::AddressGuard, a2: redrive::broker::management::WriteSupervision) -> Result<redrive::broker::Management, redrive::broker::BrokerError> { <redrive::broker::Management>::supervised(a0, a1, a2) } };
const _: () = { fn call(a0: &redrive::broker::Endpoint, a1: redrive::broker::AddressGuard, a2: usize, a3: std::time::Duration) -> Result<redrive::broker::Management, redrive::broker::BrokerError> { <redrive::broker::Management>::with_limits(a0, a1, a2, a3) } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management) -> Result<redrive::broker::Overview, redrive::broker::BrokerError> { <redrive::broker::Management>::overview(a0).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management) -> Result<Option<String>, redrive::broker::BrokerError> { <redrive::broker::Management>::internal_cluster_id(a0).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management) -> Result<redrive::broker::WhoAmI, redrive::broker::BrokerError> { <redrive::broker::Management>::whoami(a0).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<bool, redrive::broker::BrokerError> { <redrive::broker::Management>::vhost_exists(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str) -> Result<Option<redrive::broker::QueueTotals>, redrive::broker::BrokerError> { <redrive::broker::Management>::queue_totals(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str) -> Result<Option<i64>, redrive::broker::BrokerError> { <redrive::broker::Management>::depth(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management) -> Result<Vec<String>, redrive::broker::BrokerError> { <redrive::broker::Management>::alarms(a0).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<bool, redrive::broker::BrokerError> { <redrive::broker::Management>::has_amqp10_clients(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str) -> Result<Vec<String>, redrive::broker::BrokerError> { <redrive::broker::Management>::members_down(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: std::collections::BTreeSet<String>) -> Result<std::collections::BTreeMap<String, redrive::topology::observed::Leaderless>, redrive::broker::BrokerError> { <redrive::broker::Management>::leaderless(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &redrive::broker::ObjectNames) -> Result<redrive::topology::observed::Observed, redrive::broker::BrokerError> { <redrive::broker::Management>::read_objects(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &std::collections::BTreeSet<String>, a3: &mut redrive::topology::observed::Observed) -> Result<(), redrive::broker::BrokerError> { <redrive::broker::Management>::add_totals(a0, a1, a2, a3).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<redrive::topology::observed::Observed, redrive::broker::BrokerError> { <redrive::broker::Management>::snapshot(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<redrive::topology::observed::Observed, redrive::broker::BrokerError> { <redrive::broker::Management>::declarations(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<std::collections::BTreeMap<String, redrive::topology::import::QueueTraffic>, redrive::broker::BrokerError> { <redrive::broker::Management>::traffic(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &std::collections::BTreeSet<String>) -> Result<std::collections::BTreeMap<String, redrive::topology::import::QueueTraffic>, redrive::broker::BrokerError> { <redrive::broker::Management>::traffic_of(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<redrive::broker::VhostConsumers, redrive::broker::BrokerError> { <redrive::broker::Management>::consumers(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &std::collections::BTreeSet<String>) -> Result<std::collections::BTreeMap<String, u64>, redrive::broker::BrokerError> { <redrive::broker::Management>::consumer_counts(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<std::collections::BTreeMap<String, i64>, redrive::broker::BrokerError> { <redrive::broker::Management>::waiting(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<std::collections::BTreeMap<String, i64>, redrive::broker::BrokerError> { <redrive::broker::Management>::delayed(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<Option<redrive::topology::model::QueueType>, redrive::broker::BrokerError> { <redrive::broker::Management>::default_queue_type(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str) -> Result<Option<usize>, redrive::broker::BrokerError> { <redrive::broker::Management>::max_queues(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &redrive::topology::model::Queue) -> Result<redrive::broker::Declared, redrive::broker::BrokerError> { <redrive::broker::Management>::put_queue(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &redrive::topology::model::Exchange) -> Result<redrive::broker::Declared, redrive::broker::BrokerError> { <redrive::broker::Management>::put_exchange(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &redrive::topology::model::Policy) -> Result<redrive::broker::Declared, redrive::broker::BrokerError> { <redrive::broker::Management>::put_policy(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &redrive::topology::model::Policy) -> Result<(), redrive::broker::BrokerError> { <redrive::broker::Management>::put_provisional_policy(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str) -> Result<(), redrive::broker::BrokerError> { <redrive::broker::Management>::detach_policy(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &redrive::topology::model::Binding) -> Result<(), redrive::broker::BrokerError> { <redrive::broker::Management>::bind(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &redrive::topology::model::Binding) -> Result<redrive::broker::Removed, redrive::broker::BrokerError> { <redrive::broker::Management>::unbind(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str) -> Result<redrive::broker::Removed, redrive::broker::BrokerError> { <redrive::broker::Management>::delete_policy(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str, a3: bool) -> Result<redrive::broker::Removed, redrive::broker::BrokerError> { <redrive::broker::Management>::delete_exchange(a0, a1, a2, a3).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::Management, a1: &str, a2: &str) -> Result<redrive::broker::Removed, redrive::broker::BrokerError> { <redrive::broker::Management>::delete_queue(a0, a1, a2).await } };
const _: () = { fn has(it: redrive::broker::Management) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::MessageSink as _;
const _: () = { struct It; impl redrive::broker::MessageSink for It { fn take(self: &mut Self, message: redrive::replay::message::Message) -> impl std::future::Future<Output = ()> { async { any() } } } };

use redrive::broker::ObjectNames as _;
const _: () = { fn check(it: &redrive::broker::ObjectNames) { let _: redrive::broker::ObjectNames = redrive::broker::ObjectNames { queues: any::<std::collections::BTreeSet<String>>(), exchanges: any::<std::collections::BTreeSet<String>>(), closed: any::<std::collections::BTreeSet<String>>() }; } };
const _: () = { fn has(it: redrive::broker::ObjectNames) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::Overview as _;
use redrive::broker::management::Overview as _;
const _: () = { fn check(it: &redrive::broker::Overview) { let _: redrive::broker::Overview = redrive::broker::Overview { facts: any::<redrive::topology::observed::BrokerFacts>(), version: any::<String>(), cluster_name: any::<String>(), statistics_disabled: any::<bool>() }; } };
const _: () = { fn has(it: redrive::broker::Overview) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::QueueTotals as _;
use redrive::broker::management::QueueTotals as _;
const _: () = { fn check(it: &redrive::broker::QueueTotals) { let _: redrive::broker::QueueTotals = redrive::broker::QueueTotals { totals: any::<redrive::topology::observed::Totals>(), dead_lettering: any::<Option<i64>>(), delayed: any::<Option<i64>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::QueueTotals) -> bool { <redrive::broker::QueueTotals>::says_empty(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::QueueTotals) -> Option<i64> { <redrive::broker::QueueTotals>::waiting_dead_letters(a0) } };
const _: () = { fn has(it: redrive::broker::QueueTotals) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::ReadingConnection as _;
const _: () = { fn check(it: &redrive::broker::ReadingConnection) {  } };
const _: () = { async fn call(a0: &redrive::broker::Endpoint, a1: &redrive::broker::AddressGuard, a2: &str, a3: &str) -> Result<redrive::broker::ReadingConnection, redrive::broker::BrokerError> { <redrive::broker::ReadingConnection>::open(a0, a1, a2, a3).await } };
const _: () = { fn has(it: redrive::broker::ReadingConnection) -> impl Send + Sync + std::ops::Deref + std::ops::Drop { it } };

use redrive::broker::Removed as _;
const _: () = { fn check(it: &redrive::broker::Removed) { use redrive::broker::Removed as It; match it { It::Gone | It::Absent => {} } } };
const _: () = { fn has(it: redrive::broker::Removed) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::TopologyClient as _;
const _: () = { fn check(it: &redrive::broker::TopologyClient) {  } };
const _: () = { async fn call(a0: &redrive::broker::Endpoint, a1: &redrive::broker::AddressGuard, a2: &str) -> Result<redrive::broker::TopologyClient, redrive::broker::BrokerError> { <redrive::broker::TopologyClient>::open(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::TopologyClient, a1: &redrive::topology::model::Destination, a2: &redrive::broker::Management) -> Result<(), redrive::broker::BrokerError> { <redrive::broker::TopologyClient>::delete(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::TopologyClient, a1: &redrive::topology::model::Binding, a2: bool, a3: &redrive::broker::Management) -> bool { <redrive::broker::TopologyClient>::set_binding(a0, a1, a2, a3).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::TopologyClient) { <redrive::broker::TopologyClient>::close(a0).await } };
const _: () = { fn has(it: redrive::broker::TopologyClient) -> impl Send + Sync { it } };

use redrive::broker::VhostConsumers as _;
const _: () = { fn check(it: &redrive::broker::VhostConsumers) { let _: redrive::broker::VhostConsumers = redrive::broker::VhostConsumers { users: any::<std::collections::BTreeMap<String, std::collections::BTreeSet<String>>>(), counts: any::<Option<std::collections::BTreeMap<String, u64>>>() }; } };
const _: () = { fn has(it: redrive::broker::VhostConsumers) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::WhoAmI as _;
use redrive::broker::management::WhoAmI as _;
const _: () = { fn check(it: &redrive::broker::WhoAmI) { let _: redrive::broker::WhoAmI = redrive::broker::WhoAmI { name: any::<String>(), tags: any::<std::collections::BTreeSet<String>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::WhoAmI) -> bool { <redrive::broker::WhoAmI>::sees_connections(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::WhoAmI) -> bool { <redrive::broker::WhoAmI>::may_write_policies(a0) } };
const _: () = { fn has(it: redrive::broker::WhoAmI) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::amqp as _;

use redrive::broker::amqp::PassiveDeclaration as _;
const _: () = { fn check(it: &redrive::broker::amqp::PassiveDeclaration) { let _: redrive::broker::amqp::PassiveDeclaration = redrive::broker::amqp::PassiveDeclaration { ready: any::<u32>(), consumers: any::<u32>() }; } };
const _: () = { fn has(it: redrive::broker::amqp::PassiveDeclaration) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::amqp::SMALL_FRAME as _;
const _: () = { fn check() { let _: &u32 = &redrive::broker::amqp::SMALL_FRAME; } };

use redrive::broker::amqp::connect as _;
const _: () = { async fn call(a0: &redrive::broker::Endpoint, a1: &redrive::broker::AddressGuard, a2: &str, a3: &str) -> Result<lapin::Connection, redrive::broker::BrokerError> { redrive::broker::amqp::connect(a0, a1, a2, a3).await } };

use redrive::broker::amqp::connect_small as _;
const _: () = { async fn call(a0: &redrive::broker::Endpoint, a1: &redrive::broker::AddressGuard, a2: &str, a3: &str, a4: u32) -> Result<lapin::Connection, redrive::broker::BrokerError> { redrive::broker::amqp::connect_small(a0, a1, a2, a3, a4).await } };

use redrive::broker::amqp::declared as _;
const _: () = { async fn call(a0: &lapin::Connection, a1: &redrive::broker::Endpoint, a2: &str, a3: &str) -> Result<Option<redrive::broker::amqp::PassiveDeclaration>, redrive::broker::BrokerError> { redrive::broker::amqp::declared(a0, a1, a2, a3).await } };

use redrive::broker::amqp::declared_all as _;
const _: () = { async fn call(a0: &lapin::Connection, a1: &redrive::broker::Endpoint, a2: &str, a3: Vec<String>) -> Vec<(String, Result<Option<redrive::broker::amqp::PassiveDeclaration>, redrive::broker::BrokerError>)> { redrive::broker::amqp::declared_all(a0, a1, a2, a3).await } };

use redrive::broker::amqp::ready_count as _;
const _: () = { async fn call(a0: &lapin::Connection, a1: &redrive::broker::Endpoint, a2: &str, a3: &str) -> Result<Option<u32>, redrive::broker::BrokerError> { redrive::broker::amqp::ready_count(a0, a1, a2, a3).await } };

use redrive::broker::connection as _;

use redrive::broker::connection::BrokerAddress as _;
const _: () = { fn check(it: &redrive::broker::connection::BrokerAddress) { let _: redrive::broker::connection::BrokerAddress = redrive::broker::connection::BrokerAddress { tls: any::<bool>(), host: any::<String>(), port: any::<u16>() }; } };
const _: () = { fn has(it: redrive::broker::connection::BrokerAddress) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::broker::connection::ClientCertificate as _;
const _: () = { fn check(it: &redrive::broker::connection::ClientCertificate) { let _: redrive::broker::connection::ClientCertificate = redrive::broker::connection::ClientCertificate { chain: any::<Vec<u8>>(), key: any::<Vec<u8>>() }; } };
const _: () = { fn has(it: redrive::broker::connection::ClientCertificate) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::connection::EndpointParts as _;
const _: () = { fn check<'a>(it: &redrive::broker::connection::EndpointParts<'a>) { let _: redrive::broker::connection::EndpointParts<'a> = redrive::broker::connection::EndpointParts { uri: any::<&'a str>(), amqp_uri: any::<Option<&'a str>>(), username: any::<&'a str>(), password: any::<&'a str>(), ca: any::<Option<&'a [u8]>>(), certificate: any::<Option<&'a [u8]>>(), key: any::<Option<&'a [u8]>>() }; } };
const _: () = { fn has<'a>(it: redrive::broker::connection::EndpointParts<'a>) -> impl Clone + Copy + Default + Send + Sync { it } };

use redrive::broker::error as _;

use redrive::broker::error::ErrorSource as _;
use redrive::broker::error::Cause as _;
const _: () = { fn check(it: &redrive::broker::error::ErrorSource) { let _: &std::sync::Arc<dyn std::error::Error + Send + Sync> = it; } };

use redrive::broker::events as _;

use redrive::broker::events::EXCHANGE as _;
const _: () = { fn check() { let _: &&str = &redrive::broker::events::EXCHANGE; } };

use redrive::broker::events::EventConsumer as _;
const _: () = { fn check(it: &redrive::broker::events::EventConsumer) {  } };
const _: () = { async fn call(a0: &redrive::broker::Endpoint, a1: &redrive::broker::AddressGuard, a2: &str) -> Result<redrive::broker::events::EventConsumer, redrive::broker::events::EventsError> { <redrive::broker::events::EventConsumer>::open(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it mut redrive::broker::events::EventConsumer) -> Result<redrive::broker::events::ReceivedEvents, redrive::broker::events::EventsError> { <redrive::broker::events::EventConsumer>::next(a0).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::events::EventConsumer) -> Result<(), redrive::broker::events::EventsError> { <redrive::broker::events::EventConsumer>::check(a0).await } };
const _: () = { fn has(it: redrive::broker::events::EventConsumer) -> impl Send + Sync { it } };

use redrive::broker::events::EventsError as _;
const _: () = { fn check(it: &redrive::broker::events::EventsError) { use redrive::broker::events::EventsError as It; let _: redrive::broker::events::EventsError = It::NoExchange { vhost: any::<String>() }; let _: redrive::broker::events::EventsError = It::Forbidden { user: any::<String>(), vhost: any::<String>() }; let _: redrive::broker::events::EventsError = It::Broker { 0: any::<redrive::broker::BrokerError>() }; match it { It::NoExchange { .. } | It::Forbidden { .. } | It::NotPublished | It::Broker { .. } => {} } } };
const _: () = { fn has(it: redrive::broker::events::EventsError) -> impl Clone + Send + Sync + std::convert::From<redrive::broker::BrokerError> + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::broker::events::KEPT as _;
const _: () = { fn check() { let _: &u32 = &redrive::broker::events::KEPT; } };

use redrive::broker::events::PREFETCH as _;
const _: () = { fn check() { let _: &u16 = &redrive::broker::events::PREFETCH; } };

use redrive::broker::events::ReceivedEvents as _;
const _: () = { fn check(it: &redrive::broker::events::ReceivedEvents) { let _: redrive::broker::events::ReceivedEvents = redrive::broker::events::ReceivedEvents { events: any::<Vec<redrive::topology::changes::BrokerEvent>>(), complete: any::<bool>() }; } };
const _: () = { fn has(it: redrive::broker::events::ReceivedEvents) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::guard as _;

use redrive::broker::guard::AddressRefused as _;
const _: () = { fn check(it: &redrive::broker::guard::AddressRefused) { let _: redrive::broker::guard::AddressRefused = redrive::broker::guard::AddressRefused { address: any::<std::net::IpAddr>(), kind: any::<&'static str>() }; } };
const _: () = { fn has(it: redrive::broker::guard::AddressRefused) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::broker::is_loggable as _;
const _: () = { fn call(a0: &tracing::Metadata<'_>) -> bool { redrive::broker::is_loggable(a0) } };

use redrive::broker::management as _;

use redrive::broker::management::IN_FLIGHT as _;
const _: () = { fn check() { let _: &usize = &redrive::broker::management::IN_FLIGHT; } };

use redrive::broker::management::WriteSupervision as _;
use redrive::broker::WriteSupervision as _;
const _: () = { fn check(it: &redrive::broker::management::WriteSupervision) { let _: redrive::broker::management::WriteSupervision = redrive::broker::management::WriteSupervision { term: any::<redrive::ops::term::Term>(), meter: any::<redrive::broker::BrokerMeter>() }; } };
const _: () = { fn has(it: redrive::broker::management::WriteSupervision) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::moving as _;

use redrive::broker::moving::MoveError as _;
const _: () = { fn check(it: &redrive::broker::moving::MoveError) { use redrive::broker::moving::MoveError as It; let _: redrive::broker::moving::MoveError = It::Broker { 0: any::<redrive::broker::BrokerError>() }; let _: redrive::broker::moving::MoveError = It::NotTaken { to: any::<String>() }; match it { It::Broker { .. } | It::NotTaken { .. } | It::TooLong => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::moving::MoveError) -> bool { <redrive::broker::moving::MoveError>::is_source_gone(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::moving::MoveError) -> bool { <redrive::broker::moving::MoveError>::is_permanent(a0) } };
const _: () = { fn has(it: redrive::broker::moving::MoveError) -> impl Clone + Send + Sync + std::convert::From<redrive::broker::BrokerError> + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::broker::moving::WINDOW as _;
const _: () = { fn check() { let _: &u16 = &redrive::broker::moving::WINDOW; } };

use redrive::broker::moving::move_all as _;
const _: () = { async fn call(a0: &redrive::broker::Endpoint, a1: &redrive::broker::AddressGuard, a2: &str, a3: &redrive::topology::plan::Move, a4: &tokio_util::sync::CancellationToken) -> Result<u64, redrive::broker::moving::MoveError> { redrive::broker::moving::move_all(a0, a1, a2, a3, a4).await } };

use redrive::broker::replay as _;

use redrive::broker::replay::Assignment as _;
const _: () = { fn check<J>(it: &redrive::broker::replay::Assignment<J>) { let _: redrive::broker::replay::Assignment<J> = redrive::broker::replay::Assignment { from: any::<redrive::broker::replay::ReplayedQueue>(), target: any::<redrive::replay::run::ReplayTarget>(), replay_exchange: any::<Option<String>>(), classifier: any::<J>(), limits: any::<redrive::replay::run::Limits>(), checkpoint: any::<Option<redrive::replay::outcome::Checkpoint>>(), planned: any::<Option<redrive::replay::run::RunFence>>(), watched: any::<Option<String>>(), sets_consumer_timeout: any::<bool>(), request: any::<String>() }; } };
const _: () = { fn has<J>(it: redrive::broker::replay::Assignment<J>) -> impl Send where J: Send { it } };
const _: () = { fn has<J>(it: redrive::broker::replay::Assignment<J>) -> impl Sync where J: Sync { it } };

use redrive::broker::replay::Journal as _;
const _: () = { struct It; impl redrive::broker::replay::Journal for It { fn keeps_records(self: &Self) -> bool { any() } fn record(self: &Self, entries: Vec<redrive::broker::replay::MovedMessage>) -> impl std::future::Future<Output = Result<(), String>> + Send { async { any() } } fn checkpoint(self: &Self, checkpoint: redrive::replay::outcome::Checkpoint) -> impl std::future::Future<Output = Result<(), String>> + Send { async { any() } } } };

use redrive::broker::replay::MessageClassifier as _;
use redrive::replay::classifier::MessageClassifier as _;
const _: () = { struct It; impl redrive::broker::replay::MessageClassifier for It { fn prepare(self: &Self, _message: &mut redrive::replay::message::Message) { any() } fn classify(self: &mut Self, message: redrive::replay::message::Message, fence: redrive::replay::run::RunFence) -> redrive::replay::run::MessageDecision { any() } fn take_edit(self: &mut Self) -> Option<redrive::replay::edit::AppliedEdit> { any() } } };

use redrive::broker::replay::MovedMessage as _;
const _: () = { fn check(it: &redrive::broker::replay::MovedMessage) { let _: redrive::broker::replay::MovedMessage = redrive::broker::replay::MovedMessage { message: any::<std::sync::Arc<redrive::replay::message::Message>>(), target: any::<Option<(String, String)>>(), fingerprint: any::<Option<redrive::replay::fingerprint::Fingerprint>>(), replay_id: any::<Option<String>>(), edit: any::<Option<redrive::replay::edit::EditRecord>>(), time: any::<u64>() }; } };
const _: () = { fn has(it: redrive::broker::replay::MovedMessage) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::replay::ReplayControls as _;
use redrive::replay::run::ReplayControls as _;
const _: () = { fn check(it: &redrive::broker::replay::ReplayControls) { let _: redrive::broker::replay::ReplayControls = redrive::broker::replay::ReplayControls { pace: any::<redrive::replay::run::RunPace>(), guard: any::<redrive::replay::run::RunGuard>(), pause: any::<Option<String>>(), cancel: any::<bool>() }; } };
const _: () = { fn has(it: redrive::broker::replay::ReplayControls) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::replay::ReplayedQueue as _;
use redrive::broker::replay::ReplaySource as _;
const _: () = { fn check(it: &redrive::broker::replay::ReplayedQueue) { let _: redrive::broker::replay::ReplayedQueue = redrive::broker::replay::ReplayedQueue { endpoint: any::<std::sync::Arc<redrive::broker::Endpoint>>(), guard: any::<redrive::broker::AddressGuard>(), vhost: any::<String>(), queue: any::<String>() }; } };
const _: () = { fn has(it: redrive::broker::replay::ReplayedQueue) -> impl Clone + Send + Sync { it } };

use redrive::broker::replay::RunReport as _;
const _: () = { fn check(it: &redrive::broker::replay::RunReport) { let _: redrive::broker::replay::RunReport = redrive::broker::replay::RunReport { activity: any::<redrive::replay::outcome::Activity>(), has_released_queue: any::<bool>(), fence: any::<Option<redrive::replay::run::RunFence>>(), counts: any::<redrive::replay::outcome::Counts>(), rate: any::<f64>(), is_connecting: any::<bool>(), next_test: any::<Option<jiff::Timestamp>>(), returned: any::<u64>() }; } };
const _: () = { fn has(it: redrive::broker::replay::RunReport) -> impl Clone + Default + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::replay::convert as _;
use redrive::broker::convert as _;

use redrive::broker::replay::convert::TooLong as _;
use redrive::broker::convert::TooLong as _;
const _: () = { fn check(it: &redrive::broker::replay::convert::TooLong) { let _: redrive::broker::replay::convert::TooLong = redrive::broker::replay::convert::TooLong {  }; } };
const _: () = { fn has(it: redrive::broker::replay::convert::TooLong) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::replay::convert::message as _;
use redrive::broker::convert::message as _;
const _: () = { fn call(a0: lapin::message::Delivery) -> redrive::replay::message::Message { redrive::broker::replay::convert::message(a0) } };

use redrive::broker::replay::convert::properties as _;
use redrive::broker::convert::properties as _;
const _: () = { fn call(a0: &lapin::BasicProperties) -> redrive::replay::message::Properties { redrive::broker::replay::convert::properties(a0) } };

use redrive::broker::replay::convert::short as _;
use redrive::broker::convert::short as _;
const _: () = { fn call(a0: String) -> Result<lapin::types::ShortString, redrive::broker::replay::convert::TooLong> { redrive::broker::replay::convert::short(a0) } };

use redrive::broker::replay::convert::to_properties as _;
use redrive::broker::convert::to_properties as _;
const _: () = { fn call(a0: redrive::replay::message::Properties) -> Result<lapin::BasicProperties, redrive::broker::replay::convert::TooLong> { redrive::broker::replay::convert::to_properties(a0) } };

use redrive::broker::replay::examine as _;

use redrive::broker::replay::examine::Examination as _;
use redrive::broker::replay::queue_read::QueueRead as _;
const _: () = { fn check<'a>(it: &redrive::broker::replay::examine::Examination<'a>) { let _: redrive::broker::replay::examine::Examination<'a> = redrive::broker::replay::examine::Examination { connection: any::<&'a redrive::broker::ReadingConnection>(), endpoint: any::<&'a redrive::broker::Endpoint>(), vhost: any::<&'a str>(), queue: any::<&'a str>(), limit: any::<u64>(), consumer_timeout: any::<Option<std::time::Duration>>(), appends_requeued: any::<bool>(), stop: any::<&'a tokio_util::sync::CancellationToken>() }; } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::replay::examine::Examination<'_>, a1: &mut impl redrive::broker::MessageSink) -> Result<u64, redrive::broker::replay::examine::ExamineError> { <redrive::broker::replay::examine::Examination<'_>>::run(a0, a1).await } };
const _: () = { fn has<'a>(it: redrive::broker::replay::examine::Examination<'a>) -> impl Clone + Copy + Send + Sync { it } };

use redrive::broker::replay::examine::ExamineError as _;
use redrive::broker::replay::queue_read::ScanError as _;
const _: () = { fn check(it: &redrive::broker::replay::examine::ExamineError) { use redrive::broker::replay::examine::ExamineError as It; let _: redrive::broker::replay::examine::ExamineError = It::Ended { queue: any::<String>() }; let _: redrive::broker::replay::examine::ExamineError = It::Exclusive { queue: any::<String>() }; let _: redrive::broker::replay::examine::ExamineError = It::Stalled { queue: any::<String>() }; let _: redrive::broker::replay::examine::ExamineError = It::Missing { queue: any::<String>() }; let _: redrive::broker::replay::examine::ExamineError = It::Unavailable { queue: any::<String>() }; let _: redrive::broker::replay::examine::ExamineError = It::Failed { 0: any::<String>() }; let _: redrive::broker::replay::examine::ExamineError = It::Unsafe { 0: any::<String>() }; let _: redrive::broker::replay::examine::ExamineError = It::Broker { 0: any::<redrive::broker::BrokerError>() }; match it { It::Ended { .. } | It::Exclusive { .. } | It::Stalled { .. } | It::Missing { .. } | It::Unavailable { .. } | It::Cancelled | It::Failed { .. } | It::Unsafe { .. } | It::Broker { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::replay::examine::ExamineError) -> bool { <redrive::broker::replay::examine::ExamineError>::can_pass(a0) } };
const _: () = { fn has(it: redrive::broker::replay::examine::ExamineError) -> impl Clone + Send + Sync + std::convert::From<redrive::broker::BrokerError> + std::convert::From<redrive::replay::selection::ExpressionError> + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::broker::replay::examine::HOLD as _;
use redrive::broker::replay::scanner::CONSUMER_TIMEOUT as _;
const _: () = { fn check() { let _: &std::time::Duration = &redrive::broker::replay::examine::HOLD; } };

use redrive::broker::replay::lock as _;

use redrive::broker::replay::lock::acquire as _;
const _: () = { async fn call(a0: &lapin::Connection, a1: &redrive::broker::Endpoint, a2: &str, a3: &str) -> Result<(), redrive::broker::BrokerError> { redrive::broker::replay::lock::acquire(a0, a1, a2, a3).await } };

use redrive::broker::replay::lock::unlock as _;
const _: () = { async fn call(a0: &lapin::Connection, a1: &str) { redrive::broker::replay::lock::unlock(a0, a1).await } };

use redrive::broker::replay::preflight as _;

use redrive::broker::replay::preflight::PreflightReader as _;
const _: () = { fn check<'a>(it: &redrive::broker::replay::preflight::PreflightReader<'a>) { let _: redrive::broker::replay::preflight::PreflightReader<'a> = redrive::broker::replay::preflight::PreflightReader { management: any::<&'a redrive::broker::Management>(), connection: any::<&'a redrive::broker::ReadingConnection>(), endpoint: any::<&'a redrive::broker::Endpoint>(), vhost: any::<&'a str>() }; } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::replay::preflight::PreflightReader<'_>, a1: &str, a2: &str) -> Result<Option<String>, redrive::broker::BrokerError> { <redrive::broker::replay::preflight::PreflightReader<'_>>::replay_exchange_problem(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::replay::preflight::PreflightReader<'_>, a1: &redrive::topology::observed::BrokerFacts, a2: redrive::broker::replay::preflight::TouchedObjects<'_>) -> Result<redrive::replay::plan::facts::PreflightFacts, redrive::broker::BrokerError> { <redrive::broker::replay::preflight::PreflightReader<'_>>::facts(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::replay::preflight::PreflightReader<'_>, a1: &str) -> Result<Option<redrive::replay::plan::facts::QueueFacts>, redrive::broker::BrokerError> { <redrive::broker::replay::preflight::PreflightReader<'_>>::queue(a0, a1).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::replay::preflight::PreflightReader<'_>, a1: &str, a2: &str) -> Result<redrive::replay::plan::failure_route::FailureRoute, redrive::broker::BrokerError> { <redrive::broker::replay::preflight::PreflightReader<'_>>::failure_route(a0, a1, a2).await } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::replay::preflight::PreflightReader<'_>, a1: &str, a2: &str) -> Result<Option<String>, redrive::broker::BrokerError> { <redrive::broker::replay::preflight::PreflightReader<'_>>::return_exchange_problem(a0, a1, a2).await } };
const _: () = { fn has<'a>(it: redrive::broker::replay::preflight::PreflightReader<'a>) -> impl Clone + Copy + Send + Sync { it } };

use redrive::broker::replay::preflight::TouchedObjects as _;
const _: () = { fn check<'a>(it: &redrive::broker::replay::preflight::TouchedObjects<'a>) { let _: redrive::broker::replay::preflight::TouchedObjects<'a> = redrive::broker::replay::preflight::TouchedObjects { from: any::<&'a str>(), target: any::<&'a redrive::replay::run::ReplayTarget>(), limit_queue: any::<Option<&'a str>>() }; } };
const _: () = { fn has<'a>(it: redrive::broker::replay::preflight::TouchedObjects<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::replay::queue_read as _;

use redrive::broker::replay::returns as _;

use redrive::broker::replay::returns::ReturnSearch as _;
const _: () = { fn check(it: &redrive::broker::replay::returns::ReturnSearch) { let _: redrive::broker::replay::returns::ReturnSearch = redrive::broker::replay::returns::ReturnSearch { request: any::<String>(), scan_limit: any::<u64>() }; } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::replay::returns::ReturnSearch, a1: &redrive::broker::replay::scanner::Scanner, a2: redrive::replay::run::RunFence, a3: &tokio_util::sync::CancellationToken) -> Result<Option<u64>, redrive::broker::replay::examine::ExamineError> { <redrive::broker::replay::returns::ReturnSearch>::count(a0, a1, a2, a3).await } };
const _: () = { fn has(it: redrive::broker::replay::returns::ReturnSearch) -> impl Clone + Send + Sync { it } };

use redrive::broker::replay::run as _;
const _: () = { async fn call<J: redrive::broker::replay::MessageClassifier, R: redrive::broker::replay::Journal>(a0: redrive::broker::replay::Assignment<J>, a1: tokio::sync::watch::Receiver<redrive::broker::replay::ReplayControls>, a2: tokio::sync::watch::Sender<redrive::broker::replay::RunReport>, a3: R, a4: tokio_util::sync::CancellationToken) -> Result<redrive::replay::outcome::RunEnd, redrive::broker::BrokerError> { redrive::broker::replay::run(a0, a1, a2, a3, a4).await } };

use redrive::broker::replay::scanner as _;

use redrive::broker::replay::scanner::LockPolicy as _;
const _: () = { fn check(it: &redrive::broker::replay::scanner::LockPolicy) { use redrive::broker::replay::scanner::LockPolicy as It; match it { It::Required | It::IfPermitted => {} } } };
const _: () = { fn has(it: redrive::broker::replay::scanner::LockPolicy) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::broker::replay::scanner::MessageVisitor as _;
const _: () = { struct It; impl redrive::broker::replay::scanner::MessageVisitor for It { fn visit(self: &mut Self, message: redrive::replay::message::Message) { any() } } };

use redrive::broker::replay::scanner::Scanner as _;
const _: () = { fn check(it: &redrive::broker::replay::scanner::Scanner) { let _: &redrive::topology::observed::BrokerFacts = &it.broker; let _: &Option<redrive::replay::plan::facts::QueueFacts> = &it.queue; let _: &bool = &it.has_lock; } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::replay::scanner::Scanner) -> redrive::broker::replay::preflight::PreflightReader<'it> { <redrive::broker::replay::scanner::Scanner>::preflight(a0) } };
const _: () = { async fn call(a0: &redrive::broker::replay::ReplayedQueue, a1: &str, a2: redrive::broker::replay::scanner::LockPolicy) -> Result<redrive::broker::replay::scanner::Scanner, redrive::broker::BrokerError> { <redrive::broker::replay::scanner::Scanner>::open(a0, a1, a2).await } };
const _: () = { fn call<'it>(a0: &'it redrive::broker::replay::scanner::Scanner) -> u32 { <redrive::broker::replay::scanner::Scanner>::frame_max(a0) } };
const _: () = { async fn call<'it>(a0: &'it redrive::broker::replay::scanner::Scanner) -> Result<Option<i64>, redrive::broker::BrokerError> { <redrive::broker::replay::scanner::Scanner>::bytes(a0).await } };
const _: () = { async fn call<'it, V: redrive::broker::replay::scanner::MessageVisitor>(a0: &'it redrive::broker::replay::scanner::Scanner, a1: u64, a2: &tokio_util::sync::CancellationToken, a3: V) -> Result<V, redrive::broker::replay::examine::ExamineError> { <redrive::broker::replay::scanner::Scanner>::scan(a0, a1, a2, a3).await } };
const _: () = { async fn call(a0: redrive::broker::replay::scanner::Scanner) { <redrive::broker::replay::scanner::Scanner>::close(a0).await } };
const _: () = { fn has(it: redrive::broker::replay::scanner::Scanner) -> impl Send + Sync { it } };

use redrive::cli as _;

use redrive::cli::replay_plan_text as _;
const _: () = { fn call(a0: &redrive::api::DlqReplay, a1: &redrive::api::ReplayPlan) -> String { redrive::cli::replay_plan_text(a0, a1) } };

use redrive::cli::run as _;
const _: () = { fn call() -> std::process::ExitCode { redrive::cli::run() } };

use redrive::controller as _;

use redrive::controller::AuditStream as _;
use redrive::controller::dlq_replay::AuditStream as _;
const _: () = { fn check(it: &redrive::controller::AuditStream) { let _: redrive::controller::AuditStream = redrive::controller::AuditStream { vhost: any::<String>(), secret: any::<String>() }; } };
const _: () = { fn has(it: redrive::controller::AuditStream) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::controller::ControllerError as _;
const _: () = { fn check(it: &redrive::controller::ControllerError) { use redrive::controller::ControllerError as It; let _: redrive::controller::ControllerError = It::Kubernetes { what: any::<&'static str>(), source: any::<kube::Error>() }; let _: redrive::controller::ControllerError = It::Outdated { lacking: any::<String>() }; match it { It::Kubernetes { .. } | It::NotInstalled | It::Outdated { .. } => {} } } };
const _: () = { fn has(it: redrive::controller::ControllerError) -> impl Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::controller::EventSettings as _;
const _: () = { fn check(it: &redrive::controller::EventSettings) { let _: redrive::controller::EventSettings = redrive::controller::EventSettings { secrets: any::<Vec<(String, String)>>(), vhost: any::<String>() }; } };
const _: () = { fn has(it: redrive::controller::EventSettings) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::controller::OperatorProcess as _;
const _: () = { fn check(it: &redrive::controller::OperatorProcess) { let _: redrive::controller::OperatorProcess = redrive::controller::OperatorProcess { client: any::<kube::client::Client>(), term: any::<redrive::ops::term::Term>(), metrics: any::<redrive::ops::metrics::Metrics>() }; } };
const _: () = { fn call(a0: kube::client::Client) -> redrive::controller::OperatorProcess { <redrive::controller::OperatorProcess>::alone(a0) } };
const _: () = { fn has(it: redrive::controller::OperatorProcess) -> impl Clone + Send + Sync { it } };

use redrive::controller::OperatorSettings as _;
const _: () = { fn check(it: &redrive::controller::OperatorSettings) { let _: redrive::controller::OperatorSettings = redrive::controller::OperatorSettings { cluster_id: any::<Option<String>>(), namespaces: any::<Vec<String>>(), allow_local_brokers: any::<bool>(), cluster_wide_rights: any::<bool>(), poll_interval: any::<std::time::Duration>(), broker_time_percent: any::<u32>(), proof_interval: any::<std::time::Duration>(), release_after: any::<std::time::Duration>(), stuck_after: any::<std::time::Duration>(), survey_interval: any::<std::time::Duration>(), events: any::<redrive::controller::EventSettings>(), replays: any::<redrive::controller::ReplaySettings>() }; } };
const _: () = { fn has(it: redrive::controller::OperatorSettings) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::controller::ReplaySettings as _;
use redrive::controller::dlq_replay::ReplaySettings as _;
const _: () = { fn check(it: &redrive::controller::ReplaySettings) { let _: redrive::controller::ReplaySettings = redrive::controller::ReplaySettings { worker_mode: any::<redrive::controller::WorkerMode>(), namespace: any::<Option<String>>(), image: any::<String>(), service_account: any::<String>(), memory: any::<u32>(), host_network: any::<bool>(), pod_template: any::<redrive::controller::WorkerPodTemplate>(), audit: any::<Option<redrive::controller::AuditStream>>(), print_records: any::<bool>(), allow_unverified_approval: any::<bool>(), approval_lasts: any::<std::time::Duration>(), patience: any::<std::time::Duration>(), worker_environment: any::<Vec<(String, String)>>() }; } };
const _: () = { fn has(it: redrive::controller::ReplaySettings) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::controller::ShutdownResult as _;
const _: () = { fn check(it: &redrive::controller::ShutdownResult) { use redrive::controller::ShutdownResult as It; match it { It::Complete | It::Interrupted => {} } } };
const _: () = { fn has(it: redrive::controller::ShutdownResult) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::controller::WorkerMode as _;
use redrive::controller::dlq_replay::WorkerMode as _;
const _: () = { fn check(it: &redrive::controller::WorkerMode) { use redrive::controller::WorkerMode as It; match it { It::Job | It::InProcess => {} } } };
const _: () = { fn has(it: redrive::controller::WorkerMode) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::controller::WorkerPodTemplate as _;
const _: () = { fn check(it: &redrive::controller::WorkerPodTemplate) {  } };
const _: () = { fn has(it: redrive::controller::WorkerPodTemplate) -> impl Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + std::str::FromStr { it } };

use redrive::controller::check_crds as _;
const _: () = { async fn call(a0: &kube::client::Client) -> Result<(), redrive::controller::ControllerError> { redrive::controller::check_crds(a0).await } };

use redrive::controller::dlq_replay as _;

use redrive::controller::dlq_replay::verifiability as _;

use redrive::controller::dlq_replay::verifiability::Installed as _;
const _: () = { fn check(it: &redrive::controller::dlq_replay::verifiability::Installed) { let _: redrive::controller::dlq_replay::verifiability::Installed = redrive::controller::dlq_replay::verifiability::Installed { policy: any::<Option<k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicy>>(), binding: any::<Option<k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicyBinding>>() }; } };
const _: () = { fn has(it: redrive::controller::dlq_replay::verifiability::Installed) -> impl Clone + Default + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::controller::dlq_replay::verifiability::PolicyFault as _;
const _: () = { fn check(it: &redrive::controller::dlq_replay::verifiability::PolicyFault) { use redrive::controller::dlq_replay::verifiability::PolicyFault as It; let _: redrive::controller::dlq_replay::verifiability::PolicyFault = It::RuleMissing { 0: any::<String>() }; match it { It::PolicyMissing | It::BindingMissing | It::FailsOpen | It::Parameterised | It::MatchesOthers | It::Rewritten | It::RuleMissing { .. } | It::BindsAnother | It::NotDenying | It::Narrowed | It::Unreadable => {} } } };
const _: () = { fn has(it: redrive::controller::dlq_replay::verifiability::PolicyFault) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::controller::dlq_replay::verifiability::PolicyProblem as _;
const _: () = { fn check(it: &redrive::controller::dlq_replay::verifiability::PolicyProblem) { let _: redrive::controller::dlq_replay::verifiability::PolicyProblem = redrive::controller::dlq_replay::verifiability::PolicyProblem { policy: any::<String>(), fault: any::<redrive::controller::dlq_replay::verifiability::PolicyFault>() }; } };
const _: () = { fn has(it: redrive::controller::dlq_replay::verifiability::PolicyProblem) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::controller::dlq_replay::verifiability::Verifiability as _;
const _: () = { fn check(it: &redrive::controller::dlq_replay::verifiability::Verifiability) { use redrive::controller::dlq_replay::verifiability::Verifiability as It; let _: redrive::controller::dlq_replay::verifiability::Verifiability = It::Verified { since: any::<Option<k8s_openapi::apimachinery::pkg::apis::meta::v1::Time>>() }; let _: redrive::controller::dlq_replay::verifiability::Verifiability = It::Unverified { 0: any::<Vec<redrive::controller::dlq_replay::verifiability::PolicyProblem>>() }; match it { It::Verified { .. } | It::Unverified { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::controller::dlq_replay::verifiability::Verifiability) -> bool { <redrive::controller::dlq_replay::verifiability::Verifiability>::is_verified(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::controller::dlq_replay::verifiability::Verifiability) -> bool { <redrive::controller::dlq_replay::verifiability::Verifiability>::is_unreadable(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::controller::dlq_replay::verifiability::Verifiability, a1: &k8s_openapi::apimachinery::pkg::apis::meta::v1::Time) -> bool { <redrive::controller::dlq_replay::verifiability::Verifiability>::was_enforced_at(a0, a1) } };
const _: () = { fn has(it: redrive::controller::dlq_replay::verifiability::Verifiability) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::controller::dlq_replay::verifiability::VerifiabilityError as _;
const _: () = { fn check(it: &redrive::controller::dlq_replay::verifiability::VerifiabilityError) { use redrive::controller::dlq_replay::verifiability::VerifiabilityError as It; let _: redrive::controller::dlq_replay::verifiability::VerifiabilityError = It::Kubernetes { 0: any::<Box<kube::Error>>() }; let _: redrive::controller::dlq_replay::verifiability::VerifiabilityError = It::Manifest { 0: any::<serde_yaml::Error>() }; match it { It::Kubernetes { .. } | It::Manifest { .. } => {} } } };
const _: () = { fn has(it: redrive::controller::dlq_replay::verifiability::VerifiabilityError) -> impl Send + Sync + std::convert::From<serde_yaml::Error> + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::controller::dlq_replay::verifiability::check_policies as _;
const _: () = { fn call(a0: &[k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicy], a1: &[redrive::controller::dlq_replay::verifiability::Installed]) -> redrive::controller::dlq_replay::verifiability::Verifiability { redrive::controller::dlq_replay::verifiability::check_policies(a0, a1) } };

use redrive::controller::dlq_replay::verifiability::policies as _;
const _: () = { fn call(a0: &[&str]) -> Result<Vec<k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicy>, serde_yaml::Error> { redrive::controller::dlq_replay::verifiability::policies(a0) } };

use redrive::controller::dlq_replay::verifiability::verify as _;
const _: () = { async fn call(a0: &kube::client::Client) -> Result<redrive::controller::dlq_replay::verifiability::Verifiability, redrive::controller::dlq_replay::verifiability::VerifiabilityError> { redrive::controller::dlq_replay::verifiability::verify(a0).await } };

use redrive::controller::dlq_replay::verifiability::verify_against as _;
const _: () = { async fn call(a0: &kube::client::Client, a1: &[k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicy]) -> Result<redrive::controller::dlq_replay::verifiability::Verifiability, redrive::controller::dlq_replay::verifiability::VerifiabilityError> { redrive::controller::dlq_replay::verifiability::verify_against(a0, a1).await } };

use redrive::controller::run as _;
const _: () = { async fn call(a0: redrive::controller::OperatorProcess, a1: redrive::controller::OperatorSettings, a2: tokio_util::sync::CancellationToken) -> Result<redrive::controller::ShutdownResult, redrive::controller::ControllerError> { redrive::controller::run(a0, a1, a2).await } };

use redrive::ops as _;

use redrive::ops::admin as _;

use redrive::ops::admin::Health as _;
const _: () = { fn check(it: &redrive::ops::admin::Health) {  } };
const _: () = { fn call<'it>(a0: &'it redrive::ops::admin::Health, a1: redrive::ops::admin::ProcessStage) { <redrive::ops::admin::Health>::reach(a0, a1) } };
const _: () = { fn has(it: redrive::ops::admin::Health) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::ops::admin::ProcessStage as _;
const _: () = { fn check(it: &redrive::ops::admin::ProcessStage) { use redrive::ops::admin::ProcessStage as It; match it { It::Starting | It::Follows | It::Leads | It::Stopping => {} } } };
const _: () = { fn has(it: redrive::ops::admin::ProcessStage) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::ops::admin::serve_health as _;
const _: () = { async fn call(a0: std::net::SocketAddr, a1: redrive::ops::admin::Health, a2: tokio_util::sync::CancellationToken) -> std::io::Result<()> { redrive::ops::admin::serve_health(a0, a1, a2).await } };

use redrive::ops::admin::serve_metrics as _;
const _: () = { async fn call(a0: std::net::SocketAddr, a1: redrive::ops::metrics::Metrics, a2: tokio_util::sync::CancellationToken) -> std::io::Result<()> { redrive::ops::admin::serve_metrics(a0, a1, a2).await } };

use redrive::ops::kubernetes as _;

use redrive::ops::kubernetes::AnswerTimeout as _;
const _: () = { fn check(it: &redrive::ops::kubernetes::AnswerTimeout) { let _: redrive::ops::kubernetes::AnswerTimeout = redrive::ops::kubernetes::AnswerTimeout {  }; } };
const _: () = { fn has(it: redrive::ops::kubernetes::AnswerTimeout) -> impl Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::ops::kubernetes::TermOver as _;
const _: () = { fn check(it: &redrive::ops::kubernetes::TermOver) { let _: redrive::ops::kubernetes::TermOver = redrive::ops::kubernetes::TermOver {  }; } };
const _: () = { fn has(it: redrive::ops::kubernetes::TermOver) -> impl Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::ops::kubernetes::apply_no_proxy as _;
const _: () = { fn call(a0: kube::config::Config) -> kube::config::Config { redrive::ops::kubernetes::apply_no_proxy(a0) } };

use redrive::ops::kubernetes::client as _;
const _: () = { fn call(a0: kube::config::Config) -> kube::Result<kube::client::Client> { redrive::ops::kubernetes::client(a0) } };

use redrive::ops::kubernetes::client_of_term as _;
const _: () = { fn call(a0: kube::config::Config, a1: redrive::ops::term::Term, a2: redrive::ops::metrics::Calls) -> kube::Result<kube::client::Client> { redrive::ops::kubernetes::client_of_term(a0, a1, a2) } };

use redrive::ops::kubernetes::infer_config as _;
const _: () = { async fn call() -> Result<kube::config::Config, kube::config::InferConfigError> { redrive::ops::kubernetes::infer_config().await } };

use redrive::ops::lease as _;

use redrive::ops::lease::Candidate as _;
const _: () = { fn check(it: &redrive::ops::lease::Candidate) {  } };
const _: () = { fn call(a0: kube::client::Client, a1: &str, a2: &str, a3: String) -> redrive::ops::lease::Candidate { <redrive::ops::lease::Candidate>::new(a0, a1, a2, a3) } };
const _: () = { async fn call<'it>(a0: &'it redrive::ops::lease::Candidate, a1: impl std::ops::Fn()) -> redrive::ops::lease::Leader<'it> { <redrive::ops::lease::Candidate>::elected(a0, a1).await } };
const _: () = { fn has(it: redrive::ops::lease::Candidate) -> impl Send + Sync { it } };

use redrive::ops::lease::Leader as _;
const _: () = { fn check<'a>(it: &redrive::ops::lease::Leader<'a>) {  } };
const _: () = { fn call<'it>(a0: &'it redrive::ops::lease::Leader<'_>) -> redrive::ops::term::Term { <redrive::ops::lease::Leader<'_>>::term(a0) } };
const _: () = { async fn call<'it>(a0: &'it mut redrive::ops::lease::Leader<'_>) { <redrive::ops::lease::Leader<'_>>::lead(a0).await } };
const _: () = { async fn call(a0: redrive::ops::lease::Leader<'_>) { <redrive::ops::lease::Leader<'_>>::release(a0).await } };
const _: () = { fn has<'a>(it: redrive::ops::lease::Leader<'a>) -> impl Send + Sync { it } };

use redrive::ops::metrics as _;

use redrive::ops::metrics::Calls as _;
const _: () = { fn check(it: &redrive::ops::metrics::Calls) {  } };
const _: () = { fn has(it: redrive::ops::metrics::Calls) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::ops::metrics::Metrics as _;
const _: () = { fn check(it: &redrive::ops::metrics::Metrics) { let _: &redrive::ops::metrics::Calls = &it.calls; let _: &redrive::ops::metrics::Reconciles = &it.reconciles; } };
const _: () = { fn call<'it>(a0: &'it redrive::ops::metrics::Metrics, a1: impl std::ops::FnOnce(&mut prometheus_client::registry::Registry)) { <redrive::ops::metrics::Metrics>::register(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::ops::metrics::Metrics, a1: &str, a2: bool) { <redrive::ops::metrics::Metrics>::leads(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::ops::metrics::Metrics, a1: redrive::ops::metrics::MetricsFormat) -> Result<String, std::fmt::Error> { <redrive::ops::metrics::Metrics>::written(a0, a1) } };
const _: () = { fn has(it: redrive::ops::metrics::Metrics) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::ops::metrics::MetricsFormat as _;
const _: () = { fn check(it: &redrive::ops::metrics::MetricsFormat) { use redrive::ops::metrics::MetricsFormat as It; match it { It::OpenMetrics | It::Prometheus => {} } } };
const _: () = { fn call(a0: Option<&str>) -> redrive::ops::metrics::MetricsFormat { <redrive::ops::metrics::MetricsFormat>::asked(a0) } };
const _: () = { fn call(a0: redrive::ops::metrics::MetricsFormat) -> &'static str { <redrive::ops::metrics::MetricsFormat>::content_type(a0) } };
const _: () = { fn has(it: redrive::ops::metrics::MetricsFormat) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::ops::metrics::ReconcileResult as _;
const _: () = { fn check(it: &redrive::ops::metrics::ReconcileResult) { use redrive::ops::metrics::ReconcileResult as It; match it { It::Success | It::RequeueAfter | It::Error => {} } } };
const _: () = { fn has(it: redrive::ops::metrics::ReconcileResult) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::ops::metrics::Reconciles as _;
const _: () = { fn check(it: &redrive::ops::metrics::Reconciles) {  } };
const _: () = { fn has(it: redrive::ops::metrics::Reconciles) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::ops::term as _;

use redrive::ops::term::Term as _;
const _: () = { fn check(it: &redrive::ops::term::Term) {  } };
const _: () = { fn call() -> redrive::ops::term::Term { <redrive::ops::term::Term>::unlimited() } };
const _: () = { fn call(a0: std::time::Instant) -> redrive::ops::term::Term { <redrive::ops::term::Term>::until(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::ops::term::Term) -> bool { <redrive::ops::term::Term>::holds(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::ops::term::Term, a1: std::time::Instant) { <redrive::ops::term::Term>::prolong(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::ops::term::Term) { <redrive::ops::term::Term>::end(a0) } };
const _: () = { fn has(it: redrive::ops::term::Term) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::ops::traces as _;

use redrive::ops::traces::Traces as _;
const _: () = { fn check(it: &redrive::ops::traces::Traces) {  } };
const _: () = { fn call(a0: &str) -> Result<redrive::ops::traces::Traces, redrive::ops::traces::TracesError> { <redrive::ops::traces::Traces>::to(a0) } };
const _: () = { fn call<'it, S: tracing::Subscriber + for<'span> tracing_subscriber::registry::LookupSpan<'span>>(a0: &'it redrive::ops::traces::Traces) -> impl tracing_subscriber::layer::Layer<S> + use<S> { <redrive::ops::traces::Traces>::layer(a0) } };
const _: () = { fn call(a0: redrive::ops::traces::Traces) { <redrive::ops::traces::Traces>::finish(a0) } };
const _: () = { fn has(it: redrive::ops::traces::Traces) -> impl Send + Sync + std::fmt::Debug { it } };

use redrive::ops::traces::TracesError as _;
const _: () = { fn check(it: &redrive::ops::traces::TracesError) { use redrive::ops::traces::TracesError as It; let _: redrive::ops::traces::TracesError = It::Client { 0: any::<reqwest::Error>() }; let _: redrive::ops::traces::TracesError = It::Exporter { 0: any::<opentelemetry_otlp::ExporterBuildError>() }; match it { It::Client { .. } | It::Exporter { .. } => {} } } };
const _: () = { fn has(it: redrive::ops::traces::TracesError) -> impl Send + Sync + std::convert::From<opentelemetry_otlp::ExporterBuildError> + std::convert::From<reqwest::Error> + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::replay as _;

use redrive::replay::adaptive as _;

use redrive::replay::adaptive::AdaptivePace as _;
const _: () = { fn check(it: &redrive::replay::adaptive::AdaptivePace) {  } };
const _: () = { fn call(a0: redrive::replay::adaptive::AdaptiveSettings, a1: &redrive::replay::run::RunPace) -> redrive::replay::adaptive::AdaptivePace { <redrive::replay::adaptive::AdaptivePace>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::adaptive::AdaptivePace, a1: std::time::Duration) { <redrive::replay::adaptive::AdaptivePace>::begin_read(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::adaptive::AdaptivePace, a1: redrive::replay::adaptive::PacedMessage) { <redrive::replay::adaptive::AdaptivePace>::add_waiting(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::adaptive::AdaptivePace, a1: redrive::replay::adaptive::PacedMessage) { <redrive::replay::adaptive::AdaptivePace>::add_return(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::adaptive::AdaptivePace, a1: u64, a2: &redrive::replay::run::RunPace, a3: std::time::Duration) -> std::time::Duration { <redrive::replay::adaptive::AdaptivePace>::on_moved(a0, a1, a2, a3) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::adaptive::AdaptivePace, a1: redrive::replay::adaptive::TargetCounts, a2: &redrive::replay::run::RunPace, a3: std::time::Duration) -> redrive::replay::adaptive::AdaptiveStep { <redrive::replay::adaptive::AdaptivePace>::decide(a0, a1, a2, a3) } };
const _: () = { fn has(it: redrive::replay::adaptive::AdaptivePace) -> impl Send + Sync + std::fmt::Debug { it } };

use redrive::replay::adaptive::AdaptiveSettings as _;
const _: () = { fn check(it: &redrive::replay::adaptive::AdaptiveSettings) { let _: redrive::replay::adaptive::AdaptiveSettings = redrive::replay::adaptive::AdaptiveSettings { others_succeed: any::<bool>(), searches_all: any::<bool>(), recent_successes: any::<u64>(), has_retries: any::<bool>() }; } };
const _: () = { fn has(it: redrive::replay::adaptive::AdaptiveSettings) -> impl Clone + Copy + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::adaptive::AdaptiveStep as _;
const _: () = { fn check(it: &redrive::replay::adaptive::AdaptiveStep) { use redrive::replay::adaptive::AdaptiveStep as It; let _: redrive::replay::adaptive::AdaptiveStep = It::Move { 0: any::<redrive::replay::adaptive::ReplayRound>() }; let _: redrive::replay::adaptive::AdaptiveStep = It::Wait { 0: any::<std::time::Duration>() }; let _: redrive::replay::adaptive::AdaptiveStep = It::End { left: any::<u64>(), unfinished: any::<u64>() }; match it { It::Move { .. } | It::Wait { .. } | It::End { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::adaptive::AdaptiveStep) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::adaptive::GroupKey as _;
const _: () = { fn check(it: &redrive::replay::adaptive::GroupKey) { let _: redrive::replay::adaptive::GroupKey = redrive::replay::adaptive::GroupKey { cause: any::<u64>(), is_reported: any::<bool>(), was_replayed: any::<bool>(), is_suspect: any::<bool>() }; } };
const _: () = { fn has(it: redrive::replay::adaptive::GroupKey) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::replay::adaptive::PacedMessage as _;
const _: () = { fn check(it: &redrive::replay::adaptive::PacedMessage) { let _: redrive::replay::adaptive::PacedMessage = redrive::replay::adaptive::PacedMessage { id: any::<u64>(), return_key: any::<u64>(), replays: any::<u64>(), group: any::<redrive::replay::adaptive::GroupKey>() }; } };
const _: () = { fn has(it: redrive::replay::adaptive::PacedMessage) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::adaptive::ReplayRound as _;
const _: () = { fn check(it: &redrive::replay::adaptive::ReplayRound) { let _: redrive::replay::adaptive::ReplayRound = redrive::replay::adaptive::ReplayRound { messages: any::<Vec<u64>>(), per_second: any::<u32>(), max_target_depth: any::<u64>(), time_limit: any::<std::time::Duration>(), is_test: any::<bool>() }; } };
const _: () = { fn has(it: redrive::replay::adaptive::ReplayRound) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::adaptive::TargetCounts as _;
const _: () = { fn check(it: &redrive::replay::adaptive::TargetCounts) { let _: redrive::replay::adaptive::TargetCounts = redrive::replay::adaptive::TargetCounts { depth: any::<Option<u64>>(), ready: any::<u64>(), delivered: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::adaptive::TargetCounts) -> impl Clone + Copy + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::body as _;

use redrive::replay::body::MAX_DECODED_BYTES as _;
const _: () = { fn check() { let _: &usize = &redrive::replay::body::MAX_DECODED_BYTES; } };

use redrive::replay::body::decoded as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Result<std::borrow::Cow<'_, [u8]>, String> { redrive::replay::body::decoded(a0) } };

use redrive::replay::breaker as _;

use redrive::replay::breaker::CircuitBreaker as _;
const _: () = { fn check(it: &redrive::replay::breaker::CircuitBreaker) {  } };
const _: () = { fn call(a0: f64) -> redrive::replay::breaker::CircuitBreaker { <redrive::replay::breaker::CircuitBreaker>::new(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::breaker::CircuitBreaker) -> f64 { <redrive::replay::breaker::CircuitBreaker>::usual(a0) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::breaker::CircuitBreaker, a1: u64, a2: std::time::Duration) { <redrive::replay::breaker::CircuitBreaker>::begin_pass(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::breaker::CircuitBreaker) { <redrive::replay::breaker::CircuitBreaker>::forget(a0) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::breaker::CircuitBreaker, a1: redrive::replay::breaker::DepthCheck) { <redrive::replay::breaker::CircuitBreaker>::record_check(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::breaker::CircuitBreaker, a1: u32) -> u64 { <redrive::replay::breaker::CircuitBreaker>::returns(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::breaker::CircuitBreaker, a1: &redrive::replay::run::RunGuard) -> Option<u64> { <redrive::replay::breaker::CircuitBreaker>::trips(a0, a1) } };
const _: () = { fn has(it: redrive::replay::breaker::CircuitBreaker) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::breaker::DepthCheck as _;
use redrive::replay::breaker::OriginQueueCheck as _;
const _: () = { fn check(it: &redrive::replay::breaker::DepthCheck) { let _: redrive::replay::breaker::DepthCheck = redrive::replay::breaker::DepthCheck { ready: any::<u64>(), held: any::<u64>(), expected: any::<u64>(), moved: any::<u64>(), time: any::<std::time::Duration>() }; } };
const _: () = { fn has(it: redrive::replay::breaker::DepthCheck) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::breaker::are_too_many as _;
const _: () = { fn call(a0: u64, a1: &redrive::replay::run::RunGuard) -> bool { redrive::replay::breaker::are_too_many(a0, a1) } };

use redrive::replay::breaker::exceeds as _;
const _: () = { fn call(a0: u64, a1: u32, a2: u64) -> bool { redrive::replay::breaker::exceeds(a0, a1, a2) } };

use redrive::replay::breaker::returned as _;
const _: () = { fn call(a0: u64, a1: f64, a2: std::time::Duration) -> u64 { redrive::replay::breaker::returned(a0, a1, a2) } };

use redrive::replay::cause as _;

use redrive::replay::cause::Cause as _;
const _: () = { fn check(it: &redrive::replay::cause::Cause) { use redrive::replay::cause::Cause as It; let _: redrive::replay::cause::Cause = It::Error { error_type: any::<Option<String>>(), pattern: any::<Option<String>>() }; let _: redrive::replay::cause::Cause = It::Unreported { reason: any::<Option<String>>(), routing_key: any::<String>(), message_type: any::<Option<String>>() }; match it { It::Error { .. } | It::Unreported { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::cause::Cause) -> String { <redrive::replay::cause::Cause>::id(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::cause::Cause) -> &'it str { <redrive::replay::cause::Cause>::summary(a0) } };
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> redrive::replay::cause::Cause { <redrive::replay::cause::Cause>::of(a0, a1) } };
const _: () = { fn has(it: redrive::replay::cause::Cause) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::replay::cause::CauseExample as _;
const _: () = { fn check(it: &redrive::replay::cause::CauseExample) { let _: redrive::replay::cause::CauseExample = redrive::replay::cause::CauseExample { message_id: any::<Option<String>>(), error_message: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::replay::cause::CauseExample) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::replay::cause::CauseStatistics as _;
const _: () = { fn check(it: &redrive::replay::cause::CauseStatistics) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::cause::CauseStatistics, a1: redrive::replay::cause::CauseValues, a2: &[Option<String>]) { <redrive::replay::cause::CauseStatistics>::add(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::cause::CauseStatistics, a1: usize, a2: &[(String, redrive::replay::sketch::ValueSketch)]) -> (Vec<redrive::replay::cause::CauseSummary>, bool) { <redrive::replay::cause::CauseStatistics>::largest(a0, a1, a2) } };
const _: () = { fn has(it: redrive::replay::cause::CauseStatistics) -> impl Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::cause::CauseSummary as _;
const _: () = { fn check(it: &redrive::replay::cause::CauseSummary) { let _: redrive::replay::cause::CauseSummary = redrive::replay::cause::CauseSummary { id: any::<String>(), cause: any::<redrive::replay::cause::Cause>(), count: any::<u64>(), times: any::<Option<(u64, u64)>>(), attempts: any::<Option<(u64, u64)>>(), example: any::<redrive::replay::cause::CauseExample>(), shared_values: any::<Vec<redrive::replay::cause::SharedValue>>() }; } };
const _: () = { fn has(it: redrive::replay::cause::CauseSummary) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::cause::CauseValues as _;
const _: () = { fn check(it: &redrive::replay::cause::CauseValues) { let _: &Option<u64> = &it.time; } };
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> redrive::replay::cause::CauseValues { <redrive::replay::cause::CauseValues>::of(a0, a1) } };
const _: () = { fn has(it: redrive::replay::cause::CauseValues) -> impl Clone + Send + Sync { it } };

use redrive::replay::cause::CauseVariant as _;
const _: () = { fn check(it: &redrive::replay::cause::CauseVariant) { let _: &String = &it.id; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::cause::CauseVariant) -> String { <redrive::replay::cause::CauseVariant>::label(a0) } };
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &redrive::replay::cause::Cause) -> redrive::replay::cause::CauseVariant { <redrive::replay::cause::CauseVariant>::of(a0, a1) } };
const _: () = { fn has(it: redrive::replay::cause::CauseVariant) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::cause::ID_PATTERN as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::cause::ID_PATTERN; } };

use redrive::replay::cause::SharedValue as _;
const _: () = { fn check(it: &redrive::replay::cause::SharedValue) { let _: redrive::replay::cause::SharedValue = redrive::replay::cause::SharedValue { name: any::<String>(), value: any::<String>(), count: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::cause::SharedValue) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::replay::cause::VariantSummary as _;
const _: () = { fn check(it: &redrive::replay::cause::VariantSummary) {  } };
const _: () = { fn has(it: redrive::replay::cause::VariantSummary) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::cause::is_id as _;
const _: () = { fn call(a0: &str) -> bool { redrive::replay::cause::is_id(a0) } };

use redrive::replay::classifier as _;

use redrive::replay::classifier::ReplayClassifier as _;
const _: () = { fn check(it: &redrive::replay::classifier::ReplayClassifier) {  } };
const _: () = { fn call(a0: redrive::replay::selection::CompiledSelection, a1: redrive::replay::run::ReplayTarget, a2: redrive::replay::run::Rewriting, a3: redrive::replay::rewrite::Wire, a4: redrive::replay::classifier::TimeSource) -> redrive::replay::classifier::ReplayClassifier { <redrive::replay::classifier::ReplayClassifier>::new(a0, a1, a2, a3, a4) } };
const _: () = { fn call(a0: redrive::replay::classifier::ReplayClassifier, a1: Option<String>) -> redrive::replay::classifier::ReplayClassifier { <redrive::replay::classifier::ReplayClassifier>::through(a0, a1) } };
const _: () = { fn call(a0: redrive::replay::classifier::ReplayClassifier, a1: redrive::replay::compatibility::CompatibilityRules) -> redrive::replay::classifier::ReplayClassifier { <redrive::replay::classifier::ReplayClassifier>::with_compatibility(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::classifier::ReplayClassifier) -> Option<redrive::replay::compatibility::IncompatibleFormat> { <redrive::replay::classifier::ReplayClassifier>::take_incompatibility(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::classifier::ReplayClassifier) -> &'it redrive::replay::classifier::UnjudgedMessages { <redrive::replay::classifier::ReplayClassifier>::unjudged(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::classifier::ReplayClassifier) -> &'it redrive::replay::selection::CompiledSelection { <redrive::replay::classifier::ReplayClassifier>::selection(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::classifier::ReplayClassifier) -> &'it redrive::replay::pipeline_queues::PipelineQueues { <redrive::replay::classifier::ReplayClassifier>::queues(a0) } };
const _: () = { fn has(it: redrive::replay::classifier::ReplayClassifier) -> impl Send + redrive::broker::replay::MessageClassifier { it } };

use redrive::replay::classifier::TimeSource as _;
const _: () = { fn check(it: &redrive::replay::classifier::TimeSource) { let _: &Box<dyn std::ops::Fn() -> u64 + Send> = it; } };

use redrive::replay::classifier::UnjudgedMessages as _;
const _: () = { fn check(it: &redrive::replay::classifier::UnjudgedMessages) { let _: redrive::replay::classifier::UnjudgedMessages = redrive::replay::classifier::UnjudgedMessages { without_time: any::<u64>(), without_death: any::<u64>(), without_queue: any::<u64>(), failed: any::<u64>(), first_error: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::replay::classifier::UnjudgedMessages) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::classifier::was_moved_by as _;
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &str, a2: redrive::replay::run::RunFence) -> bool { redrive::replay::classifier::was_moved_by(a0, a1, a2) } };

use redrive::replay::compatibility as _;

use redrive::replay::compatibility::CompatibilityRules as _;
const _: () = { fn check(it: &redrive::replay::compatibility::CompatibilityRules) { let _: redrive::replay::compatibility::CompatibilityRules = redrive::replay::compatibility::CompatibilityRules { only_stores: any::<bool>(), allows_incompatible: any::<bool>() }; } };
const _: () = { fn has(it: redrive::replay::compatibility::CompatibilityRules) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::compatibility::Incompatibility as _;
const _: () = { fn check(it: &redrive::replay::compatibility::Incompatibility) { use redrive::replay::compatibility::Incompatibility as It; match it { It::Envelope | It::Signed | It::UneditableBody | It::SignatureExpired | It::DeadlinePassed | It::RetriesOver | It::FailureNotKept | It::Amqp10Field => {} } } };
const _: () = { fn call(a0: redrive::replay::compatibility::Incompatibility) -> &'static str { <redrive::replay::compatibility::Incompatibility>::explanation(a0) } };
const _: () = { fn has(it: redrive::replay::compatibility::Incompatibility) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::compatibility::IncompatibleFormat as _;
const _: () = { fn check(it: &redrive::replay::compatibility::IncompatibleFormat) { let _: &(&'static str, redrive::replay::compatibility::Incompatibility) = it; } };

use redrive::replay::death as _;

use redrive::replay::death::Death as _;
const _: () = { fn check(it: &redrive::replay::death::Death) { let _: redrive::replay::death::Death = redrive::replay::death::Death { queue: any::<Option<String>>(), reason: any::<Option<String>>(), exchange: any::<Option<String>>(), routing_keys: any::<Vec<String>>(), count: any::<u64>(), time: any::<Option<u64>>() }; } };
const _: () = { fn has(it: redrive::replay::death::Death) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::death::Deaths as _;
const _: () = { fn check(it: &redrive::replay::death::Deaths) { let _: redrive::replay::death::Deaths = redrive::replay::death::Deaths { first: any::<Option<redrive::replay::death::Death>>(), last: any::<Option<redrive::replay::death::Death>>(), entries: any::<Vec<redrive::replay::death::Death>>(), time: any::<Option<u64>>() }; } };
const _: () = { fn has(it: redrive::replay::death::Deaths) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::death::deaths as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> redrive::replay::death::Deaths { redrive::replay::death::deaths(a0) } };

use redrive::replay::death::delivery_count as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Option<u64> { redrive::replay::death::delivery_count(a0) } };

use redrive::replay::death::entered as _;
use redrive::replay::failure::time as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Option<u64> { redrive::replay::death::entered(a0) } };

use redrive::replay::death::first as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Option<redrive::replay::death::Death> { redrive::replay::death::first(a0) } };

use redrive::replay::death::is_after as _;
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: u64) -> bool { redrive::replay::death::is_after(a0, a1) } };

use redrive::replay::death::last_time as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Option<u64> { redrive::replay::death::last_time(a0) } };

use redrive::replay::drain as _;

use redrive::replay::drain::DrainState as _;
const _: () = { fn check(it: &redrive::replay::drain::DrainState) { use redrive::replay::drain::DrainState as It; match it { It::Drained | It::Draining | It::Stalled => {} } } };
const _: () = { fn has(it: redrive::replay::drain::DrainState) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::drain::MAX_STANDSTILL as _;
const _: () = { fn check() { let _: &std::time::Duration = &redrive::replay::drain::MAX_STANDSTILL; } };

use redrive::replay::drain::TargetDrain as _;
const _: () = { fn check(it: &redrive::replay::drain::TargetDrain) {  } };
const _: () = { fn call(a0: u64) -> redrive::replay::drain::TargetDrain { <redrive::replay::drain::TargetDrain>::new(a0) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::drain::TargetDrain, a1: u64, a2: std::time::Duration) -> redrive::replay::drain::DrainState { <redrive::replay::drain::TargetDrain>::update(a0, a1, a2) } };
const _: () = { fn has(it: redrive::replay::drain::TargetDrain) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::edit as _;

use redrive::replay::edit::AppliedEdit as _;
const _: () = { fn check(it: &redrive::replay::edit::AppliedEdit) {  } };
const _: () = { fn has(it: redrive::replay::edit::AppliedEdit) -> impl Send + Sync + std::fmt::Debug { it } };

use redrive::replay::edit::EditFailure as _;
const _: () = { fn check(it: &redrive::replay::edit::EditFailure) { use redrive::replay::edit::EditFailure as It; let _: redrive::replay::edit::EditFailure = It::MissingPath { 0: any::<u8>() }; let _: redrive::replay::edit::EditFailure = It::TestFailed { 0: any::<u8>() }; let _: redrive::replay::edit::EditFailure = It::DuplicateName { 0: any::<u8>() }; match it { It::OtherQueue | It::NotJson | It::Undecodable | It::TooLarge | It::Signed | It::HeaderType | It::MissingPath { .. } | It::TestFailed { .. } | It::DuplicateName { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::edit::EditFailure) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };

use redrive::replay::edit::EditRecord as _;
const _: () = { fn check(it: &redrive::replay::edit::EditRecord) {  } };
const _: () = { fn has(it: redrive::replay::edit::EditRecord) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };
const _: () = { fn has<'de>(it: redrive::replay::edit::EditRecord) -> impl serde::de::Deserialize<'de> { it } };

use redrive::replay::edit::MessageEdit as _;
const _: () = { fn check(it: &redrive::replay::edit::MessageEdit) {  } };
const _: () = { fn has(it: redrive::replay::edit::MessageEdit) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::engine as _;

use redrive::replay::engine::CONFIRM_TIMEOUT as _;
use redrive::replay::engine::PATIENCE as _;
const _: () = { fn check() { let _: &std::time::Duration = &redrive::replay::engine::CONFIRM_TIMEOUT; } };

use redrive::replay::engine::CommandNumber as _;
const _: () = { fn check(it: &redrive::replay::engine::CommandNumber) { let _: redrive::replay::engine::CommandNumber = redrive::replay::engine::CommandNumber { 0: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::engine::CommandNumber) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::replay::engine::Counted as _;
use redrive::replay::engine::ReturnCount as _;
const _: () = { fn check(it: &redrive::replay::engine::Counted) { use redrive::replay::engine::Counted as It; let _: redrive::replay::engine::Counted = It::Returned { 0: any::<u64>() }; match it { It::Returned { .. } | It::TooMany | It::Lost => {} } } };
const _: () = { fn has(it: redrive::replay::engine::Counted) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::engine::Engine as _;
const _: () = { fn check(it: &redrive::replay::engine::Engine) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::engine::Engine, a1: impl std::iter::IntoIterator<Item = redrive::replay::engine::EngineEvent>, a2: std::time::Duration) -> Vec<redrive::replay::engine::EngineCommand> { <redrive::replay::engine::Engine>::step(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::engine::Engine) -> Option<std::time::Duration> { <redrive::replay::engine::Engine>::wake(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::engine::Engine, a1: std::time::Duration) -> redrive::replay::outcome::Activity { <redrive::replay::engine::Engine>::activity(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::engine::Engine) -> bool { <redrive::replay::engine::Engine>::has_released_queue(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::engine::Engine) -> bool { <redrive::replay::engine::Engine>::is_stopping(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::engine::Engine) -> Option<redrive::replay::run::RunFence> { <redrive::replay::engine::Engine>::fence(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::engine::Engine) -> &'it redrive::replay::outcome::Counts { <redrive::replay::engine::Engine>::counts(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::engine::Engine, a1: std::time::Duration) -> f64 { <redrive::replay::engine::Engine>::per_second(a0, a1) } };
const _: () = { fn call(a0: redrive::replay::engine::Setup, a1: std::time::Duration) -> redrive::replay::engine::Engine { <redrive::replay::engine::Engine>::new(a0, a1) } };
const _: () = { fn has(it: redrive::replay::engine::Engine) -> impl Send + Sync + std::fmt::Debug { it } };

use redrive::replay::engine::EngineCommand as _;
const _: () = { fn check(it: &redrive::replay::engine::EngineCommand) { use redrive::replay::engine::EngineCommand as It; let _: redrive::replay::engine::EngineCommand = It::Open { expected: any::<u64>() }; let _: redrive::replay::engine::EngineCommand = It::Consume { pass: any::<u32>(), channel: any::<u16>(), prefetch: any::<u16>() }; let _: redrive::replay::engine::EngineCommand = It::Publish { 0: any::<redrive::replay::engine::Tag>() }; let _: redrive::replay::engine::EngineCommand = It::Record { 0: any::<redrive::replay::engine::CommandNumber>(), 1: any::<Vec<redrive::replay::engine::Tag>>() }; let _: redrive::replay::engine::EngineCommand = It::Forget { 0: any::<redrive::replay::engine::Tag>() }; let _: redrive::replay::engine::EngineCommand = It::Ack { channel: any::<u16>(), number: any::<u64>(), multiple: any::<bool>() }; let _: redrive::replay::engine::EngineCommand = It::Requeue { channel: any::<u16>(), messages: any::<u64>() }; let _: redrive::replay::engine::EngineCommand = It::Flush { 0: any::<redrive::replay::engine::CommandNumber>() }; let _: redrive::replay::engine::EngineCommand = It::Checkpoint { 0: any::<redrive::replay::engine::CommandNumber>(), 1: any::<redrive::replay::outcome::Checkpoint>() }; let _: redrive::replay::engine::EngineCommand = It::CheckQueues { 0: any::<redrive::replay::engine::CommandNumber>() }; let _: redrive::replay::engine::EngineCommand = It::CountReturns { number: any::<redrive::replay::engine::CommandNumber>(), since: any::<std::time::Duration>() }; let _: redrive::replay::engine::EngineCommand = It::End { 0: any::<redrive::replay::outcome::RunEnd>() }; match it { It::Open { .. } | It::Consume { .. } | It::Cancel | It::Publish { .. } | It::Record { .. } | It::Forget { .. } | It::Ack { .. } | It::Requeue { .. } | It::Flush { .. } | It::Checkpoint { .. } | It::CheckQueues { .. } | It::CountReturns { .. } | It::Unlock | It::Close | It::End { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::engine::EngineCommand) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::engine::EngineEvent as _;
const _: () = { fn check(it: &redrive::replay::engine::EngineEvent) { use redrive::replay::engine::EngineEvent as It; let _: redrive::replay::engine::EngineEvent = It::Opened { ready: any::<u64>() }; let _: redrive::replay::engine::EngineEvent = It::OpenFailed { 0: any::<String>() }; let _: redrive::replay::engine::EngineEvent = It::Read { tag: any::<redrive::replay::engine::Tag>(), bytes: any::<u64>(), decision: any::<redrive::replay::engine::MessageAction>() }; let _: redrive::replay::engine::EngineEvent = It::Confirmed { 0: any::<redrive::replay::engine::Tag>() }; let _: redrive::replay::engine::EngineEvent = It::Unroutable { 0: any::<redrive::replay::engine::Tag>() }; let _: redrive::replay::engine::EngineEvent = It::Refused { 0: any::<redrive::replay::engine::Tag>() }; let _: redrive::replay::engine::EngineEvent = It::Recorded { 0: any::<redrive::replay::engine::CommandNumber>() }; let _: redrive::replay::engine::EngineEvent = It::RecordFailed { 0: any::<redrive::replay::engine::CommandNumber>(), 1: any::<String>() }; let _: redrive::replay::engine::EngineEvent = It::Flushed { 0: any::<redrive::replay::engine::CommandNumber>() }; let _: redrive::replay::engine::EngineEvent = It::Checkpointed { 0: any::<redrive::replay::engine::CommandNumber>() }; let _: redrive::replay::engine::EngineEvent = It::CheckpointFailed { 0: any::<redrive::replay::engine::CommandNumber>(), 1: any::<String>() }; let _: redrive::replay::engine::EngineEvent = It::QueuesChecked { number: any::<redrive::replay::engine::CommandNumber>(), ready: any::<u64>(), target: any::<Option<redrive::replay::engine::TargetQueueState>>() }; let _: redrive::replay::engine::EngineEvent = It::ReturnsCounted { 0: any::<redrive::replay::engine::CommandNumber>(), 1: any::<redrive::replay::engine::Counted>() }; let _: redrive::replay::engine::EngineEvent = It::Failed { 0: any::<String>() }; let _: redrive::replay::engine::EngineEvent = It::ControlsChanged { 0: any::<redrive::broker::replay::ReplayControls>() }; match it { It::Opened { .. } | It::OpenFailed { .. } | It::Read { .. } | It::Cancelled | It::Confirmed { .. } | It::Unroutable { .. } | It::Refused { .. } | It::Recorded { .. } | It::RecordFailed { .. } | It::Flushed { .. } | It::Checkpointed { .. } | It::CheckpointFailed { .. } | It::QueuesChecked { .. } | It::ReturnsCounted { .. } | It::Blocked | It::Unblocked | It::Lost | It::Failed { .. } | It::ControlsChanged { .. } | It::Stop | It::Tick => {} } } };
const _: () = { fn call(a0: redrive::broker::replay::ReplayControls) -> redrive::replay::engine::EngineEvent { <redrive::replay::engine::EngineEvent>::Ordered(a0) } };
const _: () = { fn call(a0: redrive::replay::engine::Tag) -> redrive::replay::engine::EngineEvent { <redrive::replay::engine::EngineEvent>::Returned(a0) } };
const _: () = { fn has(it: redrive::replay::engine::EngineEvent) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::engine::MessageAction as _;
use redrive::replay::engine::PublishOutcome as _;
const _: () = { fn check(it: &redrive::replay::engine::MessageAction) { use redrive::replay::engine::MessageAction as It; let _: redrive::replay::engine::MessageAction = It::Publish { over_limit: any::<bool>() }; let _: redrive::replay::engine::MessageAction = It::Leave { why: any::<redrive::replay::run::KeptReason>(), name: any::<Option<String>>() }; match it { It::Publish { .. } | It::Discard | It::Leave { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::engine::MessageAction) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::engine::Setup as _;
const _: () = { fn check(it: &redrive::replay::engine::Setup) { let _: redrive::replay::engine::Setup = redrive::replay::engine::Setup { limits: any::<redrive::replay::run::Limits>(), controls: any::<redrive::broker::replay::ReplayControls>(), checkpoint: any::<Option<redrive::replay::outcome::Checkpoint>>(), planned: any::<Option<redrive::replay::run::RunFence>>() }; } };
const _: () = { fn has(it: redrive::replay::engine::Setup) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::engine::Tag as _;
const _: () = { fn check(it: &redrive::replay::engine::Tag) { let _: redrive::replay::engine::Tag = redrive::replay::engine::Tag { pass: any::<u32>(), channel: any::<u16>(), number: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::engine::Tag) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::replay::engine::TargetQueueState as _;
const _: () = { fn check(it: &redrive::replay::engine::TargetQueueState) { let _: redrive::replay::engine::TargetQueueState = redrive::replay::engine::TargetQueueState { ready: any::<u64>(), consumers: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::engine::TargetQueueState) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::error_text as _;

use redrive::replay::error_text::error_message as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Option<String> { redrive::replay::error_text::error_message(a0) } };

use redrive::replay::error_text::is_error_text as _;
const _: () = { fn call(a0: &str) -> bool { redrive::replay::error_text::is_error_text(a0) } };

use redrive::replay::error_type as _;

use redrive::replay::error_type::HEADER as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::error_type::HEADER; } };

use redrive::replay::error_type::error_type as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Option<String> { redrive::replay::error_type::error_type(a0) } };

use redrive::replay::export as _;

use redrive::replay::export::ExportRules as _;
const _: () = { fn check(it: &redrive::replay::export::ExportRules) { let _: redrive::replay::export::ExportRules = redrive::replay::export::ExportRules { headers: any::<Option<Vec<String>>>(), with_bodies: any::<bool>() }; } };
const _: () = { fn has(it: redrive::replay::export::ExportRules) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::export::ExportedMessage as _;
const _: () = { fn check(it: &redrive::replay::export::ExportedMessage) { let _: &Vec<String> = &it.omitted_headers; } };
const _: () = { fn call(a0: redrive::replay::message::Message, a1: &redrive::replay::cause::Cause, a2: &redrive::replay::export::ExportRules) -> redrive::replay::export::ExportedMessage { <redrive::replay::export::ExportedMessage>::new(a0, a1, a2) } };
const _: () = { fn has(it: redrive::replay::export::ExportedMessage) -> impl Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::replay::export::is_failure_header as _;
const _: () = { fn call(a0: &str) -> bool { redrive::replay::export::is_failure_header(a0) } };

use redrive::replay::failure as _;

use redrive::replay::failure::Failure as _;
const _: () = { fn check(it: &redrive::replay::failure::Failure) { let _: redrive::replay::failure::Failure = redrive::replay::failure::Failure { reason: any::<Option<String>>(), queue: any::<Option<String>>(), first_queue: any::<Option<String>>(), is_routed_elsewhere: any::<bool>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::failure::Failure, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> bool { <redrive::replay::failure::Failure>::is_foreign(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::failure::Failure, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> bool { <redrive::replay::failure::Failure>::is_ambiguous(a0, a1) } };
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> redrive::replay::failure::Failure { <redrive::replay::failure::Failure>::of(a0, a1) } };
const _: () = { fn has(it: redrive::replay::failure::Failure) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::failure::attempts as _;
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> Option<u64> { redrive::replay::failure::attempts(a0, a1) } };

use redrive::replay::failure::has_outdated_error as _;
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> bool { redrive::replay::failure::has_outdated_error(a0, a1) } };

use redrive::replay::failure::is_assumed_own as _;
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> bool { redrive::replay::failure::is_assumed_own(a0, a1) } };

use redrive::replay::failure::is_hidden as _;
const _: () = { fn call(a0: &redrive::replay::message::Message, a1: &redrive::replay::pipeline_queues::PipelineQueues) -> bool { redrive::replay::failure::is_hidden(a0, a1) } };

use redrive::replay::failure::publish_time as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Option<u64> { redrive::replay::failure::publish_time(a0) } };

use redrive::replay::fingerprint as _;

use redrive::replay::fingerprint::Fingerprint as _;
const _: () = { fn check(it: &redrive::replay::fingerprint::Fingerprint) {  } };
const _: () = { fn call(a0: &redrive::replay::message::Message) -> redrive::replay::fingerprint::Fingerprint { <redrive::replay::fingerprint::Fingerprint>::of(a0) } };
const _: () = { fn has(it: redrive::replay::fingerprint::Fingerprint) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr { it } };

use redrive::replay::fingerprint::InvalidFingerprint as _;
const _: () = { fn check(it: &redrive::replay::fingerprint::InvalidFingerprint) { let _: redrive::replay::fingerprint::InvalidFingerprint = redrive::replay::fingerprint::InvalidFingerprint {  }; } };
const _: () = { fn has(it: redrive::replay::fingerprint::InvalidFingerprint) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::replay::framework as _;

use redrive::replay::framework::EnvelopeFormat as _;
const _: () = { fn check(it: &redrive::replay::framework::EnvelopeFormat) { use redrive::replay::framework::EnvelopeFormat as It; match it { It::EasyNetQ | It::SneakersHeader | It::SneakersBody => {} } } };
const _: () = { fn has(it: redrive::replay::framework::EnvelopeFormat) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::framework::FRAMEWORKS as _;
const _: () = { fn check() { let _: &&[redrive::replay::framework::FrameworkFormat] = &redrive::replay::framework::FRAMEWORKS; } };

use redrive::replay::framework::FieldLocation as _;
const _: () = { fn check(it: &redrive::replay::framework::FieldLocation) { use redrive::replay::framework::FieldLocation as It; let _: redrive::replay::framework::FieldLocation = It::Header { 0: any::<&'static str>() }; let _: redrive::replay::framework::FieldLocation = It::Address { 0: any::<&'static str>() }; let _: redrive::replay::framework::FieldLocation = It::InHeader { 0: any::<&'static str>(), 1: any::<&'static str>() }; let _: redrive::replay::framework::FieldLocation = It::Rejection { 0: any::<&'static str>(), 1: any::<&'static str>() }; let _: redrive::replay::framework::FieldLocation = It::Body { 0: any::<&'static str>() }; let _: redrive::replay::framework::FieldLocation = It::Stamp { 0: any::<&'static str>(), 1: any::<&'static str>() }; match it { It::Header { .. } | It::Address { .. } | It::InHeader { .. } | It::Rejection { .. } | It::Body { .. } | It::Stamp { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::framework::FieldLocation) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::framework::FieldLocations as _;
const _: () = { fn check(it: &redrive::replay::framework::FieldLocations) { let _: &&'static [redrive::replay::framework::FieldLocation] = it; } };

use redrive::replay::framework::FrameworkFormat as _;
const _: () = { fn check(it: &redrive::replay::framework::FrameworkFormat) { let _: &&'static str = &it.name; let _: &&'static [redrive::replay::framework::FrameworkMarker] = &it.markers; let _: &redrive::replay::framework::FieldLocations = &it.error_type; let _: &redrive::replay::framework::FieldLocations = &it.error_message; let _: &redrive::replay::framework::FieldLocations = &it.exception; let _: &redrive::replay::framework::FieldLocations = &it.frames; let _: &redrive::replay::framework::FieldLocations = &it.failure_time; let _: &redrive::replay::framework::FieldLocations = &it.work_queue; let _: &bool = &it.routes_by_queue_name; let _: &Option<(redrive::replay::framework::OriginWitness, redrive::replay::framework::FieldLocation, Option<redrive::replay::framework::FieldLocation>)> = &it.origin; let _: &redrive::replay::framework::FieldLocations = &it.message_type; let _: &Option<(redrive::replay::framework::FieldLocation, u64)> = &it.attempts; let _: &redrive::replay::framework::FieldLocations = &it.retry_state; let _: &redrive::replay::framework::FieldLocations = &it.deadline; let _: &redrive::replay::framework::FieldLocations = &it.time_to_live; let _: &Option<redrive::replay::framework::EnvelopeFormat> = &it.envelope; let _: &Option<redrive::replay::framework::FrameworkHazard> = &it.hazard; } };
const _: () = { fn has(it: redrive::replay::framework::FrameworkFormat) -> impl Send + Sync + std::fmt::Debug { it } };

use redrive::replay::framework::FrameworkHazard as _;
const _: () = { fn check(it: &redrive::replay::framework::FrameworkHazard) { use redrive::replay::framework::FrameworkHazard as It; let _: redrive::replay::framework::FrameworkHazard = It::SignatureExpires { 0: any::<redrive::replay::framework::FieldLocation>() }; let _: redrive::replay::framework::FrameworkHazard = It::CountsInBody { 0: any::<redrive::replay::framework::FieldLocations>() }; let _: redrive::replay::framework::FrameworkHazard = It::RetriesUntil { 0: any::<redrive::replay::framework::FieldLocation>() }; match it { It::AcknowledgesFailures | It::RejectsRedelivered | It::SignatureExpires { .. } | It::CountsInBody { .. } | It::RetriesUntil { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::framework::FrameworkHazard) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::framework::FrameworkMarker as _;
const _: () = { fn check(it: &redrive::replay::framework::FrameworkMarker) { use redrive::replay::framework::FrameworkMarker as It; let _: redrive::replay::framework::FrameworkMarker = It::Field { 0: any::<redrive::replay::framework::FieldLocation>() }; let _: redrive::replay::framework::FrameworkMarker = It::HeaderPrefix { 0: any::<&'static str>() }; let _: redrive::replay::framework::FrameworkMarker = It::ContentType { 0: any::<&'static str>() }; let _: redrive::replay::framework::FrameworkMarker = It::MessageType { 0: any::<&'static str>() }; let _: redrive::replay::framework::FrameworkMarker = It::JsonBody { 0: any::<&'static str>(), 1: any::<&'static [&'static str]>() }; match it { It::Field { .. } | It::HeaderPrefix { .. } | It::ContentType { .. } | It::MessageType { .. } | It::JsonBody { .. } | It::PhpEnvelope => {} } } };
const _: () = { fn has(it: redrive::replay::framework::FrameworkMarker) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::framework::OriginWitness as _;
use redrive::replay::origin::OriginWitness as _;
use redrive::replay::origin::OriginSource as _;
const _: () = { fn check(it: &redrive::replay::framework::OriginWitness) { use redrive::replay::framework::OriginWitness as It; match it { It::Redrive | It::Broker | It::Rabbitkit | It::Spring | It::EasyNetQ | It::MassTransit => {} } } };
const _: () = { fn has(it: redrive::replay::framework::OriginWitness) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::id as _;

use redrive::replay::id::replay_id as _;
const _: () = { fn call(a0: &str, a1: &redrive::replay::message::Message) -> String { redrive::replay::id::replay_id(a0, a1) } };

use redrive::replay::id::short_id as _;
const _: () = { fn call(a0: &str, a1: &redrive::replay::message::Message) -> u64 { redrive::replay::id::short_id(a0, a1) } };

use redrive::replay::message as _;

use redrive::replay::message::HeaderTable as _;
const _: () = { fn check(it: &redrive::replay::message::HeaderTable) { let _: &std::collections::BTreeMap<String, redrive::replay::message::HeaderValue> = it; } };

use redrive::replay::message::HeaderValue as _;
const _: () = { fn check(it: &redrive::replay::message::HeaderValue) { use redrive::replay::message::HeaderValue as It; let _: redrive::replay::message::HeaderValue = It::Bool { 0: any::<bool>() }; let _: redrive::replay::message::HeaderValue = It::I8 { 0: any::<i8>() }; let _: redrive::replay::message::HeaderValue = It::U8 { 0: any::<u8>() }; let _: redrive::replay::message::HeaderValue = It::I16 { 0: any::<i16>() }; let _: redrive::replay::message::HeaderValue = It::U16 { 0: any::<u16>() }; let _: redrive::replay::message::HeaderValue = It::I32 { 0: any::<i32>() }; let _: redrive::replay::message::HeaderValue = It::U32 { 0: any::<u32>() }; let _: redrive::replay::message::HeaderValue = It::I64 { 0: any::<i64>() }; let _: redrive::replay::message::HeaderValue = It::F32 { 0: any::<f32>() }; let _: redrive::replay::message::HeaderValue = It::F64 { 0: any::<f64>() }; let _: redrive::replay::message::HeaderValue = It::Decimal { scale: any::<u8>(), value: any::<u32>() }; let _: redrive::replay::message::HeaderValue = It::Short { 0: any::<String>() }; let _: redrive::replay::message::HeaderValue = It::Text { 0: any::<Vec<u8>>() }; let _: redrive::replay::message::HeaderValue = It::Array { 0: any::<Vec<redrive::replay::message::HeaderValue>>() }; let _: redrive::replay::message::HeaderValue = It::Timestamp { 0: any::<u64>() }; let _: redrive::replay::message::HeaderValue = It::Table { 0: any::<redrive::replay::message::HeaderTable>() }; let _: redrive::replay::message::HeaderValue = It::Bytes { 0: any::<Vec<u8>>() }; match it { It::Bool { .. } | It::I8 { .. } | It::U8 { .. } | It::I16 { .. } | It::U16 { .. } | It::I32 { .. } | It::U32 { .. } | It::I64 { .. } | It::F32 { .. } | It::F64 { .. } | It::Decimal { .. } | It::Short { .. } | It::Text { .. } | It::Array { .. } | It::Timestamp { .. } | It::Table { .. } | It::Bytes { .. } | It::Void => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::message::HeaderValue) -> Option<&'it str> { <redrive::replay::message::HeaderValue>::as_text(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::message::HeaderValue) -> Option<u64> { <redrive::replay::message::HeaderValue>::as_count(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::message::HeaderValue) -> Option<u64> { <redrive::replay::message::HeaderValue>::as_time(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::message::HeaderValue) -> Option<String> { <redrive::replay::message::HeaderValue>::printed(a0) } };
const _: () = { fn has(it: redrive::replay::message::HeaderValue) -> impl Clone + PartialEq + Send + Sync + std::convert::From<&'static str> + std::fmt::Debug { it } };

use redrive::replay::message::Message as _;
const _: () = { fn check(it: &redrive::replay::message::Message) { let _: redrive::replay::message::Message = redrive::replay::message::Message { exchange: any::<String>(), routing_key: any::<String>(), redelivered: any::<bool>(), properties: any::<redrive::replay::message::Properties>(), body: any::<Vec<u8>>() }; } };
const _: () = { fn has(it: redrive::replay::message::Message) -> impl Clone + Default + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::message::Outgoing as _;
const _: () = { fn check(it: &redrive::replay::message::Outgoing) { let _: redrive::replay::message::Outgoing = redrive::replay::message::Outgoing { exchange: any::<String>(), routing_key: any::<String>(), properties: any::<redrive::replay::message::Properties>(), body: any::<Vec<u8>>() }; } };
const _: () = { fn has(it: redrive::replay::message::Outgoing) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::message::Properties as _;
const _: () = { fn check(it: &redrive::replay::message::Properties) { let _: redrive::replay::message::Properties = redrive::replay::message::Properties { content_type: any::<Option<String>>(), content_encoding: any::<Option<String>>(), headers: any::<Option<redrive::replay::message::HeaderTable>>(), delivery_mode: any::<Option<u8>>(), priority: any::<Option<u8>>(), correlation_id: any::<Option<String>>(), reply_to: any::<Option<String>>(), expiration: any::<Option<String>>(), message_id: any::<Option<String>>(), timestamp: any::<Option<u64>>(), kind: any::<Option<String>>(), user_id: any::<Option<String>>(), app_id: any::<Option<String>>(), cluster_id: any::<Option<String>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::message::Properties, a1: &str) -> Option<&'it redrive::replay::message::HeaderValue> { <redrive::replay::message::Properties>::header(a0, a1) } };
const _: () = { fn has(it: redrive::replay::message::Properties) -> impl Clone + Default + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::message::truncate as _;
const _: () = { fn call(a0: &str, a1: usize) -> &str { redrive::replay::message::truncate(a0, a1) } };

use redrive::replay::origin as _;

use redrive::replay::origin::Origin as _;
const _: () = { fn check(it: &redrive::replay::origin::Origin) { let _: redrive::replay::origin::Origin = redrive::replay::origin::Origin { exchange: any::<String>(), routing_key: any::<String>(), witness: any::<redrive::replay::framework::OriginWitness>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::origin::Origin) -> bool { <redrive::replay::origin::Origin>::is_direct(a0) } };
const _: () = { fn has(it: redrive::replay::origin::Origin) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::origin::header as _;

use redrive::replay::origin::header::ARRIVAL_EXCHANGE as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::origin::header::ARRIVAL_EXCHANGE; } };

use redrive::replay::origin::header::ARRIVAL_KEY as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::origin::header::ARRIVAL_KEY; } };

use redrive::replay::origin::header::EXCHANGE as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::origin::header::EXCHANGE; } };

use redrive::replay::origin::header::KEYS as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::origin::header::KEYS; } };

use redrive::replay::origin::header::QUEUE as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::origin::header::QUEUE; } };

use redrive::replay::origin::header::REASON as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::origin::header::REASON; } };

use redrive::replay::origin::header::TIME as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::origin::header::TIME; } };

use redrive::replay::origin::header::USER_ID as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::origin::header::USER_ID; } };

use redrive::replay::origin::origin as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> Option<redrive::replay::origin::Origin> { redrive::replay::origin::origin(a0) } };

use redrive::replay::outcome as _;

use redrive::replay::outcome::Activity as _;
const _: () = { fn check(it: &redrive::replay::outcome::Activity) { use redrive::replay::outcome::Activity as It; let _: redrive::replay::outcome::Activity = It::Paused { 0: any::<String>() }; match it { It::Running | It::Paused { .. } | It::Canary => {} } } };
const _: () = { fn has(it: redrive::replay::outcome::Activity) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::outcome::Checkpoint as _;
const _: () = { fn check(it: &redrive::replay::outcome::Checkpoint) { let _: redrive::replay::outcome::Checkpoint = redrive::replay::outcome::Checkpoint { fence: any::<redrive::replay::run::RunFence>(), counts: any::<redrive::replay::outcome::Counts>(), started: any::<Option<u64>>(), under_way: any::<u64>(), in_flight: any::<u64>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::outcome::Checkpoint) -> u64 { <redrive::replay::outcome::Checkpoint>::expected_in_queue(a0) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::outcome::Checkpoint, a1: u64) { <redrive::replay::outcome::Checkpoint>::count_missing(a0, a1) } };
const _: () = { fn has(it: redrive::replay::outcome::Checkpoint) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::outcome::Counts as _;
const _: () = { fn check(it: &redrive::replay::outcome::Counts) { let _: redrive::replay::outcome::Counts = redrive::replay::outcome::Counts { examined: any::<u64>(), matched: any::<u64>(), replayed: any::<u64>(), unroutable: any::<u64>(), nacked: any::<u64>(), quarantined: any::<u64>(), unmovable: any::<u64>(), unmovable_messages: any::<Vec<String>>(), skipped: any::<u64>(), duplicates_possible: any::<u64>(), beyond_fence: any::<u64>(), disappeared: any::<u64>(), uncounted: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::outcome::Counts) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::outcome::ReplayOutcome as _;
const _: () = { fn check(it: &redrive::replay::outcome::ReplayOutcome) { use redrive::replay::outcome::ReplayOutcome as It; let _: redrive::replay::outcome::ReplayOutcome = It::Stopped { 0: any::<String>() }; let _: redrive::replay::outcome::ReplayOutcome = It::Failed { 0: any::<String>() }; match it { It::Completed | It::CompletedWithFailures | It::Cancelled | It::Stopped { .. } | It::Unroutable | It::ScanLimitReached | It::DeadlineExceeded | It::Failed { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::outcome::ReplayOutcome) -> bool { <redrive::replay::outcome::ReplayOutcome>::is_at_end(a0) } };
const _: () = { fn has(it: redrive::replay::outcome::ReplayOutcome) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::outcome::RunEnd as _;
const _: () = { fn check(it: &redrive::replay::outcome::RunEnd) { use redrive::replay::outcome::RunEnd as It; let _: redrive::replay::outcome::RunEnd = It::Finished { 0: any::<redrive::replay::outcome::ReplayOutcome>() }; match it { It::Finished { .. } | It::Interrupted => {} } } };
const _: () = { fn has(it: redrive::replay::outcome::RunEnd) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::pipeline_queues as _;

use redrive::replay::pipeline_queues::DeadLetterQueueUse as _;
const _: () = { fn check(it: &redrive::replay::pipeline_queues::DeadLetterQueueUse) { use redrive::replay::pipeline_queues::DeadLetterQueueUse as It; match it { It::Managed | It::External | It::ExternalShared => {} } } };
const _: () = { fn has(it: redrive::replay::pipeline_queues::DeadLetterQueueUse) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::pipeline_queues::OWN_HEADERS as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::pipeline_queues::OWN_HEADERS; } };

use redrive::replay::pipeline_queues::PipelineQueues as _;
const _: () = { fn check(it: &redrive::replay::pipeline_queues::PipelineQueues) { let _: redrive::replay::pipeline_queues::PipelineQueues = redrive::replay::pipeline_queues::PipelineQueues { work_queue: any::<Option<String>>(), retry_queues: any::<Vec<String>>(), dead_letter_queue: any::<redrive::replay::pipeline_queues::DeadLetterQueueUse>(), routes: any::<Option<std::sync::Arc<redrive::replay::vhost_routes::VhostRoutes>>>() }; } };
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline) -> redrive::replay::pipeline_queues::PipelineQueues { <redrive::replay::pipeline_queues::PipelineQueues>::of(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::pipeline_queues::PipelineQueues, a1: &mut redrive::replay::message::Message) { <redrive::replay::pipeline_queues::PipelineQueues>::remove_foreign_headers(a0, a1) } };
const _: () = { fn has(it: redrive::replay::pipeline_queues::PipelineQueues) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan as _;

use redrive::replay::plan::PlanInput as _;
const _: () = { fn check<'a>(it: &redrive::replay::plan::PlanInput<'a>) { let _: redrive::replay::plan::PlanInput<'a> = redrive::replay::plan::PlanInput { spec: any::<&'a str>(), pace: any::<&'a redrive::replay::run::RunPace>(), guard: any::<&'a redrive::replay::run::RunGuard>(), asked: any::<redrive::replay::plan::preflight::RequestedRun>(), limit: any::<Option<u64>>() }; } };
const _: () = { fn has<'a>(it: redrive::replay::plan::PlanInput<'a>) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::PlannedReplay as _;
const _: () = { fn check(it: &redrive::replay::plan::PlannedReplay) { let _: redrive::replay::plan::PlannedReplay = redrive::replay::plan::PlannedReplay { in_queue: any::<u64>(), summary: any::<Option<redrive::replay::plan::counts::SelectionCounts>>(), routes: any::<Vec<String>>(), findings: any::<Vec<redrive::replay::plan::preflight::PreflightFinding>>(), expected: any::<Option<std::time::Duration>>(), hash: any::<String>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::PlannedReplay) -> bool { <redrive::replay::plan::PlannedReplay>::is_refused(a0) } };
const _: () = { fn call(a0: &redrive::replay::plan::PlanInput<'_>, a1: &redrive::replay::plan::facts::PreflightFacts, a2: Option<redrive::replay::plan::counts::SelectionCounts>) -> redrive::replay::plan::PlannedReplay { <redrive::replay::plan::PlannedReplay>::new(a0, a1, a2) } };
const _: () = { fn has(it: redrive::replay::plan::PlannedReplay) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::counts as _;

use redrive::replay::plan::counts::SelectionCounter as _;
use redrive::replay::plan::survey::Survey as _;
const _: () = { fn check(it: &redrive::replay::plan::counts::SelectionCounter) {  } };
const _: () = { fn call(a0: redrive::replay::classifier::ReplayClassifier, a1: &str, a2: redrive::replay::run::RunFence, a3: &[String]) -> redrive::replay::plan::counts::SelectionCounter { <redrive::replay::plan::counts::SelectionCounter>::new(a0, a1, a2, a3) } };
const _: () = { fn call(a0: redrive::replay::plan::counts::SelectionCounter, a1: Option<redrive::replay::plan::failure_route::FailureRoute>) -> redrive::replay::plan::counts::SelectionCounter { <redrive::replay::plan::counts::SelectionCounter>::checking(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::plan::counts::SelectionCounter, a1: redrive::replay::message::Message) { <redrive::replay::plan::counts::SelectionCounter>::add(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::counts::SelectionCounter) -> redrive::replay::plan::counts::SelectionCounts { <redrive::replay::plan::counts::SelectionCounter>::counts(a0) } };
const _: () = { fn has(it: redrive::replay::plan::counts::SelectionCounter) -> impl Send { it } };

use redrive::replay::plan::counts::SelectionCounts as _;
use redrive::replay::plan::survey::Summary as _;
const _: () = { fn check(it: &redrive::replay::plan::counts::SelectionCounts) { let _: redrive::replay::plan::counts::SelectionCounts = redrive::replay::plan::counts::SelectionCounts { examined: any::<u64>(), matching: any::<u64>(), matching_bytes: any::<u64>(), over_limit: any::<u64>(), left: any::<std::collections::BTreeMap<redrive::replay::run::KeptReason, u64>>(), unjudged: any::<redrive::replay::classifier::UnjudgedMessages>(), colliding: any::<u64>(), expiring: any::<u64>(), stale_replies: any::<u64>(), assumed_own: any::<u64>(), incompatible: any::<std::collections::BTreeMap<redrive::replay::compatibility::IncompatibleFormat, u64>>(), amqp10: any::<u64>(), missing_fingerprints: any::<u64>(), selects_causes: any::<bool>(), largest_headers: any::<usize>(), failure_route: any::<Option<redrive::replay::plan::preflight::PreflightFinding>>(), histogram: any::<redrive::replay::statistics::MessageHistogram>(), variants: any::<Vec<redrive::replay::cause::VariantSummary>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::counts::SelectionCounts) -> u64 { <redrive::replay::plan::counts::SelectionCounts>::left_behind(a0) } };
const _: () = { fn has(it: redrive::replay::plan::counts::SelectionCounts) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::duration as _;

use redrive::replay::plan::duration::expected as _;
const _: () = { fn call(a0: u64, a1: &redrive::replay::run::RunPace) -> std::time::Duration { redrive::replay::plan::duration::expected(a0, a1) } };

use redrive::replay::plan::facts as _;

use redrive::replay::plan::facts::ExchangeFacts as _;
const _: () = { fn check(it: &redrive::replay::plan::facts::ExchangeFacts) { let _: redrive::replay::plan::facts::ExchangeFacts = redrive::replay::plan::facts::ExchangeFacts { name: any::<String>(), internal: any::<bool>(), alternate: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::replay::plan::facts::ExchangeFacts) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::facts::PreflightFacts as _;
const _: () = { fn check(it: &redrive::replay::plan::facts::PreflightFacts) { let _: redrive::replay::plan::facts::PreflightFacts = redrive::replay::plan::facts::PreflightFacts { from: any::<String>(), from_queue: any::<Option<redrive::replay::plan::facts::QueueFacts>>(), target: any::<redrive::replay::plan::facts::TargetFacts>(), limit_queue: any::<Option<(String, Option<redrive::replay::plan::facts::QueueFacts>)>>(), alarms: any::<Vec<String>>(), own_timeout: any::<bool>(), frame_max: any::<u32>(), has_amqp10_clients: any::<bool>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::facts::PreflightFacts) -> bool { <redrive::replay::plan::facts::PreflightFacts>::takes_timeout(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::facts::PreflightFacts) -> Option<&'it str> { <redrive::replay::plan::facts::PreflightFacts>::unavailable_queue(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::facts::PreflightFacts) -> Option<std::time::Duration> { <redrive::replay::plan::facts::PreflightFacts>::consumer_timeout(a0) } };
const _: () = { fn has(it: redrive::replay::plan::facts::PreflightFacts) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::facts::QueueFacts as _;
const _: () = { fn check(it: &redrive::replay::plan::facts::QueueFacts) { let _: redrive::replay::plan::facts::QueueFacts = redrive::replay::plan::facts::QueueFacts { name: any::<String>(), kind: any::<redrive::replay::plan::facts::QueueKind>(), available: any::<bool>(), exclusive: any::<bool>(), single_active_consumer: any::<bool>(), delivery_limit: any::<Option<i64>>(), delivery_limit_remedy: any::<String>(), consumers: any::<Option<u64>>(), ready: any::<Option<u64>>(), max_length: any::<Option<i64>>(), max_length_bytes: any::<Option<i64>>(), rejects: any::<bool>(), message_ttl: any::<Option<i64>>(), consumer_timeout: any::<Option<std::time::Duration>>() }; } };
const _: () = { fn has(it: redrive::replay::plan::facts::QueueFacts) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::facts::QueueKind as _;
const _: () = { fn check(it: &redrive::replay::plan::facts::QueueKind) { use redrive::replay::plan::facts::QueueKind as It; match it { It::Quorum | It::Classic | It::Stream => {} } } };
const _: () = { fn has(it: redrive::replay::plan::facts::QueueKind) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::facts::Routes as _;
const _: () = { fn check(it: &redrive::replay::plan::facts::Routes) { let _: redrive::replay::plan::facts::Routes = redrive::replay::plan::facts::Routes { queues: any::<std::collections::BTreeMap<String, Option<redrive::replay::plan::facts::QueueFacts>>>(), unknown: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::replay::plan::facts::Routes) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::facts::TargetFacts as _;
const _: () = { fn check(it: &redrive::replay::plan::facts::TargetFacts) { use redrive::replay::plan::facts::TargetFacts as It; let _: redrive::replay::plan::facts::TargetFacts = It::Queue { 0: any::<String>(), 1: any::<Option<redrive::replay::plan::facts::QueueFacts>>() }; let _: redrive::replay::plan::facts::TargetFacts = It::Exchange { 0: any::<String>(), 1: any::<Option<redrive::replay::plan::facts::ExchangeFacts>>(), 2: any::<redrive::replay::plan::facts::Routes>() }; let _: redrive::replay::plan::facts::TargetFacts = It::Origin { 0: any::<Vec<redrive::replay::plan::facts::ExchangeFacts>>() }; match it { It::Queue { .. } | It::Exchange { .. } | It::Origin { .. } | It::Discard => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::facts::TargetFacts) -> Vec<&'it redrive::replay::plan::facts::QueueFacts> { <redrive::replay::plan::facts::TargetFacts>::reached(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::facts::TargetFacts) -> Vec<String> { <redrive::replay::plan::facts::TargetFacts>::routes(a0) } };
const _: () = { fn has(it: redrive::replay::plan::facts::TargetFacts) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::failure_route as _;

use redrive::replay::plan::failure_route::FailureDestination as _;
const _: () = { fn check(it: &redrive::replay::plan::failure_route::FailureDestination) { use redrive::replay::plan::failure_route::FailureDestination as It; match it { It::DeadLetterQueue | It::Elsewhere | It::NoRoute | It::Dropped => {} } } };
const _: () = { fn has(it: redrive::replay::plan::failure_route::FailureDestination) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::failure_route::FailureRoute as _;
const _: () = { fn check(it: &redrive::replay::plan::failure_route::FailureRoute) {  } };
const _: () = { fn call(a0: Option<&redrive::topology::routes::DeadLetterRoute<'_>>, a1: redrive::topology::observed::Observed, a2: &str) -> redrive::replay::plan::failure_route::FailureRoute { <redrive::replay::plan::failure_route::FailureRoute>::new(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::failure_route::FailureRoute, a1: &str) -> redrive::replay::plan::failure_route::FailureDestination { <redrive::replay::plan::failure_route::FailureRoute>::destination(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::plan::failure_route::FailureRoute, a1: &str) { <redrive::replay::plan::failure_route::FailureRoute>::add(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::plan::failure_route::FailureRoute) -> Option<redrive::replay::plan::preflight::PreflightFinding> { <redrive::replay::plan::failure_route::FailureRoute>::finding(a0) } };
const _: () = { fn has(it: redrive::replay::plan::failure_route::FailureRoute) -> impl Send + Sync { it } };

use redrive::replay::plan::hash as _;

use redrive::replay::plan::hash::hash as _;
const _: () = { fn call(a0: &str, a1: &redrive::replay::run::RunPace, a2: &redrive::replay::run::RunGuard, a3: &[String], a4: &[redrive::replay::plan::preflight::PreflightFinding]) -> String { redrive::replay::plan::hash::hash(a0, a1, a2, a3, a4) } };

use redrive::replay::plan::preflight as _;

use redrive::replay::plan::preflight::OTHER_QUEUES_CHECK as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::plan::preflight::OTHER_QUEUES_CHECK; } };

use redrive::replay::plan::preflight::PreflightFinding as _;
const _: () = { fn check(it: &redrive::replay::plan::preflight::PreflightFinding) { let _: redrive::replay::plan::preflight::PreflightFinding = redrive::replay::plan::preflight::PreflightFinding { severity: any::<redrive::replay::plan::preflight::PreflightSeverity>(), check: any::<&'static str>(), message: any::<String>() }; } };
const _: () = { fn has(it: redrive::replay::plan::preflight::PreflightFinding) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::preflight::PreflightSeverity as _;
const _: () = { fn check(it: &redrive::replay::plan::preflight::PreflightSeverity) { use redrive::replay::plan::preflight::PreflightSeverity as It; match it { It::Info | It::Warning | It::Error => {} } } };
const _: () = { fn has(it: redrive::replay::plan::preflight::PreflightSeverity) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::replay::plan::preflight::RequestedRun as _;
const _: () = { fn check(it: &redrive::replay::plan::preflight::RequestedRun) { let _: redrive::replay::plan::preflight::RequestedRun = redrive::replay::plan::preflight::RequestedRun { allow_fanout: any::<bool>(), keep_expiration: any::<bool>(), deadline: any::<std::time::Duration>(), scan_limit: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::plan::preflight::RequestedRun) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::plan::preflight::SCAN_LIMIT_CHECK as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::plan::preflight::SCAN_LIMIT_CHECK; } };

use redrive::replay::plan::preflight::danger_of_reading as _;
const _: () = { fn call(a0: &redrive::replay::plan::facts::QueueFacts) -> Option<String> { redrive::replay::plan::preflight::danger_of_reading(a0) } };

use redrive::replay::plan::preflight::findings as _;
const _: () = { fn call(a0: &redrive::replay::plan::facts::PreflightFacts, a1: &redrive::replay::plan::preflight::RequestedRun, a2: &redrive::replay::run::RunGuard, a3: Option<&redrive::replay::plan::counts::SelectionCounts>) -> Vec<redrive::replay::plan::preflight::PreflightFinding> { redrive::replay::plan::preflight::findings(a0, a1, a2, a3) } };

use redrive::replay::plan::sketch as _;

use redrive::replay::plan::survey as _;

use redrive::replay::rate as _;

use redrive::replay::rate::RateLimit as _;
const _: () = { fn check(it: &redrive::replay::rate::RateLimit) {  } };
const _: () = { fn call(a0: redrive::replay::run::RunPace, a1: std::time::Duration) -> redrive::replay::rate::RateLimit { <redrive::replay::rate::RateLimit>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::rate::RateLimit, a1: std::time::Duration) { <redrive::replay::rate::RateLimit>::restart(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::rate::RateLimit, a1: redrive::replay::run::RunPace, a2: std::time::Duration) { <redrive::replay::rate::RateLimit>::edit(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::rate::RateLimit) -> &'it redrive::replay::run::RunPace { <redrive::replay::rate::RateLimit>::pace(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::rate::RateLimit, a1: std::time::Duration) -> f64 { <redrive::replay::rate::RateLimit>::per_second(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::rate::RateLimit) -> bool { <redrive::replay::rate::RateLimit>::between_batches(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::rate::RateLimit, a1: std::time::Duration) -> std::time::Duration { <redrive::replay::rate::RateLimit>::batch_lasts(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::rate::RateLimit, a1: std::time::Duration) -> bool { <redrive::replay::rate::RateLimit>::open_batch(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::rate::RateLimit, a1: std::time::Duration) -> bool { <redrive::replay::rate::RateLimit>::take(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::rate::RateLimit, a1: std::time::Duration) -> std::time::Duration { <redrive::replay::rate::RateLimit>::due(a0, a1) } };
const _: () = { fn has(it: redrive::replay::rate::RateLimit) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::rate::RateMeter as _;
const _: () = { fn check(it: &redrive::replay::rate::RateMeter) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::rate::RateMeter, a1: u64, a2: std::time::Duration) { <redrive::replay::rate::RateMeter>::mark(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::rate::RateMeter, a1: u64, a2: std::time::Duration) -> f64 { <redrive::replay::rate::RateMeter>::per_second(a0, a1, a2) } };
const _: () = { fn has(it: redrive::replay::rate::RateMeter) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery as _;

use redrive::replay::recovery::count as _;

use redrive::replay::recovery::count::RecoveryCount as _;
const _: () = { fn check(it: &redrive::replay::recovery::count::RecoveryCount) { let _: redrive::replay::recovery::count::RecoveryCount = redrive::replay::recovery::count::RecoveryCount { depth: any::<u64>(), due: any::<u64>(), given_up: any::<u64>(), next_due: any::<Option<u64>>() }; } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::count::RecoveryCount, a1: redrive::replay::message::Message, a2: &mut redrive::replay::classifier::ReplayClassifier, a3: u64) { <redrive::replay::recovery::count::RecoveryCount>::add(a0, a1, a2, a3) } };
const _: () = { fn has(it: redrive::replay::recovery::count::RecoveryCount) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::retry_breaker as _;

use redrive::replay::recovery::retry_breaker::BreakerThresholds as _;
const _: () = { fn check(it: &redrive::replay::recovery::retry_breaker::BreakerThresholds) { let _: redrive::replay::recovery::retry_breaker::BreakerThresholds = redrive::replay::recovery::retry_breaker::BreakerThresholds { failure_percent: any::<u64>(), min_deliveries: any::<u64>(), close_after: any::<std::time::Duration>(), attempts: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::recovery::retry_breaker::BreakerThresholds) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::retry_breaker::RetryBreaker as _;
const _: () = { fn check(it: &redrive::replay::recovery::retry_breaker::RetryBreaker) {  } };
const _: () = { fn call(a0: u64) -> redrive::replay::recovery::retry_breaker::RetryBreaker { <redrive::replay::recovery::retry_breaker::RetryBreaker>::new(a0) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::retry_breaker::RetryBreaker, a1: &redrive::replay::recovery::traffic::TrafficHistory, a2: &redrive::replay::recovery::retry_breaker::BreakerThresholds) -> Option<redrive::replay::recovery::traffic::TrafficWindow> { <redrive::replay::recovery::retry_breaker::RetryBreaker>::opens(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::retry_breaker::RetryBreaker, a1: u64) { <redrive::replay::recovery::retry_breaker::RetryBreaker>::set_failed_tests(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::retry_breaker::RetryBreaker, a1: &redrive::replay::recovery::traffic::TrafficHistory, a2: &redrive::replay::recovery::retry_breaker::BreakerThresholds) -> bool { <redrive::replay::recovery::retry_breaker::RetryBreaker>::closes(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::retry_breaker::RetryBreaker, a1: u64) { <redrive::replay::recovery::retry_breaker::RetryBreaker>::distrust(a0, a1) } };
const _: () = { fn has(it: redrive::replay::recovery::retry_breaker::RetryBreaker) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::signs as _;

use redrive::replay::recovery::signs::UsualTraffic as _;
const _: () = { fn check(it: &redrive::replay::recovery::signs::UsualTraffic) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::signs::UsualTraffic, a1: f64, a2: u64) { <redrive::replay::recovery::signs::UsualTraffic>::add(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::signs::UsualTraffic, a1: Option<u64>, a2: u64) { <redrive::replay::recovery::signs::UsualTraffic>::skip_replay(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::signs::UsualTraffic, a1: bool) -> u32 { <redrive::replay::recovery::signs::UsualTraffic>::rate_limit(a0, a1) } };
const _: () = { fn has(it: redrive::replay::recovery::signs::UsualTraffic) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::timing as _;

use redrive::replay::recovery::timing::AttemptResult as _;
const _: () = { fn check(it: &redrive::replay::recovery::timing::AttemptResult) { let _: redrive::replay::recovery::timing::AttemptResult = redrive::replay::recovery::timing::AttemptResult { succeeded: any::<u64>(), returned: any::<u64>(), has_left_messages: any::<bool>() }; } };
const _: () = { fn has(it: redrive::replay::recovery::timing::AttemptResult) -> impl Clone + Copy + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::timing::RecoveryAction as _;
const _: () = { fn check(it: &redrive::replay::recovery::timing::RecoveryAction) { use redrive::replay::recovery::timing::RecoveryAction as It; let _: redrive::replay::recovery::timing::RecoveryAction = It::AwaitEnd { 0: any::<u64>() }; let _: redrive::replay::recovery::timing::RecoveryAction = It::Replay { others_succeed: any::<bool>() }; let _: redrive::replay::recovery::timing::RecoveryAction = It::Wait { 0: any::<u64>() }; match it { It::Observe | It::AwaitEnd { .. } | It::Count | It::Replay { .. } | It::Wait { .. } | It::Idle => {} } } };
const _: () = { fn has(it: redrive::replay::recovery::timing::RecoveryAction) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::timing::RecoveryTiming as _;
const _: () = { fn check(it: &redrive::replay::recovery::timing::RecoveryTiming) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::timing::RecoveryTiming, a1: &redrive::replay::recovery::traffic::TrafficHistory) { <redrive::replay::recovery::timing::RecoveryTiming>::observe(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::timing::RecoveryTiming, a1: redrive::replay::recovery::count::RecoveryCount, a2: std::time::Duration, a3: u64) { <redrive::replay::recovery::timing::RecoveryTiming>::on_count(a0, a1, a2, a3) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::timing::RecoveryTiming, a1: u64) { <redrive::replay::recovery::timing::RecoveryTiming>::on_replay_created(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::timing::RecoveryTiming, a1: redrive::replay::recovery::timing::AttemptResult, a2: u64) { <redrive::replay::recovery::timing::RecoveryTiming>::on_replay_ended(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::timing::RecoveryTiming, a1: bool, a2: u64) { <redrive::replay::recovery::timing::RecoveryTiming>::restart(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::timing::RecoveryTiming, a1: bool) { <redrive::replay::recovery::timing::RecoveryTiming>::set_budget(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::timing::RecoveryTiming) -> Option<u64> { <redrive::replay::recovery::timing::RecoveryTiming>::excused_since(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::timing::RecoveryTiming, a1: u64) -> bool { <redrive::replay::recovery::timing::RecoveryTiming>::searches_all(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::timing::RecoveryTiming) -> u64 { <redrive::replay::recovery::timing::RecoveryTiming>::recent_successes(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::timing::RecoveryTiming) -> bool { <redrive::replay::recovery::timing::RecoveryTiming>::is_urgent(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::timing::RecoveryTiming, a1: Option<u64>, a2: u64) -> u64 { <redrive::replay::recovery::timing::RecoveryTiming>::failed_tests(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::timing::RecoveryTiming) -> Option<redrive::replay::recovery::count::RecoveryCount> { <redrive::replay::recovery::timing::RecoveryTiming>::count(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::timing::RecoveryTiming, a1: std::time::Duration, a2: u64) -> redrive::replay::recovery::timing::RecoveryAction { <redrive::replay::recovery::timing::RecoveryTiming>::decide(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::timing::RecoveryTiming, a1: u64, a2: Option<u64>, a3: redrive::replay::recovery::timing::AttemptResult, a4: u64) { <redrive::replay::recovery::timing::RecoveryTiming>::resume(a0, a1, a2, a3, a4) } };
const _: () = { fn has(it: redrive::replay::recovery::timing::RecoveryTiming) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::traffic as _;

use redrive::replay::recovery::traffic::TrafficHistory as _;
const _: () = { fn check(it: &redrive::replay::recovery::traffic::TrafficHistory) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::traffic::TrafficHistory, a1: redrive::replay::recovery::traffic::TrafficSample) { <redrive::replay::recovery::traffic::TrafficHistory>::add(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::recovery::traffic::TrafficHistory, a1: redrive::replay::recovery::traffic::TrafficSample, a2: Option<u64>) { <redrive::replay::recovery::traffic::TrafficHistory>::add_with_retries(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::recovery::traffic::TrafficHistory) -> Option<&'it redrive::replay::recovery::traffic::TrafficSample> { <redrive::replay::recovery::traffic::TrafficHistory>::last(a0) } };
const _: () = { fn has(it: redrive::replay::recovery::traffic::TrafficHistory) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::traffic::TrafficSample as _;
const _: () = { fn check(it: &redrive::replay::recovery::traffic::TrafficSample) { let _: redrive::replay::recovery::traffic::TrafficSample = redrive::replay::recovery::traffic::TrafficSample { time: any::<u64>(), delivered: any::<u64>(), acknowledged: any::<u64>(), held: any::<u64>(), dead_letters: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::recovery::traffic::TrafficSample) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::recovery::traffic::TrafficWindow as _;
const _: () = { fn check(it: &redrive::replay::recovery::traffic::TrafficWindow) { let _: redrive::replay::recovery::traffic::TrafficWindow = redrive::replay::recovery::traffic::TrafficWindow { deliveries: any::<u64>(), successes: any::<u64>(), failures: any::<u64>(), growth: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::recovery::traffic::TrafficWindow) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::relocate as _;

use redrive::replay::relocate::relocate as _;
const _: () = { fn call(a0: redrive::replay::message::Properties) -> redrive::replay::message::Properties { redrive::replay::relocate::relocate(a0) } };

use redrive::replay::rewrite as _;

use redrive::replay::rewrite::PublishAddress as _;
const _: () = { fn check<'a>(it: &redrive::replay::rewrite::PublishAddress<'a>) { let _: redrive::replay::rewrite::PublishAddress<'a> = redrive::replay::rewrite::PublishAddress { exchange: any::<&'a str>(), routing_key: any::<&'a str>() }; } };
const _: () = { fn has<'a>(it: redrive::replay::rewrite::PublishAddress<'a>) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::rewrite::Purpose as _;
const _: () = { fn check(it: &redrive::replay::rewrite::Purpose) { use redrive::replay::rewrite::Purpose as It; match it { It::Replay | It::Quarantine => {} } } };
const _: () = { fn check() { let _: &redrive::replay::rewrite::Purpose = &redrive::replay::rewrite::Purpose::PutAside; } };
const _: () = { fn has(it: redrive::replay::rewrite::Purpose) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::rewrite::RETRY_COUNTERS as _;
const _: () = { fn check() { let _: &[&str; 7] = &redrive::replay::rewrite::RETRY_COUNTERS; } };

use redrive::replay::rewrite::STRIPPED as _;
const _: () = { fn check() { let _: &[&str; 16] = &redrive::replay::rewrite::STRIPPED; } };

use redrive::replay::rewrite::Unmovable as _;
const _: () = { fn check(it: &redrive::replay::rewrite::Unmovable) { use redrive::replay::rewrite::Unmovable as It; let _: redrive::replay::rewrite::Unmovable = It::Headers { bytes: any::<usize>() }; let _: redrive::replay::rewrite::Unmovable = It::Body { bytes: any::<usize>() }; match it { It::Headers { .. } | It::Body { .. } | It::DirectReply | It::Expiration => {} } } };
const _: () = { fn has(it: redrive::replay::rewrite::Unmovable) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::rewrite::Wire as _;
const _: () = { fn check(it: &redrive::replay::rewrite::Wire) { let _: redrive::replay::rewrite::Wire = redrive::replay::rewrite::Wire { frame_max: any::<u32>(), max_body: any::<Option<u64>>() }; } };
const _: () = { fn has(it: redrive::replay::rewrite::Wire) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::rewrite::header as _;

use redrive::replay::rewrite::header::AT as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::AT; } };

use redrive::replay::rewrite::header::COUNT as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::COUNT; } };

use redrive::replay::rewrite::header::EXCUSED as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::EXCUSED; } };

use redrive::replay::rewrite::header::ID as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::ID; } };

use redrive::replay::rewrite::header::ON_FAILURE as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::ON_FAILURE; } };

use redrive::replay::rewrite::header::RECOVERIES as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::RECOVERIES; } };

use redrive::replay::rewrite::header::REQUEST as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::REQUEST; } };

use redrive::replay::rewrite::header::SAME_CAUSE as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::SAME_CAUSE; } };

use redrive::replay::rewrite::header::SET_ASIDE_AT as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::SET_ASIDE_AT; } };

use redrive::replay::rewrite::header::SET_ASIDE_BY as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::SET_ASIDE_BY; } };

use redrive::replay::rewrite::header::SUPERSEDED as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::SUPERSEDED; } };

use redrive::replay::rewrite::header::WORK_QUEUE as _;
const _: () = { fn check() { let _: &&str = &redrive::replay::rewrite::header::WORK_QUEUE; } };

use redrive::replay::rewrite::replays as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> u64 { redrive::replay::rewrite::replays(a0) } };

use redrive::replay::rewrite::rewrite as _;
const _: () = { fn call(a0: redrive::replay::message::Message, a1: redrive::replay::rewrite::PublishAddress<'_>, a2: redrive::replay::rewrite::Purpose, a3: &redrive::replay::run::Rewriting, a4: redrive::replay::rewrite::Wire, a5: u64) -> Result<redrive::replay::message::Outgoing, redrive::replay::rewrite::Unmovable> { redrive::replay::rewrite::rewrite(a0, a1, a2, a3, a4, a5) } };

use redrive::replay::run as _;

use redrive::replay::run::FailureHandling as _;
const _: () = { fn check(it: &redrive::replay::run::FailureHandling) { use redrive::replay::run::FailureHandling as It; match it { It::DeadLetter | It::Retry => {} } } };
const _: () = { fn has(it: redrive::replay::run::FailureHandling) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::IdempotencyHeader as _;
const _: () = { fn check(it: &redrive::replay::run::IdempotencyHeader) { let _: redrive::replay::run::IdempotencyHeader = redrive::replay::run::IdempotencyHeader { header: any::<String>(), generate: any::<bool>() }; } };
const _: () = { fn has(it: redrive::replay::run::IdempotencyHeader) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::KeptReason as _;
const _: () = { fn check(it: &redrive::replay::run::KeptReason) { use redrive::replay::run::KeptReason as It; let _: redrive::replay::run::KeptReason = It::EditNotApplicable { 0: any::<redrive::replay::edit::EditFailure>() }; match it { It::NotSelected | It::OtherQueue | It::Returned | It::BehindFence | It::UnknownOrigin | It::TooManyReplays | It::Unmovable | It::Incompatible | It::EditNotApplicable { .. } | It::Superseded => {} } } };
const _: () = { fn call(a0: redrive::replay::run::KeptReason) -> bool { <redrive::replay::run::KeptReason>::is_selected(a0) } };
const _: () = { fn has(it: redrive::replay::run::KeptReason) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::replay::run::Limits as _;
const _: () = { fn check(it: &redrive::replay::run::Limits) { let _: redrive::replay::run::Limits = redrive::replay::run::Limits { messages: any::<Option<u64>>(), unselected: any::<u64>(), scan: any::<u64>(), deadline: any::<std::time::Duration>(), consumer_timeout: any::<Option<std::time::Duration>>(), resources: any::<redrive::replay::run::ReadResources>() }; } };
const _: () = { fn has(it: redrive::replay::run::Limits) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::MessageDecision as _;
const _: () = { fn check(it: &redrive::replay::run::MessageDecision) { use redrive::replay::run::MessageDecision as It; let _: redrive::replay::run::MessageDecision = It::Publish { message: any::<Box<redrive::replay::message::Outgoing>>(), over_limit: any::<bool>() }; let _: redrive::replay::run::MessageDecision = It::Leave { 0: any::<redrive::replay::run::KeptReason>() }; match it { It::Publish { .. } | It::Discard | It::Leave { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::run::MessageDecision) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::ReadResources as _;
const _: () = { fn check(it: &redrive::replay::run::ReadResources) { let _: redrive::replay::run::ReadResources = redrive::replay::run::ReadResources { bytes: any::<u64>(), mean_size: any::<u64>(), channels: any::<u16>() }; } };
const _: () = { fn check() { let _: &u32 = &redrive::replay::run::ReadResources::DEFAULT_MEMORY; } };
const _: () = { fn call(a0: u32) -> redrive::replay::run::ReadResources { <redrive::replay::run::ReadResources>::with_memory(a0) } };
const _: () = { fn has(it: redrive::replay::run::ReadResources) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::ReplayTarget as _;
const _: () = { fn check(it: &redrive::replay::run::ReplayTarget) { use redrive::replay::run::ReplayTarget as It; let _: redrive::replay::run::ReplayTarget = It::Queue { 0: any::<String>() }; let _: redrive::replay::run::ReplayTarget = It::Exchange { name: any::<String>(), routing_key: any::<String>() }; let _: redrive::replay::run::ReplayTarget = It::Origin { exchanges: any::<Vec<String>>() }; match it { It::Queue { .. } | It::Exchange { .. } | It::Origin { .. } | It::Discard => {} } } };
const _: () = { fn has(it: redrive::replay::run::ReplayTarget) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::Rewriting as _;
const _: () = { fn check(it: &redrive::replay::run::Rewriting) { let _: redrive::replay::run::Rewriting = redrive::replay::run::Rewriting { request: any::<String>(), work_queue: any::<String>(), run: any::<String>(), on_failure: any::<redrive::replay::run::FailureHandling>(), keep_expiration: any::<bool>(), idempotency: any::<Option<redrive::replay::run::IdempotencyHeader>>(), max_replays: any::<u32>(), replay_limit_queue: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::replay::run::Rewriting) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::RunCanary as _;
const _: () = { fn check(it: &redrive::replay::run::RunCanary) { let _: redrive::replay::run::RunCanary = redrive::replay::run::RunCanary { messages: any::<u32>(), after: any::<std::time::Duration>(), tries: any::<u32>() }; } };
const _: () = { fn has(it: redrive::replay::run::RunCanary) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::RunFence as _;
const _: () = { fn check(it: &redrive::replay::run::RunFence) { let _: redrive::replay::run::RunFence = redrive::replay::run::RunFence { count: any::<u64>(), time: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::run::RunFence) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::RunGuard as _;
const _: () = { fn check(it: &redrive::replay::run::RunGuard) { let _: redrive::replay::run::RunGuard = redrive::replay::run::RunGuard { stop_on_return_percent: any::<u32>(), sample: any::<u32>(), min_returns: any::<u32>(), canary: any::<redrive::replay::run::RunCanary>(), pause_above_target_depth: any::<Option<u64>>(), require_consumers: any::<bool>(), max_unroutable: any::<u32>(), wait_for_returns: any::<std::time::Duration>() }; } };
const _: () = { fn has(it: redrive::replay::run::RunGuard) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::RunPace as _;
const _: () = { fn check(it: &redrive::replay::run::RunPace) { let _: redrive::replay::run::RunPace = redrive::replay::run::RunPace { per_second: any::<u32>(), batch: any::<u32>(), pause: any::<std::time::Duration>(), ramp: any::<Option<redrive::replay::run::RunRamp>>(), window: any::<u32>() }; } };
const _: () = { fn has(it: redrive::replay::run::RunPace) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::run::RunRamp as _;
const _: () = { fn check(it: &redrive::replay::run::RunRamp) { let _: redrive::replay::run::RunRamp = redrive::replay::run::RunRamp { from: any::<u32>(), every: any::<std::time::Duration>(), factor: any::<u32>() }; } };
const _: () = { fn has(it: redrive::replay::run::RunRamp) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection as _;

use redrive::replay::selection::CompiledSelection as _;
const _: () = { fn check(it: &redrive::replay::selection::CompiledSelection) {  } };
const _: () = { fn call(a0: redrive::replay::selection::Criteria, a1: bool) -> Result<redrive::replay::selection::CompiledSelection, redrive::replay::selection::ExpressionError> { <redrive::replay::selection::CompiledSelection>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::CompiledSelection) -> &'it redrive::replay::selection::Criteria { <redrive::replay::selection::CompiledSelection>::criteria(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::CompiledSelection) -> &'it redrive::replay::pipeline_queues::PipelineQueues { <redrive::replay::selection::CompiledSelection>::queues(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::CompiledSelection, a1: &redrive::replay::message::Message, a2: redrive::replay::run::RunFence) -> redrive::replay::selection::SelectionAnswer { <redrive::replay::selection::CompiledSelection>::answer(a0, a1, a2) } };
const _: () = { fn has(it: redrive::replay::selection::CompiledSelection) -> impl Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::Criteria as _;
const _: () = { fn check(it: &redrive::replay::selection::Criteria) { let _: redrive::replay::selection::Criteria = redrive::replay::selection::Criteria { queues: any::<redrive::replay::pipeline_queues::PipelineQueues>(), headers: any::<std::collections::BTreeMap<String, String>>(), causes: any::<std::collections::BTreeSet<String>>(), reasons: any::<std::collections::BTreeSet<String>>(), first_death_queues: any::<std::collections::BTreeSet<String>>(), routing_keys: any::<Vec<String>>(), message_ids: any::<std::collections::BTreeSet<String>>(), fingerprints: any::<Vec<redrive::replay::fingerprint::Fingerprint>>(), failed_after: any::<Option<jiff::Timestamp>>(), failed_before: any::<Option<jiff::Timestamp>>(), older_than: any::<Option<std::time::Duration>>(), newer_than: any::<Option<std::time::Duration>>(), expression: any::<Option<String>>(), recovery: any::<Option<redrive::replay::selection::schedule::RecoverySchedule>>(), recovery_scope: any::<redrive::replay::selection::schedule::RecoveryScope>() }; } };
const _: () = { fn has(it: redrive::replay::selection::Criteria) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::Expression as _;
use redrive::replay::selection::expression::Expression as _;
const _: () = { fn check(it: &redrive::replay::selection::Expression) {  } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::Expression, a1: &redrive::replay::message::Message) -> Option<bool> { <redrive::replay::selection::Expression>::holds(a0, a1) } };
const _: () = { fn call(a0: &str, a1: bool) -> Result<redrive::replay::selection::Expression, redrive::replay::selection::ExpressionError> { <redrive::replay::selection::Expression>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::Expression, a1: &redrive::replay::message::Message) -> Result<bool, String> { <redrive::replay::selection::Expression>::evaluate(a0, a1) } };
const _: () = { fn has(it: redrive::replay::selection::Expression) -> impl Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::ExpressionError as _;
use redrive::replay::selection::expression::ExpressionError as _;
const _: () = { fn check(it: &redrive::replay::selection::ExpressionError) { let _: redrive::replay::selection::ExpressionError = redrive::replay::selection::ExpressionError { message: any::<String>(), line: any::<usize>(), column: any::<usize>(), text: any::<String>() }; } };
const _: () = { fn has(it: redrive::replay::selection::ExpressionError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::replay::selection::Pattern as _;
use redrive::topology::topic::Pattern as _;
const _: () = { fn check(it: &redrive::replay::selection::Pattern) {  } };
const _: () = { fn call(a0: &str) -> redrive::replay::selection::Pattern { <redrive::replay::selection::Pattern>::new(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::Pattern, a1: &str) -> bool { <redrive::replay::selection::Pattern>::matches(a0, a1) } };
const _: () = { fn has(it: redrive::replay::selection::Pattern) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::SelectionAnswer as _;
const _: () = { fn check(it: &redrive::replay::selection::SelectionAnswer) { use redrive::replay::selection::SelectionAnswer as It; let _: redrive::replay::selection::SelectionAnswer = It::Unjudged { 0: any::<redrive::replay::selection::UnjudgedBy>() }; match it { It::Yes | It::No | It::OtherQueue | It::Unjudged { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::selection::SelectionAnswer) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::UnjudgedBy as _;
const _: () = { fn check(it: &redrive::replay::selection::UnjudgedBy) { use redrive::replay::selection::UnjudgedBy as It; let _: redrive::replay::selection::UnjudgedBy = It::Expression { 0: any::<String>() }; match it { It::Age | It::Death | It::Queue | It::Expression { .. } => {} } } };
const _: () = { fn has(it: redrive::replay::selection::UnjudgedBy) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::attempts as _;

use redrive::replay::selection::attempts::AttemptRule as _;
const _: () = { fn check<'a>(it: &redrive::replay::selection::attempts::AttemptRule<'a>) { let _: redrive::replay::selection::attempts::AttemptRule<'a> = redrive::replay::selection::attempts::AttemptRule { delays: any::<&'a [std::time::Duration]>(), excused_since: any::<Option<u64>>(), others_succeed: any::<bool>(), now: any::<u64>() }; } };
const _: () = { fn has<'a>(it: redrive::replay::selection::attempts::AttemptRule<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::attempts::MAX_EXCUSED as _;
const _: () = { fn check() { let _: &u64 = &redrive::replay::selection::attempts::MAX_EXCUSED; } };

use redrive::replay::selection::attempts::MessageAttempts as _;
const _: () = { fn check(it: &redrive::replay::selection::attempts::MessageAttempts) { let _: redrive::replay::selection::attempts::MessageAttempts = redrive::replay::selection::attempts::MessageAttempts { recoveries: any::<u64>(), excused: any::<u64>(), repeats: any::<u64>(), replayed_at: any::<Option<u64>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::attempts::MessageAttempts, a1: redrive::replay::selection::attempts::AttemptRule<'_>) -> redrive::replay::selection::attempts::MessageSchedule { <redrive::replay::selection::attempts::MessageAttempts>::schedule(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::attempts::MessageAttempts, a1: redrive::replay::selection::attempts::AttemptRule<'_>) -> bool { <redrive::replay::selection::attempts::MessageAttempts>::is_suspect(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::attempts::MessageAttempts, a1: redrive::replay::selection::attempts::AttemptRule<'_>) -> redrive::replay::selection::attempts::MessageAttempts { <redrive::replay::selection::attempts::MessageAttempts>::after_replay(a0, a1) } };
const _: () = { fn has(it: redrive::replay::selection::attempts::MessageAttempts) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::attempts::MessageSchedule as _;
use redrive::replay::selection::schedule::MessageSchedule as _;
const _: () = { fn check(it: &redrive::replay::selection::attempts::MessageSchedule) { use redrive::replay::selection::attempts::MessageSchedule as It; let _: redrive::replay::selection::attempts::MessageSchedule = It::Later { 0: any::<u64>() }; match it { It::Due | It::Later { .. } | It::Quarantine | It::GivenUp | It::Excluded => {} } } };
const _: () = { fn has(it: redrive::replay::selection::attempts::MessageSchedule) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::attempts::POISON_REPLAYS as _;
use redrive::replay::selection::schedule::POISON_REPLAYS as _;
const _: () = { fn check() { let _: &u64 = &redrive::replay::selection::attempts::POISON_REPLAYS; } };

use redrive::replay::selection::expression as _;

use redrive::replay::selection::expression::MAX_BYTES as _;
const _: () = { fn check() { let _: &usize = &redrive::replay::selection::expression::MAX_BYTES; } };

use redrive::replay::selection::schedule as _;

use redrive::replay::selection::schedule::MAX_AGE as _;
const _: () = { fn check() { let _: &std::time::Duration = &redrive::replay::selection::schedule::MAX_AGE; } };

use redrive::replay::selection::schedule::RecoverySchedule as _;
const _: () = { fn check(it: &redrive::replay::selection::schedule::RecoverySchedule) { let _: redrive::replay::selection::schedule::RecoverySchedule = redrive::replay::selection::schedule::RecoverySchedule { delays: any::<Vec<std::time::Duration>>(), others_succeed: any::<bool>(), has_quarantine: any::<bool>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::schedule::RecoverySchedule, a1: &redrive::replay::message::Message, a2: &redrive::replay::selection::Criteria, a3: u64) -> redrive::replay::selection::attempts::MessageSchedule { <redrive::replay::selection::schedule::RecoverySchedule>::of(a0, a1, a2, a3) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::selection::schedule::RecoverySchedule, a1: &mut redrive::replay::message::Message, a2: &redrive::replay::selection::Criteria) { <redrive::replay::selection::schedule::RecoverySchedule>::record_replay(a0, a1, a2) } };
const _: () = { fn has(it: redrive::replay::selection::schedule::RecoverySchedule) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::schedule::RecoveryScope as _;
const _: () = { fn check(it: &redrive::replay::selection::schedule::RecoveryScope) { let _: redrive::replay::selection::schedule::RecoveryScope = redrive::replay::selection::schedule::RecoveryScope { includes_unknown_age: any::<bool>(), includes_delivery_limit: any::<bool>(), excused_since: any::<Option<u64>>(), searches_all: any::<bool>(), recent_successes: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::selection::schedule::RecoveryScope) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::selection::schedule::recoveries as _;
const _: () = { fn call(a0: &redrive::replay::message::Message) -> u64 { redrive::replay::selection::schedule::recoveries(a0) } };

use redrive::replay::size as _;

use redrive::replay::size::fields as _;
const _: () = { fn call(a0: &redrive::replay::message::HeaderTable) -> usize { redrive::replay::size::fields(a0) } };

use redrive::replay::size::header_frame as _;
const _: () = { fn call(a0: &redrive::replay::message::Properties) -> usize { redrive::replay::size::header_frame(a0) } };

use redrive::replay::sketch as _;

use redrive::replay::sketch::TopValues as _;
use redrive::replay::plan::sketch::TopValues as _;
const _: () = { fn check(it: &redrive::replay::sketch::TopValues) { let _: redrive::replay::sketch::TopValues = redrive::replay::sketch::TopValues { values: any::<Vec<redrive::replay::sketch::ValueCount>>(), other: any::<u64>(), lower_bounds: any::<bool>() }; } };
const _: () = { fn has(it: redrive::replay::sketch::TopValues) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::sketch::ValueCount as _;
use redrive::replay::plan::sketch::ValueCount as _;
const _: () = { fn check(it: &redrive::replay::sketch::ValueCount) { let _: redrive::replay::sketch::ValueCount = redrive::replay::sketch::ValueCount { value: any::<String>(), count: any::<u64>() }; } };
const _: () = { fn has(it: redrive::replay::sketch::ValueCount) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::sketch::ValueSketch as _;
use redrive::replay::plan::sketch::ValueSketch as _;
const _: () = { fn check(it: &redrive::replay::sketch::ValueSketch) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::sketch::ValueSketch, a1: &str) -> Option<std::sync::Arc<str>> { <redrive::replay::sketch::ValueSketch>::add(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::sketch::ValueSketch, a1: &str) -> Option<u64> { <redrive::replay::sketch::ValueSketch>::count(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::sketch::ValueSketch, a1: usize) -> redrive::replay::sketch::TopValues { <redrive::replay::sketch::ValueSketch>::top(a0, a1) } };
const _: () = { fn has(it: redrive::replay::sketch::ValueSketch) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::statistics as _;

use redrive::replay::statistics::MessageHistogram as _;
use redrive::replay::plan::survey::MessageHistogram as _;
const _: () = { fn check(it: &redrive::replay::statistics::MessageHistogram) { let _: redrive::replay::statistics::MessageHistogram = redrive::replay::statistics::MessageHistogram { causes: any::<Vec<redrive::replay::cause::CauseSummary>>(), has_uncounted_causes: any::<bool>(), oldest: any::<Option<u64>>(), reasons: any::<redrive::replay::sketch::TopValues>(), error_types: any::<redrive::replay::sketch::TopValues>(), categories: any::<redrive::replay::sketch::TopValues>(), stack_hashes: any::<redrive::replay::sketch::TopValues>(), origins: any::<redrive::replay::sketch::TopValues>(), ages: any::<redrive::replay::sketch::TopValues>(), headers: any::<Vec<(String, redrive::replay::sketch::TopValues)>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::statistics::MessageHistogram) -> [(&'static str, &'it redrive::replay::sketch::TopValues); 6] { <redrive::replay::statistics::MessageHistogram>::parts(a0) } };
const _: () = { fn has(it: redrive::replay::statistics::MessageHistogram) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::replay::statistics::MessageStatistics as _;
const _: () = { fn check(it: &redrive::replay::statistics::MessageStatistics) {  } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::statistics::MessageStatistics, a1: &redrive::replay::message::Message) -> redrive::replay::statistics::MessageValues { <redrive::replay::statistics::MessageStatistics>::values(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::replay::statistics::MessageStatistics, a1: redrive::replay::statistics::MessageValues) { <redrive::replay::statistics::MessageStatistics>::add(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::replay::statistics::MessageStatistics) -> redrive::replay::statistics::MessageHistogram { <redrive::replay::statistics::MessageStatistics>::histogram(a0) } };
const _: () = { fn call(a0: redrive::replay::pipeline_queues::PipelineQueues, a1: &[String], a2: u64) -> redrive::replay::statistics::MessageStatistics { <redrive::replay::statistics::MessageStatistics>::new(a0, a1, a2) } };
const _: () = { fn has(it: redrive::replay::statistics::MessageStatistics) -> impl Send + Sync { it } };

use redrive::replay::statistics::MessageValues as _;
const _: () = { fn check(it: &redrive::replay::statistics::MessageValues) {  } };
const _: () = { fn has(it: redrive::replay::statistics::MessageValues) -> impl Send + Sync { it } };

use redrive::replay::vhost_routes as _;

use redrive::replay::vhost_routes::VhostRoutes as _;
const _: () = { fn check(it: &redrive::replay::vhost_routes::VhostRoutes) {  } };
const _: () = { fn call(a0: redrive::topology::observed::Observed, a1: &str) -> redrive::replay::vhost_routes::VhostRoutes { <redrive::replay::vhost_routes::VhostRoutes>::new(a0, a1) } };
const _: () = { fn has(it: redrive::replay::vhost_routes::VhostRoutes) -> impl Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology as _;

use redrive::topology::changes as _;

use redrive::topology::changes::AffectedPipelines as _;
const _: () = { fn check(it: &redrive::topology::changes::AffectedPipelines) { use redrive::topology::changes::AffectedPipelines as It; let _: redrive::topology::changes::AffectedPipelines = It::Objects { 0: any::<[u64; 2]>() }; match it { It::Every | It::Objects { .. } => {} } } };
const _: () = { fn call(a0: &redrive::topology::changes::BrokerChange) -> redrive::topology::changes::AffectedPipelines { <redrive::topology::changes::AffectedPipelines>::of(a0) } };
const _: () = { fn has(it: redrive::topology::changes::AffectedPipelines) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::changes::BrokerChange as _;
const _: () = { fn check(it: &redrive::topology::changes::BrokerChange) { use redrive::topology::changes::BrokerChange as It; let _: redrive::topology::changes::BrokerChange = It::Declared { 0: any::<redrive::topology::model::Destination>() }; let _: redrive::topology::changes::BrokerChange = It::Deleted { 0: any::<redrive::topology::model::Destination>() }; let _: redrive::topology::changes::BrokerChange = It::Bound { 0: any::<redrive::topology::model::Binding>() }; let _: redrive::topology::changes::BrokerChange = It::Unbound { 0: any::<redrive::topology::model::Binding>() }; let _: redrive::topology::changes::BrokerChange = It::PolicySet { 0: any::<String>() }; let _: redrive::topology::changes::BrokerChange = It::PolicyCleared { 0: any::<String>() }; match it { It::Declared { .. } | It::Deleted { .. } | It::Bound { .. } | It::Unbound { .. } | It::PolicySet { .. } | It::PolicyCleared { .. } | It::Vhost => {} } } };
const _: () = { fn call(a0: &redrive::topology::plan::Step) -> redrive::topology::changes::BrokerChange { <redrive::topology::changes::BrokerChange>::of(a0) } };
const _: () = { fn has(it: redrive::topology::changes::BrokerChange) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::changes::BrokerEvent as _;
const _: () = { fn check(it: &redrive::topology::changes::BrokerEvent) { let _: redrive::topology::changes::BrokerEvent = redrive::topology::changes::BrokerEvent { vhost: any::<String>(), change: any::<redrive::topology::changes::BrokerChange>(), by: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::topology::changes::BrokerEvent) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::changes::ChangeAuthors as _;
const _: () = { fn check(it: &redrive::topology::changes::ChangeAuthors) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::changes::ChangeAuthors, a1: &redrive::topology::changes::BrokerEvent) { <redrive::topology::changes::ChangeAuthors>::record(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::changes::ChangeAuthors, a1: &str) -> Option<String> { <redrive::topology::changes::ChangeAuthors>::of(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::changes::ChangeAuthors) { <redrive::topology::changes::ChangeAuthors>::clear(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::changes::ChangeAuthors, a1: &str) -> Option<String> { <redrive::topology::changes::ChangeAuthors>::of_policy_in(a0, a1) } };
const _: () = { fn has(it: redrive::topology::changes::ChangeAuthors) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::changes::OwnWrites as _;
const _: () = { fn check(it: &redrive::topology::changes::OwnWrites) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::changes::OwnWrites, a1: &redrive::topology::changes::BrokerChange, a2: std::time::Duration) { <redrive::topology::changes::OwnWrites>::expect(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::changes::OwnWrites, a1: &redrive::topology::changes::BrokerChange, a2: std::time::Duration) -> bool { <redrive::topology::changes::OwnWrites>::is_own(a0, a1, a2) } };
const _: () = { fn has(it: redrive::topology::changes::OwnWrites) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::changes::PipelineObjects as _;
const _: () = { fn check(it: &redrive::topology::changes::PipelineObjects) {  } };
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::ownership::Inventory) -> redrive::topology::changes::PipelineObjects { <redrive::topology::changes::PipelineObjects>::of(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::changes::PipelineObjects, a1: &str) -> bool { <redrive::topology::changes::PipelineObjects>::has_queue(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::changes::PipelineObjects, a1: &redrive::topology::changes::BrokerChange) -> bool { <redrive::topology::changes::PipelineObjects>::concerns(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::changes::PipelineObjects, a1: redrive::topology::changes::AffectedPipelines) -> bool { <redrive::topology::changes::PipelineObjects>::has(a0, a1) } };
const _: () = { fn has(it: redrive::topology::changes::PipelineObjects) -> impl Clone + Default + Send + Sync + std::fmt::Debug + std::iter::FromIterator<redrive::topology::model::Destination> { it } };

use redrive::topology::consumers as _;

use redrive::topology::consumers::BlindSpot as _;
const _: () = { fn check(it: &redrive::topology::consumers::BlindSpot) { use redrive::topology::consumers::BlindSpot as It; match it { It::NoStatistics | It::Amqp10 | It::UncountedDeliveries | It::ShortLivedConsumers => {} } } };
const _: () = { fn call(a0: redrive::topology::consumers::BlindSpot) -> &'static str { <redrive::topology::consumers::BlindSpot>::reason(a0) } };
const _: () = { fn call(a0: redrive::topology::consumers::BlindSpot, a1: &str) -> String { <redrive::topology::consumers::BlindSpot>::describe(a0, a1) } };
const _: () = { fn has(it: redrive::topology::consumers::BlindSpot) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::consumers::Consumer as _;
const _: () = { fn check(it: &redrive::topology::consumers::Consumer) { let _: redrive::topology::consumers::Consumer = redrive::topology::consumers::Consumer { id: any::<String>(), user: any::<String>(), acknowledges: any::<bool>(), prefetch: any::<i64>(), is_amqp10: any::<bool>() }; } };
const _: () = { fn has(it: redrive::topology::consumers::Consumer) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::consumers::ConsumerHistory as _;
const _: () = { fn check(it: &redrive::topology::consumers::ConsumerHistory) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::consumers::ConsumerHistory, a1: &str, a2: redrive::topology::consumers::ConsumerMistake) { <redrive::topology::consumers::ConsumerHistory>::restore(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::consumers::ConsumerHistory, a1: &std::collections::BTreeMap<String, redrive::topology::consumers::WorkQueue>) -> Vec<String> { <redrive::topology::consumers::ConsumerHistory>::suspects(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::consumers::ConsumerHistory, a1: std::time::Duration, a2: &std::collections::BTreeMap<String, redrive::topology::consumers::WorkQueue>, a3: &std::collections::BTreeMap<String, Vec<redrive::topology::consumers::Consumer>>) { <redrive::topology::consumers::ConsumerHistory>::observe(a0, a1, a2, a3) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::consumers::ConsumerHistory) -> std::collections::BTreeMap<String, redrive::topology::consumers::ConsumerVerdict> { <redrive::topology::consumers::ConsumerHistory>::verdicts(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::consumers::ConsumerHistory) -> bool { <redrive::topology::consumers::ConsumerHistory>::is_suspicious(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::consumers::ConsumerHistory) -> std::collections::BTreeMap<String, redrive::topology::consumers::ConsumerMistake> { <redrive::topology::consumers::ConsumerHistory>::mistakes(a0) } };
const _: () = { fn has(it: redrive::topology::consumers::ConsumerHistory) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::consumers::ConsumerMistake as _;
const _: () = { fn check(it: &redrive::topology::consumers::ConsumerMistake) { use redrive::topology::consumers::ConsumerMistake as It; match it { It::AutoAcknowledging | It::Requeueing | It::Crashing | It::NotSettling => {} } } };
const _: () = { fn call(a0: redrive::topology::consumers::ConsumerMistake, a1: &str) -> String { <redrive::topology::consumers::ConsumerMistake>::describe(a0, a1) } };
const _: () = { fn has(it: redrive::topology::consumers::ConsumerMistake) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::consumers::ConsumerVerdict as _;
const _: () = { fn check(it: &redrive::topology::consumers::ConsumerVerdict) { use redrive::topology::consumers::ConsumerVerdict as It; let _: redrive::topology::consumers::ConsumerVerdict = It::Mistake { 0: any::<redrive::topology::consumers::ConsumerMistake>() }; let _: redrive::topology::consumers::ConsumerVerdict = It::Unknown { 0: any::<redrive::topology::consumers::BlindSpot>() }; match it { It::Mistake { .. } | It::Unknown { .. } => {} } } };
const _: () = { fn has(it: redrive::topology::consumers::ConsumerVerdict) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::consumers::QueueCounts as _;
const _: () = { fn check(it: &redrive::topology::consumers::QueueCounts) { let _: redrive::topology::consumers::QueueCounts = redrive::topology::consumers::QueueCounts { delivered: any::<i64>(), redelivered: any::<i64>(), acknowledged: any::<i64>(), without_acknowledgement: any::<i64>(), messages: any::<i64>(), held: any::<i64>(), delayed: any::<i64>(), given_back: any::<i64>() }; } };
const _: () = { fn has(it: redrive::topology::consumers::QueueCounts) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::consumers::WorkQueue as _;
const _: () = { fn check(it: &redrive::topology::consumers::WorkQueue) { let _: redrive::topology::consumers::WorkQueue = redrive::topology::consumers::WorkQueue { counts: any::<redrive::topology::consumers::QueueCounts>(), retrying: any::<i64>(), delays: any::<Vec<std::time::Duration>>(), is_native: any::<bool>(), is_quorum: any::<bool>() }; } };
const _: () = { fn has(it: redrive::topology::consumers::WorkQueue) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired as _;

use redrive::topology::desired::DEFAULT_DELIVERY_LIMIT as _;
const _: () = { fn check() { let _: &i64 = &redrive::topology::desired::DEFAULT_DELIVERY_LIMIT; } };

use redrive::topology::desired::Desired as _;
const _: () = { fn check(it: &redrive::topology::desired::Desired) { let _: redrive::topology::desired::Desired = redrive::topology::desired::Desired { queues: any::<Vec<redrive::topology::desired::DesiredQueue>>(), exchanges: any::<Vec<redrive::topology::desired::DesiredExchange>>(), bindings: any::<Vec<redrive::topology::desired::DesiredBinding>>(), policies: any::<Vec<redrive::topology::desired::DesiredPolicy>>(), slots: any::<Option<redrive::topology::desired::Slots>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::desired::Desired, a1: &str) -> Option<&'it redrive::topology::model::Policy> { <redrive::topology::desired::Desired>::policy_of(a0, a1) } };
const _: () = { fn has(it: redrive::topology::desired::Desired) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::DesiredBinding as _;
const _: () = { fn check(it: &redrive::topology::desired::DesiredBinding) { let _: redrive::topology::desired::DesiredBinding = redrive::topology::desired::DesiredBinding { stage: any::<redrive::topology::plan::Stage>(), binding: any::<redrive::topology::model::Binding>(), user: any::<bool>() }; } };
const _: () = { fn has(it: redrive::topology::desired::DesiredBinding) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::DesiredExchange as _;
const _: () = { fn check(it: &redrive::topology::desired::DesiredExchange) { let _: redrive::topology::desired::DesiredExchange = redrive::topology::desired::DesiredExchange { stage: any::<redrive::topology::plan::Stage>(), exchange: any::<redrive::topology::model::Exchange>(), shared: any::<bool>(), closed: any::<bool>(), generation: any::<u32>() }; } };
const _: () = { fn has(it: redrive::topology::desired::DesiredExchange) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::DesiredPolicy as _;
const _: () = { fn check(it: &redrive::topology::desired::DesiredPolicy) { let _: redrive::topology::desired::DesiredPolicy = redrive::topology::desired::DesiredPolicy { stage: any::<redrive::topology::plan::Stage>(), queue: any::<String>(), policy: any::<redrive::topology::model::Policy>() }; } };
const _: () = { fn has(it: redrive::topology::desired::DesiredPolicy) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::DesiredQueue as _;
const _: () = { fn check(it: &redrive::topology::desired::DesiredQueue) { let _: redrive::topology::desired::DesiredQueue = redrive::topology::desired::DesiredQueue { stage: any::<redrive::topology::plan::Stage>(), role: any::<redrive::topology::desired::QueuePurpose>(), queue: any::<redrive::topology::model::Queue>(), declared: any::<bool>(), generation: any::<u32>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::desired::DesiredQueue) -> bool { <redrive::topology::desired::DesiredQueue>::needs_policy(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::desired::DesiredQueue) -> bool { <redrive::topology::desired::DesiredQueue>::is_shared(a0) } };
const _: () = { fn has(it: redrive::topology::desired::DesiredQueue) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::Generations as _;
use redrive::topology::generations::Generations as _;
const _: () = { fn check(it: &redrive::topology::desired::Generations) { let _: redrive::topology::desired::Generations = redrive::topology::desired::Generations { tiers: any::<std::collections::BTreeMap<u32, u32>>(), chain: any::<u32>(), retired: any::<std::collections::BTreeSet<u32>>(), temporary_queues: any::<redrive::topology::desired::TemporaryQueues>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::desired::Generations, a1: u32) -> u32 { <redrive::topology::desired::Generations>::tier(a0, a1) } };
const _: () = { fn has(it: redrive::topology::desired::Generations) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::QueuePurpose as _;
const _: () = { fn check(it: &redrive::topology::desired::QueuePurpose) { use redrive::topology::desired::QueuePurpose as It; let _: redrive::topology::desired::QueuePurpose = It::Retry { number: any::<u32>() }; let _: redrive::topology::desired::QueuePurpose = It::Quarantine { 0: any::<String>() }; match it { It::Source | It::Retry { .. } | It::DeadLetter | It::Quarantine { .. } | It::ParkingLot => {} } } };
const _: () = { fn has(it: redrive::topology::desired::QueuePurpose) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::Slots as _;
const _: () = { fn check(it: &redrive::topology::desired::Slots) { let _: redrive::topology::desired::Slots = redrive::topology::desired::Slots { head: any::<String>(), alternate: any::<String>(), entry: any::<String>() }; } };
const _: () = { fn call(a0: &str, a1: &str) -> redrive::topology::model::Binding { <redrive::topology::desired::Slots>::binding(a0, a1) } };
const _: () = { fn has(it: redrive::topology::desired::Slots) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::TemporaryQueues as _;
use redrive::topology::temporary_queues::TemporaryQueues as _;
const _: () = { fn check(it: &redrive::topology::desired::TemporaryQueues) {  } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::desired::TemporaryQueues, a1: &str) -> String { <redrive::topology::desired::TemporaryQueues>::in_use(a0, a1) } };
const _: () = { fn has(it: redrive::topology::desired::TemporaryQueues) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::desired::build as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::observed::BrokerFacts, a2: &redrive::topology::desired::Generations) -> redrive::topology::desired::Desired { redrive::topology::desired::build(a0, a1, a2) } };

use redrive::topology::desired::delivery_limit as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::observed::BrokerFacts) -> Option<i64> { redrive::topology::desired::delivery_limit(a0, a1) } };

use redrive::topology::desired::holding_queues as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::observed::BrokerFacts) -> Vec<redrive::topology::model::Queue> { redrive::topology::desired::holding_queues(a0, a1) } };

use redrive::topology::diff as _;

use redrive::topology::diff::ComparisonInput as _;
const _: () = { fn check<'a>(it: &redrive::topology::diff::ComparisonInput<'a>) { let _: redrive::topology::diff::ComparisonInput<'a> = redrive::topology::diff::ComparisonInput { pipeline: any::<&'a redrive::topology::pipeline::Pipeline>(), facts: any::<&'a redrive::topology::observed::BrokerFacts>(), observed: any::<&'a redrive::topology::observed::Observed>(), policies: any::<&'a redrive::topology::effective::PolicyIndex>(), inventory: any::<&'a redrive::topology::ownership::Inventory>(), adopt: any::<bool>(), proven_empty: any::<&'a std::collections::BTreeSet<String>>(), contested: any::<&'a std::collections::BTreeMap<redrive::topology::model::ObjectKey, String>>(), edited: any::<bool>(), consent: any::<Option<&'a str>>(), inventory_is_own: any::<bool>(), existing_pipelines: any::<Option<&'a redrive::topology::ownership::ExistingPipelines>>(), applied: any::<Option<&'a redrive::topology::pipeline::Pipeline>>() }; } };
const _: () = { fn has<'a>(it: redrive::topology::diff::ComparisonInput<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::diff::Diff as _;
const _: () = { fn check(it: &redrive::topology::diff::Diff) { let _: &redrive::topology::desired::Desired = &it.desired; let _: &redrive::topology::plan::Plan = &it.plan; let _: &redrive::topology::ownership::Inventory = &it.inventory; let _: &Vec<redrive::topology::model::ObjectKey> = &it.forgotten; let _: &Vec<redrive::topology::model::ObjectKey> = &it.missing; let _: &bool = &it.keeps_applied; let _: &bool = &it.recreates; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::diff::Diff, a1: &redrive::topology::observed::Observed, a2: &std::collections::BTreeSet<String>) -> std::collections::BTreeSet<String> { <redrive::topology::diff::Diff>::queues_to_verify(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::diff::Diff, a1: &redrive::topology::diff::ComparisonInput<'_>) -> bool { <redrive::topology::diff::Diff>::keep_only_switch(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::diff::Diff, a1: &redrive::topology::ownership::Inventory) -> redrive::topology::ownership::Inventory { <redrive::topology::diff::Diff>::intended(a0, a1) } };
const _: () = { fn has(it: redrive::topology::diff::Diff) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::diff::SettingMismatch as _;
use redrive::topology::mismatch::SettingMismatch as _;
const _: () = { fn check(it: &redrive::topology::diff::SettingMismatch) {  } };
const _: () = { fn has(it: redrive::topology::diff::SettingMismatch) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::diff::at_most_once_queues as _;
const _: () = { fn call<'a>(a0: &'a redrive::topology::desired::Desired, a1: &redrive::topology::observed::Observed) -> Vec<&'a str> { redrive::topology::diff::at_most_once_queues(a0, a1) } };

use redrive::topology::diff::client_contract as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::desired::Desired, a2: &redrive::topology::observed::Observed) -> Vec<redrive::topology::model::Queue> { redrive::topology::diff::client_contract(a0, a1, a2) } };

use redrive::topology::diff::default_type_advice as _;
const _: () = { fn call(a0: redrive::topology::model::QueueType, a1: &str) -> String { redrive::topology::diff::default_type_advice(a0, a1) } };

use redrive::topology::diff::diff as _;
const _: () = { fn call(a0: &redrive::topology::diff::ComparisonInput<'_>) -> redrive::topology::diff::Diff { redrive::topology::diff::diff(a0) } };

use redrive::topology::diff::has_paused_retries as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::desired::Desired, a2: &redrive::topology::observed::Observed) -> bool { redrive::topology::diff::has_paused_retries(a0, a1, a2) } };

use redrive::topology::diff::policy_count as _;
const _: () = { fn call(a0: &redrive::topology::desired::Desired, a1: redrive::topology::spec::SettingsSpec) -> usize { redrive::topology::diff::policy_count(a0, a1) } };

use redrive::topology::diff::queue_mismatches as _;
use redrive::topology::mismatch::queue_mismatches as _;
const _: () = { fn call(a0: &redrive::topology::model::Queue, a1: &redrive::topology::observed::ObservedQueue) -> Vec<redrive::topology::diff::SettingMismatch> { redrive::topology::diff::queue_mismatches(a0, a1) } };

use redrive::topology::drift as _;

use redrive::topology::drift::Difference as _;
const _: () = { fn check(it: &redrive::topology::drift::Difference) { let _: redrive::topology::drift::Difference = redrive::topology::drift::Difference { object: any::<String>(), what: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::drift::Difference) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::drift::findings as _;
const _: () = { fn call(a0: &redrive::topology::diff::ComparisonInput<'_>, a1: &redrive::topology::diff::Diff) -> Vec<redrive::topology::drift::Difference> { redrive::topology::drift::findings(a0, a1) } };

use redrive::topology::effective as _;

use redrive::topology::effective::PolicyIndex as _;
const _: () = { fn check(it: &redrive::topology::effective::PolicyIndex) {  } };
const _: () = { fn call(a0: &[redrive::topology::model::Policy], a1: Option<&[redrive::topology::model::Policy]>) -> redrive::topology::effective::PolicyIndex { <redrive::topology::effective::PolicyIndex>::new(a0, a1) } };
const _: () = { fn call(a0: redrive::topology::effective::PolicyIndex, a1: &redrive::topology::observed::BrokerFacts) -> redrive::topology::effective::PolicyIndex { <redrive::topology::effective::PolicyIndex>::for_broker(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::effective::PolicyIndex, a1: &str) -> Option<&'it redrive::topology::model::Policy> { <redrive::topology::effective::PolicyIndex>::named(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::effective::PolicyIndex, a1: &str, a2: redrive::topology::effective::Subject) -> Vec<&'it redrive::topology::model::Policy> { <redrive::topology::effective::PolicyIndex>::user(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::effective::PolicyIndex, a1: &str, a2: redrive::topology::effective::Subject) -> Vec<&'it redrive::topology::model::Policy> { <redrive::topology::effective::PolicyIndex>::operator(a0, a1, a2) } };
const _: () = { fn has(it: redrive::topology::effective::PolicyIndex) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::effective::Subject as _;
const _: () = { fn check(it: &redrive::topology::effective::Subject) { use redrive::topology::effective::Subject as It; let _: redrive::topology::effective::Subject = It::Queue { 0: any::<redrive::topology::model::QueueType>() }; match it { It::Queue { .. } | It::Exchange => {} } } };
const _: () = { fn has(it: redrive::topology::effective::Subject) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::effective::top_priority as _;
const _: () = { fn call<'a>(a0: impl std::iter::IntoIterator<Item = &'a redrive::topology::model::Policy>) -> Vec<&'a redrive::topology::model::Policy> { redrive::topology::effective::top_priority(a0) } };

use redrive::topology::external as _;

use redrive::topology::external::has_other_senders as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::observed::Observed, a2: &redrive::topology::effective::PolicyIndex) -> bool { redrive::topology::external::has_other_senders(a0, a1, a2) } };

use redrive::topology::generations as _;

use redrive::topology::generations::wanted as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::observed::BrokerFacts, a2: &redrive::topology::observed::Observed, a3: &redrive::topology::ownership::Inventory, a4: bool) -> redrive::topology::desired::Desired { redrive::topology::generations::wanted(a0, a1, a2, a3, a4) } };

use redrive::topology::import as _;

use redrive::topology::import::AdoptionEffect as _;
const _: () = { fn check(it: &redrive::topology::import::AdoptionEffect) { use redrive::topology::import::AdoptionEffect as It; let _: redrive::topology::import::AdoptionEffect = It::Steps { 0: any::<Vec<String>>() }; match it { It::Nothing | It::Steps { .. } => {} } } };
const _: () = { fn has(it: redrive::topology::import::AdoptionEffect) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::import::BY_HAND as _;
const _: () = { fn check() { let _: &&str = &redrive::topology::import::BY_HAND; } };

use redrive::topology::import::ImportInput as _;
const _: () = { fn check<'a>(it: &redrive::topology::import::ImportInput<'a>) { let _: redrive::topology::import::ImportInput<'a> = redrive::topology::import::ImportInput { observed: any::<&'a redrive::topology::observed::Observed>(), facts: any::<&'a redrive::topology::observed::BrokerFacts>(), policies: any::<&'a redrive::topology::effective::PolicyIndex>(), namespace: any::<&'a str>(), cluster: any::<&'a str>(), clients: any::<&'a redrive::topology::import::QueueClients>(), work_queues: any::<&'a std::collections::BTreeSet<String>>(), prefers_external: any::<bool>() }; } };
const _: () = { fn has<'a>(it: redrive::topology::import::ImportInput<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::import::ImportResult as _;
const _: () = { fn check(it: &redrive::topology::import::ImportResult) { let _: redrive::topology::import::ImportResult = redrive::topology::import::ImportResult { pipelines: any::<Vec<redrive::topology::import::ImportedPipeline>>(), unfit: any::<Vec<redrive::topology::import::UnfitQueue>>(), plain: any::<usize>() }; } };
const _: () = { fn has(it: redrive::topology::import::ImportResult) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::import::ImportedPipeline as _;
const _: () = { fn check(it: &redrive::topology::import::ImportedPipeline) { let _: redrive::topology::import::ImportedPipeline = redrive::topology::import::ImportedPipeline { marked: any::<bool>(), pipeline: any::<redrive::topology::pipeline::Pipeline>(), effect: any::<redrive::topology::import::AdoptionEffect>(), remarks: any::<Vec<String>>() }; } };
const _: () = { fn has(it: redrive::topology::import::ImportedPipeline) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::import::QueueClients as _;
const _: () = { fn check(it: &redrive::topology::import::QueueClients) { let _: redrive::topology::import::QueueClients = redrive::topology::import::QueueClients { consumers: any::<std::collections::BTreeMap<String, u64>>(), traffic: any::<std::collections::BTreeMap<String, redrive::topology::import::QueueTraffic>>() }; } };
const _: () = { fn has(it: redrive::topology::import::QueueClients) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::import::QueueTraffic as _;
const _: () = { fn check(it: &redrive::topology::import::QueueTraffic) { let _: redrive::topology::import::QueueTraffic = redrive::topology::import::QueueTraffic { published: any::<u64>(), consumed: any::<u64>() }; } };
const _: () = { fn has(it: redrive::topology::import::QueueTraffic) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::import::UnfitQueue as _;
const _: () = { fn check(it: &redrive::topology::import::UnfitQueue) { let _: redrive::topology::import::UnfitQueue = redrive::topology::import::UnfitQueue { queue: any::<String>(), related: any::<Vec<String>>(), why: any::<String>(), instead: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::import::UnfitQueue) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::import::import as _;
const _: () = { fn call(a0: &redrive::topology::import::ImportInput<'_>, a1: &dyn std::ops::Fn(&str) -> bool) -> redrive::topology::import::ImportResult { redrive::topology::import::import(a0, a1) } };

use redrive::topology::import::related_queues as _;
const _: () = { fn call(a0: &redrive::topology::import::ImportInput<'_>, a1: &dyn std::ops::Fn(&str) -> bool) -> std::collections::BTreeSet<String> { redrive::topology::import::related_queues(a0, a1) } };

use redrive::topology::import::resource_name as _;
const _: () = { fn call(a0: &str) -> String { redrive::topology::import::resource_name(a0) } };

use redrive::topology::mismatch as _;

use redrive::topology::model as _;

use redrive::topology::model::ApplyTo as _;
const _: () = { fn check(it: &redrive::topology::model::ApplyTo) { use redrive::topology::model::ApplyTo as It; match it { It::All | It::Queues | It::Exchanges | It::QuorumQueues | It::ClassicQueues | It::Streams => {} } } };
const _: () = { fn call(a0: redrive::topology::model::ApplyTo) -> &'static str { <redrive::topology::model::ApplyTo>::as_str(a0) } };
const _: () = { fn call(a0: redrive::topology::model::QueueType) -> redrive::topology::model::ApplyTo { <redrive::topology::model::ApplyTo>::queues_of(a0) } };
const _: () = { fn has(it: redrive::topology::model::ApplyTo) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::model::Arg as _;
const _: () = { fn check(it: &redrive::topology::model::Arg) { use redrive::topology::model::Arg as It; let _: redrive::topology::model::Arg = It::Bool { 0: any::<bool>() }; let _: redrive::topology::model::Arg = It::Int { 0: any::<i64>() }; let _: redrive::topology::model::Arg = It::Str { 0: any::<String>() }; let _: redrive::topology::model::Arg = It::Other { 0: any::<String>() }; match it { It::Bool { .. } | It::Int { .. } | It::Str { .. } | It::Other { .. } => {} } } };
const _: () = { fn has(it: redrive::topology::model::Arg) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::convert::From<&'static str> + std::convert::From<bool> + std::convert::From<i64> + std::convert::From<serde_json::value::Value> + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };
const _: () = { fn has(it: serde_json::value::Value) -> impl std::convert::From<&'static redrive::topology::model::Arg> { it } };

use redrive::topology::model::Args as _;
const _: () = { fn check(it: &redrive::topology::model::Args) {  } };
const _: () = { fn call() -> redrive::topology::model::Args { <redrive::topology::model::Args>::new() } };
const _: () = { fn has(it: redrive::topology::model::Args) -> impl Clone + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash + std::iter::FromIterator<(String, redrive::topology::model::Arg)> + std::iter::IntoIterator + std::ops::Deref + std::ops::DerefMut { it } };
const _: () = { fn has<const N: usize>(it: redrive::topology::model::Args) -> impl std::convert::From<[(String, redrive::topology::model::Arg); N]> { it } };
const _: () = { fn has<'a>(it: &'a redrive::topology::model::Args) -> impl std::iter::IntoIterator { it } };

use redrive::topology::model::Binding as _;
const _: () = { fn check(it: &redrive::topology::model::Binding) { let _: redrive::topology::model::Binding = redrive::topology::model::Binding { source: any::<String>(), destination: any::<redrive::topology::model::Destination>(), routing_key: any::<String>(), arguments: any::<redrive::topology::model::Args>() }; } };
const _: () = { fn has(it: redrive::topology::model::Binding) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };
const _: () = { fn has(it: redrive::topology::model::BindingSpec) -> impl std::convert::From<&'static redrive::topology::model::Binding> { it } };

use redrive::topology::model::BindingSpec as _;
use redrive::topology::spec::BindingSpec as _;
const _: () = { fn check(it: &redrive::topology::model::BindingSpec) { let _: redrive::topology::model::BindingSpec = redrive::topology::model::BindingSpec { exchange: any::<String>(), routing_key: any::<String>(), arguments: any::<redrive::topology::model::Args>() }; } };
const _: () = { fn call(a0: impl std::convert::Into<String>, a1: impl std::convert::Into<String>) -> redrive::topology::model::BindingSpec { <redrive::topology::model::BindingSpec>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::model::BindingSpec, a1: &str) -> redrive::topology::model::Binding { <redrive::topology::model::BindingSpec>::to_queue(a0, a1) } };
const _: () = { fn has(it: redrive::topology::model::BindingSpec) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::convert::From<&'static redrive::topology::model::Binding> + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::model::Destination as _;
const _: () = { fn check(it: &redrive::topology::model::Destination) { use redrive::topology::model::Destination as It; let _: redrive::topology::model::Destination = It::Queue { 0: any::<String>() }; let _: redrive::topology::model::Destination = It::Exchange { 0: any::<String>() }; match it { It::Queue { .. } | It::Exchange { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::model::Destination) -> &'it str { <redrive::topology::model::Destination>::name(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::model::Destination) -> redrive::topology::model::ObjectKey { <redrive::topology::model::Destination>::key(a0) } };
const _: () = { fn has(it: redrive::topology::model::Destination) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };
const _: () = { fn has(it: redrive::topology::changes::PipelineObjects) -> impl std::iter::FromIterator<redrive::topology::model::Destination> { it } };

use redrive::topology::model::Exchange as _;
const _: () = { fn check(it: &redrive::topology::model::Exchange) { let _: redrive::topology::model::Exchange = redrive::topology::model::Exchange { name: any::<String>(), kind: any::<String>(), internal: any::<bool>(), arguments: any::<redrive::topology::model::Args>() }; } };
const _: () = { fn has(it: redrive::topology::model::Exchange) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::topology::model::ObjectKey as _;
const _: () = { fn check(it: &redrive::topology::model::ObjectKey) { use redrive::topology::model::ObjectKey as It; let _: redrive::topology::model::ObjectKey = It::Queue { 0: any::<String>() }; let _: redrive::topology::model::ObjectKey = It::Exchange { 0: any::<String>() }; let _: redrive::topology::model::ObjectKey = It::Policy { 0: any::<String>() }; let _: redrive::topology::model::ObjectKey = It::Binding { 0: any::<redrive::topology::model::BindingSpec>() }; match it { It::Queue { .. } | It::Exchange { .. } | It::Policy { .. } | It::Binding { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::model::ObjectKey) -> Option<redrive::topology::model::Destination> { <redrive::topology::model::ObjectKey>::destination(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::model::ObjectKey) -> &'it str { <redrive::topology::model::ObjectKey>::name(a0) } };
const _: () = { fn has(it: redrive::topology::model::ObjectKey) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };

use redrive::topology::model::PRIORITIES as _;
const _: () = { fn check() { let _: &&str = &redrive::topology::model::PRIORITIES; } };

use redrive::topology::model::Policy as _;
const _: () = { fn check(it: &redrive::topology::model::Policy) { let _: redrive::topology::model::Policy = redrive::topology::model::Policy { name: any::<String>(), pattern: any::<String>(), apply_to: any::<redrive::topology::model::ApplyTo>(), priority: any::<i64>(), definition: any::<redrive::topology::model::Args>() }; } };
const _: () = { fn has(it: redrive::topology::model::Policy) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };

use redrive::topology::model::Queue as _;
const _: () = { fn check(it: &redrive::topology::model::Queue) { let _: redrive::topology::model::Queue = redrive::topology::model::Queue { name: any::<String>(), kind: any::<redrive::topology::model::QueueType>(), arguments: any::<redrive::topology::model::Args>() }; } };
const _: () = { fn has(it: redrive::topology::model::Queue) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::topology::model::QueueType as _;
const _: () = { fn check(it: &redrive::topology::model::QueueType) { use redrive::topology::model::QueueType as It; match it { It::Quorum | It::Classic | It::Stream => {} } } };
const _: () = { fn call(a0: redrive::topology::model::QueueType) -> &'static str { <redrive::topology::model::QueueType>::as_str(a0) } };
const _: () = { fn has(it: redrive::topology::model::QueueType) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { it } };

use redrive::topology::names as _;

use redrive::topology::names::MAX_NAME_BYTES as _;
const _: () = { fn check() { let _: &usize = &redrive::topology::names::MAX_NAME_BYTES; } };

use redrive::topology::names::MAX_PATTERN_BYTES as _;
const _: () = { fn check() { let _: &usize = &redrive::topology::names::MAX_PATTERN_BYTES; } };

use redrive::topology::names::OWNER_EXCHANGE as _;
const _: () = { fn check() { let _: &&str = &redrive::topology::names::OWNER_EXCHANGE; } };

use redrive::topology::names::declared_problem as _;
const _: () = { fn call(a0: &str, a1: &str) -> Option<String> { redrive::topology::names::declared_problem(a0, a1) } };

use redrive::topology::names::duration as _;
const _: () = { fn call(a0: i64) -> String { redrive::topology::names::duration(a0) } };

use redrive::topology::names::escape as _;
const _: () = { fn call(a0: &str) -> String { redrive::topology::names::escape(a0) } };

use redrive::topology::names::exact_pattern as _;
const _: () = { fn call(a0: &str) -> String { redrive::topology::names::exact_pattern(a0) } };

use redrive::topology::names::expand as _;
const _: () = { fn call(a0: &str, a1: &str, a2: u32, a3: &str) -> String { redrive::topology::names::expand(a0, a1, a2, a3) } };

use redrive::topology::names::generation as _;
const _: () = { fn call(a0: &str, a1: u32) -> String { redrive::topology::names::generation(a0, a1) } };

use redrive::topology::names::generation_of as _;
const _: () = { fn call(a0: &str, a1: &str) -> Option<u32> { redrive::topology::names::generation_of(a0, a1) } };

use redrive::topology::names::is_replay_lock as _;
const _: () = { fn call(a0: &str) -> bool { redrive::topology::names::is_replay_lock(a0) } };

use redrive::topology::names::problem as _;
const _: () = { fn call(a0: &str, a1: &str) -> Option<String> { redrive::topology::names::problem(a0, a1) } };

use redrive::topology::names::replaced_queue as _;
const _: () = { fn call(a0: &str) -> Option<&str> { redrive::topology::names::replaced_queue(a0) } };

use redrive::topology::names::replay_lock as _;
const _: () = { fn call(a0: &str) -> String { redrive::topology::names::replay_lock(a0) } };

use redrive::topology::names::shell_word as _;
const _: () = { fn call(a0: &str) -> String { redrive::topology::names::shell_word(a0) } };

use redrive::topology::names::temporary_queue as _;
const _: () = { fn call(a0: &str, a1: u32) -> String { redrive::topology::names::temporary_queue(a0, a1) } };

use redrive::topology::observed as _;

use redrive::topology::observed::BrokerFacts as _;
const _: () = { fn check(it: &redrive::topology::observed::BrokerFacts) { let _: redrive::topology::observed::BrokerFacts = redrive::topology::observed::BrokerFacts { version: any::<(u32, u32, u32)>(), exchange_types: any::<std::collections::BTreeSet<String>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::BrokerFacts) -> bool { <redrive::topology::observed::BrokerFacts>::counts_deliveries_across_queues(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::BrokerFacts) -> bool { <redrive::topology::observed::BrokerFacts>::may_use_mnesia(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::BrokerFacts) -> bool { <redrive::topology::observed::BrokerFacts>::has_delayed_retry(a0) } };
const _: () = { fn has(it: redrive::topology::observed::BrokerFacts) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::observed::Leaderless as _;
const _: () = { fn check(it: &redrive::topology::observed::Leaderless) { use redrive::topology::observed::Leaderless as It; match it { It::NeverElected | It::NotConfigured | It::NotStarted | It::Undecided => {} } } };
const _: () = { fn has(it: redrive::topology::observed::Leaderless) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::observed::Observed as _;
const _: () = { fn check(it: &redrive::topology::observed::Observed) { let _: &std::collections::BTreeMap<String, redrive::topology::observed::ObservedQueue> = &it.queues; let _: &std::collections::BTreeSet<String> = &it.unavailable; let _: &std::collections::BTreeMap<String, redrive::topology::observed::Leaderless> = &it.leaderless; let _: &std::collections::BTreeMap<String, redrive::topology::observed::ObservedExchange> = &it.exchanges; let _: &Vec<redrive::topology::model::Policy> = &it.policies; let _: &Option<Vec<redrive::topology::model::Policy>> = &it.operator_policies; let _: &Option<redrive::topology::model::QueueType> = &it.default_queue_type; let _: &Option<usize> = &it.max_queues; } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::observed::Observed, a1: impl std::iter::IntoIterator<Item = redrive::topology::model::Binding>) { <redrive::topology::observed::Observed>::set_bindings(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::observed::Observed, a1: impl std::iter::IntoIterator<Item = redrive::topology::model::Binding>) { <redrive::topology::observed::Observed>::add_bindings(a0, a1) } };
const _: () = { fn call<'a, 'it>(a0: &'it mut redrive::topology::observed::Observed, a1: impl std::iter::IntoIterator<Item = &'a redrive::topology::plan::Step>) { <redrive::topology::observed::Observed>::advance(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::Observed, a1: &mut impl std::hash::Hasher) { <redrive::topology::observed::Observed>::hash_objects(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::Observed) -> &'it [redrive::topology::model::Binding] { <redrive::topology::observed::Observed>::bindings(a0) } };
const _: () = { fn call<'a, 'it>(a0: &'a redrive::topology::observed::Observed, a1: &str) -> impl std::iter::Iterator<Item = &'a redrive::topology::model::Binding> + use<'a> { <redrive::topology::observed::Observed>::bindings_from(a0, a1) } };
const _: () = { fn call<'a, 'it>(a0: &'a redrive::topology::observed::Observed, a1: [&str; 3]) -> impl std::iter::Iterator<Item = &'a redrive::topology::model::Binding> + use<'a> { <redrive::topology::observed::Observed>::markers_of_name(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::Observed, a1: &redrive::topology::model::Destination) -> std::slice::Iter<'it, redrive::topology::model::Binding> { <redrive::topology::observed::Observed>::bindings_to(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::Observed, a1: &redrive::topology::model::Binding) -> bool { <redrive::topology::observed::Observed>::has_binding(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::Observed, a1: &str) -> bool { <redrive::topology::observed::Observed>::has_never_held_messages(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::Observed, a1: &str) -> Option<&'it redrive::topology::model::Policy> { <redrive::topology::observed::Observed>::policy(a0, a1) } };
const _: () = { fn has(it: redrive::topology::observed::Observed) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::observed::ObservedExchange as _;
const _: () = { fn check(it: &redrive::topology::observed::ObservedExchange) { let _: redrive::topology::observed::ObservedExchange = redrive::topology::observed::ObservedExchange { kind: any::<String>(), durable: any::<bool>(), auto_delete: any::<bool>(), internal: any::<bool>(), arguments: any::<redrive::topology::model::Args>() }; } };
const _: () = { fn has(it: redrive::topology::observed::ObservedExchange) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::observed::ObservedQueue as _;
const _: () = { fn check(it: &redrive::topology::observed::ObservedQueue) { let _: redrive::topology::observed::ObservedQueue = redrive::topology::observed::ObservedQueue { kind: any::<redrive::topology::model::QueueType>(), durable: any::<bool>(), auto_delete: any::<bool>(), exclusive: any::<bool>(), arguments: any::<redrive::topology::model::Args>(), totals: any::<redrive::topology::observed::Totals>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::observed::ObservedQueue, a1: &str) -> bool { <redrive::topology::observed::ObservedQueue>::leads_to(a0, a1) } };
const _: () = { fn has(it: redrive::topology::observed::ObservedQueue) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::observed::Totals as _;
const _: () = { fn check(it: &redrive::topology::observed::Totals) { let _: redrive::topology::observed::Totals = redrive::topology::observed::Totals { messages: any::<Option<i64>>(), ready: any::<Option<i64>>(), unacknowledged: any::<Option<i64>>() }; } };
const _: () = { fn call(a0: redrive::topology::observed::Totals) -> Option<i64> { <redrive::topology::observed::Totals>::waiting(a0) } };
const _: () = { fn call(a0: redrive::topology::observed::Totals) -> bool { <redrive::topology::observed::Totals>::proven_empty(a0) } };
const _: () = { fn has(it: redrive::topology::observed::Totals) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::ownership as _;

use redrive::topology::ownership::ExistingPipelines as _;
const _: () = { fn check(it: &redrive::topology::ownership::ExistingPipelines) { let _: redrive::topology::ownership::ExistingPipelines = redrive::topology::ownership::ExistingPipelines { namespaces: any::<Option<std::collections::BTreeSet<String>>>(), names: any::<std::collections::BTreeSet<[String; 2]>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::ownership::ExistingPipelines, a1: &str, a2: &str) -> bool { <redrive::topology::ownership::ExistingPipelines>::is_deleted(a0, a1, a2) } };
const _: () = { fn has(it: redrive::topology::ownership::ExistingPipelines) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::ownership::Inventory as _;
const _: () = { fn check(it: &redrive::topology::ownership::Inventory) { let _: &std::collections::BTreeMap<redrive::topology::model::ObjectKey, redrive::topology::ownership::ObjectRecord> = it; } };

use redrive::topology::ownership::MarkerOwnership as _;
const _: () = { fn check(it: &redrive::topology::ownership::MarkerOwnership) { use redrive::topology::ownership::MarkerOwnership as It; let _: redrive::topology::ownership::MarkerOwnership = It::Owned { adopted: any::<bool>(), others: any::<Vec<redrive::topology::spec::Identity>>() }; let _: redrive::topology::ownership::MarkerOwnership = It::Inherited { adopted: any::<bool>(), stale: any::<Vec<redrive::topology::model::Binding>>(), others: any::<Vec<redrive::topology::spec::Identity>>() }; let _: redrive::topology::ownership::MarkerOwnership = It::Foreign { adopted: any::<bool>(), owners: any::<Vec<redrive::topology::spec::Identity>>() }; match it { It::Unmarked | It::Owned { .. } | It::Inherited { .. } | It::Foreign { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::ownership::MarkerOwnership) -> bool { <redrive::topology::ownership::MarkerOwnership>::has_others(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::ownership::MarkerOwnership) -> bool { <redrive::topology::ownership::MarkerOwnership>::is_owned_alone(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::ownership::MarkerOwnership) -> bool { <redrive::topology::ownership::MarkerOwnership>::is_owned(a0) } };
const _: () = { fn has(it: redrive::topology::ownership::MarkerOwnership) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::ownership::ObjectRecord as _;
const _: () = { fn check(it: &redrive::topology::ownership::ObjectRecord) { let _: redrive::topology::ownership::ObjectRecord = redrive::topology::ownership::ObjectRecord { state: any::<redrive::topology::ownership::RecordState>(), generation: any::<u32>() }; } };
const _: () = { fn has(it: redrive::topology::ownership::ObjectRecord) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::ownership::PipelineMarkers as _;
const _: () = { fn check(it: &redrive::topology::ownership::PipelineMarkers) {  } };
const _: () = { fn call(a0: &redrive::topology::spec::Identity) -> redrive::topology::ownership::PipelineMarkers { <redrive::topology::ownership::PipelineMarkers>::new(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::ownership::PipelineMarkers, a1: redrive::topology::model::Destination, a2: redrive::topology::ownership::RecordState) -> redrive::topology::model::Binding { <redrive::topology::ownership::PipelineMarkers>::of(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::ownership::PipelineMarkers, a1: &redrive::topology::model::Destination, a2: redrive::topology::ownership::RecordState, a3: &redrive::topology::observed::Observed) -> bool { <redrive::topology::ownership::PipelineMarkers>::are_on(a0, a1, a2, a3) } };
const _: () = { fn has(it: redrive::topology::ownership::PipelineMarkers) -> impl Clone + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::ownership::QueueClaim as _;
const _: () = { fn check(it: &redrive::topology::ownership::QueueClaim) { let _: redrive::topology::ownership::QueueClaim = redrive::topology::ownership::QueueClaim { created: any::<i64>(), uid: any::<String>(), who: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::ownership::QueueClaim) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::ownership::RecordState as _;
const _: () = { fn check(it: &redrive::topology::ownership::RecordState) { use redrive::topology::ownership::RecordState as It; match it { It::Intended | It::Created | It::Adopted | It::Deleting => {} } } };
const _: () = { fn has(it: redrive::topology::ownership::RecordState) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::ownership::adopted_marker as _;
const _: () = { fn call(a0: &redrive::topology::spec::Identity, a1: redrive::topology::model::Destination) -> redrive::topology::model::Binding { redrive::topology::ownership::adopted_marker(a0, a1) } };

use redrive::topology::ownership::after_deletions as _;
const _: () = { fn call<'a>(a0: &'a redrive::topology::ownership::Inventory, a1: &redrive::topology::observed::Observed) -> std::borrow::Cow<'a, redrive::topology::ownership::Inventory> { redrive::topology::ownership::after_deletions(a0, a1) } };

use redrive::topology::ownership::describe as _;
const _: () = { fn call(a0: &[redrive::topology::spec::Identity]) -> String { redrive::topology::ownership::describe(a0) } };

use redrive::topology::ownership::is_marked as _;
const _: () = { fn call(a0: &redrive::topology::observed::Observed, a1: &str) -> bool { redrive::topology::ownership::is_marked(a0, a1) } };

use redrive::topology::ownership::is_policy_of as _;
const _: () = { fn call(a0: &redrive::topology::spec::Identity, a1: &redrive::topology::model::Policy) -> bool { redrive::topology::ownership::is_policy_of(a0, a1) } };

use redrive::topology::ownership::lost_markers as _;
const _: () = { fn call(a0: &redrive::topology::ownership::Inventory, a1: &redrive::topology::observed::Observed, a2: &redrive::topology::spec::Identity) -> Vec<redrive::topology::model::Binding> { redrive::topology::ownership::lost_markers(a0, a1, a2) } };

use redrive::topology::ownership::marker as _;
const _: () = { fn call(a0: &redrive::topology::spec::Identity, a1: redrive::topology::model::Destination) -> redrive::topology::model::Binding { redrive::topology::ownership::marker(a0, a1) } };

use redrive::topology::ownership::marker_ownership as _;
const _: () = { fn call(a0: &redrive::topology::observed::Observed, a1: &redrive::topology::model::Destination, a2: &redrive::topology::spec::Identity) -> redrive::topology::ownership::MarkerOwnership { redrive::topology::ownership::marker_ownership(a0, a1, a2) } };

use redrive::topology::ownership::markers_of as _;
const _: () = { fn call<'a>(a0: &'a redrive::topology::observed::Observed, a1: &redrive::topology::model::Destination, a2: &'a redrive::topology::spec::Identity) -> impl std::iter::Iterator<Item = &'a redrive::topology::model::Binding> { redrive::topology::ownership::markers_of(a0, a1, a2) } };

use redrive::topology::ownership::owner_exchange as _;
const _: () = { fn call() -> redrive::topology::model::Exchange { redrive::topology::ownership::owner_exchange() } };

use redrive::topology::ownership::owner_of as _;
const _: () = { fn call(a0: &redrive::topology::model::Binding) -> Option<redrive::topology::spec::Identity> { redrive::topology::ownership::owner_of(a0) } };

use redrive::topology::ownership::policy_name as _;
const _: () = { fn call(a0: &redrive::topology::spec::Identity, a1: &str) -> String { redrive::topology::ownership::policy_name(a0, a1) } };

use redrive::topology::ownership::winner as _;
const _: () = { fn call<'a>(a0: impl std::iter::IntoIterator<Item = &'a redrive::topology::ownership::QueueClaim>) -> Option<&'a redrive::topology::ownership::QueueClaim> { redrive::topology::ownership::winner(a0) } };

use redrive::topology::ownership::with_marked as _;
const _: () = { fn call(a0: &redrive::topology::ownership::Inventory, a1: &redrive::topology::observed::Observed, a2: &redrive::topology::spec::Identity) -> redrive::topology::ownership::Inventory { redrive::topology::ownership::with_marked(a0, a1, a2) } };

use redrive::topology::pipeline as _;

use redrive::topology::pipeline::Pipeline as _;
use redrive::topology::validate::Pipeline as _;
const _: () = { fn check(it: &redrive::topology::pipeline::Pipeline) { let _: redrive::topology::pipeline::Pipeline = redrive::topology::pipeline::Pipeline { identity: any::<redrive::topology::spec::Identity>(), spec: any::<redrive::topology::spec::PipelineSpec>(), tiers: any::<Vec<redrive::topology::pipeline::Tier>>(), dlq: any::<String>(), source_arguments: any::<redrive::topology::model::Args>(), shares_dlq: any::<bool>(), pauses_retries: any::<bool>(), switches_retries: any::<bool>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::Pipeline) -> redrive::topology::pipeline::PipelineNames<'it> { <redrive::topology::pipeline::Pipeline>::names(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::Pipeline) -> bool { <redrive::topology::pipeline::Pipeline>::has_routing(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::Pipeline) -> impl std::iter::Iterator<Item = &'it str> { <redrive::topology::pipeline::Pipeline>::quarantine_categories(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::Pipeline) -> impl std::iter::Iterator<Item = String> { <redrive::topology::pipeline::Pipeline>::claimed_queues(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::Pipeline) -> i64 { <redrive::topology::pipeline::Pipeline>::longest_delay(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::Pipeline) -> std::collections::BTreeSet<&'it str> { <redrive::topology::pipeline::Pipeline>::foreign_exchanges(a0) } };
const _: () = { fn has(it: redrive::topology::pipeline::Pipeline) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::pipeline::PipelineNames as _;
use redrive::topology::validate::PipelineNames as _;
const _: () = { fn check<'a>(it: &redrive::topology::pipeline::PipelineNames<'a>) {  } };
const _: () = { fn call<'a>(a0: &'a str, a1: &'a str) -> redrive::topology::pipeline::PipelineNames<'a> { <redrive::topology::pipeline::PipelineNames<'a>>::new(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::head(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::alternate(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::fallback(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::rest(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::dead(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>, a1: &str) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::category(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::ladder(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::guard(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::first(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::failed(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>, a1: &str) -> Option<u32> { <redrive::topology::pipeline::PipelineNames<'_>>::chain_generation(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>, a1: u32) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::returns(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>, a1: &str) -> Option<u32> { <redrive::topology::pipeline::PipelineNames<'_>>::return_number(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> Option<String> { <redrive::topology::pipeline::PipelineNames<'_>>::replays(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>, a1: &str) -> bool { <redrive::topology::pipeline::PipelineNames<'_>>::is_return(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::divert(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::aside(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>, a1: &str) -> bool { <redrive::topology::pipeline::PipelineNames<'_>>::is_reserved(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>, a1: &str) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::quarantine(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::PipelineNames<'_>) -> String { <redrive::topology::pipeline::PipelineNames<'_>>::parking_lot(a0) } };
const _: () = { fn has<'a>(it: redrive::topology::pipeline::PipelineNames<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::pipeline::REPLAY_LIMIT_CATEGORY as _;
const _: () = { fn check() { let _: &&str = &redrive::topology::pipeline::REPLAY_LIMIT_CATEGORY; } };

use redrive::topology::pipeline::Shard as _;
use redrive::topology::validate::Shard as _;
const _: () = { fn check(it: &redrive::topology::pipeline::Shard) { let _: redrive::topology::pipeline::Shard = redrive::topology::pipeline::Shard { number: any::<Option<u32>>(), ttl: any::<i64>() }; } };
const _: () = { fn has(it: redrive::topology::pipeline::Shard) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::pipeline::Tier as _;
use redrive::topology::validate::Tier as _;
const _: () = { fn check(it: &redrive::topology::pipeline::Tier) { let _: redrive::topology::pipeline::Tier = redrive::topology::pipeline::Tier { number: any::<u32>(), delay: any::<i64>(), name: any::<String>(), shards: any::<Vec<redrive::topology::pipeline::Shard>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::Tier, a1: u32, a2: &redrive::topology::pipeline::Shard) -> String { <redrive::topology::pipeline::Tier>::queue(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::pipeline::Tier, a1: u32) -> String { <redrive::topology::pipeline::Tier>::spreader(a0, a1) } };
const _: () = { fn has(it: redrive::topology::pipeline::Tier) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::plan as _;

use redrive::topology::plan::Blocked as _;
const _: () = { fn check(it: &redrive::topology::plan::Blocked) { let _: redrive::topology::plan::Blocked = redrive::topology::plan::Blocked { by: any::<redrive::topology::plan::BlockedBy>(), object: any::<String>(), why: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::plan::Blocked) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::plan::BlockedBy as _;
const _: () = { fn check(it: &redrive::topology::plan::BlockedBy) { use redrive::topology::plan::BlockedBy as It; match it { It::NotSupportedYet | It::AwaitsConsent | It::Conflict | It::ArgumentMismatch | It::PolicyShadowed | It::PolicyConflict | It::Missing | It::Leaderless | It::Consumer | It::Stuck | It::Unavailable => {} } } };
const _: () = { fn call(a0: redrive::topology::plan::BlockedBy) -> bool { <redrive::topology::plan::BlockedBy>::refuses_edit(a0) } };
const _: () = { fn call(a0: redrive::topology::plan::BlockedBy) -> bool { <redrive::topology::plan::BlockedBy>::concerns_messages_alone(a0) } };
const _: () = { fn call(a0: redrive::topology::plan::BlockedBy) -> bool { <redrive::topology::plan::BlockedBy>::may_recover(a0) } };
const _: () = { fn has(it: redrive::topology::plan::BlockedBy) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::topology::plan::Move as _;
const _: () = { fn check(it: &redrive::topology::plan::Move) { let _: redrive::topology::plan::Move = redrive::topology::plan::Move { from: any::<String>(), to: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::plan::Move) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::topology::plan::PendingEdit as _;
const _: () = { fn check(it: &redrive::topology::plan::PendingEdit) { let _: redrive::topology::plan::PendingEdit = redrive::topology::plan::PendingEdit { hash: any::<String>(), why: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::plan::PendingEdit) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::topology::plan::Plan as _;
const _: () = { fn check(it: &redrive::topology::plan::Plan) { let _: redrive::topology::plan::Plan = redrive::topology::plan::Plan { steps: any::<Vec<redrive::topology::plan::PlannedStep>>(), blocked: any::<Vec<redrive::topology::plan::Blocked>>(), draining: any::<Vec<String>>(), moves: any::<Vec<redrive::topology::plan::Move>>(), pending: any::<Option<redrive::topology::plan::PendingEdit>>(), unused_policies: any::<Vec<String>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::plan::Plan) -> bool { <redrive::topology::plan::Plan>::is_empty(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::plan::Plan) -> bool { <redrive::topology::plan::Plan>::deletes(a0) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::plan::Plan, a1: redrive::topology::plan::Stage, a2: redrive::topology::plan::Step) { <redrive::topology::plan::Plan>::push(a0, a1, a2) } };
const _: () = { fn call(a0: redrive::topology::plan::Plan, a1: redrive::topology::plan::Stage) -> (redrive::topology::plan::Plan, redrive::topology::plan::Plan) { <redrive::topology::plan::Plan>::split_after(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::plan::Plan) { <redrive::topology::plan::Plan>::sort(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::plan::Plan, a1: &redrive::topology::observed::Observed) -> Vec<String> { <redrive::topology::plan::Plan>::find_unused_policies(a0, a1) } };
const _: () = { fn has(it: redrive::topology::plan::Plan) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::plan::PlannedStep as _;
const _: () = { fn check(it: &redrive::topology::plan::PlannedStep) { let _: redrive::topology::plan::PlannedStep = redrive::topology::plan::PlannedStep { stage: any::<redrive::topology::plan::Stage>(), step: any::<redrive::topology::plan::Step>() }; } };
const _: () = { fn has(it: redrive::topology::plan::PlannedStep) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { it } };

use redrive::topology::plan::Stage as _;
const _: () = { fn check(it: &redrive::topology::plan::Stage) { use redrive::topology::plan::Stage as It; match it { It::Owner | It::Policy | It::DeadLetter | It::Fallback | It::Rest | It::Tier | It::Dead | It::Category | It::Ladder | It::Guard | It::Spread | It::First | It::Slot | It::Activate | It::Deactivate | It::Source | It::Return | It::UserExchange | It::UserBinding | It::Unbind | It::Divert | It::RemoveSource | It::RemoveQueue | It::RemoveExchange | It::RemovePolicy => {} } } };
const _: () = { fn has(it: redrive::topology::plan::Stage) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::plan::Step as _;
const _: () = { fn check(it: &redrive::topology::plan::Step) { use redrive::topology::plan::Step as It; let _: redrive::topology::plan::Step = It::CreateQueue { queue: any::<redrive::topology::model::Queue>(), marker: any::<redrive::topology::model::Binding>() }; let _: redrive::topology::plan::Step = It::CreateExchange { exchange: any::<redrive::topology::model::Exchange>(), marker: any::<Option<redrive::topology::model::Binding>>() }; let _: redrive::topology::plan::Step = It::Mark { 0: any::<redrive::topology::model::Binding>() }; let _: redrive::topology::plan::Step = It::Unmark { 0: any::<redrive::topology::model::Binding>() }; let _: redrive::topology::plan::Step = It::Bind { 0: any::<redrive::topology::model::Binding>() }; let _: redrive::topology::plan::Step = It::Unbind { 0: any::<redrive::topology::model::Binding>() }; let _: redrive::topology::plan::Step = It::SetPolicy { 0: any::<redrive::topology::model::Policy>() }; let _: redrive::topology::plan::Step = It::ClearPolicy { 0: any::<String>() }; let _: redrive::topology::plan::Step = It::DeleteQueue { 0: any::<String>() }; let _: redrive::topology::plan::Step = It::DeleteExchange { 0: any::<String>() }; match it { It::CreateQueue { .. } | It::CreateExchange { .. } | It::Mark { .. } | It::Unmark { .. } | It::Bind { .. } | It::Unbind { .. } | It::SetPolicy { .. } | It::ClearPolicy { .. } | It::DeleteQueue { .. } | It::DeleteExchange { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::plan::Step) -> u8 { <redrive::topology::plan::Step>::rank(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::plan::Step) -> Option<redrive::topology::model::ObjectKey> { <redrive::topology::plan::Step>::deleted(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::plan::Step) -> Option<redrive::topology::model::Destination> { <redrive::topology::plan::Step>::target(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::plan::Step) -> Option<redrive::topology::model::ObjectKey> { <redrive::topology::plan::Step>::object(a0) } };
const _: () = { fn has(it: redrive::topology::plan::Step) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::policy_check as _;

use redrive::topology::policy_check::UnsafePolicyKey as _;
const _: () = { fn check(it: &redrive::topology::policy_check::UnsafePolicyKey) { let _: redrive::topology::policy_check::UnsafePolicyKey = redrive::topology::policy_check::UnsafePolicyKey { policy: any::<String>(), operator: any::<bool>(), key: any::<String>(), value: any::<String>(), effect: any::<&'static str>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::policy_check::UnsafePolicyKey, a1: &redrive::topology::desired::DesiredQueue, a2: &redrive::topology::desired::Desired, a3: &redrive::topology::observed::Observed) -> bool { <redrive::topology::policy_check::UnsafePolicyKey>::is_backpressure(a0, a1, a2, a3) } };
const _: () = { fn has(it: redrive::topology::policy_check::UnsafePolicyKey) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::policy_check::alternate_by_policy as _;
const _: () = { fn call(a0: &str, a1: &redrive::topology::effective::PolicyIndex) -> Option<redrive::topology::policy_check::UnsafePolicyKey> { redrive::topology::policy_check::alternate_by_policy(a0, a1) } };

use redrive::topology::policy_check::dangers as _;
const _: () = { fn call(a0: &redrive::topology::spec::Identity, a1: &redrive::topology::desired::DesiredQueue, a2: Option<&redrive::topology::model::Policy>, a3: &redrive::topology::effective::PolicyIndex) -> Vec<redrive::topology::policy_check::UnsafePolicyKey> { redrive::topology::policy_check::dangers(a0, a1, a2, a3) } };

use redrive::topology::policy_check::harmless_keys as _;
const _: () = { fn call(a0: &redrive::topology::desired::DesiredQueue, a1: &redrive::topology::model::Policy, a2: &redrive::topology::model::Policy) -> Vec<(String, redrive::topology::model::Arg)> { redrive::topology::policy_check::harmless_keys(a0, a1, a2) } };

use redrive::topology::policy_check::unmergeable as _;
const _: () = { fn call(a0: &redrive::topology::desired::DesiredQueue, a1: &redrive::topology::model::Policy) -> Vec<redrive::topology::policy_check::UnsafePolicyKey> { redrive::topology::policy_check::unmergeable(a0, a1) } };

use redrive::topology::queue_troubles as _;

use redrive::topology::queue_troubles::ConsumerChecks as _;
const _: () = { fn check(it: &redrive::topology::queue_troubles::ConsumerChecks) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::queue_troubles::ConsumerChecks, a1: std::collections::BTreeMap<String, std::collections::BTreeSet<String>>) -> std::collections::BTreeMap<String, std::collections::BTreeSet<String>> { <redrive::topology::queue_troubles::ConsumerChecks>::update(a0, a1) } };
const _: () = { fn has(it: redrive::topology::queue_troubles::ConsumerChecks) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::queue_troubles::HeldDeadLetters as _;
const _: () = { fn check(it: &redrive::topology::queue_troubles::HeldDeadLetters) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::queue_troubles::HeldDeadLetters, a1: std::time::Duration, a2: impl std::iter::IntoIterator<Item = (String, i64)>) { <redrive::topology::queue_troubles::HeldDeadLetters>::update(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::queue_troubles::HeldDeadLetters, a1: &str) { <redrive::topology::queue_troubles::HeldDeadLetters>::restore_stuck(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::queue_troubles::HeldDeadLetters, a1: std::time::Duration, a2: std::time::Duration) -> std::collections::BTreeSet<String> { <redrive::topology::queue_troubles::HeldDeadLetters>::stuck(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::queue_troubles::HeldDeadLetters, a1: &str) -> i64 { <redrive::topology::queue_troubles::HeldDeadLetters>::count(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::queue_troubles::HeldDeadLetters) -> bool { <redrive::topology::queue_troubles::HeldDeadLetters>::is_empty(a0) } };
const _: () = { fn has(it: redrive::topology::queue_troubles::HeldDeadLetters) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::queue_troubles::QueueFindings as _;
const _: () = { fn check(it: &redrive::topology::queue_troubles::QueueFindings) { let _: redrive::topology::queue_troubles::QueueFindings = redrive::topology::queue_troubles::QueueFindings { consumers: any::<std::collections::BTreeMap<String, std::collections::BTreeSet<String>>>(), stuck: any::<std::collections::BTreeSet<String>>(), unavailable: any::<std::collections::BTreeSet<String>>(), verdicts: any::<std::collections::BTreeMap<String, redrive::topology::consumers::ConsumerVerdict>>() }; } };
const _: () = { fn has(it: redrive::topology::queue_troubles::QueueFindings) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::queue_troubles::QueueTrouble as _;
const _: () = { fn check(it: &redrive::topology::queue_troubles::QueueTrouble) { let _: redrive::topology::queue_troubles::QueueTrouble = redrive::topology::queue_troubles::QueueTrouble { blocked: any::<redrive::topology::plan::Blocked>(), by: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::topology::queue_troubles::QueueTrouble) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::queue_troubles::UnavailableQueues as _;
const _: () = { fn check(it: &redrive::topology::queue_troubles::UnavailableQueues) {  } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::queue_troubles::UnavailableQueues, a1: std::time::Duration, a2: impl std::iter::IntoIterator<Item = String>) { <redrive::topology::queue_troubles::UnavailableQueues>::update(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it mut redrive::topology::queue_troubles::UnavailableQueues, a1: impl std::ops::Fn(&str) -> bool) { <redrive::topology::queue_troubles::UnavailableQueues>::restore(a0, a1) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::queue_troubles::UnavailableQueues, a1: std::time::Duration, a2: std::time::Duration) -> std::collections::BTreeSet<String> { <redrive::topology::queue_troubles::UnavailableQueues>::longer_than(a0, a1, a2) } };
const _: () = { fn has(it: redrive::topology::queue_troubles::UnavailableQueues) -> impl Clone + Default + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::queue_troubles::reports_stuck as _;
const _: () = { fn call(a0: &str, a1: &str) -> bool { redrive::topology::queue_troubles::reports_stuck(a0, a1) } };

use redrive::topology::queue_troubles::reports_unavailable as _;
const _: () = { fn call(a0: &str, a1: &str) -> bool { redrive::topology::queue_troubles::reports_unavailable(a0, a1) } };

use redrive::topology::queue_troubles::troubles as _;
const _: () = { fn call(a0: &redrive::topology::desired::Desired, a1: &[String], a2: &redrive::topology::queue_troubles::QueueFindings) -> Vec<redrive::topology::queue_troubles::QueueTrouble> { redrive::topology::queue_troubles::troubles(a0, a1, a2) } };

use redrive::topology::removal as _;

use redrive::topology::removal::Removal as _;
const _: () = { fn check<'a>(it: &redrive::topology::removal::Removal<'a>) { let _: redrive::topology::removal::Removal<'a> = redrive::topology::removal::Removal { identity: any::<&'a redrive::topology::spec::Identity>(), source: any::<&'a str>(), inventory: any::<&'a redrive::topology::ownership::Inventory>(), observed: any::<&'a redrive::topology::observed::Observed>(), delete_adopted: any::<bool>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::removal::Removal<'_>) -> Vec<&'it str> { <redrive::topology::removal::Removal<'_>>::queues(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::removal::Removal<'_>) -> Vec<&'it str> { <redrive::topology::removal::Removal<'_>>::queues_to_prove(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::removal::Removal<'_>) -> Vec<String> { <redrive::topology::removal::Removal<'_>>::left_over(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::removal::Removal<'_>) -> redrive::topology::plan::Plan { <redrive::topology::removal::Removal<'_>>::unbind(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::removal::Removal<'_>) -> redrive::topology::plan::Plan { <redrive::topology::removal::Removal<'_>>::rebind(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::removal::Removal<'_>) -> redrive::topology::plan::Plan { <redrive::topology::removal::Removal<'_>>::delete(a0) } };
const _: () = { fn has<'a>(it: redrive::topology::removal::Removal<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::retired_queues as _;

use redrive::topology::retired_queues::RetiredQueue as _;
const _: () = { fn check(it: &redrive::topology::retired_queues::RetiredQueue) { let _: redrive::topology::retired_queues::RetiredQueue = redrive::topology::retired_queues::RetiredQueue { role: any::<redrive::topology::desired::QueuePurpose>(), name: any::<String>(), ready: any::<Option<i64>>(), strands_messages: any::<bool>() }; } };
const _: () = { fn has(it: redrive::topology::retired_queues::RetiredQueue) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::retired_queues::list as _;
const _: () = { fn call(a0: &redrive::topology::diff::Diff, a1: &redrive::topology::observed::Observed) -> Vec<redrive::topology::retired_queues::RetiredQueue> { redrive::topology::retired_queues::list(a0, a1) } };

use redrive::topology::rights as _;

use redrive::topology::rights::GrantScope as _;
const _: () = { fn check(it: &redrive::topology::rights::GrantScope) { use redrive::topology::rights::GrantScope as It; let _: redrive::topology::rights::GrantScope = It::Prefixes { 0: any::<std::collections::BTreeSet<String>>() }; match it { It::Whole | It::Prefixes { .. } => {} } } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::rights::GrantScope, a1: &str) -> bool { <redrive::topology::rights::GrantScope>::covers(a0, a1) } };
const _: () = { fn has(it: redrive::topology::rights::GrantScope) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::rights::Grants as _;
const _: () = { fn check(it: &redrive::topology::rights::Grants) {  } };
const _: () = { fn call(a0: &str) -> Result<redrive::topology::rights::Grants, redrive::topology::rights::Malformed> { <redrive::topology::rights::Grants>::parse(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::rights::Grants, a1: &str, a2: &str) -> Option<&'it redrive::topology::rights::GrantScope> { <redrive::topology::rights::Grants>::reach(a0, a1, a2) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::rights::Grants, a1: &str, a2: &str, a3: &[redrive::topology::rights::UsedName]) -> Option<redrive::topology::rights::Missing> { <redrive::topology::rights::Grants>::missing(a0, a1, a2, a3) } };
const _: () = { fn has(it: redrive::topology::rights::Grants) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::rights::Malformed as _;
const _: () = { fn check(it: &redrive::topology::rights::Malformed) { let _: redrive::topology::rights::Malformed = redrive::topology::rights::Malformed { entry: any::<usize>(), problem: any::<&'static str>() }; } };
const _: () = { fn has(it: redrive::topology::rights::Malformed) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::rights::Missing as _;
const _: () = { fn check(it: &redrive::topology::rights::Missing) { let _: redrive::topology::rights::Missing = redrive::topology::rights::Missing { vhost: any::<bool>(), uses: any::<Vec<redrive::topology::rights::UsedName>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::rights::Missing, a1: &str, a2: &str) -> String { <redrive::topology::rights::Missing>::remedy(a0, a1, a2) } };
const _: () = { fn has(it: redrive::topology::rights::Missing) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::rights::UsedName as _;
const _: () = { fn check(it: &redrive::topology::rights::UsedName) { let _: redrive::topology::rights::UsedName = redrive::topology::rights::UsedName { field: any::<String>(), kind: any::<&'static str>(), name: any::<String>() }; } };
const _: () = { fn call(a0: &str, a1: &str) -> redrive::topology::rights::UsedName { <redrive::topology::rights::UsedName>::queue(a0, a1) } };
const _: () = { fn call(a0: &str, a1: &str) -> redrive::topology::rights::UsedName { <redrive::topology::rights::UsedName>::exchange(a0, a1) } };
const _: () = { fn has(it: redrive::topology::rights::UsedName) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::rights::encode as _;
const _: () = { fn call(a0: &str) -> String { redrive::topology::rights::encode(a0) } };

use redrive::topology::rights::lists_namespace as _;
const _: () = { fn call(a0: &str, a1: &str) -> bool { redrive::topology::rights::lists_namespace(a0, a1) } };

use redrive::topology::rights::uses as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline) -> Vec<redrive::topology::rights::UsedName> { redrive::topology::rights::uses(a0) } };

use redrive::topology::routes as _;

use redrive::topology::routes::DeadLetterRoute as _;
const _: () = { fn check<'a>(it: &redrive::topology::routes::DeadLetterRoute<'a>) { let _: redrive::topology::routes::DeadLetterRoute<'a> = redrive::topology::routes::DeadLetterRoute { exchange: any::<&'a str>(), key: any::<Option<&'a str>>(), policy: any::<Option<&'a redrive::topology::model::Policy>>() }; } };
const _: () = { fn call<'a>(a0: &str, a1: &'a redrive::topology::observed::ObservedQueue, a2: &'a redrive::topology::effective::PolicyIndex) -> Option<redrive::topology::routes::DeadLetterRoute<'a>> { <redrive::topology::routes::DeadLetterRoute<'a>>::of(a0, a1, a2) } };
const _: () = { fn has<'a>(it: redrive::topology::routes::DeadLetterRoute<'a>) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::routes::RouteStep as _;
const _: () = { fn check(it: &redrive::topology::routes::RouteStep) { let _: redrive::topology::routes::RouteStep = redrive::topology::routes::RouteStep { queues: any::<std::collections::BTreeSet<String>>(), exchanges: any::<std::collections::BTreeSet<String>>(), unknown: any::<Option<String>>() }; } };
const _: () = { fn has(it: redrive::topology::routes::RouteStep) -> impl Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::routes::alternate as _;
const _: () = { fn call(a0: &str, a1: &redrive::topology::observed::ObservedExchange, a2: &redrive::topology::effective::PolicyIndex) -> Option<String> { redrive::topology::routes::alternate(a0, a1, a2) } };

use redrive::topology::routes::follow as _;
const _: () = { fn call(a0: &redrive::topology::observed::Observed, a1: &redrive::topology::effective::PolicyIndex, a2: &str, a3: Option<&str>) -> redrive::topology::routes::RouteStep { redrive::topology::routes::follow(a0, a1, a2, a3) } };

use redrive::topology::routes::step as _;
const _: () = { fn call(a0: &redrive::topology::observed::Observed, a1: &redrive::topology::effective::PolicyIndex, a2: &str, a3: Option<&str>) -> redrive::topology::routes::RouteStep { redrive::topology::routes::step(a0, a1, a2, a3) } };

use redrive::topology::spec as _;

use redrive::topology::spec::DeadLetterSpec as _;
const _: () = { fn check(it: &redrive::topology::spec::DeadLetterSpec) { let _: redrive::topology::spec::DeadLetterSpec = redrive::topology::spec::DeadLetterSpec { is_external: any::<bool>(), template: any::<String>(), additional_queues: any::<Vec<String>>(), retention: any::<Option<i64>>(), kind: any::<redrive::topology::model::QueueType>(), group_size: any::<Option<i64>>(), max_length: any::<Option<i64>>(), quarantine: any::<Vec<redrive::topology::spec::QuarantineSpec>>(), parking_lot: any::<bool>() }; } };
const _: () = { fn has(it: redrive::topology::spec::DeadLetterSpec) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::Delays as _;
const _: () = { fn check(it: &redrive::topology::spec::Delays) { use redrive::topology::spec::Delays as It; let _: redrive::topology::spec::Delays = It::List { 0: any::<Vec<i64>>() }; let _: redrive::topology::spec::Delays = It::Backoff { initial: any::<i64>(), factor: any::<f64>(), max: any::<i64>(), steps: any::<u32>() }; match it { It::List { .. } | It::Backoff { .. } => {} } } };
const _: () = { fn has(it: redrive::topology::spec::Delays) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::ExchangeSpec as _;
const _: () = { fn check(it: &redrive::topology::spec::ExchangeSpec) { let _: redrive::topology::spec::ExchangeSpec = redrive::topology::spec::ExchangeSpec { name: any::<String>(), kind: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::spec::ExchangeSpec) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::Identity as _;
const _: () = { fn check(it: &redrive::topology::spec::Identity) { let _: redrive::topology::spec::Identity = redrive::topology::spec::Identity { cluster: any::<String>(), namespace: any::<String>(), name: any::<String>(), uid: any::<String>(), previous_owners: any::<Vec<[String; 3]>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::spec::Identity) -> impl std::iter::Iterator<Item = [&'it str; 3]> { <redrive::topology::spec::Identity>::all_names(a0) } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::spec::Identity, a1: [&str; 3]) -> bool { <redrive::topology::spec::Identity>::replaces(a0, a1) } };
const _: () = { fn has(it: redrive::topology::spec::Identity) -> impl Clone + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { it } };

use redrive::topology::spec::JitterSpec as _;
const _: () = { fn check(it: &redrive::topology::spec::JitterSpec) { let _: redrive::topology::spec::JitterSpec = redrive::topology::spec::JitterSpec { percent: any::<u32>(), shards: any::<u32>() }; } };
const _: () = { fn has(it: redrive::topology::spec::JitterSpec) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::Mode as _;
const _: () = { fn check(it: &redrive::topology::spec::Mode) { use redrive::topology::spec::Mode as It; let _: redrive::topology::spec::Mode = It::Native { min: any::<i64>(), max: any::<i64>(), attempts: any::<i64>() }; match it { It::Broker | It::Application | It::Native { .. } | It::None => {} } } };
const _: () = { fn call(a0: redrive::topology::spec::Mode) -> bool { <redrive::topology::spec::Mode>::has_tiers(a0) } };
const _: () = { fn has(it: redrive::topology::spec::Mode) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::PipelineSpec as _;
const _: () = { fn check(it: &redrive::topology::spec::PipelineSpec) { let _: redrive::topology::spec::PipelineSpec = redrive::topology::spec::PipelineSpec { source: any::<redrive::topology::spec::SourceSpec>(), mode: any::<redrive::topology::spec::Mode>(), delays: any::<redrive::topology::spec::Delays>(), jitter: any::<Option<redrive::topology::spec::JitterSpec>>(), retry_template: any::<String>(), number_from: any::<u32>(), retry_type: any::<redrive::topology::model::QueueType>(), retry_group_size: any::<Option<i64>>(), dead_letter: any::<redrive::topology::spec::DeadLetterSpec>(), settings: any::<redrive::topology::spec::SettingsSpec>(), merge_policy: any::<bool>() }; } };
const _: () = { fn has(it: redrive::topology::spec::PipelineSpec) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::QuarantineSpec as _;
const _: () = { fn check(it: &redrive::topology::spec::QuarantineSpec) { let _: redrive::topology::spec::QuarantineSpec = redrive::topology::spec::QuarantineSpec { name: any::<String>(), reasons: any::<Vec<String>>(), headers: any::<redrive::topology::model::Args>() }; } };
const _: () = { fn has(it: redrive::topology::spec::QuarantineSpec) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::SettingsSpec as _;
const _: () = { fn check(it: &redrive::topology::spec::SettingsSpec) { use redrive::topology::spec::SettingsSpec as It; let _: redrive::topology::spec::SettingsSpec = It::Policy { priority: any::<i64>() }; match it { It::Policy { .. } | It::Arguments => {} } } };
const _: () = { fn has(it: redrive::topology::spec::SettingsSpec) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::SourceOwnership as _;
const _: () = { fn check(it: &redrive::topology::spec::SourceOwnership) { use redrive::topology::spec::SourceOwnership as It; match it { It::Managed | It::Shared | It::External => {} } } };
const _: () = { fn call(a0: redrive::topology::spec::SourceOwnership) -> bool { <redrive::topology::spec::SourceOwnership>::declares(a0) } };
const _: () = { fn call(a0: redrive::topology::spec::SourceOwnership) -> bool { <redrive::topology::spec::SourceOwnership>::uses_policy(a0) } };
const _: () = { fn has(it: redrive::topology::spec::SourceOwnership) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::spec::SourceSpec as _;
const _: () = { fn check(it: &redrive::topology::spec::SourceSpec) { let _: redrive::topology::spec::SourceSpec = redrive::topology::spec::SourceSpec { ownership: any::<redrive::topology::spec::SourceOwnership>(), queue: any::<String>(), kind: any::<redrive::topology::model::QueueType>(), max_length: any::<Option<i64>>(), max_length_bytes: any::<Option<i64>>(), max_priority: any::<Option<i64>>(), message_ttl: any::<Option<i64>>(), consumer_timeout: any::<Option<i64>>(), single_active_consumer: any::<bool>(), group_size: any::<Option<i64>>(), exchange: any::<Option<redrive::topology::spec::ExchangeSpec>>(), bindings: any::<Vec<redrive::topology::model::BindingSpec>>(), exclusive_bindings: any::<bool>(), delivery_limit: any::<Option<i64>>() }; } };
const _: () = { fn call<'it>(a0: &'it redrive::topology::spec::SourceSpec) -> bool { <redrive::topology::spec::SourceSpec>::is_limited(a0) } };
const _: () = { fn has(it: redrive::topology::spec::SourceSpec) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::temporary_queues as _;

use redrive::topology::topic as _;

use redrive::topology::unlisted_bindings as _;

use redrive::topology::unlisted_bindings::UnlistedRoutes as _;
const _: () = { fn check(it: &redrive::topology::unlisted_bindings::UnlistedRoutes) { let _: &std::collections::BTreeMap<(String, String), bool> = it; } };

use redrive::topology::unlisted_bindings::are_lost as _;
const _: () = { fn call(a0: &str, a1: &redrive::topology::plan::Plan) -> bool { redrive::topology::unlisted_bindings::are_lost(a0, a1) } };

use redrive::topology::unlisted_bindings::bindable_queues as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline) -> impl std::iter::Iterator<Item = &String> { redrive::topology::unlisted_bindings::bindable_queues(a0) } };

use redrive::topology::unlisted_bindings::route as _;
const _: () = { fn call(a0: &redrive::topology::model::Binding) -> (String, String) { redrive::topology::unlisted_bindings::route(a0) } };

use redrive::topology::unlisted_bindings::routes as _;
const _: () = { fn call(a0: redrive::topology::unlisted_bindings::UnlistedRoutes, a1: &[redrive::topology::model::Binding], a2: &redrive::topology::pipeline::Pipeline, a3: &redrive::topology::observed::Observed, a4: bool) -> redrive::topology::unlisted_bindings::UnlistedRoutes { redrive::topology::unlisted_bindings::routes(a0, a1, a2, a3, a4) } };

use redrive::topology::unlisted_bindings::unlisted as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::desired::Desired, a2: &redrive::topology::observed::Observed) -> Vec<redrive::topology::model::Binding> { redrive::topology::unlisted_bindings::unlisted(a0, a1, a2) } };

use redrive::topology::validate as _;

use redrive::topology::validate::MATCH_MODES as _;
const _: () = { fn check() { let _: &[&str; 4] = &redrive::topology::validate::MATCH_MODES; } };

use redrive::topology::validate::MAX_BINDING_ARGUMENTS as _;
const _: () = { fn check() { let _: &usize = &redrive::topology::validate::MAX_BINDING_ARGUMENTS; } };

use redrive::topology::validate::MAX_NUMBER_FROM as _;
const _: () = { fn check() { let _: &u32 = &redrive::topology::validate::MAX_NUMBER_FROM; } };

use redrive::topology::validate::MAX_PRIORITY as _;
const _: () = { fn check() { let _: &i64 = &redrive::topology::validate::MAX_PRIORITY; } };

use redrive::topology::validate::MAX_RETRY_QUEUES as _;
const _: () = { fn check() { let _: &usize = &redrive::topology::validate::MAX_RETRY_QUEUES; } };

use redrive::topology::validate::MAX_TIERS as _;
const _: () = { fn check() { let _: &usize = &redrive::topology::validate::MAX_TIERS; } };

use redrive::topology::validate::MAX_TTL as _;
const _: () = { fn check() { let _: &i64 = &redrive::topology::validate::MAX_TTL; } };

use redrive::topology::validate::Problem as _;
const _: () = { fn check(it: &redrive::topology::validate::Problem) { let _: redrive::topology::validate::Problem = redrive::topology::validate::Problem { field: any::<String>(), message: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::validate::Problem) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display { it } };

use redrive::topology::validate::Unsupported as _;
const _: () = { fn check(it: &redrive::topology::validate::Unsupported) { use redrive::topology::validate::Unsupported as It; let _: redrive::topology::validate::Unsupported = It::Version { 0: any::<String>() }; let _: redrive::topology::validate::Unsupported = It::Plugin { 0: any::<String>() }; match it { It::Version { .. } | It::Plugin { .. } => {} } } };
const _: () = { fn has(it: redrive::topology::validate::Unsupported) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::validate::check_broker as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::observed::BrokerFacts) -> Vec<redrive::topology::validate::Unsupported> { redrive::topology::validate::check_broker(a0, a1) } };

use redrive::topology::validate::ineffective_setting as _;
use redrive::topology::warnings::ineffective_setting as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::observed::BrokerFacts) -> Option<&'static str> { redrive::topology::validate::ineffective_setting(a0, a1) } };

use redrive::topology::validate::validate as _;
const _: () = { fn call(a0: redrive::topology::spec::Identity, a1: redrive::topology::spec::PipelineSpec) -> Result<redrive::topology::pipeline::Pipeline, Vec<redrive::topology::validate::Problem>> { redrive::topology::validate::validate(a0, a1) } };

use redrive::topology::warnings as _;

use redrive::topology::warnings::SpecWarning as _;
const _: () = { fn check(it: &redrive::topology::warnings::SpecWarning) { let _: redrive::topology::warnings::SpecWarning = redrive::topology::warnings::SpecWarning { topic: any::<&'static str>(), text: any::<String>() }; } };
const _: () = { fn has(it: redrive::topology::warnings::SpecWarning) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { it } };

use redrive::topology::warnings::warnings as _;
const _: () = { fn call(a0: &redrive::topology::pipeline::Pipeline, a1: &redrive::topology::desired::Desired, a2: &redrive::topology::observed::BrokerFacts, a3: &redrive::topology::observed::Observed, a4: &redrive::topology::effective::PolicyIndex) -> Vec<redrive::topology::warnings::SpecWarning> { redrive::topology::warnings::warnings(a0, a1, a2, a3, a4) } };
