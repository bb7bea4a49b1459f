//! Repairs that continue while an edit waits or while queues are recreated. Without them dead letters might have no
//! route, and the work queue would never be empty.

use super::super::model::{Arg, Args, ObjectKey};
use super::super::observed::ObservedExchange;
use super::super::ownership::{self, RecordState};
use super::super::spec::Mode;
use super::super::validate::Pipeline;
use super::super::{generations, uses};
use super::{ComparisonInput, takeover};
use crate::change_list::{Stage, StagedStep, Step};

/// Repairs the dead-letter routing of the last applied spec while the work queue is recreated.
///
/// That spec is unknown if, for example, the pipeline was created again meanwhile. Then only the objects common to both
/// specs are repaired. If that is not enough, dead letters are routed to the dead-letter queue.
pub(super) fn of_dead_lettering(context: &ComparisonInput<'_>, wanted: &[StagedStep]) -> Vec<StagedStep> {
    let without_retries;
    let pipeline = match context.applied {
        Some(applied) if applied.spec.dead_letter.is_external => return Vec::new(),
        Some(applied) => applied,
        None if holds_dead_letters(context) => {
            without_retries = lead_to_dead_letter_queue(context);
            &without_retries
        }
        None => return among(wanted, context),
    };
    let context = ComparisonInput { pipeline, edited: false, consent: None, applied: None, ..*context };
    let steps = super::differ(&context).0.change_list.steps;
    // Without a work queue there are no dead letters.
    let has_source = context.observed.queues.contains_key(&pipeline.spec.source.queue);
    let leads = |planned: &StagedStep| match planned.stage {
        Stage::UserExchange | Stage::UserBinding => is_repair(planned, &context),
        Stage::Return => has_source,
        // The operator was killed between an earlier repair and its marker.
        Stage::Owner => matches!(&planned.step, Step::Mark(marker)
            if context.inventory.get(&marker.destination.key()).is_some_and(|record| record.state == RecordState::Intended)),
        stage => has_source && (Stage::DeadLetter..=Stage::Deactivate).contains(&stage),
    };
    // A missing queue is declared with its new arguments, so that it need not be recreated later.
    let as_wanted = |planned: StagedStep| {
        let is_same = |other: &&StagedStep| {
            matches!(&other.step, Step::CreateQueue { .. }) && other.step.object() == planned.step.object()
        };
        wanted.iter().find(is_same).cloned().unwrap_or(planned)
    };
    steps.into_iter().filter(leads).map(as_wanted).collect()
}

/// Whether an exchange or binding on the dead-letter route is missing. Queues with at-least-once dead-lettering then
/// hold their dead letters.
fn holds_dead_letters(context: &ComparisonInput<'_>) -> bool {
    let ComparisonInput { pipeline, observed, .. } = *context;
    let names = pipeline.names();
    let is_missing = |arguments: &Args, key: &str| match arguments.get(key) {
        Some(Arg::Str(name)) => uses::is_internal(pipeline, name) && !observed.exchanges.contains_key(name),
        _ => false,
    };
    let is_passed = |exchange: &str| {
        [names.head(), names.alternate(), names.fallback()].iter().any(|slot| slot == exchange)
            || names.return_number(exchange).is_some()
            || generations::is_in_use(pipeline, observed, exchange)
    };
    // Any other exchange has an alternate exchange, or is meant to match only some messages.
    let leads_nowhere = |name: &str, exchange: &ObservedExchange| {
        exchange.kind == "fanout"
            && exchange.arguments.is_empty()
            && observed.bindings_from(name).next().is_none()
    };
    let has_gap = |(name, exchange): (&String, &ObservedExchange)| {
        is_passed(name)
            && (is_missing(&exchange.arguments, "alternate-exchange") || leads_nowhere(name, exchange))
    };
    observed.queues.values().any(|queue| is_missing(&queue.arguments, "x-dead-letter-exchange"))
        || observed.exchanges.iter().any(has_gap)
        || direct_dead_letter_queue(context).is_some_and(|queue| !observed.queues.contains_key(queue))
}

