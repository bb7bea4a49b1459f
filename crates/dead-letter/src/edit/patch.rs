//! JSON Patch (RFC 6902) on the text of a document. Libraries patch a parsed tree, which rounds large numbers and
//! loses white space and escapes.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::EditFailure;
use crate::message::body::MAX_DECODED_BYTES;

/// Bounds the cost of a patch: each path segment of each operation parses a part of the body again.
pub(super) const MAX_OPERATIONS: usize = 100;
pub(super) const MAX_SEGMENTS: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonPatch(pub(super) Vec<(Vec<String>, PatchOperation)>);

/// An operation, with its value as JSON text or with the segments of `from`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PatchOperation {
    Add(String),
    Remove,
    Replace(String),
    Move(Vec<String>),
    Copy(Vec<String>),
    Test(String),
}

/// RFC 6902 requires that other members are ignored. A misspelt member is still an error, because none is optional.
#[derive(Deserialize)]
#[serde(expecting = "an operation")]
struct WrittenOperation {
    op: String,
    path: String,
    from: Option<String>,
    #[serde(default, deserialize_with = "including_null")]
    value: Option<String>,
}

fn including_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    <&RawValue>::deserialize(deserializer).map(|value| Some(value.get().to_owned()))
}

const EXAMPLE: &str = r#"[{"op": "replace", "path": "/currency", "value": "EUR"}]"#;

/// Why a text is not a valid patch. The message continues a sentence that starts with the name of the field.
#[derive(Debug, thiserror::Error)]
pub enum JsonPatchError {
    #[error("is not a JSON Patch ({0}): write a list such as {EXAMPLE}")]
    Syntax(#[from] serde_json::Error),
    #[error("has {0} operations: write 1 to {MAX_OPERATIONS}")]
    OperationCount(usize),
    #[error("in operation {number}, {source}")]
    Operation { number: usize, source: PatchOperationError },
}

/// Why one operation of a patch is invalid.
#[derive(Debug, thiserror::Error)]
pub enum PatchOperationError {
    #[error("{0:?} is unknown: write add, remove, replace, move, copy or test")]
    UnknownOperation(String),
    #[error("{0} takes exactly path and value")]
    NeedsPathAndValue(String),
    #[error("{0} takes exactly from and path")]
    NeedsFromAndPath(String),
    #[error("remove takes only path: use test to check the value first")]
    NeedsOnlyPath,
    #[error("the whole body can't be removed: use replace")]
    RemovesBody,
    #[error("a value can't move into itself: use copy")]
    MovesIntoItself,
    #[error("{0:?} is not a JSON Pointer: write it as /items/0/price, with ~0 for ~ and ~1 for / in names")]
    InvalidPointer(String),
    #[error("a path has more than {MAX_SEGMENTS} segments: replace a value further up")]
    LongPath,
}

impl JsonPatch {
    pub fn parse(text: &str) -> Result<Self, JsonPatchError> {
        // Parsing a tree also limits the depth of values, and so the recursion of a test.
        let written = serde_json::from_str::<serde_json::Value>(text)
            .and_then(|_| serde_json::from_str::<Vec<WrittenOperation>>(text))?;
        if !(1..=MAX_OPERATIONS).contains(&written.len()) {
            return Err(JsonPatchError::OperationCount(written.len()));
        }
        let checked = written.into_iter().zip(1..).map(|(operation, number)| {
            operation.check().map_err(|source| JsonPatchError::Operation { number, source })
        });
        checked.collect::<Result<_, _>>().map(Self)
    }

    /// A measure of the cost of [`Self::apply`], for each byte of a body.
    pub fn segments(&self) -> usize {
        self.0.iter().map(|(path, _)| path.len() + 1).sum()
    }

    /// The path that an operation reads, for display. Operations count from 1.
    pub fn read_path(&self, number: u8) -> String {
        match self.0.get(usize::from(number).wrapping_sub(1)) {
            Some((_, PatchOperation::Move(path) | PatchOperation::Copy(path)) | (path, _)) => {
                format!("/{}", path.join("/"))
            }
            None => String::new(),
        }
    }

