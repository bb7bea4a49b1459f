//! The findings of a plan about its queues, its target and its messages.

use std::collections::BTreeMap;
use std::time::Duration;

use redrive_dead_letter::compatibility::Incompatibility;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_replay::plan::counts::SelectionCounts;
use redrive_replay::plan::facts::{
    ExchangeFacts, PreflightFacts, QueueFacts, QueueKind, Routes, TargetFacts,
};
use redrive_replay::plan::preflight::{PlannedRead, RequestedRun, object_findings, with_message_findings};
use redrive_replay::selection::classifier::UnjudgedMessages;
use redrive_replay::settings::setting_names::{SettingNames, assert_names_no_field};
use redrive_replay::settings::{KeptReason, RunCanary, RunGuard};
use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::read_safety::{DeliveryLimit, ReadFacts, ReaderOptions, read_refusals};

use super::plans::findings_of;

fn queue(name: &str) -> QueueFacts {
    QueueFacts {
        name: name.to_owned(),
        kind: QueueKind::Quorum,
        available: true,
        delivery_limit_remedy: "lift it".to_owned(),
        exclusive: false,
        single_active_consumer: false,
        delivery_limit: Some(-1),
        consumers: Some(0),
        ready: Some(100),
        max_length: None,
        max_length_bytes: None,
        rejects: false,
        message_ttl: None,
        consumer_timeout: None,
    }
}

pub(super) fn facts() -> PreflightFacts {
    let target = QueueFacts { consumers: Some(2), ..queue("orders") };
    PreflightFacts {
        from: "orders.dlq".to_owned(),
        from_queue: Some(queue("orders.dlq")),
        target: TargetFacts::Queue("orders".to_owned(), Some(target)),
        limit_queue: None,
        alarms: Vec::new(),
        own_timeout: true,
        frame_max: 131_072,
        has_amqp10_clients: false,
    }
}

pub(super) fn asked() -> RequestedRun {
    RequestedRun {
        allow_fanout: false,
        scan_limit: 1_000_000,
        keep_expiration: false,
        deadline: Duration::from_secs(3_600),
    }
}

pub(super) fn guard() -> RunGuard {
    RunGuard {
        stop_on_return_percent: 20,
        sample: 50,
        min_returns: 10,
        canary: RunCanary { messages: 5, after: Duration::from_secs(300), tries: 3 },
        pause_above_target_depth: None,
        require_consumers: true,
        max_unroutable: 1,
        wait_for_returns: std::time::Duration::ZERO,
    }
}

fn found(facts: &PreflightFacts) -> Vec<(Severity, FindingCode)> {
    let findings = findings_of(facts, &[], asked(), &guard(), None);
    assert!(
        findings.iter().all(|finding| finding.message.contains(':')),
        "each says what to do: {findings:?}"
    );
    findings.into_iter().map(|finding| (finding.severity, finding.code)).collect()
}

pub(super) fn with_origin(change: impl FnOnce(&mut QueueFacts)) -> PreflightFacts {
    let mut facts = facts();
    if let Some(queue) = &mut facts.from_queue {
        change(queue);
    }
    facts
}

pub(super) fn with_target(change: impl FnOnce(&mut QueueFacts)) -> PreflightFacts {
    let mut facts = facts();
    if let TargetFacts::Queue(_, Some(queue)) = &mut facts.target {
        change(queue);
    }
    facts
}

fn exchange(alternate: Option<&str>, routes: &[&str]) -> TargetFacts {
    let shop =
        ExchangeFacts { name: "shop".to_owned(), internal: false, alternate: alternate.map(str::to_owned) };
    let queues: BTreeMap<_, _> = routes
        .iter()
        .map(|name| ((*name).to_owned(), Some(QueueFacts { consumers: Some(1), ..queue(name) })))
        .collect();
    TargetFacts::Exchange("shop".to_owned(), Some(shop), Routes { queues, unknown: None })
}

#[test]
fn correctly_configured_queues_have_no_findings() {
    assert_eq!(found(&facts()), []);
}

