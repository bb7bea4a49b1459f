//! The settings that no part of the configuration has taken yet.

use std::collections::BTreeMap;
use std::path::Path;

use super::error::ConfigError;
use super::file;

/// Other names of a setting, in kcat, Java's client and Confluent's serializers.
const ALIASES: [(&str, &str); 13] = [
    ("metadata.broker.list", "bootstrap.servers"),
    ("sasl.mechanisms", "sasl.mechanism"),
    ("ssl.truststore.certificates", "ssl.ca.pem"),
    ("ssl.keystore.certificate.chain", "ssl.certificate.pem"),
    ("ssl.keystore.key", "ssl.key.pem"),
    ("sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id"),
    ("sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret"),
    ("schema.registry.basic.auth.user.info", "basic.auth.user.info"),
    ("schema.registry.basic.auth.credentials.source", "basic.auth.credentials.source"),
    ("schema.registry.ssl.truststore.certificates", "schema.registry.ssl.ca.pem"),
    ("schema.registry.ssl.keystore.certificate.chain", "schema.registry.ssl.certificate.pem"),
    ("schema.registry.ssl.keystore.key", "schema.registry.ssl.key.pem"),
    ("https.truststore.certificates", "https.ca.pem"),
];

/// The words in the name of a setting that decides where a client connects, whom it trusts or who it is.
const SECURITY_WORDS: [&str; 10] =
    ["auth", "https", "keystore", "protocol", "proxy", "sasl", "security", "ssl", "tls", "truststore"];

pub(super) struct ClientSetting {
    /// As the user wrote it.
    pub(super) name: String,
    pub(super) value: String,
}

impl ClientSetting {
    pub(super) fn invalid(&self, problem: &'static str, advice: &'static str) -> ConfigError {
        ConfigError::invalid(&self.name, problem, advice)
    }

    pub(super) fn is_one_of(&self, values: &[&str]) -> bool {
        values.iter().any(|value| self.value.trim().eq_ignore_ascii_case(value))
    }

    pub(super) fn into_credential(self) -> Result<String, ConfigError> {
        if self.value.contains(['\n', '\r', '\0']) {
            return Err(self.invalid("contains a line break or a zero byte", "store it without one"));
        }
        Ok(self.value)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SettingsOrigin {
    LocalFile,
    /// Its author must not read the files of this machine, or choose the cost of a key derivation.
    Secret,
}

pub(super) struct ClientSettings {
    pub(super) origin: SettingsOrigin,
    values: BTreeMap<String, ClientSetting>,
    /// All keys of the Secret. They stand in for files and environment variables.
    pub(super) secret: BTreeMap<String, Vec<u8>>,
    unapplied: Vec<String>,
}

impl ClientSettings {
    pub(super) fn new(origin: SettingsOrigin) -> Self {
        Self { origin, values: BTreeMap::new(), secret: BTreeMap::new(), unapplied: Vec::new() }
    }

    pub(super) fn add_file(&mut self, content: &[u8]) -> Result<(), ConfigError> {
        for (name, value) in file::parse(content)? {
            self.add(&name, &name, value)?;
        }
        Ok(())
    }

    /// Adds a setting that the user wrote under the name `written`.
    pub(super) fn add(&mut self, name: &str, written: &str, value: String) -> Result<(), ConfigError> {
        let name = ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, name)| name);
        if let Some(other) = self.values.get(name).filter(|other| other.value != value) {
            return Err(ConfigError::Conflict { setting: written.to_owned(), other: other.name.clone() });
        }
        self.values.insert(name.to_owned(), ClientSetting { name: written.to_owned(), value });
        Ok(())
    }

    pub(super) fn replace(&mut self, name: &str, written: &str, value: &str) {
        self.values
            .insert(name.to_owned(), ClientSetting { name: written.to_owned(), value: value.to_owned() });
    }

    pub(super) fn has_prefix(&self, prefix: &str) -> bool {
        self.values.iter().any(|(name, setting)| name.starts_with(prefix) && !setting.value.is_empty())
    }

    pub(super) fn get(&self, name: &str) -> Option<&ClientSetting> {
        self.values.get(name)
    }

    /// An empty setting counts as absent.
    pub(super) fn take(&mut self, name: &str) -> Option<ClientSetting> {
        self.values.remove(name).filter(|setting| !setting.value.is_empty())
    }

    pub(super) fn require(&mut self, name: &str, advice: &'static str) -> Result<ClientSetting, ConfigError> {
        self.take(name).ok_or_else(|| ConfigError::missing(name, advice))
    }

    /// Takes a setting that can only confirm what Redrive does anyway.
    pub(super) fn allow_only(
        &mut self,
        name: &str,
        values: &[&str],
        advice: &'static str,
    ) -> Result<(), ConfigError> {
        match self.values.remove(name) {
            Some(setting) if !setting.is_one_of(values) => {
                Err(setting.invalid("has an unsupported value", advice))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn read_file(&self, setting: &ClientSetting, path: &Path) -> Result<Vec<u8>, ConfigError> {
        if self.origin == SettingsOrigin::Secret {
            let content = path.file_name().and_then(|name| self.secret.get(name.to_str()?));
            return content.cloned().ok_or_else(|| {
                setting.invalid(
                    "names a file that the Secret lacks",
                    "add a key with the file's name, or the key ca.crt, tls.crt or tls.key in PEM",
                )
            });
        }
        file::read(path).map_err(|error| ConfigError::Unreadable {
            file: format!("the file in {}", setting.name),
            reason: error.to_string(),
        })
    }

    /// Whether a setting is the path of a file with this name.
    pub(super) fn names_file(&self, file: &str) -> bool {
        self.values.iter().any(|(name, setting)| {
            (name.ends_with(".location") || setting.value.starts_with("file:"))
                && Path::new(&setting.value).ends_with(file)
        })
    }

    pub(super) fn report_unapplied(&mut self, name: String) {
        self.unapplied.push(name);
    }

    /// Takes settings whose absence weakens no connection.
    pub(super) fn leave_unapplied(&mut self, prefix: &str) {
        let taken = self.values.extract_if(.., |name, _| name.starts_with(prefix));
        self.unapplied.extend(taken.map(|(_, setting)| setting.name));
    }

    /// Drops the settings that a flag or a key of the Secret replaces.
    pub(super) fn remove_prefix(&mut self, prefix: &str) {
        self.values.retain(|name, _| !name.starts_with(prefix));
    }

    /// The names of the settings that don't apply to Redrive. An application can share a file, but not a Secret's own keys.
    pub(super) fn into_unapplied(self) -> Result<Vec<String>, ConfigError> {
        let mut refused = Vec::new();
        let mut unapplied = self.unapplied;
        for (name, setting) in self.values.into_iter().filter(|(_, setting)| !setting.value.is_empty()) {
            let is_in_file = setting.name == name;
            if is_in_file && !concerns_security(&name) {
                unapplied.push(setting.name)
            } else {
                refused.push(setting.name)
            }
        }
        if refused.is_empty() { Ok(unapplied) } else { Err(ConfigError::Unsupported(refused)) }
    }
}

fn concerns_security(name: &str) -> bool {
    // These protocols are those of rebalances.
    let is_of_group = name.starts_with("group.") || name == "connect.protocol";
    !is_of_group
        && name.to_ascii_lowercase().split(['.', '_', '-']).any(|word| SECURITY_WORDS.contains(&word))
}
