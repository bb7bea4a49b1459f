//! Finds a string in the parts of a message that a user may see. Hidden parts never reach the matcher.

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::ops::{AddAssign, Range};

use redrive_dead_letter::broker_rules::record_key;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::body::text::{readings, unescape_json};
use redrive_dead_letter::message::body::{BodyError, BodyFormat, Compression};
use redrive_dead_letter::message::{HeaderValue, Message, body, truncate};
use redrive_dead_letter::origin;
use redrive_dead_letter::payload::Payload;
use redrive_dead_letter::rewrite::header::KEPT_FOR;
use redrive_dead_letter::secrets::mask_secrets;
use redrive_dead_letter::words::BrokerWords;
use regex::{Regex, RegexBuilder};

use super::header_text::to_text;
use crate::inspection::export::ExportRules;

const MAX_SEARCH_CHARACTERS: usize = 200;
/// The characters of an excerpt on each side of the match.
const CONTEXT_CHARACTERS: usize = 40;
const SEPARATOR: char = '\0';
const UUID_LENGTH: usize = 36;
const UUID_HYPHENS: [usize; 4] = [8, 13, 18, 23];

/// A literal string that matches in any case.
#[derive(Clone, Debug)]
pub struct TextSearch {
    text: String,
    pattern: Regex,
    is_whole_word: bool,
}

/// The first field that matches, with an excerpt in one line. All parts are unescaped text from the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchMatch {
    pub field: String,
    pub before: String,
    pub matched: String,
    pub after: String,
}

/// The permitted parts of a message.
#[derive(Debug, Default)]
pub struct SearchableText {
    /// Names and values in turn, each followed by [`SEPARATOR`].
    pub fields: String,
    /// The payload, decoded if possible. Empty if it is hidden.
    pub body: Vec<u8>,
    /// Whether `body` has the bytes of a body that was not read. They can be shown, but match no search.
    pub is_body_unread: bool,
    pub is_wrapped: bool,
    pub compression: Option<Compression>,
    /// `None` if the body is hidden or not decoded.
    pub format: Option<BodyFormat>,
    pub gaps: SearchGaps,
}

/// The numbers of messages with a part that is not searched.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SearchGaps {
    pub hidden_bodies: u32,
    /// Bodies that are hidden because the message's work queue is unknown.
    pub unclaimed_bodies: u32,
    pub cut_bodies: u32,
    pub undecodable_bodies: u32,
    /// Bodies that their schema does not decode. Nothing in them matches.
    pub schema_failures: u32,
    /// Bodies in an unknown binary format, of which only the strings can match.
    pub binary_bodies: u32,
    pub hidden_headers: u32,
    /// Counted only in a search for a key.
    pub missing_keys: u32,
}

