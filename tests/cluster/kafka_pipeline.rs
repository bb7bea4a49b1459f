//! A pipeline on Kafka: its Secrets, its ledger, its conditions and `redrive check`.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use kube::api::{Patch, PatchParams};
use redrive::ops::metrics::MetricsFormat;
use redrive_resources::RetryPipeline;
use redrive_testkit::kafka::{Kafka, Listener, Resource, TestRecord, pki};
use serde_json::{Value, json};

use crate::support::command::{Ended, redrive};
use crate::support::eventually;
use crate::support::world::{POLL, World, condition, message};

const HEALTH: &str = "DeadLetterTopicHealthy";
const CONNECTION: &str = "kafka-connection";

struct KafkaScene {
    world: World,
    kafka: Kafka,
    work_topic: String,
    dead_letter_topic: String,
    ledger: String,
    group: String,
}

impl KafkaScene {
    /// Healthy topics and a connection Secret. The operator does not run yet.
    async fn new(purpose: &str) -> Self {
        let kafka = Kafka::connect();
        let scene = Self {
            world: World::for_replays(purpose).await,
            work_topic: kafka.name("orders"),
            dead_letter_topic: kafka.name("failed"),
            ledger: kafka.name("failed.redrive"),
            group: kafka.name("billing"),
            kafka,
        };
        scene.kafka.create_topic(&scene.work_topic, 1, &[("max.message.bytes", "100000")]).await;
        scene.kafka.create_topic(&scene.dead_letter_topic, 1, &[]).await;
        scene.write_secret(CONNECTION, &[("bootstrapServers", scene.kafka.address())]).await;
        scene
    }

    async fn start(&mut self) {
        self.world.start();
        self.create().await;
    }

