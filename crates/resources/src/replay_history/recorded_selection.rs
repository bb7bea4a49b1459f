//! A selection as a history and the log may keep it. As in audit records, it has no values from bodies, and none from
//! headers that the pipeline does not list.

use std::sync::LazyLock;

use redrive_replay::selection::Expression;
use regex::{Captures, Regex};
use serde_json::{Value, json};

use super::stored_size;
use crate::Selection;

const HIDDEN: &str = "…";
/// The maximum size of a selection as JSON.
const MAX_BYTES: usize = 2_048;

pub(super) fn of(select: &Selection, audit_headers: &[String]) -> Value {
    let mut select = select.clone();
    for (_, value) in select.headers.iter_mut().filter(|(name, _)| !audit_headers.contains(name)) {
        HIDDEN.clone_into(value);
    }
    select.expression = select.expression.map(hide_values);
    let mut recorded = json!(select);
    while stored_size(&recorded) > MAX_BYTES {
        let fields = recorded.as_object_mut().into_iter().flat_map(|fields| fields.values_mut());
        let Some(largest) = fields.max_by_key(|field| stored_size(field)) else { break };
        *largest = match largest {
            Value::Array(values) => json!(values.len()),
            Value::Object(values) => json!(values.len()),
            _ => json!(HIDDEN),
        };
    }
    recorded
}

/// Keeps the names and paths of an expression that reads headers or bodies.
fn hide_values(source: String) -> String {
    /// A comment, a string or a number, with any text before or after it that makes it a name.
    static LITERAL: LazyLock<Regex> = LazyLock::new(|| {
        let raw = r#"\b(?i:b?r)(?:""".*?"""|'''.*?'''|"[^"]*"|'[^']*')"#;
        let string = r#""""(?:\\.|[^\\])*?"""|'''(?:\\.|[^\\])*?'''|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'"#;
        let before = r"(?<before>\b(?:headers\[|body\[|bodyType\(|bodyString\())";
        let pattern = format!(
            r"(?s)(?<index>\w\[\d\d?\])|//[^\n]*|{before}?(?:{raw}|{string}|\b\d[\w.]*)(?<after>\s+in\s+headers\b)?"
        );
        Regex::new(&pattern).expect("the pattern of literals is valid")
    });
    let Ok(expression) = Expression::new(&source, true) else { return HIDDEN.to_owned() };
    if !expression.variables().body && !expression.variables().headers {
        return source;
    }
    let replace = |found: &Captures<'_>| {
        let is_type = Expression::is_type_name(found[0].trim_matches(['"', '\'']));
        let is_name = ["index", "before", "after"].iter().any(|group| found.name(group).is_some());
        if is_type || is_name { found[0].to_owned() } else { HIDDEN.to_owned() }
    };
    LITERAL.replace_all(&source, replace).into_owned()
}
