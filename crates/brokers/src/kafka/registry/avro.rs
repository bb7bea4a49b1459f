//! Converts Avro's binary encoding to JSON. Each value writes at least one byte, so the limit of the output also limits
//! the time.

use base64::Engine as _;
use jiff::Timestamp;
use jiff::tz::Offset;
use redrive_dead_letter::message::body::MAX_DECODED_BYTES;
use redrive_dead_letter::message::body::schema::SchemaFailure::{InvalidSchema, Mismatch, TooLarge};
use redrive_dead_letter::message::body::schema::{FramedBody, SchemaDecoder, SchemaFailure};
use serde::Serialize;

use super::avro_schema::{AvroSchema, AvroType, LogicalType};
use super::wire::{MAX_DEPTH, format_uuid, read_long, read_size};

const NANOSECONDS_PER_DAY: i128 = 86_400_000_000_000;

impl SchemaDecoder for AvroSchema {
    fn format(&self) -> &'static str {
        "Avro"
    }

    fn to_json(&self, body: FramedBody<'_>) -> Result<Vec<u8>, SchemaFailure> {
        if body.payload.len() > MAX_DECODED_BYTES {
            return Err(TooLarge);
        }
        let mut converter = AvroConverter { schema: self, input: body.payload, json: Vec::new() };
        match self.root {
            // Confluent's serializers write a body of this type without its length.
            AvroType::Bytes { size: None, logical } => {
                converter.convert(&AvroType::Bytes { size: Some(body.payload.len()), logical }, 0)?;
            }
            _ => converter.convert(&self.root, 0)?,
        }
        if converter.input.is_empty() { Ok(converter.json) } else { Err(Mismatch) }
    }
}

struct AvroConverter<'a> {
    schema: &'a AvroSchema,
    input: &'a [u8],
    json: Vec<u8>,
}

impl<'a> AvroConverter<'a> {
    fn convert(&mut self, kind: &AvroType, depth: usize) -> Result<(), SchemaFailure> {
        if depth > MAX_DEPTH {
            return Err(TooLarge);
        }
        match kind {
            AvroType::Null => self.write_raw("null"),
            AvroType::Boolean => match self.read_array()? {
                [byte @ (0 | 1)] => self.write(byte == 1),
                _ => Err(Mismatch),
            },
            AvroType::Integer(logical) => self.convert_integer(*logical),
            AvroType::Float => {
                self.read_array().and_then(|bytes| self.write_float(f32::from_le_bytes(bytes)))
            }
            AvroType::Double => {
                self.read_array().and_then(|bytes| self.write_float(f64::from_le_bytes(bytes)))
            }
            AvroType::String => self.convert_string(),
            AvroType::Bytes { size, logical } => self.convert_bytes(*size, *logical),
            AvroType::Enum(symbols) => {
                let symbol = symbols.get(read_size(&mut self.input)?).ok_or(Mismatch)?;
                self.write(symbol)
            }
            AvroType::Array(items) => self.convert_blocks(["[", "]"], |this| this.convert(items, depth + 1)),
            AvroType::Map(values) => self.convert_blocks(["{", "}"], |this| {
                this.convert_string()?;
                this.write_raw(":")?;
                this.convert(values, depth + 1)
            }),
            AvroType::Record(fields) => self.convert_record(fields, depth + 1),
            // No branch is a union, and no named type is a union or a name. So each cycle adds to the depth.
            AvroType::Union(branches) => {
                let branch = branches.get(read_size(&mut self.input)?).ok_or(Mismatch)?;
                self.convert(branch, depth)
            }
            AvroType::Named { index, fallback } => {
                let named = &self.schema.named;
                self.convert(
                    named[*index].as_ref().or(named[*fallback].as_ref()).ok_or(InvalidSchema)?,
                    depth,
                )
            }
        }
    }

    fn convert_record(&mut self, fields: &[(String, AvroType)], depth: usize) -> Result<(), SchemaFailure> {
        self.write_raw("{")?;
        for (position, (name, kind)) in fields.iter().enumerate() {
            self.write_raw(if position > 0 { "," } else { "" })?;
            self.write(name)?;
            self.write_raw(":")?;
            self.convert(kind, depth)?;
        }
        self.write_raw("}")
    }

