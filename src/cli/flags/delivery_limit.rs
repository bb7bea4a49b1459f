//! Offers to lift the delivery limit that keeps `redrive inspect` or `redrive export` from reading a queue.

use redrive_brokers::interface::{BrokerError, ReplyCode};
use redrive_brokers::rabbitmq::{Management, WhoAmI};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::Policy;
use redrive_topology::queue_settings::{LiftingUserPolicy, SHOVEL_REMEDY};
use redrive_topology::read_safety::{DeliveryLimit, read_refusals};

use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::cli::confirm::{ConfirmError, confirm, require_terminal};
use crate::cli::render::escape::clean;

/// The answer of a broker on which no user may change operator policies, such as Amazon MQ.
const METHOD_NOT_ALLOWED: u16 = 405;

/// Why a delivery limit was not lifted.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum DeliveryLimitError {
    #[error(transparent)]
    Confirm(#[from] ConfirmError),
    #[error("{danger} Your broker user may not lift that limit.\n{}", clean(.remedy))]
    NotPermitted { danger: String, remedy: String },
    #[error("{source}\n{}", clean(.remedy))]
    WritePolicy { source: Box<BrokerError>, remedy: String },
}

/// Writes the policy if the limit is the only obstacle, and the flag or the user's answer permits it. In all other
/// cases the read reports why it is refused.
pub(in crate::cli) async fn offer_to_lift(
    queue: &ReadableQueue,
    broker: &ReachedBroker,
    has_flag: bool,
) -> Result<(), DeliveryLimitError> {
    if !has_flag && require_terminal().is_err() {
        return Ok(());
    }
    let observe = async {
        let management = broker.management()?;
        Ok::<_, BrokerError>((management.current_read_facts(&queue.vhost, &queue.name).await?, management))
    };
    let Ok((Some(mut facts), management)) = observe.await else { return Ok(()) };
    if has_flag {
        // Only a read shows whether a high limit is nearly used up.
        facts.delivery_count = i64::MAX;
    }
    let is_only_obstacle = matches!(&read_refusals(&facts, queue.reader)[..], [only] if only.code == FindingCode::OriginDeliveryLimit);
    let Some(limit) = facts.delivery_limit.filter(|_| is_only_obstacle) else { return Ok(()) };
    let Some(policy) = &limit.lifting_policy else { return Ok(()) };
    let [name, policy_name] = [&queue.name, &policy.name].map(|name| clean(name));
    let danger =
        format!("{name} drops a message after {} deliveries, and each read counts as one.", limit.deliveries);
    if !has_flag && management.whoami().await.is_ok_and(|user| !may_lift(&user, &limit)) {
        return Err(DeliveryLimitError::NotPermitted { danger, remedy: describe_remedy(&limit, false) });
    }
    let question =
        format!("{danger}\nLift the limit of this queue permanently, with the new policy {policy_name}?");
    if !has_flag && !confirm(&question)? {
        return Ok(());
    }
    let kind = write_policy(&management, &queue.vhost, policy, &limit).await?;
    eprintln!("The {kind} {policy_name} lifts the delivery limit of {name}. Keep it permanently.");
    Ok(())
}

/// Whether the user's tags permit one of the writes of [`write_policy`].
fn may_lift(user: &WhoAmI, limit: &DeliveryLimit) -> bool {
    let has_user_policy = limit.lifting_user_policy.as_ref().is_some_and(|policy| policy.displaced.is_none());
    user.tags.contains("administrator") || (user.may_write_policies() && has_user_policy)
}

/// Writes `policy` as an operator policy, or else the user policy, and returns the kind that it has written. It displaces
/// a user policy only if not even an administrator could write the operator policy.
async fn write_policy(
    management: &Management,
    vhost: &str,
    policy: &Policy,
    limit: &DeliveryLimit,
) -> Result<&'static str, DeliveryLimitError> {
    let Err(error) = management.put_operator_policy(vhost, policy).await else {
        return Ok("operator policy");
    };
    let has_fixed_operator_policies =
        matches!(error, BrokerError::Refused { code: Some(ReplyCode::Http(METHOD_NOT_ALLOWED)), .. });
    let explain = |error| DeliveryLimitError::WritePolicy {
        source: Box::new(error),
        remedy: describe_remedy(limit, has_fixed_operator_policies),
    };
    let fallback = limit.lifting_user_policy.as_ref().filter(|fallback| {
        !error.is_transient() && (has_fixed_operator_policies || fallback.displaced.is_none())
    });
    let Some(LiftingUserPolicy { policy, displaced }) = fallback else { return Err(explain(error)) };
    management.put_policy(vhost, policy).await.map_err(explain)?;
    if let Some(displaced) = displaced {
        eprintln!(
            "The broker permits no new operator policy, so the new policy copies the keys of {displaced:?}. Make later \
             changes in both."
        );
    }
    Ok("policy")
}

/// The remaining ways to lift the limit after a write was refused.
fn describe_remedy(limit: &DeliveryLimit, has_fixed_operator_policies: bool) -> String {
    let by_policymaker = match &limit.lifting_user_policy {
        Some(LiftingUserPolicy { policy, .. }) => format!(
            "add a policy for quorum queues with the pattern {}, the priority {} and the definition {}",
            policy.pattern,
            policy.priority,
            serde_json::json!(policy.definition)
        ),
        None => SHOVEL_REMEDY.to_owned(),
    };
    let remedy = format!("A user with the policymaker tag can {by_policymaker}");
    if has_fixed_operator_policies {
        remedy
    } else {
        format!("{remedy}. An administrator can {}", limit.remedy)
    }
}
