use std::future::pending;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_brokers::interface::{
    Broker, BrokerError, CoveredScan, DeadLetterQueue, LockPolicy, MessageVisitor, OpenOptions, ScanError,
    ScanSink,
};
use redrive_dead_letter::message::Message;
use redrive_topology::read_safety::ReaderOptions;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use crate::actions::access::readable_queue::ReadableQueue;
use crate::internal_tests::harness::{
    BrokerFixture, DLQ, HoldingFixture, QueueFixture, TestReplay, number_of, orders, wait_until,
};

#[derive(Default)]
struct SeenNumbers(Vec<u32>);

impl MessageVisitor for SeenNumbers {
    fn visit(&mut self, message: Message) {
        self.0.push(number_of(&message));
    }
}

/// Never returns from its first message.
struct StuckSink(CancellationToken);

impl ScanSink for StuckSink {
    fn take(&mut self, _: Message) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.0.cancel();
            pending::<()>().await;
        })
    }
}

async fn open(
    broker: &dyn Broker,
    fixture: &impl BrokerFixture,
) -> Result<Box<dyn DeadLetterQueue>, ScanError> {
    let mut queue =
        ReadableQueue::without_pipeline(fixture.vhost().to_owned(), fixture.dlq_name().to_owned());
    queue.is_requested = true;
    queue.open(broker, "a test", &CancellationToken::new()).await
}

async fn scan(
    broker: &dyn Broker,
    fixture: &impl BrokerFixture,
) -> Result<CoveredScan<SeenNumbers>, ScanError> {
    let queue = open(broker, fixture).await?;
    let scan = queue.scan(1000, &CancellationToken::new(), SeenNumbers::default()).await;
    queue.close().await;
    scan
}

pub(super) async fn scan_changes_nothing_even_if_it_is_dropped(fixture: &impl BrokerFixture) {
    fixture.dead_letter(orders(0..30)).await;
    let all = Vec::from_iter(0..30);
    for _ in 0..2 {
        let scan = scan(&*fixture.client(), fixture).await.unwrap();
        assert_eq!(fixture.comparable(scan.visitor.0), all);
        assert!(scan.coverage.is_complete(), "{:?}", scan.coverage);
    }

    let queue = open(&*fixture.client(), fixture).await.unwrap();
    let stuck = CancellationToken::new();
    let mut sink = StuckSink(stuck.clone());
    assert!(
        stuck.run_until_cancelled(queue.read(1000, &CancellationToken::new(), &mut sink)).await.is_none()
    );
    drop(queue);

    wait_until("all messages are ready again", async || fixture.count_ready(DLQ).await == 30).await;
    // A reader that dies can't restore the order.
    let mut left = fixture.take_numbers(DLQ).await;
    left.sort_unstable();
    assert_eq!(left, all);
}

pub(super) async fn scan_is_partial_while_another_reader_holds_a_message(fixture: &impl HoldingFixture) {
    fixture.dead_letter(orders(0..5)).await;
    let _held = fixture.hold_one(DLQ).await;
    let broker = fixture.client();
    // A broker may publish its count of held messages some seconds late.
    let is_counted = async || broker.read_activity(fixture.vhost(), DLQ).await.is_ok_and(|now| now.held == 1);
    wait_until("the broker counts the held message", is_counted).await;

    let scan = scan(&*broker, fixture).await.unwrap();

    assert_eq!(fixture.comparable(scan.visitor.0), [1, 2, 3, 4]);
    assert!(!scan.coverage.is_complete());
}

pub(super) async fn missing_permission_is_named_and_never_gives_an_empty_result(
    fixture: &impl BrokerFixture,
) {
    fixture.dead_letter(orders(0..5)).await;
    let broker = fixture.client_without_read_permission().await;

    let Err(error) = scan(&*broker, fixture).await else { panic!("the scan has a result") };
    assert!(error.to_string().contains("no permission to"), "{error}");

    match TestReplay::plan_with(broker, fixture, json!({})).await {
        Err(error) => assert!(error.to_string().contains("no permission to"), "{error}"),
        Ok(replay) => {
            let findings = &replay.plan.shown.findings;
            assert!(findings.iter().any(|finding| finding.message.contains("permission")), "{findings:?}");
            assert_eq!(replay.plan.messages, None);
        }
    }
    assert_eq!(fixture.count_ready(DLQ).await, 5);
}

pub(super) async fn discovery_finds_the_dlq_and_its_work_queue(fixture: &impl BrokerFixture) {
    let mut queues = fixture.client().discover(fixture.vhost()).await.unwrap();

    queues.retain(|queue| queue.is_dead_letter_queue);
    assert_eq!(Vec::from_iter(queues.iter().map(|queue| queue.name.as_str())), [fixture.dlq_name()]);
    assert_eq!(queues[0].routes.work_queues, [fixture.work_queue_name()]);
}

pub(super) async fn lock_of_a_writer_keeps_readers_out_until_it_is_released(fixture: &impl QueueFixture) {
    fixture.dead_letter(orders(0..2)).await;
    let broker = fixture.client();
    let options = || OpenOptions {
        lock_policy: LockPolicy::Required,
        lock_wait: Duration::from_secs(1),
        ..OpenOptions::new("a test", ReaderOptions::default())
    };
    let lock = broker.lock(fixture.vhost(), DLQ, options()).await.unwrap();

    let refusal = broker.open(fixture.vhost(), DLQ, options()).await.err();
    assert!(matches!(refusal, Some(BrokerError::InUse { .. })), "{refusal:?}");

    lock.release().await;
    assert_eq!(scan(&*broker, fixture).await.unwrap().visitor.0, [0, 1]);
}
