//! The places on this machine: the archives and audit files of replays without a cluster.

use std::path::PathBuf;

use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::inspection::export::ExportReader;
use redrive_replay::inspection::story::CopyPlace;
use redrive_topology::formatting::counted;
use tokio::task::spawn_blocking;

use super::{SharedCollector, StorySearch, TIME_LIMIT};
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::direct_replay::earlier_files::EarlierFiles;

struct FileSearch {
    queue: ReadableQueue,
    files: EarlierFiles,
    collector: SharedCollector,
}

impl StorySearch<'_> {
    pub(super) async fn search_files(&self, collector: &SharedCollector) {
        if self.directories.is_empty() {
            return;
        }
        let broker_id = self.broker.id().await.ok().flatten();
        let mut search = FileSearch {
            queue: self.queue.clone(),
            files: EarlierFiles::new(self.queue.clone(), broker_id, TIME_LIMIT),
            collector: collector.clone(),
        };
        let directories = self.directories.clone();
        let searched = spawn_blocking(move || (search.run(&directories), search.files.gaps)).await;
        let (replays, gaps) = searched.unwrap_or_else(|error| (0, vec![error.to_string()]));
        // A pipeline's own replays write no files.
        if self.queue.pipeline.is_some() && replays == 0 {
            return;
        }
        let directories = Vec::from_iter(self.directories.iter().map(|path| path.display().to_string()));
        let place = format!("the files of {} in {}", counted(replays, "replay"), directories.join(" and "));
        let report = &mut collector.lock().report;
        report.add_searched(place, &gaps);
        report.not_searched.push(
            "the archives and audit files of other machines and users, and those with other names".to_owned(),
        );
    }
}

impl FileSearch {
    /// Returns the number of replays of this queue that have left files.
    fn run(&mut self, directories: &[PathBuf]) -> usize {
        let Self { queue, files, collector } = self;
        let replays = files.find_replays(directories);
        for path in replays.iter().rev().flat_map(|replay| &replay.archives) {
            let place = CopyPlace::Archive(path.clone());
            files.read_lines(path, |line| {
                let Ok(parsed) = ExportReader::new(1, true).read_line(line) else { return false };
                let mut message = parsed.message;
                let fingerprint = Fingerprint::of(&message);
                queue.queues.remove_foreign_headers(&mut message);
                collector.lock().add_message(queue, message, fingerprint, &place);
                true
            });
        }
        files.restart_time_limit();
        for replay in &replays {
            files.read_records(&replay.audit_file, |record| collector.lock().add_record(queue, &record));
        }
        replays.len()
    }
}