#[test]
fn each_problem_of_the_replayed_queue_has_its_finding() {
    use Severity::{Error, Info, Warning};
    let missing = PreflightFacts { from_queue: None, ..facts() };
    let cases: [(PreflightFacts, Severity, FindingCode); 7] = [
        (missing, Error, FindingCode::OriginMissing),
        (with_origin(|queue| queue.available = false), Error, FindingCode::OriginUnavailable),
        (with_origin(|queue| queue.kind = QueueKind::Stream), Error, FindingCode::OriginIsStream),
        (with_origin(|queue| queue.message_ttl = Some(5)), Info, FindingCode::OriginExpires),
        (with_origin(|queue| queue.consumers = Some(1)), Warning, FindingCode::OriginHasConsumers),
        (with_origin(|queue| queue.ready = Some(0)), Info, FindingCode::OriginEmpty),
        (PreflightFacts { own_timeout: false, ..facts() }, Info, FindingCode::ConsumerTimeout),
    ];
    for (facts, severity, check) in cases {
        assert_eq!(found(&facts), [(severity, check)]);
    }
}

#[test]
fn each_refusal_to_read_the_replayed_queue_is_an_error() {
    let limit = DeliveryLimit { deliveries: 20, ..DeliveryLimit::default() };
    let safe = ReadFacts::default;
    let cases = [
        (ReadFacts { delivery_limit: Some(limit), ..safe() }, FindingCode::OriginDeliveryLimit),
        (ReadFacts { is_exclusive: true, ..safe() }, FindingCode::OriginExclusive),
        (ReadFacts { has_single_active_consumer: true, ..safe() }, FindingCode::OriginSingleActiveConsumer),
        (
            ReadFacts { max_length: Some(5), has_other_consumers: true, ..safe() },
            FindingCode::OriginDropsHead,
        ),
        (ReadFacts { max_bytes: Some(5), has_other_consumers: true, ..safe() }, FindingCode::OriginDropsHead),
    ];
    for (read, check) in cases {
        let refusals = read_refusals(&read, ReaderOptions::default());
        let findings = findings_of(&facts(), &refusals, asked(), &guard(), None);
        let found = Vec::from_iter(findings.iter().map(|finding| (finding.severity, finding.code)));
        assert_eq!(found, [(Severity::Error, check)]);
    }
}

#[test]
fn classic_or_reject_publish_replayed_queue_has_no_findings() {
    let classic = |queue: &mut QueueFacts| {
        queue.kind = QueueKind::Classic;
        queue.delivery_limit = None;
        queue.consumer_timeout = Some(Duration::from_secs(7_200));
    };
    assert_eq!(found(&with_origin(classic)), []);
    let rejecting = |queue: &mut QueueFacts| (queue.max_length_bytes, queue.rejects) = (Some(5), true);
    assert_eq!(found(&with_origin(rejecting)), []);
}

#[test]
fn deadline_that_reaches_the_consumer_timeout_is_reported() {
    let old = |timeout| PreflightFacts {
        own_timeout: false,
        ..with_origin(|queue| queue.consumer_timeout = Some(Duration::from_secs(timeout)))
    };
    assert_eq!(found(&old(3_601)), []);
    assert_eq!(found(&old(3_600)), [(Severity::Info, FindingCode::ConsumerTimeout)]);
    // A classic queue has no consumer timeout on 4.3.
    let classic = |queue: &mut QueueFacts| (queue.kind, queue.delivery_limit) = (QueueKind::Classic, None);
    assert_eq!(found(&with_origin(classic)), []);
}

