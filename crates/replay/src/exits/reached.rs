//! The queues that the messages of a run reach, and the routes that lead elsewhere.

use std::collections::BTreeSet;

use redrive_topology::finding_code::FindingCode;
use redrive_topology::names::replaced_queue;
use redrive_topology::routes::notes::list_names;
use redrive_topology::routes::trace::RouteTracer;

use super::outgoing::{MAX_KEYS, OutgoingMessages};
use super::remedy::RESTORE_ROUTE;
use super::replay_exchange::check_replay_exchange;
use super::vhost::VhostState;
use super::{ExitEffect, ExitQuery, TargetExit, TargetExits};
use crate::settings::ReplayTarget;
use crate::settings::setting_names::SettingNames;

const BIND_QUEUE: &str = "bind a queue for that key";

#[derive(Default)]
pub(super) struct ReachedQueues {
    /// The queues that may get the only copy of a message, and the work queue.
    pub(super) receivers: BTreeSet<String>,
    /// The queues that get a copy of a message which also reaches the work queue.
    pub(super) copies: BTreeSet<String>,
    /// Whether one publish may reach several queues.
    pub(super) has_fan_out: bool,
}

/// The queues that the messages reach. Adds an exit to `listed` if an exchange may route them elsewhere.
pub(super) fn reached_queues(
    vhost: &VhostState,
    query: &ExitQuery,
    messages: &OutgoingMessages,
    listed: &mut TargetExits,
) -> ReachedQueues {
    let mut reached = ReachedQueues::default();
    let mut other_route = None;
    let mut publishes: Vec<(&str, &str)> = Vec::new();
    match &query.target {
        ReplayTarget::Discard => {}
        ReplayTarget::Queue(queue) => {
            reached.receivers.insert(queue.clone());
            check_replay_exchange(vhost, query, messages, queue, listed);
        }
        ReplayTarget::Exchange { name, routing_key } => publishes.push((name, routing_key)),
        ReplayTarget::Origin { .. } => {
            publishes.extend(messages.publishes());
            if messages.is_empty() || messages.has_more_keys() {
                reached.receivers.extend(query.work_queue.clone());
            }
            other_route = messages.has_more_keys().then(|| unchecked_keys_exit(query.names));
        }
    }
    for (exchange, key) in publishes {
        let mut tracer = RouteTracer::new(&vhost.observed, &vhost.policies, Some(key));
        let route = tracer.trace(exchange);
        let queues = route.queues();
        reached.has_fan_out |= queues.len() > 1;
        if let Some(alternate) = tracer.alternate.filter(|_| !queues.is_empty()) {
            if let Some(replayed) = query.replayed_queue.as_ref().filter(|queue| route.always_reaches(queue))
            {
                other_route = Some(loop_exit(exchange, key, replayed, query.names));
                continue;
            }
            let exit = alternate_exit(exchange, key, &alternate, &queues, query);
            if other_route.is_none() || exit.effect == ExitEffect::Drops {
                other_route = Some(exit);
            }
        }
        match query.work_queue.as_ref().filter(|queue| route.always_reaches(queue)) {
            Some(work_queue) => {
                reached.receivers.insert(work_queue.clone());
                reached.copies.extend(queues);
            }
            None => reached.receivers.extend(queues),
        }
    }
    // A route that depends on headers may end in the replayed queue, where the run counts the message as returned.
    let replayed =
        query.replayed_queue.as_ref().filter(|_| matches!(query.target, ReplayTarget::Origin { .. }));
    reached.copies.extend(replayed.and_then(|queue| reached.receivers.take(queue)));
    listed.exits.extend(other_route);
    listed.exits.extend(unplanned_queue_exit(query, &reached));
    reached
}

fn alternate_exit(
    exchange: &str,
    key: &str,
    alternate: &str,
    queues: &BTreeSet<String>,
    query: &ExitQuery,
) -> TargetExit {
    // The temporary queue of a recreation is behind an alternate exchange too.
    let is_work_queue =
        |queue: &String| query.work_queue.as_deref() == Some(replaced_queue(queue).unwrap_or(queue));
    let is_unplanned = query.planned.as_ref().is_some_and(|planned| !planned.expects_alternate())
        && !queues.iter().all(is_work_queue);
    let effect = if is_unplanned { ExitEffect::Drops } else { ExitEffect::Unverified };
    let cause = format!(
        "messages for {exchange:?} with the key {key:?} go to the alternate exchange {alternate:?} and count as moved"
    );
    TargetExit::for_route(FindingCode::TargetAlternateExchange, effect, cause, BIND_QUEUE, query.names)
}

/// A queue that was bound to the target exchange after the plan.
fn unplanned_queue_exit(query: &ExitQuery, reached: &ReachedQueues) -> Option<TargetExit> {
    let ReplayTarget::Exchange { name, .. } = &query.target else { return None };
    let planned = query.planned.as_ref().filter(|planned| !planned.is_incomplete)?;
    let is_planned = |queue: &str| {
        planned.has_target(queue) || replaced_queue(queue).is_some_and(|old| planned.has_target(old))
    };
    let others = list_names(reached.receivers.union(&reached.copies).filter(|queue| !is_planned(queue)));
    let cause = format!("{name:?} leads to {others}, which the plan does not name");
    (!others.is_empty()).then(|| {
        TargetExit::for_route(FindingCode::RouteChanged, ExitEffect::Drops, cause, RESTORE_ROUTE, query.names)
    })
}

/// Stops the run, which would only move messages to the end of the queue that it reads.
fn loop_exit(exchange: &str, key: &str, replayed: &str, names: SettingNames) -> TargetExit {
    let cause = format!("{exchange:?} can't route the key {key:?}, so those messages return to {replayed:?}");
    TargetExit::for_route(FindingCode::TargetIsOrigin, ExitEffect::Drops, cause, BIND_QUEUE, names)
}

fn unchecked_keys_exit(names: SettingNames) -> TargetExit {
    let cause = format!("only the routes of the first {MAX_KEYS} routing keys are checked");
    TargetExit::for_route(FindingCode::RoutesUnknown, ExitEffect::Unverified, cause, "", names)
}
