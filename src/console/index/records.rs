//! A list of byte strings, compressed in blocks, because the messages of a queue resemble each other.

use std::borrow::Cow;
use std::ops::Range;

/// The uncompressed size of a block. LZ4 decompresses fast enough for a search to read all blocks.
const BLOCK_BYTES: usize = 256 << 10;

#[derive(Default)]
pub(super) struct CompressedRecords {
    /// The end of each record in the uncompressed bytes.
    ends: Vec<usize>,
    /// The compressed blocks, each with its range in the uncompressed bytes. No record spans two blocks.
    blocks: Vec<(Range<usize>, Box<[u8]>)>,
    block_bytes: usize,
    open_block: Vec<u8>,
}

/// Reads records, and caches the last decompressed block.
pub(super) struct RecordReader<'a> {
    records: &'a CompressedRecords,
    start: usize,
    block: Cow<'a, [u8]>,
}

impl CompressedRecords {
    pub(super) fn push(&mut self, record: &[u8]) {
        self.open_block.extend_from_slice(record);
        let range = self.open_start()..self.open_start() + self.open_block.len();
        self.ends.push(range.end);
        if range.len() >= BLOCK_BYTES {
            let block = lz4_flex::block::compress(&self.open_block);
            self.open_block.clear();
            self.block_bytes += block.len();
            self.blocks.push((range, block.as_slice().into()));
        }
    }

    pub(super) fn shrink_to_fit(&mut self) {
        self.ends.shrink_to_fit();
        self.open_block.shrink_to_fit();
    }

    pub(super) fn count(&self) -> usize {
        self.ends.len()
    }

    pub(super) fn bytes(&self) -> usize {
        self.block_bytes + self.open_block.capacity() + size_of_val(&*self.ends)
    }

    pub(super) fn reader(&self) -> RecordReader<'_> {
        RecordReader { records: self, start: 0, block: Cow::default() }
    }

    fn open_start(&self) -> usize {
        self.blocks.last().map_or(0, |(range, _)| range.end)
    }
}

impl RecordReader<'_> {
    pub(super) fn get(&mut self, position: usize) -> Option<&[u8]> {
        let CompressedRecords { ends, blocks, open_block, .. } = self.records;
        let end = *ends.get(position)?;
        let start = position.checked_sub(1).map_or(0, |before| ends[before]);
        if start < self.start || end > self.start + self.block.len() {
            (self.start, self.block) = match blocks.get(blocks.partition_point(|(range, _)| range.end < end))
            {
                Some((range, block)) => {
                    (range.start, lz4_flex::block::decompress(block, range.len()).ok()?.into())
                }
                None => (self.records.open_start(), open_block.into()),
            };
        }
        self.block.get(start - self.start..end - self.start)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_position_has_its_own_record_across_blocks() {
        let sizes = [0, BLOCK_BYTES, 0, 7, BLOCK_BYTES, 0, 3];
        let written: Vec<_> = sizes.into_iter().zip(0..).map(|(size, byte)| vec![byte; size]).collect();
        let mut records = CompressedRecords::default();
        written.iter().for_each(|record| records.push(record));
        let mut reader = records.reader();
        for position in [0, 1, 2, 3, 4, 5, 6, 7, 2, 5, 1] {
            assert!(reader.get(position) == written.get(position).map(Vec::as_slice), "{position}");
        }
    }
}
