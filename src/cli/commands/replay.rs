//! `redrive replay`: builds a DlqReplay from flags, and creates or prints it.

mod batch;
mod direct;
pub(in crate::cli) mod edit;
mod error;
mod fingerprints;
mod flags;
pub(in crate::cli) mod follow;
mod given_flags;
mod interactive;
pub(in crate::cli) mod listing;
mod manifest;
mod outdated;
mod result_table;
mod search;
pub(in crate::cli) mod selection;
mod settings;
pub(in crate::cli) mod short_forms;
mod short_text;
pub(in crate::cli) mod text;

use std::io::{IsTerminal as _, stdin, stdout};

pub(in crate::cli) use batch::ReplayBatchError;
pub(in crate::cli) use error::{ReplayFlagError, ReplayStartError};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use redrive_brokers::interface::Capabilities;
use redrive_resources::{DlqReplay, DlqReplaySpec, Duration, InvalidRun};
pub(in crate::cli) use search::ReplaySearchError;

use self::batch::BatchArguments;
use self::direct::DirectArguments;
use self::edit::EditArguments;
use self::flags::{moment, replay_rate};
use self::follow::{Screen, Until};
use self::selection::SelectionArguments;
use self::short_text::TextLength;
use crate::actions::replay::{control, create};
use crate::cli::cluster::Cluster;
use crate::cli::flags::broker_access::BrokerAccess;
use crate::cli::flags::place::QueueOrExchange;
use crate::cli::render::output::OutputFormat;
use crate::cli::render::suggested_command::SuggestedCommand;
use crate::cli::signals::interruption;
use crate::cli::{CommandError, CommandOutcome, fail, print_problem};

const AFTER_HELP: &str = "\
The command shows the plan, asks, and follows the replay to its result. --yes
and --dry-run do the same without a question, also in a script. A script without
them only creates the replay, and so do --suspend, --not-before and
--after-release without --watch or --wait.

With --broker and --queue, the command needs no cluster, and moves the messages
itself: see docs/guides/existing-dlq.md.

Exit codes:
  0  all selected messages were moved, the plan of a dry run is complete, or the
     replay was only created
  1  an error, you did not confirm, or the replay failed
  3  incomplete: some messages stayed, were not read or may be lost, or a cause,
     id or fingerprint has no match
  4  ended early: stopped by the replay guard or a limit, or cancelled by a user
  5  with --yes or --wait: the replay waits for approval
  6  refused: no message was moved
  7  all selected messages were moved, but some failed again

