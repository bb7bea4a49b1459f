//! The fuzz target for the files from which a story is told.

use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::export::ExportReader;
use redrive_replay::inspection::story::{CopyPlace, StoryEvidence, StoryState};

use super::StoryQuery;
use super::collector::StoryCollector;
use crate::actions::access::readable_queue::ReadableQueue;

/// Each line is an exported message or an audit record. Wherever the messages are found, a story has events, and
/// offers no undo for a message that waits or was replayed.
pub(crate) fn stories(input: &[u8]) {
    let queue = ReadableQueue::without_pipeline("/".to_owned(), "dead".to_owned());
    let lines = || input.split(|byte| *byte == b'\n');
    let places = [
        CopyPlace::Queue(queue.name.clone()),
        CopyPlace::Settled,
        CopyPlace::Archive("archive".to_owned()),
        CopyPlace::Originals("originals".to_owned()),
    ];
    for place in places {
        let everything = StoryQuery { message_id: None, search: None };
        let mut collector = StoryCollector::new(everything, StoryEvidence::new(Capabilities::default()));
        for parsed in lines().filter_map(|line| ExportReader::new(1, true).read_line(line).ok()) {
            let fingerprint = Fingerprint::of(&parsed.message);
            collector.add_message(&queue, parsed.message, fingerprint, &place);
        }
        for record in lines().filter_map(|line| serde_json::from_slice(line).ok()) {
            collector.add_record(&queue, &record);
        }
        for story in collector.take_report(&queue.name, BrokerWords::COMMON).stories {
            assert!(!story.events.is_empty());
            assert!(
                story.undo.is_none() || !matches!(story.state, StoryState::Waiting | StoryState::Replayed)
            );
            serde_json::to_vec(&story).expect("JSON");
        }
    }
}
