//! Builds overviews, and keeps the brokers' answers between them.

use std::collections::HashSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use kube::ResourceExt;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_resources::{DlqReplay, RetryPipeline};
use redrive_topology::routes::notes::list_names;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::cache::{OverviewAttempt, build_within};
use super::causes::free_read::FreeCauseReader;
use super::causes::{CauseReadError, CauseReader};
use super::collections::CollectionReader;
use super::connections::{BrokerConnections, BrokerConnector, LiveAccess, explain_uncounted_retries};
use super::other_queues::add_other_queues;
use super::pipelines::CountedPipeline;
use super::recent_errors::RecentErrorReader;
use super::rows::{DeadLetterOverview, OmissionReasons, PipelineRow};
use super::watched_broker::WatchedBroker;
use super::{full_name, retain_open};
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::error::ActionError;
use crate::actions::read::collection::CollectionReport;

/// The maximum number of pipelines whose messages one overview reads.
const MAX_READ_PIPELINES: usize = 10;

/// The resources that a user may list, and that user's way to their brokers.
pub(crate) struct ClusterQuery<'a> {
    pub(crate) pipelines: Vec<RetryPipeline>,
    pub(crate) replays: Vec<DlqReplay>,
    pub(crate) connector: Arc<dyn BrokerConnector>,
    /// Applies to the answers that other users have requested too.
    pub(crate) access: &'a (dyn Fn(&RetryPipeline) -> LiveAccess + Sync),
}

/// Serves one cluster or one broker. It sends requests only while overviews are built.
pub(crate) struct OverviewMonitor {
    connections: BrokerConnections,
    only_broker: OnceLock<WatchedBroker>,
    /// The only queue to list.
    pub(crate) only_queue: Option<String>,
    causes: CauseReader,
    free_causes: FreeCauseReader,
    recent_errors: RecentErrorReader,
    collections: CollectionReader,
}

impl OverviewMonitor {
    /// `min_read_pause` can lengthen the pause between two reads of a queue's messages.
    pub(crate) fn new(stop: CancellationToken, min_read_pause: Duration) -> Self {
        Self {
            connections: BrokerConnections::new(),
            only_broker: OnceLock::new(),
            only_queue: None,
            collections: CollectionReader::new(),
            recent_errors: RecentErrorReader::new(),
            free_causes: FreeCauseReader::new(stop.clone()),
            causes: CauseReader::new(stop, min_read_pause),
        }
    }

    /// Shares the permits for reads with other readers of the process.
    pub(crate) fn with_read_turns(mut self, turns: Arc<Semaphore>) -> Self {
        self.causes.turns = turns;
        self
    }

    /// Reads the causes of queues without a pipeline with the user's own headers.
    pub(crate) fn set_frameworks(&mut self, frameworks: FrameworkTable) {
        self.free_causes.frameworks = frameworks;
    }

    /// Lets other readers of a DLQ share their reads with the overview.
    pub(crate) fn cause_reader(&self) -> CauseReader {
        self.causes.clone()
    }

    /// The queues of one vhost, or of all. Reads messages only if that is free, and returns within `wait`.
    pub(crate) async fn of_broker(
        &self,
        broker: &Arc<ReachedBroker>,
        vhost: Option<&str>,
        wait: Duration,
    ) -> DeadLetterOverview {
        let broker = self.only_broker.get_or_init(|| {
            WatchedBroker::new(broker.clone(), broker.endpoint.base_url())
                .with_only_queue(self.only_queue.clone())
        });
        let build = |attempt: &OverviewAttempt| {
            let mut overview = DeadLetterOverview { now: attempt.now, ..DeadLetterOverview::default() };
            let vhosts =
                vhost.map_or_else(|| broker.vhosts(attempt, &mut overview), |vhost| vec![vhost.to_owned()]);
            for vhost in vhosts {
                broker.add_queues(&vhost, |_| true, attempt, &mut overview);
                overview.vhosts += 1;
            }
            let client = broker.reached.client();
            for row in overview.queues.iter_mut().filter(|row| row.queue.routes.role.keeps_messages()) {
                row.collection = self.collections.report(client.clone(), &row.queue.name, attempt);
            }
            if client.capabilities().has_free_reads {
                self.free_causes.add_causes(&client, attempt, &mut overview);
            }
            overview
        };
        build_within(wait, build).await.finish()
    }

    /// What one queue of [`Self::of_broker`] lacks.
    pub(crate) async fn collection(
        &self,
        broker: &ReachedBroker,
        queue: &str,
        wait: Duration,
    ) -> Option<CollectionReport> {
        build_within(wait, |attempt| self.collections.report(broker.client(), queue, attempt)).await
    }

    /// Returns within `wait`, with the operator's numbers where a broker has not answered.
    pub(crate) async fn of_cluster(&self, mut query: ClusterQuery<'_>, wait: Duration) -> DeadLetterOverview {
        retain_open(&mut query.replays);
        let pipelines = Vec::from_iter(std::mem::take(&mut query.pipelines).into_iter().map(Arc::new));
        let build = |attempt: &OverviewAttempt| {
            let mut overview = DeadLetterOverview { now: attempt.now, ..DeadLetterOverview::default() };
            let counted = self.count(&pipelines, &query, attempt, &mut overview);
            add_other_queues(&counted, attempt, &mut overview);
            overview.omissions.extend(describe_set_aside(&counted));
            overview.omissions.extend(describe_other_groups(&counted));
            overview.omissions.extend(describe_unseen_retries(&counted));
            overview.pipelines = self.to_rows(&counted, attempt);
            overview
        };
        let overview = build_within(wait, build).await.finish();
        DeadLetterOverview { replays: query.replays, ..overview }
    }

