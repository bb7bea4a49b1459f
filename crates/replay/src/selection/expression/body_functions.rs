//! `bodyType` and `bodyString`. Unlike `body.field` they don't fail on a missing field, or on a body that is not JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cel::common::ast::{CallExpr, Expr, IdedExpr, LiteralValue};
use cel::{Context, ExecutionError, Value as Cel};
use redrive_dead_letter::message::body::MAX_DECODED_BYTES;
use redrive_dead_letter::message::body_fields::{FieldType, is_pointer, pointer_names};
use redrive_dead_letter::payload::Payload;

pub(super) const TYPE: &str = "bodyType";
pub(super) const STRING: &str = "bodyString";

/// The pointers are constants, so their fields are read before the evaluation.
pub(super) fn add_to(
    context: &mut Context<'_, '_>,
    payload: &Payload<'_>,
    pointers: &BTreeSet<String>,
) -> Result<(), String> {
    let mut types = BTreeMap::new();
    let mut strings = BTreeMap::new();
    for pointer in pointers {
        let names = Vec::from_iter(pointer_names(pointer));
        if payload
            .layer(payload.locate(&names).layer)
            .is_ok_and(|layer| layer.bytes.len() > MAX_DECODED_BYTES)
        {
            return Err(
                "the body has more than 1 MiB, and is not parsed as JSON: use body.contains()".to_owned()
            );
        }
        let why_opaque = match names.is_empty() {
            true => payload.why_text_is_opaque(),
            false if payload.locate(&names).layer == payload.innermost_layer() => {
                payload.why_fields_are_opaque()
            }
            false => None,
        };
        if let Some(error) = why_opaque {
            return Err(error.to_string());
        }
        let field = payload.field(&names).map_err(|error| error.to_string())?;
        types.insert(pointer.clone(), Cel::from(field.field_type().name()));
        strings.extend(field.as_string().map(|text| (pointer.clone(), Cel::from(text.into_owned()))));
    }
    [(TYPE, types), (STRING, strings)].into_iter().try_for_each(|(name, values)| {
        let read = move |pointer: Arc<String>| -> Result<Cel, ExecutionError> {
            Ok(values.get(&*pointer).cloned().unwrap_or(Cel::Null))
        };
        context.add_function(name, read).map_err(|error| error.to_string())
    })
}

/// Whether a call is one of these functions. Refuses an invalid pointer, and a comparison with an unknown type.
pub(super) fn check(call: &CallExpr) -> Result<bool, String> {
    let name = call.func_name.as_str();
    let is_type = |node: &IdedExpr| matches!(&node.expr, Expr::Call(call) if call.func_name == TYPE);
    let types = FieldType::ALL.map(FieldType::name);
    match (name, call.args.as_slice()) {
        (TYPE | STRING, [pointer]) if call.target.is_none() && literal(pointer).is_some_and(is_pointer) => {
            Ok(true)
        }
        (TYPE | STRING, _) => {
            Err(format!("{name} takes one JSON Pointer as a quoted string: write {name}(\"/order/total\")"))
        }
        ("_==_" | "_!=_", sides)
            if sides.iter().any(is_type)
                && sides.iter().filter_map(literal).any(|text| !types.contains(&text)) =>
        {
            Err(format!("{TYPE} never gives this string: write one of {}", types.join(", ")))
        }
        _ => Ok(false),
    }
}

pub(super) fn literal(node: &IdedExpr) -> Option<&str> {
    if let Expr::Literal(LiteralValue::String(text)) = &node.expr { Some(text.inner()) } else { None }
}
