//! A pipeline's connection to Kafka as one file.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;

use k8s_openapi::ByteString;
use serde::{Deserialize, Serialize};

use crate::brokers::endpoint::BrokerEndpoint;
use crate::brokers::kafka::KafkaOptions;
use crate::brokers::kafka::config::{KafkaEndpoint, SecretSource};

/// A worker of an earlier version must not ignore an option.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct KafkaConnectionFile {
    secret: BTreeMap<String, ByteString>,
    consumer_group: Option<String>,
    ledger_topic: Option<String>,
    dead_letter_topics: BTreeSet<String>,
}

pub(super) fn encode(endpoint: &KafkaEndpoint, options: &KafkaOptions) -> Vec<u8> {
    let KafkaOptions { consumer_group, ledger_topic, dead_letter_topics, ledger_file: _ } = options.clone();
    let secret = endpoint.to_secret().into_iter().map(|(key, value)| (key, ByteString(value))).collect();
    let file = KafkaConnectionFile { secret, consumer_group, ledger_topic, dead_letter_topics };
    // A struct of strings always serializes to JSON.
    serde_json::to_vec(&file).unwrap_or_default()
}

pub(super) fn decode(file: &[u8]) -> Result<BrokerEndpoint, Box<dyn Error + Send + Sync>> {
    let KafkaConnectionFile { secret, consumer_group, ledger_topic, dead_letter_topics } =
        serde_json::from_slice(file)?;
    let data = secret.into_iter().map(|(key, value)| (key, value.0)).collect();
    let endpoint = KafkaEndpoint::from_secret(SecretSource::new(&data))?;
    let options = KafkaOptions { consumer_group, ledger_topic, dead_letter_topics, ledger_file: None };
    Ok(BrokerEndpoint::Kafka { endpoint: endpoint.into(), options })
}
