//! Creates a run with one part, and reads its state.

use jiff::Timestamp;
use redrive_replay::engine::EngineOptions;
use redrive_replay::engine::outcome::{Checkpoint, ReplayOutcome, RunEnd};
use redrive_replay::evidence::Evidence;
use redrive_replay::policy::PartFacts;
use redrive_replay::run::{Part, PartState, Run};
use redrive_replay::settings::{Limits, ReplayControls};

pub(crate) struct RunSetup {
    pub(crate) limits: Limits,
    pub(crate) controls: ReplayControls,
    /// The checkpoint of an earlier worker.
    pub(crate) checkpoint: Option<Checkpoint>,
}

impl RunSetup {
    pub(crate) fn new(limits: Limits, controls: ReplayControls) -> Self {
        Self { limits, controls, checkpoint: None }
    }

    /// The run observes only the depths of the queues.
    pub(crate) fn into_run(self, options: EngineOptions, needs_permit: bool, now: Timestamp) -> Run {
        let Self { limits, controls, checkpoint } = self;
        let facts = PartFacts {
            reaches_consumers: true,
            planned: options.planned,
            needs_permit,
            ..PartFacts::default()
        };
        let part = Part::new(facts, Evidence::default(), PartState { checkpoint, ..PartState::default() });
        Run::new(vec![part], options, limits, controls, now)
    }
}

/// Why the run waits, unless it waits for test messages.
pub(crate) fn pause_reason(run: &Run) -> Option<String> {
    let activity = &run.parts()[0].state().activity;
    activity.why.clone().filter(|_| !activity.stage.is_testing())
}

pub(crate) fn outcome(run: &Run) -> ReplayOutcome {
    match run.parts()[0].end() {
        Some(RunEnd::Finished(outcome)) => outcome.clone(),
        end => panic!("the run has no outcome: {end:?}"),
    }
}
