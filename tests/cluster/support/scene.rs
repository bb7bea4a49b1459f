//! A fixture for tests of broker events: a RabbitmqCluster, and a user who changes the topology manually.

use std::time::Duration;

use redrive_resources::{DetectionMode, RetryPipeline};
use reqwest::Method;
use serde_json::{Value, json};

use super::broker::Broker;
use super::clusters::{CLUSTER, Owner};
use super::eventually;
use super::world::{World, is_ready};

/// A poll interval longer than any test, so that only broker events can reveal a change.
const NEVER: Duration = Duration::from_secs(3_600);

/// The password of all users here.
pub(crate) use super::world::PASSWORD;

/// A world that reaches its broker as a RabbitmqCluster with a dedicated user. `alice` makes the manual changes.
pub(crate) struct Scene {
    pub(crate) world: World,
    pub(crate) owner: Owner,
    /// The cluster's user.
    pub(crate) listener: String,
    pub(crate) alice: Broker,
}

impl Scene {
    pub(crate) async fn new(version: &str, purpose: &str) -> Self {
        let mut world = World::on(version, purpose).await;
        world.settings.poll_interval = NEVER;
        let owner = world.owner_here().await;
        let scene =
            Self { listener: format!("{}-mq", world.namespace), alice: world.broker.clone(), world, owner };
        scene.admit(&scene.listener).await;
        let alice = format!("{}-alice", scene.world.namespace);
        scene.admit(&alice).await;
        Self { alice: scene.world.broker.as_user(&alice, PASSWORD), ..scene }
    }

    /// Creates an administrator with all permissions in the test's vhost and in `/`, where broker events are published.
    pub(crate) async fn admit(&self, user: &str) {
        self.world.broker.create_user(user, PASSWORD, "administrator").await;
        self.world.broker.grant(&self.world.vhost, user, ".*").await;
        self.world.broker.grant("/", user, ".*").await;
    }

    /// Creates the RabbitmqCluster with `spec` merged into the defaults.
    pub(crate) async fn cluster(&self, spec: Value) {
        self.owner.write_user("rmq-default-user", &self.listener, PASSWORD).await;
        self.owner.create_with(CLUSTER, self.world.addresses(), spec, json!({})).await;
    }

    /// A scene with the pipeline `orders`, which is Ready, idle and receiving broker events.
    pub(crate) async fn settled(version: &str, purpose: &str, spec: Value) -> Self {
        let mut scene = Self::new(version, purpose).await;
        scene.cluster(json!({})).await;
        scene.world.start();
        scene.world.create(scene.world.on_cluster(&scene.owner, "orders", spec)).await;
        scene.hears("orders").await;
        scene.is_quiet().await;
        scene
    }

    /// Waits until a pipeline is Ready and reports drift detection by broker events.
    pub(crate) async fn hears(&self, name: &str) -> RetryPipeline {
        self.world
            .until(name, "hears of changes", |pipeline| {
                is_ready(pipeline) && detection(pipeline) == Some((DetectionMode::Events, None))
            })
            .await
    }

    /// Waits until a pipeline reports drift detection by polling, with a reason that contains `why`.
    pub(crate) async fn is_deaf(&self, name: &str, why: &str) -> RetryPipeline {
        self.world
            .until(name, why, |pipeline| {
                detection(pipeline).is_some_and(|(mode, text)| {
                    mode == DetectionMode::Polling && text.is_some_and(|text| text.contains(why))
                })
            })
            .await
    }

    /// The number of full reads of the vhost so far.
    pub(crate) fn looks(&self) -> usize {
        self.world.looks()
    }

    /// Waits until the operator sends no more requests to the broker.
    pub(crate) async fn is_quiet(&self) {
        self.world.proxy.is_quiet().await;
    }

    /// Waits for a drift event that contains `text`, names `alice` as the cause and ends with `ending`.
    pub(crate) async fn finds(&self, text: &str, ending: &str) {
        let by = format!("; by the user {}{ending}", self.alice.user);
        let said = async || {
            let events = self.world.events("orders").await;
            events.iter().find(|event| event.contains(text) && event.ends_with(&by)).cloned().ok_or(events)
        };
        eventually(&format!("{text:?}{by:?}"), async || said().await.map_err(|events| events.join("\n")))
            .await;
        let pipeline = self.world.get("orders").await;
        let last = pipeline.status.and_then(|status| status.drift).and_then(|drift| drift.last).unwrap();
        assert_eq!(last.by.as_ref(), Some(&self.alice.user), "{last:?}");
    }

    /// Like [`Self::finds`], for repaired drift. Also waits for Ready.
    pub(crate) async fn repairs(&self, text: &str) {
        self.finds(text, "; repaired").await;
        self.world.ready("orders").await;
    }

    /// The names of the connections over which a user reads broker events.
    pub(crate) async fn connections(&self, user: &str) -> Vec<String> {
        let all = self.world.broker.get(&["connections"]).await;
        let all = all.as_array().unwrap().iter();
        // Only the event listener connects to `/`. RabbitMQ 4.0 does not report the client's connection name.
        let theirs = all.filter(|connection| connection["user"] == user && connection["vhost"] == "/");
        theirs.map(|connection| connection["name"].as_str().unwrap().to_owned()).collect()
    }

    /// Waits until a user has this many event connections. The broker's connection list lags.
    pub(crate) async fn listens(&self, user: &str, connections: usize) {
        eventually(&format!("{user} listens {connections} times"), async || {
            let found = self.connections(user).await;
            if found.len() == connections { Ok(()) } else { Err(format!("{found:?}")) }
        })
        .await;
    }

    pub(crate) async fn leave(self) {
        let Self { world, listener, alice, .. } = self;
        let broker = world.broker.clone();
        world.leave().await;
        for user in [&listener, &alice.user] {
            broker.call(Method::DELETE, &["users", user], Value::Null).await;
        }
    }

    /// Closes the event connection through the management API.
    pub(crate) async fn cut(&self) {
        self.listens(&self.listener, 1).await;
        for name in self.connections(&self.listener).await {
            self.world.broker.call(Method::DELETE, &["connections", &name], Value::Null).await;
        }
    }
}

/// The drift detection mode, and the reason if broker events are unavailable.
pub(crate) fn detection(pipeline: &RetryPipeline) -> Option<(DetectionMode, Option<String>)> {
    let detection = pipeline.status.as_ref()?.drift_detection.clone()?;
    Some((detection.mode, detection.why))
}
