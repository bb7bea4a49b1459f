//! The engine of released versions: a run with one part, which observes only the depths of the queues.

use std::time::Duration;

use crate::count::Count;
use crate::engine::outcome::{Activity, Checkpoint, Counts, RunEnd};
use crate::engine::{
    self as current, CommandNumber, DeliveredMessage, EngineOptions, MessageAction, ReturnCount, Setup, Tag,
    TargetQueueState,
};
use crate::evidence::Evidence;
use crate::policy::{PartFacts, TargetReport};
use crate::run::{
    CheckedTarget, CountedReturns, Part, PartActivity, PartEnd, PartPhase, PartState, Run, RunCommand,
    RunEvent,
};
use crate::settings::{ReplayControls, RunFence};

/// What the driver reports.
#[derive(Clone, Debug, PartialEq)]
pub enum EngineEvent {
    /// The run has the lock on the replayed queue, and holds no messages.
    Opened {
        /// Ready messages.
        ready: u64,
    },
    /// An attempt to open the queue has failed for this reason.
    OpenFailed(String),
    /// A message was read and classified.
    Read {
        /// The message.
        tag: Tag,
        /// Its approximate size.
        bytes: u64,
        /// What to do with it.
        decision: MessageAction,
    },
    /// The consumer is cancelled, and all its deliveries were reported.
    Cancelled,
    /// The broker has confirmed the publish.
    Confirmed(Tag),
    /// The broker has routed the publish to no queue.
    Unroutable(Tag),
    /// The broker has refused the publish with a nack.
    Refused(Tag),
    /// The audit records are written.
    Recorded(CommandNumber),
    /// The audit records are not written, for this reason.
    RecordFailed(CommandNumber, String),
    /// The broker has processed every acknowledgement and requeue before this flush.
    Flushed(CommandNumber),
    /// The checkpoint is saved.
    Checkpointed(CommandNumber),
    /// The checkpoint is not saved, for this reason.
    CheckpointFailed(CommandNumber, String),
    /// The answer to [`EngineCommand::CheckQueues`].
    QueuesChecked {
        /// The command.
        number: CommandNumber,
        /// Ready messages in the replayed queue.
        ready: u64,
        /// The target, if it is one known queue.
        target: Option<TargetQueueState>,
    },
    /// The answer to [`EngineCommand::CountReturns`].
    ReturnsCounted(CommandNumber, ReturnCount),
    /// The broker has blocked the publishing connection.
    Blocked,
    /// The broker accepts publishes again.
    Unblocked,
    /// A connection, a channel or the consumer has ended. The driver has closed the rest, so that the broker has
    /// requeued all unacknowledged messages.
    Lost,
    /// As [`EngineEvent::Lost`], for a reason that another connection can't remove.
    Failed(String),
    /// Pace, guard or pause have changed.
    ControlsChanged(ReplayControls),
    /// The worker must settle its messages and stop. Another worker continues the run.
    Stop,
    /// Time has passed.
    Tick,
}

/// What the driver must do. It carries out commands in their order.
#[derive(Clone, Debug, PartialEq)]
pub enum EngineCommand {
    /// Connect if necessary, take the lock, and count the ready messages.
    Open {
        /// The ready messages to wait for, while the broker requeues held ones.
        expected: u64,
    },
    /// Cancel the previous consumer, whose deliveries stay unacknowledged, and consume on a new channel.
    Consume {
        /// The pass that the deliveries belong to.
        pass: u32,
        /// The new channel.
        channel: u16,
        /// The consumer's prefetch.
        prefetch: u16,
    },
    /// Cancel the consumer.
    Cancel,
    /// Publish the message, mandatory and with a confirm.
    Publish(Tag),
    /// Write the audit records of these messages.
    Record(CommandNumber, Vec<Tag>),
    /// Drop the content of the message from memory.
    Forget(Tag),
    /// Acknowledge on the replayed queue.
    Ack {
        /// The channel.
        channel: u16,
        /// The delivery tag.
        number: u64,
        /// Whether lower delivery tags are acknowledged too.
        multiple: bool,
    },
    /// Requeue all unacknowledged messages of a channel, in front of those that are requeued next.
    Requeue {
        /// The channel.
        channel: u16,
        /// The number of its messages.
        messages: u64,
    },
    /// Wait until the broker has processed all earlier acknowledgements and requeues.
    Flush(CommandNumber),
    /// Save this checkpoint, after the earlier ones.
    Checkpoint(CommandNumber, Checkpoint),
    /// Count the ready messages of the replayed queue and of the target.
    CheckQueues(CommandNumber),
    /// Scan the replayed queue for messages of this run that have failed again.
    CountReturns {
        /// The number of the answer.
        number: CommandNumber,
        /// Only messages that have moved from this time on count.
        since: Duration,
    },
    /// Release the lock, so that others can read the queue. The connections stay open.
    Unlock,
    /// Close both connections immediately.
    Close,
    /// The worker's part is over, and no message is unacknowledged.
    End(RunEnd),
}

