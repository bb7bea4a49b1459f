//! The workers of one run, as its driver sees them.

use futures::FutureExt;
use futures::future::BoxFuture;
use redrive_brokers::interface::ScanError;
use redrive_replay::count::Count;
use redrive_replay::engine::EngineOptions;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::run::{Part, ReturnQuery, Run, RunEvent, RunObservation};
use tokio_util::sync::CancellationToken;

use super::Worker;
use crate::clock;
use crate::transfer::{
    AuditedFields, DrivenRun, RunHost, RunSteering, RunTransfer, SurveyFindings, TransferJournal, drive,
};

/// One worker for each part, in the order of the parts. They have the same queue, limits and controls.
#[derive(Clone, Copy)]
pub(super) struct RunWorkers<'a>(pub(super) &'a [&'a Worker]);

impl<'a> RunWorkers<'a> {
    pub(super) fn first(self) -> &'a Worker {
        self.0[0]
    }

    /// Runs parts whose workers have started.
    pub(super) async fn run(self, parts: Vec<Part>, journal: &dyn TransferJournal) -> DrivenRun {
        let transfers = self.0.iter().map(|worker| worker.task.to_transfer_part()).collect();
        let transfers = match transfers {
            Ok(transfers) => transfers,
            Err(error) => return self.end(parts, ReplayOutcome::Failed(error.to_string())).await,
        };
        let task = &self.first().task;
        let options = task.to_engine_options(&parts);
        let transfer = RunTransfer {
            parts: transfers,
            queue: task.plan.run.from.clone(),
            takes_turns: parts.len() > 1 || task.plan.run.is_adaptive,
            audited: Some(AuditedFields::of(&task.effective_settings())),
            journal: Some(journal),
            keeper: task.discovered.keeper.as_ref(),
        };
        let driven = drive(self.to_run(parts, options), transfer, &self, self.steering()).await;
        if let Some(keeper) = &task.discovered.keeper {
            keeper.close().await;
        }
        for worker in self.0 {
            Box::pin(worker.task.read_last_records(&worker.stop)).await;
        }
        driven
    }

    /// Ends parts without a pass. The broker may be down.
    pub(super) async fn end(self, parts: Vec<Part>, outcome: ReplayOutcome) -> DrivenRun {
        let run = self.to_run(parts, EngineOptions::default()).ended_with(outcome);
        let queue = self.first().task.plan.run.from.clone();
        let transfer = RunTransfer {
            parts: Vec::new(),
            queue,
            takes_turns: false,
            audited: None,
            journal: None,
            keeper: None,
        };
        drive(run, transfer, &self, self.steering()).await
    }

    fn to_run(self, parts: Vec<Part>, options: EngineOptions) -> Run {
        let mut limits = self.first().task.limits();
        if parts.len() > 1 {
            // The checklists apply the limits on messages.
            limits.messages = None;
            let sizes = self.0.iter().map(|worker| worker.task.limits().resources.mean_size);
            limits.resources.mean_size = sizes.max().unwrap_or_default();
        }
        let controls = self.first().supervision.controls.borrow().clone();
        Run::new(parts, options, limits, controls, clock::now())
    }

    fn steering(self) -> RunSteering {
        let Worker { supervision, stop, .. } = self.first();
        RunSteering {
            controls: supervision.controls.subscribe(),
            test_requests: supervision.test_requests.clone(),
            stop: stop.clone(),
        }
    }
}

impl RunHost for RunWorkers<'_> {
    fn report(&self, run: &Run) {
        self.0.iter().zip(run.parts()).for_each(|(worker, part)| worker.show(part.state()));
    }

    fn observe(
        &self,
        observation: RunObservation,
        findings: SurveyFindings,
        stop: CancellationToken,
    ) -> BoxFuture<'_, Result<RunEvent, ScanError>> {
        let workers = *self;
        match observation {
            RunObservation::Consumers(part) => self.0[part]
                .task
                .sample_consumers()
                .map(move |sample| Ok(RunEvent::ConsumersSampled { part, sample }))
                .boxed(),
            RunObservation::Survey(query) => {
                async move { workers.first().survey(query, findings, &stop).await.map(RunEvent::SurveyEnded) }
                    .boxed()
            }
            RunObservation::Remaining { parts, is_early } => async move {
                let selected = Vec::from_iter(parts.into_iter().map(|part| workers.0[part]));
                Ok(RunWorkers(&selected).count_remaining(is_early).await)
            }
            .boxed(),
            RunObservation::ReleasedQueue(part) => self.0[part].count_released_queue(part).map(Ok).boxed(),
            RunObservation::FinalReturns { queries, urgency } => async move {
                Ok(match workers.count_final_returns(&queries, urgency).await {
                    Ok(counts) => RunEvent::FinalReturnsCounted(counts),
                    Err(error) => RunEvent::FinalCountPostponed(error.to_string()),
                })
            }
            .boxed(),
        }
    }

    fn count_returns_elsewhere<'a>(
        &'a self,
        query: &'a ReturnQuery,
        stop: &'a CancellationToken,
    ) -> BoxFuture<'a, Result<Count, ScanError>> {
        self.0[query.part].count_returns_elsewhere(query, stop).boxed()
    }
}