    pub fn apply(&self, body: &[u8]) -> Result<Vec<u8>, EditFailure> {
        if body.len() > MAX_DECODED_BYTES {
            return Err(EditFailure::TooLarge);
        }
        let mut document = JsonText::new(body).ok_or(EditFailure::NotJson)?;
        for ((path, operation), number) in self.0.iter().zip(1..) {
            document.apply(path, operation).map_err(|failure| failure(number))?;
            if document.0.len() > MAX_DECODED_BYTES {
                return Err(EditFailure::TooLarge);
            }
        }
        Ok(document.0.into_bytes())
    }
}

/// The JSON text of the value that a patch would find at a pointer.
pub(super) fn find_value(body: &[u8], pointer: &str) -> Option<String> {
    let document = JsonText::new(body)?;
    let range = document.find(&parse_pointer(pointer).ok()?).ok()?;
    Some(document.0[range].to_owned())
}

impl WrittenOperation {
    fn check(self) -> Result<(Vec<String>, PatchOperation), PatchOperationError> {
        let op = self.op.as_str();
        let path = parse_pointer(&self.path)?;
        let operation = match (op, self.value, self.from.as_deref().map(parse_pointer).transpose()?) {
            ("remove", ..) if path.is_empty() => Err(PatchOperationError::RemovesBody),
            ("move", _, Some(from)) if path.len() > from.len() && path.starts_with(&from) => {
                Err(PatchOperationError::MovesIntoItself)
            }
            ("add", Some(value), None) => Ok(PatchOperation::Add(value)),
            ("replace", Some(value), None) => Ok(PatchOperation::Replace(value)),
            ("test", Some(value), None) => Ok(PatchOperation::Test(value)),
            ("remove", None, None) => Ok(PatchOperation::Remove),
            ("move", None, Some(from)) => Ok(PatchOperation::Move(from)),
            ("copy", None, Some(from)) => Ok(PatchOperation::Copy(from)),
            ("add" | "replace" | "test", ..) => Err(PatchOperationError::NeedsPathAndValue(op.to_owned())),
            ("move" | "copy", ..) => Err(PatchOperationError::NeedsFromAndPath(op.to_owned())),
            ("remove", ..) => Err(PatchOperationError::NeedsOnlyPath),
            _ => Err(PatchOperationError::UnknownOperation(op.to_owned())),
        };
        Ok((path, operation?))
    }
}

fn parse_pointer(pointer: &str) -> Result<Vec<String>, PatchOperationError> {
    let mut segments = pointer.split('/');
    if segments.next() != Some("") || !pointer.split('~').skip(1).all(|rest| rest.starts_with(['0', '1'])) {
        return Err(PatchOperationError::InvalidPointer(pointer.to_owned()));
    }
    if segments.clone().count() > MAX_SEGMENTS {
        return Err(PatchOperationError::LongPath);
    }
    Ok(segments.map(|segment| segment.replace("~1", "/").replace("~0", "~")).collect())
}

/// The error takes the number of the operation.
pub(super) type OperationResult<T> = Result<T, fn(u8) -> EditFailure>;
const MISSING: fn(u8) -> EditFailure = EditFailure::MissingPath;

/// .NET starts UTF-8 with this character.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// Valid JSON. All positions are byte offsets.
pub(super) struct JsonText(pub(super) String);

/// A member of an object, or an item of a list.
struct JsonMember {
    /// The start of its name, or else of its value.
    start: usize,
    value: Range<usize>,
}

/// The position that the last segment of a path names.
struct JsonPlace {
    members: Vec<JsonMember>,
    /// The length of `members` for a new last member.
    index: usize,
    is_object: bool,
}

impl JsonText {
    pub(super) fn new(body: &[u8]) -> Option<Self> {
        let text = str::from_utf8(body).ok()?;
        serde_json::from_str::<&RawValue>(text.trim_start_matches(BYTE_ORDER_MARK)).ok()?;
        Some(Self(text.to_owned()))
    }

    pub(super) fn apply(&mut self, path: &[String], operation: &PatchOperation) -> OperationResult<()> {
        match operation {
            PatchOperation::Add(value) => self.add(path, value),
            PatchOperation::Remove => self.remove(path),
            PatchOperation::Replace(value) => self.replace(path, value),
            PatchOperation::Move(from) if from == path => self.find(from).map(drop),
            PatchOperation::Move(from) | PatchOperation::Copy(from) => {
                let value = self.0[self.find(from)?].to_owned();
                if matches!(operation, PatchOperation::Move(_)) {
                    self.remove(from)?;
                }
                self.add(path, &value)
            }
            PatchOperation::Test(value) if is_equal(value, &self.0[self.find(path)?]) => Ok(()),
            PatchOperation::Test(_) => Err(EditFailure::TestFailed),
        }
    }

    /// The next name or value; `None` at the end of its object or list.
    fn next_value(&self, position: usize) -> Option<Range<usize>> {
        let rest = self.0[position..].trim_start_matches([' ', '\t', '\r', '\n', ',', ':', BYTE_ORDER_MARK]);
        let value = <&RawValue>::deserialize(&mut serde_json::Deserializer::from_str(rest)).ok()?;
        let start = self.0.len() - rest.len();
        Some(start..start + value.get().len())
    }

