//! Fingerprints identify the messages of a queue, including those without an id.

use std::fmt;
use std::str::FromStr;

use crate::message::Message;
use crate::message::id::short_id;

/// One letter for four bits. YAML and spreadsheets would read some hexadecimal strings as numbers.
const LETTERS: &[u8; 16] = b"bcdfghjklmnpqrst";
const LENGTH: usize = 16;

/// A regular expression for fingerprints.
pub const FINGERPRINT_PATTERN: &str = "^[bcdfghj-np-t]{16}$";

/// A hash of a message as its queue delivers it: exchange, routing key, properties, headers and body, without the
/// broker's delivery counters. Equal messages have the same fingerprint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fingerprint(pub u64);

impl Fingerprint {
    /// The fingerprint of a message that was not edited since it was read.
    #[must_use]
    pub fn of(message: &Message) -> Self {
        Self(short_id("", message))
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let to_letters = |byte: u8| [byte >> 4, byte & 0xF].map(|digit| LETTERS[usize::from(digit)]);
        let letters = self.0.to_be_bytes().map(to_letters);
        formatter.write_str(&String::from_utf8_lossy(letters.as_flattened()))
    }
}

/// A string that is not a fingerprint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a fingerprint has 16 letters: copy it from `redrive inspect` or `redrive export`")]
pub struct InvalidFingerprint;

impl FromStr for Fingerprint {
    type Err = InvalidFingerprint;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let append = |number: u64, letter| Some(number << 4 | LETTERS.binary_search(&letter).ok()? as u64);
        text.bytes().try_fold(0, append).filter(|_| text.len() == LENGTH).map(Self).ok_or(InvalidFingerprint)
    }
}
