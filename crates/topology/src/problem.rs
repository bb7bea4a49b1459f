//! Validation errors of a specification, collected so that all are reported at once.

use std::fmt;

/// An invalid field of a spec, and what to write instead.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    /// Path of the field below `spec`.
    pub field: String,
    /// What is wrong, and what to write instead.
    pub message: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "spec.{}: {}", self.field, self.message)
    }
}

/// The problems found so far.
#[derive(Default)]
pub(crate) struct Problems(pub(crate) Vec<Problem>);

impl Problems {
    pub(crate) fn add(&mut self, field: &str, message: impl Into<String>) {
        self.0.push(Problem { field: field.to_owned(), message: message.into() });
    }

    pub(crate) fn check_range(&mut self, field: &str, value: Option<i64>, low: i64, high: i64, unit: &str) {
        if let Some(value) = value
            && !(low..=high).contains(&value)
        {
            self.add(field, format!("{value} {unit} is out of range: write {low} to {high}"));
        }
    }
}
