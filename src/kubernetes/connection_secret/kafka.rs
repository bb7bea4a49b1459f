//! A connection Secret for Kafka, combined with the Secrets that Strimzi writes for a user and for the cluster's CA.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::kafka_options::KafkaOptions;
use redrive_resources::RetryPipelineSpec;

use super::{InvalidConnection, SecretValues, is_broker_credentials, values_of};

/// The key that names the Secret with the CA of the brokers. Only its `ca.crt` is read, so it needs no mark.
pub(super) const CA_REFERENCE_KEY: &str = "caSecret";
const CA_KEY: &str = "ca.crt";

/// The keys that can have the bootstrap servers.
const ADDRESS_KEYS: [&str; 3] = ["bootstrapServers", "bootstrap.servers", "client.properties"];

/// The only keys that are taken from the Secret of a user. Its `ca.crt` is the CA of the clients.
const USER_KEYS: [&str; 6] = ["username", "password", "token", "sasl.jaas.config", "user.crt", "user.key"];

pub(super) fn is_for_kafka(values: &SecretValues) -> bool {
    !values.contains_key("uri") && ADDRESS_KEYS.iter().any(|key| values.contains_key(*key))
}

/// The options of the client for a pipeline.
pub(crate) fn kafka_options(spec: &RetryPipelineSpec) -> KafkaOptions {
    KafkaOptions {
        consumer_group: spec.broker.kafka().and_then(|kafka| kafka.consumer_group.clone()),
        ledger_topic: spec.ledger_topic(),
        dead_letter_topics: [spec.dead_letter_name()].into(),
        ..KafkaOptions::default()
    }
}

pub(super) fn to_endpoint(
    mut values: SecretValues,
    user: Option<Secret>,
    ca: Option<Secret>,
) -> Result<BrokerEndpoint, InvalidConnection> {
    // In a copy of a KafkaUser's Secret, `ca.crt` is the CA of the clients.
    let own_ca = if values.contains_key("user.crt") { None } else { values.remove(CA_KEY) };
    let ca = match ca {
        Some(_) if own_ca.is_some() => return Err(InvalidConnection::ConflictingCa),
        Some(secret) => Some(read_ca(secret)?),
        None => own_ca,
    };
    if let Some(user) = user {
        add_credentials(&mut values, user)?;
    }
    BrokerEndpoint::from_kafka_secret(&values, ca.as_deref()).map_err(InvalidConnection::KafkaSetting)
}

/// A copy in another namespace has lost its owner, and keeps the label.
fn is_of_kafka_user(secret: &Secret) -> bool {
    secret.labels().get("strimzi.io/kind").is_some_and(|kind| kind == "KafkaUser")
}

fn read_ca(secret: Secret) -> Result<Vec<u8>, InvalidConnection> {
    let name = secret.name_any();
    if is_of_kafka_user(&secret) {
        return Err(InvalidConnection::CaOfUser(name));
    }
    values_of(secret).remove(CA_KEY).ok_or(InvalidConnection::MissingCa(name))
}

fn add_credentials(values: &mut SecretValues, user: Secret) -> Result<(), InvalidConnection> {
    let name = user.name_any();
    if !is_broker_credentials(&user, is_of_kafka_user) {
        return Err(InvalidConnection::UnmarkedCredentials(name));
    }
    let mut credentials = values_of(user);
    credentials.retain(|key, _| USER_KEYS.contains(&key.as_str()));
    if credentials.is_empty() {
        return Err(InvalidConnection::EmptyCredentials(name));
    }
    if let Some(key) =
        USER_KEYS.into_iter().find(|key| values.contains_key(*key) && credentials.contains_key(*key))
    {
        return Err(InvalidConnection::ConflictingKey { key, name });
    }
    values.extend(credentials);
    Ok(())
}
