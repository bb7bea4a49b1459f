//! The last applied spec, as the status stores it. While an edit waits, Redrive repairs the objects of this spec.

use redrive_resources::{JsonObject, RetryPipeline, RetryPipelineSpec, SourceBinding};
use redrive_topology::model::ObjectKey;
use redrive_topology::ownership::Inventory;
use serde_json::{Map, Value, json};

/// The fields that determine the objects on the broker.
const PARTS: [&str; 5] = ["source", "retry", "deadLetter", "settings", "mergePolicy"];

/// The `PARTS` of a spec, without the bindings, which the inventory lists.
pub(super) fn write(spec: &RetryPipelineSpec) -> Option<JsonObject> {
    let Value::Object(mut fields) = serde_json::to_value(spec).ok()? else { return None };
    fields.retain(|key, _| PARTS.contains(&key.as_str()));
    fields.get_mut("source")?.as_object_mut()?.remove("bindings");
    Some(fields.into_iter().collect())
}

/// The complete applied spec, if the status records it.
pub(super) fn read(object: &RetryPipeline, inventory: &Inventory) -> Option<RetryPipelineSpec> {
    let parts = object.status.as_ref()?.applied_spec.as_ref()?;
    let Value::Object(mut fields) = serde_json::to_value(&object.spec).ok()? else { return None };
    fields.retain(|key, _| !PARTS.contains(&key.as_str()));
    fields.extend(parts.fields());
    let source: &mut Map<String, Value> = fields.get_mut("source")?.as_object_mut()?;
    source.insert("bindings".to_owned(), bindings(inventory));
    serde_json::from_value(Value::Object(fields)).ok()
}

fn bindings(inventory: &Inventory) -> Value {
    let binding = |key: &ObjectKey| match key {
        ObjectKey::Binding(binding) => Some(json!(SourceBinding::from(binding))),
        _ => None,
    };
    inventory.keys().filter_map(binding).collect()
}

/// Whether the current generation of the spec was applied, so that every difference from now on is drift.
pub(super) fn is_settled(object: &RetryPipeline) -> bool {
    let applied = object.status.as_ref().and_then(|status| status.applied_generation);
    applied.is_some() && applied == object.metadata.generation
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applied_spec_is_restored_from_the_status_after_an_edit() {
        let spec = json!({
            "broker": {"secretRef": {"name": "rabbit"}},
            "source": {
                "queue": {"name": "orders", "maxLength": 7},
                "exchange": {"name": "shop", "type": "topic"},
                "bindings": [{"exchange": "shop", "routingKey": "order.created"}],
            },
            "retry": {"delays": ["5s"]},
            "replayPolicy": {"maxRate": 5},
        });
        let object = |spec: &Value| -> RetryPipeline {
            let resource = json!({
                "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline",
                "metadata": {"name": "orders"}, "spec": spec,
            });
            serde_json::from_value(resource).expect("a pipeline")
        };
        let before = object(&spec);
        let record = redrive_topology::ownership::ObjectRecord {
            state: redrive_topology::ownership::RecordState::Created,
            generation: 1,
        };
        let binding = ObjectKey::Binding(redrive_topology::model::BindingSpec::new("shop", "order.created"));
        let inventory = Inventory::from([(binding, record)]);
        let mut edited = spec;
        edited["retry"] = json!({"mode": "Application", "delays": ["9s"]});
        edited["source"]["bindings"] = json!([]);
        edited["deadLetter"] = json!({"name": "{queue}.failed"});
        let mut edited = object(&edited);
        assert_eq!(read(&edited, &inventory), None, "a status of an earlier version does not say");
        edited.status.get_or_insert_default().applied_spec = write(&before.spec);
        let found = read(&edited, &inventory).expect("the specification");
        assert_eq!(found.to_topology(), before.spec.to_topology());
    }
}
