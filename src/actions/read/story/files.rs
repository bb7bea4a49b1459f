//! The places on this machine: the archives and audit files of replays without a cluster, under their default names.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Instant;

use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::inspection::export::ExportReader;
use redrive_replay::inspection::story::CopyPlace;
use redrive_topology::formatting::counted;
use redrive_worker::audit::AuditRecord;
use tokio::task::spawn_blocking;

use super::{SharedCollector, StorySearch, TIME_LIMIT, describe_time_limit};
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::direct_replay::files::state_directory;
use crate::actions::restore::ExportFile;

const AUDIT_SUFFIX: &str = ".audit.jsonl";
const ARCHIVE_SUFFIX: &str = ".archive.jsonl";

/// Where replays write their files, and where released versions wrote them.
pub(crate) fn default_directories() -> Vec<PathBuf> {
    let mut directories = Vec::from_iter(state_directory().into_iter().chain(std::env::current_dir()));
    directories.dedup();
    directories
}

struct FileSearch {
    queue: ReadableQueue,
    broker_id: Option<String>,
    collector: SharedCollector,
    /// Why the search is incomplete.
    gaps: Vec<String>,
}

impl StorySearch<'_> {
    pub(super) async fn search_files(&self, collector: &SharedCollector) {
        if self.directories.is_empty() {
            return;
        }
        let broker_id = self.broker.id().await.ok().flatten();
        let mut search = FileSearch {
            queue: self.queue.clone(),
            broker_id,
            collector: collector.clone(),
            gaps: Vec::new(),
        };
        let directories = self.directories.clone();
        let searched = spawn_blocking(move || (search.run(&directories), search.gaps)).await;
        let (replays, gaps) = searched.unwrap_or_else(|error| (0, vec![error.to_string()]));
        // A pipeline's own replays write no files.
        if self.queue.pipeline.is_some() && replays == 0 {
            return;
        }
        let directories = Vec::from_iter(self.directories.iter().map(|path| path.display().to_string()));
        let place = format!("the files of {} in {}", counted(replays, "replay"), directories.join(" and "));
        let report = &mut collector.lock().report;
        report.add_searched(place, &gaps);
        report
            .not_searched
            .push("archives and audit files that are elsewhere, or have other names".to_owned());
    }
}

impl FileSearch {
    /// Returns the number of replays of this queue that have left files.
    fn run(&mut self, directories: &[PathBuf]) -> usize {
        let deadline = Instant::now() + TIME_LIMIT;
        let paths = BTreeSet::from_iter(directories.iter().flat_map(|directory| self.list_files(directory)));
        let audit_files = self.find_audit_files(&paths, deadline);
        for path in audit_files.iter().rev().flat_map(|audit_file| find_archives(&paths, audit_file)) {
            let place = CopyPlace::Archive(path.to_owned());
            self.read_lines(path, deadline, |search, line| search.add_message(line, &place));
        }
        let deadline = Instant::now() + TIME_LIMIT;
        for path in &audit_files {
            self.read_lines(path, deadline, Self::add_record);
        }
        audit_files.len()
    }

    /// The paths of all audit files and archives.
    fn list_files(&mut self, directory: &Path) -> Vec<String> {
        let entries = match std::fs::read_dir(directory) {
            Ok(entries) => entries,
            Err(error) => {
                if error.kind() != io::ErrorKind::NotFound {
                    self.add_gap(format!("{}: {error}", directory.display()));
                }
                return Vec::new();
            }
        };
        let paths = entries.flatten().filter_map(|entry| entry.path().into_os_string().into_string().ok());
        let has_default_name = |path: &String| path.ends_with(AUDIT_SUFFIX) || path.contains(ARCHIVE_SUFFIX);
        paths.filter(|path| has_default_name(path) && Path::new(path).is_file()).collect()
    }

    /// The audit files of this queue, the oldest first.
    fn find_audit_files<'a>(&mut self, paths: &'a BTreeSet<String>, deadline: Instant) -> Vec<&'a str> {
        let mut found = Vec::new();
        for path in paths.iter().filter(|path| path.ends_with(AUDIT_SUFFIX)) {
            if Instant::now() >= deadline {
                self.add_gap(describe_time_limit(TIME_LIMIT));
                break;
            }
            match read_first_record(path) {
                Ok(Some(first)) if self.is_own(&first) => found.push((first.time, path.as_str())),
                Ok(_) => {}
                Err(error) => self.add_gap(format!("{path}: {error}")),
            }
        }
        found.sort();
        found.into_iter().map(|(_, path)| path).collect()
    }

    /// Another broker can have a queue with the same name. Released versions did not record the broker.
    fn is_own(&self, record: &AuditRecord) -> bool {
        let about = &record.about;
        let brokers = about.broker_id.as_ref().zip(self.broker_id.as_ref());
        about.vhost == self.queue.vhost
            && about.queue == self.queue.name
            && brokers.is_none_or(|(one, other)| one == other)
    }

    /// `add` returns whether the line is valid.
    fn read_lines(&mut self, path: &str, deadline: Instant, add: impl Fn(&Self, &[u8]) -> bool) {
        let read = || {
            let mut file = open(path)?;
            let mut gap = None;
            while let Some(line) = file.next_line()? {
                if Instant::now() >= deadline {
                    return Ok(Some(describe_time_limit(TIME_LIMIT)));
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

    fn add_message(&self, line: &[u8], place: &CopyPlace) -> bool {
        let Ok(parsed) = ExportReader::new(1, true).read_line(line) else { return false };
        let mut message = parsed.message;
        let fingerprint = Fingerprint::of(&message);
        self.queue.queues.remove_foreign_headers(&mut message);
        self.collector.lock().add_message(&self.queue, message, fingerprint, place);
        true
    }

    fn add_record(&self, line: &[u8]) -> bool {
        let Ok(record) = serde_json::from_slice(line) else { return false };
        if self.is_own(&record) {
            self.collector.lock().add_record(&self.queue, &record);
        }
        true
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
