//! Parses YAML as kubectl does: `yes` is true, and 010 is 8. A duplicate key is an error.
//!
//! Each document becomes JSON for the schema check, together with the line number of every value.

use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Number, Value};
use serde_saphyr::{Error, MessageFormatter as _, Options, Spanned, UserMessageFormatter};

/// The parser's limit on the values and documents of one file. It is high because the file's size is already limited.
const MOST_VALUES: usize = 16_000_000;

/// The maximum number of values that aliases may add to a document. A file may have this many values in addition to one
/// for each of its bytes.
const MOST_REPEATED: usize = 100_000;

/// Why a document can't be read.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::cli) struct YamlError {
    /// The line, counted from 1.
    pub(in crate::cli) line: Option<usize>,
    pub(in crate::cli) message: String,
}

/// A document that is not empty.
#[derive(Debug)]
pub(in crate::cli) struct YamlDocument {
    /// The document's number in the file, starting at 1.
    pub(in crate::cli) number: usize,
    /// Its content, with the lines of the values in it.
    pub(in crate::cli) content: Result<(Value, Lines), YamlError>,
}

/// One segment of the path to a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Segment {
    Key(String),
    Index(usize),
}

/// Shows a path as `spec.retry.delays[2]`.
pub(in crate::cli) fn show(path: &[Segment]) -> String {
    let mut text = String::new();
    for segment in path {
        match segment {
            Segment::Index(index) => text.push_str(&format!("[{index}]")),
            Segment::Key(key) if text.is_empty() => text.push_str(key),
            Segment::Key(key) => text.push_str(&format!(".{key}")),
        }
    }
    text
}

/// Parses a path in the format of [`show`].
pub(in crate::cli) fn path(text: &str) -> Vec<Segment> {
    let mut path = Vec::new();
    for part in text.split('.') {
        let mut pieces = part.split('[');
        path.extend(pieces.next().filter(|key| !key.is_empty()).map(|key| Segment::Key(key.to_owned())));
        path.extend(pieces.filter_map(|index| index.trim_end_matches(']').parse().ok()).map(Segment::Index));
    }
    path
}

/// The non-empty documents of a stream. Stops at a syntax error: the parser would continue, but the text that follows
/// may belong to the invalid document.
pub(in crate::cli) fn documents(text: &str) -> Vec<YamlDocument> {
    let mut bytes = text.as_bytes();
    let numbers = DocumentNumbers::new(text);
    let mut documents = Vec::new();
    let mut values = 0;
    for read in serde_saphyr::read_with_options::<_, Spanned<Node>>(&mut bytes, options()) {
        let (line, content) = match read {
            Ok(Spanned { value, referenced, .. }) => {
                let Node { value, parts } = value;
                let line = line_number(referenced.line());
                values += count_values(&value);
                let fits = values <= text.len() + MOST_REPEATED;
                (
                    Some(line),
                    if fits { Ok((value, Lines { line, parts })) } else { Err(too_many_aliases(Some(line))) },
                )
            }
            Err(error) => {
                let error = yaml_error(&error);
                (error.line, Err(error))
            }
        };
        let is_broken = content.is_err();
        documents.push(YamlDocument { number: numbers.at(line), content });
        if is_broken {
            break;
        }
    }
    documents
}

fn options() -> Options {
    serde_saphyr::options! {
        with_snippet: false,
        legacy_octal_numbers: true,
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: MOST_REPEATED },
        budget: serde_saphyr::budget! {
            max_events: MOST_VALUES,
            max_nodes: MOST_VALUES,
            max_documents: MOST_VALUES,
            max_aliases: MOST_VALUES,
            max_anchors: MOST_VALUES,
            max_merge_keys: MOST_VALUES,
            enforce_alias_anchor_ratio: false,
        },
    }
}

fn yaml_error(error: &Error) -> YamlError {
    let error = error.original_error();
    let line = error.location().map(|location| line_number(location.line()));
    if matches!(error, Error::AliasReplayLimitExceeded { .. }) {
        return too_many_aliases(line);
    }
    YamlError { line, message: UserMessageFormatter.format_message(error).into_owned() }
}

fn too_many_aliases(line: Option<usize>) -> YamlError {
    YamlError {
        line,
        message: format!("aliases repeat more than {MOST_REPEATED} values: use fewer, or split the file"),
    }
}

