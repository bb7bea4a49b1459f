//! An export that can be read twice: first to check it, then to publish it.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read as _, Seek};
use std::path::Path;

use crate::cli::input_files::{SizeLimit, read_text};

/// Pipes and UTF-16 are kept in memory.
const BUFFER_LIMIT: SizeLimit = SizeLimit { mebibytes: 256, explanation: ": save it as a file in UTF-8" };

/// RabbitMQ's largest body of 512 MiB fits, as base64.
const MAX_LINE_BYTES: u64 = 1 << 30;

trait SeekableInput: BufRead + Seek {}
impl<T: BufRead + Seek> SeekableInput for T {}

pub(super) struct ExportFile {
    input: Box<dyn SeekableInput>,
    /// The number of the last line that was read.
    pub(super) line: u64,
}

impl ExportFile {
    /// Opens a file, or standard input for `-`.
    pub(super) fn open(path: &str) -> Result<Self, String> {
        if path != "-"
            && Path::new(path).is_file()
            && let Ok(mut file) = File::open(path).map(BufReader::new)
            && !matches!(file.fill_buf(), Ok([0xff, 0xfe, ..] | [0xfe, 0xff, ..]))
        {
            return Ok(Self { input: Box::new(file), line: 0 });
        }
        Ok(Self { input: Box::new(Cursor::new(read_text(path, BUFFER_LIMIT)?)), line: 0 })
    }

    /// Makes this line the next one.
    pub(super) fn seek_line(&mut self, line: u64) -> io::Result<()> {
        self.input.rewind()?;
        self.line = 0;
        while self.line + 1 < line && self.input.skip_until(b'\n')? > 0 {
            self.line += 1;
        }
        Ok(())
    }

    /// The next line that is not blank.
    pub(super) fn next_line(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut line = Vec::new();
        while (&mut self.input).take(MAX_LINE_BYTES).read_until(b'\n', &mut line)? > 0 {
            self.line += 1;
            // Concatenated files can have a byte order mark on any line.
            match line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&line).trim_ascii() {
                [] => line.clear(),
                text => return Ok(Some(text.to_vec())),
            }
        }
        Ok(None)
    }
}
