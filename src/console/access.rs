//! Admits only the user's own browser. Other users of the machine and other web pages can reach loopback too.

use std::io;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{COOKIE, HOST, ORIGIN, SET_COOKIE};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use parking_lot::Mutex;
use sha2::{Digest, Sha256};

const RESPONSE_HEADERS: [(&str, &str); 5] = [
    (
        "content-security-policy",
        "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("cross-origin-resource-policy", "same-origin"),
    // With `no-referrer` browsers send forms without their origin.
    ("referrer-policy", "same-origin"),
    // Pages contain error texts and bodies.
    ("cache-control", "no-store"),
];

/// The one-time key in the start URL, and the cookie that a browser gets in exchange for it.
pub(super) struct BrowserAccess {
    port: u16,
    key: Mutex<String>,
    /// `NAME=VALUE`. The name includes the port, because browsers send a host's cookies to all its ports.
    cookie: String,
    announce: fn(&str, bool),
}

impl BrowserAccess {
    pub(super) fn new(port: u16, announce: fn(&str, bool)) -> io::Result<Self> {
        let key = secret()?;
        let cookie = format!("redrive-{port}={}", secret()?);
        announce(&address(port, &key), true);
        Ok(Self { port, key: Mutex::new(key), cookie, announce })
    }

    /// Returns whether `given` is the current key. If so, replaces the key and announces the new URL.
    fn use_key(&self, given: &str) -> bool {
        let mut key = self.key.lock();
        let Some(next) = secret().ok().filter(|_| is_same_secret(&key, given)) else { return false };
        (self.announce)(&address(self.port, &next), false);
        *key = next;
        true
    }

    /// The response to a request that may not reach a page.
    fn intercept(&self, request: &Request) -> Option<Response> {
        let header = |name: &str| request.headers().get(name).and_then(|value| value.to_str().ok());
        let refuse = |status, why: &'static str| Some((status, why).into_response());
        let host = header(HOST.as_str()).unwrap_or_default();
        if !["127.0.0.1", "localhost"].iter().any(|name| host == format!("{name}:{}", self.port)) {
            return refuse(StatusCode::FORBIDDEN, "The console answers only at 127.0.0.1 and localhost.\n");
        }
        let is_own_site = matches!(header("sec-fetch-site"), None | Some("none" | "same-origin"));
        let is_own_origin = match header(ORIGIN.as_str()) {
            Some(origin) => origin == format!("http://{host}"),
            None => [Method::GET, Method::HEAD].contains(request.method()),
        };
        if !is_own_site || !is_own_origin {
            let why =
                "The console refuses requests from other pages. Paste the address into the address bar.\n";
            return refuse(StatusCode::FORBIDDEN, why);
        }
        let key = request.uri().query().and_then(|query| query.strip_prefix("key="));
        if key.is_some_and(|key| self.use_key(key)) {
            let cookie = format!("{}; Path=/; HttpOnly; SameSite=Strict", self.cookie);
            return Some(([(SET_COOKIE, cookie)], Redirect::to("/")).into_response());
        }
        // Cookies of other local servers need not be ASCII.
        let cookies = request.headers().get(COOKIE).map(|value| String::from_utf8_lossy(value.as_bytes()));
        if !cookies.unwrap_or_default().split("; ").any(|cookie| is_same_secret(cookie, &self.cookie)) {
            let why = "Open the last address that `redrive console` has printed. Each address works once.\n";
            return refuse(StatusCode::UNAUTHORIZED, why);
        }
        None
    }
}

pub(super) async fn check(
    State(access): State<Arc<BrowserAccess>>,
    request: Request,
    next: Next,
) -> Response {
    with_security_headers(match access.intercept(&request) {
        Some(response) => response,
        None => next.run(request).await,
    })
}

pub(super) fn with_security_headers(mut response: Response) -> Response {
    for (name, value) in RESPONSE_HEADERS {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

fn address(port: u16, key: &str) -> String {
    format!("http://127.0.0.1:{port}/?key={key}")
}

pub(super) fn secret() -> io::Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(format!("{:032x}", u128::from_be_bytes(bytes)))
}

/// Compares hashes, so that the timing reveals nothing about the secret.
fn is_same_secret(left: &str, right: &str) -> bool {
    Sha256::digest(left) == Sha256::digest(right)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use rstest::rstest;

    use super::*;

    fn status(access: &BrowserAccess, method: &str, uri: &str, headers: &[(&str, &str)]) -> u16 {
        let mut request = Request::builder().method(method).uri(uri).body(().into()).unwrap();
        for (name, value) in [("host", "127.0.0.1:8000"), ("cookie", &access.cookie)].iter().chain(headers) {
            request
                .headers_mut()
                .insert(axum::http::HeaderName::try_from(*name).unwrap(), value.parse().unwrap());
        }
        access.intercept(&request).map_or(200, |response| response.status().as_u16())
    }

    #[rstest]
    #[case::own_page("GET", &[("sec-fetch-site", "same-origin")], 200)]
    #[case::own_form("POST", &[("origin", "http://127.0.0.1:8000")], 200)]
    #[case::without_cookie("GET", &[("cookie", "redrive-8000=guess")], 401)]
    #[case::rebound_name("GET", &[("host", "example.com:8000")], 403)]
    #[case::rebound_form("POST", &[("host", "example.com:8000"), ("origin", "http://example.com:8000")], 403)]
    #[case::other_local_page("GET", &[("sec-fetch-site", "same-site")], 403)]
    #[case::form_of_another_port("POST", &[("origin", "http://127.0.0.1:8001")], 403)]
    #[case::form_without_origin("POST", &[], 403)]
    fn only_same_origin_requests_with_the_cookie_are_admitted(
        #[case] method: &str,
        #[case] headers: &[(&str, &str)],
        #[case] expected: u16,
    ) {
        assert_eq!(status(&BrowserAccess::new(8000, |_, _| {}).unwrap(), method, "/", headers), expected);
    }

    #[test]
    fn a_key_works_once() {
        let access = BrowserAccess::new(8000, |_, _| {}).unwrap();
        let uri = format!("/?key={}", access.key.lock());
        let open = |uri: &str| status(&access, "GET", uri, &[("cookie", "")]);
        assert_eq!([open("/?key="), open(&uri), open(&uri)], [401, 303, 401]);
    }
}
