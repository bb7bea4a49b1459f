//! A scrape has every metric of docs/reference/metrics.md, and no series of a deleted resource.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::process::Stdio;

use redrive::ops::metrics::MetricsFormat;
use serde_json::json;
use tokio::process::Command;

use crate::support::amqp::{Wire, numbered};
use crate::support::proxy::Action;
use crate::support::replays::DLQ;
use crate::support::worker::binary;
use crate::support::world::{SECRET, World};
use crate::support::{eventually, log, promtool};

/// The suffixes of counter and histogram series.
const SUFFIXES: [&str; 4] = ["_total", "_bucket", "_sum", "_count"];

/// Metrics that the in-process operator lacks: it uses the test's Kubernetes client and no leader election.
const ONLY_OF_THE_BINARY: [&str; 2] = ["rest_client_requests_total", "leader_election_master_status"];

/// Metrics that the tests in `nats_pipeline` and `retrying` scrape.
const SCRAPED_ELSEWHERE: [&str; 4] = [
    "redrive_collector_collected_messages_total",
    "redrive_collector_uncollected_messages",
    "redrive_collector_waiting_advisories",
    "redrive_retry_cause_since_timestamp_seconds",
];

impl World {
    fn scrape(&self) -> String {
        self.metrics.written(MetricsFormat::OpenMetrics).unwrap()
    }

    pub(crate) async fn until_scraped(&self, what: &str) -> String {
        let family = what.split('{').next().unwrap();
        eventually(&format!("a scrape shows {what}"), async || {
            let text = self.scrape();
            if text.lines().any(|line| line.starts_with(what)) {
                return Ok(text);
            }
            // The error is sorted and has no values, so that a growing counter does not count as progress.
            let series = text.lines().filter(|line| line.starts_with(family));
            let series: BTreeSet<_> =
                series.filter_map(|line| line.rsplit_once(' ')).map(|one| one.0).collect();
            Err(format!("{series:#?}"))
        })
        .await
    }
}

/// The metric families of a scrape, counters with `_total`.
fn scraped(text: &str) -> BTreeSet<String> {
    let types = text.lines().filter_map(|line| line.strip_prefix("# TYPE "));
    let name = |line: &str| {
        let (name, kind) = line.split_once(' ').unwrap();
        if kind == "counter" { format!("{name}_total") } else { name.to_owned() }
    };
    types.map(name).collect()
}

/// The metrics in the first columns of the page's tables, and those of the process, which a sentence lists.
fn documented() -> BTreeSet<String> {
    let page =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/metrics.md")).unwrap();
    let rows = page.lines().filter_map(|line| line.strip_prefix("| `"));
    let names = rows.filter_map(|row| row.split_once('`')).map(|(name, _)| name.to_owned());
    let prefixes = ["redrive_", "controller_runtime_", "leader_election_", "rest_client_"];
    let of_process = page.split('`').filter(|name| name.starts_with("process_")).map(str::to_owned);
    names.filter(|name| prefixes.iter().any(|prefix| name.starts_with(prefix))).chain(of_process).collect()
}

#[tokio::test]
async fn documented_metrics_are_exported_until_their_resource_is_deleted() {
    let mut world = World::for_replays("metrics").await;
    world.settings.events.secrets = vec![(world.namespace.clone(), SECRET.to_owned())];
    world.settings.survey_interval = std::time::Duration::from_secs(1);
    world.broker.grant("/", &world.namespace, ".*").await;
    world.start();
    let spec = json!({
        "owner": {"team": "checkout"},
        "retry": {"delays": ["5s"]},
        "deadLetter": {"maxLength": 1_000, "retention": "24h"},
        "deletionPolicy": "Delete",
    });
    world.create_ready("orders", spec).await;
    world.broker.fill(&world.vhost, DLQ, 50).await;
    let here = format!("resource_namespace=\"{}\",pipeline=\"orders\",owner=\"checkout\"", world.namespace);
    // The survey must read the DLQ before the replay holds its messages.
    world.until_scraped(&format!("redrive_dead_letter_cause_messages{{{here},")).await;
    world.until_scraped(&format!("redrive_dead_letter_retention_seconds{{{here}}} 86400")).await;
    world
        .replay("slow", json!({"pace": {"messagesPerSecond": 1, "batch": 1, "pauseBetweenBatches": "10s"}}))
        .await;
    world.until_phase("slow", "Running").await;

    let dlq = format!("{here},vhost=\"{}\",queue=\"orders.queue.dlq\",role=\"dlq\"", world.vhost);
    world.until_scraped(&format!("redrive_queue_max_messages{{{dlq}}} 1000")).await;
    world.until_scraped(&format!("redrive_queue_nonempty_since_timestamp_seconds{{{dlq}}}")).await;
    world.until_scraped(&format!("redrive_queue_consumers{{{dlq}}}")).await;
    world.until_scraped(&format!("redrive_queue_deliveries_total{{{here},")).await;
    world.until_scraped("redrive_broker_events_connected{").await;
    let replay = format!(
        "resource_namespace=\"{}\",replay=\"slow\",pipeline=\"orders\",owner=\"checkout\"",
        world.namespace
    );
    world.until_scraped(&format!("redrive_replay_phase{{{replay},phase=\"Running\"}} 1")).await;
    world.until_scraped(&format!("redrive_replay_breaker_state{{{replay},state=\"closed\"}} 1")).await;
    let text = world.until_scraped(&format!("redrive_replay_expected_messages{{{replay}}} 50")).await;
    assert!(text.contains(&format!("redrive_pipeline_condition{{{here},type=\"Ready\",status=\"True\"")));

    let recovered = with_recovery(&world).await;
    shows_what_is_documented(&(text + &recovered));
    promtool::run(&["check", "metrics"], &world.metrics.written(MetricsFormat::Prometheus).unwrap());

    world.edit_replay("slow", json!({"cancel": true})).await;
    world.until_phase("slow", "Cancelled").await;
    world.delete_replay("slow").await;
    world.replays().delete_collection(&Default::default(), &Default::default()).await.unwrap();
    for name in ["orders", "recovered"] {
        world.delete(name).await;
        world.until_gone(name).await;
    }
    eventually("nothing is left of either", async || {
        let text = world.scrape();
        let left: BTreeSet<&str> = text.lines().filter(|line| line.contains(&world.namespace)).collect();
        if left.iter().all(|line| line.starts_with("redrive_broker_up")) {
            Ok(())
        } else {
            Err(format!("{left:#?}"))
        }
    })
    .await;
    world.leave().await;
}

