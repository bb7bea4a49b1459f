//! Sends messages to a queue.

use aws_sdk_sqs::error::BuildError;
use aws_sdk_sqs::primitives::Blob;
use aws_sdk_sqs::types::{
    MessageAttributeValue, MessageSystemAttributeNameForSends, MessageSystemAttributeValue,
    SendMessageBatchRequestEntry,
};
use futures::future::BoxFuture;
use redrive_dead_letter::sqs::format::{AttributeValue, NewMessage, is_fifo};

use super::SqsClient;
use super::batch::{BatchAnswer, BatchCall, BatchEntry, EntryError};
use super::call::AwsCall;

impl SqsClient {
    /// Returns the new id of each message. On a FIFO queue, no message follows a failed one of its group. Only there
    /// is a send repeated after a lost answer, because the deduplication id prevents a second copy.
    pub(crate) fn send<'a>(
        &'a self,
        queue: &'a str,
        messages: &'a [NewMessage],
    ) -> BoxFuture<'a, Vec<Result<String, EntryError>>> {
        Box::pin(async move {
            let (sqs, url) = match self.locate(queue).await {
                Ok(located) => located,
                Err(error) => return vec![Err(EntryError::Failed(error)); messages.len()],
            };
            let request = |batch: &[usize]| -> BoxFuture<'static, _> {
                let mut request = sqs.send_message_batch().queue_url(&url);
                for &index in batch {
                    request =
                        request.entries(to_entry(index, &messages[index]).expect("all required fields"));
                }
                Box::pin(async move {
                    let answer = request.send().await?;
                    let successful = answer.successful.into_iter().map(|entry| (entry.id, entry.message_id));
                    Ok(BatchAnswer { successful: successful.collect(), failed: answer.failed })
                })
            };
            let entries = Vec::from_iter(messages.iter().map(|message| BatchEntry {
                bytes: message.size(),
                ordered_group: message.group.as_deref().filter(|_| is_fifo(queue)),
            }));
            let call = BatchCall {
                client: self,
                call: AwsCall::Send(queue),
                is_idempotent: is_fifo(queue),
                request: &request,
            };
            call.run(&entries).await
        })
    }
}

fn to_entry(index: usize, message: &NewMessage) -> Result<SendMessageBatchRequestEntry, BuildError> {
    let mut entry = SendMessageBatchRequestEntry::builder()
        .id(index.to_string())
        .message_body(&message.body)
        .set_message_group_id(message.group.clone())
        .set_message_deduplication_id(message.deduplication_id.clone());
    for (name, attribute) in &message.attributes {
        let typed = MessageAttributeValue::builder().data_type(&attribute.data_type);
        let value = match &attribute.value {
            AttributeValue::Text(text) => typed.string_value(text),
            AttributeValue::Binary(bytes) => typed.binary_value(Blob::new(bytes.clone())),
        };
        entry = entry.message_attributes(name, value.build()?);
    }
    if let Some(trace) = &message.trace {
        let value = MessageSystemAttributeValue::builder().data_type("String").string_value(trace).build()?;
        entry = entry.message_system_attributes(MessageSystemAttributeNameForSends::AwsTraceHeader, value);
    }
    entry.build()
}
