//! The audit file and the archives of a replay without a cluster. Only their owner can read them.

use std::fs::{DirBuilder, File, OpenOptions, Permissions};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{self, Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;
use std::{env, io};

use jiff::Timestamp;
use rustix::fs::{AtFlags, CWD, linkat};

use super::DirectReplay;
use crate::actions::replay::create::generated_name;

/// The name identifies a replay's files and the messages that fail again. No cluster refuses a duplicate, so the time
/// includes its microseconds.
pub(crate) fn replay_name(queue: &str, now: Timestamp) -> String {
    let stem = queue.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
    format!("{}-{:06}", generated_name(&stem, now).trim_start_matches('-'), now.subsec_microsecond())
}

/// Where archives and audit files are kept by default. `None` for a user without a home directory.
pub(crate) fn state_directory() -> Option<PathBuf> {
    let configured = env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(configured.or_else(|| Some(env::home_dir()?.join(".local/state")))?.join("redrive"))
}

/// Creates the state directory, and deletes the archives in it that have expired. No other directory takes its place,
/// because the current one can be a checkout or the workspace of a CI job.
pub(crate) fn create_state_directory() -> io::Result<PathBuf> {
    let create = || {
        let path = state_directory().ok_or_else(|| io::Error::other("there is no home directory"))?;
        DirBuilder::new().recursive(true).mode(0o700).create(&path)?;
        create_unnamed(&path).map(|_| path)
    };
    let remedy = "set XDG_STATE_HOME to a directory that you can write";
    let path = create().map_err(|error| {
        io::Error::new(error.kind(), format!("the state directory can't be written ({error}): {remedy}"))
    })?;
    super::expiry::delete_expired_archives(&path, SystemTime::now());
    Ok(path)
}

/// Opens a file for appending, and syncs its directory entry. It fails for a pipe or a device, which can't be synced.
pub(crate) fn open_durable(path: &Path, must_be_new: bool) -> io::Result<Arc<File>> {
    let file = OpenOptions::new().append(true).create(true).create_new(must_be_new).mode(0o600).open(path)?;
    file.sync_all()?;
    sync_directory_entry(path)?;
    Ok(Arc::new(file))
}

pub(super) fn sync_directory_entry(path: &Path) -> io::Result<()> {
    File::open(path::absolute(path)?.parent().unwrap_or(path))?.sync_all()
}

pub(super) fn create_new(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)
}

/// A file without a name, which the system deletes even if the process is killed.
pub(super) fn create_unnamed(directory: &Path) -> io::Result<File> {
    // The parent of a bare file name is the empty path, which can't be opened.
    tempfile::tempfile_in(directory.join("."))
}

/// Gives a file from [`create_unnamed`] a name that does not exist yet. That needs a file system with `O_TMPFILE`.
pub(super) fn link_unnamed(file: &File, path: &Path) -> io::Result<()> {
    file.set_permissions(Permissions::from_mode(0o600))?;
    Ok(linkat(CWD, format!("/proc/self/fd/{}", file.as_raw_fd()), CWD, path, AtFlags::SYMLINK_FOLLOW)?)
}

/// Fails if [`open_durable`] would, without creating the file.
pub(super) fn check_writable(path: &Path) -> io::Result<()> {
    if path.exists() {
        return open_durable(path, false).map(drop);
    }
    create_unnamed(path.parent().unwrap_or(path)).map(drop)
}

impl DirectReplay {
    /// One file for each part: `first`, and then `first` with the suffixes `.2`, `.3` and so on.
    pub(crate) fn archives(&self, first: &Path) -> Vec<PathBuf> {
        let further = (2_usize..).map(|number| first.with_added_extension(number.to_string()));
        std::iter::once(first.to_owned()).chain(further).take(self.parts.len()).collect()
    }

    pub(crate) fn default_audit_file(&self, directory: &Path) -> PathBuf {
        directory.join(format!("{}.audit.jsonl", self.name))
    }

    pub(crate) fn default_archive(&self, directory: &Path) -> PathBuf {
        directory.join(format!("{}.archive.jsonl", self.name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_of_a_file_needs_its_directory_and_creates_nothing() {
        let path = std::env::temp_dir().join(replay_name("checked", Timestamp::now()));
        check_writable(&path).unwrap();
        assert!(!path.exists());
        assert!(check_writable(&path.join("audit.jsonl")).is_err());
    }

    #[test]
    fn replays_that_start_in_the_same_second_have_different_names() {
        let name = |time: &str| replay_name("orders.dlq", time.parse().unwrap());
        assert_eq!(name("2026-11-29T22:00:05Z"), "orders-dlq-20261129-220005-000000");
        assert_eq!(name("2026-11-29T22:00:05.000120Z"), "orders-dlq-20261129-220005-000120");
    }
}
