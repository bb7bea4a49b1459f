//! A pipeline reaches only the role that trusts its namespace, or the account of its Secret.

use redrive_resources::RetryPipeline;
use redrive_testkit::sqs::{REGION, Sqs};
use serde_json::json;

use super::scene::{ROLE, SECRET, SqsScene, with_secret};
use crate::support::kubectl;
use crate::support::world::{message, verdict};

#[tokio::test]
async fn role_is_used_only_if_it_requires_the_external_id_of_the_namespace() {
    let mut scene = SqsScene::new("sqs-role").await;
    scene.world.start();
    let SqsScene { world, sqs, external_id, .. } = &scene;
    let of_namespace = |namespace| Some(external_id.replace(&world.namespace, namespace));
    for (name, required) in [("open", None), ("wildcard", of_namespace("*")), (ROLE, of_namespace("billing"))]
    {
        let role = sqs.create_role(name, required.as_deref(), &[("*", "*")]).await;
        world.create(scene.manifest(name, json!({"broker": {"sqs": {"roleArn": role}}}))).await;
        let refusal = message(&world.until_reason(name, "Forbidden").await, "Ready");
        println!("{refusal}");
        assert!(refusal.contains(external_id));
    }
    let used = sqs.used_permissions().await;
    assert_eq!(Vec::from_iter(used), ["sts:AssumeRole"]);

    sqs.create_role(ROLE, Some(external_id), &[("*", "*")]).await;
    assert!(message(&world.ready(ROLE).await, "Ready").contains(external_id));
    let requests = sqs.requests().await;
    assert!(requests.iter().all(|request| request.action == "AssumeRole" || request.caller == ROLE));
    scene.world.leave().await;
}

#[tokio::test]
async fn secret_chooses_no_endpoint_and_never_falls_back_to_the_operator() {
    let mut scene = SqsScene::new("sqs-secret").await;
    scene.world.start();
    let SqsScene { world, sqs, .. } = &scene;
    let until_refused = async |text: &str| {
        let is_refused = |pipeline: &RetryPipeline| {
            verdict(pipeline, "Ready").starts_with("False") && message(pipeline, "Ready").contains(text)
        };
        world.until("orders", text, is_refused).await
    };
    world.create(scene.manifest("orders", with_secret())).await;
    until_refused("create it with the keys AWS_ACCESS_KEY_ID").await;
    scene.write_keys(sqs, &[("AWS_ACCESS_KEY_ID", "")]).await;
    until_refused("it is not for SQS").await;
    scene.write_keys(sqs, &[("AWS_ENDPOINT_URL", sqs.endpoint())]).await;
    until_refused("AWS_ENDPOINT_URL").await;
    assert!(sqs.requests().await.is_empty());

    scene.write_keys(sqs, &[]).await;
    let status = world.ready("orders").await.status.unwrap();
    assert_eq!(status.broker_id, Some(format!("{}/{REGION}", sqs.account())));
    let grants = format!("redrive.dev/grants={}=queues:orders-", world.namespace);
    kubectl::say(&["annotate", "secret", SECRET, "-n", &world.namespace, &grants]);
    until_refused("does not grant this namespace the queue \"orders\"").await;
    let other = Sqs::connect();
    scene.write_keys(&other, &[]).await;
    world.until_reason("orders", "BrokerChanged").await;
    assert_eq!(other.count_requests("GetQueueUrl").await, 0);
    scene.world.leave().await;
}
