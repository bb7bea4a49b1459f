//! Masks the credentials in error texts, for pages and text output. Cause ids and whole messages use the original text.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::message::HeaderValue;

const MASK: &str = "***";

/// The ends of the names that suggest a secret. `{name}` stands for them in the patterns.
const SECRET_NAME: &str = "(?:password|passwd|pwd|passphrase|secret|token|credentials?|signature|cookie|authorization\
    |session[_-]?id|(?:api|access|account|private|secret|signing|subscription)[_-]?key)";

/// Each pattern has one group, which is the secret. Where two begin at the same place, the earlier one applies.
const SECRETS: [&str; 15] = [
    // A password in a URL can have an unescaped `@` or `/`. Digits before a slash are a port.
    r":\\?/\\?/[^\s/:]*:([^\s/]+|\d*[^\s\d/?#][^\s@]*)@",
    // A token in place of the user.
    r":\\?/\\?/([^\s/:@]+)@[^\s/:@]*(?::\d+)?(?:[\s/\\]|$)",
    // The connection strings of Go's driver for MySQL, and of Oracle.
    r"\w:([^\s:]+)@(?:tcp|unix)\(",
    r"oracle:\w+:[^\s/@]+/(\S+)@",
    r#"authorization\\?["']?[ \t]*[:=]>?[ \t]*\\?["']?(?:basic|bearer|token|(?-i:[A-Z])[a-z-]{2,11}) +([^\s"'\\]+)"#,
    r#"{name}(?:[ \t]*[:=]|\\?["'][ \t]*[:=]>?)[ \t]*\\?"((?:[^"\\\n]|\\[^"\n])+)"#,
    r#"{name}(?:[ \t]*[:=]|["'][ \t]*[:=]>?)[ \t]*'([^'\n]+)"#,
    // A value in a connection string can have spaces, and between braces also semicolons.
    r"{name}[ \t]*=[ \t]*\{([^}\n]+)\}",
    r#"{name}[ \t]*=([^;=\n"']+);"#,
    r#";(?:password|passwd|pwd)=([^\s;"'{\\][^;\n"]*)"#,
    r#"{name}[ \t]*=[ \t]*([^\s;&"'=][^\s;&"']*)"#,
    r#"{name}:[ \t]*(?<after_colon>[^\s"':,;{}\[\]()<>][^\s"',;})]*)"#,
    // A word in lower case, as in "Bearer authentication failed", is no token.
    r"(?-u:\b)(?:bearer|basic|negotiate) +((?-i)[a-zA-Z][a-z]*\.?[A-Z0-9_~+/=-][\w.~+/=-]{3,}|[0-9_~+/-][\w.~+/=-]{5,}|[a-z]{20,})",
    // A JSON Web Token.
    r"(?-u:\b)((?-i)eyJ[\w-]{8,}\.[\w-]+\.[\w-]*)",
    r#"\?(?<query>[\w.%\[\]-]+=[^\s"'<>#]*)"#,
];

/// After a colon, these words begin a sentence about the secret, as in "password: must not be empty".
const SENTENCE_STARTS: [&str; 20] = [
    "a", "an", "can't", "cannot", "expired", "has", "invalid", "is", "may", "missing", "must", "no", "none",
    "not", "null", "required", "should", "the", "this", "was",
];

/// The text without the credentials and query values of URLs, the values of names that suggest a secret, the tokens of
/// authorisation schemes, and the passwords of connection strings.
pub fn mask_secrets(text: &str) -> Cow<'_, str> {
    static PATTERN: LazyLock<Regex> = LazyLock::new(|| {
        let patterns = SECRETS.join("|").replace("{name}", SECRET_NAME);
        Regex::new(&format!("(?i){patterns}")).expect("the patterns of secrets are valid")
    });
    PATTERN.replace_all(text, |found: &Captures<'_>| {
        let whole = found.get_match();
        let secret = found.iter().skip(1).flatten().next().unwrap_or(whole);
        let shown = match (found.name("query"), found.name("after_colon")) {
            (Some(query), _) => &mask_query(query.as_str()),
            (_, Some(word)) if is_sentence_start(word.as_str()) => word.as_str(),
            _ => MASK,
        };
        [&text[whole.start()..secret.start()], shown, &text[secret.end()..whole.end()]].concat()
    })
}

fn is_sentence_start(word: &str) -> bool {
    SENTENCE_STARTS.iter().any(|start| word.trim_end_matches('.').eq_ignore_ascii_case(start))
}

