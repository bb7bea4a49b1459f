mod renewal;

use std::collections::BTreeMap;
use std::process::Command;
use std::time::Duration;

use axum::http::{HeaderMap, StatusCode};
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::BrokerError;
use redrive_brokers::kafka::client::KafkaClient;
use redrive_brokers::kafka::config::{KafkaEndpoint, SecretSource};
use redrive_testkit::kafka::{Kafka, Listener, pki};
use serde_json::json;
use tempfile::TempDir;

use super::{Detour, client, endpoint};

const PASSWORD: &str = "sasl.username=redrive\nsasl.password=redrive";

fn file_setting(name: &str, file: &str) -> String {
    format!("ssl.{name}.location={}\n", pki(file).display())
}

/// Only the super user may describe the cluster.
async fn assert_is_super_user(client: KafkaClient) {
    let groups = client.list_groups().await;
    assert!(
        groups.as_ref().is_ok_and(|groups| groups.is_complete),
        "{groups:?} for {:?}",
        client.endpoint().sasl
    );
    assert!(client.endpoint().user().ends_with("redrive"));
}

/// Runs a script in a new directory, with the development certificates in `$PKI`.
fn run_script(script: &str) -> TempDir {
    let directory = TempDir::new().unwrap();
    let output = Command::new("sh")
        .args(["-ec", script])
        .env("PKI", pki(""))
        .current_dir(&directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    directory
}

#[tokio::test]
async fn every_mechanism_with_a_password_logs_in() {
    let kafka = Kafka::connect();
    for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] {
        let login = format!("sasl.mechanism={mechanism}\n{PASSWORD}\n");
        let with_tls = login.clone() + &file_setting("ca", "ca.crt");
        assert_is_super_user(client(&kafka.listener(Listener::SaslTls), &with_tls)).await;
        let without_tls = login + "security.protocol=SASL_PLAINTEXT";
        assert_is_super_user(client(&kafka.listener(Listener::SaslPlaintext), &without_tls)).await;
    }
}

#[tokio::test]
async fn client_certificate_logs_in_from_pem_pkcs12_and_an_encrypted_key() {
    let address = Kafka::connect().listener(Listener::MutualTls);
    let files = run_script(
        r#"openssl pkcs8 -topk8 -in "$PKI/user.key" -passout pass:open | cat - "$PKI/user.crt" >both"#,
    );
    let ca = file_setting("ca", "ca.crt");
    for config in [
        ca.clone() + &file_setting("certificate", "user.crt") + &file_setting("key", "user.key"),
        format!("{ca}ssl.keystore.location={}/both\nssl.key.password=open", files.path().display()),
        file_setting("truststore", "ca.p12")
            + &file_setting("keystore", "user.p12")
            + "ssl.truststore.password=redrive\nssl.keystore.password=redrive",
    ] {
        assert_is_super_user(client(&address, &config)).await;
    }
}

/// The key, digest and extensions are those of `OpenSslCertIssuer` in Strimzi's main branch of August 2026.
#[tokio::test]
async fn certificate_like_strimzis_logs_in_from_a_secret() {
    let address = Kafka::connect().listener(Listener::MutualTls);
    let files = run_script(
        r#"printf '%s\n' subjectKeyIdentifier=hash basicConstraints=critical,CA:false \
            keyUsage=critical,digitalSignature,keyEncipherment >extensions
        openssl req -new -batch -nodes -keyout user.key -subj /CN=redrive |
            openssl x509 -req -sha512 -set_serial 7 -CA "$PKI/ca.crt" -CAkey "$PKI/ca.key" -extfile extensions >user.crt"#,
    );
    let read = |key: &str| (key.to_owned(), std::fs::read(files.path().join(key)).unwrap());
    let data =
        BTreeMap::from([read("user.crt"), read("user.key"), ("bootstrapServers".to_owned(), address.into())]);
    let ca = std::fs::read(pki("ca.crt")).unwrap();
    let endpoint = KafkaEndpoint::from_secret(SecretSource { data: &data, ca: Some(&ca) }).unwrap();
    assert_is_super_user(KafkaClient::new(endpoint, AddressGuard::new(true, []))).await;
}

#[tokio::test]
async fn wrong_configuration_gets_its_remedy() {
    let kafka = Kafka::connect();
    let ca = file_setting("ca", "ca.crt");
    for (listener, config, expected) in [
        (Listener::SaslTls, format!("{ca}{PASSWORD}-wrong"), "check username and password"),
        (Listener::SaslTls, file_setting("ca", "user.crt") + PASSWORD, "not signed by a trusted authority"),
        (Listener::SaslTls, String::new(), "security.protocol"),
        (Listener::SaslPlaintext, String::new(), "security.protocol"),
        (Listener::SaslPlaintext, format!("{ca}{PASSWORD}"), "security.protocol"),
        (Listener::MutualTls, ca.clone(), "client certificate"),
    ] {
        let error = client(&kafka.listener(listener), &config).list_topics().await.unwrap_err();
        assert!(error.to_string().contains(expected), "{config}: {error:?}");
        assert!(!format!("{error:?}").contains("-wrong"));
    }
}

fn unsigned_token() -> String {
    let now = jiff::Timestamp::now().as_second();
    let parts = [json!({"alg": "none"}), json!({"sub": "redrive", "iat": now - 5, "exp": now + 600})];
    parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string()) + ".").concat()
}

/// Starts a token endpoint, and returns the settings for it.
async fn token_endpoint() -> String {
    let issue = |headers: HeaderMap, form: String| async move {
        assert_eq!(form, "grant_type=client_credentials");
        if headers["authorization"] != format!("Basic {}", BASE64_STANDARD.encode("redrive:secret")) {
            return Err(StatusCode::UNAUTHORIZED);
        }
        Ok(json!({"access_token": unsigned_token(), "expires_in": 600}).to_string())
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(issue)).into_future());
    format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.oauthbearer.token.endpoint.url=http://{address}\n\
         sasl.oauthbearer.client.id=redrive\nsasl.oauthbearer.client.secret=secret"
    )
}

#[tokio::test]
async fn token_logs_in_and_its_endpoint_is_guarded() {
    let address = Kafka::connect().listener(Listener::SaslPlaintext);
    let fixed = format!("security.protocol=SASL_PLAINTEXT\nsasl.oauthbearer.token={}", unsigned_token());
    assert_is_super_user(client(&address, &fixed)).await;
    let config = token_endpoint().await;
    assert_is_super_user(client(&address, &config)).await;

    let error = client(&address, &format!("{config}-wrong")).list_topics().await.unwrap_err().to_string();
    assert!(error.contains("the token endpoint") && error.contains("refuses"), "{error}");
    let guarded = Detour { host: None, to: address.parse().unwrap() }.client(endpoint(&address, &config));
    let error = guarded.list_topics().await.unwrap_err();
    assert!(matches!(error, BrokerError::AddressRefused { .. }), "{error}");
}

#[tokio::test]
async fn dropped_client_leaves_no_task_even_after_a_failed_login() {
    let address = Kafka::connect().listener(Listener::SaslPlaintext);
    let config = token_endpoint().await;
    let metrics = tokio::runtime::Handle::current().metrics();
    let tasks = metrics.num_alive_tasks();
    client(&address, &config).list_topics().await.unwrap();
    client(&address, &format!("{config}-wrong")).list_topics().await.unwrap_err();

    tokio::time::pause();
    tokio::time::sleep(Duration::from_secs(1000)).await;
    assert_eq!(metrics.num_alive_tasks(), tasks);
}
