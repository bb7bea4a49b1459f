//! A replay that only waits for results leaves its queue to others.

use redrive_replay::run::ReplayStage;
use redrive_resources::conditions::ReplayReason;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::with_dead_letters;
use crate::internal_tests::harness::{TestReplay, WORK_QUEUE};
use crate::internal_tests::memory_broker::ConsumerVerdict;

#[tokio::test(start_paused = true)]
async fn worker_that_restarts_in_the_final_wait_leaves_the_queue_to_the_next_replay() {
    let fixture = with_dead_letters(30).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
    let spec = json!({"select": {"limit": 5}, "guard": {"waitForReturns": "1m"}});
    let first = TestReplay::plan(&fixture, spec).await;
    let stop = CancellationToken::new();
    let interrupt = async {
        first.wait_for(|progress| progress.stage() == ReplayStage::AwaitingResults).await;
        stop.cancel();
    };
    tokio::join!(Box::pin(first.work_until(&stop)), interrupt);

    let next = TestReplay::plan(&fixture, json!({"pace": {"messagesPerSecond": 1}})).await;
    let watch = async {
        let changed = first.wait_for(|progress| progress.stage() != ReplayStage::AwaitingResults).await;
        assert!(changed.outcome.is_some(), "{changed:?}");
    };
    let restart = async {
        next.wait_for(|progress| progress.replayed > 0).await;
        let outcome = first.finish_while(watch).await;
        assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
    };

    assert_eq!(next.finish_while(restart).await.result, ReplayReason::Completed);
    assert_eq!([first.progress().replayed, next.progress().replayed], [5, 25]);
}
