//! The SASL login: PLAIN, SCRAM, OAUTHBEARER or MSK's IAM.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use reqwest::{Client, Url};

use super::error::ConfigError;
use super::iam::{self, IamLogin};
use super::settings::{ClientSetting, ClientSettings, SettingsOrigin};
use super::tls::TlsSettings;
use super::{file, http};
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;
use crate::text_file;

const MECHANISM: &str = "sasl.mechanism";
const USERNAME: &str = "sasl.username";
const PASSWORD: &str = "sasl.password";
const TOKEN: &str = "sasl.oauthbearer.token";
const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const CLIENT_ID: &str = "sasl.oauthbearer.client.id";
const CLIENT_SECRET: &str = "sasl.oauthbearer.client.secret";
const SCOPE: &str = "sasl.oauthbearer.scope";
const EXTENSIONS: &str = "sasl.oauthbearer.extensions";
const TLS_PREFIX: &str = "https";
const OAUTHBEARER: &str = "OAUTHBEARER";

/// Java classes that implement the client credentials grant.
const LOGIN_HANDLERS: [&str; 3] = [
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
    "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler",
];

#[derive(Clone, PartialEq, Eq)]
pub enum Sasl {
    Password { mechanism: PasswordMechanism, username: String, password: String },
    OAuth(OAuthSettings),
    Iam(IamLogin),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PasswordMechanism {
    Plain,
    ScramSha256,
    ScramSha512,
}

#[derive(Clone, PartialEq, Eq)]
pub struct OAuthSettings {
    pub source: TokenSource,
    pub extensions: BTreeMap<String, String>,
}

#[derive(Clone, PartialEq, Eq)]
pub enum TokenSource {
    Fixed(String),
    /// Another program can replace its token.
    File(PathBuf),
    Endpoint(Box<TokenEndpoint>),
}

#[derive(Clone, PartialEq, Eq)]
pub struct TokenEndpoint {
    pub url: Url,
    pub client_id: String,
    pub client_secret: String,
    pub scope: Option<String>,
    tls: TlsSettings,
}

impl fmt::Debug for Sasl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sasl").field("user", &self.user()).finish_non_exhaustive()
    }
}

impl PasswordMechanism {
    fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::ScramSha256 => "SCRAM-SHA-256",
            Self::ScramSha512 => "SCRAM-SHA-512",
        }
    }

    fn parse(setting: &ClientSetting) -> Result<Self, ConfigError> {
        let all = [Self::Plain, Self::ScramSha256, Self::ScramSha512];
        all.into_iter().find(|mechanism| setting.is_one_of(&[mechanism.name()])).ok_or_else(|| {
            setting.invalid(
                "has an unsupported value",
                "use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM",
            )
        })
    }
}

impl Sasl {
    pub(super) fn take(settings: &mut ClientSettings, host: &str) -> Result<Self, ConfigError> {
        for timing in ["connect", "read", "refresh", "retry"] {
            settings.leave_unapplied(&format!("sasl.login.{timing}."));
        }
        let mechanism = match settings.take(MECHANISM) {
            Some(setting)
                if setting.is_one_of(&[iam::MECHANISM])
                    || setting.is_one_of(&[OAUTHBEARER]) && IamLogin::has_handler(settings) =>
            {
                return IamLogin::take(settings, host).map(Self::Iam);
            }
            Some(setting) if !setting.is_one_of(&[OAUTHBEARER]) => PasswordMechanism::parse(&setting)?,
            // Strimzi's only mechanism with a password.
            None if !settings.has_prefix("sasl.oauthbearer.") => PasswordMechanism::ScramSha512,
            _ => return OAuthSettings::take(settings).map(Self::OAuth),
        };
        let advice = "set it or sasl.jaas.config, or in a Secret username and password";
        let username = settings.require(USERNAME, advice)?.into_credential()?;
        let password = settings.require(PASSWORD, advice)?.into_credential()?;
        Ok(Self::Password { mechanism, username, password })
    }

    /// Whether the password or token itself is sent to the broker.
    pub(super) fn sends_secret(&self) -> bool {
        matches!(self, Self::OAuth(_) | Self::Password { mechanism: PasswordMechanism::Plain, .. })
    }

    pub(super) fn user(&self) -> String {
        match self {
            Self::Password { username, .. } => username.clone(),
            Self::Iam(login) => login.user(),
            Self::OAuth(settings) => match &settings.source {
                TokenSource::Endpoint(endpoint) => endpoint.client_id.clone(),
                TokenSource::Fixed(token) => token_subject(token),
                TokenSource::File(path) => token_subject(&read_token_file(path).unwrap_or_default()),
            },
        }
    }

