//! Takes one message out of an export.

use std::collections::BTreeSet;

use redrive_replay::message::fingerprint::Fingerprint;
use serde::Deserialize;

use super::error::RestoreError;
use super::file::ExportFile;

#[derive(Deserialize)]
struct FingerprintOfLine {
    fingerprint: String,
}

impl ExportFile {
    /// A file with only the first line that has this fingerprint and is not `skipped`. The line keeps its number.
    pub(crate) fn select(
        mut self,
        wanted: Fingerprint,
        skipped: &BTreeSet<u64>,
    ) -> Result<Self, RestoreError> {
        self.seek_line(1)?;
        let letters = wanted.to_string();
        while let Some(line) = self.next_line()? {
            let is_wanted =
                serde_json::from_slice(&line).is_ok_and(|one: FingerprintOfLine| one.fingerprint == letters);
            if is_wanted && !skipped.contains(&self.line) {
                return Ok(Self::from_bytes([vec![b'\n'; self.line as usize - 1], line].concat()));
            }
        }
        Err(RestoreError::NoSuchFingerprint(wanted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_unskipped_line_of_a_fingerprint_is_selected_with_its_number() {
        let lines = [1, 2, 2, 2].map(|number| format!(r#"{{"fingerprint":"{}"}}"#, Fingerprint(number)));
        let select =
            |number| ExportFile::from_bytes(lines.join("\n")).select(Fingerprint(number), &[1, 2].into());

        let mut selected = select(2).unwrap();

        assert_eq!(selected.next_line().unwrap().unwrap(), lines[2].as_bytes());
        assert_eq!((selected.line, selected.next_line().unwrap()), (3, None));
        assert!(matches!(select(1), Err(RestoreError::NoSuchFingerprint(_))));
    }
}
