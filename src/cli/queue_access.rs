//! The flags that choose the queue which `redrive inspect` and `redrive export` read.

use tokio_util::sync::CancellationToken;

use super::broker_access::BrokerAccess;
use super::cluster::{Cluster, answered};
use super::controller::stop_on_signals;
use crate::actions::port_forward::ReachedBroker;
use crate::actions::readable_queue::{ReadableQueue, ReadableQueueError};
use crate::api::{Category, ReplayFrom, RetryPipeline, TargetQueue};
use crate::broker::BrokerError;
use crate::broker::replay::queue_read::ScanError;
use crate::topology::names::shell_word;

#[derive(Debug, clap::Args)]
pub(super) struct QueueAccess {
    /// The pipeline's name.
    #[arg(required_unless_present = "queue", add = super::completion::pipelines(), value_parser = super::names::pipeline)]
    pipeline: Option<String>,

    /// Read the quarantine queue of this category instead of the dead-letter queue.
    #[arg(long, value_name = "CATEGORY", conflicts_with = "parking_lot")]
    quarantine: Option<String>,

    /// Read the parking lot instead of the dead-letter queue.
    #[arg(long)]
    parking_lot: bool,

    /// Read this queue of --broker, without a cluster and a pipeline. With a pipeline, read this queue of its
    /// deadLetter.additionalQueues.
    #[arg(long, value_name = "QUEUE", conflicts_with_all = ["quarantine", "parking_lot"])]
    queue: Option<String>,

    /// The vhost of --queue. Default: /.
    #[arg(long, value_name = "VHOST", conflicts_with = "pipeline")]
    vhost: Option<String>,

    /// If a delivery limit forbids reading the queue, lift it permanently with a policy for this queue. On a terminal
    /// the command otherwise asks.
    #[arg(long)]
    lift_delivery_limit: bool,

    /// Read the queue even if Redrive does not know the broker's product or version, the queue's type, or a key of
    /// its policy. A setting that is known to lose messages still forbids reading.
    #[arg(long)]
    allow_unknown_settings: bool,
}

/// A queue that is ready to be read.
pub(super) struct ChosenQueue {
    pub(super) queue: ReadableQueue,
    pub(super) broker: ReachedBroker,
    /// The first Ctrl-C cancels it, so that the scan requeues its messages in their order.
    pub(super) stop: CancellationToken,
    pipeline: Option<RetryPipeline>,
}

impl QueueAccess {
    /// Finds the queue, lets `check` refuse it, and then reaches its broker.
    pub(super) async fn choose(
        &self,
        access: &BrokerAccess,
        cluster: &Cluster,
        check: impl FnOnce(&mut ReadableQueue) -> Result<(), String>,
    ) -> Result<ChosenQueue, String> {
        let (mut queue, broker, pipeline) = if let Some(name) = &self.pipeline {
            let cluster = cluster.connect().await?;
            let pipeline = answered(cluster.api::<RetryPipeline>().get(name)).await?;
            let (flag, from) = match self.quarantine.clone() {
                Some(category) => ("--quarantine", ReplayFrom::Quarantine(Category { category })),
                None if self.parking_lot => ("--parking-lot", ReplayFrom::ParkingLot {}),
                None => (
                    "--queue",
                    self.queue
                        .clone()
                        .map_or(ReplayFrom::DeadLetter {}, |name| ReplayFrom::Queue(TargetQueue { name })),
                ),
            };
            let mut queue = ReadableQueue::of_pipeline(&cluster, &pipeline, &from).await.map_err(
                |error| match error {
                    ReadableQueueError::NoSuchQueue(why) => format!("{flag}: {why}"),
                    ReadableQueueError::Cluster(error) => error.into(),
                },
            )?;
            check(&mut queue)?;
            (queue, access.reach(&cluster, &pipeline).await?, Some(pipeline))
        } else {
            let vhost = self.vhost.clone().unwrap_or_else(|| "/".to_owned());
            let mut queue = ReadableQueue::without_pipeline(vhost, self.queue.clone().unwrap_or_default());
            check(&mut queue)?;
            (queue, ReachedBroker::direct(access.clone().or_environment().required_endpoint()?), None)
        };
        queue.reader.allows_unknown |= self.allow_unknown_settings;
        queue.on_wait = |timeout| {
            eprintln!(
                "waiting up to {}s until a replay or another reader releases the queue",
                timeout.as_secs()
            );
        };
        super::delivery_limit::offer_to_lift(&queue, &broker, self.lift_delivery_limit).await?;
        let stop = CancellationToken::new();
        stop_on_signals(stop.clone())?;
        Ok(ChosenQueue { queue, broker, stop, pipeline })
    }

    /// The start of a command that replays messages of this queue. `None` without a pipeline.
    pub(super) fn replay_command(&self, cluster: &Cluster) -> Option<String> {
        let quarantine = self.quarantine.as_ref().map(|category| format!("quarantine:{category}"));
        let from = quarantine.or_else(|| self.parking_lot.then(|| "parking-lot".to_owned()));
        let from = from.or_else(|| self.queue.as_ref().map(|name| format!("queue:{name}")));
        let flags = cluster.flags().into_iter().chain(from.map(|from| ("--from", from)));
        let flags: String = flags.map(|(flag, value)| format!(" {flag} {}", shell_word(&value))).collect();
        Some(format!("redrive replay {}{flags}", shell_word(self.pipeline.as_ref()?)))
    }
}

impl ChosenQueue {
    /// The error of a scan, with the place where the user can correct the connection.
    pub(super) fn explain(&self, error: &ScanError, access: &BrokerAccess) -> String {
        let text = match error {
            ScanError::Broker(
                BrokerError::Unreachable { address, .. } | BrokerError::Timeout { address, .. },
            ) if *address == self.broker.endpoint.amqp_address() => {
                let in_secret =
                    if self.pipeline.is_some() { "put it into the Secret's key amqpUri, or " } else { "" };
                format!("{error}: if AMQP has another address, {in_secret}use --amqp")
            }
            error => error.to_string(),
        };
        let text = self.broker.explain(text);
        match &self.pipeline {
            Some(pipeline)
                if !matches!(error, ScanError::Cancelled | ScanError::Unsafe(_) | ScanError::Failed(_)) =>
            {
                access.explain(pipeline, text)
            }
            _ => text,
        }
    }
}
