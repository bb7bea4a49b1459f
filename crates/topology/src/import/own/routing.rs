//! Reads the active chain of exchanges by following the route of a dead letter.

use super::super::super::model::{Arg, Args, Binding, Destination};
use super::super::super::pipeline::PipelineNames;
use super::super::super::spec::{Mode, QuarantineSpec};
use super::super::super::validate::MAX_TIERS;
use super::super::{ImportInput, numbers};
use super::OwnedObjects;
use super::retries::{FoundRetries, FoundTier, RetryQueueError};

/// An upper bound on the number of exchanges in a chain.
const LONGEST: usize = 32;

const REASON: &str = "x-last-death-reason";
const LAST_EXCHANGE: &str = "x-last-death-exchange";
const MATCH: &str = "x-match";

/// The routing that was read from the exchanges of a chain.
#[derive(Clone, Debug)]
pub(super) struct FoundRouting {
    pub(super) dlq: String,
    pub(super) categories: Vec<QuarantineSpec>,
    ladder: Option<String>,
    first: Option<String>,
}

/// Why the route of a dead letter can't be followed. `head` is the exchange at which the routing starts.
#[derive(Debug, thiserror::Error)]
pub(in super::super) enum FoundRoutingError {
    #[error("{}: no exchange leads into it", incomplete(.head))]
    NoEntry { head: String },
    #[error("{}: it leads to the unknown exchange {exchange}", incomplete(.head))]
    UnknownExchange { head: String, exchange: String },
    #[error("{}: {exchange} is missing", incomplete(.head))]
    MissingExchange { head: String, exchange: String },
    #[error("{}: its end leads to no queue", incomplete(.head))]
    NoDeadLetterQueue { head: String },
    #[error("its dead-letter routing names no first retry queue")]
    NoFirstRetryQueue,
    #[error("its dead-letter routing leads to no retry queue")]
    NoRetryQueue,
    #[error("its retry queues form a loop")]
    Loop,
    #[error(transparent)]
    RetryQueues(#[from] RetryQueueError),
}

fn incomplete(head: &str) -> String {
    format!("its dead-letter routing around {head} is incomplete")
}

impl FoundRouting {
    /// Reads the chain in use; `None` where the pipeline has none.
    pub(super) fn read(
        input: &ImportInput<'_>,
        queue: &str,
        objects: &OwnedObjects<'_>,
    ) -> Result<Option<Self>, FoundRoutingError> {
        let names = PipelineNames::new(queue, "");
        if !objects.exchanges.contains(names.fallback().as_str()) {
            return Ok(None);
        }
        let entry = entry(input, &names).ok_or_else(|| FoundRoutingError::NoEntry { head: names.head() })?;
        let generation = names.chain_generation(&entry).unwrap_or(1);
        let suffix = if generation > 1 { format!(".g{generation}") } else { String::new() };
        let mut chain = Self { dlq: String::new(), categories: Vec::new(), ladder: None, first: None };
        let mut at = Some(entry);
        for _ in 0..LONGEST {
            let Some(exchange) = at else { break };
            let part = exchange
                .strip_prefix(&format!("{}.", names.head()))
                .and_then(|part| part.strip_suffix(&suffix));
            match part {
                Some("ladder") => chain.ladder = Some(exchange.clone()),
                Some("first") => chain.first = Some(exchange.clone()),
                Some("rest") => chain.dlq = only_queue(input, &exchange).unwrap_or_default(),
                Some(part) => {
                    if let Some(name) = part.strip_prefix("category.") {
                        chain.categories.push(category(input, &exchange, name));
                    }
                }
                None => return Err(FoundRoutingError::UnknownExchange { head: names.head(), exchange }),
            }
            let found = input.observed.exchanges.get(&exchange).ok_or_else(|| {
                FoundRoutingError::MissingExchange { head: names.head(), exchange: exchange.clone() }
            })?;
            at = numbers::text(&found.arguments, "alternate-exchange").map(str::to_owned);
        }
        if chain.dlq.is_empty() {
            return Err(FoundRoutingError::NoDeadLetterQueue { head: names.head() });
        }
        Ok(Some(chain))
    }

    /// Whether the chain routes to retry queues.
    pub(super) fn has_tiers(&self) -> bool {
        self.ladder.is_some()
    }

    /// Follows a message that always fails.
    pub(super) fn walk(
        &self,
        input: &ImportInput<'_>,
        queue: &str,
        dlq: &str,
    ) -> Result<Vec<FoundRetries>, FoundRoutingError> {
        let (Some(ladder), Some(first)) = (&self.ladder, &self.first) else {
            return Err(FoundRoutingError::NoFirstRetryQueue);
        };
        let names = PipelineNames::new(queue, dlq);
        let end = Destination::Queue(dlq.to_owned());
        let rejected = |binding: &&Binding| numbers::text(&binding.arguments, REASON) == Some("rejected");
        let mut next =
            input.observed.bindings_from(first).find(rejected).map(|binding| binding.destination.clone());
        let mut steps = Vec::new();
        while let Some(target) = next.filter(|target| *target != end) {
            if steps.len() == MAX_TIERS {
                return Err(FoundRoutingError::Loop);
            }
            let step = FoundTier::at(input, &names, &target)?;
            let back = names.returns(step.number);
            let comes_from =
                |binding: &&Binding| numbers::text(&binding.arguments, LAST_EXCHANGE) == Some(&back);
            next = input
                .observed
                .bindings_from(ladder)
                .find(comes_from)
                .map(|binding| binding.destination.clone());
            steps.push(step);
        }
        if steps.is_empty() {
            return Err(FoundRoutingError::NoRetryQueue);
        }
        Ok(FoundRetries::of_steps(queue, Mode::Broker, &steps)?)
    }
}

fn entry(input: &ImportInput<'_>, names: &PipelineNames<'_>) -> Option<String> {
    [names.head(), names.alternate()].iter().find_map(|slot| {
        input.observed.bindings_from(slot).find_map(|binding| match &binding.destination {
            Destination::Exchange(name) if names.chain_generation(name).is_some() => Some(name.clone()),
            _ => None,
        })
    })
}

fn only_queue(input: &ImportInput<'_>, exchange: &str) -> Option<String> {
    input.observed.bindings_from(exchange).find_map(|binding| match &binding.destination {
        Destination::Queue(name) => Some(name.clone()),
        Destination::Exchange(_) => None,
    })
}

/// Reads a quarantine category, which has one binding for each reason, all with the same headers.
fn category(input: &ImportInput<'_>, exchange: &str, name: &str) -> QuarantineSpec {
    let mut reasons = Vec::new();
    let mut headers = Args::new();
    for binding in input.observed.bindings_from(exchange) {
        for (key, value) in &binding.arguments {
            match (key.as_str(), value) {
                (MATCH, _) => {}
                (REASON, Arg::Str(reason)) => reasons.push(reason.clone()),
                _ => drop(headers.insert(key.clone(), value.clone())),
            }
        }
    }
    reasons.sort_unstable();
    QuarantineSpec { name: name.to_owned(), reasons, headers }
}
