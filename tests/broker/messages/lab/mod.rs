//! A vhost on a real broker with one pipeline, an operator that reconciles it, and clients that publish, consume, fail
//! and count.

mod audit;
mod broker;
mod client;
mod consumer;
mod control;
mod operator;
mod publisher;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex as Lock};
use std::time::Duration;

pub(crate) use audit::Audit;
pub(crate) use broker::{Broker, variable};
pub(crate) use client::Python;
pub(crate) use consumer::{Act, Consumer, Seen, own_headers};
pub(crate) use control::{Control, Lateness};
pub(crate) use operator::Operator;
pub(crate) use publisher::{Publisher, body_of, id, ids};
use redrive_brokers::rabbitmq::{Management, amqp};
use redrive_resources::RetryPipelineSpec;
pub(crate) use redrive_testkit::full::full;
pub(crate) use redrive_testkit::patience::{PATIENCE, eventually, eventually_within};
use redrive_testkit::vhosts;
use redrive_topology::model::Binding;
use redrive_topology::spec::Identity;
use redrive_topology::validate::{Pipeline, check_broker, validate};
use reqwest::Method;
use serde_json::json;
use tokio::sync::Mutex;

pub(crate) use crate::trio::Trio;

/// How long dead letters may remain pending after their route is repaired. Every three minutes the broker retries those
/// that have been pending for at least three minutes.
pub(crate) const DEAD_LETTER_PATIENCE: Duration = Duration::from_secs(400);

/// The background operator's minimum pause after a round without writes.
const IDLE: Duration = Duration::from_millis(500);

static VHOSTS: AtomicUsize = AtomicUsize::new(0);

/// One vhost with one pipeline.
pub(crate) struct Lab {
    pub(crate) broker: Broker,
    pub(crate) vhost: String,
    pub(crate) management: Management,
    pub(crate) operator: Arc<Mutex<Operator>>,
    /// The broker's version.
    pub(crate) version: (u32, u32, u32),
    /// The background operator's blocked changes and non-transient errors.
    pub(crate) troubles: Arc<Lock<Vec<String>>>,
    observer: lapin::Connection,
}

/// Checks the YAML of a pipeline's `spec` (without `broker`), as the API server
/// and the controller would.
pub(crate) fn pipeline(yaml: &str) -> Pipeline {
    // Converts through JSON, as the API server does, because `serde_yaml` represents enums differently.
    let mut spec: serde_json::Value = serde_yaml::from_str(yaml).expect("YAML");
    spec["broker"] = json!({"secretRef": {"name": "lab"}});
    let spec: RetryPipelineSpec = serde_json::from_value(spec).expect("a specification");
    let identity = Identity {
        cluster: "lab".into(),
        namespace: "tests".into(),
        name: "orders".into(),
        uid: "0000-1111".into(),
        previous_owners: Vec::new(),
    };
    validate(identity, spec.to_topology()).expect("a valid specification")
}

impl Lab {
    /// Creates a vhost and declares the pipeline in it.
    pub(crate) async fn new(broker: Broker, purpose: &str, spec: &str) -> Self {
        let number = VHOSTS.fetch_add(1, Ordering::Relaxed);
        let vhost = format!("messages-{}-{number}-{purpose}", std::process::id());
        let management = broker.management();
        let facts = management.overview().await.expect("a broker").facts;
        let pipeline = pipeline(spec);
        assert_eq!(check_broker(&pipeline, &facts), [], "the broker can do what the pipeline asks");
        make_vhost(&broker, &vhost).await;
        let version = facts.version;
        let operator = Operator::new(management.clone(), broker.endpoint.clone(), &vhost, facts, pipeline);
        let observer = connect(&broker, &vhost).await;
        let lab = Self {
            broker,
            vhost,
            management,
            operator: Arc::new(Mutex::new(operator)),
            version,
            troubles: Arc::default(),
            observer,
        };
        lab.converge().await;
        lab
    }

