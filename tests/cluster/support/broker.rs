//! Administrator access to a broker for manual changes. It does not go through the test's proxy.

use std::collections::BTreeMap;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use redrive_testkit::{three_nodes, vhosts};
use reqwest::{Client, Method, RequestBuilder, StatusCode, Url};
use serde_json::{Value, json};

use super::{eventually, variable};

/// The management API with an administrator's rights.
#[derive(Clone)]
pub(crate) struct Broker {
    http: Client,
    /// `host:port` of the management API.
    pub(crate) address: String,
    /// The AMQP listener, without credentials.
    pub(crate) amqp: String,
    pub(crate) user: String,
    pub(crate) password: String,
}

impl Broker {
    /// The broker of a version, `43` or `40`.
    pub(crate) fn of(version: &str) -> Self {
        let uri = variable(&format!("REDRIVE_BROKER_{version}_URI"));
        Self::at(&uri, &variable(&format!("REDRIVE_BROKER_{version}_AMQP_URI")))
    }

    /// The broker behind these URIs, which hold user and password.
    pub(crate) fn at(uri: &str, amqp: &str) -> Self {
        let (uri, amqp) = (Url::parse(uri).unwrap(), Url::parse(amqp).unwrap());
        let listener =
            |url: &Url| format!("{}:{}", url.host_str().unwrap(), url.port_or_known_default().unwrap());
        Self {
            http: Client::builder().no_proxy().pool_max_idle_per_host(0).build().unwrap(),
            address: listener(&uri),
            amqp: format!("amqp://{}", listener(&amqp)),
            user: uri.username().to_owned(),
            password: uri.password().unwrap().to_owned(),
        }
    }

    /// The same broker with another user's credentials.
    pub(crate) fn as_user(&self, user: &str, password: &str) -> Self {
        Self { user: user.to_owned(), password: password.to_owned(), ..self.clone() }
    }

    /// Sends one request with percent-encoded path segments. An empty response body is returned as null.
    pub(crate) async fn call(&self, method: Method, path: &[&str], body: Value) -> (StatusCode, Value) {
        self.call_with(method, path, "?disable_stats=true", body).await
    }

    fn request(&self, method: Method, path: &[&str], query: &str) -> RequestBuilder {
        let path: Vec<String> =
            path.iter().map(|name| utf8_percent_encode(name, NON_ALPHANUMERIC).to_string()).collect();
        let url = format!("http://{}/api/{}{query}", self.address, path.join("/"));
        self.http.request(method, url).basic_auth(&self.user, Some(&self.password))
    }

    async fn call_with(
        &self,
        method: Method,
        path: &[&str],
        query: &str,
        body: Value,
    ) -> (StatusCode, Value) {
        let is_declaration =
            method != Method::GET && path.last().is_none_or(|&last| last != "publish" && last != "get");
        let mut request = self.request(method, path, query);
        if !body.is_null() {
            request = request.json(&body);
        }
        let answer = request.send().await.unwrap();
        if is_declaration {
            three_nodes::await_declarations(&self.address).await;
        }
        let status = answer.status();
        (status, serde_json::from_slice(&answer.bytes().await.unwrap()).unwrap_or_default())
    }

    pub(crate) async fn get(&self, path: &[&str]) -> Value {
        let (status, answer) = self.call(Method::GET, path, Value::Null).await;
        assert!(status.is_success(), "GET {path:?}: {status} {answer}");
        answer
    }

    /// On a busy machine the broker gives up on starting a quorum queue, and deletes it. The request is then repeated.
    pub(crate) async fn put(&self, path: &[&str], body: Value) {
        let (status, answer) = eventually("the broker starts the queue", async || {
            let (status, answer) = self.call(Method::PUT, path, body.clone()).await;
            match answer["reason"].as_str().filter(|reason| reason.ends_with("cluster_not_formed")) {
                Some(reason) => Err(reason.to_owned()),
                None => Ok((status, answer)),
            }
        })
        .await;
        assert!(status.is_success(), "PUT {path:?}: {status} {answer}");
    }

    pub(crate) async fn post(&self, path: &[&str], body: Value) -> Value {
        let (status, answer) = self.call(Method::POST, path, body).await;
        assert!(status.is_success(), "POST {path:?}: {status} {answer}");
        answer
    }

    pub(crate) async fn delete(&self, path: &[&str]) {
        let (status, answer) = self.call(Method::DELETE, path, Value::Null).await;
        assert!(status.is_success(), "DELETE {path:?}: {status} {answer}");
    }

    /// Creates a vhost and grants the administrator all permissions in it.
    pub(crate) async fn create_vhost(&self, vhost: &str) {
        vhosts::create(&|method| self.request(method, &["vhosts", vhost], "")).await;
        three_nodes::await_declarations(&self.address).await;
        self.grant(vhost, &self.user, ".*").await;
    }

    /// Deletes a vhost, if it exists.
    pub(crate) async fn delete_vhost(&self, vhost: &str) {
        vhosts::delete(&|method| self.request(method, &["vhosts", vhost], "")).await;
        three_nodes::await_declarations(&self.address).await;
    }

    /// Lets a user read and write all of a vhost, and configure what the pattern matches.
    pub(crate) async fn grant(&self, vhost: &str, user: &str, configure: &str) {
        let rights = json!({"configure": configure, "write": ".*", "read": ".*"});
        self.put(&["permissions", vhost, user], rights).await;
    }

