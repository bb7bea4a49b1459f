//! A queue of dead letters that a user reads, and what may be shown of its messages.

use std::sync::Arc;
use std::time::Duration;

use kube::ResourceExt;
use kube::api::ListParams;
use redrive_brokers::interface::{
    Broker, BrokerError, DeadLetterQueue, LockPolicy, OpenOptions, QueueLock, ScanError,
};
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::trace_link::TraceUrl;
use redrive_replay::inspection::export::ExportRules;
use redrive_replay::inspection::key::{KeyLocation, WantedKey};
use redrive_replay::inspection::search::{SearchGaps, SearchMatch, SearchableText, TextSearch};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, MessageKey, MissingSettings, PolicyNeed, ReplayFrom, RetryPipeline};
use redrive_topology::read_safety::ReaderOptions;
use tokio_util::sync::CancellationToken;

use super::cluster::Connected;
use super::leased_read::permit_read;
use crate::actions::error::ActionError;

/// How long a reader waits for the lock before it reports the wait.
const SILENT_WAIT: Duration = Duration::from_secs(2);
/// How long a reader then keeps waiting. A survey, a plan or a round of an adaptive replay usually ends within this
/// time.
const LOCK_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) const ASK_FOR_BODIES: &str =
    "ask for the redrive-body-reader role, which has the read-bodies verb";

/// Why a queue of a pipeline can't be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReadableQueueError {
    /// The pipeline has no such queue.
    #[error("{0}")]
    NoSuchQueue(String),
    /// The pipeline or one of its replays prevents the read, or the API server has returned an error.
    #[error(transparent)]
    Cluster(#[from] ActionError),
}

/// A queue that its pipeline permits reading, or a queue without a pipeline.
#[derive(Clone)]
pub(crate) struct ReadableQueue {
    pub(crate) vhost: String,
    pub(crate) name: String,
    pub(crate) pipeline: Option<Arc<RetryPipeline>>,
    pub(crate) queues: PipelineQueues,
    pub(crate) frameworks: FrameworkTable,
    pub(crate) key: Option<KeyLocation>,
    /// The headers that may be shown in addition to the failure headers, or `None` for all. Audit records permit fewer.
    pub(crate) headers: Option<Vec<String>>,
    pub(crate) allows_bodies: bool,
    /// Whether bodies are hidden only because the user lacks the verb `read-bodies`.
    pub(crate) lacks_body_right: bool,
    /// Whether the user's rights cover only the pipeline, and not the whole queue.
    pub(crate) is_isolated: bool,
    pub(crate) trace_url: Option<TraceUrl>,
    /// Whether a user has asked for this read. Otherwise a queue with leased reads is not opened.
    pub(crate) is_requested: bool,
    pub(crate) reader: ReaderOptions,
    pub(crate) lock_policy: LockPolicy,
    pub(crate) lock_timeout: Duration,
    /// Called with the timeout if another reader holds the queue's lock, or hides messages.
    pub(crate) on_wait: fn(Duration),
}

impl ReadableQueue {
    /// Any queue of a broker. Only the broker user's permissions apply.
    pub(crate) fn without_pipeline(vhost: String, name: String) -> Self {
        Self {
            vhost,
            name,
            pipeline: None,
            queues: PipelineQueues::default(),
            frameworks: FrameworkTable::default(),
            key: None,
            headers: None,
            allows_bodies: true,
            lacks_body_right: false,
            is_isolated: false,
            trace_url: None,
            reader: ReaderOptions::default(),
            lock_policy: LockPolicy::IfPermitted,
            lock_timeout: LOCK_TIMEOUT,
            is_requested: false,
            on_wait: |_| (),
        }
    }

