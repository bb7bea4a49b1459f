//! The ledger as a local file, for users without the rights for its topic. It has one entry in each line.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{self, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

use super::entry::{ENTRY_PREFIX, LedgerEntry, LedgerEvent, Reopening, TopicIdentity};
use super::error::LedgerError;
use super::offset_set::TooManyOffsets;
use super::settled::SettledRecords;
use super::state::{LedgerContents, Reopenings};

const MAX_LINE_BYTES: u64 = 1 << 20;

/// Clones share what was read.
#[derive(Clone)]
pub(super) struct LedgerFile {
    pub(super) path: PathBuf,
    cursor: Arc<Mutex<FileCursor>>,
}

#[derive(Default)]
pub(super) struct FileContents {
    pub(super) started: Option<Timestamp>,
    pub(super) settled: SettledRecords,
    pub(super) reopenings: Reopenings,
}

impl FileContents {
    /// A replay copies the reopenings of the ledger topic before it settles a record. Those that the file lacks are
    /// therefore newer than all its entries.
    pub(super) fn missing_reopenings<'a>(&self, shared: &'a Reopenings) -> Vec<&'a Reopening> {
        shared.values().filter(|reopening| !self.reopenings.contains_key(&reopening.time)).collect()
    }

    /// Its settled records, without those that were since reopened in the ledger topic.
    pub(super) fn into_settled(mut self, shared: &Reopenings) -> Result<SettledRecords, TooManyOffsets> {
        for reopening in self.missing_reopenings(shared) {
            self.settled.remove_ranges(reopening.records.ranges())?;
        }
        Ok(self.settled)
    }
}

/// The file under its lock, which the system releases even if the process is killed.
pub(super) struct LockedFile {
    pub(super) ledger: LedgerFile,
    file: Arc<File>,
}

impl LedgerFile {
    pub(super) fn new(path: PathBuf) -> Self {
        Self { path, cursor: Arc::default() }
    }

    /// A missing file is empty.
    pub(super) async fn read(&self, about: TopicIdentity) -> Result<FileContents, LedgerError> {
        let path = self.path.clone();
        self.run(move |cursor| match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(FileContents::default()),
            file => {
                cursor.read(&file?, about)?;
                Ok(FileContents {
                    started: cursor.contents.started,
                    settled: cursor.contents.settled.clone(),
                    reopenings: cursor.contents.reopenings.clone(),
                })
            }
        })
        .await
    }

    /// Creates the file if necessary. `None` if another replay has its lock.
    pub(super) async fn try_lock(&self, about: TopicIdentity) -> Result<Option<LockedFile>, LedgerError> {
        let ledger = self.clone();
        self.run(move |cursor| {
            let file =
                OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(&ledger.path)?;
            match file.try_lock() {
                Err(TryLockError::WouldBlock) => return Ok(None),
                locked => locked?,
            }
            cursor.read(&file, about.clone())?;
            // Removes the half line of a killed writer.
            file.set_len(cursor.position)?;
            if cursor.contents.started.is_none() {
                append(
                    &file,
                    &[LedgerEntry {
                        details: Default::default(),
                        about,
                        event: LedgerEvent::Started(Timestamp::now()),
                    }],
                )?;
                File::open(path::absolute(&ledger.path)?.with_file_name("."))?.sync_all()?;
            }
            Ok(Some(LockedFile { ledger, file: Arc::new(file) }))
        })
        .await
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut FileCursor) -> io::Result<T> + Send + 'static,
    ) -> Result<T, LedgerError> {
        let cursor = self.cursor.clone();
        let done = spawn_blocking(move || work(&mut cursor.lock())).await;
        done.unwrap_or_else(|error| Err(error.into()))
            .map_err(|source| LedgerError::File { path: self.path.clone(), source })
    }
}

impl LockedFile {
    pub(super) async fn append(&self, entries: Vec<LedgerEntry>) -> Result<(), LedgerError> {
        let file = self.file.clone();
        self.ledger.run(move |_| append(&file, &entries)).await
    }
}

fn append(mut file: &File, entries: &[LedgerEntry]) -> io::Result<()> {
    if file.metadata()?.nlink() == 0 {
        return Err(io::Error::other("it was deleted during the replay"));
    }
    for entry in entries {
        let mut line = entry.to_json();
        line.push(b'\n');
        file.write_all(&line)?;
    }
    file.sync_data()
}

