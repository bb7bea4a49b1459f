//! Pipelines of Redrive, derived from ownership markers and structure: for a Kubernetes cluster whose
//! resources were lost.
//!
//! Markers show which objects belong to a pipeline. The purpose of each follows from its name, and from
//! the path of a message through them.

pub(super) mod retries;
mod routing;

use retries::{FoundRetries, RetryQueueError};
use routing::{FoundRouting, FoundRoutingError};

use super::super::effective::Subject;
use super::super::model::{Destination, Policy, QueueType};
use super::super::names::{OWNER_EXCHANGE, recent_errors_queue};
use super::super::observed::ObservedQueue;
use super::super::ownership::{is_policy_of, policy_name};
use super::super::pipeline::PipelineNames;
use super::super::routes::marked::OwnedObjects;
use super::super::spec::{
    BindingSpec, DeadLetterSpec, Delays, ExchangeSpec, Identity, Mode, PipelineSpec, SettingsSpec,
    SourceOwnership, SourceSpec,
};
use super::super::validate::binding_arguments_problem;
use super::naming::{self, RetryQueueNaming};
use super::numbers::{self, SettingsPlace};
use super::{ImportInput, PipelineGuess};
use crate::formatting::counted;

/// The maximum number of bindings in a spec.
const MAX_BINDINGS: usize = 64;

/// The inputs for reading one pipeline's spec from its objects.
struct OwnedPipelineReader<'a> {
    input: &'a ImportInput<'a>,
    owner: &'a Identity,
    objects: &'a OwnedObjects<'a>,
    queue: &'a str,
    source: &'a ObservedQueue,
    ownership: SourceOwnership,
}

