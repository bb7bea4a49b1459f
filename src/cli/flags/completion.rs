//! `redrive completion`: completes commands, flags, and the names of pipelines and replays in a shell.

use std::fmt::Debug;
use std::time::Duration;

use clap::{Args as _, CommandFactory as _, FromArgMatches as _, ValueEnum};
use clap_complete::CompleteEnv;
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate};
use clap_complete::env::{Bash, EnvCompleter, Fish, Zsh};
use kube::ResourceExt as _;
use kube::api::ListParams;
use kube::core::NamespaceResourceScope;
use redrive_resources::{DlqReplay, RetryPipeline};
use serde::de::DeserializeOwned;

use super::help::with_help;
use crate::cli::cluster::{Cluster, answered};
use crate::cli::render::output::OutputError;
use crate::cli::{Arguments, CommandOutcome, fail, print};

/// The shell's script sets this when it asks for completions.
const VARIABLE: &str = "REDRIVE_COMPLETE";

/// How long a key press waits for the API server.
const TIME_LIMIT: Duration = Duration::from_secs(2);

/// The maximum number of names that are offered.
const MOST_NAMES: u32 = 500;

const AFTER_HELP: &str = "\
Add one of the examples to the configuration of your shell. It completes the
command `redrive`. To complete the kubectl plugin, save the script for `kubectl`
on the PATH as the executable kubectl_complete-redrive.";

/// kubectl passes the words after the plugin's name, and reads candidates in the format of fish.
const KUBECTL_SCRIPT: &str = "#!/bin/sh\nREDRIVE_COMPLETE=fish exec kubectl-redrive -- redrive \"$@\"\n";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct CompletionArguments {
    /// The shell, or kubectl.
    shell: Shell,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Shell {
    Bash,
    Zsh,
    Fish,
    Kubectl,
}

pub(in crate::cli) fn run(arguments: &CompletionArguments) -> CommandOutcome {
    let completer: &dyn EnvCompleter = match arguments.shell {
        Shell::Bash => &Bash,
        Shell::Zsh => &Zsh,
        Shell::Fish => &Fish,
        Shell::Kubectl => return print(KUBECTL_SCRIPT),
    };
    let mut script = Vec::new();
    match completer.write_registration(VARIABLE, "redrive", "redrive", "redrive", &mut script) {
        Ok(()) => print(&String::from_utf8_lossy(&script)),
        Err(error) => fail(OutputError::CompletionScript(error)),
    }
}

/// Prints completions and exits the process if a shell has requested them.
pub(in crate::cli) fn answer_shell() {
    // Includes the cluster flags, which may precede the subcommand.
    CompleteEnv::with_factory(|| Cluster::augment_args(with_help(Arguments::command(), true)))
        .var(VARIABLE)
        .complete();
}

/// Completes the name of a pipeline.
pub(in crate::cli) fn pipelines() -> ArgValueCandidates {
    ArgValueCandidates::new(names::<RetryPipeline>)
}

/// Completes the name of a replay.
pub(in crate::cli) fn replays() -> ArgValueCandidates {
    ArgValueCandidates::new(names::<DlqReplay>)
}

/// The resource names in the namespace of the incomplete command line. Empty if the API server does not respond.
fn names<K>() -> Vec<CompletionCandidate>
where
    K: kube::Resource<Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
    K::DynamicType: Default,
{
    let list = async {
        let api = typed_cluster().connect().await?.api::<K>();
        answered(api.list_metadata(&ListParams::default().limit(MOST_NAMES))).await
    };
    let listed = crate::cli::block_on(async {
        match tokio::time::timeout(TIME_LIMIT, list).await {
            Ok(answer) => Ok(answer?.items),
            Err(_elapsed) => Ok(Vec::new()),
        }
    });
    let objects = listed.unwrap_or_default();
    objects.iter().map(|object| CompletionCandidate::new(object.name_any())).collect()
}

/// Parses the cluster flags from an incomplete command line.
fn typed_cluster() -> Cluster {
    let words = std::env::args_os().skip_while(|word| word != "--").skip(1);
    let typed = Arguments::command()
        .ignore_errors(true)
        .try_get_matches_from(crate::cli::verb_first(words.collect()))
        .ok();
    let subcommand = typed.as_ref().and_then(|typed| typed.subcommand());
    subcommand.and_then(|(_, flags)| Cluster::from_arg_matches(flags).ok()).unwrap_or_default()
}
