//! The objects that a replay depends on: its pipeline, the connections to the broker and the audit stream, and
//! the admission policies that verify approvals.

use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{Api, ResourceExt};
use redrive_brokers::audit_address::AuditAddress;
use redrive_brokers::interface::{Broker, DeadLetterQueue, OpenOptions, ScanError};
use redrive_resources::conditions::PipelineReason;
use redrive_resources::{DlqReplay, ReplayTo, RetryPipeline};
use redrive_topology::read_safety::ReaderOptions;
use redrive_topology::rights::UsedName;

use super::ReplayError;
use super::verifiability::{self, Verifiability};
use crate::controller::Context;
use crate::controller::api_server::{WriteError, written};
use crate::controller::retry_pipeline::{ResolveError, check_also, replay_endpoint};

/// The pipeline of a replay as the API server has it now, or `None` if it does not exist.
pub(super) async fn pipeline(
    object: &DlqReplay,
    context: &Context,
) -> Result<Option<RetryPipeline>, WriteError> {
    let namespace = object.namespace().unwrap_or_default();
    let api: Api<RetryPipeline> = Api::namespaced(context.client.clone(), &namespace);
    written(api.get_opt(&object.spec.pipeline_ref.name)).await
}

/// The pipeline's broker, as the user for replays. After a failure the Secret is read again, because it may have been
/// corrected.
pub(super) async fn broker(
    pipeline: &RetryPipeline,
    context: &Context,
    failed_before: bool,
) -> Result<Arc<dyn Broker>, ResolveError> {
    Ok(replay_endpoint(pipeline, context, failed_before).await?.client(context.replays.guard.clone()))
}

/// Takes the lock on a pipeline's DLQ, as the user for replays. The broker shows the connection as `purpose`.
pub(in crate::controller) async fn open_dlq(
    pipeline: &RetryPipeline,
    context: &Context,
    purpose: &str,
) -> Result<Box<dyn DeadLetterQueue>, ScanError> {
    let endpoint = replay_endpoint(pipeline, context, false)
        .await
        .map_err(|error| ScanError::Failed(error.to_string()))?;
    let cached = context.pipeline_clients.reader_of(&pipeline.uid().unwrap_or_default(), &endpoint);
    let broker = cached.unwrap_or_else(|| endpoint.client(context.replays.guard.clone()));
    let reader = ReaderOptions { is_periodic: true, ..pipeline.spec.reader_options() };
    let delivery_count = context.delivery_counts.get(pipeline);
    let options = OpenOptions { delivery_count, ..OpenOptions::new(purpose, reader) };
    Ok(broker.open(pipeline.spec.vhost(), &pipeline.spec.dead_letter_name(), options).await?)
}

/// Why the grants of the broker's owner forbid the replay's target, or `None` if they permit it. Objects of the
/// pipeline itself are checked with the pipeline.
pub(super) async fn beyond_grants(
    object: &DlqReplay,
    pipeline: &RetryPipeline,
    context: &Context,
) -> Result<Option<String>, ResolveError> {
    let mut uses = match object.spec.routed(&pipeline.spec).to() {
        ReplayTo::Queue(queue) => vec![UsedName::queue("to.queue.name", &queue.name)],
        ReplayTo::Exchange(exchange) => vec![UsedName::exchange("to.exchange.name", &exchange.name)],
        ReplayTo::Edited(_) => unreachable!("to() returns the target below edited"),
        // The pipeline's own queues, and exchanges that it names itself.
        ReplayTo::WorkQueue {}
        | ReplayTo::Origin {}
        | ReplayTo::Quarantine(_)
        | ReplayTo::ParkingLot {}
        | ReplayTo::DeadLetter {}
        | ReplayTo::Discard {} => Vec::new(),
    };
    if let Some(stream) = pipeline.spec.broker.stream().filter(|_| object.spec.allow_fanout) {
        uses.push(UsedName::queue("all consumers of the stream, for allowFanout", &format!("{stream}/")));
    }
    if uses.is_empty() {
        return Ok(None);
    }
    match check_also(pipeline, &uses, context).await {
        Ok(()) => Ok(None),
        Err(error) if error.reason() == PipelineReason::NamespaceNotAllowed => Ok(Some(error.to_string())),
        Err(error) => Err(error),
    }
}

