//! Control messages that measure the machine's load during a timing test.
//!
//! They are rejected, delayed and redelivered by the same broker and received by the same process at the same time, but
//! outside the topology under test. Their lateness is added to the tolerance, so a busy machine fails no test, but a
//! wrong delay does. Like a retried message they are dead-lettered twice, because each step takes longer on a busy
//! broker.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex as Lock};
use std::time::{Duration, Instant, SystemTime};

use redrive_topology::model::{Arg, Args, Queue, QueueType};

use super::{
    Act, Background, Broker, Consumer, Lab, PATIENCE, Publisher, Seen, block_on, connect, delete_vhost, id,
    make_vhost,
};

/// The queue that delays control messages.
const WAIT: &str = "wait";

/// The queue from which control messages are received, rejected once, and received again.
const DONE: &str = "done";

const DELAY: Duration = Duration::from_millis(200);

/// The publish interval. It is shorter than `DELAY`, so a message is always in flight and no stall is missed.
const EVERY: Duration = Duration::from_millis(100);

/// A wait may exceed its delay by ten percent plus this duration.
const SLACK: Duration = Duration::from_millis(500);

/// Sends control messages in a separate vhost until it is dropped.
pub(crate) struct Control {
    broker: Broker,
    vhost: String,
    sent: Arc<Lock<BTreeMap<String, Instant>>>,
    received: Consumer,
    _task: Background,
}

impl Control {
    /// Starts the control messages for a lab, and waits for their first two deliveries.
    pub(crate) async fn start(lab: &Lab) -> Self {
        let (broker, vhost) = (lab.broker.clone(), format!("{}-control", lab.vhost));
        make_vhost(&broker, &vhost).await;
        let delay = ("x-message-ttl", i64::try_from(DELAY.as_millis()).expect("short").into());
        for (name, arguments) in
            [(DONE, dead_lettering(WAIT, None)), (WAIT, dead_lettering(DONE, Some(delay)))]
        {
            let queue = Queue { name: name.into(), kind: QueueType::Quorum, arguments };
            lab.management.put_queue(&vhost, &queue).await.expect("declared");
        }
        let act = |seen: &Seen| if seen.before == 0 { Act::Reject } else { Act::Ack };
        let received = Consumer::on(vec![broker.clone()], &vhost, DONE, 50, act);
        let publisher = Publisher::new(connect(&broker, &vhost).await).await.expect("a publisher");
        let sent = Arc::default();
        let task = Background(tokio::spawn(publish(publisher, Arc::clone(&sent))));
        received.sees_within(2, PATIENCE).await;
        Self { broker, vhost, sent, received, _task: task }
    }

    /// The lateness of the control messages so far.
    pub(crate) fn read(&self) -> Lateness {
        let now = Instant::now();
        let sent = self.sent.lock().expect("no panic").clone();
        let walks = self.received.by_id();
        let probe = |(id, sent): (&String, &Instant)| {
            let walk = walks.get(id).map(Vec::as_slice).unwrap_or_default();
            // A message that is still in flight counts as arriving now.
            (walk.first().map_or(*sent, |seen| seen.at), walk.get(1).map_or(now, |seen| seen.at))
        };
        Lateness { probes: sent.iter().map(probe).collect(), now }
    }
}

impl Drop for Control {
    fn drop(&mut self) {
        let (broker, vhost) = (self.broker.clone(), self.vhost.clone());
        block_on(async move { delete_vhost(&broker, &vhost).await });
    }
}

/// The arguments of a quorum queue that dead-letters at least once, like a pipeline's queues.
fn dead_lettering(to: &str, delay: Option<(&str, Arg)>) -> Args {
    let arguments = [
        ("x-queue-type", "quorum".into()),
        ("x-dead-letter-exchange", "".into()),
        ("x-dead-letter-routing-key", to.into()),
        ("x-dead-letter-strategy", "at-least-once".into()),
        ("x-overflow", "reject-publish".into()),
    ];
    arguments.into_iter().chain(delay).map(|(key, value)| (key.to_owned(), value)).collect()
}

async fn publish(publisher: Publisher, sent: Arc<Lock<BTreeMap<String, Instant>>>) {
    for number in 0.. {
        let id = id(number);
        sent.lock().expect("no panic").insert(id.clone(), Instant::now());
        if !publisher.send("", DONE, &id, Publisher::properties(&id)).await.unwrap_or_default() {
            return;
        }
        tokio::time::sleep(EVERY).await;
    }
}

/// How late control messages were.
pub(crate) struct Lateness {
    /// When each was rejected, and when it was received again.
    probes: Vec<(Instant, Instant)>,
    now: Instant,
}

impl Lateness {
    /// The maximum lateness of the control messages that were in flight between `from` and `to`.
    pub(crate) fn between(&self, from: Instant, to: Instant) -> Duration {
        let meanwhile = self.probes.iter().filter(|(sent, arrived)| *sent <= to && *arrived >= from);
        let late = meanwhile.map(|(sent, arrived)| (*arrived - *sent).saturating_sub(DELAY));
        late.max().expect("a control message was on its way")
    }

    /// Checks the shortest of `waits` against `delay`, in milliseconds. It may be ten percent shorter, to allow for
    /// clock differences. It may be longer by ten percent, `SLACK` and the lateness of the control messages. The longer
    /// waits have no upper bound, because the machine can stall during any single wait.
    pub(crate) fn assert_delay(
        &self,
        waits: impl IntoIterator<Item = (Instant, Instant)>,
        delay: u64,
        what: &str,
    ) {
        let (from, to) = waits.into_iter().min_by_key(|(from, to)| *to - *from).expect("a wait");
        let (waited, delay) = (to - from, Duration::from_millis(delay));
        let late = self.between(from, to);
        let (least, most) = (delay * 9 / 10, delay * 11 / 10 + SLACK + late);
        assert!(
            (least..=most).contains(&waited),
            "the shortest wait {what} took {waited:?} instead of {delay:?}, and control messages were late by {late:?}"
        );
    }

    /// Checks that each message waited once for each of `delays`, in order.
    pub(crate) fn assert_delays(&self, walks: &BTreeMap<String, Vec<Seen>>, delays: &[u64]) {
        for (id, walk) in walks {
            assert_eq!(walk.len(), delays.len() + 1, "deliveries of {id}");
        }
        for (number, delay) in delays.iter().enumerate() {
            let waits = walks.values().map(|walk| (walk[number].at, walk[number + 1].at));
            self.assert_delay(waits, *delay, &format!("after delivery {number}"));
        }
    }

    /// Converts a Unix time from another process to an `Instant`.
    pub(crate) fn moment(&self, time: f64) -> Instant {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("a later year");
        let past = now.saturating_sub(self.now.elapsed());
        self.now - past.saturating_sub(Duration::from_secs_f64(time))
    }
}
