//! Notes and warnings for the users of a pipeline.

mod recovery;
mod risks;

use redrive_resources::RetryPipelineSpec;
use redrive_topology::change_list::ChangeList;
use redrive_topology::desired::{DEFAULT_DELIVERY_LIMIT, Desired, delivery_limit};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting::span;
use redrive_topology::model::QueueType;
use redrive_topology::observed::{BrokerFacts, Observed};
use redrive_topology::spec::Mode;
use redrive_topology::validate::Pipeline;

/// The input of the notes.
pub(super) struct NoteContext<'a> {
    pub(super) pipeline: &'a Pipeline,
    pub(super) spec: &'a RetryPipelineSpec,
    pub(super) facts: &'a BrokerFacts,
    pub(super) desired: &'a Desired,
    pub(super) change_list: &'a ChangeList,
    pub(super) warnings: &'a [Finding],
    /// `None` without `--broker`.
    pub(super) observed: Option<&'a Observed>,
}

/// All notes that apply, in a fixed order: usage first, then limits and risks.
pub(super) fn notes(circumstances: &NoteContext<'_>) -> Vec<Finding> {
    let mut notes = Notes { circumstances, found: Vec::new() };
    if circumstances.pipeline.spec.dead_letter.is_external {
        let Pipeline { spec, dlq, .. } = circumstances.pipeline;
        let text = format!(
            "Redrive changes neither {} nor {dlq}, nor their routing and policies.",
            spec.source.queue
        );
        notes.info(FindingCode::ExternalQueue, text);
        notes.recovery();
        notes.warnings();
        return notes.found;
    }
    notes.failure();
    notes.permanent_failure();
    notes.requeues();
    notes.limit();
    notes.delays();
    notes.recovery();
    notes.warnings();
    notes.queue_types();
    notes.dead_letters();
    notes.source();
    notes.operator();
    notes.found
}

struct Notes<'a> {
    circumstances: &'a NoteContext<'a>,
    found: Vec<Finding>,
}

impl<'a> Notes<'a> {
    fn info(&mut self, code: FindingCode, text: impl Into<String>) {
        self.found.push(Finding::info(code, text));
    }

    fn warn(&mut self, code: FindingCode, text: impl Into<String>) {
        self.found.push(Finding::warning(code, text));
    }