fn mask_query(query: &str) -> String {
    let mask = |pair: &str| match pair.split_once('=') {
        Some((name, value)) if !value.is_empty() => format!("{name}={MASK}"),
        _ => pair.to_owned(),
    };
    Vec::from_iter(query.split('&').map(mask)).join("&")
}

/// Masks each string in the value of a header.
pub fn mask_header(value: &mut HeaderValue) {
    match value {
        HeaderValue::Short(text) => *text = mask_secrets(text).into_owned(),
        HeaderValue::Text(bytes) | HeaderValue::Bytes(bytes) => {
            if let Cow::Owned(masked) = mask_secrets(&String::from_utf8_lossy(bytes)) {
                *bytes = masked.into_bytes();
            }
        }
        HeaderValue::Array(items) => items.iter_mut().for_each(mask_header),
        HeaderValue::Table(table) => table.values_mut().for_each(mask_header),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("no route to postgres://shop:Hunter2pass@db:5432/x", "no route to postgres://shop:***@db:5432/x")]
    #[case("redis://:p@ss@cache/0", "redis://:***@cache/0")]
    #[case("postgres://shop@server:Hunter2@host/db", "postgres://shop@server:***@host/db")]
    #[case("Server=db;Password=a&b c", "Server=db;Password=***")]
    #[case(r"https:\/\/shop:abc@db", r"https:\/\/shop:***@db")]
    #[case("Uid=shop;Pwd={a;b};Server=db", "Uid=shop;Pwd={***};Server=db")]
    #[case("amqp://shop:a/b+c@mq", "amqp://shop:***@mq")]
    #[case("Server=db;Password=correct horse;User=shop", "Server=db;Password=***;User=shop")]
    #[case("GET /login?db_password=abc&user=shop failed", "GET /login?db_password=***&user=*** failed")]
    #[case("host=db password='a b' user=shop", "host=db password='***' user=shop")]
    #[case(r#"{"password": "a b", "user": "shop"}"#, r#"{"password": "***", "user": "shop"}"#)]
    #[case("Authorization: Bearer eyJhbGci.e30.x-y was refused", "Authorization: Bearer *** was refused")]
    #[case("bearer 3f9a1c77d2", "bearer ***")]
    #[case("user: shop, password: hunter, host: db", "user: shop, password: ***, host: db")]
    #[case("X-Api-Key: madeUp4711 was refused", "X-Api-Key: *** was refused")]
    #[case(
        "403 for GET /invoice.pdf?sv=2&sig=a%2Bb&empty=",
        "403 for GET /invoice.pdf?sv=***&sig=***&empty="
    )]
    #[case("client_id=shop&client_secret=abc", "client_id=shop&client_secret=***")]
    #[case("{'access_token': 'abc'}", "{'access_token': '***'}")]
    #[case("AccountName=shop;AccountKey=YWJj==;Endpoint=x", "AccountName=shop;AccountKey=***;Endpoint=x")]
    #[case("401 with Authorization: Basic c2hvcDpIdW50ZXIy", "401 with Authorization: Basic ***")]
    #[case(r#"{"Authorization": "Token abc"}"#, r#"{"Authorization": "Token ***"}"#)]
    #[case("Authorization: SharedKey shop:YWJj", "Authorization: SharedKey ***")]
    #[case("can't open shop:Hunter2@tcp(db:3306)/orders", "can't open shop:***@tcp(db:3306)/orders")]
    #[case("jdbc:oracle:thin:shop/Hunter2@db:1521/orders", "jdbc:oracle:thin:shop/***@db:1521/orders")]
    #[case("can't clone https://abc123@git.test/shop", "can't clone https://***@git.test/shop")]
    #[case("eyJhbGciOiJub25lIn0.e30.c2ln has expired", "*** has expired")]
    fn secret_is_masked_and_its_context_stays(#[case] text: &str, #[case] masked: &str) {
        assert_eq!(mask_secrets(text), masked);
        assert_eq!(mask_secrets(masked), masked);
    }

    #[rstest]
    #[case("GET http://shop:8080/users/ann@example.com failed")]
    #[case("Bearer authentication failed. The bearer token has expired")]
    #[case("password: must not be empty")]
    #[case("ExpiredToken: The security token has expired")]
    #[case("Unexpected token: }")]
    #[case("Basic authentication is off")]
    #[case("at auth::token::refresh")]
    #[case("SELECT 1 FROM orders WHERE id = ? AND state=?")]
    fn text_without_a_secret_is_unchanged(#[case] text: &str) {
        assert_eq!(mask_secrets(text), text);
    }
}
