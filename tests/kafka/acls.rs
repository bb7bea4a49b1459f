//! Each command works with the documented ACLs. With fewer, it names the missing one.

use redrive_testkit::kafka::Resource::{AllGroups, Cluster, Group, Topic};
use redrive_testkit::kafka::User;

use crate::orders::Orders;
use crate::printed::Printed;

const UNKNOWN_GROUPS: &str = "Describe on all groups";

/// Two dead letters, and a user who has only Read on their topic.
struct OnCall {
    orders: Orders,
    user: User,
}

impl OnCall {
    async fn create() -> Self {
        let mut orders = Orders::create(&[]).await;
        orders.dead_letter(&["a", "b"]).await;
        let user = orders.log_in().await;
        orders.kafka.allow(&user, Topic(&orders.dlt), &["READ"]).await;
        Self { orders, user }
    }

    /// Adds the ACLs for the ledger, and Write on the target.
    async fn for_replays() -> Self {
        let Self { orders, user } = Self::create().await;
        orders.kafka.allow(&user, Topic(&orders.ledger), &["READ", "WRITE", "CREATE"]).await;
        orders.kafka.allow(&user, Topic(&orders.topic), &["WRITE"]).await;
        Self { orders, user }
    }
}

fn discard_one(orders: &Orders) -> Printed {
    orders.run("replay", &["--to=discard", "--limit=1", "--yes", "--no-archive", "--deadline=1m"])
}

#[tokio::test]
async fn reading_needs_only_read_and_is_refused_without_it() {
    let OnCall { orders, user } = OnCall::create().await;
    assert_eq!(orders.count(&[]), 2);
    assert_eq!(orders.run("export", &[]).succeeds().out.lines().count(), 2);

    orders.kafka.allow(&user, Topic(&orders.dlt), &["DESCRIBE"]).await;
    for operation in ["READ", "DESCRIBE"] {
        orders.kafka.revoke(&user, Topic(&orders.dlt), &[operation]).await;
        orders.run("inspect", &[]).fails().has("ACL Read").has(&orders.dlt);
        orders.run("export", &[]).fails().has("ACL Read");
        orders.replay(&["--ledger-file=file"]).fails().has("ACL Read");
    }
}

#[tokio::test]
async fn settled_records_are_shown_with_a_warning_without_read_on_the_ledger() {
    let mut orders = Orders::create(&[]).await;
    orders.dead_letter(&["a", "b"]).await;
    discard_one(&orders).succeeds();
    let user = orders.log_in().await;
    orders.kafka.allow(&user, Topic(&orders.dlt), &["READ"]).await;

    for command in ["inspect", "export"] {
        orders.run(command, &[]).succeeds().has("Read on the ledger");
    }
    assert_eq!(orders.count(&[]), 2);

    orders.kafka.allow(&user, Topic(&orders.ledger), &["READ"]).await;
    orders.run("inspect", &[]).succeeds().lacks("Read on the ledger");
    assert_eq!(orders.count(&[]), 1);
}

#[tokio::test]
async fn replay_needs_write_on_the_target_and_works_with_two_acls() {
    let OnCall { orders, user } = OnCall::create().await;
    let flags = ["--ledger-file=file", "--allow-unknown-settings", "--yes", "--wait-for-returns=1s"];
    orders.run("replay", &flags).fails().has("ACL Write");
    orders.replay(&["--ledger-file=file", &format!("--to=topic:{}", orders.topic)]).fails().has("ACL Write");
    orders.kafka.allow(&user, Topic(&orders.topic), &["DESCRIBE"]).await;
    orders.run("replay", &flags).fails().has("ACL Write");

    orders.kafka.allow(&user, Topic(&orders.topic), &["WRITE"]).await;
    orders.run("replay", &flags).succeeds().has("Only this machine").lacks("none failed again");
    orders.run("replay", &flags).succeeds();

    assert_eq!(orders.replayed().await, ["a", "b"]);
    assert!(!orders.kafka.topics().await.contains(&orders.ledger));
}

