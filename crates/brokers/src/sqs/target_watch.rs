//! Reads the queues or the function to which a run writes.

use redrive_replay::originals::OriginalsState;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::sqs::format::{MAX_MESSAGE_BYTES, NewMessage, SendTarget, function_name, is_fifo};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::exits::{ExitQuery, OutgoingMessages, TargetExit};

use super::client::SqsClient;
use super::target_exits::{TargetLookup, list_target_exits};
use crate::interface::{BrokerError, Capabilities};
use crate::polled_target::{PolledWatch, TargetReader};

pub(super) type TargetWatch = PolledWatch<SqsTargetReader>;

pub(super) struct SqsTargetReader(SqsClient);

impl TargetWatch {
    pub(super) async fn open(client: SqsClient, query: ExitQuery) -> Result<Self, BrokerError> {
        Self::start(SqsTargetReader(client), query).await
    }

    pub(super) fn failure_time(&self) -> Option<Duration> {
        self.target()?.failure_time(&self.query)
    }

    pub(super) fn send_target(&self, queue: &str) -> SendTarget {
        let limit = self.find(queue, |found| found.queue()?.max_message_size);
        SendTarget { is_fifo: is_fifo(queue), max_bytes: limit.unwrap_or(MAX_MESSAGE_BYTES) }
    }

    /// The rewrite has already checked the payload for a function.
    pub(super) fn can_publish(&self, message: &Outgoing) -> bool {
        let Outgoing { origin, routing_key: name, properties, body, .. } = message;
        if self.query.limit_queue.as_ref() == Some(name)
            && self.find(name, |queue| queue.storage_problem(&self.query)).is_some()
        {
            return false;
        }
        function_name(name).is_some()
            || NewMessage::check(origin, properties, body, self.send_target(name)).is_ok()
    }
}

impl TargetReader for SqsTargetReader {
    type Lookup = TargetLookup;

    const WORDS: BrokerWords = Capabilities::SQS.words;
    const NOUN: &str = "queue";

    fn look_up<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<TargetLookup, BrokerError>> {
        Box::pin(async move {
            let found = match function_name(name) {
                Some(function) => self.0.check_invoke(function).await.map(|()| TargetLookup::Function),
                None => self.0.describe(name).await.map(TargetLookup::Queue),
            };
            match found {
                Err(BrokerError::NotFound { .. }) => Ok(TargetLookup::Missing),
                Err(BrokerError::Forbidden { .. }) => Ok(TargetLookup::Forbidden),
                found => found,
            }
        })
    }

    fn list_exits(&self, name: &str, target: &TargetLookup, query: &ExitQuery) -> Vec<TargetExit> {
        list_target_exits(name, target, query, &OutgoingMessages::default())
    }

    fn takes_messages(target: &TargetLookup) -> bool {
        target.exists()
    }

    fn was_deleted(before: &TargetLookup, now: &TargetLookup) -> bool {
        before.exists() && *now == TargetLookup::Missing
    }
}

pub(super) async fn check_originals(
    client: SqsClient,
    dlq: &str,
    name: &str,
) -> Result<OriginalsState, BrokerError> {
    let found = SqsTargetReader(client).look_up(name).await?;
    let query = ExitQuery { replayed_queue: Some(dlq.to_owned()), ..ExitQuery::for_storage(name) };
    let retention = found.queue().and_then(|queue| queue.retention);
    Ok(OriginalsState { retention, ..OriginalsState::with_problem(found.storage_problem(&query)) })
}
