//! Random interleavings of deliveries, confirms, nacks, returns, timeouts, disconnects, suspends, edits and crashes,
//! with the invariants for every step and for the end. A run can have an exact plan and a limited target.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use proptest::prelude::*;
use redrive_dead_letter::time::TimestampExt;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::engine::{EngineCommand, EngineEvent, EngineOptions, ReadExtent};
use redrive_replay::run::{Run, RunCommand, RunEvent};
use redrive_replay::settings::{Limits, ReplayControls, RunCanary, RunGuard, RunPace};

use super::capacity::TargetCapacity;
use super::kinds::Kinds;
use super::model::{BYTES, Broker, LATER};
use super::setup::RunSetup;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    Deliver(u8),
    Confirm(usize),
    Refuse(usize),
    LoseConfirm,
    Answer,
    Record,
    FailRecord,
    Keep,
    FailKeep,
    Wait(u16),
    Disconnect(usize),
    Crash(usize),
    Hold,
    GoOn,
    Edit(u32, u32, u32),
    Block,
    Unblock,
    Dies,
    /// Sets the number of messages that the next checks of a limited target permit.
    Room(u64),
    RevokePermit,
}

/// What a replay worker adds to the engine's settings.
#[derive(Clone, Copy, Debug, Default)]
struct RunVariant {
    is_exact: bool,
    /// The room of a limited target, at the start.
    room: Option<u64>,
}

impl RunVariant {
    fn to_options(self, broker: &Broker) -> EngineOptions {
        EngineOptions {
            planned: broker.scope.planned.as_ref().map(|planned| planned.len() as u64),
            extent: if self.is_exact { ReadExtent::WholeQueue } else { ReadExtent::AtStart },
            ..EngineOptions::default()
        }
    }
}

fn variants() -> impl Strategy<Value = RunVariant> {
    (prop::bool::weighted(0.4), prop::option::of(1u64..8))
        .prop_map(|(is_exact, room)| RunVariant { is_exact, room })
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        12 => (1u8..6).prop_map(Step::Deliver),
        10 => (0usize..50).prop_map(Step::Confirm),
        1 => (0usize..50).prop_map(Step::Refuse),
        1 => Just(Step::LoseConfirm),
        12 => Just(Step::Answer),
        8 => Just(Step::Record),
        1 => Just(Step::FailRecord),
        6 => Just(Step::Keep),
        1 => Just(Step::FailKeep),
        8 => (1u16..1_500).prop_map(Step::Wait),
        1 => (30_000u16..40_000).prop_map(Step::Wait),
        1 => (0usize..5).prop_map(Step::Disconnect),
        1 => (0usize..5).prop_map(Step::Crash),
        1 => Just(Step::Hold),
        1 => Just(Step::GoOn),
        1 => (1u32..2_000, 1u32..40, 1u32..20).prop_map(|(rate, batch, window)| Step::Edit(rate, batch, window)),
        1 => Just(Step::Block),
        1 => Just(Step::Unblock),
        2 => Just(Step::Dies),
        2 => (0u64..8).prop_map(Step::Room),
        1 => Just(Step::RevokePermit),
    ];
    prop::collection::vec(step, 0..400)
}

fn kinds() -> impl Strategy<Value = Kinds> {
    let many = || prop_oneof![Just(0u32), 2u32..9];
    (many(), many(), many(), many()).prop_map(|(unselected, discarded, over_limit, unroutable)| Kinds {
        unselected,
        discarded,
        over_limit,
        unroutable,
    })
}

pub(crate) fn controls(per_second: u32, batch: u32, window: u32) -> ReplayControls {
    ReplayControls {
        pace: RunPace { per_second, batch, pause: Duration::ZERO, ramp: None, window },
        guard: RunGuard {
            stop_on_return_percent: 100,
            sample: 100_000,
            min_returns: 100_000,
            canary: RunCanary { messages: 5, after: Duration::from_secs(60), tries: 3 },
            pause_above_target_depth: None,
            require_consumers: true,
            max_unroutable: 100_000,
            wait_for_returns: Duration::ZERO,
        },
        pause: None,
        cancel: false,
    }
}

