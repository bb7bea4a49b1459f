//! The queue of originals, and the queue of recent errors with its exchange.

use super::super::model::{Args, Destination, Exchange, QueueType};
use super::super::names;
use super::{Builder, DesiredExchange, QueuePurpose, holding_queue, new_queue};
use crate::change_list::Stage;

/// The maximum number of samples in a queue of recent errors.
pub const MAX_ERROR_SAMPLES: i64 = 200;
const MAX_ERROR_SAMPLE_BYTES: i64 = 1 << 20;
/// One hour, in milliseconds.
const ERROR_SAMPLE_TTL: i64 = 3_600_000;

impl Builder<'_> {
    /// Adds the queue of originals. Each copy has its own expiration, so a new retention changes no argument.
    pub(super) fn originals(&mut self) {
        let name = self.pipeline.originals_queue();
        let Some(name) = name.filter(|_| self.generations.has_originals_queue) else { return };
        let dead_letter = &self.pipeline.spec.dead_letter;
        let mut queue = holding_queue(self.facts, name, dead_letter.kind, dead_letter.group_size);
        queue.arguments.insert("x-dead-letter-exchange".into(), queue.name.as_str().into());
        if queue.kind == QueueType::Quorum {
            queue.arguments.insert("x-dead-letter-strategy".into(), "at-most-once".into());
        }
        self.queue(Stage::DeadLetter, QueuePurpose::Originals, queue, 1);
    }

    /// Adds the queue of recent errors, and the exchange of the same name to which consumers publish their samples.
    pub(super) fn recent_errors(&mut self) {
        let Some(name) = self.pipeline.recent_errors_queue() else { return };
        let stage = Stage::RecentErrors;
        let mut queue = new_queue(name.clone(), QueueType::Classic, None);
        let arguments = &mut queue.arguments;
        arguments.insert("x-max-length".into(), MAX_ERROR_SAMPLES.into());
        arguments.insert("x-max-length-bytes".into(), MAX_ERROR_SAMPLE_BYTES.into());
        arguments.insert("x-message-ttl".into(), ERROR_SAMPLE_TTL.into());
        arguments.insert("x-overflow".into(), "drop-head".into());
        let nowhere = names::dropped_samples_exchange(&name);
        arguments.insert("x-dead-letter-exchange".into(), nowhere.as_str().into());
        self.queue(stage, QueuePurpose::RecentErrors, queue, 1);

        self.bind(stage, &name, Destination::Queue(name.clone()), Args::new());
        let exchange = Exchange { name, kind: "fanout".to_owned(), internal: false, arguments: Args::new() };
        // Users may bind further queues, because a copy of a sample changes the route of no message.
        let wanted = DesiredExchange { stage, exchange, shared: false, closed: false, generation: 1 };
        self.desired.exchanges.push(wanted);
    }
}
