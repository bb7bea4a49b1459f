//! Recognises errors that are about a dependency. A dependency's outage is one fault, whichever function made the call.

use super::vocabulary::WordList;

/// The lowest port that is assigned dynamically.
const FIRST_DYNAMIC_PORT: u16 = 32_768;

/// Errors that any dependency can have.
static UNREACHABLE: WordList = WordList::new(
    "connect econn timed~out timeout etimedout unreachable unavailable bad~gateway too~many~requests broken~pipe",
);
/// Errors that imply their dependency.
static EXHAUSTED: WordList = WordList::new(
    "from~the~pool queuepool pool~exhausted connection~is~not~available too~many~connections too~many~clients \
    read~only~replica read-only~transaction no~space~left gone~away shutting~down starting~up database~is~locked \
    terminating~connection communications~link to~mysql~server connection~to~server",
);

pub(super) struct FailedDependency {
    /// The service, port or collection of a REST API. It can be empty.
    pub(super) name: String,
    /// Whether the dependency is known and has failed for all callers.
    pub(super) is_outage: bool,
}

impl FailedDependency {
    /// `text` has the first lines of all exceptions, in lower case.
    pub(super) fn of(text: &str) -> Self {
        let url = text.contains("://").then(|| split_url(text)).flatten();
        let host = url.map(|(host, _)| host).or_else(|| text.split_once("host='")?.1.split('\'').next());
        let mut name = host.and_then(service_name).unwrap_or_default().to_owned();
        let is_unreachable = UNREACHABLE.occurs_in(text);
        if is_unreachable {
            name.extend(port(text).map(|port| format!(":{port}")));
        } else {
            name.extend(url.and_then(|(_, path)| collection(path)).map(|name| format!("/{name}")));
        }
        let is_outage = (is_unreachable && !name.is_empty()) || EXHAUSTED.occurs_in(text);
        Self { name, is_outage }
    }
}

/// The host and the path of the first URL, without its credentials.
fn split_url(text: &str) -> Option<(&str, &str)> {
    let url = text.split_once("://")?.1.split([' ', '"', '\'', '`', ']', ')', '?']).next()?;
    let (authority, path) = url.rsplit('@').next().map(|url| url.split_once('/').unwrap_or((url, "")))?;
    Some((authority.split(':').next()?, path))
}

/// Public hosts can be data, as in webhooks, and hosts with a digit are instances.
fn service_name(host: &str) -> Option<&str> {
    let (name, domain) = host.split_once('.').unwrap_or((host, "svc"));
    let is_internal = matches!(domain.rsplit('.').next(), Some("svc" | "local" | "internal"));
    (is_internal && name != "localhost" && is_plain(name)).then_some(name)
}

/// The collection in a REST path: `orders` in `api/v2/orders/17`.
fn collection(path: &str) -> Option<&str> {
    let mut folders = path.rsplit_once('/')?.0.split('/');
    let first = folders.find(|name| *name != "api" && is_plain(name))?;
    first.ends_with('s').then_some(first)
}

fn is_plain(name: &str) -> bool {
    name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-')
}

fn port(text: &str) -> Option<u16> {
    let mut tokens =
        text.split([' ', '\n', '/', '=', ',', '(', ')', '"', '\'', '>']).filter(|token| !token.is_empty());
    let mut previous = "";
    tokens.find_map(|token| {
        let token = token.trim_end_matches([':', '.', ']']);
        let (host, port) = token.rsplit_once(':').unwrap_or((previous, token));
        let is_named = token.contains(':')
            && host.starts_with(char::is_alphabetic)
            && ["to", "tcp", "http", "https"].contains(&previous);
        let is_host = is_named
            || ["port", "localhost", "::1", "[::1]"].contains(&host)
            || host.matches('.').count() == 3;
        previous = token;
        port.parse().ok().filter(|port| is_host && *port < FIRST_DYNAMIC_PORT)
    })
}
