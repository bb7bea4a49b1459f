//! `redrive cancel`, `suspend` and `resume`: control a replay.

use super::cluster::Cluster;
use super::print;
use super::replay::{Ending, failed};
use crate::actions::control::{ReplayAction, control};

#[derive(Debug, clap::Args)]
pub(super) struct ReplayControlArguments {
    /// The replay's name.
    #[arg(add = super::completion::replays(), value_parser = super::names::replay)]
    name: String,

    #[command(flatten)]
    cluster: Cluster,
}

/// Changes the replay, unless it has ended.
pub(super) fn run(arguments: &ReplayControlArguments, action: ReplayAction) -> Ending {
    let done = match action {
        ReplayAction::Cancel => {
            "cancelled: it ends when the messages in flight are settled, and never runs again"
        }
        ReplayAction::Suspend => "suspended: it pauses when the messages in flight are settled",
        ReplayAction::Resume => "resumed",
    };
    let change = async {
        control(&arguments.cluster.connect().await?, &arguments.name, action).await?;
        print(&format!("dlqreplay/{} {done}\n", arguments.name));
        Ok(Ending::Good)
    };
    super::block_on(change).unwrap_or_else(failed)
}
