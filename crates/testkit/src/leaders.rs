//! The leaders of queues, if RabbitMQ 4.3 has three nodes (`REDRIVE_DEV_NODES=3`).

use std::collections::BTreeMap;

use reqwest::Url;
use serde_json::Value;

/// Fails if queues of different roles have their leaders on the same node. Checks nothing unless the test was asked to
/// run on three nodes, and `address` (`host:port`) is that broker's.
pub async fn assert_spread(address: &str, vhost: &str, queues_by_role: &[&[&str]]) {
    if std::env::var("REDRIVE_DEV_NODES").as_deref() != Ok("3") {
        return;
    }
    let broker = Url::parse(&std::env::var("REDRIVE_BROKER_43_URI").unwrap()).unwrap();
    if !broker.authority().ends_with(&format!("@{address}")) {
        return;
    }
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
