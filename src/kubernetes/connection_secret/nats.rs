//! A connection Secret for NATS.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::nats_url::NatsUrl;

use super::{InvalidConnection, SecretValues, is_broker_credentials, values_of};

/// The only keys that are taken from the second Secret.
const LOGIN_KEYS: [&str; 7] = ["creds", "nkey", "token", "username", "password", "tls.crt", "tls.key"];

pub(super) fn is_for_nats(values: &SecretValues) -> bool {
    !values.contains_key("uri")
        && values.get("url").is_some_and(|url| NatsUrl::is_meant(&String::from_utf8_lossy(url)))
}

pub(super) fn to_endpoint(
    mut values: SecretValues,
    credentials: Option<Secret>,
) -> Result<BrokerEndpoint, InvalidConnection> {
    if let Some(credentials) = credentials {
        let name = credentials.name_any();
        if !is_broker_credentials(&credentials, |_| false) {
            return Err(InvalidConnection::UnmarkedCredentials(name));
        }
        let mut login = values_of(credentials);
        login.retain(|key, _| LOGIN_KEYS.contains(&key.as_str()));
        if login.is_empty() {
            return Err(InvalidConnection::EmptyNatsCredentials(name));
        }
        if let Some(key) =
            LOGIN_KEYS.into_iter().find(|key| values.contains_key(*key) && login.contains_key(*key))
        {
            return Err(InvalidConnection::ConflictingKey { key, name });
        }
        values.extend(login);
    }
    BrokerEndpoint::from_nats_secret(&values).map_err(InvalidConnection::NatsSetting)
}
