//! OpenID Connect: the authorization code flow with PKCE. No token outlives the login.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreClientAuthMethod, CoreGenderClaim, CoreIdToken,
    CoreProviderMetadata,
};
use openidconnect::url::Url;
use openidconnect::{
    AdditionalClaims, AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet,
    EndpointNotSet, EndpointSet, IdTokenVerifier, JsonWebKeySet, Nonce, OAuth2TokenResponse as _,
    PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope, SubjectIdentifier, UserInfoClaims,
};
use redrive_brokers::text_file;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tokio::sync::Mutex;

use super::cookies::PendingLogin;
use super::provider_error::ProviderError::{self, InvalidToken, NoToken, NoUserinfo};
use super::setup_error::LoginSetupError;
use super::signing_key::ProviderSigningKey;
use super::transport::ProviderTransport;
use crate::console::settings::OidcSettings;

/// How long a discovery result is cached. It is short, so that visitors aren't sent to a provider that is down.
const DISCOVERY_LIFETIME: Duration = Duration::from_secs(2);

type OidcClient = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;
type OidcDiscovery = Result<Arc<CoreProviderMetadata>, ProviderError>;

#[derive(Debug, Deserialize, Serialize)]
struct OtherClaims {
    #[serde(flatten)]
    claims: Map<String, Value>,
}

impl AdditionalClaims for OtherClaims {}

pub(super) struct IdentityProvider {
    settings: OidcSettings,
    callback: RedirectUrl,
    transport: ProviderTransport,
    discovery: Mutex<Option<(Instant, OidcDiscovery)>>,
}

impl IdentityProvider {
    /// Validates the client secret and CA files. Sends no request.
    pub(super) fn new(settings: OidcSettings, callback: Url) -> Result<Self, LoginSetupError> {
        read_client_secret(&settings).map_err(LoginSetupError::ClientSecret)?;
        let transport = ProviderTransport::new(&settings)?;
        Ok(Self {
            settings,
            callback: RedirectUrl::from_url(callback),
            transport,
            discovery: Mutex::default(),
        })
    }

    pub(super) async fn discover(&self) -> OidcDiscovery {
        let mut last = self.discovery.lock().await;
        if let Some((_, discovery)) = last.as_ref().filter(|(time, _)| time.elapsed() < DISCOVERY_LIFETIME) {
            return discovery.clone();
        }
        let metadata =
            CoreProviderMetadata::discover_async(self.settings.issuer.clone(), &self.transport).await;
        last.insert((Instant::now(), metadata.map(Arc::new).map_err(ProviderError::log_discovery))).1.clone()
    }

    /// The configured scopes, or a guess. The metadata lists the scopes of all clients, and a provider can refuse those
    /// that this client lacks. Each retry omits the last scope: Keycloak can refuse `groups`, and Cognito `profile`.
    fn select_scopes(&self, metadata: &CoreProviderMetadata, login: &PendingLogin) -> Vec<String> {
        if !self.settings.scopes.is_empty() {
            return self.settings.scopes.clone();
        }
        let mut scopes = vec!["email".to_owned(), "profile".to_owned()];
        let groups = &self.settings.groups_claim;
        let mut supported = metadata.scopes_supported().into_iter().flatten();
        if !scopes.contains(groups) && supported.any(|scope| scope.as_str() == groups) {
            scopes.push(groups.clone());
        }
        scopes.truncate(scopes.len().saturating_sub(login.omitted_scopes));
        scopes
    }

    /// Whether a retry of `login` would request fewer scopes. Configured scopes and `email` are never omitted.
    pub(super) async fn can_omit_scope(&self, login: &PendingLogin) -> bool {
        self.settings.scopes.is_empty()
            && self.discover().await.is_ok_and(|metadata| self.select_scopes(&metadata, login).len() > 1)
    }

