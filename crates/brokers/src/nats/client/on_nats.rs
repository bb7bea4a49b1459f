use async_nats::ConnectOptions;
use futures::StreamExt as _;
use redrive_dead_letter::nats::format::{NatsHeaders, NewStreamMessage};
use redrive_testkit::nats::{Nats, NatsTrio, Server};
use serde_json::json;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpListener;

use super::*;
use crate::interface::BrokerError;

fn message(subject: &str, bytes: usize) -> NewStreamMessage {
    NewStreamMessage { subject: subject.to_owned(), headers: NatsHeaders::default(), body: vec![b'x'; bytes] }
}

#[tokio::test]
async fn pipelined_messages_keep_their_order_and_missing_ones_are_no_error() {
    let nats = Nats::start().await;
    nats.create_stream("S", json!({"subjects": ["s.*"]})).await;
    let client = NatsClient::for_test(&nats.url());
    let mut pending = Vec::new();
    for number in 1..=300 {
        pending.push((number, client.start_publish(&message(&format!("s.{number}"), 1)).await.unwrap()));
    }
    for (number, ack) in pending.into_iter().rev() {
        assert_eq!(ack.await.unwrap().sequence, number);
    }
    for (sequence, existed) in [(2, true), (2, false), (999, false)] {
        assert_eq!(client.delete_message("S", sequence).await.unwrap(), existed);
    }
    assert!(client.get_message("S", 2).await.unwrap().is_none());
    assert_eq!(client.next_message("S", 2, ">").await.unwrap().unwrap().subject, "s.3");
    assert_eq!(client.get_message("T", 1).await.unwrap_err().kind, NatsErrorKind::StreamNotFound);
    assert_eq!(client.purge("S", ">", Some(1)).await.unwrap(), 0);
    assert_eq!(client.purge("S", ">", Some(4)).await.unwrap(), 2);
}

#[tokio::test]
async fn refused_messages_have_their_kind_and_keep_the_connection() {
    let nats = Nats::start().await;
    let config = json!({"subjects": ["s"], "max_msgs": 1, "discard": "new", "max_msg_size": 100});
    nats.create_stream("S", config).await;
    let client = NatsClient::for_test(&nats.url());
    client.publish(&message("s", 1)).await.unwrap();
    let connection = client.connection().await.unwrap();
    let mut conditional = message("s", 1);
    conditional.headers.push("Nats-Expected-Last-Subject-Sequence", "0").unwrap();
    for (message, kind) in [
        (message("s", 2 << 20), NatsErrorKind::TooLarge),
        (message("s", 101), NatsErrorKind::TooLarge),
        (message(&"s".repeat(5000), 1), NatsErrorKind::Invalid),
        (message("s t", 1), NatsErrorKind::Invalid),
        (message("t", 1), NatsErrorKind::NoResponders),
        (message("s", 1), NatsErrorKind::Full),
        (conditional, NatsErrorKind::WrongLastSequence),
    ] {
        assert_eq!(client.publish(&message).await.unwrap_err().kind, kind);
    }
    assert!(connection.is_open());
}

#[tokio::test]
async fn reply_of_a_plain_subscriber_is_not_taken_for_the_acknowledgement() {
    let nats = Nats::start().await;
    let mut requests = nats.client.subscribe("s").await.unwrap();
    // The server has the subscription once it answers.
    nats.stream_names().await;
    let ack = NatsClient::for_test(&nats.url()).start_publish(&message("s", 1)).await.unwrap();
    let reply = requests.next().await.unwrap().reply.unwrap();
    for body in ["", r#"{"error": {"code": 500}}"#, r#"{"stream": "S", "seq": 7}"#] {
        nats.client.publish(reply.clone(), body.into()).await.unwrap();
    }
    assert_eq!(ack.await.unwrap().sequence, 7);
}

#[tokio::test]
async fn lists_have_all_pages() {
    let nats = Nats::start().await;
    let client = NatsClient::for_test(&nats.url());
    assert!(client.list_streams(None).await.unwrap().is_empty());
    for number in 0..260 {
        nats.create_stream(&format!("S{number}"), json!({"storage": "memory"})).await;
        nats.create_consumer("S0", &format!("c{number}"), json!({})).await;
    }
    assert_eq!(client.list_streams(None).await.unwrap().len(), 260);
    assert_eq!(client.list_streams(Some("S7")).await.unwrap().len(), 1);
    assert_eq!(client.list_consumers("S0").await.unwrap().entries.len(), 260);
}

