//! The stamps in a body from Symfony's `PhpSerializer`: the output of PHP's `serialize` and `addslashes`, in Base64 if
//! it is not UTF-8. The parser reads the escaped bytes, so that an edit keeps all others.

use std::borrow::Cow;
use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::message::HeaderValue;

const START: &[u8] = br#"O:36:\"Symfony\\Component\\Messenger\\Envelope\""#;
const STAMP_NAMESPACE: &str = r"Symfony\\Component\\Messenger\\Stamp\\";
const MAX_DEPTH: usize = 128;
/// The levels that are kept: envelope, stamps, class, stamp, property, and a field of a date. Deeper values are
/// skipped.
const KEPT_DEPTH: usize = 5;
/// Limits the memory for one body.
const MAX_KEPT_VALUES: usize = 100_000;

pub(super) fn is_envelope(body: &[u8]) -> bool {
    let decoded = || STANDARD.decode(body.get(..START.len().div_ceil(3) * 4)?).ok();
    body.starts_with(START)
        || body.starts_with(b"Tzoz") && decoded().is_some_and(|start| start.starts_with(START))
}

fn decode(body: &[u8]) -> Option<Cow<'_, [u8]>> {
    if body.starts_with(START) {
        return Some(body.into());
    }
    is_envelope(body).then(|| STANDARD.decode(body))?.ok().map(Cow::Owned)
}

/// A property of each stamp of a class, the oldest first. `None` if the body is invalid.
pub fn stamp_values(body: &[u8], class: &str, property: &str) -> Option<Vec<HeaderValue>> {
    let input = decode(body)?;
    let (_, envelope) = PhpParser::parse(&input)?;
    let stamps = envelope.field("stamps")?.field(&format!("{STAMP_NAMESPACE}{class}"));
    let stamps = stamps.into_iter().flat_map(|stamps| &stamps.fields);
    Some(stamps.filter_map(|stamp| stamp.field(property)?.to_header()).collect())
}

/// The application's message, which a failure does not change. `None` if the body is not a valid envelope.
pub fn application_message(body: &[u8]) -> Option<Vec<u8>> {
    let input = decode(body)?;
    let (_, envelope) = PhpParser::parse(&input)?;
    Some(input[envelope.field("message")?.bytes.clone()].to_vec())
}

/// The body without the stamps of a class. `None` if the body is invalid, or if removing them could break PHP's
/// references.
pub fn without_stamps(body: &[u8], class: &str) -> Option<Vec<u8>> {
    let input = decode(body)?;
    let (parser, envelope) = PhpParser::parse(&input)?;
    let stamps = envelope.field("stamps").filter(|stamps| stamps.kind == b'a')?;
    let Some(removed) = stamps.field(&format!("{STAMP_NAMESPACE}{class}")) else {
        return Some(body.to_vec());
    };
    if parser.hides_references || parser.hides_values && !parser.references.is_empty() {
        return None;
    }
    let mut edits = vec![
        (stamps.count.clone(), (stamps.fields.len() - 1).to_string()),
        (removed.bytes.clone(), String::new()),
    ];
    for (digits, number) in
        parser.references.iter().filter(|(digits, _)| !removed.bytes.contains(&digits.start))
    {
        if removed.numbers.contains(number) {
            return None;
        } else if *number >= removed.numbers.end {
            edits.push((digits.clone(), (number - removed.numbers.len()).to_string()));
        }
    }
    edits.sort_by_key(|(range, _)| range.start);
    let mut output = Vec::with_capacity(input.len());
    let mut position = 0;
    for (range, text) in edits {
        output.extend_from_slice(&input[position..range.start]);
        output.extend(text.bytes());
        position = range.end;
    }
    output.extend_from_slice(&input[position..]);
    Some(if body.starts_with(START) { output } else { STANDARD.encode(output).into_bytes() })
}

#[derive(Default)]
struct PhpValue<'a> {
    /// The letter of its type.
    kind: u8,
    /// Its key in its parent, escaped.
    key: &'a [u8],
    /// The digits of a number, or an escaped string.
    text: &'a [u8],
    fields: Vec<Self>,
    /// The position of the number of fields.
    count: Range<usize>,
    /// The position of the key and the value.
    bytes: Range<usize>,
    /// PHP numbers all values from 1, and writes a repeated object as a reference to its number.
    numbers: Range<usize>,
}

