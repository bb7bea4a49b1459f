use rstest::rstest;

use super::*;
use crate::results::progress::{LEASED_COUNT_DELAY, QueuePosition};

const SAMPLE: u64 = 50;

struct Observer {
    evidence: Evidence,
    now: Timestamp,
}

fn to_sample(target: QueuePosition) -> ProgressSample {
    ProgressSample { target, retry_queues: Vec::new() }
}

fn committed(offset: u64, end: u64) -> ConsumerSample {
    let order = QueueOrder::Offsets([(0, offset..end)].into());
    let position =
        QueuePosition { ready: end - offset, order, grade: EvidenceGrade::Hint, ..QueuePosition::default() };
    ConsumerSample::Read(to_sample(position))
}

fn leased(held: u64) -> QueuePosition {
    QueuePosition {
        held,
        delay: LEASED_COUNT_DELAY,
        order: QueueOrder::Unordered,
        ..QueuePosition::default()
    }
}

fn unreadable() -> ConsumerSample {
    ConsumerSample::Unreadable("the broker refuses".to_owned())
}

impl Observer {
    fn new(before: QueuePosition) -> Self {
        let progress = ConsumerProgress::new(to_sample(before), FailureTime::default());
        Self { evidence: Evidence::new(progress), now: Timestamp::constant(3_600, 0) }
    }

    fn after_moves(count: u64) -> Self {
        let mut observer = Self::new(QueuePosition::empty());
        observer.evidence.on_settled(count, count);
        observer
    }

    /// One sample a second.
    fn observe(&mut self, seconds: u64, sample: &ConsumerSample) {
        for _ in 0..seconds {
            self.now += Duration::from_secs(1);
            self.evidence.on_sample_requested(self.now);
            self.evidence.on_sample(sample.clone(), self.now);
        }
    }
}

#[rstest]
#[case::too_early(100, false, 0)]
#[case::failures_are_kept(115, false, 100)]
#[case::failures_can_be_lost(1_000, true, 0)]
fn missing_evidence_permits_twice_as_many(
    #[case] seconds: u64,
    #[case] loses_failures: bool,
    #[case] limit: u64,
) {
    let mut observer = Observer::after_moves(50);
    observer.evidence.loses_failures = loses_failures;
    observer.observe(seconds, &unreadable());
    assert_eq!(observer.evidence.unverified_limit(SAMPLE), limit);
}

#[test]
fn time_without_samples_permits_nothing() {
    let mut observer = Observer::after_moves(50);
    observer.observe(5, &unreadable());
    observer.now += Duration::from_mins(10);
    observer.observe(5, &unreadable());
    assert_eq!(observer.evidence.unverified_limit(SAMPLE), 0);
}

#[test]
fn return_withdraws_what_missing_evidence_has_permitted() {
    let mut observer = Observer::after_moves(50);
    observer.observe(115, &unreadable());
    observer.evidence.on_returns_counted(1, 0);
    assert_eq!(observer.evidence.unverified_limit(SAMPLE), 0);
}

#[test]
fn unfinished_message_is_waited_for() {
    let mut observer = Observer::after_moves(50);
    observer.observe(600, &committed(0, 50));
    assert_eq!(observer.evidence.unverified_limit(SAMPLE), 0);
}

#[test]
fn commit_is_trusted_once_later_records_are_committed() {
    let mut observer = Observer::after_moves(50);
    observer.observe(2, &committed(50, 50));
    assert_eq!((observer.evidence.finished().presumed, observer.evidence.trusted()), (50, 0));
    observer.evidence.on_settled(100, 100);
    observer.observe(2, &committed(100, 100));
    assert_eq!(observer.evidence.trusted(), 50);
}

#[test]
fn failure_after_its_commit_ends_the_trust_in_commits() {
    let mut observer = Observer::after_moves(50);
    observer.observe(2, &committed(50, 50));
    observer.evidence.on_returns_counted(0, 50);
    observer.evidence.on_returns_counted(1, 50);
    observer.evidence.on_settled(100, 100);
    observer.observe(2, &committed(100, 100));
    assert_eq!(observer.evidence.grade(), EvidenceGrade::Contradicted);
    assert_eq!((observer.evidence.finished().presumed, observer.evidence.unfinished()), (50, 100));
}

#[rstest]
#[case::healthy_consumer(0, 5)]
#[case::failed_messages_are_hidden(5, 0)]
fn live_traffic_on_a_leased_queue_leaves_a_hint(#[case] hidden: u64, #[case] presumed: u64) {
    let mut observer = Observer::new(leased(1));
    observer.evidence.on_settled(5, 5);
    for second in 0..80 {
        observer.observe(1, &ConsumerSample::Read(to_sample(leased(hidden + second % 3))));
    }
    assert_eq!(observer.evidence.finished().presumed, presumed);
}

#[rstest]
#[case::some_are_back(2, false)]
#[case::all_are_back(3, true)]
fn returns_end_the_wait_after_a_contradiction(#[case] returned: u64, #[case] is_over: bool) {
    let mut observer = Observer::after_moves(3);
    let position = QueuePosition {
        order: QueueOrder::Offsets([(0, 3..3)].into()),
        grade: EvidenceGrade::Contradicted,
        returned,
        ..QueuePosition::default()
    };
    observer.observe(3, &ConsumerSample::Read(to_sample(position)));
    assert_eq!((observer.evidence.has_finished_all(), observer.evidence.unfinished()), (is_over, 3));
}

#[test]
fn bound_of_a_check_is_a_hint_and_no_proof() {
    let mut observer = Observer::after_moves(50);
    observer.evidence.on_target_counted(50, 20);
    let late = QueuePosition { delay: Duration::from_secs(6), ..QueuePosition::empty() };
    observer.observe(2, &ConsumerSample::Read(to_sample(late)));
    assert_eq!(observer.evidence.finished(), FinishedMessages { certain: 0, presumed: 30 });
}
