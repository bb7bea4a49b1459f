//! A pipeline's connection to SQS as one file. A worker assumes a role itself, because a replay can outlast a session.

use std::collections::BTreeMap;
use std::error::Error;

use k8s_openapi::ByteString;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::sqs::credentials::CredentialSource;
use redrive_brokers::sqs::endpoint::SqsEndpoint;
use serde::{Deserialize, Serialize};

/// It has no form for an endpoint URL, or for the worker's own rights.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
enum SqsConnectionFile {
    Keys { region: String, secret: BTreeMap<String, ByteString> },
    Role { region: String, arn: String, external_id: String },
}

pub(super) fn encode(endpoint: &SqsEndpoint) -> Vec<u8> {
    let region = endpoint.address.region.clone();
    let file = match endpoint.credentials.clone() {
        CredentialSource::Keys(keys) => {
            let secret = keys.to_secret().into_iter().map(|(key, value)| (key, ByteString(value))).collect();
            SqsConnectionFile::Keys { region, secret }
        }
        CredentialSource::Role(role) => {
            SqsConnectionFile::Role { region, arn: role.arn, external_id: role.external_id }
        }
        // A worker refuses an empty file.
        CredentialSource::Own(_) => return Vec::new(),
    };
    // Strings always serialize to JSON.
    serde_json::to_vec(&file).unwrap_or_default()
}

pub(super) fn decode(file: &[u8]) -> Result<BrokerEndpoint, Box<dyn Error + Send + Sync>> {
    Ok(match serde_json::from_slice(file)? {
        SqsConnectionFile::Keys { region, secret } => {
            let data = secret.into_iter().map(|(key, value)| (key, value.0)).collect();
            BrokerEndpoint::from_sqs_secret(&region, &data)?
        }
        SqsConnectionFile::Role { region, arn, external_id } => {
            BrokerEndpoint::from_sqs_role(&region, &arn, &external_id)?
        }
    })
}
