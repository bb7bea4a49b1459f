//! Compares the message of a line with the fingerprint that its export has recorded.

use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{HeaderValue, Message};

/// Tools that read JSON numbers as 64-bit floats keep integers exact up to this value.
const MAX_EXACT_INTEGER: u64 = 1 << 53;

/// Whether a line still has the message that was exported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineIntegrity {
    Unchanged,
    Changed,
    /// It has changed, and has a number as `jq` 1.6 or JavaScript would round it.
    Rounded,
    /// The first version of the format has no fingerprints.
    WithoutFingerprint,
    /// It differs from its fingerprint, but has a NaN, whose sign and payload an export does not keep.
    HasNan,
}

impl LineIntegrity {
    pub(super) fn of(message: &Message, fingerprint: Option<&str>) -> Self {
        let Some(fingerprint) = fingerprint else { return Self::WithoutFingerprint };
        if fingerprint.parse() == Ok(Fingerprint::of(message)) {
            Self::Unchanged
        } else if scalars(message).any(is_nan) {
            Self::HasNan
        } else if scalars(message).any(looks_rounded) || message.properties.timestamp.is_some_and(is_rounded)
        {
            Self::Rounded
        } else {
            Self::Changed
        }
    }
}

/// The values of all headers, at any depth.
fn scalars(message: &Message) -> impl Iterator<Item = &HeaderValue> {
    let mut pending = Vec::from_iter(message.properties.headers.iter().flat_map(|table| table.values()));
    std::iter::from_fn(move || {
        loop {
            match pending.pop()? {
                HeaderValue::Array(values) => pending.extend(values),
                HeaderValue::Table(table) => pending.extend(table.values()),
                scalar => return Some(scalar),
            }
        }
    })
}

fn is_nan(value: &HeaderValue) -> bool {
    match value {
        HeaderValue::F32(number) => number.is_nan(),
        HeaderValue::F64(number) => number.is_nan(),
        _ => false,
    }
}

fn looks_rounded(value: &HeaderValue) -> bool {
    match value {
        HeaderValue::I64(number) => is_rounded(number.unsigned_abs()),
        HeaderValue::Timestamp(time) => is_rounded(*time),
        // An integer that was rewritten with an exponent, or rounded beyond 64 bits.
        HeaderValue::F64(number) => (MAX_EXACT_INTEGER as f64..=u64::MAX as f64).contains(&number.abs()),
        _ => false,
    }
}

fn is_rounded(number: u64) -> bool {
    number >= MAX_EXACT_INTEGER && (number as f64).to_string() == number.to_string()
}
