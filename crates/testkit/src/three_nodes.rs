//! What fixtures need if RabbitMQ 4.3 has three nodes (`REDRIVE_DEV_NODES=3`). These functions do nothing otherwise, or
//! if `address` (`host:port`) is another broker's.

use std::collections::BTreeMap;

use reqwest::Url;
use serde_json::{Value, json};

fn find_balancer(address: &str) -> Option<Url> {
    std::env::var("REDRIVE_DEV_NODES").ok().filter(|nodes| nodes == "3")?;
    let broker = Url::parse(&std::env::var("REDRIVE_BROKER_43_URI").unwrap()).unwrap();
    broker.authority().ends_with(&format!("@{address}")).then_some(broker)
}

/// Returns when all nodes know the earlier declarations. A node answers a write once it has applied that write itself,
/// which it does after all earlier ones.
pub async fn await_declarations(address: &str) {
    if find_balancer(address).is_none() {
        return;
    }
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    for node in std::env::var("REDRIVE_BALANCED_URIS").unwrap().split(',') {
        let write =
            client.put(format!("{node}/api/global-parameters/test-barrier")).json(&json!({"value": 1}));
        write.send().await.unwrap().error_for_status().unwrap();
    }
}

/// Fails if queues of different roles have their leaders on the same node.
pub async fn assert_spread(address: &str, vhost: &str, queues_by_role: &[&[&str]]) {
    let Some(broker) = find_balancer(address) else { return };
    let mut roles = BTreeMap::new();
    for (role, queues) in queues_by_role.iter().enumerate() {
        for &queue in *queues {
            let node = read_leader(broker.clone(), vhost, queue).await;
            let (other_role, other) = *roles.entry(node.clone()).or_insert((role, queue));
            assert!(
                role == other_role,
                "{node} leads both {other} and {queue}: hack/lib/balanced.sh chooses the node by the queue's name"
            );
        }
    }
}

async fn read_leader(mut url: Url, vhost: &str, queue: &str) -> String {
    url.path_segments_mut().unwrap().extend(["api", "queues", vhost, queue]);
    url.set_query(Some("disable_stats=true&columns=node"));
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let row: Value = client.get(url).send().await.unwrap().json().await.unwrap();
    row["node"].as_str().unwrap_or_else(|| panic!("{queue} has no node: {row}")).to_owned()
}
