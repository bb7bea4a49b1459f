//! Accessors for a pipeline's status, in the forms that tests compare.

use redrive_resources::{InventoryEntry, RetryPipeline};
use serde_json::Value;

/// A condition as JSON; null where it is not set.
pub(crate) fn condition(pipeline: &RetryPipeline, kind: &str) -> Value {
    let conditions = pipeline.status.iter().flat_map(|status| &status.conditions);
    let found = conditions.into_iter().find(|condition| condition.type_ == kind);
    found.map_or(Value::Null, |condition| serde_json::to_value(condition).unwrap())
}

/// `Status Reason` of a condition.
pub(crate) fn verdict(pipeline: &RetryPipeline, kind: &str) -> String {
    let condition = condition(pipeline, kind);
    let word = |key: &str| condition[key].as_str().unwrap_or("-").to_owned();
    format!("{} {}", word("status"), word("reason"))
}

/// The message of a condition.
pub(crate) fn message(pipeline: &RetryPipeline, kind: &str) -> String {
    condition(pipeline, kind)["message"].as_str().unwrap_or_default().to_owned()
}

pub(crate) fn is_ready(pipeline: &RetryPipeline) -> bool {
    let observed = pipeline.status.as_ref().and_then(|status| status.observed_generation);
    verdict(pipeline, "Ready") == "True Reconciled" && observed == pipeline.metadata.generation
}

/// The conditions of a pipeline, for messages.
pub(crate) fn describe(pipeline: &RetryPipeline) -> String {
    let kinds = ["Ready", "AtLeastOnce", "Drifted", "Suspended", "Stalled", "Reconciling"];
    let line = |kind: &&str| format!("  {kind}: {} {}", verdict(pipeline, kind), message(pipeline, kind));
    let status = pipeline.status.as_ref();
    format!(
        "generation {:?}, observed {:?}, cleanup {:?}\n{}",
        pipeline.metadata.generation,
        status.and_then(|status| status.observed_generation),
        status.and_then(|status| status.cleanup.as_ref()),
        kinds.iter().map(line).collect::<Vec<_>>().join("\n")
    )
}

/// `kind name` of everything in the inventory in a state.
pub(crate) fn inventory(pipeline: &RetryPipeline, state: &str) -> Vec<String> {
    let entries = pipeline.status.iter().flat_map(|status| &status.inventory);
    let with_state = entries.filter(|entry| format!("{:?}", entry.state) == state);
    let text = |entry: &InventoryEntry| {
        let (kind, exchange) = (entry.kind, entry.exchange.clone().unwrap_or_default());
        let names = entry.names.iter().map(move |name| format!("{kind:?} {name}"));
        let keys = entry.routing_keys.iter().map(move |_| format!("{kind:?} {exchange}"));
        names.chain(keys).collect::<Vec<_>>()
    };
    with_state.flat_map(text).collect()
}
