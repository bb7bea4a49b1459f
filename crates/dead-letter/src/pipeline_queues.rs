//! The queues of the pipeline for which a message is read. Dead letters and headers may belong to another pipeline.

use std::sync::Arc;

use redrive_topology::names::replaced_queue;
use redrive_topology::pipeline::Pipeline;
use redrive_topology::routes::roles::QueueRoutes;
use redrive_topology::routes::unroutable::CurrentRoute;

use crate::broker_rules::SubjectRoute;
use crate::message::{HeaderValue, Message};
use crate::origin;
use crate::rewrite::header;
use crate::vhost_routes::VhostRoutes;

/// The prefix of all headers that a replay writes.
pub const OWN_HEADERS: &str = "x-redrive-";

/// Who declares the dead-letter queue, and whose dead letters it has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DeadLetterQueueUse {
    /// Redrive declares it.
    #[default]
    Managed,
    /// An application declares it, and no other queue dead-letters to it. A message that has expired in another queue
    /// was therefore delayed there, and published here by its consumer.
    External,
    /// An application declares it, and other queues or pipelines use it too.
    ExternalShared,
}

/// The queues in which a message of the pipeline can be dead-lettered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PipelineQueues {
    /// The work queue. Without one, every message counts as the pipeline's.
    pub work_queue: Option<String>,
    /// The retry queues, without the suffixes of generations and shards.
    pub retry_queues: Vec<String>,
    /// How the dead-letter queue is used.
    pub dead_letter_queue: DeadLetterQueueUse,
    /// The routes of the vhost, for a dead-letter queue that Redrive has not declared.
    pub routes: Option<Arc<VhostRoutes>>,
}

impl PipelineQueues {
    /// The queues of a pipeline.
    #[must_use]
    pub fn of(pipeline: &Pipeline) -> Self {
        let retry_queues = pipeline.tiers.iter().map(|tier| tier.name.clone()).collect();
        let dead_letter_queue = match (pipeline.spec.dead_letter.is_external, pipeline.shares_dlq) {
            (false, _) => DeadLetterQueueUse::Managed,
            (true, false) => DeadLetterQueueUse::External,
            (true, true) => DeadLetterQueueUse::ExternalShared,
        };
        Self {
            work_queue: Some(pipeline.spec.source.queue.clone()),
            retry_queues,
            dead_letter_queue,
            routes: None,
        }
    }

    /// What the routes show about the queue that is read. Empty if they were not read.
    pub fn queue_routes(&self) -> QueueRoutes {
        self.routes.as_ref().map(|routes| routes.of_queue().clone()).unwrap_or_default()
    }

    pub(crate) fn subject_routes(&self) -> &[SubjectRoute] {
        self.routes.as_ref().map_or(&[], |routes| &routes.by_subject)
    }

    /// Where its exchange would route a message now. `None` unless an alternate exchange has collected the message.
    pub fn collected_route(&self, message: &Message) -> Option<CurrentRoute> {
        self.routes.as_ref()?.collected_route(message)
    }

    pub fn is_work_queue(&self, queue: &str) -> bool {
        self.work_queue.as_deref().is_some_and(|own| own == queue || Some(own) == replaced_queue(queue))
    }

    pub fn is_retry_queue(&self, queue: &str) -> bool {
        let mut suffixes = self.retry_queues.iter().filter_map(|name| queue.strip_prefix(name.as_str()));
        suffixes.any(|suffix| suffix.is_empty() || suffix.starts_with('.'))
    }

    pub fn contains(&self, queue: &str) -> bool {
        self.work_queue.is_none() || self.is_work_queue(queue) || self.is_retry_queue(queue)
    }

    /// Removes the headers that a replay of another pipeline has written. Consumers copy them to follow-up messages.
    pub fn remove_foreign_headers(&self, message: &mut Message) {
        // Released versions did not write the work queue.
        let writer = [header::WORK_QUEUE, origin::header::QUEUE]
            .into_iter()
            .find_map(|name| message.properties.header(name));
        if writer.and_then(HeaderValue::as_text).is_some_and(|queue| !self.contains(queue))
            && let Some(headers) = &mut message.properties.headers
        {
            headers.retain(|name, _| !name.starts_with(OWN_HEADERS));
        }
    }
}
