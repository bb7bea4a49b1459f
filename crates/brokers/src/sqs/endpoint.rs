//! The region, the account and the credentials of a client.
//!
//! The host follows from the region and from the environment of this process. A pipeline can't choose it, so no
//! `AddressGuard` applies.

use std::collections::BTreeMap;

use redrive_dead_letter::sqs::format::address::SqsAddress;
use sha2::{Digest, Sha256};

use super::credentials::{AccessKeys, CredentialSource, CredentialSourceError, PipelineRole};

#[derive(Clone, Debug)]
pub struct SqsEndpoint {
    pub address: SqsAddress,
    pub credentials: CredentialSource,
    /// The URL and the keys of this process. A test can't change its own environment.
    #[cfg(any(test, feature = "test-util"))]
    pub(super) test_environment: Option<(String, AccessKeys)>,
}

impl SqsEndpoint {
    pub fn new(address: &SqsAddress, credentials: CredentialSource) -> Self {
        Self {
            address: address.clone(),
            credentials,
            #[cfg(any(test, feature = "test-util"))]
            test_environment: None,
        }
    }

    pub(crate) fn with_default_chain(address: &SqsAddress) -> Self {
        Self::new(address, CredentialSource::Own(Default::default()))
    }

    pub fn with_secret(
        address: &SqsAddress,
        data: &BTreeMap<String, Vec<u8>>,
    ) -> Result<Self, CredentialSourceError> {
        Ok(Self::new(address, CredentialSource::Keys(AccessKeys::from_secret(data, &address.region)?)))
    }

    pub fn with_role(
        address: &SqsAddress,
        arn: &str,
        external_id: &str,
    ) -> Result<Self, CredentialSourceError> {
        Ok(Self::new(address, CredentialSource::Role(PipelineRole::new(&address.region, arn, external_id)?)))
    }

    /// Sends all requests to `url`.
    #[cfg(any(test, feature = "test-util"))]
    pub fn for_test(region: &str, url: &str, key_id: &str, secret: &str) -> Self {
        let keys = AccessKeys { id: key_id.to_owned(), secret: secret.to_owned(), session_token: None };
        let address = SqsAddress::new(region, None, None).expect("a region");
        Self { test_environment: Some((url.to_owned(), keys)), ..Self::with_default_chain(&address) }
    }

    pub fn url(&self) -> String {
        self.address.url()
    }

    pub fn user(&self) -> String {
        self.credentials.user()
    }

    /// It covers the external id, so two namespaces never share the session of a role.
    pub fn fingerprint(&self) -> String {
        let credentials = match &self.credentials {
            CredentialSource::Own(_) => String::new(),
            CredentialSource::Keys(keys) => format!("keys {:?}", keys.to_secret()),
            CredentialSource::Role(role) => format!("role {} {}", role.arn, role.external_id),
        };
        format!("{:x}", Sha256::digest(format!("{} {credentials}", self.url())))
    }

    /// It covers no credentials, so a status may show it.
    pub fn address_hash(&self) -> String {
        format!("{:x}", Sha256::digest(self.url()))
    }
}
