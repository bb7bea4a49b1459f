//! Handles the browser's return from the identity provider.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::{ConnectInfo, Query, State};
use axum::http::HeaderMap;
use axum::http::header::RETRY_AFTER;
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use serde::Deserialize;

use super::TeamLogin;
use super::cookies::{KNOWN_BROWSER_SECONDS, PendingLogin, SetCookie, random_secret};
use super::notice::LoginNotice;
use super::person::Person;
use super::rate_limit::{LoginClient, WINDOW};
use super::reported_claims::ReportedClaims;

const REFUSED: &str = "a sign-in is refused";

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct CallbackQuery {
    state: String,
    code: String,
    error: Option<String>,
    error_description: Option<String>,
}

impl CallbackQuery {
    /// Cognito reports `invalid_request`, and has the standard's error code in the description.
    fn is_scope_refused(&self) -> bool {
        [&self.error, &self.error_description].into_iter().flatten().any(|text| text == "invalid_scope")
    }

    fn describe_error(&self) -> Option<String> {
        let error = self.error.as_ref()?;
        Some(match &self.error_description {
            Some(description) => format!("{error:.64}: {description:.500}"),
            None => format!("{error:.64}"),
        })
    }
}

pub(super) async fn finish_login(
    State(login): State<Arc<TeamLogin>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    Query(query): Query<CallbackQuery>,
    headers: HeaderMap,
) -> Response {
    let Some(pending) = login.cookies.login(&headers, &query.state) else {
        return LoginNotice::UnknownLogin.render("/");
    };
    let used = AppendHeaders([login.cookies.remove_login(&pending)]);
    // Any visitor can send this error, so it changes the scopes only for that visitor's login.
    if query.is_scope_refused() && login.provider.can_omit_scope(&pending).await {
        let retry = login.begin_login(&headers, &pending.return_to, pending.omitted_scopes + 1).await;
        return (used, retry).into_response();
    }
    let page = login.own_address(&pending.return_to);
    let client = identify_client(&login, peer, &headers);
    let admission = login.rate_limit.lock().admit(&client, Instant::now());
    if let Err(reached) = admission {
        if reached.should_log {
            tracing::warn!(client = client.describe(), "a client has reached the limit of failed sign-ins");
        }
        let retry_after = [(RETRY_AFTER, WINDOW.as_secs().to_string())];
        return (used, retry_after, LoginNotice::TooManyAttempts.render(&page)).into_response();
    }
    match authenticate(&login, query, &pending).await {
        Ok(person) => {
            login.rate_limit.lock().on_success(&client);
            let cookies =
                [start_session(&login, &headers, &person), remember_browser(&login, &headers, person)];
            (AppendHeaders(cookies), used, Redirect::to(&page)).into_response()
        }
        Err(notice) => (used, notice.render(&page)).into_response(),
    }
}

fn identify_client(login: &TeamLogin, peer: SocketAddr, headers: &HeaderMap) -> LoginClient {
    match login.cookies.browser(headers).and_then(|id| login.known_browsers.lock().find(id, Instant::now())) {
        Some(person) => LoginClient::Known(person.account),
        None => LoginClient::from_addresses(peer.ip(), headers),
    }
}

/// Logs each refusal with its cause.
async fn authenticate(
    login: &TeamLogin,
    query: CallbackQuery,
    pending: &PendingLogin,
) -> Result<Person, LoginNotice> {
    if let Some(error) = query.describe_error() {
        let notice =
            LoginNotice::Declined { error: error.clone(), is_scope_refused: query.is_scope_refused() };
        tracing::warn!(reason = notice.text(), error, "{REFUSED}");
        return Err(notice);
    }
    let claims = login.provider.redeem_code(query.code, pending).await.map_err(LoginNotice::Failed)?;
    if pending.omitted_scopes > 0 {
        tracing::info!("the provider has refused a default scope: set console.oidc.scopes to save the retry");
    }
    Person::from_claims(&claims, &login.settings).map_err(|error| {
        let reason = error.to_string();
        let reported = ReportedClaims::new(&claims, &login.settings.oidc.groups_claim);
        tracing::warn!(reason, claims = reported.names, groups = reported.groups, "{REFUSED}");
        LoginNotice::NotAdmitted { reason, reported }
    })
}

fn start_session(login: &TeamLogin, headers: &HeaderMap, person: &Person) -> SetCookie {
    tracing::info!(
        user = person.name,
        subject = person.account.subject,
        groups = person.groups.join(","),
        "a user has signed in"
    );
    let mut sessions = login.sessions.lock();
    // Ends the replaced session now, because signing out can't end it once its cookie is gone.
    if let Some(replaced) = login.cookies.session(headers) {
        sessions.remove(replaced);
    }
    let id = random_secret();
    let seconds = login.settings.session_seconds;
    sessions.insert(&id, person.clone(), Instant::now(), Duration::from_secs(seconds));
    login.cookies.set_session(&id, seconds)
}

fn remember_browser(login: &TeamLogin, headers: &HeaderMap, person: Person) -> SetCookie {
    let mut browsers = login.known_browsers.lock();
    if let Some(replaced) = login.cookies.browser(headers) {
        browsers.remove(replaced);
    }
    let id = random_secret();
    browsers.insert(&id, person, Instant::now(), Duration::from_secs(KNOWN_BROWSER_SECONDS));
    login.cookies.set_browser(&id)
}
