//! One pipeline's queues, producer and consumer, with a ledger of what happens to each message.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redrive_brokers::interface::BrokerError;
use redrive_dead_letter::message::{HeaderValue, Message, Outgoing};
use redrive_dead_letter::time::{millis, to_epoch_seconds};
use redrive_worker::clock;
use tokio::sync::Semaphore;
use tokio::time::{Instant, interval, sleep};

use super::dependency::Dependency;
use super::scenario::{Consumer, DLQ, Framework, HOUR, Scenario, WORK_QUEUE, retry_queue};
use crate::internal_tests::memory_broker::{HeldMessage, MemoryBroker, MemoryConsumer};

#[derive(Clone, Debug, Default)]
pub(super) struct LedgerEntry {
    pub is_poison: bool,
    pub published: u64,
    pub first_call: Option<u64>,
    pub handled: Option<u64>,
    pub failed_calls: u64,
    pub was_dead: bool,
    /// When each replay has reached the consumer.
    pub replays: Vec<u64>,
    /// The retries since it was published or replayed.
    retries: usize,
}

pub(super) struct Service {
    pub scenario: Scenario,
    pub broker: MemoryBroker,
    pub ledger: Mutex<Vec<LedgerEntry>>,
    pub pauses_retries: AtomicBool,
    dependency: Arc<Mutex<Dependency>>,
    seed: u64,
    began: Instant,
}

pub(super) fn number_of(message: &Message) -> usize {
    str::from_utf8(&message.body).unwrap().parse().unwrap()
}

impl Service {
    /// Its tasks end with the runtime.
    pub(super) fn start(scenario: &Scenario, dependency: Arc<Mutex<Dependency>>, seed: u64) -> Arc<Self> {
        let service = Arc::new(Self {
            scenario: scenario.clone(),
            broker: MemoryBroker::default(),
            ledger: Mutex::default(),
            pauses_retries: AtomicBool::default(),
            dependency,
            seed,
            began: Instant::now(),
        });
        for queue in service.queues() {
            service.broker.declare(&queue, (queue == WORK_QUEUE).then_some(DLQ));
            match scenario.kafka {
                Some(_) if queue == DLQ => {}
                Some(kafka) => service.broker.count_offsets(&queue, kafka.offsets_per_record),
                None => drop(tokio::spawn(service.clone().report_statistics(Some(queue)))),
            }
        }
        for (number, delay) in scenario.retries.iter().enumerate() {
            match scenario.framework {
                Framework::OwnDelayQueue => {
                    service.broker.set_delay(&retry_queue(number), Duration::from_secs(*delay))
                }
                Framework::PerMessageTtl => service.broker.set_delay(&retry_queue(number), Duration::ZERO),
                _ => {}
            }
        }
        match scenario.kafka {
            Some(_) => tokio::spawn(service.clone().report_rate()),
            None => tokio::spawn(service.clone().report_statistics(None)),
        };
        tokio::spawn(service.clone().produce());
        for queue in [WORK_QUEUE].into_iter().chain(scenario.replay_topic()) {
            tokio::spawn(service.clone().consume(queue));
        }
        service
    }

    pub(super) fn queues(&self) -> Vec<String> {
        (0..self.scenario.retries.len())
            .map(retry_queue)
            .chain([WORK_QUEUE, DLQ].map(str::to_owned))
            .chain(self.scenario.replay_topic().map(str::to_owned))
            .collect()
    }

    pub(super) fn second(&self) -> u64 {
        self.began.elapsed().as_secs()
    }

    /// A message has the same luck in each run with this seed, whenever it is called.
    fn draw(&self, subject: impl Hash, below: u64) -> u64 {
        BuildHasherDefault::<DefaultHasher>::new().hash_one((self.seed, subject)) % below
    }

    /// Updates the depth of a queue, or else the counters of the channels, each at its own offset.
    async fn report_statistics(self: Arc<Self>, queue: Option<String>) {
        sleep(Duration::from_millis(self.draw(&queue, 5_000))).await;
        let mut published = 0;
        loop {
            let total = self.ledger.lock().unwrap().len();
            match &queue {
                Some(queue) => self.broker.report_depth(queue),
                None => self.broker.report_counters(WORK_QUEUE, (total - published) as f64 / 5.0),
            }
            published = total;
            sleep(Duration::from_secs(5)).await;
        }
    }

    async fn report_rate(self: Arc<Self>) {
        let period = Duration::from_secs(5);
        let mut end = 0;
        loop {
            sleep(period).await;
            end = self.broker.report_rate(WORK_QUEUE, end, period);
        }
    }

    async fn produce(self: Arc<Self>) {
        let Some(spacing) = (1_000 * HOUR).checked_div(self.scenario.per_hour) else { return };
        sleep(Duration::from_millis(self.draw("producer", spacing))).await;
        let mut ticks = interval(Duration::from_millis(spacing));
        for count in 0_u64.. {
            ticks.tick().await;
            self.publish(self.draw(("poison", count), 100) < self.scenario.poison_percent);
        }
    }

    pub(super) fn publish(&self, is_poison: bool) {
        self.broker.publish(WORK_QUEUE, self.create(LedgerEntry { is_poison, ..LedgerEntry::default() }));
    }

    pub(super) fn add_dead_letter(&self, is_poison: bool) {
        let message = self.create(LedgerEntry { is_poison, was_dead: true, ..LedgerEntry::default() });
        if self.copies_to_dlq() {
            return self.broker.publish(DLQ, self.with_error(message, is_poison));
        }
        let Message { origin, exchange, properties, body, .. } = message;
        self.broker.dead_letter(
            WORK_QUEUE,
            Outgoing { origin, exchange, routing_key: WORK_QUEUE.to_owned(), properties, body },
        );
    }

