//! Every read of the management client, on each node of a cluster. `tests/fast/structure.rs` fails for a read that this
//! file doesn't call.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::replay::ReplayedQueue;
use redrive_brokers::rabbitmq::{EarlierTotals, Endpoint, Management, ObjectNames, Overview, amqp};
use redrive_testkit::patience::eventually;
use redrive_topology::observed::Observed;
use rstest::rstest;

use crate::internal_tests::rabbitmq::support::{Version, guard};
use crate::internal_tests::rabbitmq::three_nodes::{ACKNOWLEDGED, PUBLISHED, QUEUES, QUORUM, ThreeNodes};

/// Each read as it is written here, and its answer.
type Answers = Vec<(String, String)>;

macro_rules! answers {
    ($subject:expr; $($read:expr,)*) => {{
        let mut answers = Answers::new();
        $(
            let answer = format!("{:?}", $read);
            answers.push((format!("{} of {}", stringify!($read), $subject), answer));
        )*
        Ok(answers)
    }};
}

/// Without its indexes, whose order is random.
fn objects(observed: &Observed) -> impl Debug + use<> {
    let Observed { queues, unavailable, exchanges, policies, operator_policies, .. } = observed.clone();
    let bindings = BTreeSet::from_iter(observed.bindings().iter().cloned());
    (queues, unavailable, exchanges, policies, operator_policies, bindings)
}

async fn read_broker(client: &Management, endpoint: &Endpoint, vhost: &str) -> Result<Answers, BrokerError> {
    let overview = client.overview().await?;
    let is_own = |name: &String| name == vhost;
    answers! { "the broker";
        // Unless the cluster has been given a name, each node reports its own.
        Overview { cluster_name: String::new(), ..overview.clone() },
        client.known_version().await,
        client.why_unmanageable(&overview).await?,
        client.internal_cluster_id().await?,
        client.whoami().await?,
        client.alarms().await?,
        client.amqp_listener(endpoint).await?.port == endpoint.amqp.port,
        client.list_vhosts().await?.iter().any(is_own),
        Vec::from_iter(client.list_queues().await?.into_iter().filter(|queue| is_own(&queue.vhost))),
    }
}

async fn read_vhost(client: &Management, vhost: &str) -> Result<Answers, BrokerError> {
    let queues = BTreeSet::from(QUEUES.map(str::to_owned));
    let exchanges = BTreeSet::from(["amq.fanout".to_owned()]);
    let names = ObjectNames { queues: queues.clone(), exchanges: exchanges.clone(), closed: exchanges };
    let snapshot = client.snapshot(vhost).await?;
    let mut completed = client.declarations(vhost).await?;
    client.add_totals(vhost, &queues, &mut completed).await?;
    let consumers = client.consumer_counts(vhost, &queues).await?;
    answers! { "the vhost";
        objects(&snapshot),
        objects(&completed),
        objects(&client.read_objects(vhost, &names).await?),
        objects(&client.read_objects_with_totals(vhost, &names, &EarlierTotals::of(&snapshot)).await?),
        client.vhost_exists(vhost).await?,
        client.explain_missing(vhost).await?,
        client.default_queue_type(vhost).await?,
        client.max_queues(vhost).await?,
        client.policies("policies", vhost).await?,
        client.operator_policies(vhost).await?,
        client.has_amqp10_clients(vhost).await?,
        client.count_queues(vhost).await?,
        client.queue_counts(vhost).await?,
        client.waiting(vhost).await?,
        client.delayed(vhost).await?,
        client.traffic(vhost).await?,
        client.traffic_of(vhost, &queues).await?,
        client.leaderless(vhost, [QUORUM.to_owned()].into()).await?,
        consumers,
        client.consumers(vhost).await?,
        client.without_own_consumers(vhost, &snapshot, consumers.clone()).await,
        client.queue_clients(vhost, &snapshot).await,
        client.discover(vhost).await?,
        client.outages(vhost).await,
        client.cluster_outage(vhost).await,
    }
}

