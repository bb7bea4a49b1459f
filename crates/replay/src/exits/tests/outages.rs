//! Nodes stop, the vhost can't be read, or its settings change between two reads.

use redrive_topology::outage::QueueOutage;

use super::*;

const MOVED: RunDepth =
    RunDepth { moved: 1, confirmed: 1, tried: 0, held: 0, at_least: 0, keeps_originals: false };

impl Replay {
    fn down(mut self, queue: &str) -> Self {
        self.observed.outages.insert(queue.to_owned(), QueueOutage::of_node("rabbit@c".to_owned()));
        self
    }

    fn without_own_retries(mut self) -> Self {
        self.query.has_own_retries = false;
        self
    }

    /// Publishes to a fan-out of `work` and `audit`.
    fn fanned_out(mut self) -> Self {
        self.query.target = ReplayTarget::Origin { exchanges: vec!["in".to_owned()] };
        self.queue("audit", json!({})).exchange("in", "fanout", json!({}), &[("", "work"), ("", "audit")])
    }
}

fn by_delay_queue() -> Replay {
    Replay::to(routed_to("delay", json!({})))
        .queue("delay", routed_to("dead", json!({"x-message-ttl": 5_000})))
}

fn at_least_once() -> Replay {
    let strategy =
        json!({"quorum": true, "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"});
    Replay::ordinary(strategy).without_own_retries()
}

#[rstest]
#[case::dlq(Replay::ordinary(json!({})).without_own_retries(), "dead", true, true)]
#[case::delay_queue(by_delay_queue().without_own_retries(), "delay", true, true)]
#[case::published_by_the_consumer(Replay::to(json!({})), "dead", true, true)]
#[case::at_least_once(at_least_once(), "dead", false, false)]
#[case::target(Replay::ordinary(json!({})), "work", true, false)]
#[case::other_subscriber(Replay::ordinary(json!({})).fanned_out(), "audit", true, false)]
#[case::unrelated(Replay::ordinary(json!({})).queue("other", json!({})), "other", false, false)]
fn stopped_node_pauses_the_run_and_outlasts_its_restart_in_the_result(
    #[case] replay: Replay,
    #[case] queue: &str,
    #[case] pauses: bool,
    #[case] may_drop: bool,
) {
    let healthy = replay.vhost();
    let mut monitor = replay.monitor();
    monitor.permit(&depths(&[]), MOVED, Duration::ZERO);
    monitor.replace_vhost(replay.down(queue).vhost(), Duration::ZERO);
    let permit = monitor.permit(&depths(&[]), MOVED, Duration::ZERO);
    let names_remedy = |why: &str| why.ends_with(r#"its node "rabbit@c" is down: start that node"#);
    assert_eq!(matches!(&permit, TargetPermit::Unsafe(why) if names_remedy(why)), pauses, "{permit:?}");
    monitor.replace_vhost(healthy, Duration::ZERO);
    assert_eq!(monitor.permit(&depths(&[]), MOVED, Duration::ZERO), TargetPermit::Allows(u64::MAX));
    let loss = format!(r#"failures may have been dropped while {queue:?} was down with its node "rabbit@c""#);
    assert_eq!(monitor.unverified().dropped, may_drop.then_some(loss));
}

#[test]
fn outage_before_the_first_move_has_dropped_nothing() {
    let mut monitor = Replay::ordinary(json!({})).down("dead").monitor();
    monitor.on_read_failed(Duration::from_secs(60));
    monitor.replace_vhost(Replay::ordinary(json!({})).vhost(), Duration::from_secs(61));
    assert_eq!(monitor.unverified(), UnverifiedExits::default());
}

#[rstest]
#[case(3, false)]
#[case(12, true)]
fn only_lasting_read_failures_leave_the_route_unverified(#[case] seconds: u64, #[case] is_reported: bool) {
    let mut monitor = Replay::ordinary(json!({})).monitor();
    monitor.permit(&depths(&[]), MOVED, Duration::ZERO);
    monitor.on_read_failed(Duration::from_secs(seconds));
    let described = monitor.unverified().describe().unwrap_or_default();
    assert_eq!(described.contains("failures may have been dropped"), is_reported, "{described}");
}

#[test]
fn refusal_proves_no_delivery_only_for_one_running_queue_with_a_limit() {
    let limited = || Replay::ordinary(json!({"x-max-length": 5, "x-overflow": "reject-publish"}));
    let replays = [limited(), limited().fanned_out(), limited().down("work"), Replay::ordinary(json!({}))];
    assert_eq!(
        replays.map(|replay| replay.monitor().exits().refuses_without_delivery),
        [true, false, false, false]
    );
}

#[rstest]
#[case::silent(
    None,
    Some(r#"the queue "dead" is unavailable, because its node "rabbit@c" is down: start that node"#)
)]
#[case::other_reason(
    Some("it is in use"),
    Some(r#"it is in use; the queue "dead" is unavailable, because its node "rabbit@c" is down: start that node"#)
)]
#[case::already_named(Some(r#"the lock is on the node "rabbit@c""#), None)]
fn any_wait_names_a_stopped_node_once(#[case] wait: Option<&str>, #[case] wanted: Option<&str>) {
    assert_eq!(at_least_once().down("dead").monitor().exits().outages.explain(wait).as_deref(), wanted);
    assert_eq!(at_least_once().monitor().exits().outages.explain(wait), None);
}

#[rstest]
#[case::classic(json!({}), true)]
#[case::quorum(json!({"quorum": true}), false)]
fn only_a_classic_queue_forgets_old_acknowledgements_in_a_crash(#[case] dlq: Value, #[case] wanted: bool) {
    let replay = Replay::ordinary(json!({})).queue("dead", dlq);
    let mut monitor = replay.monitor();
    monitor.permit(&depths(&[]), MOVED, Duration::ZERO);
    assert!(!monitor.may_have_leftovers());
    monitor.replace_vhost(replay.down("dead").vhost(), Duration::ZERO);
    assert_eq!(monitor.may_have_leftovers(), wanted);
}

#[rstest]
#[case::taken_in_time(5, false)]
#[case::taken_too_late(31, true)]
fn copies_that_meet_a_new_ttl_may_be_lost_unless_they_leave_in_time(
    #[case] emptied_at: u64,
    #[case] may_be_lost: bool,
) {
    let with_ttl = Replay::to(json!({"x-message-ttl": 30_000})).consumed(1.0);
    let mut monitor = Replay::to(json!({})).consumed(1.0).monitor();
    monitor.permit(&depths(&[]), MOVED, Duration::ZERO);
    monitor.replace_vhost(with_ttl.vhost(), Duration::from_secs(2));
    monitor.permit(&depths(&[("work", 9)]), MOVED, Duration::from_secs(2));
    monitor.permit(&depths(&[("work", 0)]), MOVED, Duration::from_secs(emptied_at));
    monitor.replace_vhost(with_ttl.vhost(), Duration::from_secs(40));
    let loss = r#""work" began to drop messages after 30s"#;
    assert_eq!(monitor.unverified().dropped.as_deref(), may_be_lost.then_some(loss));
}
