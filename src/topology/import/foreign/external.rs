//! Pipelines that leave a work queue and its DLQ as they are.

use super::super::super::model::QueueType;
use super::super::super::spec::{PipelineSpec, SourceOwnership};
use super::super::own::bare;
use super::super::{PipelineGuess, naming};
use super::graph::QueueGraph;
use super::roles::is_named_dead;

impl<'a> QueueGraph<'a> {
    /// The pipeline for a work queue whose dead letters are in exactly one known queue.
    pub(in super::super) fn external(&self, name: &str) -> Option<PipelineGuess> {
        let queue = self
            .observed
            .queues
            .get(name)
            .filter(|queue| !queue.exclusive && !self.unclear.contains_key(name))?;
        let (dlq, is_routed) = match self.routed_dlq(name) {
            Some(dlq) => (dlq, true),
            None => (self.error_queue(name).or_else(|| self.named_dlq(name))?, false),
        };
        let kinds = [queue.kind, self.observed.queues.get(dlq)?.kind];
        let mut spec: PipelineSpec = bare(name, queue.kind);
        spec.source.ownership = SourceOwnership::External;
        (spec.dead_letter.is_external, spec.dead_letter.kind) = (true, kinds[1]);
        spec.dead_letter.template = naming::of_queue(name, dlq);
        let by_name = (!is_routed).then(|| {
            format!(
                "Only its name shows that consumers of {name} move failed messages to {dlq}: verify that."
            )
        });
        let remarks = by_name.into_iter().chain(self.shared_dlq(name, dlq)).collect();
        (!kinds.contains(&QueueType::Stream)).then_some(PipelineGuess { spec, remarks })
    }

    /// The only queue to which the broker dead-letters, and that does not return the messages.
    fn routed_dlq(&self, queue: &str) -> Option<&'a str> {
        let targets = self.targets(self.dead_letter_routes.get(queue)?);
        let ends: Vec<&str> =
            targets.into_iter().filter(|target| *target != queue && !self.leads_to(target, queue)).collect();
        only(ends.iter().copied())
            .or_else(|| only(ends.iter().copied().filter(|end| is_named_dead(queue, end))))
    }

    /// The only queue that is named as the DLQ of a work queue, such as `jobs.dead`.
    fn named_dlq(&self, queue: &str) -> Option<&'a str> {
        only(self.observed.queues.keys().map(String::as_str).filter(|name| is_named_dead(queue, name)))
            .or_else(|| self.shared_error_queue(queue))
    }
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}
