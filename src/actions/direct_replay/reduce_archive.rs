//! Reduces the archive of an ended replay or discard to the messages that have left the queue, so that a restore does
//! not duplicate the others.

use std::collections::{BTreeMap, HashMap};
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, BufWriter, Write};
use std::path::Path;

use serde_json::value::{RawValue, to_raw_value};

use super::archive::BUFFER_BYTES;
use super::files::open_durable;

/// Raw values keep every digit of a header.
type ArchivedLine = BTreeMap<String, Box<RawValue>>;

/// Keeps one line for each audit record in `recorded`. A message is recorded before it is deleted. The file is replaced
/// atomically, and is unchanged after an error. Returns the number of lines.
pub(super) fn reduce_archive(
    path: &Path,
    mut recorded: HashMap<String, u64>,
    deleted: u64,
) -> io::Result<u64> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(".new");
    let reduced = open_durable(temporary.as_ref(), true)?;
    let mut replace = || {
        let mut output = BufWriter::with_capacity(BUFFER_BYTES, &*reduced);
        let mut kept = 0;
        let mut pending = None;
        for line in BufReader::with_capacity(BUFFER_BYTES, File::open(path)?).lines() {
            let line: ArchivedLine = serde_json::from_str(&line?)?;
            let fingerprint: &str =
                serde_json::from_str(line.get("fingerprint").map_or("", |raw| raw.get()))?;
            if let Some(left @ 1..) = recorded.get_mut(fingerprint) {
                write_line(&mut output, pending.replace(line), kept, false)?;
                *left -= 1;
                kept += 1;
            }
        }
        write_line(&mut output, pending, kept, true)?;
        output.flush()?;
        if kept < deleted {
            return Err(io::Error::other("it does not match the audit records"));
        }
        reduced.sync_all()?;
        fs::rename(&temporary, path).map(|()| kept)
    };
    replace().inspect_err(|_| drop(fs::remove_file(&temporary)))
}

/// Numbers the line anew, because a restore refuses an export with gaps in its sequence.
fn write_line(
    output: &mut impl Write,
    line: Option<ArchivedLine>,
    sequence: u64,
    is_last: bool,
) -> io::Result<()> {
    let Some(mut line) = line else { return Ok(()) };
    line.remove("unfinishedDiscard");
    line.insert("sequence".to_owned(), to_raw_value(&sequence)?);
    line.insert("last".to_owned(), to_raw_value(&is_last)?);
    serde_json::to_writer(&mut *output, &line)?;
    output.write_all(b"\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn archive_keeps_a_line_for_each_record_and_is_unchanged_if_records_are_missing() {
        let path = std::env::temp_dir().join(format!("redrive-archive-{}", std::process::id()));
        let whole = ["b", "c", "b", "b"]
            .map(|one| format!(r#"{{"fingerprint":{one:?},"unfinishedDiscard":1}}"#))
            .join("\n");
        let recorded = HashMap::from([("b".to_owned(), 2)]);
        fs::write(&path, &whole).unwrap();
        assert!(reduce_archive(&path, recorded.clone(), 3).is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), whole);
        assert_eq!(reduce_archive(&path, recorded, 2).unwrap(), 2);
        assert_eq!(
            Vec::from_iter(fs::read_to_string(&path).unwrap().lines()),
            [
                r#"{"fingerprint":"b","last":false,"sequence":1}"#,
                r#"{"fingerprint":"b","last":true,"sequence":2}"#
            ]
        );
        fs::remove_file(path).unwrap();
    }
}
