//! `redrive replay --broker --queue`: plans, asks, and moves the messages in this process.

mod joint_progress;
mod ledger_copy;
mod part_printer;
mod questions;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use redrive_brokers::interface::{Broker, ScanError};
use redrive_dead_letter::broker_rules::TargetNameError;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{
    AcceptedLoss, DlqReplay, DlqReplaySpec, ProgressOutcome, ReplayOperation, TargetKind,
};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting::shell_word;
use tokio_util::sync::CancellationToken;

use self::part_printer::PartPrinter;
use super::edit::describe_examples;
use super::error::{ReplayFlagError, ReplayStartError};
use super::interactive::confirm_start;
use super::listing::describe_listing;
use super::short_text::{ReplayText, TextLength};
use super::{ReplayArguments, refused, text};
use crate::actions::access::leased_read::REPLAY_EFFECTS;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::direct_replay::files::{create_state_directory, state_directory};
use crate::actions::replay::direct_replay::ledger::{NO_HISTORY, needs_start_time};
use crate::actions::replay::direct_replay::{DirectReplay, DirectReplayError, PlanRefusal};
use crate::cli::flags::broker_access::refuse_flags;
use crate::cli::flags::delivery_limit::offer_to_lift;
use crate::cli::flags::framework_file::FrameworkFile;
use crate::cli::flags::place::QueueOrExchange;
use crate::cli::flags::queue_access::{ChosenQueue, request_read};
use crate::cli::signals::stop_on_signals;
use crate::cli::{CommandError, CommandOutcome, print};

/// How long a stop may take before the command explains the wait.
const SILENT_STOP: Duration = Duration::from_secs(2);

/// The flags that need a DlqReplay or a pipeline.
const CLUSTER_ARGUMENTS: [&str; 17] = [
    "pipelines",
    "all_namespaces",
    "parallel",
    "name",
    "print",
    "output",
    "follow",
    "from",
    "not_before",
    "after_release",
    "suspend",
    "ttl",
    "namespace",
    "context",
    "kubeconfig",
    "impersonated",
    "pipeline",
];

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Without a cluster")]
#[command(group(clap::ArgGroup::new("direct").multiple(true).conflicts_with_all(CLUSTER_ARGUMENTS)
    .args(["broker", "amqp", "username", "password_file", "token_file", "ca"])
    .args(["creds", "nkey", "tls_first", "inbox_prefix"])
    .args(["client_config", "schema_registry", "consumer_group", "ledger_topic", "ledger"])))]
pub(super) struct DirectArguments {
    /// Replay this queue, topic or STREAM/CONSUMER of --broker. Each message returns to the queue in which it failed,
    /// unless --to is queue:NAME or discard. With --to origin on RabbitMQ, messages that an alternate exchange has
    /// collected return to their exchange.
    #[arg(long, alias = "topic", value_name = "QUEUE", group = "direct")]
    queue: Option<String>,

    /// On RabbitMQ: the vhost of --queue. Default: the vhost in the broker's address, or /.
    #[arg(long, value_name = "VHOST", group = "direct")]
    vhost: Option<String>,

    /// Append the audit records to this file. Default: QUEUE-TIME.audit.jsonl, in the default directory of --archive.
    #[arg(long, value_name = "FILE", group = "direct")]
    audit_file: Option<PathBuf>,

    /// The new file in which the messages are saved before they leave the queue. Default: QUEUE-TIME.archive.jsonl
    /// in ~/.local/state/redrive.
    #[arg(long, value_name = "FILE", group = "direct")]
    archive: Option<PathBuf>,

    /// Save no copy of the messages. A message that is lost after its move can't be restored then.
    #[arg(long, group = "direct", conflicts_with = "archive")]
    no_archive: bool,

    /// Allow --to discard for a retry queue, whose messages wait for another attempt. Only on RabbitMQ.
    #[arg(long, group = "direct")]
    discard_retries: bool,

    /// As for redrive inspect: lift a delivery limit that forbids reading the queue, without asking. Only on RabbitMQ.
    #[arg(long, group = "direct")]
    lift_delivery_limit: bool,

