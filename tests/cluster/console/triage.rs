//! Four everyday jobs on one pipeline. `tests/console/triage.mjs` has what the users do.

use futures::StreamExt as _;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::options::BasicAckOptions;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::json;

use super::{browse, console};
use crate::support::amqp::{Wire, header};
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::World;

const ORIGINALS: &str = "orders.queue.redrive.originals";

/// The body, and the headers `tenant` and `debug`.
type OrderContent = (String, [Option<String>; 2]);

/// A JSON library would change its spacing, the order of its keys and both of its numbers.
fn body(order: u32, currency: &str) -> String {
    format!(
        r#"{{"orderId":{order},  "ledger": 123456789012345678901234567890, "total":1.10,"currency":"{currency}"}}"#
    )
}

fn original(order: u32) -> OrderContent {
    let currency = match order {
        4712 => "EUT",
        4716 => "USD",
        _ => "EUR",
    };
    (body(order, currency), ["acme", "hidden-value"].map(|value| Some(value.to_owned())))
}

/// The orders have no message id, and fail a minute apart.
fn properties(order: u32) -> BasicProperties {
    let (error, version) = match order {
        ..4713 => ("TimeoutError", "2.3.0"),
        4713..4715 => ("CurrencyError", "2.4.0"),
        _ => ("CurrencyError", "2.4.1"),
    };
    let mut headers = FieldTable::default();
    for (name, value) in [
        ("x-error-type", error),
        ("x-error-time", &format!("2026-01-05T10:{:02}:00Z", order - 4700)),
        ("app-version", version),
        ("tenant", "acme"),
        ("debug", "hidden-value"),
        ("traceparent", &format!("00-{order:032x}-00000000000000ab-01")),
    ] {
        headers.insert(name.into(), AMQPValue::LongString(value.into()));
    }
    BasicProperties::default().with_headers(headers).with_content_type("application/json".into())
}

fn sorted_contents(deliveries: &[Delivery]) -> Vec<OrderContent> {
    let content = |one: &Delivery| {
        (String::from_utf8(one.data.clone()).unwrap(), ["tenant", "debug"].map(|name| header(one, name)))
    };
    let mut contents = Vec::from_iter(deliveries.iter().map(content));
    contents.sort();
    contents
}

#[tokio::test]
async fn search_discard_and_edit_change_exactly_the_chosen_messages() {
    let mut world = World::for_replays("console-triage").await;
    world.start();
    let policy = json!({
        "allowBody": true, "allowEdit": true, "allowedTargets": ["WorkQueue", "Discard"],
        "visibleHeaders": ["app-version", "tenant"], "traceUrl": "https://traces.example.com/{traceId}",
    });
    let spec = json!({"retry": {"mode": "None", "delays": null}, "replayPolicy": policy});
    world.create_ready("orders", spec).await;
    let wire = Wire::open(&world).await;
    for order in 4700..4722 {
        wire.publish_with_body("", DLQ, vec![properties(order)], original(order).0.as_bytes()).await;
    }
    let requester = console(&world, "requester", &["get", "list", "create", "patch"]).await;
    let approver = console(&world, "approver", &["get", "list", "patch", "approve"]).await;

    let addresses = [&*requester.word, &*approver.word];
    let application =
        wire.deliveries(SOURCE).await.take_until(browse("triage", &addresses)).then(async |delivery| {
            let delivery = delivery.unwrap();
            delivery.ack(BasicAckOptions::default()).await.unwrap();
            delivery
        });
    let delivered: Vec<_> = application.collect().await;

    let mut wanted = vec![original(4711), (body(4712, "EUR"), [Some("globex".to_owned()), None])];
    let patched = [4715, 4717, 4718, 4719, 4720, 4721];
    wanted.extend(patched.map(|order| (body(order, "CHF"), original(order).1)));
    assert_eq!(sorted_contents(&delivered), wanted);
    world.until_messages(&[(DLQ, 11), (ORIGINALS, 11), (SOURCE, 0)]).await;
    let untouched = [4700, 4702, 4704, 4706, 4707, 4708, 4709, 4710, 4713, 4714, 4716];
    assert_eq!(sorted_contents(&wire.drain(DLQ).await), untouched.map(original));
    let moved = [4701, 4703, 4705, 4711, 4712].into_iter().chain(patched);
    assert_eq!(sorted_contents(&wire.drain(ORIGINALS).await), Vec::from_iter(moved.map(original)));
    world.leave().await;
}
