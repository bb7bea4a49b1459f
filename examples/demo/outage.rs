//! The payment provider goes down and comes back, and the dead-letter queue empties without a person.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use kube::api::{Patch, PatchParams};
use kube::{Api, Client};
use redrive_resources::RetryPipeline;
use serde_json::{Value, json};

use crate::orders::{Order, Outcome};
use crate::show::Show;
use crate::workers::Release;
use crate::{Arguments, Result};

/// The pause between two orders.
const PACE: Duration = Duration::from_millis(200);
const PATIENCE: Duration = Duration::from_secs(240);

struct Outage<'a> {
    show: &'a mut Show,
    pipelines: Api<RetryPipeline>,
    name: &'a str,
    began: Instant,
    /// Orders that are not processed yet.
    open: BTreeSet<String>,
    published: usize,
    shown: String,
}

/// The replay that has stopped leaves its dead letters, and consumers that fail.
pub(crate) async fn show(show: &mut Show, client: Client, arguments: &Arguments) -> Result<()> {
    show.screen
        .title("The payment provider is down. The pipeline gets spec.recovery, with a circuit breaker");
    let open = show.broker.peek(&show.topology.dead).await?.into_iter().collect();
    let pipelines = Api::namespaced(client, &arguments.namespace);
    let (name, began) = (arguments.pipeline.as_str(), Instant::now());
    let mut outage = Outage { show, pipelines, name, began, open, published: 0, shown: String::new() };
    let rule = json!({
        "delays": ["5s", "10s", "30s"],
        "pace": {"messagesPerSecond": 50, "ramp": {"from": 10, "factor": 2, "every": "2s"}},
        "circuitBreaker": {"closeAfter": "5s"},
    });
    outage.set_rule(rule).await?;
    let waits =
        |pipeline: &RetryPipeline| pipeline.recovery_status().is_some_and(|status| status.reason == "Outage");
    outage.run(true, |pipeline, _| pipeline.has_paused_retries() && waits(pipeline)).await?;

    outage.show.screen.title("The provider is back. No user does anything");
    outage.show.deploy(arguments, Release::Fixed).await?;
    outage.run(true, |pipeline, _| !pipeline.has_paused_retries()).await?;
    outage.run(false, |_, open| open == 0).await?;
    outage.show.until_count(&outage.show.topology.dead, 0).await?;
    println!("The dead-letter queue is empty, and all orders are processed");
    outage.set_rule(Value::Null).await
}

impl Outage<'_> {
    async fn set_rule(&self, rule: Value) -> Result<()> {
        let patch = Patch::Merge(json!({"spec": {"recovery": rule}}));
        Ok(self.pipelines.patch(self.name, &PatchParams::default(), &patch).await.map(drop)?)
    }

    /// Shows each change of state until `is_done`, which also gets the number of open orders.
    async fn run(
        &mut self,
        with_traffic: bool,
        is_done: impl Fn(&RetryPipeline, usize) -> bool,
    ) -> Result<()> {
        while self.began.elapsed() < PATIENCE {
            if with_traffic {
                self.published += 1;
                let order = Order::declined("outage", self.published);
                self.show.broker.publish(&order, &self.show.topology).await?;
                self.open.insert(order.name);
            }
            for report in self.show.listen_for(PACE).await? {
                if report.result == Outcome::Processed {
                    self.open.remove(&report.order);
                }
            }
            let pipeline = self.pipelines.get(self.name).await?;
            self.print(&pipeline).await?;
            if is_done(&pipeline, self.open.len()) {
                return Ok(());
            }
        }
        Err(format!("{} orders are still open; recovery is: {}", self.open.len(), self.shown).into())
    }

    async fn print(&mut self, pipeline: &RetryPipeline) -> Result<()> {
        let Some(status) = pipeline.recovery_status() else { return Ok(()) };
        let retries = if pipeline.has_paused_retries() { "paused" } else { "on" };
        let state = format!("retries {retries:6}  {:?}: {}", status.state, status.message);
        if std::mem::replace(&mut self.shown, state) != self.shown {
            let dead = self.show.broker.counts(&self.show.topology).await?[&self.show.topology.dead];
            println!(
                "{:7.1} s  DLQ {:3}  {}",
                self.began.elapsed().as_secs_f64(),
                dead.unwrap_or(0),
                self.shown
            );
        }
        Ok(())
    }
}
