//! A replay on a broker that allows few channels.

/// The limit applies to all new connections of the broker.
mod alone {
    use std::panic::AssertUnwindSafe;

    use futures::FutureExt;
    use lapin::types::{AMQPValue, FieldTable};
    use redrive_testkit::tls_listener::evaluate;
    use serde_json::json;

    use crate::support::amqp::{Wire, numbered};
    use crate::support::replays::{DLQ, SOURCE, moved};
    use crate::support::world::World;

    /// Each channel holds two windows of unselected messages, so this replay would otherwise need more than 20
    /// channels.
    #[tokio::test]
    async fn replay_that_skips_many_messages_stays_within_the_channel_limit() {
        let world = World::with_dead_letters("channels", json!({}), 0).await;
        let mut rare = FieldTable::default();
        rare.insert("tenant".into(), AMQPValue::LongString("rare".into()));
        let mut messages = numbered(0..2_000);
        for message in messages.iter_mut().step_by(100) {
            *message = message.clone().with_headers(rare.clone());
        }
        let wire = Wire::open(&world).await;
        wire.publish("", DLQ, messages).await;

        let usual = evaluate("43", "application:get_env(rabbit, channel_max, 2047).");
        let set = |most: &str| evaluate("43", &format!("application:set_env(rabbit, channel_max, {most})."));
        set("8");
        let replay = async {
            let spec = json!({"select": {"headers": {"tenant": "rare"}}, "pace": {"window": 5, "batch": 5}});
            world.replay("r", spec).await;
            world.until_phase("r", "Completed").await
        };
        let replay = AssertUnwindSafe(replay).catch_unwind().await;
        set(usual.trim());

        assert_eq!(moved(&replay.unwrap()), 20);
        world.until_messages(&[(SOURCE, 20), (DLQ, 1_980)]).await;
        world.leave().await;
    }
}