    fn pipeline(&self) -> &'a Pipeline {
        self.circumstances.pipeline
    }

    fn counts_across_queues(&self) -> bool {
        self.circumstances.facts.counts_deliveries_across_queues()
    }

    /// How a consumer rejects a message that failed, and where the message goes.
    fn failure(&mut self) {
        let pipeline = self.pipeline();
        let source = &pipeline.spec.source.queue;
        let dlq = &pipeline.dlq;
        let delays: Vec<String> = pipeline.tiers.iter().map(|tier| span(tier.delay)).collect();
        let delays = delays.join(", ");
        let text = match pipeline.spec.mode {
            Mode::Broker => format!(
                "To fail a message, consumers of {source} use basic.reject or basic.nack with requeue=false (AMQP \
                 1.0: rejected). RabbitMQ delivers it again after {delays}. If it then fails again, it goes to {dlq}."
            ),
            Mode::Application if pipeline.tiers.is_empty() => format!(
                "There are no retry queues. A message that a consumer of {source} rejects with requeue=false goes to {dlq}."
            ),
            Mode::Application => {
                let tiers: Vec<&str> = pipeline.tiers.iter().map(|tier| tier.name.as_str()).collect();
                format!(
                    "To fail a message, the client publishes it through the default exchange to {} (in this order, \
                     with the delays {delays}) and acknowledges it; basic.reject with requeue=false sends it to {dlq} \
                     immediately. The client counts the attempts.",
                    tiers.join(", ")
                )
            }
            Mode::Native { min, max, attempts } => format!(
                "To fail a message, consumers of {source} use basic.reject with requeue=true. The n-th retry waits n \
                 times {}, at most {}. After {attempts} failed retries it goes to {dlq}. basic.nack with requeue=true \
                 is not counted: RabbitMQ redelivers the message immediately, without limit.",
                span(min),
                span(max)
            ),
            Mode::None => format!(
                "A message that a consumer of {source} rejects with requeue=false goes to {dlq} \
                 immediately: there are no retries."
            ),
        };
        self.info(FindingCode::FailureReport, text);
    }

    fn permanent_failure(&mut self) {
        let pipeline = self.pipeline();
        let dlq = &pipeline.dlq;
        let categories = &pipeline.spec.dead_letter.quarantine;
        let target = match pipeline.spec.mode {
            Mode::Broker | Mode::None if pipeline.has_routing() => {
                format!("the exchange {} with the header x-opt-redrive: dead", pipeline.names().failed())
            }
            _ => dlq.to_string(),
        };
        let mut text =
            format!("If no retry can help, publish a copy to {target}, then acknowledge the message.");
        if pipeline.has_routing() {
            text.push_str(
                " AMQP 1.0: settle as modified with undeliverable-here and the annotation x-opt-redrive: dead.",
            );
            text.push_str(
                " That annotation and all x-redrive-* headers are reserved. Any producer can set them: don't use them \
                 to authorise anything.",
            );
        }
        self.info(FindingCode::PermanentFailure, text);
        for category in categories {
            let reasons = category.reasons.join(" or ");
            let headers: Vec<String> =
                category.headers.iter().map(|(name, value)| format!("{name}: {value}")).collect();
            let conditions: Vec<String> =
                [reasons, headers.join(", ")].into_iter().filter(|text| !text.is_empty()).collect();
            let queue = pipeline.names().quarantine(&category.name);
            self.info(
                FindingCode::Quarantine,
                format!("Dead letters with {} go to {queue}.", conditions.join(" and ")),
            );
        }
        if pipeline.spec.mode == Mode::Application && categories.is_empty() {
            self.info(
                FindingCode::ReplayedFailure,
                "A replay with onFailure: DeadLetter only sets the header x-redrive-on-failure here: the client \
                 decides where a message goes that fails again.",
            );
        }
    }

    /// Which requeues count towards the delivery limit, and which loop without limit.
    fn requeues(&mut self) {
        let spec = &self.pipeline().spec;
        if spec.source.kind != QueueType::Quorum || matches!(spec.mode, Mode::Native { .. }) {
            return;
        }
        if self.counts_across_queues() {
            self.info(
                FindingCode::Requeue,
                "Don't requeue. reject with requeue=true, crashes and closed channels count towards the delivery \
                 limit; nack with requeue=true, recover, released, and modified without delivery-failed do not, and \
                 RabbitMQ redelivers such a message without limit.",
            );
        } else {
            self.info(
                FindingCode::Requeue,
                "Don't requeue: every requeue, crash and closed channel counts towards the delivery limit, and the \
                 message is redelivered immediately.",
            );
        }
        self.info(
            FindingCode::Prefetch,
            "Keep the prefetch small: a consumer that crashes counts against every message it had fetched.",
        );
    }

    /// How the delivery limit is computed.
    fn limit(&mut self) {
        let pipeline = self.pipeline();
        let source = &pipeline.spec.source;
        if source.kind != QueueType::Quorum || matches!(pipeline.spec.mode, Mode::Native { .. }) {
            return;
        }
        let per_stay = source.delivery_limit.unwrap_or(DEFAULT_DELIVERY_LIMIT);
        let set = delivery_limit(pipeline, self.circumstances.facts).unwrap_or(DEFAULT_DELIVERY_LIMIT);
        let tiers = pipeline.tiers.len();
        let text = if set == per_stay {
            format!("Delivery limit: {per_stay} crashes or requeues for each attempt in {}.", source.queue)
        } else {
            format!(
                "Delivery limit: {set} for all attempts together = {per_stay} crashes or requeues for each of {} attempts \
                 in {}, and {tiers} rejections. RabbitMQ keeps one count for all queues that a message passes.",
                tiers + 1,
                source.queue
            )
        };
        self.info(FindingCode::DeliveryLimit, text);
    }
}
