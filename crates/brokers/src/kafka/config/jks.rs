//! Reads Java's key stores in the format JKS.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};
use pkcs5::der::asn1::{AnyRef, OctetStringRef};
use pkcs5::der::{Decode, Reader, SliceReader};

/// The magic number and the only version that Java writes.
pub(super) const PREFIX: [u8; 8] = [0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2];
const KEY_TAG: u32 = 1;
const CERTIFICATE_TAG: u32 = 2;
const MAX_KEY_BYTES: usize = 16 << 10;
const MAX_PASSWORD_BYTES: usize = 1 << 10;
const DIGEST_SALT: &[u8] = b"Mighty Aphrodite";

pub(super) enum JksEntry<'a> {
    Key { encrypted: &'a [u8], chain: Vec<&'a [u8]> },
    Certificate(&'a [u8]),
}

/// `None` if the file is damaged, or the password is wrong. As in Java, only a given password is checked.
pub(super) fn read_entries<'a>(file: &'a [u8], password: &str) -> Option<Vec<JksEntry<'a>>> {
    let (content, checksum) = file.split_last_chunk::<SHA1_OUTPUT_LEN>()?;
    if !password.is_empty() && hash(password, &[DIGEST_SALT, content].concat()) != checksum {
        return None;
    }
    let input = &mut content.strip_prefix(&PREFIX)?;
    (0..read_number(input)?).map(|_| read_entry(input)).collect()
}

/// Returns the key in PKCS#8, or `None` if the password is wrong.
pub(super) fn decrypt_key(encrypted: &[u8], password: &str) -> Option<Vec<u8>> {
    // The work is the product of both lengths, which a tenant can choose.
    if encrypted.len() > MAX_KEY_BYTES || password.len() > MAX_PASSWORD_BYTES {
        return None;
    }
    let protected = SliceReader::new(encrypted).ok()?.sequence(|fields| {
        let _algorithm = AnyRef::decode(fields)?;
        OctetStringRef::decode(fields)
    });
    let (salt, rest) = protected.ok()?.as_bytes().split_first_chunk::<SHA1_OUTPUT_LEN>()?;
    let (ciphertext, checksum) = rest.split_last_chunk::<SHA1_OUTPUT_LEN>()?;
    let key_stream = std::iter::successors(Some(hash(password, salt)), |block| Some(hash(password, block)));
    let key = Vec::from_iter(ciphertext.iter().zip(key_stream.flatten()).map(|(byte, mask)| byte ^ mask));
    (hash(password, &key) == checksum).then_some(key)
}

fn hash(password: &str, data: &[u8]) -> Vec<u8> {
    let mut input = Vec::from_iter(password.encode_utf16().flat_map(u16::to_be_bytes));
    input.extend(data);
    digest(&SHA1_FOR_LEGACY_USE_ONLY, &input).as_ref().to_vec()
}

fn read_entry<'a>(input: &mut &'a [u8]) -> Option<JksEntry<'a>> {
    let tag = read_number(input)?;
    let _alias = read_name(input)?;
    let _creation_time = input.split_off(..size_of::<u64>())?;
    match tag {
        KEY_TAG => {
            let encrypted = read_bytes(input)?;
            let chain = (0..read_number(input)?).map(|_| read_certificate(input)).collect::<Option<_>>()?;
            Some(JksEntry::Key { encrypted, chain })
        }
        CERTIFICATE_TAG => read_certificate(input).map(JksEntry::Certificate),
        _ => None,
    }
}

fn read_certificate<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let _type = read_name(input)?;
    read_bytes(input)
}

fn read_name<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = u16::from_be_bytes(input.split_off(..2)?.try_into().ok()?);
    input.split_off(..usize::from(length))
}

fn read_bytes<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(read_number(input)?).ok()?;
    input.split_off(..length)
}

fn read_number(input: &mut &[u8]) -> Option<u32> {
    Some(u32::from_be_bytes(input.split_off(..4)?.try_into().ok()?))
}