    /// As for redrive inspect: read the queue even if Redrive does not know one of its settings. On Kafka: replay
    /// without asking, even if the plan reports a fact about the target as unknown.
    #[arg(long, group = "direct")]
    allow_unknown_settings: bool,

    /// As for redrive inspect: a YAML file that names the headers in which your application records its failures.
    #[arg(long, value_name = "FILE", value_parser = FrameworkFile::read, group = "direct")]
    framework_headers: Option<FrameworkFile>,

    /// As for redrive inspect: the value by which you know a message, such as /orderId or header:order-id.
    #[arg(long, value_name = "KEY", group = "direct")]
    message_key: Option<KeyLocation>,
}

impl ReplayArguments {
    /// It exists if the command needs it, because the command has created it at its start.
    fn default_directory(&self) -> PathBuf {
        state_directory().unwrap_or_default()
    }

    /// Why a file that the flags don't name can't be written.
    fn refuse_state_directory(&self) -> Option<String> {
        let DirectArguments { audit_file, archive, no_archive, .. } = &self.direct;
        let has_all_files = audit_file.is_some() && (archive.is_some() || *no_archive);
        let error = create_state_directory().err().filter(|_| !has_all_files)?;
        Some(format!("{error}, or name the files with --archive and --audit-file"))
    }

    /// The audit file, and the first archive.
    fn files(&self, direct: &DirectReplay) -> (PathBuf, Option<PathBuf>) {
        let DirectArguments { audit_file, archive, no_archive, .. } = &self.direct;
        let audit =
            audit_file.clone().unwrap_or_else(|| direct.default_audit_file(&self.default_directory()));
        let archive = || archive.clone().unwrap_or_else(|| direct.default_archive(&self.default_directory()));
        (audit, (!no_archive).then(archive))
    }

    fn archive_directory(&self) -> Option<PathBuf> {
        let named = self.direct.archive.as_deref().map(|file| file.parent().unwrap_or(file).to_owned());
        (!self.direct.no_archive).then(|| named.unwrap_or_else(|| self.default_directory()))
    }

    /// The queue of `--queue`, or of the broker's address.
    pub(super) fn named_queue(&self) -> Option<String> {
        self.direct.queue.clone().or_else(|| self.broker.queue())
    }

    pub(super) fn is_direct(&self) -> bool {
        self.pipeline.is_none() && !self.batch_of.is_given()
    }
}

fn check_flags(arguments: &DirectArguments, spec: &DlqReplaySpec) -> Result<(), ReplayFlagError> {
    if !matches!(
        spec.to().kind(),
        Some(TargetKind::WorkQueue | TargetKind::Origin | TargetKind::Queue | TargetKind::Discard)
    ) {
        return Err(ReplayFlagError::TargetNeedsPipeline);
    }
    if arguments.discard_retries && spec.operation() != ReplayOperation::Discard {
        return Err(ReplayFlagError::RetriesWithoutDiscard);
    }
    if spec.guard.is_some() && spec.operation() == ReplayOperation::Discard {
        return Err(ReplayFlagError::GuardWithDiscard);
    }
    Ok(())
}

