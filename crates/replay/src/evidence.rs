//! What a run knows about the messages that it has moved, from one history of observations.
//!
//! | grade | example | permits |
//! |---|---|---|
//! | proof | the target is empty | "succeeded" in the result |
//! | hint | a commit that may be automatic; counts that are too low for the moved messages | moving more |
//! | sign of trouble | a return; queues that have grown by the moved messages | waiting or pausing |
//! | none | live traffic hides everything | twice as many messages after [`DOUBLING_TIME`] |
//!
//! The broker's adapter states the grade of each sample. A contradiction lowers it for the rest of the run.
//!
//! Without evidence, the number doubles only up to one sample if the target has grown by at least half of the
//! unfinished messages, or if as many have entered its retry queues.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use crate::results::progress::{
    ConsumerProgress, EvidenceGrade, FailureTime, FinishedMessages, Outlook, ProgressSample, QueueOrder,
};

/// The time without evidence after which a run may move as many messages again. With the read that follows, that
/// happens at least every two minutes.
pub const DOUBLING_TIME: Duration = Duration::from_secs(110);
pub(crate) const MIN_SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
const MAX_SAMPLE_INTERVAL: Duration = Duration::from_secs(2);
/// Late counts are read this often within their delay.
const SAMPLES_PER_DELAY: u32 = 12;
/// A slow broker is read less often, so that the reads take a fifth of the time.
const PAUSE_PER_READ_TIME: u32 = 4;
/// The maximum number of commits that wait for a later one.
const MAX_COMMITS: usize = 64;

/// The result of one read of the target and its retry queues.
#[derive(Clone, Debug)]
pub enum ConsumerSample {
    Read(ProgressSample),
    /// The text is the reason, as a clause.
    Unreadable(String),
    TargetMissing(String),
}

/// The moved messages at the end of a time without evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Waiver {
    pub(crate) moved: u64,
    pub(crate) is_suspect: bool,
}

#[derive(Debug)]
pub struct Evidence {
    progress: ConsumerProgress,
    /// The messages that the target may have got, including duplicates.
    sent: u64,
    /// Those of them that don't count as moved.
    duplicates: u64,
    /// The messages that were sent when the pending sample was requested, and that time.
    pending: Option<(u64, Timestamp)>,
    next_sample: Timestamp,
    last_sample: Timestamp,
    /// Why the last read has shown nothing.
    problem: Option<String>,
    is_target_missing: bool,
    grade: EvidenceGrade,
    is_lag: bool,
    finished: FinishedMessages,
    /// Each number of committed messages, with the messages that were sent by then.
    commits: VecDeque<(u64, u64)>,
    corroborated: u64,
    without_evidence_since: Option<Timestamp>,
    waiver: Option<Waiver>,
    /// The finished and the returned messages at the last complete count.
    last_count: (u64, u64),
    /// Whether a message that fails again may be dropped.
    pub(crate) loses_failures: bool,
    pub(crate) elsewhere: OtherFailureQueues,
}

impl Default for Evidence {
    fn default() -> Self {
        Self::new(ConsumerProgress::new(ProgressSample::default(), FailureTime::default()))
    }
}

impl Evidence {
    pub fn new(progress: ConsumerProgress) -> Self {
        Self {
            progress,
            sent: 0,
            duplicates: 0,
            pending: None,
            next_sample: Timestamp::UNIX_EPOCH,
            last_sample: Timestamp::UNIX_EPOCH,
            problem: None,
            is_target_missing: false,
            grade: EvidenceGrade::Proof,
            is_lag: false,
            finished: FinishedMessages::default(),
            commits: VecDeque::new(),
            corroborated: 0,
            without_evidence_since: None,
            waiver: None,
            last_count: (0, 0),
            loses_failures: false,
            elsewhere: OtherFailureQueues::default(),
        }
    }

    pub(crate) fn on_confirmed(&mut self) {
        self.sent += 1;
    }

    /// Takes the counts while no message is in flight. `sent` includes those that may have reached the target.
    pub(crate) fn on_settled(&mut self, moved: u64, sent: u64) {
        self.sent = self.sent.max(sent);
        self.duplicates = self.sent.saturating_sub(moved);
    }

    /// When to read the consumers next. `None` while a read is pending, or could show nothing new.
    pub(crate) fn next_sample(&self) -> Option<Timestamp> {
        let is_known = self.progress.finished().certain >= self.sent
            && self.grade > EvidenceGrade::Contradicted
            && !self.progress.awaits_deliveries();
        (self.pending.is_none() && !is_known && self.sent > 0).then_some(self.next_sample)
    }

    pub(crate) fn on_sample_requested(&mut self, now: Timestamp) {
        self.pending = Some((self.sent, now));
    }

