//! The keys of a Secret, including those that Strimzi writes.

use std::collections::BTreeMap;

use super::error::ConfigError;
use super::settings::{ClientSettings, SettingsOrigin};
use crate::text_file;

const FILE_KEY: &str = "client.properties";

/// A key in PEM replaces the settings that name a file for the same purpose.
const REPLACED_STORES: [(&str, &str); 5] = [
    ("ssl.ca.pem", "ssl.truststore."),
    ("ssl.ca.pem", "ssl.ca.location"),
    ("ssl.certificate.pem", "ssl.keystore."),
    ("ssl.certificate.pem", "ssl.certificate.location"),
    ("ssl.key.pem", "ssl.key.location"),
];

#[derive(Clone, Copy)]
pub struct SecretSource<'a> {
    pub data: &'a BTreeMap<String, Vec<u8>>,
    /// The certificates to trust instead of `ca.crt`.
    pub ca: Option<&'a [u8]>,
}

impl<'a> SecretSource<'a> {
    pub fn new(data: &'a BTreeMap<String, Vec<u8>>) -> Self {
        Self { data, ca: None }
    }

    pub(super) fn to_settings(self) -> Result<ClientSettings, ConfigError> {
        let mut settings = ClientSettings::new(SettingsOrigin::Secret);
        settings.secret = self.data.clone();
        if let Some(file) = self.data.get(FILE_KEY) {
            settings.add_file(file)?;
        }
        for (key, value) in self.data.iter().filter(|(key, value)| *key != FILE_KEY && !value.is_empty()) {
            if let Some(name) = self.setting_of(key).filter(|_| !settings.names_file(key)) {
                let written = format!("the key {key}");
                let text = text_file::decode(value).map_err(ConfigError::not_text(&written))?;
                settings.add(name, &written, text.into_owned())?;
            }
        }
        if let Some(ca) = self.ca {
            let written = "the key ca.crt";
            let text = text_file::decode(ca).map_err(ConfigError::not_text(written))?;
            settings.replace("ssl.ca.pem", written, &text);
        }
        for (pem, store) in REPLACED_STORES {
            if settings.has_prefix(pem) {
                settings.remove_prefix(store);
            }
        }
        Ok(settings)
    }

    /// `None` for a key that other programs use.
    fn setting_of(self, key: &str) -> Option<&str> {
        match key {
            "bootstrapServers" => Some("bootstrap.servers"),
            "securityProtocol" => Some("security.protocol"),
            "saslMechanism" => Some("sasl.mechanism"),
            "awsRoleArn" => Some("sasl.jaas.config.awsRoleArn"),
            "username" => Some("sasl.username"),
            "password" => Some("sasl.password"),
            "token" => Some("sasl.oauthbearer.token"),
            // In a KafkaUser's Secret it is the CA of the clients, which did not sign the brokers' certificates.
            "ca.crt" if self.data.contains_key("user.crt") => None,
            "ca.crt" | "ssl.truststore.crt" => Some("ssl.ca.pem"),
            "user.crt" | "tls.crt" | "ssl.keystore.crt" => Some("ssl.certificate.pem"),
            "user.key" | "tls.key" => Some("ssl.key.pem"),
            // Strimzi's copies of the same certificates for Java.
            "user.p12" | "user.password" if self.data.contains_key("user.crt") => None,
            "ca.p12" | "ca.password" if self.data.contains_key("ca.crt") => None,
            _ => key.contains('.').then_some(key),
        }
    }
}
