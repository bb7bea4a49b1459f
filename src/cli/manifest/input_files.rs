//! Files of manifests, as `kubectl apply -f` takes them: files, directories and standard input.

use std::path::{Path, PathBuf};

use crate::actions::input_file::{InputFileError, SizeLimit, file_text, read_text};

const MANIFEST_LIMIT: SizeLimit = SizeLimit { mebibytes: 16, explanation: " and can't be a manifest" };

/// The extensions of the files that are read from a directory.
const ENDINGS: [&str; 3] = ["yaml", "yml", "json"];

/// The flags that name manifests.
#[derive(Clone, Debug, clap::Args)]
pub(in crate::cli) struct InputFiles {
    /// A file or directory of manifests, or - for standard input. Repeat the flag for several.
    #[arg(short = 'f', long = "file", visible_alias = "filename", value_name = "FILE", required = true)]
    files: Vec<String>,

    /// Read subdirectories too.
    #[arg(short = 'R', long)]
    recursive: bool,
}

impl InputFiles {
    pub(in crate::cli) fn one(file: &str) -> Self {
        Self { files: vec![file.to_owned()], recursive: false }
    }

    /// The content of each file, with the file's name for error messages.
    pub(in crate::cli) fn read(&self) -> impl Iterator<Item = (String, Result<String, InputFileError>)> {
        self.files.iter().flat_map(|argument| read(argument, self.recursive))
    }
}

fn read(argument: &str, recursive: bool) -> Vec<(String, Result<String, InputFileError>)> {
    if argument == "-" {
        return vec![("standard input".to_owned(), read_text(argument, MANIFEST_LIMIT))];
    }
    let path = Path::new(argument);
    if !path.is_dir() {
        return vec![(argument.to_owned(), file_text(path, MANIFEST_LIMIT))];
    }
    let problem = match files_in(path, recursive) {
        Ok(files) if files.is_empty() => InputFileError::NoManifestInDirectory,
        Ok(files) => {
            return files
                .iter()
                .map(|path| (path.display().to_string(), file_text(path, MANIFEST_LIMIT)))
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
