//! Moves all messages of a queue to another: each is published, confirmed, and only then
//! acknowledged.
//!
//! Guarantees: every message is in one of the two queues at every moment; a crash or a lost connection duplicates
//! at most [`WINDOW`] messages, and stopping [`move_all`] duplicates none. The order is kept. Left out: pace, audit
//! and selection, which belong to replays.

use std::pin::Pin;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::{FuturesOrdered, Peekable};
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicPublishOptions, BasicQosOptions, ConfirmSelectOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{Channel, Confirmation, Connection};
use redrive_dead_letter::message::size;
use redrive_dead_letter::relocate::relocate;
use redrive_topology::change_list::Move;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::amqp;
use super::connection::Endpoint;
use super::http::REQUEST_TIMEOUT;
use super::reading::{Deliveries, ReadingConnection, skipping};
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;
use crate::rabbitmq::convert;

/// The maximum number of messages in flight.
pub const WINDOW: u16 = 100;

/// Messages per acknowledgement. A channel buffers the commands to a quorum queue beyond 32, and loses them if it is
/// closed. One acknowledgement with `multiple` always arrives.
const TOGETHER: u16 = 25;

/// Lower than the default, so that other consumers get messages first.
const PRIORITY: i32 = -10;

/// After this long without a delivery, the mover checks whether the queue is empty.
const QUIET: Duration = Duration::from_millis(500);

/// After this long without progress, the move is retried on a new connection.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// Why messages could not be moved.
#[derive(Clone, Debug, thiserror::Error)]
pub enum MoveError {
    /// A broker or connection error.
    #[error(transparent)]
    Broker(#[from] BrokerError),
    /// The target queue is full, was deleted, or has lost too many nodes.
    #[error("the queue {to:?} refuses the messages")]
    NotTaken {
        /// The target queue.
        to: String,
    },
    /// A message's properties don't fit into a frame.
    #[error("a message can't be published again: its headers are too long")]
    TooLong,
}

impl MoveError {
    /// Whether the source queue was deleted during the move, or is on a node that has stopped.
    #[must_use]
    pub fn is_source_gone(&self) -> bool {
        matches!(self, Self::Broker(BrokerError::DeletedInUse { .. } | BrokerError::NodeDown { .. }))
    }

    /// Whether it fails again until a user repairs the cause.
    #[must_use]
    pub fn is_permanent(&self) -> bool {
        match self {
            Self::Broker(error) => !error.is_transient(),
            Self::NotTaken { .. } | Self::TooLong => true,
        }
    }
}

/// Moves messages until none is ready, and returns how many were moved.
///
/// # Errors
/// [`MoveError`]; messages that were already moved stay in the target. The move fails after a minute without progress.
pub async fn move_all(
    endpoint: &Endpoint,
    guard: &AddressGuard,
    vhost: &str,
    Move { from, to }: &Move,
    stop: &CancellationToken,
) -> Result<u64, MoveError> {
    let connection = ReadingConnection::open(endpoint, guard, vhost, "redrive migration").await?;
    // An alarm blocks the publishing connection, and `connection.unblocked` must not wait behind deliveries.
    let publishing = amqp::connect(endpoint, guard, vhost, "redrive migration: publishes").await?;
    // Unacknowledged messages are requeued when the connection closes.
    let moved = match MessageMover::begin(&connection, &publishing, from, to).await {
        Ok(mut moving) => {
            let moved = moving.run(stop).await;
            skipping(&mut moving.deliveries, amqp::close(&connection)).await;
            moved
        }
        Err(fault) => {
            amqp::close(&connection).await;
            Err(fault)
        }
    };
    amqp::close(&publishing).await;
    moved.map_err(|fault| match fault {
        MoveFault::Client(error) if amqp::is_unreadable(&error) => {
            BrokerError::Unreadable { action: format!("move from queue {from:?} in vhost {vhost:?}") }.into()
        }
        MoveFault::Client(error) => {
            amqp::classify_error(endpoint, vhost, &format!("move from queue {from:?}"), error).into()
        }
        MoveFault::Lost => lost(endpoint).into(),
        MoveFault::Stalled => amqp::late(endpoint).into(),
        MoveFault::NotTaken => MoveError::NotTaken { to: to.clone() },
        MoveFault::TooLong => MoveError::TooLong,
    })
}

fn lost(endpoint: &Endpoint) -> BrokerError {
    let address = endpoint.amqp.to_string();
    BrokerError::Unreachable { address, why: "the connection was lost", source: None }
}

enum MoveFault {
    Client(lapin::Error),
    Lost,
    Stalled,
    NotTaken,
    TooLong,
}

impl From<lapin::Error> for MoveFault {
    fn from(error: lapin::Error) -> Self {
        Self::Client(error)
    }
}

type Confirmed = futures::future::BoxFuture<'static, (u64, lapin::Result<Confirmation>)>;

struct MessageMover<'a> {
    channel: Channel,
    publisher: Channel,
    deliveries: Peekable<Deliveries>,
    from: ShortString,
    to: &'a str,
    /// Outstanding confirms, in delivery order.
    under_way: FuturesOrdered<Confirmed>,
    /// The highest delivery tag up to which all copies are confirmed. `waiting` counts those not yet acknowledged.
    settled: Option<u64>,
    waiting: u16,
    moved: u64,
    frame_max: u32,
}