/// Refuses the flags that would have no effect on this broker.
fn check_broker_flags(arguments: &ReplayArguments, spec: &DlqReplaySpec) -> Result<(), CommandError> {
    let broker = arguments.broker.capabilities_for(arguments.direct.queue.as_deref());
    match (&arguments.to, broker.kind.has_functions()) {
        _ if arguments
            .direct
            .queue
            .as_deref()
            .and_then(|queue| broker.kind.work_queue_of(queue))
            .is_some()
            && !matches!(spec.to().kind(), Some(TargetKind::WorkQueue | TargetKind::Discard)) =>
        {
            Err(ReplayFlagError::TargetNotConsumer(broker.words.product))
        }
        (Some(QueueOrExchange::Topic(_)), true) => Err(ReplayFlagError::TargetName(TargetNameError::Topic)),
        (Some(QueueOrExchange::Resource(_)), false) => {
            Err(ReplayFlagError::ResourceWithoutSupport(broker.words.product))
        }
        _ => Ok(()),
    }?;
    arguments.select.refuse_inapplicable(broker)?;
    if broker.kind != BrokerKind::RabbitMq {
        return Ok(refuse_flags(
            broker,
            [
                ("--adaptive", arguments.adaptive && broker.has_leased_reads),
                ("--allow-fanout", arguments.allow_fanout && !broker.has_consumer_groups),
                ("--to origin", spec.to().kind() == Some(TargetKind::Origin)),
                ("--discard-retries", arguments.direct.discard_retries),
                (
                    "--accept-loss rejection",
                    spec.accept_loss.contains(&AcceptedLoss::Rejection)
                        && AcceptedLoss::Rejection.why_impossible(broker.kind).is_some(),
                ),
                ("--accept-loss queue-deletion", spec.accept_loss.contains(&AcceptedLoss::QueueDeletion)),
                (
                    "--accept-loss dlq-overflow",
                    spec.accept_loss.contains(&AcceptedLoss::DlqOverflow) && broker.kind != BrokerKind::Nats,
                ),
                ("--keep-expiration", arguments.keep_expiration),
                ("--max-unroutable", arguments.max_unroutable.is_some()),
                ("--lift-delivery-limit", arguments.direct.lift_delivery_limit),
            ],
        )?);
    }
    // Both concern the routes of a pipeline.
    let flags = [("--allow-fanout", arguments.allow_fanout), ("--retry-failures", arguments.retry_failures)];
    match flags.into_iter().find(|(_, is_given)| *is_given) {
        Some((flag, _)) => Err(ReplayFlagError::FlagNeedsPipeline(flag).into()),
        None => Ok(()),
    }
}

fn refuse_start(spec: &DlqReplaySpec, why: &str, words: BrokerWords) -> CommandOutcome {
    refused(&format!("{}; {}", why, text::nothing_done(spec.operation(), words)))
}

pub(super) async fn run(
    arguments: &ReplayArguments,
    spec: DlqReplaySpec,
) -> Result<CommandOutcome, CommandError> {
    check_broker_flags(arguments, &spec)?;
    check_flags(&arguments.direct, &spec)?;
    if let Some(path) = arguments.direct.archive.as_ref().filter(|path| path.symlink_metadata().is_ok()) {
        return Ok(refused(&format!("--archive: {path:?} exists already: name a new file")));
    }
    if let Some(why) = arguments.refuse_state_directory() {
        return Ok(refused(&why));
    }
    let mut chosen = choose_queue(arguments).await?;
    if let Some(why) = questions::ask_before_plan(arguments, &mut chosen, &spec).await? {
        return Ok(refuse_start(&spec, &why, chosen.capabilities().words));
    }
    stop_on_signals(chosen.stop.clone())?;
    let spec = super::search::select_matches(arguments, spec, &chosen).await?;
    let archive_directory = arguments.archive_directory().filter(|_| !spec.dry_run);
    let archive_directory = archive_directory.as_deref();
    let broker = chosen.broker.client();
    if let Some(directory) = archive_directory.filter(|_| arguments.yes) {
        broker.storage().leased_queues().inspect(|queues| queues.keep_next_read(directory));
    }
    let ending = Box::pin(plan_and_run(arguments, &spec, &chosen, broker.clone(), archive_directory)).await;
    if let Some(queues) = broker.storage().leased_queues() {
        queues.release_kept_read().await;
    }
    ending
}