/// Counts the values in `value`. A long string counts as the number of values that would take the same memory.
fn count_values(value: &Value) -> usize {
    const BYTES_PER_VALUE: usize = 128;
    1 + match value {
        Value::String(text) => text.len() / BYTES_PER_VALUE,
        Value::Array(values) => values.iter().map(count_values).sum(),
        Value::Object(map) => {
            map.iter().map(|(key, value)| key.len() / BYTES_PER_VALUE + count_values(value)).sum()
        }
        _ => 0,
    }
}

fn line_number(line: u64) -> usize {
    usize::try_from(line).unwrap_or(usize::MAX)
}

/// Maps lines to document numbers, because the parser skips empty documents.
struct DocumentNumbers {
    /// The lines that separate documents.
    separators: Vec<usize>,
    /// Whether the first document begins without a separator.
    is_first_bare: bool,
}

impl DocumentNumbers {
    fn new(text: &str) -> Self {
        let is_separator = |line: &str| {
            line.strip_prefix("---").is_some_and(|rest| rest.trim_start() != rest || rest.is_empty())
        };
        let lines = || text.lines().enumerate();
        let separators = lines().filter(|(_, line)| is_separator(line)).map(|(index, _)| index + 1).collect();
        let is_content = |line: &str| !line.trim().is_empty() && !line.trim_start().starts_with(['#', '%']);
        let first = lines().find(|(_, line)| is_content(line));
        Self { separators, is_first_bare: first.is_none_or(|(_, line)| !is_separator(line)) }
    }

    fn at(&self, line: Option<usize>) -> usize {
        let before = self.separators.partition_point(|separator| line.is_none_or(|line| *separator <= line));
        (before + usize::from(self.is_first_bare)).max(1)
    }
}

/// The line numbers of a value and of its nested values.
#[derive(Debug)]
pub(in crate::cli) struct Lines {
    line: usize,
    parts: Vec<(Segment, Lines)>,
}

impl Lines {
    /// The line of the value at `path`, or of its nearest existing ancestor.
    pub(in crate::cli) fn of(&self, path: &[Segment]) -> Option<usize> {
        let mut here = self;
        for (index, segment) in path.iter().enumerate() {
            match here.part(segment) {
                Some(part) => here = part,
                None => return (index > 0).then_some(here.line),
            }
        }
        Some(here.line)
    }

    /// The lines of a part of the value.
    pub(in crate::cli) fn part(&self, segment: &Segment) -> Option<&Self> {
        let first = if let Segment::Index(index) = segment { *index } else { 0 };
        self.parts.iter().skip(first).find(|(known, _)| known == segment).map(|(_, lines)| lines)
    }
}

/// A value with the lines of its parts.
#[derive(Debug)]
struct Node {
    value: Value,
    parts: Vec<(Segment, Lines)>,
}

impl From<Value> for Node {
    fn from(value: Value) -> Self {
        Self { value, parts: Vec::new() }
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NodeVisitor)
    }
}

struct NodeVisitor;

