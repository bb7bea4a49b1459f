//! Where the credentials of a client come from. One source never falls back to another.

use std::collections::BTreeMap;
use std::fmt;

use redrive_dead_letter::sqs::format::address::{Partition, is_account};

const KEY_ID: &str = "AWS_ACCESS_KEY_ID";
const SECRET_KEY: &str = "AWS_SECRET_ACCESS_KEY";
const SESSION_TOKEN: &str = "AWS_SESSION_TOKEN";

/// It names a setting, never its value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CredentialSourceError {
    #[error("the key {0} is missing: add it")]
    MissingKey(&'static str),
    #[error("the key {0} is empty or has invalid characters: copy its value again")]
    InvalidKey(&'static str),
    #[error("the key {0:?} would have no effect: keep only {KEY_ID}, {SECRET_KEY} and {SESSION_TOKEN}")]
    UnusedKey(String),
    #[error("the role's ARN is invalid in this region: write arn:{0}:iam::ACCOUNT:role/NAME")]
    RoleArn(&'static str),
    #[error("the external id is invalid: use only letters, digits and _+=,.@:/- in the cluster's name")]
    ExternalId,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CredentialSource {
    /// The rights of this process. Only commands use them.
    Own(OwnIdentity),
    Keys(AccessKeys),
    Role(PipelineRole),
}

impl CredentialSource {
    /// What is known of the user without a request.
    pub fn user(&self) -> String {
        match self {
            Self::Own(own) => own.role.clone().unwrap_or_else(|| "current AWS identity".to_owned()),
            Self::Keys(_) => "AWS identity of the Secret".to_owned(),
            Self::Role(role) => role.arn.clone(),
        }
    }
}

/// The default is the SDK's chain of credentials. A user's own file can choose a profile, and a role to assume with it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnIdentity {
    pub profile: Option<String>,
    pub role: Option<String>,
    pub session_name: Option<String>,
    pub external_id: Option<String>,
}

#[derive(Clone, PartialEq, Eq)]
pub struct AccessKeys {
    pub id: String,
    pub secret: String,
    pub session_token: Option<String>,
}

impl fmt::Debug for AccessKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AccessKeys").finish_non_exhaustive()
    }
}

impl AccessKeys {
    pub fn from_secret(
        data: &BTreeMap<String, Vec<u8>>,
        region: &str,
    ) -> Result<Self, CredentialSourceError> {
        // A Secret that is shared with an application can have other keys. Those of the SDK would seem to apply.
        for (key, value) in data.iter().filter(|(key, _)| key.starts_with("AWS_")) {
            let repeats_region = key.ends_with("_REGION") && value.trim_ascii() == region.as_bytes();
            if ![KEY_ID, SECRET_KEY, SESSION_TOKEN].contains(&key.as_str()) && !repeats_region {
                return Err(CredentialSourceError::UnusedKey(key.clone()));
            }
        }
        let read = |key: &'static str| match data.get(key).map(|value| value.trim_ascii()) {
            Some(value) if value.is_empty() || !value.iter().all(u8::is_ascii_graphic) => {
                Err(CredentialSourceError::InvalidKey(key))
            }
            value => Ok(value.map(|value| String::from_utf8_lossy(value).into_owned())),
        };
        let require = |key| read(key)?.ok_or(CredentialSourceError::MissingKey(key));
        Ok(Self { id: require(KEY_ID)?, secret: require(SECRET_KEY)?, session_token: read(SESSION_TOKEN)? })
    }

    /// The inverse of [`Self::from_secret`].
    pub fn to_secret(&self) -> BTreeMap<String, Vec<u8>> {
        let token = self.session_token.as_ref().map(|token| (SESSION_TOKEN, token));
        let keys = [(KEY_ID, &self.id), (SECRET_KEY, &self.secret)].into_iter().chain(token);
        keys.map(|(key, value)| (key.to_owned(), value.clone().into_bytes())).collect()
    }
}

/// A role that this process assumes for one namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PipelineRole {
    pub arn: String,
    /// The operator sets it, never the pipeline.
    pub external_id: String,
}

impl PipelineRole {
    pub(crate) fn check_arn(region: &str, arn: &str) -> Result<(), CredentialSourceError> {
        let partition = Partition::of(region).name;
        let parts =
            arn.strip_prefix(&format!("arn:{partition}:iam::")).and_then(|rest| rest.split_once(":role/"));
        if !parts.is_some_and(|(account, name)| is_account(account) && is_iam_text(name)) {
            return Err(CredentialSourceError::RoleArn(partition));
        }
        Ok(())
    }

    pub(super) fn new(region: &str, arn: &str, external_id: &str) -> Result<Self, CredentialSourceError> {
        Self::check_arn(region, arn)?;
        if !is_iam_text(external_id) {
            return Err(CredentialSourceError::ExternalId);
        }
        Ok(Self { arn: arn.to_owned(), external_id: external_id.to_owned() })
    }
}

fn is_iam_text(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_+=,.@:/-".contains(&byte))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::CredentialSourceError::{ExternalId, InvalidKey, MissingKey, RoleArn, UnusedKey};
    use super::*;

    #[rstest]
    #[case(SECRET_KEY, "made-up\n", None)]
    #[case(SECRET_KEY, "", Some(InvalidKey(SECRET_KEY)))]
    #[case(SECRET_KEY, "a\nb", Some(InvalidKey(SECRET_KEY)))]
    #[case("password", "made-up", Some(MissingKey(SECRET_KEY)))]
    #[case("AWS_ENDPOINT_URL", "x", Some(UnusedKey("AWS_ENDPOINT_URL".to_owned())))]
    #[case("AWS_REGION", "us-east-1", Some(UnusedKey("AWS_REGION".to_owned())))]
    fn secret_gives_only_keys(
        #[case] key: &str,
        #[case] value: &str,
        #[case] error: Option<CredentialSourceError>,
    ) {
        let data = [(KEY_ID, "made-up"), ("AWS_DEFAULT_REGION", "eu-west-1"), (key, value)];
        let data = BTreeMap::from(data.map(|(key, value)| (key.to_owned(), value.as_bytes().to_vec())));
        let keys = AccessKeys::from_secret(&data, "eu-west-1");
        assert!(!format!("{keys:?}").contains("made-up"));
        assert_eq!(keys.err(), error);
    }

    #[rstest]
    #[case("arn:aws:iam::111122223333:role/teams/shop", "prod/shop", None)]
    #[case("arn:aws:iam::111122223333:role/shop", "", Some(ExternalId))]
    #[case("arn:aws:iam::111122223333:user/shop", "prod/shop", Some(RoleArn("aws")))]
    #[case("arn:aws-cn:iam::111122223333:role/shop", "prod/shop", Some(RoleArn("aws")))]
    fn role_is_validated(#[case] arn: &str, #[case] id: &str, #[case] error: Option<CredentialSourceError>) {
        assert_eq!(PipelineRole::new("eu-west-1", arn, id).err(), error);
    }
}
