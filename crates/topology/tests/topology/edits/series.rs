//! Random series of edits, damage, kills and recreated resources. No event waits for the repair of the previous one.

use proptest::prelude::*;
use redrive_testkit::bench::{check, pick};
use redrive_testkit::lab::{Lab, checked, orders};
use redrive_testkit::routing::Fate;
use redrive_testkit::ways::{deaths, returns, ways};
use redrive_testkit::world::Write;
use redrive_topology::diff::Diff;
use redrive_topology::model::{Destination, ObjectKey, QueueType};
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::retired_queues;
use redrive_topology::spec::{Delays, PipelineSpec, SettingsSpec};
use redrive_topology::validate::{Pipeline, validate};
use rstest::rstest;

use self::Event::{CreateAgain, DeleteExchange, DeleteMarker, Edit, KillAfter, Rounds};
use super::bench::Bench;
use crate::edits::{Change, poison, with};

/// Edits that toggle: applying one twice reverts it.
const EDITS: [Change; 5] = [
    |spec| spec.dead_letter.kind = other(spec.dead_letter.kind, QueueType::Quorum, QueueType::Classic),
    |spec| {
        spec.dead_letter.template = other(&*spec.dead_letter.template, "{queue}.dlq", "{queue}.dead").into()
    },
    |spec| {
        spec.dead_letter.quarantine[0].name =
            other(&*spec.dead_letter.quarantine[0].name, "poison", "bad").into()
    },
    |spec| {
        spec.settings = other(spec.settings, SettingsSpec::Policy { priority: 10 }, SettingsSpec::Arguments)
    },
    |spec| {
        spec.delays = other(spec.delays.clone(), Delays::List(vec![5_000, 9_000]), Delays::List(vec![7_000]))
    },
];

fn other<T: PartialEq>(present: T, one: T, another: T) -> T {
    if present == one { another } else { one }
}

#[derive(Clone, Debug)]
enum Event {
    Edit(usize),
    Rounds(usize),
    KillAfter(usize),
    DeleteExchange(usize),
    DeleteMarker(usize),
    CreateAgain,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        3 => (0..EDITS.len()).prop_map(Edit),
        4 => (1..5_usize).prop_map(Rounds),
        1 => (0..20_usize).prop_map(KillAfter),
        2 => (0..40_usize).prop_map(DeleteExchange),
        2 => (0..20_usize).prop_map(DeleteMarker),
        2 => Just(CreateAgain),
    ]
}

fn has_unmarked_queue(lab: &Lab) -> bool {
    let observed = &lab.world.observed;
    let is_marked = |name: &String| {
        observed
            .bindings_to(&Destination::Queue(name.clone()))
            .any(|binding| binding.source == OWNER_EXCHANGE)
    };
    !observed.queues.keys().all(is_marked)
}

struct Series {
    bench: Bench,
    pipeline: Pipeline,
}

impl Series {
    fn new() -> Self {
        let spec = with(&orders(), |spec: &mut PipelineSpec| {
            spec.dead_letter.quarantine = poison();
            spec.source.max_length = Some(500);
        });
        let mut bench = Bench::new(&spec, 3);
        bench.is_damaged = true;
        // The conditions advise `adopt` for an object that was declared just before its pipeline was deleted.
        bench.lab.adopt = true;
        Self { bench, pipeline: checked(&spec) }
    }

    fn round(&mut self, dies: usize) -> Diff {
        self.bench.consent(&self.pipeline);
        let diff = self.bench.round(&self.pipeline, dies);
        if diff.change_list.steps.is_empty() && diff.change_list.blocked.is_empty() && !diff.recreates {
            self.bench.lab.applied = Some(self.pipeline.spec.clone());
        }
        diff
    }