/// Why a text can't be searched for.
#[derive(Debug, thiserror::Error)]
pub enum TextSearchError {
    #[error("search for a text of 1 to {MAX_SEARCH_CHARACTERS} characters")]
    Length,
    #[error(transparent)]
    Pattern(#[from] regex::Error),
}

impl TextSearch {
    pub fn new(text: &str) -> Result<Self, TextSearchError> {
        let text = text.trim();
        if !(1..=MAX_SEARCH_CHARACTERS).contains(&text.chars().count()) {
            return Err(TextSearchError::Length);
        }
        let pattern = RegexBuilder::new(&regex::escape(text)).case_insensitive(true).build();
        Ok(Self { text: text.to_owned(), pattern: pattern?, is_whole_word: false })
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    /// A whole word does not continue in a letter or digit: `4711` is in `order-4711`, but not in `a47110`. A UUID is
    /// one word.
    pub fn with_whole_word(self, is_whole_word: bool) -> Self {
        Self { is_whole_word, ..self }
    }

    pub fn find(&self, text: &SearchableText) -> Option<SearchMatch> {
        let body = if text.is_body_unread { &[][..] } else { &text.body };
        self.locate(body, &text.fields, SearchMatch::new)
    }

    /// As [`Self::find`], for the stored parts of a [`SearchableText`] and without an excerpt.
    pub fn is_match(&self, body: &[u8], fields: &str) -> bool {
        self.locate(body, fields, |_, _, _| ()).is_some()
    }

    fn locate<T>(
        &self,
        body: &[u8],
        fields: &str,
        result: impl Fn(&str, &str, Range<usize>) -> T,
    ) -> Option<T> {
        let search = |field: &str, text: &str| Some(result(field, text, self.range_in(text)?));
        // Most messages don't match, and need not be split.
        let in_fields = || {
            self.pattern
                .is_match(fields)
                .then(|| split_fields(fields))?
                .find_map(|(name, value)| search(name, value))
        };
        let mut readings = readings(body);
        // An excerpt is easier to read without its escapes.
        if let [written, resolved, ..] = readings.as_mut_slice() {
            std::mem::swap(written, resolved);
        }
        readings.iter().find_map(|text| search("body", text)).or_else(in_fields)
    }

    fn range_in(&self, text: &str) -> Option<Range<usize>> {
        let is_in_word = |at: usize| {
            text[..at].ends_with(char::is_alphanumeric) && text[at..].starts_with(char::is_alphanumeric)
                || is_next_to_uuid_hyphen(text.as_bytes(), at)
        };
        let mut found = self.pattern.find(text)?;
        while self.is_whole_word && (is_in_word(found.start()) || is_in_word(found.end())) {
            let next =
                (found.start() + 1..text.len()).find(|at| text.is_char_boundary(*at) && !is_in_word(*at))?;
            found = self.pattern.find_at(text, next)?;
        }
        Some(found.range())
    }
}

impl PartialEq for TextSearch {
    fn eq(&self, other: &Self) -> bool {
        (self.pattern.as_str(), self.is_whole_word) == (other.pattern.as_str(), other.is_whole_word)
    }
}

impl SearchMatch {
    pub fn new(field: &str, text: &str, found: Range<usize>) -> Self {
        let before = &text[..found.start];
        let after = &text[found.end..];
        let start = before.char_indices().nth_back(CONTEXT_CHARACTERS - 1).map_or(0, |(start, _)| start);
        let end = truncate(after, CONTEXT_CHARACTERS).len();
        let line = |text: &str| text.replace(char::is_control, " ");
        let dots = |is_cut| if is_cut { "…" } else { "" };
        Self {
            field: field.to_owned(),
            before: format!("{}{}", dots(start > 0), line(&before[start..])),
            matched: line(&text[found]),
            after: format!("{}{}", line(&after[..end]), dots(end < after.len())),
        }
    }
}

impl SearchableText {
    pub fn of(
        message: &Message,
        context: FailureContext<'_>,
        rules: &ExportRules,
        max_body_bytes: usize,
    ) -> Self {
        let mut text = Self::default();
        let properties = &message.properties;
        let key = origin::origin(message).map(|origin| origin.routing_key);

        let key_name = if message.origin.subject().is_some() { "subject" } else { "routingKey" };
        let strings = [
            ("messageId", &properties.message_id),
            ("correlationId", &properties.correlation_id),
            (
                "error",
                &context.frameworks.error_message(message).map(|text| mask_secrets(&text).into_owned()),
            ),
            (key_name, &key.or_else(|| Some(origin::arrival(message).1.to_owned()))),
            ("type", &properties.kind),
            ("appId", &properties.app_id),
            ("userId", &properties.user_id),
            ("replyTo", &properties.reply_to),
            ("contentType", &properties.content_type),
            ("contentEncoding", &properties.content_encoding),
            ("clusterId", &properties.cluster_id),
        ];
        for (name, value) in strings {
            value.iter().for_each(|value| text.add_field(name, value));
        }
        for (name, value) in
            [("message group", message.origin.group()), ("trace header", message.origin.trace_header())]
        {
            value.iter().for_each(|value| text.add_field(name, value));
        }
        // A justification can name a message, and all originals of its replay have it.
        for (name, value) in properties.iter_headers().filter(|(name, _)| *name != KEPT_FOR) {
            let is_failure = context.frameworks.is_failure_header_in(&message.origin, name);
            if is_failure || rules.permits_header(name) {
                text.add_header(name, value, is_failure, context.frameworks);
            } else {
                text.gaps.hidden_headers = 1;
            }
        }
        if !rules.with_bodies {
            text.gaps.hidden_bodies = 1;
        } else if context.has_unknown_queue(message) {
            text.gaps.unclaimed_bodies = 1;
        } else {
            if let Some(key) = record_key(message) {
                text.add_field("record key", &to_text(key));
            }
            let payload = Payload::open(message, context.frameworks);
            text.add_body(message, &payload, max_body_bytes);
            text.is_wrapped = payload.wrapped_body().is_some();
            if text.is_wrapped {
                let envelopes = payload.envelope_text();
                text.add_field(
                    "envelope",
                    &unescape_json(&String::from_utf8_lossy(body_start(&envelopes, max_body_bytes))),
                );
            }
        }
        text
    }

    fn add_body(&mut self, message: &Message, payload: &Payload<'_>, max_bytes: usize) {
        let decoded = match payload.content() {
            Ok(decoded) => decoded,
            Err(BodyError::Schema(_)) => {
                self.gaps.schema_failures = 1;
                return;
            }
            Err(BodyError::Malformed(_) | BodyError::Mislabelled(_) | BodyError::UnknownCharset) => {
                self.compression = Compression::of(message).unwrap_or_default();
                let bytes =
                    body::decompress(&message.body, self.compression).unwrap_or(Cow::Borrowed(&message.body));
                return self.add_undecodable_body(body_start(&bytes, max_bytes), true);
            }
            Err(error) => {
                // An envelope without a payload is itself text.
                let is_unread = !matches!(error, BodyError::Envelope(_));
                return self.add_undecodable_body(body_start(&message.body, max_bytes), is_unread);
            }
        };
        self.body = body_start(&decoded.bytes, max_bytes).to_vec();
        self.compression = decoded.compression;
        self.format = Some(decoded.format);
        self.gaps.cut_bodies = (decoded.bytes.len() > max_bytes).into();
        self.gaps.binary_bodies = decoded.is_binary.into();
    }

