//! Tokens for OAUTHBEARER. The library's own HTTP client would bypass the address guard.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use krafka::KrafkaError;
use krafka::auth::{AuthConfig, CredentialProvider, OAuthBearerToken};
use parking_lot::Mutex;
use reqwest::header::CONTENT_TYPE;
use serde::Deserialize;
use tokio_util::sync::CancellationToken;

use crate::address_guard::{AddressGuard, AddressRefused};
use crate::interface::{BrokerError, RefusedLogin, ReplyCode};
use crate::kafka::config::{OAuthSettings, TokenEndpoint, TokenSource, read_token_file, token_claims};
use crate::rabbitmq::tls;

const MAX_RESPONSE_BYTES: usize = 256 * 1024;
/// The library renews a token this long before its end, and would do so without a pause if it were shorter.
const RENEWAL_MARGIN_SECONDS: i64 = 30;
const MIN_LIFETIME_SECONDS: i64 = RENEWAL_MARGIN_SECONDS + 10;
const MAX_FILE_AGE_SECONDS: i64 = 10;
const MAX_LIFETIME_SECONDS: i64 = 24 * 3600;
const DEFAULT_LIFETIME_SECONDS: i64 = 120;

/// No token is requested once `closed` is cancelled.
pub(super) fn login(settings: &OAuthSettings, guard: &AddressGuard, closed: CancellationToken) -> AuthConfig {
    match &settings.source {
        TokenSource::Fixed(token) => {
            AuthConfig::sasl_oauthbearer_token(bearer_token(token, &settings.extensions))
        }
        TokenSource::File(path) => AuthConfig::sasl_oauthbearer_provider(TokenFile {
            path: path.clone(),
            extensions: settings.extensions.clone(),
            last: Mutex::default(),
            closed,
        }),
        TokenSource::Endpoint(endpoint) => AuthConfig::sasl_oauthbearer_provider(TokenProvider {
            endpoint: TokenEndpoint::clone(endpoint),
            extensions: settings.extensions.clone(),
            guard: guard.clone(),
            closed,
        }),
    }
}

fn bearer_token(token: &str, extensions: &BTreeMap<String, String>) -> OAuthBearerToken {
    extensions
        .iter()
        .fold(OAuthBearerToken::new(token), |token, (name, value)| token.with_extension(name, value))
}

/// The library's task for renewals outlives a failed connect, and retries every error forever. Only unwinding ends it.
/// Unlike a panic, this prints nothing.
fn end_renewals_if(closed: &CancellationToken) {
    if closed.is_cancelled() {
        std::panic::resume_unwind(Box::new(()));
    }
}

struct TokenFile {
    path: PathBuf,
    extensions: BTreeMap<String, String>,
    /// The file is empty for a moment while it is rewritten.
    last: Mutex<String>,
    closed: CancellationToken,
}

/// The library caches every token, so a short lifetime makes its logins read the file again.
impl CredentialProvider<OAuthBearerToken> for TokenFile {
    async fn credentials(&self) -> krafka::Result<OAuthBearerToken> {
        end_renewals_if(&self.closed);
        let mut token = self.last.lock();
        if let Some(current) = read_token_file(&self.path) {
            *token = current;
        }
        let now = jiff::Timestamp::now();
        let remaining =
            token_claims(&token)["exp"].as_i64().unwrap_or(i64::MAX).saturating_sub(now.as_second());
        let seconds = RENEWAL_MARGIN_SECONDS + (remaining / 2).clamp(1, MAX_FILE_AGE_SECONDS);
        Ok(bearer_token(&token, &self.extensions).with_lifetime_ms(now.as_millisecond() + seconds * 1000))
    }
}

struct TokenProvider {
    endpoint: TokenEndpoint,
    extensions: BTreeMap<String, String>,
    guard: AddressGuard,
    closed: CancellationToken,
}

#[derive(Deserialize)]
struct IssuedToken {
    access_token: String,
    /// Some servers send a string.
    #[serde(default)]
    expires_in: serde_json::Value,
}

impl CredentialProvider<OAuthBearerToken> for TokenProvider {
    async fn credentials(&self) -> krafka::Result<OAuthBearerToken> {
        end_renewals_if(&self.closed);
        let issued =
            self.request().await.map_err(|error| KrafkaError::auth_with_source("no token", error))?;
        let seconds = issued.expires_in.as_i64().or_else(|| issued.expires_in.as_str()?.parse().ok());
        let seconds =
            seconds.unwrap_or(DEFAULT_LIFETIME_SECONDS).clamp(MIN_LIFETIME_SECONDS, MAX_LIFETIME_SECONDS);
        let expiry = jiff::Timestamp::now().as_millisecond() + seconds * 1000;
        Ok(bearer_token(&issued.access_token, &self.extensions).with_lifetime_ms(expiry))
    }
}

impl TokenProvider {
    /// The client credentials grant of OAuth 2.
    async fn request(&self) -> Result<IssuedToken, BrokerError> {
        let endpoint = &self.endpoint;
        let form = [("grant_type", Some("client_credentials")), ("scope", endpoint.scope.as_deref())];
        let request = endpoint
            .http_client(&self.guard)?
            .post(endpoint.url.clone())
            .basic_auth(&endpoint.client_id, Some(&endpoint.client_secret))
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(serde_urlencoded::to_string(form).unwrap_or_default());
        let mut response = request.send().await.map_err(|error| self.transport_error(error))?;
        match response.status().as_u16() {
            200 => {}
            400 | 401 | 403 => {
                return Err(BrokerError::Unauthorized {
                    address: self.name(),
                    login: RefusedLogin::User(endpoint.client_id.clone()),
                });
            }
            status => {
                return Err(BrokerError::ServerError {
                    action: format!("get a token from {}", self.name()),
                    code: Some(ReplyCode::Http(status)),
                });
            }
        }
        let mut body = Vec::new();
        while body.len() < MAX_RESPONSE_BYTES
            && let Some(chunk) = response.chunk().await.map_err(|error| self.transport_error(error))?
        {
            body.extend_from_slice(&chunk);
        }
        serde_json::from_slice(&body).map_err(|_| BrokerError::Unreachable {
            address: self.name(),
            why: "its response has no access token: check sasl.oauthbearer.token.endpoint.url",
            source: None,
        })
    }

    fn name(&self) -> String {
        format!("the token endpoint {}", self.endpoint.url.authority())
    }

    fn transport_error(&self, error: reqwest::Error) -> BrokerError {
        let address = self.name();
        let error = error.without_url();
        if let Some(refused) = tls::find::<AddressRefused>(&error) {
            return BrokerError::AddressRefused { address, ip: refused.address, kind: refused.kind };
        }
        if tls::find::<rustls::Error>(&error).is_some() {
            let why =
                "check its certificate, and name a private authority in https.ca.location or https.ca.pem";
            return BrokerError::Tls { address, why: why.into(), source: Some(Arc::new(error)) };
        }
        let why = tls::find::<std::io::Error>(&error).map_or("no answer", |cause| tls::why_io(cause.kind()));
        BrokerError::Unreachable { address, why, source: Some(Arc::new(error)) }
    }
}