/// An engine, its model broker, and the observations so far.
pub(crate) struct ModelRun {
    pub(crate) broker: Broker,
    pub(crate) engine: Run,
    pub(crate) now: Timestamp,
    pub(crate) controls: ReplayControls,
    count: u32,
    /// The largest window so far, which bounds the duplicates of one crash.
    widest: u32,
    batch: u32,
    losses: u32,
    limits: Limits,
    variant: RunVariant,
    held: BTreeMap<(u16, u64), Timestamp>,
    /// The longest time that any message was held.
    pub(crate) longest: Duration,
}

/// No limits except the broker's consumer timeout.
pub(crate) fn unlimited(hold: Option<Duration>) -> Limits {
    Limits {
        messages: None,
        scan: u64::MAX,
        deadline: Duration::from_secs(1_000_000),
        consumer_timeout: hold,
        unselected: 0,
        resources: Default::default(),
    }
}

impl ModelRun {
    pub(crate) fn new(count: u32, kinds: Kinds, controls: ReplayControls, limits: Limits) -> Self {
        Self::of_variant(count, kinds, controls, limits, RunVariant::default())
    }

    fn of_variant(
        count: u32,
        kinds: Kinds,
        controls: ReplayControls,
        limits: Limits,
        variant: RunVariant,
    ) -> Self {
        let now = Timestamp::constant(1_800_000_000, 0);
        let mut broker = Broker::new(count, kinds);
        // An exact plan applies the limit itself: it permits only its first messages.
        let selected = (0..count).filter(|id| !kinds.is_unselected(*id));
        let within_limit = selected.take(limits.messages.map_or(usize::MAX, |limit| limit as usize));
        broker.scope.planned = variant.is_exact.then(|| within_limit.collect());
        broker.capacity = variant.room.map(TargetCapacity::new);
        let mut run = Self {
            engine: RunSetup::new(limits.clone(), controls.clone()).into_run(
                variant.to_options(&broker),
                variant.room.is_some(),
                now,
            ),
            broker,
            now,
            widest: controls.pace.window,
            batch: controls.pace.batch.max(2 * controls.pace.per_second),
            controls,
            count,
            losses: 0,
            limits,
            variant,
            held: BTreeMap::new(),
            longest: Duration::ZERO,
        };
        run.tell(RunEvent::Tick);
        run
    }

    pub(crate) fn tell(&mut self, event: impl Into<RunEvent>) {
        self.tell_all([event.into()]);
    }

    fn tell_all(&mut self, events: impl IntoIterator<Item = RunEvent>) {
        let mut commands = self.engine.step(events, self.now);
        if commands.iter().any(|command| matches!(command, RunCommand::Disconnect)) {
            commands.extend(self.engine.step([RunEvent::Disconnected], self.now));
        }
        if commands.iter().any(|command| matches!(command, RunCommand::Engine(EngineCommand::Close))) {
            self.losses += 1;
        }
        self.broker.obey(commands, &self.engine);
        let held = self.broker.held();
        self.held.retain(|key, _| held.contains(key));
        for key in held {
            let since = *self.held.entry(key).or_insert(self.now);
            self.longest = self.longest.max(self.now.elapsed_since(since));
        }
        let window = u64::from(self.widest);
        assert!(self.broker.most_flying <= window, "{} under way", self.broker.most_flying);
        let origin: BTreeSet<_> = self.broker.origin().into_iter().collect();
        for id in 0..self.count {
            assert!(self.broker.has(id, &origin), "{id} is lost");
        }
    }

    fn maybe(&mut self, event: Option<RunEvent>) {
        if let Some(event) = event {
            self.tell(event);
        }
    }

    fn change(&mut self, change: impl FnOnce(&mut ReplayControls)) {
        change(&mut self.controls);
        self.widest = self.widest.max(self.controls.pace.window);
        self.batch = self.batch.max(self.controls.pace.batch.max(2 * self.controls.pace.per_second));
        self.tell(RunEvent::ControlsChanged(self.controls.clone()));
    }

    pub(crate) fn wait(&mut self, time: Duration) {
        self.now += time;
        self.tell(RunEvent::Tick);
    }

