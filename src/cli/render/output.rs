//! The output formats of commands that read.

use std::io;
use std::path::PathBuf;

use clap::ValueEnum;
use serde::Serialize;

use crate::cli::{CommandOutcome, fail, print};

/// Why the result of a command can't be encoded or written.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum OutputError {
    #[error("standard output can't be written: {0}")]
    StandardOutput(#[source] io::Error),
    #[error("the resource can't be written: {0}")]
    Resource(#[source] serde_json::Error),
    #[error("the result can't be written: {0}")]
    Json(#[source] serde_json::Error),
    #[error("the result can't be written: {0}")]
    Yaml(#[source] serde_yaml::Error),
    #[error("the CRDs can't be written as YAML: {0}")]
    Crds(#[source] serde_yaml::Error),
    #[error(transparent)]
    CompletionScript(io::Error),
    #[error("{} can't be created: {source}", .path.display())]
    Directory { path: PathBuf, source: io::Error },
    #[error("{} can't be written: {source}", .path.display())]
    File { path: PathBuf, source: io::Error },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(in crate::cli) enum OutputFormat {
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
    pub(in crate::cli) fn print_resource(self, resource: &impl Serialize, text: &str) -> CommandOutcome {
        if self == Self::Text {
            return print(text);
        }
        // Converted to JSON first, because the YAML serializer writes enums as tags.
        match serde_json::to_value(resource) {
            Ok(value) => self.print(&value, text),
            Err(error) => fail(OutputError::Resource(error)),
        }
    }

    /// Prints a value, or its text.
    pub(in crate::cli) fn print(self, value: &impl Serialize, text: &str) -> CommandOutcome {
        match self {
            Self::Text => print(text),
            Self::Json => print_json(value),
            Self::Yaml => print_encoded(serde_yaml::to_string(value).map_err(OutputError::Yaml)),
        }
    }
}

/// Prints a value as JSON.
pub(in crate::cli) fn print_json(value: &impl Serialize) -> CommandOutcome {
    print_encoded(serde_json::to_string_pretty(value).map(|json| json + "\n").map_err(OutputError::Json))
}

fn print_encoded(text: Result<String, OutputError>) -> CommandOutcome {
    match text {
        Ok(text) => print(&text),
        Err(error) => fail(error),
    }
}