    fn create(&self, entry: LedgerEntry) -> Message {
        let mut ledger = self.ledger.lock().unwrap();
        let mut message = Message { body: ledger.len().to_string().into_bytes(), ..Message::default() };
        message.properties.message_id = Some(format!("{}-{}", self.seed, ledger.len()));
        ledger.push(LedgerEntry { published: self.second(), ..entry });
        message
    }

    async fn consume(self: Arc<Self>, queue: &'static str) {
        loop {
            let result = self.consume_until_closed(queue).await;
            let pause = match self.scenario.consumer {
                Consumer::Polls(interval) if result.is_ok() => interval,
                _ => 1,
            };
            sleep(Duration::from_secs(pause)).await;
        }
    }

    async fn consume_until_closed(self: &Arc<Self>, queue: &str) -> Result<(), BrokerError> {
        let consumer = Arc::new(self.broker.open_consumer(queue)?);
        let prefetch = Arc::new(Semaphore::new(self.scenario.prefetch));
        loop {
            match self.scenario.consumer {
                Consumer::Polls(_) if self.broker.count_ready(queue) == 0 => return Ok(()),
                Consumer::Slow(rate) => sleep(Duration::from_secs(1) / rate).await,
                _ => {}
            }
            let permit = prefetch.clone().acquire_owned().await;
            let held = consumer.receive().await?;
            if self.call(number_of(&held.message)) {
                self.acknowledge(&consumer, held)?;
                continue;
            }
            let failure = self.clone().fail(consumer.clone(), held);
            tokio::spawn(async move {
                // After an error the broker delivers the message again.
                let _ = failure.await;
                drop(permit);
            });
        }
    }

    /// With a commit interval, the broker learns of it at the next commit.
    fn acknowledge(&self, consumer: &Arc<MemoryConsumer>, held: HeldMessage) -> Result<(), BrokerError> {
        let period = self.scenario.kafka.map_or(0, |kafka| 1_000 * kafka.commit_interval);
        if period == 0 {
            return consumer.acknowledge(&held);
        }
        let since_commit = (millis(self.began.elapsed()) + self.draw("commit", period)) % period;
        let consumer = consumer.clone();
        tokio::spawn(async move {
            sleep(Duration::from_millis(period - since_commit)).await;
            consumer.acknowledge(&held)
        });
        Ok(())
    }

    fn call(&self, number: usize) -> bool {
        let scenario = &self.scenario;
        let now = self.second();
        let entry = &mut self.ledger.lock().unwrap()[number];
        entry.first_call.get_or_insert(now);
        if entry.was_dead && entry.retries == 0 {
            entry.replays.push(now);
        }
        let is_down = scenario.is_down(now) && self.draw(("tenant", number), 100) < scenario.affected_percent;
        let is_unlucky = now >= scenario.outage.end
            && self.draw((number, entry.failed_calls), 100) < scenario.failure_percent;
        let time = self.began.elapsed().as_secs_f64();
        let is_admitted =
            !is_down && self.dependency.lock().unwrap().admit(scenario.capacity, !entry.was_dead, time);
        let succeeds = is_admitted && !is_unlucky && !entry.is_poison;
        entry.handled = entry.handled.or(succeeds.then_some(now));
        entry.failed_calls += u64::from(!succeeds);
        succeeds
    }

    async fn fail(
        self: Arc<Self>,
        consumer: Arc<MemoryConsumer>,
        held: HeldMessage,
    ) -> Result<(), BrokerError> {
        sleep(Duration::from_secs(self.scenario.timeout)).await;
        let entry = &mut self.ledger.lock().unwrap()[number_of(&held.message)];
        let framework = self.scenario.framework;
        let is_routed = matches!(framework, Framework::Rejects | Framework::ReportsErrors);
        let delay = self.scenario.retries.get(entry.retries).filter(|_| !(is_routed && entry.was_dead));
        let is_copied = match delay {
            Some(_) => !is_routed && framework != Framework::Native,
            None => self.copies_to_dlq(),
        };
        let delay = delay.filter(|_| !self.pauses_retries.load(Ordering::Relaxed));
        let next_queue = delay.map_or(DLQ.to_owned(), |_| retry_queue(entry.retries));
        if is_copied {
            let copy = self.with_error(held.message.clone(), entry.is_poison);
            self.acknowledge(&consumer, held)?;
            self.broker.publish(&next_queue, copy);
        } else {
            consumer.reject(held, &next_queue)?;
        }
        entry.retries = delay.map_or(0, |_| entry.retries + 1);
        entry.was_dead |= delay.is_none();
        if let Some(delay) = delay.copied() {
            let broker = self.broker.clone();
            tokio::spawn(async move {
                sleep(Duration::from_secs(delay)).await;
                broker.expire_oldest(&next_queue, WORK_QUEUE);
            });
        }
        Ok(())
    }

    fn copies_to_dlq(&self) -> bool {
        !matches!(self.scenario.framework, Framework::Rejects | Framework::Native | Framework::Application)
    }

    fn with_error(&self, mut message: Message, is_poison: bool) -> Message {
        let headers = message.properties.headers.get_or_insert_default();
        if self.copies_to_dlq() {
            let is_invalid = is_poison && self.scenario.framework != Framework::OneError;
            headers.insert("x-error-type".to_owned(), if is_invalid { "Invalid" } else { "Timeout" }.into());
        }
        if self.copies_to_dlq() && self.scenario.framework != Framework::Undated {
            headers.insert("x-error-time".to_owned(), HeaderValue::Timestamp(to_epoch_seconds(clock::now())));
        }
        message.properties.headers.take_if(|_| self.scenario.framework == Framework::DropsHeaders);
        message
    }
}
