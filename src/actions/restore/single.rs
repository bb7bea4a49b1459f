//! Takes the messages with one fingerprint out of an export.

use std::collections::BTreeSet;

use redrive_dead_letter::message::fingerprint::Fingerprint;
use serde::Deserialize;

use super::error::RestoreError;
use crate::actions::export_file::ExportFile;

#[derive(Deserialize)]
struct FingerprintOfLine {
    fingerprint: String,
}

impl ExportFile {
    /// A file with only the lines that have this fingerprint and are not `skipped`. They keep their numbers.
    pub(crate) fn select(
        mut self,
        wanted: Fingerprint,
        skipped: &BTreeSet<u64>,
    ) -> Result<Self, RestoreError> {
        self.seek_line(1)?;
        let letters = wanted.to_string();
        let mut selected = Vec::new();
        let mut last_line = 1;
        while let Some(line) = self.next_line()? {
            let is_wanted =
                serde_json::from_slice(&line).is_ok_and(|one: FingerprintOfLine| one.fingerprint == letters);
            if is_wanted && !skipped.contains(&self.line) {
                selected.extend(std::iter::repeat_n(b'\n', (self.line - last_line) as usize));
                selected.extend(line);
                last_line = self.line;
            }
        }
        if selected.is_empty() {
            return Err(RestoreError::NoSuchFingerprint(wanted));
        }
        Ok(Self::from_bytes(selected))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unskipped_lines_of_a_fingerprint_are_selected_with_their_numbers() {
        let lines = [1, 2, 2, 2].map(|number| format!(r#"{{"fingerprint":"{}"}}"#, Fingerprint(number)));
        let select =
            |number| ExportFile::from_bytes(lines.join("\n")).select(Fingerprint(number), &[1, 2].into());

        let mut selected = select(2).unwrap();

        for number in [3, 4] {
            assert_eq!(selected.next_line().unwrap().unwrap(), lines[2].as_bytes());
            assert_eq!(selected.line, number);
        }
        assert_eq!(selected.next_line().unwrap(), None);
        assert!(matches!(select(1), Err(RestoreError::NoSuchFingerprint(_))));
    }
}
