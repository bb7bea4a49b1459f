//! Kafka as hosted services run it. The tests share the node of `hack/dev kafka hosted`, which the first one starts.
//!
//! The broker tests also pass on franz-go's `kfake`, an independent implementation of the protocol that is not in CI.

mod keystores;
mod limits;
mod logins;
mod topic_policy;
mod without_topic_ids;

use std::process::Command;

use redrive_testkit::kafka::{Kafka, Listener};

use crate::command::redrive;
use crate::orders::{Orders, UNATTENDED};

async fn hosted_orders() -> Orders {
    Orders::create_on(Kafka::hosted(), &[]).await
}

/// A command with a client file that has `settings`.
fn command_at(orders: &Orders, name: &str, address: &str, settings: &[&str]) -> Command {
    let properties = format!("bootstrap.servers={address}\n{}\n", settings.join("\n"));
    std::fs::write(orders.directory.path().join("client.properties"), properties).unwrap();
    let mut command = redrive(&[name, "--queue", &orders.dlt, "--client-config=client.properties"]);
    command.arg(format!("--broker=kafka://{address}")).current_dir(orders.directory.path());
    command.args((name == "replay").then_some("--outdated=include"));
    command
}

fn replay_at(orders: &Orders, listener: Listener, settings: &[&str]) -> Command {
    let mut command = command_at(orders, "replay", &orders.kafka.listener(listener), settings);
    command.args(UNATTENDED).arg("--deadline=5m");
    command
}
