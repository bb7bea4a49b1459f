//! Arrivals, plans, approvals, replays, surveys, recovery and killed workers, interleaved by a seed. A ledger checks
//! that only planned messages move, that no message is lost, and that the counts of plans and results are true.
//!
//! The seed determines the choices, but not the timing. `make soak` takes other seeds and more steps.

mod choices;
mod ledger;
mod queues;
mod steps;
mod undos;

use std::process::{Child, Command, Stdio};

use rstest::rstest;

use self::steps::Scenario;
use crate::support::log;
use crate::support::worker::binary;
use crate::support::world::World;

/// A step can find nothing to act on, so a run continues until every kind of step has had an effect.
const MAX_EXTRA_STEPS: u64 = 150;

struct OperatorChild(Child);

impl OperatorChild {
    /// The test starts the workers, and no scheduler handles their pods. Without a pod the operator would conclude
    /// that the worker can't start, and end a cancelled replay itself.
    fn start(world: &World) -> Self {
        let child = Command::new(binary())
            .args(["controller", "--allow-local-brokers", "--allow-unverified-approval"])
            .args(["--watch-namespace", &world.namespace, "--replay-namespace", &world.namespace])
            .args(["--replay-runner", "job", "--replay-service-account", "default"])
            .args(["--replay-pod-template", "spec: {schedulerName: none}"])
            .args(["--poll-interval", "5s", "--survey-interval", "1s", "--broker-time-percent", "100"])
            .stdout(Stdio::null())
            .stderr(log::of_processes())
            .spawn();
        Self(child.unwrap())
    }
}

impl Drop for OperatorChild {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn seed_and_steps(default_seed: u64) -> (u64, u64) {
    let variable = |name, default| std::env::var(name).map_or(default, |value| value.parse().expect(name));
    (variable("REDRIVE_SOAK_SEED", default_seed), variable("REDRIVE_SOAK_STEPS", 1))
}

/// This seed covers every kind of step early.
#[rstest]
#[case::on_4_3("43", 291_698)]
#[case::on_4_0("40", 291_698)]
#[tokio::test(flavor = "multi_thread")]
async fn interleaved_replays_move_only_planned_messages_and_report_true_counts(
    #[case] version: &str,
    #[case] seed: u64,
) {
    let (seed, steps) = seed_and_steps(seed);
    let world = World::on(version, "ledger").await;
    println!("{}: seed {seed} on broker {version}", world.namespace);
    let operator = OperatorChild::start(&world);
    let mut scenario = Scenario::new(&world, seed).await;
    let mut step = 0;
    while step < steps || !scenario.missing_kinds().is_empty() {
        assert!(step < steps + MAX_EXTRA_STEPS, "never occurred: {:?}", scenario.missing_kinds());
        step += 1;
        scenario.take_step(step).await;
    }
    scenario.finish_replays().await;
    drop((scenario, operator));
    world.leave().await;
}
