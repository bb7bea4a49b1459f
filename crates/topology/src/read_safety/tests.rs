#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::effective::PolicyIndex;
use crate::model::QueueType::{self, Classic, Quorum, Stream};
use crate::model::{ApplyTo, Args};
use crate::observed::{BrokerFacts, Observed, ObservedQueue, Totals};
use crate::versions::VersionNumbers;

const V313: VersionNumbers = (3, 13, 7);
const V42: VersionNumbers = (4, 2, 5);
const V43: VersionNumbers = (4, 3, 0);
const ANYWAY: ReaderOptions = ReaderOptions { allows_unknown: true, is_periodic: false };
const PERIODIC: ReaderOptions = ReaderOptions { is_periodic: true, ..ANYWAY };

/// Adds a queue with 50 messages. Keys with `x-` become its arguments, and the others its policy.
fn add_queue(observed: &mut Observed, name: &str, kind: QueueType, settings: &Value) {
    let keys = |is_argument| -> Args {
        let all =
            settings.as_object().unwrap().iter().filter(|(key, _)| key.starts_with("x-") == is_argument);
        all.map(|(key, value)| (key.clone(), value.clone().into())).collect()
    };
    let totals = Totals { ready: Some(50), ..Totals::default() };
    let queue = ObservedQueue {
        kind,
        durable: true,
        auto_delete: false,
        exclusive: false,
        arguments: keys(true),
        totals,
    };
    observed.queues.insert(name.to_owned(), queue);
    let pattern = format!("^{name}$");
    let name = format!("for-{name}");
    observed.policies.push(Policy {
        name,
        pattern,
        apply_to: ApplyTo::All,
        priority: 1,
        definition: keys(false),
    });
}

fn vhost(kind: QueueType, settings: &Value) -> Observed {
    let mut observed = Observed::default();
    add_queue(&mut observed, "dlq", kind, settings);
    observed
}

fn facts(version: VersionNumbers, observed: &Observed, reported: &ReportedQueue) -> ReadFacts {
    let broker = &BrokerFacts { version, exchange_types: [].into() };
    let policies = &PolicyIndex::new(&observed.policies, None).for_broker(broker);
    ReadVhost { name: "/", broker, observed, policies }.facts("dlq", reported).unwrap()
}

fn sized() -> ReportedQueue {
    ReportedQueue { bytes: Some(1_000), ..ReportedQueue::default() }
}

#[track_caller]
fn assert_refused(facts: &ReadFacts, reader: ReaderOptions, part: &str) {
    let refusal = facts.refusal(reader).unwrap();
    assert!(refusal.contains(part), "{refusal}");
}

#[rstest]
#[case(V313, Quorum, json!({}))]
#[case((3, 10, 8), Quorum, json!({"delivery-limit": 5, "ha-mode": "all"}))]
#[case((3, 9, 9), Quorum, json!({"ha-mode": "all"}))]
#[case(V43, Quorum, json!({"delivery-limit": -1}))]
#[case(V43, Quorum, json!({"delivery-limit": 1_000}))]
#[case(V43, Classic, json!({"x-max-length": 60, "max-length-bytes": 2_000}))]
#[case(V43, Classic, json!({"x-max-length": 50, "overflow": "reject-publish"}))]
#[case(V43, Classic, json!({"x-team": "billing", "x-delivery-limit": 1}))]
#[case((4, 4, 0), Quorum, json!({"delivery-limit": -1, "member-placement-tag": "az", "x-member-placement-tag": "az"}))]
#[case(V313, Classic, json!({"ha-mode": "all", "queue-mode": "lazy"}))]
#[case(V43, Stream, json!({"x-max-length-bytes": 1}))]
#[case(V42, Quorum, json!({"delivery-limit": -1, "x-delayed-retry-type": "all", "x-delayed-retry-min": 1}))]
#[case(V43, Quorum, json!({"delivery-limit": -1, "x-delayed-retry-type": "all", "x-delayed-retry-min": 1, "delayed-retry-type": "disabled"}))]
fn queue_with_harmless_settings_may_be_read(
    #[case] version: VersionNumbers,
    #[case] kind: QueueType,
    #[case] settings: Value,
) {
    assert_eq!(facts(version, &vhost(kind, &settings), &sized()).refusal(ReaderOptions::default()), None);
}

