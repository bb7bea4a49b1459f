//! Dead letters whose key has a newer record, and the order of a key's records.

mod evidence;
mod writers;

use std::process::{Command, Stdio};

use redrive_testkit::kafka::Resource::{AllGroups, Topic};
use redrive_testkit::kafka::{TestRecord, Transaction};
use redrive_testkit::patience::eventually;

use crate::command::{keep_files_in, redrive};
use crate::orders::{Orders, UNATTENDED};
use crate::plain_console::Console;
use crate::printed::Printed;

/// The exit code of a replay that has left selected records behind.
pub(crate) const INCOMPLETE: i32 = 3;

/// The key is the part before `=`. Without a value after it, the record is a tombstone.
fn to_record(text: &str) -> TestRecord {
    let (key, value) = text.split_once('=').unwrap();
    let record = if value.is_empty() { TestRecord::default() } else { TestRecord::new(text) };
    record.key(key)
}

impl Orders {
    /// Produces the records to partition 0 of the work topic. Those that end with `!` fail.
    async fn handle(&self, texts: &[&str]) {
        let before = self.kafka.records(&self.topic).await.len();
        self.kafka.produce(&self.topic, &Vec::from_iter(texts.iter().map(|text| to_record(text)))).await;
        self.fail_from(before, |record| record.text().ends_with('!')).await;
    }

    /// Fails records of the work topic, except its `first` ones.
    async fn fail_from(&self, first: usize, fails: impl Fn(&TestRecord) -> bool) {
        let failed = self.kafka.records(&self.topic).await.into_iter().skip(first).filter(fails);
        let letters = Vec::from_iter(failed.map(|record| self.failed_in(&self.billing, record)));
        self.kafka.produce(&self.dlt, &letters).await;
    }

    /// The records that a replay has published.
    async fn copies(&self) -> Vec<String> {
        let mut records = self.kafka.records(&self.topic).await;
        records.retain(|record| record.last_header("x-redrive-origin-position").is_some());
        records.iter().map(TestRecord::text).collect()
    }

    fn plan(&self, flags: &[&str]) -> Printed {
        let plan = self.replay(&[&["--dry-run"], flags].concat());
        let code = if plan.text.contains("[OutdatedHeld]") { INCOMPLETE } else { 0 };
        plan.ends_with(code)
    }
}

/// The dead letters of `moved` and `deleted` are outdated. The other three are not.
async fn customers(configs: &[(&str, &str)]) -> Orders {
    let orders = Orders::undecided(configs).await;
    orders.handle(&["moved=a!", "deleted=a!", "twice=a!", "once=old", "once=a!"]).await;
    orders.handle(&["moved=b", "deleted=", "twice=b!"]).await;
    orders
}

const CURRENT: [&str; 3] = ["twice=a!", "once=a!", "twice=b!"];

fn find_command(printed: &Printed, selector: &str) -> Command {
    let joined = printed.out.replace("\\\n", "");
    let line = joined
        .lines()
        .find(|line| line.starts_with("  redrive ") && line.contains(selector))
        .expect("a suggested command");
    redrive(&Vec::from_iter(line.split_whitespace().skip(1)))
}

fn run_suggested(orders: &Orders, printed: &Printed, selector: &str) -> Printed {
    let mut command = find_command(printed, selector);
    Printed::of(keep_files_in(&mut command, &orders.directory).arg("--yes"))
}

#[tokio::test]
async fn default_replay_holds_outdated_records_until_the_user_includes_them() {
    let orders = customers(&[]).await;

    let held = orders.replay(&[]).ends_with(INCOMPLETE).has("2 of 5 stay").lacks("--to discard");
    assert_eq!(orders.copies().await, CURRENT);

    run_suggested(&orders, &held, "--outdated include").succeeds();
    assert_eq!(orders.copies().await[CURRENT.len()..], ["moved=a!", "deleted=a!"]);
}

