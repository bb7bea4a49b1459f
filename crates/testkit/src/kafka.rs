//! The development Kafka, as another program sees it: `kafka_client.py` makes the requests with librdkafka.

use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, OnceLock};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

const PROJECT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

fn variable(name: &str) -> String {
    std::env::var(name)
        .unwrap_or_else(|_| panic!("{name} is not set: hack/dev up kafka && eval \"$(hack/dev env)\""))
}

/// Runs `hack/dev kafka`, and returns what it prints.
pub fn dev_kafka(arguments: &[&str]) -> String {
    let output = Command::new(format!("{PROJECT}/hack/dev")).arg("kafka").args(arguments).output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

/// A Python with confluent-kafka and its serializers.
pub fn python() -> PathBuf {
    static PYTHON: OnceLock<String> = OnceLock::new();
    PYTHON.get_or_init(|| dev_kafka(&["python"])).into()
}

/// Starts the schema registry unless it runs.
pub fn registry_url() -> String {
    dev_kafka(&["registry", "up"])
}

/// `ca.crt`, `ca.key`, `ca.p12`, `user.crt`, `user.key` or `user.p12`.
pub fn pki(file: &str) -> PathBuf {
    Path::new(&variable("REDRIVE_KAFKA_PKI")).join(file)
}

/// The value is the distance from the plaintext port.
#[derive(Clone, Copy, Debug)]
pub enum Listener {
    SaslTls = 1,
    MutualTls = 2,
    SaslPlaintext = 3,
    /// Only on [`Kafka::hosted`].
    WithoutTopicIds = 5,
}

#[derive(Clone, Copy, Debug, serde::Serialize)]
pub enum Transaction {
    Commit,
    Abort,
    LeaveOpen,
}

#[derive(Clone, Copy, Debug)]
pub enum Resource<'a> {
    Topic(&'a str),
    Group(&'a str),
    /// All topics with the test's prefix.
    OwnTopics,
    AllGroups,
    Cluster,
}

#[derive(Clone, Debug)]
pub struct User {
    pub name: String,
    pub password: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestRecord {
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(String, Option<Vec<u8>>)>,
    pub partition: i32,
    pub offset: i64,
    /// Milliseconds. `None` is produced as the current time.
    pub timestamp: Option<i64>,
}

impl TestRecord {
    pub fn new(body: impl AsRef<[u8]>) -> Self {
        Self { value: Some(body.as_ref().to_vec()), ..Self::default() }
    }

    pub fn key(self, key: impl AsRef<[u8]>) -> Self {
        Self { key: Some(key.as_ref().to_vec()), ..self }
    }

    pub fn partition(self, partition: i32) -> Self {
        Self { partition, ..self }
    }

    pub fn header(mut self, name: &str, value: impl AsRef<[u8]>) -> Self {
        self.headers.push((name.to_owned(), Some(value.as_ref().to_vec())));
        self
    }

    /// Adds the headers of `DeadLetterPublishingRecoverer`. They name the record's current partition and offset.
    pub fn failed_in_spring(self, work_topic: &str, group: &str, class: &str, message: &str) -> Self {
        let partition = self.partition.to_be_bytes();
        let offset = self.offset.to_be_bytes();
        self.header("kafka_dlt-exception-fqcn", class)
            .header("kafka_dlt-exception-message", message)
            .header("kafka_dlt-original-topic", work_topic)
            .header("kafka_dlt-original-partition", partition)
            .header("kafka_dlt-original-offset", offset)
            .header("kafka_dlt-original-consumer-group", group)
    }

    pub fn text(&self) -> String {
        String::from_utf8_lossy(self.value.as_deref().unwrap_or_default()).into_owned()
    }

    pub fn last_header(&self, name: &str) -> Option<&[u8]> {
        self.headers.iter().rfind(|(other, _)| other == name)?.1.as_deref()
    }

    fn to_json(&self) -> Value {
        let encode = |bytes: &Option<Vec<u8>>| bytes.as_ref().map(|bytes| STANDARD.encode(bytes));
        json!({
            "key": encode(&self.key),
            "value": encode(&self.value),
            "headers": Vec::from_iter(self.headers.iter().map(|(name, value)| (name, encode(value)))),
            "partition": self.partition,
            "timestamp": self.timestamp,
        })
    }

    pub fn from_json(record: &Value) -> Self {
        let decode = |value: &Value| value.as_str().map(|text| STANDARD.decode(text).unwrap());
        let to_header = |pair: &Value| (pair[0].as_str().unwrap().to_owned(), decode(&pair[1]));
        Self {
            key: decode(&record["key"]),
            value: decode(&record["value"]),
            headers: record["headers"].as_array().unwrap().iter().map(to_header).collect(),
            partition: record["partition"].as_i64().unwrap().try_into().unwrap(),
            offset: record["offset"].as_i64().unwrap(),
            timestamp: record["timestamp"].as_i64(),
        }
    }
}

struct ClientProcess {
    child: Child,
    answers: BufReader<ChildStdout>,
}

impl ClientProcess {
    fn ask(&mut self, request: &Value) -> String {
        self.child.stdin.as_mut().unwrap().write_all(format!("{request}\n").as_bytes()).unwrap();
        let mut answer = String::new();
        self.answers.read_line(&mut answer).unwrap();
        answer
    }
}

impl Drop for ClientProcess {
    fn drop(&mut self) {
        // This closes its input, at which it cleans up.
        let _ = self.child.wait();
    }
}

/// A super user's connection. When its last clone is dropped, everything that has a [`Kafka::name`] is deleted.
#[derive(Clone)]
pub struct Kafka {
    address: String,
    prefix: String,
    process: Arc<Mutex<ClientProcess>>,
}

impl Kafka {
    pub fn connect() -> Self {
        Self::at(&variable("REDRIVE_KAFKA"))
    }

    /// Starts the node of `hack/dev kafka hosted` unless it runs.
    pub fn hosted() -> Self {
        Self::at(&dev_kafka(&["hosted", "up"]))
    }

    pub fn at(address: &str) -> Self {
        let prefix = format!("t{:08x}-", getrandom::u32().unwrap());
        let mut command = Command::new(python());
        command.arg(format!("{PROJECT}/tests/support/kafka_client.py")).args([address, &prefix]);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let answers = BufReader::new(child.stdout.take().unwrap());
        let process = Arc::new(Mutex::new(ClientProcess { child, answers }));
        Self { address: address.to_owned(), prefix, process }
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    pub fn uri(&self) -> String {
        format!("kafka://{}", self.address)
    }

    pub fn listener(&self, listener: Listener) -> String {
        let plaintext: SocketAddr = self.address.parse().unwrap();
        format!("{}:{}", plaintext.ip(), plaintext.port() + listener as u16)
    }

    /// A name of a topic or group that no other test uses.
    pub fn name(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    async fn call<T: DeserializeOwned>(&self, request: Value) -> T {
        let process = self.process.clone();
        let answer =
            tokio::task::spawn_blocking(move || process.lock().unwrap().ask(&request)).await.unwrap();
        serde_json::from_str::<Result<T, String>>(&answer).expect("an answer of kafka_client.py").unwrap()
    }

    pub async fn create_topic(&self, topic: &str, partitions: i32, configs: &[(&str, &str)]) {
        self.call(json!(["create_topic", topic, partitions, configs])).await
    }

    /// With one partition.
    pub async fn create_replicated_topic(&self, topic: &str, replicas: u16, configs: &[(&str, &str)]) {
        self.call(json!(["create_topic", topic, 1, configs, replicas])).await
    }

    pub async fn replicas(&self, topic: &str) -> u16 {
        self.call(json!(["replicas", topic])).await
    }

    /// Does nothing if the topic is missing.
    pub async fn delete_topic(&self, topic: &str) {
        self.call(json!(["delete_topic", topic])).await
    }

    /// The topics of this test, sorted.
    pub async fn topics(&self) -> Vec<String> {
        self.call(json!(["topics"])).await
    }

    pub async fn leader(&self, topic: &str, partition: i32) -> i32 {
        self.call(json!(["leader", topic, partition])).await
    }

    pub async fn config(&self, topic: &str, key: &str) -> String {
        self.call(json!(["config", topic, key])).await
    }

    pub async fn set_config(&self, topic: &str, key: &str, value: &str) {
        self.call(json!(["set_config", topic, key, value])).await
    }

    pub async fn delete_records(&self, topic: &str, partition: i32, before: i64) {
        self.call(json!(["delete_records", topic, partition, before])).await
    }

    pub async fn produce(&self, topic: &str, records: &[TestRecord]) {
        let records = Vec::from_iter(records.iter().map(TestRecord::to_json));
        self.call(json!(["produce", topic, records, null])).await
    }

    pub async fn produce_in_transaction(&self, topic: &str, records: &[TestRecord], end: Transaction) {
        let records = Vec::from_iter(records.iter().map(TestRecord::to_json));
        self.call(json!(["produce", topic, records, end])).await
    }

    /// All committed records, by partition and offset.
    pub async fn records(&self, topic: &str) -> Vec<TestRecord> {
        let records: Vec<Value> = self.call(json!(["records", topic])).await;
        records.iter().map(TestRecord::from_json).collect()
    }

    /// Sets the offset of a group that has no members.
    pub async fn commit(&self, group: &str, topic: &str, partition: i32, offset: i64) {
        self.call(json!(["commit", group, topic, partition, offset])).await
    }

    /// Creates groups without members, each with an offset in partition 0.
    pub async fn create_groups(&self, topic: &str, count: usize) {
        self.call(json!(["create_groups", topic, count])).await
    }

    /// Adds a member that commits nothing.
    pub async fn join(&self, group: &str, topic: &str) {
        self.call(json!(["join", group, topic])).await
    }

    /// Adds a member that commits. With a dead-letter topic it fails every record, and writes Spring's headers.
    pub async fn consume(&self, group: &str, topic: &str, dead_letter_topic: Option<&str>) {
        self.call(json!(["consume", group, topic, dead_letter_topic, null])).await
    }

    /// Like `consume`, but only the records with these values fail.
    pub async fn consume_failing(
        &self,
        group: &str,
        topic: &str,
        dead_letter_topic: &str,
        values: &[String],
    ) {
        self.call(json!(["consume", group, topic, dead_letter_topic, values])).await
    }

    pub async fn leave(&self, group: &str) {
        self.call(json!(["leave", group])).await
    }

    /// A user of SCRAM-SHA-512 without any right.
    pub async fn create_user(&self, name: &str) -> User {
        let user = User { name: self.name(name), password: format!("secret-of-{name}") };
        self.call::<()>(json!(["create_user", user.name, user.password])).await;
        user
    }

    /// Operations have librdkafka's names, such as `READ` and `DESCRIBE_CONFIGS`.
    pub async fn allow(&self, user: &User, resource: Resource<'_>, operations: &[&str]) {
        self.set_acls(user, resource, operations, true).await;
    }

    pub async fn revoke(&self, user: &User, resource: Resource<'_>, operations: &[&str]) {
        self.set_acls(user, resource, operations, false).await;
    }

    async fn set_acls(&self, user: &User, resource: Resource<'_>, operations: &[&str], is_allowed: bool) {
        let resource = match resource {
            Resource::Topic(name) => ["TOPIC", name, "LITERAL"],
            Resource::Group(name) => ["GROUP", name, "LITERAL"],
            Resource::OwnTopics => ["TOPIC", self.prefix.as_str(), "PREFIXED"],
            Resource::AllGroups => ["GROUP", "*", "LITERAL"],
            Resource::Cluster => ["BROKER", "kafka-cluster", "LITERAL"],
        };
        for operation in operations {
            self.call::<()>(json!(["set_acl", user.name, resource, operation, is_allowed])).await;
        }
    }

    /// The file with which Java's tools would log in at [`Listener::SaslTls`].
    pub fn client_config(&self, user: &User) -> NamedTempFile {
        let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
        let User { name, password } = user;
        let lines = [
            format!("bootstrap.servers={}", self.listener(Listener::SaslTls)),
            "security.protocol=SASL_SSL".to_owned(),
            "ssl.truststore.type=PEM".to_owned(),
            format!("ssl.truststore.location={}", pki("ca.crt").display()),
            "sasl.mechanism=SCRAM-SHA-512".to_owned(),
            format!(r#"sasl.jaas.config={module} required username="{name}" password="{password}";"#),
        ];
        let mut file = NamedTempFile::new().unwrap();
        writeln!(file, "{}", lines.join("\n")).unwrap();
        file
    }
}
