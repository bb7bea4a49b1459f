//! Opens sessions and takes the lock, with retries. Closes them and releases the lock in the background.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use redrive_brokers::interface::{BrokerError, ScanError, SessionOutput, Transfer, TransferSession};
use tokio::time::sleep;

const FIRST_DELAY: Duration = Duration::from_millis(500);
const MAX_DELAY: Duration = Duration::from_secs(5);
/// How long a run that takes turns waits for the pass of another replay of the same queue.
const TURN_LOCK_WAIT: Duration = Duration::from_secs(30);
/// How long it waits for missing messages. The other replay may have moved them, and they are then missing in
/// every pass.
const TURN_REQUEUE_WAIT: Duration = Duration::from_secs(1);

/// How long the broker may take to requeue the messages of a lost session.
const REQUEUE_WAIT: Duration = Duration::from_secs(10);

#[derive(Clone)]
pub(super) struct OpenSession {
    /// Tells its events from those of earlier sessions.
    pub(super) number: u32,
    pub(super) link: Arc<dyn TransferSession>,
}

pub(super) struct OpenedQueue {
    pub(super) session: OpenSession,
    pub(super) ready: u64,
}

/// The result of an attempt to open the queue.
pub(super) enum OpeningResult {
    Opened(OpenedQueue),
    /// Another attempt follows.
    Retrying(ScanError),
    /// Another attempt with the same credentials is unlikely to succeed.
    Failed(BrokerError),
    /// The run can never continue, for this reason.
    Impossible(String),
}

pub(super) struct SessionOpening {
    /// `None` for a run that opens no pass.
    transfer: Option<Arc<dyn Transfer>>,
    output: SessionOutput,
    takes_turns: bool,
    attempt: Option<BoxFuture<'static, Result<OpenedQueue, ScanError>>>,
    /// The ready messages that the attempt waits for.
    expected: u64,
    delay: Duration,
    /// Completes when earlier sessions have released the lock.
    released: Shared<BoxFuture<'static, ()>>,
    /// Whether the run waits for a lock that is taken. That lock may be its own, until the broker misses three
    /// heartbeats of a lost connection.
    waits_for_lock: bool,
}

impl SessionOpening {
    /// `resumes` is true if an earlier worker has begun the run.
    pub(super) fn new(
        transfer: Option<Arc<dyn Transfer>>,
        output: SessionOutput,
        takes_turns: bool,
        resumes: bool,
    ) -> Self {
        let released = std::future::ready(()).boxed().shared();
        Self {
            transfer,
            output,
            takes_turns,
            attempt: None,
            expected: 0,
            delay: Duration::ZERO,
            released,
            waits_for_lock: resumes,
        }
    }

    /// Starts to open the queue, and reuses `session` if there is one.
    pub(super) fn begin(&mut self, session: Option<OpenSession>, expected: u64) {
        self.expected = expected;
        self.delay = Duration::ZERO;
        self.start_attempt(session);
    }

    fn start_attempt(&mut self, session: Option<OpenSession>) {
        let Some(transfer) = self.transfer.clone() else { return };
        let attempt = OpeningAttempt {
            transfer,
            output: self.output.for_next_session(),
            takes_turns: self.takes_turns,
            expected: self.expected,
        };
        let released = self.released.clone();
        let delay = self.delay;
        let attempt = async move {
            released.await;
            sleep(delay).await;
            attempt.open(session).await
        };
        self.attempt = Some(attempt.boxed());
    }

    /// Waits for the end of the current attempt. Safe to cancel.
    pub(super) async fn next(&mut self) -> OpeningResult {
        let Some(attempt) = &mut self.attempt else { return std::future::pending().await };
        let result = attempt.await;
        self.attempt = None;
        let error = match result {
            Ok(opened) => {
                self.waits_for_lock = true;
                return OpeningResult::Opened(opened);
            }
            Err(ScanError::Broker(error)) if !self.is_retried(&error) => return OpeningResult::Failed(error),
            Err(ScanError::Failed(why)) => return OpeningResult::Impossible(why),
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
            error => error.is_transient(),
        }
    }

    pub(super) fn close(&mut self, session: OpenSession) {
        self.release_with(async move { session.link.close().await });
    }

    pub(super) fn unlock(&mut self, session: &OpenSession) {
        let link = session.link.clone();
        self.release_with(async move { link.unlock().await });
    }

    fn release_with(&mut self, release: impl Future<Output = ()> + Send + 'static) {
        let task = tokio::spawn(self.released.clone().then(|()| release));
        self.released = task.map(drop).boxed().shared();
    }

    pub(super) fn released(&self) -> Shared<BoxFuture<'static, ()>> {
        self.released.clone()
    }

    /// Cancels the current attempt. The future completes when all closed sessions have ended.
    pub(super) fn finish(&mut self) -> Shared<BoxFuture<'static, ()>> {
        self.attempt = None;
        self.released()
    }
}

/// Takes the lock that a session has released, however long another reader keeps it.
pub(super) async fn lock_again(session: &dyn TransferSession) -> Result<(), ScanError> {
    loop {
        match session.lock(MAX_DELAY).await {
            Err(ScanError::Broker(BrokerError::InUse { .. })) => sleep(FIRST_DELAY).await,
            locked => return locked,
        }
    }
}

/// One attempt to connect, take the lock and count the queue.
struct OpeningAttempt {
    transfer: Arc<dyn Transfer>,
    output: SessionOutput,
    takes_turns: bool,
    expected: u64,
}

impl OpeningAttempt {
    async fn open(self, session: Option<OpenSession>) -> Result<OpenedQueue, ScanError> {
        let number = self.output.number;
        let follows_loss = session.is_none() && number > 1;
        let session = match session {
            Some(session) => session,
            None => OpenSession { number, link: self.transfer.connect(self.output).await? },
        };
        let lock_wait = if self.takes_turns { TURN_LOCK_WAIT } else { Duration::ZERO };
        let requeue_wait = if self.takes_turns && !follows_loss { TURN_REQUEUE_WAIT } else { REQUEUE_WAIT };
        let count = async {
            session.link.lock(lock_wait).await?;
            Ok(session.link.count_ready(self.expected, requeue_wait).await?)
        };
        match count.await {
            Ok(ready) => Ok(OpenedQueue { session, ready }),
            Err(error) => {
                session.link.close().await;
                Err(error)
            }
        }
    }
}
