//! An export that a browser has sent, in bounded memory.

use std::collections::BTreeSet;
use std::sync::Arc;

use flate2::bufread::MultiGzDecoder;
use redrive_brokers::text_file;
use redrive_dead_letter::message::Message;
use redrive_replay::inspection::export::{ExportReader, UnfinishedDiscard};
use serde::Deserialize;
use sha2::{Digest, Sha256};

use super::messages::ExportMessages;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::export_file::{ExportFile, GZIP_MAGIC};
use crate::actions::input_file::{InputFileError, SizeLimit, read_limited};

/// It applies before and after decompression.
pub(crate) const UPLOAD_LIMIT: SizeLimit = SizeLimit { mebibytes: 16, explanation: ": use redrive restore" };

/// Parsed headers can take many times the memory of their text.
const MAX_LINE_MEBIBYTES: usize = 2;

#[derive(Debug, thiserror::Error)]
pub(crate) enum UploadError {
    #[error("the file {0}")]
    Input(#[from] InputFileError),
    #[error("line {0} is larger than {MAX_LINE_MEBIBYTES} MiB: use redrive restore")]
    LongLine(u64),
    #[error(
        "the replay or discard of this archive has not finished: use redrive restore, which skips the messages that are still in the queue"
    )]
    UnfinishedArchive,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ArchiveMarker {
    unfinished_discard: Option<UnfinishedDiscard>,
}

/// The text of an export in UTF-8. Clones share it.
#[derive(Clone)]
pub(crate) struct UploadedExport(pub(crate) Arc<[u8]>);

impl UploadedExport {
    pub(crate) fn decode(file: &[u8]) -> Result<Self, UploadError> {
        let bytes = if file.starts_with(&GZIP_MAGIC) {
            read_limited(MultiGzDecoder::new(file), UPLOAD_LIMIT)?
        } else {
            read_limited(file, UPLOAD_LIMIT)?
        };
        let export = Self(text_file::decode(&bytes).map_err(InputFileError::NotText)?.as_bytes().into());
        let mut lines = export.open();
        while let Some(line) = lines.next_line().map_err(InputFileError::Unreadable)? {
            if line.len() > MAX_LINE_MEBIBYTES << 20 {
                return Err(UploadError::LongLine(lines.line));
            }
            // Such a line names an audit file, and an upload must not make the server open a path.
            if serde_json::from_slice(&line)
                .is_ok_and(|marker: ArchiveMarker| marker.unfinished_discard.is_some())
            {
                return Err(UploadError::UnfinishedArchive);
            }
        }
        Ok(export)
    }

    pub(crate) fn sha256(&self) -> String {
        format!("{:x}", Sha256::digest(&self.0))
    }

    /// The messages up to the first invalid line.
    pub(crate) fn messages(&self) -> impl Iterator<Item = Message> {
        let mut file = self.open();
        let mut reader = ExportReader::new(1, false);
        std::iter::from_fn(move || Some(reader.read_line(&file.next_line().ok()??).ok()?.message))
    }

    pub(crate) fn for_queue(&self, queue: ReadableQueue, restored_by: Option<String>) -> ExportMessages {
        ExportMessages {
            file: self.open(),
            reader: ExportReader::new(1, false),
            from_line: 1,
            skipped_lines: BTreeSet::new(),
            queue,
            restored_by,
            file_name: None,
            justification: String::new(),
            undone_replay: None,
            time: jiff::Timestamp::now(),
        }
    }

    fn open(&self) -> ExportFile {
        ExportFile::from_bytes(self.0.clone())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use flate2::Compression;
    use flate2::read::GzEncoder;
    use rstest::rstest;

    use super::*;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut compressed = Vec::new();
        GzEncoder::new(bytes, Compression::fast()).read_to_end(&mut compressed).unwrap();
        compressed
    }

    #[test]
    fn gzip_and_utf16_are_decoded() {
        let utf16 = b"\xff\xfe{\0}\0";
        for file in [utf16.to_vec(), gzip(b"{}"), gzip(utf16)] {
            assert_eq!(*UploadedExport::decode(&file).unwrap().0, *b"{}");
        }
    }

    #[rstest]
    #[case::expands(gzip(&b" ".repeat(1 << 20)).repeat(17), "larger than 16 MiB")]
    #[case::long_line(b"x".repeat(3 << 20), "line 1 is larger than 2 MiB")]
    #[case::binary(b"PK\0".to_vec(), "save it as UTF-8")]
    #[case::killed_replay(br#"{"unfinishedDiscard":{"uid":"u","auditFile":"a"}}"#.to_vec(), "has not finished")]
    fn unusable_upload_is_refused(#[case] file: Vec<u8>, #[case] wanted: &str) {
        let error = UploadedExport::decode(&file).err().unwrap().to_string();
        assert!(error.contains(wanted), "{error}");
    }
}
