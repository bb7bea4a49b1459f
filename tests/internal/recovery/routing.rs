//! The routing while the circuit breaker opens and closes.

use std::collections::BTreeSet;

use redrive_testkit::lab::{Lab, checked};
use redrive_testkit::routing::Fate;
use redrive_testkit::ways::{assert_right, deaths, ways};
use redrive_topology::diff::has_paused_retries;
use redrive_topology::validate::Pipeline;
use rstest::rstest;
use serde_json::{Value, json};

use super::{pipeline, with_quarantine};

fn switched(closed: &Pipeline, pauses_retries: bool) -> Pipeline {
    Pipeline { pauses_retries, switches_retries: true, ..closed.clone() }
}

#[rstest]
#[case::plain(json!({}))]
#[case::with_quarantine(with_quarantine())]
#[case::with_jitter(json!({"retry": {"jitter": {"percent": 10, "shards": 2}}}))]
fn breaker_switch_keeps_one_route_per_message_and_reports_no_drift(#[case] spec: Value) {
    let closed = checked(&pipeline(&spec).to_topology());
    let deaths = deaths(&[&closed], &closed.tiers.iter().map(|tier| tier.number).collect());
    let mut lab = Lab::with((4, 3, 6), &closed);
    let before = ways(&lab.world, &closed, &deaths);
    let dlq = BTreeSet::from([Fate::Queues([closed.dlq.clone()].into())]);
    for wanted in [switched(&closed, true), switched(&closed, false)] {
        let mut writes = 0;
        while !lab.diff(&wanted).change_list.steps.is_empty() {
            assert_eq!(lab.drift(&wanted), [""; 0]);
            lab.crash(&wanted, 1, false);
            writes += 1;
            for (death, fates) in ways(&lab.world, &closed, &deaths) {
                assert!(fates == before[&death] || fates == dlq, "{death:?}: {fates:?}");
            }
        }
        assert!((5..=6).contains(&writes), "{writes}");
        let is_paused = has_paused_retries(&wanted, &lab.diff(&wanted).desired, &lab.world.observed);
        assert_eq!(is_paused, wanted.pauses_retries);
        let without_retries = Pipeline { tiers: Vec::new(), ..closed.clone() };
        assert_right(&lab.world, if is_paused { &without_retries } else { &closed }, &deaths);
    }
}

#[test]
fn missing_retry_routing_without_a_breaker_switch_is_drift() {
    let closed = checked(&pipeline(&json!({})).to_topology());
    let mut lab = Lab::with((4, 3, 6), &closed);
    lab.settle(&switched(&closed, true));
    assert_eq!(lab.drift(&closed).len(), 6);
}
