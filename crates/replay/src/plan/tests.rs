//! Tests of which messages a plan names, and of what setting a message aside preserves.

use jiff::Timestamp;
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::compatibility::CompatibilityRules;
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::fingerprint::{FINGERPRINT_PATTERN, Fingerprint};
use redrive_dead_letter::message::{HeaderValue, Message, Properties};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::{Wire, header, replays};
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use rstest::rstest;

use super::counts::SelectionCounter;
use super::messages::MAX_EXACT_PLAN;
use crate::selection::classifier::{MessageClassifier, PlanScope, ReplayClassifier};
use crate::selection::{CompiledSelection, Criteria};
use crate::settings::{MessageDecision, ReplayTarget, RunFence};

const FENCE: RunFence = RunFence { count: 0, time: Timestamp::constant(9_000, 0) };

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

fn classifier(criteria: Criteria) -> ReplayClassifier {
    let rewriting = Rewriting {
        request: "shop/plan".to_owned(),
        run: String::new(),
        work_queue: "orders".to_owned(),
        max_replays: 3,
        replay_limit_queue: None,
        idempotency: None,
        keep_expiration: false,
        on_failure: FailureHandling::DeadLetter,
    };
    let selection = CompiledSelection::new(criteria, false).unwrap();
    let target = ReplayTarget::Queue("target".to_owned());
    ReplayClassifier::new(
        selection,
        target,
        rewriting,
        Wire { frame_max: 0, max_body: None },
        Box::new(|| FENCE.time),
    )
}

fn message(headers: &[(&str, HeaderValue)]) -> Message {
    let headers = Some(headers.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect());
    let properties = Properties { headers, ..Properties::default() };
    Message {
        exchange: "failed".to_owned(),
        routing_key: "order.paid".to_owned(),
        properties,
        ..Message::default()
    }
}

fn failed_at(second: i64) -> Message {
    message(&[("x-error-time", HeaderValue::I64(second))])
}

fn death(reason: &str) -> (&'static str, HeaderValue) {
    let fields =
        [("queue", "orders".into()), ("reason", reason.into()), ("time", HeaderValue::Timestamp(100))];
    (
        "x-death",
        HeaderValue::Array(vec![HeaderValue::Table(
            fields.map(|(name, value)| (name.to_owned(), value)).into(),
        )]),
    )
}

fn count(criteria: Criteria, queue: impl IntoIterator<Item = Message>) -> SelectionCounter {
    let mut counter = SelectionCounter::new(classifier(criteria), FENCE, &[]);
    queue.into_iter().for_each(|message| counter.add(message));
    counter
}

fn fingerprints(seconds: &[i64]) -> Vec<Fingerprint> {
    seconds.iter().map(|second| Fingerprint::of(&failed_at(*second))).collect()
}

fn publish(mut classifier: ReplayClassifier, message: Message) -> Message {
    let MessageDecision::Publish { message, over_limit: false } = classifier.classify(message, FENCE) else {
        panic!("it stays")
    };
    Message::from(*message)
}

fn set_aside(message: Message) -> Message {
    let rules = CompatibilityRules { only_stores: true, allows_incompatible: false };
    publish(classifier(Criteria::default()).with_compatibility(rules), message)
}

/// Stored plans and users' lists rely on the value.
#[test]
fn fingerprint_is_the_same_after_reads_and_in_every_version() {
    let read_again = Message {
        redelivered: true,
        ..message(&[death("rejected"), ("x-delivery-count", HeaderValue::I64(4))])
    };
    for message in [message(&[death("rejected")]), read_again] {
        assert_eq!(Fingerprint::of(&message).to_string(), "thlbcqrkckfhppmd");
    }
}

#[rstest]
#[case("bcdfghjklmnpqrst", true)]
#[case("bcdfghjklmnpqrs", false)]
#[case("bcdfghjklmnpqrstt", false)]
#[case("bcdfghjklmnpqrsv", false)]
fn fingerprint_parser_agrees_with_admission(#[case] text: &str, #[case] is_valid: bool) {
    assert_eq!(
        text.parse::<Fingerprint>().ok().map(|parsed| parsed.to_string()).as_deref(),
        is_valid.then_some(text)
    );
    assert_eq!(regex::Regex::new(FINGERPRINT_PATTERN).unwrap().is_match(text), is_valid);
}

