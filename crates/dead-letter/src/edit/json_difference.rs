//! Compares two JSON documents. Values stay unparsed, because parsing them would round large numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::de::{self, Deserializer as _, MapAccess, Visitor};
use serde_json::json;
use serde_json::value::RawValue;

/// Deeper values are compared as a whole. Each level parses its text again.
const MAX_DEPTH: usize = 32;

/// A value that is added, replaced or removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonDifference {
    /// A JSON Pointer.
    pub path: String,
    pub before: Option<String>,
    pub after: Option<String>,
}

/// The differences, in an order in which a patch can apply them. White space, escapes and the order of keys don't count.
pub fn differences(before: &[u8], after: &[u8]) -> serde_json::Result<Vec<JsonDifference>> {
    let parse = |text: &[u8]| {
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        RawValue::from_string(compact(serde_json::from_slice::<&RawValue>(text)?.get()))
    };
    let mut found = Vec::new();
    compare(String::new(), Some(&parse(before)?), Some(&parse(after)?), &mut found);
    Ok(found)
}

/// A JSON Patch. It has no `test` operations, which would reveal the old values to all readers of a replay.
pub fn to_patch(differences: &[JsonDifference]) -> String {
    let operations = differences.iter().map(|JsonDifference { path, before, after }| {
        let path = json!(path);
        let name = if before.is_some() { "replace" } else { "add" };
        match after {
            Some(value) => format!(r#"{{"op":"{name}","path":{path},"value":{value}}}"#),
            None => format!(r#"{{"op":"remove","path":{path}}}"#),
        }
    });
    format!("[{}]", Vec::from_iter(operations).join(","))
}

/// Valid JSON without the white space between its tokens.
pub fn compact(json: &str) -> String {
    let mut is_string = false;
    let mut is_escaped = false;
    let is_kept = |letter: &char| {
        is_string ^= *letter == '"' && !is_escaped;
        is_escaped = *letter == '\\' && !is_escaped;
        is_string || !letter.is_ascii_whitespace()
    };
    json.chars().filter(is_kept).collect()
}

fn compare(
    path: String,
    before: Option<&RawValue>,
    after: Option<&RawValue>,
    found: &mut Vec<JsonDifference>,
) {
    let before = before.map(RawValue::get);
    let after = after.map(RawValue::get);
    if before == after {
        return;
    }
    if let (Some(before), Some(after)) = (before, after)
        && path.matches('/').count() < MAX_DEPTH
    {
        let members = |text| serde_json::Deserializer::from_str(text).deserialize_map(UniqueMembers);
        if let [Ok(old), Ok(new)] = [before, after].map(members) {
            for key in BTreeSet::from_iter(old.keys().chain(new.keys())) {
                let path = format!("{path}/{}", key.replace('~', "~0").replace('/', "~1"));
                compare(path, old.get(key).copied(), new.get(key).copied(), found);
            }
            return;
        }
        if let [Ok(old), Ok(new)] = [before, after].map(serde_json::from_str::<Vec<&RawValue>>) {
            return compare_items(&path, &old, &new, found);
        }
        if matches!([before, after].map(serde_json::from_str::<String>), [Ok(old), Ok(new)] if old == new) {
            return;
        }
    }
    found.push(JsonDifference { path, before: before.map(str::to_owned), after: after.map(str::to_owned) });
}

/// Skips the common end, so that one inserted or removed item is one difference.
fn compare_items(path: &str, old: &[&RawValue], new: &[&RawValue], found: &mut Vec<JsonDifference>) {
    let common =
        old.iter().rev().zip(new.iter().rev()).take_while(|(old, new)| old.get() == new.get()).count();
    let old = &old[..old.len() - common];
    let new = &new[..new.len() - common];
    for index in (0..new.len()).chain((new.len()..old.len()).rev()) {
        compare(format!("{path}/{index}"), old.get(index).copied(), new.get(index).copied(), found);
    }
}

/// Refuses an object with a repeated key, because no path can name one of its two values.
struct UniqueMembers;

impl<'a> Visitor<'a> for UniqueMembers {
    type Value = BTreeMap<String, &'a RawValue>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut object: A) -> Result<Self::Value, A::Error> {
        let mut members = BTreeMap::new();
        while let Some((key, value)) = object.next_entry()? {
            if members.insert(key, value).is_some() {
                return Err(de::Error::custom("a key is repeated"));
            }
        }
        Ok(members)
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;
    use rstest::rstest;
    use serde_json::Value;

    use super::*;

    fn patch(before: &str, after: &str) -> String {
        to_patch(&differences(before.as_bytes(), after.as_bytes()).unwrap())
    }

    #[rstest]
    #[case(r#"{"a":1e999,"b":"\u6771"}"#, "{\r\n \"b\": \"東\", \"a\": 1e999 }", "[]")]
    #[case("\u{feff}[1]", "\u{feff}[2]", r#"[{"op":"replace","path":"/0","value":2}]"#)]
    #[case(
        "[123456789012345678901234567890]",
        "[123456789012345678901234567891]",
        r#"[{"op":"replace","path":"/0","value":123456789012345678901234567891}]"#
    )]
    #[case("[1,2,3,4]", "[1,3,4]", r#"[{"op":"remove","path":"/1"}]"#)]
    #[case("{}", r#"{"a/~": [ 1.10 ]}"#, r#"[{"op":"add","path":"/a~1~0","value":[1.10]}]"#)]
    #[case(r#"{"a":1,"a":2}"#, r#"{"a":3,"a":2}"#, r#"[{"op":"replace","path":"","value":{"a":3,"a":2}}]"#)]
    fn patch_has_only_the_changed_values_with_all_digits(
        #[case] before: &str,
        #[case] after: &str,
        #[case] wanted: &str,
    ) {
        assert_eq!(patch(before, after), wanted);
    }

    #[test]
    fn deep_nesting_does_not_overflow_the_stack() {
        let nested = |value| format!("{}{value}{}", "[".repeat(20_000), "]".repeat(20_000));
        assert!(patch(&nested(1), &nested(2)).contains(&format!("\"{}\"", "/0".repeat(MAX_DEPTH))));
    }

    fn documents() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![(0..2).prop_map(Value::from), r#"[ "\\]{0,3}"#.prop_map(Value::from)];
        leaf.prop_recursive(3, 30, 5, |inner| {
            prop_oneof![
                vec(inner.clone(), 0..5).prop_map(Value::from),
                btree_map("[a/~]?", inner, 0..4).prop_map(|members| json!(members)),
            ]
        })
    }

    proptest! {
        #[test]
        fn patch_turns_one_document_into_the_other(mut before in documents(), after in documents()) {
            let patch: json_patch::Patch = serde_json::from_str(&patch(&before.to_string(), &format!("{after:#}")))?;
            json_patch::patch(&mut before, &patch)?;
            prop_assert_eq!(before, after);
        }
    }
}
