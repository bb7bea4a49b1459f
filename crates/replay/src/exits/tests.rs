mod kept_originals;
mod long_jobs;
mod outages;
mod route_changes;

use std::time::Duration;

use redrive_dead_letter::message::{MessageOrigin, Outgoing, Properties};
use redrive_topology::model::{Arg, Args, Binding, Destination, QueueType};
use redrive_topology::observed::{Observed, ObservedExchange, ObservedQueue, Totals};
use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::settings::setting_names::assert_names_no_field;

fn to_args(object: &Value) -> Args {
    let fields = object.as_object().unwrap().iter();
    fields.map(|(name, value)| (name.clone(), Arg::from(value.clone()))).collect()
}

/// A replay from `dead` to `work`.
struct Replay {
    observed: Observed,
    query: ExitQuery,
    messages: OutgoingMessages,
    statistics: Vec<(String, QueueStatistics)>,
}

impl Replay {
    fn to(work: Value) -> Self {
        let query = ExitQuery {
            target_use: TargetUse::Consumption,
            work_queue: Some("work".to_owned()),
            replayed_queue: Some("dead".to_owned()),
            failure_queues: vec!["dead".to_owned()],
            has_own_retries: true,
            ..ExitQuery::for_storage("work")
        };
        let replay = Self {
            observed: Default::default(),
            query,
            messages: Default::default(),
            statistics: Default::default(),
        };
        replay.queue("dead", json!({})).queue("work", work).sending("key", 1_000).consumed(0.0)
    }

    /// `work` dead-letters to `dead`.
    fn ordinary(mut work: Value) -> Self {
        work["x-dead-letter-exchange"] = json!("");
        work["x-dead-letter-routing-key"] = json!("dead");
        Self::to(work)
    }

    /// The keys `quorum`, `auto_delete` and `exclusive` stand for those properties.
    fn queue(mut self, name: &str, arguments: Value) -> Self {
        let has = |key: &str| arguments.get(key).is_some();
        let queue = ObservedQueue {
            kind: if has("quorum") { QueueType::Quorum } else { QueueType::Classic },
            durable: true,
            auto_delete: has("auto_delete"),
            exclusive: has("exclusive"),
            arguments: to_args(&arguments),
            totals: Totals::default(),
        };
        self.observed.queues.insert(name.to_owned(), queue);
        self
    }

    fn exchange(mut self, name: &str, kind: &str, arguments: Value, bound: &[(&str, &str)]) -> Self {
        let arguments = to_args(&arguments);
        let exchange = ObservedExchange {
            kind: kind.to_owned(),
            durable: true,
            auto_delete: false,
            internal: false,
            arguments,
        };
        self.observed.exchanges.insert(name.to_owned(), exchange);
        self.observed.add_bindings(bound.iter().map(|(key, queue)| Binding {
            source: name.to_owned(),
            destination: Destination::Queue((*queue).to_owned()),
            routing_key: (*key).to_owned(),
            arguments: if kind == "headers" { to_args(&json!({"tenant": "acme"})) } else { Args::new() },
        }));
        self
    }

    fn sending(mut self, key: &str, size: usize) -> Self {
        self.messages.add(&outgoing(key, size));
        self
    }

    fn reporting(mut self, queue: &str, statistics: QueueStatistics) -> Self {
        self.statistics.push((queue.to_owned(), statistics));
        self
    }

    fn consumed(self, handled_per_second: f64) -> Self {
        self.reporting(
            "work",
            QueueStatistics { consumers: Some(1), handled_per_second, ..Default::default() },
        )
    }

    fn sized(self, queue: &str, messages: u64, bytes: u64) -> Self {
        let statistics =
            QueueStatistics { messages: Some(messages), bytes: Some(bytes), ..Default::default() };
        self.reporting(queue, QueueStatistics { consumers: Some(1), ..statistics })
    }

    fn vhost(&self) -> VhostState {
        let mut vhost = VhostState::new(self.observed.clone(), None);
        vhost.statistics.extend(self.statistics.clone());
        for name in self.observed.queues.keys() {
            vhost.statistics.entry(name.clone()).or_default().unacknowledged.get_or_insert(0);
        }
        vhost
    }

