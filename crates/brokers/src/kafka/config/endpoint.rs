//! A validated client configuration.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::path::Path;

use sha2::{Digest, Sha256};

use super::error::ConfigError;
use super::iam::IamIdentity;
use super::registry::RegistryEndpoint;
use super::sasl::Sasl;
use super::secret::SecretSource;
use super::settings::{ClientSettings, SettingsOrigin};
use super::tls::TlsSettings;
use super::{file, jaas};
use crate::kafka_options::RoleAccess;
use crate::rabbitmq::connection::{BrokerAddress, hash_fields};
use crate::sqs::credentials::{CredentialSource, OwnIdentity, PipelineRole};

const SERVERS: &str = "bootstrap.servers";
const PROTOCOL: &str = "security.protocol";
const CLIENT_ID: &str = "client.id";
const MAX_REQUEST_SIZE: &str = "max.request.size";
const MAX_IDLE: &str = "connections.max.idle.ms";
const TLS_PREFIX: &str = "ssl";

/// A cluster's addresses, the credentials for it, and the trusted certificates. One from a Secret refers to no file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaEndpoint {
    pub servers: Vec<BrokerAddress>,
    pub tls: Option<TlsSettings>,
    pub sasl: Option<Sasl>,
    pub client_id: String,
    pub registry: Option<RegistryEndpoint>,
    pub max_request_bytes: Option<u32>,
    pub max_idle_millis: Option<u32>,
}

/// What a user's file and flags configure.
pub struct ClientConfig {
    pub endpoint: KafkaEndpoint,
    /// The names of the settings for the application's consumers and producers.
    pub unapplied: Vec<String>,
}

impl ClientConfig {
    /// `servers` and `overrides` replace the settings of the file.
    pub fn from_file(
        servers: Option<&str>,
        config: Option<&Path>,
        overrides: &[(&str, &str)],
    ) -> Result<Self, ConfigError> {
        let mut settings = ClientSettings::new(SettingsOrigin::LocalFile);
        if let Some(path) = config {
            let content = file::read(path).map_err(|error| ConfigError::Unreadable {
                file: path.display().to_string(),
                reason: error.to_string(),
            })?;
            settings.add_file(&content)?;
        }
        jaas::expand(&mut settings)?;
        if let Some(servers) = servers {
            settings.replace(SERVERS, "--broker", servers);
        }
        for (name, value) in overrides {
            match *name {
                "ssl.ca.location" => {
                    ["ssl.ca.", "ssl.truststore."].into_iter().for_each(|other| settings.remove_prefix(other))
                }
                "ssl.certificate.location" => settings.remove_prefix("ssl.keystore."),
                _ => {}
            }
            settings.replace(name, name, value);
        }
        Self::from_settings(settings)
    }

    /// The value for `--broker` that a file names. A pipe would be empty for the later read of its settings.
    pub fn read_url(path: &Path) -> Option<String> {
        let mut settings = ClientSettings::new(SettingsOrigin::LocalFile);
        settings.add_file(&path.is_file().then(|| file::read(path))?.ok()?).ok()?;
        let servers = take_servers(&mut settings, true).ok()?;
        Some(format!("kafka://{}", Vec::from_iter(servers.iter().map(BrokerAddress::to_string)).join(",")))
    }

    fn from_settings(mut settings: ClientSettings) -> Result<Self, ConfigError> {
        let protocol = settings.take(PROTOCOL);
        let mut has_tls = settings.has_prefix("ssl.");
        let mut has_sasl = settings.has_prefix("sasl.");
        if let Some(protocol) = &protocol {
            has_tls = protocol.is_one_of(&["SSL", "SASL_SSL"]);
            has_sasl = protocol.is_one_of(&["SASL_PLAINTEXT", "SASL_SSL"]);
            if !has_tls && !has_sasl && !protocol.is_one_of(&["PLAINTEXT"]) {
                return Err(protocol.invalid("is unknown", "use PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"));
            }
        }
        let servers = take_servers(&mut settings, has_tls)?;
        let endpoint = KafkaEndpoint {
            tls: has_tls.then(|| TlsSettings::take(&mut settings, TLS_PREFIX)).transpose()?,
            sasl: has_sasl.then(|| Sasl::take(&mut settings, &servers[0].host)).transpose()?,
            client_id: settings.take(CLIENT_ID).map_or_else(|| "redrive".to_owned(), |id| id.value),
            registry: RegistryEndpoint::take(&mut settings)?,
            max_request_bytes: take_limit(&mut settings, MAX_REQUEST_SIZE),
            max_idle_millis: take_limit(&mut settings, MAX_IDLE),
            servers,
        };
        let unapplied = settings.into_unapplied()?;
        if protocol.is_none() && !has_tls && endpoint.sasl.as_ref().is_some_and(Sasl::sends_secret) {
            let advice = "write SASL_SSL, or SASL_PLAINTEXT to send the credentials unencrypted";
            return Err(ConfigError::missing(PROTOCOL, advice));
        }
        if !has_tls && endpoint.iam_identity().is_some() {
            return Err(ConfigError::invalid(PROTOCOL, "must have TLS for IAM", "write SASL_SSL"));
        }
        Ok(Self { endpoint, unapplied })
    }
}

impl KafkaEndpoint {
    /// Never reads a file.
    pub fn from_secret(source: SecretSource<'_>) -> Result<Self, ConfigError> {
        let mut settings = source.to_settings()?;
        if !settings.has_prefix(SERVERS) {
            return Err(ConfigError::missing(
                "the key bootstrapServers",
                "write HOST:PORT of one or more brokers",
            ));
        }
        jaas::expand(&mut settings)?;
        Ok(ClientConfig::from_settings(settings)?.endpoint)
    }