impl PhpValue<'_> {
    /// The key of a private property begins with its class between two zero bytes.
    fn field(&self, name: &str) -> Option<&Self> {
        let is_scope = |before: &[u8]| before.is_empty() || before.ends_with(br"\0");
        self.fields.iter().find(|field| field.key.strip_suffix(name.as_bytes()).is_some_and(is_scope))
    }

    /// An integer, a string, or a date in UTC or with an offset.
    fn to_header(&self) -> Option<HeaderValue> {
        match self.kind {
            b'i' => str::from_utf8(self.text).ok()?.parse().ok().map(HeaderValue::I64),
            b's' => {
                let mut bytes = self.text.iter().copied();
                let unescaped = std::iter::from_fn(|| match bytes.next()? {
                    b'\\' => bytes.next().map(|byte| if byte == b'0' { 0 } else { byte }),
                    byte => Some(byte),
                });
                Some(HeaderValue::Text(unescaped.collect()))
            }
            _ => {
                let date = self.field("date")?.text;
                let zone = self.field("timezone")?.text;
                Some(HeaderValue::Text([date, if zone == b"UTC" { b"Z" } else { zone }].concat()))
            }
        }
    }
}

#[derive(Default)]
struct PhpParser<'a> {
    input: &'a [u8],
    position: usize,
    values: usize,
    kept: usize,
    /// The position and the value of the number in each reference.
    references: Vec<(Range<usize>, usize)>,
    /// Whether an object has a custom serialization format, which can contain numbered values.
    hides_values: bool,
    /// Whether such an object seems to contain a reference.
    hides_references: bool,
}

impl<'a> PhpParser<'a> {
    fn parse(input: &'a [u8]) -> Option<(Self, PhpValue<'a>)> {
        let mut parser = Self { input, ..Self::default() };
        let value = parser.read_value(0)?;
        (parser.position == input.len()).then_some((parser, value))
    }

    fn skip(&mut self, expected: &[u8]) -> Option<()> {
        self.input.get(self.position..)?.starts_with(expected).then(|| self.position += expected.len())
    }

    /// Reads a colon, and the bytes before the next separator.
    fn read_word(&mut self) -> Option<Range<usize>> {
        self.skip(b":")?;
        let start = self.position;
        self.position += self.input[start..].iter().position(|byte| matches!(byte, b':' | b';'))?;
        Some(start..self.position)
    }

    fn read_number(&mut self) -> Option<(Range<usize>, usize)> {
        let digits = self.read_word()?;
        Some((digits.clone(), str::from_utf8(&self.input[digits]).ok()?.parse().ok()?))
    }

    /// Reads a length, which counts unescaped bytes, and a string between two delimiters.
    fn read_string(&mut self, open: &[u8], close: &[u8]) -> Option<&'a [u8]> {
        let (_, length) = self.read_number()?;
        self.skip(open)?;
        let start = self.position;
        for _ in 0..length {
            self.position += 1 + usize::from(*self.input.get(self.position)? == b'\\');
        }
        let text = self.input.get(start..self.position)?;
        self.skip(close).map(|()| text)
    }

    fn read_kind(&mut self) -> Option<u8> {
        self.position += 1;
        self.input.get(self.position - 1).copied()
    }

    fn read_scalar(&mut self, kind: u8) -> Option<&'a [u8]> {
        let input = self.input;
        let text = match kind {
            b'N' => &[],
            b'b' | b'i' | b'd' => &input[self.read_word()?],
            b's' | b'E' => self.read_string(br#":\""#, br#"\""#)?,
            _ => return None,
        };
        self.skip(b";").map(|()| text)
    }

    fn read_value(&mut self, depth: usize) -> Option<PhpValue<'a>> {
        if depth > MAX_DEPTH || self.kept + self.references.len() > MAX_KEPT_VALUES {
            return None;
        }
        let kind = self.read_kind()?;
        let first = self.values + 1;
        let mut value = PhpValue { kind, ..PhpValue::default() };
        // A reference to a variable has no number of its own, unlike a repeated object.
        self.values += usize::from(kind != b'R');
        if matches!(kind, b'O' | b'C') {
            self.read_string(br#":\""#, br#"\""#)?;
        }
        match kind {
            b'a' | b'O' => self.read_fields(&mut value, depth)?,
            b'r' | b'R' => {
                let reference = self.read_number()?;
                self.references.push(reference);
                self.skip(b";")?;
            }
            b'C' => {
                let content = self.read_string(b":{", b"}")?;
                self.hides_values = true;
                self.hides_references |=
                    content.windows(3).any(|part| matches!(part, [b'r' | b'R', b':', b'1'..=b'9']));
            }
            _ => value.text = self.read_scalar(kind)?,
        }
        value.numbers = first..self.values + 1;
        Some(value)
    }

    fn read_fields(&mut self, parent: &mut PhpValue<'a>, depth: usize) -> Option<()> {
        let (digits, count) = self.read_number()?;
        parent.count = digits;
        self.skip(b":{")?;
        for _ in 0..count {
            let start = self.position;
            let kind = self.read_kind()?;
            let key = self.read_scalar(kind)?;
            // The application's message is only validated.
            let is_message = depth == 0 && !key.ends_with(b"stamps");
            let value = self.read_value(if is_message { KEPT_DEPTH } else { depth + 1 })?;
            if depth < KEPT_DEPTH {
                self.kept += 1;
                parent.fields.push(PhpValue { key, bytes: start..self.position, ..value });
            }
        }
        self.skip(b"}")
    }
}
