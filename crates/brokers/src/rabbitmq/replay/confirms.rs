//! Determines for each publish whether it was confirmed, unroutable or refused.
//!
//! The broker answers an unroutable mandatory publish with `basic.return`, and then confirms it. lapin queues these
//! frames and attaches the first to whichever confirm comes next. So a confirm may carry the `basic.return` of another
//! message, and the confirm of an unroutable message may carry none. Three facts give the right result:
//! - a `basic.return` precedes its own confirm: by then it is attached to a confirm, or still queued;
//! - a confirm without one shows that none is queued;
//! - a confirm with that of another message proves nothing about its own, until a confirm without one, or the last
//!   confirm in flight, has arrived.

use std::collections::{HashMap, VecDeque};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use lapin::Confirmation;
use lapin::message::BasicReturnMessage;
use parking_lot::Mutex;
use redrive_dead_letter::message::HeaderValue;
use tokio::sync::Notify;

use crate::rabbitmq::convert;

/// The header by which a return is matched.
const REPLAY_ID: &str = redrive_dead_letter::rewrite::header::ID;

/// The result of a publish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PublishResult {
    Confirmed,
    Unroutable,
    Refused,
}

/// A confirm as received, with the replay id of the return that it carries, if any.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReceivedConfirm {
    pub(super) number: u64,
    pub(super) acked: bool,
    pub(super) carries: Option<String>,
}

#[derive(Debug)]
struct PendingPublish {
    id: String,
    is_unroutable: bool,
}

/// Publishes whose result is not known yet, by number. Applies the rules in the module's documentation.
#[derive(Debug, Default)]
pub(super) struct PendingPublishes {
    pending: HashMap<u64, PendingPublish>,
    /// Publishes whose confirm carried the `basic.return` of another message.
    unsure: Vec<u64>,
}

impl PendingPublishes {
    pub(super) fn add(&mut self, number: u64, id: String) {
        self.pending.insert(number, PendingPublish { id, is_unroutable: false });
    }

    /// Handles all confirms received so far, in order of arrival.
    pub(super) fn handle_confirms(&mut self, came: Vec<ReceivedConfirm>) -> Vec<(u64, PublishResult)> {
        for id in came.iter().filter_map(|came| came.carries.as_deref()) {
            self.mark_unroutable(id);
        }
        let none_waits = came.iter().any(|came| came.carries.is_none());
        let mut results = Vec::with_capacity(came.len());
        let doubtful = std::mem::take(&mut self.unsure);
        self.unsure = doubtful
            .into_iter()
            .filter(|number| {
                !self.conclude(*number, none_waits.then_some(PublishResult::Confirmed), &mut results)
            })
            .collect();
        for came in came {
            let clean = match (came.acked, came.carries) {
                (false, _) => Some(PublishResult::Refused),
                (true, None) => Some(PublishResult::Confirmed),
                (true, Some(_)) => None,
            };
            if !self.conclude(came.number, clean, &mut results) {
                self.unsure.push(came.number);
            }
        }
        if self.unsure.len() == self.pending.len() {
            for number in std::mem::take(&mut self.unsure) {
                self.conclude(number, Some(PublishResult::Confirmed), &mut results);
            }
        }
        results
    }

    fn conclude(
        &mut self,
        number: u64,
        clean: Option<PublishResult>,
        results: &mut Vec<(u64, PublishResult)>,
    ) -> bool {
        let Some(pending) = self.pending.get(&number) else { return true };
        let result = if pending.is_unroutable { Some(PublishResult::Unroutable) } else { clean };
        if let Some(result) = result {
            self.pending.remove(&number);
            results.push((number, result));
        }
        result.is_some()
    }

    /// Messages with the same replay id are interchangeable, so a return may mark either.
    fn mark_unroutable(&mut self, id: &str) {
        let mut same = self.pending.values_mut().filter(|pending| !pending.is_unroutable && pending.id == id);
        if let Some(pending) = same.next() {
            pending.is_unroutable = true;
        }
    }
}

/// The numbers of the publishes to poll, in the order in which they were added or woken.
#[derive(Default)]
struct PublishNumbers {
    numbers: Mutex<VecDeque<u64>>,
    notify: Notify,
}

impl PublishNumbers {
    fn pop(&self) -> Option<u64> {
        self.numbers.lock().pop_front()
    }

    fn push(&self, number: u64) {
        self.numbers.lock().push_back(number);
        self.notify.notify_one();
    }
}

struct Alarm {
    number: u64,
    woken: Arc<PublishNumbers>,
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        self.woken.push(self.number);
    }
}

/// A future that publishes and resolves to the confirm.
type Publish = Pin<Box<dyn Future<Output = lapin::Result<Confirmation>> + Send>>;

/// The client's outstanding confirms, in order of arrival.
#[derive(Default)]
pub(super) struct Confirms {
    waiting: HashMap<u64, (Publish, Waker)>,
    woken: Arc<PublishNumbers>,
}

