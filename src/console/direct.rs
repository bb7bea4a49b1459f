//! Replays without a cluster. One task plans, waits for the user and runs, so no request can start a replay twice.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use redrive_brokers::interface::{Broker, BrokerError, Capabilities};
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::edit::json_difference::compact;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::conditions::ReplayReason::{Cancelled, PreflightFailed};
use redrive_resources::{DlqReplay, ReplayEdit, ReplaySummary, Time};
use redrive_topology::formatting::shell_word;
use tokio_util::sync::CancellationToken;

use super::filter::replay_flags;
use super::scans::{QueueSource, Scans};
use crate::actions::error::ActionError;
use crate::actions::replay::direct_replay::ledger::{NO_HISTORY, ONLY_THIS_MACHINE, needs_start_time};
use crate::actions::replay::direct_replay::{DirectReplay, DirectReplayError, PartObserver, PlanRefusal};
use crate::actions::replay::edit_examples::EditExample;
use crate::actions::replay::explanation::RefusalExplanation;
use crate::actions::replay::plan_listing::PlanListing;

const MAX_REPLAYS: usize = 32;
const PLAN_LIFETIME: Duration = Duration::from_secs(3_600);

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum ConsoleReplayStage {
    #[default]
    Planning,
    Planned,
    Preparing,
    Running,
    Ended(ReplayReason),
}

#[derive(Clone, Default)]
pub(super) struct ConsoleReplayState {
    pub(super) stage: ConsoleReplayStage,
    /// Why the replay ended before it touched any message.
    pub(super) refusal: Option<RefusalExplanation>,
    /// One replay for each target.
    pub(super) parts: Vec<DlqReplay>,
    /// The causes of each part.
    pub(super) causes: Vec<Vec<CauseRow>>,
    pub(super) warnings: Vec<String>,
    pub(super) new_exchanges: Vec<String>,
    pub(super) audit_file: Option<PathBuf>,
    /// One archive for each part.
    pub(super) archives: Vec<PathBuf>,
    pub(super) examples: Option<Vec<EditExample>>,
    pub(super) listing: Option<PlanListing>,
}

pub(super) struct ConsoleReplay {
    /// The path of the replay's page. A restarted console never reuses it for another replay.
    pub(super) path: String,
    pub(super) vhost: String,
    /// `pipelineRef` names the queue.
    pub(super) request: DlqReplay,
    pub(super) cancel: CancellationToken,
    confirmed: CancellationToken,
    state: Mutex<ConsoleReplayState>,
}

