//! Receives messages, and uses their receipts.

use std::sync::Arc;
use std::time::Duration;

use aws_sdk_sqs::types::{
    ChangeMessageVisibilityBatchRequestEntry, DeleteMessageBatchRequestEntry, Message, MessageAttributeValue,
    MessageSystemAttributeName as SystemAttribute,
};
use futures::future::BoxFuture;
use redrive_dead_letter::sqs::format::{AttributeValue, MessageAttribute, ReceivedMessage, is_fifo};

use super::SqsClient;
use super::batch::{BatchAnswer, BatchCall, BatchEntry, EntryError, MAX_BATCH_ENTRIES};
use super::call::AwsCall;
use super::errors::CallFailure;
use super::retry::{Backoff, REQUEST_TIMEOUT, call_once, unique_id};
use crate::interface::BrokerError;

const MAX_WAIT: Duration = Duration::from_secs(20);

/// The handle of one receive. Only a message's latest one is sure to work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Receipt(Arc<str>);

impl From<&str> for Receipt {
    fn from(handle: &str) -> Self {
        Self(handle.into())
    }
}

pub(crate) struct LeasedMessage {
    pub receipt: Receipt,
    pub message: ReceivedMessage,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ReceiveOptions {
    pub max: usize,
    pub lease: Duration,
    /// Without a wait, SQS asks only some of its servers.
    pub wait: Duration,
}

pub(crate) struct ReceivedBatch {
    pub messages: Vec<LeasedMessage>,
    /// Whether the answer to an earlier attempt was lost. Its messages are hidden for one lease.
    pub may_hide_others: bool,
}

impl SqsClient {
    /// If the future is dropped or fails, messages can stay hidden for one lease.
    pub(crate) fn receive<'a>(
        &'a self,
        queue: &'a str,
        options: ReceiveOptions,
    ) -> BoxFuture<'a, Result<ReceivedBatch, BrokerError>> {
        Box::pin(async move {
            let explain = |failure| self.explain(AwsCall::Receive(queue), failure);
            let (sqs, url) = self.locate(queue).await?;
            let wait = options.wait.min(MAX_WAIT);
            let request = sqs
                .receive_message()
                .queue_url(url)
                .max_number_of_messages(options.max.clamp(1, MAX_BATCH_ENTRIES) as i32)
                .visibility_timeout(to_seconds(options.lease))
                .wait_time_seconds(to_seconds(wait))
                .message_system_attribute_names(SystemAttribute::All)
                .message_attribute_names("All")
                .set_receive_request_attempt_id(is_fifo(queue).then(unique_id));
            let mut backoff = Backoff::start();
            let mut has_lost_answer = false;
            let messages = loop {
                match call_once(REQUEST_TIMEOUT + wait, Box::pin(request.clone().send())).await {
                    Ok(answer) => break answer.messages.unwrap_or_default(),
                    Err(failure) if failure.is_transient() && backoff.pause().await => {
                        has_lost_answer |= failure.may_have_effect();
                    }
                    Err(failure) => return Err(explain(failure)),
                }
            };
            // For the same attempt id, a FIFO queue returns the same messages.
            let is_recovered = is_fifo(queue) && !messages.is_empty();
            let messages: Option<_> = messages.into_iter().map(to_leased_message).collect();
            let messages = messages.ok_or_else(|| explain(CallFailure::Incomplete))?;
            Ok(ReceivedBatch { messages, may_hide_others: has_lost_answer && !is_recovered })
        })
    }

    /// Hides the messages for `lease` from now on. Zero releases them.
    pub(crate) fn change_visibility<'a>(
        &'a self,
        queue: &'a str,
        receipts: &'a [Receipt],
        lease: Duration,
    ) -> BoxFuture<'a, Vec<Result<(), EntryError>>> {
        Box::pin(async move {
            let (sqs, url) = match self.locate(queue).await {
                Ok(located) => located,
                Err(error) => return vec![Err(EntryError::Failed(error)); receipts.len()],
            };
            let request = |batch: &[usize]| -> BoxFuture<'static, _> {
                let mut request = sqs.change_message_visibility_batch().queue_url(&url);
                for &index in batch {
                    let entry = ChangeMessageVisibilityBatchRequestEntry::builder()
                        .id(index.to_string())
                        .receipt_handle(&*receipts[index].0)
                        .visibility_timeout(to_seconds(lease));
                    request = request.entries(entry.build().expect("an id and a receipt"));
                }
                Box::pin(async move {
                    let answer = request.send().await?;
                    let successful = answer.successful.into_iter().map(|entry| (entry.id, ())).collect();
                    Ok(BatchAnswer { successful, failed: answer.failed })
                })
            };
            let call = BatchCall {
                client: self,
                call: AwsCall::ChangeVisibility(queue),
                is_idempotent: true,
                request: &request,
            };
            call.run(&vec![BatchEntry::default(); receipts.len()]).await
        })
    }

    /// A standard queue also confirms an outdated receipt, and may then delete nothing.
    pub(crate) fn delete<'a>(
        &'a self,
        queue: &'a str,
        receipts: &'a [Receipt],
    ) -> BoxFuture<'a, Vec<Result<(), EntryError>>> {
        Box::pin(async move {
            let (sqs, url) = match self.locate(queue).await {
                Ok(located) => located,
                Err(error) => return vec![Err(EntryError::Failed(error)); receipts.len()],
            };
            let request = |batch: &[usize]| -> BoxFuture<'static, _> {
                let mut request = sqs.delete_message_batch().queue_url(&url);
                for &index in batch {
                    let entry = DeleteMessageBatchRequestEntry::builder()
                        .id(index.to_string())
                        .receipt_handle(&*receipts[index].0);
                    request = request.entries(entry.build().expect("an id and a receipt"));
                }
                Box::pin(async move {
                    let answer = request.send().await?;
                    let successful = answer.successful.into_iter().map(|entry| (entry.id, ())).collect();
                    Ok(BatchAnswer { successful, failed: answer.failed })
                })
            };
            let call = BatchCall {
                client: self,
                call: AwsCall::Delete(queue),
                is_idempotent: true,
                request: &request,
            };
            call.run(&vec![BatchEntry::default(); receipts.len()]).await
        })
    }
}

