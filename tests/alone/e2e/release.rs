//! A Helm release of the chart.

use std::net::TcpListener;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use crate::e2e::node::Image;
use crate::support::helm::{CHART, Helm};
use crate::support::world::World;
use crate::support::{eventually, kubectl};

const NAME: &str = "redrive";

/// A port for a pod, which binds it much later. It is above the ports of `hack/dev` and below the ephemeral range, so
/// that no other test gets it meanwhile.
pub(crate) fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(29_000);
    let offset = u16::try_from(std::process::id() % 300 * 10).unwrap();
    let mut ports = std::iter::repeat_with(|| NEXT.fetch_add(1, Ordering::Relaxed) + offset);
    ports.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).unwrap()
}

pub(crate) struct Release {
    namespace: String,
    metrics: u16,
    health: u16,
}

impl Release {
    /// Installs the chart with these extra values. Its pods use the host network, on free ports.
    pub(crate) fn install(world: &World, image: &Image, more: &[String]) -> Self {
        Self::install_chart(world, CHART, image, more)
    }

    pub(crate) fn install_chart(world: &World, chart: &str, image: &Image, more: &[String]) -> Self {
        Self::install_from(world, &[chart], &[&[image.values()][..], more].concat())
    }

    /// Sets no image values. `source` is the chart, with the flags that Helm needs to get it.
    pub(crate) fn install_from(world: &World, source: &[&str], more: &[String]) -> Self {
        let release = Self { namespace: world.namespace.clone(), metrics: free_port(), health: free_port() };
        let values = [
            // Two replicas would conflict on the host ports.
            "replicas=1".to_owned(),
            "hostNetwork=true".to_owned(),
            "replays.hostNetwork=true".to_owned(),
            "bindAddress=127.0.0.1".to_owned(),
            format!("metrics.port={}", release.metrics),
            format!("health.port={}", release.health),
            "allowLocalBrokers=true".to_owned(),
            "pollInterval=5s".to_owned(),
        ];
        let values = [&values[..], more].concat().join(",");
        // Other tests have already installed the CRDs.
        let install = ["install", NAME, "--take-ownership", "--force-conflicts", "--set", &values];
        release.helm(&[&install[..], source].concat());
        release
    }

    fn helm(&self, arguments: &[&str]) {
        Helm::Four.say(&[arguments, &["--namespace", &self.namespace]].concat());
    }

    /// The operator's metrics and health ports.
    pub(crate) fn ports(&self) -> [u16; 2] {
        [self.metrics, self.health]
    }

    /// The release's rendered manifest.
    pub(crate) fn manifest(&self) -> String {
        Helm::Four.say(&["get", "manifest", NAME, "--namespace", &self.namespace])
    }

    /// Runs `helm upgrade` with this `--set` argument.
    pub(crate) fn upgrade(&self, value: &str) {
        self.helm(&["upgrade", NAME, CHART, "--reuse-values", "--set", value]);
    }

    pub(crate) fn uninstall(&self) {
        self.helm(&["uninstall", NAME, "--wait"]);
    }

    /// Waits until the pods have passed their probes.
    pub(crate) async fn is_available(&self) {
        eventually("the deployment is available", async || {
            let arguments =
                ["rollout", "status", "deployment/redrive", "-n", &self.namespace, "--timeout=5s"];
            let is_done = kubectl::run(&arguments, "").status.success();
            if is_done { Ok(()) } else { Err(crate::e2e::pods(&self.namespace)) }
        })
        .await;
    }

    /// Scrapes the metrics until they contain all `names`.
    pub(crate) async fn serves_metrics(&self, names: &[&str]) -> String {
        let client = reqwest::Client::builder().no_proxy().timeout(Duration::from_secs(5)).build().unwrap();
        let address = format!("http://127.0.0.1:{}/metrics", self.metrics);
        eventually("metrics are served", async || {
            let text = client.get(&address).send().await.map_err(|error| error.to_string())?;
            let text = text.text().await.map_err(|error| error.to_string())?;
            let missing: Vec<_> = names.iter().filter(|name| !text.contains(**name)).collect();
            if missing.is_empty() { Ok(text) } else { Err(format!("without {missing:?}")) }
        })
        .await
    }
}

impl Drop for Release {
    /// After a failure, leftover admission policies would apply to the replays of other tests.
    fn drop(&mut self) {
        if std::thread::panicking() {
            Helm::Four.run(&["uninstall", NAME, "--namespace", &self.namespace]);
        }
    }
}
