//! The isolated environment of one test: a namespace, a vhost, a proxy for the broker, and an operator.

mod status;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use k8s_openapi::api::core::v1::{Namespace, Secret};
use k8s_openapi::api::events::v1::Event;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt};
use redrive::controller::{self, OperatorProcess, OperatorSettings, ShutdownResult};
use redrive::ops::metrics::Metrics;
use redrive_resources::RetryPipeline;
use redrive_testkit::three_nodes;
use serde_json::{Value, json};
pub(crate) use status::{condition, describe, inventory, is_ready, message, verdict};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::broker::Broker;
use super::proxy::Proxy;
use super::{eventually, kubernetes, log, steadily};

/// The Secret that all manifests of these tests name, as the examples do.
pub(crate) const SECRET: &str = "rabbit-connection";

/// The password of the operator's broker user. It contains a marker that `hack/leaks` must not find in any test output.
pub(crate) const PASSWORD: &str = "pass-9c2e41";

/// The poll interval of the operator under test.
pub(crate) const POLL: Duration = Duration::from_secs(2);

/// The poll interval for tests that wait for no poll. Many operators run in parallel, and a poll is about ten requests.
pub(crate) const SLOW_POLL: Duration = Duration::from_secs(10);

/// `OperatorSettings::proof_interval` for tests in which no message is in flight.
pub(crate) const SHORT_PROOF: Duration = Duration::from_secs(1);

/// An operator that runs inside the test.
struct Operator {
    token: CancellationToken,
    task: JoinHandle<Result<ShutdownResult, controller::ControllerError>>,
}

/// The resources of one test.
pub(crate) struct World {
    pub(crate) client: Client,
    pub(crate) namespace: String,
    pub(crate) broker: Broker,
    pub(crate) vhost: String,
    pub(crate) proxy: Proxy,
    pub(crate) settings: OperatorSettings,
    /// The metrics of the running operator.
    pub(crate) metrics: Metrics,
    /// The operator's Kubernetes client, if it differs from the test's.
    pub(crate) operators_client: Option<Client>,
    operator: Option<Operator>,
}

impl World {
    /// A world on RabbitMQ 4.3 with a connection Secret; no operator runs yet.
    pub(crate) async fn new(purpose: &str) -> Self {
        Self::on("43", purpose).await
    }

    /// A world on this broker version.
    pub(crate) async fn on(version: &str, purpose: &str) -> Self {
        Self::at(Broker::of(version), purpose).await
    }

    /// A world on this broker.
    pub(crate) async fn at(broker: Broker, purpose: &str) -> Self {
        static COUNTER: AtomicU32 = AtomicU32::new(0);
        log::begin();
        let client = kubernetes::client().await;
        kubernetes::with_definitions(&client).await;
        let number = COUNTER.fetch_add(1, Ordering::Relaxed);
        let namespace = format!("redrive-{purpose}-{}-{number}", std::process::id());
        let object = serde_json::from_value(json!({"metadata": {"name": namespace}})).unwrap();
        Api::<Namespace>::all(client.clone()).create(&PostParams::default(), &object).await.unwrap();
        broker.create_vhost(&namespace).await;
        let world = Self {
            vhost: namespace.clone(),
            settings: OperatorSettings {
                // Most tests consume their DLQ, which a user would answer with `deadLetter.survey: false`.
                survey_interval: Duration::ZERO,
                namespaces: vec![namespace.clone()],
                allow_local_brokers: true,
                poll_interval: POLL,
                // Tests poll far more often than the default, and share their broker.
                broker_time_percent: 100,
                release_after: Duration::from_secs(4),
                ..OperatorSettings::default()
            },
            client,
            namespace,
            proxy: Proxy::start(&broker.address).await,
            metrics: Metrics::default(),
            broker,
            operators_client: None,
            operator: None,
        };
        world.let_in(&world.broker).await;
        world.write_secret(&world.secret()).await;
        world
    }

