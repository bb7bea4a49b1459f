//! The command of a runbook that needs several nodes. `tests/cluster/runbooks.rs` runs the others.

use std::process::Command;

use serde_json::json;

use crate::outages::parts::alone;
use crate::support::broker::Broker;
use crate::support::eventually;
use crate::trio::Trio;

const PAGE: &str = include_str!("../../../docs/runbooks/stuck-messages.md");

#[tokio::test(flavor = "multi_thread")]
async fn the_runbook_moves_the_leader_of_a_queue_to_another_node() {
    let _alone = alone();
    let trio = Trio::start("leader", "43").await;
    let broker = Broker::at(&trio.uris[0].0, &trio.uris[0].1);
    broker.create_vhost("shop").await;
    let quorum = json!({"durable": true, "arguments": {"x-queue-type": "quorum"}});
    broker.put(&["queues", "shop", "orders.queue"], quorum).await;
    let other = eventually("another node is online", async || {
        let queue = broker.queue("shop", "orders.queue").await;
        let mut online = queue["online"].as_array().into_iter().flatten();
        online.find(|node| **node != queue["leader"]).cloned().ok_or_else(|| queue.to_string())
    })
    .await;

    let block = PAGE.split("```").find(|block| block.contains("transfer_leadership")).unwrap();
    let command = block.split_once('\n').unwrap().1.replace("rabbit@other", other.as_str().unwrap());
    let script = format!("rabbitmqctl() {{ \"$REDRIVE_DEV\" trio ctl 1 \"$@\"; }}\n{command}");
    let variables = [("REDRIVE_DEV_NAME", trio.name.as_str()), ("VHOST", "shop"), ("QUEUE", "orders.queue")];
    let output = Command::new("bash").args(["-euc", &script]).envs(variables).output().unwrap();
    assert!(output.status.success(), "{output:?}");

    eventually("the other node leads", async || {
        let queue = broker.queue("shop", "orders.queue").await;
        if queue["leader"] == other { Ok(()) } else { Err(format!("{output:?} {}", queue["leader"])) }
    })
    .await;
}
