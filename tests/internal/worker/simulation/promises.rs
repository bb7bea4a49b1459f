//! The promises of the replay guide.

use std::time::Duration;

use redrive_dead_letter::cause::Cause;
use redrive_replay::settings::thresholds::STATISTICS_INTERVAL;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{CauseResult, ReplayProgress};
use rstest::rstest;

use super::application::ERROR_TYPE;
use super::replay::SimulatedReplay;
use super::scenario::{Disturbance, Evidence, Failures, Mode, OtherMessages, Scenario, TargetLimit};
use crate::internal_tests::harness::WORK_QUEUE;

const SAMPLE: i64 = 50;

type Promise = (&'static str, fn(&SimulatedReplay) -> bool);

const PROMISES: [Promise; 9] = [
    ("a broken consumer gets at most twice the sample", broken_consumer_gets_few),
    ("a healthy consumer is not held up", healthy_consumer_is_not_held_up),
    ("the replay ends when the answer is known", ends_when_the_answer_is_known),
    ("the result says only what was seen", result_is_true),
    ("success means that the job is done", success_is_true),
    ("each number of the table by cause is true", table_is_true),
    ("every wait names its end, and only a problem is a pause", waits_are_explained),
    ("no message is lost", |run| run.lost.is_empty()),
    ("only a disturbance repeats a message", repeats_no_message),
];

fn broken_consumer_gets_few(run: &SimulatedReplay) -> bool {
    let Scenario { failures, disturbance, .. } = run.scenario;
    // Purged messages make room for others.
    failures != Failures::All || disturbance == Disturbance::Purge || run.progress.replayed <= 2 * SAMPLE
}

fn healthy_consumer_is_not_held_up(run: &SimulatedReplay) -> bool {
    let scenario = &run.scenario;
    if !matches!(scenario.failures, Failures::None | Failures::OnePercent) {
        return true;
    }
    let work = (scenario.job * 2 + scenario.timeout / 100) * (scenario.dead_letters + scenario.backlog);
    let has_time = work / scenario.workers <= Duration::from_mins(20);
    let can_expire =
        scenario.has_ttl() && (scenario.job > Duration::from_secs(1) || scenario.failures != Failures::None);
    let must_complete =
        has_time && !can_expire && !(scenario.has_ttl() && scenario.disturbance != Disturbance::None);
    let has_completed =
        matches!(run.outcome.result, ReplayReason::Completed | ReplayReason::MessagesReturned)
            && run.progress.gone() == i64::from(scenario.dead_letters);
    !run.was_paused_for_failures() && (has_completed || !must_complete)
}

fn ends_when_the_answer_is_known(run: &SimulatedReplay) -> bool {
    let scenario = &run.scenario;
    // Only offsets tell live messages in a large prefetch from moved ones.
    let is_ambiguous =
        scenario.others != OtherMessages::None && !scenario.has_offsets() && scenario.prefetch > 1;
    let is_known = scenario.failures == Failures::None
        && scenario.disturbance == Disturbance::None
        && scenario.job <= Duration::from_secs(1)
        && scenario.others != OtherMessages::Scheduled
        && !is_ambiguous;
    let seconds = match scenario.evidence {
        Evidence::Commits(_) | Evidence::EarlyCommits => 10,
        Evidence::Prompt | Evidence::Statistics(5) | Evidence::ResetCounters => 15,
        Evidence::Statistics(_) | Evidence::NoCounters | Evidence::Missing(_) => 120,
    };
    let adaptive_rounds = if matches!(scenario.mode, Mode::Adaptive | Mode::Recovery) { 15 } else { 0 };
    let ttl_hold = if scenario.has_ttl() { 25 } else { 0 };
    !is_known || run.idled <= Duration::from_secs(seconds + adaptive_rounds + ttl_hold)
}

fn result_is_true(run: &SimulatedReplay) -> bool {
    let returned = run.progress.returned.unwrap_or_default();
    let has_all_succeeded = run.succeeded() >= run.progress.replayed;
    returned <= run.failed()
        && (returned == 0 || run.says(ERROR_TYPE))
        && (!run.says("none failed again") || has_all_succeeded)
}

fn success_is_true(run: &SimulatedReplay) -> bool {
    let has_moved_all = run.progress.gone() == i64::from(run.scenario.dead_letters);
    run.outcome.result != ReplayReason::Completed
        || has_moved_all && run.lost.is_empty() && run.progress.returned.unwrap_or_default() == 0
}

fn table_is_true(run: &SimulatedReplay) -> bool {
    let is_true = |row: &CauseResult| {
        let is_of_row = |number: &u32| {
            let error_type = Some(Scenario::cause_of(*number).to_owned());
            row.id == Some(Cause::Error { error_type, pattern: None }.id())
        };
        let succeeded = run.record.succeeded.iter().filter(|(number, _)| is_of_row(number));
        let failed = run.record.failed.iter().filter(|number| is_of_row(number)).count();
        row.succeeded <= succeeded.map(|(_, count)| count).sum()
            && row.failed_again <= failed as i64
            && row.succeeded + row.committed + row.failed_again <= row.replayed
    };
    let rows = &run.progress.causes;
    rows.iter().map(|row| row.replayed).sum::<i64>() == run.progress.replayed && rows.iter().all(is_true)
}

fn waits_are_explained(run: &SimulatedReplay) -> bool {
    run.history.iter().filter(|progress| progress.outcome.is_none()).all(|progress: &ReplayProgress| {
        let Some(why) = &progress.message else { return !progress.stage().is_paused() };
        // No consumer makes room while it restarts.
        let has_consumers =
            !matches!(run.scenario.disturbance, Disturbance::ConsumerRestart | Disturbance::Outage);
        let is_for_room = why.contains("wait for the consumers") || why.contains("nearly full");
        let is_ordinary = why.starts_with("waiting for the result") || (is_for_room && has_consumers);
        let has_end = why.contains(" at the latest") || progress.next_test.is_some();
        has_end && !(is_ordinary && progress.stage().is_paused())
    })
}

fn repeats_no_message(run: &SimulatedReplay) -> bool {
    let repeats: i64 = run.record.succeeded.values().map(|count| count - 1).sum();
    run.scenario.disturbance != Disturbance::None || repeats == 0
}

#[track_caller]
fn assert_promises(scenarios: impl IntoIterator<Item = Scenario>) -> Vec<SimulatedReplay> {
    let runs = Vec::from_iter(scenarios.into_iter().map(SimulatedReplay::run));
    let mut broken = Vec::new();
    for run in &runs {
        let promises = PROMISES.iter().filter(|(_, is_kept)| !is_kept(run));
        broken.extend(promises.map(|(promise, _)| format!("BROKEN: {promise}\n{run}")));
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
    runs
}

#[track_caller]
fn run_one(scenario: Scenario) -> SimulatedReplay {
    assert_promises([scenario]).remove(0)
}

#[rstest]
fn every_promise_is_kept(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Joint, Mode::Recovery)] mode: Mode,
    #[values(Failures::None, Failures::OnePercent, Failures::OneCause, Failures::All)] failures: Failures,
) {
    assert_promises(Scenario::draw_all(mode, failures));
}

