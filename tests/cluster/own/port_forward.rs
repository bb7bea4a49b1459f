//! `inspect`, `check` and `status` reach a broker whose name resolves only inside the cluster.

use serde_json::json;
use sha2::{Digest, Sha256};

use crate::inspect::{inspect, run};
use crate::status_command::until_status;
use crate::support::kubectl;
use crate::support::world::World;

/// The pod shares the network of the node, on which the broker listens.
#[tokio::test]
async fn cli_forwards_a_services_ports_if_the_user_has_permission() {
    let mut world = World::new("forward").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, "orders.queue.dlq", 3).await;
    let port =
        |address: &str| address.rsplit(':').next().unwrap().trim_end_matches('/').parse::<u16>().unwrap();
    let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "rabbit"}},
        {
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "rabbit-0", "labels": {"app": "rabbit"}},
            "spec": {
                "hostNetwork": true, "serviceAccountName": "rabbit", "automountServiceAccountToken": false,
                "containers": [{"name": "rabbit", "image": "localhost/pause:dev"}],
            },
        },
        {
            "apiVersion": "v1", "kind": "Service", "metadata": {"name": "rabbit"},
            "spec": {"selector": {"app": "rabbit"}, "ports": [
                {"name": "management", "port": 15672, "targetPort": port(&world.broker.address.to_string())},
                {"name": "amqp", "port": 5672, "targetPort": port(&world.broker.amqp)},
            ]},
        },
    ]});
    let namespace = world.namespace.as_str();
    kubectl::say_to(&["apply", "-n", namespace, "-f", "-"], &objects.to_string());
    let mut secret = world.secret();
    secret.remove("amqpUri");
    secret.insert("uri", format!("http://rabbit.{namespace}.svc:15672"));
    world.write_named_secret("inside", &secret).await;
    world.edit("orders", json!({"replayPolicy": {"secretRef": {"name": "inside"}}})).await;
    world.ready("orders").await;
    kubectl::say(&["wait", "-n", namespace, "--for=condition=Ready", "--timeout=180s", "pod/rabbit-0"]);

    let (code, out, err) = inspect(&world, &[], &[]).await;
    assert!(code == 0 && out.starts_with("orders.queue.dlq: 3 messages"), "{out}{err}");
    let (code, out, err) = run(&["check", "orders", "-n", namespace], &[]).await;
    assert!(code == 0 && out.starts_with("orders.queue: 0 consumers"), "{out}{err}");

    let resources = "--resource=retrypipelines,dlqreplays,secrets,services,pods";
    kubectl::say(&["create", "role", "reader", "-n", namespace, "--verb=get,list", resources]);
    kubectl::say(&["create", "rolebinding", "reader", "-n", namespace, "--role=reader", "--user=reader"]);
    crate::support::eventually("the user learns which right is missing", async || {
        let (code, _, err) = inspect(&world, &["--as", "reader"], &[]).await;
        if code == 1 && err.contains("pods/portforward") { Ok(()) } else { Err(err) }
    })
    .await;
    world.stop().await;
    assert_status_is_forwarded(&world).await;
    assert_only_amqp_is_forwarded(&world).await;
    world.leave().await;
}

async fn assert_status_is_forwarded(world: &World) {
    let status = until_status(world, "/pipelines/0/live", json!(false)).await;
    assert!(status["omissions"].to_string().contains("at another address"), "{status}");

    // This operator runs outside the cluster, so the test records what one inside would.
    let namespace = world.namespace.as_str();
    let digest = Sha256::digest(format!("http://rabbit.{namespace}.svc:15672"));
    let hash: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
    let patch = format!("--patch={}", json!({"status": {"brokerAddressHash": hash}}));
    kubectl::say(&[
        "patch",
        "retrypipeline/orders",
        "-n",
        namespace,
        "--subresource=status",
        "--type=merge",
        &patch,
    ]);
    world.broker.fill(&world.vhost, "orders.queue.dlq", 2).await;
    let status = until_status(world, "/pipelines/0/causes/messages", json!(5)).await;
    assert_eq!(status["pipelines"][0]["live"], true);
}

async fn assert_only_amqp_is_forwarded(world: &World) {
    let inspect_at = async |port: u16| {
        let mut secret = world.secret();
        secret.insert("amqpUri", format!("amqp://rabbit.{}.svc:{port}", world.namespace));
        world.write_named_secret("inside", &secret).await;
        inspect(world, &[], &[]).await
    };
    let (code, out, err) = inspect_at(5672).await;
    assert!(code == 0 && out.starts_with("orders.queue.dlq: 5 messages"), "{out}{err}");

    // The socket reserves a port, and does not listen on it.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let (code, _, err) = inspect_at(closed.local_addr().unwrap().port()).await;
    assert!(code == 1 && err.contains("of the pod rabbit-0 can't be forwarded"), "{err}");
}