impl ConsoleReplay {
    pub(super) fn cancel_unstarted(&self) {
        if !self.confirmed.is_cancelled() {
            self.cancel.cancel();
        }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, ConsoleReplayState> {
        self.state.lock()
    }

    pub(super) fn has_ended(&self) -> bool {
        matches!(self.state().stage, ConsoleReplayStage::Ended(_))
    }

    /// Does nothing unless the plan is waiting for its start.
    pub(super) fn start(&self) {
        let mut state = self.state();
        if state.stage == ConsoleReplayStage::Planned {
            state.stage = ConsoleReplayStage::Preparing;
            self.confirmed.cancel();
        }
    }

    fn explain(&self, error: &DirectReplayError, words: BrokerWords) -> RefusalExplanation {
        let spec = &self.request.spec;
        match error {
            DirectReplayError::HasPipeline(refusal) => {
                let edit = spec.edit().map(edit_flags).unwrap_or_default();
                refusal.with_advice(spec, replay_flags(spec).map(|flags| flags + &edit).as_deref(), words)
            }
            _ => error.to_string().into(),
        }
    }

    async fn ledger_warnings(&self, broker: &dyn Broker, queue: &str) -> Result<Vec<String>, BrokerError> {
        let mut warnings = Vec::new();
        let Some(ledger) = broker.storage().ledger(queue).await? else { return Ok(warnings) };
        if ledger.admin_commands.is_some() {
            warnings.push(match &ledger.file {
                Some(file) => format!("{ONLY_THIS_MACHINE} The ledger is the file {file:?}"),
                None => "to keep the ledger only on this machine, start the console with --ledger-file FILE"
                    .to_owned(),
            });
        }
        warnings.extend(ledger.copy_note());
        if needs_start_time(broker, queue, &self.request.spec).await? {
            warnings.push(format!("{NO_HISTORY} To set a start time, search with \"Newer than\""));
        }
        Ok(warnings)
    }

    /// Reports the counts and the files in the terminal, because a stopped console shows no page.
    fn report_result(&self, report: fn(&str), broker: Capabilities) {
        let state = self.state().clone();
        let spec = &self.request.spec;
        let queue = &spec.pipeline_ref.name;
        let operation = spec.operation();
        for summary in state.parts.iter().filter_map(|part| part.summary().cloned()) {
            let count = summary.replayed;
            let message = &summary.message;
            let result = format!("{count} {}: {message}", operation.participle(broker.words));
            report(&format!("{queue}: {result}"));
        }
        let Some(audit) = state.audit_file else { return };
        for archive in state.archives.iter().filter(|path| path.exists()) {
            report(&format!("Archive       {}", archive.display()));
        }
        report(&format!("Audit records {}", audit.display()));
    }

    /// Plans, waits for the user's confirmation, and runs. An error means that no message was touched.
    async fn run(
        &self,
        scans: &Scans,
        source: &QueueSource,
        directory: &Path,
    ) -> Result<ReplayReason, RefusalExplanation> {
        let words = source.capabilities().words;
        let (mut queue, broker) = source.open().await.map_err(|error| error.to_string())?;
        queue.is_requested = true;
        let direct = Box::pin(DirectReplay::plan(
            &queue,
            broker.client(),
            &self.request.spec,
            SettingNames::Form(source.capabilities().kind),
            Some(directory),
            &self.cancel,
        ))
        .await;
        let mut direct = direct.map_err(|error| self.explain(&error, words))?;
        let mut warnings = Vec::from_iter(direct.findings.iter().map(|finding| finding.message.clone()));
        warnings.extend(direct.unplanned.describe_above_limit(words));
        warnings.extend(
            self.ledger_warnings(&*broker.client(), &queue.name).await.map_err(|error| error.to_string())?,
        );
        let audit = direct.default_audit_file(directory);
        let archive = direct.default_archive(directory);
        *self.state() = ConsoleReplayState {
            parts: direct.parts.iter().map(|part| part.replay.clone()).collect(),
            causes: direct.parts.iter().map(|part| part.cause_rows.clone()).collect(),
            warnings,
            new_exchanges: direct
                .parts
                .iter()
                .filter_map(|part| part.new_exchange())
                .map(str::to_owned)
                .collect(),
            audit_file: Some(audit.clone()),
            archives: direct.archives(&archive),
            examples: direct.examples.clone(),
            listing: direct.listing.clone(),
            ..ConsoleReplayState::default()
        };
        if let Some(refusal) = direct.refusal() {
            if refusal == PlanRefusal::Empty && direct.result_of_empty_plan() == ReplayReason::Completed {
                self.state().warnings.push(refusal.describe(words));
                return Ok(ReplayReason::Completed);
            }
            let leaves_all = refusal == PlanRefusal::Empty && direct.may_have_messages;
            let advice = if leaves_all {
                &format!(": the page of the {} shows which {} it has", words.queue, words.messages)
            } else {
                ""
            };
            return Err(format!("{}{advice}", refusal.describe(words)).into());
        }
        self.state().stage = ConsoleReplayStage::Planned;
        let confirmed = tokio::time::timeout(PLAN_LIFETIME, self.confirmed.cancelled());
        let Some(Ok(())) = self.cancel.run_until_cancelled(confirmed).await else {
            return Err("the plan has expired after one hour: make a new plan".to_owned().into());
        };
        let audit_file = Box::pin(direct.prepare(&audit, Some(&archive), &self.cancel)).await;
        let audit_file = audit_file.map_err(|error| error.to_string())?;
        self.state().stage = ConsoleReplayStage::Running;
        Ok(direct.run(&audit_file, &mut ShownParts { replay: self, scans, source }, &self.cancel).await)
    }
}

/// Keeps the state that the page of a replay shows.
struct ShownParts<'a> {
    replay: &'a ConsoleReplay,
    scans: &'a Scans,
    source: &'a QueueSource,
}

