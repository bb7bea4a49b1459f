//! Configures the clients of the SDK.

use std::sync::Arc;

use aws_config::environment::EnvironmentVariableRegionProvider;
use aws_config::identity::IdentityCache;
use aws_config::meta::region::RegionProviderChain;
use aws_config::profile::ProfileFileCredentialsProvider;
use aws_config::provider_config::ProviderConfig;
use aws_config::retry::RetryConfig;
use aws_config::sts::AssumeRoleProvider;
use aws_config::{BehaviorVersion, Region, SdkConfig};
use aws_credential_types::Credentials;
use aws_credential_types::credential_fn::provide_credentials_fn;
use aws_credential_types::provider::SharedCredentialsProvider;
use aws_credential_types::provider::error::CredentialsError;
use futures::future::BoxFuture;
use tokio::sync::OnceCell;

use super::credential_cache::CredentialCache;
use super::role::{SESSION_NAME, assume_role};
use crate::sqs::credentials::{CredentialSource, OwnIdentity};
use crate::sqs::endpoint::SqsEndpoint;

pub(super) struct Connection {
    pub(super) config: SdkConfig,
    pub(super) credentials: Arc<CredentialCache>,
    pub(super) sqs: aws_sdk_sqs::Client,
    pub(super) lambda: OnceCell<reqwest::Client>,
}

impl Connection {
    pub(super) fn new(endpoint: &SqsEndpoint) -> BoxFuture<'_, Self> {
        Box::pin(async move {
            let own = load_own_config(endpoint).await;
            let credentials = choose_credentials(endpoint, &own).await;
            let region = Region::new(endpoint.address.region.clone());
            let config = with_credentials(&own, credentials.clone()).into_builder().region(region).build();
            Self { sqs: aws_sdk_sqs::Client::new(&config), config, credentials, lambda: OnceCell::new() }
        })
    }
}

/// The settings of this process. No credentials are loaded yet.
async fn load_own_config(endpoint: &SqsEndpoint) -> SdkConfig {
    let version = BehaviorVersion::latest();
    let region = Region::new(endpoint.address.region.clone());
    #[cfg(any(test, feature = "test-util"))]
    if let Some((url, keys)) = &endpoint.test_environment {
        let keys =
            SharedCredentialsProvider::new(Credentials::new(&keys.id, &keys.secret, None, None, "test"));
        let config = SdkConfig::builder().behavior_version(version).region(region);
        return config.endpoint_url(url).credentials_provider(keys).build();
    }
    let loader = aws_config::defaults(version);
    let loader = match &endpoint.credentials {
        // The default chain would prefer the environment's keys to a named profile.
        CredentialSource::Own(OwnIdentity { profile: Some(name), .. }) => {
            let config = ProviderConfig::without_region().with_region(Some(region.clone()));
            let profile = ProfileFileCredentialsProvider::builder().configure(&config).profile_name(name);
            loader.region(region).credentials_provider(profile.build())
        }
        CredentialSource::Own(_) => loader.region(region),
        CredentialSource::Keys(_) => loader.region(region).no_credentials(),
        // The operator shows its own token to STS in its own region, if it has one.
        CredentialSource::Role(_) => loader
            .region(RegionProviderChain::first_try(EnvironmentVariableRegionProvider::new()).or_else(region)),
    };
    loader.load().await
}

async fn choose_credentials(endpoint: &SqsEndpoint, own: &SdkConfig) -> Arc<CredentialCache> {
    match endpoint.credentials.clone() {
        CredentialSource::Own(OwnIdentity { role: Some(arn), session_name, external_id, .. }) => {
            let mut role = AssumeRoleProvider::builder(arn)
                .configure(own)
                .session_name(session_name.as_deref().unwrap_or(SESSION_NAME));
            if let Some(id) = external_id {
                role = role.external_id(id);
            }
            CredentialCache::from_provider(
                Some(SharedCredentialsProvider::new(role.build().await)),
                "the role in awsRoleArn can't be assumed: `aws sts assume-role` shows the cause",
            )
        }
        CredentialSource::Own(_) => CredentialCache::from_provider(
            own.credentials_provider(),
            "no credentials could be loaded: set AWS_PROFILE or AWS_ACCESS_KEY_ID, or run `aws sso login`. \
             For a profile with mfa_serial, set the variables of `aws configure export-credentials --format env`. \
             `aws sts get-caller-identity` shows the cause",
        ),
        CredentialSource::Keys(keys) => {
            let keys = Credentials::new(keys.id, keys.secret, keys.session_token, None, "Secret");
            CredentialCache::new(move || Box::pin(std::future::ready(Ok(keys.clone()))))
        }
        CredentialSource::Role(role) => {
            let own_credentials = CredentialCache::from_provider(
                own.credentials_provider(),
                "Redrive has no identity with which to assume the role: give its service account one, with IRSA or \
                 Pod Identity",
            );
            let sts = aws_sdk_sts::Client::new(&with_credentials(own, own_credentials));
            CredentialCache::new(move || Box::pin(assume_role(sts.clone(), role.clone())))
        }
    }
}

fn with_credentials(config: &SdkConfig, credentials: Arc<CredentialCache>) -> SdkConfig {
    let provider = provide_credentials_fn(move || {
        let credentials = credentials.clone();
        async move { credentials.current().await.map_err(CredentialsError::provider_error) }
    });
    config
        .to_builder()
        .credentials_provider(SharedCredentialsProvider::new(provider))
        .identity_cache(IdentityCache::no_cache())
        .retry_config(RetryConfig::disabled())
        .build()
}
