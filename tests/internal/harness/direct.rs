//! A replay without a cluster, as the command and the console run it.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use redrive_brokers::interface::Broker;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::{DlqReplay, ReplayProgress, ReplaySummary};
use serde_json::Value;
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

use super::{DLQ, to_spec};
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::direct_replay::{DirectReplay, PartObserver};

pub(crate) struct TestDirectReplay {
    pub(crate) cancel: CancellationToken,
    pub(crate) directory: TempDir,
    pub(crate) replay: DirectReplay,
}

pub(crate) struct EndedPart {
    pub(crate) summary: ReplaySummary,
    /// Each progress that was shown.
    pub(crate) history: Vec<ReplayProgress>,
    /// The numbers of the orders in its archive.
    pub(crate) archived: Vec<u32>,
    /// The numbers of the orders whose audit records have the part's uid.
    pub(crate) audited: Vec<u32>,
}

#[derive(Default)]
struct Summaries(BTreeMap<usize, ReplaySummary>, BTreeMap<usize, Vec<ReplayProgress>>);

impl PartObserver for Summaries {
    fn on_skipped(&mut self, _: usize) {}

    fn on_joint_start(&mut self, _: &[usize]) {}

    fn on_start(&mut self, _: usize) {}

    fn on_progress(&mut self, index: usize, replay: &DlqReplay) {
        self.1.entry(index).or_default().extend(replay.progress().cloned());
    }

    fn on_end(&mut self, index: usize, replay: &DlqReplay, summary: ReplaySummary) {
        self.on_progress(index, replay);
        self.0.insert(index, summary);
    }
}

impl TestDirectReplay {
    pub(crate) async fn plan(broker: Arc<dyn Broker>, vhost: &str, spec: &Value) -> Self {
        let queue = ReadableQueue::without_pipeline(vhost.to_owned(), DLQ.to_owned());
        let spec = to_spec(spec);
        let cancel = CancellationToken::new();
        let directory = tempfile::tempdir().unwrap();
        let plan =
            DirectReplay::plan(&queue, broker, &spec, SettingNames::Flags, Some(directory.path()), &cancel);
        let replay = Box::pin(plan).await.unwrap();
        assert_eq!(replay.refusal(), None);
        Self { cancel, directory, replay }
    }

    /// The ids of the messages that the plan lists.
    pub(crate) fn listed_ids(&self) -> Vec<&str> {
        let listed = self.replay.listing.iter().flat_map(|listing| &listing.found);
        listed.filter_map(|message| message.id.as_deref()).collect()
    }

    /// The parts that were not skipped, by their work queue.
    pub(crate) async fn run(mut self) -> BTreeMap<String, EndedPart> {
        let audit = self.directory.path().join("audit.jsonl");
        let archive = self.directory.path().join("archive.jsonl");
        let file = self.replay.prepare(&audit, Some(&archive), &self.cancel).await.unwrap();
        let mut summaries = Summaries::default();
        Box::pin(self.replay.run(&file, &mut summaries, &self.cancel)).await;
        let records = read_lines(&audit);
        let mut ended = BTreeMap::new();
        for (index, summary) in summaries.0 {
            let part = &self.replay.parts[index];
            let lines = part.kept_archive().map(read_lines).unwrap_or_default();
            let archived = to_numbers(lines.iter().map(|line| &line["properties"]));
            let uid = part.replay.metadata.uid.as_deref();
            let audited = to_numbers(records.iter().filter(|record| record["run"]["uid"].as_str() == uid));
            ended.insert(
                part.replay.plan().unwrap().routes[0].clone(),
                EndedPart { summary, history: summaries.1[&index].clone(), archived, audited },
            );
        }
        ended
    }
}

fn read_lines(path: &Path) -> Vec<Value> {
    fs::read_to_string(path).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn to_numbers<'a>(objects: impl Iterator<Item = &'a Value>) -> Vec<u32> {
    let ids = objects.map(|object| object["messageId"].as_str().unwrap());
    let mut numbers = Vec::from_iter(ids.map(|id| id.trim_start_matches("order-").parse().unwrap()));
    numbers.sort_unstable();
    numbers
}
