//! Formats a body for reading. It never parses JSON into values, which would round large numbers, sort the keys and
//! drop duplicates.

use std::fmt::Write as _;
use std::sync::LazyLock;

use encoding_rs::{Encoding, UTF_8};
use redrive_dead_letter::message::body;
use regex::{Captures, Regex};

/// The number of bytes per line in a hex dump.
const HEX_LINE: usize = 16;
/// The maximum depth for indentation and for decoding nested protobuf messages.
const MAX_DEPTH: usize = 16;

/// A run of `\uXXXX`, or another escape, which may end with a backslash.
static JSON_ESCAPES: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?:\\u[[:xdigit:]]{4})+|\\.").expect("the pattern is valid"));
static XML_TOKEN: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r#"(?s)<!\[CDATA\[.*?(?:\]\]>|$)|<!--.*?(?:-->|$)|<(?:"[^"]*"?|'[^']*'?|[^>])*>?|[^<]+"#;
    Regex::new(pattern).expect("the pattern is valid")
});

pub(super) struct FormattedBody {
    pub(super) text: String,
    /// How the bytes were interpreted, and what is wrong with them.
    pub(super) notes: Vec<String>,
}

impl FormattedBody {
    /// `declared` has the content type and the content encoding.
    pub(super) fn new(bytes: &[u8], declared: &str, is_complete: bool) -> Self {
        let mut notes = Vec::new();
        let (decoded, is_malformed) = UTF_8.decode_with_bom_removal(bytes);
        let is_binary = !is_printable(&decoded);
        let is_protobuf = is_binary || declared.contains("proto") && !bytes.is_empty();
        if let Some(text) = is_protobuf.then(|| protobuf(bytes, 0)).flatten() {
            return Self { text, notes: vec!["read as protobuf without a schema".to_owned()] };
        }
        if is_binary {
            return Self { text: hex(bytes), notes };
        }
        if is_malformed {
            notes.push("not valid UTF-8".to_owned());
        }
        notes.extend(Encoding::for_bom(bytes).map(|_| "begins with a byte order mark".to_owned()));
        let text = match decoded.trim_start().chars().next() {
            Some('{' | '[' | '"') => match serde_json::from_str::<serde::de::IgnoredAny>(&decoded) {
                Err(error) if is_complete || !is_json_prefix(&decoded) => {
                    notes.push(format!("not valid JSON: {error}"));
                    decoded.into_owned()
                }
                _ => indent_json(&JSON_ESCAPES.replace_all(&decoded, unescape_visible)),
            },
            Some('<') => indent_xml(&decoded),
            _ => decoded.into_owned(),
        };
        Self { text, notes }
    }
}

/// UTF-8 text as it is, and anything else in hexadecimal.
pub(super) fn unformatted(bytes: &[u8]) -> String {
    str::from_utf8(bytes).ok().filter(|text| is_printable(text)).map_or_else(|| hex(bytes), str::to_owned)
}

fn is_printable(text: &str) -> bool {
    body::is_printable(text.as_bytes())
}

/// Whether `text` is truncated JSON. A trailing sign, point or exponent is ignored, as it would be a syntax error.
fn is_json_prefix(text: &str) -> bool {
    let text = text.trim_end_matches(['-', '+', '.', 'e', 'E']);
    serde_json::from_str::<serde::de::IgnoredAny>(text).is_err_and(|error| error.is_eof())
}

/// Unescapes visible characters. Quotes and backslashes stay escaped, and so do invisible characters, which may be the
/// cause of the failure.
fn unescape_visible(escapes: &Captures<'_>) -> String {
    let text = serde_json::from_str::<String>(&format!("\"{}\"", &escapes[0])).ok();
    text.filter(|text| text.escape_debug().eq(text.chars())).unwrap_or_else(|| escapes[0].to_owned())
}

fn new_line(depth: usize) -> String {
    format!("\n{}", "  ".repeat(depth.min(MAX_DEPTH)))
}

fn indent_json(text: &str) -> String {
    let mut out = String::new();
    let mut depth = 0_usize;
    let mut is_string = false;
    let mut is_escaped = false;
    for letter in text.chars() {
        match letter {
            _ if is_string => {
                is_string = is_escaped || letter != '"';
                is_escaped = !is_escaped && letter == '\\';
                out.push(letter);
            }
            '{' | '[' | ',' => {
                depth += usize::from(letter != ',');
                let _ = write!(out, "{letter}{}", new_line(depth));
            }
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                out.truncate(out.trim_end().len());
                if !out.ends_with(['{', '[']) {
                    out.push_str(&new_line(depth));
                }
                out.push(letter);
            }
            ':' => out.push_str(": "),
            _ if letter.is_whitespace() => {}
            _ => {
                is_string = letter == '"';
                out.push(letter);
            }
        }
    }
    out
}

/// Only adds line breaks between adjacent tags, so that it also handles malformed and truncated XML.
fn indent_xml(text: &str) -> String {
    let is_tag = |token: &str| token.starts_with('<') && !token.starts_with("<![");
    let is_start =
        |token: &str| is_tag(token) && !token[1..].starts_with(['/', '!', '?']) && !token.ends_with("/>");
    let mut out = String::new();
    let mut depth = 0_usize;
    let mut previous = "";
    for token in XML_TOKEN.find_iter(text).map(|token| token.as_str()) {
        let is_end = token.starts_with("</");
        depth = depth.saturating_sub(usize::from(is_end));
        if is_tag(previous) && is_tag(token) && !(is_start(previous) && is_end) {
            out.push_str(&new_line(depth));
        }
        out.push_str(token);
        depth += usize::from(is_start(token));
        previous = token;
    }
    out
}

