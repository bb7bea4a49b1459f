//! The stories of records that were replayed or discarded, and the undo of a discard.

use redrive_testkit::command::{feed, keep_files_in, redrive};
use redrive_testkit::printed::Printed;
use tempfile::TempDir;

use crate::orders::Orders;
use crate::plain_console::{Console, find};

#[tokio::test]
async fn search_finds_a_discarded_record_and_its_undo_adds_no_copy_to_a_compacted_topic() {
    let orders = Orders::create(&[]).await;
    orders.kafka.set_config(&orders.dlt, "cleanup.policy", "compact").await;
    orders.dead_letter(&["order-17", "order-170"]).await;
    let discard = ["--yes", "--to=discard", "-j", "both are cancelled"];
    orders.run("replay", &discard).succeeds().has("key=order-17 0:0");

    // The exit code is about the dead letters.
    let search = ["--search=key=order-17", "-o=json"];
    let found = orders.run("inspect", &search).fails().json();
    let [story] = found["history"]["stories"].as_array().unwrap().as_slice() else { panic!("{found}") };
    assert_eq!(story["state"], "Discarded");
    assert_eq!(story["events"][0]["error"], "java.io.IOException: no answer");
    assert_eq!(story["events"][1]["justification"], "both are cancelled");

    let undo = Vec::from_iter(story["undoCommand"].as_str().unwrap().split(' ').skip(1));
    for result in ["1 reopened in the ledger", "1 brought back before"] {
        Printed::of(&mut redrive(&undo)).succeeds().has(result);
        assert_eq!((orders.count(&[]), orders.bodies(&orders.dlt).await.len()), (1, 2));
    }
    orders.run("inspect", &["--message-id=0:0"]).succeeds().has("Restored by");
    orders.replay(&[]).succeeds();
    assert_eq!((orders.replayed().await, orders.count(&[])), (vec!["order-17".to_owned()], 0));
    orders
        .run("inspect", &["--search=key=order-17"])
        .fails()
        .has("was replayed, and no later failure was found");
}

#[tokio::test]
async fn colleague_undoes_a_discard_from_the_ledger_and_its_archive_then_brings_nothing_back() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a", "b", "c"]).await;
    let discarded = orders.run("discard", &["--yes", "-j", "a load test"]).succeeds().out;
    let name = find(&discarded, r"redrive undo \S+").replace("redrive undo ", "");
    let colleague = TempDir::new().unwrap();
    let undo = |flags: &[&str]| {
        Printed::of(keep_files_in(orders.command("undo").args([&name, "--yes"]).args(flags), &colleague))
    };

    undo(&["--message-id=0:1", "-j", "a real order"]).succeeds();
    assert_eq!(orders.count(&[]), 1);
    let found = orders.run("inspect", &["--message-id=0:1", "-o=json"]).succeeds().json();
    assert_eq!(found["history"]["stories"][0]["events"][2]["justification"], "a real order");
    for _ in 0..2 {
        undo(&[]).succeeds();
        assert_eq!(orders.count(&[]), 3);
    }
    orders.replay(&[]).succeeds();

    orders.run("undo", &[&name, "--yes"]).succeeds();
    assert_eq!((orders.count(&[]), orders.bodies(&orders.dlt).await.len()), (0, 3));
    assert_eq!(orders.run("undo", &["misspelled", "--yes"]).code, 6);
}

#[tokio::test]
async fn record_without_an_archive_is_reopened_from_the_log_even_for_a_user_with_a_ledger_file() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a", "b"]).await;
    let file = "--ledger-file=ledger";
    orders.replay(&[file, "--audit-file=elsewhere"]).succeeds();
    orders.run("inspect", &["--message-id=0:1"]).fails().has("Replayed by");

    let export = orders.run("export", &["--message-id=0:1"]).succeeds().out;
    Printed::from_output(feed(orders.command("restore").arg("-"), &export)).succeeds().has("1 reopened");

    assert_eq!(orders.count(&[file]), 1);
    orders.replay(&[file]).succeeds();
    assert_eq!((orders.replayed().await.len(), orders.count(&[file]), orders.count(&[])), (3, 0, 0));
}

#[tokio::test]
async fn reopening_is_removed_from_the_ledger_when_its_record_has_expired() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a", "b"]).await;
    let export = orders.export();
    orders.replay(&["--limit=1"]).succeeds();
    orders.run("restore", &[export]).succeeds().has("1 reopened");

    orders.kafka.delete_records(&orders.dlt, 0, 1).await;
    orders.replay(&[]).succeeds();

    let entries = orders.kafka.records(&orders.ledger).await;
    let is_reopening = |key: &Vec<u8>| String::from_utf8_lossy(key).contains("/reopened/");
    let reopenings = entries.iter().filter(|entry| entry.key.as_ref().is_some_and(is_reopening));
    assert_eq!(Vec::from_iter(reopenings.map(|entry| entry.value.is_some())), [true, false]);
}

#[tokio::test]
async fn console_tells_the_story_and_its_button_reopens_only_that_record() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["<b>", "other"]).await;
    orders.run("replay", &["--yes", "--no-archive", "--to=discard"]).succeeds();
    let mut command = redrive(&["console", "--allow-writes", "--broker", &orders.kafka.uri()]);
    keep_files_in(&mut command, &orders.directory);
    let console = Console::spawn(command).await;

    let page = console.page_with(&format!("/queues/-/{}?id=0:0", orders.dlt), "Undo the discard").await;
    assert!(page.contains("key=&lt;b&gt; (0:0)"), "{page}");
    let restore = console
        .submit(&find(&page, r#"/queues/[^"]+/undo/[^"]+"#), "name=undo&justification=a+mistake")
        .await;
    console.page_with(&restore, "Restore 1 record").await;
    console.submit(&restore, "").await;

    console.page_with(&restore, "1 reopened in the ledger").await;
    assert_eq!((orders.count(&[]), orders.bodies(&orders.dlt).await.len()), (1, 2));
}
