//! Lenient decoding of the management API's responses.
//!
//! Responses repeat keys (API-22), write `[]` or `""` for `{}` (API-21), omit keys (API-02, API-04) and write null.
//! None of this is an error, and a missing key stays unknown. If a key is repeated, its first value counts, as it does
//! for the broker (IMM-15).

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;

use redrive_topology::model::{Arg, Args};
use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::refusal::bounded;

/// A JSON object that decodes only the fields it needs.
pub(crate) trait Row: Default {
    /// Decodes the value of `key` if the row needs it. Returns whether the value was consumed.
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error>;
}

/// Decodes a [`Row`].
pub(crate) struct Lenient<T>(pub T);

impl<'de, T: Row> Deserialize<'de> for Lenient<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct RowVisitor<T>(T);
        impl<'de, T: Row> Visitor<'de> for RowVisitor<T> {
            type Value = T;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<T, A::Error> {
                while let Some(key) = map.next_key_seed(JsonKey)? {
                    if !self.0.field(&key, &mut map)? {
                        map.next_value::<IgnoredAny>()?;
                    }
                }
                Ok(self.0)
            }

            // The broker writes an object without keys as `[]`, for example with `?columns=…`.
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<T, A::Error> {
                match seq.next_element::<IgnoredAny>()? {
                    None => Ok(self.0),
                    Some(_) => Err(serde::de::Error::invalid_type(serde::de::Unexpected::Seq, &self)),
                }
            }
        }
        deserializer.deserialize_any(RowVisitor(T::default())).map(Self)
    }
}

/// A key, borrowed from the input unless it has escapes.
struct JsonKey;

impl<'de> DeserializeSeed<'de> for JsonKey {
    type Value = Cow<'de, str>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        struct KeyVisitor;
        impl<'de> Visitor<'de> for KeyVisitor {
            type Value = Cow<'de, str>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a key")
            }

            fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
                Ok(Cow::Borrowed(text))
            }

            fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
                Ok(Cow::Owned(text.to_owned()))
            }
        }
        deserializer.deserialize_str(KeyVisitor)
    }
}

/// A JSON scalar. Lists and objects decode as `Null`.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) enum Scalar {
    #[default]
    Null,
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(String),
}

impl Scalar {
    pub(crate) fn text(self) -> Option<String> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn bool(self) -> Option<bool> {
        if let Self::Bool(value) = self { Some(value) } else { None }
    }

