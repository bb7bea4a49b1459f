//! Recovery in simulated time: the real decisions, plans and workers on the in-memory broker, whose statistics lag as
//! RabbitMQ's do, or show only offsets as Kafka's do. The consumers and their dependency are models.
//!
//! `REDRIVE_SEEDS` sets the number of seeds for each scenario. A failed test prints each status and each round.

mod dependency;
mod kafka;
mod operator;
mod outcome;
mod promises;
mod scenario;
mod service;
mod speed;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::join_all;
use redrive_dead_letter::time::to_epoch_millis;
use redrive_worker::clock;

use self::dependency::Dependency;
use self::operator::Operator;
use self::outcome::Outcome;
use self::scenario::Scenario;
use self::service::Service;

fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("REDRIVE_SEEDS").map_or(1, |count| count.parse().unwrap())
}

impl Scenario {
    #[track_caller]
    fn assert(&self, expectation: impl Fn(&Outcome) -> bool) {
        for seed in seeds() {
            let outcome = self.run(seed);
            assert!(expectation(&outcome), "seed {seed}: {outcome}");
        }
    }

    /// Also checks the promises that apply to every run.
    fn run(&self, seed: u64) -> Outcome {
        println!("seed {seed}: {self:?}");
        let log =
            tracing_subscriber::fmt().without_time().with_test_writer().with_ansi(false).with_target(false);
        let _log = tracing::subscriber::set_default(
            log.with_env_filter("redrive_worker::run::rounds=info").finish(),
        );
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let outcome = tokio::task::LocalSet::new().block_on(&runtime, self.simulate(seed));
        println!("{outcome}");
        outcome
    }

    async fn simulate(&self, seed: u64) -> Outcome {
        // Plans and headers round to seconds, so each run starts at the same fraction of one.
        tokio::time::sleep(Duration::from_millis(1_333 - to_epoch_millis(clock::now()) % 1_000)).await;
        let dependency = Arc::new(Mutex::new(Dependency::default()));
        let start = |number| Service::start(self, dependency.clone(), 100 * seed + number as u64);
        let services = Vec::from_iter((0..self.pipelines).map(start));
        let logs =
            join_all(services.iter().map(|service| Box::pin(Operator::new(service.clone()).run()))).await;
        let collapses = dependency.lock().unwrap().collapses;
        let mut outcome = Outcome { collapses, outage_end: self.outage_end(), ..Outcome::default() };
        for (service, log) in services.iter().zip(logs) {
            promises::check_every_run(service, &log);
            outcome.messages.extend(service.ledger.lock().unwrap().iter().cloned());
            outcome.log = log;
        }
        outcome
    }
}
