//! Admits only signed-in users to the team console, and puts their [`Person`] on each request.

mod callback;
mod cookies;
mod notice;
mod person;
mod provider;
mod provider_error;
mod rate_limit;
mod reported_claims;
mod sessions;
mod setup_error;
mod signing_key;
mod transport;

use std::sync::Arc;
use std::time::Instant;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::header::REFRESH;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use openidconnect::url::Url;
use parking_lot::Mutex;

use self::callback::finish_login;
use self::cookies::{LoginCookies, MAX_RETURN_BYTES, PendingLogin, random_secret};
use self::notice::LoginNotice;
pub(super) use self::person::Person;
use self::provider::IdentityProvider;
use self::rate_limit::LoginRateLimit;
use self::sessions::LoginSessions;
pub(crate) use self::setup_error::LoginSetupError;
use super::access::with_security_headers;
use super::server::ConnectionPriority;
use super::settings::TeamSettings;

pub(super) const SIGN_OUT_PATH: &str = "/auth/sign-out";
const SIGNED_OUT_PATH: &str = "/auth/signed-out";
const CALLBACK_PATH: &str = "/auth/callback";
const LONG_ADDRESS_PATH: &str = "/auth/signed-in";

pub(crate) struct TeamLogin {
    settings: TeamSettings,
    provider: IdentityProvider,
    cookies: LoginCookies,
    sessions: Mutex<LoginSessions>,
    /// The browsers in which a user has signed in. An entry grants nothing but a rate limit of its own.
    known_browsers: Mutex<LoginSessions>,
    rate_limit: Mutex<LoginRateLimit>,
}

impl TeamLogin {
    pub(crate) fn new(settings: &TeamSettings) -> Result<Self, LoginSetupError> {
        let mut callback = settings.url.clone();
        callback.set_path(CALLBACK_PATH);
        Ok(Self {
            settings: settings.clone(),
            provider: IdentityProvider::new(settings.oidc.clone(), callback)?,
            cookies: LoginCookies::new(&settings.url),
            sessions: Mutex::default(),
            known_browsers: Mutex::default(),
            rate_limit: Mutex::default(),
        })
    }

    /// `pages` need a session, and `assets` don't.
    pub(super) fn protect(self, pages: Router, assets: Router) -> Router {
        let login = Arc::new(self);
        // Runs discovery at startup, so that a wrong issuer or CA is logged before the first sign-in.
        let starting = login.clone();
        tokio::spawn(async move { starting.provider.discover().await });
        pages
            .route(LONG_ADDRESS_PATH, get(async || LoginNotice::AddressTooLong.render("/")))
            .layer(from_fn_with_state(login.clone(), require_session))
            .merge(assets)
            .route(CALLBACK_PATH, get(finish_login).with_state(login.clone()))
            .route(SIGN_OUT_PATH, post(sign_out).with_state(login.clone()))
            .route(SIGNED_OUT_PATH, get(async || LoginNotice::SignedOut.render("/")))
            .layer(from_fn_with_state(login, check_origin))
    }

    async fn begin_login(&self, headers: &HeaderMap, page: &str, omitted_scopes: usize) -> Response {
        let return_to = if page.len() > MAX_RETURN_BYTES { LONG_ADDRESS_PATH } else { page };
        let pending =
            PendingLogin { secret: random_secret(), return_to: return_to.to_owned(), omitted_scopes };
        let url = match self.provider.authorization_url(&pending).await {
            Ok(url) => url,
            Err(error) => return LoginNotice::Failed(error).render(&self.own_address(page)),
        };
        let cookies = AppendHeaders(self.cookies.add_login(headers, &pending));
        if header(headers, "sec-fetch-site") == Some("same-origin") {
            // This may be a search form, and the policy `form-action 'self'` also applies to its redirects.
            let page = LoginNotice::Redirecting.render(url.as_str());
            return (cookies, [(REFRESH, format!("0; url={url}"))], page).into_response();
        }
        (cookies, Redirect::to(url.as_str())).into_response()
    }

    /// The absolute URL for `address`, or that of the overview if `address` points to another site.
    fn own_address(&self, address: &str) -> String {
        let own = &self.settings.url;
        let url = own.join(address).ok().filter(|url| url.as_str().starts_with(own.as_str()));
        url.as_ref().unwrap_or(own).to_string()
    }
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

/// Whether the browser opens a page, as opposed to posting a form or fetching in the background.
fn is_navigation(request: &Request) -> bool {
    [Method::GET, Method::HEAD].contains(request.method())
        && matches!(header(request.headers(), "sec-fetch-dest"), None | Some("document"))
}

fn find_foreign_origin(request: &Request, own: &Url) -> Option<LoginNotice> {
    let header = |name| header(request.headers(), name);
    // Parsing ignores letter case and the default port, which proxies can add.
    let is_own = |origin: &str| Url::parse(origin).is_ok_and(|url| url == *own);
    if !is_own(&format!("{}://{}", own.scheme(), header("host").unwrap_or_default())) {
        return Some(LoginNotice::WrongHost);
    }
    let is_own_site = matches!(header("sec-fetch-site"), None | Some("none" | "same-origin"));
    let is_own_origin = header("origin").map_or(request.method().is_safe(), is_own);
    let is_permitted = is_navigation(request) || (is_own_site && is_own_origin);
    (!is_permitted).then_some(LoginNotice::ForeignOrigin)
}

async fn check_origin(State(login): State<Arc<TeamLogin>>, request: Request, next: Next) -> Response {
    with_security_headers(match find_foreign_origin(&request, &login.settings.url) {
        // By default, load balancers check `/` under an address or a name of their own, and expect 200.
        Some(notice @ LoginNotice::WrongHost)
            if request.uri().path() == "/" && request.method().is_safe() =>
        {
            (StatusCode::OK, notice.render(login.settings.url.as_str())).into_response()
        }
        Some(notice) => notice.render(login.settings.url.as_str()),
        None => next.run(request).await,
    })
}

async fn require_session(State(login): State<Arc<TeamLogin>>, mut request: Request, next: Next) -> Response {
    let person = login
        .cookies
        .session(request.headers())
        .and_then(|id| login.sessions.lock().find(id, Instant::now()));
    if let Some(person) = person {
        if let Some(priority) = request.extensions().get::<ConnectionPriority>() {
            priority.raise();
        }
        request.extensions_mut().insert(person);
        next.run(request).await
    } else if is_navigation(&request) {
        let (request, _) = request.into_parts();
        login.begin_login(&request.headers, &request.uri.to_string(), 0).await
    } else {
        LoginNotice::SessionEnded
            .render(&login.own_address(header(request.headers(), "referer").unwrap_or("/")))
    }
}

async fn sign_out(State(login): State<Arc<TeamLogin>>, headers: HeaderMap) -> Response {
    if let Some(person) = login.cookies.session(&headers).and_then(|id| login.sessions.lock().remove(id)) {
        tracing::info!(user = person.name, "a user has signed out");
    }
    ([login.cookies.set_session("", 0)], Redirect::to(SIGNED_OUT_PATH)).into_response()
}
