//! Finds the messages in the archive of a killed replay or discard that have never left the queue.
//!
//! A replay syncs an audit record before it removes a message, so a message without a record is safe to skip. The
//! queue's content proves nothing, because it can hold an identical message that the replay has not selected.

use std::collections::{BTreeSet, HashMap};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::path::Path;

use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::inspection::export::UnfinishedDiscard;
use serde::Deserialize;
use serde_json::Value;

use crate::actions::restore::{ExportFile, RestoreError};

const UNFINISHED: &str = "the replay or discard of this archive has not finished";
const REMEDY: &str = "If its audit file is elsewhere, add --audit-file FILE. To restore all messages, even those that \
    are still in the queue, add --allow-duplicates";

/// Why the lines to skip are unknown.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum UnfinishedArchiveError {
    #[error(transparent)]
    ReadArchive(Box<RestoreError>),
    #[error(
        "only the archive of an unfinished replay or discard needs --audit-file or --allow-duplicates: remove \
         the flag"
    )]
    NeedlessFlag,
    #[error("{UNFINISHED}, and the audit file {path:?} can't be read: {source}. {REMEDY}")]
    ReadAuditFile { path: String, source: io::Error },
    #[error("{UNFINISHED}, and the audit file {path:?} lists no message that it has removed. {REMEDY}")]
    NoRecords { path: String },
}

#[derive(Debug, Default, clap::Args)]
pub(super) struct UnfinishedArchiveArguments {
    /// For the archive of a killed replay or discard: its audit file, if you have moved it.
    #[arg(long, value_name = "FILE")]
    audit_file: Option<String>,

    /// Also restore the messages that the queue has, that this file has restored before, or that a killed replay or
    /// discard has not removed.
    #[arg(long, conflicts_with = "audit_file")]
    pub(super) allow_duplicates: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct UnfinishedArchiveLine {
    fingerprint: String,
    #[serde(default)]
    sequence: u64,
    #[serde(default)]
    last: bool,
    unfinished_discard: Option<UnfinishedDiscard>,
}

impl UnfinishedArchiveArguments {
    /// The numbers of the lines to skip; `None` if no audit file applies. It reads the whole file, so that a continued
    /// restore skips the same lines.
    pub(super) fn undeleted_lines(
        &self,
        file: &mut ExportFile,
    ) -> Result<Option<BTreeSet<u64>>, UnfinishedArchiveError> {
        let mut current = None;
        let mut recorded = HashMap::new();
        let mut skipped = BTreeSet::new();
        // A marker applies to the consecutive lines of its export up to its own.
        let mut unmarked = Vec::new();
        let mut next_sequence = None;
        let unreadable =
            |error| UnfinishedArchiveError::ReadArchive(Box::new(RestoreError::Unreadable(error)));
        while let Some(line) = file.next_line().map_err(unreadable)? {
            let Ok(UnfinishedArchiveLine { fingerprint, sequence, last, unfinished_discard }) =
                serde_json::from_slice(&line)
            else {
                continue;
            };
            if next_sequence != Some(sequence) {
                unmarked.clear();
            }
            next_sequence = sequence.checked_add(1).filter(|_| !last);
            unmarked.extend(fingerprint.parse::<Fingerprint>().map(|fingerprint| (file.line, fingerprint)));
            let Some(unfinished_discard) = unfinished_discard else { continue };
            if self.allow_duplicates {
                return Ok(None);
            }
            if current.as_ref() != Some(&unfinished_discard) {
                recorded = self.read_records(current.insert(unfinished_discard))?;
            }
            for (line, fingerprint) in unmarked.drain(..) {
                match recorded.get_mut(&fingerprint.to_string()) {
                    Some(left @ 1..) => *left -= 1,
                    _ => skipped.extend([line]),
                }
            }
        }
        if current.is_none() && self.audit_file.is_some() {
            return Err(UnfinishedArchiveError::NeedlessFlag);
        }
        Ok(current.map(|_| skipped))
    }