    pub(crate) async fn create_user(&self, user: &str, password: &str, tags: &str) {
        self.put(&["users", user], json!({"password": password, "tags": tags})).await;
    }

    /// Names of one kind in a vhost (`queues`, `exchanges`, `policies`), without the broker's own.
    pub(crate) async fn names(&self, kind: &str, vhost: &str) -> Vec<String> {
        let rows = self.get(&[kind, vhost]).await;
        let name = |row: &Value| row["name"].as_str().unwrap().to_owned();
        let mut names: Vec<String> = rows.as_array().unwrap().iter().map(name).collect();
        names.retain(|name| !name.is_empty() && !name.starts_with("amq."));
        names.sort();
        names
    }

    pub(crate) async fn queue(&self, vhost: &str, queue: &str) -> Value {
        self.get(&["queues", vhost, queue]).await
    }

    pub(crate) async fn exists(&self, kind: &str, vhost: &str, name: &str) -> bool {
        self.call(Method::GET, &[kind, vhost, name], Value::Null).await.0.is_success()
    }

    /// The queues, exchanges, bindings and policies of a vhost as sorted lines, without message counts.
    pub(crate) async fn contents(&self, vhost: &str) -> Vec<String> {
        let mut lines = Vec::new();
        for queue in self.get(&["queues", vhost]).await.as_array().unwrap() {
            // A survey can hold its lock at any moment.
            if redrive_topology::names::is_replay_lock(queue["name"].as_str().unwrap()) {
                continue;
            }
            lines.push(format!("queue {} {} {}", queue["name"], queue["type"], queue["arguments"]));
        }
        for exchange in self.get(&["exchanges", vhost]).await.as_array().unwrap() {
            let name = exchange["name"].as_str().unwrap();
            if !name.is_empty() && !name.starts_with("amq.") {
                lines.push(format!("exchange {name} {} {}", exchange["type"], exchange["arguments"]));
            }
        }
        lines.extend(self.bindings(vhost).await);
        for policy in self.get(&["policies", vhost]).await.as_array().unwrap() {
            let mut policy = policy.clone();
            policy.as_object_mut().unwrap().remove("vhost");
            lines.push(format!("policy {policy}"));
        }
        lines.sort();
        lines
    }

    /// All bindings but those of the default exchange.
    pub(crate) async fn bindings(&self, vhost: &str) -> Vec<String> {
        let rows = self.get(&["bindings", vhost]).await;
        let text = |row: &Value| {
            let field = |name: &str| row[name].as_str().unwrap().to_owned();
            let arguments: BTreeMap<String, Value> =
                serde_json::from_value(row["arguments"].clone()).unwrap_or_default();
            let arguments = serde_json::to_string(&arguments).unwrap();
            format!(
                "binding {} -> {} [{}] {arguments}",
                field("source"),
                field("destination"),
                field("routing_key")
            )
        };
        let from_default = |row: &&Value| row["source"] == "";
        let mut texts: Vec<String> =
            rows.as_array().unwrap().iter().filter(|row| !from_default(row)).map(text).collect();
        texts.sort();
        texts
    }

    /// Adds a binding. `kind` is `q` for a queue or `e` for an exchange.
    pub(crate) async fn bind(&self, vhost: &str, exchange: &str, kind: &str, to: &str, key: &str) {
        let body = json!({"routing_key": key, "arguments": {}});
        self.post(&["bindings", vhost, "e", exchange, kind, to], body).await;
    }

    /// Deletes all bindings from an exchange to one destination.
    pub(crate) async fn unbind(&self, vhost: &str, exchange: &str, kind: &str, to: &str) {
        for row in self.get(&["bindings", vhost, "e", exchange, kind, to]).await.as_array().unwrap() {
            let key = row["properties_key"].as_str().unwrap();
            self.delete(&["bindings", vhost, "e", exchange, kind, to, key]).await;
        }
    }

    /// Publishes messages directly to a queue.
    pub(crate) async fn fill(&self, vhost: &str, queue: &str, messages: usize) {
        for number in 0..messages {
            let body = json!({
                "properties": {"delivery_mode": 2, "timestamp": 1_767_348_000}, "routing_key": queue,
                "payload": format!("body-9c2e41-{number}"), "payload_encoding": "string",
            });
            let answer = self.post(&["exchanges", vhost, "amq.default", "publish"], body).await;
            assert_eq!(answer["routed"], true, "{queue}");
        }
    }

    /// Waits until a policy whose name ends with `name` applies to a queue. Returns the effective definition.
    pub(crate) async fn effective_policy(&self, vhost: &str, queue: &str, name: &str) -> Value {
        eventually(&format!("{queue} has the policy {name}"), async || {
            // RabbitMQ 4.0 omits the policy if statistics are disabled.
            let (_, found) = self.call_with(Method::GET, &["queues", vhost, queue], "", Value::Null).await;
            let applies = found["policy"].as_str().is_some_and(|policy| policy.ends_with(name));
            if applies { Ok(found["effective_policy_definition"].clone()) } else { Err(found.to_string()) }
        })
        .await
    }

    /// A queue with its message counts, which the broker updates every few seconds.
    pub(crate) async fn totals(&self, vhost: &str, queue: &str) -> Value {
        self.call_with(Method::GET, &["queues", vhost, queue], "", Value::Null).await.1
    }

    pub(crate) async fn purge(&self, vhost: &str, queue: &str) {
        self.delete(&["queues", vhost, queue, "contents"]).await;
    }
}
