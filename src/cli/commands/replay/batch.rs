//! `redrive replay --selector` and `--all`: one replay for each pipeline, a few at a time.
//!
//! Each replay is created suspended, so that it is planned and another user can approve it. The command resumes the
//! replays one by one, and deletes those that it has not resumed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use futures::future::join_all;
use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, ListParams};
use kube::{Api, Client, ResourceExt};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::annotations::BATCH;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, DlqReplaySpec, PipelineRef, ReplayOperation, RetryPipeline};

use super::error::{ReplayFlagError, ReplayStartError};
use super::listing::describe_unlisted;
use super::{ReplayArguments, text};
use crate::actions::access::cluster::Connected;
use crate::actions::error::ActionError;
use crate::actions::replay::control::{ReplayAction, control};
use crate::actions::replay::create::{create, generated_name};
use crate::actions::replay::plan_listing::is_small_plan;
use crate::cli::confirm::{ask, require_terminal};
use crate::cli::render::table::table;
use crate::cli::signals::interruption;
use crate::cli::{CommandError, CommandOutcome, print};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// If no further plan is complete within this time, the remaining pipelines are left out.
const PLAN_PATIENCE: Duration = Duration::from_secs(120);
/// The maximum number of replays that are read in parallel.
const PARALLEL_READS: usize = 8;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Several pipelines")]
#[command(group(clap::ArgGroup::new("pipelines").conflicts_with_all(["name", "print", "output", "wait", "suspend", "details"])))]
pub(super) struct BatchArguments {
    /// Replay each pipeline with these labels, such as team=payments. Shows all plans, asks once, and follows the
    /// replays to their end.
    #[arg(short = 'l', long, value_name = "LABELS", group = "pipelines", value_parser = selector)]
    selector: Option<String>,

    /// Like --selector, but for all pipelines.
    #[arg(long, group = "pipelines")]
    all: bool,

    /// Select pipelines in all namespaces.
    #[arg(short = 'A', long)]
    all_namespaces: bool,

    /// Number of replays to run in parallel. Each has its own --rate.
    #[arg(long, value_name = "REPLAYS", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=100))]
    parallel: u16,
}

impl BatchArguments {
    pub(super) fn is_given(&self) -> bool {
        self.all || self.selector.is_some()
    }
}

fn selector(text: &str) -> Result<String, &'static str> {
    let advice = "an empty selector matches all pipelines: write labels such as team=payments, or use --all";
    if text.trim().is_empty() { Err(advice) } else { Ok(text.to_owned()) }
}

/// Why the replays of several pipelines have not all run, or were not cleaned up.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ReplayBatchError {
    #[error("no pipeline matches: see `kubectl get retrypipelines --all-namespaces --show-labels`")]
    NoPipeline,
    #[error("{name} is still suspended: {source}")]
    Resume { name: String, source: ActionError },
    #[error("delete the suspended replay {name} yourself: {source}")]
    DeleteUnstarted { name: String, source: ActionError },
    #[error("interrupted; replays that have started continue")]
    Interrupted,
}

struct BatchMember {
    replay: DlqReplay,
    is_started: bool,
}

impl BatchMember {
    fn pipeline(&self) -> String {
        format!("{}/{}", self.replay.namespace().unwrap_or_default(), self.replay.spec.pipeline_ref.name)
    }

    fn cluster(&self, client: &Client) -> Connected {
        Connected { client: client.clone(), namespace: self.replay.namespace().unwrap_or_default() }
    }

    async fn delete(&self, client: &Client) -> Result<(), ReplayBatchError> {
        let name = self.replay.name_any();
        let api = self.cluster(client).api::<DlqReplay>();
        match api.delete(&name, &DeleteParams::default()).await.map_err(ActionError::from) {
            Ok(_) | Err(ActionError::NotFound(_)) => Ok(()),
            Err(source) => Err(ReplayBatchError::DeleteUnstarted { name, source }),
        }
    }