    fn monitor(&self) -> TargetMonitor {
        TargetMonitor::new(self.query.clone(), self.messages.clone(), self.vhost(), Duration::ZERO)
    }

    /// The exits that don't simply keep the message, as "check effect".
    fn exits(&self) -> Vec<String> {
        let describe = |exit: &TargetExit| match exit.effect {
            ExitEffect::Keeps => None,
            ExitEffect::NeedsPace(_) => Some(format!("{} NeedsPace", exit.code)),
            ref effect => Some(format!("{} {effect:?}", exit.code)),
        };
        self.monitor().exits().exits.iter().filter_map(describe).collect()
    }

    fn allowance(&self, ready: &[(&str, u64)]) -> u64 {
        match self.monitor().permit(&depths(ready), RunDepth::default(), Duration::ZERO) {
            TargetPermit::Allows(count) => count,
            _ => 0,
        }
    }
}

fn outgoing(key: &str, size: usize) -> Outgoing {
    Outgoing {
        origin: MessageOrigin::default(),
        exchange: "in".to_owned(),
        routing_key: key.to_owned(),
        properties: Properties::default(),
        body: vec![0; size],
    }
}

fn depths(ready: &[(&str, u64)]) -> QueueDepths {
    let depth = |ready| QueueDepth { ready, consumers: 1, is_delayed: false };
    ready.iter().map(|(queue, ready)| ((*queue).to_owned(), depth(*ready))).collect()
}

fn by_exchange(kind: &str, arguments: Value, bound: &[(&str, &str)]) -> Replay {
    Replay::to(json!({"x-dead-letter-exchange": "dlx"})).exchange("dlx", kind, arguments, bound)
}

fn routed_to(queue: &str, mut more: Value) -> Value {
    more["x-dead-letter-exchange"] = json!("");
    more["x-dead-letter-routing-key"] = json!(queue);
    more
}

fn via(other: Value) -> Replay {
    Replay::to(routed_to("other", json!({}))).queue("other", other)
}

const DROPPED: &[&str] = &["FailuresDropped Drops"];
const ELSEWHERE: &[&str] = &["FailuresElsewhere Unverified"];

#[rstest]
#[case::to_the_dlq(Replay::ordinary(json!({})), &[])]
#[case::no_exchange(Replay::to(json!({})), &["NoDeadLetterExchange Unverified"])]
#[case::missing_exchange(Replay::to(json!({"x-dead-letter-exchange": "dlx"})), DROPPED)]
#[case::unbound(by_exchange("fanout", json!({}), &[]), DROPPED)]
#[case::bound_key(by_exchange("topic", json!({}), &[("*", "dead")]), &[])]
#[case::one_unbound_key(by_exchange("direct", json!({}), &[("key", "dead")]).sending("other", 1), DROPPED)]
#[case::alternate(by_exchange("direct", json!({"alternate-exchange": "rest"}), &[]).exchange("rest", "fanout", json!({}), &[("", "dead")]), &[])]
#[case::by_headers(by_exchange("headers", json!({}), &[("", "dead")]), ELSEWHERE)]
#[case::by_headers_with_a_fallback(by_exchange("headers", json!({"alternate-exchange": "rest"}), &[("", "dead")]).exchange("rest", "fanout", json!({}), &[("", "dead")]), &[])]
#[case::one_kept_copy(by_exchange("fanout", json!({}), &[("", "dead"), ("", "brief")]).queue("brief", json!({"x-message-ttl": 1})), &[])]
#[case::other_queue(via(json!({})), ELSEWHERE)]
#[case::other_queue_with_retention(via(json!({"x-message-ttl": 86_400_000})), ELSEWHERE)]
#[case::other_queue_that_expires(via(json!({"x-message-ttl": 5_000})), DROPPED)]
#[case::temporary_queue(via(json!({"auto_delete": true})), DROPPED)]
#[case::retry_loop(via(routed_to("work", json!({"x-message-ttl": 5_000}))), &[])]
#[case::delay_without_an_end(via(routed_to("gone", json!({"x-message-ttl": 5_000}))), DROPPED)]
#[case::cycle_of_delays(via(routed_to("other", json!({"x-message-ttl": 5_000}))), DROPPED)]
#[case::held_at_least_once(Replay::to(routed_to("gone", json!({"quorum": 1, "x-overflow": "reject-publish", "x-dead-letter-strategy": "at-least-once"}))), ELSEWHERE)]
#[case::dlq_that_expires(Replay::ordinary(json!({})).queue("dead", json!({"x-message-ttl": 5_000})), ELSEWHERE)]
#[case::dlq_drops_its_oldest(Replay::ordinary(json!({})).queue("dead", json!({"x-max-length": 9})), &["OriginFills NeedsPace"])]
#[case::classic_dlq_refuses(Replay::ordinary(json!({})).queue("dead", json!({"x-max-length": 9, "x-overflow": "reject-publish"})), &["OriginFills NeedsPace"])]
#[case::quorum_dlq_takes_all(Replay::ordinary(json!({})).queue("dead", json!({"quorum": 1, "x-max-length": 9, "x-overflow": "reject-publish"})), &[])]
fn rejected_message_is_followed_to_its_end(#[case] replay: Replay, #[case] wanted: &[&str]) {
    assert_eq!(replay.exits(), wanted);
}

