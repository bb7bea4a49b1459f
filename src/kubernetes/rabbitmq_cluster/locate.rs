//! From a RabbitmqCluster, its Service and its Secrets to a broker's endpoint. Pure.

use std::collections::BTreeMap;

use redrive_brokers::rabbitmq::connection::EndpointParts;
use redrive_brokers::rabbitmq::{Endpoint, EndpointError};

use super::error::{ClusterError, Role};
use super::facts::{ClusterFacts, Reference};

/// The data of a Secret.
pub(crate) type SecretData = BTreeMap<String, Vec<u8>>;

/// The key of the CA certificate in a Secret.
const CA: &str = "ca.crt";

/// The Secrets and the Service to read in addition to the cluster, all in its namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClusterReferences {
    /// The Secret with user and password.
    pub(crate) credentials: String,
    /// The Secret that may contain the CA certificate; `None` without TLS.
    pub(crate) authority: Option<String>,
    /// The Secret with the server's certificate, if `authority` is another one.
    pub(crate) certificate: Option<String>,
    /// The Service; `None` if annotations set both addresses.
    pub(crate) service: Option<String>,
}

/// The data of the objects in `ClusterReferences`.
#[derive(Debug, Default)]
pub(crate) struct ClusterData {
    /// The Secret with user and password.
    pub(crate) credentials: SecretData,
    /// The Secret that may contain the CA certificate.
    pub(crate) authority: SecretData,
    /// The Secret with the server's certificate, if that is another one.
    pub(crate) certificate: SecretData,
    /// The Service's ports, by name.
    pub(crate) ports: BTreeMap<String, u16>,
}

/// Returns the objects to read.
///
/// # Errors
///
/// If the cluster can't be used, or its status lacks a reference.
pub(crate) fn needs(facts: &ClusterFacts) -> Result<ClusterReferences, ClusterError> {
    let key = || facts.key.clone();
    if facts.is_going {
        return Err(ClusterError::Going(key()));
    }
    if facts.is_scaled_to_zero {
        return Err(ClusterError::ScaledToZero(key()));
    }
    let credentials = match &facts.credentials {
        Some(secret) => own(facts, secret)?,
        None if facts.has_vault_user => return Err(ClusterError::VaultOnly(key())),
        None => return Err(ClusterError::NoCredentials(key())),
    };
    // Both are trusted: the cluster operator verifies clients with `caSecretName` (`ssl_options.cacertfile` in its
    // `internal/resource/configmap.go`), which need not have signed the server's certificate.
    let mut secrets = facts.tls.iter().flat_map(|tls| [&tls.ca_secret, &tls.secret]).flatten().cloned();
    let authority = secrets.next();
    let certificate = secrets.next();
    let service = match &facts.service {
        _ if facts.uri.is_some() && facts.amqp_uri.is_some() => None,
        Some(service) => Some(own(facts, service)?),
        None => return Err(ClusterError::NoService(key())),
    };
    Ok(ClusterReferences { credentials, authority, certificate, service })
}

/// The name of a Secret or Service in the cluster's namespace. A user who may write a cluster's status must
/// not make Redrive read another namespace's Secrets, or send the password to another namespace's Service.
fn own(facts: &ClusterFacts, reference: &Reference) -> Result<String, ClusterError> {
    match &reference.namespace {
        Some(namespace) if *namespace != facts.key.namespace => Err(ClusterError::Elsewhere {
            key: facts.key.clone(),
            name: reference.name.clone(),
            namespace: namespace.clone(),
        }),
        _ => Ok(reference.name.clone()),
    }
}

