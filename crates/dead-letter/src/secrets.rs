//! Masks the credentials in error texts, for pages and text output. Cause ids and exports use the original text.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::{Captures, Regex};

const MASK: &str = "***";

/// Each pattern has one group, which is the secret.
const SECRETS: [&str; 8] = [
    // A password in a URL can have an unescaped `@` or `/`. Digits before a slash are a port.
    r":\\?/\\?/[^\s/:]*:([^\s/]+|\d*[^\s\d/?#][^\s@]*)@",
    r#"(?:password|passwd|pwd)(?:\s*=|\\?["']\s*[:=]>?)\s*\\?"((?:[^"\\\n]|\\[^"\n])+)"#,
    r#"(?:password|passwd|pwd)(?:\s*=|["']\s*[:=]>?)\s*'([^'\n]+)"#,
    // A value in a connection string can have spaces, and between braces also semicolons.
    r"(?:password|passwd|pwd)\s*=\s*\{([^}\n]+)\}",
    r#"(?:password|passwd|pwd)\s*=([^;=\n"']+);"#,
    r#";(?:password|passwd|pwd)=([^\s;"'{\\][^;\n"]*)"#,
    r#"(?:password|passwd|pwd)\s*=\s*([^\s;&"'=][^\s;&"']*)"#,
    // A word in lower case, as in "Bearer authentication failed", is no token.
    r"bearer\s+((?-i)[a-zA-Z][a-z]*\.?[A-Z0-9_~+/=-][\w.~+/=-]{3,}|[0-9_~+/-][\w.~+/=-]{5,}|[a-z]{20,})",
];

/// The text without passwords in URLs, values of `password=`, and bearer tokens.
pub fn mask_secrets(text: &str) -> Cow<'_, str> {
    static PATTERN: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(&format!("(?i){}", SECRETS.join("|"))).expect("the patterns of secrets are valid")
    });
    PATTERN.replace_all(text, |found: &Captures<'_>| {
        let whole = found.get_match();
        let secret = found.iter().skip(1).flatten().next().unwrap_or(whole);
        [&text[whole.start()..secret.start()], MASK, &text[secret.end()..whole.end()]].concat()
    })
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
    #[case("GET /login?db_password=abc&user=shop failed", "GET /login?db_password=***&user=shop failed")]
    #[case("host=db password='a b' user=shop", "host=db password='***' user=shop")]
    #[case(r#"{"password": "a b", "user": "shop"}"#, r#"{"password": "***", "user": "shop"}"#)]
    #[case("Authorization: Bearer eyJhbGci.e30.x-y was refused", "Authorization: Bearer *** was refused")]
    #[case("bearer 3f9a1c77d2", "bearer ***")]
    fn secret_is_masked_and_its_context_stays(#[case] text: &str, #[case] masked: &str) {
        assert_eq!(mask_secrets(text), masked);
    }

    #[rstest]
    #[case("GET http://shop:8080/users/ann@example.com failed")]
    #[case("Bearer authentication failed. The bearer token has expired")]
    #[case("password: must not be empty")]
    fn text_without_a_secret_is_unchanged(#[case] text: &str) {
        assert_eq!(mask_secrets(text), text);
    }
}
