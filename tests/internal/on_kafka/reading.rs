use redrive_brokers::interface::BrokerError;
use redrive_brokers::kafka::client::OffsetRanges;
use redrive_brokers::kafka::session::PartitionLeaders;
use redrive_testkit::kafka::{Kafka, TestRecord, Transaction};

use super::{client, new_topic, open_reader, read_all};

#[tokio::test]
async fn records_are_read_exactly_with_every_compression_and_timestamp_type() {
    let kafka = Kafka::connect();
    let client = client(kafka.address(), "");
    let records = [
        TestRecord::new([0xff, 0]).key("").header("twice", "1").header("größe", "").header("twice", [0xfe]),
        TestRecord { headers: vec![("null".to_owned(), None)], ..TestRecord::default() },
        TestRecord::new("").partition(2),
        TestRecord::new(vec![7; 700_000]).partition(2),
    ];
    let codecs = ["uncompressed", "gzip", "snappy", "lz4", "zstd"].map(|codec| ("compression.type", codec));
    for config in codecs.into_iter().chain([("message.timestamp.type", "LogAppendTime")]) {
        let topic = kafka.name(config.1);
        kafka.create_topic(&topic, 3, &[config]).await;
        kafka.produce(&topic, &records).await;
        let read = read_all(open_reader(&client, &topic).await).await;
        assert_eq!(read.len(), records.len());
        assert!(read == kafka.records(&topic).await, "{config:?}");
    }
}

#[tokio::test]
async fn every_range_has_its_committed_records_and_no_aborted_or_open_ones() {
    let kafka = Kafka::connect();
    let client = client(kafka.address(), "");
    let name = new_topic(&kafka, 1, &[]).await;
    // One producer id, so that only the markers separate its transactions.
    let script = "import sys, confluent_kafka
producer = confluent_kafka.Producer({'bootstrap.servers': sys.argv[1], 'transactional.id': sys.argv[2]})
producer.init_transactions(60)
for end in [producer.abort_transaction, producer.commit_transaction] * 2 + [producer.abort_transaction]:
    producer.begin_transaction()
    producer.produce(sys.argv[2], 'first')
    producer.produce(sys.argv[2], 'second')
    producer.flush(60)
    end(60)";
    let mut python = std::process::Command::new(redrive_testkit::kafka::python());
    assert!(python.args(["-c", script, kafka.address(), &name]).status().unwrap().success());
    kafka.produce_in_transaction(&name, &[TestRecord::new("open")], Transaction::LeaveOpen).await;

    let topic = client.describe_topic(&name).await.unwrap();
    let end = client.offset_ranges(&topic).await.unwrap()[&0].end;
    for range in (0..=end).flat_map(|middle| [0..middle, middle..end]) {
        let reader = client.read(&topic, OffsetRanges::from([(0, range.clone())])).await.unwrap();
        let offsets: Vec<_> = read_all(reader).await.iter().map(|record| record.offset).collect();
        let expected: Vec<i64> = [3, 4, 9, 10].into_iter().filter(|offset| range.contains(offset)).collect();
        assert_eq!(offsets, expected, "{range:?}");
    }
    assert!(end > 10);
}

#[tokio::test]
async fn reader_skips_expired_records_and_fails_on_a_recreated_topic() {
    let kafka = Kafka::connect();
    let client = client(kafka.address(), "");
    let topic = new_topic(&kafka, 1, &[]).await;
    let records = ["a", "b", "c"].map(TestRecord::new);
    kafka.produce(&topic, &records).await;
    let first = open_reader(&client, &topic).await;
    let mut second = open_reader(&client, &topic).await;

    kafka.delete_records(&topic, 0, 2).await;
    assert_eq!(Vec::from_iter(read_all(first).await.iter().map(TestRecord::text)), ["c"]);

    kafka.delete_topic(&topic).await;
    kafka.create_topic(&topic, 2, &[]).await;
    kafka.produce(&topic, &records).await;
    let error = second.next().await.unwrap_err();
    assert!(matches!(error, BrokerError::NotFound { .. }), "{error}");
    assert_eq!(read_all(open_reader(&client, &topic).await).await.len(), 3);
}

#[tokio::test]
async fn groups_are_listed_with_their_members_and_commits() {
    let kafka = Kafka::connect();
    let client = client(kafka.address(), "");
    let topic = client.describe_topic(&new_topic(&kafka, 2, &[]).await).await.unwrap();
    let group = kafka.name("billing");
    assert_eq!(client.describe_group(&group).await.unwrap().members, 0);
    assert!(client.committed_offsets(&group, &topic).await.unwrap().is_empty());

    kafka.commit(&group, &topic.name, 1, 0).await;
    kafka.join(&group, &topic.name).await;
    let list = client.list_groups().await.unwrap();
    assert!(list.is_complete && list.names.contains(&group), "{list:?}");
    assert_eq!(client.committed_offsets(&group, &topic).await.unwrap(), [(1, 0)].into());
    assert_eq!(client.describe_group(&group).await.unwrap().topics, [topic.name].into());
}

#[tokio::test]
async fn new_connection_to_a_leader_in_the_same_epoch_ends_a_session_only_after_a_loss() {
    let kafka = Kafka::connect();
    let topic = new_topic(&kafka, 2, &[]).await;
    kafka.produce(&topic, &[TestRecord::new("lost")]).await;
    let first = client(kafka.address(), "");
    let mut leaders = PartitionLeaders::read(&first, &topic).await.unwrap();

    leaders.check(&client(kafka.address(), "")).await.unwrap();
    kafka.delete_topic(&topic).await;
    kafka.create_topic(&topic, 2, &[]).await;
    kafka.produce(&topic, &[TestRecord::new("new")]).await;
    let error = leaders.check(&client(kafka.address(), "")).await.unwrap_err();

    assert!(error.is_transient() && error.to_string().contains("connection has ended"), "{error}");
}
