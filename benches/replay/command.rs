//! One measured `redrive replay --broker`, from its start to its exit: plan, archive, move and audit records.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::lab::{DLQ, Lab, MANAGEMENT_URI, SHOVEL_PREFETCH, WORK_QUEUE};
use crate::meter::{self, Meter};
use crate::worker::SAMPLE_INTERVAL;
use crate::{Result, poll, process};

const ARCHIVE: &str = "archive.jsonl";
const AUDIT_FILE: &str = "audit.jsonl";

pub(crate) struct MeasuredCommand {
    pub(crate) time: Duration,
    /// In MiB.
    pub(crate) peak: f64,
}

/// Fails unless all `count` messages move, and each has a line in the archive and in the audit file.
pub(crate) async fn run_command(lab: &Lab, count: u64) -> Result<MeasuredCommand> {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&lab.vhost);
    fs::create_dir_all(&directory)?;
    let measured = measure(lab, count, &directory).await;
    fs::remove_dir_all(directory)?;
    measured
}

async fn measure(lab: &Lab, count: u64, directory: &Path) -> Result<MeasuredCommand> {
    let meter = Meter::start(None);
    let began = Instant::now();
    let mut child = Command::new(process::binary())
        .args(["replay", "--yes", "--broker", &std::env::var(MANAGEMENT_URI)?])
        .args(["--vhost", &lab.vhost, "--queue", DLQ, "--archive", ARCHIVE, "--audit-file", AUDIT_FILE])
        .args(["--rate", "100000", "--batch", "100000", "--window", &SHOVEL_PREFETCH.to_string()])
        .args(["--without-consumers", "--wait-for-returns", "0s"])
        .current_dir(directory)
        .stdin(Stdio::null())
        .stdout(File::create(directory.join("output"))?)
        .spawn()?;
    let mut peak = 0.0_f64;
    let mut cpu_seconds = 0.0;
    let status = poll("the command's exit", SAMPLE_INTERVAL, async || {
        peak = peak.max(process::peak(child.id()).unwrap_or_default() / 1024.0);
        cpu_seconds = process::cpu_of(child.id())?;
        Ok(child.try_wait()?)
    })
    .await?;
    let time = began.elapsed();
    let mut used = meter.used();
    used.insert("command", cpu_seconds);
    eprintln!("    command: {time:.2?}, {peak:.0} MiB, {}", meter::text(&used));
    if !status.success() {
        let output = fs::read_to_string(directory.join("output"))?;
        return Err(format!("the command failed ({status}): {output}").into());
    }
    let arrived = lab.ready(WORK_QUEUE).await?;
    let archived = count_lines(&directory.join(ARCHIVE))?;
    let audited = count_lines(&directory.join(AUDIT_FILE))?;
    if [arrived, archived, audited] != [count; 3] {
        return Err(
            format!("of {count}, {arrived} arrived, {archived} are archived and {audited} audited").into()
        );
    }
    lab.await_depth(DLQ, 0).await?;
    Ok(MeasuredCommand { time, peak })
}

fn count_lines(path: &Path) -> Result<u64> {
    Ok(BufReader::new(File::open(path)?).lines().try_fold(0, |count, line| line.map(|_| count + 1))?)
}
