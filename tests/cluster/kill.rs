//! The operator is killed between any two writes to the broker or the API server, and its successor finishes the
//! change.
//!
//! The operator runs as a subprocess behind a proxy for both servers. The proxy forwards a given number of writes and
//! holds the next one, and then the test sends SIGKILL.

use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use futures::future::join_all;
use redrive_testkit::full::long;
use serde_json::{Value, json};

use crate::support::proxy::Action;
use crate::support::world::{World, describe, inventory, is_ready};
use crate::support::{PATIENCE, eventually, kubernetes, log};

/// The number of kill points that run in parallel, each in its own world. They mostly wait.
const SIDE_BY_SIDE: usize = 8;

/// The number of vhost reads, ten seconds apart, within which a queue is proven empty and deleted.
const LOOKS: usize = 3;

/// The number of kill points for each series, except in the full series.
const FEW: usize = 4;

/// A spec that needs every kind of write.
fn rich() -> Value {
    json!({
        "source": {"queue": {"maxLength": 1000}, "deliveryLimit": 5},
        "retry": {"delays": ["1s", "2s"]},
        "deadLetter": {"retention": "14d", "quarantine": [{"category": "poison", "reasons": ["delivery_limit"]}]},
        "deletionPolicy": "Delete",
    })
}

/// The change that the kill interrupts.
enum Change {
    Create,
    Edit(Value),
    Delete,
}

/// One change, repeated with a kill at each point.
struct Series {
    name: &'static str,
    /// The spec to create, or the spec before an edit or a deletion.
    spec: Value,
    change: Change,
}

/// The vhost's final contents, with placeholders for the namespace and the UID.
type Contents = Vec<String>;

/// The operator as a subprocess, so that it can be killed.
pub(crate) struct Process(Child);

impl Process {
    pub(crate) fn start(world: &World, kubeconfig: &str) -> Self {
        Self::start_with(world, kubeconfig, &[], &[])
    }

    pub(crate) fn start_with(
        world: &World,
        kubeconfig: &str,
        arguments: &[&str],
        variables: &[(&str, &str)],
    ) -> Self {
        let child = Command::new(env!("CARGO_BIN_EXE_redrive"))
            .args(["controller", "--allow-local-brokers", "--watch-namespace", &world.namespace])
            // These tests rarely wait for a poll, and frequent polls by many operators would slow each other down.
            .args(["--poll-interval", "10s"])
            // Tests that count the ready messages of a DLQ would miss those that a survey holds.
            .args(["--survey-interval", "0s"])
            .args(arguments)
            .env("KUBECONFIG", kubeconfig)
            .envs(variables.iter().copied())
            .stdout(Stdio::null())
            .stderr(log::of_processes())
            .spawn();
        Self(child.expect("the command starts"))
    }

