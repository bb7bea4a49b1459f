//! Offers to lift the delivery limit that keeps `redrive inspect` or `redrive export` from reading a queue.

use super::confirm::{ConfirmError, confirm, require_terminal};
use super::escape::clean;
use crate::actions::port_forward::ReachedBroker;
use crate::actions::readable_queue::ReadableQueue;
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::Management;
use crate::topology::read_safety::{DELIVERY_LIMIT_CHECK, read_refusals};

/// Why a delivery limit was not lifted.
#[derive(Debug, thiserror::Error)]
pub(super) enum DeliveryLimitError {
    #[error(transparent)]
    Confirm(#[from] ConfirmError),
    #[error("{source}. An administrator can {remedy}")]
    WritePolicy { source: Box<BrokerError>, remedy: String },
}

/// Writes the policy if the limit is the only obstacle, and the flag or the user's answer permits it. In all other
/// cases the read reports why it is refused.
pub(super) async fn offer_to_lift(
    queue: &ReadableQueue,
    broker: &ReachedBroker,
    has_flag: bool,
) -> Result<(), DeliveryLimitError> {
    if !has_flag && require_terminal().is_err() {
        return Ok(());
    }
    let observe = async {
        let management = Management::new(&broker.endpoint, broker.guard.clone())?;
        Ok::<_, BrokerError>((management.current_read_facts(&queue.vhost, &queue.name).await?, management))
    };
    let Ok((Some(mut facts), management)) = observe.await else { return Ok(()) };
    if has_flag {
        // Only a read shows whether a high limit is nearly used up.
        facts.delivery_count = i64::MAX;
    }
    let is_only_obstacle =
        matches!(&read_refusals(&facts, queue.reader)[..], [only] if only.check == DELIVERY_LIMIT_CHECK);
    let Some(limit) = facts.delivery_limit.filter(|_| is_only_obstacle) else { return Ok(()) };
    let Some(policy) = &limit.lifting_policy else { return Ok(()) };
    let [name, policy_name] = [&queue.name, &policy.name].map(|name| clean(name));
    let question = format!(
        "{name} drops a message after {} deliveries, and each read counts as one.\n\
         Lift the limit of this queue permanently, with the new policy {policy_name}?",
        limit.deliveries
    );
    if !has_flag && !confirm(&question)? {
        return Ok(());
    }
    let written =
        management.lift_delivery_limit(&queue.vhost, policy, limit.is_default && !limit.has_user_policy);
    let kind = written.await.map_err(|error| DeliveryLimitError::WritePolicy {
        source: Box::new(error),
        remedy: limit.remedy.clone(),
    })?;
    eprintln!("The {kind} {policy_name} lifts the delivery limit of {name}. Keep it permanently.");
    Ok(())
}