async fn plan_and_run(
    arguments: &ReplayArguments,
    spec: &DlqReplaySpec,
    chosen: &ChosenQueue,
    broker: Arc<dyn Broker>,
    archive_directory: Option<&Path>,
) -> Result<CommandOutcome, CommandError> {
    let mut direct = match DirectReplay::plan(
        &chosen.queue,
        broker.clone(),
        spec,
        SettingNames::Flags,
        archive_directory,
        &chosen.stop,
    )
    .await
    {
        Ok(direct) => direct,
        Err(error) => return explain_missing_plan(error, arguments, spec, chosen),
    };
    direct.may_discard_retries = arguments.direct.discard_retries;
    let is_copy_due = arguments.broker.has_ledger_file() && ledger_copy::announce(chosen).await;
    let warnings = describe_unplanned(&direct, spec.operation());
    print(&(describe_plans(arguments, spec, chosen, &direct).await? + &warnings));
    let replays = direct.parts.iter().map(|part| &part.replay);
    let answer = chosen.stop.run_until_cancelled(super::outdated::ask_to_include(arguments, replays)).await;
    if let Some(outdated) = answer.ok_or(ReplayStartError::Interrupted)?? {
        drop(direct);
        let spec = DlqReplaySpec { select: spec.with_outdated(outdated).select, ..spec.clone() };
        return Box::pin(plan_and_run(arguments, &spec, chosen, broker, archive_directory)).await;
    }
    let ending = review_and_run(arguments, spec, chosen, direct, &warnings).await?;
    if is_copy_due {
        ledger_copy::report(chosen).await;
    }
    Ok(ending)
}

async fn review_and_run(
    arguments: &ReplayArguments,
    spec: &DlqReplaySpec,
    chosen: &ChosenQueue,
    mut direct: DirectReplay,
    warnings: &str,
) -> Result<CommandOutcome, CommandError> {
    let capabilities = chosen.capabilities();
    let words = capabilities.words;
    let replays: Vec<&DlqReplay> = direct.parts.iter().map(|part| &part.replay).collect();
    let untouched = |why: &str| refuse_start(spec, why, words);
    if replays.is_empty() {
        chosen.report_omissions(&arguments.broker).await;
    }
    match direct.refusal() {
        Some(PlanRefusal::Empty) => return Ok(end_without_messages(spec, &direct)),
        Some(refusal) => return Ok(untouched(&refusal.describe(words))),
        None => {}
    }
    let needs_consent = direct.has_unknown_facts() && !arguments.direct.allow_unknown_settings;
    if needs_consent && arguments.yes {
        return Ok(untouched(questions::NEEDS_UNKNOWN_FLAG));
    }
    if spec.dry_run {
        return Ok(end_dry_run(arguments, spec, &direct));
    }
    let confirm = async {
        if replays.iter().copied().all(holds_all_records) {
            return Ok(());
        }
        if needs_consent {
            questions::confirm_unknown_facts(spec, capabilities.kind).await?;
        }
        confirm_start(arguments, &replays, capabilities).await
    };
    chosen.stop.run_until_cancelled(confirm).await.ok_or(ReplayStartError::Interrupted)??;
    let audit_file = match prepare(arguments, &mut direct, &chosen.stop).await {
        Ok(file) => file,
        Err(error) => return Ok(untouched(&error.to_string())),
    };
    let ending = run_parts(arguments, &direct, chosen, &audit_file).await;
    // The result of a single part has the findings.
    if direct.parts.len() > 1 {
        print(warnings);
    }
    if ending == CommandOutcome::of_replay(ReplayReason::CompletedWithFailures) {
        print(&super::outdated::suggest_commands(direct.parts.iter().map(|part| &part.replay)));
    }
    Ok(ending)
}

/// Such a replay moves nothing, so there is nothing to confirm.
fn holds_all_records(replay: &DlqReplay) -> bool {
    replay.holds_outdated_records() && replay.plan().is_some_and(|plan| text::most(replay, plan) == 0)
}

