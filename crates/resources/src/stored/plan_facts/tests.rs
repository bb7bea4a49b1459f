use redrive_topology::finding::Finding;
use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::DlqReplay;

fn read_released(path: &str) -> String {
    std::fs::read_to_string(format!("{}/../../tests/released/{path}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// `status.plan` of a replay, as the operator of 7f8b5ca has written it.
fn released_plan(name: &str) -> ReplayPlan {
    let plans: Value = serde_json::from_str(&read_released("7f8b5ca/plans.json")).unwrap();
    serde_json::from_value(plans[name].clone()).unwrap()
}

fn with_message(name: &str, code: FindingCode, message: &str) -> ReplayPlan {
    let mut plan = released_plan(name);
    plan.findings.iter_mut().find(|finding| finding.code == code).unwrap().message = message.to_owned();
    plan
}

#[rstest]
#[case("one-queue-without-route", json!({"routes": {"withoutRoute": ["mail"]}}))]
#[case("two-queues", json!({"routes": {"withoutRoute": ["mail"], "withoutReturns": ["billing", "other.dlq"]}}))]
#[case("alternate-taken", json!({"routes": {"incomplete": true, "alternateExchange": true}}))]
#[case("alternate-unused", json!({"routes": {}}))]
#[case("routes-unknown", json!({"routes": {"incomplete": true}}))]
#[case("originals-in-own-queue", json!({"routes": {}, "originals": {"queue": "orders.kept"}}))]
#[case(
    "originals-with-retention",
    json!({"routes": {}, "originals": {"queue": "orders.redrive.originals", "retention": "36h"}})
)]
#[case("replay-subject", json!({"routes": {}, "subject": {"replacement": "orders.replayed"}}))]
#[case("message-groups", json!({
    "routes": {"withoutRoute": ["facts.fifo"]},
    "groupsDigest": "b19db7c9bde6e9a7aec1336acbd2cb00eab7313eb2284e071725ae4de2d47ba2",
}))]
fn released_plan_has_the_facts_of_its_findings(#[case] name: &str, #[case] facts: Value) {
    assert_eq!(json!(released_plan(name).facts()), facts);
}

#[rstest]
#[case("f263f3a", json!({"routes": {}}))]
#[case("8379fc7", json!({"routes": {}}))]
#[case("3b39ebf/nats", json!({"routes": {}, "subject": {}}))]
#[case("d0c58ec/nats", json!({"routes": {}, "subject": {}}))]
#[case("d0c58ec/kafka", json!({"routes": {}}))]
#[case("d0c58ec/sqs", json!({"routes": {}}))]
#[case("7f8b5ca", json!({"routes": {}}))]
#[case("7f8b5ca/nats", json!({"routes": {}, "subject": {}}))]
fn suspended_replay_of_an_earlier_version_has_its_facts(#[case] folder: &str, #[case] facts: Value) {
    let replay: DlqReplay =
        serde_yaml::from_str(&read_released(&format!("{folder}/planned-replay.yaml"))).unwrap();
    assert_eq!(json!(replay.plan().unwrap().facts()), facts);
}

#[test]
fn stored_facts_are_not_completed_from_findings() {
    let plan = ReplayPlan { stored_facts: Some(StoredFacts::default()), ..released_plan("message-groups") };
    let read: ReplayPlan = serde_json::from_value(json!(plan)).unwrap();
    assert_eq!(*read.facts(), StoredFacts::default());
}

#[test]
fn finding_without_a_name_concerns_the_only_target() {
    let message = "the work queue has no dead-letter exchange";
    let plan = with_message("one-queue-without-route", FindingCode::NoDeadLetterExchange, message);
    assert_eq!(plan.facts().routes.as_ref().unwrap().without_route, ["mail"]);
}

#[rstest]
fn quoted_name_is_read_back(
    #[values("a \"b\" for 1s", "a\\n", "Größe", "e\u{301}\u{200b}", "a\t'b'")] queue: &str,
) {
    let message = format!("{queue:?} keeps the originals of the records");
    let plan = with_message("originals-in-own-queue", FindingCode::OriginalsKept, &message);
    assert_eq!(
        plan.facts().originals,
        Some(StoredOriginals { queue: queue.to_owned(), retention: None, is_required: false })
    );
}

#[test]
fn unknown_sentence_gives_a_fact_that_matches_nothing() {
    let originals = with_message("originals-in-own-queue", FindingCode::OriginalsKept, "reworded");
    let subject = with_message("replay-subject", FindingCode::TargetSubject, "reworded");
    assert_eq!(originals.facts().originals.as_ref().unwrap().queue, "");
    assert_eq!(subject.facts().subject, None);
}

#[rstest]
#[case::no_message(|plan: &mut ReplayPlan| plan.matching = 0)]
#[case::omitted_routes(|plan: &mut ReplayPlan| plan.routes.resize(MAX_ROUTES, String::new()))]
#[case::omitted_findings(|plan: &mut ReplayPlan| plan.findings = vec![plan.findings[0].clone(); MAX_FINDINGS])]
fn plan_that_may_lack_a_route_has_no_route_facts(#[case] change: fn(&mut ReplayPlan)) {
    let mut plan = released_plan("two-queues");
    change(&mut plan);
    assert_eq!(plan.facts().routes, None);
}

#[rstest]
#[case(Severity::Info, true)]
#[case(Severity::Warning, false)]
fn only_a_note_permits_a_compacted_target(#[case] severity: Severity, #[case] allows_compaction: bool) {
    let mut plan = released_plan("two-queues");
    plan.add_findings([Finding::new(severity, FindingCode::TargetCompacted, "")]);
    assert_eq!(plan.facts().allows_compaction, allows_compaction);
}
