//! An ingress in front of the management API that decodes `%2F` and merges slashes.

use rstest::rstest;
use serde_json::json;

use super::file;
use crate::inspect::run;
use crate::support::proxy::{Action, Request};
use crate::support::world::{World, message};

const PROBLEM: &str = "a proxy in front of it decodes %2F";

fn decode(request: &Request) -> Action {
    Action::Rewrite(request.path.replace("%2F", "/").replace("//", "/"))
}

/// Without the slash, a request for `/` lists all vhosts, and one for `/NAME` addresses the vhost `NAME`.
#[rstest]
#[tokio::test]
async fn apply_detects_a_decoding_proxy_and_writes_nothing(#[values("43", "40")] version: &str) {
    let world = World::on(version, "slash").await;
    let secret = world.secret();
    let password = [("REDRIVE_BROKER_PASSWORD", secret["password"].as_str())];
    let redrive = async |command: &str, vhost: &str| {
        let path =
            file(&world, "orders.json", &world.manifest("orders", json!({"vhost": vhost})).to_string());
        run(&[command, "-f", &path, "--broker", &secret["uri"], "--username", &secret["username"]], &password)
            .await
    };
    assert_eq!(redrive("apply", &world.vhost).await.0, 0);
    world.proxy.forget();
    world.proxy.rule(decode);
    for vhost in ["/".to_owned(), format!("/{}", world.vhost)] {
        let (code, out, err) = redrive("apply", &vhost).await;
        assert!(code == 1 && err.contains(PROBLEM), "{vhost}: {code} {out}{err}");
    }
    assert!(world.proxy.writes().is_empty());
    world.leave().await;
}

#[tokio::test]
async fn the_operator_notices_a_proxy_that_begins_to_decode() {
    let mut world = World::new("slash-operator").await;
    let vhost = format!("/{}", world.vhost);
    world.broker.create_vhost(&vhost).await;
    world.broker.grant(&vhost, &world.secret()["username"], ".*").await;
    world.start();
    world.create_ready("orders", json!({"vhost": vhost})).await;
    world.proxy.rule(decode);
    world.until("orders", "names the proxy", |pipeline| message(pipeline, "Ready").contains(PROBLEM)).await;
    world.proxy.heal();
    world.ready("orders").await;
    world.stop().await;
    world.broker.delete_vhost(&vhost).await;
    world.leave().await;
}