#[test]
fn each_problem_of_the_target_has_its_finding() {
    use Severity::{Error, Warning};
    let target = |target| PreflightFacts { target, ..facts() };
    let internal = || {
        let mut target = exchange(None, &["a"]);
        if let TargetFacts::Exchange(_, Some(exchange), _) = &mut target {
            exchange.internal = true;
        }
        target
    };
    let unknown = || {
        let mut target = exchange(None, &[]);
        if let TargetFacts::Exchange(_, _, routes) = &mut target {
            routes.unknown = Some("it looks at headers".to_owned());
        }
        target
    };
    let limit_queue = Some(("orders.dlq.quarantine.replay-limit".to_owned(), None));
    let cases: [(PreflightFacts, Severity, FindingCode); 13] = [
        (target(TargetFacts::Queue("typo".to_owned(), None)), Error, FindingCode::TargetMissing),
        (
            target(TargetFacts::Exchange("typo".to_owned(), None, Routes::default())),
            Error,
            FindingCode::TargetMissing,
        ),
        (target(TargetFacts::Origin(Vec::new())), Error, FindingCode::TargetMissing),
        (target(internal()), Error, FindingCode::TargetInternal),
        (target(exchange(None, &[])), Error, FindingCode::TargetUnroutable),
        (target(unknown()), Warning, FindingCode::RoutesUnknown),
        (target(exchange(Some("unrouted"), &["a"])), Warning, FindingCode::TargetAlternateExchange),
        (target(exchange(None, &["a", "b"])), Error, FindingCode::TargetFanout),
        (with_target(|queue| queue.available = false), Error, FindingCode::TargetUnavailable),
        (with_target(|queue| queue.consumers = Some(0)), Warning, FindingCode::TargetNoConsumers),
        (
            PreflightFacts { alarms: vec!["memory on rabbit@a".to_owned()], ..facts() },
            Warning,
            FindingCode::BrokerAlarm,
        ),
        (PreflightFacts { has_amqp10_clients: true, ..facts() }, Warning, FindingCode::Amqp10Clients),
        (PreflightFacts { limit_queue, ..facts() }, Error, FindingCode::LimitQueueMissing),
    ];
    for (facts, severity, check) in cases {
        assert_eq!(found(&facts), [(severity, check)]);
    }
}

#[test]
fn target_that_routes_to_the_replayed_queue_is_refused() {
    let back = PreflightFacts { target: exchange(None, &["orders.dlq"]), ..facts() };
    assert_eq!(found(&back), [(Severity::Error, FindingCode::TargetIsOrigin)]);
}

#[test]
fn unroutable_target_is_refused_despite_its_alternate_exchange() {
    let hidden = PreflightFacts { target: exchange(Some("unrouted"), &[]), ..facts() };
    let expected = [
        (Severity::Error, FindingCode::TargetUnroutable),
        (Severity::Warning, FindingCode::TargetAlternateExchange),
    ];
    assert_eq!(found(&hidden), expected);
}

#[test]
fn allowed_fanout_is_only_an_info_finding() {
    let asked = RequestedRun { allow_fanout: true, scan_limit: 1_000_000, ..asked() };
    let wide = PreflightFacts { target: exchange(None, &["a", "b"]), ..facts() };
    let findings = findings_of(&wide, &[], asked, &guard(), None);
    assert_eq!(findings.len(), 1);
    assert_eq!((findings[0].severity, findings[0].code), (Severity::Info, FindingCode::TargetFanout));
    assert!(findings[0].message.contains("2 queues (a, b)"), "{}", findings[0].message);
}

#[test]
fn target_above_pause_above_target_depth_is_reported() {
    let guard = RunGuard { pause_above_target_depth: Some(99), ..guard() };
    let deep = findings_of(&facts(), &[], asked(), &guard, None);
    assert_eq!(deep.iter().map(|finding| finding.code).collect::<Vec<_>>(), [FindingCode::TargetDepth]);
}

#[test]
fn target_without_consumers_is_not_reported_unless_they_are_required() {
    let guard = RunGuard { require_consumers: false, ..guard() };
    let idle = with_target(|queue| queue.consumers = Some(0));
    assert_eq!(findings_of(&idle, &[], asked(), &guard, None), []);
}

