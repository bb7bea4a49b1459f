//! Answers that are requested in the background, at a pace that depends on their cost.

use std::cell::Cell;
use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use redrive_worker::clock::now;
use tokio::time::Instant;

/// A request is followed by a pause of this multiple of its duration, up to `MAX_PAUSE`.
const PAUSE_FACTOR: u32 = 4;
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// An answer is dropped if no overview has used it for this long.
const KEPT_FOR: Duration = Duration::from_secs(300);
/// Longer than the time between two refreshes of a page.
const RESERVED_FOR: Duration = Duration::from_secs(8);

/// One attempt to build an overview from the answers that have arrived.
pub(super) struct OverviewAttempt {
    pub(super) now: Timestamp,
    /// When the caller asked. No request is repeated for the same caller.
    asked: Instant,
    wait: Duration,
    expects_answer: Cell<bool>,
}

/// Repeats `build` until it has all answers, or `wait` has passed.
pub(super) async fn build_within<T>(wait: Duration, build: impl Fn(&OverviewAttempt) -> T) -> T {
    let asked = Instant::now();
    loop {
        let attempt = OverviewAttempt { now: now(), asked, wait, expects_answer: Cell::new(false) };
        let built = build(&attempt);
        if !attempt.expects_answer.get() || asked.elapsed() >= wait {
            return built;
        }
        drop(built);
        let pause = (asked.elapsed() / 2).clamp(Duration::from_millis(20), Duration::from_millis(200));
        tokio::time::sleep(pause).await;
    }
}

/// The pause before a request or a read that has taken `duration` is repeated.
pub(crate) fn pause_after(duration: Duration, min_pause: Duration) -> Duration {
    duration.saturating_mul(PAUSE_FACTOR).min(MAX_PAUSE).max(min_pause)
}

pub(super) struct CachedAnswer<V> {
    pub(super) value: V,
    pub(super) received: Timestamp,
}

impl<V> CachedAnswer<V> {
    pub(super) fn is_older_than(&self, age: SignedDuration) -> bool {
        now().duration_since(self.received) >= age
    }
}

struct CacheEntry<V> {
    last: Option<Arc<CachedAnswer<V>>>,
    requested: Option<Instant>,
    not_before: Instant,
    /// Until then the answer is expected from `put`, and is not requested.
    reserved_until: Instant,
    used: Instant,
}

pub(super) struct AnswerCache<K, V> {
    entries: Arc<Mutex<HashMap<K, CacheEntry<V>>>>,
    min_pause: Duration,
    /// The part of a request's duration that does not lengthen its pause.
    pub(super) idle_time: fn(&V) -> Duration,
}

impl<K, V> Clone for AnswerCache<K, V> {
    fn clone(&self) -> Self {
        Self { entries: self.entries.clone(), ..*self }
    }
}

impl<K: Clone + Eq + Hash + Send + 'static, V: Send + Sync + 'static> AnswerCache<K, V> {
    pub(super) fn new(min_pause: Duration) -> Self {
        Self { entries: Arc::default(), min_pause, idle_time: |_| Duration::ZERO }
    }

    /// The last answer, without a request.
    pub(super) fn peek(&self, key: &K) -> Option<Arc<CachedAnswer<V>>> {
        self.entries.lock().get(key)?.last.clone()
    }

    /// Holds back requests for a short time. Returns whether the last request and its pause have ended.
    pub(super) fn reserve(&self, key: K) -> bool {
        let mut entries = self.entries.lock();
        let time = Instant::now();
        let entry = self.use_entry(&mut entries, key, time);
        entry.reserved_until = entry.reserved_until.max(time + RESERVED_FOR);
        entry.requested.is_none() && entry.not_before <= time
    }

    /// Stores an answer of the caller, who then has the first turn after the pause.
    pub(super) fn put(&self, key: K, value: V) {
        let mut entries = self.entries.lock();
        let time = Instant::now();
        let entry = self.use_entry(&mut entries, key, time);
        entry.last = Some(Arc::new(CachedAnswer { value, received: now() }));
        entry.reserved_until = time + self.min_pause + RESERVED_FOR;
    }

    fn use_entry<'a>(
        &self,
        entries: &'a mut HashMap<K, CacheEntry<V>>,
        key: K,
        asked: Instant,
    ) -> &'a mut CacheEntry<V> {
        let used = Instant::now();
        // Before the map grows, so that the cost for each entry is constant.
        if entries.len() == entries.capacity() && !entries.contains_key(&key) {
            entries.retain(|_, entry| entry.requested.is_some() || used - entry.used < KEPT_FOR);
        }
        let empty =
            CacheEntry { last: None, requested: None, not_before: asked, reserved_until: asked, used };
        let entry = entries.entry(key).or_insert(empty);
        entry
            .last
            .take_if(|_| used - entry.used >= KEPT_FOR.max(self.min_pause) && entry.reserved_until <= used);
        entry.used = used;
        entry
    }

    /// The last answer. Spawns `request` if there is none, or if it is outdated and its pause has ended.
    pub(super) fn get(
        &self,
        key: K,
        attempt: &OverviewAttempt,
        is_outdated: impl FnOnce(&CachedAnswer<V>) -> bool,
        request: impl Future<Output = V> + Send + 'static,
    ) -> Option<Arc<CachedAnswer<V>>> {
        let mut entries = self.entries.lock();
        let began = Instant::now();
        let entry = self.use_entry(&mut entries, key.clone(), attempt.asked);
        let may_request =
            entry.requested.is_none() && entry.not_before.max(entry.reserved_until) <= attempt.asked;
        if may_request && entry.last.as_deref().is_none_or(is_outdated) {
            entry.requested = Some(began);
            let entries = self.entries.clone();
            let min_pause = self.min_pause;
            let idle_time = self.idle_time;
            let request = Box::pin(request);
            tokio::spawn(async move {
                let value = request.await;
                let pause = pause_after(began.elapsed().saturating_sub(idle_time(&value)), min_pause);
                if let Some(entry) = entries.lock().get_mut(&key) {
                    entry.last = Some(Arc::new(CachedAnswer { value, received: now() }));
                    entry.requested = None;
                    entry.not_before = Instant::now() + pause;
                }
            });
        }
        // A request that hangs delays only the first callers.
        if entry.requested.is_some_and(|requested| requested.elapsed() < attempt.wait) {
            attempt.expects_answer.set(true);
        }
        entry.last.clone()
    }
}