/// Builds the endpoint.
///
/// # Errors
///
/// If a value is missing or malformed. The error names its source and the fix.
pub(crate) fn endpoint(
    facts: &ClusterFacts,
    needs: &ClusterReferences,
    found: &ClusterData,
) -> Result<Endpoint, ClusterError> {
    let text = |key: &'static str| {
        let bytes = found.credentials.get(key).map(Vec::as_slice).unwrap_or_default();
        std::str::from_utf8(bytes).map_err(|_| ClusterError::NotText {
            key: facts.key.clone(),
            secret: needs.credentials.clone(),
            field: key,
        })
    };
    let uri = match &facts.uri {
        Some(uri) => uri.clone(),
        None => management(facts, found)?,
    };
    let amqp = match &facts.amqp_uri {
        Some(uri) => uri.clone(),
        None => amqp(facts, found)?,
    };
    let ca = authority(facts, needs, found)?.map(|pem| [pem, b"\n", issuers(&found.certificate)].concat());
    let parts = EndpointParts {
        uri: &uri,
        amqp_uri: Some(&amqp),
        username: text("username")?,
        password: text("password")?,
        ca: ca.as_deref(),
        ..EndpointParts::default()
    };
    Endpoint::new(parts).map_err(|error| explained(facts, needs, error))
}

/// The URL of the management API at the Service. The endpoint removes the appended `/api` again, so that a prefix may
/// itself end in `/api`.
fn management(facts: &ClusterFacts, found: &ClusterData) -> Result<String, ClusterError> {
    let (scheme, port) = match facts.tls {
        Some(_) => ("https", port(facts, found, "management-tls")?),
        None => ("http", port(facts, found, "management")?),
    };
    let prefix = facts.path_prefix.trim_matches('/');
    let slash = if prefix.is_empty() { "" } else { "/" };
    Ok(format!("{scheme}://{}:{port}{slash}{prefix}/api", host(facts)))
}

fn amqp(facts: &ClusterFacts, found: &ClusterData) -> Result<String, ClusterError> {
    let scheme = if facts.tls.is_some() { "amqps" } else { "amqp" };
    Ok(format!("{scheme}://{}:{}", host(facts), port(facts, found, scheme)?))
}

fn host(facts: &ClusterFacts) -> String {
    let service = facts.service.as_ref().map(|service| service.name.as_str()).unwrap_or_default();
    format!("{service}.{}.svc", facts.key.namespace)
}

fn port(facts: &ClusterFacts, found: &ClusterData, name: &'static str) -> Result<u16, ClusterError> {
    found.ports.get(name).copied().ok_or_else(|| ClusterError::NoPort { key: facts.key.clone(), port: name })
}

/// The issuers of the server's certificate: `ca.crt`, or the rest of the chain in `tls.crt`, as public CAs deliver it.
fn issuers(certificate: &SecretData) -> &[u8] {
    let chain = || {
        let chain = std::str::from_utf8(certificate.get("tls.crt")?).ok()?;
        Some(chain.split_once("-----END CERTIFICATE-----")?.1.as_bytes())
    };
    certificate.get(CA).map(Vec::as_slice).filter(|pem| !pem.is_empty()).or_else(chain).unwrap_or_default()
}

/// The CA certificate from `caSecretName`, else from the server certificate's Secret; `None` for the system's CAs.
fn authority<'a>(
    facts: &ClusterFacts,
    needs: &ClusterReferences,
    found: &'a ClusterData,
) -> Result<Option<&'a [u8]>, ClusterError> {
    let authority = found.authority.get(CA).map(Vec::as_slice).filter(|pem| !pem.is_empty());
    let is_named = facts.tls.as_ref().is_some_and(|tls| tls.ca_secret.is_some());
    match (authority, &needs.authority) {
        (None, Some(secret)) if is_named => {
            Err(ClusterError::NoAuthority { key: facts.key.clone(), secret: secret.clone() })
        }
        (authority, _) => Ok(authority),
    }
}

/// Maps an endpoint error, which names a key of a connection Secret, to the cluster's source of that value.
fn explained(facts: &ClusterFacts, needs: &ClusterReferences, error: EndpointError) -> ClusterError {
    let field = match error {
        EndpointError::Missing { key, .. } | EndpointError::Invalid { key, .. } => key,
    };
    let role = match field {
        "uri" if facts.uri.is_some() => Role::ConnectionUri,
        "amqpUri" if facts.amqp_uri.is_some() => Role::AmqpUri,
        "uri" => Role::PathPrefix,
        CA => Role::Secret(needs.authority.clone().unwrap_or_default()),
        _ => Role::Secret(needs.credentials.clone()),
    };
    ClusterError::Unusable { key: facts.key.clone(), role, source: error }
}

#[cfg(test)]
mod tests;
