//! The login to Amazon MSK with IAM. As on SQS, a Secret never gets the rights of the process that reads it.

use std::collections::BTreeMap;

use redrive_dead_letter::sqs::format::address::SqsAddress;

use super::error::ConfigError;
use super::settings::{ClientSettings, SettingsOrigin};
use crate::sqs::credentials::{AccessKeys, CredentialSource, OwnIdentity, PipelineRole};

pub(super) const MECHANISM: &str = "AWS_MSK_IAM";
const REGION_KEYS: [&str; 2] = ["AWS_REGION", "AWS_DEFAULT_REGION"];
const ROLE: &str = "sasl.jaas.config.awsRoleArn";
const HANDLER_SETTINGS: [&str; 2] =
    ["sasl.client.callback.handler.class", "sasl.login.callback.handler.class"];
const HANDLERS: [&str; 2] = [
    "software.amazon.msk.auth.iam.IAMClientCallbackHandler",
    "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler",
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IamLogin {
    pub region: SqsAddress,
    pub identity: IamIdentity,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IamIdentity {
    /// The role that a Secret names. It can't log in before the Secret's reader has decided how to use it.
    UnboundRole(String),
    Credentials(CredentialSource),
}

impl IamLogin {
    /// MSK takes both of its mechanisms on the same port, so the handler for OAUTHBEARER counts too.
    pub(super) fn has_handler(settings: &ClientSettings) -> bool {
        HANDLER_SETTINGS
            .iter()
            .filter_map(|name| settings.get(name))
            .any(|handler| handler.is_one_of(&HANDLERS))
    }

    pub(super) fn take(settings: &mut ClientSettings, host: &str) -> Result<Self, ConfigError> {
        for name in HANDLER_SETTINGS {
            settings.allow_only(name, &HANDLERS, "Redrive runs no Java class, so name AWS's own handler")?;
        }
        for option in ["awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs", "awsStsRegion"] {
            settings.leave_unapplied(&format!("sasl.jaas.config.{option}"));
        }
        let region = find_region(settings, host).ok_or_else(|| {
            ConfigError::missing(
                "the region",
                "use MSK's own host names, or set AWS_REGION, in a Secret as a key",
            )
        })?;
        let identity = match settings.origin {
            SettingsOrigin::LocalFile => take_own_identity(settings),
            SettingsOrigin::Secret => take_tenant_identity(settings, &region.region)?,
        };
        Ok(Self { region, identity })
    }

    pub(super) fn user(&self) -> String {
        match &self.identity {
            IamIdentity::UnboundRole(arn) => arn.clone(),
            IamIdentity::Credentials(source) => source.user(),
        }
    }

    /// It leaves out the external id, which no Secret may choose.
    pub(super) fn write(&self, data: &mut BTreeMap<String, Vec<u8>>) {
        data.insert(REGION_KEYS[0].to_owned(), self.region.region.as_str().into());
        match &self.identity {
            IamIdentity::UnboundRole(arn)
            | IamIdentity::Credentials(CredentialSource::Role(PipelineRole { arn, .. })) => {
                data.insert(ROLE.to_owned(), arn.as_str().into());
            }
            IamIdentity::Credentials(CredentialSource::Keys(keys)) => data.extend(keys.to_secret()),
            IamIdentity::Credentials(CredentialSource::Own(_)) => {}
        }
    }
}

fn find_region(settings: &ClientSettings, host: &str) -> Option<SqsAddress> {
    let variable = |name: &str| match settings.origin {
        SettingsOrigin::LocalFile => std::env::var(name).ok(),
        SettingsOrigin::Secret => String::from_utf8(settings.secret.get(name)?.clone()).ok(),
    };
    let in_host = host.split_once(".amazonaws.com").and_then(|(start, _)| start.rsplit('.').next());
    let mut names =
        in_host.map(str::to_owned).into_iter().chain(REGION_KEYS.into_iter().filter_map(variable));
    names.find_map(|name| SqsAddress::new(name.trim(), None, None).ok())
}

fn take_own_identity(settings: &mut ClientSettings) -> IamIdentity {
    let mut take = |option: &str| Some(settings.take(&format!("sasl.jaas.config.{option}"))?.value);
    let mut own =
        OwnIdentity { profile: take("awsProfileName"), role: take("awsRoleArn"), ..OwnIdentity::default() };
    if own.role.is_some() {
        own.session_name = take("awsRoleSessionName");
        own.external_id = take("awsRoleExternalId");
    }
    IamIdentity::Credentials(CredentialSource::Own(own))
}

fn take_tenant_identity(settings: &mut ClientSettings, region: &str) -> Result<IamIdentity, ConfigError> {
    settings.leave_unapplied("sasl.jaas.config.awsRoleSessionName");
    match (settings.take(ROLE), settings.secret.contains_key("AWS_ACCESS_KEY_ID")) {
        (Some(role), true) => {
            Err(ConfigError::Conflict { setting: role.name, other: "the key AWS_ACCESS_KEY_ID".to_owned() })
        }
        (Some(role), false) => {
            let arn = role.value.trim();
            PipelineRole::check_arn(region, arn)?;
            Ok(IamIdentity::UnboundRole(arn.to_owned()))
        }
        (None, true) => {
            let keys = AccessKeys::from_secret(&settings.secret, region)?;
            Ok(IamIdentity::Credentials(CredentialSource::Keys(keys)))
        }
        (None, false) => Err(ConfigError::missing(
            "the identity on AWS",
            "add the key awsRoleArn, or the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
        )),
    }
}
