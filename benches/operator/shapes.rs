//! The pipelines that are measured, and the plans that a script would write.

use std::collections::{BTreeMap, BTreeSet};

use redrive_resources::RetryPipeline;
use redrive_topology::change_list::ChangeList;
use redrive_topology::diff::{ComparisonInput, diff};
use redrive_topology::effective::PolicyIndex;
use redrive_topology::observed::{BrokerFacts, Observed};
use redrive_topology::ownership::Inventory;
use redrive_topology::spec::Identity;
use redrive_topology::validate::validate;
use serde_json::{Value, json};

use crate::Result;

/// The configuration of the measured pipelines.
#[derive(Clone, Copy)]
pub(crate) enum Shape {
    /// As the topology operator's chain: five queues, three of them with delays, an
    /// exchange and a binding.
    Application,
    /// Like `Application`, with classic queues and without policies, which a broker creates much faster.
    ClassicApplication,
    /// The four default delays, with all settings in queue arguments.
    BrokerArguments,
    /// The four default delays, with the settings in policies.
    BrokerPolicies,
    /// As `Application`, with short delays: a deletion waits for the longest.
    ShortApplication,
    /// Mode Broker with four short delays.
    ShortBroker,
}

/// Pipelines of one shape, spread over vhosts.
pub(crate) fn pipelines(
    shape: Shape,
    count: usize,
    vhosts: &[String],
    deletion: &str,
) -> Result<Vec<RetryPipeline>> {
    (0..count)
        .map(|number| {
            let name = format!("work-{number:04}");
            let spec = spec(shape, &name, &vhosts[number % vhosts.len()], deletion);
            let object = json!({
                "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline",
                "metadata": {"name": name}, "spec": spec,
            });
            Ok(serde_json::from_value(object)?)
        })
        .collect()
}

fn spec(shape: Shape, name: &str, vhost: &str, deletion: &str) -> Value {
    let queue = format!("{name}.queue");
    let exchange = format!("{name}.exchange");
    let (kind, delivery_limit) = match shape {
        Shape::ClassicApplication => ("classic", None),
        _ => ("quorum", Some(10)),
    };
    let retry = match shape {
        Shape::Application | Shape::ClassicApplication => {
            json!({"mode": "Application", "delays": ["5s", "30s", "2m"], "queueType": kind})
        }
        Shape::BrokerArguments | Shape::BrokerPolicies => json!({"delays": ["5s", "30s", "2m", "10m"]}),
        Shape::ShortApplication => json!({"mode": "Application", "delays": ["1s", "1s", "2s"]}),
        Shape::ShortBroker => json!({"delays": ["1s", "1s", "2s", "2s"]}),
    };
    let settings = match shape {
        Shape::BrokerArguments | Shape::ClassicApplication => json!({"arguments": {}}),
        _ => json!({"policy": {}}),
    };
    json!({
        "broker": {"secretRef": {"name": "rabbit"}},
        "vhost": vhost,
        "source": {
            "queue": {"name": queue, "type": kind},
            "exchange": {"name": exchange, "type": "topic"},
            "bindings": [{"exchange": exchange, "routingKey": "work.#"}],
            "deliveryLimit": delivery_limit,
        },
        "retry": retry,
        "deadLetter": {"retention": "14d", "queueType": kind},
        "settings": settings,
        "deletionPolicy": deletion,
    })
}

/// What a script must write for these pipelines, by vhost.
pub(crate) fn change_lists(
    pipelines: &[RetryPipeline],
    overview: &Value,
) -> Result<Vec<(String, ChangeList)>> {
    let facts = facts(overview).ok_or("the broker's overview has another shape")?;
    pipelines
        .iter()
        .map(|object| Ok((object.spec.vhost().to_owned(), change_list(object, &facts)?)))
        .collect()
}

fn facts(overview: &Value) -> Option<BrokerFacts> {
    let mut numbers = overview["rabbitmq_version"].as_str()?.split(['.', '-', '+']).map(str::parse);
    let mut next = || numbers.next()?.ok();
    let version = (next()?, next()?, next()?);
    let types = overview["exchange_types"].as_array()?.iter();
    let exchange_types = types.filter_map(|kind| Some(kind["name"].as_str()?.to_owned())).collect();
    Some(BrokerFacts { version, exchange_types })
}

fn change_list(object: &RetryPipeline, facts: &BrokerFacts) -> Result<ChangeList> {
    let identity = Identity {
        cluster: "0d5a8f5c-9a8f-4f0e-8b39-1c5b7a4a6f10".to_owned(),
        namespace: "bench-script-0".to_owned(),
        name: object.metadata.name.clone().unwrap_or_default(),
        uid: "4b1c7c52-6c5f-4a6e-b0a4-2f1de0f0a001".to_owned(),
        previous_owners: Vec::new(),
    };
    let pipeline =
        validate(identity, object.spec.to_topology()).map_err(|problems| format!("{problems:?}"))?;
    let observed = Observed::default();
    let comparison = diff(&ComparisonInput {
        pipeline: &pipeline,
        facts,
        observed: &observed,
        policies: &PolicyIndex::new(&[], None),
        inventory: &Inventory::new(),
        adopt: false,
        proven_empty: &BTreeSet::new(),
        contested: &BTreeMap::new(),
        edited: true,
        consent: None,
        inventory_is_own: false,
        existing_pipelines: None,
        applied: None,
    });
    Ok(comparison.change_list)
}
