//! Claims, counts and deletions on a real server.

mod fixture;

use futures::{FutureExt, StreamExt};
use redrive_testkit::nats::{NatsTrio, TestMessage};
use serde_json::json;

use self::fixture::{BillingQueue, DLQ_STREAM, QUEUE};
use super::*;
use crate::interface::{AppendedMessage, QueueWriter};
use crate::nats::writer::NatsWriter;

fn new_session(fixture: &BillingQueue, replay: &str) -> NatsSession {
    let stream = DeadLetterStream::of_queue(&fixture.collector(), QUEUE).unwrap();
    NatsSession::new(NatsSessionSetup {
        target: stream.consumer.clone(),
        stream,
        replay: replay.to_owned(),
        replay_subject: None,
    })
}

async fn deliver(session: &NatsSession, claim: &StreamClaim, count: usize) -> Vec<StreamEntry> {
    let mut reader = None;
    let mut entries = Vec::new();
    while entries.len() < count {
        let batch = session.deliver(claim, &mut reader, count - entries.len()).await.unwrap();
        entries.extend(batch.into_iter().map(|(entry, _)| entry));
    }
    entries
}

async fn delete_directly(fixture: &BillingQueue, sequence: u64) {
    fixture
        .nats
        .api(&format!("STREAM.MSG.DELETE.{DLQ_STREAM}"), json!({"seq": sequence, "no_erase": true}))
        .await;
}

