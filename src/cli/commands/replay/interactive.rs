//! `redrive replay PIPELINE` on a terminal: creates the replay suspended, shows its plan, asks, and follows it.

use std::pin::pin;

use kube::ResourceExt;
use kube::api::DeleteParams;
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::words::capitalized;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, Duration, OutdatedRecords};
use tokio_util::sync::CancellationToken;

use super::edit::print_examples;
use super::error::ReplayStartError;
use super::follow::{FollowError, Screen, Until};
use super::listing::print_listing;
use super::{ReplayArguments, text};
use crate::actions::access::cluster::Connected;
use crate::actions::error::ActionError;
use crate::actions::replay::cause_rows::read_pipeline_causes;
use crate::actions::replay::control::{ReplayAction, control};
use crate::actions::replay::create::create;
use crate::cli::confirm::ask;
use crate::cli::render::suggested_command::SuggestedCommand;
use crate::cli::signals::interruption;
use crate::cli::{CommandError, CommandOutcome, print};

/// The time after which the operator ends a suspended replay that a killed command has left behind.
const PLAN_LIFETIME: Duration = Duration::from_secs(3_600);

pub(super) async fn run(
    arguments: &ReplayArguments,
    cluster: &Connected,
    mut manifest: DlqReplay,
    capabilities: Capabilities,
) -> Result<CommandOutcome, CommandError> {
    manifest.spec.suspend = true;
    // The console would mistake an expiring plan with fingerprints for one of its own.
    if manifest.spec.select.as_ref().is_none_or(|select| select.fingerprints.is_empty()) {
        manifest.spec.plan_expires_after = Some(PLAN_LIFETIME);
    }
    let mut interrupted = Box::pin(interruption()?);
    let mut screen = arguments.screen(&manifest, capabilities);
    screen.text.causes = read_causes(cluster, &manifest, &mut interrupted).await?;
    let mut replay = create(cluster, manifest.clone(), arguments.name.is_none()).await?;
    let name = replay.name_any();
    let reviewed = review(arguments, cluster, screen, &mut replay, &mut interrupted, capabilities).await;
    if !matches!(reviewed, Ok(Review::Start))
        && let Err(error) = delete_unstarted(cluster, &name).await
    {
        eprintln!("warning: dlqreplay/{name} was not deleted: {}", CommandError::from(error));
    }
    match reviewed? {
        Review::Start => {}
        Review::End(ending) => return Ok(ending),
        Review::PlanAgain(outdated) => {
            manifest.spec.select = manifest.spec.with_outdated(outdated).select;
            return Box::pin(run(arguments, cluster, manifest, capabilities)).await;
        }
    }
    control(cluster, &name, ReplayAction::Resume).await?;
    let screen = arguments.screen(&replay, capabilities);
    follow_unless_interrupted(arguments, cluster, screen, &replay, Until::Ended, interrupted).await
}

/// Prints the progress and the result. An interruption leaves the replay running.
pub(super) async fn follow_unless_interrupted(
    arguments: &ReplayArguments,
    cluster: &Connected,
    mut screen: Screen,
    replay: &DlqReplay,
    until: Until,
    interrupted: impl Future<Output = ()>,
) -> Result<CommandOutcome, CommandError> {
    let name = replay.name_any();
    let (last, ending) = tokio::select! {
        ended = screen.watch(cluster, replay, until) => ended?,
        () = interrupted => {
            let command = |words: &[&str]| SuggestedCommand::new(words).with(arguments.cluster.flags()).to_string();
            let follow_command = command(&["replay", "--follow", &name]);
            let cancel_command = command(&["cancel", &name]);
            return Err(FollowError::Interrupted { follow_command, cancel_command }.into());
        }
    };
    screen.finish(cluster, &last).await.map(|()| ending)
}

/// Reads before the replay exists, so that it does not compete with the plan for the queue.
pub(super) async fn read_causes(
    cluster: &Connected,
    manifest: &DlqReplay,
    interrupted: impl Future<Output = ()>,
) -> Result<Vec<CauseRow>, ReplayStartError> {
    let stop = CancellationToken::new();
    let mut read = pin!(read_pipeline_causes(cluster, &manifest.spec, &stop));
    tokio::select! {
        causes = &mut read => Ok(causes),
        () = interrupted => {
            // Dropping the read could reorder the queue.
            stop.cancel();
            read.await;
            Err(ReplayStartError::Interrupted)
        }
    }
}

/// What follows the plan.
enum Review {
    Start,
    End(CommandOutcome),
    /// The user has decided on the records that the plan holds.
    PlanAgain(OutdatedRecords),
}

/// Updates `replay` with its plan.
async fn review(
    arguments: &ReplayArguments,
    cluster: &Connected,
    mut screen: Screen,
    replay: &mut DlqReplay,
    interrupted: &mut (impl Future<Output = ()> + Unpin),
    capabilities: Capabilities,
) -> Result<Review, CommandError> {
    let words = capabilities.words;
    let ending;
    (*replay, ending) = unless(&mut *interrupted, screen.watch(cluster, replay, Until::Planned)).await?;
    let shown = std::mem::take(&mut screen.text);
    drop(screen);
    let stop = print_examples(cluster, replay).await?;
    print_listing(cluster, replay, None, &stop, words).await?;
    if let Some(outdated) =
        unless(&mut *interrupted, super::outdated::ask_to_include(arguments, [&*replay])).await?
    {
        return Ok(Review::PlanAgain(outdated));
    }
    if let Some(summary) = replay.summary() {
        print(&text::wrap_for(&std::io::stdout(), shown.result(replay, summary, words)));
        return Ok(Review::End(ending));
    }
    unless(interrupted, confirm_start(arguments, &[replay], capabilities)).await.map(|()| Review::Start)
}

async fn unless<T>(
    interrupted: impl Future<Output = ()>,
    step: impl Future<Output = Result<T, impl Into<CommandError>>>,
) -> Result<T, CommandError> {
    tokio::select! {
        biased;
        () = interrupted => Err(ReplayStartError::Interrupted.into()),
        result = step => result.map_err(Into::into),
    }
}

/// Fails unless the user or `--yes` confirms the plans, which have the same operation.
pub(super) async fn confirm_start(
    arguments: &ReplayArguments,
    replays: &[&DlqReplay],
    capabilities: Capabilities,
) -> Result<(), CommandError> {
    let operation = replays.first().map(|replay| replay.spec.operation()).unwrap_or_default();
    let plans = Vec::from_iter(replays.iter().filter_map(|replay| Some((*replay, replay.plan()?))));
    let action = text::planned_action(operation, &plans, capabilities);
    if replays.iter().any(|replay| replay.phase() == Some(ReplayReason::AwaitingApproval)) {
        eprintln!(
            "Another user must approve this plan before any message is {}.",
            operation.participle(capabilities.words)
        );
    }
    match arguments.yes || ask(format!("{}?", capitalized(&action))).await? {
        true => Ok(()),
        false => Err(ReplayStartError::NotConfirmed(operation, capabilities.kind).into()),
    }
}

async fn delete_unstarted(cluster: &Connected, name: &str) -> Result<(), ActionError> {
    let api = cluster.api::<DlqReplay>();
    match api.get_opt(name).await? {
        Some(replay) if replay.spec.suspend && replay.admission().is_none() => {
            Ok(api.delete(name, &DeleteParams::default()).await.map(drop)?)
        }
        Some(_) => Err(ActionError::Conflict("another command has resumed it".to_owned())),
        None => Ok(()),
    }
}
