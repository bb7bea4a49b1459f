//! The output formats of commands that read.

use std::fmt::Display;

use clap::ValueEnum;
use serde::Serialize;

use super::{CommandOutcome, fail, print};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum OutputFormat {
    /// Plain text.
    #[default]
    Text,
    /// JSON, for scripts.
    Json,
    /// YAML, with the same fields as JSON.
    Yaml,
}

impl OutputFormat {
    /// Prints a resource in the form that the API server accepts, or its text.
    pub(super) fn print_resource(self, resource: &impl Serialize, text: &str) -> CommandOutcome {
        if self == Self::Text {
            return print(text);
        }
        // Converted to JSON first, because the YAML serializer writes enums as tags.
        match serde_json::to_value(resource) {
            Ok(value) => self.print(&value, text),
            Err(error) => fail(format!("the resource can't be written: {error}")),
        }
    }

    /// Prints a value, or its text.
    pub(super) fn print(self, value: &impl Serialize, text: &str) -> CommandOutcome {
        match self {
            Self::Text => print(text),
            Self::Json => print_json(value),
            Self::Yaml => print_encoded(serde_yaml::to_string(value)),
        }
    }
}

/// Prints a value as JSON.
pub(super) fn print_json(value: &impl Serialize) -> CommandOutcome {
    print_encoded(serde_json::to_string_pretty(value).map(|json| json + "\n"))
}

fn print_encoded(text: Result<String, impl Display>) -> CommandOutcome {
    match text {
        Ok(text) => print(&text),
        Err(error) => fail(format!("the result can't be written: {error}")),
    }
}