    pub(crate) fn take(&mut self, step: Step) {
        match step {
            Step::Deliver(most) => {
                let events: Vec<_> = (0..most).filter_map(|_| self.broker.deliver()).collect();
                self.tell_all(events);
            }
            Step::Confirm(n) => {
                let events: Vec<_> = (0..=n % 4).filter_map(|_| self.broker.publish_ends(n, false)).collect();
                self.tell_all(events);
            }
            Step::Refuse(n) => {
                let event = self.broker.publish_ends(n, true);
                self.maybe(event);
            }
            Step::LoseConfirm => self.broker.confirm_is_lost(),
            Step::Answer => {
                let event = self.broker.answer();
                self.maybe(event);
            }
            Step::Record | Step::FailRecord => {
                let event = self.broker.record(matches!(step, Step::Record));
                self.maybe(event);
            }
            Step::Keep | Step::FailKeep => {
                let event = self.broker.keep(matches!(step, Step::Keep));
                self.maybe(event);
            }
            Step::Wait(millis) => self.wait(Duration::from_millis(millis.into())),
            Step::Disconnect(unarrived) => self.disconnect(unarrived),
            Step::Crash(unarrived) => self.crash(unarrived),
            Step::Hold => self.change(|controls| controls.pause = Some("suspended".into())),
            Step::GoOn => self.change(|controls| controls.pause = None),
            Step::Edit(per_second, batch, window) => self.change(|controls| {
                controls.pace = RunPace { per_second, batch, window, ..controls.pace.clone() };
            }),
            Step::Block => self.tell(EngineEvent::Blocked),
            Step::Unblock => self.tell(EngineEvent::Unblocked),
            Step::Dies => self.broker.another_dies(),
            Step::Room(room) => self.set_room(room),
            Step::RevokePermit => self.revoke_permit(),
        }
    }

    fn set_room(&mut self, room: u64) {
        self.broker.capacity.iter_mut().for_each(|capacity| capacity.room = room);
    }

    fn revoke_permit(&mut self) {
        let Some(capacity) = &mut self.broker.capacity else { return };
        capacity.revoke();
        self.tell(RunEvent::ExitsChanged);
    }

    fn disconnect(&mut self, unarrived: usize) {
        self.broker.lose(unarrived);
        self.check_doubled();
        self.losses += 1;
        self.tell(EngineEvent::Lost);
        // A new connection starts unblocked.
        self.tell(EngineEvent::Unblocked);
    }

    pub(crate) fn crash(&mut self, unarrived: usize) {
        self.broker.crash(unarrived);
        self.check_doubled();
        self.losses += 1;
        self.restart_engine();
    }

    fn restart_engine(&mut self) {
        let setup = RunSetup {
            limits: self.limits.clone(),
            controls: self.controls.clone(),
            checkpoint: self.broker.durable.clone(),
        };
        self.engine =
            setup.into_run(self.variant.to_options(&self.broker), self.variant.room.is_some(), self.now);
        self.tell(RunEvent::Tick);
    }

    fn take_and_finish(&mut self, steps: &[Step]) -> ReplayOutcome {
        for step in steps {
            self.take(*step);
            if self.broker.ended.is_some() {
                break;
            }
        }
        self.finish()
    }

    /// A crash duplicates the messages that are in both queues: at most one window, plus those whose confirms timed
    /// out.
    fn check_doubled(&self) {
        let timed_out = self.engine.counts().duplicates_possible;
        let doubled = self.broker.doubled() as u64;
        assert!(doubled <= u64::from(self.widest) + timed_out, "{doubled} would be doubled by a crash");
    }

    /// Runs to the end without further faults, and with room in the target.
    pub(crate) fn finish(&mut self) -> ReplayOutcome {
        self.set_room(u64::MAX);
        self.tell(EngineEvent::Unblocked);
        self.change(|controls| controls.pause = None);
        for _ in 0..20_000 {
            if let Some(outcome) = &self.broker.ended {
                return outcome.clone();
            }
            let event = self
                .broker
                .answer()
                .or_else(|| self.broker.keep(true))
                .or_else(|| self.broker.record(true))
                .or_else(|| self.broker.deliver())
                .or_else(|| self.broker.publish_ends(0, false));
            match event {
                Some(event) => self.tell(event),
                None => {
                    let wake = self.engine.wake().expect("it waits for a time, or for an answer");
                    assert!(wake > self.now, "it asks to be woken in the past");
                    self.now = wake;
                    self.tell(RunEvent::Tick);
                }
            }
        }
        panic!("it does not end: {:?}, {:?}", self.engine.parts()[0].state().activity, self.engine.counts());
    }
}