#[tokio::test]
async fn plan_offers_to_discard_outdated_records_once_they_are_states() {
    let orders = customers(&[]).await;

    let plan = orders
        .plan(&[])
        .has(r#"0:0 (key "moved") precedes the record at offset 5"#)
        .has(r#"0:1 (key "deleted") precedes the tombstone at offset 6"#);
    orders
        .run("inspect", &["--search=key=deleted"])
        .succeeds()
        .has("Superseded")
        .has("tombstone at offset 6");

    let others = run_suggested(&orders, &plan, "--outdated exclude").succeeds().lacks("overwrite");
    assert_eq!(orders.count(&[]), 2);
    run_suggested(&orders, &others, "--outdated only").succeeds();
    assert_eq!((orders.count(&[]), orders.copies().await), (0, CURRENT.map(str::to_owned).into()));
}

#[tokio::test]
async fn plan_has_no_warning_if_the_later_records_have_failed_or_were_aborted() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["twice=a!", "twice=b!", "aborted=a!", "discarded=a!", "discarded=b!"]).await;
    orders.kafka.produce_in_transaction(&orders.topic, &[to_record("aborted=b")], Transaction::Abort).await;
    orders.run("replay", &["--message-id=0:4", "--to=discard", "--yes", "--no-archive"]).succeeds();

    orders.plan(&[]).lacks("newer record").lacks("--outdated");
}

#[tokio::test]
async fn successor_outdates_a_record_only_while_its_replay_has_not_failed() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["k=a!", "k=b!"]).await;

    orders
        .replay(&["--message-id=0:1"])
        .succeeds()
        .has("leaves an earlier dead letter with the same key behind");
    orders.plan(&[]).has("1 of 1 has a newer record with its key");

    orders.fail_from(2, |_| true).await;
    orders.plan(&[]).lacks("newer record");
}

#[tokio::test]
async fn record_that_has_failed_a_test_keeps_its_place_before_its_successors() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["k=a!", "k=b!", "k=c!"]).await;
    orders.replay(&["--limit=1"]).succeeds();
    orders.fail_from(3, |_| true).await;
    assert_eq!(orders.bodies(&orders.dlt).await, ["k=a!", "k=b!", "k=c!", "k=a!"]);

    orders.replay(&["--limit=1"]).succeeds();
    orders.fail_from(4, |_| true).await;
    orders.replay(&["--outdated=exclude"]).succeeds().lacks("newer record");

    assert_eq!(orders.copies().await, ["k=a!", "k=a!", "k=a!", "k=b!", "k=c!"]);
}

#[tokio::test]
async fn search_with_a_limit_takes_the_earliest_record_of_a_key() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["k=a!", "k=b!"]).await;
    orders.replay(&["--limit=1"]).succeeds();
    orders.fail_from(2, |_| true).await;

    orders.replay(&["--search=key=k", "--limit=1"]).succeeds();

    assert_eq!(orders.copies().await, ["k=a!", "k=a!"]);
}

#[tokio::test]
async fn records_of_a_writer_without_offsets_keep_the_order_of_their_first_arrival() {
    let orders = Orders::undecided(&[]).await;
    let fail = async |records: Vec<TestRecord>| {
        let letters =
            records.into_iter().map(|record| record.header("x-error-message", "no answer").partition(0));
        orders.kafka.produce(&orders.dlt, &Vec::from_iter(letters)).await;
    };
    let to = format!("--to=topic:{}", orders.topic);
    fail(["k=a", "k=b"].map(to_record).into()).await;
    orders
        .replay(&[&to, "--allow-unknown-settings"])
        .ends_with(INCOMPLETE)
        .has("2 without a recorded offset");
    orders.replay(&[&to, "--allow-unknown-settings", "--outdated=include", "--limit=1"]).succeeds();
    fail(orders.kafka.records(&orders.topic).await).await;

    // The record that has failed again needs no target, because its replay has named its work topic.
    orders.plan(&["--outdated=include", "--allow-unknown-settings", "--message-id=0:2"]);
    orders.replay(&[&to, "--allow-unknown-settings", "--outdated=include"]).succeeds();

    assert_eq!(orders.replayed().await, ["k=a", "k=a", "k=b"]);
}

