//! The broker can lose all dead-letter workers of a node, and the runbook's command starts them again.

use std::process::Command;

use redrive_brokers::interface::BrokerError;
use redrive_testkit::tls_listener::evaluate;
use redrive_topology::model::{Queue, QueueType};
use rstest::rstest;

use crate::support::Version::{self, V40, V43};
use crate::support::*;

const RUNBOOK: &str = include_str!("../../../docs/runbooks/stuck-messages.md");

/// The expression that the runbook passes to `rabbitmqctl eval`.
fn cure() -> &'static str {
    let start = RUNBOOK.find("supervisor:restart_child").unwrap();
    let length = RUNBOOK[start..].find('\'').unwrap();
    &RUNBOOK[start..start + length]
}

/// Disables the automatic repair that `hack/dev` installs on the node, until this value is dropped.
struct Unguarded(Version);

impl Unguarded {
    fn new(version: Version) -> Self {
        evaluate(version.series(), "exit(whereis(dead_lettering_guard), kill).");
        Self(version)
    }
}

impl Drop for Unguarded {
    fn drop(&mut self) {
        evaluate(self.0.series(), cure());
        let dev = std::env::var("REDRIVE_DEV").unwrap();
        let start = Command::new(dev).args(["broker", "start", self.0.series()]).status();
        assert!(start.unwrap().success(), "the broker has its guard again");
    }
}

/// Tests that need exclusive use of the broker.
mod alone {
    use super::*;

    #[rstest]
    #[tokio::test]
    async fn lost_dead_letter_workers_are_reported_and_the_runbook_restarts_them(
        #[values(V43, V40)] version: Version,
    ) {
        in_vhost(version, "workers", async |v| {
            v.queue("dlq", QueueType::Quorum, []).await;
            let key = ("x-dead-letter-routing-key", "dlq".into());
            v.safe_queue("work", "", [key, ("x-message-ttl", 1.into())]).await;
            let unguarded = Unguarded::new(version);
            // Simulates a dead-letter worker whose queue is deleted while the worker starts.
            let gone = format!("rabbit_misc:r(<<\"{}\">>, queue, <<\"gone\">>)", v.name);
            evaluate(version.series(), &format!("supervisor:start_child(rabbit_fifo_dlx_sup, [{gone}])."));
            let workers = || evaluate(version.series(), "whereis(rabbit_fifo_dlx_sup).");
            eventually("all workers have ended", async || workers().trim() == "undefined").await;

            assert_eq!(v.publish("", "work").await, Published::Routed);
            let queue = Queue {
                name: "new".to_owned(),
                kind: QueueType::Quorum,
                arguments: args([
                    ("x-dead-letter-exchange", "".into()),
                    ("x-dead-letter-strategy", "at-least-once".into()),
                    ("x-overflow", "reject-publish".into()),
                ]),
            };
            let error = v.management.put_queue(&v.name, &queue).await.unwrap_err();
            assert!(matches!(error, BrokerError::NotStarted { .. }), "{error}");
            assert!(error.is_transient() && error.to_string().contains("stuck-messages.md"), "{error}");
            assert_eq!(v.ready("dlq").await, 0);

            evaluate(version.series(), cure());
            v.wait_ready("dlq", 1).await;
            v.management.put_queue(&v.name, &queue).await.unwrap();
            drop(unguarded);
        })
        .await;
    }
}
