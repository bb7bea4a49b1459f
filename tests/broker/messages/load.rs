//! A load of messages that fail and are retried while the topology changes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

use crate::messages::edits::CALM;
use crate::messages::lab::{
    Act, Audit, Background, Consumer, Lab, PATIENCE, Publisher, Seen, eventually, id, ids,
};

/// The number of batches that are published after an edit, through the new topology.
const AFTER_AN_EDIT: usize = 25;

/// The number of waits of one delay that makes the shortest wait meaningful on a busy machine.
const ENOUGH_WAITS: usize = 5;

/// The n-th number of a fixed random sequence (SplitMix64).
pub(crate) fn random(n: usize) -> usize {
    let mut mixed = (n as u64).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    usize::try_from((mixed ^ (mixed >> 31)) >> 1).expect("63 bits")
}

/// About half of all deliveries fail, each message by its own pattern.
pub(crate) fn fails(seen: &Seen) -> bool {
    let number: usize = seen.id.trim_start_matches("m-").parse().expect("a number");
    random(number * 64 + seen.before) % 10 < 5
}

/// A producer that publishes a batch after each write of the operator, and a consumer.
///
/// The number of messages depends on the writes, not on time. Each state of the topology gets the same number of
/// messages on slow and fast machines, and no backlog builds up.
pub(crate) struct Load {
    pub(crate) consumer: Consumer,
    batch: usize,
    /// A permit for each batch.
    due: Arc<Semaphore>,
    published: Arc<AtomicUsize>,
    producer: JoinHandle<()>,
}

impl Load {
    /// Starts a load whose consumer rejects about half of its deliveries.
    pub(crate) async fn start(lab: &Lab) -> Self {
        Self::of(lab, |seen| if fails(seen) { Act::Reject } else { Act::Ack }).await
    }

    pub(crate) async fn of(lab: &Lab, script: impl Fn(&Seen) -> Act + Send + Sync + 'static) -> Self {
        let batch =
            if redrive_testkit::full::long("20 messages for each write instead of 4") { 20 } else { 4 };
        let consumer = Consumer::start(lab, "orders", 100, script);
        let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
        let (due, published) = (Arc::new(Semaphore::new(1)), Arc::default());
        lab.operator.lock().await.written = Some(Arc::clone(&due));
        let producer = tokio::spawn(produce(publisher, batch, Arc::clone(&due), Arc::clone(&published)));
        Self { consumer, batch, due, published, producer }
    }

    /// Publishes `AFTER_AN_EDIT` more batches, and waits until the consumer has received every message.
    pub(crate) async fn goes_on(&self) {
        let wanted = self.published.load(Ordering::Relaxed) + AFTER_AN_EDIT * self.batch;
        self.due.add_permits(AFTER_AN_EDIT);
        eventually("the consumer has had all messages", async || {
            let (published, had) = (self.published.load(Ordering::Relaxed), self.consumer.messages());
            if published >= wanted && had >= published {
                Ok(())
            } else {
                Err(format!("{had} of {published}"))
            }
        })
        .await;
    }

    /// Publishes until `ENOUGH_WAITS` more messages have returned from this retry queue. Waits for the earlier messages
    /// to end and then sends one batch at a time, because a backlog in the work queue would add to the waits.
    pub(crate) async fn passes(&self, lab: &Lab, queue: &str) {
        self.until_ended(lab, &["orders.dlq"]).await;
        let before = self.consumer.waited_in(queue);
        eventually(&format!("{ENOUGH_WAITS} messages have come back from {queue}"), async || {
            let back = self.consumer.waited_in(queue) - before;
            if back >= ENOUGH_WAITS {
                return Ok(());
            }
            if self.due.available_permits() == 0
                && self.consumer.messages() >= self.published.load(Ordering::Relaxed)
            {
                self.due.add_permits(1);
            }
            Err(format!("{back} have"))
        })
        .await;
    }

