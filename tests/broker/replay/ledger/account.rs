//! Where each message of a round ended, and whether the replay's reported result agrees.

use std::collections::BTreeSet;
use std::fs;

use lapin::options::BasicGetOptions;
use regex::Regex;
use serde_json::Value;

use super::super::command::directory;
use super::consumer::{Consumer, Deliveries, id};
use super::scenario::{DEAD_LETTERS, Scenario};
use crate::replay_queues::{DLQ, WORK};
use crate::support::{Vhost, header};

macro_rules! ensure {
    ($condition:expr, $($text:tt)+) => {
        $condition.then_some(()).ok_or_else(|| format!($($text)+))?
    };
}

#[derive(Debug, Default)]
pub(super) struct Account {
    live: Vec<usize>,
    deliveries: Deliveries,
    in_target: BTreeSet<usize>,
    /// The dead letters that have never moved.
    stayed: BTreeSet<usize>,
    returned: BTreeSet<usize>,
    /// The live messages that the target has dead-lettered, and the reason.
    displaced: Vec<(usize, Option<String>)>,
    archived: BTreeSet<usize>,
}

impl Account {
    pub(super) async fn read(v: &Vhost, consumer: Consumer, live: Vec<usize>) -> Self {
        let mut account = Self { live, archived: read_archives(v), ..Self::default() };
        account.deliveries = consumer.stop().await;
        account.take_queued(v).await;
        account
    }

    async fn take_queued(&mut self, v: &Vhost) {
        let take = async |queue: &str| {
            v.channel.basic_get(queue.into(), BasicGetOptions { no_ack: true }).await.unwrap()
        };
        while let Some(message) = take(WORK).await {
            self.in_target.insert(id(&message));
        }
        while let Some(message) = take(DLQ).await {
            match id(&message) {
                id @ DEAD_LETTERS.. => self.displaced.push((id, header(&message, "x-first-death-reason"))),
                id if header(&message, "x-redrive-replay-id").is_some() => drop(self.returned.insert(id)),
                id => drop(self.stayed.insert(id)),
            }
        }
    }

    /// The messages that are neither handled nor in a queue.
    fn lost(&self) -> BTreeSet<usize> {
        let places =
            [&self.deliveries.handled, &self.deliveries.held, &self.in_target, &self.stayed, &self.returned];
        let is_kept = |id: &usize| {
            places.iter().any(|place| place.contains(id))
                || self.displaced.iter().any(|(other, _)| other == id)
        };
        (0..DEAD_LETTERS).chain(self.live.iter().copied()).filter(|id| !is_kept(id)).collect()
    }

    pub(super) fn describe(&self) -> String {
        let moved = DEAD_LETTERS - self.stayed.len();
        format!("{moved} moved, {} returned, {} only in the archive", self.returned.len(), self.lost().len())
    }

    pub(super) fn check(&self, scenario: &Scenario, code: i32, output: &str) -> Result<(), String> {
        let lost = self.lost();
        ensure!(
            lost.is_subset(&self.archived),
            "messages are lost without a copy: {:?}",
            &lost - &self.archived
        );
        ensure!(lost.is_empty() || scenario.may_need_the_archive(), "a check could have saved {lost:?}");
        ensure!(
            !scenario.always_drops_expired() || self.deliveries.held.is_subset(&self.stayed),
            "messages that a consumer has requeued can expire, and their dead letters are gone"
        );
        let pushed_out = self.displaced.iter().any(|(_, reason)| reason.as_deref() == Some("maxlen"));
        ensure!(!pushed_out, "the replay has pushed live messages out of the target");
        let moved = &BTreeSet::from_iter(0..DEAD_LETTERS) - &self.stayed;
        ensure!(self.archived == moved, "the archive does not have exactly the moved messages");
        ensure!(
            !scenario.must_complete() || self.stayed.is_empty(),
            "the replay was refused or stopped needlessly"
        );
        self.check_result(code, output, &lost)
    }

    fn check_result(&self, code: i32, output: &str, lost: &BTreeSet<usize>) -> Result<(), String> {
        let says = |text: &str| output.contains(text);
        let has_failures =
            !(lost.is_empty() && self.returned.is_empty() && self.deliveries.failed.is_empty());
        ensure!(!(says("none failed again") && has_failures), "some messages have failed");
        ensure!(
            !says("every selected message was moved") || self.stayed.is_empty(),
            "some messages have stayed"
        );
        ensure!(
            !says("no message was moved") || self.stayed.len() == DEAD_LETTERS,
            "some messages have moved"
        );
        let names_archive = says("To restore the originals");
        ensure!(names_archive != self.archived.is_empty(), "the result must name the archive");
        ensure!(lost.is_empty() || says("not verified"), "the result does not say how messages can be lost");
        ensure!(code != 0 || self.stayed.is_empty(), "it exits with 0 although messages have stayed");
        ensure!(
            code == 6 || !output.contains("PreflightFailed"),
            "a refusal at the start does not exit with 6"
        );
        let counts = Regex::new(r"(at least )?(\d+) of (\d+) moved messages failed again").unwrap();
        if let Some(found) = counts.captures(output) {
            let [returned, moved] = [2, 3].map(|group| found[group].parse::<usize>().unwrap());
            let is_true =
                returned == self.returned.len() || found.get(1).is_some() && returned < self.returned.len();
            ensure!(is_true && moved == DEAD_LETTERS - self.stayed.len(), "{} is untrue", &found[0]);
        }
        Ok(())
    }
}

fn read_archives(v: &Vhost) -> BTreeSet<usize> {
    let paths =
        fs::read_dir(directory(v).join("redrive")).into_iter().flatten().map(|entry| entry.unwrap().path());
    let archives = paths.filter(|path| path.to_string_lossy().ends_with(".archive.jsonl"));
    let text = String::from_iter(archives.map(|path| fs::read_to_string(path).unwrap()));
    let id = |line: Value| line["properties"]["messageId"].as_str().unwrap().parse().unwrap();
    text.lines().map(|line| id(serde_json::from_str(line).unwrap())).collect()
}