    /// Sends SIGTERM and waits for the exit.
    pub(crate) async fn stop(&mut self) -> ExitStatus {
        let told = Command::new("kill").arg(self.0.id().to_string()).status();
        assert!(told.unwrap().success());
        let ended = async {
            loop {
                if let Some(status) = self.0.try_wait().unwrap() {
                    return status;
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(PATIENCE, ended).await.expect("the operator ends")
    }

    pub(crate) fn kill(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// A world with an operator that can be killed.
pub(crate) struct Stage {
    pub(crate) world: World,
    pub(crate) kubeconfig: String,
    pub(crate) process: Process,
}

impl Stage {
    pub(crate) async fn new(name: &str) -> Self {
        let mut world = World::new(name).await;
        let address = world.proxy.before_kubernetes(&kubernetes::config().await).await;
        let kubeconfig = format!("{}/{}.kubeconfig", env!("CARGO_TARGET_TMPDIR"), world.namespace);
        let text = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "proxy",
            "clusters": [{"name": "proxy", "cluster": {"server": format!("http://{address}")}}],
            "contexts": [{"name": "proxy", "context": {"cluster": "proxy", "user": ""}}],
        });
        std::fs::write(&kubeconfig, text.to_string()).unwrap();
        let process = Process::start(&world, &kubeconfig);
        Self { world, kubeconfig, process }
    }

    /// Restores the state before the change, after deleting the previous round's pipeline.
    async fn prepare(&self, series: &Series) {
        let world = &self.world;
        if matches!(series.change, Change::Delete) && series.spec["deletionPolicy"] == "Delete" {
            // Without AMQP, deletions use the management API and pass through the proxy too.
            let mut secret = world.secret();
            secret.insert("amqpUri", "amqp://127.0.0.1:1".to_owned());
            world.write_secret(&secret).await;
        }
        if world.pipelines().get_opt("orders").await.unwrap().is_some() {
            world.delete("orders").await;
            world.until_gone("orders").await;
        }
        if !matches!(series.change, Change::Create) {
            world.create_ready("orders", series.spec.clone()).await;
        }
        world.proxy.forget();
    }

    async fn make(&self, series: &Series) {
        match &series.change {
            Change::Create => {
                drop(self.world.create(self.world.manifest("orders", series.spec.clone())).await)
            }
            Change::Edit(spec) => drop(self.world.edit("orders", spec.clone()).await),
            Change::Delete => self.world.delete("orders").await,
        }
    }

    /// Checks whether the change is complete.
    async fn look(&self, series: &Series) -> Result<(), String> {
        let found = self.world.pipelines().get_opt("orders").await.map_err(|error| error.to_string())?;
        match (found, &series.change) {
            (None, Change::Delete) => Ok(()),
            (Some(pipeline), Change::Create | Change::Edit(_)) if is_ready(&pipeline) => Ok(()),
            (found, _) => Err(found.as_ref().map_or_else(|| "it is gone".to_owned(), describe)),
        }
    }

    async fn until_done(&self, series: &Series, when: &str) {
        eventually(&format!("{}, {when}: done", series.name), async || self.look(series).await).await;
    }

    /// The vhost's contents. Generation suffixes depend on how often a generation was started.
    async fn contents(&self) -> Contents {
        let uid =
            self.world.pipelines().get_opt("orders").await.unwrap().and_then(|found| found.metadata.uid);
        let lines = self.world.broker.contents(&self.world.vhost).await;
        let same = |line: String| {
            let line = line.replace(&self.world.namespace, "NAMESPACE");
            uid.as_ref().map_or(line.clone(), |uid| line.replace(uid, "UID"))
        };
        let mut lines: Contents = lines.into_iter().map(same).collect();
        lines.sort();
        lines
    }

    /// Runs the change without a kill. Returns the number of writes and the final contents.
    async fn undisturbed(&self, series: &Series) -> (usize, Contents) {
        // The first pipeline in a vhost also creates `redrive.owner`, so the second round is the one that counts.
        let turns = if matches!(series.change, Change::Create) { 2 } else { 1 };
        for _ in 0..turns {
            self.prepare(series).await;
            self.make(series).await;
            self.until_done(series, "undisturbed").await;
            // The last status is followed by its event.
            tokio::time::sleep(Duration::from_millis(1_500)).await;
        }
        (self.world.proxy.writes().len(), self.at_rest().await)
    }

    /// The vhost's contents once they stop changing. An edit's obsolete queues remain until they are proven empty.
    async fn at_rest(&self) -> Contents {
        let mut last = self.contents().await;
        // Once the pipeline is gone, the operator stops polling and deletes nothing more.
        while self.world.pipelines().get_opt("orders").await.unwrap().is_some() {
            self.world.looked_at(LOOKS).await;
            let now = self.contents().await;
            if now == last {
                break;
            }
            last = now;
        }
        last
    }

    /// Runs the change and kills the operator after `writes` writes. Returns false if the change finished first.
    async fn killed_after(&mut self, series: &Series, writes: usize) -> bool {
        self.prepare(series).await;
        self.world.proxy.rule(move |request| {
            if request.is_write() && request.writes_before >= writes { Action::Silence } else { Action::Pass }
        });
        self.make(series).await;
        let when = format!("with {writes} writes");
        let is_met = eventually(&format!("{}, {when}: the kill", series.name), async || {
            if self.world.proxy.writes().len() > writes {
                return Ok(true);
            }
            self.look(series).await.map(|()| false)
        })
        .await;
        self.process.kill();
        self.world.proxy.heal();
        self.process = Process::start(&self.world, &self.kubeconfig);
        self.until_done(series, &format!("killed after {writes} writes")).await;
        is_met
    }

    /// Checks that the result equals that of a run without a kill.
    async fn check(&self, wanted: &Contents, series: &Series, writes: usize) {
        let what = format!("{}, killed after {writes} writes", series.name);
        eventually(&format!("{what}: as if there had been no kill"), async || {
            let found = self.contents().await;
            let more: Vec<_> = found.iter().filter(|line| !wanted.contains(line)).collect();
            let less: Vec<_> = wanted.iter().filter(|line| !found.contains(line)).collect();
            if more.is_empty() && less.is_empty() {
                return Ok(());
            }
            Err(format!("too much: {more:#?}, too little: {less:#?}"))
        })
        .await;
        let Some(pipeline) = self.world.pipelines().get_opt("orders").await.unwrap() else { return };
        let left = (inventory(&pipeline, "Intended"), inventory(&pipeline, "Adopted"));
        assert!(left.0.is_empty() && left.1.is_empty(), "{what}: all is ours: {left:?}");
        let drift = pipeline.status.as_ref().unwrap().drift.as_ref();
        assert!(drift.is_none(), "{what}: what we did ourselves is no drift: {drift:?}");
    }

    pub(crate) async fn leave(mut self) {
        self.process.kill();
        let _ = std::fs::remove_file(&self.kubeconfig);
        self.world.leave().await;
    }
}

/// All kill points, including before the first write and after the last. Only a few outside the full series.
fn points(writes: usize) -> Vec<usize> {
    let step = if long("a kill at each point between the writes, and not at a few") {
        1
    } else {
        writes.div_ceil(FEW).max(1)
    };
    (0..=writes).step_by(step).collect()
}

/// Kills the operator at each point of a series.
async fn run(series: Series) {
    let started = Instant::now();
    let first = Stage::new(series.name).await;
    let (writes, wanted) = first.undisturbed(&series).await;
    let by_kubernetes = first.world.proxy.writes().iter().filter(|write| write.to_kubernetes).count();
    let points = points(writes);
    let mut stages = vec![first];
    while stages.len() < SIDE_BY_SIDE.min(points.len()) {
        stages.push(Stage::new(series.name).await);
    }
    let side_by_side = stages.len();
    let turns = stages.into_iter().enumerate().map(|(number, mut stage)| {
        let mine = points.iter().skip(number).step_by(side_by_side);
        let (series, wanted) = (&series, &wanted);
        async move {
            let mut missed = Vec::new();
            for point in mine {
                if !stage.killed_after(series, *point).await {
                    missed.push(*point);
                }
                stage.check(wanted, series, *point).await;
            }
            stage.leave().await;
            missed
        }
    });
    let missed = join_all(turns).await.concat();
    let kills = points.len() - missed.len();
    println!(
        "{}: {writes} writes, {by_kubernetes} of them on the API server; killed at {kills} of {} points in {:.0?}",
        series.name,
        points.len(),
        started.elapsed()
    );
    // Every run makes the writes on the broker. How many statuses and events it writes depends on timing.
    let certain = writes - by_kubernetes;
    assert!(missed.iter().all(|point| *point >= certain), "no kill after {missed:?} of {writes} writes");
    assert!(kills >= FEW - 1, "only {kills} kills among {writes} writes");
}

#[tokio::test]
async fn creation_converges_after_a_kill_at_any_write() {
    run(Series { name: "kill-create", spec: rich(), change: Change::Create }).await;
}

#[tokio::test]
async fn edit_converges_after_a_kill_at_any_write() {
    let spec = json!({"retry": {"delays": ["1s"]}, "deletionPolicy": "Delete"});
    let edit = json!({"retry": {"delays": ["2s", "1s"]}, "deadLetter": {"parkingLot": true}});
    run(Series { name: "kill-edit", spec, change: Change::Edit(edit) }).await;
}

#[tokio::test]
async fn shrinking_edit_converges_after_a_kill_at_any_write() {
    let edit = json!({"retry": {"delays": ["1s"]}, "deadLetter": {"retention": null, "quarantine": null}});
    run(Series { name: "kill-shrink", spec: rich(), change: Change::Edit(edit) }).await;
}

#[tokio::test]
async fn queue_recreation_converges_after_a_kill_at_any_write() {
    let spec =
        json!({"retry": {"delays": ["1s"]}, "deadLetter": {"parkingLot": true}, "deletionPolicy": "Delete"});
    let edit = json!({"deadLetter": {"queueType": "classic"}});
    run(Series { name: "kill-anew", spec, change: Change::Edit(edit) }).await;
}

#[tokio::test]
async fn delete_leaves_nothing_after_a_kill_at_any_write() {
    run(Series { name: "kill-delete", spec: rich(), change: Change::Delete }).await;
}

#[tokio::test]
async fn delete_if_empty_leaves_nothing_after_a_kill_at_any_write() {
    let mut spec = rich();
    spec["deletionPolicy"] = json!("DeleteIfEmpty");
    run(Series { name: "kill-if-empty", spec, change: Change::Delete }).await;
}
