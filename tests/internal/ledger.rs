//! The ledger and the end offsets, with real plans and workers.

mod on_kafka {
    use std::collections::BTreeMap;
    use std::ops::Range;

    use redrive_resources::conditions::ReplayReason;
    use redrive_testkit::kafka::{TestRecord, Transaction};
    use rstest::rstest;
    use serde_json::json;
    use tokio_util::sync::CancellationToken;

    use crate::internal_tests::harness::{
        BrokerFixture, DLQ, KafkaFixture, TestReplay, WORK_QUEUE, numbers_of, wait_until,
    };

    const LEDGER: &str = "orders-dead.redrive";
    const MINUTE: i64 = 60_000;

    async fn with_three_partitions() -> KafkaFixture {
        let fixture = KafkaFixture::new().await;
        recreate_topic(&fixture).await;
        fixture
    }

    async fn recreate_topic(fixture: &KafkaFixture) {
        fixture.kafka.delete_topic(DLQ).await;
        fixture.kafka.create_topic(DLQ, 3, &[]).await;
    }

    /// Their timestamps rise with their numbers, from `shift` milliseconds after now.
    fn dead_letters(numbers: Range<i32>, shift: i64) -> Vec<TestRecord> {
        let start = jiff::Timestamp::now().as_millisecond() + shift;
        Vec::from_iter(numbers.map(|number| {
            let record =
                TestRecord::new(number.to_string()).failed_in_spring(WORK_QUEUE, "billing", "Rejected", "no");
            TestRecord { timestamp: Some(start + i64::from(number)), ..record.partition(number % 3) }
        }))
    }

    async fn take_replayed(fixture: &KafkaFixture) -> Vec<u32> {
        numbers_of(&fixture.take_ready(WORK_QUEUE).await)
    }

