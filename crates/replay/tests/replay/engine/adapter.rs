//! A run with one part behind the released events, in which the model of the broker is written.

use std::time::Duration;

use redrive_replay::engine::outcome::{Activity, Counts};
use redrive_replay::engine::{CommandNumber, EngineOptions, Setup, TargetObservation};
use redrive_replay::evidence::Evidence;
use redrive_replay::policy::PartFacts;
use redrive_replay::released::engine::{EngineCommand, EngineEvent, step, to_activity, to_event};
use redrive_replay::run::{Part, PartState, Run, RunEvent};

pub(crate) struct ModelRun {
    run: Run,
    count: CommandNumber,
    /// It becomes a part of the next check of the queues.
    pub(crate) observation: Option<TargetObservation>,
}

impl ModelRun {
    pub(crate) fn new(setup: Setup, options: EngineOptions, needs_permit: bool, now: Duration) -> Self {
        let Setup { limits, controls, checkpoint, .. } = setup;
        let facts = PartFacts {
            reaches_consumers: true,
            planned: options.planned,
            needs_permit,
            ..PartFacts::default()
        };
        let part = Part::new(facts, Evidence::default(), PartState { checkpoint, ..PartState::default() });
        let run = Run::new(vec![part], options, limits, controls, now);
        Self { run, count: CommandNumber::default(), observation: None }
    }

    pub(crate) fn step(
        &mut self,
        events: impl IntoIterator<Item = EngineEvent>,
        now: Duration,
    ) -> Vec<EngineCommand> {
        let mut events = Vec::from_iter(events.into_iter().map(|event| to_event(event, self.count)));
        for event in &mut events {
            if let RunEvent::QueuesChecked { targets, .. } = event {
                targets[0].report.observation = self.observation.take();
            }
        }
        step(&mut self.run, &mut self.count, events, now)
    }

    pub(crate) fn change_exits(&mut self, now: Duration) -> Vec<EngineCommand> {
        step(&mut self.run, &mut self.count, [RunEvent::ExitsChanged], now)
    }

    pub(crate) fn counts(&self) -> &Counts {
        self.run.counts()
    }

    pub(crate) fn wake(&self) -> Option<Duration> {
        self.run.wake()
    }

    pub(crate) fn activity(&self) -> Activity {
        to_activity(&self.run.parts()[0].state().activity)
    }
}