#[tokio::test]
async fn named_record_of_a_large_topic_is_compared_with_the_other_dead_letters() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["k=a!", "k=b!", "moved=a!", "moved=b"]).await;
    orders.dead_letter(&["other"; 2_100]).await;

    orders.replay(&["--message-id=0:0", "--message-id=0:2", "--outdated=exclude"]).succeeds();

    assert_eq!(orders.copies().await, ["k=a!"]);
}

#[tokio::test]
async fn plan_counts_a_record_whose_predecessor_stays_at_its_limit_of_replays() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["k=a!", "k=b!"]).await;
    orders.replay(&["--limit=1"]).succeeds();
    orders.fail_from(2, |_| true).await;

    orders
        .replay(&["--dry-run", "--max-replays-per-message=1"])
        .ends_with(INCOMPLETE)
        .has("for 1 of 2")
        .has("leaves an earlier dead letter");
}

#[tokio::test]
async fn record_stays_if_its_successor_succeeds_in_a_retry_topic_during_the_replay() {
    let orders = Orders::undecided(&[]).await;
    let retry = format!("{}-retry-1000", orders.topic);
    let retry_group = format!("{}-retry-1000", orders.billing);
    orders.kafka.create_topic(&retry, 1, &[]).await;
    orders.kafka.commit(&retry_group, &retry, 0, 0).await;
    orders.handle(&[&["first=a!"; 6][..], &["k=a!", "k=b"]].concat()).await;
    let successor = orders.kafka.records(&orders.topic).await.pop().unwrap();
    orders.kafka.produce(&retry, &[orders.failed_in(&orders.billing, successor)]).await;
    orders.plan(&[]).lacks("newer record");

    let mut command = orders.command("replay");
    command
        .args(UNATTENDED)
        .args(["--outdated=exclude", "--rate=1"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let replay = command.spawn().unwrap();
    eventually("a record has moved", async || orders.copies().await.pop().ok_or_else(String::new)).await;
    orders.kafka.commit(&retry_group, &retry, 0, 1).await;

    Printed::from_output(replay.wait_with_output().unwrap()).has("1 stayed");
    assert_eq!(orders.copies().await, ["first=a!"; 6]);
}

#[tokio::test]
async fn copies_of_one_record_move_once() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["k=a!"]).await;
    orders.fail_from(0, |_| true).await;

    orders.replay(&[]).succeeds().has("1 of 2 are further copies");

    assert_eq!((orders.copies().await.len(), orders.count(&[])), (1, 0));
}

#[tokio::test]
async fn compacted_target_takes_the_records_that_are_not_outdated() {
    let orders = customers(&[("cleanup.policy", "compact")]).await;

    orders
        .replay(&["--outdated=include"])
        .fails()
        .has("2 of 5 can replace the newer value")
        .has("--outdated exclude");
    orders.replay(&["--search=key=once"]).succeeds();
    orders.replay(&["--outdated=exclude"]).succeeds().has("2 records are left out");

    assert_eq!(orders.copies().await, ["once=a!", "twice=a!", "twice=b!"]);
}

#[tokio::test]
async fn replay_that_leaves_outdated_records_ends_with_the_next_step() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["ann=a!", "ann=b"]).await;

    orders.replay(&["--dry-run"]).ends_with(INCOMPLETE).has("1 of 1 would stay");
    let held = orders.replay(&[]).ends_with(INCOMPLETE);
    assert!(held.out.trim_end().ends_with("--outdated exclude"), "{}", held.out);
    orders.replay(&["--outdated=exclude"]).succeeds().has("--outdated only --to discard");
}

