//! The publishing connection: mandatory, confirmed, many under way at once.
//!
//! One task publishes and takes confirms, in turns: a confirm is evaluated only while every
//! publish before it is known (see `confirms`). What a blocked connection does not take waits
//! in the client.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::LINGER;
use super::confirms::{Confirms, PendingPublishes, PublishResult, REPLAY_ID};
use super::convert::{self, TooLong};
use super::largest::MessageSizeLimit;
use super::return_exchange::ReturnExchange;
use super::session::SessionSignal;
use crate::broker::amqp;
use crate::replay::engine::Tag;
use crate::replay::message::{HeaderValue, Outgoing};

/// How long the reason of a closed channel may take to reach what was under way.
const REASON: Duration = Duration::from_secs(1);

/// Publishes that are taken over at once.
const AT_ONCE: usize = 256;
/// With so many under way, one confirm more or less waits for others.
const MANY: usize = 64;

/// A message as it is published, kept until its result is known.
#[derive(Debug)]
pub(super) struct OutgoingPublish {
    exchange: ShortString,
    routing_key: ShortString,
    properties: BasicProperties,
    body: Vec<u8>,
    pub(super) id: String,
}

impl OutgoingPublish {
    /// Packs a message.
    ///
    /// # Errors
    /// [`TooLong`] where it fits no frame, or has no replay id to match a return by.
    pub(super) fn pack(message: Outgoing) -> Result<Self, TooLong> {
        let id =
            message.properties.header(REPLAY_ID).and_then(HeaderValue::as_text).ok_or(TooLong)?.to_owned();
        Ok(Self {
            exchange: convert::short(message.exchange)?,
            routing_key: convert::short(message.routing_key)?,
            properties: convert::to_properties(message.properties)?,
            body: message.body,
            id,
        })
    }
}

/// What became of publishes.
#[derive(Debug)]
pub(super) enum Published {
    Confirmed(Tag),
    Returned(Tag),
    /// With the message, to be published again.
    Refused(Tag, Arc<OutgoingPublish>),
}

/// Opens the channel and publishes its input until `parcels` ends or the channel is closed.
pub(super) struct Publisher {
    channel: Arc<Channel>,
    confirms: Confirms,
    results: PendingPublishes,
    publishes: HashMap<u64, Sent>,
    last: u64,
    largest: MessageSizeLimit,
    return_exchange: Option<ReturnExchange>,
}

/// A message whose confirm is due.
struct Sent {
    tag: Tag,
    outgoing: Arc<OutgoingPublish>,
    /// Whether it went through the return exchange.
    keeps_key: bool,
}

impl Publisher {
    pub(super) async fn open(
        connection: &Connection,
        largest: MessageSizeLimit,
        return_exchange: Option<ReturnExchange>,
    ) -> lapin::Result<Self> {
        let channel = connection.create_channel().await?;
        channel.confirm_select(ConfirmSelectOptions::default()).await?;
        Ok(Self {
            channel: Arc::new(channel),
            confirms: Confirms::default(),
            results: PendingPublishes::default(),
            publishes: HashMap::new(),
            last: 0,
            largest,
            return_exchange,
        })
    }

    /// Runs until the input channel is closed.
    ///
    /// # Errors
    /// Where the channel or its connection is gone; what was under way may have arrived.
    pub(super) async fn run(
        mut self,
        publishes: mpsc::Receiver<(Tag, Arc<OutgoingPublish>)>,
        session: u32,
        signals: mpsc::Sender<(u32, SessionSignal)>,
    ) -> lapin::Result<()> {
        let error = match self.work(publishes, session, signals).await {
            Ok(()) => return Ok(()),
            Err(error) => error,
        };
        let error = self.reason(error).await;
        self.largest.learn(&error);
        Err(error)
    }