fn end_without_messages(spec: &DlqReplaySpec, direct: &DirectReplay) -> CommandOutcome {
    let capabilities = direct.capabilities();
    let BrokerWords { message, messages, queue, .. } = capabilities.words;
    let result = direct.result_of_empty_plan();
    let advice = format!("`redrive inspect` shows which {messages} the {queue} has");
    if result != ReplayReason::Completed {
        let why = format!("{}: {advice}", PlanRefusal::Empty.describe(capabilities.words));
        refuse_start(spec, &why, capabilities.words);
    } else if direct.may_have_messages {
        print(&format!("{result}: no {message} is selected, so nothing has moved: {advice}\n"));
    } else if capabilities.has_ledger {
        print(&format!("No {message} is left to replay.\n"));
    } else {
        print(&format!("The {queue} has no ready {messages}.\n"));
    }
    let leaves_outdated = direct.findings.iter().any(|finding| finding.code == FindingCode::OutdatedLeftOut);
    if leaves_outdated && spec.operation() == ReplayOperation::Replay {
        print(&super::outdated::suggest_discard());
    }
    CommandOutcome::of_replay(result)
}

fn end_dry_run(arguments: &ReplayArguments, spec: &DlqReplaySpec, direct: &DirectReplay) -> CommandOutcome {
    let words = direct.capabilities().words;
    let (audit, archive) = arguments.files(direct);
    if let Err(error) = DirectReplay::check_files(&audit, archive.as_deref()) {
        return refuse_start(spec, &error.to_string(), words);
    }
    let planned = ProgressOutcome::new(ReplayReason::Completed, &text::nothing_done(spec.operation(), words));
    let judged =
        direct.parts.iter().fold(direct.judge(planned), |judged, part| part.replay.judge_dry_run(judged));
    let ProgressOutcome { result, message, .. } = judged;
    match result {
        ReplayReason::Completed => print(&text::dry_run(spec.operation(), words)),
        _ => print(&text::wrap_for(&std::io::stdout(), format!("{result}: {}\n", text::lines(&message)))),
    };
    CommandOutcome::of_replay(result)
}

fn explain_missing_plan(
    error: DirectReplayError,
    arguments: &ReplayArguments,
    spec: &DlqReplaySpec,
    chosen: &ChosenQueue,
) -> Result<CommandOutcome, CommandError> {
    match error {
        DirectReplayError::Scan(error) if !matches!(error, ScanError::Unsafe(_)) => {
            Err(ReplayStartError::Scan(chosen.explain(error, &arguments.broker)).into())
        }
        DirectReplayError::HasPipeline(refusal) => {
            let flags = super::given_flags::for_pipeline(std::env::args_os().skip(1));
            Ok(refused(&refusal.with_advice(spec, flags.as_deref(), chosen.capabilities().words).to_string()))
        }
        error => Ok(refused(&error.to_string())),
    }
}

async fn run_parts(
    arguments: &ReplayArguments,
    direct: &DirectReplay,
    chosen: &ChosenQueue,
    audit_file: &Arc<File>,
) -> CommandOutcome {
    let mut printer = PartPrinter::new(arguments, direct, &chosen.queue);
    let result = tokio::select! {
        result = direct.run(audit_file, &mut printer, &chosen.stop) => result,
        never = explain_slow_stop(&chosen.stop) => never,
    };
    printer.print_sum();
    if direct.parts.len() > 1 && !printer.incomplete.is_empty() {
        eprint!("\n{}", text::wrap(&format!("Not completed: {}", printer.incomplete.join(", "))));
    }
    match CommandOutcome::of_replay(result) {
        // That exit code promises that no message was moved.
        CommandOutcome::Refused if printer.has_started => CommandOutcome::Stopped,
        ending => ending,
    }
}

/// A user who takes the command for hung would kill it, and so duplicate the messages in flight.
async fn explain_slow_stop<T>(stop: &CancellationToken) -> T {
    stop.cancelled().await;
    tokio::time::sleep(SILENT_STOP).await;
    eprintln!(
        "\nstopping: waiting for the messages in flight. A second Ctrl-C exits now, and can duplicate them"
    );
    std::future::pending().await
}