/// Why the objects with one owner's markers give no spec.
#[derive(Debug, thiserror::Error)]
pub(super) enum OwnedPipelineError {
    #[error("the file lacks its internal exchanges")]
    NoInternalExchanges,
    #[error("its ownership markers name no work queue")]
    NoWorkQueue,
    #[error("its work queue {0} does not exist any more")]
    MissingWorkQueue(String),
    #[error("its work queue {0} has no dead-letter routing")]
    NoRouting(String),
    #[error(transparent)]
    Routing(#[from] FoundRoutingError),
    #[error(transparent)]
    RetryQueues(#[from] RetryQueueError),
}

/// Guesses the spec of the pipeline that owns a work queue.
pub(super) fn read(
    input: &ImportInput<'_>,
    owner: &Identity,
    objects: &OwnedObjects<'_>,
    queue: &str,
) -> Result<Vec<PipelineGuess>, OwnedPipelineError> {
    let source = input
        .observed
        .queues
        .get(queue)
        .ok_or_else(|| OwnedPipelineError::MissingWorkQueue(queue.to_owned()))?;
    let has_dead_letter_policy = input.policies.named(&policy_name(owner, "source")).is_some_and(|policy| {
        policy.definition.contains_key("dead-letter-exchange")
            && !source.arguments.contains_key("x-dead-letter-exchange")
    });
    let ownership = match (objects.queues.contains(queue), has_dead_letter_policy) {
        (false, _) => SourceOwnership::External,
        (true, true) => SourceOwnership::Shared,
        (true, false) => SourceOwnership::Managed,
    };
    OwnedPipelineReader { input, owner, objects, queue, source, ownership }.guesses()
}

impl OwnedPipelineReader<'_> {
    fn guesses(&self) -> Result<Vec<PipelineGuess>, OwnedPipelineError> {
        let routing = FoundRouting::read(self.input, self.queue, self.objects)?;
        let own = self.input.policies.named(&policy_name(self.owner, "source"));
        let dlq = match &routing {
            Some(routing) => routing.dlq.clone(),
            None => self.straight(own)?,
        };
        let holding = self.input.observed.queues.get(&dlq);
        let dlq_policy = self.input.policies.named(&policy_name(self.owner, "dlq"));
        let other = if self.ownership == SourceOwnership::External { self.other_policy() } else { None };
        let candidates = self.read_retries(routing.as_ref(), &dlq)?;
        let mut spec = self.base(&dlq, holding, dlq_policy);
        spec.merge_policy = other.is_some();
        // The policy of a Shared work queue does not have the spec's priority.
        let of_source = own.filter(|_| self.ownership != SourceOwnership::Shared);
        spec.settings = match numbers::settings(&[of_source, dlq_policy], &[self.by_arguments(), holding]) {
            SettingsSpec::Arguments if self.ownership.uses_policy() => SettingsSpec::Policy { priority: 10 },
            settings => settings,
        };
        if let Some(routing) = routing {
            spec.dead_letter.quarantine = routing.categories;
        }
        let remarks = self.read_bindings(&mut spec.source);
        let sources = if other.is_some() { vec![other, None] } else { vec![None] };
        let mut guesses = Vec::new();
        for merged in sources {
            let numbers = SettingsPlace::new(self.by_arguments(), own);
            for retries in &candidates {
                let mut spec = spec.clone();
                self.fill(&mut spec, retries, &numbers, merged);
                guesses.push(PipelineGuess { spec, remarks: remarks.clone() });
            }
        }
        Ok(guesses)
    }

    /// The work queue, if Redrive set its arguments.
    fn by_arguments(&self) -> Option<&ObservedQueue> {
        (self.ownership == SourceOwnership::Managed).then_some(self.source)
    }

    /// Fills in the mode, the tiers and the work queue's numeric settings.
    fn fill(
        &self,
        spec: &mut PipelineSpec,
        retries: &FoundRetries,
        numbers: &SettingsPlace<'_>,
        merged: Option<&Policy>,
    ) {
        numbers::read_source(&mut spec.source, &numbers.without(merged));
        spec.mode = retries.mode;
        spec.has_recent_errors &= retries.mode.has_tiers();
        if let Mode::Native { attempts, .. } = &mut spec.mode {
            *attempts =
                numbers.get("delivery-limit").unwrap_or(super::super::desired::DEFAULT_DELIVERY_LIMIT);
        }
        let limit = numbers.get("delivery-limit");
        spec.source.delivery_limit = numbers::delivery_limit(
            spec.source.kind,
            retries.mode,
            retries.delays.len(),
            self.input.facts,
            limit,
        );
        if retries.mode.has_tiers() {
            spec.delays = Delays::List(retries.delays.clone());
            spec.jitter = retries.jitter;
            spec.retry_type = retries.kind;
            spec.retry_group_size = retries.group_size;
            if let Some(RetryQueueNaming { template, number_from, .. }) = &retries.naming {
                spec.retry_template.clone_from(template);
                spec.number_from = *number_from;
            }
        }
    }

    /// The DLQ of a work queue that dead-letters through the default exchange.
    fn straight(&self, own: Option<&Policy>) -> Result<String, OwnedPipelineError> {
        let by_argument = numbers::text(&self.source.arguments, "x-dead-letter-routing-key");
        let by_policy = own.and_then(|policy| numbers::text(&policy.definition, "dead-letter-routing-key"));
        let found = by_argument.or(by_policy);
        found.map(str::to_owned).ok_or_else(|| OwnedPipelineError::NoRouting(self.queue.to_owned()))
    }

    fn base(&self, dlq: &str, holding: Option<&ObservedQueue>, policy: Option<&Policy>) -> PipelineSpec {
        let numbers = SettingsPlace::new(holding, policy);
        let names = PipelineNames::new(self.queue, dlq);
        PipelineSpec {
            source: SourceSpec {
                ownership: self.ownership,
                group_size: self.by_arguments().and_then(numbers::group_size),
                max_priority: numbers::max_priority(self.source),
                single_active_consumer: self.by_arguments().is_some_and(|source| {
                    source.arguments.get("x-single-active-consumer") == Some(&true.into())
                }),
                ..bare_source(self.queue, self.source.kind)
            },
            dead_letter: DeadLetterSpec {
                additional_queues: Vec::new(),
                is_external: false,
                template: naming::of_queue(self.queue, dlq),
                retention: numbers.get("message-ttl"),
                kind: holding.map_or(QueueType::Quorum, |queue| queue.kind),
                group_size: holding.and_then(numbers::group_size),
                max_length: numbers.get("max-length"),
                quarantine: Vec::new(),
                parking_lot: self.objects.queues.contains(names.parking_lot().as_str()),
            },
            has_recent_errors: self.input.observed.queues.contains_key(&recent_errors_queue(self.queue)),
            ..bare(self.queue, self.source.kind)
        }
    }

    /// The policy of an External work queue whose keys were merged into Redrive's policy.
    fn other_policy(&self) -> Option<&Policy> {
        let matching = self.input.policies.user(self.queue, Subject::Queue(self.source.kind));
        matching.into_iter().find(|policy| !is_policy_of(self.owner, policy))
    }

    fn read_retries(
        &self,
        routing: Option<&FoundRouting>,
        dlq: &str,
    ) -> Result<Vec<FoundRetries>, OwnedPipelineError> {
        if let Some(routing) = routing.filter(|routing| routing.has_tiers()) {
            return Ok(routing.walk(self.input, self.queue, dlq)?);
        }
        let own = self.input.policies.named(&policy_name(self.owner, "source"));
        let numbers = SettingsPlace::new(self.by_arguments(), own);
        if let (Some(min), Some(max)) = (numbers.get("delayed-retry-min"), numbers.get("delayed-retry-max")) {
            return Ok(vec![FoundRetries::without_tiers(Mode::Native { min, max, attempts: 0 })]);
        }
        let tiers = retries::of_application(self.input, self.queue, self.objects.queues.iter().copied())?;
        if tiers.is_empty() {
            let mode = if routing.is_some() { Mode::None } else { Mode::Application };
            return Ok(vec![FoundRetries::without_tiers(mode)]);
        }
        Ok(tiers)
    }

    /// Reads the user's exchange and bindings. Returns remarks about those that are left out.
    fn read_bindings(&self, source: &mut SourceSpec) -> Vec<String> {
        let names = PipelineNames::new(self.queue, "");
        let known = |name: &&&str| {
            let found = self.input.observed.exchanges.get(**name);
            found.is_some_and(|exchange| !exchange.internal) && !names.is_reserved(name)
        };
        let exchanges: Vec<&str> = self.objects.exchanges.iter().filter(known).copied().collect();
        let to_source = Destination::Queue(self.queue.to_owned());
        let bound = |name: &&&str| {
            self.input.observed.bindings_to(&to_source).any(|binding| binding.source == ***name)
        };
        let exchange = exchanges.iter().find(bound).or_else(|| exchanges.first());
        source.exchange = exchange.and_then(|name| {
            let kind = self.input.observed.exchanges.get(*name)?.kind.clone();
            Some(ExchangeSpec { name: (*name).to_owned(), kind })
        });
        read_bindings(self.input, self.queue, source)
    }
}

/// Reads a work queue's bindings into the spec. Returns remarks about those that are left out.
pub(super) fn read_bindings(input: &ImportInput<'_>, queue: &str, source: &mut SourceSpec) -> Vec<String> {
    let names = PipelineNames::new(queue, "");
    let to_source = Destination::Queue(queue.to_owned());
    let of_users = input
        .observed
        .bindings_to(&to_source)
        .filter(|binding| binding.source != OWNER_EXCHANGE && !names.is_return(&binding.source));
    let (listed, unlisted): (Vec<_>, Vec<_>) =
        of_users.map(BindingSpec::from).partition(|binding| binding_arguments_problem(binding).is_none());
    let mut remarks = Vec::new();
    if !unlisted.is_empty() {
        remarks.push(format!(
            "A RetryPipeline can't list the arguments of {} of {queue}: they are kept unchanged.",
            counted(unlisted.len(), "binding")
        ));
    }
    if listed.len() > MAX_BINDINGS {
        remarks.push(format!(
            "{queue} has {} bindings, and a RetryPipeline lists at most {MAX_BINDINGS}: none is listed \
             here, and they are kept unchanged.",
            listed.len()
        ));
        return remarks;
    }
    source.bindings = listed;
    remarks
}

/// A `source` with defaults for everything but the name and type.
pub(super) fn bare_source(queue: &str, kind: QueueType) -> SourceSpec {
    SourceSpec {
        ownership: SourceOwnership::Managed,
        queue: queue.to_owned(),
        kind,
        max_length: None,
        max_length_bytes: None,
        max_priority: None,
        message_ttl: None,
        consumer_timeout: None,
        single_active_consumer: false,
        group_size: None,
        exchange: None,
        bindings: Vec::new(),
        exclusive_bindings: false,
        delivery_limit: None,
    }
}

/// A spec with defaults for everything but the work queue's name and type.
pub(super) fn bare(queue: &str, kind: QueueType) -> PipelineSpec {
    PipelineSpec {
        source: bare_source(queue, kind),
        mode: Mode::None,
        delays: Delays::List(Vec::new()),
        jitter: None,
        retry_template: "{queue}.retry.{attempt}".to_owned(),
        number_from: 0,
        retry_type: QueueType::Quorum,
        retry_group_size: None,
        dead_letter: DeadLetterSpec {
            additional_queues: Vec::new(),
            is_external: false,
            template: "{queue}.dlq".to_owned(),
            retention: None,
            kind: QueueType::Quorum,
            group_size: None,
            max_length: None,
            quarantine: Vec::new(),
            parking_lot: false,
        },
        settings: SettingsSpec::Policy { priority: 10 },
        merge_policy: false,
        keeps_originals: false,
        has_recent_errors: false,
    }
}
