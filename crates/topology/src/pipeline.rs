//! A checked pipeline, and the names derived from its work queue.
//!
//! Two families of names are reserved for the pipeline of the work queue `Q`: `Q.dlx…` for the dead-letter routing and
//! `Q.return.…` for the return exchanges.

use std::collections::BTreeSet;

use super::model::{Args, Binding};
use super::names;
use super::spec::{Identity, Mode, PipelineSpec};

/// The quarantine category that is reserved for replays.
pub const REPLAY_LIMIT_CATEGORY: &str = "replay-limit";

/// One retry queue of a tier: a tier without jitter has one, with the tier's delay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shard {
    /// The number in `.sK`; `None` without jitter.
    pub number: Option<u32>,
    /// The delay in milliseconds.
    pub ttl: i64,
}

/// One delay, with its retry queues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tier {
    /// The number in names; the first tier has the specification's `number_from`.
    pub number: u32,
    /// The wanted delay in milliseconds.
    pub delay: i64,
    /// The name of its queue in generation one, without shards.
    pub name: String,
    /// Its queues.
    pub shards: Vec<Shard>,
}

impl Tier {
    /// The name of one of its queues in a generation.
    #[must_use]
    pub fn queue(&self, generation: u32, shard: &Shard) -> String {
        let name = names::generation(&self.name, generation);
        match shard.number {
            Some(number) => format!("{name}.s{number}"),
            None => name,
        }
    }

    /// The exchange that spreads messages over the shards of a generation. Its name includes the generation, so that no
    /// two generations share it.
    #[must_use]
    pub fn spreader(&self, generation: u32) -> String {
        format!("{}.shards", names::generation(&self.name, generation))
    }
}

/// A valid spec, with its names and delays expanded.
#[derive(Clone, Debug, PartialEq)]
pub struct Pipeline {
    /// The resource's cluster, namespace, name and UID.
    pub identity: Identity,
    /// The spec.
    pub spec: PipelineSpec,
    /// The tiers in order; empty in the modes Native and None.
    pub tiers: Vec<Tier>,
    /// The name of the DLQ.
    pub dlq: String,
    /// The arguments that the work queue had when it was last seen, if they are known.
    pub source_arguments: Args,
    /// Whether other queues or pipelines are known to use its External DLQ.
    pub shares_dlq: bool,
    /// Whether rejected messages skip the retry queues, because the circuit breaker is open.
    pub pauses_retries: bool,
    /// Whether `pauses_retries` has changed since the last write, so that a difference in the retry rules is no drift.
    pub switches_retries: bool,
    /// The queue of originals or the parking lot, while a replay waits for its declaration.
    pub requested_queue: Option<String>,
}

