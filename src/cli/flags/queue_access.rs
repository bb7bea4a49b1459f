//! The flags that choose the queue of `redrive inspect`, `export` and `restore`.

use std::time::Duration;

use redrive_brokers::interface::{Capabilities, ScanError};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_replay::inspection::key::KeyLocation;
use redrive_resources::{Category, PolicyNeed, ReplayFrom, RetryPipeline, TargetQueue};
use tokio_util::sync::CancellationToken;

use super::broker_access::{BrokerAccess, refuse_flags};
use super::framework_file::FrameworkFile;
use super::place::source;
use crate::actions::access::leased_read::describe_effects;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::{ReadableQueue, ReadableQueueError};
use crate::cli::CommandError;
use crate::cli::cluster::{Cluster, ClusterError, get_pipeline};
use crate::cli::render::escape::clean;
use crate::cli::render::suggested_command::SuggestedCommand;
use crate::cli::signals::stop_on_signals;

/// Why the flags name no queue.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum QueueAccessError {
    #[error("name a pipeline, or a queue with --broker and --queue: `redrive status` lists them")]
    NoQueue,
    #[error("--vhost cannot be used with a pipeline")]
    VhostWithPipeline,
    #[error("--framework-headers cannot be used with a pipeline: add the lines of the file to its spec")]
    FrameworkWithPipeline,
    #[error("--message-key cannot be used with a pipeline: set its spec.messageKey")]
    KeyWithPipeline,
    #[error(transparent)]
    Pipeline(#[from] ClusterError),
    #[error("{source}\nFor a queue without a pipeline, write --queue {}", clean(.name))]
    QueueAsPipeline { name: String, source: Box<QueueAccessError> },
    #[error(transparent)]
    NotInPipeline(ReadableQueueError),
}

