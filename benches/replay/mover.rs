//! One replay in a process of its own, so that its memory and time are its own.

use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use redrive::broker::AddressGuard;
use redrive::broker::replay::{
    self, Assignment, Journal, MovedMessage, ReplayControls, ReplayedQueue, RunReport,
};
use redrive::replay::classifier::ReplayClassifier;
use redrive::replay::outcome::Checkpoint;
use redrive::replay::rewrite::Wire;
use redrive::replay::run::{FailureHandling, Limits, ReplayTarget, Rewriting, RunCanary, RunGuard, RunPace};
use redrive::replay::selection::{CompiledSelection, Criteria};
use reqwest::Url;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::lab::{AMQP_URI, ORIGIN, TARGET, VHOST, endpoint};
use crate::publish_proxy::PublishProxy;
use crate::{Result, process};

/// The word that makes the bench one replay.
pub(crate) const WORD: &str = "move";

/// What to move, and how.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Order {
    pub(crate) per_second: u32,
    pub(crate) batch: u32,
    pub(crate) window: u32,
    /// Whether only the rare messages move.
    pub(crate) rare: bool,
    /// Whether each message is recorded on standard error, as a worker does on its output.
    pub(crate) audit: bool,
    /// Ends after this time, where it is to be measured over a time.
    pub(crate) seconds: Option<u64>,
}

/// What came of it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Moved {
    pub(crate) ended: String,
    pub(crate) replayed: u64,
    pub(crate) examined: u64,
    pub(crate) seconds: f64,
    /// Processor seconds of the process.
    pub(crate) cpu: f64,
    /// Highest resident memory, in KiB.
    pub(crate) peak: f64,
}

impl Order {
    /// As fast as it can.
    pub(crate) fn fast(window: u32) -> Self {
        Self { per_second: 100_000, batch: 100_000, window, rare: false, audit: false, seconds: None }
    }

    /// Carries it out in a process of its own.
    pub(crate) async fn send(&self) -> Result<Moved> {
        self.send_to(&std::env::var(AMQP_URI)?).await
    }

    /// As [`Self::send`], and also returns the number of publishes in each tenth of a second.
    pub(crate) async fn send_timed(&self) -> Result<(Moved, Vec<u64>)> {
        let broker = Url::parse(&std::env::var(AMQP_URI)?)?.socket_addrs(|| Some(5672))?;
        let proxy = PublishProxy::start(*broker.first().ok_or("the broker has no address")?).await?;
        let moved = self.send_to(&format!("amqp://{}", proxy.address)).await?;
        Ok((moved, proxy.tenths()?))
    }

    async fn send_to(&self, amqp_uri: &str) -> Result<Moved> {
        let mut command = Command::new(std::env::current_exe()?);
        command.env(AMQP_URI, amqp_uri).arg(WORD).arg(serde_json::to_string(self)?);
        command.stderr(if self.audit { Stdio::null() } else { Stdio::inherit() });
        let output = tokio::task::spawn_blocking(move || command.output()).await??;
        if !output.status.success() {
            return Err(format!("the replay failed: {}", output.status).into());
        }
        Ok(serde_json::from_slice(&output.stdout)?)
    }
}

/// Writes audit records if they are wanted, and saves no checkpoints.
struct Records {
    audit: bool,
}

impl Journal for Records {
    fn keeps_records(&self) -> bool {
        self.audit
    }

    async fn record(&self, entries: Vec<MovedMessage>) -> std::result::Result<(), String> {
        write_records(&entries)
    }

    async fn checkpoint(&self, _: Checkpoint) -> std::result::Result<(), String> {
        Ok(())
    }
}