/// The audit stream, if the operator has one.
pub(super) async fn stream(context: &Context) -> Result<Option<AuditAddress>, ReplayError> {
    let replays = &context.replays;
    let Some(audit) = &replays.settings.audit else { return Ok(None) };
    let key = (replays.namespace.clone(), audit.secret.clone());
    let endpoint = context.secrets.any_endpoint(&key).await.map_err(ResolveError::from)?;
    Ok(Some(AuditAddress { endpoint, location: audit.vhost.clone() }))
}

/// Why the users of a replay can't be verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Unverifiable {
    pub(super) why: String,
    /// Whether the admission policies are in force now, although they were not at the replay's creation.
    pub(super) is_enforced_now: bool,
}

/// Why an approval of this replay can't be verified, or `None` if it can. `read` is when the replay was read.
pub(super) async fn unverifiable(
    object: &DlqReplay,
    read: Time,
    pipeline: &RetryPipeline,
    context: &Context,
) -> Result<Option<Unverifiable>, ReplayError> {
    let budget =
        pipeline.spec.replay_policy.as_ref().and_then(|policy| policy.resolved().messages_without_approval);
    if context.replays.settings.allow_unverified_approval || (object.is_automatic() && budget.is_none()) {
        return Ok(None);
    }
    if object.is_automatic() {
        let policy = verifiability::verify_recovery(&context.client).await?;
        return Ok(
            (!policy.is_verified()).then(|| Unverifiable { why: policy.to_string(), is_enforced_now: false })
        );
    }
    let policies = verifiability::verify(&context.client).await?;
    // The users of a replay are immutable, so an approval that the operator has accepted stays valid under new policies.
    if policies.is_verified() && object.approved_since().is_some() {
        return Ok(None);
    }
    let reverified = object.status.as_ref().and_then(|status| status.reverified.clone());
    let why = why_unverifiable(&policies, reverified.or(object.creation_timestamp()).as_ref());
    Ok(why.map(|why| Unverifiable { why, is_enforced_now: policies.was_enforced_at(&read) }))
}

/// Why requester and approver of a replay that was created at this moment can't be verified.
fn why_unverifiable(policies: &Verifiability, created: Option<&Time>) -> Option<String> {
    if !policies.is_verified() {
        return Some(policies.to_string());
    }
    let was_checked = created.is_some_and(|created| policies.was_enforced_at(created));
    let older = "the replay was created before the admission policies, or less than five seconds after them, so its \
                 requester can't be verified: create it again";
    (!was_checked).then(|| older.to_owned())
}

/// The broker as the pipeline's own user reaches it, who may declare objects.
pub(super) async fn own_broker(
    pipeline: &RetryPipeline,
    context: &Context,
) -> Result<Arc<dyn Broker>, ResolveError> {
    let mut own = pipeline.clone();
    own.spec.replay_policy.iter_mut().for_each(|policy| policy.secret_ref = None);
    broker(&own, context, false).await
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replay_that_is_older_than_the_policies_is_unverifiable() {
        let at = |second: i64| Time(k8s_openapi::jiff::Timestamp::from_second(second).unwrap());
        let verified = Verifiability::Verified { since: Some(at(100)) };
        assert_eq!(why_unverifiable(&verified, Some(&at(105))), None);
        for created in [Some(at(99)), Some(at(100)), Some(at(104)), None] {
            let why = why_unverifiable(&verified, created.as_ref()).unwrap();
            assert!(why.contains("create it again"), "{why}");
        }
        let unverified = Verifiability::Unverified(Vec::new());
        assert_eq!(why_unverifiable(&unverified, Some(&at(105))), Some(unverified.to_string()));
    }
}