/// Returns only if it does not get the claim.
async fn hold_claim(session: NatsSession) -> ScanError {
    match session.take_claim(Duration::ZERO).await {
        Err(error) => error,
        Ok(claim) => loop {
            claim.renew().await.unwrap();
            sleep(POLL_INTERVAL).await;
        },
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_of_two_simultaneous_claims_on_three_nodes_is_refused_with_the_holders_name() {
    let trio = NatsTrio::start().await;
    let fixture = BillingQueue::declare(trio.nodes[0].clone(), 3).await;

    let (error, holder) = tokio::select! {
        error = hold_claim(new_session(&fixture, "shop/first")) => (error, "shop/second"),
        error = hold_claim(new_session(&fixture, "shop/second")) => (error, "shop/first"),
    };

    assert!(error.to_string().contains(holder), "{error}");
    assert_eq!(fixture.nats.count(DLQ_STREAM).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn silent_claim_on_a_full_queue_expires_and_its_holder_can_change_nothing() {
    let fixture = BillingQueue::new().await;
    fixture.dead_letter(0..3).await;
    fixture.nats.update_stream(DLQ_STREAM, json!({"max_msgs": 3})).await;
    let frozen = new_session(&fixture, "frozen");
    let expired = frozen.take_claim(Duration::ZERO).await.unwrap();
    let entries = deliver(&frozen, &expired, 3).await;

    let current = new_session(&fixture, "successor").take_claim(Duration::ZERO).await.unwrap();

    assert!(matches!(expired.renew().await, Err(BrokerError::InUse { .. })));
    frozen.settle(&expired, entries).await.unwrap_err();
    expired.release().await.unwrap();
    current.renew().await.unwrap();
    assert_eq!(fixture.nats.count(DLQ_STREAM).await, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn recreated_queue_keeps_its_messages_even_if_the_claim_was_checked_before() {
    let fixture = BillingQueue::new().await;
    fixture.dead_letter(0..3).await;
    let session = new_session(&fixture, "replay");
    let claim = session.take_claim(Duration::ZERO).await.unwrap();
    let entries = deliver(&session, &claim, 3).await;
    let config = fixture.nats.stream_info(DLQ_STREAM).await["config"].take();
    fixture.nats.delete_stream(DLQ_STREAM).await;
    fixture.nats.create_stream(DLQ_STREAM, config).await;
    fixture.dead_letter(3..8).await;

    entries[0].delete(&session.setup.stream).await.unwrap();
    session.settle(&claim, entries).await.unwrap_err();

    assert!(session.deliver(&claim, &mut None, 1).await.is_err());
    assert_eq!(fixture.nats.count(DLQ_STREAM).await, 5);
}

#[rstest::rstest]
#[case::declared_again(false)]
#[case::with_the_same_sequences(true)]
#[tokio::test(flavor = "multi_thread")]
async fn late_deletion_of_a_copy_with_a_reused_id_spares_a_recreated_queue(#[case] repeats_sequences: bool) {
    let fixture = BillingQueue::new().await;
    let own_copy = |body: &str| [TestMessage::new("redrive.dlq.ORDERS.billing.failed.1.on.orders", body)];
    fixture.nats.publish(&own_copy("replayed")).await;
    let session = new_session(&fixture, "replay");
    let claim = session.take_claim(Duration::ZERO).await.unwrap();
    let entries = deliver(&session, &claim, 1).await;
    let config = fixture.nats.stream_info(DLQ_STREAM).await["config"].take();
    fixture.nats.delete_stream(DLQ_STREAM).await;
    if repeats_sequences {
        fixture.nats.create_stream(DLQ_STREAM, config).await;
    } else {
        fixture.apply_pipeline().await;
    }
    fixture.nats.publish(&own_copy("new")).await;

    entries[0].delete(&session.setup.stream).await.unwrap();

    assert_eq!(fixture.nats.count(DLQ_STREAM).await, 1);
}

async fn add_dead_letter(fixture: &BillingQueue, writer: &str, id: &str) {
    let subject = format!("redrive.dlq.ORDERS.billing.failed.{id}.on.orders");
    if writer == "consumer" {
        fixture.nats.publish(&[TestMessage::new(&subject, "body")]).await;
        return;
    }
    let stream = new_session(fixture, "restore").setup.stream.clone();
    let exported =
        StoredMessage { subject, ..Default::default() }.into_message(stream.consumer.as_ref().unwrap());
    let batch =
        [AppendedMessage { origin: exported.origin, properties: exported.properties, body: exported.body }];
    NatsWriter::open(stream).await.unwrap().append(&batch).await;
}

#[rstest::rstest]
#[tokio::test(flavor = "multi_thread")]
async fn delayed_requests_of_a_deletion_spare_a_queue_from_a_backup(
    #[values("consumer", "restore")] writer: &str,
) {
    let fixture = BillingQueue::new().await;
    let backup = fixture.nats.back_up(DLQ_STREAM).await;
    add_dead_letter(&fixture, writer, "first").await;
    let session = new_session(&fixture, "replay");
    let claim = session.take_claim(Duration::ZERO).await.unwrap();
    let entries = deliver(&session, &claim, 1).await;
    let mut requests = fixture.nats.client.subscribe("$JS.API.STREAM.>").await.unwrap();
    assert_eq!(fixture.nats.count(DLQ_STREAM).await, 1);
    session.settle(&claim, entries).await.unwrap();
    assert_eq!(fixture.nats.count(DLQ_STREAM).await, 0);
    let delayed = Vec::from_iter(std::iter::from_fn(|| requests.next().now_or_never().flatten()));
    fixture.nats.restore(&backup).await;
    add_dead_letter(&fixture, writer, "second").await;

    for request in delayed {
        fixture.nats.client.request(request.subject, request.payload).await.unwrap();
    }

    assert_eq!(fixture.nats.count(DLQ_STREAM).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_without_an_id_is_not_confirmed() {
    let fixture = BillingQueue::new().await;
    let subject = "redrive.dlq.ORDERS.billing.failed.orders.eu.created";

    fixture.nats.jetstream.publish(subject, "body".into()).await.unwrap().await.unwrap_err();
}

#[tokio::test(flavor = "multi_thread")]
async fn pass_skips_gaps_and_does_not_end_early_if_another_client_deletes_its_messages() {
    let fixture = BillingQueue::new().await;
    fixture.dead_letter(0..300).await;
    let first = fixture.nats.initial_sequence(DLQ_STREAM).await;
    let kept = [1, 2, 4, 199, 298].map(|position| first + position);
    for sequence in (first..first + 300).filter(|sequence| !kept.contains(sequence)) {
        delete_directly(&fixture, sequence).await;
    }
    let session = new_session(&fixture, "replay");
    let claim = session.take_claim(Duration::ZERO).await.unwrap();

    let mut entries = deliver(&session, &claim, 4).await;
    delete_directly(&fixture, kept[1]).await;
    assert_eq!(session.count_ready(None).await.unwrap(), 1);
    entries.extend(deliver(&session, &claim, 1).await);

    assert_eq!(Vec::from_iter(entries.iter().map(|entry| entry.sequence)), kept);
    assert_eq!(session.count_ready(None).await.unwrap(), 0);
    session.forget_deliveries();
    assert_eq!(session.count_ready(None).await.unwrap(), 4);
}

#[tokio::test]
async fn deletion_that_was_frozen_during_a_restore_checks_its_message_again() {
    let fixture = BillingQueue::new().await;
    add_dead_letter(&fixture, "consumer", "reused").await;
    let session = new_session(&fixture, "replay");
    let claim = session.take_claim(Duration::ZERO).await.unwrap();
    let entries = deliver(&session, &claim, 1).await;
    let mut answers = fixture.nats.client.subscribe("_INBOX.>").await.unwrap();
    let config = fixture.nats.stream_info(DLQ_STREAM).await["config"].take();
    let mut deletion = entries[0].delete(&session.setup.stream).boxed();
    assert!(futures::poll!(&mut deletion).is_pending());
    while !String::from_utf8_lossy(&answers.next().await.unwrap().payload).contains("failed.reused") {}

    fixture.nats.delete_stream(DLQ_STREAM).await;
    fixture.nats.create_stream(DLQ_STREAM, config).await;
    add_dead_letter(&fixture, "consumer", "reused").await;
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(6)).await;
    tokio::time::resume();
    deletion.await.unwrap();

    assert_eq!(fixture.nats.count(DLQ_STREAM).await, 1);
}
