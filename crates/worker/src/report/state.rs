//! The state of a worker. Its status is derived from it, and read back only to resume.

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;
use redrive_replay::engine::outcome::{Checkpoint, Counts};
use redrive_replay::exits::UnverifiedExits;
use redrive_replay::policy::PolicyFindings;
use redrive_replay::run::{PartActivity, PartState};
use redrive_replay::settings::RunFence;
use redrive_resources::WorkerCheckpoint;
use redrive_resources::conditions::{cut, shortened};
use redrive_resources::{
    CauseCount, CauseResult, ProgressOutcome, ReplayProgress, StageFields, StayedMessages, Time,
};

use super::causes::{to_moved_causes, to_replayed_by_cause};

/// What the status needs of the plan.
#[derive(Debug, Default)]
pub(crate) struct StatusPlan {
    /// The number of messages to move.
    pub total: i64,
    pub causes: Vec<CauseCount>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct WorkerState {
    pub part: PartState,
    pub audit: AuditCounts,
    pub unkept: UnkeptOriginals,
    /// The exits that this worker and earlier ones have seen.
    pub exits: UnverifiedExits,
    pub target_depth_before: Option<i64>,
    pub last_checkpoint: Option<Time>,
    pub conclusion: Conclusion,
    pub outcome: Option<ProgressOutcome>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct AuditCounts {
    pub audited: Option<i64>,
    pub unaudited: Option<i64>,
    pub recorded: Option<i64>,
    pub error: Option<String>,
}

/// The messages that have moved without a copy.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnkeptOriginals {
    by_earlier_workers: i64,
    own: i64,
    why: Option<String>,
}

impl UnkeptOriginals {
    pub(crate) fn set(&mut self, own: u64, why: Option<String>) {
        self.own = to_number(own);
        self.why = why.map(shortened).or(self.why.take());
    }

    fn count(&self) -> Option<i64> {
        Some(self.by_earlier_workers + self.own).filter(|count| *count > 0)
    }

    /// A part of the result.
    pub(crate) fn describe(&self) -> Option<String> {
        Some(format!("{} can't be undone, because {}", self.count()?, self.why.as_ref()?))
    }
}

/// What the reads after the last pass have found.
#[derive(Clone, Debug, Default)]
pub(crate) struct Conclusion {
    pub stayed: Vec<StayedMessages>,
    /// Whether the messages that the engine knows as unroutable were rejected by their target.
    pub has_no_routes: bool,
    /// Replaces the engine's count.
    pub disappeared: Option<Option<i64>>,
    /// Replaces the policies' count.
    pub unfinished: Option<u64>,
    /// Originals that are in the queue again, beyond those that the engine has counted.
    pub leftovers: u64,
    /// Records that have become outdated just before they moved.
    pub outdated: u64,
    pub causes: Vec<CauseResult>,
}

impl WorkerState {
    pub(super) fn from_status(saved: &ReplayProgress, plan: &StatusPlan) -> Self {
        let count = |value: Option<i64>| value.unwrap_or_default().max(0).unsigned_abs();
        let part = PartState {
            checkpoint: to_checkpoint(saved),
            activity: PartActivity { stage: saved.stage(), why: saved.message.clone(), until: None },
            findings: PolicyFindings {
                next_test: saved.next_test.as_ref().map(|time| time.0),
                returned: count(saved.returned),
                unfinished: count(saved.unfinished),
                harmful_rate: saved.harmful_rate.map(i32::unsigned_abs),
                has_dropped_headers: saved.headers_dropped,
                moved_for_deadline: 0,
            },
            replayed_by_cause: to_replayed_by_cause(&plan.causes, &saved.causes),
            ..PartState::default()
        };
        Self {
            part,
            audit: AuditCounts {
                audited: saved.audited,
                unaudited: saved.unaudited,
                recorded: saved.recorded,
                error: saved.audit_error.clone(),
            },
            unkept: UnkeptOriginals {
                by_earlier_workers: saved.without_original.unwrap_or_default(),
                own: 0,
                why: saved.originals_error.clone(),
            },
            exits: UnverifiedExits {
                causes: saved.unverified_exits.iter().cloned().collect(),
                dropped: saved.dropping_exit.clone(),
            },
            target_depth_before: saved.checkpoint().target_depth_before,
            last_checkpoint: saved.checkpoint().last_checkpoint.clone(),
            conclusion: Conclusion {
                stayed: saved.stayed_because.clone(),
                outdated: count(saved.replayed_outdated),
                ..Conclusion::default()
            },
            outcome: saved.outcome.clone(),
        }
    }

