//! Parses a Secret's keys into the addresses and credentials of a broker.
//!
//! No I/O. A mistake in a Secret is reported here, before it causes an obscure connection error.

use std::collections::BTreeMap;
use std::fmt;

use reqwest::Url;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use sha2::{Digest, Sha256};

use crate::interface::RefusedLogin;

/// Why a Secret does not describe a broker. Each message names the key and the value to write; none repeats a value
/// that could be secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EndpointError {
    /// A required key is missing or empty.
    #[error("the key {key} is missing: {advice}")]
    Missing {
        /// The key.
        key: &'static str,
        /// What to write there.
        advice: &'static str,
    },
    /// A key holds something that can't be used.
    #[error("the key {key} {problem}: {advice}")]
    Invalid {
        /// The key.
        key: &'static str,
        /// What is wrong with its value.
        problem: &'static str,
        /// What to write instead.
        advice: &'static str,
    },
}

impl EndpointError {
    pub fn invalid(key: &'static str, problem: &'static str, advice: &'static str) -> Self {
        Self::Invalid { key, problem, advice }
    }
}

/// The user name that AMQP sends with a token. It contains a colon, which the name of a user with a password can't.
const TOKEN_USER: &str = "oauth2:token";

/// The credentials for the broker.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials {
    /// The user's name; it can't contain a colon (HTTP Basic).
    pub username: String,
    /// The password, or the token.
    pub password: String,
}

impl Credentials {
    /// The OAuth 2 access token, if these credentials are one. Over AMQP it is the password, and RabbitMQ ignores the
    /// user name.
    #[must_use]
    pub fn token(&self) -> Option<&str> {
        (self.username == TOKEN_USER).then_some(&self.password)
    }

    pub(super) fn to_refused_login(&self) -> RefusedLogin {
        match self.token() {
            Some(_) => RefusedLogin::OAuthToken,
            None => RefusedLogin::User(self.username.clone()),
        }
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("username", &self.username).finish_non_exhaustive()
    }
}

/// A client certificate with its private key, both PEM.
#[derive(Clone, PartialEq, Eq)]
pub struct ClientCertificate {
    /// The chain, the client's own certificate first.
    pub chain: Vec<u8>,
    /// The private key.
    pub key: Vec<u8>,
}

impl ClientCertificate {
    /// The key and the chain as one PEM. One file can serve as both, and RabbitMQ refuses a repeated certificate.
    pub(crate) fn to_pem(&self) -> Vec<u8> {
        if self.key == self.chain {
            return self.chain.clone();
        }
        [self.key.as_slice(), b"\n", self.chain.as_slice()].concat()
    }
}

impl fmt::Debug for ClientCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClientCertificate(..)")
    }
}

/// One listener of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerAddress {
    /// Whether it uses TLS.
    pub tls: bool,
    /// A host name, an IPv4 address, or an IPv6 address without brackets.
    pub host: String,
    /// The port.
    pub port: u16,
}

impl fmt::Display for BrokerAddress {
    /// `host:port`, as messages show it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

/// The unvalidated parts of an [`Endpoint`].
#[derive(Clone, Copy, Default)]
pub struct EndpointParts<'a> {
    /// The management API: `http(s)://host:port/prefix`, or without scheme.
    pub uri: &'a str,
    /// The AMQP listener: `amqp(s)://host:port`; a path is ignored, since the
    /// vhost comes from elsewhere.
    pub amqp_uri: Option<&'a str>,
    /// The user's name.
    pub username: &'a str,
    /// The password.
    pub password: &'a str,
    /// The only CAs to trust, PEM; `None` uses the system's.
    pub ca: Option<&'a [u8]>,
    /// The client's certificate chain, PEM.
    pub certificate: Option<&'a [u8]>,
    /// The client's private key, PEM.
    pub key: Option<&'a [u8]>,
}

/// A broker's addresses, the credentials for it, and the trusted certificates.
///
/// Two endpoints with equal [`Endpoint::fingerprint`] may share connections and
/// snapshots; no others may.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The management API's listener.
    pub management: BrokerAddress,
    /// The prefix before `/api` in paths (API-15). Empty, or with a leading and no trailing slash. It keeps the
    /// percent-encoding of the URI.
    pub path_prefix: String,
    /// The AMQP listener.
    pub amqp: BrokerAddress,
    /// The credentials for both HTTP and AMQP.
    pub credentials: Credentials,
    /// The only CAs to trust, PEM; `None` uses the system's.
    pub ca: Option<Vec<u8>>,
    /// The client certificate for TLS.
    pub identity: Option<ClientCertificate>,
}

impl Endpoint {
    /// Host and port of AMQP, as errors name them.
    #[must_use]
    pub fn amqp_address(&self) -> String {
        self.amqp.to_string()
    }

