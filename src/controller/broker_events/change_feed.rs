//! The feed of broker changes for one vhost worker: which pipelines to reconcile, and which user made each change.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use redrive_topology::change_list::Step;
use redrive_topology::changes::{
    AffectedPipelines, BrokerChange, BrokerEvent, ChangeAuthors, OwnWrites, PipelineObjects,
};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

/// The debounce delay after the first change: changes often come in bursts.
const GATHERING: Duration = Duration::from_millis(100);

/// The changes that one vhost worker gets.
#[derive(Debug)]
pub(crate) struct ChangeFeed {
    /// The expected writes of this vhost's workers.
    own: Arc<Mutex<OwnWrites>>,
    began: std::time::Instant,
    state: Mutex<ChangeFeedState>,
    notify: Notify,
}

/// Pipelines to reconcile because of changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ChangedPipelines {
    /// The pipelines with these UIDs.
    Some(BTreeSet<String>),
    /// Every pipeline of the vhost: a policy has changed, or changes were missed.
    All,
}

impl Default for ChangedPipelines {
    fn default() -> Self {
        Self::Some(BTreeSet::new())
    }
}

#[derive(Debug, Default)]
struct ChangeFeedState {
    /// The time of the oldest pending change.
    since: Option<Instant>,
    changed: ChangedPipelines,
    /// Whether events are currently received.
    is_open: bool,
    /// The broker objects of each pipeline, by UID.
    known: HashMap<String, PipelineObjects>,
    authors: ChangeAuthors,
}

impl ChangeFeedState {
    /// Adds the pipelines that a change concerns; `false` if there are none.
    fn add(&mut self, concern: AffectedPipelines) -> bool {
        if concern == AffectedPipelines::Every {
            self.changed = ChangedPipelines::All;
            return !self.known.is_empty();
        }
        let concerned = self.known.iter().filter(|(_, known)| known.has(concern)).map(|(uid, _)| uid);
        let concerned: Vec<&String> = concerned.collect();
        if let ChangedPipelines::Some(changed) = &mut self.changed {
            changed.extend(concerned.iter().copied().cloned());
        }
        !concerned.is_empty()
    }
}

impl ChangeFeed {
    pub(super) fn new(own: Arc<Mutex<OwnWrites>>, began: std::time::Instant, is_open: bool) -> Self {
        let state = Mutex::new(ChangeFeedState { is_open, ..ChangeFeedState::default() });
        Self { own, began, state, notify: Notify::new() }
    }

    fn state(&self) -> MutexGuard<'_, ChangeFeedState> {
        self.state.lock()
    }

    fn own(&self) -> MutexGuard<'_, OwnWrites> {
        self.own.lock()
    }

    /// Adds a change that was made by another client.
    pub(super) fn record_change(&self, event: &BrokerEvent) {
        let mut state = self.state();
        if state.add(AffectedPipelines::of(&event.change)) {
            state.authors.record(event);
            state.since.get_or_insert_with(Instant::now);
            drop(state);
            self.notify.notify_one();
        }
    }

    /// Adds a change that Redrive has made.
    pub(super) fn record_own_change(&self, change: &BrokerChange) {
        self.state().authors.forget(change);
    }

    /// Triggers all pipelines of the vhost.
    pub(crate) fn mark_all_changed(&self) {
        let mut state = self.state();
        state.changed = ChangedPipelines::All;
        state.since.get_or_insert_with(Instant::now);
        drop(state);
        self.notify.notify_one();
    }

    /// Records that events are received from now on.
    pub(super) fn open(&self) {
        self.forget_authors();
        self.state().is_open = true;
    }

    /// Records that events are no longer received.
    pub(super) fn close(&self) {
        self.forget_authors();
        self.state().is_open = false;
    }

    /// Clears the authors after missed events, because the last known author may be wrong.
    pub(super) fn forget_authors(&self) {
        self.state().authors.clear();
    }

    /// Returns when changes are ready to be handled, at `not_before` at the earliest. Dropping the future loses no
    /// change.
    pub(crate) async fn wait_for_changes(&self, not_before: Instant) {
        loop {
            let since = self.state().since;
            match since {
                Some(since) => return sleep_until(not_before.max(since + GATHERING)).await,
                None => self.notify.notified().await,
            }
        }
    }

    /// Returns the pipelines with pending changes, and clears them.
    pub(crate) fn take_changed(&self) -> ChangedPipelines {
        let mut state = self.state();
        state.since = None;
        std::mem::take(&mut state.changed)
    }

    /// Records a pipeline's objects before its vhost is read. They are kept while no events arrive, so that the first
    /// change after a gap is matched to the pipeline.
    pub(crate) fn set_pipeline_objects(&self, uid: &str, known: PipelineObjects) {
        self.state().known.insert(uid.to_owned(), known);
    }

    /// Whether one of these queues concerns a pipeline.
    pub(crate) fn concerns_queue_of(&self, uid: &str, queues: &[&str]) -> bool {
        let state = self.state();
        state.known.get(uid).is_none_or(|known| queues.iter().any(|queue| known.has_queue(queue)))
    }

    /// Removes all pipelines except these.
    pub(crate) fn keep_pipelines(&self, uids: &HashSet<String>) {
        self.state().known.retain(|uid, _| uids.contains(uid));
    }

    /// Registers a step before it is written, so that its event triggers nothing.
    pub(crate) fn expect_write(&self, step: &Step) {
        self.expect_change(&BrokerChange::of(step));
    }

    /// Registers a change before it is written, so that its event triggers nothing.
    pub(crate) fn expect_change(&self, change: &BrokerChange) {
        if self.state().is_open {
            self.own().expect(change, self.began.elapsed());
        }
    }

    /// The user who changed an object last, if the broker has reported it.
    pub(crate) fn author_of(&self, object: &str) -> Option<String> {
        self.state().authors.of(object)
    }

    /// The user who removed an object, if the broker has reported it.
    pub(crate) fn author_of_missing(&self, object: &str) -> Option<String> {
        self.state().authors.of_missing(object)
    }

    /// The user who last wrote a policy, if the broker has reported it.
    pub(crate) fn author_of_policy(&self, name: &str) -> Option<String> {
        self.state().authors.of_policy(name)
    }

    #[cfg(test)]
    pub(super) fn has_changes(&self) -> bool {
        self.state().since.is_some()
    }
}

