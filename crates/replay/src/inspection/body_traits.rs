//! Traits: properties of JSON bodies that set some messages of a cause apart, such as a missing field.

mod statistics;
#[cfg(test)]
mod tests;

use std::fmt;
use std::str::FromStr;

use redrive_dead_letter::message::body::MAX_DECODED_BYTES;
use redrive_dead_letter::message::body_fields::{BodyField, FieldType, is_pointer, pointer_names};

pub use self::statistics::BodyStatistics;

/// A condition on one field of a body. Its string form is a token for URLs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BodyTrait {
    pointer: String,
    condition: FieldCondition,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum FieldCondition {
    HasType(FieldType),
    Equals(String),
}

/// A trait, and the exact number of messages that have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraitCount {
    pub body_trait: BodyTrait,
    pub count: u64,
}

impl BodyTrait {
    pub fn matches(&self, decoded_body: &[u8]) -> bool {
        let field = || BodyField::at(decoded_body, &self.pointer);
        decoded_body.len() <= MAX_DECODED_BYTES
            && match &self.condition {
                FieldCondition::HasType(wanted) => field().field_type() == *wanted,
                FieldCondition::Equals(wanted) => field().as_string().is_some_and(|text| text == *wanted),
            }
    }

    /// The equivalent of [`Self::matches`] for `select.expression`.
    pub fn expression(&self) -> String {
        let (function, wanted) = match &self.condition {
            FieldCondition::HasType(wanted) => ("bodyType", wanted.name()),
            FieldCondition::Equals(wanted) => ("bodyString", wanted.as_str()),
        };
        format!("{function}({}) == {}", cel_string(&self.pointer), cel_string(wanted))
    }
}

/// A literal without characters that a terminal or a shell's single quotes would change.
fn cel_string(text: &str) -> String {
    let escape = |letter: char| {
        let is_plain = letter.is_alphanumeric() || (' '..='~').contains(&letter) && !"\"'\\".contains(letter);
        if is_plain { letter.to_string() } else { format!("\\U{:08x}", u32::from(letter)) }
    };
    format!("\"{}\"", text.chars().map(escape).collect::<String>())
}

impl fmt::Display for BodyTrait {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The brackets protect spaces at the end of a name or value from trimming.
        match &self.condition {
            FieldCondition::HasType(wanted) => write!(formatter, "{}({})", wanted.name(), self.pointer),
            // No pointer contains `~=`.
            FieldCondition::Equals(wanted) => write!(formatter, "equals({}~={wanted})", self.pointer),
        }
    }
}

impl FromStr for BodyTrait {
    type Err = &'static str;

    fn from_str(token: &str) -> Result<Self, Self::Err> {
        let parse = || {
            let (pointer, condition) = match token.strip_suffix(')')?.split_once('(')? {
                ("equals", rest) => rest
                    .split_once("~=")
                    .map(|(pointer, text)| (pointer, FieldCondition::Equals(text.to_owned())))?,
                (name, pointer) => (
                    pointer,
                    FieldCondition::HasType(FieldType::ALL.into_iter().find(|one| one.name() == name)?),
                ),
            };
            is_pointer(pointer).then(|| Self { pointer: pointer.to_owned(), condition })
        };
        parse().ok_or("this is not a trait of a body: follow a link on the page of a cause")
    }
}

impl TraitCount {
    /// The words after the count, such as `lack currency`. They contain text from bodies.
    pub fn description(&self) -> String {
        let quote = |name: String| {
            let is_word = name.chars().all(|letter| letter.is_alphanumeric() || "_-$@".contains(letter));
            if is_word && !name.is_empty() { name } else { format!("{name:?}") }
        };
        let names: Vec<String> = pointer_names(&self.body_trait.pointer).map(quote).collect();
        let field = if names.is_empty() { "the whole body".to_owned() } else { names.join(".") };
        let [are, have, lack] =
            if self.count == 1 { ["is", "has", "lacks"] } else { ["are", "have", "lack"] };
        match &self.body_trait.condition {
            FieldCondition::Equals(text) => format!("{have} {field} = {text:?}"),
            FieldCondition::HasType(FieldType::Invalid) => format!("{are} not JSON"),
            FieldCondition::HasType(FieldType::Missing) => format!("{lack} {field}"),
            FieldCondition::HasType(FieldType::Null) => format!("{have} {field} = null"),
            FieldCondition::HasType(other) => {
                let article = if matches!(other, FieldType::Object | FieldType::Array) { "an" } else { "a" };
                format!("{have} {field} as {article} {}", other.name())
            }
        }
    }
}
