//! The model of routes, and that an import reports from it.

use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::vhost_routes::VhostRoutes;
use redrive_topology::routes::roles::RouteRole;
use redrive_topology::routes::unroutable::CurrentRoute;
use rstest::rstest;

use super::*;

impl TestVhost {
    fn routed(self, name: &str, exchange: &str, key: Option<&str>, ttl: Option<i64>) -> Self {
        let mut arguments = vec![("x-dead-letter-exchange", exchange.into())];
        arguments.extend(key.map(|key| ("x-dead-letter-routing-key", key.into())));
        arguments.extend(ttl.map(|ttl| ("x-message-ttl", ttl.into())));
        self.queue(QueueType::Classic, name, &arguments)
    }

    fn reading(&self, queue: &str) -> PipelineQueues {
        let mut observed = self.observed.clone();
        observed.set_bindings(self.bindings.clone());
        PipelineQueues { routes: Some(VhostRoutes::new(observed, queue).into()), ..PipelineQueues::default() }
    }
}

/// `a` and `b` dead-letter to `queue`, each with its name as the key.
fn shared(queue: &str, kind: &str, ttl: Option<i64>) -> TestVhost {
    let vhost = TestVhost::default().exchange("out", kind).bind("out", queue, "#");
    vhost.routed("a", "out", Some("a"), ttl).routed("b", "out", Some("b"), ttl)
}

#[rstest]
#[case::default_exchange("q", shared("q", "headers", None).routed("q", "", None, Some(15_000)))]
#[case::work_queues_with_a_ttl("q", shared("q", "fanout", Some(60_000)).routed("q", "", None, Some(15_000)))]
#[case::named_like_a_dlq("a.dlq", shared("a.dlq", "topic", None).routed("a.dlq", "", None, Some(15_000)))]
#[case::named_exchange("q", shared("q", "topic", None).routed("q", "in", None, Some(15_000)).exchange("in", "direct").bind("in", "a", "a").bind("in", "b", "b"))]
#[case::two_delays("q", shared("q", "topic", None).routed("q", "on", None, Some(15_000)).exchange("on", "fanout").bind("on", "r", "").routed("r", "", None, Some(15_000)))]
fn queue_that_leads_back_is_a_retry_queue_and_no_manifest_names_it(
    #[case] queue: &str,
    #[case] vhost: TestVhost,
) {
    let routes = vhost.reading(queue).queue_routes();
    assert_eq!(routes.role, RouteRole::Retry);
    assert_eq!(routes.returns_to, ["a", "b"]);
    assert_eq!(vhost.reading("a").queue_routes().role, RouteRole::Other);
    let (out, err, _) = vhost.import(&all());
    assert!(out.is_empty() && err.contains(&format!("{queue} is a retry queue")), "{out}{err}");
}

#[rstest]
#[case::route_back_without_a_ttl(shared("q", "fanout", None).routed("q", "", None, None))]
#[case::ttl_without_a_route(shared("q", "fanout", None).queue(QueueType::Classic, "q", &[("x-message-ttl", 15_000.into())]))]
#[case::route_to_itself(shared("q", "fanout", None).routed("q", "out", None, Some(15_000)))]
fn queue_that_returns_no_dead_letter_is_a_dlq(#[case] vhost: TestVhost) {
    assert_eq!(vhost.reading("q").queue_routes().role, RouteRole::DeadLetter);
}

#[test]
fn queue_without_a_ttl_keeps_dead_letters_whatever_its_name() {
    let vhost =
        TestVhost::default().routed("a", "", Some("a.hold"), None).routed("a.hold", "", Some("a"), None);
    assert_eq!(vhost.reading("a.hold").queue_routes().role, RouteRole::DeadLetter);
    assert_eq!(vhost.reading("a").queue_routes().role, RouteRole::Other);
}

#[test]
fn shared_queue_for_messages_with_their_own_ttl_is_a_retry_queue() {
    let vhost =
        TestVhost::default().exchange("delay", "fanout").bind("delay", "q", "").routed("q", "", None, None);
    assert_eq!(vhost.reading("q").queue_routes().role, RouteRole::Retry);
}

