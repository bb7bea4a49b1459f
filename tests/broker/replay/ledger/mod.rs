//! Replays to targets whose settings and consumers follow from a seed, and change at the prompt or during the run. A
//! ledger checks that every message is handled, in a queue or in the archive, and that the result is true.
//!
//! The seed determines the choices, but not the timing. `make soak` takes other seeds and more rounds.

mod account;
mod consumer;
mod scenario;
mod terminal;

use std::fs;
use std::sync::Mutex;

use futures::{StreamExt, stream};
use rstest::rstest;

use self::account::Account;
use self::consumer::{Behaviour, Consumer};
use self::scenario::{Change, Moment, Scenario, TargetSetting};
use self::terminal::TerminalReplay;
use super::command::directory;
use crate::seeded::Choices;
use crate::support::Version::{self, V40, V43};
use crate::support::{Vhost, eventually, in_vhost};

const PARALLEL_ROUNDS: usize = 8;

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn changing_targets_lose_no_message_and_results_are_true(#[values(V43, V40)] version: Version) {
    let variable = |name, default| std::env::var(name).map_or(default, |value| value.parse().expect(name));
    let seed = variable("REDRIVE_SOAK_SEED", 66);
    let rounds =
        usize::try_from(variable("REDRIVE_SOAK_STEPS", 0) / 4).unwrap().max(2 * TargetSetting::ALL.len());
    println!("seed {seed}, {rounds} rounds");
    let mut choices = Choices::new(seed);
    let mut scenarios = Vec::from_iter((0..rounds).map(|_| Scenario::draw(&mut choices)));
    scenarios.extend(TargetSetting::ALL.iter().copied().map(Scenario::healthy));
    scenarios
        .insert(0, Scenario { behaviour: Behaviour::Stalls, ..Scenario::healthy(TargetSetting::Expiring) });
    // The consumer drops some messages, and the user interrupts the wait for the others.
    scenarios.push(Scenario {
        setting: TargetSetting::NoExchange,
        behaviour: Behaviour::Rejects,
        moment: Moment::Run,
        change: Change::Behaviour(Behaviour::Stalls),
    });
    let faults = &Mutex::new(Vec::new());
    let play = |scenario| {
        in_vhost(version, "ledger", async move |v| {
            let fault = play(&v, scenario).await.err();
            faults.lock().unwrap().extend(fault);
        })
    };
    stream::iter(scenarios).for_each_concurrent(PARALLEL_ROUNDS, play).await;
    let faults = faults.lock().unwrap();
    assert!(faults.is_empty(), "{}", faults.join("\n\n"));
}

async fn play(v: &Vhost, scenario: Scenario) -> Result<(), String> {
    scenario.declare(v).await;
    let consumer = Consumer::start(v, scenario.behaviour).await;
    let change = async |moment| match scenario.change {
        _ if scenario.moment != moment => {}
        Change::Setting(setting) => setting.apply(v).await,
        Change::Behaviour(behaviour) => consumer.switch_to(behaviour),
    };
    let mut replay = TerminalReplay::start(v);
    let mut live = Vec::new();
    if replay.asks().await {
        change(Moment::Prompt).await;
        live = scenario.publish_live(v).await;
        replay.confirm();
        let audit = directory(v).join("audit");
        let has_moved = || audit.metadata().is_ok_and(|file| file.len() > 0);
        eventually("the replay moves or stops", async || has_moved() || replay.has_stopped()).await;
        change(Moment::Run).await;
    }
    if scenario.must_complete() {
        replay.wait_for_end().await;
    }
    let (code, output) = replay.finish().await;
    let account = Account::read(v, consumer, live).await;
    println!("{scenario:?}: exit {code}, {}", account.describe());
    fs::remove_dir_all(directory(v)).unwrap();
    account
        .check(&scenario, code, &output)
        .map_err(|fault| format!("{fault}\n{scenario:?}\n{account:?}\n{output}"))
}
