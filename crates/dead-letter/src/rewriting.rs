//! The settings with which a move rewrites messages.

/// What happens to a moved message that fails again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureHandling {
    /// It returns directly to the dead-letter queue.
    DeadLetter,
    /// It goes through all retries again.
    Retry,
}

/// A header by which consumers recognise a message that they have seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdempotencyHeader {
    /// Its name.
    pub header: String,
    /// Whether messages that lack it get it.
    pub generate: bool,
}

/// How moved messages are rewritten.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rewriting {
    /// The replay as `namespace/name`, kept in a header.
    pub request: String,
    /// The pipeline's work queue. The headers of a replay apply only in its pipeline.
    pub work_queue: String,
    /// The resource's UID, part of each replay id.
    pub run: String,
    /// What happens to a message that fails again.
    pub on_failure: FailureHandling,
    /// Whether a message keeps its own time to live.
    pub keep_expiration: bool,
    /// The idempotency header, if consumers use one.
    pub idempotency: Option<IdempotencyHeader>,
    /// How often one message may be replayed.
    pub max_replays: u32,
    /// The queue for messages replayed too often; without it they are left in the replayed queue.
    pub replay_limit_queue: Option<String>,
}
