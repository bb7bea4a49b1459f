//! Lets the archives of verified replays in the state directory expire, as a pipeline's originals do. The archives of
//! discards, edits and doubtful replays may have the only copy of a message, and stay.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

const RETENTION: Duration = Duration::from_hours(7 * 24);
/// An empty file with the archive's name and this further extension. Its age is that of the result.
const MARKER_EXTENSION: &str = "verified";

/// An archive that can't be marked only stays longer.
pub(super) fn mark_verified(archive: &Path, state_directory: Option<&Path>) {
    if archive.exists() && archive.parent() == state_directory {
        drop(fs::File::create_new(archive.with_added_extension(MARKER_EXTENSION)));
    }
}

pub(super) fn delete_expired_archives(directory: &Path, now: SystemTime) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let marker = entry.path();
        let age = || now.duration_since(entry.metadata().ok()?.modified().ok()?).ok();
        if marker.extension().is_some_and(|extension| extension == MARKER_EXTENSION)
            && age() >= Some(RETENTION)
        {
            let archive = marker.with_extension("");
            if fs::remove_file(&archive).is_ok() || !archive.exists() {
                drop(fs::remove_file(marker));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_archive_of_a_verified_replay_expires_and_its_records_stay() {
        let directory = tempfile::tempdir().unwrap();
        let names = [
            "discard.archive.jsonl",
            "replay.audit.jsonl",
            "replay.archive.jsonl",
            "replay.archive.jsonl.verified",
        ];
        names.iter().for_each(|name| fs::write(directory.path().join(name), "").unwrap());
        let left_after = |days: u32| {
            delete_expired_archives(directory.path(), SystemTime::now() + Duration::from_hours(24) * days);
            names.map(|name| directory.path().join(name).exists())
        };
        assert_eq!(left_after(6), [true; 4]);
        assert_eq!(left_after(8), [true, true, false, false]);
    }
}
