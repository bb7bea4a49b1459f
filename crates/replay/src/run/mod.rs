//! A whole run as one state machine: events in, commands out.
//!
//! ```text
//! events ──▶ evidence ──▶ policies ──permit──▶ engine ──commands──▶ driver
//!            └──────────────────── Run::step ───────────────┘
//! ```
//!
//! A run has one or more [parts](Part), each with its own [evidence](crate::evidence) and [policies](crate::policy). It
//! first moves their messages in the passes of one [engine](crate::engine), and then waits for the results. Several parts
//! share their passes while none needs its own pace: see [`joint`].

mod checks;
mod conclusion;
mod event;
mod final_wait;
mod joint;
mod notices;
mod part;
mod stage;
mod state;
mod transfer;

use std::time::Duration;

use jiff::Timestamp;

use self::checks::PendingCheck;
use self::conclusion::Conclusion;
use self::event::Output;
pub use self::event::{
    CheckedTarget, CountUrgency, CountedReturns, RemainingMessages, ReturnQuery, RunCommand, RunEvent,
    RunObservation, TargetQuery,
};
pub use self::part::Part;
use self::part::RunContext;
pub use self::stage::ReplayStage;
pub use self::state::{FinalCheck, PartActivity, PartState};
use self::transfer::PendingRead;
use crate::engine::outcome::{Counts, RunEnd};
use crate::engine::{CommandNumber, Engine, EngineCommand, EngineOptions};
use crate::policy::Notice;
use crate::settings::{Limits, ReplayControls, RunFence};

#[derive(Debug)]
enum RunPhase {
    /// Passes follow each other as the policies permit.
    Moving,
    /// The last pass settles.
    Settling(RunEnd),
    /// The last checkpoint is being saved.
    Saving(RunEnd, CommandNumber),
    Disconnecting(RunEnd),
    Concluding(Conclusion),
    Ended,
}

#[derive(Debug)]
pub struct Run {
    parts: Vec<Part>,
    engine: Engine,
    phase: RunPhase,
    controls: ReplayControls,
    is_stopping: bool,
    began: Timestamp,
    time_limit: Duration,
    /// Whether the next pass begins at the first step of the ramp.
    restarts_ramp: bool,
    /// The passes that have begun.
    passes: usize,
    check: Option<PendingCheck>,
    read: Option<PendingRead>,
    output: Output,
}

impl Run {
    /// It begins with its first step. Several parts must have exact plans, and must not have begun unless the run is
    /// cancelled.
    pub fn new(
        parts: Vec<Part>,
        options: EngineOptions,
        limits: Limits,
        controls: ReplayControls,
        now: Timestamp,
    ) -> Self {
        let checkpoint = if let [only] = parts.as_slice() { only.state.checkpoint.clone() } else { None };
        let mut run = Self {
            parts,
            time_limit: limits.deadline,
            engine: Engine::new(options, limits, controls.pace.clone(), checkpoint, now),
            phase: RunPhase::Moving,
            controls,
            is_stopping: false,
            began: now,
            restarts_ramp: true,
            passes: 0,
            check: None,
            read: None,
            output: Output::default(),
        };
        let (parts, context) = run.split(now);
        parts.iter_mut().for_each(|part| part.begin_run(context));
        run.resume_conclusion();
        run
    }

    /// Handles a batch of events, and returns the commands that follow from them. `now` never decreases.
    pub fn step(
        &mut self,
        events: impl IntoIterator<Item = impl Into<RunEvent>>,
        now: Timestamp,
    ) -> Vec<RunCommand> {
        self.output.wake = None;
        for event in events {
            self.handle(event.into(), now);
            self.apply_notices(now);
        }
        self.advance_transfer(now);
        self.advance_conclusion(now);
        self.request_samples(now);
        self.collect_engine_commands(now);
        std::mem::take(&mut self.output.commands)
    }

