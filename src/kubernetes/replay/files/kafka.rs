//! A pipeline's connection to Kafka as one file.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;

use k8s_openapi::ByteString;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::kafka::KafkaOptions;
use redrive_brokers::kafka::config::{KafkaEndpoint, SecretSource};
use serde::{Deserialize, Serialize};

/// A worker of an earlier version must not ignore an option.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct KafkaConnectionFile {
    secret: BTreeMap<String, ByteString>,
    consumer_group: Option<String>,
    ledger_topic: Option<String>,
    dead_letter_topics: BTreeSet<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    external_id: Option<String>,
}

pub(super) fn encode(endpoint: &KafkaEndpoint, options: &KafkaOptions) -> Vec<u8> {
    let KafkaOptions {
        consumer_group,
        ledger_topic,
        dead_letter_topics,
        ledger_file: _,
        ledger_names: _,
        undone_replay: _,
    } = options.clone();
    let secret = endpoint.to_secret().into_iter().map(|(key, value)| (key, ByteString(value))).collect();
    let external_id = endpoint.external_id().map(str::to_owned);
    let file = KafkaConnectionFile { secret, consumer_group, ledger_topic, dead_letter_topics, external_id };
    // A struct of strings always serializes to JSON.
    serde_json::to_vec(&file).unwrap_or_default()
}

pub(super) fn decode(file: &[u8]) -> Result<BrokerEndpoint, Box<dyn Error + Send + Sync>> {
    let KafkaConnectionFile { secret, consumer_group, ledger_topic, dead_letter_topics, external_id } =
        serde_json::from_slice(file)?;
    let data = secret.into_iter().map(|(key, value)| (key, value.0)).collect();
    let endpoint = KafkaEndpoint::from_secret(SecretSource::new(&data))?;
    let options =
        KafkaOptions { consumer_group, ledger_topic, dead_letter_topics, ..KafkaOptions::default() };
    let endpoint = BrokerEndpoint::Kafka { endpoint: endpoint.into(), options };
    Ok(match external_id {
        Some(id) => endpoint.with_external_id(&id),
        None => endpoint,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worker_gets_the_role_with_its_external_id() {
        let keys = [
            ("bootstrapServers", "boot-1.c2.kafka-serverless.eu-west-1.amazonaws.com:9098"),
            ("client.properties", "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM"),
            ("awsRoleArn", "arn:aws:iam::111122223333:role/replay"),
        ];
        let data = keys.map(|(key, value)| (key.to_owned(), value.into())).into();
        let bound = BrokerEndpoint::from_kafka_secret(&data, None).unwrap().with_external_id("prod/shop");
        let BrokerEndpoint::Kafka { endpoint, options } = &bound else { panic!("{bound:?}") };

        assert_eq!(decode(&encode(endpoint, options)).unwrap().fingerprint(), bound.fingerprint());
    }
}
