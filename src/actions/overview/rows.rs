//! The rows of an overview. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use redrive_brokers::interface::{BrokerError, DiscoveredQueue};
use redrive_dead_letter::cause::activity::{CauseActivity, describe_age};
use redrive_dead_letter::cause::row::{CauseRow, percent};
use redrive_replay::inspection::depth_trend::DepthTrend;
use redrive_resources::{DlqReplay, RetryPipeline};
use redrive_topology::routes::notes::list_names;
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use crate::actions::read::collection::CollectionReport;
use crate::actions::read::expiry::{NextExpiry, describe_bound};
use crate::actions::read::retries::RetryCount;

/// For how long an answer of the broker counts as live.
const LIVE_FOR: SignedDuration = SignedDuration::from_secs(10);
/// The maximum number of reasons that are listed for one kind of omission.
const MAX_REASONS: usize = 3;
/// Causes keep their shares up to this change of the depth, because a growing queue is always ahead of its last read.
const MAX_CHANGE_PERCENT: u64 = 5;

/// When a number was last known to be true.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DataAge {
    Live(Timestamp),
    Earlier(Timestamp),
    Unknown,
}

impl DataAge {
    pub(crate) fn of_answer(time: Timestamp, now: Timestamp) -> Self {
        if now.duration_since(time) <= LIVE_FOR { Self::Live(time) } else { Self::Earlier(time) }
    }

    pub(crate) fn is_live(self) -> bool {
        matches!(self, Self::Live(_))
    }

    pub(crate) fn time(self) -> Option<Timestamp> {
        match self {
            Self::Live(time) | Self::Earlier(time) => Some(time),
            Self::Unknown => None,
        }
    }

    pub(crate) fn describe(self, now: Timestamp) -> String {
        match self {
            Self::Live(_) => "live".to_owned(),
            Self::Earlier(time) => describe_age(time, now),
            Self::Unknown => "unknown".to_owned(),
        }
    }
}

impl Serialize for DataAge {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(2))?;
        map.serialize_entry("asOf", &self.time())?;
        map.serialize_entry("live", &self.is_live())?;
        map.end()
    }
}

#[derive(Default)]
pub(crate) struct DeadLetterOverview {
    pub(crate) now: Timestamp,
    pub(crate) pipelines: Vec<PipelineRow>,
    /// With a cluster, the DLQs without a pipeline. Otherwise all queues.
    pub(crate) queues: Vec<QueueOverviewRow>,
    pub(crate) dropping_queues: Vec<DroppingQueue>,
    /// The open replays.
    pub(crate) replays: Vec<DlqReplay>,
    /// Sentences that name what the lists leave out, including `unlisted`.
    pub(crate) omissions: Vec<String>,
    pub(crate) unlisted: Vec<UnlistedVhost>,
    /// Without a cluster: the number of vhosts, including the unlisted ones.
    pub(crate) vhosts: usize,
}

/// A queue whose dead letters reach no DLQ.
#[derive(Serialize)]
pub(crate) struct DroppingQueue {
    pub(crate) vhost: String,
    pub(crate) name: String,
    pub(crate) cause: String,
}

/// A vhost whose queues are missing or old.
pub(crate) struct UnlistedVhost {
    /// `None` if the vhosts themselves can't be listed.
    pub(crate) vhost: Option<String>,
    /// `None` while the broker has not answered.
    pub(crate) error: Option<BrokerError>,
}

pub(crate) struct PipelineRow {
    pub(crate) pipeline: Arc<RetryPipeline>,
    pub(crate) dead_letters: Option<i64>,
    /// The depth of a DLQ that other work queues use too.
    pub(crate) shared_total: Option<i64>,
    /// Whether `dead_letters` excludes the messages of those queues.
    pub(crate) is_own_share: bool,
    pub(crate) retrying: RetryCount,
    /// The causes of the retrying messages. Their counts are those of samples.
    pub(crate) recent_errors: Vec<CauseRow>,
    /// The age of the counts and of the trend.
    pub(crate) age: DataAge,
    pub(crate) trend: DepthTrend,
    pub(crate) causes: Option<CauseList>,
    /// Why the causes are missing or old.
    pub(crate) why_not_read: Option<String>,
}

