//! An export that can be read twice: first to check it, then to publish it.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read as _, Seek};
use std::path::Path;

use flate2::bufread::MultiGzDecoder;
use redrive_brokers::text_file;

use crate::actions::input_file::{InputFileError, SizeLimit, read_bytes};

/// The size limit for pipes and UTF-16 files, which are buffered in memory.
const BUFFER_LIMIT: SizeLimit = SizeLimit { mebibytes: 256, explanation: ": save it as a file in UTF-8" };

/// Large enough for RabbitMQ's maximum body size of 512 MiB in base64.
const MAX_LINE_BYTES: u64 = 1 << 30;

pub(crate) const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

trait SeekableInput: BufRead + Seek + Send {}
impl<T: BufRead + Seek + Send> SeekableInput for T {}

enum ExportInput {
    Plain(Box<dyn SeekableInput>),
    Gzip(Box<BufReader<MultiGzDecoder<Box<dyn SeekableInput>>>>),
}

impl ExportInput {
    fn new(mut input: Box<dyn SeekableInput>) -> Self {
        if input.fill_buf().is_ok_and(|start| start.starts_with(&GZIP_MAGIC)) {
            Self::Gzip(Box::new(BufReader::new(MultiGzDecoder::new(input))))
        } else {
            Self::Plain(input)
        }
    }

    fn text(&mut self) -> &mut dyn BufRead {
        match self {
            Self::Plain(input) => input,
            Self::Gzip(decoder) => decoder,
        }
    }

    fn rewind(&mut self) -> io::Result<()> {
        let mut input = match std::mem::replace(self, Self::Plain(Box::new(io::empty()))) {
            Self::Plain(input) => input,
            Self::Gzip(decoder) => decoder.into_inner().into_inner(),
        };
        input.rewind()?;
        *self = Self::new(input);
        Ok(())
    }

    fn explain(&self, error: io::Error) -> io::Error {
        match self {
            Self::Plain(_) => error,
            Self::Gzip(_) => {
                io::Error::new(error.kind(), format!("its gzip data is damaged or cut off ({error})"))
            }
        }
    }
}

pub(crate) struct ExportFile {
    input: ExportInput,
    /// The number of the last line that was read.
    pub(crate) line: u64,
}

impl ExportFile {
    /// Opens a file, or standard input for `-`.
    pub(crate) fn open(path: &str) -> Result<Self, InputFileError> {
        if path != "-"
            && Path::new(path).is_file()
            && let Ok(mut file) = File::open(path).map(BufReader::new)
            && !matches!(file.fill_buf(), Ok([0xff, 0xfe, ..] | [0xfe, 0xff, ..]))
        {
            return Ok(Self { input: ExportInput::new(Box::new(file)), line: 0 });
        }
        let mut bytes = read_bytes(path, BUFFER_LIMIT)?;
        if !bytes.starts_with(&GZIP_MAGIC)
            && let Cow::Owned(converted) = text_file::decode(&bytes)?
        {
            bytes = converted.into_bytes();
        }
        Ok(Self::from_bytes(bytes))
    }

    pub(crate) fn from_bytes(bytes: impl AsRef<[u8]> + Send + 'static) -> Self {
        Self { input: ExportInput::new(Box::new(Cursor::new(bytes))), line: 0 }
    }

    /// Positions the file so that `line` is read next.
    pub(crate) fn seek_line(&mut self, line: u64) -> io::Result<()> {
        self.input.rewind()?;
        self.line = 0;
        while self.line + 1 < line
            && self.input.text().skip_until(b'\n').map_err(|error| self.input.explain(error))? > 0
        {
            self.line += 1;
        }
        Ok(())
    }

    /// The next line that is not blank.
    pub(crate) fn next_line(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut line = Vec::new();
        while self.read_line(&mut line)? > 0 {
            self.line += 1;
            // Concatenated files can have a byte order mark on any line.
            match line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&line).trim_ascii() {
                [] => line.clear(),
                text => return Ok(Some(text.to_vec())),
            }
        }
        Ok(None)
    }

    fn read_line(&mut self, line: &mut Vec<u8>) -> io::Result<usize> {
        let read = self.input.text().take(MAX_LINE_BYTES).read_until(b'\n', line);
        read.map_err(|error| self.input.explain(error))
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::GzEncoder;

    use super::*;

    fn gzip(text: &str) -> Vec<u8> {
        let mut compressed = Vec::new();
        GzEncoder::new(text.as_bytes(), Compression::fast()).read_to_end(&mut compressed).unwrap();
        compressed
    }

    #[test]
    fn concatenated_gzip_files_can_be_read_twice() {
        let mut file = ExportFile::from_bytes([gzip("one\ntwo\n"), gzip("three\n")].concat());
        for _ in 0..2 {
            file.seek_line(2).unwrap();
            let lines = Vec::from_iter(std::iter::from_fn(|| file.next_line().unwrap()));
            assert_eq!(lines, [b"two".to_vec(), b"three".to_vec()]);
        }
    }

    #[test]
    fn gzip_file_that_is_cut_off_is_an_error() {
        let mut bytes = gzip("one\ntwo\n");
        bytes.truncate(bytes.len() - 4);
        let error = ExportFile::from_bytes(bytes).seek_line(9).unwrap_err();
        assert!(error.to_string().contains("gzip data is damaged or cut off"), "{error}");
    }
}