    async fn create(&self) {
        let manifest = json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"name": "orders"},
            "spec": {
                "broker": {"kafka": {"secretRef": {"name": CONNECTION}, "consumerGroup": self.group}},
                "source": {"ownership": "External", "queue": {"name": self.work_topic}},
                "deadLetter": {"ownership": "External", "name": self.dead_letter_topic},
            },
        });
        self.world.create(manifest).await;
    }

    async fn write_secret(&self, name: &str, values: &[(&'static str, &str)]) {
        let values = BTreeMap::from_iter(values.iter().map(|(key, value)| (*key, (*value).to_owned())));
        self.world.write_named_secret(name, &values).await;
    }

    async fn patch_metadata(&self, secret: &str, metadata: Value) {
        let secrets = Api::<Secret>::namespaced(self.world.client.clone(), &self.world.namespace);
        let patch = Patch::Merge(json!({"metadata": metadata}));
        secrets.patch(secret, &PatchParams::default(), &patch).await.unwrap();
    }

    /// Writes the Secrets of a KafkaUser and of the cluster's CA, and names them in the connection Secret.
    async fn use_strimzi_secrets(&self, listener: Listener, user: &[(&'static str, &str)]) {
        self.write_secret("user", user).await;
        self.patch_metadata("user", json!({"labels": {"strimzi.io/kind": "KafkaUser"}})).await;
        self.write_secret("cluster-ca-cert", &[("ca.crt", &read_pki("ca.crt")), ("ca.password", "unused")])
            .await;
        let address = self.kafka.listener(listener);
        let keys =
            [("bootstrapServers", &*address), ("credentialsSecret", "user"), ("caSecret", "cluster-ca-cert")];
        self.write_secret(CONNECTION, &keys).await;
    }

    fn dead_letter(&self) -> TestRecord {
        TestRecord::new("{}").key("4711").failed_in_spring(
            &self.work_topic,
            &self.group,
            "shop.StockException",
            "none left",
        )
    }

    async fn has_ledger(&self) -> bool {
        self.kafka.topics().await.contains(&self.ledger)
    }

    async fn until_health(&self, reason: &str) -> RetryPipeline {
        self.world.until("orders", reason, |pipeline| condition(pipeline, HEALTH)["reason"] == reason).await
    }

    async fn until_message(&self, text: &str) -> RetryPipeline {
        self.world.until("orders", text, |pipeline| message(pipeline, "Ready").contains(text)).await
    }

    /// Waits for this many further reconciliations.
    async fn until_polls(&self, count: f64) {
        let polls = || {
            self.metric("controller_runtime_reconcile_time_seconds_count", "retrypipeline")
                .unwrap_or_default()
        };
        let before = polls();
        eventually("the pipeline is polled", async || {
            let done = polls() - before;
            if done >= count { Ok(()) } else { Err(format!("{done} polls")) }
        })
        .await;
    }

    async fn check(&self, arguments: &[&str]) -> Ended {
        let mut command = redrive(&["check", "--namespace", &self.world.namespace]);
        command.args(arguments);
        tokio::task::spawn_blocking(move || command.output().unwrap().into()).await.unwrap()
    }

    fn metric(&self, name: &str, label: &str) -> Option<f64> {
        let text = self.world.metrics.written(MetricsFormat::OpenMetrics).unwrap();
        let line =
            text.lines().find(|line| line.starts_with(&format!("{name}{{")) && line.contains(label))?;
        line.rsplit(' ').next()?.parse().ok()
    }
}

fn read_pki(name: &str) -> String {
    std::fs::read_to_string(pki(name)).unwrap()
}

#[tokio::test]
async fn pipeline_declares_only_its_ledger_and_reports_lag_and_causes() {
    let mut scene = KafkaScene::new("kafka-status").await;
    scene.kafka.produce(&scene.work_topic, &vec![TestRecord::new("{}"); 7]).await;
    scene.kafka.commit(&scene.group, &scene.work_topic, 0, 5).await;
    scene.kafka.produce(&scene.dead_letter_topic, &vec![scene.dead_letter(); 3]).await;
    scene.world.settings.survey_interval = POLL;
    scene.start().await;
    let is_surveyed = |pipeline: &RetryPipeline| !json!(pipeline.status)["deadLetters"].is_null();
    let pipeline = scene.world.until("orders", "surveyed", is_surveyed).await;
    let status = json!(pipeline.status);
    assert_eq!(status["deadLetters"]["causes"][0]["count"], 3, "{status}");
    assert_eq!([&status["queues"][0]["messages"], &status["queues"][1]["messages"]], [2, 3]);
    for field in ["/brokerId", "/brokerAddressHash", "/ledger/topicId", "/deadLetters/retention"] {
        assert!(status.pointer(field).is_some(), "{field}: {status}");
    }
    assert_eq!(scene.metric("redrive_queue_messages", "role=\"dlq\""), Some(3.0));
    assert_eq!(scene.metric("redrive_queue_consumers", "role=\"source\""), Some(0.0));
    assert_eq!(scene.metric("redrive_queue_deliveries_total", "role=\"source\""), Some(5.0));
    assert_eq!(scene.metric("redrive_broker_up", scene.kafka.address()), Some(1.0));

    let entries = scene.kafka.records(&scene.ledger).await.len();
    scene.world.stop().await;
    scene.world.start();
    scene.until_polls(3.0).await;
    assert_eq!(scene.world.get("orders").await.metadata.resource_version, pipeline.metadata.resource_version);
    scene.world.delete("orders").await;
    scene.world.until_gone("orders").await;
    assert_eq!(scene.kafka.records(&scene.ledger).await.len(), entries);
    assert_eq!(scene.kafka.topics().await.len(), 3);
    scene.world.leave().await;
}

#[tokio::test]
async fn condition_and_check_report_each_problem_of_the_dead_letter_topic() {
    let mut scene = KafkaScene::new("kafka-topic").await;
    let topic = scene.dead_letter_topic.clone();
    scene.kafka.delete_topic(&topic).await;
    scene.start().await;
    let assert_reported = async |reason: &str| {
        let pipeline = scene.until_health(reason).await;
        let checked = scene.check(&["orders"]).await;
        assert!(checked.out.contains(&message(&pipeline, HEALTH)), "{}{}", checked.out, checked.err);
        assert_eq!(checked.code, 2);
        assert_eq!(pipeline.is_ready(), reason != "TopicNotFound");
    };
    assert_reported("TopicNotFound").await;
    assert_eq!(scene.kafka.topics().await, [scene.work_topic.as_str()]);
    scene.kafka.commit(&scene.kafka.name("other"), &scene.work_topic, 0, 0).await;
    scene.kafka.create_topic(&topic, 1, &[]).await;
    assert_reported("GroupNotFound").await;
    scene.kafka.commit(&scene.group, &scene.work_topic, 0, 0).await;
    scene.until_health("Healthy").await;
    scene.kafka.set_config(&topic, "cleanup.policy", "compact").await;
    assert_reported("TopicCompacted").await;
    scene.kafka.set_config(&topic, "cleanup.policy", "delete").await;
    scene.kafka.set_config(&topic, "max.message.bytes", "100000").await;
    assert_reported("TopicTooSmall").await;
    let installation = scene.check(&[]).await.out;
    assert!(installation.contains("problem  dead-letter topic of orders"), "{installation}");
    assert!(installation.contains("ok       broker of orders"), "{installation}");

    scene.kafka.set_config(&topic, "max.message.bytes", "1000000").await;
    scene.until_health("Healthy").await;
    assert_eq!(scene.check(&["orders"]).await.code, 0);
    let almost_a_week_ago = jiff::Timestamp::now().as_millisecond() - 167 * 3_600_000;
    scene
        .kafka
        .produce(&topic, &[TestRecord { timestamp: Some(almost_a_week_ago), ..scene.dead_letter() }])
        .await;
    assert_reported("RecordsExpiring").await;
    scene.world.leave().await;
}

#[tokio::test]
async fn patch_that_check_prints_is_admitted_and_allows_all_jobs() {
    let mut scene = KafkaScene::new("kafka-patch").await;
    scene.start().await;
    scene.world.ready("orders").await;
    let report =
        async || serde_json::from_str::<Value>(&scene.check(&["orders", "-o", "json"]).await.out).unwrap();
    let before = report().await;
    let patch = before["onCall"]["command"].as_str().unwrap().split('\'').nth(1).unwrap();
    scene.world.patch("orders", serde_json::from_str(patch).unwrap()).await;
    scene.world.ready("orders").await;
    assert_eq!(report().await["onCall"]["forbiddenJobs"], json!([]));
    scene.world.leave().await;
}

#[tokio::test]
async fn replaced_ledger_blocks_the_pipeline_until_it_is_created_again() {
    let mut scene = KafkaScene::new("kafka-ledger").await;
    scene.start().await;
    scene.world.ready("orders").await;
    scene.kafka.delete_topic(&scene.ledger).await;
    scene.world.until_stalled("orders", "LedgerReplaced").await;
    assert!(!scene.has_ledger().await);
    scene.kafka.create_topic(&scene.ledger, 1, &[("cleanup.policy", "compact")]).await;
    let edited = scene.world.edit("orders", json!({"owner": {"team": "shop"}})).await;
    let is_current = |pipeline: &RetryPipeline| {
        pipeline.status.as_ref().unwrap().observed_generation == edited.metadata.generation
    };
    let pipeline = scene.world.until("orders", "polled", is_current).await;
    assert_eq!(condition(&pipeline, "Ready")["reason"], "LedgerReplaced");
    scene.world.delete("orders").await;
    scene.create().await;
    scene.world.ready("orders").await;
    scene.world.leave().await;
}

#[tokio::test]
async fn other_cluster_is_used_only_after_a_user_accepts_it() {
    let mut scene = KafkaScene::new("kafka-other").await;
    scene.create().await;
    let earlier =
        json!({"status": {"brokerId": "earlier", "ledger": {"topic": scene.ledger, "topicId": "earlier"}}});
    scene
        .world
        .pipelines()
        .patch_status("orders", &PatchParams::default(), &Patch::Merge(earlier))
        .await
        .unwrap();
    scene.world.start();
    let advice = message(&scene.world.until_stalled("orders", "BrokerChanged").await, "Ready");
    assert!(!scene.has_ledger().await);
    assert!(advice.contains("ledger") && !advice.contains("Rabbit"), "{advice}");
    let annotations = json!({"redrive.dev/accept-broker": advice.split('"').nth(1)});
    scene.world.patch("orders", json!({"metadata": {"annotations": annotations}})).await;
    scene.world.ready("orders").await;
    scene.world.leave().await;
}

#[tokio::test]
async fn scram_user_of_strimzi_is_told_each_missing_acl() {
    let mut scene = KafkaScene::new("kafka-scram").await;
    let user = scene.kafka.create_user("operator").await;
    let login = async |scene: &KafkaScene, password: &str| {
        let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
        let jaas = format!("{module} required username=\"{}\" password=\"{password}\";", user.name);
        scene
            .use_strimzi_secrets(Listener::SaslTls, &[("password", password), ("sasl.jaas.config", &jaas)])
            .await;
    };
    login(&scene, "outdated-4f1c").await;
    scene.start().await;
    let status = json!(scene.world.until_reason("orders", "Unauthorized").await.status);
    assert!(status["brokerAddressHash"].is_null() && !status.to_string().contains("outdated-4f1c"));
    assert_eq!(scene.metric("redrive_broker_up", ""), Some(0.0));
    login(&scene, &user.password).await;
    scene.until_message(&scene.dead_letter_topic).await;
    scene.kafka.allow(&user, Resource::Topic(&scene.dead_letter_topic), &["READ"]).await;
    scene.until_message(&scene.work_topic).await;
    scene.kafka.allow(&user, Resource::Topic(&scene.work_topic), &["WRITE"]).await;
    scene.until_message(&scene.ledger).await;
    scene.kafka.allow(&user, Resource::Topic(&scene.ledger), &["READ", "WRITE", "CREATE"]).await;
    let pipeline = scene.world.ready("orders").await;
    assert_eq!(condition(&pipeline, HEALTH)["status"], "Unknown");
    assert!(message(&pipeline, HEALTH).contains("DescribeConfigs"));
    assert_eq!(scene.metric("redrive_queue_messages", "role=\"source\""), None);
    assert_eq!(scene.metric("redrive_queue_consumers", "role=\"source\""), None);
    scene.world.leave().await;
}

#[tokio::test]
async fn survey_reads_as_the_current_user_for_replays() {
    let mut scene = KafkaScene::new("kafka-reader").await;
    let user = scene.kafka.create_user("reader").await;
    let properties = format!(
        "bootstrap.servers={}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512",
        scene.kafka.listener(Listener::SaslPlaintext)
    );
    scene
        .write_secret(
            "reader",
            &[("client.properties", &properties), ("username", &user.name), ("password", &user.password)],
        )
        .await;
    scene.kafka.produce(&scene.dead_letter_topic, &[scene.dead_letter()]).await;
    scene.create().await;
    scene.world.edit("orders", json!({"replayPolicy": {"secretRef": {"name": "reader"}}})).await;
    scene.world.settings.survey_interval = POLL;
    scene.world.start();
    let survey = |pipeline: &RetryPipeline| json!(pipeline.status)["deadLetters"].clone();
    scene
        .world
        .until("orders", "refused", |pipeline| {
            survey(pipeline)["notSurveyed"].to_string().contains(&user.name)
        })
        .await;
    scene.write_secret("other", &[("bootstrapServers", scene.kafka.address()), ("client.id", "other")]).await;
    scene.world.edit("orders", json!({"replayPolicy": {"secretRef": {"name": "other"}}})).await;
    scene.world.until("orders", "surveyed", |pipeline| survey(pipeline)["messages"] == 1).await;
    scene.world.leave().await;
}

#[tokio::test]
async fn tls_user_of_strimzi_trusts_the_clusters_ca() {
    let mut scene = KafkaScene::new("kafka-tls").await;
    let certificate = read_pki("user.crt");
    let key = read_pki("user.key");
    let user = [
        ("user.crt", &*certificate),
        ("user.key", &*key),
        ("ca.crt", "of the clients"),
        ("user.password", "unused"),
    ];
    scene.use_strimzi_secrets(Listener::MutualTls, &user).await;
    scene.start().await;
    scene.world.ready("orders").await;
    scene.world.leave().await;
}

#[tokio::test]
async fn secret_for_the_other_product_is_refused() {
    let mut scene = KafkaScene::new("kafka-secret").await;
    let on_rabbitmq = json!({"broker": {"secretRef": {"name": CONNECTION}}});
    scene.world.create(scene.world.manifest("rabbit", on_rabbitmq)).await;
    scene.start().await;
    let refused = scene.world.until_reason("rabbit", "SecretNotFound").await;
    assert!(message(&refused, "Ready").contains("spec.broker.kafka.secretRef"));
    for (name, advice) in
        [("missing", "create it with the key bootstrapServers"), ("rabbit-connection", "is not for Kafka")]
    {
        scene.world.edit("orders", json!({"broker": {"kafka": {"secretRef": {"name": name}}}})).await;
        scene.until_message(advice).await;
    }
    scene.world.leave().await;
}

#[tokio::test]
async fn grants_of_the_secret_cover_the_pipeline_and_the_target_of_a_replay() {
    let mut scene = KafkaScene::new("kafka-grants").await;
    let grant = async |scene: &KafkaScene, prefixes: &str| {
        let grants = format!("{}=topics:{prefixes}", scene.world.namespace);
        scene.patch_metadata(CONNECTION, json!({"annotations": {"redrive.dev/grants": grants}})).await;
    };
    grant(&scene, &scene.work_topic).await;
    scene.start().await;
    let refused = scene.world.until_stalled("orders", "NamespaceNotAllowed").await;
    assert!(message(&refused, "Ready").contains(&format!("=topics:{}\"", scene.dead_letter_topic)));
    assert!(!scene.has_ledger().await);
    grant(&scene, &format!("{}+{}", scene.work_topic, scene.dead_letter_topic)).await;
    scene.world.edit("orders", json!({"replayPolicy": {"allowedTargets": ["Queue"]}})).await;
    scene.world.ready("orders").await;
    scene.world.replay("elsewhere", json!({"to": {"queue": {"name": scene.kafka.name("payroll")}}})).await;
    scene
        .world
        .until_replay("elsewhere", "refused", |replay| {
            json!(replay.status).to_string().contains("does not grant")
        })
        .await;
    grant(&scene, "other").await;
    scene.world.until_stalled("orders", "NamespaceNotAllowed").await;
    assert_eq!(scene.metric("redrive_queue_messages", ""), None);
    scene.world.leave().await;
}

#[tokio::test]
async fn cluster_on_loopback_is_refused_by_default() {
    let mut scene = KafkaScene::new("kafka-guard").await;
    scene.world.settings.allow_local_brokers = false;
    scene.start().await;
    scene.until_message("allowLocalBrokers").await;
    assert!(!scene.has_ledger().await);
    scene.world.leave().await;
}
