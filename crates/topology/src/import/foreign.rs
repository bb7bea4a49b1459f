//! Imports the topology that applications and client libraries have declared: work queues, their dead-letter targets
//! and their retry queues.
//!
//! Only the topology of mode Application can be described, in which all messages go through the default exchange.
//! rabbitkit declares it, and so do most applications. Every other queue is reported with the reason why it can't be
//! described.

mod external;
mod reasons;

use std::collections::BTreeSet;

use reasons::UnfitReason;

use super::super::effective::Subject;
use super::super::model::{Args, Destination, QueueType};
use super::super::observed::ObservedQueue;
use super::super::routes::graph::QueueGraph;
use super::super::routes::libraries::DelayQueues;
use super::super::routes::{DeadLetterRoute, evidence};
use super::super::spec::{
    Delays, ExchangeSpec, Mode, PipelineSpec, SettingsSpec, SourceOwnership, SourceSpec,
};
use super::super::validate::MAX_PRIORITY;
use super::numbers::{self, SettingsPlace};
use super::own::{bare, bare_source, read_bindings, retries};
use super::{ImportInput, PipelineGuess, UnfitQueue, naming};

impl<'a> QueueGraph<'a> {
    /// The candidate specs for a work queue, or the reason why there is none and the remedy.
    pub(super) fn read(
        &self,
        input: &ImportInput<'_>,
        queue: &str,
    ) -> Result<Vec<PipelineGuess>, (String, String)> {
        self.guess(input, queue).map(|guess| vec![guess]).map_err(|refusal| self.explain(queue, refusal))
    }

    fn explain(&self, queue: &str, refusal: UnfitReason) -> (String, String) {
        let retry_queue = self.targets(queue).into_iter().find(|to| self.retry_loops.contains_key(to));
        let retry_queue = retry_queue.filter(|_| matches!(refusal, UnfitReason::Exchange { .. }));
        let (mut why, instead) = refusal.sentences(queue);
        why.extend(retry_queue.map(|name| format!("; {name} is a retry queue, not a DLQ")));
        (why, instead)
    }

    fn guess(&self, input: &ImportInput<'_>, name: &str) -> Result<PipelineGuess, UnfitReason> {
        let queue = self.observed.queues.get(name).ok_or(UnfitReason::Gone)?;
        if let Some(what) = transient_reason(queue) {
            return Err(UnfitReason::Transient(what));
        }
        if let Some(other) = self.unclear.get(name) {
            return Err(UnfitReason::Unclear((*other).to_owned()));
        }
        let untimed = self.untimed(name);
        if !untimed.is_empty() {
            return Err(UnfitReason::Untimed(retries::shown(&untimed)));
        }
        let route = self.dead_letter_routes.get(name);
        let error_queue = self.error_queue(name);
        let dlq = route.map(|route| self.dlq(name, route)).transpose()?.or(error_queue);
        if let Some(reason) = self.published_reason(name).filter(|_| dlq.is_none()) {
            return Err(reason);
        }
        if let Some(retries) = self.returns_via_exchange.get(name) {
            return Err(UnfitReason::returns_via_exchange(
                retries,
                retries
                    .first()
                    .and_then(|one| self.dead_letter_routes.get(one))
                    .map_or("", |route| route.exchange),
            ));
        }
        let tiers = self.tiers.get(name).into_iter().flatten().copied();
        let retries = retries::of_application(input, name, tiers).map_err(UnfitReason::Names)?;
        let retries = retries
            .into_iter()
            .next()
            .unwrap_or_else(|| retries::FoundRetries::without_tiers(Mode::Application));
        let holding = dlq.and_then(|dlq| self.observed.queues.get(dlq));
        let policy = route.and_then(|route| route.policy);
        let managed = route.is_some() && policy.is_none();
        let mut spec = if managed {
            managed_spec(input, name, queue, holding)
        } else {
            external_spec(input, name, queue)
        };
        let is_retried_by_client = error_queue.is_some() && retries.delays.is_empty();
        spec.mode = if is_retried_by_client { Mode::None } else { Mode::Application };
        spec.dead_letter.template =
            dlq.map_or_else(|| "{queue}.dlq".to_owned(), |dlq| naming::of_queue(name, dlq));
        fill_holding(&mut spec, holding);
        set_retries(&mut spec, retries);
        let mut remarks = reasons::remarks(name, managed, dlq.is_some(), policy);
        if route.is_none() {
            remarks.extend(reasons::drops(input, name, queue));
            remarks.extend(error_queue.map(reasons::moved_by_client));
        }
        remarks.extend(dlq.and_then(|dlq| self.shared_dlq(name, dlq)));
        remarks.extend(reasons::ambiguous_policy(input, name, queue));
        remarks.extend(self.read_source_side(input, name, &mut spec.source));
        Ok(PipelineGuess { spec, remarks })
    }