#[rstest]
#[case(V313, Quorum, json!({"x-delivery-limit": -1}), "a negative limit means 0")]
#[case(V313, Quorum, json!({"delivery-limit": 5}), "remove delivery-limit")]
#[case((3, 9, 9), Quorum, json!({"delivery-limit": 5, "ha-mode": "all"}), "after 5 deliveries")]
#[case(V42, Quorum, json!({}), "default of 20")]
#[case((5, 0, 0), Quorum, json!({}), "default of 20")]
#[case(V43, Quorum, json!({"x-delivery-limit": -1, "delivery-limit": 999}), "after 999 deliveries")]
#[case(V43, Quorum, json!({"delayed-retry-type": "failed", "x-delayed-retry-min": 1}), "the policy \"for-dlq\"")]
fn known_losses_are_refused_even_if_unknown_settings_are_allowed(
    #[case] version: VersionNumbers,
    #[case] kind: QueueType,
    #[case] settings: Value,
    #[case] part: &str,
) {
    assert_refused(&facts(version, &vhost(kind, &settings), &sized()), ANYWAY, part);
}

#[rstest]
#[case((5, 0, 0), json!({}), sized(), "RabbitMQ 5.0")]
#[case((3, 7, 28), json!({}), sized(), "RabbitMQ 3.7")]
#[case(V43, json!({"shred": true}), sized(), "the key \"shred\" of the policy \"for-dlq\"")]
#[case((4, 4, 0), json!({"x-shred": true}), sized(), "the argument \"x-shred\"")]
#[case(V43, json!({}), ReportedQueue { queue_type: Some("jms".into()), ..sized() }, "the queue type \"jms\"")]
#[case(V43, json!({}), ReportedQueue { other_product: Some("OtherMQ".into()), ..sized() }, "the product \"OtherMQ\"")]
fn unknown_settings_are_refused_by_name_unless_allowed(
    #[case] version: VersionNumbers,
    #[case] settings: Value,
    #[case] reported: ReportedQueue,
    #[case] name: &str,
) {
    let facts = facts(version, &vhost(Classic, &settings), &reported);
    assert_refused(&facts, ReaderOptions::default(), name);
    assert_eq!(facts.refusal(ANYWAY), None);
}

#[test]
fn delivery_limit_counts_for_every_queue_of_another_product() {
    let reported = ReportedQueue { other_product: Some("OtherMQ".into()), ..sized() };
    let observed = vhost(Classic, &json!({"x-delivery-limit": 3}));
    assert_refused(&facts((0, 0, 0), &observed, &reported), ANYWAY, "after 3 deliveries");
}

#[rstest]
fn reported_limit_counts_if_the_policy_has_not_reached_the_queue(#[values(20, -1)] limit: i64) {
    let reported = ReportedQueue { delivery_limit: Some(limit), ..sized() };
    assert_refused(
        &facts(V42, &vhost(Quorum, &json!({"delivery-limit": -1})), &reported),
        ANYWAY,
        "reports that it drops",
    );
}

#[rstest]
#[case(10, 5, Some(1_000))]
#[case(10, 25, Some(2_500))]
#[case(0, 1, None)]
fn size_covers_messages_that_the_statistics_lack(
    #[case] messages: i64,
    #[case] exact: i64,
    #[case] bytes: Option<i64>,
) {
    let mut facts = facts(V43, &vhost(Classic, &json!({})), &ReportedQueue { messages, ..sized() });
    facts.extrapolate_to(exact);
    assert_eq!(facts.bytes, bytes);
}

#[test]
fn byte_limit_is_refused_for_periodic_readers_without_a_size() {
    let observed = vhost(Classic, &json!({"max-length-bytes": 1_000_000}));
    assert_refused(&facts(V43, &observed, &ReportedQueue::default()), PERIODIC, "does not report its size");
}

#[test]
fn policy_with_a_ttl_hides_no_limit_of_a_quorum_queue_before_3_10() {
    let mut observed = vhost(Quorum, &json!({"message-ttl": 1}));
    let limiting = vhost(Quorum, &json!({"delivery-limit": 3})).policies.remove(0);
    observed.policies.push(Policy { name: "limit".into(), priority: 0, ..limiting });
    assert_refused(&facts((3, 9, 9), &observed, &sized()), ANYWAY, "after 3 deliveries");
    assert_eq!(facts((3, 10, 0), &observed, &sized()).refusal(ANYWAY), None);
}

