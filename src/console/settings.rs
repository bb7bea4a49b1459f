//! The file of `redrive console --team-config`, which the chart writes from its values.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use openidconnect::IssuerUrl;
use openidconnect::url::Url;
use serde::Deserialize;

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct TeamSettings {
    /// The address that browsers open.
    pub(crate) url: Url,
    #[serde(default = "default_listen")]
    pub(crate) listen: SocketAddr,
    /// Default: the host of `url`.
    #[serde(default)]
    pub(crate) cluster_name: String,
    pub(crate) oidc: OidcSettings,
    #[serde(default = "number::<3600>")]
    pub(crate) session_seconds: u64,
    /// The groups that may sign in, as the provider names them.
    pub(crate) groups: Vec<String>,
    /// The Secrets that the console may read, by namespace.
    #[serde(default)]
    pub(crate) secrets: BTreeMap<String, Vec<String>>,
    /// The AWS roles that the console may assume, by namespace.
    #[serde(default)]
    pub(crate) aws_roles: BTreeMap<String, Vec<String>>,
    /// The operator's cluster id, for the external ids of these roles. Default: the UID of `kube-system`.
    #[serde(default)]
    pub(crate) cluster_id: Option<String>,
    /// Where to look for pipelines if a user may not list them cluster-wide.
    #[serde(default)]
    pub(crate) namespaces: Vec<String>,
    #[serde(default)]
    pub(crate) approvals: ApprovalSettings,
    #[serde(default)]
    pub(crate) allow_local_brokers: bool,
    /// The memory limit for all cached scans together.
    #[serde(default = "number::<256>", rename = "scanMemoryMiB")]
    pub(crate) scan_memory_mib: u64,
    #[serde(default = "number::<30>")]
    pub(crate) min_scan_interval_seconds: u64,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct OidcSettings {
    pub(crate) issuer: IssuerUrl,
    pub(crate) client_id: String,
    pub(crate) client_secret_file: PathBuf,
    /// Replaces the system's certificate authorities.
    pub(crate) ca_file: Option<PathBuf>,
    /// If empty, the scopes are derived from the provider's metadata.
    #[serde(default)]
    pub(crate) scopes: Vec<String>,
    #[serde(default = "default_username_claim")]
    pub(crate) username_claim: String,
    #[serde(default)]
    pub(crate) username_prefix: String,
    #[serde(default = "default_groups_claim")]
    pub(crate) groups_claim: String,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ApprovalSettings {
    pub(crate) names: ApprovalNames,
}

/// How the names in the console correspond to those in the cluster.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
pub(crate) enum ApprovalNames {
    /// Not configured, so the console offers no approval.
    #[default]
    #[serde(rename = "")]
    Unset,
    /// The claim and the prefix give each user's name in the cluster.
    SameAsCluster,
    /// No user has both the console and kubectl.
    ConsoleOnly,
}

fn number<const VALUE: u64>() -> u64 {
    VALUE
}

fn default_listen() -> SocketAddr {
    (Ipv4Addr::UNSPECIFIED, 8080).into()
}

fn default_username_claim() -> String {
    "email".to_owned()
}

fn default_groups_claim() -> String {
    "groups".to_owned()
}

/// Whether secrets that are sent to the address are encrypted or stay on the machine.
pub(super) fn is_confidential(url: &Url) -> bool {
    matches!((url.scheme(), url.host_str()), ("https", _) | ("http", Some("localhost" | "127.0.0.1")))
}

/// Why the settings of the team console can't be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TeamSettingsError {
    #[error(transparent)]
    Syntax(#[from] serde_yaml::Error),
    #[error("{0}")]
    BrokenRule(&'static str),
}

impl TeamSettings {
    pub(crate) fn from_yaml(text: &str) -> Result<Self, TeamSettingsError> {
        let mut settings: Self = serde_yaml::from_str(text)?;
        settings.validate().map_err(TeamSettingsError::BrokenRule)?;
        if settings.cluster_name.is_empty() {
            settings.cluster_name = settings.url.authority().to_owned();
        }
        Ok(settings)
    }

    fn validate(&self) -> Result<(), &'static str> {
        let Self { url, oidc, groups, .. } = self;
        let rules = [
            (is_confidential(url), "url must start with https://, unless its host is localhost"),
            (
                url.as_str() == format!("{}/", url.origin().ascii_serialization()),
                "url can't have a path, a query or a user: give the console its own host name",
            ),
            (
                is_confidential(oidc.issuer.url()),
                "oidc.issuer must start with https://, unless its host is localhost",
            ),
            (
                !oidc.client_id.is_empty(),
                "oidc.clientId is empty: write the console's client ID at the provider",
            ),
            (!oidc.username_claim.is_empty(), "oidc.usernameClaim is empty: write a claim, such as email"),
            (!oidc.groups_claim.is_empty(), "oidc.groupsClaim is empty: write a claim, such as groups"),
            (!oidc.username_prefix.starts_with("system:"), "oidc.usernamePrefix can't start with system:"),
            (
                !groups.is_empty() && !groups.iter().any(String::is_empty),
                "groups is empty or has an empty name: list the provider's groups that may sign in",
            ),
            ((1..=86_400).contains(&self.session_seconds), "sessionSeconds must be from 1 to 86400"),
            ((64..=65_536).contains(&self.scan_memory_mib), "scanMemoryMiB must be from 64 to 65536"),
            (self.min_scan_interval_seconds <= 86_400, "minScanIntervalSeconds must be at most 86400"),
        ];
        rules.into_iter().find(|(is_met, _)| !is_met).map_or(Ok(()), |(_, why)| Err(why))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use rstest::rstest;

    use super::*;

    pub(in crate::console) const MINIMAL: &str = "{url: 'https://redrive.example', groups: [oncall, leads], \
        approvals: {names: ''}, oidc: {issuer: 'https://id.example', clientId: redrive, clientSecretFile: secret}}";

    #[rstest]
    #[case("https://redrive", "http://redrive", "url must start with https")]
    #[case("redrive.example", "example.com/redrive", "url can't have a path")]
    #[case("https://id", "http://localhost", "oidc.issuer must start with https")]
    #[case("oncall, leads", "", "groups is empty")]
    #[case("clientId", "clientID", "unknown field `clientID`")]
    #[case("names: ''", "names: Same", "SameAsCluster")]
    fn invalid_settings_are_refused(#[case] from: &str, #[case] to: &str, #[case] expected: &str) {
        let error = TeamSettings::from_yaml(&MINIMAL.replace(from, to)).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