    /// The answer to a pending sample is lost when its run ends.
    pub(crate) fn forget_pending_sample(&mut self) {
        self.pending = None;
    }

    /// Returns whether the sample permits more than the last one.
    pub(crate) fn on_sample(&mut self, sample: ConsumerSample, now: Timestamp) -> bool {
        let Some((sent, requested)) = self.pending.take() else { return false };
        let before = (self.finished, self.waiver);
        let mut interval = MAX_SAMPLE_INTERVAL;
        self.is_target_missing = matches!(sample, ConsumerSample::TargetMissing(_));
        self.problem = match sample {
            ConsumerSample::Read(sample) => {
                self.record(sent, &sample, requested);
                interval = (sample.target.delay / SAMPLES_PER_DELAY).clamp(MIN_SAMPLE_INTERVAL, interval);
                sample
                    .target
                    .is_hidden()
                    .then(|| "the broker does not show the consumers' progress".to_owned())
            }
            ConsumerSample::Unreadable(why) | ConsumerSample::TargetMissing(why) => Some(why),
        };
        self.next_sample =
            requested.plus(interval.max(now.elapsed_since(requested) * (PAUSE_PER_READ_TIME + 1)));
        self.update_waiver(sent, now);
        before != (self.finished, self.waiver)
    }

    /// Takes the bound of a check of the target, which counts from the next sample on. `sent` is from before the check.
    pub(crate) fn on_target_counted(&mut self, sent: u64, max_unfinished: u64) {
        self.progress.record_max_unfinished(sent, max_unfinished);
    }

    fn record(&mut self, sent: u64, sample: &ProgressSample, requested: Timestamp) {
        self.progress.record(sent, sample, requested);
        self.is_lag |= matches!(sample.target.order, QueueOrder::Offsets(_));
        // With retries, the end of the first attempt says nothing about a later failure.
        let floor =
            if self.progress.has_retries(sample) { EvidenceGrade::Hint } else { EvidenceGrade::Contradicted };
        self.lower_grade(sample.target.grade.max(floor));
        if self.grade == EvidenceGrade::Contradicted {
            self.finished.presumed = self.finished.presumed.max(sample.target.returned.min(sent));
            return;
        }
        let finished = self.progress.finished();
        if finished.presumed > self.finished.presumed {
            self.commits.truncate(MAX_COMMITS - 1);
            self.commits.push_back((finished.presumed, sent));
        }
        self.finished = finished;
        while let Some((committed, _)) = self.commits.pop_front_if(|(_, sent)| *sent < finished.presumed) {
            self.corroborated = committed;
        }
    }

    fn lower_grade(&mut self, grade: EvidenceGrade) {
        self.grade = self.grade.min(grade);
        if self.grade == EvidenceGrade::Contradicted {
            self.finished.certain = 0;
        }
    }

    /// A time without samples proves nothing, so it does not count.
    fn update_waiver(&mut self, sent: u64, now: Timestamp) {
        let has_gap = now > std::mem::replace(&mut self.last_sample, now).plus(DOUBLING_TIME);
        let outstanding = sent.saturating_sub(self.finished.presumed);
        let outlook =
            if self.problem.is_some() { Outlook::Unknown } else { self.progress.outlook(outstanding) };
        if has_gap || outstanding == 0 || outlook == Outlook::Unfinished || self.loses_failures {
            self.without_evidence_since = None;
        } else if now >= self.without_evidence_since.get_or_insert(now).plus(DOUBLING_TIME) {
            self.without_evidence_since = Some(now);
            let moved = sent.saturating_sub(self.duplicates);
            self.waiver = Some(Waiver { moved, is_suspect: outlook == Outlook::Suspect });
        }
    }

    /// Takes the total of a complete count of the moved messages that have failed again. `finished` is from before
    /// the count began.
    pub(crate) fn on_returns_counted(&mut self, returned: u64, finished: u64) {
        self.progress.record_returns(returned, self.last_sample);
        let (earlier_finished, earlier_returned) = self.last_count;
        let new = returned.saturating_sub(earlier_returned);
        if new > self.sent.saturating_sub(earlier_finished) {
            self.lower_grade(EvidenceGrade::Contradicted);
        }
        if new > 0 {
            self.without_evidence_since = None;
            self.waiver = None;
        }
        self.last_count = (finished, returned.max(earlier_returned));
    }

    /// Both numbers count moved messages, without their duplicates.
    pub(crate) fn finished(&self) -> FinishedMessages {
        self.finished.beyond(self.duplicates)
    }

    /// The finished messages that permit the full rate. A client that commits automatically takes further records only
    /// after its work, so a commit counts once records that moved after it are committed too.
    pub(crate) fn trusted(&self) -> u64 {
        match self.grade {
            EvidenceGrade::Proof => self.finished().presumed,
            EvidenceGrade::Hint | EvidenceGrade::Contradicted => {
                self.corroborated.saturating_sub(self.duplicates)
            }
        }
    }