/// Scrapes before and during an automatic replay of another pipeline.
async fn with_recovery(world: &World) -> String {
    let rule = json!({"circuitBreaker": {}, "includeUnknownAge": true, "delays": ["1s"]});
    world.create_ready("recovered", json!({"recovery": rule})).await;
    let idle = world.until_scraped("redrive_recovery_due_messages{").await;
    Wire::open(world).await.publish("", "recovered.queue.dlq", numbered(0..1)).await;
    idle + &world.until_scraped("redrive_replay_automatic{").await
}

/// Asserts that the scrape has all documented metrics and no others.
fn shows_what_is_documented(text: &str) {
    let (found, documented) = (scraped(text), documented());
    let missing: Vec<_> = documented
        .difference(&found)
        .filter(|name| {
            !ONLY_OF_THE_BINARY.contains(&name.as_str()) && !SCRAPED_ELSEWHERE.contains(&name.as_str())
        })
        .collect();
    assert!(missing.is_empty(), "documented and not there: {missing:?}\n{text}");
    let unknown: Vec<_> = found.difference(&documented).collect();
    assert!(unknown.is_empty(), "there and not documented: {unknown:?}");
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        let name = line.split(['{', ' ']).next().unwrap();
        let family = SUFFIXES.iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(name);
        let is_known = [name.to_owned(), family.to_owned(), format!("{family}_total")];
        assert!(is_known.iter().any(|name| found.contains(name)), "{line}");
        // Metrics must not expose message ids or headers.
        assert!(!line.contains("message_id") && !line.contains("x-death"), "{line}");
    }
}

#[tokio::test]
async fn binary_serves_the_metrics_of_its_election_and_of_its_kubernetes_client() {
    let world = World::new("metrics-binary").await;
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let mut operator = Command::new(binary())
        .args(["controller", "--watch-namespace", &world.namespace, "--metrics-address", &address])
        .args(["--leader-elect", "--lease-name", &world.namespace])
        .stdout(Stdio::null())
        .stderr(log::of_processes())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let leads = format!("leader_election_master_status{{name=\"{}\"}} 1", world.namespace);
    let text = eventually("the operator reports that it leads", async || {
        let answer = client.get(format!("http://{address}/metrics")).send().await;
        let text = answer.map_err(|error| error.to_string())?.text().await.unwrap();
        if text.lines().any(|line| line == leads) { Ok(text) } else { Err("it is a standby".to_owned()) }
    })
    .await;
    for name in ONLY_OF_THE_BINARY {
        assert!(text.contains(&format!("\n{name}{{")), "{name} has no series:\n{text}");
    }
    operator.kill().await.unwrap();
    world.leave().await;
}

#[tokio::test]
async fn unreachable_broker_is_reported_as_down_and_its_requests_are_counted() {
    let mut world = World::new("metrics-down").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    let place = format!("broker=\"{}\"", world.proxy.address);
    let up = |up: u8| format!("redrive_broker_up{{{place},vhost=\"{}\"}} {up}", world.vhost);
    world.until_scraped(&up(1)).await;
    world.proxy.rule(|_| Action::Cut);
    world.until_scraped(&up(0)).await;
    world
        .until_scraped(&format!("redrive_broker_requests_total{{{place},method=\"GET\",code=\"connect\"}}"))
        .await;
    world.patch("orders", json!({"metadata": {"annotations": {"redrive.dev/look": "again"}}})).await;
    eventually("the pass that fails is counted", async || {
        let text = world.scrape();
        let counted = "controller_runtime_reconcile_errors_total{controller=\"retrypipeline\"} ";
        let count = text.lines().find_map(|line| line.strip_prefix(counted)).unwrap_or_default().to_owned();
        if count.parse().is_ok_and(|count: u64| count > 0) { Ok(()) } else { Err(count) }
    })
    .await;
    world.proxy.heal();
    let text = world.until_scraped(&up(1)).await;
    assert!(text.contains(&format!("redrive_broker_requests_total{{{place},method=\"PUT\",code=\"201\"}}")));
    world.leave().await;
}
