//! The route from `Q.return.replay` to its work queue, which can change during a run.

use redrive_topology::finding_code::FindingCode;
use redrive_topology::names::replaced_queue;
use redrive_topology::pipeline::PipelineNames;
use redrive_topology::routes::notes::list_names;
use redrive_topology::routes::trace::RouteTracer;
use redrive_topology::routes::{alternate, self_binding};

use super::outgoing::OutgoingMessages;
use super::vhost::VhostState;
use super::{ExitEffect, ExitQuery, TargetExit, TargetExits};

/// Adds nothing for a plan, because a command binds the exchange only before its run.
pub(super) fn check_replay_exchange(
    vhost: &VhostState,
    query: &ExitQuery,
    messages: &OutgoingMessages,
    queue: &str,
    listed: &mut TargetExits,
) {
    let VhostState { observed, policies, .. } = vhost;
    let is_used =
        |name: &String| query.planned.is_some() && messages.publishes().any(|(used, _)| used == name);
    let Some(name) = PipelineNames::new(queue, "").replays().filter(is_used) else { return };
    let Some(exchange) = observed.exchanges.get(&name) else { return };
    if alternate(&name, exchange, policies).is_some() && !observed.has_binding(&self_binding(&name)) {
        listed.diverting_exchange = Some(name.clone());
    }
    let mut others = RouteTracer::new(observed, policies, None).trace(&name).queues();
    let reached = others.len();
    others.retain(|other| other != queue && replaced_queue(other) != Some(queue));
    let is_bound = others.len() < reached;
    if !others.is_empty() {
        let code = if is_bound { FindingCode::RouteChanged } else { FindingCode::TargetAlternateExchange };
        let cause = format!("{name:?} leads to {}, which the plan does not name", list_names(&others));
        let repair = format!("bind {queue:?} to that exchange, and no other queue");
        listed.exits.push(TargetExit::for_route(code, ExitEffect::Drops, cause, &repair, query.names));
    } else if !is_bound && observed.queues.contains_key(queue) {
        // The broker returns the next message, and the run then bypasses the exchange.
        let cause = format!(
            "{queue:?} has lost its binding to {name:?}, and may have been recreated without its messages"
        );
        listed.exits.push(TargetExit::for_route(
            FindingCode::RouteChanged,
            ExitEffect::Unverified,
            cause,
            "",
            query.names,
        ));
    }
}
