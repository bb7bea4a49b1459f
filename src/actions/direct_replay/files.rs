//! The audit file and the archives of a replay without a cluster. Only their owner can read them.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{self, Path, PathBuf};
use std::sync::Arc;

use super::DirectReplay;

/// Opens a file for appending, and syncs its directory entry. It fails for a pipe or a device, which can't be synced.
pub(super) fn open_durable(path: &Path, must_be_new: bool) -> io::Result<Arc<File>> {
    let file = OpenOptions::new().append(true).create(true).create_new(must_be_new).mode(0o600).open(path)?;
    file.sync_all()?;
    File::open(path::absolute(path)?.parent().unwrap_or(path))?.sync_all()?;
    Ok(Arc::new(file))
}

impl DirectReplay {
    /// One file for each part: `first`, and then `first` with the suffixes `.2`, `.3` and so on.
    pub(crate) fn archives(&self, first: &Path) -> Vec<PathBuf> {
        let further = (2_usize..).map(|number| first.with_added_extension(number.to_string()));
        std::iter::once(first.to_owned()).chain(further).take(self.parts.len()).collect()
    }

    pub(crate) fn default_audit_file(&self) -> PathBuf {
        format!("{}.audit.jsonl", self.name).into()
    }

    /// An archive path that does not exist yet. Replays that start in the same second have the same name.
    pub(crate) fn default_archive(&self, directory: &Path) -> PathBuf {
        let mut path = directory.join(format!("{}.archive.jsonl", self.name));
        let mut number = 1;
        while path.symlink_metadata().is_ok() {
            number += 1;
            path = directory.join(format!("{}-{number}.archive.jsonl", self.name));
        }
        path
    }
}