#[test]
fn findings_about_messages_include_their_counts() {
    let summary = SelectionCounts {
        examined: 50,
        matching: 40,
        over_limit: 1,
        left: BTreeMap::from([
            (KeptReason::Unmovable, 2),
            (KeptReason::UnknownOrigin, 3),
            (KeptReason::TooManyReplays, 4),
            (KeptReason::OtherQueue, 9),
            (KeptReason::Incompatible, 13),
            (KeptReason::NotSelected, 10),
        ]),
        unjudged: redrive_replay::selection::classifier::UnjudgedMessages {
            without_queue: 0,
            without_time: 11,
            without_death: 12,
            failed: 5,
            first_error: Some("no key".to_owned()),
        },
        colliding: 6,
        incompatible: [(("Celery", redrive_dead_letter::compatibility::Incompatibility::FailureNotKept), 13)]
            .into(),
        expiring: 7,
        stale_replies: 8,
        ..SelectionCounts::default()
    };
    let keep = RequestedRun { keep_expiration: true, ..asked() };
    let findings = findings_of(&facts(), &[], keep, &guard(), Some(&summary));
    let expected = [
        (FindingCode::Unmovable, " (2 in all)"),
        (FindingCode::UnknownOrigin, " (3 in all)"),
        (FindingCode::TooManyReplays, " (4 in all)"),
        (FindingCode::ReplayLimit, " (1 in all)"),
        (FindingCode::CollidingIds, " (6 in all)"),
        (FindingCode::ExpirationKept, " (7 in all)"),
        (FindingCode::Incompatible, "(--allow-incompatible) (13 in all)"),
        (FindingCode::OtherQueues, " (9 in all)"),
        (FindingCode::UnknownAge, " (11 in all)"),
        (FindingCode::UnknownReason, " (12 in all)"),
        (FindingCode::ExpressionFailed, "the first error: no key (5 in all)"),
        (FindingCode::StaleReplyTo, ""),
        (FindingCode::NoErrorTypes, ""),
    ];
    assert_eq!(findings.len(), expected.len(), "{findings:?}");
    for (finding, (check, end)) in findings.iter().zip(expected) {
        assert_eq!(finding.code, check);
        assert!(finding.message.ends_with(end), "{}", finding.message);
    }
    let dropped = findings_of(&facts(), &[], asked(), &guard(), Some(&summary));
    assert!(dropped.iter().all(|finding| finding.code != FindingCode::ExpirationKept));
}

#[test]
fn headers_that_nearly_fill_a_frame_are_reported() {
    let asks = |largest_headers, frame_max| {
        let summary = SelectionCounts { largest_headers, ..SelectionCounts::default() };
        let facts = PreflightFacts { frame_max, ..facts() };
        !findings_of(&facts, &[], asked(), &guard(), Some(&summary)).is_empty()
    };
    assert!(!asks(100_000, 131_072));
    assert!(asks(131_000, 131_072));
    assert!(!asks(131_000, 0), "no limit");
}

#[test]
fn plan_with_flags_names_no_field() {
    let asked = RequestedRun { keep_expiration: true, scan_limit: 10, ..asked() };
    let guard = RunGuard { pause_above_target_depth: Some(1), ..guard() };
    let left = [KeptReason::TooManyReplays, KeptReason::Incompatible, KeptReason::OtherQueue];
    let counts = SelectionCounts {
        examined: 10,
        over_limit: 1,
        expiring: 1,
        left: left.into_iter().map(|reason| (reason, 1)).collect(),
        incompatible: [(("Celery", Incompatibility::Signed), 1)].into(),
        unjudged: UnjudgedMessages { without_time: 1, failed: 1, ..UnjudgedMessages::default() },
        ..SelectionCounts::default()
    };
    let cases = [
        PreflightFacts { from_queue: None, ..facts() },
        PreflightFacts { target: TargetFacts::Queue("orders".to_owned(), None), ..facts() },
        PreflightFacts { target: exchange(None, &[]), ..facts() },
        with_origin(|queue| queue.message_ttl = Some(60_000)),
        with_target(|queue| queue.consumers = Some(0)),
    ];
    let names = SettingNames::Flags;
    for facts in cases {
        let read = PlannedRead {
            broker: BrokerKind::RabbitMq,
            ready: Some(100),
            max_header_size: 0,
            is_discard: false,
        };
        let of_objects = object_findings(&facts, &[], Vec::new(), asked, &guard, names);
        let findings = with_message_findings(of_objects, read, asked, Some(&counts), names);
        assert!(findings.len() > 8, "{findings:?}");
        findings.iter().for_each(|finding| assert_names_no_field(&finding.message));
    }
}

#[test]
fn finding_about_missing_error_types_cites_the_page_for_the_broker() {
    let counts = SelectionCounts { matching: 1, ..SelectionCounts::default() };
    for (broker, page) in
        [(BrokerKind::Nats, "reference/nats.md#errors"), (BrokerKind::RabbitMq, "guides/frameworks.md")]
    {
        let read = PlannedRead { broker, ready: Some(1), max_header_size: 0, is_discard: false };
        let findings = with_message_findings(Vec::new(), read, asked(), Some(&counts), SettingNames::Flags);
        assert!(findings.iter().any(|finding| finding.message.contains(page)), "{findings:?}");
    }
}