/// One worker's part of a run.
#[derive(Debug)]
pub struct Engine {
    run: Run,
    /// The number of the last count of returns.
    count: CommandNumber,
}

/// A run that neither follows its consumers nor reads its queue after the last pass.
pub fn to_run(setup: Setup, has_unbatched_acks: bool, now: Duration) -> Run {
    let Setup { limits, controls, checkpoint, planned } = setup;
    let facts = PartFacts { reaches_consumers: true, depth_at_plan: planned, ..PartFacts::default() };
    let part = Part::new(facts, Evidence::default(), PartState { checkpoint, ..PartState::default() });
    let options = EngineOptions { has_unbatched_acks, depth_at_plan: planned, ..EngineOptions::default() };
    Run::new(vec![part], options, limits, controls, now)
}

/// Every wait outside a test is a pause.
pub fn to_activity(activity: &PartActivity) -> Activity {
    match (activity.phase, &activity.why) {
        (PartPhase::Testing, _) => Activity::Canary,
        (_, Some(why)) => Activity::Paused(why.clone()),
        (_, None) => Activity::Running,
    }
}

pub fn to_run_end(part: &Part) -> RunEnd {
    match part.end() {
        Some(PartEnd::Ended(result)) => RunEnd::Finished(result.outcome.clone()),
        Some(PartEnd::HandedOver) | None => RunEnd::Interrupted,
    }
}

impl Engine {
    /// An engine that begins with its first event. Times count from 1970.
    #[deprecated = "it can't follow an exact plan or a target's permits"]
    #[must_use]
    pub fn new(setup: Setup, now: Duration) -> Self {
        Self { run: to_run(setup, true, now), count: CommandNumber::default() }
    }

    /// Handles a batch of events, and returns the commands that follow from them. `now` never decreases.
    pub fn step(
        &mut self,
        events: impl IntoIterator<Item = EngineEvent>,
        now: Duration,
    ) -> Vec<EngineCommand> {
        let count = self.count;
        step(&mut self.run, &mut self.count, events.into_iter().map(|event| to_event(event, count)), now)
    }

    /// When to send an [`EngineEvent::Tick`] if no other event comes first.
    #[must_use]
    pub fn wake(&self) -> Option<Duration> {
        self.run.wake()
    }

    /// Whether messages move, or why they don't, as of the last step.
    #[must_use]
    pub fn activity(&self, _now: Duration) -> Activity {
        to_activity(&self.run.parts()[0].state().activity)
    }

    /// Whether the run is paused without messages and without the lock.
    #[must_use]
    pub fn has_released_queue(&self) -> bool {
        self.run.parts()[0].state().activity.has_released_queue
    }

    /// Whether the engine has received [`EngineEvent::Stop`].
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.run.is_stopping()
    }

    /// The end marker, once the first pass has begun.
    #[must_use]
    pub fn fence(&self) -> Option<RunFence> {
        self.run.fence()
    }

    /// The message counts so far.
    #[must_use]
    pub fn counts(&self) -> &Counts {
        self.run.counts()
    }

    /// The current rate, in messages per second.
    #[must_use]
    pub fn per_second(&self, now: Duration) -> f64 {
        self.run.per_second(now)
    }
}

/// One step with the released commands. `count` is the number of the last count of returns.
pub fn step(
    run: &mut Run,
    count: &mut CommandNumber,
    events: impl IntoIterator<Item = RunEvent>,
    now: Duration,
) -> Vec<EngineCommand> {
    let mut commands = run.step(events, now);
    if commands.iter().any(|command| matches!(command, RunCommand::Disconnect)) {
        commands.extend(run.step([RunEvent::Disconnected], now));
    }
    commands.into_iter().filter_map(|command| to_command(command, run, count)).collect()
}

