//! The events of the plugin `rabbitmq_event_exchange`, as the client decodes them.

use std::collections::BTreeSet;

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::events::{EventConsumer, EventsError, KEPT};
use redrive_topology::changes::{BrokerChange, BrokerEvent};
use redrive_topology::model::{ApplyTo, Args, Binding, Destination, QueueType};
use rstest::rstest;
use serde_json::json;

use crate::support::Version::{V40, V43};
use crate::support::{PATIENCE, Version, Vhost, encode, eventually, guard, in_vhost};

/// The vhost of the event exchange on the brokers under test.
const DEFAULT: &str = "/";

async fn listen(version: Version) -> EventConsumer {
    EventConsumer::open(&version.endpoint(), &guard(), DEFAULT).await.unwrap()
}

/// The events of a vhost, up to the test's last change.
async fn until(events: &mut EventConsumer, vhost: &str, last: &BrokerChange) -> Vec<BrokerEvent> {
    let mut told = Vec::new();
    let all = async {
        while !told.iter().any(|news: &BrokerEvent| news.change == *last) {
            let heard = events.next().await.unwrap();
            told.extend(heard.events.into_iter().filter(|event| event.vhost == vhost));
        }
    };
    tokio::time::timeout(PATIENCE, all).await.expect("the last change is told");
    told
}

fn queue(name: &str) -> Destination {
    Destination::Queue(name.to_owned())
}

fn exchange(name: &str) -> Destination {
    Destination::Exchange(name.to_owned())
}

fn binding(source: &str, destination: Destination, key: &str) -> Binding {
    Binding { source: source.to_owned(), destination, routing_key: key.to_owned(), arguments: Args::new() }
}

/// Changes to ordinary objects are reported in order, each with the user who made it.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test]
async fn each_change_causes_an_event_with_its_vhost_and_user(#[case] version: Version) {
    in_vhost(version, "told", async |v| {
        let mut events = listen(version).await;
        v.queue("q", QueueType::Quorum, []).await;
        v.exchange("e", "headers", []).await;
        v.bind("e", "q", "k", [("x-match", "all-with-x".into()), ("n", 3.into())]).await;
        v.bind_exchange("e", "amq.fanout", "", []).await;
        v.policy("p", "^q$", ApplyTo::Queues, [("max-length", 9.into())]).await;
        v.policy("p", "^q$", ApplyTo::Queues, [("max-length", 8.into())]).await;
        v.management.delete_policy(&v.name, "p").await.unwrap();
        let rule = Binding {
            arguments: Args::from([("n".to_owned(), 3.into()), ("x-match".to_owned(), "all-with-x".into())]),
            ..binding("e", queue("q"), "k")
        };
        v.management.unbind(&v.name, &rule).await.unwrap();
        v.management.delete_exchange(&v.name, "e", false).await.unwrap();
        v.management.delete_queue(&v.name, "q").await.unwrap();
        let told = until(&mut events, &v.name, &BrokerChange::Deleted(queue("q"))).await;
        let user = version.endpoint().credentials.username;
        for news in &told {
            assert_eq!(news.by.as_ref(), Some(&user), "{news:?}");
        }
        let changes: Vec<BrokerChange> = told.into_iter().map(|event| event.change).collect();
        let expected = [
            BrokerChange::Declared(queue("q")),
            BrokerChange::Declared(exchange("e")),
            BrokerChange::Bound(binding("e", queue("q"), "k")),
            BrokerChange::Bound(binding("e", exchange("amq.fanout"), "")),
            BrokerChange::PolicySet("p".to_owned()),
            BrokerChange::PolicySet("p".to_owned()),
            BrokerChange::PolicyCleared("p".to_owned()),
            BrokerChange::Unbound(binding("e", queue("q"), "k")),
            BrokerChange::Deleted(exchange("e")),
            // The binding is deleted with its source exchange, and its event follows the exchange's.
            BrokerChange::Unbound(binding("e", exchange("amq.fanout"), "")),
            BrokerChange::Deleted(queue("q")),
        ];
        assert_eq!(changes, expected);
    })
    .await;
}

/// A repeated declaration causes no event, but a repeated binding causes an event each time.
#[rstest]
#[tokio::test]
async fn repeated_binding_causes_another_event(#[values(V43, V40)] version: Version) {
    in_vhost(version, "again", async |v| {
        let mut events = listen(version).await;
        for _ in 0..2 {
            v.queue("q", QueueType::Quorum, []).await;
            v.bind("amq.topic", "q", "k", []).await;
        }
        v.queue("last", QueueType::Classic, []).await;
        let told = until(&mut events, &v.name, &BrokerChange::Declared(queue("last"))).await;
        let count = |change: &BrokerChange| told.iter().filter(|event| event.change == *change).count();
        assert_eq!(count(&BrokerChange::Declared(queue("q"))), 1);
        assert_eq!(count(&BrokerChange::Bound(binding("amq.topic", queue("q"), "k"))), 2);
    })
    .await;
}

