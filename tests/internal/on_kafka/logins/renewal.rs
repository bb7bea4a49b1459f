//! The renewal of tokens for OAUTHBEARER.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::kafka::client::KafkaClient;
use redrive_testkit::kafka::{Kafka, Listener};
use serde_json::json;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::{Detour, endpoint};

/// The first token is short-lived, and its user has no rights. The first renewal fails.
fn issue_token(request: u32) -> Result<String, StatusCode> {
    let (user, seconds) = match request {
        1 => ("guest", 40),
        2 => return Err(StatusCode::SERVICE_UNAVAILABLE),
        _ => ("redrive", 600),
    };
    let now = jiff::Timestamp::now().as_second();
    let parts = [json!({"alg": "none"}), json!({"sub": user, "iat": now - 5, "exp": now + seconds})];
    let token = parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string()) + ".").concat();
    Ok(json!({"access_token": token, "expires_in": seconds.to_string()}).to_string())
}

async fn start_token_endpoint(requests: watch::Sender<u32>) -> SocketAddr {
    let issue = move || {
        requests.send_modify(|count| *count += 1);
        std::future::ready(issue_token(*requests.borrow()))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(issue)).into_future());
    address
}

/// Runs `request` while connections are relayed to the broker, and then cuts them.
async fn with_relay<T>(listener: &TcpListener, broker: &str, request: impl Future<Output = T>) -> T {
    let mut connections = JoinSet::new();
    tokio::pin!(request);
    loop {
        let (mut client, _) = tokio::select! {
            result = &mut request => return result,
            accepted = listener.accept() => accepted.unwrap(),
        };
        let mut server = TcpStream::connect(broker).await.unwrap();
        connections.spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
    }
}

#[tokio::test]
async fn token_is_renewed_after_a_failed_attempt_and_logs_in_the_next_connection() {
    let broker = Kafka::connect().listener(Listener::SaslPlaintext);
    let (counter, requests) = watch::channel(0);
    let config = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.oauthbearer.token.endpoint.url=http://{}\n\
         sasl.oauthbearer.client.id=redrive\nsasl.oauthbearer.client.secret=secret",
        start_token_endpoint(counter).await
    );
    let relay = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut guard = AddressGuard::new(true, []);
    guard.forward_with(Arc::new(Detour { host: None, to: relay.local_addr().unwrap() }));
    let client = KafkaClient::new(endpoint(&broker, &config), guard);
    let list_groups = async || with_relay(&relay, &broker, client.list_groups()).await;
    assert!(!list_groups().await.unwrap().is_complete);

    let until_super_user = async {
        loop {
            match list_groups().await {
                Ok(groups) if groups.is_complete => break,
                Ok(_) => {}
                Err(error) => assert!(error.is_transient(), "{error:?}"),
            }
            sleep(Duration::from_secs(1)).await;
        }
    };
    timeout(Duration::from_secs(240), until_super_user).await.unwrap();

    assert!(list_groups().await.unwrap().is_complete);
    assert_eq!(*requests.borrow(), 3);
}
