//! Opens sessions and takes the lock, with retries. Closes them and releases the lock in the background.

use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use tokio::time::sleep;

use super::lock;
use super::replayed_queue::ReplayedQueue;
use super::session::{Session, SessionSettings};
use crate::brokers::interface::{BrokerError, ScanError};
use crate::brokers::rabbitmq::{Management, amqp};
use crate::topology::read_safety::{ReadFacts, ReaderOptions};

const FIRST_DELAY: Duration = Duration::from_millis(500);
const MAX_DELAY: Duration = Duration::from_secs(5);
/// How long a round waits for the round of another replay of the same queue.
const ROUND_LOCK_WAIT: Duration = Duration::from_secs(30);
/// How long a round waits for missing messages. The other replay may have moved them, and they are then missing in
/// every round.
const ROUND_REQUEUE_WAIT: Duration = Duration::from_secs(1);

/// The result of an attempt to open the queue.
pub(super) enum OpeningResult {
    /// With the number of ready messages.
    Opened(Box<Session>, u64),
    /// Another attempt follows.
    Retrying(ScanError),
    /// Another attempt with the same credentials is unlikely to succeed.
    Failed(BrokerError),
}

pub(super) struct SessionOpening {
    settings: SessionSettings,
    attempt: Option<BoxFuture<'static, Result<(Session, u64), ScanError>>>,
    /// The ready messages that the attempt waits for.
    expected: u64,
    delay: Duration,
    sessions: u32,
    /// Completes when earlier sessions have released the lock.
    released: Shared<BoxFuture<'static, ()>>,
    /// Whether the run waits for a lock that is taken. That lock may be its own, until the broker misses three
    /// heartbeats of a lost connection.
    waits_for_lock: bool,
}

impl SessionOpening {
    /// `resumes` is true if an earlier worker has begun the run.
    pub(super) fn new(settings: SessionSettings, resumes: bool) -> Self {
        let released = std::future::ready(()).boxed().shared();
        Self {
            settings,
            attempt: None,
            expected: 0,
            delay: Duration::ZERO,
            sessions: 0,
            released,
            waits_for_lock: resumes,
        }
    }

    /// Starts to open the queue, and reuses `session` if there is one.
    pub(super) fn begin(&mut self, session: Option<Session>, expected: u64) {
        self.expected = expected;
        self.delay = Duration::ZERO;
        self.start_attempt(session);
    }

    fn start_attempt(&mut self, session: Option<Session>) {
        self.sessions += 1;
        let number = self.sessions;
        let settings = self.settings.clone();
        let expected = self.expected;
        let released = self.released.clone();
        let delay = self.delay;
        let attempt = async move {
            released.await;
            sleep(delay).await;
            open(number, &settings, session, expected).await
        };
        self.attempt = Some(attempt.boxed());
    }

    /// Waits for the end of the current attempt. Safe to cancel.
    pub(super) async fn next(&mut self) -> OpeningResult {
        let Some(attempt) = &mut self.attempt else { return std::future::pending().await };
        let result = attempt.await;
        self.attempt = None;
        let error = match result {
            Ok((session, ready)) => {
                self.waits_for_lock = true;
                return OpeningResult::Opened(Box::new(session), ready);
            }
            Err(ScanError::Broker(error)) if !self.is_retried(&error) => return OpeningResult::Failed(error),
            Err(error) => error,
        };
        self.delay = (self.delay * 2).clamp(FIRST_DELAY, MAX_DELAY);
        tracing::warn!(%error, delay = ?self.delay, "the queue can't be opened: connecting again");
        self.start_attempt(None);
        OpeningResult::Retrying(error)
    }

    fn is_retried(&self, error: &BrokerError) -> bool {
        match error {
            BrokerError::InUse { .. } => self.waits_for_lock,
            BrokerError::NotFound { .. } => false,
            // The node of a classic queue is down.
            BrokerError::Refused { status: amqp::code::NOT_FOUND, .. } => true,
            error => error.is_transient(),
        }
    }

    pub(super) fn close(&mut self, session: Session) {
        self.release_with(session.close());
    }

    pub(super) fn unlock(&mut self, session: &Session) {
        let connection = session.reading();
        let queue = self.settings.from.queue.clone();
        self.release_with(async move { lock::unlock(&connection, &queue).await });
    }

    fn release_with(&mut self, release: impl Future<Output = ()> + Send + 'static) {
        let task = tokio::spawn(self.released.clone().then(|()| release));
        self.released = task.map(drop).boxed().shared();
    }

    pub(super) fn released(&self) -> impl Future<Output = ()> + use<> {
        self.released.clone()
    }

    /// Cancels the current attempt, and waits until all closed sessions have ended.
    pub(super) async fn finish(&mut self) {
        self.attempt = None;
        self.released.clone().await;
    }
}

/// A policy can change between two passes, and the run then waits until it is corrected. Unknown settings and length
/// limits are checked only at the start of a run: a queue that fills up loses less if the run continues.
async fn check_settings(from: &ReplayedQueue, delivery_count: i64) -> Result<(), ScanError> {
    let management = Management::new(&from.endpoint, from.guard.clone())?;
    let facts = management.current_read_facts(&from.vhost, &from.queue).await?.unwrap_or_default();
    let facts = ReadFacts { max_length: None, max_bytes: None, delivery_count, ..facts };
    let refusal = facts.refusal(ReaderOptions { allows_unknown: true, is_periodic: false });
    refusal.map_or(Ok(()), |why| Err(ScanError::Unsafe(why)))
}

async fn open(
    number: u32,
    settings: &SessionSettings,
    session: Option<Session>,
    expected: u64,
) -> Result<(Session, u64), ScanError> {
    let session = match session {
        Some(session) => session,
        None => Session::open(number, settings).await?,
    };
    let from = &settings.from;
    let count = async {
        let lock_wait = if settings.is_round { ROUND_LOCK_WAIT } else { Duration::ZERO };
        lock::acquire_within(&session.reading(), from, lock_wait).await?;
        check_settings(from, settings.delivery_count.get()).await?;
        Ok(match settings.is_round && number == 1 {
            true => session.queue_counter.settled_within(expected, ROUND_REQUEUE_WAIT).await?,
            false => session.queue_counter.settled(expected).await?,
        })
    };
    match count.await {
        Ok(ready) => Ok((session, ready)),
        Err(error) => {
            session.close().await;
            Err(error)
        }
    }
}
