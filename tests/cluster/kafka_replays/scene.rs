//! The pipeline `orders` on topics of the development Kafka.

use std::collections::BTreeMap;

use redrive_testkit::kafka::{Kafka, TestRecord};
use serde_json::{Value, json};

use crate::inspect::run;
use crate::support::world::{POLL, World, merge};

pub(crate) const SECRET: &str = "kafka";

pub(crate) struct KafkaScene {
    pub(crate) world: World,
    pub(crate) kafka: Kafka,
    pub(crate) work: String,
    pub(crate) dead_letters: String,
    pub(crate) group: String,
}

impl KafkaScene {
    /// Creates the topics and the Secret. No operator runs yet.
    pub(crate) async fn new(purpose: &str) -> Self {
        Self::on(Kafka::connect(), purpose).await
    }

    pub(crate) async fn on(kafka: Kafka, purpose: &str) -> Self {
        let mut world = World::for_replays(purpose).await;
        world.settings.poll_interval = POLL;

        let work = kafka.name("orders");
        let dead_letters = kafka.name("orders-dlt");
        kafka.create_topic(&work, 2, &[]).await;
        kafka.create_topic(&dead_letters, 2, &[("max.message.bytes", "2000000")]).await;
        let secret = BTreeMap::from([("bootstrapServers", kafka.address().to_owned())]);
        world.write_named_secret(SECRET, &secret).await;
        Self { world, group: kafka.name("billing"), kafka, work, dead_letters }
    }

    /// Starts the operator, and waits until the pipeline with these further fields is Ready.
    pub(crate) async fn start(&mut self, fields: Value) {
        let mut manifest = self.world.manifest("orders", json!({}));
        manifest["spec"] = json!({
            "broker": {"kafka": {"secretRef": {"name": SECRET}, "consumerGroup": self.group}},
            "source": {"ownership": "External", "queue": {"name": self.work}},
            "deadLetter": {"ownership": "External", "name": self.dead_letters},
            // The work topic lacks the records of `fail`.
            "replayPolicy": {"messagesAre": "Events"},
        });
        merge(&mut manifest["spec"], fields);
        self.world.start();
        self.world.create(manifest).await;
        self.world.ready("orders").await;
    }

    /// Writes dead letters of the pipeline's group, with the values of [`numbered`].
    pub(crate) async fn fail(&self, prefix: &str, count: usize) {
        self.fail_in(&self.group, prefix, count).await;
    }

    pub(crate) async fn fail_in(&self, group: &str, prefix: &str, count: usize) {
        let to_record = |(value, partition): (String, i32)| {
            let record = TestRecord::new(value.as_str()).key(format!("key-{value}")).partition(partition);
            record.failed_in_spring(&self.work, group, "java.net.ConnectException", "the bank is silent")
        };
        let records = numbered(prefix, count).into_iter().zip((0..2).cycle()).map(to_record);
        self.kafka.produce(&self.dead_letters, &Vec::from_iter(records)).await;
    }

    /// The sorted values of a topic.
    pub(crate) async fn values(&self, topic: &str) -> Vec<String> {
        let mut values = Vec::from_iter(self.kafka.records(topic).await.iter().map(TestRecord::text));
        values.sort();
        values
    }

    /// The output of a command in the namespace, which must end with this exit code.
    pub(crate) async fn command(&self, words: &[&str], expected: i32) -> String {
        let (code, out, err) = run(&[words, &["-n", &self.world.namespace]].concat(), &[]).await;
        println!("$ redrive {}\n{out}{err}", words.join(" "));
        assert_eq!(code, expected);
        out + &err
    }

    /// The number of a replay's records in the audit topic.
    pub(crate) async fn count_audited(&self, replay: &str, topic: &str) -> usize {
        let words = ["audit", replay, "--broker", &self.kafka.uri(), "--audit-topic", topic];
        self.command(&words, 0).await.matches("\"messageId\"").count()
    }
}

pub(crate) fn numbered(prefix: &str, count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{prefix}-{number:03}")).collect()
}
