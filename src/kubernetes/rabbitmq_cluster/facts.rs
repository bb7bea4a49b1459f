//! The fields of a RabbitmqCluster that Redrive reads. Pure.
//!
//! Other fields are ignored, so that clusters of later operator versions stay readable. A field of an
//! unexpected form is an error and never a default: otherwise Redrive could ignore the TLS settings.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt;
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use redrive_resources::annotations::{
    AMQP_URI, GRANTS, OPERATOR_CONNECTION_URI, TOPOLOGY_ALLOWED_NAMESPACES,
};
use serde::Deserialize;

/// The resource of the cluster operator.
pub(crate) fn resource() -> ApiResource {
    let kind = GroupVersionKind::gvk("rabbitmq.com", "v1beta1", "RabbitmqCluster");
    ApiResource::from_gvk_with_plural(&kind, "rabbitmqclusters")
}

/// Namespace and name of a RabbitmqCluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct ClusterName {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl std::fmt::Display for ClusterName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// All fields that the operator uses: a change that leaves them equal affects no pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ClusterFacts {
    pub(crate) key: ClusterName,
    /// Distinguishes a recreated cluster from its predecessor.
    pub(crate) uid: String,
    /// Whether the cluster is being deleted.
    pub(crate) is_going: bool,
    /// Whether `spec.replicas` is 0.
    pub(crate) is_scaled_to_zero: bool,
    /// The Secret with its user, and that Secret's namespace as the cluster operator reports it.
    pub(crate) credentials: Option<Reference>,
    /// Whether its user is kept in Vault and in no Secret.
    pub(crate) has_vault_user: bool,
    /// The Service that leads to its nodes.
    pub(crate) service: Option<Reference>,
    /// The TLS settings; `None` without TLS.
    pub(crate) tls: Option<Tls>,
    /// The configured `management.path_prefix`, which precedes `/api`; empty if there is none.
    pub(crate) path_prefix: String,
    /// The vhost of the event exchange, if one is configured.
    pub(crate) events_vhost: Option<String>,
    /// The management API's address, if the cluster's owner has set it.
    pub(crate) uri: Option<String>,
    /// The AMQP address, if the cluster's owner has set it.
    pub(crate) amqp_uri: Option<String>,
    /// The annotation with the namespaces that may refer to the cluster.
    pub(crate) allowed_namespaces: String,
    /// The annotation with the vhosts and names that those namespaces may use.
    pub(crate) grants: String,
}

/// A name, and the namespace that was specified with it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Reference {
    pub(crate) name: String,
    pub(crate) namespace: Option<String>,
}

/// The Secrets of a cluster's TLS.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Tls {
    /// The Secret with the server's certificate, often with the issuing CA; `None` if Vault issues the certificate.
    pub(crate) secret: Option<String>,
    /// The Secret with the CA for client certificates, which may have issued the server's certificate too.
    pub(crate) ca_secret: Option<String>,
}

impl ClusterFacts {
    /// Reads the facts of a cluster.
    ///
    /// # Errors
    ///
    /// If a field has another type than in the cluster operator's schema.
    pub(crate) fn read(object: &DynamicObject) -> Result<Self, serde_json::Error> {
        let spec: ClusterSpec = part(object, "spec")?;
        let status: ClusterStatus = part(object, "status")?;
        let annotation = |key: &str| object.annotations().get(key).cloned().unwrap_or_default();
        let given = |key: &str| Some(annotation(key).trim().to_owned()).filter(|value| !value.is_empty());
        let default_user = status.default_user.unwrap_or_default();
        let config = spec.rabbitmq.unwrap_or_default().additional_config;
        let vault = spec.secret_backend.and_then(|backend| backend.vault).unwrap_or_default();
        Ok(Self {
            key: key_of(&object.metadata),
            uid: object.uid().unwrap_or_default(),
            is_going: object.metadata.deletion_timestamp.is_some(),
            is_scaled_to_zero: spec.replicas == Some(0),
            credentials: status.binding.or(default_user.secret_reference).and_then(NamedObject::reference),
            has_vault_user: !vault.default_user_path.is_empty(),
            service: default_user.service_reference.and_then(NamedObject::reference),
            tls: spec.tls.unwrap_or_default().read(&vault),
            path_prefix: configured(&config, "management.path_prefix").unwrap_or_default(),
            // As `rabbit_exchange_type_event:get_vhost/0`.
            events_vhost: configured(&config, "event_exchange.vhost")
                .or_else(|| configured(&config, "default_vhost")),
            uri: given(OPERATOR_CONNECTION_URI),
            amqp_uri: given(AMQP_URI),
            allowed_namespaces: annotation(TOPOLOGY_ALLOWED_NAMESPACES),
            grants: annotation(GRANTS),
        })
    }
}

/// The namespace and name of a resource.
pub(crate) fn key_of(metadata: &ObjectMeta) -> ClusterName {
    ClusterName {
        namespace: metadata.namespace.clone().unwrap_or_default(),
        name: metadata.name.clone().unwrap_or_default(),
    }
}

/// A top-level field of the resource, or its default if it is missing.
fn part<T: for<'a> Deserialize<'a> + Default>(
    object: &DynamicObject,
    name: &str,
) -> Result<T, serde_json::Error> {
    object.data.get(name).map_or_else(|| Ok(T::default()), T::deserialize)
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ClusterSpec {
    replicas: Option<i64>,
    tls: Option<TlsSpec>,
    rabbitmq: Option<Rabbitmq>,
    secret_backend: Option<SecretBackend>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct TlsSpec {
    secret_name: String,
    ca_secret_name: String,
}

impl TlsSpec {
    /// As the cluster operator's `TLSEnabled`.
    fn read(self, vault: &Vault) -> Option<Tls> {
        let given = |name: String| Some(name).filter(|name| !name.is_empty());
        let tls = Tls { secret: given(self.secret_name), ca_secret: given(self.ca_secret_name) };
        (tls.secret.is_some() || !vault.tls.pki_issuer_path.is_empty()).then_some(tls)
    }
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Rabbitmq {
    additional_config: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct SecretBackend {
    vault: Option<Vault>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Vault {
    default_user_path: String,
    tls: VaultTls,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct VaultTls {
    pki_issuer_path: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ClusterStatus {
    binding: Option<NamedObject>,
    default_user: Option<DefaultUser>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct DefaultUser {
    secret_reference: Option<NamedObject>,
    service_reference: Option<NamedObject>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct NamedObject {
    name: String,
    namespace: Option<String>,
}

impl NamedObject {
    fn reference(self) -> Option<Reference> {
        let namespace = self.namespace.filter(|namespace| !namespace.is_empty());
        (!self.name.is_empty()).then_some(Reference { name: self.name, namespace })
    }
}

/// A value in a `rabbitmq.conf`: one key per line, the last occurrence wins, `#` begins a comment, and a value may be
/// enclosed in single quotes.
fn configured(config: &str, wanted: &str) -> Option<String> {
    let mut values = config.lines().rev().filter_map(|line| {
        let (key, value) = line.split_once('=')?;
        (key.trim() == wanted).then_some(value)
    });
    let value = values.next()?.trim();
    let value = match value.strip_prefix('\'').and_then(|rest| rest.split_once('\'')) {
        Some((quoted, _)) => quoted.trim(),
        None => value.split('#').next().unwrap_or_default().trim(),
    };
    Some(value.to_owned()).filter(|value| !value.is_empty())
}

#[cfg(test)]
pub(crate) mod tests;
