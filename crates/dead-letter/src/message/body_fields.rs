//! Reads the fields of a JSON body without converting their values. Traits and the expressions that select them share
//! this code, so that both agree on every body.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// The result of `bodyType` in an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    Object,
    Array,
    String,
    Number,
    Boolean,
    Null,
    Missing,
    /// The body is not JSON.
    Invalid,
}

impl FieldType {
    pub const ALL: [Self; 8] = [
        Self::Object,
        Self::Array,
        Self::String,
        Self::Number,
        Self::Boolean,
        Self::Null,
        Self::Missing,
        Self::Invalid,
    ];

    pub fn name(self) -> &'static str {
        ["object", "array", "string", "number", "boolean", "null", "missing", "invalid"][self as usize]
    }
}

/// A JSON string, which is copied only if it has escapes.
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct JsonString<'a>(#[serde(borrow)] pub Cow<'a, str>);

/// A body or one of its values.
pub enum BodyField<'a> {
    /// An object that is already parsed.
    Fields(BTreeMap<JsonString<'a>, &'a RawValue>),
    Raw(&'a RawValue),
    Missing,
    Invalid,
}

impl<'a> BodyField<'a> {
    pub fn of_body(body: &'a [u8]) -> Self {
        let Ok(text) = std::str::from_utf8(body) else { return Self::Invalid };
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let parsed = match text.starts_with('{') {
            true => serde_json::from_str(text).map(Self::Fields),
            false => serde_json::from_str(text).map(Self::Raw),
        };
        parsed.unwrap_or(Self::Invalid)
    }

    /// The value at a JSON Pointer (RFC 6901).
    pub fn at(body: &'a [u8], pointer: &str) -> Self {
        pointer_names(pointer).fold(Self::of_body(body), |parent, name| {
            let child = match parent {
                Self::Invalid => return parent,
                Self::Raw(raw) if parent.field_type() == FieldType::Array => {
                    let items: Vec<&RawValue> = serde_json::from_str(raw.get()).unwrap_or_default();
                    name.parse().ok().and_then(|index: usize| items.get(index).copied())
                }
                _ => parent.into_fields().remove(&JsonString(name.into())),
            };
            child.map_or(Self::Missing, Self::Raw)
        })
    }

    /// Where the value at a pointer is written. `None` for the whole body.
    pub fn range(body: &'a [u8], pointer: &str) -> Option<Range<usize>> {
        let Self::Raw(raw) = Self::at(body, pointer) else { return None };
        let start = raw.get().as_ptr().addr() - body.as_ptr().addr();
        (!pointer.is_empty()).then_some(start..start + raw.get().len())
    }

    pub fn exists(&self) -> bool {
        !matches!(self, Self::Missing | Self::Invalid)
    }

    pub(crate) fn has_value(&self) -> bool {
        self.exists() && self.field_type() != FieldType::Null
    }

    pub fn field_type(&self) -> FieldType {
        match self {
            Self::Fields(_) => FieldType::Object,
            Self::Missing => FieldType::Missing,
            Self::Invalid => FieldType::Invalid,
            Self::Raw(raw) => match raw.get().as_bytes().first() {
                Some(b'{') => FieldType::Object,
                Some(b'[') => FieldType::Array,
                Some(b'"') => FieldType::String,
                Some(b't' | b'f') => FieldType::Boolean,
                Some(b'n') => FieldType::Null,
                _ => FieldType::Number,
            },
        }
    }

    pub fn as_string(&self) -> Option<Cow<'a, str>> {
        let Self::Raw(raw) = *self else { return None };
        serde_json::from_str(raw.get()).ok().map(|JsonString(text)| text)
    }

    /// A number as it is written.
    pub fn as_number(&self) -> Option<&'a str> {
        let Self::Raw(raw) = *self else { return None };
        (self.field_type() == FieldType::Number).then_some(raw.get())
    }

    /// For the three items of a Celery task: its arguments, its keyword arguments and its options.
    pub fn with_positions_as_fields(self) -> Self {
        let Self::Raw(raw) = self else { return self };
        let Ok(items) = serde_json::from_str::<[&RawValue; 3]>(raw.get()) else { return self };
        Self::Fields(["0", "1", "2"].map(|name| JsonString(name.into())).into_iter().zip(items).collect())
    }

    /// The fields of an object. If a name is repeated, its last value applies.
    pub fn into_fields(self) -> BTreeMap<JsonString<'a>, &'a RawValue> {
        match self {
            Self::Fields(fields) => fields,
            Self::Raw(raw) => serde_json::from_str(raw.get()).unwrap_or_default(),
            Self::Missing | Self::Invalid => BTreeMap::new(),
        }
    }
}

pub fn is_pointer(text: &str) -> bool {
    (text.is_empty() || text.starts_with('/'))
        && text.split('~').skip(1).all(|rest| rest.starts_with(['0', '1']))
}

pub fn pointer_names(pointer: &str) -> impl Iterator<Item = String> {
    pointer.split('/').skip(1).map(|name| name.replace("~1", "/").replace("~0", "~"))
}

pub fn to_pointer(names: &[String]) -> String {
    names.iter().flat_map(|name| ["/".to_owned(), name.replace('~', "~0").replace('/', "~1")]).collect()
}
