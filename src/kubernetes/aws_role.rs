//! The IAM role of a pipeline.
//!
//! Any tenant can name any role, so only the external id separates tenants. It consists of the installation's cluster
//! id and the resource's namespace, and never comes from a spec, a Secret or a status.

use redrive_brokers::endpoint::{BrokerEndpoint, SqsEndpointError};
use redrive_dead_letter::sqs::format::Arn;
use redrive_dead_letter::sqs::format::address::{SqsAddress, SqsAddressError};
use redrive_resources::Broker;

#[derive(Debug, thiserror::Error)]
pub(crate) enum RoleReferenceError {
    #[error(
        "the pipeline has no identity on AWS: write the ARN of a role into broker.sqs.roleArn, or set broker.sqs.secretRef"
    )]
    Missing,
    #[error(transparent)]
    Address(#[from] SqsAddressError),
    #[error(transparent)]
    Endpoint(#[from] SqsEndpointError),
}

/// No two namespaces have the same id, because their names have no slash.
pub(crate) fn external_id(cluster_id: &str, namespace: &str) -> String {
    format!("{cluster_id}/{namespace}")
}

pub(crate) struct RoleReference<'a> {
    region: &'a str,
    arn: &'a str,
}

impl<'a> RoleReference<'a> {
    pub(crate) fn of(broker: &'a Broker) -> Result<Self, RoleReferenceError> {
        let (sqs, arn) = broker.sqs().zip(broker.role_arn()).ok_or(RoleReferenceError::Missing)?;
        Ok(Self { region: &sqs.region, arn })
    }

    /// For the operator, its workers and the team console, whose own identities only assume roles.
    pub(crate) fn assume_for(
        &self,
        cluster_id: &str,
        namespace: &str,
    ) -> Result<BrokerEndpoint, RoleReferenceError> {
        Ok(BrokerEndpoint::from_sqs_role(self.region, self.arn, &external_id(cluster_id, namespace))?)
    }

    /// Only for a user's command: the role's account, with the credentials of this process.
    pub(crate) fn with_own_credentials(&self) -> Result<BrokerEndpoint, RoleReferenceError> {
        let account = Arn::parse(self.arn).ok_or(RoleReferenceError::Missing)?.account;
        let address = SqsAddress::parse(&format!("sqs://{}/{account}", self.region))?;
        Ok(BrokerEndpoint::from_sqs_address(&address)?)
    }
}