#[rstest]
#[case::expiry_to_the_dlq(Replay::ordinary(json!({"x-message-ttl": 5_000})), &["TargetExpires NeedsPace"])]
#[case::late_expiry_to_the_dlq(Replay::ordinary(json!({"x-message-ttl": 3_600_000})), &[])]
#[case::immediate_expiry_to_the_dlq(Replay::ordinary(json!({"x-message-ttl": 0})), &[])]
#[case::expiry_without_a_route(Replay::to(json!({"x-message-ttl": 5_000})), &["TargetExpires NeedsPace", "NoDeadLetterExchange Unverified"])]
#[case::immediate_expiry(Replay::to(json!({"x-message-ttl": 0})), &["TargetExpires Drops", "NoDeadLetterExchange Unverified"])]
#[case::expiry_into_a_retry_loop(Replay::to(routed_to("wait", json!({"x-message-ttl": 5_000}))).queue("wait", routed_to("work", json!({"x-message-ttl": 9}))), &["TargetExpires NeedsPace"])]
#[case::drop_head(Replay::ordinary(json!({"x-max-length": 9})), &["TargetDropsHead NeedsPace"])]
#[case::classic_refusal(Replay::ordinary(json!({"x-max-length": 9, "x-overflow": "reject-publish-dlx"})), &["TargetLimit NeedsPace"])]
#[case::quorum_refusal(Replay::ordinary(json!({"quorum": 1, "x-max-length": 9, "x-overflow": "reject-publish"})), &["TargetLimit NeedsPace"])]
#[case::auto_delete(Replay::ordinary(json!({"auto_delete": true})), &["TargetTemporary NeedsPace"])]
#[case::exclusive(Replay::ordinary(json!({"exclusive": true})), &["TargetTemporary Drops", "NoDeadLetterExchange Unverified"])]
#[case::auto_acknowledgement(Replay::ordinary(json!({})).reporting("work", QueueStatistics { consumers: Some(1), has_auto_acknowledgement: true, ..Default::default() }), &["TargetAutoAcknowledges Unverified"])]
#[case::no_statistics(Replay::ordinary(json!({})).reporting("work", QueueStatistics::default()), &["ConsumersUnknown Unverified"])]
fn settings_and_consumers_of_the_target_are_exits(#[case] replay: Replay, #[case] wanted: &[&str]) {
    assert_eq!(replay.exits(), wanted);
}

#[rstest]
#[case::ordinary(json!({"x-max-length": 9, "x-overflow": "reject-publish"}), &[])]
#[case::short_ttl(json!({"x-message-ttl": 2_000}), &["TargetExpires Drops"])]
#[case::retention(json!({"x-message-ttl": 86_400_000}), &["TargetExpires Unverified"])]
#[case::unused_queue_expires(json!({"x-expires": 2_000}), &["TargetTemporary Drops"])]
fn storage_queue_with_a_short_ttl_or_expires_drops_messages(#[case] queue: Value, #[case] wanted: &[&str]) {
    assert_eq!(Replay { query: ExitQuery::for_storage("work"), ..Replay::to(queue) }.exits(), wanted);
}