    /// A queue of a pipeline. Fails while a replay holds the queue until its last move; an adaptive replay releases it
    /// between rounds. No replay holds a queue whose reads are free.
    pub(crate) async fn of_pipeline(
        cluster: &Connected,
        pipeline: &RetryPipeline,
        from: &ReplayFrom,
    ) -> Result<Self, ReadableQueueError> {
        let checked = pipeline.to_pipeline().map_err(|problems| {
            let texts: Vec<String> = problems.iter().map(ToString::to_string).collect();
            ActionError::Invalid(format!("the pipeline's spec is invalid: {}", texts.join("; ")))
        })?;
        let listed = pipeline.dead_letter_queues();
        let name = from.queue(&checked, &listed).map_err(ReadableQueueError::NoSuchQueue)?;
        // The lock on the broker excludes all other readers, but some users may not take it.
        let is_reading = |replay: &DlqReplay| {
            !pipeline.spec.broker.capabilities().has_free_reads
                && replay.spec.pipeline_ref.name == pipeline.name_any()
                && matches!(replay.phase(), Some(ReplayReason::Running | ReplayReason::Canary))
                && !replay.awaits_results()
                && replay.spec.from().queue(&checked, &listed).as_ref() == Ok(&name)
        };
        let replays =
            cluster.api::<DlqReplay>().list(&ListParams::default()).await.map_err(ActionError::from)?;
        let reading: Vec<DlqReplay> = replays.into_iter().filter(is_reading).collect();
        if let Some(replay) = reading.iter().find(|replay| !replay.spec.is_adaptive()) {
            let replay = replay.name_any();
            let pipeline = pipeline.name_any();
            return Err(ActionError::Conflict(format!(
                "the replay {replay} is reading the dead letters of {pipeline}: wait until it has ended, or pause it"
            ))
            .into());
        }
        let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
        Ok(Self {
            vhost: pipeline.spec.vhost().to_owned(),
            name,
            pipeline: Some(Arc::new(pipeline.clone())),
            queues: pipeline.spec.to_queues(&checked),
            frameworks: pipeline.frameworks(),
            key: KeyLocation::or_default(
                pipeline.spec.message_key.as_ref().map(MessageKey::to_location),
                pipeline.spec.broker.capabilities(),
            ),
            headers: policy.shown_headers(),
            allows_bodies: policy.allow_body,
            lacks_body_right: false,
            is_isolated: false,
            trace_url: policy.trace_url.and_then(|template| template.parse().ok()),
            reader: pipeline.spec.reader_options(),
            // A read without the lock would hide messages from the replay.
            lock_policy: if reading.is_empty() { LockPolicy::IfPermitted } else { LockPolicy::Required },
            lock_timeout: LOCK_TIMEOUT,
            is_requested: false,
            on_wait: |_| (),
        })
    }