Ctrl-C ends a replay with --queue. To end another one: redrive cancel NAME
With --selector or --all, the command waits for approvals, Ctrl-C deletes the
replays that have not started, and the exit code is that of the worst result.";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct ReplayArguments {
    /// The pipeline whose dead letters to replay.
    #[arg(add = crate::cli::flags::completion::pipelines(), value_parser = crate::cli::flags::names::pipeline)]
    #[arg(required_unless_present_any = ["pipelines", "queue", "broker"], conflicts_with_all = ["pipelines", "all_namespaces", "parallel"])]
    pipeline: Option<String>,

    /// Reason for the replay, 5 characters or more, such as a ticket or the deployed fix. Optional with --dry-run
    /// and --queue.
    #[arg(short, long, value_name = "TEXT", required_unless_present_any = ["dry_run", "queue", "broker", "follow"])]
    justification: Option<String>,

    /// The replay's name. Default: the pipeline's name and the time.
    #[arg(long, value_name = "NAME")]
    name: Option<String>,

    /// Only make the plan. No message is moved.
    #[arg(long)]
    dry_run: bool,

    /// Print the manifest instead of creating the replay, as yaml unless --output is json.
    #[arg(long, conflicts_with_all = ["watch", "wait"])]
    print: bool,

    /// Print the DlqReplay as json or yaml: as it is in the end if the command waits, and otherwise as it was created.
    #[arg(short, long, value_name = "FORMAT", value_enum, default_value_t, hide_possible_values = true)]
    output: OutputFormat,

    /// Start without confirmation, and show the progress until the end. It also waits for an approval.
    #[arg(long, conflicts_with = "wait")]
    watch: bool,

    /// As --watch, but exit with 5 instead of waiting for an approval.
    #[arg(long)]
    wait: bool,

    /// As --watch, but for an existing replay: the pipeline's open replay, or the replay with this name.
    #[arg(long, conflicts_with_all = ["pipelines", "name", "print", "yes"])]
    follow: bool,

    /// Show the whole plan, and all counts of the result.
    #[arg(long, conflicts_with = "print")]
    details: bool,

    /// Start without confirmation, and wait for the result as --wait does.
    #[arg(short, long, conflicts_with = "print")]
    yes: bool,

    #[command(flatten)]
    direct: DirectArguments,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    batch_of: BatchArguments,

    #[command(flatten)]
    cluster: Cluster,

    /// The queue to read: dead-letter, quarantine:CATEGORY, parking-lot, or queue:NAME for one that
    /// was removed from the pipeline. Default: dead-letter.
    #[arg(long, value_name = "PLACE", help_heading = "Source and target")]
    from: Option<QueueOrExchange>,

    /// The target, such as discard or queue:NAME. RabbitMQ has work-queue, origin, quarantine:CATEGORY, parking-lot,
    /// queue:NAME, exchange:NAME and discard. Kafka and SQS have work-queue, queue:NAME and discard. On Kafka,
    /// topic:NAME means queue:NAME. SQS also has function:NAME, and without a pipeline a URL or an ARN. NATS has
    /// discard, and work-queue, which is the consumer. Default: work-queue.
    #[arg(long, value_name = "PLACE", help_heading = "Source and target")]
    to: Option<QueueOrExchange>,

    /// The routing key for --to exchange:NAME. Default: empty.
    #[arg(long, value_name = "KEY", help_heading = "Source and target")]
    to_key: Option<String>,

    /// Allow a target that routes a message to several queues, or that several consumer groups or NATS consumers read.
    #[arg(long, help_heading = "Source and target")]
    allow_fanout: bool,

    /// Also move the messages that the plan reports as Incompatible. Their consumer may refuse or lose them.
    #[arg(long, help_heading = "Source and target")]
    allow_incompatible: bool,

    /// Move messages even if the target can lose them in this way. Can be repeated.
    #[arg(
        long,
        value_name = "RISK",
        value_delimiter = ',',
        ignore_case = true,
        help_heading = "Source and target"
    )]
    accept_loss: Vec<crate::cli::flags::accept_loss::ExitArgument>,

    /// Write all of Redrive's headers as strings, for consumers that accept no other type.
    #[arg(long, help_heading = "Source and target")]
    string_headers: bool,

    #[command(flatten)]
    select: SelectionArguments,

    #[command(flatten)]
    edit: EditArguments,

    /// Messages per second, such as 50 or 50/s. Default: 10, more for a discard.
    #[arg(long, value_name = "N/s", value_parser = replay_rate, help_heading = "Pace")]
    rate: Option<i32>,

    /// Test each cause with a few messages, speed up to --rate while they succeed, and slow down when they fail again.
    /// A cause whose messages all fail stays in the queue. Replaces the replay guard's failure check. Not on SQS.
    #[arg(long, help_heading = "Pace")]
    #[arg(conflicts_with_all = ["stop_on_return_percent", "sample", "min_returns", "canary_messages", "canary_after", "canary_tries"])]
    adaptive: bool,

    /// Messages between two pauses. Default: a tenth of --rate, from 50 to 2000; with --pause, 50.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i32).range(1..=100_000), help_heading = "Pace")]
    batch: Option<i32>,

    /// How long to pause after each batch.
    #[arg(long, value_name = "DURATION", help_heading = "Pace")]
    pause: Option<Duration>,

    /// Start at this rate and increase it step by step, up to --rate.
    #[arg(long, value_name = "N/s", value_parser = replay_rate, help_heading = "Pace")]
    ramp_from: Option<i32>,

    /// How long each step lasts.
    #[arg(
        long,
        value_name = "DURATION",
        default_value = "30s",
        requires = "ramp_from",
        help_heading = "Pace"
    )]
    ramp_every: Duration,

    /// Factor by which each step increases the rate.
    #[arg(long, value_name = "FACTOR", default_value_t = 2, requires = "ramp_from", value_parser = clap::value_parser!(i32).range(2..=100), help_heading = "Pace")]
    ramp_factor: i32,

    /// Maximum messages in flight. A crash duplicates at most this many. Default: a tenth of --rate, from 500 to 1000.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i32).range(1..=10_000), help_heading = "Pace")]
    window: Option<i32>,

    /// Pause when this percentage of the last --sample messages fails again. Default: 20.
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(i32).range(1..=100), help_heading = "Replay guard")]
    stop_on_return_percent: Option<i32>,

    /// Number of recently moved messages over which the percentage is calculated. Default: 50.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i32).range(1..=100_000), help_heading = "Replay guard")]
    sample: Option<i32>,

    /// Never pause before this many messages have failed again. Default: 10.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i32).range(1..=100_000), help_heading = "Replay guard")]
    min_returns: Option<i32>,

    /// Number of test messages to move after a pause. Default: 5.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i32).range(1..=1_000), help_heading = "Replay guard")]
    canary_messages: Option<i32>,

    /// How long to wait before each test. Default: 5m.
    #[arg(long, value_name = "DURATION", help_heading = "Replay guard")]
    canary_after: Option<Duration>,

    /// Stop the replay after this many failed tests. Default: 3.
    #[arg(long, value_name = "TIMES", value_parser = clap::value_parser!(i32).range(1..=100), help_heading = "Replay guard")]
    canary_tries: Option<i32>,

    /// Pause while the target has more messages than this.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i64).range(1..), help_heading = "Replay guard")]
    pause_above_target_depth: Option<i64>,

    /// Don't require a consumer on the target queue, and don't wait for results before moving more.
    #[arg(long, help_heading = "Replay guard")]
    without_consumers: bool,

    /// Stop after this many messages that RabbitMQ can't route. Default: 1.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i32).range(1..=100_000), help_heading = "Replay guard")]
    max_unroutable: Option<i32>,

    /// The shortest wait for failures after the last message. 0s waits for no results at all. Default: 1s.
    #[arg(long, value_name = "DURATION", help_heading = "Replay guard")]
    wait_for_returns: Option<Duration>,

    /// Retry moved messages that fail again. Default: they are dead-lettered immediately, so that the replay guard
    /// detects them. On SQS and NATS the target's own retries always apply.
    #[arg(long, help_heading = "Messages")]
    retry_failures: bool,

    /// Keep each message's own time to live. Default: remove it. Only on RabbitMQ.
    #[arg(long, help_heading = "Messages")]
    keep_expiration: bool,

    /// How many times a message may be replayed. Default: 3.
    #[arg(long, value_name = "TIMES", value_parser = clap::value_parser!(i32).range(1..=100), help_heading = "Messages")]
    max_replays_per_message: Option<i32>,

    /// The header by which consumers detect duplicates.
    #[arg(long, value_name = "NAME", help_heading = "Messages")]
    idempotency_header: Option<String>,

    /// Add this header to messages without it.
    #[arg(long, requires = "idempotency_header", help_heading = "Messages")]
    idempotency_generate: bool,

    /// Earliest start time, such as 2026-11-29T22:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = moment, help_heading = "Time")]
    not_before: Option<Timestamp>,

    /// Wait until every pod of the pipeline's consumerSelector has this image or tag, for at most 24 hours.
    #[arg(long, value_name = "IMAGE", help_heading = "Time")]
    after_release: Option<String>,

    /// Maximum duration, from the first message. Default: twice the expected duration, rounded up to whole hours.
    #[arg(long, value_name = "DURATION", help_heading = "Time")]
    deadline: Option<Duration>,

    /// Create the replay suspended: it makes its plan, then waits for `redrive resume`.
    #[arg(long, help_heading = "Time")]
    suspend: bool,

    /// Delete the DlqReplay this long after it ends. Default: never.
    #[arg(long, value_name = "DURATION", help_heading = "Time")]
    ttl: Option<Duration>,
}