    /// Reads the keys `uri`, `username` and `password` or else `token`, and optionally `amqpUri`,
    /// `ca.crt`, `tls.crt`, `tls.key` of a Secret's data. Optional keys count
    /// as absent when empty. Other keys are ignored.
    ///
    /// # Errors
    /// The first invalid key, see [`Endpoint::new`].
    pub fn from_secret(data: &BTreeMap<String, Vec<u8>>) -> Result<Self, EndpointError> {
        let bytes = |key: &str| data.get(key).map(Vec::as_slice).filter(|value| !value.is_empty());
        let text = |key: &'static str| {
            bytes(key)
                .map(|value| {
                    std::str::from_utf8(value)
                        .map_err(|_| EndpointError::invalid(key, "is not UTF-8", "write it as plain text"))
                })
                .transpose()
        };
        let password = text("password")?;
        let token = if password.is_none() { text("token")? } else { None };
        let parts = EndpointParts {
            uri: text("uri")?.unwrap_or_default(),
            amqp_uri: text("amqpUri")?,
            username: text("username")?.unwrap_or_default(),
            password: password.unwrap_or_default(),
            ca: bytes("ca.crt"),
            certificate: bytes("tls.crt"),
            key: bytes("tls.key"),
        };
        Self::with_token(parts, token)
    }

    /// Validates the parts and builds the endpoint. Whitespace around both URIs is trimmed. A user name or password
    /// that ends with a line break is refused: a line break at the end of a file is the most common cause of a 401.
    ///
    /// # Errors
    /// The first missing or invalid part, named by its key in a Secret. Credentials inside a URI are refused, because
    /// URIs are printed.
    pub fn new(parts: EndpointParts<'_>) -> Result<Self, EndpointError> {
        Self::with_token(parts, None)
    }

    /// As [`Endpoint::new`]. An OAuth 2 access token replaces the user and the password.
    pub fn with_token(parts: EndpointParts<'_>, token: Option<&str>) -> Result<Self, EndpointError> {
        let (management, path_prefix) = parse_management(parts.uri.trim())?;
        let amqp = match parts.amqp_uri.map(str::trim).filter(|uri| !uri.is_empty()) {
            Some(uri) => parse_amqp(uri)?,
            None => BrokerAddress {
                tls: management.tls,
                host: management.host.clone(),
                port: default_amqp_port(management.tls),
            },
        };
        let credentials = match token {
            Some(token) => parse_token(token)?,
            None => parse_credentials(parts.username, parts.password)?,
        };
        let ca = parts.ca.map(parse_ca).transpose()?;
        let identity = parse_identity(parts.certificate, parts.key)?;
        Ok(Self { management, path_prefix, amqp, credentials, ca, identity })
    }

    /// The management API's URL up to and without `/api`.
    #[must_use]
    pub fn base_url(&self) -> String {
        let scheme = if self.management.tls { "https" } else { "http" };
        format!("{scheme}://{}{}", self.management, self.path_prefix)
    }

    /// A SHA-256 in hex of the address that the operator polls. It covers no credentials, so a status may show it.
    pub fn address_hash(&self) -> String {
        Sha256::digest(self.base_url()).iter().map(|byte| format!("{byte:02x}")).collect()
    }

    /// Whether messages are read from the host that the operator polls.
    pub fn has_one_host(&self) -> bool {
        self.amqp.host.eq_ignore_ascii_case(&self.management.host)
    }

    /// A SHA-256 in hex over all fields, including the password. Equal only for equal endpoints, and safe to print.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        let base = self.base_url();
        let amqp = format!("{}{}", self.amqp.tls, self.amqp);
        let (chain, key) =
            self.identity.as_ref().map_or((&[][..], &[][..]), |identity| (&identity.chain, &identity.key));
        let fields: [&[u8]; 7] = [
            base.as_bytes(),
            amqp.as_bytes(),
            self.credentials.username.as_bytes(),
            self.credentials.password.as_bytes(),
            self.ca.as_deref().unwrap_or_default(),
            chain,
            key,
        ];
        hash_fields(fields)
    }
}

/// A SHA-256 in hex.
pub(crate) fn hash_fields<'a>(fields: impl IntoIterator<Item = &'a [u8]>) -> String {
    let mut digest = Sha256::new();
    for field in fields {
        // The length prefix keeps the boundaries between fields unambiguous.
        digest.update((field.len() as u64).to_be_bytes());
        digest.update(field);
    }
    digest.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}

fn default_amqp_port(tls: bool) -> u16 {
    if tls { 5671 } else { 5672 }
}

const URI_ADVICE: &str = "write the management API's address, such as http://rabbit.example.svc:15672";
const AMQP_ADVICE: &str = "write the AMQP listener's address, such as amqp://rabbit.example.svc:5672";