fn cases() -> u32 {
    u32::try_from(redrive_testkit::full::size("random runs of the replay engine", 400, 30_000)).unwrap()
}

/// Messages recorded behind a refused one occupy the window. If they waited for it while the window shrank, both would
/// wait forever.
#[test]
fn a_refused_message_is_tried_again_in_a_smaller_window() {
    let kinds = Kinds { unselected: 0, discarded: 2, over_limit: 0, unroutable: 0 };
    let mut run = ModelRun::new(6, kinds, controls(50, 6, 5), unlimited(None));
    let opened = [Step::Answer, Step::Deliver(6), Step::Answer, Step::Keep, Step::Wait(100), Step::Answer];
    let published = [Step::Wait(100), Step::Answer, Step::Record, Step::Answer];
    for step in opened.into_iter().chain(published) {
        run.take(step);
    }
    run.take(Step::Refuse(0));
    run.take(Step::Edit(1, 1, 1));
    assert_eq!(run.finish(), ReplayOutcome::Completed);
    assert_eq!(run.engine.counts().nacked, 1, "one was refused");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, max_shrink_iters: 2_000, ..ProptestConfig::default() })]

    #[test]
    fn nothing_is_lost_and_all_is_counted(
        count in 0u32..120,
        kinds in kinds(),
        (per_second, batch, window) in (1u32..2_000, 1u32..40, 1u32..20),
        hold in prop_oneof![Just(None), Just(Some(Duration::from_secs(60)))],
        (messages, scan) in (prop::option::of(1u64..120), prop_oneof![Just(u64::MAX), 1u64..120]),
        in_memory in prop_oneof![Just(1_000), 0u64..12],
        variant in variants(),
        steps in steps(),
    ) {
        let mut limits = Limits { messages, scan, ..unlimited(hold) };
        limits.resources.bytes = in_memory * BYTES;
        let mut run = ModelRun::of_variant(count, kinds, controls(per_second, batch, window), limits, variant);
        let outcome = run.take_and_finish(&steps);
        let counts = run.engine.counts().clone();
        let broker = &run.broker;

        let stays: Vec<u32> = broker.origin().into_iter().filter(|id| *id < LATER).collect();
        let unselected = |ids: &[u32]| ids.iter().filter(|id| kinds.is_unselected(**id)).count();
        prop_assert_eq!(unselected(&stays), unselected(&(0..count).collect::<Vec<_>>()));
        prop_assert!(broker.disordered || stays.is_sorted(), "in order: {:?}", stays);

        prop_assert!(
            u64::from(broker.duplicates()) <= counts.duplicates_possible,
            "{} duplicates, {:?}", broker.duplicates(), counts
        );
        let later = u64::from(broker.moved_later());
        prop_assert!(later <= counts.beyond_fence, "{later} later ones moved, {:?}", counts);
        prop_assert!(later <= u64::from(run.batch) * u64::from(run.losses), "at most a batch each");
        prop_assert!(later == 0 || !variant.is_exact, "{later} moved that the plan does not name");
        let gone = u64::from(count) - stays.len() as u64;
        prop_assert!(gone <= messages.unwrap_or(u64::MAX), "{gone} have moved, {:?}", counts);
        if run.losses == 0 {
            prop_assert_eq!(later, 0);
            prop_assert_eq!(counts.replayed + counts.quarantined, gone);
            prop_assert!(counts.examined <= scan);
        }
        if run.losses == 0 && messages.is_none() && scan == u64::MAX {
            let left = stays.iter().any(|id| !kinds.is_unselected(*id));
            prop_assert_eq!(outcome == ReplayOutcome::Completed, !left);
        }
    }
}
