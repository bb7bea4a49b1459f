//! The file of `--framework-headers`, which has the same lines as a pipeline's spec.

use redrive_dead_letter::framework::{FrameworkTable, PayloadField};
use redrive_resources::FrameworkHeaders;

use crate::actions::input_file::{InputFileError, SizeLimit, read_text};
use crate::cli::manifest::yaml::{Segment, YamlDocument};
use crate::cli::manifest::{schema, yaml};
use crate::cli::render::escape::clean;

const FIELD: &str = "frameworkHeaders";
const SIZE_LIMIT: SizeLimit = SizeLimit { mebibytes: 1, explanation: "" };

#[derive(Clone, Debug)]
pub(in crate::cli) struct FrameworkFile {
    pub(in crate::cli) path: String,
    table: FrameworkTable,
}

#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum FrameworkFileError {
    #[error("name a file: standard input is needed for questions and passwords")]
    StandardInput,
    #[error("the file {0}")]
    Unreadable(#[from] InputFileError),
    #[error("write one YAML document with only this key:\n  {FIELD}:\n    errorMessage: HEADER")]
    OtherContent,
    #[error("line {}: {}", .line.unwrap_or(1), clean(.message))]
    Invalid { line: Option<usize>, message: String },
}

impl FrameworkFile {
    pub(in crate::cli) fn read(path: &str) -> Result<Self, FrameworkFileError> {
        if path == "-" {
            return Err(FrameworkFileError::StandardInput);
        }
        let table = parse(&read_text(path, SIZE_LIMIT)?)?;
        Ok(Self { path: path.to_owned(), table })
    }

    /// Without a file, the table has only the built-in rows.
    pub(in crate::cli) fn table(file: Option<&Self>) -> FrameworkTable {
        file.map(|file| file.table.clone()).unwrap_or_default()
    }
}

pub(in crate::cli) fn parse(text: &str) -> Result<FrameworkTable, FrameworkFileError> {
    let Ok([document]) = <[YamlDocument; 1]>::try_from(yaml::documents(text)) else {
        return Err(FrameworkFileError::OtherContent);
    };
    match document.content {
        Ok((root, lines)) => to_table(&root, &lines),
        Err(error) => Err(FrameworkFileError::Invalid { line: error.line, message: error.message }),
    }
}

fn to_table(root: &serde_json::Value, lines: &yaml::Lines) -> Result<FrameworkTable, FrameworkFileError> {
    let fields = root.as_object().filter(|fields| fields.len() == 1);
    let mut value =
        fields.and_then(|fields| fields.get(FIELD)).ok_or(FrameworkFileError::OtherContent)?.clone();
    let invalid = |path: &[Segment], message: &str| FrameworkFileError::Invalid {
        line: lines.of(path),
        message: format!("{}: {message}", yaml::show(path)),
    };
    let written = value.as_object_mut().and_then(|fields| fields.remove("payload"));
    let payload = written
        .as_ref()
        .and_then(|pointer| pointer.as_str())
        .filter(|text| PayloadField::parse(text).is_valid());
    if written.is_some() && payload.is_none() {
        return Err(invalid(
            &yaml::path("frameworkHeaders.payload"),
            "write a JSON Pointer, such as /event or base64:/event",
        ));
    }
    if let Some(mismatch) = schema::check_field(FIELD, &value).first() {
        return Err(invalid(&mismatch.path, &mismatch.message));
    }
    let headers: FrameworkHeaders =
        serde_json::from_value(value).map_err(|_| FrameworkFileError::OtherContent)?;
    let has_only_payload = payload.is_some() && headers == FrameworkHeaders::default();
    match headers.violations().first().filter(|_| !has_only_payload) {
        Some((path, message)) => Err(invalid(&yaml::path(path), message)),
        None => Ok(headers.to_table().with_payload(payload)),
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("", "only this key")]
    #[case("errorMessage: why", "only this key")]
    #[case("frameworkHeaders: {errorType: a}\nworkQueue: b", "only this key")]
    #[case("frameworkHeaders: {}", "no header is named")]
    #[case("frameworkHeaders:\n  errorMesage: why", "line 2: frameworkHeaders.errorMesage")]
    #[case("frameworkHeaders:\n  errorType: a\n  workQueue:", "line 3: frameworkHeaders.workQueue")]
    #[case("frameworkHeaders: {errorType: a, errorMessage: a}", "the same header")]
    #[case("frameworkHeaders: {retryCount: x-redrive-replay-count}", "manages this header")]
    fn invalid_file_is_refused_with_its_fault(#[case] text: &str, #[case] wanted: &str) {
        let error = parse(text).unwrap_err().to_string();
        assert!(error.contains(wanted), "{error}");
    }
}
