//! Converts the inventory between the entries of the status and the topology's model.

use std::collections::BTreeMap;

use redrive_resources::{InventoryEntry, InventoryState, ObjectKind, RetryPipeline};
use redrive_topology::model::{Args, BindingSpec, ObjectKey};
use redrive_topology::ownership::{Inventory, ObjectRecord, RecordState};

/// The inventory in a pipeline's status.
pub(crate) fn read(object: &RetryPipeline) -> Inventory {
    let entries = object.status.iter().flat_map(|status| &status.inventory);
    entries.flat_map(|entry| keys(entry).map(|key| (key, record(entry)))).collect()
}

fn keys(entry: &InventoryEntry) -> impl Iterator<Item = ObjectKey> {
    let named = |name: &String| match entry.kind {
        ObjectKind::Queue => Some(ObjectKey::Queue(name.clone())),
        ObjectKind::Exchange => Some(ObjectKey::Exchange(name.clone())),
        ObjectKind::Policy => Some(ObjectKey::Policy(name.clone())),
        ObjectKind::Binding => None,
    };
    let bound = |routing_key: &String| {
        let exchange = entry.exchange.clone()?;
        let routing_key = routing_key.clone();
        let arguments = Args::from(&entry.arguments);
        Some(ObjectKey::Binding(BindingSpec { exchange, routing_key, arguments }))
    };
    entry.names.iter().filter_map(named).chain(entry.routing_keys.iter().filter_map(bound))
}

fn record(entry: &InventoryEntry) -> ObjectRecord {
    let state = match entry.state {
        InventoryState::Intended => RecordState::Intended,
        InventoryState::Created if entry.deleting => RecordState::Deleting,
        InventoryState::Created => RecordState::Created,
        InventoryState::Adopted => RecordState::Adopted,
    };
    ObjectRecord {
        state,
        generation: entry.generation.and_then(|number| u32::try_from(number).ok()).unwrap_or(1),
    }
}

/// The entries for a status, in a fixed order.
pub(crate) fn write(inventory: &Inventory) -> Vec<InventoryEntry> {
    let mut groups: BTreeMap<Group<'_>, InventoryEntry> = BTreeMap::new();
    for (key, record) in inventory {
        let group = Group::of(key, *record);
        let entry = groups.entry(group).or_insert_with(|| group.empty());
        match key {
            ObjectKey::Queue(name) | ObjectKey::Exchange(name) | ObjectKey::Policy(name) => {
                entry.names.push(name.clone());
            }
            ObjectKey::Binding(binding) => entry.routing_keys.push(binding.routing_key.clone()),
        }
    }
    groups.into_values().collect()
}

/// The fields that all objects of one inventory entry share.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Group<'a> {
    kind: ObjectKind,
    state: InventoryState,
    generation: u32,
    /// The exchange and the arguments of bindings.
    binding: Option<(&'a str, &'a Args)>,
    deleting: bool,
}

impl<'a> Group<'a> {
    fn of(key: &'a ObjectKey, record: ObjectRecord) -> Self {
        let (kind, binding) = match key {
            ObjectKey::Queue(_) => (ObjectKind::Queue, None),
            ObjectKey::Exchange(_) => (ObjectKind::Exchange, None),
            ObjectKey::Policy(_) => (ObjectKind::Policy, None),
            ObjectKey::Binding(binding) => {
                (ObjectKind::Binding, Some((binding.exchange.as_str(), &binding.arguments)))
            }
        };
        let state = match record.state {
            RecordState::Intended => InventoryState::Intended,
            RecordState::Created | RecordState::Deleting => InventoryState::Created,
            RecordState::Adopted => InventoryState::Adopted,
        };
        let deleting = record.state == RecordState::Deleting;
        Self { kind, state, generation: record.generation, binding, deleting }
    }

    fn empty(self) -> InventoryEntry {
        InventoryEntry {
            kind: self.kind,
            state: self.state,
            deleting: self.deleting,
            generation: (self.generation > 1).then_some(i64::from(self.generation)),
            names: Vec::new(),
            exchange: self.binding.map(|(exchange, _)| exchange.to_owned()),
            arguments: self.binding.map(|(_, arguments)| arguments.into()).unwrap_or_default(),
            routing_keys: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use redrive_resources::RetryPipelineStatus;

    use super::*;

    #[test]
    fn an_inventory_reads_back_as_it_was_written() {
        let inventory = Inventory::from([
            (ObjectKey::Queue("q".into()), ObjectRecord { state: RecordState::Created, generation: 2 }),
            (ObjectKey::Exchange("q".into()), ObjectRecord { state: RecordState::Intended, generation: 1 }),
            (
                ObjectKey::Queue("q.retry.0".into()),
                ObjectRecord { state: RecordState::Created, generation: 2 },
            ),
            (
                ObjectKey::Queue("q.retry.1".into()),
                ObjectRecord { state: RecordState::Adopted, generation: 2 },
            ),
            (ObjectKey::Queue("old".into()), ObjectRecord { state: RecordState::Deleting, generation: 2 }),
            (ObjectKey::Policy("p".into()), ObjectRecord { state: RecordState::Created, generation: 1 }),
            (
                ObjectKey::Binding(BindingSpec::new("a -> b", "")),
                ObjectRecord { state: RecordState::Adopted, generation: 1 },
            ),
            (
                ObjectKey::Binding(BindingSpec::new("a", "[k]")),
                ObjectRecord { state: RecordState::Adopted, generation: 1 },
            ),
            (
                ObjectKey::Binding(BindingSpec::new("a -> b", "[k]")),
                ObjectRecord { state: RecordState::Adopted, generation: 1 },
            ),
            (
                ObjectKey::Binding(BindingSpec {
                    arguments: [("pages".into(), 2.into()), ("size".into(), "2".into())].into(),
                    ..BindingSpec::new("a", "[k]")
                }),
                ObjectRecord { state: RecordState::Adopted, generation: 1 },
            ),
        ]);
        let mut object: RetryPipeline = serde_json::from_value(serde_json::json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"name": "x"},
            "spec": {"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "q"}}}
        }))
        .unwrap();
        object.status =
            Some(RetryPipelineStatus { inventory: write(&inventory), ..RetryPipelineStatus::default() });
        assert_eq!(read(&object), inventory);
        let written = serde_json::to_value(write(&inventory)).unwrap();
        assert_eq!(written.as_array().map(Vec::len), Some(8), "what differs in its name alone is grouped");
        assert_eq!(
            written[0],
            serde_json::json!({
                "kind": "Queue", "state": "Created", "generation": 2, "names": ["q", "q.retry.0"]
            })
        );
    }
}