impl PipelineRow {
    pub(crate) fn is_failing(&self) -> bool {
        self.trend.growth.is_growing()
            || self.retrying.is_ok_and(|count| count > 0)
            || !self.recent_errors.is_empty()
            || self.pipeline.failure_loop().is_some()
            || self.causes.as_ref().is_some_and(CauseList::has_recent_failures)
    }

    /// Only for a queue that has messages, and no survey that shows their age.
    pub(crate) fn expiry_bound(&self) -> Option<String> {
        let retention = self.pipeline.status.as_ref()?.effective.as_ref()?.dead_letter.retention?;
        (self.is_approximate() && self.dead_letters != Some(0))
            .then(|| describe_bound(retention.to_std().as_secs()))
    }

    pub(crate) fn is_approximate(&self) -> bool {
        self.pipeline.spec.broker.capabilities().has_leased_reads
    }
}

/// The causes from one read. Their age can differ from that of their pipeline's count.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CauseList {
    #[serde(flatten)]
    pub(crate) age: DataAge,
    /// The base of the percentages.
    pub(crate) messages: u64,
    /// By how many messages the queue exceeds what was read.
    pub(crate) missing: u64,
    #[serde(rename = "complete")]
    pub(crate) is_complete: bool,
    pub(crate) oldest: Option<Timestamp>,
    #[serde(skip)]
    pub(crate) next_expiry: Option<NextExpiry>,
    /// New causes first, then those that still fail, then the largest.
    #[serde(rename = "items")]
    pub(crate) causes: Vec<CauseLine>,
}

impl CauseList {
    /// The summary and the share of one of its causes.
    pub(crate) fn label(&self, cause: &CauseLine) -> String {
        let base = if self.is_complete { "" } else { " of those read" };
        match cause.percent {
            Some(percent) => format!("{} ({percent}%{base})", cause.row.summary),
            None => cause.row.summary.clone(),
        }
    }

    /// Removes the claims that don't hold for the depth that is shown beside the list.
    pub(crate) fn compare_depths(&mut self, read: u64, current: u64) {
        // A survey records a depth from before its read.
        let read = read.max(self.messages);
        self.missing = current.saturating_sub(read);
        if let DataAge::Live(time) = self.age
            && read != current
        {
            self.age = DataAge::Earlier(time);
        }
        if read.abs_diff(current) > current.saturating_mul(MAX_CHANGE_PERCENT) / 100 {
            for cause in &mut self.causes {
                cause.percent = None;
            }
        }
    }

    /// No cause has ended if the read may have missed new failures.
    pub(crate) fn allow_for_hidden_failures(&mut self) {
        for cause in &mut self.causes {
            cause.activity = cause.activity.with_hidden_failures();
        }
    }

    /// The messages that the first `shown` causes leave out.
    pub(crate) fn messages_beyond(&self, shown: usize) -> u64 {
        self.causes.iter().take(shown).fold(self.messages, |rest, cause| rest.saturating_sub(cause.row.count))
    }

    pub(crate) fn has_recent_failures(&self) -> bool {
        self.causes.iter().any(|cause| cause.activity.is_failing())
    }
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct CauseLine {
    #[serde(flatten)]
    pub(crate) row: CauseRow,
    /// `None` if the list no longer covers the queue.
    pub(crate) percent: Option<u64>,
    pub(crate) activity: CauseActivity,
}

impl CauseLine {
    /// `messages` is the total of all causes.
    pub(crate) fn new(row: CauseRow, messages: u64, activity: CauseActivity) -> Self {
        Self { percent: Some(percent(row.count, messages)), row, activity }
    }
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct QueueOverviewRow {
    #[serde(flatten)]
    pub(crate) queue: DiscoveredQueue,
    /// The value for `--broker`, without credentials.
    pub(crate) broker: String,
    #[serde(rename = "approximate", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_approximate: bool,
    /// Whether a retry queue of its work queues has messages.
    #[serde(skip)]
    pub(crate) has_retries: bool,
    /// The number of those messages, unless other work queues share a retry queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) retrying: Option<u64>,
    #[serde(flatten)]
    pub(crate) age: DataAge,
    #[serde(flatten)]
    pub(crate) trend: DepthTrend,
    /// Only on a broker whose reads are free.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) causes: Option<CauseList>,
    #[serde(rename = "collector", skip_serializing_if = "Option::is_none")]
    pub(crate) collection: Option<CollectionReport>,
}

impl QueueOverviewRow {
    pub(crate) fn has_uncounted_retries(&self) -> bool {
        self.has_retries && self.retrying.is_none()
    }

