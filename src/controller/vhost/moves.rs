//! Background tasks that move messages from one queue to another.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::Arc;
use std::time::{Duration, Instant};

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::moving::{MoveError, move_all};
use redrive_brokers::rabbitmq::{Endpoint, moving};
use redrive_topology::change_list::{Blocked, BlockedBy, Move};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// The maximum number of concurrent moves of one vhost worker.
const AT_ONCE: usize = 4;

/// The time after its last request from which a move counts as ended, and its consumer no longer as Redrive's.
const LATE: Duration = Duration::from_secs(30);

/// The time that running moves get to settle their messages when the worker ends.
const GRACE: Duration = Duration::from_secs(5);

/// The state of the moves that a reconciliation has requested.
#[derive(Clone, Debug, Default)]
pub(crate) struct MoveReport {
    /// The moves whose last attempt failed.
    failed: BTreeMap<Move, MoveError>,
    /// The moves whose current attempt has lasted long enough to make progress.
    at_work: BTreeSet<Move>,
}

impl MoveReport {
    /// The error of the first of these moves that is interrupted. Each move is retried at the next poll.
    pub(crate) fn interruption(&self, moves: &[Move]) -> Option<String> {
        let waiting = moves.iter().filter(|moved| !self.at_work.contains(*moved));
        waiting.filter_map(|moved| self.failed.get(moved)).map(ToString::to_string).next()
    }

    /// Moves that fail again until a user changes the queues or permissions.
    pub(crate) fn obstacles(&self, moves: &[Move]) -> Vec<Blocked> {
        let failed = moves.iter().filter_map(|moved| Some((moved, self.failed.get(moved)?)));
        let stopped = failed.filter(|(_, error)| error.is_permanent());
        let blocked = |(Move { from, to }, why): (&Move, &MoveError)| Blocked {
            by: BlockedBy::Missing,
            object: format!("queue {from}"),
            why: format!("its messages can't be moved to {to}: {why}"),
        };
        stopped.map(blocked).collect()
    }
}

/// The moves of one vhost worker.
pub(super) struct Moves {
    running: JoinSet<(Move, Option<MoveError>)>,
    /// The cancellation token and start time of each running move.
    under_way: BTreeMap<Move, (CancellationToken, Instant)>,
    /// The time of the last request for a move, by source queue.
    seen: BTreeMap<String, Instant>,
    /// The moves whose last attempt failed.
    failed: BTreeMap<Move, MoveError>,
    stop: CancellationToken,
}

impl Moves {
    /// Creates an empty set. `shutdown` ends its moves without duplicating messages.
    pub(super) fn new(shutdown: &CancellationToken) -> Self {
        Self {
            running: JoinSet::new(),
            under_way: BTreeMap::new(),
            seen: BTreeMap::new(),
            failed: BTreeMap::new(),
            stop: shutdown.child_token(),
        }
    }

    /// Starts the moves that are not running, each until its token is cancelled. A failed move is started again at the
    /// next poll. After an edit is reverted, messages move back, so the move in the opposite direction is stopped
    /// first.
    pub(super) fn start(
        &mut self,
        moves: BTreeMap<Move, CancellationToken>,
        endpoint: &Arc<Endpoint>,
        guard: &AddressGuard,
        vhost: &str,
    ) {
        self.collect_ended();
        self.forget_old();
        for (moved, pipeline) in moves {
            self.seen.insert(moved.from.clone(), Instant::now());
            let opposite = self.under_way.iter().filter(|(running, _)| running.to == moved.from);
            let opposite = opposite.map(|(_, (stop, _))| stop.cancel()).count();
            if opposite > 0 || self.running.len() >= AT_ONCE || self.under_way.contains_key(&moved) {
                continue;
            }
            let endpoint = Arc::clone(endpoint);
            let guard = guard.clone();
            let vhost = vhost.to_owned();
            let stop = self.stop.child_token();
            self.under_way.insert(moved.clone(), (stop.clone(), Instant::now()));
            self.running.spawn(async move {
                let result = tokio::select! {
                    result = move_all(&endpoint, &guard, &vhost, &moved, &stop) => result,
                    // After the cancellation, `move_all` settles the messages in flight and returns.
                    never = async { pipeline.cancelled().await; stop.cancel(); pending().await } => never,
                };
                match result {
                    Ok(count) => {
                        tracing::info!(vhost, from = moved.from, to = moved.to, count, "moved");
                        (moved, None)
                    }
                    Err(error) => {
                        tracing::warn!(vhost, from = moved.from, to = moved.to, %error, "not moved yet");
                        (moved, Some(error))
                    }
                }
            });
        }
    }

