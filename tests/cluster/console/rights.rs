//! The rights of the team console's users, over HTTP. `tests/console/rights.mjs` has their requests.

use std::process::Command;

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::json;

use crate::support::amqp::Wire;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::{SECRET, World};

#[tokio::test]
async fn each_request_to_the_team_console_has_only_the_current_rights_of_its_user() {
    let mut world = World::for_replays("console-rights").await;
    let route = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": DLQ});
    let foreign = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "payroll.dead"});
    for (queue, arguments) in [
        (DLQ, &json!({})),
        ("originals", &json!({})),
        (SOURCE, &route),
        ("bills.queue", &route),
        ("payroll", &foreign),
        ("payroll.dead", &json!({})),
    ] {
        world
            .broker
            .put(&["queues", &world.vhost, queue], json!({"durable": true, "arguments": arguments}))
            .await;
    }
    let wire = Wire::open(&world).await;
    for (name, queue) in [("order", SOURCE), ("bill", "bills.queue"), ("unknown", "")] {
        let mut headers = FieldTable::default();
        headers.insert("NServiceBus.FailedQ".into(), AMQPValue::LongString(queue.into()));
        headers.insert("token".into(), AMQPValue::LongString(format!("{name}-token").into()));
        let properties =
            BasicProperties::default().with_headers(headers).with_message_id(format!("{name}-id").into());
        let body = json!({"card": format!("{name}-body")}).to_string();
        wire.publish_with_body("", DLQ, vec![properties], body.as_bytes()).await;
    }
    let envelope =
        json!({"Queue": SOURCE, "Exception": "System.FormatException: inner-error", "Message": "inner-body"});
    let properties = BasicProperties::default().with_type("EasyNetQ.SystemMessages.Error".into());
    wire.publish_with_body("", DLQ, vec![properties], envelope.to_string().as_bytes()).await;
    world.start();
    for name in ["orders", "bills"] {
        let mut spec = json!({
            "source": {"ownership": "External", "queue": {"type": "classic"}, "exchange": null, "bindings": null},
            "retry": null, "deadLetter": {"ownership": "External", "queueType": "classic", "name": DLQ},
            "messageKey": {"body": "/card"},
            "replayPolicy": {
                "allowBody": true, "allowEdit": true, "originalsQueue": "originals",
                "requireApproval": true, "messagesWithoutApproval": 0,
            },
        });
        if name == "bills" {
            spec["replayPolicy"] = json!({"preset": "OnCall"});
        }
        world.create_ready(name, spec).await;
    }
    world.create(world.manifest("refused", json!({"deadLetter": {"name": DLQ}}))).await;
    world.create(world.manifest("unlisted", json!({"broker": {"secretRef": {"name": "other"}}}))).await;

    let mut command = Command::new("node");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/console/rights.mjs"));
    command.args([env!("CARGO_BIN_EXE_redrive"), &world.namespace, SECRET]);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    world.until_messages(&[(DLQ, 3), (SOURCE, 1)]).await;
    world.leave().await;
}