/// The complete lines that were read so far.
#[derive(Default)]
struct FileCursor {
    inode: u64,
    position: u64,
    lines: i64,
    contents: LedgerContents,
}

impl FileCursor {
    fn read(&mut self, file: &File, about: TopicIdentity) -> io::Result<()> {
        let metadata = file.metadata()?;
        if !metadata.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        if metadata.ino() != self.inode || metadata.len() < self.position || about != self.contents.about {
            *self = Self { inode: metadata.ino(), contents: LedgerContents::new(about), ..Self::default() };
        }
        let mut input = BufReader::new(file);
        input.seek(SeekFrom::Start(self.position))?;
        loop {
            let mut line = Vec::new();
            input.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line)?;
            if self.is_unfinished(&line) {
                return Ok(());
            }
            let entry = serde_json::from_slice(&line).map_err(|_| {
                let number = self.lines + 1;
                io::Error::other(format!(
                    "line {number} is not a ledger entry: repair it, or name a new file"
                ))
            })?;
            self.contents.add_entry(self.lines, &entry).map_err(io::Error::other)?;
            self.lines += 1;
            self.position += line.len() as u64;
        }
    }

    /// Whether this is the end of the file, or the beginning of an entry. A file without a complete entry may be
    /// another program's, and must not be cut.
    fn is_unfinished(&self, line: &[u8]) -> bool {
        let is_entry = self.lines > 0 && (line.starts_with(ENTRY_PREFIX) || ENTRY_PREFIX.starts_with(line));
        line.is_empty() || (is_entry && !line.ends_with(b"\n") && (line.len() as u64) < MAX_LINE_BYTES)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const LINE: &str = r#"{"topic":"","topicId":"","event":{"settled":{"0":[[0,4,0,null]]}}}"#;

    fn file_with(directory: &tempfile::TempDir, text: &str) -> LedgerFile {
        fs::write(directory.path().join("ledger"), text).unwrap();
        LedgerFile::new(directory.path().join("ledger"))
    }

    #[tokio::test]
    async fn writer_keeps_others_out_and_continues_after_half_a_line() {
        let directory = tempfile::tempdir().unwrap();
        let ledger = file_with(&directory, &format!("{LINE}\n{}", &LINE[..30]));
        let other = LedgerFile::new(ledger.path.clone());

        let locked = ledger.try_lock(TopicIdentity::default()).await.unwrap().unwrap();
        locked.append(vec![serde_json::from_str(&LINE.replace("0,4", "7,8")).unwrap()]).await.unwrap();

        assert!(other.try_lock(TopicIdentity::default()).await.unwrap().is_none());
        assert_eq!(other.read(TopicIdentity::default()).await.unwrap().settled.count(), 7);
    }

    #[tokio::test]
    async fn reopening_of_the_topic_applies_to_the_file_until_the_file_settles_the_record_again() {
        let reopened = r#"{"time":"2027-01-03T04:00:00Z","by":"ann","records":{"0":[[1,1,0,null]]}}"#;
        let reopening: Reopening = serde_json::from_str(reopened).unwrap();
        let shared = Reopenings::from([(reopening.time, reopening)]);
        let copy = format!(r#"{{"topic":"","topicId":"","event":{{"reopened":{reopened}}}}}"#);
        for (text, settled) in [(format!("{LINE}\n"), 4), (format!("{LINE}\n{copy}\n{LINE}\n"), 5)] {
            let directory = tempfile::tempdir().unwrap();
            let contents = file_with(&directory, &text).read(TopicIdentity::default()).await.unwrap();
            assert_eq!(contents.into_settled(&shared).unwrap().count(), settled);
        }
    }

    #[tokio::test]
    async fn file_of_another_program_is_refused_and_stays_unchanged() {
        for text in ["notes\n", r#"{"topic":"orders"}"#] {
            let directory = tempfile::tempdir().unwrap();
            let ledger = file_with(&directory, text);
            let error = ledger.try_lock(TopicIdentity::default()).await.err().unwrap();
            assert!(error.to_string().contains("line 1 is not a ledger entry"), "{error}");
            assert_eq!(fs::read_to_string(&ledger.path).unwrap(), text);
        }
    }
}
