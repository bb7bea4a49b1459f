//! The row of a pipeline: the broker's count if there is one, and otherwise the operator's.

use std::cmp::Reverse;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use redrive_replay::inspection::depth_trend::DepthTrend;
use redrive_replay::inspection::fill_level::FillLevel;
use redrive_resources::{QueueDepth, QueueRole, RetryPipeline};

use super::cache::OverviewAttempt;
use super::causes::{CauseRead, CauseReadError, list_of_survey};
use super::connections::{LiveAccess, LiveCountError, PipelineConnection};
use super::dead_letter_queue;
use super::rows::{DataAge, PipelineRow};
use super::watched_broker::{LiveDepth, value_of};
use crate::actions::access::leased_read::permit_read;
use crate::actions::error::ActionError;
use crate::actions::read::retries::{RetryCount, shows_all_failures};

/// How old the count of a quorum queue can be.
const COUNT_DELAY: SignedDuration = SignedDuration::from_secs(5);

pub(super) struct CountedPipeline {
    pub(super) pipeline: Arc<RetryPipeline>,
    pub(super) access: LiveAccess,
    pub(super) connection: Option<PipelineConnection>,
    pub(super) live: Option<LiveDepth>,
    pub(super) retrying: RetryCount,
    /// Whether a replay reads its DLQ, or is about to.
    pub(super) has_replay: bool,
}

impl CountedPipeline {
    pub(super) fn count(
        &mut self,
        connection: PipelineConnection,
        attempt: &OverviewAttempt,
    ) -> Result<(), LiveCountError> {
        let spec = &self.pipeline.spec;
        let broker = &connection.broker;
        match value_of(broker.counts(spec.vhost(), attempt).as_deref()) {
            Ok(_) => {}
            Err(None) => return Err(LiveCountError::NoAnswer),
            Err(Some(error)) => return Err(ActionError::Unavailable(broker.reached.explain(error)).into()),
        }
        let name = spec.dead_letter_name();
        self.live = broker.depth(spec.vhost(), &name, attempt).map(|live| {
            let status = self.pipeline.status.as_ref();
            let declared = status.and_then(|status| status.effective.as_ref()?.dead_letter.max_length);
            let found =
                if live.sample.depth > 0 { broker.capacity(spec.vhost(), &name, attempt) } else { None };
            live.with_limit(found.or(declared))
        });
        if self.live.is_some() {
            self.retrying = broker.retries(&self.pipeline, attempt);
        }
        self.connection = Some(connection);
        if self.live.is_some() { Ok(()) } else { Err(LiveCountError::NotCounted) }
    }

    fn depth(&self) -> Option<i64> {
        let live = self.live.as_ref().map(|live| live.sample.depth.cast_signed());
        live.or_else(|| dead_letter_queue(&self.pipeline).map(QueueDepth::total))
    }

    /// Pipelines with growth, retries or a loop come first, then those that are not Ready, then the largest.
    pub(super) fn rank(&self) -> impl Ord + use<> {
        let growth = self.live.as_ref().map_or(0, |live| live.trend.growth.per_minute());
        let metadata = &self.pipeline.metadata;
        (
            Reverse(growth.saturating_add(self.retrying.unwrap_or(0))),
            self.pipeline.failure_loop().is_none(),
            self.pipeline.is_ready(),
            Reverse(self.depth()),
            metadata.namespace.clone(),
            metadata.name.clone(),
        )
    }

    /// Whether the operator has counted messages in a quarantine queue or in the parking lot.
    pub(super) fn has_messages_set_aside(&self) -> bool {
        let mut queues = self.pipeline.status.iter().flat_map(|status| &status.queues);
        queues.any(|queue| {
            matches!(queue.role, QueueRole::Quarantine | QueueRole::ParkingLot) && queue.total() > 0
        })
    }

    pub(super) fn check_readable(&self) -> Result<(), CauseReadError> {
        if !self.pipeline.is_surveyed() {
            return Err(CauseReadError::NotSurveyed);
        }
        if self.pipeline.why_unusable().is_some() {
            return Err(CauseReadError::NotReady);
        }
        if self.has_replay { Err(CauseReadError::Replay) } else { Ok(()) }
    }