/// A failed scan, with what the user needs to correct the connection.
#[derive(Debug, thiserror::Error)]
#[error("{source}{advice}")]
pub(in crate::cli) struct ExplainedScanError {
    source: Box<ScanError>,
    advice: String,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct QueueArguments {
    /// The pipeline's name.
    #[arg(add = super::completion::pipelines(), value_parser = super::names::pipeline)]
    pipeline: Option<String>,

    /// The pipeline's queue: dead-letter, quarantine:CATEGORY, parking-lot or queue:NAME. Default: dead-letter.
    #[arg(long, value_name = "PLACE", value_parser = source, requires = "pipeline")]
    #[arg(conflicts_with_all = ["quarantine", "parking_lot", "queue"])]
    from: Option<ReplayFrom>,

    /// An alias for the place quarantine:CATEGORY.
    #[arg(long, value_name = "CATEGORY", requires = "pipeline", conflicts_with = "parking_lot")]
    quarantine: Option<String>,

    /// An alias for the place parking-lot.
    #[arg(long, requires = "pipeline")]
    parking_lot: bool,

    /// Use this queue or topic of --broker, without a cluster and a pipeline. With a pipeline, use this queue of its
    /// deadLetter.additionalQueues, or its queue of originals. The URL or ARN of an SQS queue needs no --broker. On NATS, write STREAM/CONSUMER.
    #[arg(long, alias = "topic", value_name = "QUEUE", conflicts_with_all = ["quarantine", "parking_lot"])]
    queue: Option<String>,

    /// On RabbitMQ: the vhost of --queue. Default: the vhost in the broker's address, or /.
    #[arg(long, value_name = "VHOST")]
    vhost: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct QueueAccess {
    #[command(flatten)]
    source: QueueArguments,

    /// If a delivery limit forbids reading the queue, lift it permanently with a policy for this queue. On a terminal
    /// the command otherwise asks. Only on RabbitMQ.
    #[arg(long)]
    lift_delivery_limit: bool,

    /// Read the queue even if Redrive does not know the broker's product or version, the queue's type, or a key of its
    /// policy. A setting that is known to lose messages still forbids reading. Only on RabbitMQ.
    #[arg(long)]
    allow_unknown_settings: bool,

    /// With --queue: a YAML file that names the headers in which your application records its failures. A pipeline
    /// has the same lines in spec.frameworkHeaders.
    #[arg(long, value_name = "FILE", value_parser = FrameworkFile::read)]
    framework_headers: Option<FrameworkFile>,

    /// With --queue: the value by which you know a message, as /orderId for a field of the body or as header:NAME. A
    /// pipeline has spec.messageKey.
    #[arg(long, value_name = "KEY")]
    message_key: Option<KeyLocation>,
}

/// A queue that is ready to be read.
pub(in crate::cli) struct ChosenQueue {
    pub(in crate::cli) queue: ReadableQueue,
    pub(in crate::cli) broker: ReachedBroker,
    /// Cancelled by the first Ctrl-C, so that the scan requeues its messages in order.
    pub(in crate::cli) stop: CancellationToken,
    pub(in crate::cli) pipeline: Option<RetryPipeline>,
}

impl QueueArguments {
    /// As `--vhost` and `--queue`. A broker without vhosts has an empty one.
    pub(in crate::cli) fn of_queue(vhost: &str, queue: &str) -> Self {
        let vhost = Some(vhost.to_owned()).filter(|vhost| !vhost.is_empty());
        Self {
            pipeline: None,
            from: None,
            quarantine: None,
            parking_lot: false,
            queue: Some(queue.to_owned()),
            vhost,
        }
    }

    /// The queue of the pipeline that the flags name.
    fn place(&self) -> ReplayFrom {
        match (&self.from, self.quarantine.clone(), self.queue.clone()) {
            (Some(place), ..) => place.clone(),
            (_, Some(category), _) => ReplayFrom::Quarantine(Category { category }),
            (.., Some(name)) => ReplayFrom::Queue(TargetQueue { name }),
            _ if self.parking_lot => ReplayFrom::ParkingLot {},
            _ => ReplayFrom::DeadLetter {},
        }
    }

    /// Finds the queue, reaches its broker, and lets `check` refuse it.
    pub(in crate::cli) async fn find(
        &self,
        access: &BrokerAccess,
        cluster: &Cluster,
        check: impl FnOnce(&mut ReadableQueue) -> Result<(), CommandError>,
    ) -> Result<(ReadableQueue, ReachedBroker, Option<RetryPipeline>), CommandError> {
        if let Some(name) = &self.pipeline {
            // With --broker, the user has often meant a queue name.
            let or_queue = |error: QueueAccessError| match access.is_given() || self.vhost.is_some() {
                true => QueueAccessError::QueueAsPipeline { name: name.clone(), source: Box::new(error) },
                false => error,
            };
            if self.vhost.is_some() {
                return Err(or_queue(QueueAccessError::VhostWithPipeline).into());
            }
            let cluster = cluster.connect().await.map_err(|error| or_queue(error.into()))?;
            let pipeline = get_pipeline(&cluster, name).await.map_err(|error| or_queue(error.into()))?;
            let from = self.place();
            let originals = pipeline.spec.originals_queue().filter(|name| {
                matches!(&from, ReplayFrom::Queue(queue) if queue.name == *name)
                    && !pipeline.dead_letter_queues().contains(&name.as_str())
            });
            let from = if originals.is_some() { ReplayFrom::DeadLetter {} } else { from };
            let mut queue = match ReadableQueue::of_pipeline(&cluster, &pipeline, &from).await {
                Ok(queue) => ReadableQueue { name: originals.unwrap_or(queue.name), ..queue },
                Err(ReadableQueueError::Cluster(error)) => return Err(error.into()),
                Err(source) => return Err(QueueAccessError::NotInPipeline(source).into()),
            };
            check(&mut queue)?;
            Ok((queue, access.reach(&cluster, &pipeline).await?, Some(pipeline)))
        } else {
            let name = self.queue.clone().or_else(|| access.queue());
            let name = name.filter(|name| !name.is_empty()).ok_or(QueueAccessError::NoQueue)?;
            let (broker, vhost, name) = access.find_queue(self.vhost.as_deref(), &name).await?;
            let mut queue = ReadableQueue::without_pipeline(vhost, name);
            check(&mut queue)?;
            Ok((queue, broker, None))
        }
    }
}

impl QueueAccess {
    /// As [`QueueArguments::find`], and prepares the queue for reading.
    pub(in crate::cli) async fn choose(
        &self,
        access: &BrokerAccess,
        cluster: &Cluster,
        check: impl FnOnce(&mut ReadableQueue) -> Result<(), CommandError>,
    ) -> Result<ChosenQueue, CommandError> {
        if self.framework_headers.is_some() && self.source.pipeline.is_some() {
            return Err(QueueAccessError::FrameworkWithPipeline.into());
        }
        if self.message_key.is_some() && self.source.pipeline.is_some() {
            return Err(QueueAccessError::KeyWithPipeline.into());
        }
        let (mut queue, broker, pipeline) = self.source.find(access, cluster, check).await?;
        let capabilities = broker.endpoint.capabilities();
        if capabilities.kind != BrokerKind::RabbitMq {
            let flags = [
                ("--lift-delivery-limit", self.lift_delivery_limit),
                ("--allow-unknown-settings", self.allow_unknown_settings),
            ];
            refuse_flags(capabilities, flags)?;
        }
        if pipeline.is_none() {
            queue.frameworks = FrameworkFile::table(self.framework_headers.as_ref());
            queue.key = KeyLocation::or_default(self.message_key.clone(), capabilities);
        }
        queue.reader.allows_unknown |= self.allow_unknown_settings;
        ChosenQueue::prepare(queue, broker, pipeline, self.lift_delivery_limit).await
    }

    /// The command that prints the code with which consumers report their errors to this queue.
    pub(in crate::cli) fn client_command(
        &self,
        queue: &ReadableQueue,
        cluster: &Cluster,
    ) -> SuggestedCommand {
        let command = match &self.source.pipeline {
            Some(pipeline) => SuggestedCommand::new(&["client", pipeline]).with(cluster.flags()),
            None => SuggestedCommand::new(&["client"])
                .with([("--work-queue", "QUEUE"), ("--dlq", queue.name.as_str())]),
        };
        command.with([("--for", "FRAMEWORK")])
    }

    /// False for the other queues of a pipeline, such as its parking lot.
    pub(in crate::cli) fn is_dead_letter_queue(&self) -> bool {
        self.source.pipeline.is_none() || self.source.place() == (ReplayFrom::DeadLetter {})
    }

    /// An `export` or a `restore` of `name`, which is the dead-letter `queue` or another queue of its pipeline.
    pub(in crate::cli) fn command_on(
        &self,
        words: &[&str],
        queue: &ReadableQueue,
        name: &str,
        access: &BrokerAccess,
        cluster: &Cluster,
    ) -> SuggestedCommand {
        let Some(pipeline) = &self.source.pipeline else {
            return access.command_with(words, &queue.vhost, name);
        };
        let other = if name == queue.name { "" } else { name };
        let command = access.command_with(&[words, &[pipeline]].concat(), "", other);
        command.with(cluster.flags())
    }

    /// The start of a command that replays messages of this queue.
    pub(in crate::cli) fn replay_command(
        &self,
        queue: &ReadableQueue,
        access: &BrokerAccess,
        cluster: &Cluster,
    ) -> SuggestedCommand {
        let Some(pipeline) = &self.source.pipeline else {
            let file = self.framework_headers.as_ref().map(|file| ("--framework-headers", &file.path));
            let key = self.message_key.as_ref().map(|key| ("--message-key", key.to_string()));
            let command = access.command("replay", &queue.vhost, &queue.name).with(file).with(key);
            return command.with_switch("--allow-unknown-settings", self.allow_unknown_settings);
        };
        let from = match self.source.place() {
            ReplayFrom::DeadLetter {} | ReplayFrom::Originals(_) => None,
            ReplayFrom::Quarantine(Category { category }) => Some(format!("quarantine:{category}")),
            ReplayFrom::ParkingLot {} => Some("parking-lot".to_owned()),
            ReplayFrom::Queue(TargetQueue { name }) => Some(format!("queue:{name}")),
        };
        SuggestedCommand::new(&["replay", pipeline])
            .with(cluster.flags())
            .with(from.map(|from| ("--from", from)))
    }
}

pub(in crate::cli) fn report_lock_wait(timeout: Duration) {
    eprintln!("waiting up to {}s until a replay or another reader releases the queue", timeout.as_secs());
}

/// For a command whose purpose is to read the queue. Prints `effects` if the read is leased.
pub(in crate::cli) fn request_read(queue: &mut ReadableQueue, broker: &ReachedBroker, effects: &str) {
    queue.is_requested = true;
    queue.on_wait = report_lock_wait;
    if broker.endpoint.capabilities().has_leased_reads {
        eprintln!("note: {effects}");
        queue.on_wait = |timeout| {
            eprintln!(
                "waiting up to {}s for messages that the queue counts, but another reader may hide",
                timeout.as_secs()
            )
        };
    }
}

impl ChosenQueue {
    /// Prints how the ledger and `--consumer-group` have affected a read.
    pub(in crate::cli) async fn report_omissions(&self, access: &BrokerAccess) {
        access.report_omissions(&*self.broker.client(), &self.queue.name).await;
    }

    pub(in crate::cli) fn capabilities(&self) -> Capabilities {
        self.broker.endpoint.capabilities()
    }

    pub(in crate::cli) async fn prepare(
        mut queue: ReadableQueue,
        broker: ReachedBroker,
        pipeline: Option<RetryPipeline>,
        lift_delivery_limit: bool,
    ) -> Result<Self, CommandError> {
        request_read(&mut queue, &broker, &describe_effects());
        super::delivery_limit::offer_to_lift(&queue, &broker, lift_delivery_limit).await?;
        let stop = CancellationToken::new();
        stop_on_signals(stop.clone())?;
        Ok(Self { queue, broker, stop, pipeline })
    }

    /// Prints the patch that meets these needs, unless the pipeline meets them. The command's own read reports other
    /// obstacles, and is more recent than the status.
    pub(in crate::cli) fn suggest_settings(&self, needs: &[PolicyNeed], cluster: &Cluster) {
        if let Some(missing) = self.queue.missing_settings(needs) {
            eprintln!("note: {}", cluster.with_kubectl_flags(missing.describe_patch()));
        }
    }

    /// Adds the source of the connection settings to a scan error, so that the user can correct them.
    pub(in crate::cli) fn explain(&self, error: ScanError, access: &BrokerAccess) -> ExplainedScanError {
        let mut advice = self.broker.scan_advice(&error, self.pipeline.is_some());
        if let Some(pipeline) = &self.pipeline
            && !matches!(error, ScanError::Cancelled | ScanError::Unsafe(_) | ScanError::Failed(_))
        {
            advice.push_str(&access.connection_note(&pipeline.spec.broker_for_replays()));
        }
        ExplainedScanError { source: Box::new(error), advice }
    }
}