#[tokio::test]
async fn discard_needs_read_and_write_on_the_ledger_and_create_once() {
    let OnCall { orders, user } = OnCall::create().await;
    let ledger = Topic(&orders.ledger);
    for operation in ["Read", "Write", "Create"] {
        discard_one(&orders).fails().has(operation).has(&orders.ledger).has("--ledger-file FILE");
        orders.kafka.allow(&user, ledger, &[&operation.to_uppercase()]).await;
    }
    discard_one(&orders).succeeds();

    orders.kafka.revoke(&user, ledger, &["CREATE", "WRITE"]).await;
    discard_one(&orders).fails().has("Write");
    assert_eq!(orders.count(&[]), 1);

    orders.kafka.allow(&user, ledger, &["WRITE"]).await;
    discard_one(&orders).succeeds();
    assert_eq!(orders.count(&[]), 0);
}

#[tokio::test]
async fn user_who_may_create_but_not_write_the_ledger_moves_nothing() {
    let OnCall { orders, user } = OnCall::for_replays().await;
    orders.kafka.revoke(&user, Topic(&orders.ledger), &["WRITE"]).await;

    orders.replay(&["--allow-unknown-settings"]).fails().has("ACL Write").has(&orders.ledger);

    assert!(orders.replayed().await.is_empty());
}

#[tokio::test]
async fn compaction_is_unknown_without_describe_configs() {
    let OnCall { orders, user } = OnCall::for_replays().await;
    orders.kafka.allow(&user, AllGroups, &["DESCRIBE"]).await;

    orders.replay(&[]).fails().has("unknown settings").has("DescribeConfigs").has("--allow-unknown-settings");
    assert!(orders.replayed().await.is_empty());

    orders.kafka.allow(&user, Topic(&orders.topic), &["DESCRIBE_CONFIGS"]).await;
    orders.replay(&[]).succeeds().lacks("DescribeConfigs").lacks(UNKNOWN_GROUPS);
}

#[tokio::test]
async fn other_readers_are_unknown_without_describe_on_all_groups() {
    let OnCall { orders, user } = OnCall::for_replays().await;
    let kafka = &orders.kafka;
    kafka.allow(&user, Topic(&orders.topic), &["DESCRIBE_CONFIGS"]).await;
    kafka.commit(&orders.billing, &orders.topic, 0, 0).await;
    kafka.commit(&kafka.name("shipping"), &orders.topic, 0, 0).await;
    orders.replay(&[]).fails().has(UNKNOWN_GROUPS).has("--allow-unknown-settings");

    // Describe on the cluster lists the names of all groups, but not their topics.
    for resource in [Group(&orders.billing), Cluster] {
        kafka.allow(&user, resource, &["DESCRIBE"]).await;
        orders.replay(&[]).fails().has(UNKNOWN_GROUPS).has("which other consumer groups");
    }

    kafka.revoke(&user, Cluster, &["DESCRIBE"]).await;
    kafka.allow(&user, AllGroups, &["DESCRIBE"]).await;
    orders.replay(&["--allow-unknown-settings"]).fails().lacks(UNKNOWN_GROUPS).has("2 consumer groups");
    assert!(orders.replayed().await.is_empty());
}

#[tokio::test]
async fn restore_needs_write_on_the_dead_letter_topic() {
    let OnCall { orders, user } = OnCall::create().await;
    let export = orders.export();
    orders.run("restore", &[export, "--allow-duplicates"]).fails().has("ACL Write");

    orders.kafka.allow(&user, Topic(&orders.dlt), &["WRITE"]).await;
    orders.run("restore", &[export, "--allow-duplicates"]).succeeds().has("unknown settings");

    assert_eq!(orders.bodies(&orders.dlt).await, ["a", "b", "a", "b"]);
}
