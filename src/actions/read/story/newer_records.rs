//! The work topic, which shows whether a newer record with its key has superseded a match.

use std::collections::BTreeSet;

use redrive_brokers::interface::ScanError;
use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::keys::{KeyState, LetterRole, SharedKeyRecords, UnknownReason};
use redrive_worker::keys::KeyRecordRead;
use tokio::time::timeout;

use super::{SharedCollector, StorySearch, TIME_LIMIT, describe_time_limit};

impl StorySearch<'_> {
    pub(super) async fn search_newer_records(&self, collector: &SharedCollector) {
        let ids = collector.lock().evidence.logged_ids();
        if ids.is_empty() || self.broker.storage().topics().is_none() {
            return;
        }
        // A read of a topic holds no record, so it can be dropped.
        let read = timeout(TIME_LIMIT, self.read_history(&ids)).await;
        let mut collector = collector.lock();
        let mut gaps = BTreeSet::new();
        match read {
            Ok(Ok(None)) => {}
            Ok(Ok(Some(history))) => {
                for id in ids {
                    match RecordPosition::from_id(&id).and_then(|position| history.read().state_at(position))
                    {
                        Some(KeyState::Outdated(newer)) => collector.evidence.add_newer_record(id, newer),
                        Some(
                            KeyState::Unknown(UnknownReason::NoOffset | UnknownReason::Expired)
                            | KeyState::Current,
                        )
                        | None => {}
                        Some(KeyState::Unknown(why)) => _ = gaps.insert(why.describe().to_owned()),
                    }
                }
            }
            Ok(Err(error)) => _ = gaps.insert(error.to_string()),
            Err(_) => _ = gaps.insert(describe_time_limit(TIME_LIMIT)),
        }
        collector
            .report
            .not_searched
            .extend(gaps.iter().map(|why| format!("newer records with the same key ({why})")));
    }

    async fn read_history(&self, ids: &[String]) -> Result<Option<SharedKeyRecords>, ScanError> {
        let wanted = BTreeSet::from_iter(ids.iter().cloned());
        let find_role = move |message: &mut Message| match &message.properties.message_id {
            Some(id) if wanted.contains(id) => LetterRole::Selected(Fingerprint::of(message)),
            _ => LetterRole::Other,
        };
        let queue = self.queue;
        let read = KeyRecordRead::new(
            queue.frameworks.clone(),
            queue.queues.work_queue.as_ref(),
            self.scan_limit,
            find_role,
        );
        let open = queue.open(self.broker, "redrive search", self.stop).await?;
        let with_settled = open.with_settled(ids);
        let read = KeyRecordRead { ids: ids.to_vec(), ..read };
        let history = read.run(with_settled.as_deref().unwrap_or(&*open), self.stop).await;
        open.close().await;
        history
    }
}
