//! `redrive cancel`, `suspend` and `resume`: control a replay.

use kube::ResourceExt;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, ReplayOperation};

use super::replay::{failed, text};
use crate::actions::replay::control::{ReplayAction, change, find_replay};
use crate::cli::cluster::Cluster;
use crate::cli::{CommandOutcome, print};

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ReplayControlArguments {
    /// The replay's name, or the name of a pipeline with one open replay.
    #[arg(add = crate::cli::flags::completion::replays(), value_parser = crate::cli::flags::names::replay)]
    name: String,

    #[command(flatten)]
    cluster: Cluster,
}

/// Changes the replay, unless it has ended.
pub(in crate::cli) fn run(arguments: &ReplayControlArguments, action: ReplayAction) -> CommandOutcome {
    let changed = async {
        let cluster = arguments.cluster.connect().await?;
        let replay = find_replay(&cluster, &arguments.name).await?;
        change(&cluster, &replay, action).await?;
        print(&format!(
            "dlqreplay/{} {}\n",
            replay.name_any(),
            describe_effect(&replay, action, BrokerWords::COMMON)
        ));
        Ok(CommandOutcome::Success)
    };
    crate::cli::block_on(changed).unwrap_or_else(failed)
}

/// `replay` is the state before the action.
fn describe_effect(replay: &DlqReplay, action: ReplayAction, words: BrokerWords) -> String {
    let operation = replay.spec.operation();
    let is_replay = operation == ReplayOperation::Replay;
    let (subject, settled) = match is_replay {
        true => ("it".to_owned(), "settled"),
        false => (format!("the {}", operation.noun()), operation.participle(words)),
    };
    let when = format!("when the messages in flight are {settled}");
    match action {
        ReplayAction::Cancel if replay.admission().is_none() => format!("cancelled: {subject} never runs"),
        ReplayAction::Cancel => format!("cancelled: {subject} ends {when}, and never runs again"),
        _ if replay.spec.cancel => format!("stays cancelled: {subject} never runs again"),
        ReplayAction::Suspend => format!("suspended: {subject} pauses {when}"),
        _ if action.starts_test(replay) => {
            format!("resumed: {subject} sends its test messages now, and continues if they succeed")
        }
        _ if !replay.spec.suspend => {
            format!("unchanged: {subject} is not suspended ({})", text::phase(replay))
        }
        _ if replay.spec.approval.is_none() && replay.phase() == Some(ReplayReason::AwaitingApproval) => {
            format!("resumed: {subject} still needs an approval")
        }
        ReplayAction::Resume if is_replay => "resumed".to_owned(),
        ReplayAction::Resume => format!("resumed: the selected messages will be {settled}"),
    }
}