async fn choose_queue(arguments: &ReplayArguments) -> Result<ChosenQueue, CommandError> {
    let ReplayArguments { direct, broker: access, .. } = arguments;
    let name = arguments.named_queue().ok_or(ReplayFlagError::MissingQueue)?;
    let (broker, vhost, name) = access.find_queue(direct.vhost.as_deref(), &name).await?;
    let mut queue = ReadableQueue::without_pipeline(vhost, name);
    queue.reader.allows_unknown = direct.allow_unknown_settings;
    queue.frameworks = FrameworkFile::table(direct.framework_headers.as_ref());
    queue.key = KeyLocation::or_default(direct.message_key.clone(), broker.endpoint.capabilities());
    request_read(&mut queue, &broker, REPLAY_EFFECTS);
    offer_to_lift(&queue, &broker, direct.lift_delivery_limit).await?;
    Ok(ChosenQueue { queue, broker, stop: CancellationToken::new(), pipeline: None })
}

async fn describe_plans(
    arguments: &ReplayArguments,
    spec: &DlqReplaySpec,
    chosen: &ChosenQueue,
    direct: &DirectReplay,
) -> Result<String, CommandError> {
    let capabilities = direct.capabilities();
    let length = arguments.text_length();
    let lacks_start_time = needs_start_time(&*chosen.broker.client(), &chosen.queue.name, spec).await?;
    if lacks_start_time && length != TextLength::Brief {
        eprintln!("note: {NO_HISTORY} To set a start time, add --failed-after or --newer-than.");
    }
    let lacks_start_time = lacks_start_time && length == TextLength::Brief;
    let mut out = String::new();
    for part in &direct.parts {
        let replay = &part.replay;
        let text = ReplayText { length, causes: part.cause_rows.clone(), lacks_start_time };
        out.extend(replay.plan().map(|plan| text.plan(replay, plan, capabilities) + "\n"));
        if let Some(exchange) = part.new_exchange() {
            text::paragraph(
                &mut out,
                "",
                &format!(
                    "The replay adds the exchange {exchange:?}, so that messages keep their routing key."
                ),
            );
            out.push('\n');
        }
    }
    if let Some(note) = direct.unplanned.describe_above_limit(capabilities.words) {
        text::paragraph(&mut out, "note: ", &note);
        out.push('\n');
    }
    out += &super::outdated::suggest_commands(direct.parts.iter().map(|part| &part.replay));
    out.extend(direct.examples.as_deref().map(describe_examples));
    out.extend(direct.listing.as_ref().map(|listing| describe_listing(listing, capabilities.words)));
    Ok(out)
}

fn describe_unplanned(direct: &DirectReplay, operation: ReplayOperation) -> String {
    let DirectReplay { findings, unplanned, routes, .. } = direct;
    let capabilities = direct.capabilities();
    let words = capabilities.words;
    let mut out = String::new();
    text::finding_lines(&mut out, findings, operation);
    if unplanned.without_queue > 0
        && let [queue] = routes.work_queues.as_slice()
    {
        let target = text::clean(&shell_word(&format!("queue:{queue}")));
        out += &format!(
            "This is the DLQ of {queue:?}. To move all selected {} there, add --to {target}\n",
            words.messages
        );
    }
    if unplanned.without_queue > 0 && capabilities.kind.suggests_named_target() {
        out += &format!(
            "To name the target of all selected {}, add --to {}:NAME\n",
            words.messages, words.queue
        );
    }
    out
}

/// Prepares the replay, and prints the names of its files.
async fn prepare(
    arguments: &ReplayArguments,
    direct: &mut DirectReplay,
    stop: &CancellationToken,
) -> Result<Arc<File>, DirectReplayError> {
    let (audit, archive) = arguments.files(direct);
    let audit_file = direct.prepare(&audit, archive.as_deref(), stop).await?;
    for archive in archive.iter().flat_map(|first| direct.archives(first)) {
        print(&format!("Archive       {}\n", text::clean(&archive.to_string_lossy())));
    }
    print(&format!("Audit records {}\n", text::clean(&audit.to_string_lossy())));
    Ok(audit_file)
}

impl DirectArguments {
    fn has_default_files(&self) -> bool {
        self.audit_file.is_none() && self.archive.is_none()
    }
}
