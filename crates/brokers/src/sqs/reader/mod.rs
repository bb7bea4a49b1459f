//! Receives each message of a queue once, with concurrent long polls, and finds out what it has not seen.

mod pace;
mod unseen;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use redrive_dead_letter::message::{Message, size};
use redrive_dead_letter::sqs::format::Arn;
use redrive_dead_letter::sqs::format::queue_settings::{QueueCounts, QueueSettings};
use redrive_replay::inspection::coverage::LeaseGap;
use tokio::sync::watch;
use tokio::time::Instant;

use self::pace::PollPace;
use super::client::{MAX_BATCH_ENTRIES, SqsClient};
use super::leases::{LEASE, Leases, PollResult};
use crate::interface::{BrokerError, ScanError};

/// SQS hides about 120,000 messages of a queue, and then answers long polls as if it were empty.
pub(super) const MAX_LEASES: u64 = 100_000;

/// How long a read of the queue's settings permits receives.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

pub(super) enum ReadStep {
    /// Messages of one group are in their order.
    Messages(Vec<Message>),
    /// The reader begins to wait for hidden messages, for at most one lease.
    Waiting,
    /// The reader holds as many messages as it may.
    Full,
    Drained(Vec<LeaseGap>),
}

#[derive(Clone, Copy)]
struct PollRequest {
    max: u64,
    /// The reader's `acknowledged` when the poll began.
    acknowledged: u64,
}

pub(super) struct Reader {
    leases: Arc<Leases>,
    arn: Arn,
    pub(super) settings: QueueSettings,
    checked_at: Instant,
    capacity: u64,
    pace: PollPace,
    polls: FuturesUnordered<BoxFuture<'static, (PollRequest, Result<PollResult, ScanError>)>>,
    /// The messages that the polls in flight may bring.
    requested: u64,
    acknowledgements: watch::Receiver<u64>,
    /// The deletes that preceded the empty polls. Counted only on FIFO queues, where a delete uncovers messages.
    pub(super) acknowledged: u64,
    /// Whether the answer to a receive was lost, so that messages may be hidden without a receipt.
    has_lost_answer: bool,
    /// Since when the reader waits for hidden messages.
    waiting_since: Option<Instant>,
}

/// Why a read could remove messages from this queue.
pub(super) fn read_refusal(queue: &QueueSettings) -> Option<String> {
    queue.redrive_policy.as_ref()?;
    let other =
        queue.dead_letter_queue().map_or("its dead-letter queue".to_owned(), |name| format!("{name:?}"));
    Some(format!(
        "the queue {:?} has a RedrivePolicy, and each read counts as a receive, so SQS would move its messages to \
         {other}: remove the policy, at least until the replay has ended",
        queue.name
    ))
}

pub(super) async fn check_readable(client: &SqsClient, name: &str) -> Result<QueueSettings, ScanError> {
    let queue =
        client.find_queue(name).await?.ok_or_else(|| ScanError::Missing { queue: name.to_owned() })?;
    read_refusal(&queue).map_or(Ok(queue), |why| Err(ScanError::Unsafe(why)))
}

impl Reader {
    /// The reader holds at most `capacity` messages at a time.
    pub(super) async fn start(leases: Arc<Leases>, capacity: u64) -> Result<Self, ScanError> {
        let settings = check_readable(&leases.client, &leases.queue).await?;
        let malformed = || ScanError::Failed(format!("the queue {:?} has a malformed ARN", leases.queue));
        Ok(Self {
            arn: Arn::parse(&settings.arn).ok_or_else(malformed)?,
            pace: PollPace::new(settings.counts.map_or(0, QueueCounts::total)),
            acknowledgements: leases.acknowledged(),
            leases,
            settings,
            checked_at: Instant::now(),
            capacity,
            polls: FuturesUnordered::new(),
            requested: 0,
            acknowledged: 0,
            has_lost_answer: false,
            waiting_since: None,
        })
    }

