//! Translates Java's `sasl.jaas.config` into single settings.

use std::sync::LazyLock;

use regex::Regex;

use super::error::ConfigError;
use super::settings::ClientSettings;

const SETTING: &str = "sasl.jaas.config";
const OPTION_PATTERN: &str = r#"([\w.-]+)\s*=\s*("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^\s"';]+)"#;

static OPTION: LazyLock<Regex> = LazyLock::new(|| Regex::new(OPTION_PATTERN).expect("a valid pattern"));
static ENTRY: LazyLock<Regex> = LazyLock::new(|| {
    let flag = "(?i:required|requisite|sufficient|optional)";
    Regex::new(&format!(r"^\s*(?<module>[\w.]+)\s+{flag}(?<options>(?:\s+{OPTION_PATTERN})*)\s*;\s*$"))
        .expect("a valid pattern")
});

pub(super) fn expand(settings: &mut ClientSettings) -> Result<(), ConfigError> {
    let Some(config) = settings.take(SETTING) else { return Ok(()) };
    let entry = ENTRY.captures(&config.value).ok_or_else(|| {
        config.invalid(
            "can't be parsed",
            r#"write one entry, such as MODULE required username="…" password="…";"#,
        )
    })?;
    let mechanism = match entry["module"].rsplit('.').next() {
        Some("PlainLoginModule") => "PLAIN",
        Some("ScramLoginModule") => "SCRAM-SHA-512",
        Some("OAuthBearerLoginModule") => "OAUTHBEARER",
        Some("IAMLoginModule") => "AWS_MSK_IAM",
        _ => {
            return Err(config.invalid(
                "has an unsupported login module",
                "use PlainLoginModule, ScramLoginModule, OAuthBearerLoginModule or IAMLoginModule",
            ));
        }
    };
    if !settings.has_prefix("sasl.mechanism") {
        settings.replace("sasl.mechanism", SETTING, mechanism);
    }
    let mut extensions = Vec::new();
    for option in OPTION.captures_iter(&entry["options"]) {
        let name = &option[1];
        let value = unquote(&option[2]);
        match name.strip_prefix("extension_") {
            Some(extension) => extensions.push(format!("{extension}={value}")),
            None => settings.add(&setting_of(name), &format!("{name} in {SETTING}"), value)?,
        }
    }
    if !extensions.is_empty() {
        settings.add("sasl.oauthbearer.extensions", SETTING, extensions.join(","))?;
    }
    Ok(())
}

/// The options that start with `oauth.` are Strimzi's.
fn setting_of(option: &str) -> String {
    if let Some(rest) = option.trim_start_matches("oauth.").strip_prefix("ssl.") {
        return format!("https.{rest}");
    }
    let name = match option {
        "username" => "sasl.username",
        "password" => "sasl.password",
        "clientId" | "oauth.client.id" => "sasl.oauthbearer.client.id",
        "clientSecret" | "oauth.client.secret" => "sasl.oauthbearer.client.secret",
        "scope" | "oauth.scope" => "sasl.oauthbearer.scope",
        "oauth.token.endpoint.uri" => "sasl.oauthbearer.token.endpoint.url",
        "oauth.access.token" => "sasl.oauthbearer.token",
        _ => return format!("{SETTING}.{option}"),
    };
    name.to_owned()
}

fn unquote(value: &str) -> String {
    if !value.starts_with(['"', '\'']) {
        return value.to_owned();
    }
    let mut text = String::new();
    let mut characters = value[1..value.len() - 1].chars();
    while let Some(character) = characters.next() {
        text.extend(if character == '\\' { characters.next() } else { Some(character) });
    }
    text
}