    fn handle(&mut self, event: RunEvent, now: Timestamp) {
        match event {
            RunEvent::Engine(event) => self.handle_engine_event(event, now),
            RunEvent::QueuesChecked { number, ready, targets } => {
                self.on_checked(number, ready, targets, now)
            }
            RunEvent::ExitsChanged => {
                self.engine.check_again();
                self.notify_moving_parts(&Notice::ExitsChanged, now);
            }
            RunEvent::ReturnsSeen(publishes) => {
                self.notify_moving_parts(&Notice::ReturnsSeen(&publishes), now)
            }
            RunEvent::ReturnsCounted(counts) => self.on_returns_counted(counts, now),
            RunEvent::Disconnected => self.on_disconnected(now),
            RunEvent::ConsumersSampled { part, sample } => {
                if self.parts[part].on_sample(sample, now) {
                    self.engine.check_soon();
                }
            }
            RunEvent::Outdated(tags) => self.engine.hold_waiting(&tags),
            RunEvent::Surveyed(items) => {
                let (parts, context) = self.split(now);
                parts[0].on_surveyed(items, context);
            }
            RunEvent::SurveyEnded(survey) => self.on_survey_ended(&survey, now),
            RunEvent::SurveyRefused(why) => self.fail(why),
            RunEvent::RemainingCounted { is_complete, parts } => {
                self.on_remaining_counted(is_complete, &parts, now)
            }
            RunEvent::ReleasedQueueCounted { part, depth, problem } => {
                self.on_released_queue_counted(part, depth, problem, now)
            }
            RunEvent::FinalReturnsCounted(counts) => self.on_final_returns_counted(counts, now),
            RunEvent::FinalCountPostponed(why) => self.on_final_count_postponed(why, now),
            RunEvent::ControlsChanged(controls) => self.controls = controls,
            RunEvent::TestRequested => self.notify_moving_parts(&Notice::TestRequested, now),
            RunEvent::Stop => self.is_stopping = true,
            RunEvent::Tick => {}
        }
    }

    fn is_joint(&self) -> bool {
        self.parts.len() > 1
    }

    fn split(&mut self, now: Timestamp) -> (&mut [Part], RunContext<'_>) {
        let context = RunContext {
            now,
            controls: &self.controls,
            pass: self.engine.pass_state(),
            unsettled: self.engine.unsettled(),
            began: self.began,
            time_limit: self.time_limit,
            is_joint: self.is_joint(),
        };
        (&mut self.parts, context)
    }

    fn notify_moving_parts(&mut self, notice: &Notice<'_>, now: Timestamp) {
        let (parts, context) = self.split(now);
        parts.iter_mut().filter(|part| part.is_moving()).for_each(|part| part.notify(notice, context));
    }

    /// Call it before each command of the run that must follow the engine's.
    fn collect_engine_commands(&mut self, now: Timestamp) {
        let (commands, wake) = self.engine.take_commands(now);
        wake.inspect(|time| _ = self.output.is_due(*time, now));
        for command in commands {
            let command = match command {
                EngineCommand::CheckQueues(number) => {
                    RunCommand::CheckQueues(number, self.begin_check(number, now))
                }
                EngineCommand::Checkpoint(number, checkpoint) => {
                    self.on_checkpoint_requested(&checkpoint);
                    RunCommand::Engine(EngineCommand::Checkpoint(number, checkpoint))
                }
                command => RunCommand::Engine(command),
            };
            self.output.commands.push(command);
        }
    }

    /// When to send a [`RunEvent::Tick`] if no other event comes first.
    pub fn wake(&self) -> Option<Timestamp> {
        self.output.wake
    }

    pub fn parts(&self) -> &[Part] {
        &self.parts
    }

    pub fn into_parts(self) -> Vec<Part> {
        self.parts
    }

    pub fn is_stopping(&self) -> bool {
        self.is_stopping
    }

    /// The end marker, once the first pass has begun.
    pub fn fence(&self) -> Option<RunFence> {
        self.engine.fence()
    }

    /// The counts of all parts together.
    pub fn counts(&self) -> &Counts {
        self.engine.counts()
    }

    pub fn per_second(&self, now: Timestamp) -> f64 {
        self.engine.per_second(now)
    }
}
