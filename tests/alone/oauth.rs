//! A broker that accepts only OAuth 2: RabbitMQ's own plugin checks tokens that the test signs.

use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use rstest::rstest;
use serde_json::json;

use crate::support::replays::{DLQ, SOURCE, moved, phase_of};
use crate::support::variable;
use crate::support::world::{World, message};

const KEY: &str = r#"#{<<"kty">> => <<"oct">>, <<"alg">> => <<"HS256">>, <<"k">> => <<"cmVkcml2ZS10ZXN0cy1zaWduLXRoZWlyLXRva2Vucy1zbw">>}"#;

/// Switches the broker to tokens only, and restores password authentication on drop.
struct OnlyTokens(&'static str);

impl OnlyTokens {
    fn on(version: &'static str) -> Self {
        let broker = Self(version);
        broker.eval(&format!(
            r#"code:add_pathsz([Path || Name <- ["jose", "base64url", "oauth2_client", "rabbitmq_auth_backend_oauth2"],
                Path <- filelib:wildcard(filename:dirname(code:lib_dir(rabbit)) ++ "/" ++ Name ++ "-*/ebin")]),
            {{ok, _}} = application:ensure_all_started(rabbitmq_auth_backend_oauth2),
            application:set_env(rabbitmq_auth_backend_oauth2, resource_server_id, <<"rabbitmq">>),
            application:set_env(rabbitmq_auth_backend_oauth2, key_config, [{{signing_keys, #{{<<"key">> => {{map, {KEY}}}}}}}]),
            application:set_env(rabbit, auth_backends, [rabbit_auth_backend_oauth2]),
            application:set_env(rabbitmq_management, disable_basic_auth, true)."#
        ));
        broker
    }

    fn eval(&self, erlang: &str) -> String {
        let output = Command::new(variable("REDRIVE_DEV"))
            .args(["broker", "ctl", self.0, "eval", erlang])
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Writes a token that is valid for `seconds` to the Secret.
    async fn issue(&self, world: &World, seconds: u64) {
        let expiry = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() + seconds;
        let token = self.eval(&format!(
            r#"Scopes = <<"rabbitmq.tag:policymaker rabbitmq.configure:*/* rabbitmq.write:*/* rabbitmq.read:*/*">>,
            Claims = #{{<<"sub">> => <<"redrive">>, <<"aud">> => <<"rabbitmq">>, <<"exp">> => {expiry}, <<"scope">> => Scopes}},
            Signed = jose_jwt:sign(jose_jwk:from_map({KEY}), #{{<<"alg">> => <<"HS256">>, <<"kid">> => <<"key">>}}, Claims),
            binary_to_list(element(2, jose_jws:compact(Signed)))."#
        ));
        let mut secret = world.secret();
        secret.retain(|key, _| key.to_lowercase().ends_with("uri"));
        secret.insert("token", token.replace('"', ""));
        world.write_secret(&secret).await;
    }
}

impl Drop for OnlyTokens {
    fn drop(&mut self) {
        self.eval(
            "application:set_env(rabbit, auth_backends, [rabbit_auth_backend_internal]),
            application:set_env(rabbitmq_management, disable_basic_auth, false).",
        );
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replay_continues_with_the_next_token(#[values("43", "40")] version: &'static str) {
    let mut world = World::for_replays_on(version, "oauth").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, 100).await;
    let broker = OnlyTokens::on(version);
    world.edit("orders", json!({"retry": {"delays": ["1s", "2s", "3s"]}})).await;
    world
        .until("orders", "asks for a token", |one| message(one, "Ready").contains("use a bearer token"))
        .await;
    broker.issue(&world, 3_600).await;
    world.ready("orders").await;

    broker.issue(&world, 30).await;
    world.stop().await;
    world.start();
    world.replay("r", json!({"pace": {"messagesPerSecond": 1, "batch": 1}})).await;
    world
        .until_replay("r", "is paused by the expiry", |one| phase_of(one) == "Paused" && moved(one) > 0)
        .await;
    broker.issue(&world, 3_600).await;
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 100, "batch": 50}})).await;
    let summary = world.until_phase("r", "Completed").await.status.unwrap().summary.unwrap();
    drop(broker);
    let moved = crate::support::amqp::Wire::open(&world).await.ready(SOURCE).await as i64;
    assert!((100..=100 + summary.duplicates_possible).contains(&moved), "{moved}: {summary:?}");
    world.until_messages(&[(DLQ, 0)]).await;
    world.leave().await;
}
