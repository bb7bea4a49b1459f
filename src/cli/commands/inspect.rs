//! `redrive inspect`: shows why the messages in a dead-letter queue have failed, without removing any.

mod commands;
mod recovery;
mod retries;
mod story;
#[cfg(test)]
mod tests;
mod text;

use std::io::IsTerminal as _;

use redrive_brokers::interface::ScanError;
use redrive_dead_letter::cause::cause_of_id;
use redrive_dead_letter::trace_link::TraceUrl;
use redrive_replay::inspection::search::{TextSearch, TextSearchError};
use redrive_resources::PolicyNeed;
use serde::Serialize;

use self::commands::InspectCommands;
use self::story::ShownStories;
use super::replay::failed;
use super::replay::selection::cause_id;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::read::inspect;
use crate::actions::read::inspect::{InspectReport, InspectRequest};
use crate::actions::read::retry_report::RetryReport;
use crate::actions::read::story::StoryQuery;
use crate::cli::cluster::Cluster;
use crate::cli::flags::broker_access::{BrokerAccess, check_message_ids};
use crate::cli::flags::queue_access::{ChosenQueue, QueueAccess};
use crate::cli::render::escape::clean;
use crate::cli::render::output::OutputFormat;
use crate::cli::{CommandError, CommandOutcome};

const AFTER_HELP: &str = "\
On RabbitMQ the command requeues all messages, which marks them as redelivered.
It refuses a queue that a read could harm: see docs/reference/reading.md. On
Kafka a read changes nothing. On SQS a read hides the messages until it ends,
raises their receive counts, and is billed. The output then shows when the next
message expires. On NATS it first collects failed messages, and shows what it
has missed and what can be lost.

The output begins with the causes of their failures, which include error texts.
Each cause has its variants, what sets its bodies apart, and the values of the
headers in the pipeline's replayPolicy.visibleHeaders and auditHeaders. Counts
by dead-letter reason, origin, age and error type follow. On a terminal the
command shows one screen, unless you add --details.

With --search or --message-id it also tells what has happened to each match,
even if that has left the queue: see docs/guides/find-a-message.md.

With --broker and --queue the command needs neither a cluster nor a pipeline.

With a pipeline it uses the pipeline's Secret if you may read it, and forwards
the ports of a broker that only pods can reach. Otherwise give a broker user of
your own with --broker, and the password in --password-file or
REDRIVE_BROKER_PASSWORD. Without either, let the operator read the queue:
  redrive replay PIPELINE --dry-run

Exit codes:
  0  the queue was read
  1  an error, or no message in the queue matches --cause, --message-id or
     --search";

/// The warning for a queue that was read without its lock.
const UNLOCKED: &str =
    "note: no configure permission on redrive.lock.*, so a concurrent replay may have missed messages";

const DEFAULT_SAMPLES: u32 = 5;
/// The default number of search matches that are listed, except in the short output.
const DEFAULT_MATCHES: u32 = 100;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct InspectArguments {
    #[command(flatten)]
    queue: QueueAccess,

    /// Show the values of this header for each cause, with counts and first times. Repeat the flag
    /// for several. A pipeline must allow the header.
    #[arg(long = "show-header", value_name = "NAME")]
    headers: Vec<String>,

    /// Link to traces, such as 'https://jaeger.example.com/trace/{traceId}'. Default: the pipeline's
    /// replayPolicy.traceUrl.
    #[arg(long, value_name = "TEMPLATE")]
    #[allow(rustdoc::bare_urls)]
    trace_url: Option<TraceUrl>,

    /// Maximum number of messages to read, in queue order.
    #[arg(long, value_name = "MESSAGES", default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    scan_limit: u64,

    /// Number of sample messages to show, in queue order. Default: 5, and none in the short output for a terminal.
    /// With --search: 100, and 5 in the short output.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(u32).range(0..=1_000))]
    samples: Option<u32>,

    /// Show only the messages with this id.
    #[arg(long, value_name = "ID")]
    message_id: Option<String>,

    /// List the messages that contain this text, in any case: in the body, a property, a header or the error, as far
    /// as the pipeline permits. With the name of the message key, orderId=4711 matches exactly that key.
    #[arg(long, value_name = "TEXT", value_parser = |text: &str| TextSearch::new(text).map(|_| text.to_owned()))]
    search: Option<String>,

    /// With --search: match only whole words, so that 4711 finds order-4711, but not 47110.
    #[arg(long, requires = "search")]
    whole_word: bool,

    /// Show only this cause or variant, with its own header values and samples.
    #[arg(long, value_name = "ID", value_parser = cause_id, conflicts_with_all = ["search", "message_id"])]
    cause: Option<String>,

    /// On a terminal, show the full output: more causes, whole error texts, counts and sample messages.
    #[arg(long)]
    details: bool,

    /// Show the bodies of the sample messages. The pipeline's replayPolicy.allowBody must be true.
    #[arg(long)]
    show_bodies: bool,

    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: OutputFormat,

    #[command(flatten)]
    broker: BrokerAccess,

    #[command(flatten)]
    cluster: Cluster,
}

