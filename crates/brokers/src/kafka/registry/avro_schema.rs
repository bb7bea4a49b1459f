//! The parts of an Avro schema that determine how a body is read.
//!
//! The crate `apache-avro` is not used. Its decoder has no limit of depth, and its parser refuses schemas that
//! registries accept: those with a default of the wrong type, or with a reference from a namespace to a type without one.

use std::collections::HashMap;

use serde_json::Value;

use super::source::SchemaSource;

/// The longest full name, in bytes. Each use of a type repeats its namespace.
const MAX_NAME_BYTES: usize = 512;
/// The digits of a 128-bit number.
const MAX_SCALE: u64 = 38;

#[derive(Debug)]
pub(super) enum AvroType {
    Null,
    Boolean,
    Integer(LogicalType),
    Float,
    Double,
    String,
    /// `size` is that of a `fixed`.
    Bytes {
        size: Option<usize>,
        logical: LogicalType,
    },
    Enum(Vec<String>),
    Array(Box<AvroType>),
    Map(Box<AvroType>),
    Union(Vec<AvroType>),
    Record(Vec<(String, AvroType)>),
    /// A record, an enum or a fixed, by its index in [`AvroSchema::named`]. Like Java, a name that its namespace lacks
    /// falls back to the type without a namespace.
    Named {
        index: usize,
        fallback: usize,
    },
}

/// `unit` is in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(super) enum LogicalType {
    Plain,
    Decimal { scale: usize },
    Uuid,
    Date,
    Time { unit: i128 },
    Timestamp { unit: i128 },
    LocalTimestamp { unit: i128 },
}

#[derive(Debug)]
pub(super) struct AvroSchema {
    pub(super) root: AvroType,
    /// `None` for a name that is not defined.
    pub(super) named: Vec<Option<AvroType>>,
}

impl AvroSchema {
    /// The JSON parser limits the depth.
    pub(super) fn parse(source: &SchemaSource) -> Option<Self> {
        let mut parser = AvroSchemaParser::default();
        for text in source.references.values() {
            parser.parse(&serde_json::from_str(text).ok()?, "")?;
        }
        let root = parser.parse(&serde_json::from_str(&source.text).ok()?, "")?;
        Some(Self { root, named: parser.named })
    }
}

#[derive(Default)]
struct AvroSchemaParser {
    indexes: HashMap<String, usize>,
    named: Vec<Option<AvroType>>,
}

impl AvroSchemaParser {
    fn parse(&mut self, schema: &Value, namespace: &str) -> Option<AvroType> {
        let name = match schema.get("type").unwrap_or(schema) {
            Value::String(name) => name.as_str(),
            Value::Array(branches) => {
                let branches = branches.iter().map(|branch| self.parse(branch, namespace));
                let branches: Vec<_> = branches.collect::<Option<_>>()?;
                let is_nested = branches.iter().any(|branch| matches!(branch, AvroType::Union(_)));
                return (!is_nested).then_some(AvroType::Union(branches));
            }
            _ => return self.parse(schema.get("type")?, namespace),
        };
        Some(match name {
            "null" => AvroType::Null,
            "boolean" => AvroType::Boolean,
            "int" | "long" => AvroType::Integer(logical_type(schema)),
            "float" => AvroType::Float,
            "double" => AvroType::Double,
            "string" => AvroType::String,
            "bytes" => AvroType::Bytes { size: None, logical: logical_type(schema) },
            "array" => AvroType::Array(self.parse(schema.get("items")?, namespace)?.into()),
            "map" => AvroType::Map(self.parse(schema.get("values")?, namespace)?.into()),
            "record" | "error" | "enum" | "fixed" if schema.is_object() => self.define(schema, namespace)?,
            _ => AvroType::Named {
                index: self.index_of(full_name(name, namespace)?),
                fallback: self.index_of(full_name(name, "")?),
            },
        })
    }

    fn define(&mut self, schema: &Value, enclosing: &str) -> Option<AvroType> {
        let name = full_name(schema["name"].as_str()?, schema["namespace"].as_str().unwrap_or(enclosing))?;
        let namespace = name.rsplit_once('.')?.0;
        let definition = match schema["type"].as_str()? {
            "enum" => AvroType::Enum(serde_json::from_value(schema["symbols"].clone()).ok()?),
            "fixed" => {
                let size = usize::try_from(schema["size"].as_u64()?).ok()?;
                AvroType::Bytes { size: Some(size), logical: logical_type(schema) }
            }
            _ => {
                let mut fields = Vec::new();
                for field in schema["fields"].as_array()? {
                    fields.push((field["name"].as_str()?.to_owned(), self.parse(&field["type"], namespace)?));
                }
                AvroType::Record(fields)
            }
        };
        let index = self.index_of(name);
        self.named[index] = Some(definition);
        Some(AvroType::Named { index, fallback: index })
    }

    fn index_of(&mut self, full_name: String) -> usize {
        *self.indexes.entry(full_name).or_insert_with(|| {
            self.named.push(None);
            self.named.len() - 1
        })
    }
}

/// A name without a namespace begins with a dot.
fn full_name(name: &str, namespace: &str) -> Option<String> {
    let full = if name.contains('.') { name.to_owned() } else { format!("{namespace}.{name}") };
    (full.len() <= MAX_NAME_BYTES).then_some(full)
}

fn logical_type(schema: &Value) -> LogicalType {
    let scale = schema["scale"].as_u64().unwrap_or_default();
    match schema["logicalType"].as_str().unwrap_or_default() {
        "decimal" if scale <= MAX_SCALE => LogicalType::Decimal { scale: scale as usize },
        "uuid" => LogicalType::Uuid,
        "date" => LogicalType::Date,
        "time-millis" => LogicalType::Time { unit: 1_000_000 },
        "time-micros" => LogicalType::Time { unit: 1_000 },
        "timestamp-millis" => LogicalType::Timestamp { unit: 1_000_000 },
        "timestamp-micros" => LogicalType::Timestamp { unit: 1_000 },
        "timestamp-nanos" => LogicalType::Timestamp { unit: 1 },
        "local-timestamp-millis" => LogicalType::LocalTimestamp { unit: 1_000_000 },
        "local-timestamp-micros" => LogicalType::LocalTimestamp { unit: 1_000 },
        "local-timestamp-nanos" => LogicalType::LocalTimestamp { unit: 1 },
        _ => LogicalType::Plain,
    }
}