/// Rounds up, because zero has a meaning of its own.
fn to_seconds(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis().div_ceil(1000)).unwrap_or(i32::MAX)
}

/// `None` if a part is missing, which a replay would then lose.
fn to_leased_message(received: Message) -> Option<LeasedMessage> {
    let mut system = received.attributes.unwrap_or_default();
    let attributes = received.message_attributes.into_iter().flatten();
    let message = ReceivedMessage {
        id: received.message_id?,
        body: received.body?,
        attributes: attributes
            .map(|(name, value)| Some((name, to_attribute(value)?)))
            .collect::<Option<_>>()?,
        sent_at: system.get(&SystemAttribute::SentTimestamp).and_then(|time| time.parse().ok()),
        group: system.remove(&SystemAttribute::MessageGroupId),
        sequence_number: system.remove(&SystemAttribute::SequenceNumber),
        deduplication_id: system.remove(&SystemAttribute::MessageDeduplicationId),
        source_arn: system.remove(&SystemAttribute::DeadLetterQueueSourceArn),
        trace: system.remove(&SystemAttribute::AwsTraceHeader),
    };
    Some(LeasedMessage { receipt: received.receipt_handle?.as_str().into(), message })
}

fn to_attribute(attribute: MessageAttributeValue) -> Option<MessageAttribute> {
    let value = match attribute.binary_value {
        Some(bytes) => AttributeValue::Binary(bytes.into_inner()),
        None => AttributeValue::Text(attribute.string_value?),
    };
    Some(MessageAttribute { data_type: attribute.data_type, value })
}