/// Why `redrive inspect` shows no message. `gaps` has the reasons why a wanted message may still exist.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum InspectError {
    #[error(
        "the pipeline hides {hidden}. To read the queue as your own broker user instead, use --broker and --queue.\n{remedy}"
    )]
    Hidden { hidden: &'static str, remedy: String },
    #[error(transparent)]
    InvalidSearch(#[from] TextSearchError),
    #[error("replayPolicy.traceUrl: {0}")]
    InvalidTraceUrl(&'static str),
    #[error("no {} has the id {id:?} among the {read} that were read{}", .noun, on_next_line(.gaps))]
    NoSuchId { noun: &'static str, id: String, read: u64, gaps: String },
    #[error("none of the {read} {} that were read has the cause {cause}{}", .plural, on_next_line(.gaps))]
    NoSuchCause { plural: &'static str, cause: String, read: u64, gaps: String },
    #[error("--search: no match among {searched} {plural}{gaps}{}", on_next_line(.places))]
    NoMatch { plural: &'static str, searched: u64, gaps: String, places: String },
}

pub(in crate::cli) fn run(arguments: &InspectArguments) -> CommandOutcome {
    crate::cli::block_on(inspect(arguments)).unwrap_or_else(failed)
}

async fn inspect(arguments: &InspectArguments) -> Result<CommandOutcome, CommandError> {
    let check = |queue: &mut ReadableQueue| Ok(arguments.require_shown(queue)?);
    let chosen = arguments.queue.choose(&arguments.broker, &arguments.cluster, check).await?;
    check_message_ids(chosen.broker.endpoint.capabilities(), arguments.message_id.as_slice())?;
    let is_short =
        arguments.output == OutputFormat::Text && !arguments.details && std::io::stdout().is_terminal();
    let request = arguments.to_request(&chosen, is_short)?;
    let query = StoryQuery { message_id: request.message_id.clone(), search: request.search.clone() };
    let mut needs = vec![PolicyNeed::Bodies, PolicyNeed::AllHeaders];
    needs.extend(request.search.as_ref().and_then(PolicyNeed::key_for));
    let report = inspect::inspect(&chosen.queue, request, &*chosen.broker.client(), &chosen.stop).await;
    if arguments.search.is_some() && matches!(report, Err(ScanError::Unsafe(_))) {
        chosen.suggest_settings(&needs, &arguments.cluster);
    }
    let mut report = report.map_err(|error| chosen.explain(error, &arguments.broker))?;
    for warning in report.redelivery_warning.iter().chain(&report.requeue_warning) {
        eprintln!("warning: {warning}");
    }
    chosen.report_omissions(&arguments.broker).await;
    if report.is_unlocked {
        eprintln!("{UNLOCKED}");
    }
    for (why, count) in &report.undecoded_bodies {
        let bodies = if *count == 1 { "body is" } else { "bodies are" };
        eprintln!("warning: {count} {bodies} not decoded, because {why}");
    }
    if let Some(note) = &report.key_note {
        eprintln!("note: {}", clean(note));
    }
    if report.search.is_some() && report.shown() == 0 {
        chosen.suggest_settings(&needs, &arguments.cluster);
    }
    let history = arguments.search_history(&chosen, query, &mut report).await;
    if chosen.stop.is_cancelled() {
        return Err(chosen.explain(ScanError::Cancelled, &arguments.broker).into());
    }
    let retries = arguments.read_retries(&chosen, &report).await;
    print_report(arguments, &chosen, InspectOutput { report, retries, history }, is_short)
}

#[derive(Serialize)]
struct InspectOutput {
    #[serde(flatten)]
    report: InspectReport,
    #[serde(skip_serializing_if = "Option::is_none")]
    retries: Option<RetryReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    history: Option<ShownStories>,
}

/// Scripts rely on the exit code to tell whether the queue has a match, so a story does not change it.
fn print_report(
    arguments: &InspectArguments,
    chosen: &ChosenQueue,
    InspectOutput { mut report, retries, history }: InspectOutput,
    is_short: bool,
) -> Result<CommandOutcome, CommandError> {
    let gaps = report.search.as_ref().map(|search| search.not_searched.clone()).unwrap_or_default();
    let places = history.as_ref().map(|history| history.describe_places(&gaps)).unwrap_or_default();
    let stories = history.as_ref().map(|history| history.describe_stories(is_short)).unwrap_or_default();
    let (text, ending) = match arguments.require_match(&report, &places) {
        Ok(()) => {
            let commands = arguments.to_commands(chosen, &report);
            let gap = if places.is_empty() { "" } else { "\n" };
            (
                describe(&mut report, retries.as_ref(), &commands, is_short) + &stories + gap + &places,
                CommandOutcome::Success,
            )
        }
        Err(error) if !history.as_ref().is_some_and(ShownStories::has_stories) => return Err(error.into()),
        Err(_) => {
            report.strings_mut().for_each(|text| *text = clean(text));
            (text::without_match(&report, &stories, &places), CommandOutcome::Failed)
        }
    };
    let outcome = arguments.output.print(&InspectOutput { report, retries, history }, &text);
    Ok(outcome.max(ending))
}

/// Completes the report for output, and returns its text.
fn describe(
    report: &mut InspectReport,
    retries: Option<&RetryReport>,
    commands: &InspectCommands,
    is_short: bool,
) -> String {
    commands.add_to_report(report);
    // JSON doesn't escape every character that a terminal interprets.
    report.strings_mut().for_each(|text| *text = clean(text));
    text::report(report, retries, commands, is_short)
}

impl InspectArguments {
    /// Fails if the pipeline hides what `--show-bodies` or `--show-header` asks for.
    fn require_shown(&self, queue: &ReadableQueue) -> Result<(), InspectError> {
        let mut needs = vec![PolicyNeed::Headers(self.headers.clone())];
        needs.extend(self.show_bodies.then_some(PolicyNeed::Bodies));
        let Some(missing) = queue.missing_settings(&needs) else { return Ok(()) };
        let hidden = match self.show_bodies && !queue.allows_bodies {
            true => "bodies, because replayPolicy.allowBody is false",
            false => "headers that replayPolicy.visibleHeaders doesn't list",
        };
        Err(InspectError::Hidden { hidden, remedy: self.cluster.with_kubectl_flags(missing) })
    }

    /// A search finds the retrying messages through their stories.
    async fn read_retries(&self, chosen: &ChosenQueue, report: &InspectReport) -> Option<RetryReport> {
        let is_filtered = self.search.is_some() || self.message_id.is_some() || self.cause.is_some();
        if is_filtered || report.retrying.unwrap_or(0) == 0 {
            return None;
        }
        let mut retries = RetryReport::read(&chosen.queue, &*chosen.broker.client(), &chosen.stop).await;
        retries.strings_mut().for_each(|text| *text = clean(text));
        Some(retries)
    }

    fn to_request(&self, chosen: &ChosenQueue, is_short: bool) -> Result<InspectRequest, InspectError> {
        let default_samples = match (self.search.is_some(), is_short) {
            (true, false) => DEFAULT_MATCHES,
            (false, true) if !self.show_bodies && self.message_id.is_none() => 0,
            _ => DEFAULT_SAMPLES,
        };
        let policy = chosen.pipeline.as_ref().and_then(|pipeline| pipeline.spec.replay_policy.as_ref());
        let of_pipeline = policy.and_then(|policy| policy.trace_url.as_deref()).map(str::parse).transpose();
        let search = self.search.as_deref().map(TextSearch::new).transpose()?;
        Ok(InspectRequest {
            scan_limit: self.scan_limit,
            samples: self.samples.unwrap_or(default_samples) as usize,
            with_bodies: self.show_bodies,
            message_id: self.message_id.clone(),
            search: search.map(|search| search.with_whole_word(self.whole_word)),
            cause: self.cause.clone(),
            headers: self.headers.clone(),
            trace_url: self.trace_url.clone().or(of_pipeline.map_err(InspectError::InvalidTraceUrl)?),
        })
    }

    /// Fails if no message matches `--message-id`, `--cause` or `--search`. `places` names where else it has searched.
    fn require_match(&self, report: &InspectReport, places: &str) -> Result<(), InspectError> {
        let read = report.read;
        if let Some(id) = self.message_id.clone().filter(|_| report.with_other_ids == read) {
            return Err(InspectError::NoSuchId {
                noun: report.capabilities.words.message,
                id,
                read,
                gaps: places.to_owned() + &text::not_read(report),
            });
        }
        if let Some(cause) = self.cause.clone().filter(|_| report.shown() == 0) {
            let retrying = (report.retrying > Some(0)).then_some(
                "--cause selects only dead letters. To see the errors of retrying messages, leave it out.\n",
            );
            return Err(InspectError::NoSuchCause {
                plural: report.capabilities.words.messages,
                cause,
                read,
                gaps: retrying.unwrap_or_default().to_owned() + &text::not_read(report),
            });
        }
        if report.search.is_some() && report.shown() == 0 {
            return Err(InspectError::NoMatch {
                plural: report.capabilities.words.messages,
                searched: report.without_match,
                gaps: text::search_caveat(report),
                places: places.to_owned(),
            });
        }
        Ok(())
    }

    fn to_commands(&self, chosen: &ChosenQueue, report: &InspectReport) -> InspectCommands {
        let has_pipeline = chosen.pipeline.is_some();
        let without_queue = report.without_return_queue.clone();
        let work_queue = match report.routes.work_queues.as_slice() {
            [only] if !has_pipeline && !report.causes_at_least => Some(only.clone()),
            // Without routes, only the user knows the target.
            [] if !has_pipeline && !chosen.broker.endpoint.capabilities().has_exchanges => {
                Some(chosen.capabilities().words.queue.to_uppercase())
            }
            _ => None,
        };
        // Without the same scan limit, the replay's search would find messages that this inspection has not read.
        let scan_limit = (self.search.is_some() && report.coverage.has_reached_scan_limit())
            .then(|| self.scan_limit.to_string());
        let filters = [
            ("--message-id", self.message_id.clone()),
            ("--search", self.search.clone()),
            ("--scan-limit", scan_limit),
        ];
        let recovery_note = chosen.pipeline.as_ref().and_then(|pipeline| {
            recovery::recovery_note(pipeline, &chosen.queue.name, jiff::Timestamp::now())
        });
        let knows_groups = report.capabilities.kind.has_ordered_groups(&report.queue)
            && report.oldest.len() as u64 == report.shown();
        let samples = report.oldest.iter().filter(|_| knows_groups);
        InspectCommands {
            recovery_note,
            groups: samples.filter_map(|sample| sample.message_group.clone()).collect(),
            without_target: report.without_target.clone(),
            client: self.queue.client_command(&chosen.queue, &self.cluster),
            replay: self.queue.replay_command(&chosen.queue, &self.broker, &self.cluster),
            filters: filters.into_iter().filter_map(|(flag, value)| Some((flag, value?))).collect(),
            is_whole_word: self.whole_word,
            variant: self.cause.clone().filter(|id| cause_of_id(id) != id),
            has_pipeline,
            work_queue,
            without_queue,
            unroutable: report.unroutable.clone(),
            superseded: report.superseded.clone(),
        }
    }
}

/// Empty for an empty text.
fn on_next_line(text: &str) -> String {
    format!("\n{text}").trim_end().to_owned()
}