impl Pipeline {
    /// Names of the exchanges and queues that are derived from the work queue.
    #[must_use]
    pub fn names(&self) -> PipelineNames<'_> {
        PipelineNames {
            queue: &self.spec.source.queue,
            dlq: &self.dlq,
            has_external_dlq: self.spec.dead_letter.is_external,
        }
    }

    /// Whether the work queue's dead letters pass the chain of exchanges. Mode Application without quarantine sends
    /// them directly to the DLQ.
    #[must_use]
    pub fn has_routing(&self) -> bool {
        !self.spec.dead_letter.is_external
            && (self.spec.mode != Mode::Application || !self.spec.dead_letter.quarantine.is_empty())
    }

    /// Whether the circuit breaker is adding or removing this rule.
    pub(crate) fn is_switching(&self, rule: &Binding) -> bool {
        let names = self.names();
        let is_of = |exchange: String| names::generation_of(&exchange, &rule.source).is_some();
        self.switches_retries && [names.first(), names.ladder(), names.failed()].into_iter().any(is_of)
    }

    /// The application's queues for dead letters, apart from the main DLQ.
    pub fn additional_dlqs(&self) -> impl Iterator<Item = String> {
        let templates = self.spec.dead_letter.additional_queues.iter();
        templates.map(|template| template.replace("{queue}", &self.spec.source.queue))
    }

    /// The name of the queue of originals, if the pipeline keeps them there and the name is short enough.
    #[must_use]
    pub fn originals_queue(&self) -> Option<String> {
        let name = self.spec.keeps_originals.then(|| names::originals_queue(&self.spec.source.queue));
        name.filter(|name| name.len() <= names::MAX_NAME_BYTES)
    }

    /// The name of the queue of recent errors and of its exchange, if the pipeline has them and the name is short enough.
    #[must_use]
    pub fn recent_errors_queue(&self) -> Option<String> {
        let name = self.spec.has_recent_errors.then(|| names::recent_errors_queue(&self.spec.source.queue));
        name.filter(|name| names::dropped_samples_exchange(name).len() <= names::MAX_NAME_BYTES)
    }

    /// The quarantine categories that get a queue: the user's, and one for replays.
    pub fn quarantine_categories(&self) -> impl Iterator<Item = &str> {
        let categories = &self.spec.dead_letter.quarantine;
        let for_replays = (!categories.is_empty()).then_some(REPLAY_LIMIT_CATEGORY);
        categories.iter().map(|category| category.name.as_str()).chain(for_replays)
    }

    /// The queues that this pipeline claims for itself, in generation one.
    pub fn claimed_queues(&self) -> impl Iterator<Item = String> {
        let names = self.names();
        let tiers = self.tiers.iter().flat_map(|tier| tier.shards.iter().map(|shard| tier.queue(1, shard)));
        let quarantine = self.quarantine_categories().map(move |category| names.quarantine(category));
        let parking_lot = self.spec.dead_letter.parking_lot.then(|| names.parking_lot());
        let dlq = (!self.spec.dead_letter.is_external).then(|| self.dlq.clone());
        [self.spec.source.queue.clone()]
            .into_iter()
            .chain(dlq)
            .chain(tiers)
            .chain(quarantine)
            .chain(parking_lot)
    }

    /// The longest delay that a message may still have to wait, in milliseconds.
    #[must_use]
    pub fn longest_delay(&self) -> i64 {
        self.tiers.iter().flat_map(|tier| &tier.shards).map(|shard| shard.ttl).max().unwrap_or(0)
    }
}

/// Names derived from the work queue and the DLQ.
#[derive(Clone, Copy, Debug)]
pub struct PipelineNames<'a> {
    queue: &'a str,
    dlq: &'a str,
    has_external_dlq: bool,
}

impl<'a> PipelineNames<'a> {
    /// The names for this work queue and DLQ.
    #[must_use]
    pub fn new(queue: &'a str, dlq: &'a str) -> Self {
        Self { queue, dlq, has_external_dlq: false }
    }
}

