//! The topics of a pipeline, on a broker that has topics instead of queues.

use futures::future::BoxFuture;
use redrive_dead_letter::kept::KeptFor;
use redrive_topology::finding::Finding;

use super::error::BrokerError;
use super::ledger::{LedgerState, LoggedEvent, LoggedMessage, ReopenOutcome};

pub trait DeadLetterTopics: Send + Sync {
    /// Reads the state of a queue's ledger, and writes nothing.
    fn ledger<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<LedgerState, BrokerError>>;

    /// Whether the queue has messages from before the start of its ledger, which another tool may have replayed.
    fn predates_ledger<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>>;

    /// As [`Self::ledger`], but first creates the ledger and records its start, if the user may.
    fn prepare_ledger<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<LedgerState, BrokerError>>;

    /// Makes replayed or discarded messages dead letters again, and records the user. Returns one outcome for each. With
    /// `undone_replay`, as `namespace/name`, it leaves the messages that another replay has moved.
    ///
    /// # Errors
    /// [`BrokerError::InUse`] while a replay is running.
    fn reopen<'a>(
        &'a self,
        queue: &'a str,
        messages: &'a [LoggedMessage],
        by: &'a KeptFor,
        undone_replay: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Vec<ReopenOutcome>, BrokerError>>;

    /// What the ledger records about a replay, which is named as `namespace/name`.
    fn logged_replay<'a>(
        &'a self,
        queue: &'a str,
        replay: &'a str,
    ) -> BoxFuture<'a, Result<Option<KeptFor>, BrokerError>>;

    /// The ledger's entries about moves and restores of the messages with these ids.
    fn logged_events<'a>(
        &'a self,
        queue: &'a str,
        ids: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<LoggedEvent>, BrokerError>>;

    /// The settings of a dead-letter topic that can lose records.
    fn check_dead_letters<'a>(
        &'a self,
        topic: &'a str,
        work_topic: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Vec<Finding>, BrokerError>>;

    /// Whether an existing ledger survives fewer failures of brokers than its dead-letter topic.
    fn compare_durability<'a>(
        &'a self,
        ledger: &'a str,
        topic: &'a str,
    ) -> BoxFuture<'a, Result<Option<Finding>, BrokerError>>;

    /// The members of the groups that read a topic; `None` if the user may not see them.
    fn count_consumers<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<Option<u64>, BrokerError>>;
}
