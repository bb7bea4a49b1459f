//! Splits entries into batches, and finds out what became of each. A batch can fail in part, with HTTP status 200.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use aws_sdk_sqs::types::BatchResultErrorEntry;
use futures::future::BoxFuture;

use super::SqsClient;
use super::call::AwsCall;
use super::errors::{AwsError, AwsErrorKind, CallFailure, INVALID_RECEIPT};
use super::retry::{Backoff, REQUEST_TIMEOUT, call_once};
use crate::interface::BrokerError;

pub(crate) const MAX_BATCH_ENTRIES: usize = 10;
const MAX_BATCH_BYTES: usize = 1 << 20;

/// Why a message was not sent, deleted, hidden or released.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum EntryError {
    /// The entry itself is at fault. It had no effect.
    #[error("{reason} ({code})")]
    Rejected { code: String, reason: String },
    /// It had no effect.
    #[error(transparent)]
    Failed(BrokerError),
    /// It may have taken effect.
    #[error(transparent)]
    InDoubt(BrokerError),
}

impl EntryError {
    pub(crate) fn is_outdated_receipt(&self) -> bool {
        matches!(self, Self::Rejected { code, .. } if code == INVALID_RECEIPT)
    }

    pub(crate) fn into_broker_error(self, action: &str) -> BrokerError {
        match self {
            Self::Failed(error) | Self::InDoubt(error) => error,
            Self::Rejected { .. } => {
                BrokerError::Refused { action: action.to_owned(), code: None, reason: self.to_string() }
            }
        }
    }

    /// The error of an entry that is not tried because of this one.
    fn for_later_entry(&self) -> Self {
        match self {
            Self::Failed(error) | Self::InDoubt(error) => Self::Failed(error.clone()),
            Self::Rejected { code, .. } => Self::Rejected {
                code: code.clone(),
                reason: "an earlier message of its group was refused".to_owned(),
            },
        }
    }
}

/// What decides the batch of an entry.
#[derive(Clone, Copy, Default)]
pub(super) struct BatchEntry<'a> {
    pub(super) bytes: usize,
    /// An entry is sent only after the earlier ones of this group have succeeded.
    pub(super) ordered_group: Option<&'a str>,
}

/// The id of an entry is its index.
pub(super) struct BatchAnswer<T> {
    pub(super) successful: BTreeMap<String, T>,
    pub(super) failed: Vec<BatchResultErrorEntry>,
}

type PendingAnswer<T> = BoxFuture<'static, Result<BatchAnswer<T>, CallFailure>>;
type EntryResults<T> = BTreeMap<usize, Result<T, EntryError>>;

pub(super) struct BatchCall<'a, T> {
    pub(super) client: &'a SqsClient,
    pub(super) call: AwsCall<'a>,
    /// Whether an entry that may have taken effect can be repeated.
    pub(super) is_idempotent: bool,
    /// Sends the entries with these indexes.
    pub(super) request: &'a (dyn Fn(&[usize]) -> PendingAnswer<T> + Sync),
}

struct EntryFailure {
    cause: CallFailure,
    may_have_effect: bool,
}

