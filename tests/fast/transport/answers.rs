//! Responses from servers other than RabbitMQ, and unusual or malformed responses.

use std::sync::atomic::{AtomicUsize, Ordering};

use redrive_brokers::interface::{BrokerError, ReplyCode};
use redrive_brokers::rabbitmq::{ObjectNames, Removed};
use redrive_testkit::fake::{Answer, Fake, OVERVIEW};
use redrive_topology::model::{Args, Queue, QueueType};
use redrive_topology::observed::Totals;
use rstest::rstest;

use super::{client, endpoint, local};

const FOREIGN: &str = "words of a foreign server";

fn queue() -> Queue {
    Queue { name: "q".to_owned(), kind: QueueType::Quorum, arguments: Args::new() }
}

#[rstest]
#[case::a_page(Answer::Body(200, "text/html", format!("<html>{FOREIGN}</html>")))]
#[case::json_of_something_else(Answer::json(200, &format!(r#"{{"text":"{FOREIGN}"}}"#)))]
#[case::a_product_without_exchanges(Answer::json(200, &format!(r#"{{"product_name":"{FOREIGN}"}}"#)))]
#[case::a_list(Answer::json(200, &format!(r#"["{FOREIGN}"]"#)))]
#[case::no_such_page(Answer::Body(404, "text/html", FOREIGN.to_owned()))]
#[case::no_such_object(Answer::json(404, &format!(r#"{{"error":"Object Not Found","reason":"{FOREIGN}"}}"#)))]
#[case::bad_request(Answer::json(400, &format!(r#"{{"error":"bad_request","reason":"{FOREIGN}"}}"#)))]
#[case::a_login_page(Answer::Body(401, "text/html", FOREIGN.to_owned()))]
#[case::a_teapot(Answer::json(418, &format!(r#"{{"error":"{FOREIGN}","reason":"{FOREIGN}"}}"#)))]
#[tokio::test]
async fn server_that_is_not_rabbitmq_is_reported_without_its_response_text(#[case] answer: Answer) {
    let fake = Fake::http(move |_, _| answer.clone());
    let error = client(fake.address).overview().await.unwrap_err();
    assert!(matches!(error, BrokerError::NotRabbit { .. }), "{error:?}");
    assert!(!format!("{error} {error:?}").contains(FOREIGN), "{error:?}");
    assert_eq!(error.reason(), "UnsupportedBroker");
}

