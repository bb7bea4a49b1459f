//! Settings that only RabbitMQ 3.13 needs. After the upgrade to 4 they have no effect, and are no difference.

use super::comparison::ComparisonInput;
use super::desired::{self, DEFAULT_DELIVERY_LIMIT, Desired, DesiredPolicy, DesiredQueue, QueuePurpose};
use super::effective::Subject;
use super::model::{Arg, Args, Policy, QueueType};
use super::observed::BrokerFacts;
use super::ownership::is_policy_of;
use super::spec::SettingsSpec;
use super::versions::is_mirroring_key;
use crate::change_list::Stage;

const LIMIT: &str = "delivery-limit";
const LIMIT_ARGUMENT: &str = "x-delivery-limit";

/// The policy of another user that a queue would have without the pipeline's.
pub(crate) fn overridden<'a>(context: &ComparisonInput<'a>, wanted: &DesiredQueue) -> Option<&'a Policy> {
    let matching = context.policies.user(&wanted.queue.name, Subject::Queue(wanted.queue.kind));
    matching.into_iter().find(|other| !is_policy_of(&context.pipeline.identity, other))
}

/// Makes the work queue's delivery limit of 20 act like the default of RabbitMQ 4: an application's own limit replaces
/// it. Once written, it is kept.
pub(crate) fn imitate_default_limit(context: &ComparisonInput<'_>, desired: &mut Desired) {
    let ComparisonInput { pipeline, facts, observed, policies, .. } = *context;
    let Some(source) = desired.queues.iter_mut().find(|wanted| wanted.role == QueuePurpose::Source) else {
        return;
    };
    let is_default =
        desired::delivery_limit(pipeline, facts).is_none_or(|limit| limit == DEFAULT_DELIVERY_LIMIT);
    if !is_default || source.queue.kind != QueueType::Quorum {
        return;
    }
    let name = &source.queue.name;
    let limit = Arg::from(DEFAULT_DELIVERY_LIMIT);
    let argument = observed.queues.get(name).and_then(|found| found.arguments.get(LIMIT_ARGUMENT));
    if pipeline.spec.settings == SettingsSpec::Arguments {
        if argument == Some(&limit) {
            source.queue.arguments.insert(LIMIT_ARGUMENT.to_owned(), limit);
        }
        return;
    }
    let has_own_limit = source.needs_policy()
        && (argument.is_some()
            || overridden(context, source).is_some_and(|other| other.definition.contains_key(LIMIT)));
    let policy =
        desired::own_policy(pipeline, "source", &source.queue, [(LIMIT.to_owned(), limit.clone())].into());
    let is_written =
        policies.named(&policy.name).is_some_and(|found| found.definition.get(LIMIT) == Some(&limit));
    match desired.policies.iter_mut().find(|wanted| wanted.queue == *name) {
        Some(wanted) if has_own_limit => drop(wanted.policy.definition.remove(LIMIT)),
        Some(wanted) if is_written => wanted.policy.definition.extend(policy.definition),
        None if is_written => {
            desired.policies.push(DesiredPolicy { stage: Stage::Policy, queue: name.clone(), policy })
        }
        _ => {}
    }
}

/// Copies the mirroring keys of a classic queue's policy into Redrive's policy, which overrides it.
pub(crate) fn keep_mirroring(context: &ComparisonInput<'_>, desired: &mut Desired) {
    if !context.facts.has_mirrored_queues() {
        return;
    }
    for wanted in &mut desired.policies {
        let queue = desired.queues.iter().find(|queue| queue.queue.name == wanted.queue);
        let keys = queue.and_then(|queue| overridden(context, queue)).map(|other| other.definition.clone());
        wanted.policy.definition.extend(keys.into_iter().flatten().filter(|(key, _)| is_mirroring_key(key)));
    }
}

/// A policy without the keys that an upgraded broker still lists, but refuses in a write.
pub(crate) fn writable(mut policy: Policy, facts: &BrokerFacts) -> Policy {
    if !facts.has_mirrored_queues() && policy.definition.keys().any(|key| is_mirroring_key(key)) {
        policy.definition =
            policy.definition.into_iter().filter(|(key, _)| !is_mirroring_key(key)).collect::<Args>();
    }
    policy
}
