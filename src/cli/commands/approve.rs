//! `redrive approve`: shows the plan of another user's replay and approves it.

use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::cause::row::CauseRow;
use redrive_resources::{DlqReplaySpec, ReplayOperation};
use tokio_util::sync::CancellationToken;

use super::replay::edit::print_examples;
use super::replay::follow::{Screen, Until};
use super::replay::listing::print_listing;
use super::replay::{failed, text};
use crate::actions::access::cluster::Connected;
use crate::actions::replay::approve;
use crate::actions::replay::approve::PendingApproval;
use crate::actions::replay::cause_rows::read_pipeline_causes;
use crate::cli::cluster::Cluster;
use crate::cli::confirm::ask;
use crate::cli::render::output::OutputFormat;
use crate::cli::signals::stop_on_signals;
use crate::cli::{CommandError, CommandOutcome, print};

const AFTER_HELP: &str = "\
The approval is valid only for this plan and for at most --limit
messages. You can't change or withdraw it, but `redrive cancel NAME` ends the
replay.

If the approval covers at most 10 messages and you may read them, the command
lists them.

For a replay that edits messages, the command shows the edit. If you may read
the messages, it also shows their values before and after.

To request a replay: redrive replay PIPELINE
To reject a request: redrive reject NAME --reason TEXT

Exit codes:
  0  approved; with --watch: all selected messages were moved
  1  an error, or you did not approve
  3, 4, 6, 7  with --watch: as for `redrive replay`";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct ApproveArguments {
    /// The replay's name.
    #[arg(add = crate::cli::flags::completion::replays(), value_parser = crate::cli::flags::names::replay)]
    name: String,

    /// Maximum number of messages to move or delete. Default: all that the plan selects.
    #[arg(long = "limit", value_name = "MESSAGES", value_parser = clap::value_parser!(i64).range(1..))]
    max_messages: Option<i64>,

    /// Comment to store with the approval.
    #[arg(long, value_name = "TEXT")]
    comment: Option<String>,

    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,

    /// Approve only if the plan has this hash.
    #[arg(long, value_name = "HASH")]
    plan_hash: Option<String>,

    /// Show the progress until the replay has ended.
    #[arg(long)]
    watch: bool,

    #[command(flatten)]
    cluster: Cluster,
}

/// How the user has ended `redrive approve` early.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ApproveError {
    #[error("not approved")]
    Declined,
    #[error("interrupted, but the replay continues")]
    Interrupted,
}

pub(in crate::cli) fn run(arguments: &ApproveArguments) -> CommandOutcome {
    crate::cli::block_on(approve(arguments)).unwrap_or_else(failed)
}

async fn approve(arguments: &ApproveArguments) -> Result<CommandOutcome, CommandError> {
    let cluster = arguments.cluster.connect().await?;
    let pending = approve::review(&cluster, &arguments.name, arguments.plan_hash.as_deref(), None).await?;
    let PendingApproval { replay, plan, approver } = &pending;
    let capabilities = crate::cli::cluster::read_capabilities(&cluster, &replay.spec.pipeline_ref.name).await;
    let me = &approver.name;
    let most = arguments.max_messages.unwrap_or_else(|| text::most(replay, plan));
    let causes = read_causes(arguments, &cluster, &replay.spec).await?;
    print(&format!("{}\n", text::plan_with_causes(replay, plan, &causes, capabilities)));
    let stop = print_examples(&cluster, replay).await?;
    if !arguments.yes {
        // The read of the causes has replaced the default effect of Ctrl-C.
        stop_on_signals(stop.clone())?;
    }
    print_listing(&cluster, replay, Some(most), &stop, capabilities.words).await?;
    let (question, consequence) = wording(&pending, most, capabilities);
    let answer = stop.run_until_cancelled(ask(format!("As {me}, approve {question}?")));
    if !arguments.yes && !answer.await.unwrap_or(Ok(false))? {
        return Err(ApproveError::Declined.into());
    }
    let approved = approve::approve(&cluster, &pending, most, arguments.comment.as_deref()).await?;
    print(&format!("approved by {me}: {consequence}\n"));
    if !arguments.watch {
        return Ok(CommandOutcome::Success);
    }
    let mut screen = Screen::new(&approved, OutputFormat::Text, capabilities);
    let watched = stop.run_until_cancelled(screen.watch(&cluster, &approved, Until::Ended)).await;
    let (last, ending) = watched.ok_or(ApproveError::Interrupted)??;
    screen.finish(&cluster, &last).await.map(|()| ending)
}

/// The error texts, for an approver who reads the plan before the answer.
async fn read_causes(
    arguments: &ApproveArguments,
    cluster: &Connected,
    spec: &DlqReplaySpec,
) -> Result<Vec<CauseRow>, CommandError> {
    if arguments.yes {
        return Ok(Vec::new());
    }
    let stop = CancellationToken::new();
    stop_on_signals(stop.clone())?;
    let causes = Box::pin(read_pipeline_causes(cluster, spec, &stop)).await;
    if stop.is_cancelled() { Err(ApproveError::Declined.into()) } else { Ok(causes) }
}

/// The phrases for the confirmation prompt and for the effect of the approval.
fn wording(
    PendingApproval { replay, plan, .. }: &PendingApproval,
    most: i64,
    capabilities: Capabilities,
) -> (String, String) {
    let operation = replay.spec.operation();
    if operation == ReplayOperation::Replay {
        let most = text::number(most);
        let verb = if replay.spec.edit().is_some() { "editing and moving" } else { "moving" };
        let noun = capabilities.words.messages;
        return (format!("{verb} at most {most} {noun}"), format!("at most {most} {noun} move"));
    }
    // A higher limit adds no message to an exact plan.
    let messages = if plan.exact.is_some() { most.min(text::most(replay, plan)) } else { most };
    let action = text::action(operation, messages, capabilities);
    (format!("the request to {action}"), format!("Redrive will {action}"))
}