#[test]
fn listed_fingerprint_selects_one_message_and_is_reported_if_missing() {
    let counter = count(
        Criteria { fingerprints: fingerprints(&[1, 1, 3, 4]), ..Criteria::default() },
        [1, 2, 1, 1, 3].map(failed_at),
    );
    assert_eq!(counter.planned_messages(None).unwrap().0, fingerprints(&[1, 1, 3]));
    assert_eq!(Vec::from_iter(counter.unmatched().names()), [&fingerprints(&[4])[0].to_string()]);
}

#[test]
fn period_includes_its_start_and_excludes_its_end_and_messages_without_a_time() {
    let criteria = Criteria { failed_after: Some(at(2)), failed_before: Some(at(4)), ..Criteria::default() };
    let counter = count(criteria, (1..6).map(failed_at).chain([message(&[])]));
    assert_eq!(counter.planned_messages(None).unwrap().0, fingerprints(&[2, 3]));
    assert_eq!(counter.counts().unjudged.without_time, 1);
}

#[test]
fn plan_lists_movable_messages_first_so_that_a_limit_covers_them() {
    let worn_out = message(&[(header::COUNT, HeaderValue::I64(3))]);
    let planned = count(Criteria::default(), [worn_out.clone(), failed_at(1)]).planned_messages(Some(1));
    assert_eq!(planned.unwrap().0, [&failed_at(1), &worn_out].map(Fingerprint::of));
}

#[test]
fn plan_above_the_maximum_size_is_exact_only_with_a_limit() {
    let mut counter = count(Criteria::default(), std::iter::repeat_n(Message::default(), MAX_EXACT_PLAN));
    assert_eq!(counter.planned_messages(None).unwrap().count(), 100_000);
    counter.add(Message::default());
    let sizes = [None, Some(100_001), Some(7)].map(|limit| Some(counter.planned_messages(limit)?.count()));
    assert_eq!(sizes, [None, None, Some(7)]);
}

#[test]
fn cut_off_counts_ages_from_the_plan_and_leaves_later_failures() {
    let criteria = Criteria { newer_than: Some(std::time::Duration::from_secs(60)), ..Criteria::default() };
    let mut classifier = classifier(criteria).within(Some(PlanScope::CutOff(at(1_000))));
    let moves =
        |second| matches!(classifier.classify(failed_at(second), FENCE), MessageDecision::Publish { .. });
    assert_eq!([940, 941, 1_000, 1_001, 8_999].map(moves), [false, true, true, false, false]);
    let parked = message(&[
        ("x-error-time", HeaderValue::I64(999)),
        (header::SET_ASIDE_AT, HeaderValue::Timestamp(1_001)),
    ]);
    assert!(matches!(classifier.classify(parked, FENCE), MessageDecision::Leave(_)));
}

#[rstest]
#[case::rejected(message(&[death("rejected")]))]
#[case::published_by_its_consumer(failed_at(100))]
#[case::expired_with_an_error(message(&[death("expired"), ("x-error-type", "Timeout".into())]))]
#[case::at_the_replay_limit(message(&[death("rejected"), (header::COUNT, HeaderValue::I64(3))]))]
fn set_aside_keeps_cause_reason_age_and_replay_count(#[case] dead: Message) {
    let queues = PipelineQueues { work_queue: Some("orders".to_owned()), ..PipelineQueues::default() };
    let facts = |one: &Message| {
        (
            Cause::read(one, FailureContext::built_in(&queues)),
            Failure::read(one, FailureContext::built_in(&queues)),
            FrameworkTable::BUILT_IN.failure_time(one),
            replays(one),
        )
    };
    assert_eq!(facts(&set_aside(set_aside(dead.clone()))), facts(&dead));
}

#[test]
fn replay_after_a_set_aside_gives_the_same_message_as_a_direct_replay() {
    let replay = |message| {
        let mut replayed = publish(classifier(Criteria::default()).through(Some("back".to_owned())), message);
        replayed.properties.headers.as_mut().unwrap().remove(header::ID);
        replayed
    };
    for dead in [failed_at(100), message(&[death("rejected")])] {
        assert_eq!(replay(set_aside(dead.clone())), replay(dead));
    }
}
