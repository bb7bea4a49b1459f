//! The packages of a release, pushed to a registry as the workflow pushes them, and installed without image values.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};

use crate::e2e::node::Drained;
use crate::e2e::release::{Release, free_port};
use crate::e2e::{MESSAGES, end_replay, let_go, pods, slowly, turn};
use crate::support::command::{Ended, tool};
use crate::support::helm::objects;
use crate::support::replays::DLQ;
use crate::support::world::World;
use crate::support::{eventually, kubectl};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const REPOSITORY: &str = env!("CARGO_PKG_REPOSITORY");

/// The namespace in `redrive.yaml`.
const NAMESPACE: &str = "redrive";

/// A registry on loopback. Its port is part of the image's name, so the node has no image of that name yet.
struct Registry {
    process: Child,
    address: String,
    directory: String,
}

impl Registry {
    async fn with_release() -> Self {
        let binary = tool("docker-registry");
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let directory = format!("{}/registry-{}", env!("CARGO_TARGET_TMPDIR"), address.port());
        let config = format!("{directory}/config.yaml");
        fs::create_dir_all(&directory).unwrap();
        let settings = json!({
            "version": "0.1",
            "http": {"addr": address.to_string()},
            "storage": {"filesystem": {"rootdirectory": directory}},
        });
        fs::write(&config, settings.to_string()).unwrap();
        let mut serve = Command::new(binary);
        serve.args(["serve", &config]).stdout(Stdio::null()).stderr(Stdio::null());
        let registry = Self { process: serve.spawn().unwrap(), address: address.to_string(), directory };
        eventually("the registry listens", async || {
            TcpStream::connect(address).map(drop).map_err(|error| error.to_string())
        })
        .await;
        registry.publish();
        registry
    }

    fn run(&self, program: &str, arguments: &[&str]) -> String {
        let mut command = Command::new(program);
        command.args(arguments).env("REDRIVE_REGISTRY", &self.address).env_remove("REGISTRY_PASSWORD");
        let ended = Ended::from(command.output().unwrap());
        assert_eq!(ended.code, 0, "{program}: {}{}", ended.out, ended.err);
        ended.out.trim().to_owned()
    }

    /// Only `make e2e` waits for a release build.
    fn publish(&self) {
        let binary = if std::env::var_os("REDRIVE_TEST_RELEASE").is_some() {
            self.run("hack/release-binary", &[])
        } else {
            let stripped = format!("{}/redrive", self.directory);
            self.run("install", &["-s", env!("CARGO_BIN_EXE_redrive"), &stripped]);
            stripped
        };
        let dist = format!("{}/dist", self.directory);
        self.run("hack/release", &["--binary", &binary, "--no-sbom", "--out", &dist]);
        self.run("hack/publish", &[&dist]);
    }

    fn package(&self, name: &str) -> String {
        fs::read_to_string(format!("{}/dist/{name}", self.directory)).unwrap()
    }

    fn image(&self) -> String {
        let name = REPOSITORY.trim_start_matches("https://github.com/").to_lowercase();
        format!("{}/{name}:{VERSION}", self.address)
    }

    fn chart(&self) -> String {
        format!("oci://{}/charts/redrive", self.image().rsplit_once('/').unwrap().0)
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        let _ = fs::remove_dir_all(&self.directory);
    }
}

/// Deletes the objects of a manifest when it is dropped, except for the CRDs, which other tests need.
struct AppliedManifest(String);

impl Drop for AppliedManifest {
    fn drop(&mut self) {
        let mut items = objects(&self.0);
        items.retain(|object| object["kind"] != "CustomResourceDefinition");
        let list = json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string();
        kubectl::run(&["delete", "--ignore-not-found", "--timeout=3m", "-f", "-"], &list);
    }
}

/// All pods of the development cluster share the node's network, and its broker listens on loopback.
fn development_patch() -> Value {
    let health = free_port();
    let probe = json!({"httpGet": {"host": "127.0.0.1", "port": health}});
    json!({"spec": {"replicas": 1, "strategy": {"type": "Recreate", "rollingUpdate": null}, "template": {"spec": {
        "containers": [{
            "name": "controller", "startupProbe": probe, "livenessProbe": probe, "readinessProbe": probe,
            "env": [
                {"name": "REDRIVE_ALLOW_LOCAL_BROKERS", "value": "true"},
                {"name": "REDRIVE_HEALTH_ADDRESS", "value": format!("127.0.0.1:{health}")},
                {"name": "REDRIVE_METRICS_ADDRESS", "value": format!("127.0.0.1:{}", free_port())},
            ],
        }],
    }}}})
}

async fn assert_pulls_and_replays(world: &World, namespace: &str, image: &str) {
    let pulled = format!("Successfully pulled image \"{image}\"");
    eventually("the node pulls the image", async || {
        let events = kubectl::say(&["get", "events", "-n", namespace, "-o=jsonpath={.items[*].message}"]);
        if events.contains(&pulled) { Ok(()) } else { Err(events) }
    })
    .await;
    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, MESSAGES).await;
    let mut spec = slowly();
    spec["requestedBy"] = json!("admin");
    world.replay("pulled", spec).await;
    let worker = eventually("a replay worker runs", async || {
        let selector = "--selector=app.kubernetes.io/component=replay-worker";
        let found =
            kubectl::get(&["pods", "-n", namespace, selector, "--field-selector=status.phase=Running"]);
        found["items"].get(0).cloned().ok_or_else(|| pods(namespace))
    })
    .await;
    assert_eq!(worker["metadata"]["ownerReferences"][0]["kind"], "Job");
    assert_eq!(worker["spec"]["containers"][0]["image"], image);
    assert_eq!(worker["spec"]["containers"][0]["imagePullPolicy"], "IfNotPresent");
    end_replay(world, "pulled", 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn published_chart_pulls_its_image_and_replays_in_a_job() {
    let _turn = turn();
    let registry = Registry::with_release().await;
    let downloads = format!("uri: {REPOSITORY}/releases/download/v{VERSION}/");
    assert!(registry.package("redrive-krew.yaml").contains(&downloads));

    let world = World::new("registry").await;
    let release =
        Release::install_from(&world, &[&registry.chart(), "--version", VERSION, "--plain-http"], &[]);
    assert_pulls_and_replays(&world, &world.namespace, &registry.image()).await;
    release.is_available().await;

    release.uninstall();
    let_go(&world);
    world.leave().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_manifest_pulls_its_image_and_replays_in_a_job() {
    let _turn = turn();
    let registry = Registry::with_release().await;
    let world = World::new("manifest").await;

    // No pod may start before the patch.
    let drained = Drained::now(NAMESPACE);
    let manifest = AppliedManifest(registry.package("redrive.yaml"));
    kubectl::say_to(&["apply", "-f", "-"], &manifest.0);
    kubectl::say(&["patch", "deployment/redrive", "-n", NAMESPACE, "-p", &development_patch().to_string()]);
    kubectl::say(&[
        "wait",
        "deployment/redrive",
        "-n",
        NAMESPACE,
        "--for=jsonpath={.status.replicas}=1",
        "--timeout=2m",
    ]);
    drop(drained);
    assert_pulls_and_replays(&world, NAMESPACE, &registry.image()).await;

    drop(manifest);
    let_go(&world);
    world.leave().await;
}