impl Confirms {
    /// Adds a publish. The next [`Confirms::take`] starts it, after those added earlier.
    pub(super) fn add(
        &mut self,
        number: u64,
        publish: impl Future<Output = lapin::Result<Confirmation>> + Send + 'static,
    ) {
        let waker: Waker = Arc::new(Alarm { number, woken: Arc::clone(&self.woken) }).into();
        self.waiting.insert(number, (Box::pin(publish), waker));
        self.woken.push(number);
    }

    /// Whether no publish is in flight.
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// All confirms received so far. Any confirm that arrived before one of them is included or was taken earlier.
    ///
    /// # Errors
    /// If the channel is closed, which loses all outstanding confirms.
    pub(super) fn take(&mut self) -> lapin::Result<Vec<ReceivedConfirm>> {
        let mut came = Vec::new();
        while let Some(number) = self.woken.pop() {
            let Some((publish, waker)) = self.waiting.get_mut(&number) else { continue };
            let Poll::Ready(result) = publish.as_mut().poll(&mut Context::from_waker(waker)) else {
                continue;
            };
            self.waiting.remove(&number);
            let confirmation = result?;
            let acked = confirmation.is_ack();
            let carried = confirmation.take_message();
            // A return without an id matches no publish, but still shows that another return may be queued.
            let carries = carried.map(|message| id_of(&message).unwrap_or_default());
            came.push(ReceivedConfirm { number, acked, carries });
        }
        Ok(came)
    }

    /// Waits for a confirm. Returns immediately if [`Confirms::take`] already has publishes to poll.
    pub(super) async fn wait_for_confirm(&mut self) {
        if self.woken.numbers.lock().is_empty() {
            self.woken.notify.notified().await;
        }
    }
}

/// The replay id in a `basic.return`.
pub(super) fn id_of(message: &BasicReturnMessage) -> Option<String> {
    let headers = convert::properties(&message.delivery.properties);
    headers.header(REPLAY_ID).and_then(HeaderValue::as_text).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn came(number: u64, carries: Option<&str>) -> ReceivedConfirm {
        ReceivedConfirm { number, acked: true, carries: carries.map(str::to_owned) }
    }

    fn results(ids: &[(u64, &str)]) -> PendingPublishes {
        let mut results = PendingPublishes::default();
        for (number, id) in ids {
            results.add(*number, (*id).to_owned());
        }
        results
    }

    #[test]
    fn wait_returns_immediately_until_the_confirm_is_taken() {
        let mut confirms = Confirms::default();
        confirms.add(1, std::future::ready(Ok(Confirmation::Ack(None))));
        for _ in 0..2 {
            assert!(futures::FutureExt::now_or_never(confirms.wait_for_confirm()).is_some());
        }
    }

    #[test]
    fn return_attached_to_another_confirm_marks_its_own_message() {
        let mut results = results(&[(1, "a"), (2, "b"), (3, "c")]);
        // The return of "b" was queued when "a" was confirmed.
        assert_eq!(results.handle_confirms(vec![came(1, Some("b"))]), []);
        assert_eq!(
            results.handle_confirms(vec![came(2, None)]),
            [(1, PublishResult::Confirmed), (2, PublishResult::Unroutable)]
        );
        assert_eq!(results.handle_confirms(vec![came(3, None)]), [(3, PublishResult::Confirmed)]);
    }

    #[test]
    fn swapped_returns_mark_both_messages_unroutable() {
        let mut results = results(&[(1, "a"), (2, "b")]);
        // Both are unroutable; the confirm of "b" came first, with the id of "a".
        assert_eq!(results.handle_confirms(vec![came(2, Some("a"))]), []);
        let mut settled = results.handle_confirms(vec![came(1, Some("b"))]);
        settled.sort_unstable_by_key(|(number, _)| *number);
        assert_eq!(settled, [(1, PublishResult::Unroutable), (2, PublishResult::Unroutable)]);
    }

    #[test]
    fn the_last_confirm_in_flight_decides_all_open_results() {
        let mut results = results(&[(1, "a"), (2, "b")]);
        let settled = results.handle_confirms(vec![came(1, Some("b")), came(2, Some("x"))]);
        assert!(
            settled.contains(&(2, PublishResult::Unroutable))
                && settled.contains(&(1, PublishResult::Confirmed))
        );
        assert!(results.pending.is_empty());
    }

    #[test]
    fn nack_is_never_confirmed_even_with_a_return() {
        let mut results = results(&[(1, "a"), (2, "b")]);
        let refused = ReceivedConfirm { acked: false, ..came(1, None) };
        assert_eq!(results.handle_confirms(vec![refused]), [(1, PublishResult::Refused)]);
        let refused = ReceivedConfirm { acked: false, ..came(2, Some("b")) };
        assert_eq!(results.handle_confirms(vec![refused]), [(2, PublishResult::Unroutable)]);
    }

    #[test]
    fn messages_with_the_same_replay_id_both_get_a_result() {
        let mut results = results(&[(1, "a"), (2, "a")]);
        assert_eq!(results.handle_confirms(vec![came(1, Some("a")), came(2, None)]).len(), 2);
    }
}
