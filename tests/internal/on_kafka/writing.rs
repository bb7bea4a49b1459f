use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use redrive_brokers::interface::BrokerError;
use redrive_brokers::kafka::client::ProduceError;
use redrive_dead_letter::kafka::record::{NewRecord, RecordHeader};
use redrive_testkit::kafka::Kafka;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::{Detour, client, endpoint, new_topic, open_reader, read_all, record};

const CUT_INTERVAL: usize = 4;

async fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let length = stream.read_u32().await?;
    let mut frame = length.to_be_bytes().to_vec();
    stream.take(length.into()).read_to_end(&mut frame).await?;
    Ok(frame)
}

/// Cuts the connection at every fourth produce or fetch request: alternately before the broker has it, and after the
/// broker has carried it out.
async fn relay_with_cuts(
    mut client: TcpStream,
    broker: SocketAddr,
    requests: Arc<AtomicUsize>,
) -> io::Result<()> {
    let mut broker = TcpStream::connect(broker).await?;
    client.set_nodelay(true)?;
    broker.set_nodelay(true)?;
    loop {
        let request = read_frame(&mut client).await?;
        let moves_records = matches!(request[4..6], [0, 0 | 1]);
        let turn = moves_records.then(|| requests.fetch_add(1, Ordering::Relaxed) % (2 * CUT_INTERVAL));
        if turn == Some(CUT_INTERVAL) {
            return Ok(());
        }
        broker.write_all(&request).await?;
        let response = read_frame(&mut broker).await?;
        if turn == Some(0) {
            return Ok(());
        }
        client.write_all(&response).await?;
    }
}

#[tokio::test]
async fn acknowledged_records_are_at_their_offsets_once_and_in_order_under_cut_connections() {
    let kafka = Kafka::connect();
    let topic = new_topic(&kafka, 3, &[("max.message.bytes", "20000")]).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client =
        Detour { host: None, to: listener.local_addr().unwrap() }.client(endpoint(kafka.address(), ""));
    let broker = kafka.address().parse().unwrap();
    let requests = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&requests);
    tokio::spawn(async move {
        while let Ok((connection, _)) = listener.accept().await {
            tokio::spawn(relay_with_cuts(connection, broker, Arc::clone(&counter)));
        }
    });

    let producer = client.producer().await.unwrap();
    let is_too_large = |key: usize| key % 331 == 7;
    let mut acknowledged = Vec::new();
    for window in Vec::from_iter(0..2100).chunks(300) {
        let mut pending = Vec::new();
        for (&key, partition) in window.iter().zip((0..3).cycle()) {
            let bytes = if is_too_large(key) { 30_000 } else { 1000 };
            pending.push(producer.enqueue(&topic, Some(partition), record(key, bytes)).await);
        }
        for (&key, result) in window.iter().zip(futures::future::join_all(pending).await) {
            match result {
                Ok(written) => acknowledged.push((written.partition, written.offset, record(key, 0).key)),
                Err(error) => {
                    assert!(is_too_large(key) && matches!(error, ProduceError::Rejected(_)), "{error}")
                }
            }
        }
    }
    assert!(requests.load(Ordering::Relaxed) / CUT_INTERVAL >= 10);

    acknowledged.sort_by_key(|(partition, ..)| *partition);
    let stored = kafka.records(&topic).await;
    let positions = stored.iter().map(|record| (record.partition, record.offset, record.key.clone()));
    assert!(positions.eq(acknowledged));
    assert!(read_all(open_reader(&client, &topic).await).await == stored);
}

#[tokio::test]
async fn nulls_and_repeated_headers_are_written_and_an_altered_header_name_is_not() {
    let kafka = Kafka::connect();
    let topic = new_topic(&kafka, 1, &[]).await;
    let producer = client(kafka.address(), "").producer().await.unwrap();
    let with_headers = |name: &str| {
        let headers = [None, Some(vec![0xff])].map(|value| RecordHeader { name: name.to_owned(), value });
        NewRecord { headers: headers.into(), ..NewRecord::default() }
    };
    let error = producer.enqueue(&topic, None, with_headers("a\u{fffd}")).await.await.unwrap_err();
    assert!(error.to_string().contains("not UTF-8"), "{error}");
    producer.enqueue(&topic, None, with_headers("ä")).await.await.unwrap();

    let stored = kafka.records(&topic).await;
    assert_eq!(stored.len(), 1);
    assert!(stored[0].key.is_none() && stored[0].value.is_none());
    assert_eq!(stored[0].headers, [("ä".to_owned(), None), ("ä".to_owned(), Some(vec![0xff]))]);
}

#[tokio::test]
async fn topic_is_created_only_on_request() {
    let kafka = Kafka::connect();
    let client = client(kafka.address(), "");
    let topic = kafka.name("missing");
    let sent = client.producer().await.unwrap().enqueue(&topic, None, record(0, 1)).await.await;
    assert!(matches!(sent, Err(ProduceError::Broker(BrokerError::NotFound { .. }))), "{sent:?}");
    assert!(matches!(client.describe_topic(&topic).await, Err(BrokerError::NotFound { .. })));
    assert!(matches!(client.topic_configs(&topic).await, Err(BrokerError::NotFound { .. })));

    client.create_topic(&topic, &[("cleanup.policy", "compact")], &[]).await.unwrap();
    client.create_topic(&topic, &[], &[]).await.unwrap();
    assert_eq!(client.topic_configs(&topic).await.unwrap()["cleanup.policy"], "compact");
    assert!(client.list_topics().await.unwrap().contains(&topic));
}
