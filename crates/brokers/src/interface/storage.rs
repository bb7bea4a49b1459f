//! The operations that only one way of storing dead letters has.

use super::collector::DeadLetterCollector;
use super::error::BrokerError;
use super::leased_queues::LeasedQueues;
use super::ledger::LedgerState;
use super::topics::DeadLetterTopics;

#[derive(Clone, Copy)]
#[cfg_attr(not(all(feature = "kafka", feature = "sqs", feature = "nats")), allow(dead_code))]
pub enum BrokerStorage<'a> {
    /// The broker routes dead letters, and deletes those that are acknowledged.
    Queues,
    /// Replayed records stay, and a ledger hides them.
    Topics(&'a dyn DeadLetterTopics),
    LeasedQueues(&'a dyn LeasedQueues),
    /// The broker only reports failures, and Redrive collects them.
    Streams(&'a dyn DeadLetterCollector),
}

impl<'a> BrokerStorage<'a> {
    pub fn topics(self) -> Option<&'a dyn DeadLetterTopics> {
        if let Self::Topics(topics) = self { Some(topics) } else { None }
    }

    pub fn leased_queues(self) -> Option<&'a dyn LeasedQueues> {
        if let Self::LeasedQueues(queues) = self { Some(queues) } else { None }
    }

    pub fn collector(self) -> Option<&'a dyn DeadLetterCollector> {
        if let Self::Streams(collector) = self { Some(collector) } else { None }
    }

    /// `None` on a broker without ledgers.
    pub async fn ledger(self, queue: &str) -> Result<Option<LedgerState>, BrokerError> {
        match self.topics() {
            Some(topics) => topics.ledger(queue).await.map(Some),
            None => Ok(None),
        }
    }
}
