//! A vhost on three nodes, with queues of each type and their clients on different nodes.

use std::panic::AssertUnwindSafe;

use futures::{FutureExt, StreamExt};
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, BasicRejectOptions,
    ConfirmSelectOptions, QueueDeclareOptions,
};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Connection, Consumer};
use redrive_brokers::rabbitmq::connection::EndpointParts;
use redrive_brokers::rabbitmq::{Endpoint, amqp};
use redrive_testkit::patience::eventually;
use reqwest::{Method, Url};
use serde_json::{Value, json};

use super::support::{Version, guard};
use super::trio::Trio;

/// Its rejected message has no route, and stays as a dead letter.
pub(crate) const QUORUM: &str = "quorum";
pub(crate) const CLASSIC: &str = "classic";
const STREAM: &str = "stream";
const EXCLUSIVE: &str = "exclusive";
pub(crate) const QUEUES: [&str; 4] = [QUORUM, CLASSIC, STREAM, EXCLUSIVE];

/// Each queue gets this many. The consumers of the first two acknowledge some, reject one, and hold two.
pub(crate) const PUBLISHED: i64 = 20;
pub(crate) const ACKNOWLEDGED: i64 = 3;

pub(crate) struct ThreeNodes {
    /// Also the name and the password of a user without the tag `monitoring`.
    pub(crate) vhost: String,
    /// Each node's management API and AMQP listener, with the administrator's credentials.
    nodes: Vec<(Url, Url)>,
}

impl ThreeNodes {
    /// Runs a test on the nodes behind the balancer, or on its own nodes of another version.
    pub(crate) async fn run(version: Version, test: impl AsyncFnOnce(&Self)) {
        let trio = match version {
            Version::V43 => None,
            _ => Some(Trio::start("reads", version.series()).await),
        };
        let uris = trio.as_ref().map_or_else(balanced_nodes, |trio| trio.uris.clone());
        let nodes = uris.iter().map(|(http, amqp)| (http.parse().unwrap(), amqp.parse().unwrap())).collect();
        let this = Self { vhost: format!("three-nodes-{}", std::process::id()), nodes };
        let outcome = AssertUnwindSafe(async {
            this.declare().await;
            let _clients = this.start_clients().await;
            test(&this).await;
        });
        let outcome = outcome.catch_unwind().await;
        for kind in ["vhosts", "users"] {
            this.request(0, Method::DELETE, &format!("{kind}/@")).send().await.unwrap();
        }
        outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    }

    /// The endpoints of all nodes, for the administrator and for the user of the vhost.
    pub(crate) fn endpoints_by_user(&self) -> [[Endpoint; 3]; 2] {
        let user = (self.vhost.as_str(), self.vhost.as_str());
        [self.administrator(), user].map(|login| [0, 1, 2].map(|node| self.endpoint(node, login)))
    }

    fn administrator(&self) -> (&str, &str) {
        let (http, _) = &self.nodes[0];
        (http.username(), http.password().unwrap())
    }

    fn endpoint(&self, node: usize, (username, password): (&str, &str)) -> Endpoint {
        let (http, amqp) = &self.nodes[node];
        let [uri, amqp_uri] = [http, amqp]
            .map(|url| format!("{}://{}:{}", url.scheme(), url.host_str().unwrap(), url.port().unwrap()));
        let parts =
            EndpointParts { uri: &uri, amqp_uri: Some(&amqp_uri), username, password, ..Default::default() };
        Endpoint::new(parts).unwrap()
    }

    /// An `@` in the path stands for the vhost.
    fn request(&self, node: usize, method: Method, path: &str) -> reqwest::RequestBuilder {
        let url = self.nodes[node].0.join(&format!("/api/{}", path.replace('@', &self.vhost))).unwrap();
        reqwest::Client::builder().no_proxy().build().unwrap().request(method, url)
    }

