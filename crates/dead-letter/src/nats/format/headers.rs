//! The header block of a message: a version line, one line for each value, and an empty line.

use crate::message::HeaderValue;

const VERSION_LINE: &str = "NATS/1.0\r\n";
const LINE_END: &str = "\r\n";
const SEPARATOR: &str = ": ";
/// A stream refuses a larger block.
const MAX_BLOCK_BYTES: usize = 65_535;

/// Why a message can't be published unchanged. It contains nothing of the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PublishRefusal {
    #[error(
        "its headers are invalid: names must be printable ASCII, values one line of UTF-8, and all together below 64 KiB"
    )]
    Headers,
    #[error("its subject is missing, invalid or reserved for the server")]
    Subject,
    #[error(
        "the stream does not take its subject, or it is from a pipeline's DLQ: name the stream that it came from, or set its routingKey to one of the stream's subjects"
    )]
    OtherStream,
    #[error(
        "it has {bytes} bytes with Redrive's headers, but max_payload or max_msg_size allows {max_bytes}"
    )]
    TooLarge { bytes: usize, max_bytes: usize },
}

/// Headers in their order. No name or value can end its line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NatsHeaders(Vec<(String, String)>);

impl NatsHeaders {
    /// Refuses a block of which a copy would lose anything.
    pub fn parse(block: &[u8]) -> Result<Self, PublishRefusal> {
        let mut headers = Self::default();
        if block.is_empty() {
            return Ok(headers);
        }
        let lines = str::from_utf8(block)
            .ok()
            .and_then(|text| text.strip_prefix(VERSION_LINE)?.strip_suffix(LINE_END))
            .ok_or(PublishRefusal::Headers)?;
        for line in lines.split_terminator(LINE_END) {
            let (name, value) = line.split_once(':').ok_or(PublishRefusal::Headers)?;
            headers.push(name, value.strip_prefix(' ').unwrap_or(value))?;
        }
        Ok(headers)
    }

    pub fn push(&mut self, name: &str, value: &str) -> Result<(), PublishRefusal> {
        if !is_valid_header(name, value) {
            return Err(PublishRefusal::Headers);
        }
        self.0.push((name.to_owned(), value.to_owned()));
        Ok(())
    }

    /// A list becomes a repeated header.
    pub(super) fn push_values(&mut self, name: &str, value: &HeaderValue) -> Result<(), PublishRefusal> {
        let values = match value {
            HeaderValue::Array(values) => values.as_slice(),
            single => std::slice::from_ref(single),
        };
        values.iter().try_for_each(|value| self.push(name, &value.printed().ok_or(PublishRefusal::Headers)?))
    }

    /// The first value, which is the one that the server reads.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.iter().find_map(|(other, value)| (other == name).then_some(value))
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn to_block(&self) -> Vec<u8> {
        self.block_parts().flat_map(str::bytes).collect()
    }

    /// The length of the block.
    pub fn size(&self) -> usize {
        self.block_parts().map(str::len).sum()
    }

    fn block_parts(&self) -> impl Iterator<Item = &str> {
        let lines = self.iter().flat_map(|(name, value)| [name, SEPARATOR, value, LINE_END]);
        [VERSION_LINE].into_iter().chain(lines).chain([LINE_END]).filter(|_| !self.is_empty())
    }

    /// The bytes that are left for further headers in a message of at most `max_bytes`.
    pub(super) fn room(&self, body_bytes: usize, max_bytes: usize) -> Result<usize, PublishRefusal> {
        let block_bytes = self.size();
        let bytes = block_bytes + body_bytes;
        let in_message = max_bytes.checked_sub(bytes).ok_or(PublishRefusal::TooLarge { bytes, max_bytes })?;
        let in_block = MAX_BLOCK_BYTES.checked_sub(block_bytes).ok_or(PublishRefusal::Headers)?;
        Ok(in_message.min(in_block))
    }
}

/// The bytes of a header's line without its value.
pub(super) const fn line_overhead(name: &str) -> usize {
    name.len() + SEPARATOR.len() + LINE_END.len()
}

pub(super) fn is_valid_header(name: &str, value: &str) -> bool {
    !name.is_empty()
        && name.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':')
        && !value.contains('\r')
        && !value.contains('\n')
}

/// Whether the server may act on a header. It compares names with their case.
pub(super) fn is_server_header(name: &str) -> bool {
    name.starts_with("Nats-")
}