/// Field numbers and values. `None` unless all bytes are in the wire format.
fn protobuf(mut bytes: &[u8], depth: usize) -> Option<String> {
    let mut fields = Vec::new();
    while !bytes.is_empty() {
        let key = take_varint(&mut bytes).filter(|key| (8..1 << 32).contains(key))?;
        let value = match key % 8 {
            0 => take_varint(&mut bytes)?.cast_signed().to_string(),
            1 => {
                let bits = u64::from_le_bytes(bytes.split_off(..8)?.try_into().ok()?);
                format!("{bits} (as a double: {:?})", f64::from_bits(bits))
            }
            2 => {
                let length = usize::try_from(take_varint(&mut bytes)?).ok()?;
                protobuf_content(bytes.split_off(..length)?, depth)
            }
            5 => {
                let bits = u32::from_le_bytes(bytes.split_off(..4)?.try_into().ok()?);
                format!("{bits} (as a float: {:?})", f32::from_bits(bits))
            }
            _ => return None,
        };
        fields.push(format!("{}: {value}", key / 8));
    }
    Some(fields.join(&new_line(depth)))
}

/// Formats a length-delimited field, which can be a string, a message or bytes. A leading line feed suggests a message,
/// because it is also the key of field 1.
fn protobuf_content(bytes: &[u8], depth: usize) -> String {
    let text = str::from_utf8(bytes).ok().filter(|text| is_printable(text) && !text.starts_with('\n'));
    let nested = || {
        let fields = (depth < MAX_DEPTH).then(|| protobuf(bytes, depth + 1))??;
        Some(format!("{{{}{fields}{}}}", new_line(depth + 1), new_line(depth)))
    };
    text.map(|text| format!("{text:?}"))
        .or_else(nested)
        .unwrap_or_else(|| format!("\"{}\"", bytes.escape_ascii()))
}

fn take_varint(bytes: &mut &[u8]) -> Option<u64> {
    let last = bytes.iter().take(10).position(|byte| *byte < 0x80)?;
    Some(bytes.split_off(..=last)?.iter().rfold(0, |number, byte| number << 7 | u64::from(byte & 0x7f)))
}

fn hex(bytes: &[u8]) -> String {
    let line = |(number, bytes): (usize, &[u8])| {
        let digits: String = bytes.iter().map(|byte| format!("{byte:02x} ")).collect();
        let text: String =
            bytes.iter().map(|byte| if byte.is_ascii_graphic() { char::from(*byte) } else { '.' }).collect();
        format!("{:04x}  {digits:48} {text}\n", number * HEX_LINE)
    };
    bytes.chunks(HEX_LINE).enumerate().map(line).collect()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::exact_json(
        br#"{"z":123456789012345678901234567890, "a":["\\","\" ,{",{}]}"#,
        "",
        "{\n  \"z\": 123456789012345678901234567890,\n  \"a\": [\n    \"\\\\\",\n    \"\\\" ,{\",\n    {}\n  ]\n}",
        ""
    )]
    #[case::escapes(
        br#""\u6771\ud83d\ude00 \\u6771 \u200b \u0022""#,
        "",
        r#""東😀 \\u6771 \u200b \u0022""#,
        ""
    )]
    #[case::broken_json(b"[1,2", "", "[1,2", "not valid JSON: EOF while parsing a list at line 1 column 4")]
    #[case::undeclared_latin_1(b"K\xf6ln", "", "K\u{fffd}ln", "not valid UTF-8")]
    #[case::byte_order_mark(b"\xef\xbb\xbfa", "", "a", "begins with a byte order mark")]
    #[case::xml(
        br#"<?xml encoding="utf-16"?><a x="><"><b>1</b><c/><d></d><e><![CDATA[<f><g>]]></e></a><"#,
        "",
        "<?xml encoding=\"utf-16\"?>\n<a x=\"><\">\n  <b>1</b>\n  <c/>\n  <d></d>\n  <e><![CDATA[<f><g>]]></e>\n</a>\n<",
        ""
    )]
    #[case::protobuf(
        b"\x08\xe7\x24\x12\x05\x0a\x03EUR\x1d\0\0\xc0\x3f",
        "",
        "1: 4711\n2: {\n  1: \"EUR\"\n}\n3: 1069547520 (as a float: 1.5)",
        "read as protobuf without a schema"
    )]
    #[case::length_beyond_the_end(b"\x12\x7fA", "", &format!("0000  {:48} ..A\n", "12 7f 41"), "")]
    fn body_is_formatted_by_its_content(
        #[case] bytes: &[u8],
        #[case] declared: &str,
        #[case] text: &str,
        #[case] notes: &str,
    ) {
        let body = FormattedBody::new(bytes, declared, true);
        assert_eq!((&*body.text, &*body.notes.join("; ")), (text, notes));
    }

    #[test]
    fn start_of_a_large_json_body_is_indented_wherever_it_ends() {
        let json = br#"[{"a":-1.5e+3,"b":"\u6771\n","c":true}]"#;
        for end in 1..json.len() {
            let body = FormattedBody::new(&json[..end], "", false);
            assert!(body.text.starts_with("[\n") && body.notes.is_empty(), "{}", body.text);
        }
    }
}
