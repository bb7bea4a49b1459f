//! Reads a user's file up to a size limit, in UTF-8 or UTF-16.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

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
    #[error("is not text in UTF-8 or UTF-16")]
    UnknownEncoding,
    #[error("is not text: it contains a zero byte")]
    ZeroByte,
    #[error("contains no file that ends with .yaml, .yml or .json")]
    NoManifestInDirectory,
}

/// The text of a file, or of standard input for `-`.
pub(crate) fn read_text(argument: &str, limit: SizeLimit) -> Result<String, InputFileError> {
    to_text(read_bytes(argument, limit)?)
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
    to_text(file_bytes(path, limit)?)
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

pub(crate) fn to_text(bytes: Vec<u8>) -> Result<String, InputFileError> {
    let text = decode(bytes).ok_or(InputFileError::UnknownEncoding)?;
    if text.contains('\0') {
        return Err(InputFileError::ZeroByte);
    }
    Ok(text)
}

/// Reads UTF-8, and UTF-16 with a byte order mark, as PowerShell writes it.
fn decode(bytes: Vec<u8>) -> Option<String> {
    let unit: fn([u8; 2]) -> u16 = match bytes.get(..2) {
        Some([0xff, 0xfe]) => u16::from_le_bytes,
        Some([0xfe, 0xff]) => u16::from_be_bytes,
        _ => return String::from_utf8(bytes).ok(),
    };
    let (units, rest) = bytes[2..].as_chunks::<2>();
    let units: Vec<u16> = units.iter().copied().map(unit).collect();
    String::from_utf16(&units).ok().filter(|_| rest.is_empty())
}
