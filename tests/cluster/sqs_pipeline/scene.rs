//! The pipeline `orders` on queues of a new account in the development SQS.

use std::collections::BTreeMap;

use redrive_testkit::sqs::{REGION, Sqs, TestMessage};
use serde_json::{Value, json};

use crate::support::command::{Ended, feed, redrive};
use crate::support::world::{POLL, World, merge};
use crate::support::{eventually, kubectl, variable};

pub(crate) const QUEUE: &str = "orders";
pub(crate) const DLQ: &str = "orders-dlq";
pub(crate) const ORIGINALS: &str = "orders-dlq-originals";
pub(crate) const ROLE: &str = "orders-replay";
pub(crate) const SECRET: &str = "aws";

pub(crate) struct SqsScene {
    pub(crate) world: World,
    pub(crate) sqs: Sqs,
    pub(crate) role_arn: String,
    pub(crate) external_id: String,
}

impl SqsScene {
    /// Creates healthy queues. No operator runs yet.
    pub(crate) async fn new(purpose: &str) -> Self {
        let sqs = Sqs::connect();
        // The operator runs in this process, and must not reach AWS.
        assert_eq!(variable("AWS_ENDPOINT_URL"), sqs.endpoint());
        assert_eq!(variable("AWS_EC2_METADATA_DISABLED"), "true");
        assert_eq!(variable("AWS_ACCESS_KEY_ID"), "made-up");
        let mut world = World::for_replays(purpose).await;
        world.settings.poll_interval = POLL;
        world.settings.survey_interval = POLL;
        sqs.create_queue(DLQ, &[("MessageRetentionPeriod", "1209600")]).await;
        sqs.create_queue(
            QUEUE,
            &[("RedrivePolicy", &sqs.redrive_policy(DLQ, 2)), ("VisibilityTimeout", "1")],
        )
        .await;
        let cluster = kubectl::say(&["get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}"]);
        let external_id = format!("{}/{}", cluster.trim(), world.namespace);
        let role_arn = format!("arn:aws:iam::{}:role/{ROLE}", sqs.account());
        Self { world, sqs, role_arn, external_id }
    }

    pub(crate) fn manifest(&self, name: &str, fields: Value) -> Value {
        let mut manifest = self.world.manifest(name, json!({}));
        manifest["spec"] = json!({
            "broker": {"sqs": {"region": REGION, "roleArn": self.role_arn}},
            "source": {"ownership": "External", "queue": {"name": QUEUE}},
            "deadLetter": {"ownership": "External", "name": DLQ},
        });
        merge(&mut manifest["spec"], fields);
        manifest
    }

    /// Starts the operator, and waits until the pipeline is Ready. Its role has only the policy of `redrive diff`.
    pub(crate) async fn start(&mut self, fields: Value) {
        let manifest = self.manifest("orders", fields);
        let planned: Ended =
            feed(&mut redrive(&["diff", "-o", "json", "-f", "-"]), manifest.to_string()).into();
        assert_eq!(planned.code, 0, "{}", planned.out);
        let report: Value = serde_json::from_str(&planned.out).unwrap();
        let mut allowed = Vec::new();
        for statement in report["sqsPipelines"][0]["policy"]["Statement"].as_array().unwrap() {
            for action in statement["Action"].as_array().unwrap() {
                allowed.push((action.as_str().unwrap(), statement["Resource"].as_str().unwrap()));
            }
        }
        self.sqs.create_role(ROLE, Some(&self.external_id), &allowed).await;
        self.world.start();
        self.world.create(manifest).await;
        self.world.ready("orders").await;
    }

    /// Writes the Secret with the administrator's keys of an account, and further values.
    pub(crate) async fn write_keys(&self, account: &Sqs, further: &[(&'static str, &str)]) {
        let user = account.admin();
        let mut values = BTreeMap::from([
            ("AWS_ACCESS_KEY_ID", user.access_key),
            ("AWS_SECRET_ACCESS_KEY", user.secret_key),
        ]);
        values.extend(further.iter().map(|(key, value)| (*key, (*value).to_owned())));
        self.world.write_named_secret(SECRET, &values).await;
    }

    pub(crate) async fn create_originals_queue(&self) {
        self.sqs.create_queue(ORIGINALS, &[("MessageRetentionPeriod", "1209600")]).await;
    }

    /// Returns the ids of the dead letters.
    pub(crate) async fn fail(&self, queue: &str, bodies: &[String]) -> Vec<String> {
        self.sqs.dead_letter(queue, &Vec::from_iter(bodies.iter().map(TestMessage::new))).await
    }

    /// Empties a queue, and returns the sorted bodies.
    pub(crate) async fn take(&self, queue: &str) -> Vec<String> {
        let mut bodies = Vec::from_iter(self.sqs.take(queue).await.into_iter().map(|message| message.body));
        bodies.sort();
        bodies
    }

    /// Waits until a poll that began after this call has ended.
    pub(crate) async fn until_polled(&self) {
        let count = async || self.sqs.count_requests("ListDeadLetterSourceQueues").await;
        let before = count().await;
        eventually(
            "two polls",
            async || if count().await >= before + 2 { Ok(()) } else { Err("fewer".to_owned()) },
        )
        .await;
    }
}

/// The fields of a pipeline that has the Secret instead of the role.
pub(crate) fn with_secret() -> Value {
    json!({"broker": {"sqs": {"roleArn": null, "secretRef": {"name": SECRET}}}})
}

/// The spec of a replay whose target has no consumer.
pub(crate) fn without_wait(mut spec: Value) -> Value {
    spec["guard"] = json!({"waitForReturns": "0s"});
    spec
}
