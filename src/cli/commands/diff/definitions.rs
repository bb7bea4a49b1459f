//! The topology as a definitions file, which a broker loads at its start or by import.

use std::collections::{BTreeMap, BTreeSet};

use redrive_topology::model::{Binding, Destination, Exchange, Policy, Queue};
use serde_json::{Value, json};

use super::report::{DiffReport, PipelineDiff, ShownObjects};

/// Objects by vhost and name, so that an exchange that pipelines share is listed once.
#[derive(Default)]
struct Definitions<'a> {
    vhosts: BTreeSet<&'a str>,
    queues: BTreeMap<(&'a str, &'a str), Value>,
    exchanges: BTreeMap<(&'a str, &'a str), Value>,
    bindings: BTreeSet<(&'a str, Binding)>,
    policies: BTreeMap<(&'a str, &'a str), Value>,
}

/// All objects of the pipelines, without ownership markers: no operator manages them.
pub(super) fn definitions(report: &DiffReport) -> Value {
    let mut definitions = Definitions::default();
    for planned in &report.pipelines {
        definitions.add(planned);
    }
    let Definitions { vhosts, queues, exchanges, bindings, policies } = definitions;
    json!({
        "vhosts": vhosts.into_iter().map(|name| json!({"name": name})).collect::<Vec<_>>(),
        "policies": policies.into_values().collect::<Vec<_>>(),
        "queues": queues.into_values().collect::<Vec<_>>(),
        "exchanges": exchanges.into_values().collect::<Vec<_>>(),
        "bindings": bindings.iter().map(|(vhost, one)| binding(vhost, one)).collect::<Vec<_>>(),
    })
}

impl<'a> Definitions<'a> {
    fn add(&mut self, planned: &'a PipelineDiff) {
        let vhost = planned.vhost.as_str();
        self.vhosts.insert(vhost);
        let ShownObjects { exchanges, bindings, policies, .. } = ShownObjects::new(&planned.desired);
        let declared = planned.desired.queues.iter().filter(|wanted| wanted.declared);
        self.queues
            .extend(declared.map(|wanted| ((vhost, &*wanted.queue.name), queue(vhost, &wanted.queue))));
        self.exchanges.extend(exchanges.into_iter().map(|one| ((vhost, &*one.name), exchange(vhost, one))));
        self.bindings.extend(bindings.into_iter().map(|one| (vhost, one)));
        self.policies.extend(policies.into_iter().map(|one| ((vhost, &*one.name), policy(vhost, one))));
    }
}

fn queue(vhost: &str, queue: &Queue) -> Value {
    let Queue { name, arguments, .. } = queue;
    json!({"vhost": vhost, "name": name, "durable": true, "auto_delete": false, "arguments": arguments})
}

fn exchange(vhost: &str, exchange: &Exchange) -> Value {
    let Exchange { name, kind, internal, arguments } = exchange;
    json!({
        "vhost": vhost, "name": name, "type": kind, "durable": true, "auto_delete": false,
        "internal": internal, "arguments": arguments,
    })
}

fn binding(vhost: &str, binding: &Binding) -> Value {
    let Binding { source, destination, routing_key, arguments } = binding;
    let (kind, destination) = match destination {
        Destination::Queue(name) => ("queue", name),
        Destination::Exchange(name) => ("exchange", name),
    };
    json!({
        "vhost": vhost, "source": source, "destination": destination, "destination_type": kind,
        "routing_key": routing_key, "arguments": arguments,
    })
}

fn policy(vhost: &str, policy: &Policy) -> Value {
    let Policy { name, pattern, apply_to, priority, definition } = policy;
    json!({
        "vhost": vhost, "name": name, "pattern": pattern, "apply-to": apply_to.as_str(), "priority": priority,
        "definition": definition,
    })
}
