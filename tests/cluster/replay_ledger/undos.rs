//! Replays, discards, undos and restores in an order that follows from a seed, while the place for copies is sometimes
//! full. No message may be a dead letter twice, and each that has left with a copy must come back.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::inspect::run;
use crate::replay_undo::undo;
use crate::seeded::{Choices, kinds};
use crate::support::amqp::{Wire, numbered};
use crate::support::replays::{DLQ, SOURCE, moved, text_of};
use crate::support::world::World;

kinds!(Step: Arrive, Replay, Discard, Undo, Export, Restore, ChangeRoom);
kinds!(Effect: Undone, UndoneBefore, Restored, MovedWithoutCopy, WaitedForRoom);

type Ids = BTreeSet<String>;

struct UndoScenario {
    world: World,
    wire: Wire,
    choices: Choices,
    published: usize,
    dead_letters: Ids,
    /// The messages of which each replay has kept a copy.
    kept: BTreeMap<String, Ids>,
    /// The replay that has last removed each message, if it has kept a copy.
    last_removal: BTreeMap<String, String>,
    /// Each file, with its messages.
    exports: Vec<(String, Ids)>,
    is_full: bool,
    missing: Vec<Effect>,
}

impl UndoScenario {
    async fn command(&self, words: &[&str]) -> String {
        let (code, out, error) = run(&[words, &["-n", &self.world.namespace]].concat(), &[]).await;
        assert_eq!(code, 0, "{words:?}: {out}{error}");
        out
    }

    /// Returns the messages that have left the DLQ since the last read, and those that have entered it.
    async fn read(&mut self) -> (Ids, Ids) {
        let to_id =
            |line| serde_json::from_str::<Value>(line).unwrap()["properties"]["messageId"].to_string();
        let export = self.command(&["export", "orders"]).await;
        let now: Ids = export.lines().map(to_id).collect();
        assert_eq!(now.len(), export.lines().count(), "a message is a dead letter twice: {export}");
        let changes = (&self.dead_letters - &now, &now - &self.dead_letters);
        self.dead_letters = now;
        changes
    }

    fn mark(&mut self, effect: Effect, has_occurred: bool) {
        self.missing.retain(|missing| *missing != effect || !has_occurred);
    }

    async fn take_step(&mut self, name: String) {
        match self.choices.pick_unused(Step::ALL) {
            Step::Replay | Step::Discard | Step::Export if self.dead_letters.len() < 3 => {
                self.add_dead_letters().await
            }
            Step::Arrive => self.add_dead_letters().await,
            Step::Replay => self.remove(name, false).await,
            Step::Discard => self.remove(name, true).await,
            Step::Undo => self.undo(&name).await,
            Step::Export => {
                let file = format!("{}/{}-{name}.jsonl", env!("CARGO_TARGET_TMPDIR"), self.world.namespace);
                std::fs::write(&file, self.command(&["export", "orders"]).await).unwrap();
                self.exports.push((file, self.dead_letters.clone()));
            }
            Step::Restore => self.restore().await,
            Step::ChangeRoom => self.set_full(!self.is_full).await,
        }
    }

    async fn add_dead_letters(&mut self) {
        self.wire.publish("", DLQ, numbered(self.published..self.published + 4)).await;
        self.published += 4;
        assert_eq!(self.read().await.1.len(), 4);
    }

    async fn set_full(&mut self, is_full: bool) {
        self.is_full = is_full;
        self.world.edit("orders", json!({"replayPolicy": {"originalsMaxBytes": is_full.then_some(1)}})).await;
        self.world.ready("orders").await;
    }

    async fn remove(&mut self, name: String, is_discard: bool) {
        let to = if is_discard { json!({"discard": {}}) } else { json!({"workQueue": {}}) };
        let spec = json!({"to": to, "select": {"limit": 3}, "guard": {"waitForReturns": "0s"}, "maxReplaysPerMessage": 100});
        self.world.replay(&name, spec).await;
        if is_discard {
            self.world.until_phase(&name, "AwaitingApproval").await;
            self.world.approve(&name, 3).await;
        }
        if is_discard && self.is_full {
            self.world
                .until_replay(&name, "waits for room", |one| {
                    text_of(one, "Succeeded").contains("has no room")
                })
                .await;
            assert_eq!(self.read().await, Default::default());
            self.set_full(false).await;
            self.mark(Effect::WaitedForRoom, true);
        }
        let replay = self.world.until_phase(&name, "Completed").await;
        assert_eq!(
            replay.progress().unwrap().without_original.unwrap_or(0),
            if self.is_full { 3 } else { 0 }
        );
        assert_eq!(self.wire.drain(SOURCE).await.len(), if is_discard { 0 } else { 3 });
        let (removed, added) = self.read().await;
        assert_eq!((moved(&replay), removed.len(), added.len()), (3, 3, 0));
        self.mark(Effect::MovedWithoutCopy, self.is_full);
        self.last_removal.retain(|id, _| !removed.contains(id));
        if !self.is_full {
            self.last_removal.extend(removed.iter().map(|id| (id.clone(), name.clone())));
            self.kept.insert(name, removed);
        }
    }

    async fn undo(&mut self, name: &str) {
        let Some(undone) = self.kept.keys().nth(self.choices.below(self.kept.len().max(1))).cloned() else {
            return;
        };
        let count = undo(&self.world, &undone, name, &[]).await;
        let (removed, added) = self.read().await;
        assert_eq!((removed.len(), added.len()), (0, usize::try_from(count).unwrap()));
        assert!(added.is_subset(&self.kept[&undone]), "{added:?} are no originals of {undone}");
        for (id, _) in self.last_removal.iter().filter(|(_, replay)| **replay == undone) {
            assert!(self.dead_letters.contains(id), "the undo of {undone} has left {id}");
        }
        self.mark(if count > 0 { Effect::Undone } else { Effect::UndoneBefore }, true);
        self.kept.entry(undone).and_modify(|kept| *kept = &*kept - &added);
    }

    async fn restore(&mut self) {
        let Some((file, ids)) = self.exports.get(self.choices.below(self.exports.len().max(1))).cloned()
        else {
            return;
        };
        self.command(&["restore", &file, "orders"]).await;
        let (removed, added) = self.read().await;
        assert!(removed.is_empty() && added.is_subset(&ids), "{removed:?} {added:?}");
        self.mark(Effect::Restored, !added.is_empty());
        self.command(&["restore", &file, "orders"]).await;
        assert_eq!(self.read().await, Default::default());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn undos_and_restores_bring_each_message_back_once() {
    let (seed, steps) = super::seed_and_steps(7);
    let world = World::with_dead_letters("undos", json!({"preset": "OnCall"}), 0).await;
    println!("{}: seed {seed}", world.namespace);
    let mut scenario = UndoScenario {
        wire: Wire::open(&world).await,
        world,
        choices: Choices::new(seed),
        published: 0,
        dead_letters: Ids::new(),
        kept: BTreeMap::new(),
        last_removal: BTreeMap::new(),
        exports: Vec::new(),
        is_full: false,
        missing: Effect::ALL.to_vec(),
    };
    let mut step = 0;
    while step < steps || !scenario.missing.is_empty() {
        assert!(step < steps + super::MAX_EXTRA_STEPS, "never occurred: {:?}", scenario.missing);
        step += 1;
        scenario.take_step(format!("r{step}")).await;
    }
    scenario.wire.close().await;
    scenario.world.leave().await;
}
