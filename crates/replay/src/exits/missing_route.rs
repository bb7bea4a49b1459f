//! Whether a target without a dead-letter exchange has lost it. Some applications need none, because their consumers
//! publish failures themselves.

use redrive_topology::routes::dropping::{HiddenRoutePolicy, has_managed_route};

use super::ExitQuery;
use super::outgoing::OutgoingMessages;
use super::vhost::{VhostQueue, VhostState};

/// Why the queue must have a dead-letter exchange, as a clause.
pub(super) fn find_route_evidence(
    vhost: &VhostState,
    query: &ExitQuery,
    messages: &OutgoingMessages,
    queue: &str,
) -> Option<&'static str> {
    if has_managed_route(&vhost.observed, queue) {
        return Some("its pipeline needs one");
    }
    if messages.were_dead_lettered_by(queue) {
        return Some("x-death shows that it had one");
    }
    let planned = query.planned.as_ref()?;
    // Before its first message, a replay to the origin only assumes that it reaches the work queue.
    let is_reached = planned.has_target(queue) || !messages.is_empty();
    (is_reached && planned.expects_route(queue)).then_some("the plan expects one")
}

/// How to give the queue a dead-letter exchange. Only one policy applies to a queue, so a further one may have no effect.
pub(super) fn route_remedy(vhost: &VhostState, queue: &VhostQueue<'_>) -> String {
    let name = queue.name;
    match HiddenRoutePolicy::find(name, queue.declared, &vhost.policies) {
        Some(HiddenRoutePolicy { hidden, applied }) => {
            format!(
                "keep the policy {:?} from hiding the policy {:?}, by its pattern or its priority",
                applied.name, hidden.name
            )
        }
        None if has_managed_route(&vhost.observed, name) => {
            "let the operator or redrive apply repair the pipeline".to_owned()
        }
        None => queue.settings.overriding_remedy("dead-letter-exchange", "an exchange that leads to the DLQ"),
    }
}

/// How to keep the messages that expire in a queue without a dead-letter exchange.
pub(super) fn expiry_remedy(vhost: &VhostState, queue: &VhostQueue<'_>) -> String {
    let or_raise = queue.settings.ttl_remedy().map(|raise| format!(", or {raise}")).unwrap_or_default();
    route_remedy(vhost, queue) + &or_raise
}