    pub(super) async fn authorization_url(&self, login: &PendingLogin) -> Result<Url, ProviderError> {
        let metadata = self.discover().await?;
        let scopes = self.select_scopes(&metadata, login);
        let state = CsrfToken::new(login.state());
        let nonce = Nonce::new(login.nonce());
        let challenge =
            PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(login.secret.clone()));
        let (url, ..) = self
            .client(&metadata, None)
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, || state, || nonce)
            .add_scopes(scopes.into_iter().filter(|scope| scope != "openid").map(Scope::new))
            .set_pkce_challenge(challenge)
            .url();
        Ok(url)
    }

    /// The claims of the verified ID token. If it lacks the name or the groups, those of the userinfo endpoint follow.
    pub(super) async fn redeem_code(
        &self,
        code: String,
        login: &PendingLogin,
    ) -> Result<Vec<Value>, ProviderError> {
        let metadata = self.discover().await?;
        let client = self.client(&metadata, Some(read_client_secret(&self.settings).map_err(NoToken.log())?));
        let request = client.exchange_code(AuthorizationCode::new(code)).map_err(NoToken.log())?;
        let request = request.set_pkce_verifier(PkceCodeVerifier::new(login.secret.clone()));
        let tokens =
            request.request_async(&self.transport).await.map_err(ProviderError::log_token_request)?;
        let token =
            tokens.extra_fields().id_token().ok_or_else(|| io::Error::other("the response has no id_token"));
        let (subject, claims) = self.verify_token(token.map_err(NoToken.log())?, &metadata, login).await?;
        let is_complete = !claims[&self.settings.username_claim].is_null()
            && !claims[&self.settings.groups_claim].is_null();
        if is_complete || metadata.userinfo_endpoint().is_none() {
            return Ok(vec![claims]);
        }
        let request =
            client.user_info(tokens.access_token().clone(), Some(subject)).map_err(NoUserinfo.log())?;
        let userinfo: UserInfoClaims<OtherClaims, CoreGenderClaim> =
            request.request_async(&self.transport).await.map_err(NoUserinfo.log())?;
        Ok(vec![claims, serde_json::to_value(userinfo).map_err(NoUserinfo.log())?])
    }

    /// Fetches the keys for each token, so that new keys and withdrawn keys take effect immediately.
    async fn verify_token(
        &self,
        token: &CoreIdToken,
        metadata: &CoreProviderMetadata,
        login: &PendingLogin,
    ) -> Result<(SubjectIdentifier, Value), ProviderError> {
        let OidcSettings { client_id, issuer, .. } = &self.settings;
        let keys = JsonWebKeySet::<ProviderSigningKey>::fetch_async(metadata.jwks_uri(), &self.transport)
            .await
            .map_err(ProviderError::log_discovery)?;
        // The library's claims type omits non-standard claims.
        let payload = BASE64.decode(token.to_string().split('.').nth(1).unwrap_or_default());
        let claims: Value =
            serde_json::from_slice(&payload.unwrap_or_default()).map_err(InvalidToken.log())?;
        let is_issued_to_console = claims["azp"] == *client_id;
        // Without the client secret, the verifier accepts only asymmetric signatures.
        let verifier =
            IdTokenVerifier::new_public_client(ClientId::new(client_id.clone()), issuer.clone(), keys)
                .set_allowed_algs(metadata.id_token_signing_alg_values_supported().clone())
                .set_other_audience_verifier_fn(move |_| is_issued_to_console);
        let verified =
            token.claims(&verifier, &Nonce::new(login.nonce())).map_err(ProviderError::log_verification)?;
        Ok((verified.subject().clone(), claims))
    }

    fn client(&self, metadata: &CoreProviderMetadata, secret: Option<ClientSecret>) -> OidcClient {
        let methods = metadata.token_endpoint_auth_methods_supported();
        let has_basic =
            methods.is_none_or(|methods| methods.contains(&CoreClientAuthMethod::ClientSecretBasic));
        CoreClient::from_provider_metadata(
            metadata.clone(),
            ClientId::new(self.settings.client_id.clone()),
            secret,
        )
        .set_redirect_uri(self.callback.clone())
        .set_auth_type(if has_basic { AuthType::BasicAuth } else { AuthType::RequestBody })
    }
}

/// Read for each login, so that a rotated secret needs no restart.
fn read_client_secret(settings: &OidcSettings) -> io::Result<ClientSecret> {
    let why = match text_file::read(&settings.client_secret_file) {
        Ok(secret) if secret.trim().is_empty() => "is empty: write the client secret into it".to_owned(),
        Ok(secret) => return Ok(ClientSecret::new(secret.trim().to_owned())),
        Err(error) => format!("can't be read: {error}"),
    };
    Err(io::Error::other(format!("oidc.clientSecretFile {} {why}", settings.client_secret_file.display())))
}
