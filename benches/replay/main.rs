//! Benchmarks the memory and the rate of a replay worker.
//!
//! Needs the cluster and the broker of `hack/dev`, with the CRDs installed. Absolute times on a busy machine mean
//! little: read the ratios.

mod lab;
#[path = "../operator/meter.rs"]
mod meter;
mod namespace;
#[path = "../operator/process.rs"]
#[allow(dead_code)] // the other bench uses the rest
mod process;
mod publish_proxy;
#[path = "../operator/table.rs"]
#[allow(dead_code)] // the other bench uses the rest
mod table;
mod worker;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use lab::Lab;
use publish_proxy::PublishProxy;
use redrive_replay::settings::ReadResources;
use redrive_testkit::test_cluster;
use reqwest::Url;
use serde_json::{Value, json};
use table::{Figure, Verdict};
use worker::{MeasuredReplay, run_replay};

/// Any error ends the run with its message.
pub(crate) type Error = Box<dyn std::error::Error + Send + Sync>;
pub(crate) type Result<T> = std::result::Result<T, Error>;

const USAGE: &str = "figures: memory sizes rate copies; none means all";

/// The size of the largest exact plan.
const MANY: u64 = 100_000;
const A_MILLION: u64 = MANY * lab::ONE_IN;
/// The duration of a rate measurement. At the highest rate it gives the largest exact plan.
const RATE_SECONDS: u64 = 50;
/// The default of `pace.batch`.
const DEFAULT_BATCH: u16 = 50;
/// In MiB.
const MAX_WORKER_MEMORY: f64 = 64.0;
const TIMEOUT: Duration = Duration::from_secs(1_800);

