//! Reads the archives and audit files that earlier replays of a queue have left on this machine, under their default names.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use redrive_worker::audit::AuditRecord;

use super::files::state_directory;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::export_file::ExportFile;

pub(crate) const AUDIT_SUFFIX: &str = ".audit.jsonl";
pub(crate) const ARCHIVE_SUFFIX: &str = ".archive.jsonl";

/// Replays write their files to the state directory. Those of earlier versions with `--yes` are in the current one.
pub(crate) fn default_directories() -> Vec<PathBuf> {
    let mut directories = Vec::from_iter(state_directory().into_iter().chain(std::env::current_dir()));
    directories.dedup();
    directories
}

/// The files of one replay that has moved a message.
pub(crate) struct ReplayFiles {
    pub(crate) first_record: AuditRecord,
    pub(crate) audit_file: String,
    pub(crate) archives: Vec<String>,
}

impl ReplayFiles {
    /// The replays and restores of all queues in these directories, the oldest first.
    pub(crate) fn list(directories: &[PathBuf]) -> Vec<Self> {
        let paths = BTreeSet::from_iter(
            directories.iter().flat_map(|directory| list_files(directory).unwrap_or_default()),
        );
        let audit_files = paths.iter().filter(|path| path.ends_with(AUDIT_SUFFIX));
        let mut found = Vec::from_iter(audit_files.filter_map(|path| Self::read(&paths, path).ok()?));
        found.sort_by(|one, other| one.first_record.time.cmp(&other.first_record.time));
        found
    }

    /// The replay of this name on this machine.
    pub(crate) fn find(name: &str) -> Option<Self> {
        Self::list(&default_directories()).into_iter().rfind(|files| files.name() == name)
    }

    fn read(paths: &BTreeSet<String>, audit_file: &str) -> io::Result<Option<Self>> {
        Ok(read_first_record(audit_file)?.map(|first_record| Self {
            first_record,
            audit_file: audit_file.to_owned(),
            archives: find_archives(paths, audit_file).into_iter().map(str::to_owned).collect(),
        }))
    }

    /// The name of its files. The parts of a replay from a shared queue have further names in their records.
    pub(crate) fn name(&self) -> &str {
        self.audit_file.rsplit('/').next().unwrap_or_default().trim_end_matches(AUDIT_SUFFIX)
    }

    pub(crate) fn count_records(&self) -> io::Result<usize> {
        BufReader::new(File::open(&self.audit_file)?)
            .split(b'\n')
            .try_fold(0, |count, line| line.map(|_| count + 1))
    }
}

/// The paths of all audit files and archives.
fn list_files(directory: &Path) -> io::Result<Vec<String>> {
    let entries = match std::fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let paths = entries.flatten().filter_map(|entry| entry.path().into_os_string().into_string().ok());
    let has_default_name = |path: &String| path.ends_with(AUDIT_SUFFIX) || path.contains(ARCHIVE_SUFFIX);
    Ok(paths.filter(|path| has_default_name(path) && Path::new(path).is_file()).collect())
}

/// Its methods block.
pub(crate) struct EarlierFiles {
    queue: ReadableQueue,
    broker_id: Option<String>,
    time_limit: Duration,
    deadline: Instant,
    /// Why some files were not read to their end.
    pub(crate) gaps: Vec<String>,
}

impl EarlierFiles {
    pub(crate) fn new(queue: ReadableQueue, broker_id: Option<String>, time_limit: Duration) -> Self {
        Self { queue, broker_id, time_limit, deadline: Instant::now() + time_limit, gaps: Vec::new() }
    }

    pub(crate) fn restart_time_limit(&mut self) {
        self.deadline = Instant::now() + self.time_limit;
    }

    /// The replays of the queue, the oldest first.
    pub(crate) fn find_replays(&mut self, directories: &[PathBuf]) -> Vec<ReplayFiles> {
        let paths = BTreeSet::from_iter(directories.iter().flat_map(|directory| self.list_files(directory)));
        let mut found = Vec::new();
        for path in paths.iter().filter(|path| path.ends_with(AUDIT_SUFFIX)) {
            if Instant::now() >= self.deadline {
                self.add_gap(self.describe_time_limit());
                break;
            }
            match ReplayFiles::read(&paths, path) {
                Ok(Some(files)) if self.is_own(&files.first_record) => found.push(files),
                Ok(_) => {}
                Err(error) => self.add_gap(format!("{path}: {error}")),
            }
        }
        found.sort_by(|one, other| one.first_record.time.cmp(&other.first_record.time));
        found
    }

