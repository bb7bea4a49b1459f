//! Dead-letter routing: the chain of exchanges that a dead letter of the work queue passes.
//!
//! Each retry queue returns its messages through its own exchange. At the next failure, RabbitMQ records that exchange
//! in `x-last-death-exchange`, which producers can't forge, and the routing chooses the next delay by this header.

use super::super::model::{Arg, Args, Destination};
use super::super::names;
use super::super::spec::{Mode, QuarantineSpec};
use super::super::validate::Tier;
use super::{Builder, Slots};
use crate::change_list::Stage;

impl Builder<'_> {
    pub(super) fn chain(&mut self) {
        let names = self.pipeline.names();
        let generation = self.generations.chain;
        let named = |base: String| names::generation(&base, generation);
        let head = names.head();
        let alternate = names.alternate();
        let fallback = names.fallback();
        self.exchange(Stage::Fallback, fallback.clone(), "fanout", None, 1);
        self.bind(Stage::Fallback, &fallback, self.dlq(), Args::new());

        // Built from the end, so that each exchange knows its alternate.
        let rest = named(names.rest());
        self.exchange(Stage::Rest, rest.clone(), "fanout", None, generation);
        self.bind(Stage::Rest, &rest, self.dlq(), Args::new());
        let mut next = rest.clone();
        if self.pipeline.spec.mode == Mode::Broker {
            let first = named(names.first());
            let guard = named(names.guard());
            let ladder = named(names.ladder());
            self.exchange(Stage::First, first.clone(), "headers", Some(&rest), generation);
            self.exchange(Stage::Guard, guard.clone(), "headers", Some(&first), generation);
            self.exchange(Stage::Ladder, ladder.clone(), "headers", Some(&guard), generation);
            // Without these rules a message falls through to the DLQ, so they can be added and removed individually.
            let retries = !self.pipeline.pauses_retries;
            if retries {
                self.first_rule(&first);
            }
            self.guard_rules(&guard, &rest);
            if retries {
                self.ladder_rules(&ladder);
            }
            next = ladder;
        }
        for category in self.pipeline.spec.dead_letter.quarantine.iter().rev() {
            let exchange = named(names.category(&category.name));
            self.exchange(Stage::Category, exchange.clone(), "headers", Some(&next), generation);
            let queue = Destination::Queue(self.in_use(&names.quarantine(&category.name)));
            for arguments in category_matches(category) {
                self.bind(Stage::Category, &exchange, queue.clone(), arguments);
            }
            next = exchange;
        }
        let entry = named(names.dead());
        self.exchange(Stage::Dead, entry.clone(), "headers", Some(&next), generation);
        self.without_retry_rules(Stage::Dead, &entry);

        self.exchange(Stage::Slot, alternate.clone(), "fanout", Some(&fallback), 1);
        self.exchange(Stage::Slot, head.clone(), "fanout", Some(&alternate), 1);
        self.desired.slots = Some(Slots { head, alternate, entry });
    }

    /// Routes messages directly to the DLQ if a replay or a consumer has requested that.
    fn without_retry_rules(&mut self, stage: Stage, exchange: &str) {
        self.bind(stage, exchange, self.dlq(), replayed_match(Some(&self.pipeline.spec.source.queue)));
        self.bind(stage, exchange, self.dlq(), match_all([("x-opt-redrive", Arg::from("dead"))]));
    }

    /// A consumer publishes a copy with its error at each failure. The broker returns the copy unless the attempt was
    /// the last one, and the consumer then rejects the original. So a missing rule loses only the error.
    pub(super) fn failure_reports(&mut self) {
        let exchange = self.pipeline.names().failed();
        self.public_exchange(&exchange, "headers");
        self.without_retry_rules(Stage::Tier, &exchange);
        if let Some(tier) = self.pipeline.tiers.last() {
            for shard in &tier.shards {
                let queue = tier.queue(self.generations.tier(tier.number), shard);
                let last_attempt = match_all([("x-last-death-queue", Arg::from(queue.as_str()))]);
                self.bind(Stage::Tier, &exchange, self.dlq(), last_attempt);
            }
        }
        let is_last_attempt = self.pipeline.tiers.is_empty() || self.pipeline.pauses_retries;
        // With categories a copy would bypass its quarantine queue.
        if is_last_attempt && self.pipeline.spec.dead_letter.quarantine.is_empty() {
            self.bind(Stage::Tier, &exchange, self.dlq(), match_all([]));
        }
    }

    /// Routes each tier's rejections to the next higher tier. This includes removed tiers: their messages move on to a
    /// later tier, never to an earlier one.
    fn ladder_rules(&mut self, ladder: &str) {
        let tiers = &self.pipeline.tiers;
        for number in self.return_numbers() {
            let above = tiers.iter().find(|tier| tier.number > number);
            let target = above.map_or_else(|| self.dlq(), |tier| self.tier_target(tier));
            let returned = returned_match(&self.pipeline.names().returns(number));
            self.bind(Stage::Ladder, ladder, target, returned);
        }
    }

    /// A retried message that matches no later tier must not start over.
    fn guard_rules(&mut self, guard: &str, rest: &str) {
        for number in self.return_numbers() {
            let returned = returned_match(&self.pipeline.names().returns(number));
            self.bind(Stage::Guard, guard, Destination::Exchange(rest.to_owned()), returned);
        }
    }

    fn first_rule(&mut self, first: &str) {
        if let Some(tier) = self.pipeline.tiers.first() {
            let target = self.tier_target(tier);
            let rejected = match_all([("x-last-death-reason", Arg::from("rejected"))]);
            self.bind(Stage::First, first, target, rejected);
        }
    }

    fn tier_target(&self, tier: &Tier) -> Destination {
        let generation = self.generations.tier(tier.number);
        match tier.shards.as_slice() {
            [only] => Destination::Queue(tier.queue(generation, only)),
            _ => Destination::Exchange(tier.spreader(generation)),
        }
    }
}

/// Matches messages that have all these headers, those with `x-` included.
fn match_all<'a>(headers: impl IntoIterator<Item = (&'a str, Arg)>) -> Args {
    let mode = ("x-match", Arg::from("all-with-x"));
    headers.into_iter().chain([mode]).map(|(key, value)| (key.to_owned(), value)).collect()
}

/// Matches messages that a replay of this work queue has moved, and that must not be retried. Released versions matched
/// those of any work queue, including follow-up messages to which a consumer had copied the headers.
pub(crate) fn replayed_match(work_queue: Option<&str>) -> Args {
    let scope = work_queue.map(|queue| ("x-redrive-work-queue", Arg::from(queue)));
    match_all([("x-redrive-on-failure", Arg::from("dead-letter"))].into_iter().chain(scope))
}

/// Matches a rejection of a message that was routed through a return exchange.
/// The broker stamps both headers itself and overwrites what a producer forged.
fn returned_match(exchange: &str) -> Args {
    match_all([
        ("x-last-death-reason", Arg::from("rejected")),
        ("x-last-death-exchange", Arg::from(exchange)),
    ])
}

/// One match for each reason, each with all the headers.
fn category_matches(category: &QuarantineSpec) -> Vec<Args> {
    let headers = || category.headers.iter().map(|(key, value)| (key.as_str(), value.clone()));
    if category.reasons.is_empty() {
        return vec![match_all(headers())];
    }
    let reason = |reason: &str| match_all(headers().chain([("x-last-death-reason", Arg::from(reason))]));
    let mut reasons: Vec<&str> = category.reasons.iter().map(String::as_str).collect();
    reasons.sort_unstable();
    reasons.dedup();
    reasons.into_iter().map(reason).collect()
}