    /// Repeats the request, because this node may not know yet what another one has written.
    async fn put(&self, node: usize, path: &str, body: Value) {
        eventually(path, async || {
            let answer = self.request(node, Method::PUT, path).json(&body).send().await.unwrap();
            if answer.status().is_success() { Ok(()) } else { Err(answer.text().await.unwrap()) }
        })
        .await;
    }

    /// A queue's leader is on the node that declares it.
    async fn declare(&self) {
        self.put(0, "vhosts/@", json!({"default_queue_type": "quorum"})).await;
        self.put(0, "users/@", json!({"password": self.vhost, "tags": "policymaker"})).await;
        self.put(0, "permissions/@/@", json!({"configure": ".*", "write": ".*", "read": ".*"})).await;
        self.put(0, "vhost-limits/@/max-queues", json!({"value": 50})).await;
        let policy = |definition| json!({"pattern": "^(quorum|classic)$", "definition": definition});
        self.put(0, "policies/@/size", policy(json!({"max-length-bytes": 100_000}))).await;
        self.put(0, "operator-policies/@/length", policy(json!({"max-length": 1_000}))).await;
        let at_least_once = json!({
            "x-dead-letter-exchange": "amq.fanout",
            "x-dead-letter-strategy": "at-least-once",
            "x-overflow": "reject-publish",
        });
        let queues = [(QUORUM, at_least_once), (CLASSIC, json!({})), (STREAM, json!({}))];
        for (node, (name, mut arguments)) in queues.into_iter().enumerate() {
            arguments["x-queue-type"] = json!(name);
            self.put(node, &format!("queues/@/{name}"), json!({"durable": true, "arguments": arguments}))
                .await;
        }
    }

    async fn connect(&self, node: usize) -> Connection {
        let endpoint = self.endpoint(node, self.administrator());
        amqp::connect(&endpoint, &guard(), &self.vhost, "application").await.unwrap()
    }

    async fn start_clients(&self) -> impl Sized {
        let publisher = self.connect(1).await;
        let channel = publisher.create_channel().await.unwrap();
        channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
        let exclusive = QueueDeclareOptions { exclusive: true, ..QueueDeclareOptions::default() };
        channel.queue_declare(EXCLUSIVE.into(), exclusive, FieldTable::default()).await.unwrap();
        for queue in QUEUES {
            for _ in 0..PUBLISHED {
                let (options, properties) = (BasicPublishOptions::default(), BasicProperties::default());
                let confirm = channel.basic_publish("".into(), queue.into(), options, b"body", properties);
                assert!(confirm.await.unwrap().await.unwrap().is_ack());
            }
        }
        let connection = self.connect(2).await;
        let consumers = [consume(&connection, QUORUM).await, consume(&connection, CLASSIC).await];
        (publisher, channel, connection, consumers)
    }
}

async fn consume(connection: &Connection, queue: &str) -> (lapin::Channel, Consumer) {
    let channel = connection.create_channel().await.unwrap();
    channel.basic_qos(2, BasicQosOptions::default()).await.unwrap();
    let options = BasicConsumeOptions::default();
    let consumer = channel.basic_consume(queue.into(), "".into(), options, FieldTable::default());
    let mut consumer = consumer.await.unwrap();
    for _ in 0..ACKNOWLEDGED {
        consumer.next().await.unwrap().unwrap().acker.ack(BasicAckOptions::default()).await.unwrap();
    }
    consumer.next().await.unwrap().unwrap().acker.reject(BasicRejectOptions::default()).await.unwrap();
    (channel, consumer)
}

fn balanced_nodes() -> Vec<(String, String)> {
    let [http, amqp] = ["REDRIVE_BALANCED_URIS", "REDRIVE_BALANCED_AMQP_URIS"].map(|name| {
        std::env::var(name).unwrap_or_else(|_| {
            panic!("{name} is not set: run `hack/dev up three-nodes`, then eval \"$(hack/dev env)\"")
        })
    });
    http.split(',').map(str::to_owned).zip(amqp.split(',').map(str::to_owned)).collect()
}
