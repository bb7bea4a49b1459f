//! Reads an export of definitions, of a whole broker or of one vhost. Users and permissions are skipped.

use std::collections::BTreeSet;

use redrive_topology::model::{Args, Policy};
use redrive_topology::observed::{Observed, ObservedExchange};
use redrive_topology::versions::VersionNumbers;
use serde::Deserialize;
use serde::de::MapAccess;
use serde_json::{Map, Value};

use super::lenient::{Lenient, Row, Scalar, take};
use super::management::parse_version;
use super::wire::{BindingArguments, BindingRow, ExchangeRow, PolicyRow, QueueRow};

/// Every vhost has these exchanges, and exports omit them.
const BUILT_IN_EXCHANGES: [(&str, &str); 5] = [
    ("amq.direct", "direct"),
    ("amq.fanout", "fanout"),
    ("amq.headers", "headers"),
    ("amq.match", "headers"),
    ("amq.topic", "topic"),
];

#[derive(Deserialize)]
#[serde(expecting = "a JSON object with queues, exchanges and bindings")]
pub struct DefinitionsExport {
    rabbit_version: Option<String>,
    rabbitmq_version: Option<String>,
    original_vhost_name: Option<String>,
    queues: DefinedRows<QueueRow>,
    #[serde(default)]
    exchanges: DefinedRows<ExchangeRow>,
    #[serde(default)]
    bindings: DefinedRows<BindingRow>,
    #[serde(default)]
    policies: DefinedRows<PolicyRow>,
    #[serde(default)]
    parameters: Vec<Value>,
}

type DefinedRows<T> = Vec<Lenient<DefinedRow<T>>>;

#[derive(Default)]
struct DefinedRow<T> {
    /// Missing in the export of one vhost.
    vhost: Option<String>,
    row: T,
}

impl<T: Row> Row for DefinedRow<T> {
    fn field<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<bool, A::Error> {
        if key == "vhost" { take(&mut self.vhost, map, Scalar::text) } else { self.row.field(key, map) }
    }
}

impl DefinitionsExport {
    pub fn version(&self) -> Option<VersionNumbers> {
        parse_version(self.rabbitmq_version.as_ref().or(self.rabbit_version.as_ref())?)
    }

    /// The vhosts with queues, as far as the export names them.
    pub fn vhosts(&self) -> BTreeSet<String> {
        let named = self.queues.iter().filter_map(|Lenient(queue)| queue.vhost.as_ref());
        named.chain(&self.original_vhost_name).cloned().collect()
    }

    /// The objects of a vhost. The export of one vhost applies to any name, as it does when a broker imports it.
    pub fn into_vhost(self, vhost: &str) -> Observed {
        let mut observed = Observed::default();
        let mut arguments = BindingArguments::default();
        observed.queues = rows(self.queues, vhost).filter_map(QueueRow::into_queue).collect();
        observed.exchanges = rows(self.exchanges, vhost).filter_map(ExchangeRow::into_exchange).collect();
        for (name, kind) in BUILT_IN_EXCHANGES {
            let kind = kind.to_owned();
            let arguments = Args::new();
            let exchange =
                ObservedExchange { kind, durable: true, auto_delete: false, internal: false, arguments };
            observed.exchanges.insert(name.to_owned(), exchange);
        }
        observed
            .set_bindings(rows(self.bindings, vhost).filter_map(|row| row.into_binding_with(&mut arguments)));
        observed.policies = rows(self.policies, vhost).filter_map(PolicyRow::into_policy).collect();
        let parameters =
            self.parameters.iter().filter(|one| one.get("vhost").is_none_or(|name| name == vhost));
        observed.operator_policies = Some(parameters.filter_map(to_operator_policy).collect());
        observed
    }
}

fn rows<T>(all: DefinedRows<T>, vhost: &str) -> impl Iterator<Item = T> {
    all.into_iter()
        .filter_map(move |Lenient(one)| one.vhost.is_none_or(|name| name == vhost).then_some(one.row))
}

fn to_operator_policy(parameter: &Value) -> Option<Policy> {
    let mut policy =
        to_object(&parameter["value"]).filter(|_| parameter["component"] == "operator_policy")?;
    policy.insert("definition".to_owned(), to_object(policy.get("definition")?)?.into());
    policy.insert("name".to_owned(), parameter["name"].clone());
    serde_json::from_value::<Lenient<PolicyRow>>(policy.into()).ok()?.0.into_policy()
}

/// An object, which may be written as a list of pairs.
fn to_object(value: &Value) -> Option<Map<String, Value>> {
    let pairs = || Vec::<(String, Value)>::deserialize(value).ok().map(Map::from_iter);
    value.as_object().cloned().or_else(pairs)
}