    /// The last time at which the DLQ may have changed. Replayed messages can return without a change of its depth.
    pub(super) fn last_change(&self, live: &LiveDepth) -> Timestamp {
        self.pipeline.last_replay_time().map_or(live.unchanged_since, |time| time.0.max(live.unchanged_since))
    }

    /// A read can find messages that the broker's count does not include yet.
    fn newer_depth(&self, read: &CauseRead) -> Option<i64> {
        let counted = self.live.as_ref()?.sample.time - COUNT_DELAY;
        (!self.has_replay && read.time > counted).then_some(read.depth.cast_signed())
    }

    fn room(&self, read: Option<&CauseRead>) -> FillLevel {
        let Some(live) = &self.live else { return FillLevel::Unknown };
        match read {
            _ if live.is_full => FillLevel::Full,
            Some(read) if read.room == FillLevel::Free || read.depth <= live.sample.depth => read.room,
            _ => FillLevel::Unknown,
        }
    }

    fn trend(&self, is_full: bool) -> DepthTrend {
        let mut trend = self.live.as_ref().map(|live| live.trend.clone()).unwrap_or_default();
        if is_full {
            trend.growth = trend.growth.at_limit();
        } else if self.has_replay {
            trend.growth = trend.growth.during_replay();
        }
        trend
    }

    pub(super) fn to_row(
        &self,
        read: Option<&CauseRead>,
        error: Option<CauseReadError>,
        now: Timestamp,
    ) -> PipelineRow {
        let status = self.pipeline.status.as_ref();
        let survey = status.and_then(|status| status.dead_letters.as_ref());
        let depth = self.depth().max(read.and_then(|read| self.newer_depth(read)));
        let room = self.room(read);
        let unchanged_until = read.zip(self.live.as_ref()).and_then(|(read, live)| {
            (!self.has_replay && self.last_change(live) <= read.time).then_some(live.sample.time)
        });
        let is_newer = |read: &&CauseRead| survey.is_none_or(|survey| survey.surveyed.0 <= read.time);
        let read = read.filter(|read| error.is_none() || is_newer(read));
        let causes = read.map(|read| read.to_list(unchanged_until, now)).or_else(|| list_of_survey(survey?));
        let mut causes = causes.filter(|_| depth != Some(0));
        let read_depth = read.map(|read| read.depth.cast_signed()).or(survey.map(|survey| survey.depth));
        if let Some(list) = &mut causes {
            if !self.pipeline.is_ready() || !shows_all_failures(room, self.retrying) {
                list.allow_for_hidden_failures();
            }
            if let Some((read, current)) = read_depth.zip(depth) {
                list.compare_depths(read.unsigned_abs(), current.unsigned_abs());
            }
        }

        let is_shared =
            status.and_then(|status| status.effective.as_ref()).is_some_and(|one| one.dead_letter.shared);
        let exact = causes.as_ref().filter(|causes| is_shared && causes.is_complete && read_depth == depth);
        let exact = exact.filter(|causes| self.live.is_none() || causes.age.is_live());
        let own_share = exact.map(|causes| causes.messages.cast_signed()).filter(|own| Some(*own) <= depth);

        let counted = status.and_then(|status| status.dead_letters_counted.as_ref());
        let age = match &self.live {
            Some(live) => DataAge::of_answer(live.sample.time, now),
            None => {
                counted.filter(|_| depth.is_some()).map_or(DataAge::Unknown, |time| DataAge::Earlier(time.0))
            }
        };
        let why_not_surveyed = || {
            let why = survey.and_then(|survey| survey.not_surveyed.as_deref());
            let is_missing = causes.is_none() && depth > Some(0);
            is_missing.then(|| match permit_read(self.pipeline.spec.broker.capabilities(), false) {
                Ok(()) => why.unwrap_or("the operator has not read the queue").to_owned(),
                Err(refusal) => refusal.to_string(),
            })
        };
        PipelineRow {
            pipeline: self.pipeline.clone(),
            dead_letters: own_share.or(depth),
            shared_total: depth.filter(|_| is_shared),
            is_own_share: own_share.is_some(),
            retrying: self.retrying,
            recent_errors: Vec::new(),
            age,
            trend: self.trend(room == FillLevel::Full),
            why_not_read: error.map(|error| error.to_string()).or_else(why_not_surveyed),
            causes,
        }
    }
}