impl ReplayArguments {
    fn text_length(&self) -> TextLength {
        if self.details { TextLength::Whole } else { TextLength::Brief }
    }

    fn screen(&self, replay: &DlqReplay, capabilities: Capabilities) -> Screen {
        let mut screen = Screen::new(replay, self.output, capabilities);
        screen.text.length = self.text_length();
        screen
    }

    /// Whether the replay is created suspended, and deleted unless the user confirms it. Flags that scripts use turn this
    /// off, because a script inherits its user's terminal.
    fn is_interactive(&self) -> bool {
        let is_scripted = self.watch || self.wait || self.starts_later() || self.output != OutputFormat::Text;
        let is_preview = self.dry_run && self.justification.is_none();
        let can_ask = !self.yes && !self.dry_run && stdin().is_terminal() && stdout().is_terminal();
        !is_scripted && (is_preview || can_ask)
    }

    fn starts_later(&self) -> bool {
        self.suspend || self.not_before.is_some() || self.after_release.is_some()
    }

    /// `None` if the command only creates the replay.
    fn until(&self) -> Option<Until> {
        let waits = self.wait || (self.yes || self.dry_run) && !self.starts_later();
        if self.watch { Some(Until::Ended) } else { waits.then_some(Until::EndedOrAwaitsApproval) }
    }
}

pub(in crate::cli) fn run(arguments: &ReplayArguments) -> CommandOutcome {
    let pipeline = arguments.pipeline.as_deref().unwrap_or_default();
    manifest::manifest(arguments, pipeline, Timestamp::now())
        .map_or_else(failed, |manifest| run_manifest(arguments, manifest))
}