    /// Waits for the reads that `stop` has cancelled.
    pub(crate) async fn finish(&self) {
        self.causes.reads.close();
        self.causes.reads.wait().await;
    }

    /// Returns the pipelines in the order of their rows.
    fn count(
        &self,
        pipelines: &[Arc<RetryPipeline>],
        query: &ClusterQuery<'_>,
        attempt: &OverviewAttempt,
        overview: &mut DeadLetterOverview,
    ) -> Vec<CountedPipeline> {
        let replayed = replayed_queues(pipelines, &query.replays);
        let mut counted = Vec::from_iter(pipelines.iter().map(|pipeline| CountedPipeline {
            pipeline: pipeline.clone(),
            access: (query.access)(pipeline),
            connection: None,
            live: None,
            retrying: Err(explain_uncounted_retries(pipeline)),
            has_replay: replayed.contains(&queue_of(pipeline)),
        }));
        // The number of brokers is limited, so the operator's counts decide which are asked.
        counted.sort_by_cached_key(CountedPipeline::rank);
        let mut logins = HashSet::new();
        let mut reasons = OmissionReasons::default();
        for one in &mut counted {
            let connection = match &one.access {
                LiveAccess::Refused(why) => Err(ActionError::Forbidden(why.clone()).into()),
                _ => self.connections.of_pipeline(&one.pipeline, &query.connector, &mut logins, attempt),
            };
            if let Err(error) = connection.and_then(|connection| one.count(connection, attempt)) {
                reasons.add(full_name(&one.pipeline), error.to_string());
            }
        }
        overview.omissions.extend(reasons.to_sentences("Only the operator's last count is shown for"));
        counted.sort_by_cached_key(CountedPipeline::rank);
        counted
    }

    fn to_rows(&self, counted: &[CountedPipeline], attempt: &OverviewAttempt) -> Vec<PipelineRow> {
        let mut reads = 0;
        let to_row = |one: &CountedPipeline| {
            let live = one.live.as_ref().filter(|live| live.sample.depth > 0);
            let Some((live, connection)) = live.zip(one.connection.as_ref()) else {
                return one.to_row(None, None, attempt.now);
            };
            let result = one.check_readable().and_then(|()| {
                if !connection.may_read_messages {
                    return Err(CauseReadError::OtherHost);
                }
                reads += 1;
                if reads > MAX_READ_PIPELINES {
                    return Err(CauseReadError::TooMany(MAX_READ_PIPELINES));
                }
                self.causes.refresh(&one.pipeline, &connection.broker.reached, one.last_change(live), attempt)
            });
            one.to_row(self.causes.last(&one.pipeline).as_deref(), result.err(), attempt.now)
        };
        let mut rows = Vec::from_iter(counted.iter().map(to_row));
        let with_errors = rows
            .iter_mut()
            .zip(counted)
            .filter(|(_, one)| one.pipeline.spec.recent_errors && one.retrying != Ok(0));
        for (position, (row, one)) in with_errors.enumerate() {
            let connection = one.connection.as_ref().filter(|connection| connection.may_read_messages);
            let broker = connection
                .filter(|_| position < MAX_READ_PIPELINES)
                .map(|connection| &connection.broker.reached);
            row.recent_errors = self.recent_errors.list(&one.pipeline, broker, attempt);
        }
        rows
    }
}

fn describe_unseen_retries(pipelines: &[CountedPipeline]) -> Vec<String> {
    let mut reasons = OmissionReasons::default();
    for one in pipelines {
        if let Err(why) = one.retrying {
            reasons.add(full_name(&one.pipeline), why.to_string());
        }
    }
    reasons.to_sentences("Retrying messages are left out for")
}

fn describe_set_aside(pipelines: &[CountedPipeline]) -> Option<String> {
    let filled = pipelines.iter().filter(|one| one.has_messages_set_aside());
    let names = list_names(&Vec::from_iter(filled.map(|one| full_name(&one.pipeline))));
    (!names.is_empty())
        .then(|| format!("Not counted: the messages in quarantine or in the parking lot of {names}."))
}

fn describe_other_groups(pipelines: &[CountedPipeline]) -> Option<String> {
    let limited = pipelines.iter().filter(|one| one.pipeline.spec.broker.consumer_group().is_some());
    let names = list_names(&Vec::from_iter(limited.map(|one| full_name(&one.pipeline))));
    (!names.is_empty())
        .then(|| format!("Not counted: any dead letters of other consumer groups in the topics of {names}."))
}

/// The broker's id, the vhost and the name of a DLQ.
type DlqAddress<'a> = (Option<&'a str>, &'a str, String);

fn queue_of(pipeline: &RetryPipeline) -> DlqAddress<'_> {
    let broker = pipeline.status.as_ref().and_then(|status| status.broker_id.as_deref());
    (broker, pipeline.spec.vhost(), pipeline.spec.dead_letter_name())
}

fn replayed_queues<'a>(
    pipelines: &'a [Arc<RetryPipeline>],
    replays: &[DlqReplay],
) -> HashSet<DlqAddress<'a>> {
    let active = replays.iter().filter(|replay| replay.needs_queue());
    let names: HashSet<_> =
        active.map(|replay| (replay.namespace(), replay.spec.pipeline_ref.name.clone())).collect();
    let replayed =
        pipelines.iter().filter(|pipeline| names.contains(&(pipeline.namespace(), pipeline.name_any())));
    replayed.map(|pipeline| queue_of(pipeline)).collect()
}
