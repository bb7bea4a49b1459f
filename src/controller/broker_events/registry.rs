//! Which vhost workers get the events of which broker, and how drift is detected there.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use redrive_topology::changes::{BrokerEvent, OwnWrites};

use super::ChangeFeed;

/// How drift is detected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Detection {
    /// By broker events, and by polls as well.
    Events,
    /// By polls alone, and why.
    Polling(String),
}

/// The reason for polling if the operator has no credentials for a broker's events.
const NOT_READ: &str = "the operator has no credentials for this broker's events, and never uses a pipeline's Secret for them: name a Secret in the chart value brokerEvents.secrets (without Helm: --events-secret), or refer to a RabbitmqCluster";

/// All brokers that have vhost workers, by the address of their management API.
#[derive(Debug, Default)]
pub(crate) struct BrokerEvents(Mutex<ListenedBrokers>);

#[derive(Debug, Default)]
struct ListenedBrokers {
    by_address: HashMap<String, Arc<ListenedBroker>>,
    /// Whether the sources of events have been read.
    is_settled: bool,
}

impl BrokerEvents {
    fn lock(&self) -> MutexGuard<'_, ListenedBrokers> {
        self.0.lock()
    }

    /// Creates the feed of a vhost worker. The feed receives changes until it is dropped.
    pub(crate) fn change_feed(&self, address: &str, vhost: &str) -> Arc<ChangeFeed> {
        let mut brokers = self.lock();
        brokers.by_address.retain(|_, broker| broker.is_in_use());
        // Still under the lock, so that the broker is not removed in between.
        brokers.by_address.entry(address.to_owned()).or_default().change_feed(vhost)
    }

    /// The detection method for a broker, or `None` while it is undecided. `may_listen` is whether the calling pipeline
    /// may cause a listener to start.
    pub(crate) fn detection(&self, address: &str, may_listen: bool) -> Option<Detection> {
        let brokers = self.lock();
        let broker = brokers.by_address.get(address).map(|broker| broker.state().listening.clone());
        match broker {
            Some(Listening::Known(detection)) => Some(detection),
            Some(Listening::Expected) => None,
            Some(Listening::Off) | None if may_listen || !brokers.is_settled => None,
            Some(Listening::Off) | None => Some(Detection::Polling(NOT_READ.to_owned())),
        }
    }

    /// The brokers that have a listener, each with whether its events are received.
    pub(crate) fn listening(&self) -> Vec<(String, bool)> {
        let brokers = self.lock();
        let heard = |broker: &ListenedBroker| match broker.state().listening {
            Listening::Off => None,
            Listening::Expected | Listening::Known(Detection::Polling(_)) => Some(false),
            Listening::Known(Detection::Events) => Some(true),
        };
        brokers
            .by_address
            .iter()
            .filter_map(|(address, broker)| Some((address.clone(), heard(broker)?)))
            .collect()
    }

    /// Records that a listener is about to start.
    pub(super) fn expect_listener(&self, address: &str) -> Arc<ListenedBroker> {
        let mut brokers = self.lock();
        let broker = brokers.by_address.entry(address.to_owned()).or_default().clone();
        broker.state().listening = Listening::Expected;
        broker
    }

    /// Records that a broker's listener has ended.
    pub(super) fn listener_ended(&self, address: &str) {
        let broker = self.lock().by_address.get(address).cloned();
        broker.iter().for_each(|broker| broker.set(Listening::Off));
    }

    /// Records that the event sources were read, so that pipelines can report how drift is detected.
    pub(super) fn sources_are_known(&self) {
        let mut brokers = self.lock();
        if std::mem::replace(&mut brokers.is_settled, true) {
            return;
        }
        let all: Vec<_> = brokers.by_address.values().cloned().collect();
        drop(brokers);
        all.iter().for_each(|broker| broker.mark_all_changed());
    }
}

/// The listener state and the change feeds of one broker.
#[derive(Debug, Default)]
pub(super) struct ListenedBroker(Mutex<ListenedBrokerState>);

#[derive(Debug, Default)]
struct ListenedBrokerState {
    listening: Listening,
    vhosts: HashMap<String, ListenedVhost>,
}

