//! The producers and consumers of a scenario, with their own record of each replayed message.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redrive_dead_letter::message::Message;
use tokio::sync::{Notify, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::scenario::{Disturbance, Evidence, OtherMessages, Scenario, TargetLimit, choose};
use crate::internal_tests::harness::{DLQ, WORK_QUEUE, number_of, order};
use crate::internal_tests::memory_broker::{HeldMessage, MemoryBroker, MemoryConsumer};

const DELAY_QUEUE: &str = "orders-later";
const DELAY: Duration = Duration::from_secs(30);
const SECOND: Duration = Duration::from_secs(1);
/// The time from the start of the application to that of the replay.
pub(super) const WARM_UP: Duration = Duration::from_secs(11);
pub(super) const ERROR_TYPE: &str = "UniqueViolation";

/// The replayed messages, by their numbers.
#[derive(Clone, Debug, Default)]
pub(super) struct ConsumerRecord {
    /// How often each has succeeded.
    pub(super) succeeded: BTreeMap<u32, i64>,
    /// One entry for each new dead letter.
    pub(super) failed: Vec<u32>,
    pub(super) purged: BTreeSet<u32>,
    /// Those that a consumer has taken, and not finished.
    pub(super) in_work: BTreeSet<u32>,
    pub(super) last_acknowledgement: Option<Instant>,
    retried: BTreeSet<u32>,
}

/// A delivery that is not committed yet. It is `None` until it may be.
type Uncommitted = Arc<Mutex<Option<HeldMessage>>>;

pub(super) struct Application {
    scenario: Scenario,
    broker: MemoryBroker,
    next_number: AtomicU32,
    restart: Notify,
    pub(super) record: Mutex<ConsumerRecord>,
}

impl Application {
    /// Its tasks end with the runtime.
    pub(super) fn start(scenario: &Scenario, broker: &MemoryBroker) -> Arc<Self> {
        let application = Arc::new(Self {
            scenario: scenario.clone(),
            broker: broker.clone(),
            next_number: AtomicU32::new(scenario.dead_letters),
            restart: Notify::new(),
            record: Mutex::default(),
        });
        if scenario.has_backoff || scenario.others == OtherMessages::Scheduled {
            broker.declare(DELAY_QUEUE, None);
            broker.set_delay(DELAY_QUEUE, DELAY);
        }
        match scenario.limit {
            TargetLimit::None => {}
            TargetLimit::Length(limit) => broker.set_max_length(WORK_QUEUE, limit),
            TargetLimit::Ttl(ttl) | TargetLimit::RaisedTtl(ttl) => {
                broker.set_ttl(WORK_QUEUE, Duration::from_secs(ttl))
            }
        }
        if scenario.drops_failures {
            broker.remove_dead_letter_exchange(WORK_QUEUE);
        }
        if scenario.has_offsets() {
            broker.count_offsets(WORK_QUEUE, 1);
        } else if scenario.has_statistics() {
            broker.report_prefetch(WORK_QUEUE, (scenario.workers * scenario.prefetch).into());
        }
        for _ in 0..scenario.backlog {
            broker.publish(WORK_QUEUE, application.create_message());
        }
        tokio::spawn(application.clone().keep_consuming());
        tokio::spawn(application.clone().produce());
        tokio::spawn(application.clone().report());
        tokio::spawn(application.clone().disturb());
        application
    }

    /// The replayed messages that are in any queue, or in work.
    pub(super) fn kept_messages(&self) -> BTreeSet<u32> {
        let has_delay_queue = self.scenario.has_backoff;
        let queues = [DLQ, WORK_QUEUE].into_iter().chain(has_delay_queue.then_some(DELAY_QUEUE));
        let queued = queues.flat_map(|queue| self.broker.messages(queue)).map(|message| number_of(&message));
        queued.chain(self.record.lock().unwrap().in_work.clone()).collect()
    }

    fn create_message(&self) -> Message {
        order(self.next_number.fetch_add(1, Ordering::Relaxed))
    }

    /// Without a standing backlog, live messages use at most half of the consumers' time.
    async fn produce(self: Arc<Self>) {
        let Scenario { others, job, workers, .. } = self.scenario;
        match others {
            OtherMessages::None => {}
            OtherMessages::Backlog => loop {
                for _ in self.broker.count_ready(WORK_QUEUE)..30 {
                    self.broker.publish(WORK_QUEUE, self.create_message());
                }
                sleep(job / (workers + 1)).await;
            },
            OtherMessages::Scheduled => {
                sleep(WARM_UP + 2 * SECOND).await;
                (0..15).for_each(|_| self.delay(self.create_message()));
            }
            OtherMessages::Live | OtherMessages::LiveFailures | OtherMessages::HigherPriority => loop {
                sleep((job * 2 / workers).max(Duration::from_millis(700))).await;
                let mut message = self.create_message();
                message.properties.priority = (others == OtherMessages::HigherPriority).then_some(5);
                self.broker.publish(WORK_QUEUE, message);
            },
        }
    }

    fn delay(&self, message: Message) {
        let broker = self.broker.clone();
        broker.publish(DELAY_QUEUE, message);
        tokio::spawn(async move {
            sleep(DELAY).await;
            broker.expire_oldest(DELAY_QUEUE, WORK_QUEUE);
        });
    }

    async fn disturb(self: Arc<Self>) {
        sleep(
            WARM_UP + 3 * SECOND + Duration::from_millis(choose(self.scenario.seed, "moment", &[0, 1, 350])),
        )
        .await;
        match self.scenario.disturbance {
            Disturbance::None | Disturbance::Kill => {}
            Disturbance::ConsumerRestart => self.restart.notify_one(),
            Disturbance::Outage => {
                self.broker.set_down(true);
                self.restart.notify_one();
                sleep(5 * SECOND).await;
                self.broker.set_down(false);
            }
            Disturbance::Purge => {
                let purged = self.broker.take_ready(WORK_QUEUE);
                self.record.lock().unwrap().purged.extend(purged.iter().map(number_of));
            }
        }
        if let TargetLimit::RaisedTtl(_) = self.scenario.limit {
            self.broker.set_ttl(WORK_QUEUE, Duration::from_hours(24));
        }
    }

    async fn report(self: Arc<Self>) {
        let Scenario { seed, evidence, .. } = self.scenario;
        let offset = choose(seed, "offset", &[0, 1, 2, 3, 4]);
        for second in 0_u64.. {
            if self.scenario.has_ttl() {
                self.broker.drop_expired(WORK_QUEUE);
            }
            if self.scenario.has_statistics() && second % 5 == offset {
                self.broker.report_depth(WORK_QUEUE);
            }
            match evidence {
                Evidence::Statistics(interval) if second.is_multiple_of(interval) => {
                    self.broker.report_counters(WORK_QUEUE, 0.0)
                }
                Evidence::ResetCounters if second == 23 => self.broker.reset_counters(WORK_QUEUE),
                Evidence::ResetCounters if second.is_multiple_of(5) => {
                    self.broker.report_counters(WORK_QUEUE, 0.0)
                }
                Evidence::Missing(_) if second == WARM_UP.as_secs() + 1 => self.broker.hide_counts(true),
                Evidence::Missing(time) if second == WARM_UP.as_secs() + time => {
                    self.broker.hide_counts(false)
                }
                _ => {}
            }
            sleep(SECOND).await;
        }
    }

    /// A restart ends the jobs in work, and the broker requeues their messages.
    async fn keep_consuming(self: Arc<Self>) {
        loop {
            if let Ok(connection) = self.broker.open_consumer(WORK_QUEUE) {
                let client = Arc::new(Client {
                    workers: Semaphore::new(self.scenario.workers as usize),
                    application: self.clone(),
                    connection,
                    uncommitted: Mutex::default(),
                });
                tokio::select! {
                    () = self.restart.notified() => {}
                    () = client.clone().consume() => {}
                    () = client.commit_periodically() => {}
                }
            }
            sleep(SECOND).await;
        }
    }

    fn finish(&self, mut message: Message) {
        let number = number_of(&message);
        let is_replayed = number < self.scenario.dead_letters;
        let mut record = self.record.lock().unwrap();
        record.in_work.remove(&number);
        if !self.scenario.fails(number) {
            if is_replayed {
                *record.succeeded.entry(number).or_default() += 1;
            }
        } else if self.scenario.has_backoff && record.retried.insert(number) {
            self.delay(message);
        } else {
            record.failed.extend(is_replayed.then_some(number));
            let headers = message.properties.headers.get_or_insert_default();
            headers.remove("x-death");
            headers.insert("x-error-type".to_owned(), ERROR_TYPE.into());
            self.broker.publish(DLQ, message);
        }
    }
}

/// The consumers, from one start to the next.
struct Client {
    application: Arc<Application>,
    connection: MemoryConsumer,
    workers: Semaphore,
    /// In the order of their deliveries.
    uncommitted: Mutex<Vec<Uncommitted>>,
}

impl Client {
    /// An offset never passes a record that may not be committed.
    async fn commit_periodically(&self) {
        let interval = match self.application.scenario.evidence {
            Evidence::Commits(seconds) => Duration::from_secs(seconds),
            Evidence::EarlyCommits => 5 * SECOND,
            _ => return std::future::pending().await,
        };
        loop {
            sleep(interval).await;
            let mut uncommitted = self.uncommitted.lock().unwrap();
            let done = Vec::from_iter(uncommitted.iter().map_while(|slot| slot.lock().unwrap().take()));
            uncommitted.drain(..done.len());
            done.iter().for_each(|held| self.acknowledge(held));
        }
    }

    fn acknowledge(&self, held: &HeldMessage) {
        let Application { scenario, record, .. } = &*self.application;
        if self.connection.acknowledge(held).is_ok() && number_of(&held.message) < scenario.dead_letters {
            record.lock().unwrap().last_acknowledgement = Some(Instant::now());
        }
    }

    async fn consume(self: Arc<Self>) {
        let scenario = &self.application.scenario;
        let prefetch = Arc::new(Semaphore::new((scenario.workers * scenario.prefetch) as usize));
        let mut jobs = JoinSet::new();
        loop {
            if scenario.evidence == Evidence::EarlyCommits
                && self.application.broker.count_ready(WORK_QUEUE) == 0
            {
                // The batch is complete, and the next poll follows its last job.
                while jobs.join_next().await.is_some() {}
            }
            let permit = prefetch.clone().acquire_owned().await.unwrap();
            let Ok(held) = self.connection.receive().await else { return };
            let job = self.clone().handle(held);
            jobs.spawn(async move {
                job.await;
                drop(permit);
            });
            while jobs.try_join_next().is_some() {}
        }
    }

    fn handle(self: Arc<Self>, held: HeldMessage) -> impl Future<Output = ()> {
        let scenario = self.application.scenario.clone();
        let message = held.message.clone();
        let number = number_of(&message);
        let mut held = Some(held);
        let slot = Arc::new(Mutex::new(held.take_if(|_| scenario.evidence == Evidence::EarlyCommits)));
        if scenario.has_offsets() {
            self.uncommitted.lock().unwrap().push(slot.clone());
        }
        self.application.record.lock().unwrap().in_work.insert(number);
        let is_failing = number < scenario.dead_letters && scenario.fails(number);
        let time = if is_failing { scenario.timeout } else { scenario.job };
        let divisor = if scenario.has_varying_jobs { choose(scenario.seed, number, &[1, 2, 10]) } else { 1 };
        async move {
            let _worker = self.workers.acquire().await.unwrap();
            sleep(time / divisor).await;
            if is_failing && scenario.drops_failures {
                self.application.record.lock().unwrap().in_work.remove(&number);
                held.iter().for_each(|held| drop(self.connection.drop_message(held)));
                return;
            }
            self.application.finish(message);
            if is_failing && !scenario.has_backoff && held.is_none() && slot.lock().unwrap().is_none() {
                self.application.broker.report_late_failure(WORK_QUEUE);
            }
            match held {
                Some(held) if scenario.has_offsets() => *slot.lock().unwrap() = Some(held),
                Some(held) => self.acknowledge(&held),
                None => {}
            }
        }
    }
}
