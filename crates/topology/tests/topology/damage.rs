//! Manual changes to a vhost are repaired without harm to any message.

use proptest::prelude::*;
use redrive_testkit::bench::{Bench, Watch, assert_allowed, bound, check, pick};
use redrive_testkit::lab::{Lab, MAX_ROUNDS, checked};
use redrive_testkit::specs::{edits, version};
use redrive_testkit::world::Write;
use redrive_topology::model::{Arg, Binding, Destination, Exchange, ObjectKey, Queue};
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::observed::{ObservedExchange, ObservedQueue};

/// A manual change to a vhost.
#[derive(Clone, Debug)]
enum Damage {
    DeleteQueue(usize),
    DeleteExchange(usize),
    Unbind(usize),
    Unmark(usize),
    ClearPolicy(usize),
    /// An extra binding from an internal exchange to a foreign queue.
    Leak(usize),
    /// An extra binding from an internal exchange back to the work queue.
    Loop(usize),
    /// An extra binding from a foreign exchange to one of the pipeline's exchanges.
    Detour(usize),
    /// A queue is deleted and declared again with the same arguments, without its bindings.
    QueueAgain(usize),
    /// An exchange is deleted and declared again in the same way.
    ExchangeAgain(usize),
}

fn damage() -> impl Strategy<Value = Damage> {
    let at = 0..1_000_usize;
    prop_oneof![
        2 => at.clone().prop_map(Damage::DeleteQueue),
        3 => at.clone().prop_map(Damage::DeleteExchange),
        4 => at.clone().prop_map(Damage::Unbind),
        2 => at.clone().prop_map(Damage::Unmark),
        1 => at.clone().prop_map(Damage::ClearPolicy),
        1 => at.clone().prop_map(Damage::Leak),
        1 => at.clone().prop_map(Damage::Loop),
        1 => at.prop_map(Damage::Detour),
    ]
}

/// Damage that also redeclares objects. These are foreign afterwards: an edit keeps them and their destinations.
fn damage_and_replacement() -> impl Strategy<Value = Damage> {
    let at = 0..1_000_usize;
    prop_oneof![
        12 => damage(),
        2 => at.clone().prop_map(Damage::QueueAgain),
        3 => at.prop_map(Damage::ExchangeAgain),
    ]
}

impl Damage {
    fn writes(&self, lab: &Lab) -> Vec<Write> {
        let observed = &lab.world.observed;
        let first = self.write(lab);
        let again = match (self, &first) {
            (Self::QueueAgain(_), Some(Write::DeleteQueue(name))) => {
                observed.queues.get(name).map(|found| queue_again(name, found))
            }
            (Self::ExchangeAgain(_), Some(Write::DeleteExchange(name))) => {
                observed.exchanges.get(name).map(|found| exchange_again(name, found))
            }
            _ => None,
        };
        first.into_iter().chain(again).collect()
    }

