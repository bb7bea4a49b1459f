//! Reads a user's file up to a size limit.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use redrive_brokers::text_file::{NotText, decode};

/// The size above which an input is refused.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SizeLimit {
    pub(crate) mebibytes: u64,
    /// The end of the error message.
    pub(crate) explanation: &'static str,
}

/// Why an input can't be used. The message continues a sentence that starts with the name of the input.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InputFileError {
    #[error("does not exist")]
    Missing,
    #[error("can't be read: {0}")]
    Unreadable(#[from] io::Error),
    #[error("is larger than {} MiB{}", .0.mebibytes, .0.explanation)]
    TooLarge(SizeLimit),
    #[error(transparent)]
    NotText(#[from] NotText),
    #[error("contains no file that ends with .yaml, .yml or .json")]
    NoManifestInDirectory,
}

/// The text of a file, or of standard input for `-`.
pub(crate) fn read_text(argument: &str, limit: SizeLimit) -> Result<String, InputFileError> {
    Ok(decode(&read_bytes(argument, limit)?)?.into_owned())
}

/// The content of a file, or of standard input for `-`.
pub(crate) fn read_bytes(argument: &str, limit: SizeLimit) -> Result<Vec<u8>, InputFileError> {
    if argument == "-" {
        read_limited(std::io::stdin().lock(), limit)
    } else {
        file_bytes(Path::new(argument), limit)
    }
}

pub(crate) fn file_text(path: &Path, limit: SizeLimit) -> Result<String, InputFileError> {
    Ok(decode(&file_bytes(path, limit)?)?.into_owned())
}

fn file_bytes(path: &Path, limit: SizeLimit) -> Result<Vec<u8>, InputFileError> {
    match File::open(path) {
        Ok(open) => read_limited(open, limit),
        Err(error) if error.kind() == ErrorKind::NotFound => Err(InputFileError::Missing),
        Err(error) => Err(InputFileError::Unreadable(error)),
    }
}

pub(crate) fn read_limited(file: impl Read, limit: SizeLimit) -> Result<Vec<u8>, InputFileError> {
    let max_bytes = limit.mebibytes * 1024 * 1024;
    let mut bytes = Vec::new();
    file.take(max_bytes + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return Err(InputFileError::TooLarge(limit));
    }
    Ok(bytes)
}
