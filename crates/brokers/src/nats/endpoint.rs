//! The servers of a cluster, the credentials for it, and the trusted certificates. It refers to no file.

use std::collections::BTreeMap;
use std::fmt;

use redrive_dead_letter::nats::format::is_literal_subject;
use sha2::{Digest as _, Sha256};

use super::credentials::{NatsCredentials, NatsSecretKeys};
use crate::nats_url::{NatsUrl, format_nats_url, format_servers};
use crate::rabbitmq::EndpointError;
use crate::rabbitmq::connection::{BrokerAddress, ClientCertificate, hash_fields, parse_ca, parse_identity};

const KEYS: [&str; 11] = [
    "url",
    "creds",
    "nkey",
    "token",
    "username",
    "password",
    "ca.crt",
    "tls.crt",
    "tls.key",
    "tlsFirst",
    "inboxPrefix",
];

#[derive(Clone, PartialEq, Eq)]
pub struct NatsEndpoint {
    pub servers: Vec<BrokerAddress>,
    pub(super) credentials: NatsCredentials,
    /// The only authorities to trust. `None` trusts the system's.
    pub(super) ca: Option<Vec<u8>>,
    pub(super) identity: Option<ClientCertificate>,
    /// Whether the TLS handshake precedes the server's greeting.
    pub(super) is_tls_first: bool,
    /// The start of the subjects on which answers arrive.
    pub(super) inbox_prefix: String,
    secret: BTreeMap<String, Vec<u8>>,
}

impl NatsEndpoint {
    /// Other keys are ignored, because the application may share the Secret.
    pub fn from_secret(data: &BTreeMap<String, Vec<u8>>) -> Result<Self, EndpointError> {
        let keys = NatsSecretKeys(data);
        let url = NatsUrl::parse(keys.text("url")?.unwrap_or_default())?;
        let inbox_prefix = keys.text("inboxPrefix")?.unwrap_or("_INBOX");
        if !is_literal_subject(inbox_prefix) {
            let advice = "write one without wildcards, such as _INBOX_redrive";
            return Err(EndpointError::invalid("inboxPrefix", "is not a subject", advice));
        }
        let is_tls_first = keys.text("tlsFirst")?.map_or(Ok(false), str::parse);
        Ok(Self {
            servers: url.servers,
            credentials: NatsCredentials::parse(keys, url.login)?,
            ca: keys.bytes("ca.crt").map(parse_ca).transpose()?,
            identity: parse_identity(keys.bytes("tls.crt"), keys.bytes("tls.key"))?,
            is_tls_first: is_tls_first
                .map_err(|_| EndpointError::invalid("tlsFirst", "is not a boolean", "write true or false"))?,
            inbox_prefix: inbox_prefix.to_owned(),
            secret: KEYS
                .into_iter()
                .filter_map(|key| Some((key.to_owned(), keys.bytes(key)?.to_vec())))
                .collect(),
        })
    }

    #[cfg(any(test, feature = "test-util"))]
    pub fn from_url(url: &str) -> Result<Self, EndpointError> {
        Self::from_secret(&BTreeMap::from([("url".to_owned(), url.into())]))
    }

    /// The data from which [`Self::from_secret`] makes an equal endpoint.
    pub fn to_secret(&self) -> BTreeMap<String, Vec<u8>> {
        self.secret.clone()
    }

    /// Otherwise the server decides.
    pub(super) fn requires_tls(&self) -> bool {
        let has_setting = self.ca.is_some() || self.identity.is_some() || self.is_tls_first;
        has_setting || self.servers.iter().any(|server| server.tls)
    }

    pub fn address(&self) -> String {
        format_servers(&self.servers)
    }

    pub fn url(&self) -> String {
        format_nats_url(&self.servers)
    }

    pub fn user(&self) -> String {
        match (&self.credentials, &self.identity) {
            (NatsCredentials::Anonymous, Some(_)) => "certificate".to_owned(),
            (credentials, _) => credentials.user().to_owned(),
        }
    }

    /// Equal only for equal endpoints.
    pub fn fingerprint(&self) -> String {
        hash_fields(self.secret.iter().flat_map(|(key, value)| [key.as_bytes(), value]))
    }

    /// It covers no credentials, so a status may show it.
    pub fn address_hash(&self) -> String {
        format!("{:x}", Sha256::digest(self.url()))
    }
}

impl fmt::Debug for NatsEndpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = formatter.debug_struct("NatsEndpoint");
        fields.field("url", &self.url()).field("credentials", &self.credentials).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn parse(entries: &str) -> Result<NatsEndpoint, EndpointError> {
        let entries =
            ["url=nats://a"].into_iter().chain(entries.split(' ')).filter_map(|entry| entry.split_once('='));
        NatsEndpoint::from_secret(&entries.map(|(key, value)| (key.to_owned(), value.into())).collect())
    }

    #[rstest]
    #[case("url=nats://hidden@a")]
    #[case("url=nats://ann:hidden@a")]
    #[case("token=hidden tlsFirst=true inboxPrefix=own")]
    #[case("username=ann password=hidden")]
    fn credentials_change_the_fingerprint_and_are_never_printed(#[case] entries: &str) {
        let endpoint = parse(entries).unwrap();
        let rotated = parse(&entries.replace("hidden", "other")).unwrap();
        assert_ne!(endpoint.fingerprint(), rotated.fingerprint());
        assert_eq!(endpoint.address_hash(), rotated.address_hash());
        assert!(!format!("{endpoint:?}").contains("hidden"));
        assert_eq!(NatsEndpoint::from_secret(&endpoint.to_secret()).unwrap(), endpoint);
    }

    #[rstest]
    #[case("url=nats://hidden@a token=hidden", "token is a second login")]
    #[case("password=hidden", "username is missing")]
    #[case("creds=hidden", "creds lacks")]
    #[case("nkey=SUhidden", "nkey has no seed")]
    #[case("nkey=SU", "nkey has no seed")]
    #[case("tls.key=hidden", "tls.crt is missing")]
    #[case("tlsFirst=yes", "true or false")]
    #[case("inboxPrefix=own.>", "without wildcards")]
    fn mistake_is_named_without_its_value(#[case] entries: &str, #[case] expected: &str) {
        let error = parse(entries).unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("hidden"), "{error}");
    }
}
