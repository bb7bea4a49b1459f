//! The memory of scans, and when they are repeated.

use redrive_brokers::rabbitmq::connection::{Endpoint, EndpointParts};
use redrive_replay::run::ReplayStage;
use redrive_resources::WorkerCheckpoint;
use redrive_resources::{ReplayProgress, Time};
use rstest::rstest;
use serde_json::json;

use super::*;

fn source(queue: &str) -> QueueSource {
    let parts = EndpointParts {
        uri: "http://rabbit.invalid",
        username: "a",
        password: "b",
        ..EndpointParts::default()
    };
    QueueSource::Broker {
        broker: Arc::new(ReachedBroker::direct(Endpoint::new(parts).expect("an endpoint"))),
        vhost: "/".to_owned(),
        queue: queue.to_owned(),
        allows_unknown: false,
        frameworks: Default::default(),
        key: None,
    }
}

fn empty_index() -> MessageIndex {
    MessageIndex::new(ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()), Timestamp::UNIX_EPOCH)
}

fn team_scans(bytes: usize) -> Scans {
    Scans::new(CancellationToken::new(), Some(ScanLimits { bytes, interval: SignedDuration::ZERO }))
}

fn finished_scan(scans: &Scans, queue: &str, messages: usize) -> Arc<QueueScan> {
    let scan = QueueScan::new(source(queue), Timestamp::now(), None, ScanTrigger::Page);
    scans.lock().insert(0, scan.clone());
    scans.admit(&scan, empty_index());
    (0..messages).for_each(|_| IndexWriter(scan.clone()).visit(Message::default()));
    scan.end(Ok(()), scans.limits);
    scan
}

fn used_bytes(scans: &Scans) -> usize {
    scans.lock().iter().map(|scan| scan.memory_use(Timestamp::now()).1).sum()
}

#[test]
fn team_scans_stay_within_their_total_memory_even_while_one_keeps_its_previous_rows() {
    let total = 100_000;
    let scans = team_scans(total);
    let first = finished_scan(&scans, "first", 200);
    for number in 0..8 {
        let last = finished_scan(&scans, &number.to_string(), 200);
        assert!(used_bytes(&scans) <= total);
        let next =
            QueueScan::new(last.source.clone(), Timestamp::now(), Some(&last), ScanTrigger::DepthChange);
        scans.lock()[0] = next.clone();
        scans.admit(&next, empty_index());
        assert!(next.progress().previous_bytes() > 0);
        assert!(used_bytes(&scans) <= total);
        (0..200).for_each(|_| IndexWriter(next.clone()).visit(Message::default()));
        next.end(Ok(()), scans.limits);
    }
    assert_eq!(first.progress().result, Some(Err(QueueScanError::EvictedUntilNextRead)));
    assert_eq!(first.next_trigger(false, false, Timestamp::now()), Some(ScanTrigger::Page));
}

#[test]
fn local_console_drops_the_oldest_scan_and_repeats_it_only_on_request() {
    let scans = Scans::new(CancellationToken::new(), None);
    let oldest = finished_scan(&scans, "oldest", 3);
    let newest = finished_scan(&scans, "newest", 3);
    let limit = used_bytes(&scans) - 1;
    Scans::free_memory(&scans.lock(), limit);
    assert!(used_bytes(&scans) <= limit);
    assert_eq!(newest.progress().result, Some(Ok(())));
    assert_eq!(oldest.progress().result, Some(Err(QueueScanError::EvictedUntilRequest)));
    assert_eq!(oldest.next_trigger(false, false, Timestamp::now()), None);
    assert_eq!(oldest.next_trigger(true, false, Timestamp::now()), Some(ScanTrigger::Request));
}

#[rstest]
#[case::harmless(3, false, Some(ScanTrigger::DepthChange))]
#[case::too_many_to_list(500, false, None)]
#[case::read_counts_as_failure(3, true, None)]
fn growing_queue_is_not_followed_if_its_messages_forbid_it(
    #[case] messages: usize,
    #[case] has_warning: bool,
    #[case] trigger: Option<ScanTrigger>,
) {
    let scan = finished_scan(&team_scans(100_000), "q", messages);
    let now = Timestamp::now();
    scan.progress().index.as_mut().expect("an index").redelivery_warning = has_warning.then(String::new);
    scan.progress().limit_following(now);
    scan.progress().change = Some(QueueChange::Depth { before: 3, now: 900 });
    assert_eq!(scan.next_trigger(false, false, now), trigger);
    assert_eq!(scan.next_trigger(true, false, now), Some(ScanTrigger::Request));
}