    fn add_undecodable_body(&mut self, shown: &[u8], is_unread: bool) {
        self.body = shown.to_vec();
        self.is_body_unread = is_unread;
        self.gaps.undecodable_bodies = 1;
    }

    pub fn field(&self, wanted: &str) -> Option<&str> {
        split_fields(&self.fields).find_map(|(name, value)| (name == wanted).then_some(value))
    }

    pub fn add_field(&mut self, name: &str, value: &str) {
        for part in [name, value] {
            self.fields.push_str(&part.replace(SEPARATOR, " "));
            self.fields.push(SEPARATOR);
        }
    }

    /// An application's header is `NAME=VALUE`. Of a failure header only the strings count, because its times and
    /// counters would match many numbers by chance.
    fn add_header(&mut self, name: &str, value: &HeaderValue, is_failure: bool, frameworks: &FrameworkTable) {
        let mut pending = vec![value];
        let mut values = Vec::new();
        while let Some(value) = pending.pop() {
            match value {
                HeaderValue::Array(items) => pending.extend(items.iter().rev()),
                HeaderValue::Table(table) => pending.extend(table.values().rev()),
                HeaderValue::Text(bytes) | HeaderValue::Bytes(bytes) => values.push(to_text(bytes)),
                HeaderValue::Short(text) => values.push(text.into()),
                _ if is_failure => {}
                other => values.extend(other.printed().map(Cow::Owned)),
            }
        }
        let mut text = values.join("\n");
        if frameworks.may_have_error_text(name) {
            text = mask_secrets(&text).into_owned();
        }
        if frameworks.is_error_text(name) && text.trim().contains('\n') {
            self.add_field("stack trace", &text);
        } else {
            self.add_field(
                &format!("header {name}"),
                &if is_failure { text } else { format!("{name}={text}") },
            );
        }
    }
}

impl AddAssign for SearchGaps {
    fn add_assign(&mut self, other: Self) {
        self.hidden_bodies += other.hidden_bodies;
        self.unclaimed_bodies += other.unclaimed_bodies;
        self.cut_bodies += other.cut_bodies;
        self.undecodable_bodies += other.undecodable_bodies;
        self.schema_failures += other.schema_failures;
        self.binary_bodies += other.binary_bodies;
        self.hidden_headers += other.hidden_headers;
        self.missing_keys += other.missing_keys;
    }
}

impl SearchGaps {
    /// The phrases after `Not searched:`.
    pub fn describe(&self, words: BrokerWords) -> Vec<String> {
        let gaps = [
            (self.hidden_bodies, "the body", "set replayPolicy.allowBody"),
            (self.hidden_headers, "the hidden headers", "list them in replayPolicy.visibleHeaders"),
            (self.unclaimed_bodies, "the body", &format!("{} unknown", words.work_queue)),
            (self.cut_bodies, "the end of the large body", "use redrive export --search"),
            (
                self.undecodable_bodies,
                "the encoded body",
                "binary, damaged, over 1 MiB, or an unknown character set or compression",
            ),
            (self.schema_failures, "the body", "not decoded with its schema; redrive inspect reports why"),
            (self.binary_bodies, "the binary body", "unknown format; only plain strings in it can match"),
            (self.missing_keys, "the key", "missing or unreadable; search for the value alone"),
        ];
        let describe = |(count, part, why): (u32, &str, &str)| {
            (count > 0).then(|| {
                format!(
                    "{part} of {count} {message}{} ({why})",
                    if count == 1 { "" } else { "s" },
                    message = words.message
                )
            })
        };
        gaps.into_iter().filter_map(describe).collect()
    }
}

pub(crate) fn is_uuid(text: &[u8]) -> bool {
    let fits = |(at, byte): (usize, &u8)| {
        if UUID_HYPHENS.contains(&at) { *byte == b'-' } else { byte.is_ascii_hexdigit() }
    };
    text.len() == UUID_LENGTH && text.iter().enumerate().all(fits)
}

fn is_next_to_uuid_hyphen(text: &[u8], at: usize) -> bool {
    let offsets = UUID_HYPHENS.into_iter().flat_map(|hyphen| [hyphen, hyphen + 1]);
    let mut starts = offsets.filter_map(|offset| at.checked_sub(offset));
    starts.any(|start| text.get(start..start + UUID_LENGTH).is_some_and(is_uuid))
}

fn split_fields(fields: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut parts = fields.split(SEPARATOR);
    std::iter::from_fn(move || parts.next().zip(parts.next()))
}

/// The first `max_bytes` bytes of a body. UTF-8 is cut at a character boundary.
pub fn body_start(body: &[u8], max_bytes: usize) -> &[u8] {
    &body
        [..str::from_utf8(body).map_or(max_bytes.min(body.len()), |text| text.floor_char_boundary(max_bytes))]
}
