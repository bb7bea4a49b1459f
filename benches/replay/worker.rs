//! One measured replay: an operator process plans it, and a worker process runs it with the arguments,
//! environment and Secret of its Job.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant, SystemTime};

use kube::ResourceExt;
use redrive_resources::ReplayPlan;
use redrive_resources::conditions::ReplayReason;
use serde_json::Value;

use crate::lab::{DLQ, Lab, WORK_QUEUE};
use crate::meter::{self, Meter};
use crate::namespace::PendingReplay;
use crate::publish_proxy::PublishProxy;
use crate::{Result, poll, process};

/// Where the Job mounts its Secret.
const MOUNT: &str = "/etc/redrive";
/// The peak memory of a process can be read only while it runs.
pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

pub(crate) struct MeasuredReplay {
    pub(crate) plan: ReplayPlan,
    /// The operator's peak memory until the Job exists, in MiB.
    pub(crate) operator_peak: f64,
    pub(crate) worker: WorkerUsage,
    /// From the creation of the replay until its summary.
    pub(crate) duration: Duration,
}

#[derive(Default)]
pub(crate) struct WorkerUsage {
    /// From the start of the process to its last audit record. The worker writes a record between the
    /// confirm and the acknowledgement of its message. The status reports that up to a second later.
    pub(crate) move_time: Duration,
    /// In MiB.
    pub(crate) peak: f64,
    /// Resident pages of files, which processes share and the kernel can reclaim. In MiB.
    pub(crate) mapped: f64,
    cpu_seconds: f64,
    audit_records: u64,
}

/// Fails unless exactly `selected` messages move. Each replay has a new operator, for its peak memory.
pub(crate) async fn run_replay(
    lab: &Lab,
    spec: Value,
    selected: u64,
    proxy: Option<&PublishProxy>,
) -> Result<MeasuredReplay> {
    let unselected = lab.ready(DLQ).await?.checked_sub(selected).ok_or("the DLQ has too few messages")?;
    let operator = lab.namespace.start_operator().await?;
    let began = Instant::now();
    let replay = lab.namespace.create_replay(spec).await?;
    let operator_peak = operator.peak()? / 1024.0;
    let meter = Meter::start(Some(operator.pid()));
    let worker = WorkerProcess::start(&replay, proxy)?.measure().await?;
    let mut used = meter.used();
    used.insert("worker", worker.cpu_seconds);
    let (plan_time, used) = (replay.plan_time, meter::text(&used));
    let WorkerUsage { move_time, peak, audit_records, .. } = worker;
    eprintln!("    replay of {selected}: plan {plan_time:.2?}, move {move_time:.2?}, {peak:.0} MiB, {used}");

    let summary = lab.namespace.await_summary(&replay.name).await?;
    let duration = began.elapsed();
    operator.stop().await?;
    let arrived = lab.ready(WORK_QUEUE).await?;
    let counts = [arrived, audit_records, summary.replayed.unsigned_abs()];
    if summary.result != ReplayReason::Completed || counts != [selected; 3] {
        return Err(
            format!("{arrived} of {selected} arrived, with {audit_records} records: {summary:?}").into()
        );
    }
    lab.await_depth(DLQ, unselected).await?;
    Ok(MeasuredReplay { plan: replay.plan, operator_peak, worker, duration })
}

struct WorkerProcess {
    child: Child,
    /// Holds the files of the Secret, and the output.
    directory: PathBuf,
    started: SystemTime,
}

impl WorkerProcess {
    fn start(replay: &PendingReplay, proxy: Option<&PublishProxy>) -> Result<Self> {
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(replay.job.name_any());
        for (key, value) in replay.secret.data.iter().flatten() {
            let (folder, file) = key.split_once('.').ok_or("a key of the Secret names no directory")?;
            fs::create_dir_all(directory.join(folder))?;
            fs::write(directory.join(folder).join(file), &value.0)?;
        }
        if let Some(proxy) = proxy {
            fs::write(directory.join("connection/amqpUri"), format!("amqp://{}", proxy.address))?;
        }
        let pod = replay.job.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
        let container = pod.and_then(|pod| pod.containers.first()).ok_or("the Job has no container")?;
        let mount = |text: &String| text.replace(MOUNT, &directory.to_string_lossy());
        let variables = container.env.iter().flatten();
        let started = SystemTime::now();
        let child = Command::new(process::binary())
            .args(container.args.iter().flatten().map(mount))
            .envs(variables.filter_map(|variable| Some((&variable.name, mount(variable.value.as_ref()?)))))
            .stdin(Stdio::null())
            .stdout(File::create(directory.join("records"))?)
            .stderr(File::create(directory.join("log"))?)
            .spawn()?;
        Ok(Self { child, directory, started })
    }

    async fn measure(mut self) -> Result<WorkerUsage> {
        let mut usage = WorkerUsage::default();
        let status = poll("the worker's exit", SAMPLE_INTERVAL, async || {
            usage.peak = usage.peak.max(process::peak(self.child.id()).unwrap_or_default() / 1024.0);
            usage.mapped =
                usage.mapped.max(process::memory(self.child.id(), "RssFile:").unwrap_or_default() / 1024.0);
            usage.cpu_seconds = process::cpu_of(self.child.id())?;
            Ok(self.child.try_wait()?)
        })
        .await?;
        if !status.success() {
            let log = fs::read_to_string(self.directory.join("log"))?;
            return Err(format!("the worker failed ({status}): {log}").into());
        }
        let records = File::open(self.directory.join("records"))?;
        usage.move_time = records.metadata()?.modified()?.duration_since(self.started).unwrap_or_default();
        usage.audit_records =
            BufReader::new(records).lines().try_fold(0, |count, line| line.map(|_| count + 1))?;
        Ok(usage)
    }
}

impl Drop for WorkerProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        let _ = fs::remove_dir_all(&self.directory);
    }
}