#[test]
fn last_rows_are_shown_and_marked_while_later_scans_wait_or_fail() {
    let source = source("q");
    let first = QueueScan::new(source.clone(), Timestamp::UNIX_EPOCH, None, ScanTrigger::Page);
    first.progress().index = Some(empty_index());
    IndexWriter(first.clone()).visit(Message::default());
    first.end(Ok(()), None);
    let mut last = first.clone();
    for why in ["a replay is reading", "the broker is down"] {
        last = QueueScan::new(source.clone(), Timestamp::UNIX_EPOCH, Some(&last), ScanTrigger::Page);
        assert!(first.progress().is_pending());
        last.end(Err(QueueScanError::Broker(why.to_owned())), None);
        assert!(Arc::ptr_eq(&last.shown(), &first));
        assert_eq!(first.progress().next, Some(NextScan::Failed(QueueScanError::Broker(why.to_owned()))));
    }
    let automatic = QueueScan::new(source, Timestamp::UNIX_EPOCH, Some(&last), ScanTrigger::DepthChange);
    automatic.new_index(ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()), 2);
    assert!(Arc::ptr_eq(&automatic.shown(), &first) && !first.progress().is_pending());
    automatic.new_index(ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()), SCAN_LIMIT);
    assert!(Arc::ptr_eq(&automatic.shown(), &automatic), "two large scans don't fit");
}

#[rstest]
#[case(7, Some(7), None, false)]
#[case(7, Some(30), Some(QueueChange::Depth { before: 7, now: 30 }), false)]
#[case(0, Some(30), Some(QueueChange::Depth { before: 0, now: 30 }), true)]
#[case(7, None, Some(QueueChange::Unknown), false)]
fn depth_change_is_reported_and_repeats_only_an_empty_scan(
    #[case] in_queue: u64,
    #[case] depth: Option<i64>,
    #[case] change: Option<QueueChange>,
    #[case] is_repeated: bool,
) {
    let index = Some(MessageIndex::new(
        ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()),
        Timestamp::UNIX_EPOCH,
    ));
    let depths = depth.map(|depth| ("q".to_owned(), depth)).into_iter().collect();
    let progress = ScanProgress { index, in_queue, depths, result: Some(Ok(())), ..ScanProgress::default() };
    assert_eq!(progress.depth_change(), change);
    assert_eq!(ScanProgress { change, ..progress }.needs_repeat(Timestamp::UNIX_EPOCH), is_repeated);
}

#[rstest]
#[case(false, ReplayStage::Moving, QueueChange::OpenReplay("fix".to_owned()))]
#[case(false, ReplayStage::AwaitingResults, QueueChange::EndedReplay)]
#[case(true, ReplayStage::Moving, QueueChange::EndedReplay)]
fn replay_outdates_only_earlier_scans(
    #[case] has_ended: bool,
    #[case] stage: ReplayStage,
    #[case] change: QueueChange,
) -> serde_json::Result<()> {
    let [before, time, after] = [1, 2, 3].map(|second| Timestamp::constant(second, 0));
    let progress = ReplayProgress {
        stage_fields: stage.into(),
        checkpoint: Some(WorkerCheckpoint {
            last_checkpoint: Some(Time(time)),
            ..WorkerCheckpoint::default()
        }),
        ..ReplayProgress::default()
    };
    let summary = json!({
        "result": "Completed", "message": "", "finished": time,
        "matched": 7, "replayed": 7, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
    });
    let replays = [serde_json::from_value(json!({
        "metadata": {"name": "fix"},
        "spec": {"pipelineRef": {"name": "orders"}, "justification": ""},
        "status": {"progress": progress, "summary": has_ended.then_some(summary)},
    }))?];
    assert_eq!(
        [before, after].map(|scanned| QueueChange::by_replays(&replays, scanned)),
        [Some(change), None]
    );
    Ok(())
}
