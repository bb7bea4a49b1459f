//! A cluster of three nodes.

use std::time::Duration;

use async_nats::ConnectOptions;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::server::ReservedPort;
use super::{Nats, eventually};

/// The cluster ignores requests while it has no leader.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

pub struct NatsTrio {
    /// Each client stays on its node.
    pub nodes: [Nats; 3],
    _route_ports: [ReservedPort; 3],
}

impl NatsTrio {
    pub async fn start() -> Self {
        Self::start_with("").await
    }

    /// Adds `config` to each node's file. Returns when the cluster can place a stream on all nodes.
    pub async fn start_with(config: &str) -> Self {
        let ports = [ReservedPort::new(), ReservedPort::new(), ReservedPort::new()];
        let routes = json!(ports.each_ref().map(|port| format!("nats://127.0.0.1:{}", port.number())));
        let start = async |index: usize| {
            let listen = format!("127.0.0.1:{}", ports[index].number());
            let cluster = json!({"name": "trio", "listen": listen, "routes": routes});
            Nats::start_with(
                &format!("server_name: node{index}\ncluster: {cluster}\n{config}"),
                ConnectOptions::new(),
            )
            .await
        };
        let nodes = [start(0).await, start(1).await, start(2).await];
        let trio = Self { nodes, _route_ports: ports };
        trio.api("STREAM.CREATE.PROBE", json!({"name": "PROBE", "num_replicas": 3})).await;
        trio.nodes[0].delete_stream("PROBE").await;
        trio
    }

    /// Repeats a request on one node after another, until it succeeds.
    pub async fn api(&self, api: &str, request: Value) -> Value {
        let mut nodes = self.nodes.iter().cycle();
        eventually(api, async || {
            let attempt = timeout(ATTEMPT_TIMEOUT, nodes.next().unwrap().try_api(api, request.clone())).await;
            attempt.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
        })
        .await
    }

    pub async fn move_stream_leader(&self, stream: &str, node: usize) {
        self.move_leader("STREAM", stream, node).await;
    }

    pub async fn move_consumer_leader(&self, stream: &str, consumer: &str, node: usize) {
        self.move_leader("CONSUMER", &format!("{stream}.{consumer}"), node).await;
    }

    async fn move_leader(&self, kind: &str, name: &str, node: usize) {
        eventually(&format!("node {node} leads {name}"), async || {
            if self.wait_for_leader(&format!("{kind}.INFO.{name}")).await == node {
                return Ok(());
            }
            let request = json!({"placement": {"preferred": format!("node{node}")}});
            let response = self.nodes[node].try_api(&format!("{kind}.LEADER.STEPDOWN.{name}"), request).await;
            Err(format!("{response:?}"))
        })
        .await;
    }

    async fn wait_for_leader(&self, info_api: &str) -> usize {
        eventually(&format!("{info_api} names a leader"), async || {
            let info = self.api(info_api, Value::Null).await;
            let leader = info["cluster"]["leader"].as_str().ok_or("no leader")?;
            Ok(leader.trim_start_matches("node").parse().unwrap())
        })
        .await
    }
}