impl<T> BatchCall<'_, T> {
    /// One result for each entry, in order.
    pub(super) async fn run(&self, entries: &[BatchEntry<'_>]) -> Vec<Result<T, EntryError>> {
        let mut waiting = VecDeque::from_iter(0..entries.len());
        let mut results = EntryResults::new();
        while !waiting.is_empty() {
            let batch = self.complete(take_batch(&mut waiting, entries)).await;
            // During an outage, each further batch would use up its retries too.
            let is_outage = batch
                .values()
                .all(|result| matches!(result, Err(EntryError::Failed(_) | EntryError::InDoubt(_))));
            for (index, result) in batch {
                if let Err(error) = &result {
                    let group = entries[index].ordered_group;
                    let is_stopped = |later: &usize| {
                        is_outage || group.is_some() && entries[*later].ordered_group == group
                    };
                    let stopped = waiting.iter().copied().filter(is_stopped);
                    results.extend(stopped.map(|later| (later, Err(error.for_later_entry()))));
                    waiting.retain(|later| !is_stopped(later));
                }
                results.insert(index, result);
            }
        }
        results.into_values().collect()
    }

    /// Repeats the entries of one batch that can still succeed.
    async fn complete(&self, mut batch: Vec<usize>) -> EntryResults<T> {
        let mut backoff = Backoff::start();
        let mut results = EntryResults::new();
        loop {
            let answers = self.attempt(&batch).await;
            for (index, answer) in std::mem::take(&mut batch).into_iter().zip(answers) {
                if let Err(failure) = &answer
                    && failure.cause.is_transient()
                    && (self.is_idempotent || !failure.may_have_effect)
                {
                    batch.push(index);
                }
                // A later refusal says nothing about an attempt whose answer was lost.
                if answer.is_ok() || !matches!(results.get(&index), Some(Err(EntryError::InDoubt(_)))) {
                    let explain = |failure: EntryFailure| {
                        self.client.explain_entry(self.call, failure.cause, failure.may_have_effect)
                    };
                    results.insert(index, answer.map_err(explain));
                }
            }
            if batch.is_empty() || !backoff.pause().await {
                return results;
            }
        }
    }

    async fn attempt(&self, batch: &[usize]) -> Vec<Result<T, EntryFailure>> {
        match call_once(REQUEST_TIMEOUT, (self.request)(batch)).await {
            // SQS refuses a whole batch for some faults of one entry.
            Err(CallFailure::Answered(error))
                if error.kind() == AwsErrorKind::InvalidEntry && batch.len() > 1 =>
            {
                let mut singles = Vec::new();
                for &index in batch {
                    let answer = call_once(REQUEST_TIMEOUT, (self.request)(&[index]));
                    singles.push(async move { take_entry(&mut answer.await, index) });
                }
                futures::future::join_all(singles).await
            }
            mut answer => batch.iter().map(|&index| take_entry(&mut answer, index)).collect(),
        }
    }
}

impl SqsClient {
    pub(super) fn explain_entry(
        &self,
        call: AwsCall<'_>,
        failure: CallFailure,
        may_have_effect: bool,
    ) -> EntryError {
        match failure {
            failure if may_have_effect => EntryError::InDoubt(self.explain(call, failure)),
            CallFailure::Answered(error) if error.kind() == AwsErrorKind::InvalidEntry => {
                EntryError::Rejected { code: error.code, reason: error.message }
            }
            failure => EntryError::Failed(self.explain(call, failure)),
        }
    }
}

fn take_entry<T>(answer: &mut Result<BatchAnswer<T>, CallFailure>, index: usize) -> Result<T, EntryFailure> {
    let answer = answer
        .as_mut()
        .map_err(|cause| EntryFailure { may_have_effect: cause.may_have_effect(), cause: cause.clone() })?;
    let id = index.to_string();
    if let Some(entry) = answer.failed.iter().find(|entry| entry.id == id) {
        let status = if entry.sender_fault { 400 } else { 500 };
        let error = AwsError::new(status, &entry.code, entry.message().unwrap_or_default());
        return Err(EntryFailure { cause: CallFailure::Answered(error), may_have_effect: false });
    }
    answer
        .successful
        .remove(&id)
        .ok_or(EntryFailure { cause: CallFailure::Incomplete, may_have_effect: true })
}

/// Takes at least one entry, and at most one of each ordered group.
fn take_batch(waiting: &mut VecDeque<usize>, entries: &[BatchEntry<'_>]) -> Vec<usize> {
    let mut batch = Vec::new();
    let mut groups = BTreeSet::new();
    let mut bytes = 0;
    let mut position = 0;
    while batch.len() < MAX_BATCH_ENTRIES
        && let Some(&index) = waiting.get(position)
    {
        let entry = entries[index];
        if entry.ordered_group.is_some_and(|group| !groups.insert(group)) {
            position += 1;
            continue;
        }
        bytes += entry.bytes;
        if bytes > MAX_BATCH_BYTES && !batch.is_empty() {
            break;
        }
        batch.extend(waiting.remove(position));
    }
    batch
}