    pub(super) fn write(&self, data: &mut BTreeMap<String, Vec<u8>>) {
        let mut set = |name: &str, value: &str| drop(data.insert(name.to_owned(), value.into()));
        match self {
            Self::Password { mechanism, username, password } => {
                set(MECHANISM, mechanism.name());
                set(USERNAME, username);
                set(PASSWORD, password);
            }
            Self::Iam(login) => {
                set(MECHANISM, iam::MECHANISM);
                login.write(data);
            }
            Self::OAuth(OAuthSettings { source, extensions }) => {
                let pairs: Vec<_> =
                    extensions.iter().map(|(name, value)| format!("{name}={value}")).collect();
                set(MECHANISM, OAUTHBEARER);
                set(EXTENSIONS, &pairs.join(","));
                match source {
                    TokenSource::Fixed(token) => set(TOKEN, token),
                    TokenSource::File(path) => set(TOKEN_URL, &format!("file://{}", path.display())),
                    TokenSource::Endpoint(endpoint) => {
                        set(TOKEN_URL, endpoint.url.as_str());
                        set(CLIENT_ID, &endpoint.client_id);
                        set(CLIENT_SECRET, &endpoint.client_secret);
                        set(SCOPE, endpoint.scope.as_deref().unwrap_or_default());
                        endpoint.tls.write(data, TLS_PREFIX);
                    }
                }
            }
        }
    }
}

impl OAuthSettings {
    fn take(settings: &mut ClientSettings) -> Result<Self, ConfigError> {
        let advice = "Redrive runs no Java class, so set sasl.oauthbearer.token.endpoint.url to a token endpoint, \
                      or to file:PATH with a token that you keep current";
        settings.allow_only("sasl.login.callback.handler.class", &LOGIN_HANDLERS, advice)?;
        settings.allow_only("sasl.oauthbearer.method", &["oidc"], "use oidc")?;
        let extensions = settings.take(EXTENSIONS).as_ref().map(parse_extensions).transpose()?;
        Ok(Self { source: TokenSource::take(settings)?, extensions: extensions.unwrap_or_default() })
    }
}

impl TokenSource {
    fn take(settings: &mut ClientSettings) -> Result<Self, ConfigError> {
        if let Some(token) = settings.take(TOKEN) {
            return Self::fixed(&token, &token.value);
        }
        let url = settings
            .require(TOKEN_URL, "write the URL that issues tokens, or file:PATH for a file with one")?;
        let file_url = Url::parse(&url.value).ok().filter(|url| url.scheme() == "file");
        if let Some(path) = file_url.and_then(|url| url.to_file_path().ok()) {
            let content = settings.read_file(&url, &path)?;
            let file = format!("the file in {}", url.name);
            let fixed =
                Self::fixed(&url, &text_file::decode(&content).map_err(ConfigError::not_text(&file))?)?;
            // A pipe can be read only once.
            let can_change = settings.origin == SettingsOrigin::LocalFile && path.is_file();
            return Ok(if can_change { Self::File(path) } else { fixed });
        }
        let advice = "set it, or clientId and clientSecret in sasl.jaas.config";
        Ok(Self::Endpoint(Box::new(TokenEndpoint {
            url: http::parse_url(&url)?,
            client_id: settings.require(CLIENT_ID, advice)?.into_credential()?,
            client_secret: settings.require(CLIENT_SECRET, advice)?.into_credential()?,
            scope: settings.take(SCOPE).map(|scope| scope.value),
            tls: TlsSettings::take(settings, TLS_PREFIX)?,
        })))
    }

    fn fixed(setting: &ClientSetting, token: &str) -> Result<Self, ConfigError> {
        let token = token.trim();
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(
                setting.invalid("has no access token", "write only the token, without the word Bearer")
            );
        }
        Ok(Self::Fixed(token.to_owned()))
    }
}

impl TokenEndpoint {
    pub(crate) fn http_client(&self, guard: &AddressGuard) -> Result<Client, BrokerError> {
        http::guarded_client(&self.url, &self.tls, guard)
    }
}

fn parse_extensions(setting: &ClientSetting) -> Result<BTreeMap<String, String>, ConfigError> {
    let parse = |pair: &str| match pair.trim().split_once('=') {
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
        None => Err(setting.invalid("has an extension without a value", "write NAME=VALUE,NAME=VALUE")),
    };
    setting.value.split(',').map(parse).collect()
}

/// `None` if it is unreadable or empty.
pub(crate) fn read_token_file(path: &Path) -> Option<String> {
    Some(text_file::decode(&file::read(path).ok()?).ok()?.trim().to_owned()).filter(|token| !token.is_empty())
}

/// `Null` unless the token is a JWT. Only the broker verifies them.
pub(crate) fn token_claims(token: &str) -> serde_json::Value {
    let payload = token.split('.').nth(1).and_then(|payload| BASE64_URL_SAFE_NO_PAD.decode(payload).ok());
    serde_json::from_slice(&payload.unwrap_or_default()).unwrap_or_default()
}

/// The claim that Kafka takes as the user by default.
fn token_subject(token: &str) -> String {
    token_claims(token)["sub"].as_str().unwrap_or("token").to_owned()
}
