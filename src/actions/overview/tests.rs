//! Overviews of the in-memory broker, with paused time.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use kube::ResourceExt;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::interface::{Broker, BrokerError, OpenOptions};
use redrive_brokers::rabbitmq::Endpoint;
use redrive_dead_letter::message::{Message, MessageOrigin, Outgoing, Properties};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_topology::read_safety::ReaderOptions;
use redrive_worker::clock::now;
use redrive_worker::survey::SurveyCounter;
use serde_json::json;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::*;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::error::ActionError;
use crate::internal_tests::memory_broker::MemoryBroker;

const WAIT: Duration = Duration::from_secs(1);
/// The broker of this namespace never answers.
const SILENT: &str = "silent";

#[derive(Default)]
struct MemoryConnector {
    broker: MemoryBroker,
    connections: AtomicUsize,
}

/// The Secrets `moved` and `split` each differ from the others in one address.
fn endpoint(secret: &str) -> Endpoint {
    let uri = if secret == "moved" { "http://rabbit.invalid:81" } else { "http://rabbit.invalid" };
    let amqp = if secret == "split" { "amqp://other.invalid" } else { "amqp://rabbit.invalid" };
    let keys = [("uri", uri), ("amqpUri", amqp), ("username", "ann"), ("password", secret)];
    let data = keys.map(|(key, value)| (key.to_owned(), value.as_bytes().to_vec()));
    Endpoint::from_secret(&data.into()).unwrap()
}

fn use_secret(pipeline: &mut RetryPipeline, name: &str) {
    pipeline.spec.broker = serde_json::from_value(json!({"secretRef": {"name": name}})).unwrap();
}

impl BrokerConnector for MemoryConnector {
    fn credentials<'a>(
        &'a self,
        pipeline: &'a RetryPipeline,
    ) -> BoxFuture<'a, Result<BrokerEndpoint, ActionError>> {
        let broker = json!(pipeline.spec.broker);
        Box::pin(async move { Ok(endpoint(broker["secretRef"]["name"].as_str().unwrap()).into()) })
    }

    fn reach<'a>(
        &'a self,
        namespace: &'a str,
        endpoint: BrokerEndpoint,
    ) -> BoxFuture<'a, Result<ReachedBroker, ActionError>> {
        Box::pin(async move {
            self.connections.fetch_add(1, Ordering::Relaxed);
            if namespace == SILENT {
                std::future::pending::<()>().await;
            }
            Ok(ReachedBroker::direct(endpoint).with_client(Arc::new(self.broker.clone())))
        })
    }

    fn client(&self) -> kube::Client {
        unreachable!("no pipeline refers to a RabbitmqCluster")
    }
}

/// A Ready pipeline, for which the operator has counted 7 dead letters long ago.
fn pipeline(namespace: &str, name: &str) -> RetryPipeline {
    let time = "2020-01-01T00:00:00Z";
    let dlq = format!("{name}.dlq");
    let policy = json!({
        "requireApproval": false, "maxRate": 100, "allowBody": false, "allowedTargets": [], "audit": "BestEffort",
    });
    let status = json!({
        "brokerId": namespace,
        "brokerAddressHash": endpoint("rabbit").address_hash(),
        "conditions": [{"type": "Ready", "status": "True", "reason": "", "message": "", "lastTransitionTime": time}],
        "effective": {
            "broker": "secret rabbit", "vhost": "/", "ownership": "Managed", "sourceType": "quorum", "mode": "Broker",
            "steps": 0, "jitterPercent": 0, "shards": 1, "retryType": "quorum", "settings": {"policy": {}},
            "deadLetter": {"name": dlq, "type": "quorum"}, "replayPolicy": policy,
            "driftPolicy": "Correct", "deletionPolicy": "Retain",
        },
        "inventory": [{"kind": "Queue", "state": "Created", "names": [dlq]}],
        "queues": [{"role": "DeadLetter", "name": dlq, "ready": 1, "messages": 7}],
        "deadLettersCounted": time,
    });
    let spec = json!({"broker": {"secretRef": {"name": "rabbit"}}, "source": {"queue": {"name": name}}});
    let metadata = json!({"namespace": namespace, "name": name, "uid": name});
    serde_json::from_value(json!({"metadata": metadata, "spec": spec, "status": status})).unwrap()
}

struct Incident {
    connector: Arc<MemoryConnector>,
    monitor: OverviewMonitor,
    pipelines: Vec<RetryPipeline>,
    replays: Vec<DlqReplay>,
    access: LiveAccess,
}