#[test]
fn accepted_loss_applies_only_to_its_own_kind_of_exit() {
    let mut replay = Replay::to(json!({"x-dead-letter-exchange": "gone", "x-max-length": 5}));
    replay.query.accepted = [ExitKind::Overflow].into();
    assert_eq!(replay.exits(), ["TargetDropsHead Accepted", "FailuresDropped Drops"]);
    let refusal = replay.monitor().exits().dropping().unwrap().refusal();
    assert!(
        refusal.contains("\"gone\" does not exist") && refusal.contains("--accept-loss rejection"),
        "{refusal}"
    );
    replay.query.accepted.insert(ExitKind::Rejection);
    assert_eq!(replay.allowance(&[("work", 5)]), u64::MAX);
}

#[test]
fn origin_is_traced_per_key_and_copies_are_checked_only_for_overflow() {
    let mut replay = Replay::ordinary(json!({}))
        .queue("copy", json!({"x-max-length": 5, "x-message-ttl": 0}))
        .queue("lost", json!({}))
        .exchange("in", "direct", json!({"alternate-exchange": "rest"}), &[("key", "work"), ("key", "copy")])
        .exchange("rest", "fanout", json!({}), &[("", "lost")]);
    replay.query.target = ReplayTarget::Origin { exchanges: vec!["in".to_owned()] };
    assert_eq!(replay.exits(), ["TargetDropsHead NeedsPace"]);
    assert_eq!(
        replay.sending("unbound", 1).exits(),
        [
            "TargetAlternateExchange Unverified",
            "NoDeadLetterExchange Unverified",
            "ConsumersUnknown Unverified",
            "TargetDropsHead NeedsPace"
        ]
    );
}

#[test]
fn origin_that_returns_messages_to_the_replayed_queue_stops_the_run() {
    let mut replay = Replay::ordinary(json!({}))
        .exchange("in", "direct", json!({"alternate-exchange": "rest"}), &[("key", "work")])
        .exchange("rest", "fanout", json!({}), &[("", "dead")]);
    replay.query.target = ReplayTarget::Origin { exchanges: vec!["in".to_owned()] };
    assert_eq!(replay.exits(), [""; 0]);
    assert_eq!(replay.sending("unbound", 1).exits(), ["TargetIsOrigin Drops"]);
}

#[test]
fn delay_queues_are_those_on_the_route_and_those_that_return_to_the_target() {
    let handler = QueueStatistics { consumers: Some(1), ..Default::default() };
    let replay = via(routed_to("dead", json!({"x-message-ttl": 5_000})))
        .queue("retry", routed_to("work", json!({})))
        .queue("upstream", routed_to("work", json!({})))
        .reporting("upstream", handler);
    assert_eq!(Vec::from_iter(&replay.monitor().exits().delay_queues), ["other", "retry"]);
}

#[test]
fn room_counts_held_messages_and_leaves_a_reserve() {
    let replay = Replay::ordinary(json!({"x-max-length": 100}));
    assert_eq!(replay.allowance(&[("work", 30)]), 50);
    assert_eq!(replay.allowance(&[]), 0, "a queue that can't be counted permits nothing");
    let held = QueueStatistics { unacknowledged: Some(45), ..Default::default() };
    assert_eq!(replay.reporting("work", held).allowance(&[("work", 30)]), 5);
}

#[test]
fn room_in_bytes_follows_the_size_of_the_queue_and_of_the_largest_message() {
    let limited = || Replay::ordinary(json!({"x-max-length-bytes": 1_000_000}));
    assert_eq!(limited().allowance(&[("work", 0)]), 800);
    assert_eq!(limited().sized("work", 9, 945_000).allowance(&[("work", 9)]), 0);
    assert_eq!(limited().sized("work", 1, 100_000).allowance(&[("work", 3)]), 500);
    assert_eq!(limited().sized("work", 0, 0).allowance(&[("work", 9)]), 0, "the size is unknown");
    assert_eq!(limited().sending("key", 900_000).allowance(&[("work", 0)]), 1);
}

#[test]
fn moved_messages_count_towards_the_size_before_the_statistics_show_them() {
    let mut monitor = Replay::ordinary(json!({"x-max-length-bytes": 10_000})).sized("work", 1, 10).monitor();
    let mut permit = |ready, moved| {
        monitor.permit(&depths(&[("work", ready)]), RunDepth { moved, ..RunDepth::default() }, Duration::ZERO)
    };
    assert_eq!(permit(1, 0), TargetPermit::Allows(7));
    assert_eq!(permit(6, 5), TargetPermit::Allows(2));
}