fn run_manifest(arguments: &ReplayArguments, manifest: DlqReplay) -> CommandOutcome {
    if arguments.is_direct() {
        return crate::cli::block_on(direct::run(arguments, manifest.spec)).unwrap_or_else(failed);
    }
    if arguments.select.search.is_some() {
        return match arguments.pipeline.is_some() && !arguments.follow {
            true => crate::cli::block_on(search::run(arguments, manifest)).unwrap_or_else(failed),
            false => failed(ReplayFlagError::SearchWithoutPipeline),
        };
    }
    if arguments.pipeline.is_none() {
        return crate::cli::block_on(batch::run(arguments, manifest.spec)).unwrap_or_else(failed);
    }
    if arguments.follow {
        return crate::cli::block_on(follow_existing(arguments, manifest.spec)).unwrap_or_else(failed);
    }
    if arguments.print {
        return show(&manifest, arguments.output);
    }
    crate::cli::block_on(create(arguments, manifest)).unwrap_or_else(failed)
}

/// Prints an error to standard error.
pub(in crate::cli) fn failed(error: impl Into<CommandError>) -> CommandOutcome {
    let _ = fail(error);
    CommandOutcome::Failed
}

fn refused(why: &str) -> CommandOutcome {
    let _ = print_problem(text::lines(why));
    CommandOutcome::Refused
}

/// Prints the manifest without a status; as YAML unless another format is asked for.
fn show(manifest: &DlqReplay, output: OutputFormat) -> CommandOutcome {
    let output = if output == OutputFormat::Text { OutputFormat::Yaml } else { output };
    output.print_resource(manifest, "")
}

async fn create(arguments: &ReplayArguments, manifest: DlqReplay) -> Result<CommandOutcome, CommandError> {
    let cluster = arguments.cluster.connect().await?;
    let capabilities =
        crate::cli::cluster::read_capabilities(&cluster, &manifest.spec.pipeline_ref.name).await;
    // A script that requests JSON or YAML reads the refusal from the resource's status.
    if arguments.output == OutputFormat::Text
        && let Some(error) = create::why_invalid(&cluster, &manifest).await
    {
        let why = match error {
            InvalidRun::Forbidden { .. } => arguments.cluster.with_kubectl_flags(error),
            _ => error.to_string(),
        };
        return Ok(refused(&format!("InvalidSpec: {why}")));
    }
    if arguments.is_interactive() {
        return interactive::run(arguments, &cluster, manifest, capabilities).await;
    }
    let Some(until) = arguments.until() else {
        let created = create::create(&cluster, manifest, arguments.name.is_none()).await?;
        arguments.output.print_resource(&created, &describe_creation(&created));
        let follow = SuggestedCommand::new(&["replay", "--follow", &created.name_any()])
            .with(arguments.cluster.flags());
        eprint!("The command has not waited for a result. To follow the replay:\n{}", follow.to_block());
        return Ok(CommandOutcome::Success);
    };
    let mut interrupted = Box::pin(interruption()?);
    let mut screen = arguments.screen(&manifest, capabilities);
    if arguments.output == OutputFormat::Text {
        screen.text.causes = interactive::read_causes(&cluster, &manifest, &mut interrupted).await?;
    }
    let created = create::create(&cluster, manifest, arguments.name.is_none()).await?;
    screen.result(&describe_creation(&created));
    interactive::follow_unless_interrupted(arguments, &cluster, screen, &created, until, interrupted).await
}

fn describe_creation(replay: &DlqReplay) -> String {
    format!(
        "dlqreplay/{} created in namespace {}\n",
        replay.name_any(),
        replay.namespace().unwrap_or_default()
    )
}

async fn follow_existing(
    arguments: &ReplayArguments,
    spec: DlqReplaySpec,
) -> Result<CommandOutcome, CommandError> {
    let pipeline_ref = spec.pipeline_ref.clone();
    let justification = manifest::NO_JUSTIFICATION.to_owned();
    if spec != (DlqReplaySpec { pipeline_ref, justification, ..DlqReplaySpec::default() }) {
        return Err(ReplayFlagError::FollowWithSettings.into());
    }
    let cluster = arguments.cluster.connect().await?;
    let replay = control::find_replay(&cluster, &spec.pipeline_ref.name).await?;
    let capabilities = crate::cli::cluster::read_capabilities(&cluster, &replay.spec.pipeline_ref.name).await;
    let mut screen = arguments.screen(&replay, capabilities);
    screen.shown_plan = None;
    screen.follow(&cluster, &replay, arguments.until().unwrap_or(Until::Ended)).await
}