    fn read_records(
        &self,
        discard: &UnfinishedDiscard,
    ) -> Result<HashMap<String, u64>, UnfinishedArchiveError> {
        let path = self.audit_file.as_ref().unwrap_or(&discard.audit_file);
        match count_records(path.as_ref(), &discard.uid) {
            Ok(recorded) if !recorded.is_empty() => Ok(recorded),
            Ok(_) => Err(UnfinishedArchiveError::NoRecords { path: path.clone() }),
            Err(source) => Err(UnfinishedArchiveError::ReadAuditFile { path: path.clone(), source }),
        }
    }
}

/// The number of records for each fingerprint. Several runs can share an audit file.
fn count_records(path: &Path, uid: &str) -> io::Result<HashMap<String, u64>> {
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut counts = HashMap::new();
    for line in BufReader::new(File::open(path)?).lines() {
        let Some(line) = Some(line?).filter(|line| line.contains(uid)) else { continue };
        let record: Value = serde_json::from_str(&line).unwrap_or_default();
        let fingerprint =
            record["fingerprint"].as_str().ok_or_else(|| io::Error::other("a record is damaged"))?;
        *counts.entry(fingerprint.to_owned()).or_default() += 1;
    }
    Ok(counts)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;

    const FIRST: &str = "bbbbbbbbbbbbbbbb";
    const SECOND: &str = "cccccccccccccccc";

    #[test]
    fn marker_on_the_last_line_applies_only_to_its_own_export() {
        let directory = tempfile::tempdir().unwrap();
        let [archive, audit] = ["archive", "audit"].map(|name| directory.path().join(name));
        let marker = json!({"uid": "u1", "auditFile": audit});
        let lines = [
            json!({"fingerprint": SECOND, "sequence": 1, "last": true}),
            json!({"fingerprint": SECOND, "sequence": 1}),
            json!({"fingerprint": FIRST, "sequence": 2}),
            json!({"fingerprint": FIRST, "sequence": 3, "last": true, "unfinishedDiscard": marker}),
            json!({"fingerprint": SECOND, "sequence": 1, "last": true}),
        ];
        fs::write(&archive, lines.map(|line| line.to_string()).join("\n")).unwrap();
        fs::write(&audit, json!({"run": {"uid": "u1"}, "fingerprint": FIRST}).to_string()).unwrap();

        let arguments = UnfinishedArchiveArguments { audit_file: None, allow_duplicates: false };
        let skipped = arguments.undeleted_lines(&mut ExportFile::open(archive.to_str().unwrap()).unwrap());

        assert_eq!(skipped.unwrap(), Some([2, 4].into()));
    }

    #[test]
    fn lines_are_skipped_only_if_an_intact_audit_file_lacks_their_record() {
        let archive = format!("{}/redrive-unfinished-{}", std::env::temp_dir().display(), std::process::id());
        let audit = format!("{archive}.audit");
        let line = |one| {
            json!({"fingerprint": one, "unfinishedDiscard": {"uid": "u1", "auditFile": audit}}).to_string()
        };
        fs::write(&archive, [FIRST, SECOND, FIRST, FIRST].map(line).join("\n")).unwrap();
        let skipped = |file: &str, allow_duplicates| {
            let arguments = UnfinishedArchiveArguments { audit_file: None, allow_duplicates };
            let lines = arguments.undeleted_lines(&mut ExportFile::open(file).unwrap());
            format!("{:?}", lines.map_err(|error| error.to_string()))
        };
        assert!(skipped(&archive, false).contains("add --audit-file FILE"));
        assert_eq!(skipped(&archive, true), "Ok(None)");
        let [own, other] = [("u1", FIRST), ("u2", SECOND)]
            .map(|(uid, one)| json!({"run": {"uid": uid}, "fingerprint": one}));
        for (records, wanted) in [
            (format!("{own}\n{other}\n{own}\n"), "Ok(Some({2, 4}))"),
            (format!("{other}\n"), "lists no message"),
            (format!("{{{own}\n{own}\n"), "damaged"),
        ] {
            fs::write(&audit, records).unwrap();
            assert!(skipped(&archive, false).contains(wanted), "{wanted}");
        }
        assert_eq!(skipped(&audit, true), "Ok(None)");
        fs::remove_file(archive).and_then(|()| fs::remove_file(audit)).unwrap();
    }
}
