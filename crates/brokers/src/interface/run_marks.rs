//! The hashes of finished replays, stored on the broker. They keep a replay from Git from running again in a new cluster.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

const HASH_BYTES: usize = 8;
/// Their text fits into ten tags of an SQS queue.
const MAX_MARKS: usize = 240;

/// The objects of a pipeline, one of which carries the marks.
#[derive(Clone, Copy, Debug)]
pub struct RunMarkPlace<'a> {
    pub vhost: &'a str,
    pub work_queue: &'a str,
    pub dlq: &'a str,
}

/// The last hashes, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunMarks(Vec<[u8; HASH_BYTES]>);

impl RunMarks {
    pub fn contains(&self, hash: &[u8; HASH_BYTES]) -> bool {
        self.0.contains(hash)
    }

    /// Appends the unknown ones among the newest `hashes`, and drops the oldest.
    pub fn with(mut self, hashes: &[[u8; HASH_BYTES]]) -> Self {
        for hash in &hashes[hashes.len().saturating_sub(MAX_MARKS)..] {
            if !self.contains(hash) {
                self.0.push(*hash);
            }
        }
        self.0.drain(..self.0.len().saturating_sub(MAX_MARKS));
        self
    }

    /// Adds stored marks. Any user of the broker can write that text, so an invalid one is ignored.
    pub(crate) fn with_text(self, text: &str) -> Self {
        self.with(BASE64_STANDARD.decode(text).unwrap_or_default().as_chunks().0)
    }

    /// Part of the stored format.
    pub(crate) fn to_text(&self) -> String {
        BASE64_STANDARD.encode(self.0.as_flattened())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_keep_the_newest_hashes_once_and_survive_as_text() {
        let hashes = Vec::from_iter((0..300_u64).map(u64::to_be_bytes));
        let marks = RunMarks::default().with(&hashes);
        assert_eq!(marks.0, hashes[60..]);
        assert_eq!(marks.clone().with(&hashes), marks);
        assert_eq!(RunMarks::default().with_text("not base64!").with_text(&marks.to_text()), marks);
    }
}