#[cfg(test)]
mod tests {
    use redrive_topology::model::Destination;

    use super::*;

    fn feed() -> ChangeFeed {
        let feed = ChangeFeed::new(Arc::default(), std::time::Instant::now(), true);
        feed.set_pipeline_objects("orders", PipelineObjects::default());
        feed
    }

    fn of_policy(name: &str) -> BrokerEvent {
        BrokerEvent {
            vhost: "/".to_owned(),
            change: BrokerChange::PolicySet(name.to_owned()),
            by: Some("eve".to_owned()),
        }
    }

    #[tokio::test]
    async fn event_burst_triggers_one_read_and_a_later_event_another() {
        let feed = feed();
        let storm = |numbers: std::ops::Range<u32>| {
            numbers.for_each(|n| feed.record_change(&of_policy(&n.to_string())))
        };
        storm(0..10_000);
        feed.wait_for_changes(Instant::now()).await;
        assert_eq!(feed.take_changed(), ChangedPipelines::All);
        assert!(!feed.has_changes(), "one read for all of them");
        storm(10_000..10_001);
        feed.wait_for_changes(Instant::now()).await;
        feed.take_changed();
        let more = tokio::time::timeout(3 * GATHERING, feed.wait_for_changes(Instant::now())).await;
        assert!(more.is_err(), "nothing is due any more");
    }

    #[tokio::test]
    async fn pending_changes_survive_a_cancelled_wait() {
        let feed = feed();
        feed.mark_all_changed();
        let later = Instant::now() + 3 * GATHERING;
        let put_off = tokio::time::timeout(GATHERING, feed.wait_for_changes(later)).await;
        assert!(put_off.is_err());
        feed.wait_for_changes(later).await;
        assert!(Instant::now() >= later);
    }

    #[test]
    fn a_change_concerns_the_pipelines_that_have_the_object() {
        let feed = feed();
        let queue = Destination::Queue("q".to_owned());
        feed.set_pipeline_objects("stock", PipelineObjects::from_iter([queue.clone()]));
        let deleted = BrokerChange::Deleted(queue);
        feed.record_change(&BrokerEvent {
            vhost: "/".to_owned(),
            change: deleted.clone(),
            by: Some("eve".to_owned()),
        });
        assert_eq!(feed.take_changed(), ChangedPipelines::Some(BTreeSet::from(["stock".to_owned()])));
        assert_eq!(feed.author_of("queue q").as_deref(), Some("eve"));
        feed.forget_authors();
        assert_eq!(feed.author_of("queue q"), None, "after a gap the author is unknown");
        feed.keep_pipelines(&HashSet::new());
        feed.record_change(&BrokerEvent { vhost: "/".to_owned(), change: deleted, by: None });
        assert!(!feed.has_changes());
    }
}
