//! Classifies error responses of the management API.
//!
//! The API gives 401 two meanings and 404 four, and wraps errors of the broker's core in 400 (API-06, API-08, API-09,
//! NAM-08). Only the body distinguishes them: `{"error": "…", "reason": "…"}`.

use serde_json::Value;

use super::connection::Credentials;
use crate::interface::{BrokerError, ReplyCode};

/// The maximum number of characters of the broker's reason in an error message.
const MAX_REASON: usize = 500;

/// The cause and the remedy, if `%2F` does not reach the broker.
pub(crate) const DECODING_PROXY: &str = "a proxy in front of it decodes %2F in paths: configure the proxy to pass paths unchanged, or connect to the broker directly";

/// Measured: 4.0.5 refuses a token of 5 KB; 4.3.6 accepts 9 KB, and refuses 20 KB.
const LONG_TOKEN: &str =
    "the token is too long for the management API: request a token with fewer groups or scopes";

/// Describes a call in error messages.
#[derive(Clone, Debug)]
pub(crate) struct CallDescription<'a> {
    pub verb: &'static str,
    /// Such as `queue "orders"`.
    pub what: String,
    /// Empty if the call has no vhost.
    pub vhost: &'a str,
}

impl<'a> CallDescription<'a> {
    pub(crate) fn new(verb: &'static str, what: impl Into<String>, vhost: &'a str) -> Self {
        Self { verb, what: what.into(), vhost }
    }
}

/// The client that received the response.
pub(crate) struct Caller<'a> {
    pub address: String,
    pub credentials: &'a Credentials,
    /// Whether the server was verified to be RabbitMQ.
    pub proved: bool,
}

/// The two fields of an error's body, empty where they are not strings.
#[derive(Default)]
struct ErrorBody {
    error: String,
    reason: String,
}

impl ErrorBody {
    fn parse(body: &[u8]) -> Option<Self> {
        let Ok(Value::Object(mut fields)) = serde_json::from_slice(body) else { return None };
        let mut take = |key| match fields.remove(key) {
            Some(Value::String(text)) => Some(text),
            _ => None,
        };
        Some(Self { error: take("error")?, reason: bounded(&unescaped(&take("reason").unwrap_or_default())) })
    }
}