    /// Polls begin only during this call, so a slow caller slows the read. Safe to cancel.
    pub(super) async fn next(&mut self) -> Result<ReadStep, ScanError> {
        loop {
            if self.checked_at.elapsed() >= CHECK_INTERVAL {
                self.check_queue().await?;
            }
            self.start_polls();
            if !self.polls.is_empty() {
                let messages = self.wait_for_poll().await?;
                if !messages.is_empty() {
                    return Ok(ReadStep::Messages(messages));
                }
            } else if self.pace.concurrency() > 0 || self.leases.count() >= self.capacity {
                return Ok(ReadStep::Full);
            } else if let Some(gaps) = self.find_gaps().await? {
                return Ok(ReadStep::Drained(gaps));
            } else if self.waiting_since.is_none() {
                self.waiting_since = Some(Instant::now());
                return Ok(ReadStep::Waiting);
            }
        }
    }

    /// Continues a drained read, for messages that arrive later.
    pub(super) fn poll_again(&mut self) {
        self.pace.poll_again();
    }

    async fn check_queue(&mut self) -> Result<(), ScanError> {
        self.settings = check_readable(&self.leases.client, &self.leases.queue).await?;
        self.checked_at = Instant::now();
        Ok(())
    }

    fn start_polls(&mut self) {
        let acknowledged = *self.acknowledgements.borrow_and_update();
        let mut wanted = self.pace.concurrency();
        if self.settings.is_fifo && acknowledged > self.acknowledged {
            self.acknowledged = acknowledged;
            self.waiting_since = None;
            self.pace.poll_again();
            // A poll that is already waiting may not get the uncovered messages.
            wanted = self.pace.concurrency().max(self.polls.len() + 1).min(self.pace.max_concurrency());
        }
        let mut room = self.capacity.saturating_sub(self.leases.count() + self.requested);
        while self.polls.len() < wanted && room > 0 {
            let max = usize::try_from(room).unwrap_or(usize::MAX).min(MAX_BATCH_ENTRIES);
            let request = PollRequest { max: max as u64, acknowledged: self.acknowledged };
            room -= request.max;
            self.requested += request.max;
            let poll = self.leases.poll(max).map(move |joined| match joined {
                Ok(result) => (request, result.map_err(ScanError::Broker)),
                Err(_) => (request, Err(ScanError::panicked())),
            });
            self.polls.push(poll.boxed());
        }
    }

    async fn wait_for_poll(&mut self) -> Result<Vec<Message>, ScanError> {
        let began = Instant::now();
        let finished = tokio::select! {
            finished = self.polls.next() => finished,
            _ = self.acknowledgements.changed(), if self.settings.is_fifo => None,
        };
        let Some((request, result)) = finished else { return Ok(Vec::new()) };
        self.requested -= request.max;
        self.pace.on_waited(began.elapsed());
        let result = result.map_err(|error| match error {
            ScanError::Broker(BrokerError::NotFound { .. }) => {
                ScanError::Missing { queue: self.leases.queue.clone() }
            }
            error => error,
        })?;
        self.has_lost_answer |= result.may_hide_others;
        let messages =
            Vec::from_iter(result.messages.into_iter().map(|message| message.into_message(&self.arn)));
        if !result.is_empty {
            let sizes = messages
                .iter()
                .map(|message| message.body.len() + size::without_body(&message.origin, &message.properties));
            self.pace.on_messages(messages.len(), sizes.max());
        } else if request.acknowledged == self.acknowledged {
            self.pace.on_empty();
        }
        Ok(messages)
    }

    /// `None` while it is worth polling on: the leases of a killed reader end, and late counts catch up.
    async fn find_gaps(&mut self) -> Result<Option<Vec<LeaseGap>>, ScanError> {
        if !self.pace.is_empty() {
            return Ok(Some(vec![LeaseGap::Arriving]));
        }
        self.check_queue().await?;
        let QueueSettings { counts, is_fifo, .. } = self.settings;
        let held = self.leases.count_unmoved();
        let gaps = unseen::list_gaps(counts, held, is_fifo);
        let is_count_late = counts.is_some_and(|counts| counts.hidden < held || self.pace.has_seen_none());
        let may_be_hidden = gaps.iter().any(|gap| matches!(gap, LeaseGap::Hidden(_)))
            || self.has_lost_answer && is_count_late;
        if may_be_hidden && self.waiting_since.is_none_or(|since| since.elapsed() < LEASE) {
            self.pace.poll_again();
            return Ok(None);
        }
        Ok(Some(gaps))
    }
}