/// Whether the events of a broker are read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum Listening {
    #[default]
    Off,
    /// A listener is starting and has not connected yet.
    Expected,
    Known(Detection),
}

#[derive(Debug)]
struct ListenedVhost {
    /// The expected writes of this vhost's workers, whatever their credentials.
    own: Arc<Mutex<OwnWrites>>,
    feeds: Vec<Weak<ChangeFeed>>,
    /// The origin of the times in `own`.
    began: Instant,
}

impl Default for ListenedVhost {
    fn default() -> Self {
        Self { own: Arc::default(), feeds: Vec::new(), began: Instant::now() }
    }
}

impl ListenedBroker {
    fn state(&self) -> MutexGuard<'_, ListenedBrokerState> {
        self.0.lock()
    }

    fn is_in_use(&self) -> bool {
        let mut state = self.state();
        state.vhosts.retain(|_, vhost| vhost.feeds.iter().any(|feed| feed.strong_count() > 0));
        !state.vhosts.is_empty() || state.listening != Listening::Off
    }

    fn change_feed(&self, vhost: &str) -> Arc<ChangeFeed> {
        let mut state = self.state();
        let is_open = state.listening == Listening::Known(Detection::Events);
        let vhost = state.vhosts.entry(vhost.to_owned()).or_default();
        let feed = Arc::new(ChangeFeed::new(vhost.own.clone(), vhost.began, is_open));
        vhost.feeds.retain(|feed| feed.strong_count() > 0);
        vhost.feeds.push(Arc::downgrade(&feed));
        feed
    }

    /// Opens the feeds and triggers all pipelines, which detects the changes from before the connection.
    pub(super) fn connected(&self) {
        // Set first, so that a feed that is created meanwhile is open as well.
        self.state().listening = Listening::Known(Detection::Events);
        self.for_each_feed(ChangeFeed::open);
        self.mark_all_changed();
    }

    /// Triggers all pipelines and clears the known authors.
    pub(super) fn events_were_missed(&self) {
        self.for_each_feed(ChangeFeed::forget_authors);
        self.mark_all_changed();
    }

    /// Events are temporarily not received. The detection method that pipelines report is unchanged.
    pub(super) fn disconnected(&self) {
        self.for_each_feed(ChangeFeed::close);
    }

    /// Falls back to polling: the events can't be read until a user fixes the cause.
    pub(super) fn can_not_listen(&self, why: String) {
        self.for_each_feed(ChangeFeed::close);
        self.set(Listening::Known(Detection::Polling(why)));
    }

    /// Triggers all pipelines if the reported detection method changes, or if changes may have been missed.
    fn set(&self, listening: Listening) {
        let is_news = std::mem::replace(&mut self.state().listening, listening.clone()) != listening;
        if listening == Listening::Off {
            self.for_each_feed(ChangeFeed::close);
        }
        if is_news || listening == Listening::Known(Detection::Events) {
            self.mark_all_changed();
        }
    }

    /// Passes changes on to the feeds of their vhosts.
    pub(super) fn publish_changes(&self, events: &[BrokerEvent]) {
        let state = self.state();
        for event in events {
            let Some(vhost) = state.vhosts.get(&event.vhost) else { continue };
            let now: Duration = vhost.began.elapsed();
            let is_own = vhost.own.lock().is_own(&event.change, now);
            for feed in vhost.feeds.iter().filter_map(Weak::upgrade) {
                if is_own { feed.record_own_change(&event.change) } else { feed.record_change(event) }
            }
        }
    }

    fn mark_all_changed(&self) {
        self.for_each_feed(ChangeFeed::mark_all_changed);
    }

    fn for_each_feed(&self, what: fn(&ChangeFeed)) {
        let state = self.state();
        let feeds = state.vhosts.values().flat_map(|vhost| &vhost.feeds);
        feeds.filter_map(Weak::upgrade).for_each(|feed| what(&feed));
    }
}

#[cfg(test)]
mod tests {
    use redrive_topology::change_list::Step;
    use redrive_topology::changes::{BrokerChange, PipelineObjects};
    use redrive_topology::model::Destination;

    use super::*;

    fn deleted(vhost: &str, queue: &str) -> BrokerEvent {
        let change = BrokerChange::Deleted(Destination::Queue(queue.to_owned()));
        BrokerEvent { vhost: vhost.to_owned(), change, by: Some("eve".to_owned()) }
    }

