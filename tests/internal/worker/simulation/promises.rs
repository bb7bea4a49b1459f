//! The promises of the replay guide. `crates/replay/src/exits` has the properties for routes and TTLs.

use std::time::Duration;

use rstest::rstest;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::application::{Application, ConsumerRecord, ERROR_TYPE};
use super::scenario::{Evidence, Failures, OtherMessages, Scenario};
use crate::internal_tests::harness::{BrokerFixture, MemoryFixture, TestReplay, WORK_QUEUE, orders};
use crate::resources::conditions::ReplayReason;
use crate::resources::{ProgressOutcome, ReplayProgress, Severity};

const SAMPLE: i64 = 50;
const WITHOUT_EVIDENCE: &str = "without waiting for results";

struct SimulatedReplay {
    outcome: ProgressOutcome,
    progress: ReplayProgress,
    /// At the end of the replay.
    record: ConsumerRecord,
    took: Duration,
    /// The time from the last acknowledgement of a moved message to the result.
    idled: Duration,
    was_paused_for_failures: bool,
    plan_has_error: bool,
}

async fn simulate(scenario: &Scenario) -> SimulatedReplay {
    let fixture = MemoryFixture::new();
    fixture.dead_letter(orders(0..scenario.dead_letters)).await;
    let application = Application::start(scenario, &fixture.broker);
    sleep(Duration::from_secs(11)).await;
    let spec = json!({
        "select": {"limit": scenario.dead_letters},
        "pace": {"messagesPerSecond": scenario.rate},
        "guard": null,
        "to": {"queue": {"name": scenario.target}},
    });
    let replay = TestReplay::plan(&fixture, spec).await;
    let began = Instant::now();
    let mut was_paused_for_failures = false;
    let watch = async {
        let seen =
            replay.wait_for(|progress| progress.next_test.is_some() || progress.outcome.is_some()).await;
        was_paused_for_failures = seen.next_test.is_some();
    };
    let outcome = replay.finish_while(watch).await;
    let record = application.record.lock().unwrap().clone();
    SimulatedReplay {
        outcome,
        progress: replay.progress(),
        took: began.elapsed(),
        idled: record.last_acknowledgement.unwrap_or(began).elapsed(),
        record,
        was_paused_for_failures,
        plan_has_error: replay.plan.shown.findings.iter().any(|finding| finding.severity == Severity::Error),
    }
}

#[track_caller]
fn assert_all(
    scenarios: impl Iterator<Item = Scenario>,
    promise: impl Fn(&Scenario, &SimulatedReplay) -> bool,
) {
    let mut broken = Vec::new();
    for scenario in scenarios {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let run = runtime.block_on(Box::pin(simulate(&scenario)));
        if !promise(&scenario, &run) {
            broken.push(format!(
                "{scenario:?}\n  {} moved, {} handled, {} failed, took {:?}, idled {:?}\n  {}: {}",
                run.progress.replayed,
                run.record.handled,
                run.record.failed,
                run.took,
                run.idled,
                run.outcome.result,
                run.outcome.message
            ));
        }
    }
    assert!(broken.is_empty(), "{} scenarios break the promise:\n{}", broken.len(), broken.join("\n"));
}

/// Jobs that are short enough to finish before the deadline.
fn with_short_jobs(scenario: Scenario) -> Scenario {
    Scenario { job: scenario.job.min(Duration::from_secs(1)), ..scenario }
}

#[test]
fn broken_consumer_gets_at_most_twice_the_sample() {
    assert_all(Scenario::draw_all(Failures::All), |_, run| {
        let is_out_of_time =
            run.took >= Duration::from_mins(55) && run.outcome.message.contains(WITHOUT_EVIDENCE);
        run.progress.replayed <= 2 * SAMPLE || is_out_of_time
    });
}

#[test]
fn consumer_that_begins_to_fail_slowly_pauses_the_replay() {
    let scenarios = Scenario::draw_all(Failures::From(100)).map(|scenario| Scenario {
        dead_letters: 1_000,
        rate: 10,
        job: Duration::from_millis(1),
        timeout: Duration::from_secs(1),
        has_backoff: false,
        ..scenario
    });
    assert_all(scenarios, |_, run| run.was_paused_for_failures && run.progress.replayed < 1_000);
}

#[rstest]
fn healthy_consumer_gets_every_message(#[values(Failures::None, Failures::OnePercent)] failures: Failures) {
    assert_all(Scenario::draw_all(failures), |scenario, run| {
        let result = if run.progress.returned.is_some() {
            ReplayReason::MessagesReturned
        } else {
            ReplayReason::Completed
        };
        run.progress.replayed == i64::from(scenario.dead_letters)
            && run.outcome.result == result
            && !run.was_paused_for_failures
    });
}

#[test]
fn replay_ends_when_the_answer_is_known() {
    let scenarios = Scenario::draw_all(Failures::None)
        .filter(|scenario| scenario.others != OtherMessages::Scheduled)
        .map(|scenario| {
            // Only offsets tell live messages in a large prefetch from moved ones.
            let is_ambiguous =
                scenario.others != OtherMessages::None && !matches!(scenario.evidence, Evidence::Commits(_));
            let prefetch = if is_ambiguous { 1 } else { scenario.prefetch };
            Scenario { prefetch, has_backoff: false, ..with_short_jobs(scenario) }
        });
    assert_all(scenarios, |scenario, run| {
        let seconds = match scenario.evidence {
            Evidence::Commits(_) => 3,
            Evidence::Prompt | Evidence::Statistics(5) | Evidence::ResetCounters => 15,
            Evidence::Statistics(_) | Evidence::NoCounters => 120,
        };
        run.record.handled == run.progress.replayed && run.idled <= Duration::from_secs(seconds)
    });
}

#[rstest]
fn result_claims_only_what_consumers_have_done(
    #[values(Failures::None, Failures::OnePercent, Failures::All)] failures: Failures,
) {
    let scenarios = Scenario::draw_all(failures).map(|scenario| Scenario { dead_letters: 8, ..scenario });
    assert_all(scenarios, |_, run| {
        let returned = run.progress.returned.unwrap_or_default();
        let unknown = run.progress.unfinished.unwrap_or_default();
        let says = |text: &str| run.outcome.message.contains(text);
        returned == run.record.failed
            && run.progress.replayed - returned - unknown <= run.record.handled
            && says(ERROR_TYPE) == (returned > 0)
            && (!says("none failed again") || run.record.handled == run.progress.replayed)
            && run.outcome.result != ReplayReason::CompletedWithFailures
    });
}

#[test]
fn limited_target_drops_no_moved_message() {
    let scenarios = Scenario::draw_all(Failures::None).map(|scenario| Scenario {
        max_length: Some(20),
        backlog: scenario.backlog.min(6),
        others: OtherMessages::None,
        ..with_short_jobs(scenario)
    });
    assert_all(scenarios, |scenario, run| run.record.handled == i64::from(scenario.dead_letters));
}

#[rstest]
fn plan_and_run_refuse_only_a_target_that_would_lose_messages(
    #[values(WORK_QUEUE, "missing")] target: &'static str,
) {
    let scenarios = Scenario::draw_all(Failures::None).map(|scenario| Scenario {
        target,
        dead_letters: 3,
        ..with_short_jobs(scenario)
    });
    assert_all(scenarios, |_, run| {
        let is_refused = run.outcome.result == ReplayReason::PreflightFailed;
        is_refused == run.plan_has_error && is_refused == (target != WORK_QUEUE)
    });
}