#[test]
fn import_takes_the_copy_that_is_named_like_a_dlq() {
    let vhost = shared("dead", "fanout", None).classic("dead").classic("audit").bind("out", "audit", "");
    let (out, err, _) = vhost.import(&all());
    assert!(out.contains("name: dead"), "{out}{err}");
}

#[rstest]
#[case::fanout("fanout", ["", ""], true)]
#[case::same_key("direct", ["a", "a"], true)]
#[case::own_keys("direct", ["a", "b"], false)]
#[case::catch_all("topic", ["a", "#"], true)]
#[case::headers_without_conditions("headers", ["", ""], true)]
#[case::shards("x-consistent-hash", ["1", "1"], false)]
fn copies_are_named_if_one_message_reaches_both_queues(
    #[case] kind: &str,
    #[case] keys: [&str; 2],
    #[case] has_copies: bool,
) {
    let mut vhost = TestVhost::default().exchange("out", kind).routed("a", "out", None, None);
    for (dlq, key) in ["a.dlq", "other"].into_iter().zip(keys) {
        vhost = vhost.classic(dlq).bind("out", dlq, key);
    }
    assert_eq!(vhost.reading("other").queue_routes().copies_in == ["a.dlq"], has_copies);
    let (out, ..) = vhost.import(&all());
    assert_eq!(out.replace("\n#", "").contains(r#"also copied to "other""#), has_copies, "{out}");
}

/// `in` routes the key `bound`, or the header `tenant: 7`, to `work`. `rest` collects the other messages.
fn collecting(kind: &str) -> TestVhost {
    let mut vhost = TestVhost::default()
        .exchange("in", kind)
        .routed("work", "in", None, None)
        .bind("in", "work", "bound");
    vhost.bindings[0].arguments.insert("tenant".to_owned(), 7.into());
    vhost
        .observed
        .exchanges
        .get_mut("in")
        .unwrap()
        .arguments
        .insert("alternate-exchange".to_owned(), "alternate".into());
    vhost.exchange("alternate", "fanout").classic("rest").bind("alternate", "rest", "")
}

fn published(exchange: &str, key: &str, headers: &[(&str, HeaderValue)]) -> Message {
    let mut message =
        Message { exchange: exchange.to_owned(), routing_key: key.to_owned(), ..Message::default() };
    message.properties.headers =
        Some(headers.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect());
    message
}

fn to_work() -> CurrentRoute {
    CurrentRoute::Reaches { queue: "work".to_owned(), others: Vec::new() }
}

#[rstest]
#[case::bound(published("in", "bound", &[]), Some(to_work()))]
#[case::unbound(published("in", "other", &[]), Some(CurrentRoute::Unroutable))]
#[case::own_binding(published("in", "failed", &[]), None)]
#[case::other_exchange(published("alternate", "bound", &[]), None)]
#[case::dead_letter(published("in", "bound", &[("x-last-death-queue", "work".into()), ("x-last-death-reason", "rejected".into())]), None)]
fn collected_message_has_the_route_of_its_key(
    #[case] message: Message,
    #[case] wanted: Option<CurrentRoute>,
) {
    assert_eq!(
        collecting("topic").bind("in", "rest", "failed").reading("rest").collected_route(&message),
        wanted
    );
}

#[test]
fn collected_messages_with_one_key_are_routed_by_their_own_headers() {
    let queues = collecting("headers").reading("rest");
    let route = |tenant| queues.collected_route(&published("in", "", &[("tenant", tenant)]));
    assert_eq!(route(HeaderValue::I32(7)), Some(to_work()));
    assert_eq!(route("7".into()), Some(CurrentRoute::Unroutable));
}

#[test]
fn collected_message_of_an_unknown_exchange_type_stays() {
    let route = collecting("x-plugin").reading("rest").collected_route(&published("in", "bound", &[]));
    assert_eq!(route, Some(CurrentRoute::Unroutable));
}