impl<'a> MessageMover<'a> {
    async fn begin(
        connection: &ReadingConnection,
        publishing: &Connection,
        from: &str,
        to: &'a str,
    ) -> Result<Self, MoveFault> {
        let from = convert::short(from.to_owned()).map_err(|_| MoveFault::TooLong)?;
        let channel = amqp::open_channel(connection).await?;
        let publisher = amqp::open_channel(publishing).await?;
        publisher.confirm_select(ConfirmSelectOptions::default()).await?;
        channel.basic_qos(WINDOW, BasicQosOptions::default()).await?;
        let mut arguments = FieldTable::default();
        arguments.insert("x-priority".into(), AMQPValue::LongInt(PRIORITY));
        let deliveries =
            connection.consume(&channel, from.clone(), ShortString::default(), arguments).await?.peekable();
        Ok(Self {
            channel,
            publisher,
            deliveries,
            from,
            to,
            under_way: FuturesOrdered::new(),
            settled: None,
            waiting: 0,
            moved: 0,
            frame_max: connection.frame_max(),
        })
    }

    async fn run(&mut self, stop: &CancellationToken) -> Result<u64, MoveFault> {
        let mut last = Instant::now();
        loop {
            tokio::select! {
                Some((tag, confirmed)) = self.under_way.next() => {
                    self.handle_confirm(tag, confirmed?).await?;
                    last = Instant::now();
                }
                delivery = timeout(QUIET, self.deliveries.next()) => match delivery {
                    Ok(Some(delivery)) => self.publish(delivery?).await?,
                    Ok(None) => break,
                    Err(_) if !self.is_connected() => return Err(MoveFault::Lost),
                    Err(_) if last.elapsed() > PATIENCE => return Err(MoveFault::Stalled),
                    Err(_) if self.under_way.is_empty() && self.is_queue_empty().await? => break,
                    Err(_) => {}
                },
                () = stop.cancelled() => break,
            }
        }
        self.await_confirms().await?;
        Ok(self.moved)
    }

    /// Waits for outstanding confirms while the connection is open: if it is lost, the consumer ends without an
    /// error and the confirms never arrive.
    async fn await_confirms(&mut self) -> Result<(), MoveFault> {
        while let Some((tag, confirmation)) = self.next_confirmed().await? {
            self.handle_confirm(tag, confirmation).await?;
        }
        if self.is_connected() { Ok(()) } else { Err(MoveFault::Lost) }
    }

    fn is_connected(&self) -> bool {
        self.channel.status().connected() && self.publisher.status().connected()
    }

    async fn next_confirmed(&mut self) -> Result<Option<(u64, Confirmation)>, MoveFault> {
        let begun = Instant::now();
        loop {
            match timeout(QUIET, skipping(&mut self.deliveries, self.under_way.next())).await {
                Ok(Some((tag, confirmed))) => return Ok(Some((tag, confirmed?))),
                Ok(None) => return Ok(None),
                Err(_) if !self.is_connected() => return Err(MoveFault::Lost),
                Err(_) if begun.elapsed() > PATIENCE => return Err(MoveFault::Stalled),
                Err(_) => {}
            }
        }
    }

    /// The target may accept messages published after a refused one. Acknowledging these one by one avoids duplicates.
    async fn acknowledge_after_refusal(&mut self) -> Result<(), MoveFault> {
        while let Some((tag, confirmation)) = self.next_confirmed().await? {
            match confirmation {
                Confirmation::Ack(None) => {
                    self.moved += 1;
                    self.channel.basic_ack(tag, BasicAckOptions::default()).await?;
                }
                Confirmation::Nack(None) => {}
                // The confirm can't be assigned to a message.
                _ => break,
            }
        }
        Ok(())
    }

    async fn publish(&mut self, delivery: Delivery) -> Result<(), MoveFault> {
        let tag = delivery.delivery_tag;
        let properties = relocate(convert::properties(&delivery.properties));
        if size::header_frame(&properties) > self.frame_max as usize {
            return Err(MoveFault::TooLong);
        }
        let properties = convert::to_properties(properties).map_err(|_| MoveFault::TooLong)?;
        let to = convert::short(self.to.to_owned()).map_err(|_| MoveFault::TooLong)?;
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        let publish =
            self.publisher.basic_publish(ShortString::default(), to, options, &delivery.data, properties);
        let confirm = timeout(PATIENCE, publish).await.map_err(|_| MoveFault::Stalled)??;
        self.under_way.push_back(Box::pin(async move { (tag, confirm.await) }));
        Ok(())
    }

    /// Acknowledges confirmed messages in batches. A nack or a return ends the attempt. lapin may attach a returned
    /// message to the confirm of another, so nothing after a return is acknowledged.
    async fn handle_confirm(&mut self, tag: u64, confirmation: Confirmation) -> Result<(), MoveFault> {
        match confirmation {
            Confirmation::Ack(None) => {}
            Confirmation::Nack(None) => {
                self.acknowledge().await?;
                self.acknowledge_after_refusal().await?;
                return Err(MoveFault::NotTaken);
            }
            _ => {
                self.acknowledge().await?;
                return Err(MoveFault::NotTaken);
            }
        }
        self.settled = Some(tag);
        self.waiting += 1;
        self.moved += 1;
        if self.waiting >= TOGETHER || self.under_way.is_empty() {
            self.acknowledge().await?;
        }
        Ok(())
    }

    async fn acknowledge(&mut self) -> lapin::Result<()> {
        self.waiting = 0;
        let Some(tag) = self.settled.take() else { return Ok(()) };
        self.channel.basic_ack(tag, BasicAckOptions { multiple: true }).await
    }

    /// Whether no message is ready; also false if a message arrives first, or the queue's leader reports no count.
    async fn is_queue_empty(&mut self) -> lapin::Result<bool> {
        let count = timeout(REQUEST_TIMEOUT, amqp::count(&self.channel, self.from.clone()));
        let arrival = Pin::new(&mut self.deliveries).peek();
        tokio::select! {
            biased;
            _ = arrival => Ok(false),
            counted = count => counted.map_or(Ok(false), |counted| Ok(counted?.ready == 0)),
        }
    }
}