    fn convert_blocks(
        &mut self,
        [opening, closing]: [&str; 2],
        convert_item: impl Fn(&mut Self) -> Result<(), SchemaFailure>,
    ) -> Result<(), SchemaFailure> {
        self.write_raw(opening)?;
        let mut separator = "";
        loop {
            let count = read_long(&mut self.input)?;
            if count == 0 {
                return self.write_raw(closing);
            }
            // The size of the block follows a negative count.
            if count < 0 {
                read_size(&mut self.input)?;
            }
            for _ in 0..count.unsigned_abs() {
                self.write_raw(separator)?;
                convert_item(self)?;
                separator = ",";
            }
        }
    }

    fn convert_integer(&mut self, logical: LogicalType) -> Result<(), SchemaFailure> {
        let number = read_long(&mut self.input)?;
        match format_time(number.into(), logical) {
            Some(time) => self.write(time),
            None => self.write(number),
        }
    }

    fn convert_string(&mut self) -> Result<(), SchemaFailure> {
        let bytes = self.read_bytes(None)?;
        self.write(String::from_utf8_lossy(bytes))
    }

    fn convert_bytes(&mut self, size: Option<usize>, logical: LogicalType) -> Result<(), SchemaFailure> {
        let bytes = self.read_bytes(size)?;
        match (logical, to_integer(bytes)) {
            (LogicalType::Decimal { scale }, Some(unscaled)) => {
                self.write_raw(&format_decimal(unscaled, scale))
            }
            (LogicalType::Uuid, Some(uuid)) if bytes.len() == 16 => {
                self.write(format_uuid(uuid.cast_unsigned()))
            }
            _ => self.write(base64::engine::general_purpose::STANDARD.encode(bytes)),
        }
    }

    fn read_bytes(&mut self, size: Option<usize>) -> Result<&'a [u8], SchemaFailure> {
        let size = size.map_or_else(|| read_size(&mut self.input), Ok)?;
        self.input.split_off(..size).ok_or(Mismatch)
    }

    fn read_array<const N: usize>(&mut self) -> Result<[u8; N], SchemaFailure> {
        self.read_bytes(Some(N))?.try_into().map_err(|_| Mismatch)
    }

    /// Values that JSON lacks are the same strings as for Protobuf.
    fn write_float(&mut self, number: impl Serialize + Into<f64> + Copy) -> Result<(), SchemaFailure> {
        let wide: f64 = number.into();
        match wide {
            f64::INFINITY => self.write("Infinity"),
            f64::NEG_INFINITY => self.write("-Infinity"),
            _ if wide.is_nan() => self.write("NaN"),
            _ => self.write(number),
        }
    }

    fn write(&mut self, value: impl Serialize) -> Result<(), SchemaFailure> {
        serde_json::to_writer(&mut self.json, &value).map_err(|_| Mismatch)?;
        self.check_size()
    }

    fn write_raw(&mut self, json: &str) -> Result<(), SchemaFailure> {
        self.json.extend_from_slice(json.as_bytes());
        self.check_size()
    }

    fn check_size(&self) -> Result<(), SchemaFailure> {
        if self.json.len() > MAX_DECODED_BYTES { Err(TooLarge) } else { Ok(()) }
    }
}

/// A big-endian number in two's complement, if it fits.
fn to_integer(bytes: &[u8]) -> Option<i128> {
    let highest = i128::from(bytes.first()?.cast_signed());
    bytes[1..].iter().try_fold(highest, |number, byte| Some(number.checked_mul(256)? | i128::from(*byte)))
}

fn format_decimal(unscaled: i128, scale: usize) -> String {
    let sign = if unscaled < 0 { "-" } else { "" };
    let mut text = format!("{sign}{:0>width$}", unscaled.unsigned_abs(), width = scale + 1);
    if scale > 0 {
        text.insert(text.len() - scale, '.');
    }
    text
}

/// `None` for a number that is not a time, or is out of range.
fn format_time(number: i128, logical: LogicalType) -> Option<String> {
    let instant = |unit: i128| {
        let range = Timestamp::MIN.as_nanosecond()..=Timestamp::MAX.as_nanosecond();
        Timestamp::from_nanosecond(Some(number * unit).filter(|time| range.contains(time))?).ok()
    };
    let civil = |unit| Some(Offset::UTC.to_datetime(instant(unit)?));
    match logical {
        LogicalType::Date => Some(civil(NANOSECONDS_PER_DAY)?.date().to_string()),
        LogicalType::Time { unit } if (0..NANOSECONDS_PER_DAY).contains(&(number * unit)) => {
            Some(civil(unit)?.time().to_string())
        }
        LogicalType::Timestamp { unit } => Some(instant(unit)?.to_string()),
        LogicalType::LocalTimestamp { unit } => Some(civil(unit)?.to_string()),
        _ => None,
    }
}
