//! The ledger between several processes.

use std::collections::BTreeSet;
use std::process::{Child, Command, Stdio};

use redrive_testkit::command::keep_files_in;
use redrive_testkit::kafka::{Resource, TestRecord, Transaction};
use redrive_testkit::patience::eventually;
use rstest::rstest;

use crate::orders::{Orders, UNATTENDED};
use crate::printed::Printed;

const RECORDS: usize = 200;
const WINDOW: usize = 5;

async fn create_incident() -> Orders {
    let orders = Orders::create(&[]).await;
    let records = Vec::from_iter((0..RECORDS).map(|number| orders.failed(&number.to_string())));
    orders.kafka.produce(&orders.dlt, &records).await;
    orders
}

/// A replay that is killed when it is dropped.
struct SlowReplay(Child);

impl SlowReplay {
    async fn start(orders: &Orders) -> Self {
        let mut command = orders.command("replay");
        command.args(UNATTENDED).args(["--rate=12", &format!("--window={WINDOW}")]);
        let replay =
            Self(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
        eventually("the replay moves records", async || match orders.replayed().await.len() {
            moved @ ..=WINDOW => Err(format!("{moved} records")),
            _ => Ok(()),
        })
        .await;
        replay
    }

    fn signal(&self, name: &str) {
        let command = format!("kill -{name} {}", self.0.id());
        assert!(Command::new("sh").args(["-c", &command]).status().unwrap().success());
    }

    async fn succeeds(mut self) -> bool {
        let ended = async || self.0.try_wait().unwrap().ok_or_else(|| "it is running".to_owned());
        eventually("the replay ends", ended).await.success()
    }
}

impl Drop for SlowReplay {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[rstest]
#[case::killed("KILL", WINDOW)]
#[case::frozen("STOP", WINDOW)]
#[case::running("CONT", 0)]
#[tokio::test]
async fn second_replay_loses_nothing_and_repeats_at_most_a_window(
    #[case] signal: &str,
    #[case] repeated: usize,
) {
    let orders = create_incident().await;
    let first = SlowReplay::start(&orders).await;

    first.signal(signal);
    orders.replay(&[]);
    assert_eq!(orders.count(&[]), 0, "the second replay has ended early");
    first.signal("CONT");
    first.succeeds().await;

    let replayed = orders.replayed().await;
    assert_eq!(BTreeSet::from_iter(&replayed).len(), RECORDS);
    assert!(replayed.len() <= RECORDS + repeated, "{} records", replayed.len());
    assert_eq!(orders.count(&[]), 0);
}

#[tokio::test]
async fn waiting_replay_names_the_holder_and_explains_the_records_that_it_has_not_moved() {
    let orders = create_incident().await;
    let _first = SlowReplay::start(&orders).await;

    let printed = orders.replay(&[]);

    printed
        .has("If it was killed")
        .has(r#"from the replay "redrive.cli/"#)
        .has("of ANONYMOUS")
        .has("taken by another replay");
}

#[tokio::test]
async fn second_ledger_is_not_started_beside_the_default_one() {
    let orders = create_incident().await;
    orders.replay(&["--limit=1"]).succeeds();
    let mistyped = format!("{}.redrvie", orders.dlt);
    let flags = ["--ledger-topic", &mistyped];
    let why = format!("whose ledger is {:?}", orders.ledger);

    orders.run("inspect", &flags).has(&why);
    orders.replay(&flags).fails().has(&why);

    assert_eq!(orders.replayed().await, ["0"]);
    assert!(!orders.kafka.topics().await.contains(&mistyped));
}

#[tokio::test]
async fn named_ledger_gets_a_warning_until_its_first_replay() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a"]).await;
    let flags = ["--ledger-topic", &orders.kafka.name("ledger")];

    orders.run("inspect", &flags).has("lists no earlier replay");
    orders.replay(&flags).succeeds().has("lists no earlier replay");
    orders.run("inspect", &flags).lacks("lists no earlier replay");
}

#[tokio::test]
async fn named_ledger_is_used_by_later_commands_without_the_flag() {
    let orders = create_incident().await;
    let named = orders.kafka.name("ledger");
    orders.replay(&["--limit=1", "--ledger-topic", &named]).succeeds();

    orders
        .replay(&["--ledger-topic", &orders.kafka.name("legder")])
        .fails()
        .has(&format!("whose ledger is {named:?}"));
    orders.replay(&["--limit=1"]).succeeds();

    assert_eq!(orders.replayed().await, ["0", "1"]);
    assert!(!orders.kafka.topics().await.contains(&orders.ledger));

    let other_machine = tempfile::tempdir().unwrap();
    let mut colleague = orders.command("replay");
    Printed::of(keep_files_in(&mut colleague, &other_machine).args(UNATTENDED).arg("--limit=5")).succeeds();
    assert_eq!(orders.count(&[]), RECORDS as u64 - 5, "the default ledger comes first once it is in use");
}

#[tokio::test]
async fn replay_fails_if_its_ledger_is_deleted() {
    let orders = create_incident().await;
    let replay = SlowReplay::start(&orders).await;

    orders.kafka.delete_topic(&orders.ledger).await;

    assert!(!replay.succeeds().await);
    assert!(orders.replayed().await.len() < RECORDS);
    assert!(!orders.kafka.topics().await.contains(&orders.ledger));
}

#[tokio::test]
async fn next_replay_with_rights_shares_the_entries_of_the_file() {
    let mut orders = create_incident().await;
    let user = orders.log_in().await;
    orders.kafka.allow(&user, Resource::Topic(&orders.dlt), &["READ"]).await;
    orders.kafka.allow(&user, Resource::Topic(&orders.topic), &["WRITE"]).await;
    let flags = ["--ledger-file=ledger.jsonl", "--allow-unknown-settings", "--limit=10"];
    orders.replay(&flags).succeeds();
    orders.replay(&flags).succeeds().lacks("into the ledger");
    assert_eq!(orders.count(&flags[..1]), 180);

    orders.kafka.allow(&user, Resource::Topic(&orders.ledger), &["READ", "WRITE", "CREATE"]).await;
    orders.run("replay", &[flags[0], "--dry-run"]).has("(20 in all)").lacks("copied");
    orders.replay(&flags).succeeds().has(r#"copied "ledger.jsonl" into the ledger"#);

    assert_eq!(orders.count(&[]), 170);
    assert_eq!(orders.replayed().await, Vec::from_iter((0..30).map(|number| number.to_string())));
}

#[tokio::test]
async fn ledger_that_is_ahead_within_one_epoch_hides_nothing_and_forbids_replays() {
    let orders = create_incident().await;
    orders.replay(&["--limit=1"]).succeeds();
    let entries = orders.bodies(&orders.ledger).await;
    let settled = entries.iter().find(|entry| entry.contains("[[0,0,")).unwrap();
    let before_truncation = TestRecord::new(settled.replace("[[0,0,", "[[150,200,")).key("earlier");
    orders.kafka.produce(&orders.ledger, &[before_truncation]).await;

    orders.replay(&[]).fails().has("that partition 0 has lost");

    orders.run("inspect", &[]).has("that partition 0 has lost");
    assert_eq!(orders.count(&[]), 200);
}

#[tokio::test]
async fn record_that_the_target_rejects_stays_unsettled_and_the_result_says_why() {
    let mut orders = Orders::create(&[("max.message.bytes", "4000")]).await;
    orders.dead_letter(&["small", &"x".repeat(3_000)]).await;
    let user = orders.log_in().await;
    orders.kafka.allow(&user, Resource::OwnTopics, &["READ", "WRITE", "CREATE"]).await;

    let printed = orders.replay(&["--allow-unknown-settings", "--window=1"]).fails();

    printed.has("rejected a record as too large").lacks("nroutable").lacks("routed");
    assert_eq!(orders.replayed().await, ["small"]);
    assert_eq!(orders.count(&[]), 1);
}

#[tokio::test]
async fn record_stays_with_its_group_after_it_has_failed_in_another_one() {
    let orders = Orders::create(&[]).await;
    let again = orders.failed_in("billing-replay", orders.failed("again"));
    let other = orders.failed_in("shipping", TestRecord::new("other"));
    orders.kafka.produce(&orders.dlt, &[orders.failed("first"), again, other]).await;
    let group = ["--consumer-group", &orders.billing];

    orders.run("inspect", &group).succeeds().has("left out: 1 of other consumer groups");
    orders.replay(&group).succeeds();

    assert_eq!(orders.replayed().await, ["first", "again"]);
}

#[tokio::test]
async fn open_transaction_makes_a_read_incomplete_and_the_returns_unknown() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a"]).await;
    orders.kafka.consume(&orders.billing, &orders.topic, Some(&orders.dlt)).await;
    orders.kafka.produce_in_transaction(&orders.dlt, &[orders.failed("open")], Transaction::LeaveOpen).await;

    orders.run("inspect", &[]).has("an open transaction hides them");
    orders.run("replay", &["--yes"]).has("an open transaction hides them").has("hides the end of");
}

#[rstest]
#[case::expiring(1, "delete", "set its cleanup.policy to compact")]
#[case::compacted_and_expiring(1, "compact,delete", "set its cleanup.policy to compact")]
#[case::partitioned(2, "compact", "outside its first partition")]
#[case::of_an_application(1, "compact", "has not written")]
#[tokio::test]
async fn unfit_ledger_is_refused_and_not_written(
    #[case] partitions: i32,
    #[case] policy: &str,
    #[case] why: &str,
) {
    let orders = create_incident().await;
    orders.kafka.create_topic(&orders.ledger, partitions, &[("cleanup.policy", policy)]).await;
    orders
        .kafka
        .produce(&orders.ledger, &[TestRecord::new("price").key("article").partition(partitions - 1)])
        .await;

    orders.replay(&[]).fails().has(why);

    assert_eq!(orders.bodies(&orders.ledger).await, ["price"]);
    assert!(orders.replayed().await.is_empty());
}

#[tokio::test]
async fn read_finds_the_records_of_many_partitions_and_on_both_sides_of_settled_ones() {
    let orders = Orders::create(&[]).await;
    orders.kafka.delete_topic(&orders.dlt).await;
    orders.kafka.create_topic(&orders.dlt, 20, &[]).await;
    let kept = Vec::from_iter((0..20).map(|partition| orders.failed("kept").partition(partition)));
    let moved = Vec::from_iter((0..2100).map(|_| orders.failed("moved").header("kind", "moved")));
    orders.kafka.produce(&orders.dlt, &[kept.clone(), moved, kept].concat()).await;

    orders.replay(&["--header=kind=moved", "--rate=100000"]).succeeds();

    assert_eq!(orders.replayed().await, ["moved"; 2100]);
    assert_eq!(orders.count(&[]), 40);
    assert_eq!(orders.count(&["--scan-limit=3"]), 40);
}
