//! The example configuration in a real Alertmanager, with shorter intervals and a local webhook as each receiver.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::{Arc, Mutex};

use redrive_testkit::patience::eventually;
use serde_json::{Value, json};

use super::alerts::alerts;
use super::{array, path, text, yaml};
use crate::command::tool;

struct Alertmanager {
    process: Child,
    directory: PathBuf,
    rules: Vec<Value>,
    client: reqwest::Client,
    notifications: Arc<Mutex<Vec<Value>>>,
}

impl Drop for Alertmanager {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        let _ = fs::remove_dir_all(&self.directory);
    }
}

/// The example's receivers are kept under unused names, so that Alertmanager validates them but never calls them.
fn configuration(webhook: &str) -> Value {
    let mut config = yaml("examples/alertmanager/alertmanager.yaml");
    config["route"]["routes"][0]["group_wait"] = json!("0s");
    config["route"]["routes"][0]["group_interval"] = json!("100ms");
    let receivers = array(&config["receivers"]).flat_map(|receiver| {
        let mut unused = receiver.clone();
        unused["name"] = json!(format!("unused-{}", text(&receiver["name"])));
        [unused, json!({"name": receiver["name"], "webhook_configs": [{"url": webhook}]})]
    });
    config["receivers"] = receivers.collect();
    config
}

impl Alertmanager {
    async fn start() -> Self {
        let binary = tool("alertmanager");
        let notifications: Arc<Mutex<Vec<Value>>> = Arc::default();
        let received = notifications.clone();
        let receive = move |body: String| async move {
            received.lock().unwrap().push(serde_json::from_str(&body).unwrap());
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = configuration(&format!("http://{}", listener.local_addr().unwrap()));
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(receive)).into_future());
        let directory =
            path(env!("CARGO_TARGET_TMPDIR")).join(format!("alertmanager-{}", std::process::id()));
        fs::create_dir_all(&directory).unwrap();
        fs::write(directory.join("config.json"), config.to_string()).unwrap();
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        let process = Command::new(binary)
            .args(["--config.file=config.json", "--storage.path=."])
            .args(["--web.listen-address=127.0.0.1:0", "--cluster.listen-address="])
            .current_dir(&directory)
            .stderr(File::create(directory.join("log")).unwrap())
            .spawn()
            .unwrap();
        Self { process, directory, rules: alerts().collect(), client, notifications }
    }

    async fn url(&self) -> String {
        eventually("Alertmanager listens", async || {
            let log = fs::read_to_string(self.directory.join("log")).unwrap();
            let address =
                log.split_once(r#""Listening on" address="#).and_then(|(_, rest)| rest.split_once('\n'));
            address.map(|(address, _)| format!("http://{address}/api/v2/alerts")).ok_or_else(|| log.clone())
        })
        .await
    }

    /// Sends an alert with the labels of its rule, and with a top cause that differs from one notification to the next.
    async fn fire(&self, name: &str, owner: &str, pipeline: &str) {
        let rule = self.rules.iter().find(|rule| rule["alert"] == name).unwrap();
        let mut labels = rule["labels"].clone();
        let namespace = if pipeline.is_empty() { "" } else { "shop" };
        for (label, value) in
            [("alertname", name), ("owner", owner), ("resource_namespace", namespace), ("pipeline", pipeline)]
        {
            if !value.is_empty() {
                labels[label] = json!(value);
            }
        }
        let cause = self.notifications.lock().unwrap().len().to_string();
        let alerts = json!([{"labels": labels, "annotations": {"top_cause": cause}, "endsAt": "2200-01-01T00:00:00Z"}]);
        self.client.post(self.url().await).json(&alerts).send().await.unwrap().error_for_status().unwrap();
    }

    /// The number of alerts in each notification of this receiver about this alert.
    fn received(&self, receiver: &str, name: &str) -> Vec<usize> {
        let all = self.notifications.lock().unwrap();
        let matching =
            all.iter().filter(|one| one["receiver"] == receiver && one["commonLabels"]["alertname"] == name);
        matching.map(|one| array(&one["alerts"]).count()).collect()
    }

    async fn until_received(&self, receiver: &str, name: &str, alerts: usize) {
        eventually(&format!("{receiver} gets {alerts} of {name}"), async || {
            let received = self.received(receiver, name);
            received.contains(&alerts).then_some(()).ok_or_else(|| format!("{received:?}"))
        })
        .await;
    }

    async fn until_inhibited(&self, expected: BTreeSet<String>) {
        eventually("only symptoms are inhibited", async || {
            let response = self.client.get(self.url().await).send().await.unwrap();
            let alerts: Value = response.json().await.unwrap();
            let inhibited: BTreeSet<String> = array(&alerts)
                .filter(|alert| alert["status"]["state"] == "suppressed")
                .map(|alert| {
                    format!("{} {}", text(&alert["labels"]["alertname"]), text(&alert["labels"]["pipeline"]))
                })
                .collect();
            (inhibited == expected).then_some(()).ok_or_else(|| format!("{inhibited:?}"))
        })
        .await;
    }
}

#[tokio::test]
async fn outage_pages_its_team_once_and_mutes_only_its_symptoms() {
    let manager = Alertmanager::start().await;
    for number in 0..10 {
        manager.fire("RedriveOutage", "checkout", "").await;
        for name in ["RedriveDlqGrowing", "RedriveSourceWithoutConsumers"] {
            manager.fire(name, "checkout", &format!("p{number}")).await;
            manager.until_received("checkout-chat", name, number + 1).await;
        }
    }
    manager.until_received("checkout-pager", "RedriveOutage", 1).await;

    for (name, owner, pipeline, receiver) in [
        ("RedriveNewOutage", "checkout", "", "checkout-pager"),
        ("RedriveOutage", "billing", "", "platform-pager"),
        ("RedriveRetryStorm", "billing", "bills", "platform-chat"),
        ("RedriveOperatorDown", "", "", "platform-pager"),
        ("RedriveDeadLettersDropped", "", "", "platform-chat"),
        ("RedriveConsumersLoseMessages", "checkout", "p0", "checkout-pager"),
        ("RedriveDlqNearlyFull", "checkout", "p0", "checkout-pager"),
        ("RedriveRecoveryBlocked", "checkout", "p0", "checkout-chat"),
        ("RedriveMessagesGivenUp", "checkout", "p0", "checkout-chat"),
        ("RedriveRetriesPaused", "checkout", "p0", "checkout-chat"),
        ("RedriveDeadLettersExpiring", "checkout", "p0", "checkout-chat"),
    ] {
        manager.fire(name, owner, pipeline).await;
        manager.until_received(receiver, name, 1).await;
    }

    let symptoms = [
        ("RedriveRetryStorm", "checkout", "p0"),
        ("RedriveBudgetBurnsFast", "checkout", "p0"),
        ("RedriveDlqDeep", "checkout", "p9"),
        ("RedriveRetryRateHigh", "billing", "bills"),
    ];
    for (name, owner, pipeline) in symptoms {
        manager.fire(name, owner, pipeline).await;
    }
    manager.until_inhibited(symptoms.map(|(name, _, pipeline)| format!("{name} {pipeline}")).into()).await;
    assert_eq!(manager.received("checkout-pager", "RedriveOutage"), [1]);
    let pages = manager
        .notifications
        .lock()
        .unwrap()
        .iter()
        .filter(|one| one["receiver"] == "checkout-pager")
        .count();
    assert_eq!(pages, 4, "two outages, and two alerts about messages at risk");
}