    fn has_ended(&self) -> bool {
        self.replay.summary().is_some()
    }

    /// The messages to move, once the plan is complete.
    fn planned(&self) -> Option<i64> {
        let plan = self.replay.status.as_ref()?.plan.as_ref()?;
        (self.replay.phase() != Some(ReplayReason::Planning)).then(|| text::most(&self.replay, plan))
    }

    fn has_work(&self) -> bool {
        !self.has_ended() && (self.is_started || self.planned() > Some(0))
    }

    fn awaits_approval(&self) -> bool {
        self.replay.phase() == Some(ReplayReason::AwaitingApproval)
    }

    /// The phase, unless it only shows that the replay was created suspended.
    fn state(&self) -> String {
        let has_error =
            self.replay.summary().is_some_and(|summary| summary.result != ReplayReason::Completed);
        match self.planned() {
            _ if has_error || self.is_started || self.awaits_approval() => text::phase(&self.replay),
            Some(0) => format!("nothing to {}", self.replay.spec.operation().verb(BrokerWords::COMMON)),
            Some(_) => "ready".to_owned(),
            None => format!("no plan yet; {}", text::phase(&self.replay)),
        }
    }
}

/// The namespace and the spec of one replay.
type ReplayRequest = (String, DlqReplaySpec);

fn batch_id(began: Timestamp) -> String {
    began.strftime("%Y%m%d-%H%M%S").to_string()
}

struct ReplayBatch {
    client: Client,
    members: Vec<BatchMember>,
}

pub(super) async fn run(
    arguments: &ReplayArguments,
    spec: DlqReplaySpec,
) -> Result<CommandOutcome, CommandError> {
    let cluster = &arguments.cluster;
    if arguments.batch_of.all_namespaces && cluster.namespace.is_some() {
        return Err(ReplayFlagError::NamespaceWithAllNamespaces.into());
    }
    if !arguments.yes && !spec.dry_run {
        require_terminal()?;
    }
    let cluster = cluster.connect().await?;
    let pipelines = pipelines(&arguments.batch_of, &cluster).await?;
    let interruption = interruption()?;
    let mut batch = ReplayBatch { client: cluster.client, members: Vec::new() };
    let result = tokio::select! {
        result = batch.run(arguments, &pipelines, spec) => result,
        () = interruption => Err(ReplayBatchError::Interrupted.into()),
    };
    let deleted = batch.delete_unstarted().await;
    let ending = result?;
    deleted?;
    Ok(ending)
}

async fn pipelines(
    arguments: &BatchArguments,
    cluster: &Connected,
) -> Result<Vec<(String, String)>, CommandError> {
    let api: Api<RetryPipeline> =
        if arguments.all_namespaces { Api::all(cluster.client.clone()) } else { cluster.api() };
    let labels = ListParams { label_selector: arguments.selector.clone(), ..ListParams::default() };
    let listed = api.list_metadata(&labels).await.map_err(ActionError::from)?;
    if listed.items.is_empty() {
        return Err(ReplayBatchError::NoPipeline.into());
    }
    Ok(listed.iter().map(|one| (one.namespace().unwrap_or_default(), one.name_any())).collect())
}

