//! A pipeline that logs in with MSK's IAM.

use std::collections::BTreeMap;

use redrive_testkit::kafka::{Kafka, Listener, pki};
use redrive_testkit::sqs::{REGION, Sqs};
use serde_json::json;

use super::scene::{KafkaScene, SECRET, numbered};
use crate::support::world::message;
use crate::support::{kubectl, variable};

async fn use_role(scene: &KafkaScene, arn: String) {
    let secret = BTreeMap::from([
        ("bootstrapServers", scene.kafka.listener(Listener::SaslTls)),
        ("client.properties", "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM".to_owned()),
        ("ca.crt", std::fs::read_to_string(pki("ca.crt")).unwrap()),
        ("AWS_REGION", REGION.to_owned()),
        ("awsRoleArn", arn),
    ]);
    scene.world.write_named_secret(SECRET, &secret).await;
}

#[tokio::test]
async fn role_is_used_only_if_it_requires_the_external_id_of_the_namespace() {
    let aws = Sqs::connect();
    // The operator runs in this process, and must not reach AWS.
    assert_eq!(variable("AWS_ENDPOINT_URL"), aws.endpoint());
    assert_eq!(variable("AWS_EC2_METADATA_DISABLED"), "true");
    let mut scene = KafkaScene::on(Kafka::hosted(), "kafka-iam").await;
    let cluster = kubectl::say(&["get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}"]);
    let external_id = format!("{}/{}", cluster.trim(), scene.world.namespace);
    use_role(&scene, aws.create_role("own", Some(&external_id), &[]).await).await;
    scene.fail("order", 2).await;
    scene.start(json!({})).await;

    scene.command(&["replay", "orders", "-j", "fixed", "--without-consumers", "--wait"], 0).await;
    assert_eq!(scene.values(&scene.work).await, numbered("order", 2));

    use_role(&scene, aws.create_role("open", None, &[]).await).await;
    scene
        .world
        .until("orders", "refuses the role", |pipeline| message(pipeline, "Ready").contains("it is unsafe"))
        .await;
}