impl<'de> Visitor<'de> for NodeVisitor {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("text, a number, true, false, a list or a map")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Node, E> {
        Ok(Value::Bool(value).into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Node, E> {
        Ok(Value::from(value).into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Node, E> {
        Ok(Value::from(value).into())
    }

    fn visit_f64<E: serde::de::Error>(self, value: f64) -> Result<Node, E> {
        // kubectl writes 1e3 and 1.0 as integers.
        let number = value.to_string().parse::<i64>().map(Number::from).ok();
        let number = number.or_else(|| Number::from_f64(value));
        let number = number.ok_or_else(|| E::custom("infinite or no number at all"))?;
        Ok(Value::Number(number).into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Node, E> {
        Ok(Value::from(value).into())
    }

    fn visit_unit<E>(self) -> Result<Node, E> {
        Ok(Value::Null.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Node, A::Error> {
        let mut values = Vec::new();
        let mut parts = Vec::new();
        while let Some(Spanned { value: node, referenced, .. }) = list.next_element::<Spanned<Node>>()? {
            let lines = Lines { line: line_number(referenced.line()), parts: node.parts };
            parts.push((Segment::Index(values.len()), lines));
            values.push(node.value);
        }
        Ok(Node { value: Value::Array(values), parts })
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Node, A::Error> {
        let mut map = Map::new();
        let mut parts = Vec::new();
        while let Some(Spanned { value: key, referenced, .. }) = entries.next_key::<Spanned<String>>()? {
            let node: Node = entries.next_value()?;
            // The key's line is more useful than the line on which its value begins.
            let lines = Lines { line: line_number(referenced.line()), parts: node.parts };
            parts.push((Segment::Key(key.clone()), lines));
            map.insert(key, node.value);
        }
        Ok(Node { value: Value::Object(map), parts })
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use serde_json::json;

    use super::*;

    fn read(text: &str) -> Vec<(usize, Result<Value, YamlError>)> {
        let content = |document: YamlDocument| (document.number, document.content.map(|(value, _)| value));
        documents(text).into_iter().map(content).collect()
    }

    fn lines(text: &str) -> Lines {
        documents(text).pop().unwrap().content.unwrap().1
    }

    #[test]
    fn documents_become_json_and_numbering_includes_empty_documents() {
        assert_eq!(
            read("a: 1\nb: [yes, x, 1.5]\n---\n# nothing\n---\n- ~\n"),
            [(1, Ok(json!({"a": 1, "b": [true, "x", 1.5]}))), (3, Ok(json!([null])))]
        );
        assert_eq!(read("# of a chart\n---\na: 1\n--- # next\nb: 2\n")[1], (2, Ok(json!({"b": 2}))));
    }

    #[test]
    fn scalars_are_parsed_as_kubectl_parses_them() {
        let text =
            "[y, yes, On, no, ~, 010, 0o14, 0x10, 1_000, 1e3, 1.0, .5, 1:30, 2024-01-01, 'yes', &a b, *a]";
        let wanted = json!([
            true,
            true,
            true,
            false,
            null,
            8,
            12,
            16,
            1000,
            1000,
            1,
            0.5,
            "1:30",
            "2024-01-01",
            "yes",
            "b",
            "b"
        ]);
        assert_eq!(read(text), [(1, Ok(wanted))]);
        assert_eq!(read("1: x\n<<: {z: 2}\n"), [(1, Ok(json!({"1": "x", "z": 2})))]);
    }

    #[test]
    fn syntax_error_ends_the_stream() {
        for (text, document, line) in
            [("a: 1\n\tb: 2\n", 1, 1), ("a: {b\n", 1, 1), ("a: 1\n---\n]\n---\nb: 2\n", 2, 3)]
        {
            let (number, content) = read(text).pop().unwrap();
            assert_eq!((number, content.unwrap_err().line), (document, Some(line)), "{text:?}");
        }
    }

    #[test]
    fn duplicate_key_is_reported_at_its_second_occurrence() {
        let (_, content) = read("a:\n  b: 1\n  c: 2\n  b: 1\n").remove(0);
        let error = content.unwrap_err();
        assert_eq!(error.line, Some(4));
        assert!(error.message.contains("duplicate mapping key `b`"), "{error:?}");
    }

    #[test]
    fn aliases_that_grow_past_the_limit_are_refused() {
        let grown: String = (1..10)
            .map(|level| format!("l{level}: &l{level} [{}]\n", format!("*l{}, ", level - 1).repeat(9)))
            .collect();
        let (_, content) = read(&format!("l0: &l0 [x, x]\n{grown}")).remove(0);
        assert!(content.is_err());
        let wide =
            |values: usize| format!("---\na: &a [{}]\nb: [{}]\n", "x, ".repeat(values), "*a, ".repeat(90));
        assert!(read(&wide(500))[0].1.is_ok());
        for text in [wide(2_000), wide(500).repeat(3)] {
            let error = read(&text).pop().unwrap().1.unwrap_err();
            assert!(error.message.starts_with("aliases repeat more than"), "{error:?}");
        }
    }

    #[test]
    fn many_aliases_of_one_small_anchor_are_accepted() {
        let text = format!("a: &a {{name: x}}\nb: [{}]\n", "*a, ".repeat(2_000));
        assert_eq!(read(&text).iter().map(|(_, content)| content.is_ok()).collect::<Vec<_>>(), [true]);
    }

    #[test]
    fn path_survives_parsing_and_formatting() {
        for text in ["spec", "spec.retry.delays[2]", "a[0][1].b"] {
            assert_eq!(show(&path(text)), text);
        }
    }

    #[test]
    fn the_line_of_a_value_is_that_of_its_key() {
        let lines = lines("x: 1\n---\nspec:\n  list:\n    - a\n    - b: 1\n  map:\n    key: v\n");
        for (place, line) in
            [("spec", 3), ("spec.list", 4), ("spec.list[1]", 6), ("spec.list[1].b", 6), ("spec.map.key", 8)]
        {
            assert_eq!(lines.of(&path(place)), Some(line), "{place}");
        }
    }

    #[test]
    fn missing_path_gets_the_line_of_its_nearest_ancestor() {
        let lines = lines("spec:\n  map:\n    key: v\n");
        assert_eq!(lines.of(&path("spec.map.other")), Some(2));
        assert_eq!(lines.of(&path("nothing")), None);
    }
}