    /// The data from which [`Self::from_secret`] makes an equal endpoint.
    pub fn to_secret(&self) -> BTreeMap<String, Vec<u8>> {
        let protocol = match (&self.sasl, &self.tls) {
            (None, None) => "PLAINTEXT",
            (None, Some(_)) => "SSL",
            (Some(_), None) => "SASL_PLAINTEXT",
            (Some(_), Some(_)) => "SASL_SSL",
        };
        let mut data = BTreeMap::from([
            ("bootstrapServers".to_owned(), self.address().into_bytes()),
            (PROTOCOL.to_owned(), protocol.into()),
            (CLIENT_ID.to_owned(), self.client_id.as_str().into()),
        ]);
        for (name, limit) in [(MAX_REQUEST_SIZE, self.max_request_bytes), (MAX_IDLE, self.max_idle_millis)] {
            data.extend(limit.map(|limit| (name.to_owned(), limit.to_string().into_bytes())));
        }
        if let Some(tls) = &self.tls {
            tls.write(&mut data, TLS_PREFIX);
        }
        if let Some(sasl) = &self.sasl {
            sasl.write(&mut data);
        }
        if let Some(registry) = &self.registry {
            registry.write(&mut data);
        }
        data
    }

    fn iam_identity(&self) -> Option<&IamIdentity> {
        if let Sasl::Iam(login) = self.sasl.as_ref()? { Some(&login.identity) } else { None }
    }

    pub fn unbound_role(&self) -> Option<&str> {
        if let IamIdentity::UnboundRole(arn) = self.iam_identity()? { Some(arn) } else { None }
    }

    pub fn external_id(&self) -> Option<&str> {
        match self.iam_identity()? {
            IamIdentity::Credentials(CredentialSource::Role(role)) => Some(&role.external_id),
            _ => None,
        }
    }

    /// Does nothing unless its Secret names a role.
    pub(crate) fn bind_role(&mut self, access: RoleAccess<'_>) {
        if let Some(Sasl::Iam(login)) = &mut self.sasl
            && let IamIdentity::UnboundRole(arn) = &login.identity
        {
            login.identity = IamIdentity::Credentials(match access {
                RoleAccess::ExternalId(id) => {
                    CredentialSource::Role(PipelineRole { arn: arn.clone(), external_id: id.to_owned() })
                }
                RoleAccess::OwnCredentials => CredentialSource::Own(OwnIdentity::default()),
            });
        }
    }

    /// The bootstrap servers, separated by commas.
    pub fn address(&self) -> String {
        self.servers.iter().map(BrokerAddress::to_string).collect::<Vec<_>>().join(",")
    }

    pub fn url(&self) -> String {
        format!("kafka://{}", self.address())
    }

    /// The name in the credentials. The broker may map it to another, and has no request that tells.
    pub fn user(&self) -> String {
        let name = self.sasl.as_ref().map(Sasl::user).or_else(|| self.tls.as_ref()?.subject());
        name.unwrap_or_else(|| "ANONYMOUS".to_owned())
    }

    /// A SHA-256 in hex over all fields. Equal only for equal endpoints.
    pub fn fingerprint(&self) -> String {
        let mut fields = self.to_secret();
        // Two namespaces must never share the session of a role.
        fields.extend(self.external_id().map(|id| ("externalId".to_owned(), id.into())));
        hash_fields(fields.iter().flat_map(|(key, value)| [key.as_bytes(), value]))
    }

    /// It covers no credentials, so a status may show it.
    pub fn address_hash(&self) -> String {
        format!("{:x}", Sha256::digest(self.url()))
    }
}

fn take_servers(settings: &mut ClientSettings, tls: bool) -> Result<Vec<BrokerAddress>, ConfigError> {
    let setting = settings.require(SERVERS, "set it, or pass --broker kafka://HOST:PORT")?;
    if setting.value.contains('@') {
        return Err(setting.invalid("contains credentials", "move them to sasl.username and sasl.password"));
    }
    if !tls && setting.value.to_ascii_uppercase().contains("SSL://") {
        return Err(setting.invalid("names a listener with TLS", "set security.protocol to SSL or SASL_SSL"));
    }
    let servers = setting.value.split(',').map(|server| parse_server(server.trim(), tls));
    servers.collect::<Option<_>>().ok_or_else(|| {
        setting.invalid("is not a list of brokers", "give each broker as HOST:PORT, with commas between them")
    })
}

fn parse_server(server: &str, tls: bool) -> Option<BrokerAddress> {
    const SCHEMES: [&str; 5] = ["kafka", "plaintext", "ssl", "sasl_plaintext", "sasl_ssl"];
    let server = match server.split_once("://") {
        Some((scheme, rest)) => SCHEMES.contains(&scheme.to_ascii_lowercase().as_str()).then_some(rest)?,
        None => server,
    };
    let (host, port) = server.trim_end_matches('/').rsplit_once(':')?;
    let is_name =
        !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let host = if is_name {
        host.to_owned()
    } else {
        host.strip_prefix('[')?.strip_suffix(']')?.parse::<Ipv6Addr>().ok()?.to_string()
    };
    Some(BrokerAddress { tls, host, port: port.parse().ok().filter(|port| *port != 0)? })
}

/// Leaves a value that means no limit, so that it is reported as not applied.
fn take_limit(settings: &mut ClientSettings, name: &str) -> Option<u32> {
    let limit = settings.get(name)?.value.trim().parse().ok().filter(|limit| *limit > 0)?;
    settings.take(name).map(|_| limit)
}