    /// Forgets the failures of moves that no reconciliation has asked for lately: a later migration may need the same
    /// moves, and has not tried them yet.
    fn forget_old(&mut self) {
        self.seen.retain(|_, seen| seen.elapsed() < LATE);
        self.failed.retain(|moved, _| self.seen.contains_key(&moved.from));
    }

    /// Records the results of the moves that have ended.
    pub(super) fn collect_ended(&mut self) {
        while let Some(ended) = self.running.try_join_next() {
            match ended {
                Ok((ended, error)) => self.ended(ended, error),
                // A task has panicked, and it is unknown which move it ran.
                Err(_) if self.running.is_empty() => self.under_way.clear(),
                Err(_) => {}
            }
        }
    }

    fn ended(&mut self, ended: Move, error: Option<MoveError>) {
        self.under_way.remove(&ended);
        match error.filter(|error| !error.is_source_gone()) {
            Some(error) => drop(self.failed.insert(ended, error)),
            None => drop(self.failed.remove(&ended)),
        }
    }

    pub(super) fn report(&self, moves: &[Move]) -> MoveReport {
        let failed = moves.iter().filter_map(|moved| Some((moved.clone(), self.failed.get(moved)?.clone())));
        let is_at_work = |moved: &&Move| {
            self.under_way.get(moved).is_some_and(|(_, began)| began.elapsed() > moving::PATIENCE)
        };
        MoveReport { failed: failed.collect(), at_work: moves.iter().filter(is_at_work).cloned().collect() }
    }

    /// Whether messages are moved from this queue, or were a moment ago: the broker reports a
    /// consumer some seconds late.
    pub(super) fn consumes_from(&self, queue: &str) -> bool {
        let is_under_way = self.under_way.keys().any(|moved| moved.from == queue);
        is_under_way || self.seen.get(queue).is_some_and(|seen| seen.elapsed() < LATE)
    }

    /// Stops all moves, each after its published messages are settled.
    pub(super) async fn finish(mut self) {
        self.stop.cancel();
        let ended = async { while self.running.join_next().await.is_some() {} };
        if tokio::time::timeout(GRACE, ended).await.is_err() {
            tracing::warn!(
                "a move did not end in time: the last messages that it published may be duplicated"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use redrive_brokers::interface::{BrokerError, ReplyCode};

    use super::*;

    fn refused() -> MoveError {
        let code = Some(ReplyCode::Amqp(541));
        MoveError::Broker(BrokerError::Refused { action: String::new(), code, reason: String::new() })
    }

    fn deleted() -> MoveError {
        MoveError::Broker(BrokerError::DeletedInUse { action: String::new(), reason: String::new() })
    }

    #[test]
    fn a_failure_is_forgotten_once_no_reconciliation_asks_for_the_move() {
        let mut moves = Moves::new(&CancellationToken::new());
        let moved = Move { from: "a".to_owned(), to: "b".to_owned() };
        let is_reported = |moves: &Moves| !moves.report(std::slice::from_ref(&moved)).failed.is_empty();
        moves.seen.insert(moved.from.clone(), Instant::now());
        moves.ended(moved.clone(), Some(refused()));
        moves.forget_old();
        assert!(is_reported(&moves));
        moves.seen.clear();
        moves.forget_old();
        assert!(!is_reported(&moves), "another migration has not tried it yet");

        moves.ended(moved.clone(), Some(deleted()));
        assert!(!is_reported(&moves), "the queue was deleted, so that nothing is left to move");
    }
}
