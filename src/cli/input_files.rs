//! Files of manifests, as `kubectl apply -f` takes them: files, directories and standard input.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

/// The size above which an input is refused.
#[derive(Clone, Copy, Debug)]
pub(super) struct SizeLimit {
    pub(super) mebibytes: u64,
    /// The end of the error message.
    pub(super) explanation: &'static str,
}

const MANIFEST_LIMIT: SizeLimit = SizeLimit { mebibytes: 16, explanation: " and can't be a manifest" };

/// The extensions of the files that are read from a directory.
const ENDINGS: [&str; 3] = ["yaml", "yml", "json"];

/// Why an input can't be used. The message continues a sentence that starts with the name of the input.
#[derive(Debug, thiserror::Error)]
pub(super) enum InputFileError {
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

/// The flags that name manifests.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct InputFiles {
    /// A file or directory of manifests, or - for standard input. Repeat the flag for several.
    #[arg(short = 'f', long = "file", visible_alias = "filename", value_name = "FILE", required = true)]
    files: Vec<String>,

    /// Read subdirectories too.
    #[arg(short = 'R', long)]
    recursive: bool,
}

impl InputFiles {
    pub(super) fn one(file: &str) -> Self {
        Self { files: vec![file.to_owned()], recursive: false }
    }

    /// The content of each file, with the file's name for error messages.
    pub(super) fn read(&self) -> impl Iterator<Item = (String, Result<String, InputFileError>)> {
        self.files.iter().flat_map(|argument| read(argument, self.recursive))
    }
}

fn read(argument: &str, recursive: bool) -> Vec<(String, Result<String, InputFileError>)> {
    if argument == "-" {
        return vec![("standard input".to_owned(), read_text(argument, MANIFEST_LIMIT))];
    }
    let path = Path::new(argument);
    if !path.is_dir() {
        return vec![(argument.to_owned(), file(path, MANIFEST_LIMIT))];
    }
    let problem = match files_in(path, recursive) {
        Ok(files) if files.is_empty() => InputFileError::NoManifestInDirectory,
        Ok(files) => {
            return files
                .iter()
                .map(|path| (path.display().to_string(), file(path, MANIFEST_LIMIT)))
                .collect();
        }
        Err(error) => InputFileError::Unreadable(error),
    };
    vec![(argument.to_owned(), Err(problem))]
}

/// The manifest files in a directory, sorted by name. Symbolic links to directories are not followed.
fn files_in(directory: &Path, recursive: bool) -> std::io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in directory.read_dir()? {
        let path = entry?.path();
        let ending = path.extension().unwrap_or_default();
        if recursive && path.is_dir() && !path.is_symlink() {
            files.extend(files_in(&path, recursive)?);
        } else if path.is_file() && ENDINGS.iter().any(|known| ending.eq_ignore_ascii_case(known)) {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// The text of a file, or of standard input for `-`.
pub(super) fn read_text(argument: &str, limit: SizeLimit) -> Result<String, InputFileError> {
    to_text(read_bytes(argument, limit)?)
}

/// The content of a file, or of standard input for `-`.
pub(super) fn read_bytes(argument: &str, limit: SizeLimit) -> Result<Vec<u8>, InputFileError> {
    if argument == "-" {
        read_limited(std::io::stdin().lock(), limit)
    } else {
        file_bytes(Path::new(argument), limit)
    }
}

fn file(path: &Path, limit: SizeLimit) -> Result<String, InputFileError> {
    to_text(file_bytes(path, limit)?)
}

fn file_bytes(path: &Path, limit: SizeLimit) -> Result<Vec<u8>, InputFileError> {
    match File::open(path) {
        Ok(open) => read_limited(open, limit),
        Err(error) if error.kind() == ErrorKind::NotFound => Err(InputFileError::Missing),
        Err(error) => Err(InputFileError::Unreadable(error)),
    }
}

fn read_limited(file: impl Read, limit: SizeLimit) -> Result<Vec<u8>, InputFileError> {
    let max_bytes = limit.mebibytes * 1024 * 1024;
    let mut bytes = Vec::new();
    file.take(max_bytes + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return Err(InputFileError::TooLarge(limit));
    }
    Ok(bytes)
}

pub(super) fn to_text(bytes: Vec<u8>) -> Result<String, InputFileError> {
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