/// Each binding of a deleted queue has its own event. On 4.0 these events name no user.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test]
async fn queue_deletion_causes_an_event_for_each_binding(#[case] version: Version) {
    in_vhost(version, "along", async |v| {
        v.queue("q", QueueType::Quorum, []).await;
        for key in ["a", "b"] {
            v.bind("amq.topic", "q", key, []).await;
        }
        let mut events = listen(version).await;
        v.management.delete_queue(&v.name, "q").await.unwrap();
        v.queue("last", QueueType::Classic, []).await;
        let told = until(&mut events, &v.name, &BrokerChange::Declared(queue("last"))).await;
        let user = Some(version.endpoint().credentials.username);
        let of =
            |change: &BrokerChange| told.iter().find(|event| event.change == *change).unwrap().by.clone();
        assert_eq!(of(&BrokerChange::Deleted(queue("q"))), user);
        for key in ["a", "b"] {
            let by = of(&BrokerChange::Unbound(binding("amq.topic", queue("q"), key)));
            assert_eq!(by, if version == V43 { user.clone() } else { None });
        }
    })
    .await;
}

/// An operator policy has the same event as any policy when it is set, and a separate event type when it is cleared.
#[rstest]
#[tokio::test]
async fn operator_policy_causes_policy_events(#[values(V43, V40)] version: Version) {
    in_vhost(version, "operator", async |v| {
        let mut events = listen(version).await;
        let path = format!("/operator-policies/{}/limits", encode(&v.name));
        let policy =
            json!({"pattern": "q", "definition": {"max-length": 5}, "priority": 1, "apply-to": "queues"});
        v.raw("PUT", &path, Some(policy)).await;
        v.raw("DELETE", &path, None).await;
        let cleared = BrokerChange::PolicyCleared("limits".to_owned());
        let told = until(&mut events, &v.name, &cleared).await;
        let changes: BTreeSet<String> = told.iter().map(|news| format!("{:?}", news.change)).collect();
        let expected =
            [BrokerChange::PolicySet("limits".to_owned()), cleared].map(|change| format!("{change:?}"));
        assert_eq!(changes, expected.into());
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn vhost_creation_and_deletion_cause_events(#[values(V43, V40)] version: Version) {
    in_vhost(version, "vhosts", async |v| {
        let mut events = listen(version).await;
        let other = format!("{}-other", v.name);
        v.raw("PUT", &format!("/vhosts/{}", encode(&other)), Some(json!({}))).await;
        until(&mut events, &other, &BrokerChange::Vhost).await;
        v.raw("DELETE", &format!("/vhosts/{}", encode(&other)), None).await;
        until(&mut events, &other, &BrokerChange::Vhost).await;
    })
    .await;
}

/// Covers a vhost without the event exchange, and a user without read permission on that exchange.
#[rstest]
#[tokio::test]
async fn event_consumer_reports_a_missing_exchange_or_permission(#[values(V43, V40)] version: Version) {
    in_vhost(version, "deaf", async |v| {
        let deaf = EventConsumer::open(&version.endpoint(), &guard(), &v.name).await.err().unwrap();
        assert!(matches!(&deaf, EventsError::NoExchange { vhost } if *vhost == v.name), "{deaf}");
        assert!(deaf.to_string().contains("enable the plugin rabbitmq_event_exchange"), "{deaf}");

        let user = encode(&v.name);
        v.raw("PUT", &format!("/users/{user}"), Some(json!({"password": "pass", "tags": ""}))).await;
        let listen_as = async |password: &str| {
            EventConsumer::open(&version.endpoint_as(&v.name, password), &guard(), DEFAULT).await
        };
        let unknown = listen_as("wrong").await.err().unwrap();
        assert!(matches!(unknown, EventsError::Broker(BrokerError::Unauthorized { .. })), "{unknown}");
        let outside = listen_as("pass").await.err().unwrap();
        assert!(matches!(&outside, EventsError::Forbidden { user, .. } if *user == v.name), "{outside}");
        // All permissions except read on the event exchange.
        let permissions = format!("/permissions/%2F/{user}");
        let grant = async |configure: &str, read: &str| {
            let rights = json!({"configure": configure, "write": "^amq\\.gen-", "read": read});
            v.raw("PUT", &permissions, Some(rights)).await
        };
        grant("^amq\\.gen-", "^amq\\.gen-").await;
        let unread = listen_as("pass").await.err().unwrap();
        assert!(matches!(unread, EventsError::Forbidden { .. }), "{unread}");
        assert!(!unread.to_string().contains("amq.gen-"), "no name that changes each time: {unread}");
        // The minimal permissions are sufficient.
        grant("^amq\\.gen-", "^amq\\.(gen-|rabbitmq\\.event$)").await;
        listen_as("pass").await.unwrap();
        v.raw("DELETE", &format!("/users/{user}"), None).await;
    })
    .await;
}

/// The queue from which a user consumes events, as the broker shows it.
async fn queue_of(v: &Vhost, user: &str) -> Option<serde_json::Value> {
    let list = async |path: &str| -> serde_json::Value {
        let (_, body) = v.raw("GET", path, None).await;
        serde_json::from_str(&body).unwrap()
    };
    let consumers = list("/consumers/%2F").await;
    let mut consumers = consumers.as_array().unwrap().iter();
    let ours = consumers.find(|consumer| consumer["channel_details"]["user"] == user)?;
    Some(list(&format!("/queues/%2F/{}", encode(ours["queue"]["name"].as_str().unwrap()))).await)
}

/// Tests that need exclusive use of the broker.
mod alone {
    use redrive_testkit::tls_listener::evaluate;

    use super::*;

    const DOCS: &str = include_str!("../../../docs/operate/broker-settings.md");

    /// If more than `KEPT` events are unread, the broker drops the oldest, and the consumer reports that events are
    /// missing.
    #[rstest]
    #[tokio::test]
    async fn unread_events_take_bounded_memory_and_are_reported_as_incomplete(
        #[values(V43, V40)] version: Version,
    ) {
        in_vhost(version, "storm", async |v| {
            let user = v.name.clone();
            v.raw("PUT", &format!("/users/{user}"), Some(json!({"password": "pass", "tags": "monitoring"})))
                .await;
            for place in ["%2F", &encode(&v.name)] {
                let rights = json!({"configure": ".*", "write": ".*", "read": ".*"});
                v.raw("PUT", &format!("/permissions/{place}/{user}"), Some(rights)).await;
            }
            let mut events =
                EventConsumer::open(&version.endpoint_as(&user, "pass"), &guard(), DEFAULT).await.unwrap();
            v.queue("q", QueueType::Classic, []).await;
            let more = KEPT + 1_000;
            let storm = (0..more).map(async |number| {
                v.bind("amq.topic", "q", &number.to_string(), []).await;
            });
            let storm = futures::stream::iter(storm);
            futures::StreamExt::for_each_concurrent(storm, 16, |bind| bind).await;
            eventually("the broker's counts are up to date", async || {
                let kept = queue_of(&v, &user).await.unwrap_or_default();
                kept["messages"].as_u64().is_some_and(|messages| messages >= KEPT.into())
            })
            .await;
            let kept = queue_of(&v, &user).await.unwrap();
            let under_way = u64::from(redrive_brokers::rabbitmq::events::PREFETCH);
            assert!(kept["messages"].as_u64().unwrap() <= u64::from(KEPT) + under_way, "{kept}");
            let (mut told, mut complete) = (0, true);
            while complete {
                let heard = events.next().await.unwrap();
                told += heard.events.iter().filter(|event| event.vhost == v.name).count();
                complete = heard.complete;
            }
            assert!(told < more as usize, "{told}");
            // Later events arrive again.
            v.queue("last", QueueType::Classic, []).await;
            until(&mut events, &v.name, &BrokerChange::Declared(queue("last"))).await;
            drop(events);
            eventually("the queue goes with its connection", async || queue_of(&v, &user).await.is_none())
                .await;
            v.raw("DELETE", &format!("/users/{user}"), None).await;
        })
        .await;
    }

    /// The expression that the docs pass to `rabbitmqctl eval` for this known bug.
    fn cure() -> &'static str {
        let start = DOCS.find("rpc:abcast(rabbit_event").unwrap();
        let length = DOCS[start..].find('\'').unwrap();
        &DOCS[start..start + length]
    }

    /// Two clients that bind at the same time can leave the exchange in this state.
    #[rstest]
    #[tokio::test]
    async fn silent_event_exchange_is_reported_and_the_documented_command_repairs_it(
        #[values(V43, V40)] version: Version,
    ) {
        evaluate(version.series(), "rpc:abcast(rabbit_event, {event_exchange, removed_last_binding}).");
        let silent = EventConsumer::open(&version.endpoint(), &guard(), DEFAULT).await;
        evaluate(version.series(), cure());
        assert!(matches!(silent, Err(EventsError::NotPublished)));
        listen(version).await;
    }
}