#[rstest]
fn consumer_that_begins_to_fail_slowly_pauses_the_replay(#[values(Mode::Plain, Mode::Joint)] mode: Mode) {
    let scenarios = Scenario::draw_all(mode, Failures::From(100)).map(|scenario| Scenario {
        dead_letters: 1_000,
        rate: 10,
        job: Duration::from_millis(1),
        timeout: Duration::from_secs(1),
        has_backoff: false,
        limit: TargetLimit::None,
        ..scenario
    });
    for run in assert_promises(scenarios) {
        assert!(run.was_paused_for_failures() && run.progress.replayed < 1_000, "{run}");
    }
}

#[rstest]
fn end_of_a_round_repeats_no_job_that_outlasts_it(#[values(Mode::Adaptive, Mode::Recovery)] mode: Mode) {
    let run = run_one(Scenario {
        dead_letters: 20,
        job: Duration::from_secs(60),
        limit: TargetLimit::Ttl(600),
        ..Scenario::quiet(mode, Failures::None)
    });
    assert_eq!((run.succeeded(), run.progress.duplicates_possible), (20, 0), "{run}");
}

#[rstest]
fn commits_before_the_work_hide_no_broken_consumer(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Joint)] mode: Mode,
    #[values(4, 180)] seconds: u64,
) {
    run_one(Scenario {
        dead_letters: 400,
        prefetch: 100,
        timeout: Duration::from_secs(seconds),
        evidence: Evidence::EarlyCommits,
        ..Scenario::quiet(mode, Failures::All)
    });
}

#[rstest]
fn missing_evidence_doubles_the_permitted_number_every_two_minutes(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Joint)] mode: Mode,
) {
    let evidence = Evidence::Missing(100_000);
    let run = run_one(Scenario {
        dead_letters: 400,
        rate: 10,
        evidence,
        ..Scenario::quiet(mode, Failures::OnePercent)
    });
    assert_eq!(run.progress.replayed, 400, "{run}");
    assert!(run.says("not verified"), "{run}");
}