#[test]
fn periodic_readers_leave_half_of_a_limit_and_users_a_tenth() {
    let facts = facts(V42, &vhost(Quorum, &json!({"delivery-limit": 1_000})), &sized());
    for (is_periodic, first_refused) in [(true, 500), (false, 900)] {
        let is_refused = |delivery_count| {
            ReadFacts { delivery_count, ..facts.clone() }
                .refusal(ReaderOptions { is_periodic, ..ANYWAY })
                .is_some()
        };
        assert_eq!([first_refused - 1, first_refused].map(is_refused), [false, true]);
    }
}

#[test]
fn high_limit_is_refused_on_4_3_if_an_earlier_queue_can_use_it_up() {
    let mut observed = vhost(Quorum, &json!({"delivery-limit": 5_000}));
    let to = |queue| json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue});
    add_queue(&mut observed, "wait", Quorum, &to("dlq"));
    assert_eq!(facts(V43, &observed, &sized()).refusal(ANYWAY), None);
    let mut work = to("wait");
    work["delivery-limit"] = json!(5_000);
    add_queue(&mut observed, "work", Quorum, &work);
    assert_refused(&facts(V43, &observed, &sized()), ANYWAY, "in the queue \"work\"");
    assert_eq!(facts(V42, &observed, &sized()).refusal(ANYWAY), None);
}

#[rstest]
#[case((3, 9, 9), Quorum, json!({"x-max-length": 50, "overflow": "reject-publish", "ha-mode": "all"}))]
#[case((3, 9, 9), Quorum, json!({"x-max-length": 50, "x-overflow": "reject-publish", "overflow": "drop-head", "ha-mode": "all"}))]
#[case(V43, Classic, json!({"x-max-length": 59}))]
#[case(V43, Classic, json!({"max-length-bytes": 1_100}))]
#[case((3, 8, 9), Quorum, json!({"max-length": 50, "overflow": "reject-publish"}))]
fn nearly_full_queue_is_refused_only_for_periodic_readers_or_with_other_consumers(
    #[case] version: VersionNumbers,
    #[case] kind: QueueType,
    #[case] settings: Value,
) {
    let facts = facts(version, &vhost(kind, &settings), &sized());
    assert_eq!(facts.refusal(ANYWAY), None);
    assert_refused(&facts, PERIODIC, "near its limit");
    assert_refused(&ReadFacts { has_other_consumers: true, ..facts }, ANYWAY, "stop them first");
}

#[rstest]
#[case(Classic, json!({"x-max-length": 50}), None)]
#[case(Classic, json!({"x-max-length": 50, "max-length": 60}), None)]
#[case(Classic, json!({"x-max-length": 60, "max-length": 50}), Some(r#"raise max-length in the policy "for-dlq""#))]
#[case(Quorum, json!({"x-max-length": 50}), Some(r#"set overflow to reject-publish in the policy "for-dlq""#))]
fn overflow_remedy_never_changes_an_argument(
    #[case] kind: QueueType,
    #[case] settings: Value,
    #[case] remedy: Option<&str>,
) {
    assert_eq!(facts(V43, &vhost(kind, &settings), &sized()).overflow_remedy.as_deref(), remedy);
}

#[test]
fn lifting_user_policy_copies_the_displaced_policy_unless_another_has_its_priority() {
    let lifting =
        |observed: &Observed| facts(V42, observed, &sized()).delivery_limit.unwrap().lifting_user_policy;
    let mut observed = vhost(Quorum, &json!({"message-ttl": 5}));
    let policy = lifting(&observed).unwrap().policy;
    assert_eq!(json!(policy.definition), json!({"delivery-limit": -1, "message-ttl": 5}));
    assert_eq!(policy.priority, 2);

    let tied = vhost(Quorum, &json!({"message-ttl": 6})).policies.remove(0);
    observed.policies.push(Policy { name: "tied".into(), ..tied });
    assert!(lifting(&observed).is_none());
}