    /// The connection Secret's data: the proxied broker and the operator's user.
    pub(crate) fn secret(&self) -> BTreeMap<&'static str, String> {
        BTreeMap::from([
            ("uri", format!("http://{}", self.proxy.address)),
            ("amqpUri", self.broker.amqp.clone()),
            ("username", self.namespace.clone()),
            ("password", PASSWORD.to_owned()),
        ])
    }

    pub(crate) async fn write_secret(&self, values: &BTreeMap<&'static str, String>) {
        self.write_named_secret(SECRET, values).await;
    }

    pub(crate) async fn write_named_secret(&self, name: &str, values: &BTreeMap<&'static str, String>) {
        let secret = json!({
            "apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values,
        });
        let secret: Secret = serde_json::from_value(secret).unwrap();
        let params = PostParams::default();
        // The Secret is replaced in place, as in a rotation, so it is never missing.
        if self.secrets().get_opt(name).await.unwrap().is_some() {
            self.secrets().replace(name, &params, &secret).await.unwrap();
        } else {
            self.secrets().create(&params, &secret).await.unwrap();
        }
    }

    /// Creates the operator's broker user, with the minimum tag and permissions for its vhost.
    pub(crate) async fn let_in(&self, broker: &Broker) {
        broker.create_user(&self.namespace, PASSWORD, "policymaker").await;
        broker.grant(&self.vhost, &self.namespace, ".*").await;
    }

    /// Sets the password, tags and configure permission of the operator's user. Returns the updated Secret's data.
    pub(crate) async fn as_user(
        &self,
        password: &str,
        tags: &str,
        configure: &str,
    ) -> BTreeMap<&'static str, String> {
        let user = &self.namespace;
        self.broker.create_user(user, password, tags).await;
        self.broker.grant(&self.vhost, user, configure).await;
        let mut secret = self.secret();
        secret.extend([("username", user.clone()), ("password", password.to_owned())]);
        self.write_secret(&secret).await;
        secret
    }

    pub(crate) async fn delete_secret(&self) {
        let _ = self.secrets().delete(SECRET, &DeleteParams::default()).await;
    }

    fn secrets(&self) -> Api<Secret> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    pub(crate) fn pipelines(&self) -> Api<RetryPipeline> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// The manifest of a pipeline on this world's broker and vhost, with `spec` merged in.
    pub(crate) fn manifest(&self, name: &str, spec: Value) -> Value {
        let mut object = json!({
            "apiVersion": "redrive.dev/v1alpha1",
            "kind": "RetryPipeline",
            "metadata": {"name": name, "namespace": self.namespace},
            "spec": {
                "broker": {"secretRef": {"name": SECRET}},
                "vhost": self.vhost,
                "source": {
                    "queue": {"name": format!("{name}.queue")},
                    "exchange": {"name": format!("{name}.exchange"), "type": "topic"},
                    "bindings": [{"exchange": format!("{name}.exchange"), "routingKey": "created"}],
                },
                "retry": {"delays": ["1s", "2s"]},
            },
        });
        merge(&mut object["spec"], spec);
        object
    }

    pub(crate) async fn create(&self, manifest: Value) -> RetryPipeline {
        kubernetes::create(&self.pipelines(), &manifest).await.unwrap()
    }

    /// Creates a pipeline and waits until it is Ready.
    pub(crate) async fn create_ready(&self, name: &str, spec: Value) -> RetryPipeline {
        self.create(self.manifest(name, spec)).await;
        let pipeline = self.ready(name).await;
        self.assert_spread(&pipeline).await;
        pipeline
    }

    /// On three nodes, fails unless the work queue, the retry queues and the others that the operator has created have
    /// their leaders on different nodes.
    async fn assert_spread(&self, pipeline: &RetryPipeline) {
        let created = inventory(pipeline, "Created");
        let queues = created.iter().filter_map(|entry| entry.strip_prefix("Queue "));
        let (work, rest): (Vec<_>, Vec<_>) =
            queues.partition(|name| *name == pipeline.spec.source.queue.name);
        let (retry, dead): (Vec<_>, Vec<_>) = rest.into_iter().partition(|name| name.contains(".retry"));
        three_nodes::assert_spread(&self.broker.address, pipeline.spec.vhost(), &[&work, &retry, &dead])
            .await;
    }

    /// Changes a pipeline by a merge patch.
    pub(crate) async fn patch(&self, name: &str, patch: Value) -> RetryPipeline {
        self.pipelines()
            .patch(name, &PatchParams::default().validation_strict(), &Patch::Merge(&patch))
            .await
            .unwrap()
    }

    /// Changes a pipeline's specification.
    pub(crate) async fn edit(&self, name: &str, spec: Value) -> RetryPipeline {
        self.patch(name, json!({"spec": spec})).await
    }

    pub(crate) async fn get(&self, name: &str) -> RetryPipeline {
        self.pipelines().get(name).await.unwrap()
    }

    pub(crate) async fn delete(&self, name: &str) {
        self.pipelines().delete(name, &DeleteParams::default()).await.unwrap();
    }

    /// Waits until a pipeline satisfies the predicate.
    pub(crate) async fn until(
        &self,
        name: &str,
        what: &str,
        holds: impl Fn(&RetryPipeline) -> bool,
    ) -> RetryPipeline {
        eventually(&format!("{name}: {what}"), async || {
            let pipeline = self.pipelines().get(name).await.map_err(|error| error.to_string())?;
            if holds(&pipeline) { Ok(pipeline) } else { Err(describe(&pipeline)) }
        })
        .await
    }

    /// Waits until a pipeline is Ready and has observed its generation.
    pub(crate) async fn ready(&self, name: &str) -> RetryPipeline {
        self.until(name, "is ready", is_ready).await
    }

    /// Waits until Ready has this reason for the current generation.
    pub(crate) async fn until_reason(&self, name: &str, reason: &str) -> RetryPipeline {
        self.until(name, reason, |pipeline| {
            let ready = condition(pipeline, "Ready");
            ready["reason"] == reason && ready["observedGeneration"] == json!(pipeline.metadata.generation)
        })
        .await
    }

    /// As [`Self::until_reason`], and until the pipeline is Stalled. A new pipeline first waits for access to the broker.
    pub(crate) async fn until_stalled(&self, name: &str, reason: &str) -> RetryPipeline {
        self.until(name, "is stalled", |pipeline| verdict(pipeline, "Stalled") == format!("True {reason}"))
            .await;
        self.until_reason(name, reason).await
    }

    /// Waits until `orders` is terminating and Ready is False with this reason. The generation is not compared, because
    /// a deletion increments it.
    pub(crate) async fn until_reason_of_deletion(&self, reason: &str) -> RetryPipeline {
        let wanted = format!("False {reason}");
        self.until("orders", reason, |pipeline| {
            pipeline.metadata.deletion_timestamp.is_some() && verdict(pipeline, "Ready") == wanted
        })
        .await
    }

    pub(crate) async fn until_gone(&self, name: &str) {
        eventually(&format!("{name} is gone"), async || match self.pipelines().get_opt(name).await {
            Ok(None) => Ok(()),
            Ok(Some(pipeline)) => Err(describe(&pipeline)),
            Err(error) => Err(error.to_string()),
        })
        .await;
    }

    /// All events about a pipeline as `type reason: note`, in the order of their times.
    pub(crate) async fn events(&self, name: &str) -> Vec<String> {
        let api: Api<Event> = Api::namespaced(self.client.clone(), &self.namespace);
        let mut events = api.list(&ListParams::default()).await.unwrap().items;
        events.retain(|event| event.regarding.as_ref().and_then(|about| about.name.as_deref()) == Some(name));
        events.sort_by_key(|event| event.event_time.as_ref().map(|time| time.0));
        let text = |event: Event| {
            let word = |word: Option<String>| word.unwrap_or_default();
            format!("{} {}: {}", word(event.type_), word(event.reason), word(event.note))
        };
        events.into_iter().map(text).collect()
    }

    /// Waits for an event that contains this text.
    pub(crate) async fn until_event(&self, name: &str, text: &str) -> String {
        eventually(&format!("an event of {name} with {text:?}"), async || {
            let events = self.events(name).await;
            events.iter().find(|event| event.contains(text)).cloned().ok_or(events.join("\n"))
        })
        .await
    }

    /// Fails if there is an event about a pipeline that contains this text.
    pub(crate) async fn assert_no_event(&self, name: &str, text: &str) {
        let events = self.events(name).await;
        assert!(!events.iter().any(|event| event.contains(text)), "{events:#?}");
    }

    /// Waits until the status lists this many queues. A new queue is listed after a short delay.
    pub(crate) async fn until_counted(&self, name: &str, queues: usize) {
        let knows_all = |pipeline: &RetryPipeline| pipeline.status.as_ref().unwrap().queues.len() == queues;
        self.until(name, "knows all counts", knows_all).await;
    }

    /// The number of full reads of the vhost so far, without the extra requests for consumers and message statistics.
    pub(crate) fn looks(&self) -> usize {
        let list = format!("/queues/{}?", self.vhost);
        let is_part = |path: &str| path.contains("columns=name,consumers") || path.contains("message_stats");
        let is_look = |path: &str| path.contains(&list) && !is_part(path);
        self.proxy.seen().iter().filter(|request| is_look(&request.path)).count()
    }

    /// Waits for `times` more full reads of the vhost.
    pub(crate) async fn looked_at(&self, times: usize) {
        let before = self.looks();
        eventually(&format!("{times} looks at the vhost"), async || {
            let looks = self.looks() - before;
            if looks >= times { Ok(()) } else { Err(format!("{looks} looks")) }
        })
        .await;
    }

    /// Fails if the proxy has recorded a write, or records one within `during`.
    pub(crate) async fn writes_nothing(&self, why: &str, during: Duration) {
        steadily(why, during, async || {
            let writes = self.proxy.writes();
            if writes.is_empty() { Ok(()) } else { Err(format!("{writes:#?}")) }
        })
        .await;
    }

    /// Routes the operator's API server requests through the proxy too.
    pub(crate) async fn proxy_kubernetes(&mut self) {
        let address = self.proxy.before_kubernetes(&kubernetes::config().await).await;
        let config = kube::Config::new(format!("http://{address}").parse().unwrap());
        self.operators_client = Some(redrive::ops::kubernetes::client(config).unwrap());
    }

    /// Starts the operator.
    pub(crate) fn start(&mut self) {
        assert!(self.operator.is_none(), "one operator at a time");
        let token = CancellationToken::new();
        let client = self.operators_client.as_ref().unwrap_or(&self.client).clone();
        self.metrics = Metrics::default();
        let process = OperatorProcess { metrics: self.metrics.clone(), ..OperatorProcess::alone(client) };
        let running = controller::run(process, self.settings.clone(), token.clone());
        self.operator = Some(Operator { token, task: tokio::spawn(running) });
    }

    /// Stops the operator as a signal does.
    pub(crate) async fn stop(&mut self) -> ShutdownResult {
        let operator = self.operator.take().expect("an operator runs");
        operator.token.cancel();
        operator.task.await.unwrap().unwrap()
    }

    /// Removes the namespace and the vhost.
    pub(crate) async fn leave(mut self) {
        if self.operator.is_some() {
            self.stop().await;
        }
        if let Ok(left) = self.pipelines().list(&ListParams::default()).await {
            for pipeline in left {
                let patch = Patch::Merge(json!({"metadata": {"finalizers": null}}));
                let _ = self.pipelines().patch(&pipeline.name_any(), &PatchParams::default(), &patch).await;
            }
        }
        if let Ok(left) = self.replays().list(&ListParams::default()).await {
            for replay in left {
                let patch = Patch::Merge(json!({"metadata": {"finalizers": null}}));
                let _ = self.replays().patch(&replay.name_any(), &PatchParams::default(), &patch).await;
            }
        }
        kubernetes::delete_namespace(&self.client, &self.namespace).await;
        self.broker.delete_vhost(&self.vhost).await;
        self.broker.call(reqwest::Method::DELETE, &["users", &self.namespace], Value::Null).await;
    }
}

/// Merges like RFC 7386, except that null is stored instead of removing the key.
pub(crate) fn merge(base: &mut Value, patch: Value) {
    match (base, patch) {
        (Value::Object(base), Value::Object(patch)) => {
            for (key, value) in patch {
                merge(base.entry(key).or_insert(Value::Null), value);
            }
        }
        (base, patch) => *base = patch,
    }
}