    pub(super) fn find(&self, path: &[String]) -> OperationResult<Range<usize>> {
        path.iter().try_fold(self.next_value(0).ok_or(MISSING)?, |parent, segment| {
            let JsonPlace { members, index, .. } = self.place(parent.start, segment)?;
            members.get(index).map(|member| member.value.clone()).ok_or(MISSING)
        })
    }

    fn place(&self, parent: usize, segment: &str) -> OperationResult<JsonPlace> {
        let is_object = self.0[parent..].starts_with('{');
        if !is_object && !self.0[parent..].starts_with('[') {
            return Err(MISSING);
        }
        let mut members = Vec::new();
        let mut named = None;
        let mut position = parent + 1;
        while let Some(mut value) = self.next_value(position) {
            let start = value.start;
            if is_object {
                let name = serde_json::from_str::<String>(&self.0[value.clone()]);
                if name.is_ok_and(|name| name == segment) && named.replace(members.len()).is_some() {
                    return Err(EditFailure::DuplicateName);
                }
                value = self.next_value(value.end).ok_or(MISSING)?;
            }
            position = value.end;
            members.push(JsonMember { start, value });
        }
        let index = if is_object || segment == "-" {
            named.unwrap_or(members.len())
        } else {
            let is_valid = |index: &usize| *index <= members.len() && index.to_string() == segment;
            segment.parse().ok().filter(is_valid).ok_or(MISSING)?
        };
        Ok(JsonPlace { members, index, is_object })
    }

    fn replace(&mut self, path: &[String], value: &str) -> OperationResult<()> {
        self.find(path).map(|range| self.0.replace_range(range, value))
    }

    fn add(&mut self, path: &[String], value: &str) -> OperationResult<()> {
        let Some((segment, parent)) = path.split_last() else { return self.replace(path, value) };
        let parent = self.find(parent)?.start;
        let JsonPlace { members, index, is_object } = self.place(parent, segment)?;
        let name = if is_object { format!("{}:", serde_json::json!(segment)) } else { String::new() };
        match (members.get(index), members.last()) {
            (Some(member), _) if is_object => self.0.replace_range(member.value.clone(), value),
            (Some(next), _) => self.0.insert_str(next.start, &format!("{value},")),
            (None, Some(last)) => self.0.insert_str(last.value.end, &format!(",{name}{value}")),
            (None, None) => self.0.insert_str(parent + 1, &format!("{name}{value}")),
        }
        Ok(())
    }

    fn remove(&mut self, path: &[String]) -> OperationResult<()> {
        let (segment, parent) = path.split_last().ok_or(MISSING)?;
        let JsonPlace { members, index, .. } = self.place(self.find(parent)?.start, segment)?;
        let with_comma = match members.split_at(index) {
            (_, []) => return Err(MISSING),
            (_, [member, next, ..]) => member.start..next.start,
            ([.., previous], [member]) => previous.value.end..member.value.end,
            ([], [member]) => member.start..member.value.end,
        };
        self.0.replace_range(with_comma, "");
        Ok(())
    }
}

/// Compares two JSON values without rounding their numbers.
pub(super) fn is_equal<'a>(left: &'a str, right: &'a str) -> bool {
    fn parse<'a, T: Deserialize<'a>>(left: &'a str, right: &'a str) -> Option<(T, T)> {
        Some((serde_json::from_str(left).ok()?, serde_json::from_str(right).ok()?))
    }
    let are_equal = |(left, right): (&RawValue, &RawValue)| is_equal(left.get(), right.get());
    if let Some((left, right)) = parse::<BTreeMap<String, &RawValue>>(left, right) {
        left.keys().eq(right.keys()) && left.into_values().zip(right.into_values()).all(are_equal)
    } else if let Some((left, right)) = parse::<Vec<&RawValue>>(left, right) {
        left.len() == right.len() && left.into_iter().zip(right).all(are_equal)
    } else if let Some((left, right)) = parse::<String>(left, right) {
        left == right
    } else {
        left == right || to_decimal(left).is_some_and(|left| Some(left) == to_decimal(right))
    }
}

/// The sign, the significant digits and the exponent of a JSON number.
fn to_decimal(value: &str) -> Option<(bool, String, i64)> {
    let number = value.trim_start_matches('-');
    number.bytes().next().filter(u8::is_ascii_digit)?;
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = format!("{whole}{fraction}");
    let Some(zeros) = digits.find(|digit| digit != '0') else { return Some((false, String::new(), 0)) };
    let exponent = exponent.parse::<i64>().ok()?.checked_add(whole.len() as i64 - zeros as i64)?;
    Some((value.starts_with('-'), digits.trim_matches('0').to_owned(), exponent))
}