impl Incident {
    /// Each pipeline has two dead letters, and so has the queue `emails`, which has no pipeline.
    fn new(names: &[&str]) -> Self {
        let incident = Self {
            connector: Arc::default(),
            monitor: OverviewMonitor::new(CancellationToken::new(), Duration::ZERO),
            pipelines: names.iter().map(|name| pipeline("shop", name)).collect(),
            replays: Vec::new(),
            access: LiveAccess::Vhost,
        };
        for name in names.iter().chain(&["emails"]) {
            let dlq = format!("{name}.dlq");
            incident.connector.broker.declare(&dlq, None);
            incident.connector.broker.declare(name, Some(&dlq));
            incident.fail(name, "old", 2);
        }
        incident
    }

    fn fail(&self, queue: &str, cause: &str, messages: usize) {
        let message = Outgoing {
            origin: MessageOrigin::default(),
            exchange: "shop".to_owned(),
            routing_key: cause.to_owned(),
            properties: Properties::default(),
            body: Vec::new(),
        };
        (0..messages).for_each(|_| self.connector.broker.dead_letter(queue, message.clone()));
    }

    fn deliveries(&self, queue: &str) -> u64 {
        self.connector.broker.deliveries(&format!("{queue}.dlq"))
    }

    async fn overview(&self) -> DeadLetterOverview {
        let query = ClusterQuery {
            pipelines: self.pipelines.clone(),
            replays: self.replays.clone(),
            connector: self.connector.clone(),
            access: &|_| self.access.clone(),
        };
        self.monitor.of_cluster(query, WAIT).await
    }

    /// Refreshes every five seconds.
    async fn watch(&self, seconds: u64) -> DeadLetterOverview {
        for _ in 0..seconds / 5 {
            self.overview().await;
            sleep(Duration::from_secs(5)).await;
        }
        self.overview().await
    }
}

#[tokio::test(start_paused = true)]
async fn page_takes_over_the_reads_of_the_overview_until_it_is_closed() {
    let monitor = OverviewMonitor::new(CancellationToken::new(), Duration::from_secs(30));
    let reader = monitor.cause_reader();
    let incident = Incident { monitor, ..Incident::new(&["orders"]) };
    let pipeline = &incident.pipelines[0];
    let queues = PipelineQueues::of(&pipeline.to_pipeline().unwrap());
    let counted = |overview: DeadLetterOverview| overview.pipelines[0].causes.as_ref().unwrap().messages;
    assert_eq!(counted(incident.overview().await), 2);
    incident.fail("orders", "new", 1);
    for _ in 0..6 {
        assert!(!reader.reserve_read(pipeline), "the page waits for the overview's pause");
        incident.watch(5).await;
    }
    for messages in [3, 4] {
        assert!(reader.reserve_read(pipeline));
        let options = OpenOptions::new("page", ReaderOptions::default());
        let dlq = incident.connector.broker.open("/", "orders.dlq", options).await.unwrap();
        assert!(CauseReader::can_share(pipeline, "orders.dlq", &*dlq));
        assert!(!CauseReader::can_share(pipeline, "orders.parking-lot", &*dlq));
        let page = SurveyCounter::new(queues.clone(), pipeline.frameworks());
        reader.share_read(pipeline, &*dlq, queues.clone(), 100, page).await.unwrap();
        dlq.close().await;
        incident.fail("orders", "new", 1);
        assert_eq!(counted(incident.watch(35).await), messages);
    }
    assert_eq!(incident.deliveries("orders"), 2 + 3 + 4);
    assert_eq!(counted(incident.watch(5).await), 5);
}

#[tokio::test(start_paused = true)]
async fn new_fault_comes_first_and_an_unchanged_queue_is_read_only_every_five_minutes() {
    // The broker records whole seconds, so a failure at the end of one would seem a second older.
    sleep(Duration::from_secs(1) - Duration::from_nanos(now().subsec_nanosecond().unsigned_abs().into()))
        .await;
    let incident = Incident::new(&["orders", "payments"]);
    incident.fail("orders", "old", 8);
    let before = incident.watch(370).await;
    assert_eq!(before.pipelines[0].pipeline.name_any(), "orders");
    assert_eq!(before.total(), 14);

    incident.fail("payments", "fresh", 1);
    let after = incident.watch(5).await;
    let row = &after.pipelines[0];
    assert_eq!((row.dead_letters, row.trend.growth.to_string().as_str()), (Some(3), "+1/min"));
    let causes = row.causes.iter().flat_map(|list| &list.causes);
    let causes = Vec::from_iter(causes.map(|one| {
        format!("{}% {:?} {}", one.percent.unwrap(), one.activity, one.row.period.to_cells(after.now)[1])
    }));
    assert_eq!(causes, ["33% New 5 s ago", "67% Ended 6 min ago"]);
    assert_eq!(["orders", "payments", "emails"].map(|queue| incident.deliveries(queue)), [20, 7, 0]);
}