impl ReplayBatch {
    async fn run(
        &mut self,
        arguments: &ReplayArguments,
        pipelines: &[(String, String)],
        spec: DlqReplaySpec,
    ) -> Result<CommandOutcome, CommandError> {
        let to_request = |(namespace, name): &(String, String)| {
            (
                namespace.clone(),
                DlqReplaySpec { pipeline_ref: PipelineRef { name: name.clone() }, ..spec.clone() },
            )
        };
        let now = Timestamp::now();
        eprintln!(
            "planning {} {}s with the label {BATCH}={}",
            pipelines.len(),
            spec.operation().noun(),
            batch_id(now)
        );
        self.plan(pipelines.iter().map(to_request).collect(), now).await?;
        let narrowed = self.withdraw_foreign_names().await?;
        self.plan(narrowed, now).await?;
        print(&self.plans());
        let ready = || self.members.iter().filter(|member| member.has_work());
        let replays = ready().count();
        let messages = ready().filter_map(BatchMember::planned).sum();
        if replays > 0 && !spec.dry_run {
            if is_small_plan(messages) {
                print(&describe_unlisted("only the replay of a single pipeline reads them"));
            }
            let operation = spec.operation();
            let action = format!(
                "{} in {replays} pipelines",
                text::action(operation, messages, Capabilities::default())
            );
            if arguments.yes {
                eprintln!("confirmed by --yes: {action}");
            } else if !ask(format!("{}?", capitalized(&action))).await? {
                return Err(ReplayStartError::NotConfirmed(operation, BrokerKind::default()).into());
            }
            self.follow(arguments.batch_of.parallel.into()).await?;
            print(&format!("\n{}", self.results(operation)));
        }
        let ending = |member: &BatchMember| match member.replay.summary() {
            Some(summary) => CommandOutcome::of_replay(summary.result),
            None => member.planned().map_or(CommandOutcome::Refused, |_| CommandOutcome::Success),
        };
        Ok(self.members.iter().map(ending).max().unwrap_or(CommandOutcome::Success))
    }

    /// A name needs a match in only one pipeline. Deletes the replays that miss a name for that reason, and returns their
    /// requests without it, unless nothing is left to select.
    async fn withdraw_foreign_names(&mut self) -> Result<Vec<ReplayRequest>, ReplayBatchError> {
        let matched =
            BTreeSet::from_iter(self.members.iter().flat_map(|member| member.replay.matched_names()));
        let mut requests = Vec::new();
        for index in (0..self.members.len()).rev() {
            let replay = &self.members[index].replay;
            let Some(plan) = replay.plan().filter(|plan| plan.in_queue > 0) else { continue };
            let foreign = &matched & &BTreeSet::from_iter(plan.facts().unmatched.clone());
            if !foreign.is_empty() {
                let namespace = replay.namespace().unwrap_or_default();
                requests.extend(replay.spec.without_names(&foreign).map(|spec| (namespace, spec)));
                self.members[index].delete(&self.client).await?;
                self.members.remove(index);
            }
        }
        Ok(requests)
    }

    async fn plan(&mut self, requests: Vec<ReplayRequest>, began: Timestamp) -> Result<(), ActionError> {
        for (namespace, spec) in requests {
            let name = generated_name(&spec.pipeline_ref.name, began);
            let mut replay = DlqReplay::new(&name, DlqReplaySpec { suspend: true, ..spec });
            replay.labels_mut().insert(BATCH.to_owned(), batch_id(began));
            let cluster = Connected { client: self.client.clone(), namespace };
            self.members
                .push(BatchMember { replay: create(&cluster, replay, true).await?, is_started: false });
        }
        let is_planning = |member: &BatchMember| !member.has_ended() && member.planned().is_none();
        let mut planning = self.members.iter().filter(|one| is_planning(one)).count();
        let mut since = Instant::now();
        while planning > 0 && since.elapsed() < PLAN_PATIENCE {
            self.refresh(is_planning).await?;
            let before =
                std::mem::replace(&mut planning, self.members.iter().filter(|one| is_planning(one)).count());
            since = if planning < before { Instant::now() } else { since };
        }
        Ok(())
    }

    /// Runs the replays, at most `parallel` at a time. A replay that awaits approval does not count towards the limit.
    async fn follow(&mut self, parallel: usize) -> Result<(), CommandError> {
        while self.members.iter().any(BatchMember::has_work) {
            let running = self.members.iter().filter(|member| member.is_started && member.has_work()).count();
            let can_start = |member: &&mut BatchMember| {
                !member.is_started && member.has_work() && !member.awaits_approval()
            };
            for member in self.members.iter_mut().filter(can_start).take(parallel - running) {
                // An interruption must not delete a replay that may have been resumed.
                member.is_started = true;
                match control(&member.cluster(&self.client), &member.replay.name_any(), ReplayAction::Resume)
                    .await
                {
                    Ok(_) | Err(ActionError::Conflict(_)) => {}
                    Err(source) => {
                        return Err(
                            ReplayBatchError::Resume { name: member.replay.name_any(), source }.into()
                        );
                    }
                }
            }
            self.refresh(|member| member.has_work() && (member.is_started || member.awaits_approval()))
                .await?;
        }
        Ok(())
    }

