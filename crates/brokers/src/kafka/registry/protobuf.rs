//! Converts Protobuf to JSON. Imports come from the registry or from this binary, never from local files.

use std::collections::BTreeMap;
use std::io;

use base64::Engine as _;
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FileDescriptorProto, UninterpretedOption,
};
use prost_reflect::{DynamicMessage, FileDescriptor, MessageDescriptor, SerializeOptions};
use protox::file::{File, FileResolver, GoogleFileResolver};
use redrive_dead_letter::message::body::MAX_DECODED_BYTES;
use redrive_dead_letter::message::body::schema::SchemaFailure::{Mismatch, TooLarge};
use redrive_dead_letter::message::body::schema::{FramedBody, SchemaDecoder, SchemaFailure};

use super::source::SchemaSource;
use super::wire::{MAX_DEPTH, read_size};

const ROOT_FILE: &str = "redrive-root.proto";
/// A parsed message can need 200 times the memory of its bytes.
const MAX_PAYLOAD_BYTES: usize = 256 << 10;
/// Selectors compare numbers with numbers, use the names in the schema, and find fields that have their default value.
const JSON_OPTIONS: SerializeOptions = SerializeOptions::new()
    .stringify_64_bit_integers(false)
    .use_proto_field_name(true)
    .skip_default_fields(false);

pub(super) struct ProtobufSchema(FileDescriptor);

impl ProtobufSchema {
    pub(super) fn parse(source: &SchemaSource) -> Option<Self> {
        let mut files = source.references.clone();
        files.insert(ROOT_FILE.to_owned(), source.text.clone());
        let mut compiler = protox::Compiler::with_file_resolver(RegistryFiles(files));
        compiler.open_file(ROOT_FILE).ok()?;
        compiler.descriptor_pool().get_file_by_name(ROOT_FILE).map(Self)
    }

    /// Reads the path of indexes that leads to the body's type. An empty path means the first type.
    fn read_type(&self, path: &mut &[u8]) -> Result<MessageDescriptor, SchemaFailure> {
        let length = if path.is_empty() { 0 } else { read_size(path)? };
        let first = if length == 0 { 0 } else { read_size(path)? };
        let mut kind = self.0.messages().nth(first).ok_or(Mismatch)?;
        for _ in 1..length {
            let nested = kind.child_messages().nth(read_size(path)?);
            kind = nested.filter(|nested| !nested.is_map_entry()).ok_or(Mismatch)?;
        }
        Ok(kind)
    }
}

impl SchemaDecoder for ProtobufSchema {
    fn format(&self) -> &'static str {
        "Protobuf"
    }

    fn to_json(&self, mut body: FramedBody<'_>) -> Result<Vec<u8>, SchemaFailure> {
        if body.payload.len() > MAX_PAYLOAD_BYTES {
            return Err(TooLarge);
        }
        let kind = self.read_type(body.rest_of_header.as_mut().unwrap_or(&mut body.payload))?;
        let message = DynamicMessage::decode(kind, body.payload).map_err(|_| Mismatch)?;
        let mut serializer =
            serde_json::Serializer::with_formatter(LimitedOutput(Vec::new()), LimitedDepth(0));
        match message.serialize_with_options(&mut serializer, &JSON_OPTIONS) {
            Ok(()) => Ok(serializer.into_inner().0),
            Err(error) if error.is_io() => Err(TooLarge),
            Err(_) => Err(Mismatch),
        }
    }
}

struct LimitedOutput(Vec<u8>);

impl io::Write for LimitedOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > MAX_DECODED_BYTES {
            return Err(io::ErrorKind::QuotaExceeded.into());
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The parser's own limit of depth starts again in each `Any`.
struct LimitedDepth(usize);

impl serde_json::ser::Formatter for LimitedDepth {
    fn begin_object<W: ?Sized + io::Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0 += 1;
        if self.0 > MAX_DEPTH {
            return Err(io::ErrorKind::QuotaExceeded.into());
        }
        writer.write_all(b"{")
    }

    fn end_object<W: ?Sized + io::Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0 -= 1;
        writer.write_all(b"}")
    }
}

struct RegistryFiles(BTreeMap<String, String>);

impl FileResolver for RegistryFiles {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        if let Ok(file) = GoogleFileResolver::new().open_file(name) {
            return Ok(file);
        }
        let built_in = format!("syntax = \"proto3\"; {}", unregistered_file(name));
        let text = self.0.get(name).unwrap_or(&built_in);
        // The serializers for Python and .NET register a descriptor in Base64, and some registries return it unchanged.
        let mut file = match base64::engine::general_purpose::STANDARD.decode(text.trim()) {
            Ok(bytes) => FileDescriptorProto::decode(bytes.as_slice()).map_err(protox::Error::new)?,
            Err(_) => File::from_source(name, text)?.into(),
        };
        file.name = Some(name.to_owned());
        file.options = None;
        file.source_code_info = None;
        file.service.clear();
        file.extension.clear();
        file.message_type.iter_mut().for_each(remove_message_options);
        file.enum_type.iter_mut().for_each(remove_enum_options);
        Ok(file.into())
    }
}

/// Common types that Confluent's serializers don't register. Any other missing file is empty, which is an error only if
/// a field needs one of its types.
fn unregistered_file(name: &str) -> &'static str {
    match name {
        "confluent/type/decimal.proto" => {
            "package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"
        }
        "google/type/money.proto" => {
            "package google.type; message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"
        }
        "google/type/date.proto" => {
            "package google.type; message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"
        }
        "google/type/timeofday.proto" => {
            "package google.type; message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }"
        }
        _ => "",
    }
}

/// Custom options don't affect reading. Their definitions may be missing, and their values can nest without a limit.
fn remove_message_options(message: &mut DescriptorProto) {
    if let Some(options) = &mut message.options {
        options.map_entry = take_flag(&mut options.uninterpreted_option, "map_entry").or(options.map_entry);
    }
    message.extension.clear();
    message.extension_range.clear();
    message.field.iter_mut().for_each(|field| field.options = None);
    message.oneof_decl.iter_mut().for_each(|oneof| oneof.options = None);
    message.nested_type.iter_mut().for_each(remove_message_options);
    message.enum_type.iter_mut().for_each(remove_enum_options);
}

fn remove_enum_options(kind: &mut EnumDescriptorProto) {
    if let Some(options) = &mut kind.options {
        options.allow_alias =
            take_flag(&mut options.uninterpreted_option, "allow_alias").or(options.allow_alias);
    }
    kind.value.iter_mut().for_each(|value| value.options = None);
}

/// Removes all options, and returns the value of one.
fn take_flag(options: &mut Vec<UninterpretedOption>, name: &str) -> Option<bool> {
    let has_name =
        |option: &UninterpretedOption| matches!(option.name.as_slice(), [part] if part.name_part == name);
    std::mem::take(options).into_iter().find(has_name).map(|option| option.identifier_value() == "true")
}
