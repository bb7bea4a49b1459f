//! Pipelines that use an existing work queue and its DLQ unchanged.

use super::super::super::model::QueueType;
use super::super::super::spec::{PipelineSpec, SourceOwnership};
use super::super::own::bare;
use super::super::{PipelineGuess, naming};
use crate::routes::evidence::{dead_word_rank, is_named_dead, only};
use crate::routes::graph::QueueGraph;

impl<'a> QueueGraph<'a> {
    /// The pipeline for a work queue whose DLQs can be identified by routes or by names.
    pub(in super::super) fn external(&self, name: &str) -> Option<PipelineGuess> {
        if self.unclear.contains_key(name) {
            return None;
        }
        let routed = self.routed_dlq(name);
        let dlq = routed
            .or_else(|| self.error_queue(name))
            .or_else(|| self.named_dlq(name))
            .or_else(|| self.published_dlq(name))?;
        let named = self.named_dlqs.get(name).into_iter().flatten().copied();
        let additional = named.filter(|other| *other != dlq && naming::of_queue(name, other) != *other);
        let dlqs: Vec<&str> = [dlq].into_iter().chain(additional).collect();
        let mut guess = self.external_with(name, &dlqs)?;
        let by_name = dlqs.iter().filter(|dlq| Some(**dlq) != routed).map(|dlq| {
            format!(
                "Only its name shows that consumers of {name} move failed messages to {dlq}: verify that."
            )
        });
        guess.remarks.splice(0..0, by_name);
        Some(guess)
    }

    /// The pipeline for a work queue and these DLQs, the main queue first. `None` for streams and exclusive queues.
    pub(in super::super) fn external_with(&self, name: &str, dlqs: &[&str]) -> Option<PipelineGuess> {
        let kind = |name: &str| {
            let queue = self.observed.queues.get(name)?;
            (!queue.exclusive && queue.kind != QueueType::Stream).then_some(queue.kind)
        };
        let (dlq, additional) = dlqs.split_first()?;
        let mut spec: PipelineSpec = bare(name, kind(name)?);
        spec.source.ownership = SourceOwnership::External;
        spec.dead_letter.is_external = true;
        spec.dead_letter.kind = kind(dlq)?;
        spec.dead_letter.template = naming::of_queue(name, dlq);
        let mut remarks: Vec<String> = self.shared_dlq(name, dlq).into_iter().collect();
        for other in additional {
            spec.dead_letter.additional_queues.push(naming::of_queue(name, other));
            remarks.push(format!("To replay the messages of {other}, use --from queue:{other}."));
        }
        Some(PipelineGuess { spec, remarks })
    }

    /// The only queue to which the broker dead-letters, and that does not return the messages.
    fn routed_dlq(&self, queue: &str) -> Option<&'a str> {
        let targets = self.targets(queue).into_iter().filter(|to| !self.retry_loops.contains_key(to));
        let ends: Vec<&str> =
            targets.filter(|target| *target != queue && !self.leads_to(target, queue)).collect();
        only(ends.iter().copied())
            .or_else(|| only(ends.iter().copied().filter(|end| is_named_dead(queue, end))))
            .or_else(|| only(ends.iter().copied().filter(|end| dead_word_rank(end).is_some())))
    }

    /// The only queue that is named as the DLQ of a work queue, such as `jobs.dead`.
    fn named_dlq(&self, queue: &str) -> Option<&'a str> {
        let named = self.observed.queues.keys().map(String::as_str).filter(|name| is_named_dead(queue, name));
        only(named.filter(|name| !self.retry_loops.contains_key(name)))
    }
}