    /// Whether the delivery count carries over from queue to queue.
    pub(crate) fn counts_over_the_whole_walk(&self) -> bool {
        self.version >= (4, 3, 0)
    }

    /// Replaces the spec. The next round applies it.
    pub(crate) async fn want(&self, spec: &str) {
        self.operator.lock().await.pipeline = pipeline(spec);
    }

    /// Runs the operator until nothing is left to write.
    pub(crate) async fn converge(&self) {
        eventually("the topology is as wanted", async || {
            let round =
                self.operator.lock().await.round(usize::MAX).await.map_err(|error| error.to_string())?;
            if round.steps.is_empty() && round.blocked.is_empty() {
                Ok(())
            } else {
                Err(format!("{round:?}"))
            }
        })
        .await;
    }

    /// Runs the operator in the background until the result is dropped. A round applies at most `most` steps, which
    /// simulates a restart after those steps.
    pub(crate) fn repair(&self, every: Duration, most: usize) -> Background {
        let (operator, troubles) = (Arc::clone(&self.operator), Arc::clone(&self.troubles));
        Background(tokio::spawn(async move {
            loop {
                let round = operator.lock().await.round(most).await;
                // Idle rounds are less frequent: each round loads the broker, and queues take seconds to drain.
                let is_idle = round.as_ref().is_ok_and(|round| round.steps.is_empty());
                match round {
                    Ok(round) => troubles.lock().expect("no panic").extend(round.blocked),
                    Err(error) if error.is_transient() => {}
                    Err(error) => troubles.lock().expect("no panic").push(error.to_string()),
                }
                tokio::time::sleep(if is_idle { every.max(IDLE) } else { every }).await;
            }
        }))
    }

    /// Stops the background operator between two rounds, so that none of its requests is in flight.
    pub(crate) async fn rest(&self, repair: Background) {
        let _between = self.operator.lock().await;
        drop(repair);
    }

    /// Waits until the operator in the background has nothing to write and
    /// nothing to drain.
    pub(crate) async fn settled(&self, patience: Duration) {
        eventually_within(patience, "nothing is left to do or to drain", async || {
            let round = self.operator.lock().await.round(0).await.map_err(|error| error.to_string())?;
            if round.left.is_empty() && round.draining.is_empty() && round.blocked.is_empty() {
                Ok(())
            } else {
                Err(format!("{round:?}"))
            }
        })
        .await;
    }

    pub(crate) async fn connect(&self) -> lapin::Connection {
        connect(&self.broker, &self.vhost).await
    }

    /// The number of messages in any state, for each queue. The totals are up to five seconds old.
    pub(crate) async fn counts(&self) -> BTreeMap<String, i64> {
        let observed = self.management.snapshot(&self.vhost).await.expect("a snapshot");
        let count = |queue: &redrive_topology::observed::ObservedQueue| queue.totals.messages.unwrap_or(-1);
        observed.queues.iter().map(|(name, queue)| (name.clone(), count(queue))).collect()
    }

    /// How many messages of a queue are ready: exact and current. 0 without a queue.
    pub(crate) async fn ready(&self, queue: &str) -> usize {
        let ready = amqp::ready_count(&self.observer, &self.broker.endpoint, &self.vhost, queue).await;
        usize::try_from(ready.expect("a count").unwrap_or_default()).expect("a count")
    }

    /// Waits until a queue has exactly this number of ready messages.
    pub(crate) async fn holds(&self, queue: &str, messages: usize, patience: Duration) {
        eventually_within(patience, &format!("{queue} has {messages} messages ready"), async || {
            let ready = self.ready(queue).await;
            if ready == messages { Ok(()) } else { Err(format!("{ready} are; {:?}", self.counts().await)) }
        })
        .await;
    }

