//! Publishes a replayed message to the application's stream, and checks the answer.

use crate::nats::dead_letters::DeadLetterStream;
use crate::nats::writer::random_id;
use redrive_dead_letter::nats::format::PublishRefusal;
use std::sync::Arc;

use futures::FutureExt;
use futures::future::ready;
use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::nats::format::{ConsumerInfo, NewStreamMessage};

use super::NatsSessionSetup;
use crate::interface::{BrokerError, PendingPublish, ScanError};
use crate::log_session::{LogAnswer, PendingAnswer};
use crate::nats::client::{NatsError, NatsErrorKind, PublishAck};

/// An interest stream confirms and drops a message that no consumer wants, so such a message is not sent.
pub(super) async fn start_publish(
    setup: &NatsSessionSetup,
    target: Option<&ConsumerInfo>,
    pending: Arc<PendingPublish>,
) -> Result<PendingAnswer, BrokerError> {
    let client = &setup.stream.client;
    let Outgoing { origin, routing_key, properties, body, .. } = &pending.message;
    let reject = |why| Ok(ready(Ok(LogAnswer::Rejected(why))).boxed());
    if let Some(dlq) = setup.stream.undo_target() {
        return start_undo(&dlq, pending).await;
    }
    let Some(consumer) = setup.target.as_ref().filter(|name| *routing_key == name.work_queue()) else {
        return reject(format!("{routing_key:?} is not the consumer of this queue"));
    };
    let defer = || Ok(ready(Ok(LogAnswer::Deferred(pending.clone()))).boxed());
    let Some(target) = target else { return defer() };
    let max_bytes = client.max_payload().await?;
    let subject = setup.replay_subject.as_deref();
    let message = match NewStreamMessage::replayed(
        origin,
        properties,
        body.clone(),
        subject,
        target.created,
        max_bytes,
    ) {
        Ok(message) => message,
        Err(why) => return reject(why.to_string()),
    };
    if !target.config.receives(&message.subject) {
        return defer();
    }
    let answer = client.start_publish(&message).await.unwrap_or_else(|error| ready(Err(error)).boxed());
    let stream = consumer.stream().to_owned();
    Ok(answer.map(move |answer| check_answer(answer, &stream, pending)).boxed())
}

async fn start_undo(
    dlq: &DeadLetterStream,
    pending: Arc<PendingPublish>,
) -> Result<PendingAnswer, BrokerError> {
    let Outgoing { origin, properties, body, .. } = &pending.message;
    let max_bytes = dlq.client.max_payload().await?;
    let id = random_id()?;
    let restore =
        |consumer| NewStreamMessage::restored(consumer, id, origin, properties, body.clone(), max_bytes);
    let message = match dlq.consumer.as_ref().map_or(Err(PublishRefusal::Subject), restore) {
        Ok(message) => message,
        Err(why) => return Ok(ready(Ok(LogAnswer::Rejected(why.to_string()))).boxed()),
    };
    let answer = dlq.client.start_publish(&message).await.unwrap_or_else(|error| ready(Err(error)).boxed());
    let stream = dlq.name.clone();
    Ok(answer.map(move |answer| check_answer(answer, &stream, pending)).boxed())
}

fn check_answer(
    answer: Result<PublishAck, NatsError>,
    stream: &str,
    pending: Arc<PendingPublish>,
) -> Result<LogAnswer, ScanError> {
    match answer {
        Ok(ack) if ack.stream != stream => Err(ScanError::Failed(format!(
            "the stream {:?} has stored a replayed message instead of {stream:?}, and the dead letter is kept: correct \
             the subjects of both streams, and make a new replay",
            ack.stream
        ))),
        // A replicated stream knows an id before it has stored the message.
        Ok(PublishAck { duplicate: true, sequence: 0, .. }) => Ok(LogAnswer::Deferred(pending)),
        // Each dead letter has its own id, so a duplicate means that an earlier attempt has arrived.
        Ok(_) => Ok(LogAnswer::Stored),
        Err(NatsError { kind, error }) => match kind {
            NatsErrorKind::Full | NatsErrorKind::NoResponders | NatsErrorKind::Unavailable => {
                Ok(LogAnswer::Deferred(pending))
            }
            NatsErrorKind::TooLarge | NatsErrorKind::Invalid | NatsErrorKind::Refused => {
                Ok(LogAnswer::Rejected(error.to_string()))
            }
            _ => Err(error.into()),
        },
    }
}

#[cfg(test)]
mod tests {

    use redrive_dead_letter::message::{MessageOrigin, Properties};

    use super::*;

    #[rstest::rstest]
    #[case::stored("ORDERS", 7, false, true)]
    #[case::stored_by_an_earlier_attempt("ORDERS", 7, true, true)]
    #[case::earlier_attempt_in_flight("ORDERS", 0, true, false)]
    #[case::other_stream("AUDIT", 7, false, false)]
    fn only_a_sequence_in_the_consumers_stream_confirms_a_message(
        #[case] stream: &str,
        #[case] sequence: u64,
        #[case] duplicate: bool,
        #[case] is_confirmed: bool,
    ) {
        let message = Outgoing {
            origin: MessageOrigin::default(),
            exchange: String::new(),
            routing_key: String::new(),
            properties: Properties::default(),
            body: Vec::new(),
        };
        let pending = PendingPublish { message, replay_id: String::new() };
        let ack = PublishAck { stream: stream.to_owned(), sequence, duplicate };
        let answer = check_answer(Ok(ack), "ORDERS", Arc::new(pending));
        assert_eq!(matches!(answer, Ok(LogAnswer::Stored)), is_confirmed);
    }
}
