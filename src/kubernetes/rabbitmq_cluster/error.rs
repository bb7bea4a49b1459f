//! Errors of finding the broker of a RabbitmqCluster, each with the next step.

use std::fmt;

use redrive_brokers::rabbitmq::EndpointError;
use redrive_resources::conditions::PipelineReason;

use super::facts::ClusterName;

/// Why the broker of a RabbitmqCluster can't be resolved.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ClusterError {
    /// The cluster does not exist.
    #[error("the RabbitmqCluster {0} does not exist: create it, or correct spec.broker in a new pipeline")]
    NotFound(ClusterName),
    /// The API server does not know the kind.
    #[error(
        "the RabbitmqCluster {0} can't exist yet, since this Kubernetes cluster does not know the kind: install the \
         RabbitMQ cluster operator, or use secretRef in a new pipeline"
    )]
    NotInstalled(ClusterName),
    /// The cluster is being deleted.
    #[error("the RabbitmqCluster {0} is being deleted: Redrive changes nothing on it any more")]
    Going(ClusterName),
    /// The cluster has no replicas.
    #[error(
        "the RabbitmqCluster {0} has 0 replicas: the pipeline waits and continues automatically once it has some"
    )]
    ScaledToZero(ClusterName),
    /// The cluster's allowed namespaces or grants exclude the pipeline.
    #[error("{0}")]
    NotAllowed(String),
    /// The cluster's user is stored only in Vault.
    #[error(
        "the RabbitmqCluster {0} keeps its user in Vault, which Redrive does not read: use secretRef in a new pipeline"
    )]
    VaultOnly(ClusterName),
    /// The cluster's status names no Secret.
    #[error(
        "the status of the RabbitmqCluster {0} names no Secret with its user yet: the cluster operator sets \
         status.binding, so check that operator if this persists"
    )]
    NoCredentials(ClusterName),
    /// The cluster's status names no Service.
    #[error(
        "the status of the RabbitmqCluster {0} names no Service yet: the cluster operator sets \
         status.defaultUser.serviceReference, so check that operator if this persists"
    )]
    NoService(ClusterName),
    /// The cluster's status refers to an object in another namespace.
    #[error(
        "the status of the RabbitmqCluster {key} names {name:?} in the namespace {namespace:?}: Redrive uses only \
         Secrets and Services in the cluster's own namespace"
    )]
    Elsewhere {
        key: ClusterName,
        /// The name of that object.
        name: String,
        /// The namespace of that object.
        namespace: String,
    },
    /// A Secret that the cluster names does not exist.
    #[error(
        "the Secret {name:?} of the RabbitmqCluster {key} does not exist: the cluster's owner creates it"
    )]
    SecretNotFound {
        key: ClusterName,
        /// The Secret's name.
        name: String,
    },
    /// The cluster's Service does not exist.
    #[error(
        "the Service {name:?} of the RabbitmqCluster {key} does not exist: the cluster operator creates it, so check \
         that operator if this persists"
    )]
    ServiceNotFound {
        key: ClusterName,
        /// The Service's name.
        name: String,
    },
    /// The cluster's Service lacks a port.
    #[error(
        "the Service of the RabbitmqCluster {key} has no port named {port:?}: disableNonTLSListeners removes its plain \
         ports and spec.tls.secretName adds the others. Correct these, or name both addresses in the annotations \
         rabbitmq.com/operator-connection-uri and redrive.dev/amqp-uri"
    )]
    NoPort {
        key: ClusterName,
        /// The port's name.
        port: &'static str,
    },
    /// The cluster's CA Secret has no `ca.crt`.
    #[error(
        "the Secret {secret:?}, which spec.tls.caSecretName of the RabbitmqCluster {key} names, has no key ca.crt: \
         write the authority's certificate there"
    )]
    NoAuthority {
        key: ClusterName,
        /// The Secret's name.
        secret: String,
    },
    /// A value in a Secret is not UTF-8.
    #[error("the key {field} in the Secret {secret:?} of the RabbitmqCluster {key} is not UTF-8")]
    NotText {
        key: ClusterName,
        /// The Secret's name.
        secret: String,
        /// The key in the Secret.
        field: &'static str,
    },
    /// An address, a path prefix or a Secret's content is invalid.
    #[error("{role} of the RabbitmqCluster {key} can't be used: {source}")]
    Unusable {
        key: ClusterName,
        /// The source of the invalid value.
        role: Role,
        source: EndpointError,
    },
    /// The cluster can't be deserialized.
    #[error(
        "this version of Redrive can't read the RabbitmqCluster {key}: it has a field of an unknown form"
    )]
    Unknown {
        key: ClusterName,
        /// The deserialization error.
        #[source]
        source: serde_json::Error,
    },
    /// A request to the API server failed.
    #[error("{what} of the RabbitmqCluster {key} can't be read")]
    Unreadable {
        key: ClusterName,
        /// The requested object.
        what: &'static str,
        /// The API server's error.
        #[source]
        source: Box<kube::Error>,
    },
    /// The operator lacks a read permission.
    #[error(
        "the operator may not read {what} of the RabbitmqCluster {key}: bind the redrive-operator-clusters role"
    )]
    Forbidden {
        key: ClusterName,
        /// The requested object.
        what: &'static str,
    },
}

