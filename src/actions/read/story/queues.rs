//! The places on the broker: the records that a ledger hides, and the other queues of a pipeline.

use redrive_dead_letter::kept;
use std::pin::pin;
use std::time::Duration;

use kube::ResourceExt;
use redrive_brokers::interface::{BrokerError, DeadLetterQueue, LockPolicy, MessageVisitor, ScanError};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::rewrite::header::SUPERSEDED;
use redrive_replay::inspection::story::{CopyPlace, CopyTrail};
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::DlqReplay;
use tokio::time::timeout;

use super::{SharedCollector, StorySearch, TIME_LIMIT};
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::read::retries::{WaitingRead, read_waiting};

const CONNECTION_NAME: &str = "redrive search";
/// A search does not wait for a replay of another queue.
const LOCK_TIMEOUT: Duration = Duration::from_secs(3);

/// The originals of a week exceed a DLQ, and the newest are read last. Their limits of messages and time are this many times
/// higher.
const ORIGINALS_FACTOR: u32 = 10;

enum QueueContent {
    Settled,
    DeadLetters,
    /// Other pipelines can keep their originals in the same queue.
    Originals {
        namespace: String,
    },
}

struct CopyVisitor {
    queue: ReadableQueue,
    content: QueueContent,
    collector: SharedCollector,
}

impl MessageVisitor for CopyVisitor {
    fn visit(&mut self, mut message: Message) {
        let fingerprint = Fingerprint::of(&message);
        self.queue.queues.remove_foreign_headers(&mut message);
        kept::adopt_source_id(&mut message.properties);
        let name = self.queue.name.clone();
        let place = match &self.content {
            QueueContent::Settled => CopyPlace::Settled,
            QueueContent::DeadLetters if message.properties.header(SUPERSEDED).is_some() => {
                CopyPlace::Originals(name)
            }
            QueueContent::DeadLetters => CopyPlace::Queue(name),
            QueueContent::Originals { namespace } => {
                let history = CopyTrail::read(&message);
                let is_own = |replay: &&str| {
                    replay.split_once('/').is_some_and(|(of_writer, _)| of_writer == namespace)
                };
                let Some(replay) = history.set_aside_by().filter(is_own) else { return };
                self.collector.lock().count_original(replay);
                CopyPlace::Originals(name)
            }
        };
        // Replays leave a superseded message, so an undo must not restore the mark.
        if let (CopyPlace::Originals(_), Some(headers)) = (&place, &mut message.properties.headers) {
            headers.remove(SUPERSEDED);
        }
        self.collector.lock().add_message(&self.queue, message, fingerprint, &place);
    }
}