    /// Stops publishing, waits until every message has ended and no queue is draining, and accounts for every message.
    /// Returns the start and end of each wait, by retry queue.
    pub(crate) async fn finish(
        mut self,
        lab: &Lab,
        repair: Background,
        most_deliveries: usize,
        what: &str,
    ) -> BTreeMap<String, Vec<(Instant, Instant)>> {
        let all = self.ended(lab, &["orders.dlq"]).await;
        // The return exchange of a removed tier is kept until the broker's statistics also show an empty work queue.
        eventually("the work queue is empty", async || match lab.counts().await["orders"] {
            0 => Ok(()),
            count => Err(format!("{count} messages")),
        })
        .await;
        lab.settled(CALM).await;
        lab.rest(repair).await;
        let dead = self.audit(lab, &all, &["orders.dlq"]).await;
        let walks = self.consumer.by_id();
        assert_eq!(walks.len(), all.len(), "every message was delivered");
        let longest = walks.values().max_by_key(|walk| walk.len()).expect("there were messages");
        println!("{what}: {} messages, {dead} dead, {} deliveries at most", all.len(), longest.len());
        let way: Vec<_> =
            longest.iter().map(|seen| (seen.before, seen.header("x-last-death-queue"))).collect();
        assert!(longest.len() <= most_deliveries, "no message loops: {way:?}");
        let retried = walks.values().filter(|walk| walk.len() > 1).count();
        assert!(retried * 10 > all.len(), "{retried} of {} were retried", all.len());
        waits(walks.values())
    }

    /// Stops producing and waits until all messages have ended. Returns all that were published.
    pub(crate) async fn ended(&mut self, lab: &Lab, graves: &[&str]) -> Vec<String> {
        self.due.close();
        let stopped = tokio::time::timeout(PATIENCE, &mut self.producer).await;
        stopped.expect("the producer stops").expect("the broker took all messages");
        let all = ids(self.published.load(Ordering::Relaxed));
        assert!(all.len() >= 200, "{} messages are no load", all.len());
        self.until_ended(lab, graves).await;
        all
    }

    async fn until_ended(&self, lab: &Lab, graves: &[&str]) {
        eventually("every message has ended", async || {
            let published = self.published.load(Ordering::Relaxed);
            let mut ended = self.consumer.acknowledged().len();
            for queue in graves {
                ended += lab.ready(queue).await;
            }
            if ended >= published {
                return Ok(());
            }
            let mut queued = lab.counts().await;
            queued.retain(|queue, count| *count != 0 && !graves.contains(&queue.as_str()));
            Err(format!("{ended} of {published} have; still queued: {queued:?}; any others are lost"))
        })
        .await;
    }

    /// Accounts for every message; returns how many are dead.
    pub(crate) async fn audit(&self, lab: &Lab, all: &[String], graves: &[&str]) -> usize {
        assert_eq!(lab.troubles(), Vec::<String>::new());
        let mut audit = Audit::of(all);
        audit.ended("acknowledged", self.consumer.acknowledged());
        let counts = lab.counts().await;
        let mut dead = 0;
        for queue in graves.iter().filter(|queue| counts.contains_key(**queue)) {
            let found = lab.drain(queue).await;
            dead += found.len();
            audit.found(queue, &found);
        }
        audit.assert_exactly_once();
        dead
    }
}

async fn produce(publisher: Publisher, batch: usize, due: Arc<Semaphore>, published: Arc<AtomicUsize>) {
    while let Ok(permit) = due.acquire().await {
        permit.forget();
        let count = published.load(Ordering::Relaxed);
        let ids: Vec<String> = (count..count + batch).map(id).collect();
        publisher.send_all("shop", "orders.created", &ids).await;
        published.store(count + batch, Ordering::Relaxed);
    }
}

fn waits<'a>(walks: impl Iterator<Item = &'a Vec<Seen>>) -> BTreeMap<String, Vec<(Instant, Instant)>> {
    let mut waits: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for pair in walks.flat_map(|walk| walk.windows(2)) {
        let queue = pair[1].header("x-last-death-queue").expect("it waited somewhere");
        waits.entry(queue).or_default().push((pair[0].at, pair[1].at));
    }
    waits
}
