//! Operations on queues and exchanges over one AMQP connection: the proof that a new queue works, which costs the broker less
//! than a request for each, and the deletion, which only AMQP finishes if the client dies.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use lapin::options::{BasicGetOptions, BasicNackOptions, ExchangeDeleteOptions, QueueDeleteOptions};
use lapin::types::ShortString;
use lapin::{Channel, Connection};
use tokio::time::timeout;

use super::amqp;
use super::connection::Endpoint;
use super::error::BrokerError;
use super::guard::AddressGuard;
use super::http::REQUEST_TIMEOUT;
use super::management::Management;
use crate::topology::model::Destination;

/// How long a queue may take to answer.
const ANSWER: Duration = Duration::from_secs(5);

/// An open connection.
pub struct TopologyClient {
    connection: Connection,
    endpoint: Endpoint,
    vhost: String,
    /// Idle channels.
    idle: Mutex<Vec<Channel>>,
}

impl TopologyClient {
    /// Connects to a vhost.
    ///
    /// # Errors
    /// As [`amqp::connect_small`].
    pub async fn open(endpoint: &Endpoint, guard: &AddressGuard, vhost: &str) -> Result<Self, BrokerError> {
        let connection =
            amqp::connect_small(endpoint, guard, vhost, "redrive topology", amqp::SMALL_FRAME).await?;
        Ok(Self { connection, endpoint: endpoint.clone(), vhost: vhost.to_owned(), idle: Mutex::default() })
    }

    /// Whether a queue certainly has a leader and a majority: a quorum queue logs each read. `false` proves nothing.
    pub async fn is_answered_by(&self, queue: &str) -> bool {
        timeout(ANSWER, self.read(queue)).await.is_ok_and(|read| read.is_ok())
    }

    async fn read(&self, queue: &str) -> lapin::Result<()> {
        let channel = self.channel().await?;
        let message = channel.basic_get(ShortString::from(queue), BasicGetOptions::default()).await?;
        if let Some(message) = message {
            message.nack(BasicNackOptions { requeue: true, ..BasicNackOptions::default() }).await?;
        }
        self.idle().push(channel);
        Ok(())
    }

    /// Deletes an exchange, or a queue **with its messages**, within the term and the limit of calls of `management`.
    ///
    /// The management API deletes in the process of the HTTP request, which ends with its connection. A quorum queue
    /// then stays listed without members, and an exchange can't be declared again, as `rabbit_exchange:delete/3` leaves
    /// its parameter `exchange-delete-in-progress`. A channel finishes what it has begun, so HTTP is used only if no
    /// channel can be opened.
    ///
    /// # Errors
    /// As [`Management::delete_queue`].
    pub async fn delete(&self, object: &Destination, management: &Management) -> Result<(), BrokerError> {
        let Ok(Ok(channel)) = timeout(REQUEST_TIMEOUT, self.channel()).await else {
            return management.delete_object(&self.vhost, object).await;
        };
        let _permit = management.permit_write().await?;
        let deletion = async {
            let name = object.name().into();
            match object {
                Destination::Queue(_) => {
                    channel.queue_delete(name, QueueDeleteOptions::default()).await.map(drop)
                }
                Destination::Exchange(_) => {
                    channel.exchange_delete(name, ExchangeDeleteOptions::default()).await
                }
            }
        };
        let answer = timeout(REQUEST_TIMEOUT, deletion).await.map_err(|_| amqp::late(&self.endpoint))?;
        answer
            .map_err(|error| amqp::sort(&self.endpoint, &self.vhost, &format!("delete {object}"), error))?;
        self.idle().push(channel);
        Ok(())
    }

    async fn channel(&self) -> lapin::Result<Channel> {
        let idle = self.idle().pop();
        match idle {
            Some(channel) => Ok(channel),
            None => self.connection.create_channel().await,
        }
    }

    /// Closes the connection.
    pub async fn close(&self) {
        amqp::close(&self.connection).await;
    }

    fn idle(&self) -> std::sync::MutexGuard<'_, Vec<Channel>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
