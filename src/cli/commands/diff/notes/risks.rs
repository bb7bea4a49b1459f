//! Limits and risks of a pipeline.

use redrive_resources::DriftPolicy;
use redrive_topology::change_list::Step;
use redrive_topology::diff::{at_most_once_queues, default_type_advice};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting;
use redrive_topology::formatting::span;
use redrive_topology::model::QueueType;
use redrive_topology::observed::Observed;
use redrive_topology::spec::{Mode, SettingsSpec, SourceOwnership};

use super::{NoteContext, Notes};

/// Service level objective: 99.9 % of valid messages are processed within this time.
const OBJECTIVE: i64 = 30 * 60_000;
const GOAL: &str = "the recommended objective of handling 99.9 % of valid messages within 30m";

impl Notes<'_> {
    /// Compares the sum of the retry delays with the objective of 30 minutes.
    pub(super) fn delays(&mut self) {
        let pipeline = self.pipeline();
        let total = match pipeline.spec.mode {
            Mode::None => return,
            Mode::Native { min, max, attempts } => {
                (1..=attempts).fold(0_i64, |sum, n| sum.saturating_add(min.saturating_mul(n).min(max)))
            }
            Mode::Broker | Mode::Application => {
                let longest =
                    |shards: &[redrive_topology::validate::Shard]| shards.iter().map(|shard| shard.ttl).max();
                pipeline
                    .tiers
                    .iter()
                    .fold(0_i64, |sum, tier| sum.saturating_add(longest(&tier.shards).unwrap_or(tier.delay)))
            }
        };
        let sum = span(total);
        if total >= OBJECTIVE {
            self.warn(
                FindingCode::Delays,
                format!(
                    "The delays add up to at most {sum}. A message that needs all retries misses {GOAL}: shorten or \
                     drop some delays."
                ),
            );
        } else if total * 2 > OBJECTIVE {
            self.warn(
                FindingCode::Delays,
                format!(
                    "The delays add up to at most {sum}, more than half of {GOAL}. Little is left for queueing and \
                     processing."
                ),
            );
        } else {
            self.info(FindingCode::Delays, format!("The delays add up to at most {sum}, well under {GOAL}."));
        }
    }

    /// Adds the warnings that the status also reports, and a warning about the vhost's queue limit.
    pub(super) fn warnings(&mut self) {
        let NoteContext { warnings, change_list, observed, .. } = *self.circumstances;
        for warning in warnings {
            self.warn(warning.code, format!("{}.", warning.message));
        }
        let Some((existing, limit)) =
            observed.and_then(|found| Some((found.queues.len(), found.max_queues?)))
        else {
            return;
        };
        let new = change_list
            .steps
            .iter()
            .filter(|planned| matches!(planned.step, Step::CreateQueue { .. }))
            .count();
        if new > 0 && existing + new > limit {
            self.warn(
                FindingCode::QueueLimit,
                format!(
                    "The vhost would have {} queues, and its queue limit (max-queues) is {limit}: raise the limit, or \
                     use fewer delays.",
                    existing + new
                ),
            );
        }
    }

    pub(super) fn queue_types(&mut self) {
        let classic = at_most_once_queues(self.circumstances.desired, &Observed::default()).join(", ");
        let spec = &self.pipeline().spec;
        if spec.source.single_active_consumer && spec.mode != Mode::None {
            self.warn(
                FindingCode::RetryOrder,
                "Later messages overtake one that waits for its retry, even with a single active consumer.",
            );
        }
        if !classic.is_empty() {
            self.warn(
                FindingCode::AtMostOnce,
                format!(
                    "Classic queues dead-letter at most once and have one copy: a restart at the wrong moment or a \
                     missing exchange loses messages, and the condition AtLeastOnce will be False. Classic queues of this pipeline: {classic}."
                ),
            );
        }
        if spec.mode.has_tiers() && spec.retry_type == QueueType::Quorum && !self.counts_across_queues() {
            self.warn(
                FindingCode::Priorities,
                "Don't publish with priorities: in quorum retry queues on RabbitMQ 4.0 high priorities starve the low \
                 ones.",
            );
        }
    }

    pub(super) fn dead_letters(&mut self) {
        let pipeline = self.pipeline();
        let dead_letter = &pipeline.spec.dead_letter;
        let dlq = &pipeline.dlq;
        if let Some(retention) = dead_letter.retention {
            self.info(
                FindingCode::Retention,
                format!(
                    "Messages in {dlq} are deleted after {}, replayed or not. A change of this time does not apply to \
                     messages that are already in the queue, and newer ones expire only after these are replayed or \
                     discarded.",
                    formatting::duration(retention)
                ),
            );
        }
        if let Some(queue) = pipeline.originals_queue() {
            self.info(
                FindingCode::OriginalsKept,
                format!("Replays keep their originals in {queue}, which the operator declares for the first replay."),
            );
        }
        match dead_letter.max_length {
            Some(most) => self.warn(
                FindingCode::MaxLength,
                format!(
                    "{dlq} refuses more than {most} messages. When it is full, 32 waiting dead letters stop all \
                     dead-lettering of {}. It resumes up to 3m after you make room: set an alert at 80 %.",
                    pipeline.spec.source.queue
                ),
            ),
            None if dead_letter.retention.is_none() && self.circumstances.spec.recovery.is_none() => {
                self.info(
                    FindingCode::DlqGrowth,
                    format!("Messages stay in {dlq} until you replay or delete them: watch its length."),
                );
            }
            None => {}
        }
    }

    pub(super) fn source(&mut self) {
        let pipeline = self.pipeline();
        let source = &pipeline.spec.source;
        let name = &source.queue;
        self.declaration();
        if source.ownership == SourceOwnership::External {
            let exists = if self.circumstances.observed.is_none() {
                " Assumed here: it exists, without a policy of its own."
            } else {
                ""
            };
            self.info(
                FindingCode::ExternalQueue,
                format!(
                    "{name} is declared by its application, as a {} queue without x-dead-letter arguments.{exists}",
                    source.kind
                ),
            );
        }
        let foreign: Vec<&str> = pipeline.foreign_exchanges().into_iter().collect();
        if self.circumstances.observed.is_none() && !foreign.is_empty() {
            self.info(
                FindingCode::ExchangesAssumed,
                format!("Assumed here: the exchange {} exists.", foreign.join(", ")),
            );
        }
        let limits = [(source.max_length, "messages"), (source.max_length_bytes, "bytes")];
        for (most, unit) in limits.into_iter().filter_map(|(most, unit)| Some((most?, unit))) {
            self.warn(
                FindingCode::MaxLength,
                format!("{name} refuses more than {most} {unit}: publishers must use confirms, and returning retries wait."),
            );
        }
        if let Some(ttl) = source.message_ttl {
            self.warn(
                FindingCode::MessageTtl,
                format!(
                    "Messages that wait in {name} for {} go to {}, unprocessed. A change of this time does not apply \
                     to messages that are already in the queue, and newer ones expire only after these are consumed.",
                    formatting::duration(ttl),
                    pipeline.dlq
                ),
            );
        }
        if pipeline.spec.mode == Mode::Broker && pipeline.tiers.iter().any(|tier| tier.shards.len() > 1) {
            self.info(
                FindingCode::JitterPlugin,
                "The jitter needs the plugin rabbitmq_random_exchange on every node.",
            );
        }
        if pipeline.spec.mode == Mode::Application && pipeline.tiers.iter().any(|tier| tier.shards.len() > 1)
        {
            self.info(
                FindingCode::Jitter,
                "The client picks one of the shards (.s0, .s1, …) of a retry queue at each retry.",
            );
        }
        if pipeline.spec.settings == SettingsSpec::Arguments {
            self.info(FindingCode::QueueArguments, "Limits and retention are queue arguments here: they can't be changed later without new queues.");
        }
    }

    /// How an application may declare the work queue.
    fn declaration(&mut self) {
        let source = &self.pipeline().spec.source;
        let name = &source.queue;
        let kind = source.kind;
        let existing = self.circumstances.observed.and_then(|observed| observed.queues.get(name));
        // The broker would refuse a declaration that follows the spec.
        if existing.is_some_and(|queue| queue.kind != kind) {
            return;
        }
        if source.ownership == SourceOwnership::Managed {
            self.info(
                FindingCode::QueueDeclaration,
                format!(
                    "An application may declare {name} only with exactly the arguments of the client contract: with \
                     others it gets 406 PRECONDITION_FAILED. With source.ownership: Shared it needs only x-queue-type."
                ),
            );
            return;
        }
        if let Some(highest) = source.max_priority {
            self.info(
                FindingCode::QueueDeclaration,
                format!("An application that declares {name} must set x-max-priority: {highest}."),
            );
        }
        let default = self.circumstances.observed.and_then(|observed| observed.default_queue_type);
        let (severity, bare) = match default {
            Some(default) if default == kind => (Severity::Info, "or with none.".to_owned()),
            Some(default) => (
                Severity::Warning,
                format!(
                    "and not with none: the vhost's default type is {default}, and it would get 406 \
                     PRECONDITION_FAILED, or a {default} queue if it comes first. So {}",
                    default_type_advice(kind, self.circumstances.spec.vhost())
                ),
            ),
            None => (Severity::Info, format!("or with none where the vhost's default type is {kind}.")),
        };
        let verb = if source.ownership == SourceOwnership::Shared { "may declare" } else { "must declare" };
        let text = format!(
            "An application {verb} {name} itself: durable, with the argument x-queue-type: {kind}, {bare}"
        );
        self.found.push(Finding::new(severity, FindingCode::QueueDeclaration, text));
    }

    /// Settings that keep the operator from writing, and missing permissions.
    pub(super) fn operator(&mut self) {
        let spec = self.circumstances.spec;
        if spec.suspend {
            self.warn(
                FindingCode::Suspend,
                "The pipeline is suspended: the operator writes nothing until suspend is false.",
            );
        }
        if spec.drift_policy() == DriftPolicy::Report {
            self.info(
                FindingCode::DriftPolicy,
                "With driftPolicy: Report the operator reports later differences and does not repair them.",
            );
        }
        if self.circumstances.observed.is_some_and(|observed| observed.operator_policies.is_none()) {
            self.warn(
                FindingCode::OperatorPolicies,
                "This user has no permission to read operator policies: the command can't warn of a dangerous one.",
            );
        }
    }
}