    pub(crate) fn failure_context(&self) -> FailureContext<'_> {
        FailureContext { queues: &self.queues, frameworks: &self.frameworks }
    }

    /// Whether no part of a message may be shown, even if a selection names it.
    pub(crate) fn withholds(&self, message: &Message) -> bool {
        self.is_isolated && {
            let failure = Failure::read(message, self.failure_context());
            failure.is_foreign(&self.queues) || failure.is_ambiguous(&self.queues)
        }
    }

    /// The remedy for hidden bodies: the missing permission, or else the pipeline's `setting`.
    pub(crate) fn body_remedy(&self, setting: &'static str) -> &'static str {
        if self.lacks_body_right { ASK_FOR_BODIES } else { setting }
    }

    pub(crate) fn missing_settings(&self, needs: &[PolicyNeed]) -> Option<MissingSettings> {
        self.pipeline.as_ref()?.missing_settings(needs)
    }

    pub(crate) fn export_rules(&self) -> ExportRules {
        ExportRules { headers: self.headers.clone(), with_bodies: self.allows_bodies }
    }

    /// The key of a message as `NAME=VALUE`, unless it is hidden or missing.
    pub(crate) fn key_label(&self, message: &Message) -> Option<String> {
        let location = self.key.as_ref()?;
        let key = location.read(message, self.failure_context(), &self.export_rules()).ok()?;
        Some(location.label(&key))
    }

    /// A sentence with the remedy, if the queue has a key that this user may not see.
    pub(crate) fn why_key_is_hidden(&self) -> Option<String> {
        let location =
            self.key.as_ref().filter(|key| !key.is_visible(&self.export_rules(), &self.frameworks))?;
        let remedy = match location {
            KeyLocation::Body(_) => self.body_remedy("set replayPolicy.allowBody"),
            KeyLocation::RecordKey => {
                return Some(format!(
                    "Record keys are hidden: {}.",
                    self.body_remedy("set replayPolicy.allowBody")
                ));
            }
            KeyLocation::Header(_) => "list it in replayPolicy.visibleHeaders",
        };
        Some(format!("The key {} is hidden: {remedy}.", location.name()))
    }

    /// `None` for a search that does not name the queue's key.
    pub(crate) fn wanted_key<'a>(&self, search: &'a TextSearch) -> Option<WantedKey<'a>> {
        self.key.as_ref()?.parse_search(search.text())
    }

    /// A sentence for a search without matches that looks like one for a key, but is one for text.
    pub(crate) fn key_advice(&self, search: &TextSearch) -> Option<String> {
        if !search.text().contains('=') || self.wanted_key(search).is_some() {
            return None;
        }
        let advice = match &self.key {
            Some(location) => format!("To compare the key, search for {}", location.label("VALUE")),
            None => "To compare a field, name it in spec.messageKey, or without a pipeline in --message-key"
                .to_owned(),
        };
        Some(format!("This was a search for text. {advice}."))
    }

    /// The match in the permitted parts of a message, or else the parts that were not searched.
    pub(crate) fn search(&self, search: &TextSearch, message: &Message) -> Result<SearchMatch, SearchGaps> {
        let rules = self.export_rules();
        if let Some(location) = &self.key
            && let Some(wanted) = self.wanted_key(search)
        {
            let key = location.read(message, self.failure_context(), &rules)?;
            let found = wanted.matches(&key).then(|| SearchMatch::new(&location.name(), &key, 0..key.len()));
            return found.ok_or_else(SearchGaps::default);
        }
        let text = SearchableText::of(message, self.failure_context(), &rules, usize::MAX);
        search.find(&text).ok_or(text.gaps)
    }

    /// Connects, and waits for the lock. The broker shows the connection as `command`.
    pub(crate) async fn open(
        &self,
        broker: &dyn Broker,
        command: &str,
        stop: &CancellationToken,
    ) -> Result<Box<dyn DeadLetterQueue>, ScanError> {
        permit_read(broker.capabilities(), self.is_requested).map_err(|refusal| {
            ScanError::Unsafe(format!("{refusal}: by `redrive inspect`, or by a button in the console"))
        })?;
        let open_within = |wait| broker.open(&self.vhost, &self.name, self.open_options(command, wait));
        let mut open = self.wait_for_lock(open_within, stop).await?;
        open.on_wait(Box::new(self.on_wait));
        Ok(open)
    }

    /// As [`Self::open`], and adds the routes of the vhost to [`Self::queues`].
    pub(crate) async fn open_with_routes(
        &mut self,
        broker: &dyn Broker,
        command: &str,
        stop: &CancellationToken,
    ) -> Result<Box<dyn DeadLetterQueue>, ScanError> {
        let open = self.open(broker, command, stop).await?;
        match open.with_routes(&self.queues).await {
            Ok(queues) => self.queues = queues,
            Err(error) => {
                open.close().await;
                return Err(error.into());
            }
        }
        Ok(open)
    }

    /// As [`Self::open`], for a command that publishes to the queue and does not read it.
    pub(crate) async fn lock(
        &self,
        broker: &dyn Broker,
        command: &str,
        stop: &CancellationToken,
    ) -> Result<Box<dyn QueueLock>, ScanError> {
        self.wait_for_lock(
            |wait| broker.lock(&self.vhost, &self.name, self.open_options(command, wait)),
            stop,
        )
        .await
    }

    fn open_options<'a>(&self, command: &'a str, lock_wait: Duration) -> OpenOptions<'a> {
        OpenOptions { lock_policy: self.lock_policy, lock_wait, ..OpenOptions::new(command, self.reader) }
    }

    async fn wait_for_lock<T, F: Future<Output = Result<T, BrokerError>>>(
        &self,
        acquire_within: impl Fn(Duration) -> F,
        stop: &CancellationToken,
    ) -> Result<T, ScanError> {
        let acquire = async {
            match acquire_within(SILENT_WAIT).await {
                Err(BrokerError::InUse { .. }) => (self.on_wait)(self.lock_timeout),
                locked => return locked,
            }
            acquire_within(self.lock_timeout).await
        };
        Ok(stop.run_until_cancelled(acquire).await.ok_or(ScanError::Cancelled)??)
    }
}
