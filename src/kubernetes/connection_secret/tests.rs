use k8s_openapi::ByteString;
use rstest::rstest;
use serde_json::{Value, json};

use super::*;

/// A Secret with the entries of `key=value key=value`.
fn secret(mut metadata: Value, entries: &str) -> Secret {
    metadata["name"] = json!("generated");
    let entries = entries.split(' ').filter_map(|entry| entry.split_once('='));
    Secret {
        metadata: serde_json::from_value(metadata).unwrap(),
        data: Some(entries.map(|(key, value)| (key.to_owned(), ByteString(value.into()))).collect()),
        ..Secret::default()
    }
}

fn annotated(value: &str) -> Value {
    json!({"annotations": {BROKER_CREDENTIALS: value}})
}

fn owned_by(api_version: &str, kind: &str) -> Value {
    json!({"ownerReferences": [{"apiVersion": api_version, "kind": kind, "name": "owner", "uid": "1"}]})
}

fn combine(connection: &str, credentials: Secret) -> Result<Endpoint, InvalidConnection> {
    with_credentials(values_of(secret(json!({}), connection)), credentials)
}

#[rstest]
#[case(annotated("true"), true)]
#[case(owned_by("rabbitmq.com/v1beta1", "User"), true)]
#[case(json!({}), false)]
#[case(annotated("false"), false)]
#[case(owned_by("rabbitmq.com/v1beta1", "RabbitmqCluster"), false)]
#[case(owned_by("database.example/v1", "User"), false)]
fn only_marked_credentials_are_paired_with_an_address(#[case] metadata: Value, #[case] is_paired: bool) {
    let result = combine("uri=mq:1", secret(metadata, "username=ann password=hidden"));
    assert_eq!(result.is_ok(), is_paired, "{result:?}");
}

#[rstest]
#[case("uri=mq:1", "username=ann password=hidden uri=other:2 amqpUri=amqp://other:3 ca.crt=other")]
#[case("uri=mq:1 username=ann password=", "password=hidden credentialsSecret=third")]
#[case("uri=mq:1", "token=hidden")]
fn second_secret_contributes_only_credentials(#[case] connection: &str, #[case] generated: &str) {
    let endpoint = combine(connection, secret(annotated("true"), generated)).unwrap();
    assert_eq!(endpoint.credentials.password, "hidden");
    assert_eq!(endpoint.base_url(), "http://mq:1");
    assert_eq!(endpoint.amqp.host, "mq");
}

#[rstest]
#[case("uri=mq:1 password=hidden", "token=hidden", "its key password conflicts")]
#[case("uri=mq:1 username=bob", "username=ann password=hidden", "its key username conflicts")]
#[case(
    "uri=mq:1",
    "username=ann passwordHash=hidden",
    "in its credentialsSecret \"generated\", the key password"
)]
#[case("", "uri=mq:1 username=ann password=hidden", "the key uri is missing")]
fn mistake_is_reported_with_its_key(#[case] connection: &str, #[case] generated: &str, #[case] start: &str) {
    let error = combine(connection, secret(annotated("true"), generated)).unwrap_err().to_string();
    assert!(error.starts_with(start) && !error.contains("hidden"), "{error}");
}

#[test]
fn reference_is_a_name_in_the_same_namespace() {
    assert_eq!(parse_name(REFERENCE_KEY, b"orders-user.v2\n").unwrap(), "orders-user.v2");
    for name in ["other/name", "..", "name?watch=1", "a%2Fb", " ", "Name", &"a".repeat(MAX_NAME + 1)] {
        assert!(parse_name(REFERENCE_KEY, name.as_bytes()).is_err(), "{name}");
    }
}

#[cfg(feature = "nats")]
#[rstest]
#[case("true", "password=hidden url=nats://other", "ann at nats://own:4222")]
#[case("false", "password=hidden", "is not marked")]
#[case("true", "username=bob password=hidden", "key username conflicts")]
#[case("true", "user.creds=hidden", "has no login")]
fn marked_second_secret_gives_nats_only_a_login(
    #[case] mark: &str,
    #[case] login: &str,
    #[case] expected: &str,
) {
    let values = values_of(secret(json!({}), "url=nats://own username=ann"));
    let result = match nats::to_endpoint(values, Some(secret(annotated(mark), login))) {
        Ok(endpoint) => format!("{} at {}", endpoint.user(), endpoint.base_url()),
        Err(error) => error.to_string(),
    };
    assert!(result.contains(expected) && !result.contains("hidden"), "{result}");
}

fn of_kafka_user() -> Value {
    json!({"labels": {"strimzi.io/kind": "KafkaUser"}})
}

#[rstest]
#[case("", Some(secret(json!({}), "password=hidden")), None, "is not marked")]
#[case("", Some(secret(owned_by("rabbitmq.com/v1beta1", "User"), "password=hidden")), None, "is not marked")]
#[case("", Some(secret(of_kafka_user(), "ca.crt=hidden")), None, "has none of the keys")]
#[case("password=hidden", Some(secret(of_kafka_user(), "password=hidden")), None, "key password conflicts")]
#[case("", None, Some(secret(of_kafka_user(), "ca.crt=hidden")), "belongs to a KafkaUser")]
#[case("", None, Some(secret(json!({}), "ca.key=hidden")), "has no key ca.crt")]
#[case("ca.crt=hidden", None, Some(secret(json!({}), "ca.crt=hidden")), "key ca.crt conflicts")]
fn mistake_in_the_secrets_for_kafka_is_named(
    #[case] connection: &str,
    #[case] user: Option<Secret>,
    #[case] ca: Option<Secret>,
    #[case] expected: &str,
) {
    let values = values_of(secret(json!({}), &format!("bootstrapServers=kafka:9093 {connection}")));
    let error = kafka::to_endpoint(values, user, ca).unwrap_err().to_string();
    assert!(error.contains(expected) && !error.contains("hidden"), "{error}");
}
