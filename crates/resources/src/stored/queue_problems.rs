//! The problems of queues in a status of 7f8b5ca or earlier, which has them only in the messages of its conditions.

use crate::{ObjectKind, QueueProblemKind, RetryPipelineStatus};

impl RetryPipelineStatus {
    /// The queues for which the status reports a problem.
    pub fn queues_with(&self, problem: QueueProblemKind) -> Vec<String> {
        if !self.queue_problems.is_empty() {
            let listed = self.queue_problems.iter().filter(|listed| listed.problem == problem);
            return listed.map(|listed| listed.queue.clone()).collect();
        }
        // Frozen copies of the sentences of those versions.
        let description = match problem {
            QueueProblemKind::Stuck => "its dead letters are held and do not move",
            QueueProblemKind::Unavailable => "too few of its nodes are running",
        };
        let is_reported = |queue: &&String| {
            let sentence = format!("queue {queue}: {description}: ");
            self.conditions.iter().any(|condition| condition.message.contains(&sentence))
        };
        let entries = self.inventory.iter().filter(|entry| entry.kind == ObjectKind::Queue);
        entries.flat_map(|entry| &entry.names).filter(is_reported).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    const RELEASED_MESSAGE: &str = "queue orders: its dead letters are held and do not move: the queue that they lead \
        to is full, gone or without a majority; make room there, and they move within six minutes; queue orders.dlq: \
        too few of its nodes are running: start them, and the queue recovers with its messages";

    #[rstest]
    #[case::released(RELEASED_MESSAGE, json!([]))]
    #[case::with_the_field(
        "any other words",
        json!([{"queue": "orders", "problem": "Stuck"}, {"queue": "orders.dlq", "problem": "Unavailable"}])
    )]
    fn problem_is_read_only_for_its_kind_and_queue(#[case] message: &str, #[case] problems: Value) {
        let status: RetryPipelineStatus = serde_json::from_value(json!({
            "conditions": [{
                "type": "Ready", "status": "False", "reason": "DeadLettersStuck", "message": message,
                "lastTransitionTime": "2027-01-08T14:15:34Z",
            }],
            "inventory": [{"kind": "Queue", "state": "Created", "names": ["orders", "rders", "orders.dlq"]}],
            "queueProblems": problems,
        }))
        .unwrap();
        assert_eq!(status.queues_with(QueueProblemKind::Stuck), ["orders"]);
        assert_eq!(status.queues_with(QueueProblemKind::Unavailable), ["orders.dlq"]);
    }
}
