//! Counts the fields of bodies, and finds the traits among them.
//!
//! A cause, field or value is counted from its first occurrence or never, so every count is exact.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use redrive_dead_letter::message::body::MAX_DECODED_BYTES;
use redrive_dead_letter::message::body_fields::{BodyField, FieldType, JsonString};
use redrive_dead_letter::payload::Payload;

use super::{BodyTrait, FieldCondition, TraitCount};
use crate::selection::expression;

const MAX_CAUSES: usize = 1_000;
/// The limits for all causes together.
const MAX_FIELDS: usize = 5_000;
const MAX_VALUES: usize = 10_000;
/// Only the first fields of an object, and the first values of a field, are counted.
const MAX_FIELDS_PER_OBJECT: usize = 100;
const MAX_VALUES_PER_FIELD: usize = 200;
const MAX_DEPTH: usize = 3;
/// The longest name or value that is counted.
const MAX_STRING_BYTES: usize = 64;
const MAX_TRAITS: usize = 8;

/// A field is expected if this percentage and this number of the JSON bodies have a value for it.
const EXPECTED_PERCENT: u64 = 70;
const MIN_EXPECTED: u64 = 5;
/// A value is a trait only if its field has at least this many distinct values, and `MIN_FREQUENT` messages have the
/// value.
const MIN_DISTINCT_VALUES: usize = 5;
const MIN_FREQUENT: u64 = 10;

/// The fields of each cause's bodies. It keeps no body.
#[derive(Debug, Default)]
pub struct BodyStatistics {
    causes: HashMap<String, FieldCounts>,
    used: UsedCounters,
}

#[derive(Debug, Default)]
struct UsedCounters {
    fields: usize,
    values: usize,
}

#[derive(Debug, Default)]
struct FieldCounts {
    types: [u64; FieldType::ALL.len()],
    values: HashMap<Box<str>, u64>,
    fields: BTreeMap<Box<str>, FieldCounts>,
}

impl BodyStatistics {
    /// Counts a message whose body may be shown. Bodies that an expression can't parse for their size or their
    /// encoding have no traits.
    pub fn add(&mut self, cause_id: &str, payload: &Payload<'_>) {
        if self.causes.len() < MAX_CAUSES && !self.causes.contains_key(cause_id) {
            self.causes.insert(cause_id.to_owned(), FieldCounts::default());
        }
        if let Some(counts) = self.causes.get_mut(cause_id)
            && let Ok(body) = payload.readable_layer(payload.innermost_layer())
            && body.len() <= MAX_DECODED_BYTES
            && payload.why_text_is_opaque().is_none()
        {
            let mut root = BodyField::of_body(body);
            if payload.is_task() {
                root = root.with_positions_as_fields();
            }
            // The expression of a trait would name the envelope's field.
            if let (BodyField::Fields(fields), Some(_)) = (&mut root, payload.wrapped_body()) {
                fields.retain(|name, _| payload.path_to_shadowed(&[name.0.to_string()]).is_none());
            }
            counts.add(root, 0, &mut self.used);
        }
    }

    /// The most frequent traits of a cause, the largest first.
    pub fn traits(&self, cause_id: &str) -> Vec<TraitCount> {
        let is_json = |root: &&FieldCounts| root.count(FieldType::Object) + root.count(FieldType::Array) > 0;
        let mut traits = Vec::new();
        if let Some(root) = self.causes.get(cause_id).filter(is_json) {
            root.collect_traits("", root.present(), root.present(), &mut traits);
        }
        traits.retain(|one| one.body_trait.expression().len() <= expression::MAX_BYTES);
        traits.sort_by_key(|one| Reverse(one.count));
        traits.truncate(MAX_TRAITS);
        traits
    }
}

impl FieldCounts {
    fn add(&mut self, field: BodyField<'_>, depth: usize, used: &mut UsedCounters) {
        let field_type = field.field_type();
        self.types[field_type as usize] += 1;
        match field_type {
            FieldType::Object if depth < MAX_DEPTH => {
                for (JsonString(name), value) in field.into_fields() {
                    if let Some(counts) = self.fields.get_mut(&*name) {
                        counts.add(BodyField::Raw(value), depth + 1, used);
                    } else if self.fields.len() < MAX_FIELDS_PER_OBJECT
                        && used.fields < MAX_FIELDS
                        && name.len() <= MAX_STRING_BYTES
                        // Its pointer would also select an item of an array.
                        && name.parse::<usize>().is_err()
                    {
                        used.fields += 1;
                        self.fields.entry(name.into()).or_default().add(
                            BodyField::Raw(value),
                            depth + 1,
                            used,
                        );
                    }
                }
            }
            FieldType::String => self.add_value(&field, used),
            _ => {}
        }
    }

    fn add_value(&mut self, field: &BodyField<'_>, used: &mut UsedCounters) {
        // A JSON escape takes up to six bytes per decoded byte.
        if matches!(field, BodyField::Raw(raw) if raw.get().len() > 6 * MAX_STRING_BYTES + 2) {
            return;
        }
        let Some(text) = field.as_string().filter(|text| text.len() <= MAX_STRING_BYTES) else { return };
        if let Some(count) = self.values.get_mut(&*text) {
            *count += 1;
        } else if self.values.len() < MAX_VALUES_PER_FIELD && used.values < MAX_VALUES {
            used.values += 1;
            self.values.insert(text.into(), 1);
        }
    }

    fn count(&self, field_type: FieldType) -> u64 {
        self.types[field_type as usize]
    }

    fn present(&self) -> u64 {
        self.types.iter().sum::<u64>() - self.count(FieldType::Invalid)
    }

    /// `parents` is the number of objects that could have this field, and `bodies` that of all JSON bodies.
    fn collect_traits(&self, pointer: &str, parents: u64, bodies: u64, traits: &mut Vec<TraitCount>) {
        let mut push = |condition, count| {
            traits
                .push(TraitCount { body_trait: BodyTrait { pointer: pointer.to_owned(), condition }, count });
        };
        let with_value = self.present() - self.count(FieldType::Null);
        let is_expected = with_value >= MIN_EXPECTED && with_value * 100 >= bodies * EXPECTED_PERCENT;
        let value_types = &FieldType::ALL[..FieldType::Null as usize];
        let usual = value_types.iter().copied().min_by_key(|one| Reverse(self.count(*one)));
        for field_type in FieldType::ALL.into_iter().filter(|one| Some(*one) != usual) {
            let count = match field_type {
                FieldType::Null | FieldType::Missing if !is_expected => 0,
                // A field that is missing only together with its object is not a separate trait.
                FieldType::Missing if self.present() < parents => bodies - self.present(),
                other => self.count(other),
            };
            if count > 0 {
                push(FieldCondition::HasType(field_type), count);
            }
        }
        if let Some((value, count)) = self.outstanding_value(bodies) {
            push(FieldCondition::Equals(value.to_owned()), count);
        }
        for (name, counts) in &self.fields {
            let pointer = format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1"));
            counts.collect_traits(&pointer, self.count(FieldType::Object), bodies, traits);
        }
    }

    /// The value that a tenth of the bodies have, if it is three times as frequent as any other.
    fn outstanding_value(&self, bodies: u64) -> Option<(&str, u64)> {
        let (value, &count) = self.values.iter().max_by_key(|(_, count)| **count)?;
        let stands_out = self.values.iter().all(|(other, rival)| other == value || rival * 3 <= count);
        (stands_out && self.values.len() >= MIN_DISTINCT_VALUES && count >= MIN_FREQUENT.max(bodies / 10))
            .then_some((&**value, count))
    }
}