    fn happen(&mut self, event: &Event) {
        let lab = &mut self.bench.lab;
        match *event {
            Edit(edit) => {
                let spec = with(&self.pipeline.spec, EDITS[edit]);
                self.pipeline = validate(self.pipeline.identity.clone(), spec).expect("a pipeline");
            }
            Rounds(rounds) => (0..rounds).for_each(|_| drop(self.round(usize::MAX))),
            KillAfter(writes) => drop(self.round(writes)),
            DeleteExchange(at) => {
                let names: Vec<String> = lab.world.observed.exchanges.keys().cloned().collect();
                let Some(name) = pick(&names, at) else { return };
                let loses_markers = name == OWNER_EXCHANGE;
                lab.world.write(&Write::DeleteExchange(name)).expect("deleted by hand");
                if loses_markers {
                    self.round(usize::MAX);
                }
            }
            DeleteMarker(at) => {
                let markers = lab.world.observed.bindings_from(OWNER_EXCHANGE);
                let of_queues = markers.filter(|marker| matches!(marker.destination, Destination::Queue(_)));
                let Some(marker) = pick(&of_queues.cloned().collect::<Vec<_>>(), at) else { return };
                // The status is recorded first, because a queue that loses both marker and status can't be identified.
                self.round(0);
                self.bench.lab.world.write(&Write::Unbind(marker)).expect("deleted by hand");
                self.round(usize::MAX);
            }
            // Without the last applied spec, a queue that differs can't be marked again.
            CreateAgain if lab.applied.is_none() && has_unmarked_queue(lab) => {}
            CreateAgain => {
                (lab.inventory, lab.applied, lab.consent) = ([].into(), None, None);
                self.pipeline.identity.uid.push('x');
                self.round(0);
            }
        }
    }

    /// The comparison once nothing is written or moved any more.
    fn settle(&mut self) -> Diff {
        let mut quiet = 0;
        for _ in 0..60 {
            let diff = self.round(usize::MAX);
            quiet = if diff.change_list.steps.is_empty() { quiet + 1 } else { 0 };
            if quiet == 4 {
                return diff;
            }
        }
        panic!("it does not settle:\n{}", self.bench.lab.change_list(&self.pipeline));
    }

    fn assert_nothing_is_forgotten_or_held(&self, diff: &Diff) {
        let (world, change_list) = (&self.bench.lab.world, &diff.change_list);
        assert_eq!(self.bench.held(), self.bench.total);
        let retired = retired_queues::list(diff, &world.observed);
        for (name, _) in world.observed.queues.iter().filter(|(_, queue)| queue.totals.messages != Some(0)) {
            assert!(
                diff.inventory.contains_key(&ObjectKey::Queue(name.clone())),
                "{name} is forgotten:\n{change_list}"
            );
            let is_wanted = diff.desired.queues.iter().any(|wanted| wanted.queue.name == *name);
            let is_reported = retired.iter().any(|queue| queue.name == *name && queue.strands_messages);
            let returns_them = returns(world).contains_key(name);
            assert!(
                is_wanted || is_reported || returns_them || !change_list.blocked.is_empty(),
                "{name} is stranded:\n{change_list}"
            );
        }
        if change_list.blocked.is_empty() {
            let out = ways(world, &self.pipeline, &deaths(&[&self.pipeline], &[0, 1].into())).into_values();
            assert!(
                out.chain(returns(world).into_values()).all(|fates| !fates.contains(&Fate::Held)),
                "held:\n{change_list}"
            );
        }
    }
}

fn run(events: &[Event]) {
    let mut series = Series::new();
    events.iter().for_each(|event| series.happen(event));
    let diff = series.settle();
    series.assert_nothing_is_forgotten_or_held(&diff);
}

#[test]
fn no_series_of_edits_and_damage_strands_a_message() {
    check(100, &prop::collection::vec(event(), 4..16), |events| run(&events));
}

#[rstest]
#[case::unmarked_destination(&[Edit(1), KillAfter(5), Edit(0), Edit(2), CreateAgain])]
#[case::incomplete_routing(&[Edit(3), DeleteExchange(5), KillAfter(0), CreateAgain])]
#[case::unmarked_retry_queue(&[Edit(4), DeleteMarker(0), Rounds(1), CreateAgain, DeleteMarker(5)])]
#[case::unmarked_repair(&[Edit(3), DeleteMarker(4), Edit(0), DeleteExchange(21), KillAfter(19)])]
#[case::unmarked_before_its_turn(&[Edit(3), DeleteMarker(0), Edit(0), DeleteMarker(17), CreateAgain])]
fn rare_series_strand_no_message(#[case] events: &[Event]) {
    run(events);
}
