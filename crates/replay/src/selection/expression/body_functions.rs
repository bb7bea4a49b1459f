//! `bodyType` and `bodyString`. Unlike `body.field` they don't fail on a missing field, or on a body that is not JSON.

use std::sync::Arc;

use cel::common::ast::{CallExpr, Expr, IdedExpr, LiteralValue};
use cel::{Context, ExecutionError, Value as Cel};

use crate::message::body::MAX_DECODED_BYTES;
use crate::message::body_fields::{BodyField, FieldType, is_pointer};

pub(super) const TYPE: &str = "bodyType";
pub(super) const STRING: &str = "bodyString";

pub(super) fn add_to(context: &mut Context<'_, '_>, body: &[u8]) -> Result<(), String> {
    if body.len() > MAX_DECODED_BYTES {
        return Err("the body has more than 1 MiB, and is not parsed as JSON: use body.contains()".to_owned());
    }
    let body: Arc<[u8]> = body.into();
    [TYPE, STRING].into_iter().try_for_each(|name| {
        let body = Arc::clone(&body);
        let read = move |pointer: Arc<String>| -> Result<Cel, ExecutionError> {
            let field = BodyField::at(&body, &pointer);
            Ok(match name {
                TYPE => field.field_type().name().into(),
                _ => field.as_string().map_or(Cel::Null, |text| text.into_owned().into()),
            })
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

fn literal(node: &IdedExpr) -> Option<&str> {
    if let Expr::Literal(LiteralValue::String(text)) = &node.expr { Some(text.inner()) } else { None }
}
