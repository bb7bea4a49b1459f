//! The roles of SQS's queues. Redrive policies show most. Only a name shows the dead-letter queue of another service.

use std::collections::{BTreeMap, BTreeSet};

use redrive_dead_letter::message::origin::FIFO_SUFFIX;
use redrive_dead_letter::sqs::format::queue_settings::QueueSettings;
use redrive_topology::routes::roles::{QueueRoutes, RouteRole};

use crate::kafka::topic::is_dead_letter_name;

/// For each target of a redrive policy, the queues with that policy.
pub struct DeadLetterSources<'a>(BTreeMap<&'a str, BTreeSet<&'a str>>);

impl<'a> DeadLetterSources<'a> {
    pub fn new(queues: impl IntoIterator<Item = &'a QueueSettings>) -> Self {
        let mut sources = BTreeMap::<_, BTreeSet<_>>::new();
        for queue in queues {
            if let Some(target) = queue.dead_letter_queue() {
                sources.entry(target).or_default().insert(queue.name.as_str());
            }
        }
        Self(sources)
    }

    pub fn has_dead_letters(&self, queue: &str) -> bool {
        self.0.contains_key(queue) || has_dead_letter_name(queue)
    }

    pub fn of(&self, queue: &str) -> Vec<String> {
        self.0.get(queue).into_iter().flatten().map(|&name| name.to_owned()).collect()
    }
}

pub fn queue_routes(queue: &str, mut sources: Vec<String>) -> QueueRoutes {
    if sources.is_empty() {
        sources.extend(masstransit_endpoint(queue));
    }
    if sources.is_empty() && !has_dead_letter_name(queue) {
        return QueueRoutes::default();
    }
    QueueRoutes { role: RouteRole::DeadLetter, work_queues: sources, ..QueueRoutes::default() }
}

/// CloudFormation and the CDK join words without a separator, as in `Shop-OrdersDLQ5F3A-x1`.
fn has_dead_letter_name(queue: &str) -> bool {
    let lower = queue.to_ascii_lowercase();
    is_dead_letter_name(queue)
        || lower.contains("dlq")
        || lower.contains("deadletter")
        || masstransit_endpoint(queue).is_some()
}

/// `bill` for `bill_error` and `bill_skipped`.
fn masstransit_endpoint(queue: &str) -> Option<String> {
    let name = queue.trim_end_matches(FIFO_SUFFIX);
    let endpoint = name.strip_suffix("_error").or(name.strip_suffix("_skipped"))?;
    Some([endpoint, &queue[name.len()..]].concat())
}