impl PartObserver for ShownParts<'_> {
    fn on_skipped(&mut self, _: usize) {}

    fn on_joint_start(&mut self, _: &[usize]) {}

    fn on_start(&mut self, _: usize) {}

    fn on_progress(&mut self, index: usize, replay: &DlqReplay) {
        let before = std::mem::replace(&mut self.replay.state().parts[index], replay.clone());
        if replay.awaits_results() && !before.awaits_results() {
            self.scans.mark_outdated(self.source);
        }
    }

    fn on_end(&mut self, index: usize, replay: &DlqReplay, summary: ReplaySummary) {
        let mut replay = replay.clone();
        replay.status.get_or_insert_default().summary = Some(summary);
        self.replay.state().parts[index] = replay;
    }
}

/// The flags of `redrive replay` for an edit, each after a space.
fn edit_flags(ReplayEdit { set_headers, remove_headers, patch, .. }: &ReplayEdit) -> String {
    (set_headers.iter().map(|header| ("set-header", format!("{}={}", header.name, header.value))))
        .chain(remove_headers.iter().map(|name| ("remove-header", name.clone())))
        .chain(patch.iter().map(|patch| ("patch", compact(patch))))
        .map(|(flag, value)| format!(" --{flag}={}", shell_word(&value)))
        .collect()
}

/// The replays without a cluster. Exists only in a console that may write to its broker.
pub(crate) struct ConsoleReplays {
    directory: PathBuf,
    /// Prints a line in the terminal.
    report: fn(&str),
    /// Newest first.
    recent: Mutex<Vec<Arc<ConsoleReplay>>>,
}

impl ConsoleReplays {
    /// `directory` gets the audit files and the archives.
    pub(crate) fn new(directory: PathBuf, report: fn(&str)) -> Self {
        Self { directory, report, recent: Mutex::default() }
    }

    pub(super) fn recent(&self) -> MutexGuard<'_, Vec<Arc<ConsoleReplay>>> {
        self.recent.lock()
    }

    /// Starts planning, and returns the path of the replay's page. A resubmitted form gets the same path while its
    /// replay is open.
    pub(super) fn plan(
        &self,
        scans: Arc<Scans>,
        source: QueueSource,
        vhost: String,
        mut request: DlqReplay,
    ) -> Result<String, ActionError> {
        let mut recent = self.recent();
        let now = Timestamp::now();
        let key = (&vhost, &request.metadata.name, &request.spec);
        let mut open = recent.iter().filter(|one| !one.has_ended() && !one.cancel.is_cancelled());
        if let Some(same) =
            open.find(|one| (&one.vhost, &one.request.metadata.name, &one.request.spec) == key)
        {
            return Ok(same.path.clone());
        }
        if recent.len() >= MAX_REPLAYS {
            let why = format!("{MAX_REPLAYS} replays are open: cancel one of those in the overview");
            let oldest = recent.iter().rposition(|one| one.has_ended()).ok_or(ActionError::Conflict(why))?;
            recent.remove(oldest);
        }
        request.metadata.creation_timestamp = Some(Time(now));
        let path = format!("/runs/{}", now.as_microsecond());
        let cancel = scans.stop.child_token();
        let directory = self.directory.clone();
        let replay = Arc::new(ConsoleReplay {
            path: path.clone(),
            vhost,
            request,
            cancel,
            confirmed: Default::default(),
            state: Default::default(),
        });
        recent.insert(0, replay.clone());
        let report = self.report;
        let broker = source.capabilities();
        scans.reads.clone().spawn(async move {
            let (result, refusal) = match replay.run(&scans, &source, &directory).await {
                Ok(result) => {
                    scans.mark_outdated(&source);
                    replay.report_result(report, broker);
                    (result, None)
                }
                Err(_) if replay.cancel.is_cancelled() => {
                    (Cancelled, Some("cancelled on request".to_owned().into()))
                }
                Err(why) => (PreflightFailed, Some(why)),
            };
            let state = &mut *replay.state();
            state.stage = ConsoleReplayStage::Ended(result);
            state.refusal = refusal;
        });
        Ok(path)
    }
}