    /// The reason against a work queue whose consumers publish failed messages themselves. It does not apply if the
    /// queue has retry queues and a DLQ of its own.
    fn published_reason(&self, queue: &str) -> Option<UnfitReason> {
        let shared = self.shared_error_queue(queue);
        let has_retries = self.tiers.contains_key(queue) || self.returns_via_exchange.contains_key(queue);
        let to = self.published_dlq(queue).filter(|_| shared.is_some() || !has_retries)?;
        let framework = shared.filter(|(_, name)| *name == to).map(|(framework, _)| framework);
        Some(UnfitReason::Published { to: to.to_owned(), framework })
    }

    /// The queue to which a work queue dead-letters through the default exchange.
    fn dlq(&self, queue: &str, route: &DeadLetterRoute<'a>) -> Result<&'a str, UnfitReason> {
        if !route.exchange.is_empty() {
            return Err(UnfitReason::exchange(route.exchange, route.key, &self.targets(queue), route.policy));
        }
        let key = route.key.ok_or(UnfitReason::OwnKey)?;
        if key == queue {
            return Err(UnfitReason::ToItself);
        }
        if let Some(queue) = self.observed.queues.get(key).filter(|found| found.leads_to(queue)) {
            return Err(UnfitReason::Loop { through: key.to_owned(), after: numbers::ttl(queue) });
        }
        if self.retry_loops.contains_key(key) && !self.returns_via_exchange.contains_key(queue) {
            return Err(UnfitReason::Loop { through: key.to_owned(), after: self.lifetime(key) });
        }
        Ok(key)
    }

    /// A remark that names the other queues which dead-letter to the same queue.
    fn shared_dlq(&self, queue: &str, dlq: &str) -> Option<String> {
        let others = self.dlq_senders.get(dlq)?.iter().copied().filter(|other| *other != queue);
        let others: Vec<&str> = others.collect();
        (!others.is_empty()).then(|| {
            format!(
                "{dlq} also takes the dead letters of {}: replays of this pipeline skip the messages of other work queues.",
                retries::shown(&others)
            )
        })
    }

    /// Reads the exchange and the bindings of a work queue. Returns remarks about those that are left out.
    fn read_source_side(&self, input: &ImportInput<'_>, queue: &str, source: &mut SourceSpec) -> Vec<String> {
        let mut remarks = read_bindings(input, queue, source);
        let to_source = Destination::Queue(queue.to_owned());
        let bound: BTreeSet<&str> =
            self.observed.bindings_to(&to_source).map(|binding| binding.source.as_str()).collect();
        let ours: Vec<ExchangeSpec> = bound.iter().filter_map(|name| self.declarable(name)).collect();
        match ours.as_slice() {
            [only] => source.exchange = Some(only.clone()),
            [] => {}
            several => {
                let names: Vec<&str> = several.iter().map(|exchange| exchange.name.as_str()).collect();
                remarks.push(format!(
                    "{queue} is bound to {}, but a RetryPipeline declares at most one exchange: your application must keep declaring these exchanges.",
                    retries::shown(&names)
                ));
            }
        }
        remarks
    }

    /// The spec of an exchange, if a pipeline could declare it unchanged.
    fn declarable(&self, name: &str) -> Option<ExchangeSpec> {
        let found = self.observed.exchanges.get(name)?;
        let known = ["direct", "fanout", "headers", "topic"].contains(&found.kind.as_str());
        let lasts = found.durable && !found.auto_delete && !found.internal;
        let usable = known && lasts && found.arguments == Args::new() && !name.starts_with("amq.");
        usable.then(|| ExchangeSpec { name: name.to_owned(), kind: found.kind.clone() })
    }

    /// One entry for the delay queues of each library.
    pub(super) fn queues_of_libraries(&self) -> impl Iterator<Item = UnfitQueue> {
        self.delays.iter().filter_map(DelayQueues::entry)
    }

    /// The reason and remedy for a queue that belongs to no work queue; `None` if it is unrelated to dead-lettering.
    pub(super) fn leftover(&self, input: &ImportInput<'_>, name: &str) -> Option<(String, String)> {
        if self.marked.contains(name) {
            return Some(UnfitReason::Marked.sentences(name));
        }
        let Some(route) = self.dead_letter_routes.get(name) else {
            let is_error_queue =
                evidence::dead_word_rank(name).is_some() && !evidence::is_consumed(&input.routes(), name);
            let work = self.named_after.get(name).map(|work| (*work).to_owned());
            return (is_error_queue && !self.dlq_senders.contains_key(name))
                .then(|| UnfitReason::ErrorQueue(work).sentences(name));
        };
        if let (Some(time), None, "") = (self.lifetime(name), route.key, route.exchange) {
            return Some(UnfitReason::SharedWait(time).sentences(name));
        }
        let is_its_tier = |work: &&str| self.tiers.get(work).is_some_and(|tiers| tiers.contains(&name));
        if let Some(work) = self.targets(name).into_iter().find(|target| is_its_tier(target)) {
            return Some(UnfitReason::Stray(work.to_owned()).sentences(name));
        }
        let to = match (route.exchange, route.key) {
            ("", Some(key)) => format!("the queue {key}"),
            ("", None) => "the queue of each message's own routing key".to_owned(),
            (exchange, _) => format!("the exchange {exchange}"),
        };
        let exists = !self.targets(name).is_empty();
        Some(UnfitReason::Unclaimed { to, exists }.sentences(name))
    }
}

fn set_retries(spec: &mut PipelineSpec, retries: retries::FoundRetries) {
    spec.delays = Delays::List(retries.delays);
    spec.jitter = retries.jitter;
    spec.retry_type = retries.kind;
    spec.retry_group_size = retries.group_size;
    if let Some(naming) = retries.naming {
        spec.retry_template = naming.template;
        spec.number_from = naming.number_from;
    }
}

/// The property that rules a queue out as a work queue.
fn transient_reason(queue: &ObservedQueue) -> Option<&'static str> {
    let found = [
        (queue.kind == QueueType::Stream, "is a stream"),
        (!queue.durable, "is not durable"),
        (queue.auto_delete, "is auto-delete"),
        (queue.exclusive, "is exclusive"),
    ];
    found.into_iter().find(|(holds, _)| *holds).map(|(_, what)| what)
}

