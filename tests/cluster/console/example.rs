//! The edit of a whole cause by one example. `tests/console/example.mjs` has what the user does.

use futures::StreamExt as _;
use lapin::BasicProperties;
use lapin::options::BasicAckOptions;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::json;

use super::{browse, console};
use crate::support::amqp::{Wire, id};
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::World;

const BODIES: [&str; 6] = [
    "not JSON",
    r#"{"currency":"EUT","amuont":1.10}"#,
    r#"{"currency":"EUT","amuont":22}"#,
    r#"{"currency":"USD","amuont":33}"#,
    r#"{"currency":"EUT","amuont":44,"amount":45}"#,
    r#"{"currency":"EUT","amuont":12345678901234567890123}"#,
];

#[tokio::test]
async fn edit_by_example_keeps_own_values_and_leaves_messages_that_differ() {
    let mut world = World::for_replays("console-example").await;
    world.start();
    let spec = json!({
        "retry": {"mode": "None", "delays": null}, "deadLetter": {"parkingLot": true},
        "replayPolicy": {"allowBody": true, "allowEdit": true},
    });
    world.create_ready("orders", spec).await;
    let wire = Wire::open(&world).await;
    for (number, body) in BODIES.iter().enumerate() {
        let mut headers = FieldTable::default();
        let time = format!("2026-01-05T10:0{}:00Z", 9 - number);
        headers.insert("x-error-type".into(), AMQPValue::LongString("SchemaError".into()));
        headers.insert("x-error-time".into(), AMQPValue::LongString(time.into()));
        let properties =
            BasicProperties::default().with_headers(headers).with_message_id(format!("m{number}").into());
        wire.publish_with_body("", DLQ, vec![properties], body.as_bytes()).await;
    }
    let requester = console(&world, "requester", &["get", "list", "create", "patch"]).await;

    let addresses = [&*requester.word];
    let application =
        wire.deliveries(SOURCE).await.take_until(browse("example", &addresses)).then(async |delivery| {
            let delivery = delivery.unwrap();
            delivery.ack(BasicAckOptions::default()).await.unwrap();
            String::from_utf8(delivery.data).unwrap()
        });
    let wanted = [1, 2, 5].map(|number| BODIES[number].replace("EUT", "EUR").replace("amuont", "amount"));
    assert_eq!(application.collect::<Vec<_>>().await, wanted);
    world.until_messages(&[(DLQ, 3)]).await;
    assert_eq!(Vec::from_iter(wire.drain(DLQ).await.iter().map(id)), ["m0", "m3", "m4"]);
    world.leave().await;
}
