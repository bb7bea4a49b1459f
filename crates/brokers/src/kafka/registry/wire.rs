//! Encodings and limits that the formats share.

use redrive_dead_letter::message::body::schema::SchemaFailure;

/// The deepest nesting of a decoded value.
pub(super) const MAX_DEPTH: usize = 32;

/// Reads a variable-length integer in zigzag encoding.
pub(super) fn read_long(input: &mut &[u8]) -> Result<i64, SchemaFailure> {
    let encoded = protox::prost::encoding::decode_varint(input).map_err(|_| SchemaFailure::Mismatch)?;
    Ok((encoded >> 1).cast_signed() ^ -(encoded & 1).cast_signed())
}

/// Reads a length or an index.
pub(super) fn read_size(input: &mut &[u8]) -> Result<usize, SchemaFailure> {
    usize::try_from(read_long(input)?).map_err(|_| SchemaFailure::Mismatch)
}

pub(super) fn format_uuid(uuid: u128) -> String {
    let digits = format!("{uuid:032x}");
    [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-")
}