    /// Why the channel is gone: a publish meets a closed channel only, what was under way gets
    /// the broker's own words.
    async fn reason(&mut self, error: lapin::Error) -> lapin::Error {
        let words = async {
            while !self.confirms.is_empty() {
                match self.confirms.take() {
                    Err(error) if amqp::reply(&error).is_some() => return Some(error),
                    Err(_) => {}
                    Ok(_) => self.confirms.wait_for_confirm().await,
                }
            }
            None
        };
        match amqp::reply(&error) {
            Some(_) => error,
            None => timeout(REASON, words).await.ok().flatten().unwrap_or(error),
        }
    }

    async fn work(
        &mut self,
        mut publishes: mpsc::Receiver<(Tag, Arc<OutgoingPublish>)>,
        session: u32,
        signals: mpsc::Sender<(u32, SessionSignal)>,
    ) -> lapin::Result<()> {
        let mut batch = Vec::with_capacity(AT_ONCE);
        loop {
            tokio::select! {
                () = self.confirms.wait_for_confirm() => {}
                count = publishes.recv_many(&mut batch, AT_ONCE) => {
                    if count == 0 {
                        return Ok(());
                    }
                }
            }
            while let Some(outgoing) = room(&batch).then(|| publishes.try_recv().ok()).flatten() {
                batch.push(outgoing);
            }
            self.publish(&mut batch);
            let settled = self.handle_confirms()?;
            if !settled.is_empty()
                && signals.send((session, SessionSignal::Published(settled))).await.is_err()
            {
                return Ok(());
            }
            if self.publishes.len() >= MANY {
                sleep(LINGER).await;
            }
        }
    }

    fn handle_confirms(&mut self) -> lapin::Result<Vec<Published>> {
        let came = self.confirms.take()?;
        let results = if came.is_empty() { Vec::new() } else { self.results.handle_confirms(came) };
        let settled = results.into_iter().filter_map(|(number, result)| {
            let Sent { tag, outgoing, keeps_key } = self.publishes.remove(&number)?;
            Some(match (result, &self.return_exchange) {
                // It leads nowhere: once more, past it.
                (PublishResult::Returned, Some(exchange)) if keeps_key => {
                    exchange.give_up();
                    Published::Refused(tag, outgoing)
                }
                (PublishResult::Confirmed, _) => Published::Confirmed(tag),
                (PublishResult::Returned, _) => Published::Returned(tag),
                (PublishResult::Refused, _) => Published::Refused(tag, outgoing),
            })
        });
        Ok(settled.collect())
    }

    /// Adds publishes to those in flight; the client gets them, in this order, at the next poll for confirms.
    fn publish(&mut self, batch: &mut Vec<(Tag, Arc<OutgoingPublish>)>) {
        for (tag, outgoing) in batch.drain(..) {
            self.last += 1;
            self.results.add(self.last, outgoing.id.clone());
            let exchange = self.return_exchange.as_ref();
            let keeps_key = exchange.is_some_and(|exchange| exchange.carries(&outgoing.exchange));
            let detour = exchange.and_then(|exchange| exchange.detour(&outgoing.exchange));
            let address = detour.unwrap_or_else(|| (outgoing.exchange.clone(), outgoing.routing_key.clone()));
            self.confirms.add(self.last, publish(Arc::clone(&self.channel), Arc::clone(&outgoing), address));
            self.publishes.insert(self.last, Sent { tag, outgoing, keeps_key });
        }
    }
}

/// Publishes, and waits for the confirm.
async fn publish(
    channel: Arc<Channel>,
    outgoing: Arc<OutgoingPublish>,
    (exchange, routing_key): (ShortString, ShortString),
) -> lapin::Result<Confirmation> {
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let properties = outgoing.properties.clone();
    channel.basic_publish(exchange, routing_key, options, &outgoing.body, properties).await?.await
}

fn room(batch: &[(Tag, Arc<OutgoingPublish>)]) -> bool {
    batch.len() < AT_ONCE
}