#[rstest]
#[case::small_prefetch(10, false)]
#[case::large_prefetch(100, true)]
fn late_statistics_hold_up_only_a_consumer_that_can_take_a_whole_sample(
    #[case] prefetch: u32,
    #[case] is_held_up: bool,
) {
    let run = run_one(Scenario {
        dead_letters: 1_000,
        prefetch,
        evidence: Evidence::Statistics(5),
        ..Scenario::quiet(Mode::Plain, Failures::None)
    });
    let waited = run.took - run.idled - Duration::from_secs(10);
    assert_eq!(waited > STATISTICS_INTERVAL, is_held_up, "{run}");
}

#[rstest]
fn rejections_that_the_target_drops_stop_the_replay(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Joint, Mode::Recovery)] mode: Mode,
    #[values(OtherMessages::None, OtherMessages::Live)] others: OtherMessages,
) {
    let run = SimulatedReplay::run(Scenario {
        drops_failures: true,
        others,
        evidence: Evidence::Statistics(5),
        ..Scenario::quiet(mode, Failures::All)
    });
    assert!(run.outcome.result == ReplayReason::Stopped && run.lost.len() as i64 <= 2 * SAMPLE, "{run}");
}

#[rstest]
fn target_that_drops_rejections_needs_every_acknowledgement_for_a_success(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Joint, Mode::Recovery)] mode: Mode,
    #[values(Failures::None, Failures::OnePercent)] failures: Failures,
    #[values(OtherMessages::None, OtherMessages::Live)] others: OtherMessages,
) {
    let run = SimulatedReplay::run(Scenario {
        drops_failures: true,
        others,
        evidence: Evidence::Statistics(5),
        ..Scenario::quiet(mode, failures)
    });
    assert_eq!(run.outcome.result == ReplayReason::Completed, run.lost.is_empty(), "{run}");
}

#[rstest]
fn purge_of_the_target_is_no_success(#[values(Mode::Plain, Mode::Joint)] mode: Mode) {
    let run = SimulatedReplay::run(Scenario {
        dead_letters: 40,
        job: Duration::from_secs(1),
        disturbance: Disturbance::Purge,
        ..Scenario::quiet(mode, Failures::None)
    });
    assert_eq!(run.outcome.result, ReplayReason::CompletedWithFailures, "{run}");
}

fn behind_backlog(mode: Mode, failures: Failures) -> Scenario {
    Scenario {
        rate: 1_000,
        workers: 100,
        job: Duration::from_secs(2),
        timeout: Duration::from_secs(60),
        others: OtherMessages::Backlog,
        ..Scenario::quiet(mode, failures)
    }
}

#[rstest]
fn backlog_holds_up_no_healthy_consumer(#[values(Mode::Plain, Mode::Adaptive)] mode: Mode) {
    run_one(behind_backlog(mode, Failures::OnePercent));
}

#[rstest]
fn backlog_that_overtakes_slow_failures_passes_no_test(#[values(Mode::Plain, Mode::Adaptive)] mode: Mode) {
    let run = SimulatedReplay::run(behind_backlog(mode, Failures::All));
    let test_messages = 20;
    assert!(run.progress.replayed <= 2 * SAMPLE + test_messages, "{run}");
    assert_eq!(run.outcome.result, ReplayReason::Stopped, "{run}");
}

#[test]
fn failures_of_uncounted_messages_prove_no_success() {
    run_one(Scenario {
        seed: 125_002,
        has_ramp: true,
        rate: 10_000,
        has_varying_jobs: true,
        timeout: Duration::from_secs(30),
        workers: 20,
        evidence: Evidence::Statistics(5),
        disturbance: Disturbance::Kill,
        ..Scenario::quiet(Mode::Adaptive, Failures::All)
    });
}

#[test]
fn slow_but_healthy_consumer_gets_the_rest_before_the_deadline() {
    let job = Duration::from_secs(15);
    let run = run_one(Scenario { dead_letters: 400, job, ..Scenario::quiet(Mode::Plain, Failures::None) });
    assert!(run.progress.replayed == 400 && run.says("to meet the deadline"), "{run}");
}

#[rstest]
fn plan_and_run_refuse_only_a_target_that_would_lose_messages(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Recovery)] mode: Mode,
    #[values(WORK_QUEUE, "missing")] target: &'static str,
) {
    for scenario in Scenario::draw_all(mode, Failures::None) {
        let job = scenario.job.min(Duration::from_secs(1));
        let run = SimulatedReplay::run(Scenario { target, dead_letters: 3, job, ..scenario });
        let is_refused = run.outcome.result == ReplayReason::PreflightFailed;
        assert!(is_refused == run.plan_has_error && is_refused == (target != WORK_QUEUE), "{run}");
    }
}
