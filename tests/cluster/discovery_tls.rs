//! Pipelines on a RabbitmqCluster whose listeners speak only TLS.

use std::time::Duration;

use redrive_testkit::authority::Authority;
use serde_json::{Value, json};

use crate::deletion::nothing_is_left;
use crate::discovery::create_ready;
use crate::support::clusters::{CLUSTER, Owner};
use crate::support::steadily;
use crate::support::tls::Terminator;
use crate::support::world::{World, describe, message, verdict};

/// A cluster with TLS-only listeners and a certificate from the given CA.
struct Secured {
    world: World,
    owner: Owner,
    terminator: Terminator,
}

impl Secured {
    async fn new(purpose: &str, authority: &Authority, tls: Value) -> Self {
        let mut world = World::new(purpose).await;
        let owner = world.owner_here().await;
        let mut terminator = Terminator::new(authority);
        let management = terminator.listen(&world.proxy.address).await;
        let amqp = terminator.listen(world.broker.amqp.trim_start_matches("amqp://")).await;
        let annotations = json!({
            "rabbitmq.com/operator-connection-uri": format!("https://localhost:{management}"),
            "redrive.dev/amqp-uri": format!("amqps://localhost:{amqp}"),
        });
        owner.write_user("rmq-default-user", &world.broker.user, &world.broker.password).await;
        owner.create_with(CLUSTER, annotations, json!({"tls": tls}), json!({})).await;
        world.start();
        Self { world, owner, terminator }
    }
}

/// T-19. Without `caSecretName`, the CA is `ca.crt` in the certificate's Secret.
#[tokio::test]
async fn ca_in_the_certificate_secret_is_trusted_and_can_be_rotated() {
    let (first, second) = (Authority::new(), Authority::new());
    let secured = Secured::new("cl-tls", &first, json!({"secretName": "cert"})).await;
    let Secured { world, owner, terminator } = secured;
    world.create(world.on_cluster(&owner, "orders", json!({"deletionPolicy": "DeleteIfEmpty"}))).await;
    let told = world.until_reason("orders", "SecretNotFound").await;
    assert!(message(&told, "Ready").contains("the Secret \"cert\""), "{}", describe(&told));
    // Without ca.crt the operator trusts only the system's CAs.
    owner.write_secret("cert", json!({"tls.crt": "-", "tls.key": "-"})).await;
    world.until_reason("orders", "TLSVerifyFailed").await;
    owner.write_secret("cert", json!({"tls.crt": "-", "tls.key": "-", "ca.crt": first.pem()})).await;
    // A TLS error needs a manual fix and is retried slowly. An edit triggers an immediate reconciliation.
    world.edit("orders", json!({"source": {"deliveryLimit": 7}})).await;
    world.ready("orders").await;

    terminator.replace(&second);
    world.until_reason("orders", "TLSVerifyFailed").await;
    owner.write_secret("cert", json!({"tls.crt": "-", "tls.key": "-", "ca.crt": second.pem()})).await;
    world.ready("orders").await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    nothing_is_left(&world).await;
    world.leave().await;
}

/// The setup that the cluster operator documents for mutual TLS.
#[rstest::rstest]
#[tokio::test]
async fn server_ca_may_differ_from_the_client_ca(#[values(false, true)] is_in_chain: bool) {
    let (server, clients) = (Authority::new(), Authority::new());
    let tls = json!({"secretName": "cert", "caSecretName": "ca"});
    let Secured { world, owner, terminator: _terminator } = Secured::new("cl-mtls", &server, tls).await;
    let chain = format!("{}{}", Authority::new().pem(), server.pem());
    owner
        .write_secret(
            "cert",
            if is_in_chain { json!({"tls.crt": chain}) } else { json!({"ca.crt": server.pem()}) },
        )
        .await;
    owner.write_secret("ca", json!({"ca.crt": clients.pem()})).await;
    create_ready(&world, &owner, json!({})).await;
    world.leave().await;
}

#[tokio::test]
async fn client_ca_is_trusted_for_the_server_certificate() {
    let (right, wrong) = (Authority::new(), Authority::new());
    let tls = json!({"secretName": "cert", "caSecretName": "ca", "disableNonTLSListeners": true});
    let Secured { world, owner, terminator: _terminator } = Secured::new("cl-ca", &right, tls).await;
    owner.write_secret("cert", json!({"ca.crt": wrong.pem()})).await;
    owner.write_secret("ca", json!({"ca.crt": right.pem()})).await;
    create_ready(&world, &owner, json!({})).await;
    owner.write_secret("ca", json!({"ca.crt": wrong.pem()})).await;
    world.until_reason("orders", "TLSVerifyFailed").await;
    owner.delete_secret("ca").await;
    owner.write_secret("ca", json!({"other": "x"})).await;
    let told = world
        .until("orders", "misses the authority", |pipeline| {
            message(pipeline, "Ready").contains("has no key ca.crt")
        })
        .await;
    assert_eq!(verdict(&told, "Ready"), "False SecretNotFound");
    world.leave().await;
}

/// A user who may write the status of a RabbitmqCluster could otherwise make the operator read any Secret.
#[tokio::test]
async fn cluster_status_cannot_reference_a_secret_in_another_namespace() {
    let mut world = World::new("cl-secret").await;
    let (owner, victim) = (world.owner_here().await, world.owner().await);
    victim.write_user("stolen", &world.broker.user, &world.broker.password).await;
    let reference = json!({"secretReference": {"name": "stolen", "namespace": victim.namespace}});
    owner.create_with(CLUSTER, world.addresses(), json!({}), json!({})).await;
    owner.set_status(CLUSTER, json!({"binding": null, "defaultUser": reference})).await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "SecretNotFound").await;
    let told = message(&pipeline, "Ready");
    assert!(told.contains("Redrive uses only Secrets and Services in the cluster's own namespace"), "{told}");
    steadily("no broker is told a foreign password", Duration::from_secs(2), async || {
        if world.proxy.seen().is_empty() { Ok(()) } else { Err(format!("{:#?}", world.proxy.seen())) }
    })
    .await;
    victim.leave().await;
    world.leave().await;
}