/// 4.0 escapes `<`, `>` and `&` for HTML, 4.3 does not.
fn unescaped(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// Truncates a message, and replaces line breaks and other control characters with spaces.
pub(crate) fn bounded(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(MAX_REASON).collect()
}

/// Converts an error response to a [`BrokerError`]. Text from the body is used only if the server was verified to be
/// RabbitMQ.
pub(crate) fn classify(
    caller: &Caller<'_>,
    status: u16,
    body: &[u8],
    about: &CallDescription<'_>,
) -> BrokerError {
    let address = caller.address.clone();
    let not_rabbit = |why| BrokerError::NotRabbit { address: address.clone(), why };
    let refusal = ErrorBody::parse(body);
    let proved = caller.proved;
    let code = Some(ReplyCode::Http(status));
    match (status, &refusal) {
        (401, Some(refusal)) => unauthorized(caller, refusal, proved, about),
        (401, None) => not_rabbit("it asks for credentials in another way"),
        (403, _) => forbidden(caller, refusal.filter(|_| proved).map(|r| r.reason), about),
        (431, _) if caller.credentials.token().is_some() => {
            BrokerError::Refused { action: about.to_string(), code, reason: LONG_TOKEN.to_owned() }
        }
        (404, _) if !proved => not_rabbit("it has no /api/overview: check the path in uri"),
        (404, refusal) => not_found(caller, refusal.as_ref(), about),
        (429 | 500.., _) => BrokerError::ServerError { action: about.to_string(), code },
        (400, Some(refusal)) if proved => bad_request(caller, &refusal.reason, about),
        (405 | 406, None) if proved => {
            let reason = "a proxy in front of it may change paths or methods".to_owned();
            BrokerError::Refused { action: about.to_string(), code, reason }
        }
        (_, refusal) if proved => {
            let reason =
                refusal.as_ref().map_or_else(|| "(without a reason)".to_owned(), |r| r.reason.clone());
            BrokerError::Refused { action: about.to_string(), code, reason }
        }
        _ => not_rabbit("it does not know /api/overview"),
    }
}

/// `not_authorized` means wrong credentials. `not_authorised` means a missing permission or tag, or a reserved name.
/// The spelling is the only difference.
fn unauthorized(
    caller: &Caller<'_>,
    refusal: &ErrorBody,
    proved: bool,
    about: &CallDescription<'_>,
) -> BrokerError {
    // `rabbit_web_dispatch_access_control:is_authorized/3`
    if refusal.reason.contains("basic auth disabled") {
        let reason = "the broker accepts no passwords over HTTP: use a bearer token, or set management.disable_basic_auth to false";
        return forbidden(caller, Some(reason.to_owned()), about);
    }
    if refusal.error == "not_authorised" {
        return forbidden(caller, proved.then(|| refusal.reason.clone()), about);
    }
    BrokerError::Unauthorized {
        address: caller.address.clone(),
        login: caller.credentials.to_refused_login(),
    }
}

fn forbidden(caller: &Caller<'_>, reason: Option<String>, about: &CallDescription<'_>) -> BrokerError {
    let reason = reason.filter(|text| !text.is_empty());
    BrokerError::Forbidden {
        username: Some(caller.credentials.username.clone()),
        action: about.to_string(),
        reason: reason.unwrap_or_else(|| "it lacks a permission or a tag such as management".to_owned()),
    }
}

/// PUT and POST into a missing vhost return `vhost_not_found`, bindings name what is missing, and all other calls
/// return `Object Not Found` for a missing vhost and a missing object alike. Two responses must not be taken for
/// absence, or objects that still exist would count as cleaned up: 4.3 hides a vhost that the user has no
/// permission in behind `not_found` / `Not Found` (4.0 returns 401), and a 404 of another shape comes from a server
/// in front of the broker.
fn not_found(caller: &Caller<'_>, refusal: Option<&ErrorBody>, about: &CallDescription<'_>) -> BrokerError {
    let (error, reason) =
        refusal.map_or(("", ""), |refusal| (refusal.error.as_str(), refusal.reason.as_str()));
    if is_missing_vhost(error) || is_missing_vhost(reason) {
        return BrokerError::VhostNotFound { vhost: about.vhost.to_owned() };
    }
    match (error, reason) {
        ("not_found", "Not Found") => {
            forbidden(caller, Some("it has no permission in the vhost".to_owned()), about)
        }
        ("not_found", reason) => {
            BrokerError::NotFound { action: about.to_string(), reason: reason.to_owned() }
        }
        ("Object Not Found", _) => {
            BrokerError::NotFound { action: about.to_string(), reason: "it does not exist".to_owned() }
        }
        _ => BrokerError::ServerError { action: about.to_string(), code: Some(ReplyCode::Http(404)) },
    }
}

pub(crate) fn is_missing_vhost(text: &str) -> bool {
    text.contains("vhost_not_found") || text.contains("vhost_or_user_not_found") || {
        text.contains("vhost") && text.contains("not found")
    }
}

/// Errors of the broker's core arrive as 400, some with an AMQP code in the
/// text.
fn bad_request(caller: &Caller<'_>, reason: &str, about: &CallDescription<'_>) -> BrokerError {
    let action = about.to_string();
    if let Some((key, wanted, found)) = inequivalent(reason, about.vhost) {
        return BrokerError::Inequivalent { object: about.what.clone(), key, wanted, found };
    }
    if reason.contains("limit") && reason.contains("is reached") {
        return BrokerError::QuotaExceeded { action, reason: reason.to_owned() };
    }
    if reason.contains("ACCESS_REFUSED") {
        return forbidden(caller, Some(reason.to_owned()), about);
    }
    if is_missing_vhost(reason) {
        return BrokerError::VhostNotFound { vhost: about.vhost.to_owned() };
    }
    if reason.ends_with("in use") {
        return BrokerError::InUse { action };
    }
    if reason.ends_with("cluster_not_formed") || reason.contains("rabbit_fifo_dlx_sup") {
        return BrokerError::NotStarted { action };
    }
    if is_crash(reason) {
        return BrokerError::ServerError { action, code: Some(ReplyCode::Http(400)) };
    }
    BrokerError::Refused { action, code: Some(ReplyCode::Http(400)), reason: reason.to_owned() }
}

/// Whether the call crashed inside the broker, which is not a refusal. 4.3 crashes if a queue is deleted while a
/// binding to it is created; the retry then finds the queue missing.
fn is_crash(reason: &str) -> bool {
    reason.starts_with("Request to node ")
        && reason.contains("failed with {'EXIT'")
        && !reason.contains("amqp_error")
}

/// Parses `inequivalent arg 'K' for queue 'Q' in vhost 'V': received W but current is F` into (K, W, F). Names may
/// contain any of these words, so the known vhost marks where the values begin.
pub(crate) fn inequivalent(reason: &str, vhost: &str) -> Option<(String, String, String)> {
    let rest = &reason[reason.find("inequivalent arg '")? + "inequivalent arg '".len()..];
    let (key, rest) = rest.split_once("' for ")?;
    let marker = format!("in vhost '{vhost}': received ");
    let (_, values) = rest.rsplit_once(&marker).or_else(|| rest.split_once(": received "))?;
    let (wanted, found) = values.split_once(" but current is ")?;
    Some((key.to_owned(), value(wanted), value(found)))
}

/// `the value 'x' of type 'longstr'` becomes `x (longstr)`; `'x'` becomes `x`; `none` is unchanged.
fn value(text: &str) -> String {
    if let Some(rest) = text.strip_prefix("the value '")
        && let Some((value, kind)) = rest.rsplit_once("' of type '")
    {
        return format!("{value} ({})", kind.trim_end_matches('\''));
    }
    text.strip_prefix('\'').and_then(|text| text.strip_suffix('\'')).unwrap_or(text).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn three(reason: &str, vhost: &str) -> (String, String, String) {
        inequivalent(reason, vhost).unwrap()
    }

    fn strings(key: &str, wanted: &str, found: &str) -> (String, String, String) {
        (key.to_owned(), wanted.to_owned(), found.to_owned())
    }

    #[test]
    fn status_431_is_reported_as_a_token_that_is_too_long() {
        let credentials = &crate::rabbitmq::connection::parse_token("token").unwrap();
        let caller = Caller { address: "rabbit:15672".to_owned(), credentials, proved: false };
        let error = classify(&caller, 431, b"", &CallDescription::new("read", "the overview", ""));
        assert!(error.to_string().contains("the token is too long"), "{error}");
    }

    #[test]
    fn inequivalent_argument_error_is_parsed_in_each_value_format() {
        let cases = [
            ("received '60000' but current is '30000'", "60000", "30000"),
            ("received none but current is the value 'x' of type 'longstr'", "none", "x (longstr)"),
            ("received the value 'y' of type 'longstr' but current is none", "y (longstr)", "none"),
        ];
        for (values, wanted, found) in cases {
            let reason = format!("inequivalent arg 'k' for queue 'q' in vhost '/': {values}");
            assert_eq!(three(&reason, "/"), strings("k", wanted, found));
        }
    }

    #[test]
    fn inequivalent_argument_error_is_parsed_if_the_queue_name_mimics_it() {
        let reason = "inequivalent arg 'durable' for queue ': received ' but current is ' in vhost 'a': received \
            'true' but current is 'false'";
        assert_eq!(three(reason, "a"), strings("durable", "true", "false"));
        assert_eq!(inequivalent("queue limit in vhost 'v' (1) is reached", "v"), None);
    }

    #[test]
    fn reason_is_truncated_and_has_no_control_characters() {
        let text = bounded(&"a\n\u{1b}é".repeat(500));
        assert_eq!(text.chars().count(), MAX_REASON);
        assert!(!text.contains(['\n', '\u{1b}']));
    }
}
