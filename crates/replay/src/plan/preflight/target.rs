//! Findings about the target.

use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::super::facts::{ExchangeFacts, PreflightFacts, QueueFacts, Routes, TargetFacts};
use super::RequestedRun;
use crate::settings::RunGuard;
use crate::settings::setting_names::{NamedSetting, SettingNames};

/// The maximum number of queues that a finding names.
const NAMED: usize = 5;

pub(super) fn check(
    facts: &PreflightFacts,
    asked: &RequestedRun,
    guard: &RunGuard,
    names: SettingNames,
    found: &mut Vec<Finding>,
) {
    match &facts.target {
        TargetFacts::Queue(name, None) => {
            let to = names.full_name(NamedSetting::TO);
            let message = format!("there is no queue {name:?}: correct {to}, as a replay creates no queues");
            found.push(Finding::error(FindingCode::TargetMissing, message));
        }
        TargetFacts::Exchange(name, exchange, routes) => {
            check_exchange(name, exchange.as_ref(), routes, names, found)
        }
        TargetFacts::Origin(exchanges) => check_origins(exchanges, found),
        TargetFacts::Queue(..) | TargetFacts::Discard => {}
    }
    check_fanout(facts, asked, names, found);
    for queue in facts.target.reached() {
        check_queue(queue, guard, names, found);
    }
    check_limit_queue(facts, found);
    if facts.has_amqp10_clients && facts.target != TargetFacts::Discard {
        found.push(Finding::warning(
            FindingCode::Amqp10Clients,
            "clients connect to the vhost with AMQP 1.0: their messages lose fields such as the subject and the address, and \
             numeric ids become text (docs/reference/replays.md)",
        ));
    }
    if !facts.alarms.is_empty() && facts.target != TargetFacts::Discard {
        let message = format!(
            "the broker is blocking publishers ({}): the replay waits until the alarm ends",
            facts.alarms.join(", ")
        );
        found.push(Finding::warning(FindingCode::BrokerAlarm, message));
    }
}

fn check_exchange(
    name: &str,
    exchange: Option<&ExchangeFacts>,
    routes: &Routes,
    names: SettingNames,
    found: &mut Vec<Finding>,
) {
    let to = names.full_name(NamedSetting::TO);
    let Some(exchange) = exchange else {
        let message =
            format!("there is no exchange {name:?}: correct {to}, as a replay creates no exchanges");
        return found.push(Finding::error(FindingCode::TargetMissing, message));
    };
    check_alternate(exchange, found);
    if exchange.internal {
        let message =
            format!("the exchange {name:?} is internal and accepts no publishes: name another one in {to}");
        found.push(Finding::error(FindingCode::TargetInternal, message));
    }
    if let Some(why) = &routes.unknown {
        let message = format!(
            "which queues the exchange {name:?} reaches can't be determined in advance ({why}): test it with {} 1 first",
            names.name(NamedSetting::LIMIT)
        );
        found.push(Finding::warning(FindingCode::RoutesUnknown, message));
    } else if routes.queues.is_empty() {
        let message = format!(
            "no queue is bound to the exchange {name:?} for this routing key, so no message would arrive: bind one, or correct {to}"
        );
        found.push(Finding::error(FindingCode::TargetUnroutable, message));
    }
}

fn check_origins(exchanges: &[ExchangeFacts], found: &mut Vec<Finding>) {
    if exchanges.is_empty() {
        let message =
            "no exchange that is bound to the work queue or listed in the pipeline exists: use to.workQueue";
        found.push(Finding::error(FindingCode::TargetMissing, message));
    }
    exchanges.iter().for_each(|exchange| check_alternate(exchange, found));
}

fn check_alternate(exchange: &ExchangeFacts, found: &mut Vec<Finding>) {
    if let Some(alternate) = &exchange.alternate {
        let message = format!(
            "messages that the exchange {:?} can't route go to its alternate exchange {alternate:?} and count as moved: remove that one, or bind a queue for every routing key",
            exchange.name
        );
        found.push(Finding::warning(FindingCode::TargetAlternateExchange, message));
    }
}

fn check_fanout(facts: &PreflightFacts, asked: &RequestedRun, names: SettingNames, found: &mut Vec<Finding>) {
    let routes = facts.target.routes();
    if routes.contains(&facts.from) {
        let message = format!(
            "the target leads back into {:?}, from which the replay reads, so the replay would never end: correct {}",
            facts.from,
            names.full_name(NamedSetting::TO)
        );
        found.push(Finding::error(FindingCode::TargetIsOrigin, message));
    }
    if routes.len() < 2 {
        return;
    }
    let named: Vec<&str> = routes.iter().take(NAMED).map(String::as_str).collect();
    let more = if routes.len() > NAMED { ", …" } else { "" };
    let reached = format!("the target reaches {} queues ({}{more})", routes.len(), named.join(", "));
    if asked.allow_fanout {
        found.push(Finding::info(
            FindingCode::TargetFanout,
            format!("{reached}, as allowFanout permits: each gets a copy of every message"),
        ));
    } else {
        let message = format!(
            "{reached}, and each would get a copy: use to.queue, or set allowFanout to permit copies"
        );
        found.push(Finding::error(FindingCode::TargetFanout, message));
    }
}

fn check_queue(queue: &QueueFacts, guard: &RunGuard, names: SettingNames, found: &mut Vec<Finding>) {
    let name = &queue.name;
    if !queue.available {
        found.push(Finding::error(
            FindingCode::TargetUnavailable,
            format!("the queue {name:?} does not answer: wait until its nodes are running again"),
        ));
    }
    if queue.consumers == Some(0) && guard.require_consumers {
        let message = format!(
            "{name:?} has no consumer: the replay waits until you start one. If your consumers poll, use {}",
            names.without_consumers()
        );
        found.push(Finding::warning(FindingCode::TargetNoConsumers, message));
    }
    if let (Some(most), Some(ready)) = (guard.pause_above_target_depth, queue.ready)
        && ready > most
    {
        let message = format!(
            "{name:?} already has more messages than {} ({most}): the replay waits until it has fewer",
            names.name(NamedSetting::PAUSE_ABOVE_TARGET_DEPTH)
        );
        found.push(Finding::warning(FindingCode::TargetDepth, message));
    }
}

fn check_limit_queue(facts: &PreflightFacts, found: &mut Vec<Finding>) {
    if let Some((name, None)) = &facts.limit_queue {
        let message = format!(
            "there is no queue {name:?} for messages that were replayed too often: wait until the pipeline is Ready"
        );
        found.push(Finding::error(FindingCode::LimitQueueMissing, message));
    }
}
