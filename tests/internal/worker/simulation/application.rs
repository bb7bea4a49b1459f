//! The producers and consumers of a scenario, with their own record of each replayed message.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redrive_replay::message::Message;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};

use super::scenario::{Evidence, OtherMessages, Scenario, choose};
use crate::brokers::memory::{HeldMessage, MemoryBroker, MemoryConsumer};
use crate::internal_tests::harness::{DLQ, WORK_QUEUE, number_of, order};

const DELAY_QUEUE: &str = "orders-later";
const DELAY: Duration = Duration::from_secs(30);
pub(super) const ERROR_TYPE: &str = "UniqueViolation";

#[derive(Clone, Debug, Default)]
pub(super) struct ConsumerRecord {
    pub(super) handled: i64,
    pub(super) failed: i64,
    pub(super) last_acknowledgement: Option<Instant>,
    retried: BTreeSet<u32>,
}

pub(super) struct Application {
    scenario: Scenario,
    broker: MemoryBroker,
    consumer: MemoryConsumer,
    workers: Semaphore,
    next_number: AtomicU32,
    /// The deliveries that are not committed yet, in their order. Each is `None` while it is in work.
    uncommitted: Mutex<Vec<Arc<Mutex<Option<HeldMessage>>>>>,
    pub(super) record: Mutex<ConsumerRecord>,
}

impl Application {
    /// Its tasks end with the runtime.
    pub(super) fn start(scenario: &Scenario, broker: &MemoryBroker) -> Arc<Self> {
        let application = Arc::new(Self {
            scenario: scenario.clone(),
            broker: broker.clone(),
            consumer: broker.open_consumer(WORK_QUEUE).unwrap(),
            workers: Semaphore::new(scenario.workers as usize),
            next_number: AtomicU32::new(scenario.dead_letters),
            uncommitted: Mutex::default(),
            record: Mutex::default(),
        });
        if scenario.has_backoff || scenario.others == OtherMessages::Scheduled {
            broker.declare(DELAY_QUEUE, None);
            broker.set_delay(DELAY_QUEUE, DELAY);
        }
        if let Some(limit) = scenario.max_length {
            broker.set_max_length(WORK_QUEUE, limit);
        }
        if let Evidence::Commits(_) = scenario.evidence {
            broker.count_offsets(WORK_QUEUE, 1);
        }
        for _ in 0..scenario.backlog {
            broker.publish(WORK_QUEUE, application.create_message());
        }
        tokio::spawn(application.clone().consume());
        tokio::spawn(application.clone().produce());
        tokio::spawn(application.clone().report());
        application
    }

    fn create_message(&self) -> Message {
        order(self.next_number.fetch_add(1, Ordering::Relaxed))
    }

    /// Live messages use at most half of the consumers' time.
    async fn produce(self: Arc<Self>) {
        match self.scenario.others {
            OtherMessages::None => {}
            OtherMessages::Scheduled => {
                sleep(Duration::from_secs(13)).await;
                (0..15).for_each(|_| self.delay(self.create_message()));
            }
            OtherMessages::Live | OtherMessages::LiveFailures => loop {
                sleep((self.scenario.job * 2 / self.scenario.workers).max(Duration::from_millis(700))).await;
                self.broker.publish(WORK_QUEUE, self.create_message());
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

    async fn report(self: Arc<Self>) {
        let Scenario { seed, evidence, .. } = self.scenario;
        let offset = choose(seed, "offset", &[0, 1, 2, 3, 4]);
        for second in 0_u64.. {
            if !matches!(evidence, Evidence::Prompt | Evidence::Commits(_)) && second % 5 == offset {
                self.broker.report_depth(WORK_QUEUE);
            }
            match evidence {
                Evidence::Commits(interval) if second.is_multiple_of(interval) => self.commit(),
                Evidence::Statistics(interval) if second.is_multiple_of(interval) => {
                    self.broker.report_counters(WORK_QUEUE, 0.0)
                }
                Evidence::ResetCounters if second == 23 => self.broker.reset_counters(WORK_QUEUE),
                Evidence::ResetCounters if second.is_multiple_of(5) => {
                    self.broker.report_counters(WORK_QUEUE, 0.0)
                }
                _ => {}
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// An offset never passes a record that is still in work.
    fn commit(&self) {
        let mut uncommitted = self.uncommitted.lock().unwrap();
        let done = Vec::from_iter(uncommitted.iter().map_while(|slot| slot.lock().unwrap().take()));
        uncommitted.drain(..done.len());
        done.iter().for_each(|held| self.acknowledge(held));
    }

    fn acknowledge(&self, held: &HeldMessage) {
        self.consumer.acknowledge(held).unwrap();
        if number_of(&held.message) < self.scenario.dead_letters {
            self.record.lock().unwrap().last_acknowledgement = Some(Instant::now());
        }
    }

    async fn consume(self: Arc<Self>) {
        let prefetch = Arc::new(Semaphore::new((self.scenario.workers * self.scenario.prefetch) as usize));
        let commits = matches!(self.scenario.evidence, Evidence::Commits(_));
        loop {
            let permit = prefetch.clone().acquire_owned().await.unwrap();
            let held = self.consumer.receive().await.unwrap();
            let slot = Arc::new(Mutex::new(None));
            if commits {
                self.uncommitted.lock().unwrap().push(slot.clone());
            }
            let application = self.clone();
            tokio::spawn(async move {
                application.handle(held.message.clone()).await;
                match commits {
                    true => *slot.lock().unwrap() = Some(held),
                    false => application.acknowledge(&held),
                }
                drop(permit);
            });
        }
    }

    async fn handle(&self, mut message: Message) {
        let scenario = &self.scenario;
        let number = number_of(&message);
        let is_replayed = number < scenario.dead_letters;
        let fails = scenario.fails(number);
        let time = if fails && is_replayed { scenario.timeout } else { scenario.job };
        let divisor = if scenario.has_varying_jobs { choose(scenario.seed, number, &[1, 2, 10]) } else { 1 };
        let _worker = self.workers.acquire().await.unwrap();
        sleep(time / divisor).await;
        let mut record = self.record.lock().unwrap();
        if !fails {
            record.handled += i64::from(is_replayed);
        } else if scenario.has_backoff && record.retried.insert(number) {
            self.delay(message);
        } else {
            record.failed += i64::from(is_replayed);
            let headers = message.properties.headers.get_or_insert_default();
            headers.remove("x-death");
            headers.insert("x-error-type".to_owned(), ERROR_TYPE.into());
            self.broker.publish(DLQ, message);
        }
    }
}
