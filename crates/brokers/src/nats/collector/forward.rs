//! Adds the advisories from a subscription to the advisory stream, which misses them while it has no leader.
//!
//! All advisories are forwarded, as the lines of a few messages. The ledger identifies the repeats.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use redrive_dead_letter::nats::format::desired::forwarding_subject;
use redrive_dead_letter::nats::format::{NatsHeaders, NewStreamMessage};
use tokio::sync::Notify;

use crate::interface::BrokerError;
use crate::nats::client::NatsErrorKind;
use crate::nats::streams::snapshot::PipelineStreams;

const MAX_BUFFERED_BYTES: usize = 12 << 20;
const MAX_MESSAGE_BYTES: usize = 32 << 10;
/// Advisories accumulate for this time, so that a batch is worth its ledger entry.
const FORWARD_INTERVAL: Duration = Duration::from_millis(250);
const RESUBSCRIBE_DELAY: Duration = Duration::from_millis(250);
const REFUSAL_DELAY: Duration = Duration::from_secs(30);

/// Bodies with one advisory on each line.
#[derive(Default)]
pub(super) struct AdvisoryBuffer {
    bodies: VecDeque<Vec<u8>>,
    bytes: usize,
}

impl AdvisoryBuffer {
    /// A full buffer drops the advisory.
    pub(super) fn push(&mut self, advisory: &[u8], max_payload: usize) {
        if self.bytes + advisory.len() >= MAX_BUFFERED_BYTES {
            return;
        }
        self.bytes += advisory.len();
        match self.bodies.back_mut() {
            Some(body) if body.len() + advisory.len() < MAX_MESSAGE_BYTES.min(max_payload) => {
                body.reserve_exact(MAX_MESSAGE_BYTES - body.len());
                body.push(b'\n');
                body.extend_from_slice(advisory);
                self.bytes += 1;
            }
            _ => self.bodies.push_back(advisory.to_vec()),
        }
    }

    pub(super) fn pop(&mut self) -> Option<Vec<u8>> {
        self.bodies.pop_front().inspect(|body| self.bytes -= body.len())
    }
}

pub(super) async fn publish_advisories(
    streams: PipelineStreams<'_>,
    body: Vec<u8>,
) -> Result<(), BrokerError> {
    let message =
        NewStreamMessage { subject: forwarding_subject(streams.name), headers: NatsHeaders::default(), body };
    match streams.writer()?.publish(&message).await {
        // The server's own advisory can exceed `max_payload`. It must not block the others.
        Err(error) if error.kind != NatsErrorKind::TooLarge => Err(error.into()),
        _ => Ok(()),
    }
}

#[derive(Default)]
struct ForwarderState {
    buffer: AdvisoryBuffer,
    subscribe_error: Option<BrokerError>,
    publish_error: Option<BrokerError>,
}

#[derive(Default)]
pub(super) struct AdvisoryForwarder {
    state: Mutex<ForwarderState>,
    received: Notify,
}

impl AdvisoryForwarder {
    fn state(&self) -> MutexGuard<'_, ForwarderState> {
        self.state.lock()
    }

    /// Fails while advisories are not being forwarded.
    pub(super) fn check(&self) -> Result<(), BrokerError> {
        let state = self.state();
        state.subscribe_error.clone().or_else(|| state.publish_error.clone()).map_or(Ok(()), Err)
    }

    /// Runs until it is dropped.
    pub(super) async fn run(&self, streams: PipelineStreams<'_>, forwarded: &Notify) {
        let subscribe = async {
            loop {
                let Err(error) = self.receive(streams).await;
                let delay = if error.is_transient() { RESUBSCRIBE_DELAY } else { REFUSAL_DELAY };
                tracing::debug!(%error, ?delay, "subscribing to the advisories again");
                self.state().subscribe_error = Some(error);
                tokio::time::sleep(delay).await;
            }
        };
        tokio::join!(subscribe, self.forward(streams, forwarded));
    }

    async fn receive(&self, streams: PipelineStreams<'_>) -> Result<Infallible, BrokerError> {
        let client = streams.client;
        let [first, second] = streams.name.advisory_subjects();
        let (mut first, mut second) = tokio::try_join!(client.subscribe(&first), client.subscribe(&second))?;
        let max_payload = client.max_payload().await?;
        self.state().subscribe_error = None;
        loop {
            let delivery = tokio::select! {
                delivery = first.next() => delivery?,
                delivery = second.next() => delivery?,
            };
            self.state().buffer.push(&delivery.body, max_payload);
            self.received.notify_one();
        }
    }

    async fn forward(&self, streams: PipelineStreams<'_>, forwarded: &Notify) {
        loop {
            self.received.notified().await;
            tokio::time::sleep(FORWARD_INTERVAL).await;
            let waiting = self.state().buffer.bodies.len();
            for _ in 0..waiting {
                let Some(body) = self.state().buffer.pop() else { break };
                while let Err(error) = publish_advisories(streams, body.clone()).await {
                    let delay = if error.is_transient() { FORWARD_INTERVAL } else { REFUSAL_DELAY };
                    tracing::debug!(%error, ?delay, "publishing the advisories again");
                    self.state().publish_error = Some(error);
                    tokio::time::sleep(delay).await;
                }
                self.state().publish_error = None;
            }
            forwarded.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffer_is_limited_in_bytes_and_its_bodies_fit_the_server() {
        let mut buffer = AdvisoryBuffer::default();
        for _ in 0..2000 {
            buffer.push(&[b'x'; 10_000], 25_000);
        }
        let sizes: Vec<usize> = std::iter::from_fn(|| buffer.pop()).map(|body| body.len()).collect();
        assert_eq!(sizes.iter().max(), Some(&20_001));
        assert!(sizes.iter().sum::<usize>() <= MAX_BUFFERED_BYTES);
        assert_eq!(buffer.bytes, 0);
    }
}