/// One line for each message, as a worker writes them.
fn write_records(entries: &[MovedMessage]) -> std::result::Result<(), String> {
    use std::io::Write;
    let mut lines = String::new();
    for entry in entries {
        let record = serde_json::json!({
            "schema": 1, "run": "bench", "request": "bench/replay", "messageId": entry.message.properties.message_id,
            "replayId": entry.replay_id, "went": entry.target, "time": entry.time,
            "from": {"exchange": entry.message.exchange, "routingKey": entry.message.routing_key},
        });
        lines.push_str(&record.to_string());
        lines.push('\n');
    }
    std::io::stderr().write_all(lines.as_bytes()).map_err(|error| error.to_string())
}

/// Carries out an order, and prints what came of it.
pub(crate) async fn carry_out(order: &str) -> Result<()> {
    let order: Order = serde_json::from_str(order)?;
    let began = Instant::now();
    let records = Records { audit: order.audit };
    let (_keep, controls) = watch::channel(controls(&order));
    let nothing = RunReport::default();
    let (reports, seen) = watch::channel(nothing);
    let stop = CancellationToken::new();
    if let Some(seconds) = order.seconds {
        let stop = stop.clone();
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            stop.cancel();
        });
    }
    let ended = replay::run(assignment(&order)?, controls, reports, records, stop).await?;
    let counts = seen.borrow().counts.clone();
    let moved = Moved {
        ended: format!("{ended:?}"),
        replayed: counts.replayed,
        examined: counts.examined,
        seconds: began.elapsed().as_secs_f64(),
        cpu: process::cpu("self")?,
        peak: peak()?,
    };
    println!("{}", serde_json::to_string(&moved)?);
    Ok(())
}

fn controls(order: &Order) -> ReplayControls {
    let canary = RunCanary { messages: 5, after: Duration::from_secs(300), tries: 3 };
    ReplayControls {
        pace: RunPace {
            per_second: order.per_second,
            batch: order.batch,
            pause: Duration::ZERO,
            ramp: None,
            window: order.window,
        },
        guard: RunGuard {
            stop_on_return_percent: 20,
            sample: 50,
            min_returns: 10,
            canary,
            pause_above_target_depth: None,
            require_consumers: false,
            max_unroutable: 1,
            wait_for_returns: Duration::ZERO,
        },
        pause: None,
        cancel: false,
    }
}

/// The run, as its messages carry it.
const REQUEST: &str = "bench/replay";

fn assignment(order: &Order) -> Result<Assignment<ReplayClassifier>> {
    let mut criteria = Criteria::default();
    if order.rare {
        criteria.headers.insert("x-rare".to_owned(), "yes".to_owned());
    }
    let rewriting = Rewriting {
        work_queue: "orders".to_owned(),
        request: REQUEST.to_owned(),
        run: "00000000-0000-0000-0000-000000000000".to_owned(),
        on_failure: FailureHandling::DeadLetter,
        keep_expiration: false,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    };
    let now = || {
        SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .map_or(0, |now| u64::try_from(now.as_millis()).unwrap_or(0))
    };
    let classifier = ReplayClassifier::new(
        CompiledSelection::new(criteria, false)?,
        ReplayTarget::Queue(TARGET.to_owned()),
        rewriting,
        Wire { frame_max: 131_072, max_body: None },
        Box::new(now),
    );
    Ok(Assignment {
        replay_exchange: None,
        from: ReplayedQueue {
            endpoint: Arc::new(endpoint()?),
            guard: AddressGuard::new(true, []),
            vhost: VHOST.to_owned(),
            queue: ORIGIN.to_owned(),
        },
        target: ReplayTarget::Queue(TARGET.to_owned()),
        classifier,
        limits: Limits {
            messages: None,
            scan: 10_000_000,
            deadline: Duration::from_secs(3_600),
            consumer_timeout: None,
            unselected: 0,
            resources: Default::default(),
        },
        checkpoint: None,
        planned: None,
        watched: None,
        sets_consumer_timeout: true,
        request: REQUEST.to_owned(),
    })
}

fn peak() -> Result<f64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).ok_or("no VmHWM")?;
    Ok(line.trim().trim_end_matches(" kB").trim().parse()?)
}
