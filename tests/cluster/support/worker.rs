//! Runs a replay worker as a subprocess with the arguments of its Job, so that a test can kill it at any moment and
//! read its output afterwards.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, ResourceExt};
use redrive::controller::WorkerMode;
use redrive_resources::DlqReplay;
use serde_json::Value;

use super::world::World;
use super::{PATIENCE, eventually};

/// Where the Job mounts the run's Secret.
const MOUNT: &str = "/etc/redrive";

/// The binary under test: that of this build, unless `REDRIVE_TEST_BINARY` names another.
pub(crate) fn binary() -> PathBuf {
    std::env::var_os("REDRIVE_TEST_BINARY").map_or(env!("CARGO_BIN_EXE_redrive").into(), PathBuf::from)
}

/// A replay run whose Job never gets a pod.
pub(crate) struct Run {
    arguments: Vec<String>,
    directory: PathBuf,
    lives: usize,
}

impl Run {
    /// Configures the operator to create Jobs whose pods can't be created.
    pub(crate) fn without_pods(world: &mut World) {
        world.settings.replays.worker_mode = WorkerMode::Job;
        // This service account does not exist, so no pod is created.
        world.settings.replays.service_account = "nobody".to_owned();
    }

    /// Waits for the Job and writes its Secret to files, as the kubelet would.
    pub(crate) async fn of(world: &World, replay: &DlqReplay) -> Self {
        let name = format!("redrive-replay-{}", replay.uid().unwrap());
        let jobs: Api<Job> = Api::namespaced(world.client.clone(), &world.namespace);
        let secrets: Api<Secret> = Api::namespaced(world.client.clone(), &world.namespace);
        let (job, secret) = eventually("the run has a Job and a Secret", async || {
            let job = jobs.get_opt(&name).await.map_err(|error| error.to_string())?;
            let secret = secrets.get_opt(&name).await.map_err(|error| error.to_string())?;
            job.zip(secret).ok_or_else(|| "not both are there".to_owned())
        })
        .await;
        let directory =
            Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{}-{}", world.namespace, replay.name_any()));
        for (key, value) in secret.data.unwrap() {
            let (folder, file) = key.split_once('.').unwrap();
            fs::create_dir_all(directory.join(folder)).unwrap();
            fs::write(directory.join(folder).join(file), value.0).unwrap();
        }
        let pod = job.spec.unwrap().template.spec.unwrap();
        let there = directory.to_str().unwrap();
        let arguments = pod.containers[0].args.iter().flatten();
        let arguments = arguments.map(|argument| argument.replace(MOUNT, there)).collect();
        Self { arguments, directory, lives: 0 }
    }

    /// Starts a new worker process.
    pub(crate) fn start(&mut self) -> Worker {
        self.lives += 1;
        let path = |kind: &str| self.directory.join(format!("{kind}-{}", self.lives));
        let child = Command::new(binary())
            .args(&self.arguments)
            .stdin(Stdio::null())
            .stdout(fs::File::create(path("records")).unwrap())
            .stderr(fs::File::create(path("log")).unwrap())
            .spawn()
            .unwrap();
        Worker { child, log: path("log") }
    }

    /// The message ids in the audit records of all workers so far.
    pub(crate) fn recorded(&self) -> BTreeSet<String> {
        self.records().iter().map(|record| record["messageId"].as_str().unwrap().to_owned()).collect()
    }

    /// The audit records of all workers so far.
    pub(crate) fn records(&self) -> Vec<Value> {
        let mut records = Vec::new();
        for life in 1..=self.lives {
            let text = fs::read_to_string(self.directory.join(format!("records-{life}"))).unwrap();
            // A worker that is killed during a write leaves a partial line.
            records.extend(text.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()));
        }
        records
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            let _ = fs::remove_dir_all(&self.directory);
        }
    }
}

/// One worker process. It is killed on drop.
pub(crate) struct Worker {
    child: Child,
    log: PathBuf,
}

impl Worker {
    /// The exit status, if the process has exited.
    pub(crate) fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().unwrap()
    }

    /// Waits until the process exits, and asserts success.
    pub(crate) async fn succeeds(&mut self) {
        let started = std::time::Instant::now();
        let status = loop {
            if let Some(status) = self.ended() {
                break status;
            }
            assert!(started.elapsed() < PATIENCE, "it does not end: {}", self.said());
            tokio::time::sleep(Duration::from_millis(50)).await;
        };
        assert!(status.success(), "{status}: {}", self.said());
    }

    /// Its log so far.
    pub(crate) fn said(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Sends SIGKILL, so the worker can't clean up.
    pub(crate) fn kill(mut self) {
        assert_eq!(self.ended(), None, "it lives until it is killed: {}", self.said());
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
