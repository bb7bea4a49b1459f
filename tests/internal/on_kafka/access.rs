use redrive_brokers::interface::BrokerError;
use redrive_brokers::kafka::client::Operation;
use redrive_testkit::kafka::{Kafka, Listener, Resource, TestRecord};

use super::{Detour, client, endpoint, new_topic, open_reader, record};

#[track_caller]
fn assert_needs<T>(result: Result<T, impl ToString>, acl: &str) {
    let error = result.err().unwrap().to_string();
    assert!(error.contains(&format!("needs the ACL {acl}")), "{error}");
}

#[tokio::test]
async fn each_missing_acl_is_named() {
    let kafka = Kafka::connect();
    let name = new_topic(&kafka, 1, &[]).await;
    kafka.produce(&name, &[TestRecord::new("a")]).await;
    let user = kafka.create_user("oncall").await;
    let config = std::fs::read_to_string(kafka.client_config(&user)).unwrap();
    let client = client(&kafka.listener(Listener::SaslTls), &config);
    assert_needs(client.describe_topic(&name).await, "Describe on topic");

    kafka.allow(&user, Resource::Topic(&name), &["READ"]).await;
    let topic = client.describe_topic(&name).await.unwrap();
    assert_eq!(topic.allows(Operation::Read), Some(true));
    assert_eq!(topic.allows(Operation::Write), Some(false));
    assert!(!client.list_groups().await.unwrap().is_complete);
    assert_needs(client.topic_configs(&name).await, "DescribeConfigs on topic");
    assert_needs(client.create_topic(&kafka.name("new"), &[], &[]).await, "Create on topic");
    assert_needs(client.describe_group(&kafka.name("billing")).await, "Describe on group");
    assert_needs(client.committed_offsets(&kafka.name("billing"), &topic).await, "Describe on group");
    let producer = client.producer().await.unwrap();
    assert_needs(producer.enqueue(&name, None, record(0, 1)).await.await, "Write on topic");

    let mut reader = open_reader(&client, &name).await;
    kafka.allow(&user, Resource::Topic(&name), &["WRITE"]).await;
    kafka.revoke(&user, Resource::Topic(&name), &["READ"]).await;
    assert_needs(reader.next().await, "Read on topic");
    producer.enqueue(&name, None, record(0, 1)).await.await.unwrap();
}

#[tokio::test]
async fn guard_refuses_a_local_broker_whether_it_is_given_or_advertised() {
    let kafka = Kafka::connect();
    for bootstrap in [kafka.address(), "bootstrap.test:9092"] {
        let detour = Detour { host: Some("bootstrap.test"), to: kafka.address().parse().unwrap() };
        let error = detour.client(endpoint(bootstrap, "")).list_topics().await.unwrap_err();
        assert!(
            matches!(&error, BrokerError::AddressRefused { address, .. } if address == kafka.address()),
            "{error}"
        );
    }
}