    /// Waits until a queue has exactly this number of messages in any state.
    pub(crate) async fn keeps(&self, queue: &str, messages: usize) {
        let wanted = i64::try_from(messages).expect("a count");
        eventually(&format!("{queue} keeps {messages}"), async || {
            let counts = self.counts().await;
            if counts.get(queue) == Some(&wanted) { Ok(()) } else { Err(format!("{counts:?}")) }
        })
        .await;
    }

    /// Takes all ready messages from a queue.
    pub(crate) async fn drain(&self, queue: &str) -> Vec<Seen> {
        consumer::drain(&self.connect().await, queue).await
    }

    pub(crate) async fn unbind(&self, binding: &Binding) {
        self.management.unbind(&self.vhost, binding).await.expect("unbound");
    }

    /// Declares and binds a queue that isn't part of the pipeline.
    pub(crate) async fn other_queue(&self, name: &str, exchange: &str, key: &str) {
        let arguments = json!({"x-queue-type": "quorum", "x-delivery-limit": -1});
        let queue = json!({"durable": true, "arguments": arguments});
        let vhost = &self.vhost;
        assert_eq!(self.broker.call(Method::PUT, &format!("queues/{vhost}/{name}"), Some(queue)).await, 201);
        let path = format!("bindings/{vhost}/e/{exchange}/q/{name}");
        assert_eq!(self.broker.call(Method::POST, &path, Some(json!({"routing_key": key}))).await, 201);
    }

    /// The background operator's blocked changes and non-transient errors.
    pub(crate) fn troubles(&self) -> Vec<String> {
        self.troubles.lock().expect("no panic").clone()
    }
}

impl Drop for Lab {
    /// Deletes the vhost. If the test has failed, first prints the state of its queues.
    fn drop(&mut self) {
        let (broker, vhost, management) = (self.broker.clone(), self.vhost.clone(), self.management.clone());
        let failed = std::thread::panicking();
        let clean = async move {
            if failed {
                report(&broker, &vhost, &management).await;
            }
            delete_vhost(&broker, &vhost).await;
        };
        block_on(clean);
    }
}

/// Prints what each queue holds, and how many consumers it has.
async fn report(broker: &Broker, vhost: &str, management: &Management) {
    let Ok(observed) = management.snapshot(vhost).await else { return };
    let Ok(connection) = amqp::connect(&broker.endpoint, &Broker::guard(), vhost, "report").await else {
        return;
    };
    let names = observed.queues.keys().cloned().collect();
    for (name, declared) in amqp::declared_all(&connection, &broker.endpoint, vhost, names).await {
        eprintln!("{vhost}: {name} holds {:?}; {declared:?}", observed.queues[&name].totals);
    }
}

/// Makes a vhost that the administrator may use.
async fn make_vhost(broker: &Broker, vhost: &str) {
    vhosts::create(&|method| broker.request(method, &format!("vhosts/{vhost}"))).await;
    let user = &broker.endpoint.credentials.username;
    let all = json!({"configure": ".*", "write": ".*", "read": ".*"});
    broker.call(Method::PUT, &format!("permissions/{vhost}/{user}"), Some(all)).await;
}

async fn delete_vhost(broker: &Broker, vhost: &str) {
    // No test uses the name again, so it does no harm if the broker aborts a slow deletion.
    let _ = broker.request(Method::DELETE, &format!("vhosts/{vhost}")).send().await;
}

/// Runs cleanup for `drop` on a separate runtime, because the test's runtime may be shutting down.
fn block_on(work: impl Future<Output = ()> + Send + 'static) {
    let thread = std::thread::spawn(|| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime").block_on(work);
    });
    let _ = thread.join();
}

async fn connect(broker: &Broker, vhost: &str) -> lapin::Connection {
    let connection = amqp::connect(&broker.endpoint, &Broker::guard(), vhost, "messages").await;
    connection.expect("an AMQP connection")
}

/// A task that is aborted on drop.
pub(crate) struct Background(tokio::task::JoinHandle<()>);

impl Drop for Background {
    fn drop(&mut self) {
        self.0.abort();
    }
}