#[tokio::test(start_paused = true)]
async fn answers_for_one_user_are_hidden_from_a_user_with_fewer_rights() {
    let mut incident = Incident::new(&["orders"]);
    assert_eq!(incident.overview().await.queues[0].queue.name, "emails.dlq");

    incident.access = LiveAccess::Pipeline;
    let overview = incident.overview().await;
    assert!(overview.queues.is_empty() && overview.is_live());
    assert!(overview.omissions[0].contains("without a pipeline are not listed"));

    incident.access = LiveAccess::Refused("ask for a role".to_owned());
    let overview = incident.overview().await;
    let row = &overview.pipelines[0];
    assert!(row.dead_letters == Some(7) && row.causes.is_none() && row.trend.depths.is_empty());
    assert!(row.age.describe(overview.now).ends_with("days ago"));
    assert!(overview.omissions[0].ends_with("\"shop/orders\": ask for a role."));
}

#[tokio::test(start_paused = true)]
async fn silent_broker_delays_only_the_first_overview_and_a_failed_one_is_not_live() {
    let mut incident = Incident::new(&["orders"]);
    incident.pipelines.push(pipeline(SILENT, "carts"));
    for limit in [WAIT * 2, WAIT / 2] {
        let began = Instant::now();
        let overview = incident.overview().await;
        assert!(began.elapsed() < limit);
        assert_eq!(Vec::from_iter(overview.pipelines.iter().map(|row| row.age.is_live())), [false, true]);
    }
    for is_down in [true, false] {
        incident.connector.broker.set_down(is_down);
        assert_eq!(incident.watch(5).await.pipelines[1].age.is_live(), !is_down);
    }
}

#[tokio::test(start_paused = true)]
async fn queue_is_not_read_if_it_is_replayed_locked_consumed_or_the_applications() {
    let names = ["adopted", "consumed", "locked", "replayed"];
    let mut incident = Incident::new(&names);
    incident.pipelines[0].status.as_mut().unwrap().inventory.clear();
    let broker = incident.connector.broker.clone();
    let _consumer = broker.add_idle_consumer("consumed.dlq");
    let _lock =
        broker.open("/", "locked.dlq", OpenOptions::new("test", ReaderOptions::default())).await.unwrap();
    let spec = json!({"pipelineRef": {"name": "replayed"}, "justification": ""});
    incident
        .replays
        .push(serde_json::from_value(json!({"metadata": {"namespace": "shop"}, "spec": spec})).unwrap());

    let overview = incident.watch(70).await;
    for (row, why) in overview.pipelines.iter().zip(["on request", "consumers", "locked.dlq", "a replay"]) {
        assert!(row.causes.is_none() && row.why_not_read.as_ref().unwrap().contains(why), "{why}");
    }
    assert_eq!(overview.pipelines[3].trend.growth.to_string(), "unknown");
}

#[tokio::test(start_paused = true)]
async fn many_pipelines_share_one_connection_and_ten_are_read() {
    let names = Vec::from_iter((0..200).map(|number| format!("orders-{number}")));
    let incident = Incident::new(&Vec::from_iter(names.iter().map(String::as_str)));
    assert!(incident.overview().await.is_live());
    assert_eq!(incident.connector.connections.load(Ordering::Relaxed), 1);
    assert_eq!(names.iter().filter(|name| incident.deliveries(name) > 0).count(), 10);
}

#[tokio::test(start_paused = true)]
async fn total_includes_held_messages_and_counts_a_shared_queue_once() {
    let mut incident = Incident::new(&[]);
    incident.access = LiveAccess::Refused(String::new());
    incident.pipelines = ["a", "a", "b"].map(|broker| pipeline(broker, "orders")).into();
    assert_eq!(incident.overview().await.total(), 14);
}

#[tokio::test(start_paused = true)]
async fn full_queue_has_unknown_growth_and_no_ended_cause() {
    let mut incident = Incident::new(&["orders"]);
    incident.pipelines[0].status.as_mut().unwrap().effective.as_mut().unwrap().dead_letter.max_length =
        Some(2);
    incident.connector.broker.set_max_length("emails.dlq", 2);
    let overview = incident.watch(370).await;
    let row = &overview.pipelines[0];
    assert!(!row.causes.as_ref().unwrap().causes[0].activity.has_ended());
    for trend in [&row.trend, &overview.queues[0].trend] {
        assert_eq!(trend.growth.to_string(), "unknown (full)");
    }
}