#[rstest]
#[case::in_messages(json!({"x-max-length": 200, "x-overflow": "reject-publish"}))]
#[case::in_bytes(json!({"x-max-length-bytes": 200_000, "x-overflow": "reject-publish"}))]
fn full_dlq_is_replayed_only_while_no_backlog_can_take_its_room(#[case] dead: Value) {
    let full = |messages| {
        Replay::ordinary(json!({})).queue("dead", dead.clone()).sized("dead", messages, messages * 1_000)
    };
    assert_eq!(full(200).allowance(&[("dead", 200), ("work", 0)]), u64::MAX);
    assert_eq!(full(200).sized("work", 300, 300_000).allowance(&[("dead", 200), ("work", 300)]), 0);
    assert_eq!(full(150).sized("work", 50, 50_000).allowance(&[("dead", 150), ("work", 50)]), u64::MAX);
    assert_eq!(full(201).allowance(&[("dead", 201), ("work", 0)]), 0);
}

#[test]
fn arrivals_do_not_hold_the_replay_of_a_full_dlq_that_drops_its_head() {
    let mut monitor = Replay::ordinary(json!({})).queue("dead", json!({"x-max-length": 200})).monitor();
    let run = RunDepth { held: 100, ..RunDepth::default() };
    let permit = monitor.permit(&depths(&[("dead", 150), ("work", 0)]), run, Duration::ZERO);
    assert_eq!(permit, TargetPermit::Allows(u64::MAX));
}

#[test]
fn another_limited_queue_needs_room_for_each_message() {
    assert_eq!(via(json!({"x-max-length": 10})).allowance(&[("other", 4), ("work", 1)]), 5);
}

#[test]
fn backlog_of_an_expiring_target_is_limited_to_half_of_its_ttl() {
    let expiring = || Replay::to(json!({"x-message-ttl": 10_000}));
    assert_eq!([0, 1].map(|ready| expiring().allowance(&[("work", ready)])), [1, 0]);
    assert_eq!(expiring().consumed(4.0).allowance(&[("work", 1)]), 0, "a rate hides how long a job takes");
    let mut monitor = expiring().monitor();
    let permits =
        [25, 5].map(|ready| monitor.permit(&depths(&[("work", ready)]), RunDepth::default(), Duration::ZERO));
    assert_eq!(permits[1], TargetPermit::Allows(1), "live messages show nothing about the moved ones");
    let unused = QueueDepths::from([("work".to_owned(), QueueDepth::default())]);
    let permit = |ttl: u64| {
        Replay::to(json!({"x-message-ttl": ttl})).monitor().permit(
            &unused,
            RunDepth::default(),
            Duration::ZERO,
        )
    };
    assert!(matches!(permit(10_000), TargetPermit::Wait(why) if why.contains("has no consumer")));
    assert_eq!(permit(86_400_000), TargetPermit::Allows(u64::MAX));
}

#[test]
fn few_messages_of_unknown_size_leave_room_under_a_large_limit() {
    let limited = Replay::ordinary(json!({"x-max-length-bytes": 1 << 30}));
    assert!(limited.allowance(&[("work", 10)]) > 100);
    assert_eq!(limited.allowance(&[("work", 64)]), 0);
}

#[test]
fn backlog_does_not_make_live_messages_expire_into_the_dlq() {
    let expiring = || Replay::ordinary(json!({"x-message-ttl": 10_000}));
    assert_eq!([0, 1].map(|ready| expiring().allowance(&[("work", ready)])), [1, 0]);

    let mut monitor = expiring().monitor();
    let unused = QueueDepths::from([("work".to_owned(), QueueDepth::default())]);
    assert_eq!(monitor.permit(&unused, RunDepth::default(), Duration::ZERO), TargetPermit::Allows(u64::MAX));
    assert_eq!(monitor.unverified().describe(), None);
}

