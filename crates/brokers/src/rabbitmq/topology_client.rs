//! Topology writes over AMQP. If the client dies, the management API leaves a write half done, but a channel finishes
//! it.

use lapin::options::{
    ExchangeBindOptions, ExchangeDeleteOptions, ExchangeUnbindOptions, QueueBindOptions, QueueDeleteOptions,
};
use lapin::types::FieldTable;
use lapin::{Channel, Connection};
use parking_lot::Mutex;
use redrive_topology::model::{Binding, Destination};
use tokio::time::timeout;

use super::amqp;
use super::connection::Endpoint;
use super::http::REQUEST_TIMEOUT;
use super::management::Management;
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;

/// An AMQP connection for deletions and bindings.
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

    /// Deletes an exchange, or a queue **with its messages**, subject to the leader's term and the concurrency limit of
    /// `management`.
    ///
    /// The management API deletes in the process of the HTTP request, which ends with its connection. A quorum queue
    /// then stays listed without members, and an exchange can't be declared again, as `rabbit_exchange:delete/3` leaves
    /// its parameter `exchange-delete-in-progress`. A channel finishes what it has begun, so HTTP is used only if the
    /// broker refuses another channel.
    ///
    /// # Errors
    /// As [`Management::delete_queue`].
    pub async fn delete(&self, object: &Destination, management: &Management) -> Result<(), BrokerError> {
        let Ok(Ok(channel)) = timeout(REQUEST_TIMEOUT, self.channel()).await else {
            // The next attempt has a new connection.
            if !self.connection.status().connected() {
                let address = self.endpoint.amqp.to_string();
                return Err(BrokerError::Unreachable { address, why: "the connection failed", source: None });
            }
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
        answer.map_err(|error| {
            amqp::classify_error(&self.endpoint, &self.vhost, &format!("delete {object}"), error)
        })?;
        self.idle().push(channel);
        Ok(())
    }

    /// Creates or removes a binding without arguments, subject to the leader's term and the concurrency limit of
    /// `management`. Returns whether that has succeeded; the management API explains a failure better.
    ///
    /// With Mnesia the broker changes the list of bindings and the routing table of a topic exchange in two steps.
    pub async fn set_binding(&self, binding: &Binding, is_bound: bool, management: &Management) -> bool {
        let Ok(_permit) = management.permit_write().await else { return false };
        let write = async {
            let channel = self.channel().await?;
            let to = binding.destination.name().into();
            let from = binding.source.as_str().into();
            let key = binding.routing_key.as_str().into();
            let none = FieldTable::default();
            match (&binding.destination, is_bound) {
                (Destination::Queue(_), true) => {
                    channel.queue_bind(to, from, key, QueueBindOptions::default(), none).await
                }
                (Destination::Queue(_), false) => channel.queue_unbind(to, from, key, none).await,
                (Destination::Exchange(_), true) => {
                    channel.exchange_bind(to, from, key, ExchangeBindOptions::default(), none).await
                }
                (Destination::Exchange(_), false) => {
                    channel.exchange_unbind(to, from, key, ExchangeUnbindOptions::default(), none).await
                }
            }
            .map(|()| self.idle().push(channel))
        };
        timeout(REQUEST_TIMEOUT, write).await.is_ok_and(|written| written.is_ok())
    }

    async fn channel(&self) -> lapin::Result<Channel> {
        let idle = self.idle().pop();
        match idle {
            Some(channel) => Ok(channel),
            None => amqp::open_channel(&self.connection).await,
        }
    }

    /// Closes the connection.
    pub async fn close(&self) {
        amqp::close(&self.connection).await;
    }

    fn idle(&self) -> parking_lot::MutexGuard<'_, Vec<Channel>> {
        self.idle.lock()
    }
}
