//! Checks the replay exchange, which routes any routing key to the queue so that replayed messages keep theirs.

use lapin::options::BasicPublishOptions;
use lapin::{BasicProperties, Connection};
use tokio::time::timeout;

use super::super::super::amqp::{self, code};
use super::super::super::http::REQUEST_TIMEOUT;
use super::PreflightReader;
use crate::interface::BrokerError;

impl PreflightReader<'_> {
    /// Why messages can't reach the queue through this exchange, or `None` if they can.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn replay_exchange_problem(
        &self,
        exchange: &str,
        queue: &str,
    ) -> Result<Option<String>, BrokerError> {
        let routes = self.routes(exchange, "").await?;
        if routes.unknown.is_some() || !routes.queues.keys().eq([queue]) {
            let why = format!(
                "the exchange {exchange:?} doesn't lead to {queue:?} alone, so bind only that queue to it, or wait until its pipeline is Ready"
            );
            return Ok(Some(why));
        }
        let refused = !self.may_publish(exchange).await?;
        Ok(refused.then(|| {
            let user = &self.endpoint.credentials.username;
            format!("give the user {user:?} write permission on the exchange {exchange:?}")
        }))
    }

    /// Publishes a message in a transaction and rolls it back: a user can't read its own permissions.
    pub(in crate::rabbitmq::replay) async fn may_publish(&self, exchange: &str) -> Result<bool, BrokerError> {
        let tried = timeout(REQUEST_TIMEOUT, publish_nothing(self.connection, exchange)).await;
        match tried.map_err(|_| amqp::late(self.endpoint))? {
            Ok(()) => Ok(true),
            Err(error) if amqp::reply(&error).is_some_and(|(code, _)| code == code::ACCESS_REFUSED) => {
                Ok(false)
            }
            Err(error) => Err(amqp::classify_error(
                self.endpoint,
                self.vhost,
                &format!("publish to exchange {exchange:?}"),
                error,
            )),
        }
    }
}

async fn publish_nothing(connection: &Connection, exchange: &str) -> lapin::Result<()> {
    let channel = amqp::open_channel(connection).await?;
    channel.tx_select().await?;
    let options = BasicPublishOptions::default();
    channel.basic_publish(exchange.into(), "".into(), options, &[], BasicProperties::default()).await?;
    channel.tx_rollback().await?;
    channel.close(200, "OK".into()).await
}