#[tokio::test]
async fn replay_that_leaves_out_a_record_of_unknown_state_is_no_success() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["expired=a!", "current=a!"]).await;
    orders.kafka.delete_records(&orders.topic, 0, 1).await;

    orders.replay(&["--outdated=exclude"]).ends_with(INCOMPLETE).has("1 no longer in the work topic");

    assert_eq!(orders.copies().await, ["current=a!"]);
}

#[tokio::test]
async fn expired_record_and_moved_key_are_unknown_and_no_selector_takes_them() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["expired=a!", "moved=a!"]).await;
    orders.kafka.delete_records(&orders.topic, 0, 1).await;
    orders.kafka.produce(&orders.topic, &[to_record("moved=b").partition(3)]).await;

    orders
        .plan(&[])
        .has("1 no longer in the work topic")
        .has("1 with a key that has moved")
        .has("2 of 2 stay");
    orders.replay(&["--outdated=exclude"]).fails().has("unknown whether their key has a newer record");
    orders.run("replay", &["--outdated=only", "--to=discard", "--yes", "--no-archive"]).fails();

    assert_eq!(orders.count(&[]), 2);
}

#[tokio::test]
async fn records_move_without_read_on_the_work_topic_only_if_they_are_included() {
    let mut orders = customers(&[]).await;
    let user = orders.log_in().await;
    orders.kafka.allow(&user, Topic(&orders.dlt), &["READ"]).await;
    orders.kafka.allow(&user, Topic(&orders.ledger), &["READ", "WRITE", "CREATE"]).await;
    orders.kafka.allow(&user, Topic(&orders.topic), &["WRITE", "DESCRIBE_CONFIGS"]).await;
    orders.kafka.allow(&user, AllGroups, &["DESCRIBE"]).await;

    orders.replay(&["--outdated=exclude"]).fails().has("5 without the ACL Read");
    orders.run("replay", &["--outdated=only", "--to=discard", "--yes", "--no-archive"]).fails();
    orders.replay(&[]).ends_with(INCOMPLETE).has("5 of 5 stay");
    assert_eq!(orders.count(&[]), 5);
    orders.replay(&["--outdated=include"]).succeeds();

    assert_eq!(orders.copies().await.len(), 5);
}

#[tokio::test]
async fn console_discards_outdated_records_and_leaves_one_that_is_outdated_after_the_plan() {
    let orders = customers(&[]).await;
    let mut command = redrive(&["console", "--allow-writes", "--broker", &orders.kafka.uri()]);
    keep_files_in(&mut command, &orders.directory);
    let console = Console::spawn(command).await;
    let topic = format!("/queues/-/{}", orders.dlt);
    let fields = "name=replay&select=%7B%7D&rate=10&justification=fixed&without_consumers=true";
    let all = console.submit(&format!("{topic}/replay"), fields).await;
    let page = console.page_with(&all, "replay the others").await;
    assert!(page.contains("replay all") && !page.contains("Discard the outdated records"), "{page}");
    let press = async |replay: &str, action: &str| {
        console.submit(&format!("{topic}/outdated"), &format!("replay={replay}&action={action}")).await
    };

    let others = press(&all, "ReplayOthers").await;
    console.page_with(&others, "Start: replay 3 records").await;
    orders.handle(&["once=b"]).await;
    console.submit(&others, "action=Start").await;
    console.page_with(&others, "Back to the topic").await;
    assert_eq!(orders.copies().await, ["twice=a!", "twice=b!"]);

    let discard = press(&others, "DiscardOutdated").await;
    console.page_with(&discard, "Start: discard 3 records").await;
    console.submit(&discard, "action=Start").await;
    eventually("the topic has no dead letter", async || match orders.count(&[]) {
        0 => Ok(()),
        count => Err(format!("{count} dead letters")),
    })
    .await;
}