    /// Whether a cause can still fail although its dead letters have stopped.
    pub(crate) fn may_hide_failures(&self) -> bool {
        self.has_retries || self.collection.as_ref().is_some_and(|report| !report.is_idle)
    }

    /// `None` for an empty queue, and for one without a known retention period.
    pub(crate) fn expiry_bound(&self) -> Option<String> {
        self.queue.retention_seconds.filter(|_| self.queue.messages != Some(0)).map(describe_bound)
    }
}

impl DeadLetterOverview {
    /// The dead letters of all rows. A shared queue counts once.
    pub(crate) fn total(&self) -> i64 {
        let depths = self.pipelines.iter().filter_map(|row| {
            let spec = &row.pipeline.spec;
            let status = row.pipeline.status.as_ref()?;
            let reference =
                || (row.pipeline.namespace(), status.effective.as_ref().map(|effective| &effective.broker));
            let queue =
                (status.broker_id.as_ref().ok_or_else(reference), spec.vhost(), spec.dead_letter_name());
            Some((queue, row.shared_total.or(row.dead_letters)?))
        });
        let others = self.queues.iter().filter(|row| row.queue.routes.role.keeps_messages());
        BTreeMap::from_iter(depths).into_values().chain(others.filter_map(|row| row.queue.messages)).sum()
    }

    pub(crate) fn has_approximate_counts(&self) -> bool {
        self.pipelines.iter().any(PipelineRow::is_approximate)
            || self.queues.iter().any(|row| row.is_approximate)
    }

    pub(crate) fn is_live(&self) -> bool {
        self.pipelines.iter().all(|row| row.age.is_live()) && self.queues.iter().all(|row| row.age.is_live())
    }

    /// Sorts the queues, and names the unlisted vhosts.
    pub(super) fn finish(mut self) -> Self {
        self.queues.sort_by_key(|QueueOverviewRow { queue, trend, .. }| {
            let is_other = !queue.routes.role.keeps_messages();
            (is_other, Reverse(trend.growth.per_minute()), queue.messages == Some(0), Reverse(queue.messages))
        });
        let uncounted = self.queues.iter().filter(|row| row.has_uncounted_retries());
        let names = list_names(uncounted.map(|row| &row.queue.name));
        if !names.is_empty() {
            self.omissions
                .push(format!("Not counted: messages that are retrying now, and can still reach {names}."));
        }
        let mut reasons = OmissionReasons::default();
        for UnlistedVhost { vhost, error } in &self.unlisted {
            let why = error.as_ref().map_or_else(|| NO_ANSWER.to_owned(), ToString::to_string);
            match vhost {
                Some(vhost) if vhost.is_empty() && error.is_none() => {
                    self.omissions.push("The list from a broker is still being read.".to_owned())
                }
                Some(vhost) if vhost.is_empty() => {
                    self.omissions.push(format!("No current list from a broker: {why}."))
                }
                Some(vhost) => reasons.add(vhost.clone(), why),
                None => self.omissions.push(format!("The vhosts of a broker are not listed: {why}.")),
            }
        }
        self.omissions.extend(reasons.to_sentences("No current list of queues in the vhost"));
        self
    }
}

pub(super) const NO_ANSWER: &str = "the broker has not answered yet";

/// Names, grouped by the reason for which something of theirs is left out.
#[derive(Default)]
pub(crate) struct OmissionReasons(BTreeMap<String, Vec<String>>);

impl OmissionReasons {
    pub(crate) fn add(&mut self, name: String, why: String) {
        self.0.entry(why).or_default().push(name);
    }

    pub(crate) fn to_sentences(&self, beginning: &str) -> Vec<String> {
        let sentence =
            |(why, names): (&String, &Vec<String>)| format!("{beginning} {}: {why}.", list_names(names));
        let mut sentences = Vec::from_iter(self.0.iter().take(MAX_REASONS).map(sentence));
        let rest = list_names(self.0.values().skip(MAX_REASONS).flatten());
        if !rest.is_empty() {
            sentences.push(format!("{beginning} {rest}, for other reasons."));
        }
        sentences
    }
}