    /// Waits for one poll interval, rereads the due replays, and prints the state changes of the started ones.
    async fn refresh(&mut self, is_due: impl Fn(&BatchMember) -> bool) -> Result<(), ActionError> {
        tokio::time::sleep(POLL_INTERVAL).await;
        let mut due: Vec<&mut BatchMember> =
            self.members.iter_mut().filter(|member| is_due(member)).collect();
        for members in due.chunks_mut(PARALLEL_READS) {
            join_all(members.iter_mut().map(|member| refresh(member, &self.client)))
                .await
                .into_iter()
                .collect::<Result<(), _>>()?;
        }
        Ok(())
    }

    fn plans(&self) -> String {
        let row = |member: &BatchMember| {
            let plan = member.replay.status.as_ref().and_then(|status| status.plan.as_ref());
            let cause = plan.and_then(|plan| plan.causes.first()).map(|cause| text::clean(&cause.summary));
            let planned = member.planned().map(text::number);
            [member.pipeline(), planned.unwrap_or_default(), cause.unwrap_or_default(), member.state()]
        };
        let head = ["PIPELINE", "MESSAGES", "TOP CAUSE", "STATE"].map(str::to_owned);
        let mut out =
            table(&[head].into_iter().chain(self.members.iter().map(row)).collect::<Vec<_>>(), 1..2);
        for member in self.members.iter().filter(|member| member.has_work()) {
            out.extend(text::error_text_hint(&member.replay));
            out.extend(
                text::warnings(&member.replay).map(|warning| format!("! {}: {warning}\n", member.pipeline())),
            );
        }
        out
    }

    fn results(&self, operation: ReplayOperation) -> String {
        let row = |member: &BatchMember| {
            let summary = member.replay.summary().filter(|_| member.is_started)?;
            let counts = [summary.replayed, summary.returned.unwrap_or_default()].map(text::number);
            let [moved, returned] = counts;
            Some([member.pipeline(), member.replay.name_any(), moved, returned, summary.result.to_string()])
        };
        let head = [
            "pipeline",
            operation.noun(),
            operation.participle(BrokerWords::COMMON),
            "failed again",
            "result",
        ]
        .map(str::to_uppercase);
        let rows = [head].into_iter().chain(self.members.iter().filter_map(row));
        if operation == ReplayOperation::Replay {
            return table(&rows.collect::<Vec<_>>(), 2..4);
        }
        table(
            &rows
                .map(|[pipeline, name, count, _, result]| [pipeline, name, count, result])
                .collect::<Vec<_>>(),
            2..3,
        )
    }

    /// Deletes the replays that were not started, because a suspended replay would block its pipeline's recovery.
    async fn delete_unstarted(&self) -> Result<(), ReplayBatchError> {
        let mut result = Ok(());
        for member in
            self.members.iter().filter(|member| !member.is_started && member.replay.admission().is_none())
        {
            result = member.delete(&self.client).await.and(result);
        }
        result
    }
}

async fn refresh(member: &mut BatchMember, client: &Client) -> Result<(), ActionError> {
    let before = member.state();
    match member.cluster(client).api().get(&member.replay.name_any()).await.map_err(ActionError::from) {
        Ok(replay) => member.replay = replay,
        Err(ActionError::Unavailable(why)) => eprintln!("trying again: {why}"),
        Err(error) => return Err(error),
    }
    if member.is_started && member.state() != before {
        eprintln!("{}: {}", member.pipeline(), member.state());
    }
    Ok(())
}
