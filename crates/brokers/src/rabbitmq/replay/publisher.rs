//! The publishing connection: mandatory publishes with confirms, many in flight.
//!
//! One task alternates between publishing and handling confirms, because a confirm can be evaluated only if every
//! earlier publish is known (see `confirms`). While the connection is blocked, lapin buffers the publishes.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::ShortString;
use lapin::{Channel, Confirmation, Connection};
use redrive_replay::engine::Tag;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::confirms::{Confirms, PendingPublishes, PublishResult};
use super::reader::BATCH_DELAY;
use super::replay_exchange::ReplayExchange;
use super::size_limit::MessageSizeLimit;
use super::target_watch::TargetWatch;
use crate::interface::{PendingPublish, Published, SessionOutput, SessionSignal};
use crate::rabbitmq::{amqp, convert};

/// How long to wait for an unconfirmed publish to report why the channel was closed.
const CLOSE_REASON_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum number of publishes that are taken from the input at a time.
const MAX_BATCH: usize = 256;
/// With this many unconfirmed publishes, confirms are handled in batches.
const BATCH_DELAY_FROM: usize = 64;

/// Opens the channel and publishes its input until that ends or the channel is closed.
pub(super) struct Publisher {
    channel: Arc<Channel>,
    confirms: Confirms,
    results: PendingPublishes,
    publishes: HashMap<u64, Sent>,
    last: u64,
    size_limit: MessageSizeLimit,
    replay_exchange: Option<ReplayExchange>,
    target: Option<TargetWatch>,
}

/// An unconfirmed publish.
struct Sent {
    tag: Tag,
    outgoing: Arc<PendingPublish>,
    /// Whether it went through the replay exchange.
    keeps_key: bool,
}

impl Publisher {
    pub(super) async fn open(
        connection: &Connection,
        size_limit: MessageSizeLimit,
        replay_exchange: Option<ReplayExchange>,
        target: Option<TargetWatch>,
    ) -> lapin::Result<Self> {
        let channel = amqp::open_channel(connection).await?;
        channel.confirm_select(ConfirmSelectOptions::default()).await?;
        Ok(Self {
            channel: Arc::new(channel),
            confirms: Confirms::default(),
            results: PendingPublishes::default(),
            publishes: HashMap::new(),
            last: 0,
            size_limit,
            replay_exchange,
            target,
        })
    }

    /// Runs until the input channel is closed.
    ///
    /// # Errors
    /// If the channel or its connection is closed. Unconfirmed messages may have reached the target.
    pub(super) async fn run(
        mut self,
        publishes: mpsc::Receiver<(Tag, Arc<PendingPublish>)>,
        output: &SessionOutput,
    ) -> lapin::Result<()> {
        let error = match self.work(publishes, output).await {
            Ok(()) => return Ok(()),
            Err(error) => error,
        };
        let error = self.reason(error).await;
        self.size_limit.learn(&error);
        Err(error)
    }

    /// Why the channel was closed. Only the unconfirmed publishes get the broker's reply.
    async fn reason(&mut self, error: lapin::Error) -> lapin::Error {
        let reply = async {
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
            None => timeout(CLOSE_REASON_TIMEOUT, reply).await.ok().flatten().unwrap_or(error),
        }
    }

    async fn work(
        &mut self,
        mut publishes: mpsc::Receiver<(Tag, Arc<PendingPublish>)>,
        output: &SessionOutput,
    ) -> lapin::Result<()> {
        let mut batch = Vec::with_capacity(MAX_BATCH);
        loop {
            tokio::select! {
                () = self.confirms.wait_for_confirm() => {}
                count = publishes.recv_many(&mut batch, MAX_BATCH) => {
                    if count == 0 {
                        return Ok(());
                    }
                }
            }
            while let Some(outgoing) = room(&batch).then(|| publishes.try_recv().ok()).flatten() {
                batch.push(outgoing);
            }
            self.publish(&mut batch);
            let settled = self.handle_confirms().await?;
            if !settled.is_empty() && output.signal(SessionSignal::Published(settled)).await.is_err() {
                return Ok(());
            }
            if self.publishes.len() >= BATCH_DELAY_FROM {
                sleep(BATCH_DELAY).await;
            }
        }
    }

    async fn handle_confirms(&mut self) -> lapin::Result<Vec<Published>> {
        let came = self.confirms.take()?;
        let results = if came.is_empty() { Vec::new() } else { self.results.handle_confirms(came) };
        let has_refusal = results.iter().any(|(_, result)| matches!(result, PublishResult::Refused));
        let is_in_doubt = match &self.target {
            Some(target) if has_refusal => target.may_deliver_refused().await,
            _ => false,
        };
        let settled = results.into_iter().filter_map(|(number, result)| {
            let Sent { tag, outgoing, keeps_key } = self.publishes.remove(&number)?;
            Some(match (result, &self.replay_exchange) {
                // The exchange has lost its binding: the next attempt bypasses it.
                (PublishResult::Unroutable, Some(exchange)) if keeps_key => {
                    exchange.give_up();
                    Published::Refused(tag, outgoing)
                }
                (PublishResult::Confirmed, _) => Published::Confirmed(tag),
                (PublishResult::Unroutable, _) => Published::Unroutable(tag),
                (PublishResult::Refused, _) if is_in_doubt => Published::InDoubt(tag, outgoing),
                (PublishResult::Refused, _) => Published::Refused(tag, outgoing),
            })
        });
        Ok(settled.collect())
    }

    /// Adds publishes to those in flight; lapin gets them, in this order, at the next poll for confirms.
    fn publish(&mut self, batch: &mut Vec<(Tag, Arc<PendingPublish>)>) {
        for (tag, outgoing) in batch.drain(..) {
            self.last += 1;
            self.results.add(self.last, outgoing.replay_id.clone());
            let exchange = self.replay_exchange.as_ref();
            let keeps_key = exchange.is_some_and(|exchange| exchange.carries(&outgoing.message.exchange));
            let detour = exchange.and_then(|exchange| exchange.detour(&outgoing.message.exchange));
            self.confirms.add(self.last, publish(Arc::clone(&self.channel), Arc::clone(&outgoing), detour));
            self.publishes.insert(self.last, Sent { tag, outgoing, keeps_key });
        }
    }
}

/// Publishes, and waits for the confirm. With `detour`, the message goes to that queue through the default exchange.
async fn publish(
    channel: Arc<Channel>,
    outgoing: Arc<PendingPublish>,
    detour: Option<ShortString>,
) -> lapin::Result<Confirmation> {
    let message = &outgoing.message;
    let short = |text: &String| convert::short(text.clone()).map_err(amqp::too_long);
    let exchange = if detour.is_some() { ShortString::default() } else { short(&message.exchange)? };
    let routing_key = detour.map_or_else(|| short(&message.routing_key), Ok)?;
    let properties = convert::copy_properties(&message.properties).map_err(amqp::too_long)?;
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    channel.basic_publish(exchange, routing_key, options, &message.body, properties).await?.await
}

fn room(batch: &[(Tag, Arc<PendingPublish>)]) -> bool {
    batch.len() < MAX_BATCH
}