impl PipelineNames<'_> {
    /// The work queue's dead-letter exchange, first of the two slots.
    #[must_use]
    pub fn head(&self) -> String {
        format!("{}.dlx", self.queue)
    }

    /// The second slot.
    #[must_use]
    pub fn alternate(&self) -> String {
        format!("{}.dlx.alt", self.queue)
    }

    /// The exchange that routes to the DLQ while neither slot is bound. It belongs to no chain, so that a new chain may
    /// end in a different DLQ.
    #[must_use]
    pub fn fallback(&self) -> String {
        format!("{}.dlx.fallback", self.queue)
    }

    /// The last exchange of the chain, which routes all unmatched messages to the DLQ.
    #[must_use]
    pub fn rest(&self) -> String {
        format!("{}.dlx.rest", self.queue)
    }

    /// The first exchange of the chain, which routes messages that request the DLQ directly to it.
    #[must_use]
    pub fn dead(&self) -> String {
        format!("{}.dlx.dead", self.queue)
    }

    /// Routes one quarantine category.
    #[must_use]
    pub fn category(&self, category: &str) -> String {
        format!("{}.dlx.category.{category}", self.queue)
    }

    /// Routes a failure after tier N to tier N + 1.
    #[must_use]
    pub fn ladder(&self) -> String {
        format!("{}.dlx.ladder", self.queue)
    }

    /// Keeps retried messages that `Q.dlx.ladder` did not match from starting over at the first tier.
    #[must_use]
    pub fn guard(&self) -> String {
        format!("{}.dlx.guard", self.queue)
    }

    /// Routes the first failure to the first tier.
    #[must_use]
    pub fn first(&self) -> String {
        format!("{}.dlx.first", self.queue)
    }

    /// Takes the copies with which consumers report a failure, and routes them only after the last attempt.
    #[must_use]
    pub fn failed(&self) -> String {
        format!("{}.dlx.failed", self.queue)
    }

    /// Parses the generation from the name of a chain's exchange.
    #[must_use]
    pub fn chain_generation(&self, exchange: &str) -> Option<u32> {
        let rest = exchange.strip_prefix(self.queue)?.strip_prefix(".dlx.")?;
        let base = rest.rsplit_once(".g").map_or(rest, |(base, _)| base);
        let in_chain = matches!(base, "rest" | "dead" | "ladder" | "guard" | "first")
            || base.strip_prefix("category.").is_some_and(|category| !category.contains('.'));
        in_chain.then(|| names::generation_of(base, rest))?
    }

    /// The exchange that returns a tier's messages to the work queue.
    #[must_use]
    pub fn returns(&self, number: u32) -> String {
        format!("{}.return.{number}", self.queue)
    }

    /// Parses the tier number from the name of a return exchange.
    #[must_use]
    pub fn return_number(&self, exchange: &str) -> Option<u32> {
        let digits = exchange.strip_prefix(self.queue)?.strip_prefix(".return.")?;
        let number: u32 = digits.parse().ok()?;
        (number.to_string() == digits).then_some(number)
    }

    /// The exchange that returns replayed messages to the work queue. Unlike the default exchange it accepts any
    /// routing key, so that messages keep their own. `None` if its name would be too long.
    #[must_use]
    pub fn replays(&self) -> Option<String> {
        Some(format!("{}.return.replay", self.queue)).filter(|name| name.len() <= names::MAX_NAME_BYTES)
    }

    /// Whether this is the return exchange of a tier or of replays.
    #[must_use]
    pub fn is_return(&self, exchange: &str) -> bool {
        self.return_number(exchange).is_some() || self.replays().as_deref() == Some(exchange)
    }

    /// The exchange that diverts incoming messages while the work queue is recreated.
    #[must_use]
    pub fn divert(&self) -> String {
        names::temporary_queue(self.queue, 1)
    }

    /// The alternate exchange of [`Self::divert`], which routes to the temporary queue.
    #[must_use]
    pub fn aside(&self) -> String {
        format!("{}.aside", self.divert())
    }

    /// Whether an exchange name is reserved for the dead-letter routing, the return exchanges or the diversion.
    #[must_use]
    pub fn is_reserved(&self, exchange: &str) -> bool {
        let Some(rest) = exchange.strip_prefix(self.queue) else { return false };
        let past = [self.divert(), self.aside()];
        rest == ".dlx"
            || rest.starts_with(".dlx.")
            || self.is_return(exchange)
            || past.iter().any(|name| name == exchange)
    }

    /// The quarantine queue of a category.
    #[must_use]
    pub fn quarantine(&self, category: &str) -> String {
        format!("{}.quarantine.{category}", self.dlq)
    }

    /// The parking lot, for long-term storage of dead letters.
    #[must_use]
    pub fn parking_lot(&self) -> String {
        match self.has_external_dlq {
            true => format!("{}{}", self.queue, names::EXTERNAL_PARKING_SUFFIX),
            false => format!("{}.parking", self.dlq),
        }
    }
}

impl Pipeline {
    /// Exchanges that bindings name and the pipeline does not declare.
    #[must_use]
    pub fn foreign_exchanges(&self) -> BTreeSet<&str> {
        let source = &self.spec.source;
        let ours = source.exchange.as_ref().map(|exchange| exchange.name.as_str());
        source
            .bindings
            .iter()
            .map(|binding| binding.exchange.as_str())
            .filter(|exchange| Some(*exchange) != ours)
            .collect()
    }
}
