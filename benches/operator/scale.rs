//! Five times as many pipelines as the other figures have, over 50 vhosts.

use std::net::TcpListener;
use std::time::{Duration, Instant};

use crate::Result;
use crate::changes::is_small;
use crate::figures::{Bench, VHOST, rest, settle};
use crate::meter::Meter;
use crate::process::Operator;
use crate::shapes::Shape;
use crate::table::Figure;

const VHOSTS: usize = 50;
const PIPELINES: usize = 5_000;
const PATIENCE: Duration = Duration::from_secs(900);

impl Bench {
    pub(crate) async fn five_thousand(&mut self) -> Result<()> {
        let vhosts: Vec<String> = (0..VHOSTS).map(|number| format!("{VHOST}-{number}")).collect();
        let pipelines = if is_small() { 10 * VHOSTS } else { PIPELINES };
        let cluster = self.fresh("many", &vhosts).await?;
        let operator = Operator::start(&cluster.namespace)?;
        settle().await;
        let shape = (Shape::ClassicApplication, pipelines);
        let took = self.apply(&cluster, &operator, shape, &vhosts, "Retain").await?;
        self.add(Figure::time(
            format!("{pipelines} pipelines, mode Application, classic queues, 50 vhosts"),
            took,
            None,
        ));
        self.poll_load("with the default budget", Duration::from_secs(300)).await;
        operator.stop().await?;
        let (operator, took) = restart(&cluster.namespace, pipelines, &["--poll-interval", "1h"]).await?;
        self.add(Figure::time(format!("restart with {pipelines} settled pipelines"), took, None));
        self.add(Figure::quantity("… CPU time of the operator", operator.cpu()?, "s", None));
        rest().await;
        let (resident, peak) = (operator.resident()?, operator.peak()?);
        self.add(Figure::quantity(format!("resident with {pipelines}"), resident / 1024.0, "MiB", None));
        self.add(Figure::quantity(
            format!("peak after a restart with {pipelines}"),
            peak / 1024.0,
            "MiB",
            None,
        ));
        self.edit(&cluster, &pipelines.to_string()).await?;
        operator.stop().await?;
        let (operator, _) = restart(&cluster.namespace, pipelines, &["--broker-time-percent", "100"]).await?;
        self.poll_load("without a budget", Duration::from_secs(120)).await;
        self.clean(operator, cluster, &vhosts).await
    }

    /// The broker's CPU time while the operator only polls, as a share of one core.
    async fn poll_load(&mut self, case: &str, time: Duration) {
        rest().await;
        let meter = Meter::start(None);
        tokio::time::sleep(time).await;
        let share =
            meter.used().get("broker-43").map_or(f64::NAN, |seconds| seconds / time.as_secs_f64() * 100.0);
        self.add(Figure::quantity(
            format!("CPU of the broker during polls {case}"),
            share,
            "% of a core",
            None,
        ));
    }
}

/// Starts the operator, and waits until it has reconciled this number of pipelines. Waiting until it is idle would not
/// work: it may wait a minute for the broker.
pub(crate) async fn restart(
    namespace: &str,
    pipelines: usize,
    flags: &[&str],
) -> Result<(Operator, Duration)> {
    let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?.to_string();
    let client = reqwest::Client::builder().no_proxy().build()?;
    let began = Instant::now();
    let operator = Operator::start_with(namespace, &[flags, &["--metrics-address", &address]].concat())?;
    while began.elapsed() < PATIENCE {
        tokio::time::sleep(Duration::from_secs(2)).await;
        if let Ok(metrics) = client.get(format!("http://{address}/metrics")).send().await
            && reconciled(&metrics.text().await?) >= pipelines
        {
            return Ok((operator, began.elapsed()));
        }
    }
    Err("the operator has not reconciled all pipelines after its restart".into())
}

fn reconciled(metrics: &str) -> usize {
    let counts =
        |line: &&str| line.starts_with("controller_runtime_reconcile_total") && line.contains("success");
    metrics.lines().filter(counts).filter_map(|line| line.rsplit(' ').next()?.parse::<usize>().ok()).sum()
}