impl StorySearch<'_> {
    pub(super) async fn search_settled(&self, collector: &SharedCollector) {
        let name = &self.queue.name;
        let place = format!("the replayed and discarded records that {name} still has");
        let read = async {
            let Some(ledger) = self.broker.storage().ledger(name).await? else { return Ok(None) };
            let mut gaps =
                Vec::from_iter(ledger.read_warning().map(|_| "the ledger can't be used".to_owned()));
            if ledger.settled > self.scan_limit {
                gaps.push(format!("only the newest {} of {} were read", self.scan_limit, ledger.settled));
            }
            let open = self.queue.open(self.broker, CONNECTION_NAME, self.stop).await?;
            let visitor = CopyVisitor {
                queue: self.queue.clone(),
                content: QueueContent::Settled,
                collector: collector.clone(),
            };
            let scanned = match open.settled(self.scan_limit) {
                Some(settled) => self.scan(&*settled, visitor).await,
                None => Ok(Vec::new()),
            };
            open.close().await;
            gaps.extend(scanned?);
            Ok(Some(gaps))
        };
        if let Some(result) = read.await.transpose() {
            report_place(collector, place, result);
        }
    }

    /// `replays` is `None` if they are unknown.
    pub(super) async fn search_other_queues(
        &self,
        replays: Option<&[DlqReplay]>,
        collector: &SharedCollector,
    ) {
        let Some(pipeline) = &self.queue.pipeline else { return };
        let listed = pipeline.dead_letter_queues();
        let mut originals = pipeline.spec.originals_queue().filter(|name| !listed.contains(&name.as_str()));
        // The default queue exists from the first replay on, or on SQS once a user has created it.
        if let Some(name) = originals.as_ref().filter(|_| {
            pipeline.spec.replay_policy.as_ref().is_none_or(|policy| policy.originals_queue.is_none())
        }) && matches!(
            self.broker.has_queue(&self.queue.vhost, name).await,
            Ok(false) | Err(BrokerError::Forbidden { .. })
        ) {
            originals = None;
        }
        let namespace = pipeline.namespace().unwrap_or_default();
        let queues = listed.into_iter().map(|name| (name, QueueContent::DeadLetters));
        let queues =
            queues.chain(originals.as_deref().map(|name| (name, QueueContent::Originals { namespace })));
        // A read without the lock would hide messages from a replay.
        let may_be_replayed = replays.is_none_or(|all| all.iter().any(|replay| replay.summary().is_none()));
        let lock_policy = if may_be_replayed { LockPolicy::Required } else { self.queue.lock_policy };
        for (name, content) in Vec::from_iter(queues) {
            if name == self.queue.name {
                continue;
            }
            let place = match content {
                QueueContent::Originals { .. } => format!("the originals in {name}"),
                QueueContent::Settled | QueueContent::DeadLetters => name.to_owned(),
            };
            let queue = ReadableQueue {
                name: name.to_owned(),
                lock_policy,
                lock_timeout: LOCK_TIMEOUT,
                ..self.queue.clone()
            };
            report_place(collector, place, self.search_queue(queue, content, collector.clone()).await);
        }
    }

    /// Returns the names of the queues that it has read.
    pub(super) async fn search_retry_queues(&self, collector: &SharedCollector) -> Vec<String> {
        let mut add = |name: &str, mut message: Message| {
            let fingerprint = Fingerprint::of(&message);
            self.queue.queues.remove_foreign_headers(&mut message);
            collector.lock().add_message(
                self.queue,
                message,
                fingerprint,
                &CopyPlace::Queue(name.to_owned()),
            );
        };
        let WaitingRead { queues, gaps } = read_waiting(self.queue, self.broker, self.stop, &mut add).await;
        let report = &mut collector.lock().report;
        let place = format!("the retry {}", self.broker.capabilities().words.queues);
        report.searched.extend((!queues.is_empty()).then_some(place));
        report.not_searched.extend(gaps);
        queues
    }

    async fn search_queue(
        &self,
        mut queue: ReadableQueue,
        content: QueueContent,
        collector: SharedCollector,
    ) -> Result<Vec<String>, ScanError> {
        let open = queue.open_with_routes(self.broker, CONNECTION_NAME, self.stop).await?;
        let gaps = self.scan(&*open, CopyVisitor { queue, content, collector }).await;
        open.close().await;
        gaps
    }

    /// Returns why the read is incomplete.
    async fn scan(&self, open: &dyn DeadLetterQueue, visitor: CopyVisitor) -> Result<Vec<String>, ScanError> {
        let stop = self.stop.child_token();
        let factor =
            if matches!(visitor.content, QueueContent::Originals { .. }) { ORIGINALS_FACTOR } else { 1 };
        let mut scan = pin!(open.scan(self.scan_limit.saturating_mul(factor.into()), &stop, visitor));
        let Ok(scanned) = timeout(TIME_LIMIT * factor, &mut scan).await else {
            stop.cancel();
            drop(scan.await);
            return Ok(vec![super::describe_time_limit(TIME_LIMIT * factor)]);
        };
        let scanned = scanned?;
        let words = self.broker.capabilities().words;
        let gaps = scanned.coverage.gaps().iter().map(|gap| gap.describe(SettingNames::Flags, words));
        Ok(gaps.chain(scanned.counts.requeue_warning()).collect())
    }

    pub(super) async fn read_ledger(&self, collector: &SharedCollector) {
        let ids = collector.lock().evidence.logged_ids();
        let Some(topics) = self.broker.storage().topics().filter(|_| !ids.is_empty()) else { return };
        let read = topics.logged_events(&self.queue.name, &ids).await;
        let mut collector = collector.lock();
        match read {
            Ok(all) => all.into_iter().for_each(|event| match event.replay {
                Some(replay) => {
                    collector.evidence.add_logged_move(&event.id, event.time, replay, &event.kept_for)
                }
                None => collector.evidence.add_restore(&event.id, event.time, &event.kept_for),
            }),
            Err(error) => {
                collector.report.not_searched.push(format!("the moves and restores in the ledger ({error})"))
            }
        }
    }
}

fn report_place(collector: &SharedCollector, place: String, gaps: Result<Vec<String>, ScanError>) {
    let mut collector = collector.lock();
    match gaps {
        Ok(gaps) => collector.report.add_searched(place, &gaps),
        Err(ScanError::Broker(BrokerError::InUse { .. })) => {
            collector.report.not_searched.push(format!("{place} (a replay or another reader has its lock)"));
        }
        Err(error) => collector.report.not_searched.push(format!("{place} ({error})")),
    }
}