fn main() -> ExitCode {
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    let Ok(runtime) = tokio::runtime::Runtime::new() else { return ExitCode::FAILURE };
    let result = match arguments.first().map(String::as_str) {
        Some("help" | "--help" | "-h") => {
            println!("{USAGE}");
            Ok(true)
        }
        _ => runtime.block_on(measure(&arguments)),
    };
    match result {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

/// Measures and prints the requested figures. Returns whether none is broken.
async fn measure(wanted: &[String]) -> Result<bool> {
    if let Some(unknown) =
        wanted.iter().find(|figure| !["memory", "sizes", "rate", "copies"].contains(&figure.as_str()))
    {
        return Err(format!("there is no figure {unknown:?}\n{USAGE}").into());
    }
    let wants = |figure: &str| wanted.is_empty() || wanted.iter().any(|name| name == figure);
    let mut figures = Vec::new();
    let result = collect_figures(wants, &mut figures).await;
    table::print(&figures);
    result.map(|()| figures.iter().all(|figure| figure.verdict != Verdict::Broken))
}

async fn collect_figures(wants: impl Fn(&str) -> bool, figures: &mut Vec<Figure>) -> Result<()> {
    if wants("memory") {
        Lab::run("memory", async |lab| memory(lab, figures).await).await?;
    }
    if wants("sizes") {
        Lab::run("sizes", async |lab| sizes(lab, figures).await).await?;
    }
    if wants("copies") {
        Lab::run("copies", async |lab| copies(lab, figures).await).await?;
    }
    if wants("rate") {
        for parallel_rates in [&[10, 30, 50, 100][..], &[2_000]] {
            let runs = parallel_rates.iter().map(async |&per_second| {
                Lab::run(&format!("rate{per_second}"), async |lab| rate(lab, per_second).await).await
            });
            for result in futures::future::join_all(runs).await {
                figures.extend(result?);
            }
        }
    }
    Ok(())
}

/// Calls `check` until it returns a value or an error.
async fn poll<T>(
    what: &str,
    interval: Duration,
    mut check: impl AsyncFnMut() -> Result<Option<T>>,
) -> Result<T> {
    let began = Instant::now();
    while began.elapsed() < TIMEOUT {
        if let Some(value) = check().await? {
            return Ok(value);
        }
        tokio::time::sleep(interval).await;
    }
    Err(format!("timed out waiting for {what}").into())
}

/// Replays without throttling, and checks the kind of plan.
async fn run_at_full_speed(lab: &Lab, select: Value, selected: u64) -> Result<MeasuredReplay> {
    let pace = json!({"messagesPerSecond": 100_000, "batch": 100_000});
    let replay = run_replay(lab, json!({"pace": pace, "select": select}), selected, None).await?;
    let exact = replay.plan.exact.as_ref().map(|exact| exact.messages.unsigned_abs());
    if selected <= MANY && exact != Some(selected) {
        return Err(format!("the plan of {selected} messages is not exact: {:?}", replay.plan).into());
    }
    if selected > MANY && replay.plan.cut_off.is_none() {
        return Err(format!("the plan of {selected} messages has no cut-off: {:?}", replay.plan).into());
    }
    Ok(replay)
}

async fn memory(lab: &Lab, figures: &mut Vec<Figure>) -> Result<()> {
    for (count, selected, select) in
        [(A_MILLION, MANY, json!({"headers": {"x-rare": "yes"}})), (A_MILLION, A_MILLION, Value::Null)]
    {
        lab.fill(count).await?;
        let replay = run_at_full_speed(lab, select, selected).await?;
        let kind = if replay.plan.exact.is_some() { "exact plan" } else { "cut-off" };
        figures.extend(peaks(&format!("{selected} of {count} messages, {kind}"), &replay, MAX_WORKER_MEMORY));
    }
    Ok(())
}

async fn sizes(lab: &Lab, figures: &mut Vec<Figure>) -> Result<()> {
    for (count, size) in [(600, 1_000_000), (50, 14_000_000)] {
        lab.fill_with(count, size).await?;
        let replay = run_at_full_speed(lab, Value::Null, count).await?;
        let limit = ReadResources::DEFAULT_MEMORY.into();
        figures.extend(peaks(&format!("{count} messages of {size} bytes"), &replay, limit));
    }
    Ok(())
}

/// The runs alternate, so that a change in the machine's speed affects both kinds.
async fn copies(lab: &Lab, figures: &mut Vec<Figure>) -> Result<()> {
    let mut seconds = [0.0; 2];
    let mut peak: f64 = 0.0;
    for keeps in [false, true, true, false] {
        lab.namespace.edit_policy(json!({"keepOriginals": keeps, "originalsMaxBytes": 1_u64 << 30})).await?;
        lab.fill(MANY).await?;
        let replay = run_at_full_speed(lab, Value::Null, MANY).await?;
        if keeps {
            lab.await_depth(lab::ORIGINALS, MANY).await?;
            lab.purge(lab::ORIGINALS).await?;
            peak = peak.max(replay.worker.peak);
        }
        seconds[usize::from(keeps)] += replay.duration.as_secs_f64();
    }
    let name = format!("replay of {MANY} messages with copies, relative to one without");
    figures.push(Figure::quantity(name, seconds[1] / seconds[0], "times", Some(1.5)));
    figures.push(Figure::quantity(
        "… worker's peak",
        peak,
        "MiB",
        Some(ReadResources::DEFAULT_MEMORY.into()),
    ));
    Ok(())
}

fn peaks(what: &str, replay: &MeasuredReplay, limit: f64) -> [Figure; 3] {
    [
        Figure::quantity(format!("worker's peak, {what}"), replay.worker.peak, "MiB", Some(limit)),
        Figure::quantity(
            "… of it mapped from the binary and its libraries",
            replay.worker.mapped,
            "MiB",
            None,
        ),
        Figure::quantity("… operator's peak while it plans", replay.operator_peak, "MiB", None),
    ]
}

async fn rate(lab: &Lab, per_second: u32) -> Result<[Figure; 2]> {
    let count = u64::from(per_second) * RATE_SECONDS;
    lab.fill(count).await?;
    let broker = Url::parse(&std::env::var(lab::AMQP_URI)?)?.socket_addrs(|| Some(5672))?;
    let proxy = PublishProxy::start(*broker.first().ok_or("the broker has no address")?).await?;
    run_replay(lab, json!({"pace": {"messagesPerSecond": per_second}}), count, Some(&proxy)).await?;
    let tenths = proxy.tenths()?;
    let published: u64 = tenths.iter().sum();
    if published != count {
        return Err(format!("the proxy saw {published} publishes for {count} messages").into());
    }
    let mean = proxy.mean_rate(DEFAULT_BATCH.into())?;
    let deviation = (mean / f64::from(per_second) - 1.0).abs() * 100.0;
    let burst = tenths.into_iter().max().unwrap_or_default();
    let allowed = u64::from(DEFAULT_BATCH) + u64::from(per_second.div_ceil(10));
    Ok([
        Figure::quantity(format!("{per_second}/s gives {mean:.1}/s: off by"), deviation, "%", Some(3.0)),
        Figure::count(
            "… most publishes in a tenth of a second",
            burst,
            &format!("≤ {allowed}"),
            burst <= allowed,
        ),
    ])
}
