//! A pipeline with messages in all its queues, which are counted after every write.

use redrive_testkit::lab::Lab;
use redrive_testkit::routing::Router;
use redrive_testkit::world::{World, Write, writes};
use redrive_topology::change_list::Step;
use redrive_topology::diff::Diff;
use redrive_topology::model::Args;
use redrive_topology::spec::PipelineSpec;
use redrive_topology::validate::Pipeline;

use crate::edits::lab_with;

/// An upper bound on the rounds that any of these edits takes.
pub(super) const ROUNDS: usize = 24;

/// A pipeline with messages in all its queues, and their total count.
#[derive(Clone)]
pub(super) struct Bench {
    pub(super) lab: Lab,
    pub(super) total: i64,
    /// Whether the test has deleted objects, so that published messages may reach no queue.
    pub(super) is_damaged: bool,
}

impl Bench {
    pub(super) fn new(before: &PipelineSpec, seed: u64) -> Self {
        let mut lab = lab_with(before);
        lab.seed = seed;
        let queues: Vec<String> = lab.world.observed.queues.keys().cloned().collect();
        for queue in &queues {
            lab.world.fill(queue, 10);
        }
        let total = 10 * i64::try_from(queues.len()).expect("few");
        Self { lab, total, is_damaged: false }
    }

    /// The state after this many rounds of an approved edit.
    pub(super) fn on_the_way(before: &PipelineSpec, after: &Pipeline, seed: u64, rounds: usize) -> Self {
        let mut bench = Self::new(before, seed);
        bench.consent(after);
        for _ in 0..rounds {
            bench.round(after, usize::MAX);
        }
        bench
    }

    /// Approves the pending edit, if there is one.
    pub(super) fn consent(&mut self, pipeline: &Pipeline) {
        if let Some(pending) = self.lab.diff(pipeline).change_list.pending {
            self.lab.consent = Some(pending.hash);
        }
    }

    pub(super) fn held(&self) -> i64 {
        self.lab.world.observed.queues.values().filter_map(|queue| queue.totals.messages).sum()
    }

    /// Runs one comparison, and kills the operator after `dies` writes. Each write is checked for lost or misrouted
    /// messages.
    pub(super) fn round(&mut self, pipeline: &Pipeline, dies: usize) -> Diff {
        let diff = self.lab.diff(pipeline);
        self.lab.inventory = diff.intended(&self.lab.inventory);
        let all = self.lab.steps(&diff.change_list);
        let all = all
            .iter()
            .flat_map(|planned| writes(&planned.step).into_iter().map(move |write| (planned, write)));
        for (number, (planned, write)) in all.enumerate() {
            if number >= dies {
                return diff;
            }
            self.check(&planned.step, &write);
            self.lab.world.write(&write).unwrap_or_else(|error| panic!("{}: {error}", planned.step));
            if !self.is_damaged {
                check_inflow(&self.lab.world, &write, &diff);
            }
        }
        self.lab.finish(&diff);
        for moved in &diff.change_list.moves {
            let from = &self.lab.world.observed.queues[&moved.from];
            let to = &self.lab.world.observed.queues[&moved.to];
            let (count, sum) = (from.totals.messages.expect("known"), to.totals.messages.expect("known"));
            self.lab.world.fill(&moved.from, 0);
            self.lab.world.fill(&moved.to, sum + count);
        }
        diff
    }

    fn check(&self, step: &Step, write: &Write) {
        if let Write::DeleteQueue(name) = write {
            let messages = self.lab.world.observed.queues[name].totals.messages;
            assert_eq!(messages, Some(0), "{step} loses them");
        }
    }

    pub(super) fn finish(&mut self, pipeline: &Pipeline) {
        for _ in 0..ROUNDS {
            let diff = self.round(pipeline, usize::MAX);
            assert_eq!(diff.change_list.blocked, [], "{}", diff.change_list);
            assert_eq!(self.held(), self.total, "no message is lost");
            if diff.change_list.is_empty() {
                return;
            }
        }
        panic!("it does not settle:\n{}", self.lab.change_list(pipeline));
    }
}

/// Checks that a published message reaches exactly one queue: the work queue or its temporary queue.
fn check_inflow(world: &World, write: &Write, diff: &Diff) {
    let outcomes = Router::new(&world.observed).route("orders.exchange", &Args::new(), "orders.created");
    let [outcome] = outcomes.as_slice() else { panic!("{outcomes:?}") };
    let right =
        ["orders", "orders.moving"].iter().any(|queue| outcome.len() == 1 && outcome.contains(*queue));
    assert!(right, "{outcome:?} after {write:?} in\n{}", diff.change_list);
}
