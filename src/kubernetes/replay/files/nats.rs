//! A connection to NATS as one file, with the keys of its Secret.

use std::collections::BTreeMap;
use std::error::Error;

use k8s_openapi::ByteString;
use redrive_brokers::endpoint::BrokerEndpoint;

#[cfg(feature = "nats")]
pub(super) fn encode(secret: BTreeMap<String, Vec<u8>>) -> Vec<u8> {
    let file = BTreeMap::from_iter(secret.into_iter().map(|(key, value)| (key, ByteString(value))));
    // Strings always serialize to JSON.
    serde_json::to_vec(&file).unwrap_or_default()
}

pub(super) fn decode(file: &[u8]) -> Result<BrokerEndpoint, Box<dyn Error + Send + Sync>> {
    let secret: BTreeMap<String, ByteString> = serde_json::from_slice(file)?;
    let data = secret.into_iter().map(|(key, value)| (key, value.0)).collect();
    Ok(BrokerEndpoint::from_nats_secret(&data)?)
}
