//! Decides whether a run may start or continue. Hours may have passed since its plan. Pure.

use redrive_brokers::interface::Transfer;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::exits::ExitKind;
use redrive_replay::nats::target::DeliveredSubject;
use redrive_resources::conditions::cut;
use redrive_resources::{MAX_PLAN_ITEMS, MAX_PLAN_VALUE};
use redrive_topology::finding::Finding;

use crate::plan::WorkerPlan;
use crate::plan::findings::{check_originals, check_planned_originals};

/// Why the first message must not move. A run that has started continues.
pub(super) fn refuse_start(plan: &WorkerPlan, transfer: &dyn Transfer) -> Option<String> {
    let words = plan.broker.capabilities().words;
    let facts = transfer.facts();
    let dropping_exit = || {
        let exits = transfer.exits()?.current();
        Some(exits.dropping()?.refusal())
    };
    facts
        .refusal
        .clone()
        .or_else(|| refuse_other_framework(plan))
        .or_else(|| refuse_other_subject(plan, transfer))
        .or_else(|| compare_routes(&facts.routes, &plan.shown.routes, words))
        .or_else(|| refuse_full_queue(plan, transfer))
        .or_else(dropping_exit)
        .or_else(|| refuse_leased_run(plan))
}

fn refuse_leased_run(plan: &WorkerPlan) -> Option<String> {
    let why = "an adaptive pace would read and hide the whole queue in each round: use a fixed pace";
    (plan.broker.capabilities().has_leased_reads && plan.run.is_adaptive).then(|| why.to_owned())
}

fn refuse_full_queue(plan: &WorkerPlan, transfer: &dyn Transfer) -> Option<String> {
    let risk = transfer.facts().full_queue.as_ref().filter(|_| plan.shown.matching > 0)?;
    let finding = risk.to_finding(skips_messages(plan), &plan.run.accepted_losses)?;
    finding.is_error().then_some(finding.message)
}

/// Whether the run must leave room in its queue for the duplicates of an interruption.
pub(super) fn needs_duplicate_room(plan: &WorkerPlan, transfer: &dyn Transfer) -> bool {
    let is_safe = transfer.facts().is_safe_from_head && !skips_messages(plan);
    !is_safe && !plan.run.accepted_losses.contains(&ExitKind::DlqOverflow)
}

/// The rounds of an adaptive replay take messages from anywhere in the queue.
fn skips_messages(plan: &WorkerPlan) -> bool {
    plan.shown.matching < plan.shown.in_queue || plan.run.is_adaptive
}

/// Why the originals may be lost. This also ends a run that has started.
pub(super) fn refuse_originals(plan: &WorkerPlan, transfer: &dyn Transfer) -> Option<String> {
    let words = plan.broker.capabilities().words;
    let finding = check_originals(&plan.run, &transfer.facts().routes, words);
    let error = finding.filter(Finding::is_error).map(|finding| finding.message);
    error.or_else(|| check_planned_originals(&plan.run, &plan.shown, words))
}

/// Other headers could select other messages than the plan has counted, or assign them to another work queue. This also
/// ends a run that has started.
pub(super) fn refuse_other_framework(plan: &WorkerPlan) -> Option<String> {
    let why = "the pipeline's frameworkHeaders have changed since the plan was made";
    (plan.shown.framework_hash != plan.run.frameworks.custom_hash()).then(|| why.to_owned())
}

/// Another subject can reach receivers that no approver has seen. This also ends a run that has started.
pub(super) fn refuse_other_subject(plan: &WorkerPlan, transfer: &dyn Transfer) -> Option<String> {
    let current = transfer.facts().subject.as_ref()?;
    let planned = plan.shown.facts().subject.clone().map(DeliveredSubject::from);
    let why = "the pipeline's replaySubject has changed since the plan was made";
    (planned.as_ref() != Some(current)).then(|| why.to_owned())
}

fn compare_routes(current: &[String], planned: &[String], words: BrokerWords) -> Option<String> {
    let current = Vec::from_iter(current.iter().take(MAX_PLAN_ITEMS).map(|route| cut(route, MAX_PLAN_VALUE)));
    (current != planned).then(|| {
        format!(
            "the target reaches different {queues} than when the plan was made ({} and not {})",
            current.join(", "),
            planned.join(", "),
            queues = words.queues
        )
    })
}
