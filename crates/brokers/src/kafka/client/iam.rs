//! The credentials with which the library signs a login to Amazon MSK.

use std::sync::Arc;

use krafka::KrafkaError;
use krafka::auth::{AwsMskIamCredentials, CredentialProvider};

use crate::interface::BrokerError;
use crate::kafka::config::{IamIdentity, IamLogin};
use crate::sqs::client::SqsClient;
use crate::sqs::endpoint::SqsEndpoint;

/// Clones share their credentials.
#[derive(Clone)]
pub(super) struct IamProvider {
    region: String,
    client: Result<SqsClient, BrokerError>,
}

impl IamProvider {
    pub(super) fn new(login: &IamLogin) -> Self {
        let client = match &login.identity {
            IamIdentity::Credentials(source) => {
                Ok(SqsClient::new(Arc::new(SqsEndpoint::new(&login.region, source.clone()))))
            }
            IamIdentity::UnboundRole(arn) => Err(BrokerError::Forbidden {
                username: None,
                action: format!("use role {arn:?}"),
                reason: "only the Secret of a pipeline can name a role, so use access keys".to_owned(),
            }),
        };
        Self { region: login.region.region.clone(), client }
    }
}

impl CredentialProvider<AwsMskIamCredentials> for IamProvider {
    async fn credentials(&self) -> krafka::Result<AwsMskIamCredentials> {
        let keys = async { self.client.clone()?.current_keys().await }.await;
        let keys = keys.map_err(|error| KrafkaError::auth_with_source("no credentials", error))?;
        let credentials = AwsMskIamCredentials::new(keys.id, keys.secret, &self.region);
        Ok(match keys.session_token {
            Some(token) => credentials.with_session_token(token),
            None => credentials,
        })
    }
}