fn to_command(command: RunCommand, run: &Run, count: &mut CommandNumber) -> Option<EngineCommand> {
    use current::EngineCommand as Current;
    Some(match command {
        RunCommand::Engine(Current::Open { expected }) => EngineCommand::Open { expected },
        RunCommand::Engine(Current::Consume { pass, channel, prefetch }) => {
            EngineCommand::Consume { pass, channel, prefetch }
        }
        RunCommand::Engine(Current::Cancel) => EngineCommand::Cancel,
        RunCommand::Engine(Current::Publish(tag)) => EngineCommand::Publish(tag),
        RunCommand::Engine(Current::Record(number, tags)) => EngineCommand::Record(number, tags),
        RunCommand::Engine(Current::Forget(tag)) => EngineCommand::Forget(tag),
        RunCommand::Engine(Current::Ack { channel, number, multiple }) => {
            EngineCommand::Ack { channel, number, multiple }
        }
        RunCommand::Engine(Current::Requeue { channel, messages }) => {
            EngineCommand::Requeue { channel, messages }
        }
        RunCommand::Engine(Current::Flush(number)) => EngineCommand::Flush(number),
        RunCommand::Engine(Current::Checkpoint(number, checkpoint)) => {
            EngineCommand::Checkpoint(number, checkpoint)
        }
        RunCommand::Engine(Current::Unlock) => EngineCommand::Unlock,
        RunCommand::Engine(Current::Close) => EngineCommand::Close,
        RunCommand::Engine(Current::CheckQueues(number)) | RunCommand::CheckQueues(number, _) => {
            EngineCommand::CheckQueues(number)
        }
        RunCommand::CountReturns(queries) => {
            count.0 += 1;
            let since = Duration::from_millis(queries.first()?.fence.time);
            EngineCommand::CountReturns { number: *count, since }
        }
        RunCommand::End => EngineCommand::End(to_run_end(&run.parts()[0])),
        RunCommand::Disconnect | RunCommand::Observe(_) => return None,
    })
}

/// `count` is the number of the last count of returns.
pub fn to_event(event: EngineEvent, count: CommandNumber) -> RunEvent {
    use current::EngineEvent as Current;
    RunEvent::Engine(match event {
        EngineEvent::Opened { ready } => Current::Opened { ready },
        EngineEvent::OpenFailed(why) => Current::OpenFailed(why),
        EngineEvent::Read { tag, bytes, decision } => {
            Current::Read(DeliveredMessage::new(tag, bytes, decision))
        }
        EngineEvent::Cancelled => Current::Cancelled,
        EngineEvent::Confirmed(tag) => Current::Confirmed(tag),
        EngineEvent::Unroutable(tag) => Current::Unroutable(tag),
        EngineEvent::Refused(tag) => Current::Refused(tag),
        EngineEvent::Recorded(number) => Current::Recorded(number),
        EngineEvent::RecordFailed(number, why) => Current::RecordFailed(number, why),
        EngineEvent::Flushed(number) => Current::Flushed(number),
        EngineEvent::Checkpointed(number) => Current::Checkpointed(number),
        EngineEvent::CheckpointFailed(number, why) => Current::CheckpointFailed(number, why),
        EngineEvent::Blocked => Current::Blocked,
        EngineEvent::Unblocked => Current::Unblocked,
        EngineEvent::Lost => Current::Lost,
        EngineEvent::Failed(why) => Current::Failed(why),
        EngineEvent::QueuesChecked { number, ready, target } => {
            let report = TargetReport { target, observation: None };
            return RunEvent::QueuesChecked {
                number,
                ready,
                targets: vec![CheckedTarget { report, ..CheckedTarget::default() }],
            };
        }
        EngineEvent::ReturnsCounted(number, returns) if number == count => return to_count(returns),
        EngineEvent::ControlsChanged(controls) => return RunEvent::ControlsChanged(controls),
        EngineEvent::Stop => return RunEvent::Stop,
        EngineEvent::ReturnsCounted(..) | EngineEvent::Tick => return RunEvent::Tick,
    })
}

fn to_count(count: ReturnCount) -> RunEvent {
    let returned = match count {
        ReturnCount::Returned(count) => Some(Count::Complete(count)),
        ReturnCount::TooMany => Some(Count::unknown("the queue can't be read to its end")),
        ReturnCount::Lost => None,
    };
    RunEvent::ReturnsCounted(returned.map(|returned| vec![CountedReturns { returned, suspected: 0 }]))
}
