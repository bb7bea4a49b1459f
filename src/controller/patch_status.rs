//! Writes parts of a resource's status and keeps the parts that other writers own. A resource that was
//! recreated under the same name is not changed.

use std::fmt::Debug;

use kube::api::{Patch, PatchParams};
use kube::core::NamespaceResourceScope;
use kube::{Api, Client, Resource, ResourceExt};
use redrive_resources::RetryPipeline;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::api_server::{WriteError, written};

/// The JSON patch operations from one status to another, by top-level keys; the keys in `others` are not changed.
pub(super) fn steps(before: &impl Serialize, after: &impl Serialize, others: &[&str]) -> Vec<Value> {
    let before = as_map(before);
    let after = as_map(after);
    let ours = |key: &&String| !others.contains(&key.as_str());
    let gone = before.keys().filter(ours).filter(|key| !after.contains_key(*key));
    let changed = after.iter().filter(|(key, value)| ours(key) && before.get(*key) != Some(*value));
    gone.map(|key| json!({"op": "remove", "path": format!("/status/{key}")}))
        .chain(changed.map(|(key, value)| set(key, value)))
        .collect()
}

/// Replaces one value as a whole: a merge would never remove its optional parts.
pub(super) fn set(key: &str, value: &Value) -> Value {
    json!({"op": "add", "path": format!("/status/{key}"), "value": value})
}

/// Writes or removes the part of a status that one task owns. It fails if the spec has changed since `object` was read,
/// because an edit can turn that task off.
pub(super) async fn write_part(
    client: &Client,
    object: &RetryPipeline,
    key: &str,
    value: Option<impl Serialize>,
) -> Result<RetryPipeline, WriteError> {
    let removal = || json!({"op": "remove", "path": format!("/status/{key}")});
    let step = value.map_or_else(removal, |value| set(key, &json!(value)));
    let same_spec =
        json!({"op": "test", "path": "/metadata/generation", "value": object.metadata.generation});
    patch_status(client, object, true, vec![same_spec, step], true).await
}

/// Applies JSON patch operations to the status of the resource with this UID. `seen` is whether the resource was seen
/// with a status; if it was not, `exists` is a guess whether it has one by now.
///
/// # Errors
///
/// [`WriteError::Conflict`] if the resource was recreated under the same name.
pub(super) async fn patch_status<K>(
    client: &Client,
    object: &K,
    seen: bool,
    steps: Vec<Value>,
    exists: bool,
) -> Result<K, WriteError>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()> + Clone + DeserializeOwned + Debug,
{
    match try_patch(client, object, &steps, exists).await {
        Err(WriteError::Conflict) if !seen => try_patch(client, object, &steps, !exists).await,
        result => result,
    }
}

async fn try_patch<K>(client: &Client, object: &K, steps: &[Value], exists: bool) -> Result<K, WriteError>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()> + Clone + DeserializeOwned + Debug,
{
    let test = |path: &str, value: Value| json!({"op": "test", "path": path, "value": value});
    // The test keeps a recreated resource from getting the old one's status. In a merge patch of a status, the API
    // server ignores the UID.
    let mut patch = vec![test("/metadata/uid", json!(object.meta().uid))];
    if !exists {
        patch.extend([test("/status", Value::Null), json!({"op": "add", "path": "/status", "value": {}})]);
    }
    patch.extend_from_slice(steps);
    let patch = serde_json::from_value(Value::Array(patch))
        .map_err(|error| WriteError::Refused(Box::new(kube::Error::SerdeError(error))))?;
    let api: Api<K> = Api::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let patch = Patch::Json::<()>(patch);
    written(api.patch_status(&object.name_any(), &PatchParams::default(), &patch)).await
}

fn as_map(status: &impl Serialize) -> Map<String, Value> {
    match serde_json::to_value(status) {
        Ok(Value::Object(map)) => map,
        _ => Map::new(),
    }
}