    #[rstest]
    #[case::exact(true, false)]
    #[case::cut_off(false, false)]
    #[case::cut_off_in_rounds(false, true)]
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_records_from_before_the_plan_move_whatever_their_timestamps(
        #[case] is_exact: bool,
        #[case] is_adaptive: bool,
    ) {
        let fixture = with_three_partitions().await;
        let kafka = &fixture.kafka;
        kafka.produce(DLQ, &[dead_letters(0..15, -MINUTE), dead_letters(15..30, 30 * MINUTE)].concat()).await;
        kafka.consume(&kafka.name("billing"), WORK_QUEUE, None).await;
        let pace = json!({"messagesPerSecond": 10, "window": 2});
        let mut replay = TestReplay::plan(&fixture, json!({"pace": pace, "adaptivePace": is_adaptive})).await;
        if !is_exact {
            replay.plan.shown.use_cut_off("the test says so", Default::default());
            replay.plan.messages = None;
        }
        kafka.produce(DLQ, &dead_letters(100..104, -600 * MINUTE)).await;

        let stop = CancellationToken::new();
        let interrupt = async {
            replay.wait_for(|progress| progress.replayed > 0).await;
            kafka.produce(DLQ, &dead_letters(104..108, -600 * MINUTE)).await;
            stop.cancel();
        };
        tokio::join!(Box::pin(replay.work_until(&stop)), interrupt);
        assert!(replay.progress().replayed < 30, "the worker was stopped too late");
        let outcome = replay.finish().await;

        assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
        let mut replayed = take_replayed(&fixture).await;
        assert!(is_adaptive || replayed.is_sorted(), "{replayed:?}");
        replayed.sort_unstable();
        assert_eq!(replayed, Vec::from_iter(0..30));
        assert_eq!(fixture.count_ready(DLQ).await, 8);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn return_without_headers_is_recognised_by_its_offset_despite_an_old_timestamp() {
        let fixture = with_three_partitions().await;
        let kafka = &fixture.kafka;
        kafka.produce(DLQ, &dead_letters(0..9, 30 * MINUTE)).await;
        kafka.consume(&kafka.name("billing"), WORK_QUEUE, None).await;
        let spec = json!({"select": {"limit": 6}, "pace": {"messagesPerSecond": 2}, "guard": {"waitForReturns": "9s"}});
        let replay = TestReplay::plan(&fixture, spec).await;

        let fail_again = async {
            replay.wait_for(|progress| progress.replayed > 0).await;
            kafka.produce(DLQ, &dead_letters(0..1, -600 * MINUTE)).await;
        };
        let outcome = replay.finish_while(fail_again).await;

        assert_eq!(replay.progress().returned, Some(1), "{}", outcome.message);
        assert!(!outcome.message.contains("may be moved"), "{}", outcome.message);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn plan_ends_with_its_ledger_or_its_topic_and_a_new_topic_hides_nothing() {
        let fixture = with_three_partitions().await;
        fixture.kafka.produce(DLQ, &dead_letters(0..6, 0)).await;
        TestReplay::plan(&fixture, json!({"select": {"limit": 3}})).await.finish().await;
        let of_old_topic = TestReplay::plan(&fixture, json!({})).await;
        recreate_topic(&fixture).await;
        fixture.kafka.produce(DLQ, &dead_letters(10..16, 0)).await;
        let of_old_ledger = TestReplay::plan(&fixture, json!({})).await;
        assert_eq!(of_old_ledger.plan.shown.matching, 6);
        fixture.kafka.delete_topic(LEDGER).await;

        for (replay, why) in [(of_old_topic, "created again"), (of_old_ledger, "replayed twice")] {
            let outcome = replay.finish().await;
            assert_eq!(outcome.result, ReplayReason::Failed, "{}", outcome.message);
            assert!(outcome.message.contains(why), "{}", outcome.message);
        }
        assert_eq!(take_replayed(&fixture).await, [0, 1, 2]);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn cached_count_follows_arrivals_other_replays_expiry_and_a_new_topic() {
        let fixture = with_three_partitions().await;
        let kafka = &fixture.kafka;
        let broker = fixture.client();
        let wait_for_count = async |expected| {
            let is_counted = async || broker.count_remaining("", DLQ, 0).await.unwrap() == expected;
            wait_until(&format!("the count is {expected}"), is_counted).await;
        };
        kafka.produce_in_transaction(DLQ, &dead_letters(0..3, 0), Transaction::Abort).await;
        kafka.produce_in_transaction(DLQ, &dead_letters(0..6, 0), Transaction::Commit).await;
        wait_for_count(6).await;
        kafka.produce(DLQ, &dead_letters(6..9, 0)).await;
        wait_for_count(9).await;
        TestReplay::plan(&fixture, json!({"select": {"limit": 3}})).await.finish().await;
        wait_for_count(6).await;
        kafka.delete_records(DLQ, 0, -1).await;
        wait_for_count(4).await;
        recreate_topic(&fixture).await;
        kafka.produce(DLQ, &dead_letters(0..30, 0)).await;
        wait_for_count(30).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn merged_and_compacted_ledger_hides_the_same_records() {
        let fixture = with_three_partitions().await;
        let kafka = &fixture.kafka;
        kafka.produce(DLQ, &dead_letters(0..3600, 0)).await;
        let even = json!({"expression": "properties.messageId.matches('[02468]$')"});
        TestReplay::plan(&fixture, json!({"select": even, "pace": {"window": 8}})).await.finish().await;
        assert!(compact(kafka.records(LEDGER).await).len() > 70);

        TestReplay::plan(&fixture, json!({"select": {"limit": 90}, "pace": {"window": 8}}))
            .await
            .finish()
            .await;
        let compacted = compact(kafka.records(LEDGER).await);
        kafka.delete_topic(LEDGER).await;
        kafka.create_topic(LEDGER, 1, &[("cleanup.policy", "compact")]).await;
        kafka.produce(LEDGER, &compacted).await;

        assert!(compacted.len() < 10, "{} entries", compacted.len());
        assert_eq!(fixture.count_ready(DLQ).await, 1710);
    }

    /// What the broker's compaction leaves, hours later.
    fn compact(records: Vec<TestRecord>) -> Vec<TestRecord> {
        let last = BTreeMap::from_iter(records.into_iter().map(|record| (record.key.clone(), record)));
        last.into_values().filter(|record| record.value.is_some()).collect()
    }
}