async fn read_queue(client: &Management, replayed: &ReplayedQueue) -> Result<Answers, BrokerError> {
    let ReplayedQueue { endpoint, guard, vhost, queue } = replayed;
    let connection = amqp::connect(endpoint, guard, vhost, "reads").await?;
    let facts = client.read_facts(&client.overview().await?, replayed, &connection, false).await?;
    connection.close(200, "OK".into()).await.unwrap();
    answers! { queue;
        facts.map(|(facts, _)| facts),
        client.current_read_facts(vhost, queue).await?,
        client.has_queue(vhost, queue).await?,
        client.depth(vhost, queue).await?,
        client.totals(vhost, queue).await?,
        client.totals_row(vhost, queue).await?.totals(),
        client.queue_totals(vhost, queue).await?,
        client.listed_counts(vhost, queue).await?,
        client.counts_of(vhost, queue).await?,
        client.consumers_of(vhost, queue).await?,
        client.client_activity(vhost, queue).await?,
        client.message_bytes(vhost, queue).await?,
        client.target_columns(vhost, queue).await?,
        client.members_down(vhost, queue).await?,
        client.read_position(vhost, queue).await?,
        // The number of samples grows between two reads.
        client.depth_history(vhost, queue).await?.last().map(|sample| sample.depth),
    }
}

async fn read_everything(endpoint: &Endpoint, vhost: &str) -> Result<Answers, BrokerError> {
    let client = Management::new(endpoint, guard())?;
    let mut answers = Box::pin(read_broker(&client, endpoint, vhost)).await?;
    answers.extend(Box::pin(read_vhost(&client, vhost)).await?);
    for queue in QUEUES {
        let replayed = ReplayedQueue {
            endpoint: Arc::new(endpoint.clone()),
            guard: guard(),
            vhost: vhost.to_owned(),
            queue: queue.to_owned(),
        };
        answers.extend(Box::pin(read_queue(&client, &replayed)).await?);
    }
    Ok(answers)
}

/// Before that, all nodes would agree on zeros.
async fn until_statistics_are_complete(leader: &Endpoint, vhost: &str) {
    let client = Management::new(leader, guard()).unwrap();
    eventually("the statistics have all messages, and their rates are zero", async || {
        let counts = client.counts_of(vhost, QUORUM).await.unwrap().unwrap();
        let dead_letters = client.queue_totals(vhost, QUORUM).await.unwrap().unwrap().dead_lettering;
        let published = client.traffic(vhost).await.unwrap().get(QUORUM).map(|traffic| traffic.published);
        let rate = client.client_activity(vhost, QUORUM).await.unwrap().published_per_second;
        let found = (counts.messages, counts.held, counts.acknowledged, dead_letters, published, rate);
        let expected =
            (PUBLISHED - ACKNOWLEDGED, 2, ACKNOWLEDGED, Some(1), Some(PUBLISHED.unsigned_abs()), 0.0);
        if found == expected { Ok(()) } else { Err(format!("{found:?}")) }
    })
    .await;
}

async fn compare_nodes(nodes: &[Endpoint; 3], vhost: &str) -> Result<(), String> {
    let [first, others @ ..] = nodes;
    let read = async |endpoint| read_everything(endpoint, vhost).await.map_err(|error| error.to_string());
    let expected = read(first).await?;
    let mut differences = String::new();
    for other in others {
        for ((read, expected), (_, found)) in expected.iter().zip(read(other).await?) {
            if *expected != found {
                let [first, other] = [first, other].map(|node| &node.management);
                differences += &format!("\n{read}\n  {first}: {expected}\n  {other}: {found}");
            }
        }
    }
    if differences.is_empty() { Ok(()) } else { Err(differences) }
}

#[rstest]
#[case::on_4_3(Version::V43)]
#[case::on_4_0(Version::V40)]
#[case::on_3_13(Version::V313)]
#[tokio::test]
async fn every_read_has_the_same_answer_on_each_node(#[case] version: Version) {
    let test = async |nodes: &ThreeNodes| {
        for endpoints in nodes.endpoints_by_user() {
            until_statistics_are_complete(&endpoints[0], &nodes.vhost).await;
            // Each node caches statistics, so it can lag for some seconds.
            eventually("the nodes agree", async || compare_nodes(&endpoints, &nodes.vhost).await).await;
        }
    };
    Box::pin(ThreeNodes::run(version, test)).await;
}