#[tokio::test(start_paused = true)]
async fn broker_is_not_contacted_unless_the_operator_has_reached_it_with_this_spec() {
    let mut incident = Incident::new(&["edited", "suspended", "unreachable", "moved"]);
    incident.pipelines[0].metadata.generation = Some(2);
    incident.pipelines[1].spec.suspend = true;
    incident.pipelines[2].status.as_mut().unwrap().broker_address_hash = None;
    use_secret(&mut incident.pipelines[3], "moved");
    assert!(incident.overview().await.omissions.concat().contains("at another address"));
    assert_eq!(incident.connector.connections.load(Ordering::Relaxed), 0);
}

#[tokio::test(start_paused = true)]
async fn messages_on_another_host_are_counted_and_not_read() {
    let mut incident = Incident::new(&["orders"]);
    use_secret(&mut incident.pipelines[0], "split");
    let row = incident.overview().await.pipelines.remove(0);
    assert!(row.age.is_live() && row.why_not_read.unwrap().contains("another host"));
    assert_eq!(incident.deliveries("orders"), 0);
}

#[tokio::test(start_paused = true)]
async fn pipeline_whose_consumers_requeue_in_a_loop_is_failing_and_comes_first() {
    let mut incident = Incident::new(&["carts", "orders"]);
    let conditions = &mut incident.pipelines[1].status.as_mut().unwrap().conditions;
    redrive_resources::conditions::put(
        conditions,
        "ConsumersHealthy",
        "False",
        "Requeueing",
        String::new(),
        None,
    );

    let overview = incident.watch(370).await;

    let rows =
        overview.pipelines.iter().map(|row| (row.pipeline.spec.source.queue.name.as_str(), row.is_failing()));
    assert_eq!(Vec::from_iter(rows), [("orders", true), ("carts", false)]);
}

#[tokio::test(start_paused = true)]
async fn retrying_pipeline_comes_first_and_its_causes_end_only_with_empty_retry_queues() {
    let mut incident = Incident::new(&["carts", "orders"]);
    let orders = &mut incident.pipelines[1];
    orders.spec.retry = serde_json::from_value(json!({"delays": ["10m"]})).unwrap();
    orders.status.as_mut().unwrap().effective.as_mut().unwrap().steps = 1;
    let retry_queue = orders.to_pipeline().unwrap().tiers[0].name.clone();
    let has_ended = |row: &PipelineRow| row.causes.as_ref().unwrap().causes[0].activity.has_ended();

    let uncounted = incident.watch(370).await;
    assert!(!has_ended(&uncounted.pipelines[1]));
    assert!(uncounted.omissions.concat().contains("Retrying messages are left out for \"shop/orders\""));

    incident.connector.broker.declare(&retry_queue, None);
    assert!(has_ended(&incident.watch(5).await.pipelines[1]));

    incident.connector.broker.publish(&retry_queue, Message::default());
    let overview = incident.watch(5).await;
    assert_eq!(overview.pipelines[0].retrying, Ok(1));
    assert!(!has_ended(&overview.pipelines[0]));
}

#[tokio::test(start_paused = true)]
async fn causes_show_their_routing_keys_and_lose_their_shares_when_the_queue_outgrows_them() {
    let incident = Incident::new(&["orders"]);
    incident.fail("orders", "refund", 6);
    let labels = |list: &CauseList| Vec::from_iter(list.causes.iter().map(|cause| list.label(cause)));
    let mut list = incident.overview().await.pipelines.remove(0).causes.unwrap();
    assert_eq!(
        labels(&list),
        ["rejected, routing key \"refund\" (75%)", "rejected, routing key \"old\" (25%)"]
    );
    list.compare_depths(6, 8);
    assert_eq!(list.missing, 0);
    list.compare_depths(8, 7);
    assert!(!list.age.is_live());

    let _consumer = incident.connector.broker.add_idle_consumer("orders.dlq");
    incident.fail("orders", "fresh", 20);
    let list = incident.watch(10).await.pipelines.remove(0).causes.unwrap();
    assert_eq!(labels(&list), ["rejected, routing key \"refund\"", "rejected, routing key \"old\""]);
    assert_eq!(list.missing, 20);
}

#[test]
fn list_that_is_being_read_is_not_reported_as_a_failure() {
    let omissions = |error| {
        let unlisted = vec![rows::UnlistedVhost { vhost: Some(String::new()), error }];
        DeadLetterOverview { unlisted, ..DeadLetterOverview::default() }.finish().omissions
    };
    assert_eq!(omissions(None), ["The list from a broker is still being read."]);
    assert!(omissions(Some(BrokerError::TermOver))[0].starts_with("No current list"));
}
