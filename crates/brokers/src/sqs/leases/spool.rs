//! A file with the messages of a read, from which the next pass takes them while their leases last.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Lines, Seek as _, Write as _};
use std::path::Path;

use redrive_dead_letter::sqs::format::ReceivedMessage;

/// It only saves requests, so an error in writing turns it off.
#[derive(Default)]
pub(crate) enum MessageSpool {
    #[default]
    Off,
    Writing(BufWriter<File>),
    Reading(Lines<BufReader<File>>),
}

impl MessageSpool {
    /// The file has no name, so the system deletes it even if the process is killed.
    pub(crate) fn create(directory: &Path) -> Self {
        // The parent of a bare file name is the empty path, which can't be opened.
        let file = tempfile::tempfile_in(directory.join("."));
        file.map_or(Self::Off, |file| Self::Writing(BufWriter::new(file)))
    }

    pub(super) fn add(&mut self, messages: &[ReceivedMessage]) {
        let Self::Writing(output) = self else { return };
        let written = messages.iter().try_for_each(|message| {
            serde_json::to_writer(&mut *output, message)?;
            output.write_all(b"\n")
        });
        if written.is_err() {
            *self = Self::Off;
        }
    }

    /// Returns whether [`Self::take`] will return all added messages.
    pub(super) fn rewind(&mut self) -> bool {
        if let Self::Writing(output) = std::mem::take(self)
            && let Ok(mut file) = output.into_inner()
            && file.rewind().is_ok()
        {
            *self = Self::Reading(BufReader::new(file).lines());
        }
        matches!(self, Self::Reading(_))
    }

    pub(super) fn take(&mut self, max: usize) -> io::Result<Vec<ReceivedMessage>> {
        let Self::Reading(lines) = self else { return Ok(Vec::new()) };
        lines.take(max).map(|line| Ok(serde_json::from_str(&line?)?)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(body: &str) -> ReceivedMessage {
        ReceivedMessage { body: body.to_owned(), ..ReceivedMessage::default() }
    }

    #[test]
    fn spool_returns_each_message_once_after_it_is_rewound() {
        let messages = ["one\ntwo", "three", "four"].map(message);
        let mut spool = MessageSpool::create(&std::env::temp_dir());
        spool.add(&messages);
        assert_eq!(spool.take(2).unwrap(), []);
        assert!(spool.rewind());
        spool.add(&[message("later")]);
        assert_eq!(spool.take(2).unwrap(), messages[..2]);
        assert_eq!(spool.take(2).unwrap(), messages[2..]);
    }

    #[test]
    fn spool_that_could_not_be_written_is_not_used() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut spool = MessageSpool::Writing(BufWriter::new(File::open(file.path()).unwrap()));
        spool.add(&[message("one")]);
        assert!(!spool.rewind());
    }
}