    fn broker(broker_events: &BrokerEvents, address: &str) -> Arc<ListenedBroker> {
        broker_events.lock().by_address[address].clone()
    }

    #[test]
    fn feed_receives_only_events_of_its_broker_and_vhost() {
        let broker_events = BrokerEvents::default();
        let here = broker_events.change_feed("a", "/");
        let other_vhost = broker_events.change_feed("a", "/shop");
        let other_broker = broker_events.change_feed("b", "/");
        broker_events.expect_listener("a").connected();
        for feed in [&here, &other_vhost] {
            feed.set_pipeline_objects(
                "orders",
                PipelineObjects::from_iter([Destination::Queue("q".to_owned())]),
            );
            assert!(feed.has_changes(), "all look once somebody listens");
            feed.take_changed();
        }
        assert!(!other_broker.has_changes());
        broker(&broker_events, "a").publish_changes(&[deleted("/", "q")]);
        assert!(here.has_changes() && !other_vhost.has_changes() && !other_broker.has_changes());
        assert_eq!(here.author_of("queue q").as_deref(), Some("eve"));
        assert_eq!(other_vhost.author_of("queue q"), None);
    }

    #[test]
    fn own_write_triggers_no_feed_of_the_vhost() {
        let broker_events = BrokerEvents::default();
        broker_events.expect_listener("a").connected();
        let one = broker_events.change_feed("a", "/");
        let another = broker_events.change_feed("a", "/");
        for feed in [&one, &another] {
            feed.set_pipeline_objects("orders", PipelineObjects::default());
        }
        one.expect_write(&Step::ClearPolicy("p".to_owned()));
        let cleared = BrokerEvent {
            vhost: "/".to_owned(),
            change: BrokerChange::PolicyCleared("p".to_owned()),
            by: Some("shared".to_owned()),
        };
        broker(&broker_events, "a").publish_changes(std::slice::from_ref(&cleared));
        assert!(!one.has_changes() && !another.has_changes());
        broker(&broker_events, "a").publish_changes(&[cleared]);
        assert!(one.has_changes() && another.has_changes(), "the second is somebody else's");
    }

    #[test]
    fn unrelated_event_is_ignored() {
        let broker_events = BrokerEvents::default();
        broker_events.expect_listener("a").connected();
        let feed = broker_events.change_feed("a", "/");
        feed.set_pipeline_objects("orders", PipelineObjects::default());
        broker(&broker_events, "a").publish_changes(&[deleted("/", "q")]);
        assert!(!feed.has_changes());
        assert_eq!(feed.author_of("queue q"), None);
    }

    #[test]
    fn detection_method_is_reported_once_it_is_known() {
        let broker_events = BrokerEvents::default();
        let feed = broker_events.change_feed("a", "/");
        assert_eq!(broker_events.detection("a", false), None, "nothing is decided yet");
        broker_events.sources_are_known();
        assert!(feed.has_changes(), "whoever waited may say so");
        assert_eq!(broker_events.detection("a", false), Some(Detection::Polling(NOT_READ.to_owned())));
        assert_eq!(broker_events.detection("a", true), None, "because of this pipeline somebody may begin");
        broker_events.expect_listener("a");
        assert_eq!(broker_events.detection("a", false), None);
        broker_events.expect_listener("a").connected();
        assert_eq!(broker_events.detection("a", true), Some(Detection::Events));
        broker(&broker_events, "a").disconnected();
        assert_eq!(
            broker_events.detection("a", true),
            Some(Detection::Events),
            "a short gap is not reported"
        );
        feed.take_changed();
        broker(&broker_events, "a").can_not_listen("why".to_owned());
        assert!(feed.has_changes());
        assert_eq!(broker_events.detection("a", true), Some(Detection::Polling("why".to_owned())));
    }

    #[test]
    fn broker_is_removed_after_its_last_feed_is_dropped() {
        let broker_events = BrokerEvents::default();
        drop(broker_events.change_feed("a", "/"));
        let _kept = broker_events.change_feed("b", "/");
        assert_eq!(broker_events.lock().by_address.len(), 1);
    }
}
