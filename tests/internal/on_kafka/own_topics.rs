//! The durability of the audit topic.

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::RecordStream;
use redrive_brokers::kafka;
use redrive_brokers::kafka::KafkaOptions;
use redrive_testkit::kafka::Kafka;
use redrive_topology::finding_code::FindingCode;

use super::endpoint;

#[tokio::test]
async fn audit_topic_is_created_on_one_node_and_reported_if_it_is_less_durable() {
    let kafka = Kafka::connect();
    let [dead_letters, name] = ["orders-dlt", "audit"].map(|name| kafka.name(name));
    kafka.create_topic(&dead_letters, 1, &[]).await;
    let options = KafkaOptions { dead_letter_topics: [dead_letters].into(), ..KafkaOptions::default() };
    let broker = kafka::Kafka::new(endpoint(kafka.address(), ""), options, AddressGuard::new(true, []));
    let audit = broker.audit_topic(&name);

    audit.check().await.unwrap();
    assert_eq!(audit.compare_durability().await.unwrap(), None);

    kafka.set_config(&name, "unclean.leader.election.enable", "true").await;
    assert_eq!(audit.compare_durability().await.unwrap().unwrap().code, FindingCode::TopicLessDurable);
}
