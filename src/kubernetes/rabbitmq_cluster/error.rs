//! Errors of finding the broker of a RabbitmqCluster, each with the next step.

use std::fmt;

use super::facts::ClusterName;
use crate::api::conditions::PipelineReason;
use crate::broker::EndpointError;

/// Why a RabbitmqCluster leads to no broker.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ClusterError {
    /// It does not exist.
    #[error("the RabbitmqCluster {0} does not exist: create it, or correct spec.broker in a new pipeline")]
    NotFound(ClusterName),
    /// The API server does not know the kind.
    #[error(
        "the RabbitmqCluster {0} can't exist yet, since this Kubernetes cluster does not know the kind: install the \
         RabbitMQ cluster operator, or use secretRef in a new pipeline"
    )]
    NotInstalled(ClusterName),
    /// Its deletion has begun.
    #[error("the RabbitmqCluster {0} is being deleted: Redrive changes nothing on it any more")]
    Going(ClusterName),
    /// It has no nodes.
    #[error(
        "the RabbitmqCluster {0} has 0 replicas: the pipeline waits and continues automatically once it has some"
    )]
    ScaledToZero(ClusterName),
    /// Its namespace list, or its grants, leave this one out.
    #[error("{0}")]
    NotAllowed(String),
    /// Its user is in Vault alone.
    #[error(
        "the RabbitmqCluster {0} keeps its user in Vault, which Redrive does not read: use secretRef in a new pipeline"
    )]
    VaultOnly(ClusterName),
    /// Its status names no Secret.
    #[error(
        "the status of the RabbitmqCluster {0} names no Secret with its user yet: the cluster operator sets \
         status.binding, so check that operator if this persists"
    )]
    NoCredentials(ClusterName),
    /// Its status names no Service.
    #[error(
        "the status of the RabbitmqCluster {0} names no Service yet: the cluster operator sets \
         status.defaultUser.serviceReference, so check that operator if this persists"
    )]
    NoService(ClusterName),
    /// Its status points into another namespace.
    #[error(
        "the status of the RabbitmqCluster {key} names {name:?} in the namespace {namespace:?}: Redrive uses only \
         Secrets and Services in the cluster's own namespace"
    )]
    Elsewhere {
        /// Which cluster.
        key: ClusterName,
        /// What it names.
        name: String,
        /// Where.
        namespace: String,
    },
    /// A Secret that it names does not exist.
    #[error(
        "the Secret {name:?} of the RabbitmqCluster {key} does not exist: the cluster's owner creates it"
    )]
    SecretNotFound {
        /// Which cluster.
        key: ClusterName,
        /// The Secret.
        name: String,
    },
    /// Its Service does not exist.
    #[error(
        "the Service {name:?} of the RabbitmqCluster {key} does not exist: the cluster operator creates it, so check \
         that operator if this persists"
    )]
    ServiceNotFound {
        /// Which cluster.
        key: ClusterName,
        /// The Service.
        name: String,
    },
    /// Its Service lacks a port.
    #[error(
        "the Service of the RabbitmqCluster {key} has no port named {port:?}: disableNonTLSListeners removes its plain \
         ports and spec.tls.secretName adds the others. Correct these, or name both addresses in the annotations \
         rabbitmq.com/operator-connection-uri and redrive.dev/amqp-uri"
    )]
    NoPort {
        /// Which cluster.
        key: ClusterName,
        /// The port's name.
        port: &'static str,
    },
    /// The Secret of its authority has none.
    #[error(
        "the Secret {secret:?}, which spec.tls.caSecretName of the RabbitmqCluster {key} names, has no key ca.crt: \
         write the authority's certificate there"
    )]
    NoAuthority {
        /// Which cluster.
        key: ClusterName,
        /// The Secret.
        secret: String,
    },
    /// A value is no text.
    #[error("the key {field} in the Secret {secret:?} of the RabbitmqCluster {key} is not UTF-8")]
    NotText {
        /// Which cluster.
        key: ClusterName,
        /// The Secret.
        secret: String,
        /// Its key.
        field: &'static str,
    },
    /// Its content can't be used.
    #[error("{role} of the RabbitmqCluster {key} can't be used: {source}")]
    Unusable {
        /// Which cluster.
        key: ClusterName,
        /// What can't be used.
        role: Role,
        /// Why.
        source: EndpointError,
    },
    /// It is written in another form.
    #[error(
        "this version of Redrive can't read the RabbitmqCluster {key}: it has a field of an unknown form"
    )]
    Unknown {
        /// Which cluster.
        key: ClusterName,
        /// The deserialization error.
        #[source]
        source: serde_json::Error,
    },
    /// The API server refuses or fails.
    #[error("{what} of the RabbitmqCluster {key} can't be read")]
    Unreadable {
        /// Which cluster.
        key: ClusterName,
        /// What was asked for.
        what: &'static str,
        /// The API server's error.
        #[source]
        source: Box<kube::Error>,
    },
    /// The operator lacks a right.
    #[error(
        "the operator may not read {what} of the RabbitmqCluster {key}: bind the role redrive-operator-clusters"
    )]
    Forbidden {
        /// Which cluster.
        key: ClusterName,
        /// What was asked for.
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
                f.write_str("the annotation rabbitmq.com/operator-connection-uri (as uri)")
            }
            Self::AmqpUri => f.write_str("the annotation redrive.dev/amqp-uri (as amqpUri)"),
            Self::PathPrefix => f.write_str("management.path_prefix (in the uri)"),
            Self::Secret(name) => write!(f, "the Secret {name:?}"),
        }
    }
}

impl ClusterError {
    /// The reason that a condition gets.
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

    /// Whether the cluster is gone, and with it all that was there.
    pub(crate) fn is_cluster_gone(&self) -> bool {
        matches!(self, Self::NotFound(_) | Self::NotInstalled(_) | Self::Going(_))
    }

    /// Whether its pipelines wait until the watch shows a change of the cluster. For other errors, such as a
    /// missing Secret, they are reconciled at each poll.
    pub(crate) fn parks(&self) -> bool {
        self.is_cluster_gone() || self.is_permanent() || matches!(self, Self::ScaledToZero(_))
    }

    /// Whether something is missing, and not just unreadable now.
    pub(crate) fn is_missing(&self) -> bool {
        !matches!(self, Self::Unknown { .. } | Self::Unreadable { .. } | Self::Forbidden { .. })
    }
}