/// The queue to which the work queue dead-letters without an exchange in between.
fn direct_dead_letter_queue<'a>(context: &ComparisonInput<'a>) -> Option<&'a String> {
    let source = context.observed.queues.get(&context.pipeline.spec.source.queue)?;
    match (
        source.arguments.get("x-dead-letter-exchange")?,
        source.arguments.get("x-dead-letter-routing-key")?,
    ) {
        (Arg::Str(exchange), Arg::Str(queue)) if exchange.is_empty() => Some(queue),
        _ => None,
    }
}

/// The same pipeline with a routing that needs no retry queue.
fn lead_to_dead_letter_queue(context: &ComparisonInput<'_>) -> Pipeline {
    let mut pipeline = context.pipeline.clone();
    pipeline.tiers.clear();
    pipeline.spec.dead_letter.quarantine.clear();
    pipeline.spec.mode = Mode::None;
    if let Some(queue) = direct_dead_letter_queue(context) {
        pipeline.spec.mode = Mode::Application;
        pipeline.dlq.clone_from(queue);
    }
    pipeline
}

/// The objects that the edit adds for publishers of messages or samples. They are not held back by the recreation, because
/// publishers may use them as soon as the pipeline is Ready again.
pub(super) fn for_publishers(wanted: &[StagedStep], repairs: &[StagedStep]) -> Vec<StagedStep> {
    let adds = |planned: &&StagedStep| {
        matches!(
            (planned.stage, &planned.step),
            (Stage::UserExchange, Step::CreateExchange { .. })
                | (Stage::UserBinding, Step::Bind(_))
                | (Stage::RecentErrors, _)
        )
    };
    wanted.iter().filter(adds).filter(|planned| !repairs.contains(planned)).cloned().collect()
}

/// Restores the markers of recorded objects, and replaces those of previous owners. Without its marker an object would
/// be forgotten if the pipeline is created again.
pub(super) fn of_markers(context: &ComparisonInput<'_>, wanted: &[StagedStep]) -> Vec<StagedStep> {
    let is_lost = |planned: &&StagedStep| {
        matches!(&planned.step, Step::Mark(marker) if had(context, &marker.destination.key())
            && ownership::markers(context.observed, &marker.destination).next().is_none())
    };
    wanted.iter().filter(is_lost).cloned().chain(takeover::replace_markers(context)).collect()
}

fn had(context: &ComparisonInput<'_>, key: &ObjectKey) -> bool {
    context.inventory.get(key).is_some_and(|record| record.state != RecordState::Intended)
}

/// The steps that only restore objects that the pipeline already had.
pub(super) fn among(steps: &[StagedStep], context: &ComparisonInput<'_>) -> Vec<StagedStep> {
    let (mut repairs, withheld): (Vec<&StagedStep>, Vec<_>) =
        steps.iter().partition(|planned| is_repair(planned, context));
    // A binding to a queue that is withheld would fail, and with it every later step.
    let is_withheld = |key: ObjectKey| {
        withheld.iter().any(|planned| {
            planned.step.object().as_ref() == Some(&key) && matches!(planned.step, Step::CreateQueue { .. })
        })
    };
    repairs.retain(
        |planned| !matches!(&planned.step, Step::Bind(binding) if is_withheld(binding.destination.key())),
    );
    let builds_routing = |planned: &&StagedStep| {
        (Stage::DeadLetter..Stage::Activate).contains(&planned.stage)
            && !matches!(planned.step, Step::Unbind(_))
    };
    if withheld.iter().any(builds_routing) {
        // A chain that is not complete would hold dead letters.
        repairs.retain(|planned| planned.stage != Stage::Activate);
    }
    repairs.into_iter().cloned().collect()
}

fn is_repair(planned: &StagedStep, context: &ComparisonInput<'_>) -> bool {
    let had = |key: &ObjectKey| had(context, key);
    match &planned.step {
        Step::CreateExchange { exchange, .. } => had(&ObjectKey::Exchange(exchange.name.clone())),
        Step::CreateQueue { queue, .. } => had(&ObjectKey::Queue(queue.name.clone())),
        Step::SetPolicy(policy) => {
            had(&ObjectKey::Policy(policy.name.clone())) && context.policies.named(&policy.name).is_none()
        }
        Step::Bind(binding) if planned.stage == Stage::UserBinding => {
            had(&ObjectKey::Binding(binding.into()))
        }
        Step::Bind(binding) => {
            had(&ObjectKey::Exchange(binding.source.clone())) && had(&binding.destination.key())
        }
        _ => false,
    }
}