fn parse_management(uri: &str) -> Result<(BrokerAddress, String), EndpointError> {
    if uri.is_empty() {
        return Err(EndpointError::Missing { key: "uri", advice: URI_ADVICE });
    }
    // "rabbit:15672" alone would parse as a URL of the scheme "rabbit".
    let url = if uri.contains("://") { Url::parse(uri) } else { Url::parse(&format!("http://{uri}")) }
        .map_err(|_| EndpointError::invalid("uri", "is not a URL", URI_ADVICE))?;
    let tls = match url.scheme() {
        "http" => false,
        "https" => true,
        "amqp" | "amqps" => {
            return Err(EndpointError::invalid(
                "uri",
                "is an AMQP address",
                "write the management API's address there, and the AMQP one into amqpUri",
            ));
        }
        _ => return Err(EndpointError::invalid("uri", "has an unknown scheme", "use http or https")),
    };
    no_credentials("uri", &url)?;
    if url.query().is_some() || url.fragment().is_some() {
        return Err(EndpointError::invalid("uri", "has a query or a fragment", URI_ADVICE));
    }
    let prefix = url.path().trim_end_matches('/');
    let prefix = prefix.strip_suffix("/api").unwrap_or(prefix);
    let address = address("uri", &url, tls, if tls { 443 } else { 80 }, URI_ADVICE)?;
    Ok((address, prefix.to_owned()))
}

fn parse_amqp(uri: &str) -> Result<BrokerAddress, EndpointError> {
    let url = Url::parse(uri).map_err(|_| EndpointError::invalid("amqpUri", "is not a URL", AMQP_ADVICE))?;
    let tls = match url.scheme() {
        "amqp" => false,
        "amqps" => true,
        _ => {
            return Err(EndpointError::invalid(
                "amqpUri",
                "has a scheme other than amqp or amqps",
                AMQP_ADVICE,
            ));
        }
    };
    no_credentials("amqpUri", &url)?;
    address("amqpUri", &url, tls, default_amqp_port(tls), AMQP_ADVICE)
}

fn no_credentials(key: &'static str, url: &Url) -> Result<(), EndpointError> {
    if url.username().is_empty() && url.password().is_none() {
        return Ok(());
    }
    Err(EndpointError::invalid(
        key,
        "contains credentials",
        "remove them and use the keys username and password",
    ))
}

fn address(
    key: &'static str,
    url: &Url,
    tls: bool,
    default_port: u16,
    advice: &'static str,
) -> Result<BrokerAddress, EndpointError> {
    let host = url.host_str().unwrap_or_default();
    let host = host.trim_start_matches('[').trim_end_matches(']');
    if host.is_empty() {
        return Err(EndpointError::invalid(key, "has no host", advice));
    }
    Ok(BrokerAddress { tls, host: host.to_owned(), port: url.port().unwrap_or(default_port) })
}

fn parse_credentials(username: &str, password: &str) -> Result<Credentials, EndpointError> {
    const USER_ADVICE: &str = "write the broker user's name there";
    const PASSWORD_ADVICE: &str = "write the broker user's password there";
    for (key, value, advice) in [("username", username, USER_ADVICE), ("password", password, PASSWORD_ADVICE)]
    {
        if value.is_empty() {
            return Err(EndpointError::Missing { key, advice });
        }
        if value.ends_with(['\n', '\r']) {
            return Err(EndpointError::invalid(key, "ends with a line break", "store it without one"));
        }
    }
    if username.contains(':') {
        return Err(EndpointError::invalid(
            "username",
            "contains a colon",
            "HTTP Basic can't carry it: use a user with another name",
        ));
    }
    Ok(Credentials { username: username.to_owned(), password: password.to_owned() })
}

pub(crate) fn parse_token(token: &str) -> Result<Credentials, EndpointError> {
    let token = token.trim();
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(EndpointError::invalid(
            "token",
            "is not an access token",
            "write only the token, without the word Bearer",
        ));
    }
    Ok(Credentials { username: TOKEN_USER.to_owned(), password: token.to_owned() })
}

pub(crate) fn parse_ca(pem: &[u8]) -> Result<Vec<u8>, EndpointError> {
    certificates("ca.crt", pem)?;
    Ok(pem.to_vec())
}

fn certificates(key: &'static str, pem: &[u8]) -> Result<(), EndpointError> {
    let found = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>();
    match found {
        Ok(found) if !found.is_empty() => Ok(()),
        _ => Err(EndpointError::invalid(
            key,
            "contains no certificate",
            "write PEM with one or more BEGIN CERTIFICATE blocks",
        )),
    }
}

pub(crate) fn parse_identity(
    chain: Option<&[u8]>,
    key: Option<&[u8]>,
) -> Result<Option<ClientCertificate>, EndpointError> {
    const BOTH: &str = "a client certificate takes tls.crt and tls.key, so write both or neither";
    match (chain, key) {
        (None, None) => Ok(None),
        (Some(_), None) => Err(EndpointError::Missing { key: "tls.key", advice: BOTH }),
        (None, Some(_)) => Err(EndpointError::Missing { key: "tls.crt", advice: BOTH }),
        (Some(chain), Some(key)) => {
            certificates("tls.crt", chain)?;
            PrivateKeyDer::from_pem_slice(key).map_err(|_| {
                EndpointError::invalid("tls.key", "contains no private key", "write an unencrypted PEM key")
            })?;
            Ok(Some(ClientCertificate { chain: chain.to_vec(), key: key.to_vec() }))
        }
    }
}

#[cfg(test)]
mod tests;