#[rstest]
#[case::taken_in_time(2, false)]
#[case::never_taken(9, true)]
fn run_ends_before_an_expiry_looks_like_a_delivery(#[case] taken_after: u64, #[case] must_end: bool) {
    let mut monitor = Replay::to(json!({"x-message-ttl": 4_000})).monitor();
    monitor.permit(&depths(&[("work", 0)]), RunDepth::default(), Duration::ZERO);
    let run = RunDepth { moved: 1, ..RunDepth::default() };
    let mut permits = (0..=4).map(|second| {
        // A live message waits behind the moved one.
        let ready = 2 * u64::from(second < taken_after.min(4));
        monitor.permit(&depths(&[("work", ready)]), run, Duration::from_secs(second))
    });
    assert_eq!(permits.any(|permit| matches!(permit, TargetPermit::End(_))), must_end);
}

#[test]
fn new_routing_key_invalidates_the_permit() {
    let mut monitor = by_exchange("direct", json!({}), &[("key", "dead")]).monitor();
    monitor.add(&outgoing("key", 1));
    assert_eq!(monitor.revision(), 0);
    monitor.add(&outgoing("other", 1));
    monitor.update_exits();
    assert_eq!(monitor.revision(), 1);
    let permit = monitor.permit(&depths(&[]), RunDepth::default(), Duration::ZERO);
    assert!(matches!(permit, TargetPermit::Unsafe(why) if why.contains("the key \"other\"")));
}

#[rstest]
#[case::before_the_first_move(0, false)]
#[case::after_it(1, true)]
fn missing_route_is_remembered_only_if_messages_had_moved(#[case] moved: u64, #[case] is_reported: bool) {
    let bound = by_exchange("fanout", json!({}), &[("", "dead")]);
    let mut monitor = bound.monitor();
    monitor.permit(&depths(&[]), RunDepth { moved, ..RunDepth::default() }, Duration::ZERO);
    monitor.replace_vhost(by_exchange("fanout", json!({}), &[]).vhost(), Duration::ZERO);
    monitor.replace_vhost(bound.vhost(), Duration::ZERO);
    assert_eq!(monitor.unverified().dropped.is_some(), is_reported);
}

#[test]
fn queue_with_the_only_copy_of_some_messages_has_all_exits() {
    let mut replay = Replay::ordinary(json!({}))
        .queue("other", json!({"x-dead-letter-exchange": "gone"}))
        .reporting("other", QueueStatistics { consumers: Some(1), ..Default::default() })
        .exchange("in", "direct", json!({}), &[("key", "work"), ("b", "other")])
        .sending("b", 1);
    replay.query.target = ReplayTarget::Origin { exchanges: vec!["in".to_owned()] };
    assert_eq!(replay.exits(), DROPPED);
}

#[test]
fn queue_for_messages_over_the_limit_is_watched_too() {
    let mut replay = Replay::ordinary(json!({})).queue("kept", json!({"x-message-ttl": 5_000}));
    replay.query.limit_queue = Some("kept".to_owned());
    assert_eq!(replay.exits(), [""; 0]);
    replay.messages.has_over_limit = true;
    assert_eq!(replay.exits(), ["TargetExpires Drops"]);
}

fn with_limited_dlq() -> Replay {
    Replay::ordinary(json!({})).queue("dead", json!({"x-max-length": 200, "x-overflow": "reject-publish"}))
}

#[rstest]
#[case::succeeding(50.0, u64::MAX)]
#[case::failing_some(40.0, 0)]
fn backlog_needs_no_room_in_the_dlq_while_its_consumers_succeed(
    #[case] handled: f64,
    #[case] allowance: u64,
) {
    let rates =
        QueueStatistics { handled_per_second: handled, delivered_per_second: 50.0, ..Default::default() };
    assert_eq!(
        with_limited_dlq().reporting("work", rates).allowance(&[("dead", 200), ("work", 300)]),
        allowance
    );
}

#[rstest]
fn dlq_that_others_have_filled_after_the_move_is_reported(#[values(199, 200)] ready: u64) {
    let mut monitor = with_limited_dlq().monitor();
    assert_eq!(monitor.unverified().describe(), None);
    let later =
        with_limited_dlq().reporting("dead", QueueStatistics { ready: Some(ready), ..Default::default() });
    monitor.replace_vhost(later.vhost(), Duration::ZERO);
    assert_eq!(monitor.unverified().describe().is_some(), ready == 200);
}

