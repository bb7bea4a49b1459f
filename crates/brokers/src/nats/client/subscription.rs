//! A plain subscription. It ends with its connection, so that its owner knows of the gap.

use std::sync::Arc;

use async_nats::Subscriber;
use bytes::Bytes;
use futures::StreamExt as _;

use super::NatsClient;
use super::connection::NatsConnection;
use super::errors::NatsError;
use super::signals::{DenialWatch, NatsConnectionEnd, SubjectUse};

const ACTION: &str = "receive messages";

pub(crate) struct NatsDelivery {
    pub body: Bytes,
}

/// Its buffer is bounded, and drops the messages that don't fit.
pub(crate) struct NatsSubscription {
    connection: Arc<NatsConnection>,
    messages: Subscriber,
    denial: DenialWatch,
}

impl NatsClient {
    /// Returns when the server has processed the subscription. A denial can also arrive later.
    pub(crate) async fn subscribe(&self, subject: &str) -> Result<NatsSubscription, NatsError> {
        let connection = self.connection().await?;
        let mut denial = connection.signals.watch(SubjectUse::Subscribe(subject.to_owned()));
        let subscribed = connection.client.subscribe(subject.to_owned()).await;
        let messages = subscribed.map_err(|_| connection.end_error(NatsConnectionEnd::Lost))?;
        tokio::select! {
            biased;
            () = denial.denied() => return Err(connection.forbidden(ACTION, &denial.usage)),
            result = connection.round_trip(ACTION) => result?,
        }
        Ok(NatsSubscription { connection, messages, denial })
    }
}

impl NatsSubscription {
    /// Cancel-safe. After an error, subscribe again.
    pub(crate) async fn next(&mut self) -> Result<NatsDelivery, NatsError> {
        tokio::select! {
            biased;
            Some(message) = self.messages.next() => {
                Ok(NatsDelivery { body: message.payload })
            }
            () = self.denial.denied() => Err(self.connection.forbidden(ACTION, &self.denial.usage)),
            end = self.connection.signals.ended() => Err(self.connection.end_error(end)),
        }
    }
}
