//! The address and login of a schema registry, under the names of Confluent's serializers.

use std::collections::BTreeMap;
use std::fmt;

use percent_encoding::percent_decode_str;
use reqwest::{Client, RequestBuilder, Url};

use super::error::ConfigError;
use super::http;
use super::settings::ClientSettings;
use super::tls::TlsSettings;
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;

const URL: &str = "schema.registry.url";
const USER_INFO: &str = "basic.auth.user.info";
const TOKEN: &str = "bearer.auth.token";
const TLS_PREFIX: &str = "schema.registry.ssl";

#[derive(Clone, PartialEq, Eq)]
pub struct RegistryEndpoint {
    /// It has no credentials.
    pub url: Url,
    pub login: Option<RegistryLogin>,
    pub tls: TlsSettings,
}

#[derive(Clone, PartialEq, Eq)]
pub enum RegistryLogin {
    Basic { username: String, password: String },
    Bearer(String),
}

impl fmt::Debug for RegistryEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RegistryEndpoint").field(&self.url.authority()).finish()
    }
}

impl RegistryEndpoint {
    pub(super) fn take(settings: &mut ClientSettings) -> Result<Option<Self>, ConfigError> {
        if !["schema.registry.", USER_INFO, TOKEN].iter().any(|prefix| settings.has_prefix(prefix)) {
            return Ok(None);
        }
        let url = take_url(settings)?;
        // Without its login, the registry refuses its schemas, and reads report that.
        for (name, values) in [
            ("basic.auth.credentials.source", ["USER_INFO", "URL"].as_slice()),
            ("bearer.auth.credentials.source", &["STATIC_TOKEN"]),
        ] {
            if let Some(source) = settings.take(name).filter(|source| !source.is_one_of(values)) {
                settings.report_unapplied(source.name);
                settings.leave_unapplied("bearer.auth.");
            }
        }
        let login = match settings.take(USER_INFO) {
            Some(setting) => match setting.into_credential()?.split_once(':') {
                Some((username, password)) => Some(RegistryLogin::Basic {
                    username: username.to_owned(),
                    password: password.to_owned(),
                }),
                None => return Err(ConfigError::invalid(USER_INFO, "has no colon", "write USER:PASSWORD")),
            },
            None => settings.take(TOKEN).map(|token| RegistryLogin::Bearer(token.value.trim().to_owned())),
        };
        Ok(Some(Self { url, login, tls: TlsSettings::take(settings, TLS_PREFIX)? }))
    }

    pub(super) fn write(&self, data: &mut BTreeMap<String, Vec<u8>>) {
        data.insert(URL.to_owned(), self.url.as_str().into());
        data.extend(self.login.as_ref().map(|login| match login {
            RegistryLogin::Basic { username, password } => {
                (USER_INFO.to_owned(), format!("{username}:{password}").into_bytes())
            }
            RegistryLogin::Bearer(token) => (TOKEN.to_owned(), token.clone().into_bytes()),
        }));
        self.tls.write(data, TLS_PREFIX);
    }

    pub(crate) fn http_client(&self, guard: &AddressGuard) -> Result<Client, BrokerError> {
        http::guarded_client(&self.url, &self.tls, guard)
    }

    pub(crate) fn authorize(&self, request: RequestBuilder) -> RequestBuilder {
        match &self.login {
            Some(RegistryLogin::Basic { username, password }) => request.basic_auth(username, Some(password)),
            Some(RegistryLogin::Bearer(token)) => request.bearer_auth(token),
            None => request,
        }
    }
}

/// Takes the first of several addresses, and moves any credentials in it to their own setting.
fn take_url(settings: &mut ClientSettings) -> Result<Url, ConfigError> {
    let mut setting = settings.require(URL, "the other settings of the registry need its address")?;
    setting.value.truncate(setting.value.find(',').unwrap_or(usize::MAX));
    if let Ok(mut url) = Url::parse(setting.value.trim())
        && let Some(password) = url.password()
    {
        let login = format!("{}:{password}", url.username());
        settings.add(
            USER_INFO,
            &setting.name,
            percent_decode_str(&login).decode_utf8_lossy().into_owned(),
        )?;
        if url.set_password(None).and(url.set_username("")).is_ok() {
            setting.value = url.into();
        }
    }
    http::parse_url(&setting)
}
