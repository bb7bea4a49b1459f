//! `redrive console --broker kafka://…`, as a browser without JavaScript uses it.

use redrive_testkit::kafka::TestRecord;

use crate::incident::{Incident, TIMEOUT_TEXT, assert_has, assert_kafka_words};
use crate::plain_console::{Console, find};

async fn start_console(incident: &Incident) -> Console {
    Console::spawn(incident.on_broker("console --allow-writes")).await
}

#[tokio::test]
async fn console_shows_causes_and_replays_to_several_groups_only_on_request() {
    let incident = Incident::new().await;
    for group in ["billing", "shipping"] {
        incident.kafka.consume(&incident.kafka.name(group), &incident.work_topic, None).await;
    }
    let console = start_console(&incident).await;
    let topic = format!("/queues/-/{}", incident.dead_letter_topic);
    console.page_with("/", &topic).await;
    let list = console.page_with(&topic, "6 records read").await;
    assert_kafka_words(&list);
    assert!(!list.contains("frameworkHeaders") && !list.contains("No known header"), "{list}");
    for kind in ["causes", "messages"] {
        assert_kafka_words(
            &console.page_with(&find(&list, &format!(r"{topic}/{kind}/\w+")), TIMEOUT_TEXT).await,
        );
    }
    let form = format!("{topic}/replay");
    assert_kafka_words(&console.page_with(&format!("{form}?to=discard"), "A discard erases nothing").await);
    assert_kafka_words(&console.page_with(&form, "allow_fanout").await);
    let fields = "name=replay&select=%7B%7D&rate=10&justification=fixed";
    console.page_with(&console.submit(&form, fields).await, "Refused").await;
    let run = console.submit(&form, &format!("{fields}&allow_fanout=true")).await;
    assert_kafka_words(&console.page_with(&run, "Start: replay 6 records").await);
    console.submit(&run, "action=Start").await;
    assert_kafka_words(&console.page_with(&run, "Back to the topic").await);
    assert_eq!(incident.replayed().await, 6);
    console.page_with(&topic, "6 that the ledger lists").await;
}

#[tokio::test]
async fn console_suggests_unknown_headers_and_counts_records_without_a_topic() {
    let incident = Incident::new().await;
    let record = TestRecord::new("own").header("lastError", "no stock").header("src.topic", "orders");
    incident.kafka.produce(&incident.dead_letter_topic, &[record]).await;
    let console = start_console(&incident).await;

    let page =
        console.page_with(&format!("/queues/-/{}", incident.dead_letter_topic), "7 records read").await;

    assert_has(&page, "frameworkHeaders:\n  errorMessage: lastError\n  workQueue: src.topic");
    assert_has(&page, "No known header names the work topic of 1 record.");
}

#[tokio::test]
async fn replay_without_consumers_moves_all_records_although_the_form_has_the_adaptive_pace() {
    let incident = Incident::new().await;
    let console = start_console(&incident).await;
    let form = format!("/queues/-/{}/replay", incident.dead_letter_topic);
    let fields = "name=replay&select=%7B%7D&rate=10&justification=fixed";
    let run = console.submit(&form, &format!("{fields}&is_adaptive=true&without_consumers=true")).await;
    console.page_with(&run, "Start: replay 6 records").await;
    console.submit(&run, "action=Start").await;
    console.page_with(&run, "Back to the topic").await;
    assert_eq!(incident.replayed().await, 6);
}
