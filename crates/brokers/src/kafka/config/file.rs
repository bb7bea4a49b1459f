//! The formats of client configurations: Java's properties, and kcat's lines.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs::{UTF_8, WINDOWS_1252};
use java_properties::{LineContent, PropertiesIter};

use super::error::ConfigError;
use crate::text_file;
use crate::text_file::NotText;

const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

/// Settings that only kcat has.
const KCAT_SETTINGS: [&str; 9] = [
    "metadata.broker.list",
    "sasl.mechanisms",
    "sasl.username",
    "sasl.password",
    "sasl.oauthbearer.client.secret",
    "ssl.ca.location",
    "ssl.certificate.location",
    "ssl.key.location",
    "https.ca.location",
];

pub(super) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        return Err(io::Error::other("it is larger than 4 MiB"));
    }
    Ok(bytes)
}

/// The file in the syntax of Java's properties. Java declares Latin-1 for them, which `encoding_rs` calls Windows-1252.
/// kcat's lines declare no character set, and the names of their settings are ASCII.
fn to_properties(content: &[u8]) -> Result<String, NotText> {
    let properties = text_file::decode_as(WINDOWS_1252, content)?;
    if is_for_kcat(&properties) {
        Ok(text_file::decode(content)?.replace('\\', r"\\"))
    } else {
        Ok(properties.into_owned())
    }
}

/// The last of repeated settings counts, as in both clients.
pub(super) fn parse(content: &[u8]) -> Result<BTreeMap<String, String>, ConfigError> {
    let text = to_properties(content).map_err(ConfigError::not_text("the client configuration"))?;
    let lines: Vec<_> = text.lines().collect();
    let mut values = BTreeMap::new();
    for line in PropertiesIter::new_with_encoding(text.as_bytes(), UTF_8) {
        let line = line.map_err(|error| ConfigError::Syntax(error.line_number().unwrap_or(1)))?;
        let number = line.line_number();
        if let LineContent::KVPair(name, value) = line.consume_content() {
            // A stray line can be part of a password, so it must not become a name in an error.
            let has_separator =
                !value.is_empty() || lines.get(number - 1).is_some_and(|line| line.contains('='));
            if !has_separator || !is_setting_name(&name) {
                return Err(ConfigError::Syntax(number));
            }
            values.insert(name, value.trim().to_owned());
        }
    }
    Ok(values)
}

/// kcat has no escapes, so its backslashes are part of the values.
fn is_for_kcat(text: &str) -> bool {
    let names = Vec::from_iter(text.lines().filter_map(|line| Some(line.split_once('=')?.0.trim())));
    !names.contains(&"sasl.jaas.config") && names.iter().any(|name| KCAT_SETTINGS.contains(name))
}

fn is_setting_name(name: &str) -> bool {
    let is_part = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"._-".contains(&byte);
    name.bytes().all(is_part)
        && (name.contains('.') || ["acks", "debug", "partitioner", "retries"].contains(&name))
}