#[tokio::test]
async fn refused_probe_is_reported_without_the_response_text() {
    let body = format!(r#"{{"error":"not_authorised","reason":"{FOREIGN}"}}"#);
    let fake = Fake::http(move |_, _| Answer::json(401, &body));
    let error = client(fake.address).overview().await.unwrap_err();
    assert!(matches!(error, BrokerError::Forbidden { .. }), "{error:?}");
    assert!(!format!("{error:?}").contains(FOREIGN), "{error:?}");
}

#[tokio::test]
async fn only_the_probe_is_sent_until_the_server_is_verified_as_rabbitmq() {
    let fake = Fake::http(|_, _| Answer::json(200, "{}"));
    let management = client(fake.address);
    assert!(management.put_queue("/", &queue()).await.is_err());
    assert!(management.delete_queue("/", "q").await.is_err());
    assert_eq!(fake.requests(), ["GET /api/overview", "GET /api/overview"]);
}

/// The response of 4.3.6 when a queue was deleted while a binding to it was being created.
const CRASH: &str = r#"{"error":"bad_request","reason":"Request to node rabbit@a failed with {'EXIT',\n {{badmatch,\n {error,\n {khepri,\n keep_while_conditions_not_met"}"#;

#[rstest]
#[case::a_crash(CRASH, true)]
#[case::a_refusal(r#"{"error":"bad_request","reason":"Request to node rabbit@a failed with {'EXIT',\n {amqp_error,not_allowed"}"#, false)]
#[case::a_refusal_in_words(r#"{"error":"bad_request","reason":"invalid name"}"#, false)]
#[tokio::test]
async fn crash_inside_the_broker_is_a_transient_error(#[case] body: &'static str, #[case] again: bool) {
    let fake = Fake::rabbit(move |_, _| Answer::json(400, body));
    let error = client(fake.address).put_queue("/", &queue()).await.unwrap_err();
    assert_eq!(
        matches!(error, BrokerError::ServerError { code: Some(ReplyCode::Http(400)), .. }),
        again,
        "{error:?}"
    );
    assert_eq!(error.is_transient(), again, "{error:?}");
}

#[tokio::test]
async fn probe_is_sent_only_once() {
    let fake = Fake::rabbit(|_, _| Answer::json(204, ""));
    let management = client(fake.address);
    for _ in 0..3 {
        management.delete_queue("/", "q").await.unwrap();
    }
    assert_eq!(fake.requests().iter().filter(|request| request.ends_with("/overview")).count(), 1);
}

#[tokio::test]
async fn a_redirect_is_not_followed() {
    let target = Fake::rabbit(|_, _| Answer::json(200, "[]"));
    let location = format!("http://{}/api/overview", target.address);
    let head = format!("HTTP/1.1 302 X\r\nlocation: {location}\r\ncontent-length: 0\r\n\r\n");
    let fake = Fake::http(move |_, _| Answer::Raw(head.clone().into_bytes()));
    let error = client(fake.address).overview().await.unwrap_err();
    assert!(matches!(error, BrokerError::NotRabbit { .. }), "{error:?}");
    assert!(target.requests().is_empty());
}

/// API-15.
#[tokio::test]
async fn a_path_prefix_precedes_every_path() {
    let fake = Fake::http(|_, path| match path {
        "/rmq/a%20b/api/overview" => Answer::json(200, OVERVIEW),
        _ => Answer::json(204, ""),
    });
    for slash in ["", "/"] {
        let endpoint = endpoint(&format!("http://{}/rmq/a%20b{slash}", fake.address));
        let management = redrive_brokers::rabbitmq::Management::new(&endpoint, local()).unwrap();
        management.delete_queue("/", "a/b").await.unwrap();
    }
    assert_eq!(
        fake.requests()[1..3],
        ["GET /rmq/a%20b/api/whoami%2F", "DELETE /rmq/a%20b/api/queues/%2F/a%2Fb"]
    );
    assert_eq!(fake.requests()[3..], fake.requests()[..3]);
}

/// An ingress whose broker is down answers 404 as well.
#[tokio::test]
async fn proxy_404_is_a_transient_error_and_not_a_missing_object() {
    for body in ["default backend - 404", r#"{"error":"no route"}"#, ""] {
        let fake = Fake::rabbit(move |_, _| Answer::json(404, body));
        let management = client(fake.address);
        for error in [
            management.delete_queue("/", "q").await.unwrap_err(),
            management.vhost_exists("/").await.unwrap_err(),
            management.snapshot("/").await.unwrap_err(),
        ] {
            assert!(error.is_transient(), "{error:?}");
        }
    }
}

#[rstest]
#[case(r#"{"error":"Object Not Found","reason":"Not Found"}"#)]
#[case(r#"{"error":"not_found","reason":"vhost_not_found"}"#)]
#[case(r#"{"error":"not_found","reason":"vhost_or_user_not_found"}"#)]
#[tokio::test]
async fn every_not_found_response_of_the_broker_means_absent(#[case] body: &'static str) {
    let fake = Fake::rabbit(move |_, _| Answer::json(404, body));
    assert_eq!(client(fake.address).delete_queue("/", "q").await.unwrap(), Removed::Absent);
}

#[rstest]
#[case(429)]
#[case(500)]
#[case(502)]
#[case(503)]
#[case(504)]
#[tokio::test]
async fn server_error_is_transient_and_not_retried_by_the_client(#[case] status: u16) {
    let fake = Fake::rabbit(move |_, _| Answer::Body(status, "text/html", FOREIGN.to_owned()));
    let error = client(fake.address).delete_queue("/", "q").await.unwrap_err();
    assert!(matches!(error, BrokerError::ServerError { .. }) && error.is_transient(), "{error:?}");
    assert_eq!(fake.requests().len(), 2, "the probe and one try");
}

#[tokio::test]
async fn list_of_vhosts_is_requested_again_after_a_server_error() {
    let requests = AtomicUsize::new(0);
    let fake = Fake::rabbit(move |_, _| match requests.fetch_add(1, Ordering::Relaxed) {
        0 => Answer::json(500, ""),
        _ => Answer::json(200, r#"[{"name":"shop","default_queue_type":"quorum"}]"#),
    });
    assert_eq!(client(fake.address).default_queue_type("shop").await.unwrap(), Some(QueueType::Quorum));
}

#[tokio::test]
async fn an_alarm_is_named() {
    let body = r#"{"status":"failed","reason":"There are alarms in effect in the cluster",
        "alarms":[{"node":"rabbit@a","resource":"memory"}]}"#;
    let fake = Fake::rabbit(move |_, _| Answer::json(503, body));
    assert_eq!(client(fake.address).alarms().await.unwrap(), ["memory on rabbit@a"]);
    let fake = Fake::rabbit(|_, _| Answer::Body(503, "text/html", FOREIGN.to_owned()));
    assert!(client(fake.address).alarms().await.is_err());
}

#[rstest]
#[case::not_a_list(r#"{"items":[]}"#)]
#[case::cut_off(r#"[{"name":"q"}"#)]
#[case::rows_that_are_no_objects("[1,2]")]
#[tokio::test]
async fn malformed_list_is_an_error_and_not_an_empty_vhost(#[case] body: &'static str) {
    let fake = Fake::rabbit(move |_, path| match path {
        "/api/queues/%2F" => Answer::json(200, body),
        _ => Answer::json(200, "[]"),
    });
    let error = client(fake.address).snapshot("/").await.unwrap_err();
    assert!(matches!(error, BrokerError::NotRabbit { .. }), "{error:?}");
}

#[tokio::test]
async fn operator_policies_that_may_not_be_read_are_unknown() {
    let fake = Fake::rabbit(|_, path| match path {
        "/api/operator-policies/%2F" => {
            Answer::json(401, r#"{"error":"not_authorised","reason":"Not policymaker user"}"#)
        }
        _ => Answer::json(200, "[]"),
    });
    let observed = client(fake.address).snapshot("/").await.unwrap();
    assert_eq!(observed.operator_policies, None);
    assert_eq!(fake.requests().len(), 7, "the probe, the check of slashes and five lists");
}

/// QQ-07: what 4.0.5 and 4.3.6 answer while a queue has lost too many of its nodes.
#[tokio::test]
async fn queue_missing_from_the_list_with_counts_exists_and_is_unavailable() {
    let row = |state: &str| {
        let counts = r#""messages":0,"messages_ready":0,"messages_unacknowledged":0"#;
        format!(r#"{{"name":"q","type":"quorum","durable":true,"state":"{state}",{counts}}}"#)
    };
    let lists = AtomicUsize::new(0);
    let fake = Fake::rabbit(move |_, path| match path {
        "/api/queues/%2F" if lists.fetch_add(1, Ordering::SeqCst) == 0 => Answer::json(200, "[]"),
        "/api/queues/%2F" => Answer::json(200, &format!("[{}]", row("minority"))),
        "/api/queues/%2F/q" => Answer::json(200, &row("down")),
        "/api/bindings/%2F" => Answer::json(
            200,
            r#"[{"source":"","destination":"q","destination_type":"queue","routing_key":"q","arguments":{}}]"#,
        ),
        _ => Answer::json(200, "[]"),
    });
    let names = ObjectNames { queues: ["q".to_owned()].into(), ..ObjectNames::default() };
    let client = client(fake.address);
    for observed in [client.snapshot("/").await.unwrap(), client.read_objects("/", &names).await.unwrap()] {
        assert_eq!(observed.queues["q"].totals, Totals::default(), "no count is believed");
        assert!(observed.unavailable.contains("q"));
        assert!(observed.bindings().is_empty());
    }
}

/// A node that does not lead a quorum queue, and lists it with these rows.
fn follower(listed: &'static str) -> Fake {
    let own = r#"{"name":"q","type":"quorum","state":"running","messages":0,"messages_ready":0}"#;
    Fake::rabbit(move |_, path| match path {
        "/api/queues/v/q" => Answer::json(200, own),
        "/api/queues/v" => Answer::json(200, listed),
        _ => Answer::json(200, "[]"),
    })
}

#[rstest]
#[case::listed(r#"[{"name":"Q","messages":1},{"name":"q","state":"running","messages":100}]"#, Some(100))]
#[case::left_out("[]", None)]
#[case::down(r#"[{"name":"q","state":"down","messages":0}]"#, None)]
#[tokio::test]
async fn totals_of_a_quorum_queue_come_from_the_list(
    #[case] listed: &'static str,
    #[case] depth: Option<i64>,
) {
    let client = client(follower(listed).address);
    let names = ObjectNames { queues: ["q".to_owned()].into(), ..ObjectNames::default() };
    assert_eq!(client.depth("v", "q").await.unwrap(), depth);
    assert_eq!(client.read_objects("v", &names).await.unwrap().queues["q"].totals.messages, depth);
}

#[tokio::test]
async fn concurrent_reads_of_totals_share_lists_and_a_later_read_gets_a_new_one() {
    let fake = follower(r#"[{"name":"q","messages":100}]"#);
    let client = client(fake.address);
    let lists = || fake.requests().iter().filter(|request| request.contains("/api/queues/v?")).count();
    let depths = futures::future::try_join_all((0..30).map(|_| client.depth("v", "q"))).await.unwrap();
    assert_eq!(depths, [Some(100); 30]);
    let shared = lists();
    assert!(shared < 30, "{shared}");
    client.depth("v", "q").await.unwrap();
    assert_eq!(lists(), shared + 1);
}

/// What 4.3.6 answers for a classic queue whose node is down.
#[tokio::test]
async fn read_of_a_queue_on_a_stopped_node_names_that_node() {
    let fake = Fake::rabbit(|_, path| match path {
        "/api/queues/v/q" => Answer::json(500, ""),
        "/api/queues/v" => {
            Answer::json(200, r#"[{"name":"q","type":"classic","state":"down","node":"rabbit@c"}]"#)
        }
        _ => Answer::json(200, "[]"),
    });
    let client = client(fake.address);
    let names = ObjectNames { queues: ["q".to_owned()].into(), ..ObjectNames::default() };
    for error in
        [client.depth("v", "q").await.unwrap_err(), client.read_objects("v", &names).await.unwrap_err()]
    {
        assert_eq!(
            error.to_string(),
            r#"can't use the queue "q": its node "rabbit@c" is down: start that node"#
        );
        assert!(error.is_transient());
    }
}

#[tokio::test]
async fn disabled_basic_auth_is_not_reported_as_a_wrong_password() {
    let body = r#"{"error":"not_authorised","reason":"HTTP access denied: basic auth disabled"}"#;
    let fake = Fake::http(move |_, _| Answer::json(401, body));
    let error = client(fake.address).overview().await.unwrap_err();
    assert!(error.to_string().contains("management.disable_basic_auth"), "{error}");
}

/// The broker's list of consumers has only those of the connections that the user may see.
#[tokio::test]
async fn consumers_of_other_users_are_counted_for_a_policymaker() {
    let fake = Fake::rabbit(|_, path| match path {
        "/api/whoami" => Answer::json(200, r#"{"name":"user","tags":["policymaker"]}"#),
        "/api/queues/%2F" => {
            Answer::json(200, r#"[{"name":"q","consumers":2},{"name":"idle","consumers":0}]"#)
        }
        _ => Answer::json(200, "[]"),
    });
    let consumers = client(fake.address).consumers("/").await.unwrap();
    assert_eq!(consumers.counts, Some([("q".to_owned(), 2)].into()));
    assert_eq!(Vec::from_iter(consumers.users.keys()), ["q"]);
}