/// The spec of a Managed work queue with exactly these arguments.
fn managed_spec(
    input: &ImportInput<'_>,
    name: &str,
    queue: &ObservedQueue,
    holding: Option<&ObservedQueue>,
) -> PipelineSpec {
    let numbers = SettingsPlace::new(Some(queue), None);
    let mut source = bare_source(name, queue.kind);
    numbers::read_source(&mut source, &numbers);
    source.max_priority = numbers::max_priority(queue);
    source.group_size = numbers::group_size(queue);
    source.single_active_consumer = queue.arguments.get("x-single-active-consumer") == Some(&true.into());
    source.delivery_limit =
        numbers::delivery_limit(queue.kind, Mode::Application, 0, input.facts, numbers.get("delivery-limit"));
    PipelineSpec {
        source,
        settings: numbers::settings(&[], &[Some(queue), holding]),
        ..bare(name, queue.kind)
    }
}

/// The spec of an External work queue: its application sets its arguments, and a policy sets its dead-letter route.
fn external_spec(input: &ImportInput<'_>, name: &str, queue: &ObservedQueue) -> PipelineSpec {
    let source = SourceSpec { ownership: SourceOwnership::External, ..bare_source(name, queue.kind) };
    let other = input.policies.user(name, Subject::Queue(queue.kind)).into_iter().next();
    // Redrive's policy needs a higher priority than the existing one.
    let priority = other.map_or(10, |policy| (policy.priority + 1).clamp(10, MAX_PRIORITY));
    PipelineSpec {
        source,
        settings: SettingsSpec::Policy { priority },
        merge_policy: other.is_some(),
        ..bare(name, queue.kind)
    }
}

fn fill_holding(spec: &mut PipelineSpec, holding: Option<&ObservedQueue>) {
    let numbers = SettingsPlace::new(holding, None);
    spec.dead_letter.kind = holding.map_or(spec.source.kind, |queue| queue.kind);
    spec.dead_letter.group_size = holding.and_then(numbers::group_size);
    spec.dead_letter.retention = numbers.get("message-ttl");
    spec.dead_letter.max_length = numbers.get("max-length");
}