/// Where an unusable value was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// The annotation with the management API's address.
    ConnectionUri,
    /// The annotation with the AMQP address.
    AmqpUri,
    /// The configured prefix of the management API's paths.
    PathPrefix,
    /// A Secret of this name.
    Secret(String),
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ConnectionUri => {
                f.write_str("the rabbitmq.com/operator-connection-uri annotation (as uri)")
            }
            Self::AmqpUri => f.write_str("the redrive.dev/amqp-uri annotation (as amqpUri)"),
            Self::PathPrefix => f.write_str("management.path_prefix (in the uri)"),
            Self::Secret(name) => write!(f, "the Secret {name:?}"),
        }
    }
}

impl ClusterError {
    /// The reason for the pipeline's conditions.
    pub(crate) fn reason(&self) -> PipelineReason {
        match self {
            Self::NotFound(_) | Self::NotInstalled(_) | Self::Going(_) => PipelineReason::ClusterNotFound,
            Self::ScaledToZero(_) => PipelineReason::ClusterScaledToZero,
            Self::NotAllowed(_) => PipelineReason::NamespaceNotAllowed,
            Self::VaultOnly(_)
            | Self::NoCredentials(_)
            | Self::Elsewhere { .. }
            | Self::SecretNotFound { .. }
            | Self::NoAuthority { .. }
            | Self::NotText { .. }
            | Self::Unusable { role: Role::Secret(_), .. } => PipelineReason::SecretNotFound,
            Self::NoService(_)
            | Self::ServiceNotFound { .. }
            | Self::NoPort { .. }
            | Self::Unusable { .. } => PipelineReason::BrokerUnreachable,
            Self::Unknown { .. } | Self::Unreadable { .. } | Self::Forbidden { .. } => {
                PipelineReason::Progressing
            }
        }
    }

    /// Whether the error lasts until a user changes something.
    pub(crate) fn is_permanent(&self) -> bool {
        matches!(self, Self::NotAllowed(_) | Self::VaultOnly(_))
    }

    /// Whether the cluster is deleted or being deleted, together with all objects on its broker.
    pub(crate) fn is_cluster_gone(&self) -> bool {
        matches!(self, Self::NotFound(_) | Self::NotInstalled(_) | Self::Going(_))
    }

    /// Whether its pipelines wait until the watch shows a change of the cluster. For other errors, such as a
    /// missing Secret, they are reconciled at each poll.
    pub(crate) fn parks(&self) -> bool {
        self.is_cluster_gone() || self.is_permanent() || matches!(self, Self::ScaledToZero(_))
    }

    /// Whether the cluster was read and lacks something, as opposed to being unreadable.
    pub(crate) fn is_missing(&self) -> bool {
        !matches!(self, Self::Unknown { .. } | Self::Unreadable { .. } | Self::Forbidden { .. })
    }
}