    /// The number of moved messages up to which the run may go while a backlog can overtake them. Messages that hang fill
    /// the prefetch, which stops the doubling. It ends once a sample beyond the `earlier` messages is certainly finished.
    pub(crate) fn limit_behind_backlog(&self, earlier: u64, sample: u64) -> u64 {
        let FinishedMessages { certain, presumed } = self.finished().beyond(earlier);
        let (_, returned) = self.last_count;
        let without_failure = presumed.saturating_sub(returned.saturating_sub(earlier));
        match self.progress.may_be_overtaken() && certain < sample {
            true => earlier + (presumed + without_failure).max(2 * sample),
            false => u64::MAX,
        }
    }

    /// The number of moved messages up to which the run may go without evidence, in whole samples beyond the first. A suspect
    /// run stays within one.
    pub(crate) fn unverified_limit(&self, sample: u64) -> u64 {
        match self.waiver.filter(|_| !self.loses_failures) {
            Some(Waiver { moved, is_suspect: false }) if moved < sample => 2 * moved,
            Some(Waiver { moved, is_suspect: false }) => 2 * moved / sample.max(1) * sample,
            Some(Waiver { moved, is_suspect: true }) => (2 * moved).min(sample),
            None => 0,
        }
    }

    /// Whether the run has stopped waiting for messages that are still unfinished.
    pub(crate) fn is_waived(&self) -> bool {
        self.waiver.is_some_and(|waiver| waiver.moved > self.finished().presumed)
    }

    /// Whether the run has waited in vain since so many messages have moved.
    pub(crate) fn has_waited_for(&self, moved: u64) -> bool {
        self.waiver.is_some_and(|waiver| waiver.moved >= moved)
    }

    /// Whether nothing has been seen of the last moved messages for [`DOUBLING_TIME`].
    pub(crate) fn is_silent(&self) -> bool {
        self.waiver.is_some_and(|waiver| !waiver.is_suspect && waiver.moved + self.duplicates >= self.sent)
    }

    /// The sent messages that no longer need a wait.
    pub(crate) fn has_finished_all(&self) -> bool {
        self.finished.presumed >= self.sent && !self.progress.awaits_deliveries()
    }

    /// The sent messages that are not known to have left the target and its retry queues.
    pub(crate) fn unfinished(&self) -> u64 {
        self.sent.saturating_sub(self.finished.certain)
    }

    /// Whether messages have left the target without a delivery. A possible duplicate may never have arrived.
    pub(crate) fn has_undelivered(&self) -> bool {
        self.progress.undelivered() > self.duplicates
    }

    pub(crate) fn sent(&self) -> u64 {
        self.sent
    }

    pub(crate) fn grade(&self) -> EvidenceGrade {
        self.grade
    }

    /// Whether the depth of the target is the lag of a consumer group.
    pub(crate) fn is_lag(&self) -> bool {
        self.is_lag
    }

    pub(crate) fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    pub(crate) fn is_target_missing(&self) -> bool {
        self.is_target_missing
    }

    pub(crate) fn set_drops_rejections(&mut self, drops_rejections: bool) {
        self.progress.set_drops_rejections(drops_rejections);
    }

    pub(crate) fn consumers(&self) -> &ConsumerProgress {
        &self.progress
    }
}

/// The queues for dead letters, except the replayed one.
#[derive(Debug, Default)]
pub(crate) struct OtherFailureQueues {
    depths: BTreeMap<String, u64>,
    arrived: BTreeMap<String, u64>,
    /// When the queues were counted, and the finished messages by then.
    counted: Option<(Timestamp, u64)>,
}

impl OtherFailureQueues {
    /// Whether a check must count them, so that it includes the failures among the `finished` messages.
    pub(crate) fn take_turn(&mut self, finished: u64, now: Timestamp) -> bool {
        let is_due =
            self.counted.is_none_or(|(time, then)| then < finished || now >= time.plus(MIN_SAMPLE_INTERVAL));
        if is_due {
            self.counted = Some((now, finished));
        }
        is_due
    }

    pub(crate) fn record(&mut self, depths: &[(String, u64)]) {
        for (queue, depth) in depths {
            if let Some(last) = self.depths.insert(queue.clone(), *depth).filter(|last| last < depth) {
                *self.arrived.entry(queue.clone()).or_default() += depth - last;
            }
        }
    }

    pub(crate) fn arrivals(&self) -> u64 {
        self.arrived.values().sum()
    }

    pub(crate) fn grown_queues(&self) -> Vec<String> {
        self.arrived.keys().cloned().collect()
    }
}

#[cfg(test)]
mod tests;
