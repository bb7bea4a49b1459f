//! The HTTP servers of a configuration: the schema registry and the token endpoint.

use std::sync::Arc;
use std::time::Duration;

use reqwest::{Certificate, Client, Identity, Url};

use super::error::ConfigError;
use super::settings::ClientSetting;
use super::tls::TlsSettings;
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;

const TIMEOUT: Duration = Duration::from_secs(8);

pub(super) fn parse_url(setting: &ClientSetting) -> Result<Url, ConfigError> {
    let url = Url::parse(setting.value.trim())
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https") && !setting.value.contains(','))
        .ok_or_else(|| {
            setting.invalid("is not an HTTP URL", "write one address, such as https://HOST:PORT")
        })?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err(setting.invalid(
            "contains credentials",
            "move them to basic.auth.user.info for a registry, or to the client id and secret for a token endpoint",
        ));
    }
    Ok(url)
}

/// A client for the host of `url`. It follows no redirect and uses no proxy, because both would bypass the guard.
pub(super) fn guarded_client(
    url: &Url,
    tls: &TlsSettings,
    guard: &AddressGuard,
) -> Result<Client, BrokerError> {
    let address = url.authority().to_owned();
    if let Err(refused) = guard.check_literal(url.host_str().unwrap_or_default().trim_matches(['[', ']'])) {
        return Err(BrokerError::AddressRefused { address, ip: refused.address, kind: refused.kind });
    }
    build_client(url, tls, guard)
        .map_err(|error| BrokerError::Setup { address, source: Some(Arc::new(error)) })
}

fn build_client(url: &Url, tls: &TlsSettings, guard: &AddressGuard) -> reqwest::Result<Client> {
    let mut builder = Client::builder()
        .user_agent(concat!("redrive/", env!("CARGO_PKG_VERSION")))
        .timeout(TIMEOUT)
        .redirect(reqwest::redirect::Policy::none())
        .no_proxy()
        .dns_resolver(guard.clone());
    if let Some(ca) = &tls.ca {
        builder = builder.tls_certs_only(Certificate::from_pem_bundle(ca)?);
    } else if url.scheme() == "http" {
        // Plain HTTP must work even if the system has no CA certificates.
        builder = builder.tls_certs_only(std::iter::empty());
    }
    if let Some(identity) = &tls.identity {
        builder = builder.identity(Identity::from_pem(&identity.to_pem())?);
    }
    builder.build()
}