    fn list_files(&mut self, directory: &Path) -> Vec<String> {
        list_files(directory)
            .inspect_err(|error| self.add_gap(format!("{}: {error}", directory.display())))
            .unwrap_or_default()
    }

    /// Another broker can have a queue with the same name. Released versions did not record the broker.
    fn is_own(&self, record: &AuditRecord) -> bool {
        let about = &record.about;
        let brokers = about.broker_id.as_ref().zip(self.broker_id.as_ref());
        about.vhost == self.queue.vhost
            && about.queue == self.queue.name
            && brokers.is_none_or(|(one, other)| one == other)
    }

    pub(crate) fn read_records(&mut self, audit_file: &str, mut add: impl FnMut(AuditRecord)) {
        self.read_lines_with(audit_file, |files, line| {
            let Ok(record) = serde_json::from_slice(line) else { return false };
            if files.is_own(&record) {
                add(record);
            }
            true
        });
    }

    /// `add` returns whether the line is valid.
    pub(crate) fn read_lines(&mut self, path: &str, mut add: impl FnMut(&[u8]) -> bool) {
        self.read_lines_with(path, |_, line| add(line));
    }

    fn read_lines_with(&mut self, path: &str, mut add: impl FnMut(&Self, &[u8]) -> bool) {
        let mut read = || {
            let mut file = open(path)?;
            let mut gap = None;
            while let Some(line) = file.next_line()? {
                if Instant::now() >= self.deadline {
                    return Ok(Some(self.describe_time_limit()));
                }
                if !add(self, &line) {
                    gap.get_or_insert_with(|| format!("{path}: line {} is damaged", file.line));
                }
            }
            Ok::<_, io::Error>(gap)
        };
        if let Some(gap) = read().unwrap_or_else(|error| Some(format!("{path}: {error}"))) {
            self.add_gap(gap);
        }
    }

    fn describe_time_limit(&self) -> String {
        format!("the read was stopped after {} seconds", self.time_limit.as_secs())
    }

    fn add_gap(&mut self, gap: String) {
        if !self.gaps.contains(&gap) {
            self.gaps.push(gap);
        }
    }
}

fn open(path: &str) -> io::Result<ExportFile> {
    ExportFile::open(path).map_err(io::Error::other)
}

/// `None` for a replay that has moved nothing.
fn read_first_record(path: &str) -> io::Result<Option<AuditRecord>> {
    let Some(line) = open(path)?.next_line()? else { return Ok(None) };
    serde_json::from_slice(&line).map(Some).map_err(|_| io::Error::other("line 1 is damaged"))
}

/// One file for each part of the replay that has moved a message.
fn find_archives<'a>(paths: &'a BTreeSet<String>, audit_file: &str) -> Vec<&'a str> {
    let first = format!("{}{ARCHIVE_SUFFIX}", audit_file.trim_end_matches(AUDIT_SUFFIX));
    let is_part = |suffix: &str| suffix.strip_prefix('.').is_some_and(|number| number.parse::<u32>().is_ok());
    let similar =
        paths.range(first.clone()..).map_while(|path| Some((path.as_str(), path.strip_prefix(&first)?)));
    similar.filter(|(_, suffix)| suffix.is_empty() || is_part(suffix)).map(|(path, _)| path).collect()
}

/// The name of the replay that has written an archive under its default name.
pub(crate) fn replay_of_archive(path: &str) -> Option<&str> {
    Some(path.rsplit('/').next()?.split_once(ARCHIVE_SUFFIX)?.0)
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn archives_of_a_replay_are_its_parts_without_unfinished_copies() {
        let paths = ["a.archive.jsonl.2", "a.archive.jsonl.3", "a.archive.jsonl.new", "b.archive.jsonl"];
        let paths = BTreeSet::from(paths.map(str::to_owned));
        assert_eq!(find_archives(&paths, "a.audit.jsonl"), ["a.archive.jsonl.2", "a.archive.jsonl.3"]);
        assert_eq!(find_archives(&paths, "b.audit.jsonl"), ["b.archive.jsonl"]);
    }
}