    pub(crate) fn int(self) -> Option<i64> {
        if let Self::Int(value) = self { Some(value) } else { None }
    }
}

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ScalarVisitor;
        impl<'de> Visitor<'de> for ScalarVisitor {
            type Value = Scalar;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a value")
            }

            fn visit_unit<E>(self) -> Result<Scalar, E> {
                Ok(Scalar::Null)
            }

            fn visit_bool<E>(self, value: bool) -> Result<Scalar, E> {
                Ok(Scalar::Bool(value))
            }

            fn visit_i64<E>(self, value: i64) -> Result<Scalar, E> {
                Ok(Scalar::Int(value))
            }

            fn visit_u64<E>(self, value: u64) -> Result<Scalar, E> {
                Ok(i64::try_from(value).map_or(Scalar::Null, Scalar::Int))
            }

            fn visit_f64<E>(self, value: f64) -> Result<Scalar, E> {
                Ok(Scalar::Float(value))
            }

            fn visit_str<E>(self, value: &str) -> Result<Scalar, E> {
                Ok(Scalar::Text(value.to_owned()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Scalar, A::Error> {
                while seq.next_element::<IgnoredAny>()?.is_some() {}
                Ok(Scalar::Null)
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Scalar, A::Error> {
                while map.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {}
                Ok(Scalar::Null)
            }
        }
        deserializer.deserialize_any(ScalarVisitor)
    }
}

/// Arguments or a policy's keys; everything but an object counts as empty.
#[derive(Default)]
struct ArgumentTable(Args);

impl<'de> Deserialize<'de> for ArgumentTable {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TableVisitor;
        impl<'de> Visitor<'de> for TableVisitor {
            type Value = ArgumentTable;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<ArgumentTable, A::Error> {
                let mut args = Args::new();
                while let Some((key, value)) = map.next_entry::<String, serde_json::Value>()? {
                    args.entry(key).or_insert_with(|| Arg::from(value));
                }
                Ok(ArgumentTable(args))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<ArgumentTable, A::Error> {
                while seq.next_element::<IgnoredAny>()?.is_some() {}
                Ok(ArgumentTable::default())
            }

            fn visit_unit<E>(self) -> Result<ArgumentTable, E> {
                Ok(ArgumentTable::default())
            }

            fn visit_str<E>(self, _: &str) -> Result<ArgumentTable, E> {
                Ok(ArgumentTable::default())
            }
        }
        deserializer.deserialize_any(TableVisitor)
    }
}

/// Decodes arguments; everything but an object counts as empty.
pub(crate) fn arguments(text: &RawValue) -> Args {
    serde_json::from_str(text.get()).map(|ArgumentTable(arguments)| arguments).unwrap_or_default()
}

/// Decodes a scalar, and stores it if the slot is empty.
pub(crate) fn take<'de, A: MapAccess<'de>, T>(
    slot: &mut Option<T>,
    map: &mut A,
    convert: impl FnOnce(Scalar) -> Option<T>,
) -> Result<bool, A::Error> {
    let value = convert(map.next_value()?);
    if slot.is_none() {
        *slot = value;
    }
    Ok(true)
}

/// Decodes a list of names, and stores it if the slot is empty.
pub(crate) fn take_names<'de, A: MapAccess<'de>>(
    slot: &mut Option<BTreeSet<String>>,
    map: &mut A,
) -> Result<bool, A::Error> {
    if let serde_json::Value::Array(names) = map.next_value()? {
        slot.get_or_insert_with(|| names.iter().filter_map(serde_json::Value::as_str).map(bounded).collect());
    }
    Ok(true)
}

/// Decodes arguments, and stores them if the slot is empty.
pub(crate) fn take_table<'de, A: MapAccess<'de>>(
    slot: &mut Option<Args>,
    map: &mut A,
) -> Result<bool, A::Error> {
    let ArgumentTable(value) = map.next_value()?;
    slot.get_or_insert(value);
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rabbitmq::wire::QueueRow;

    fn queue(text: &str) -> redrive_topology::observed::ObservedQueue {
        let Lenient(row) = serde_json::from_str::<Lenient<QueueRow>>(text).unwrap();
        row.into_queue().unwrap().1
    }

    #[test]
    fn a_repeated_key_counts_once_and_the_first_value_wins() {
        let found = queue(
            r#"{"name":"q","online":["a"],"durable":true,"online":["b"],"durable":false,
               "arguments":{"x-message-ttl":1000,"x-message-ttl":2000}}"#,
        );
        assert!(found.durable);
        assert_eq!(found.arguments.get("x-message-ttl"), Some(&Arg::Int(1000)));
    }

    #[test]
    fn empty_list_empty_string_and_null_decode_as_empty_arguments() {
        for odd in ["[]", "\"\"", "null", "{}"] {
            assert!(queue(&format!(r#"{{"name":"q","arguments":{odd}}}"#)).arguments.is_empty());
        }
        assert!(serde_json::from_str::<Lenient<QueueRow>>("[]").is_ok());
        assert!(serde_json::from_str::<Lenient<QueueRow>>("[1]").is_err());
    }

    #[test]
    fn a_count_that_is_missing_or_null_is_unknown_and_not_zero() {
        let found = queue(r#"{"name":"q","messages":null,"messages_ready":0,"exclusive":null}"#);
        assert_eq!(found.totals.messages, None);
        assert_eq!(found.totals.ready, Some(0));
        assert_eq!(found.totals.unacknowledged, None);
        assert!(!found.totals.proven_empty());
    }

    #[test]
    fn numbers_keep_their_type() {
        let found = queue(
            r#"{"name":"q","arguments":{"a":30000,"b":"30000","c":3e4,"d":true,"e":[1],"f":9223372036854775808}}"#,
        );
        assert_eq!(found.arguments.get("a"), Some(&Arg::Int(30_000)));
        assert_eq!(found.arguments.get("b"), Some(&Arg::Str("30000".to_owned())));
        assert!(matches!(found.arguments.get("c"), Some(Arg::Other(_))));
        assert_eq!(found.arguments.get("d"), Some(&Arg::Bool(true)));
        assert_eq!(found.arguments.get("e"), Some(&Arg::Other("[1]".to_owned())));
        assert!(matches!(found.arguments.get("f"), Some(Arg::Other(_))));
    }
}