#[test]
fn client_that_polls_gets_a_first_message() {
    let polled = QueueStatistics { is_polled: true, ..Default::default() };
    let mut monitor = Replay::to(json!({"x-message-ttl": 10_000})).reporting("work", polled).monitor();
    let unused = QueueDepths::from([("work".to_owned(), QueueDepth::default())]);
    assert_eq!(monitor.permit(&unused, RunDepth::default(), Duration::ZERO), TargetPermit::Allows(1));
}

#[rstest]
#[case::missing_exchange(Replay::to(json!({"x-dead-letter-exchange": "dlx"})), "declare that exchange, and bind \"dead\" to it")]
#[case::missing_queue(Replay::to(routed_to("gone", json!({}))), "declare that queue")]
#[case::unbound_key(by_exchange("direct", json!({}), &[]), "bind \"dead\" to it with that key")]
fn remedy_names_the_missing_part_of_the_dead_letter_route(#[case] replay: Replay, #[case] repair: &str) {
    assert_eq!(replay.monitor().exits().dropping().unwrap().repair, repair);
}

#[test]
fn unknown_queue_size_is_reported_as_unmeasured() {
    let mut monitor = Replay::ordinary(json!({"x-max-length-bytes": 1_000_000})).monitor();
    let permit = monitor.permit(&depths(&[("work", 5)]), RunDepth::default(), Duration::ZERO);
    assert!(matches!(permit, TargetPermit::Unmeasured(_)), "{permit:?}");
}

#[test]
fn remedy_for_a_dlq_replay_advises_no_edit_and_calls_no_kept_message_lost() {
    let remedies = Replay::ordinary(json!({"x-message-ttl": 5_000})).monitor().exits().exits[0].remedies();
    assert!(remedies.contains("To let messages expire, replace this replay with one that has"), "{remedies}");
}

#[test]
fn refusal_of_an_exit_with_flags_names_no_field() {
    let mut replay = Replay::to(json!({"x-dead-letter-exchange": "gone"}));
    replay.query.names = SettingNames::Flags;
    let refusal = replay.monitor().exits().dropping().unwrap().refusal();
    assert!(refusal.ends_with("use --accept-loss rejection"), "{refusal}");
    assert_names_no_field(&refusal);
}

#[rstest]
#[case::by_route(Replay::ordinary(json!({})))]
#[case::by_a_consumer(Replay::to(json!({})))]
fn messages_in_flight_fit_into_a_dlq_that_drops_its_head(
    #[case] replay: Replay,
    #[values(json!({"x-max-length": 100}), json!({"x-max-length-bytes": 100_000}))] limit: Value,
) {
    let mut monitor = replay.queue("dead", limit).sized("dead", 90, 90_000).monitor();
    monitor.reserve_duplicate_room();
    let run = RunDepth { held: 90, ..RunDepth::default() };
    let mut permit = |ready| monitor.permit(&depths(&[("dead", ready), ("work", 0)]), run, Duration::ZERO);

    assert_eq!(permit(3), TargetPermit::Allows(7));
    assert!(matches!(permit(10), TargetPermit::Blocked(why) if why.contains("can push out others")));
}

#[rstest]
#[case::known_consumers(|_: &mut QueueStatistics| (), Some(27))]
#[case::unlimited(|all: &mut QueueStatistics| all.prefetch = Some(u64::MAX), None)]
#[case::new_consumer(|all: &mut QueueStatistics| all.consumers = Some(1), None)]
#[case::polled(|all: &mut QueueStatistics| all.is_polled = true, None)]
#[case::no_acknowledgements(|all: &mut QueueStatistics| all.has_auto_acknowledgement = true, None)]
#[case::delayed_retries(|all: &mut QueueStatistics| all.has_delayed_retries = true, None)]
fn prefetch_bounds_the_unfinished_messages_only_if_it_holds_them_all(
    #[case] change: fn(&mut QueueStatistics),
    #[case] wanted: Option<u64>,
) {
    let mut statistics = QueueStatistics { consumers: Some(2), prefetch: Some(20), ..Default::default() };
    change(&mut statistics);
    assert_eq!(QueueDepth { ready: 7, consumers: 2, is_delayed: false }.max_unfinished(&statistics), wanted);
}
