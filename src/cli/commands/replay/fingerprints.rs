//! Reads the list of `--fingerprints-from`.

use redrive_dead_letter::message::fingerprint::{Fingerprint, InvalidFingerprint};
use redrive_resources::MAX_SELECTED_FINGERPRINTS;
use serde::Deserialize;

use crate::actions::input_file::{InputFileError, SizeLimit, read_text};

/// The size limit of the list. It is high because the lines of an export contain whole messages.
const LIST_LIMIT: SizeLimit =
    SizeLimit { mebibytes: 256, explanation: ": pass only the fingerprints, with `jq -r .fingerprint`" };

#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum FingerprintListError {
    #[error("the input {0}")]
    Unreadable(#[source] InputFileError),
    #[error("the list is empty, and selects no message")]
    Empty,
    #[error(
        "more than {MAX_SELECTED_FINGERPRINTS} fingerprints are listed: split the list, or use other selectors"
    )]
    TooLong,
    #[error("line {0}: {1}")]
    Invalid(usize, #[source] InvalidFingerprint),
    #[error(
        "line {0} is not a JSON object with a fingerprint: export the messages again, and keep each on one line"
    )]
    NotExported(usize, #[source] serde_json::Error),
}

#[derive(Deserialize)]
struct ExportedFingerprint {
    fingerprint: String,
}

/// The fingerprints in a file, or on standard input for `-`, including duplicates.
pub(super) fn read_list(file: &str) -> Result<Vec<Fingerprint>, FingerprintListError> {
    let text = read_text(file, LIST_LIMIT).map_err(FingerprintListError::Unreadable)?;
    // Concatenated files can have a byte order mark on any line.
    let lines = (1..).zip(text.lines().map(|line| line.trim_start_matches('\u{feff}').trim()));
    let lines: Vec<_> =
        lines.filter(|(_, line)| !line.is_empty()).take(MAX_SELECTED_FINGERPRINTS + 1).collect();
    match lines.len() {
        0 => Err(FingerprintListError::Empty),
        1..=MAX_SELECTED_FINGERPRINTS => {
            lines.into_iter().map(|(number, line)| parse_line(number, line)).collect()
        }
        _ => Err(FingerprintListError::TooLong),
    }
}

fn parse_line(number: usize, line: &str) -> Result<Fingerprint, FingerprintListError> {
    let parsed = if line.starts_with('{') {
        let exported = serde_json::from_str::<ExportedFingerprint>(line);
        exported.map_err(|error| FingerprintListError::NotExported(number, error))?.fingerprint.parse()
    } else {
        // jq without -r and spreadsheets add quotes.
        line.trim_matches('"').parse()
    };
    parsed.map_err(|error| FingerprintListError::Invalid(number, error))
}
