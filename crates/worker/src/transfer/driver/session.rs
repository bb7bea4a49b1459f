//! The session of a driver, from its opening to its loss.

use std::sync::Arc;

use futures::FutureExt;
use redrive_brokers::interface::{BrokerError, ReadCommand, ScanError, SessionSignal, TransferSession};
use redrive_replay::engine::{CommandNumber, EngineEvent};
use redrive_replay::run::RunEvent;

use super::{Driver, FinishedTask};
use crate::transfer::opening::{OpenedQueue, OpeningResult};

impl<'a> Driver<'a> {
    pub(super) fn is_current(&self, number: u32) -> bool {
        self.session.as_ref().is_some_and(|session| session.number == number)
    }

    pub(super) fn open(&mut self, expected: u64) {
        self.is_unlocked = false;
        self.contents.clear();
        self.tracked.iter().flat_map(|part| &part.checklist).for_each(|list| list.unmoved().clear());
        self.opening.begin(self.session.take(), expected);
    }

    pub(super) fn on_opening(&mut self, result: OpeningResult) {
        match result {
            OpeningResult::Opened(OpenedQueue { session, ready }) => {
                tracing::info!(queue = self.queue, session = session.number, ready, "the queue is open");
                self.session = Some(session);
                // The broker reports again if a new connection is blocked.
                self.step([EngineEvent::Unblocked, EngineEvent::Opened { ready }]);
            }
            OpeningResult::Retrying(error) => self.send_event(EngineEvent::OpenFailed(error.to_string())),
            OpeningResult::Impossible(why) => self.send_event(EngineEvent::Failed(why)),
            OpeningResult::Failed(error) => self.give_up(error.into()),
        }
    }

    pub(super) fn give_up(&mut self, error: ScanError) {
        if let ScanError::Broker(BrokerError::NotFound { .. }) = error {
            let noun = self.run.parts()[0].facts().broker.capabilities().words.queue;
            return self
                .send_event(EngineEvent::Failed(format!("the {noun} {:?} does not exist", self.queue)));
        }
        tracing::warn!(%error, "the broker refuses the run");
        self.close_session();
        self.step([
            EngineEvent::Lost.into(),
            EngineEvent::OpenFailed(error.to_string()).into(),
            RunEvent::Stop,
        ]);
        self.failure = Some(error);
    }

    pub(super) fn on_signal(&mut self, session: u32, signal: SessionSignal) {
        if !self.is_current(session) {
            return;
        }
        match signal {
            SessionSignal::Blocked => self.send_event(EngineEvent::Blocked),
            SessionSignal::Unblocked => self.send_event(EngineEvent::Unblocked),
            SessionSignal::StillWaiting => self.send_event(EngineEvent::StillWaiting),
            SessionSignal::Lost => self.send_event(EngineEvent::Lost),
            SessionSignal::ConsumerTimeout(timeout) => {
                let why = format!(
                    "the broker has requeued the messages after its consumer timeout of {timeout:?}: the replay continues, \
                     and holds them for half that time"
                );
                self.close_session();
                self.step([
                    EngineEvent::ConsumerTimeout(timeout),
                    EngineEvent::Lost,
                    EngineEvent::OpenFailed(why),
                ]);
            }
            SessionSignal::Failed(why) => self.send_event(EngineEvent::Failed(why)),
            SessionSignal::FlushRefused(why) => {
                self.delayed.push(EngineEvent::FlushRefused.into());
                self.send_event(EngineEvent::Failed(why));
            }
            SessionSignal::Refused(error) => self.give_up(error.into()),
            SessionSignal::Published(answers) => {
                let events = Vec::from_iter(answers.into_iter().map(|answer| self.on_published(answer)));
                self.step(events);
            }
        }
    }

    /// Closes both connections, whichever of them was lost.
    pub(super) fn close_session(&mut self) {
        self.unkept.waiting.splice(..0, std::mem::take(&mut self.unkept.batch));
        self.withdraw_unsent();
        self.contents.clear();
        self.positions.on_connection_closed();
        self.requeues.clear();
        if let Some(session) = self.session.take() {
            self.delayed.push(EngineEvent::UnprovenAcks(session.link.unproven_acks()).into());
            self.opening.close(session);
        }
    }

    /// Closing the connection of a scan would requeue its messages out of order, so the scan ends first.
    pub(super) fn disconnect(&mut self) {
        self.is_disconnecting = true;
        if let Some(scan) = &self.scan {
            return scan.cancel();
        }
        self.close_session();
        self.classified.close();
        let closed = self.opening.finish();
        let classification = self.classification.take();
        let disconnect = async move {
            closed.await;
            // A batch that is still being classified could mark messages in a checklist.
            if let Some(classification) = classification {
                drop(classification.await);
            }
            FinishedTask::Observed(Ok(RunEvent::Disconnected))
        };
        self.tasks.push(disconnect.boxed());
    }

    /// Runs a task of the current session. An error means that the session is lost.
    pub(super) fn spawn_in_session<F>(&mut self, task: impl FnOnce(Arc<dyn TransferSession>) -> F)
    where
        F: Future<Output = Result<RunEvent, BrokerError>> + Send + 'a,
    {
        let Some(session) = &self.session else { return };
        let number = session.number;
        let finished = task(session.link.clone()).map(move |event| {
            let event = event.inspect_err(
                |error| tracing::warn!(%error, session = number, "a call to the broker has failed"),
            );
            FinishedTask::OfSession(number, event.unwrap_or(EngineEvent::Lost.into()))
        });
        self.tasks.push(finished.boxed());
    }

    /// A task whose input channel is closed has ended with its connection, and has logged the reason.
    pub(super) fn report_lost_session(&mut self) {
        self.spawn_in_session(|_| std::future::ready(Ok(EngineEvent::Lost.into())));
    }

    pub(super) fn read(&mut self, command: ReadCommand) {
        if self.session.as_ref().is_some_and(|session| session.link.read(command).is_err()) {
            self.report_lost_session();
        }
    }

    pub(super) fn flush(&mut self, number: CommandNumber) {
        let requeues = std::mem::take(&mut self.requeues);
        self.spawn_in_session(|link| async move {
            link.flush(requeues).await?;
            Ok(EngineEvent::Flushed(number).into())
        });
    }
}
