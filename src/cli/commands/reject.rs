//! `redrive reject`: refuses a request, with a reason.

use kube::ResourceExt;

use super::replay::failed;
use crate::actions::replay::control::{find_replay, reject};
use crate::cli::cluster::Cluster;
use crate::cli::{CommandOutcome, print};

const AFTER_HELP: &str = "\
The request ends as Cancelled, and moves no message. Its result, the console's
History and `redrive audit` show your name and the reason.";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct RejectArguments {
    /// The replay's name, or the name of a pipeline with one open replay.
    #[arg(add = crate::cli::flags::completion::replays(), value_parser = crate::cli::flags::names::replay)]
    name: String,

    /// Why you reject the request.
    #[arg(long, value_name = "TEXT")]
    reason: String,

    #[command(flatten)]
    cluster: Cluster,
}

pub(in crate::cli) fn run(arguments: &RejectArguments) -> CommandOutcome {
    let rejected = async {
        let cluster = arguments.cluster.connect().await?;
        let replay = find_replay(&cluster, &arguments.name).await?;
        reject(&cluster, &replay, &arguments.reason).await?;
        let noun = replay.spec.operation().noun();
        print(&format!("dlqreplay/{} rejected: the {noun} never runs\n", replay.name_any()));
        Ok(CommandOutcome::Success)
    };
    crate::cli::block_on(rejected).unwrap_or_else(failed)
}
