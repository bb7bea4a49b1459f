//! Proofs of the Kafka client. librdkafka writes what it reads, and reads what it writes.

mod access;
mod logins;
mod own_topics;
mod reading;
mod writing;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use futures::future::BoxFuture;
use redrive_brokers::address_guard::{AddressGuard, PortForwarder};
use redrive_brokers::kafka::client::{KafkaClient, RecordReader};
use redrive_brokers::kafka::config::{ClientConfig, KafkaEndpoint};
use redrive_dead_letter::kafka::record::NewRecord;
use redrive_testkit::kafka::{Kafka, TestRecord};

fn endpoint(address: &str, config: &str) -> KafkaEndpoint {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, config).unwrap();
    ClientConfig::from_file(Some(address), Some(file.path()), &[]).unwrap().endpoint
}

fn client(address: &str, config: &str) -> KafkaClient {
    KafkaClient::new(endpoint(address, config), AddressGuard::new(true, []))
}

async fn new_topic(kafka: &Kafka, partitions: i32, configs: &[(&str, &str)]) -> String {
    let topic = kafka.name("orders");
    kafka.create_topic(&topic, partitions, configs).await;
    topic
}

fn record(key: usize, bytes: usize) -> NewRecord {
    NewRecord { key: Some(key.to_string().into()), value: Some(vec![b'x'; bytes]), headers: Vec::new() }
}

async fn open_reader(client: &KafkaClient, topic: &str) -> RecordReader {
    let topic = client.describe_topic(topic).await.unwrap();
    client.read(&topic, client.offset_ranges(&topic).await.unwrap()).await.unwrap()
}

async fn read_all(mut reader: RecordReader) -> Vec<TestRecord> {
    let mut records = Vec::new();
    while let Some(record) = reader.next().await.unwrap() {
        records.push(TestRecord {
            key: record.key,
            value: record.value,
            headers: record.headers.into_iter().map(|header| (header.name, header.value)).collect(),
            partition: record.partition,
            offset: record.offset,
            timestamp: Some(record.timestamp),
        });
    }
    records
}

/// Sends the connections for one host, or for all, to another address.
#[derive(Debug)]
struct Detour {
    host: Option<&'static str>,
    to: SocketAddr,
}

impl Detour {
    /// Its guard refuses every connection to the development broker that does not take the detour.
    fn client(self, endpoint: KafkaEndpoint) -> KafkaClient {
        let mut guard = AddressGuard::new(false, []);
        guard.forward_with(Arc::new(self));
        KafkaClient::new(endpoint, guard)
    }
}

impl PortForwarder for Detour {
    fn local_address<'a>(&'a self, host: &'a str, _: u16) -> BoxFuture<'a, io::Result<Option<SocketAddr>>> {
        Box::pin(async move { Ok(self.host.is_none_or(|only| only == host).then_some(self.to)) })
    }
}