    fn write(&self, lab: &Lab) -> Option<Write> {
        let observed = &lab.world.observed;
        let names = |kind: fn(&ObjectKey) -> Option<&String>| -> Vec<String> {
            lab.inventory.keys().filter_map(kind).cloned().collect()
        };
        let queues = names(|key| if let ObjectKey::Queue(name) = key { Some(name) } else { None });
        let exchanges = names(|key| if let ObjectKey::Exchange(name) = key { Some(name) } else { None });
        let policies = names(|key| if let ObjectKey::Policy(name) = key { Some(name) } else { None });
        let is_marker = |binding: &&Binding| binding.source == OWNER_EXCHANGE;
        let ours = |binding: &&Binding| {
            exchanges.contains(&binding.source)
                || queues.iter().any(|name| *name == binding.destination.name())
        };
        let leak = |at, to: &str| {
            let internal: Vec<String> = exchanges
                .iter()
                .filter(|name| observed.exchanges.get(*name).is_some_and(|found| found.internal))
                .cloned()
                .collect();
            let from = pick(&internal, at)?;
            observed
                .queues
                .contains_key(to)
                .then(|| Write::Bind(bound(&from, Destination::Queue(to.into()), "x")))
        };
        let bindings = observed.bindings();
        match self {
            Self::DeleteQueue(at) | Self::QueueAgain(at) => pick(&queues, *at).map(Write::DeleteQueue),
            Self::DeleteExchange(at) | Self::ExchangeAgain(at) => {
                pick(&exchanges, *at).map(Write::DeleteExchange)
            }
            Self::Unbind(at) => {
                let found: Vec<_> = bindings.iter().filter(|b| !is_marker(b) && ours(b)).cloned().collect();
                pick(&found, *at).map(Write::Unbind)
            }
            Self::Unmark(at) => {
                let found: Vec<_> = bindings.iter().filter(|b| is_marker(b) && ours(b)).cloned().collect();
                pick(&found, *at).map(Write::Unbind)
            }
            Self::ClearPolicy(at) => pick(&policies, *at).map(Write::DeletePolicy),
            Self::Leak(at) => leak(*at, "billing.queue"),
            Self::Loop(at) => leak(*at, "orders"),
            Self::Detour(at) => {
                let there: Vec<String> =
                    exchanges.iter().filter(|name| observed.exchanges.contains_key(*name)).cloned().collect();
                pick(&there, *at).map(|name| Write::Bind(bound("billing", Destination::Exchange(name), "#")))
            }
        }
    }
}

fn queue_again(name: &str, found: &ObservedQueue) -> Write {
    let kind = ("x-queue-type".to_owned(), Arg::from(found.kind.as_str()));
    let arguments = found.arguments.clone().into_iter().chain([kind]).collect();
    Write::PutQueue(Queue { name: name.to_owned(), kind: found.kind, arguments })
}

fn exchange_again(name: &str, found: &ObservedExchange) -> Write {
    let ObservedExchange { kind, internal, arguments, .. } = found.clone();
    Write::PutExchange(Exchange { name: name.to_owned(), kind, internal, arguments })
}

#[test]
fn manual_damage_is_reported_and_repaired_without_worsening_a_route() {
    let strategy =
        (version(), edits(1), proptest::collection::vec(damage_and_replacement(), 1..5), any::<u64>());
    check(96, &strategy, |(version, (fixed, specs), damages, seed)| {
        let mut bench = Bench::new(version, fixed, seed);
        let pipeline = checked(&specs[0]);
        bench.settle(&pipeline, &[], Watch::Edit);
        for damage in &damages {
            for write in damage.writes(&bench.lab) {
                bench.lab.world.write(&write).expect("damage");
            }
        }
        let change_list = bench.lab.diff(&pipeline).change_list;
        let found = bench.lab.drift(&pipeline);
        let same = change_list.steps.is_empty() == found.is_empty();
        assert!(same, "nothing is repaired in silence, or told and not repaired: {found:#?}\n{change_list}");
        bench.settle(&pipeline, &[], Watch::Repair);
    });
}

#[test]
fn an_edit_of_a_damaged_pipeline_ends_in_the_wanted_topology() {
    let strategy = (version(), edits(2), proptest::collection::vec(damage(), 1..4), any::<u64>());
    check(64, &strategy, |(version, (fixed, specs), damages, seed)| {
        let mut bench = Bench::new(version, fixed, seed);
        let [first, second] = [checked(&specs[0]), checked(&specs[1])];
        bench.settle(&first, &[], Watch::Edit);
        for damage in &damages {
            for write in damage.writes(&bench.lab) {
                bench.lab.world.write(&write).expect("damage");
            }
        }
        bench.know(&second);
        for _ in 0..=2 * MAX_ROUNDS {
            bench.fill(0);
            let diff = bench.lab.round(&second, |_, _| {});
            assert_allowed(&diff, &second, Watch::Repair);
            if diff.change_list.steps.is_empty() && bench.lab.proven_empty.is_empty() {
                if diff.change_list.blocked.is_empty() {
                    bench.assert_settled(&second, &diff);
                }
                return;
            }
        }
        panic!("does not settle:\n{}", bench.lab.change_list(&second));
    });
}
