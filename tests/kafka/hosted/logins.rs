//! Amazon MSK's IAM, and logins that expire. [`Listener::SaslPlaintext`] ends each session after three seconds.

use std::path::Path;
use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use redrive_testkit::kafka::{Listener, pki};
use redrive_testkit::patience::eventually;
use rstest::rstest;
use serde_json::json;

use super::{hosted_orders, replay_at};
use crate::orders::Orders;
use crate::printed::Printed;

const TOKEN_SECONDS: i64 = 8;

/// Returns the bodies.
async fn dead_letter_numbers(orders: &Orders, count: usize) -> Vec<String> {
    let bodies = Vec::from_iter((0..count).map(|number| number.to_string()));
    orders.dead_letter(&Vec::from_iter(bodies.iter().map(String::as_str))).await;
    bodies
}

#[tokio::test]
async fn reauthentication_repeats_no_record() {
    let orders = hosted_orders().await;
    let bodies = dead_letter_numbers(&orders, 500).await;
    let settings = [
        "security.protocol=SASL_PLAINTEXT",
        "sasl.mechanism=SCRAM-SHA-512",
        "sasl.username=redrive",
        "sasl.password=redrive",
    ];

    Printed::of(replay_at(&orders, Listener::SaslPlaintext, &settings).arg("--rate=50"))
        .succeeds()
        .lacks("Paused");

    assert_eq!(orders.replayed().await, bodies);
}

/// Replaces the file atomically with an unsigned JWT.
fn renew_token(path: &Path) {
    let claims = json!({"sub": "redrive", "exp": jiff::Timestamp::now().as_second() + TOKEN_SECONDS});
    let [header, claims] =
        [json!({"alg": "none"}), claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
    let new = path.with_extension("new");
    std::fs::write(&new, format!("{header}.{claims}.")).unwrap();
    std::fs::rename(new, path).unwrap();
}

#[tokio::test]
async fn token_file_is_read_for_each_login() {
    let orders = hosted_orders().await;
    // The replay takes twelve seconds, and so outlasts any single token.
    let bodies = dead_letter_numbers(&orders, 600).await;
    let token = orders.directory.path().join("token");
    let url = format!("sasl.oauthbearer.token.endpoint.url=file:{}", token.display());
    let settings = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", url.as_str()];
    let mut command = replay_at(&orders, Listener::SaslPlaintext, &settings);
    renew_token(&token);

    let replay = std::thread::spawn(move || Printed::of(command.arg("--rate=50")));
    eventually("the replay ends", async || {
        renew_token(&token);
        if replay.is_finished() { Ok(()) } else { Err("it runs".to_owned()) }
    })
    .await;

    replay.join().unwrap().succeeds();
    assert_eq!(orders.replayed().await, bodies);
}

/// The settings that AWS documents, and a truststore. The environment has the testkit's made-up keys.
fn replay_with_iam(orders: &Orders) -> Command {
    let truststore = format!("ssl.truststore.location={}", pki("ca.p12").display());
    let settings = [
        "security.protocol = SASL_SSL",
        "sasl.mechanism = AWS_MSK_IAM",
        "sasl.jaas.config = software.amazon.msk.auth.iam.IAMLoginModule required;",
        "sasl.client.callback.handler.class = software.amazon.msk.auth.iam.IAMClientCallbackHandler",
        truststore.as_str(),
        "ssl.truststore.password=redrive",
    ];
    let mut command = replay_at(orders, Listener::SaslTls, &settings);
    command.env("AWS_REGION", "eu-west-1");
    command
}

#[rstest]
#[case::permanent_key(None)]
#[case::temporary_key(Some("made/up+token=="))]
#[tokio::test]
async fn iam_login_works_with_the_documented_file(#[case] session_token: Option<&str>) {
    let orders = hosted_orders().await;
    orders.dead_letter(&["a", "b"]).await;
    let mut replay = replay_with_iam(&orders);
    if let Some(token) = session_token {
        replay.env("AWS_ACCESS_KEY_ID", "ASIA-made-up").env("AWS_SESSION_TOKEN", token);
    }

    Printed::of(&mut replay).succeeds();

    assert_eq!(orders.replayed().await, ["a", "b"]);
}

#[tokio::test]
async fn iam_login_with_a_wrong_key_is_refused() {
    let orders = hosted_orders().await;
    orders.dead_letter(&["a"]).await;

    let printed = Printed::of(replay_with_iam(&orders).env("AWS_SECRET_ACCESS_KEY", "mistyped-secret"));

    printed.fails().has("refuses").lacks("mistyped-secret");
    assert!(orders.replayed().await.is_empty());
}