#[tokio::test]
async fn incomplete_list_is_read_again() {
    let config = r#"mappings { "$JS.API.STREAM.LIST": "lists" }"#;
    let nats = Nats::start_with(config, ConnectOptions::new()).await;
    let mut requests = nats.client.subscribe("lists").await.unwrap();
    nats.create_stream("S", json!({})).await;
    let complete = json!({"total": 1, "streams": [nats.stream_info("S").await]});
    let responder = nats.client.clone();
    tokio::spawn(async move {
        for page in [json!({"total": 0, "missing": ["S"]}), complete] {
            let reply = requests.next().await.unwrap().reply.unwrap();
            responder.publish(reply, page.to_string().into()).await.unwrap();
        }
    });

    let streams = NatsClient::for_test(&nats.url()).list_streams(None).await.unwrap();

    assert_eq!(streams.len(), 1);
}

#[tokio::test]
async fn violation_fails_only_the_calls_with_its_subject() {
    let config = r#"authorization { users: [{user: ann, password: hidden, permissions: {
        publish: {allow: ["$JS.API.>", "s.open"]}, subscribe: {allow: ["_INBOX.>", "s.open"]}}}] }"#;
    let nats =
        Nats::start_with(config, ConnectOptions::with_user_and_password("ann".into(), "hidden".into())).await;
    nats.create_stream("S", json!({"subjects": ["s.*"]})).await;
    let client = NatsClient::for_test(&nats.url().replace("//", "//ann:hidden@"));
    let mut subscription = client.subscribe("s.open").await.unwrap();
    let mut denied = Vec::new();
    for number in 0..500 {
        let subject = format!("s.\"ü{number}");
        denied.push((client.start_publish(&message(&subject, 1)).await.unwrap(), subject));
    }
    client.publish(&message("s.open", 1)).await.unwrap();
    assert_eq!(subscription.next().await.unwrap().body, "x");
    let (first, subject) = denied.remove(0);
    assert!(first.await.unwrap_err().to_string().ends_with(&format!("publish to {subject}")));
    for (ack, subject) in denied {
        assert!(matches!(ack.await.unwrap_err().error, BrokerError::Forbidden { .. }), "{subject}");
    }
    assert!(client.subscribe("t").await.err().unwrap().to_string().ends_with("subscribe to t"));
}

#[tokio::test]
async fn lost_server_is_replaced_by_a_listed_one_and_never_by_an_advertised_one() {
    let trio = NatsTrio::start().await;
    let [first, second, _] = &trio.nodes;
    let single = NatsClient::for_test(&first.url());
    let several = NatsClient::for_test(&format!("{},{}", first.url(), second.url()));
    let mut subscription = single.subscribe("s").await.unwrap();
    first.server().kill();
    assert!(subscription.next().await.is_err());
    assert_eq!(single.max_payload().await.unwrap_err().kind, NatsErrorKind::NotConnected);
    several.subscribe("s").await.unwrap();
}

#[tokio::test]
async fn guard_checks_each_new_connection() {
    let server = Server::start("").await;
    let client = NatsClient::for_test(&format!("nats://localhost:{}", server.port()));
    let mut subscription = client.subscribe("s").await.unwrap();
    server.kill();
    assert!(subscription.next().await.is_err());
    server.restart().await;
    let guarded = NatsClient { guard: AddressGuard::new(false, []), ..client.clone() };
    assert!(matches!(guarded.max_payload().await.unwrap_err().error, BrokerError::AddressRefused { .. }));
    client.subscribe("s").await.unwrap();
}

#[rstest::rstest]
#[case("INFO {\"version\": \"2.9.25-hidden\"}\r\nPONG\r\n", "it runs NATS 2.9: upgrade it to 2.12")]
#[case("220 hidden\r\n", "does not answer like a NATS server")]
#[tokio::test]
async fn old_or_foreign_server_is_refused_without_its_text(#[case] greeting: &str, #[case] expected: &str) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = NatsClient::for_test(&format!("nats://{}", listener.local_addr().unwrap()));
    let greet = async {
        let (mut socket, _) = listener.accept().await.unwrap();
        socket.write_all(greeting.as_bytes()).await.unwrap();
        socket
    };
    let (result, _socket) = tokio::join!(client.max_payload(), greet);
    let error = format!("{:?}", result.unwrap_err());
    assert!(error.contains(expected) && !error.contains("hidden"), "{error}");
}