    /// Without the positions of the moved messages.
    pub(super) fn to_status(&self, plan: &StatusPlan) -> ReplayProgress {
        let Self { part, audit, exits, conclusion, .. } = self;
        let positive = |count: u64| (count > 0).then(|| to_number(count));
        let mut status = ReplayProgress {
            returned: positive(part.findings.returned),
            unfinished: positive(conclusion.unfinished.unwrap_or(part.findings.unfinished)),
            replayed_outdated: positive(conclusion.outdated),
            harmful_rate: part.findings.harmful_rate.map(u32::cast_signed),
            headers_dropped: part.findings.has_dropped_headers,
            unverified_exits: exits.causes.iter().cloned().collect(),
            dropping_exit: exits.dropped.clone(),
            audited: audit.audited,
            unaudited: audit.unaudited,
            audit_error: audit.error.clone(),
            recorded: audit.recorded,
            without_original: self.unkept.count(),
            originals_error: self.unkept.why.clone(),
            stayed_because: conclusion.stayed.clone(),
            causes: match conclusion.causes.is_empty() {
                true => to_moved_causes(&plan.causes, &part.replayed_by_cause),
                false => conclusion.causes.clone(),
            },
            outcome: self.outcome.clone(),
            ..part.checkpoint.as_ref().map(from_checkpoint).unwrap_or_default()
        };
        status.checkpoint_mut().target_depth_before = self.target_depth_before;
        status.checkpoint_mut().last_checkpoint.clone_from(&self.last_checkpoint);
        status.duplicates_possible += to_number(conclusion.leftovers);
        status.disappeared = conclusion.disappeared.unwrap_or(status.disappeared);
        if conclusion.has_no_routes {
            status.unmovable += std::mem::take(&mut status.unroutable);
        }
        match self.outcome {
            Some(_) => status.stage_fields = StageFields::after_end(part.activity.stage),
            None => add_activity(&mut status, part, plan.total),
        }
        status
    }
}

fn add_activity(status: &mut ReplayProgress, part: &PartState, total: i64) {
    let PartActivity { stage, why, until } = &part.activity;
    status.next_test = part.findings.next_test.map(to_time);
    // The time of the next test has a field of its own.
    let end = until
        .filter(|_| status.next_test.is_none())
        .map(|time| format!("; until {} at the latest", to_time(time).0));
    status.message = why.as_ref().map(|why| shortened(why.clone() + end.as_deref().unwrap_or_default()));
    status.stage_fields = (*stage).into();
    if part.rate > 0.05 && why.is_none() {
        status.rate = Some(format!("{:.1}", part.rate));
        status.eta = time_left(total - status.replayed, part.rate);
    }
}

fn to_number(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

/// A time in the precision of the status. `x-death` has whole seconds too, so the same deaths stay after a fence.
fn to_time(time: Timestamp) -> Time {
    Time(time.to_whole_seconds())
}

fn from_checkpoint(
    Checkpoint { fence, counts, started, under_way, in_flight }: &Checkpoint,
) -> ReplayProgress {
    ReplayProgress {
        checkpoint: Some(WorkerCheckpoint {
            fence: Some(redrive_resources::Fence {
                count: to_number(fence.count),
                time: to_time(fence.time),
            }),
            under_way: to_number(*under_way),
            in_flight: to_number(*in_flight),
            ..WorkerCheckpoint::default()
        }),
        started: started.map(to_time),
        examined: to_number(counts.examined),
        matched: to_number(counts.matched),
        replayed: to_number(counts.replayed),
        failed: to_number(counts.unroutable.saturating_add(counts.unmovable)),
        unroutable: to_number(counts.unroutable),
        nacked: to_number(counts.nacked),
        quarantined: to_number(counts.quarantined),
        unmovable: to_number(counts.unmovable),
        unmovable_messages: counts.unmovable_messages.iter().take(10).map(|text| cut(text, 255)).collect(),
        skipped: to_number(counts.skipped),
        duplicates_possible: to_number(counts.duplicates_possible),
        beyond_fence: to_number(counts.beyond_fence),
        uncounted: (counts.uncounted > 0).then(|| to_number(counts.uncounted)),
        disappeared: (counts.disappeared > 0).then(|| to_number(counts.disappeared)),
        ..ReplayProgress::default()
    }
}

/// The checkpoint of an earlier worker of the same run.
fn to_checkpoint(progress: &ReplayProgress) -> Option<Checkpoint> {
    let fence = progress.checkpoint().fence.as_ref()?;
    let fence = RunFence::at(fence.count.max(0).unsigned_abs(), fence.time.0);
    let number = |value: i64| value.max(0).unsigned_abs();
    let counts = Counts {
        examined: number(progress.examined),
        matched: number(progress.matched),
        replayed: number(progress.replayed),
        unroutable: number(progress.unroutable),
        nacked: number(progress.nacked),
        quarantined: number(progress.quarantined),
        unmovable: number(progress.unmovable),
        unmovable_messages: progress.unmovable_messages.clone(),
        skipped: number(progress.skipped),
        duplicates_possible: number(progress.duplicates_possible),
        beyond_fence: number(progress.beyond_fence),
        uncounted: number(progress.uncounted.unwrap_or_default()),
        disappeared: number(progress.disappeared.unwrap_or_default()),
    };
    let started = progress.started.as_ref().map(|time| time.0);
    let under_way = number(progress.checkpoint().under_way);
    let in_flight = number(progress.checkpoint().in_flight);
    Some(Checkpoint { fence, counts, started, under_way, in_flight })
}

/// How long the remaining messages take at this rate, in whole seconds.
fn time_left(messages: i64, rate: f64) -> Option<redrive_resources::Duration> {
    let messages = u32::try_from(messages.max(0)).ok()?;
    let seconds = (f64::from(messages) / rate).ceil().max(1.0);
    // An estimate of more than ten years is useless.
    (seconds < 86_400.0 * 3_650.0).then(|| redrive_resources::Duration::from_secs(seconds as i64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts() -> Counts {
        Counts {
            examined: 1,
            matched: 2,
            replayed: 3,
            unroutable: 4,
            nacked: 5,
            quarantined: 6,
            unmovable: 7,
            unmovable_messages: vec!["m-1".to_owned()],
            skipped: 8,
            duplicates_possible: 9,
            beyond_fence: 10,
            disappeared: 11,
            uncounted: 12,
        }
    }

    #[test]
    fn checkpoint_survives_a_round_trip_through_the_status() {
        let fence = RunFence { count: 11, time: Timestamp::constant(1_800_000_000, 0) };
        let started = Some(Timestamp::constant(1_800_000_001, 0));
        let checkpoint = Checkpoint { fence, counts: counts(), started, under_way: 12, in_flight: 13 };
        let progress = from_checkpoint(&checkpoint);
        let json = serde_json::to_value(&progress).unwrap();
        let back: ReplayProgress = serde_json::from_value(json).unwrap();
        assert_eq!(to_checkpoint(&back), Some(checkpoint));
        assert_eq!(back.failed, 11);
    }

    #[test]
    fn progress_without_a_fence_has_no_checkpoint() {
        assert_eq!(to_checkpoint(&ReplayProgress::default()), None);
    }

    #[test]
    fn time_left_is_the_remaining_messages_divided_by_the_rate() {
        assert_eq!(time_left(100, 20.0), Some(redrive_resources::Duration::from_secs(5)));
        assert_eq!(time_left(0, 20.0), Some(redrive_resources::Duration::from_secs(1)));
        assert_eq!(time_left(i64::MAX, 0.1), None);
    }
}
