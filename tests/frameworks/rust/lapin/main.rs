//! A consumer as in the quick start of lapin's README.

use futures_lite::stream::StreamExt;
use lapin::{Connection, ConnectionProperties, options::*, types::FieldTable};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

#[derive(Debug)]
struct InvalidOrder(String);

impl std::fmt::Display for InvalidOrder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "can't handle {}", self.0)
    }
}

impl std::error::Error for InvalidOrder {}

// <quickstart> 3
// </quickstart>

fn handle(data: &[u8]) -> std::result::Result<(), InvalidOrder> {
    let name = String::from_utf8_lossy(data);
    println!("GOT {name}");
    if name.starts_with("bad") && std::env::var_os("REPAIRED").is_none() {
        return Err(InvalidOrder(name.into_owned()));
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<()> {
    let addr = std::env::var("AMQP_URL")?;
    let conn = Connection::connect(&addr, ConnectionProperties::default()).await?;
    let channel = conn.create_channel().await?;

    // <quickstart> 1 declaration
    channel.queue_declare("orders.queue".into(), QueueDeclareOptions::durable(), FieldTable::default()).await?;
    // </quickstart>

    let mut consumer = channel
        .basic_consume(
            "orders.queue".into(),
            "my_consumer".into(),
            BasicConsumeOptions::default(),
            FieldTable::default(),
        )
        .await?;

    while let Some(delivery) = consumer.next().await {
        let delivery = delivery?;
        // <quickstart> 2
        handle(&delivery.data)?;
        // </quickstart>
        delivery.ack(BasicAckOptions::default()).await?;
    }
    Ok(())
}
