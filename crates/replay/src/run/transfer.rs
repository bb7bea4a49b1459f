//! The phases in which messages move: follows the strictest permit, until the run ends.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::event::{CountedReturns, RunCommand, RunObservation};
use super::stage::ReplayStage;
use super::state::PartActivity;
use super::{Run, RunPhase};
use crate::engine::outcome::{ReplayOutcome, RunEnd};
use crate::engine::{Haste, PassPermit, PassScope, ReturnCount};
use crate::policy::{Allowance, Notice, Permit, QueueRead, SurveyResult, Wait};
use crate::settings::RunPace;

/// How long a copy that can expire may be unfinished before the run explains its wait.
const MAX_SILENT_COPY: Duration = Duration::from_secs(10);

/// A read between two passes.
#[derive(Debug)]
pub(super) struct PendingRead {
    began: Timestamp,
    /// Each part that it counts, with its finished messages by then.
    parts: Vec<(usize, u64)>,
    /// Whether it counts all returns of the run.
    is_total: bool,
}

impl Run {
    pub(super) fn advance_transfer(&mut self, now: Timestamp) {
        // The end of a pass can permit the next step.
        loop {
            self.request_end();
            let was_idle = self.engine.pass_state().is_idle;
            match self.phase {
                RunPhase::Moving => self.follow_policies(now),
                RunPhase::Settling(_) => self.settle(now),
                _ => return,
            }
            self.apply_notices(now);
            let has_pass_ended = !was_idle && self.engine.pass_state().is_idle;
            let must_settle = was_idle && matches!(self.phase, RunPhase::Settling(_));
            if !has_pass_ended && !must_settle {
                return;
            }
        }
    }

    /// Applies a cancellation or a stop.
    fn request_end(&mut self) {
        if self.controls.cancel {
            self.end_transfer(RunEnd::Finished(ReplayOutcome::Cancelled));
        } else if self.is_stopping {
            self.end_transfer(RunEnd::Interrupted);
        }
    }

    /// The first outcome stays. Only a cancellation replaces a stop.
    pub(super) fn end_transfer(&mut self, end: RunEnd) {
        let replaces_stop =
            matches!(self.phase, RunPhase::Settling(RunEnd::Interrupted)) && self.controls.cancel;
        if matches!(self.phase, RunPhase::Moving) || replaces_stop {
            self.phase = RunPhase::Settling(end);
        }
    }

    /// Each part of a joint run tries again in its own session.
    pub(super) fn fail(&mut self, why: String) {
        let end =
            if self.is_joint() { RunEnd::Interrupted } else { RunEnd::Finished(ReplayOutcome::Failed(why)) };
        self.end_transfer(end);
    }

    fn follow_policies(&mut self, now: Timestamp) {
        let (permit, room) = self.ask_policies(now);
        let mut pass = self.to_pass_permit(&permit, room);
        match &permit {
            Permit::End(outcome) => {
                self.end_transfer(RunEnd::Finished(outcome.clone()));
                return self.settle(now);
            }
            _ if self.read.is_some() => {}
            Permit::Move(allowance) => self.move_messages(allowance, &mut pass, now),
            Permit::Wait(wait) => self.wait(wait, &mut pass, now),
            Permit::Read(_) if !self.engine.pass_state().is_idle => {
                self.engine.end_early(Haste::None, &pass, now)
            }
            Permit::Read(read) => self.begin_read(*read, now),
        }
        self.show(&permit, now);
    }

    /// The strictest permit, and the number of messages that each part may publish.
    fn ask_policies(&mut self, now: Timestamp) -> (Permit, Vec<u64>) {
        let (parts, context) = self.split(now);
        let permits =
            Vec::from_iter(parts.iter_mut().map(|part| part.is_moving().then(|| part.permit(context))));
        let deadline = parts.iter().filter(|part| part.is_moving()).map(|part| part.deadline(context)).min();
        deadline.inspect(|time| _ = self.output.is_due(*time, now));
        let room = permits.iter().map(|permit| match permit {
            Some(Permit::Move(allowance)) => allowance.messages,
            _ => 0,
        });
        let room = room.collect();
        match self.is_joint() {
            true => (self.join_permits(permits, now), room),
            false => (permits.into_iter().flatten().fold(Permit::UNLIMITED, Permit::and), room),
        }
    }

    fn to_pass_permit(&self, permit: &Permit, room: Vec<u64>) -> PassPermit {
        let window = self.controls.pace.window;
        let allowance = match permit {
            Permit::Move(allowance) => *allowance,
            Permit::Wait(wait) => Allowance {
                check_interval: wait
                    .check_interval
                    .filter(|interval| wait.is_pause || *interval < Wait::CHECK_INTERVAL),
                ..Allowance::of(0)
            },
            Permit::Read(_) | Permit::End(_) => Allowance::of(0),
        };
        PassPermit {
            room,
            read_window: allowance.read_window.map_or(window, |limit| limit.min(window)),
            awaits_returns: allowance.awaits_returns,
            check_interval: allowance.check_interval,
            max_unroutable: self.controls.guard.max_unroutable,
        }
    }

    fn move_messages(&mut self, allowance: &Allowance, pass: &mut PassPermit, now: Timestamp) {
        let requested = self.controls.pace.clone();
        let pace = match allowance.per_second {
            Some(limit) => RunPace { per_second: requested.per_second.min(limit), ramp: None, ..requested },
            None => requested,
        };
        self.engine.set_pace(pace, now);
        let moving = self.parts.iter().filter(|part| part.is_moving());
        let unmoved = moving.map(|part| Some(part.facts.planned?.saturating_sub(part.moved()))).sum();
        self.engine.open(PassScope {
            unmoved,
            read_window: pass.read_window,
            // A rest between two rounds earns no tokens.
            restarts_ramp: self.restarts_ramp || allowance.per_second.is_some(),
        });
        self.engine.advance(pass, now);
    }

    fn wait(&mut self, wait: &Wait, pass: &mut PassPermit, now: Timestamp) {
        wait.until.into_iter().chain(wait.review).for_each(|time| _ = self.output.is_due(time, now));
        let is_idle = self.engine.pass_state().is_idle;
        if self.output.is_due(wait.releases_at, now) {
            self.restarts_ramp |= wait.is_pause || wait.is_test;
            self.engine.end_early(Haste::None, pass, now);
            if is_idle {
                self.engine.unlock();
            }
        } else {
            self.engine.advance(pass, now);
        }
        if is_idle && wait.check_interval.is_some() {
            self.engine.check_queues(wait.check_interval, now);
        }
    }

    fn begin_read(&mut self, read: QueueRead, now: Timestamp) {
        let since = if let QueueRead::Returns { since, .. } = read { since } else { Timestamp::UNIX_EPOCH };
        let moving = self.parts.iter().enumerate().filter(|(_, part)| part.is_moving());
        let mut queries =
            Vec::from_iter(moving.filter_map(|(index, part)| part.to_return_query(index, since)));
        let finished =
            queries.iter().map(|query| (query.part, self.parts[query.part].evidence.finished().presumed));
        self.read = Some(PendingRead {
            began: now,
            parts: finished.collect(),
            is_total: since == Timestamp::UNIX_EPOCH,
        });
        let command = match read {
            QueueRead::Returns { .. } => {
                self.engine.on_locked();
                RunCommand::CountReturns(queries)
            }
            QueueRead::Survey => {
                self.engine.unlock();
                RunCommand::Observe(RunObservation::Survey(queries.pop()))
            }
        };
        self.collect_engine_commands(now);
        self.output.commands.push(command);
    }

    pub(super) fn on_returns_counted(&mut self, counts: Option<Vec<CountedReturns>>, now: Timestamp) {
        let Some(read) = self.read.take() else { return };
        let (parts, context) = self.split(now);
        for (position, &(index, finished)) in read.parts.iter().enumerate() {
            let counted = counts.as_ref().map(|counts| &counts[position]);
            let count = match counted.map(|counted| (counted.returned.complete(), counted.suspected)) {
                Some((Some(returned), suspected)) => {
                    if read.is_total {
                        parts[index].evidence.on_returns_counted(returned, finished);
                    }
                    ReturnCount::Returned(returned + suspected)
                }
                Some((None, _)) => ReturnCount::TooMany,
                None => ReturnCount::Lost,
            };
            parts[index].notify(&Notice::Counted { count, began: read.began }, context);
        }
    }

    pub(super) fn on_survey_ended(&mut self, survey: &SurveyResult, now: Timestamp) {
        let Some(read) = self.read.take() else { return };
        if let Some((&(index, finished), returned)) = read.parts.first().zip(survey.returned.complete()) {
            self.parts[index].evidence.on_returns_counted(returned, finished);
        }
        let (parts, context) = self.split(now);
        parts[0].on_survey_ended(survey, context);
    }

    fn settle(&mut self, now: Timestamp) {
        let RunPhase::Settling(end) = &self.phase else { return };
        let end = end.clone();
        if !self.engine.pass_state().is_idle {
            let is_requested =
                matches!(end, RunEnd::Interrupted | RunEnd::Finished(ReplayOutcome::Cancelled));
            let pass = self.to_pass_permit(&Permit::End(ReplayOutcome::Cancelled), vec![0; self.parts.len()]);
            return self.engine.end_early(
                if is_requested { Haste::UserWaits } else { Haste::RunEnds },
                &pass,
                now,
            );
        }
        match self.engine.finish() {
            Some(number) => self.phase = RunPhase::Saving(end, number),
            None => self.disconnect(end, now),
        }
    }

    pub(super) fn disconnect(&mut self, end: RunEnd, now: Timestamp) {
        self.phase = RunPhase::Disconnecting(end);
        self.read = None;
        self.collect_engine_commands(now);
        self.output.commands.push(RunCommand::Disconnect);
    }

    /// A pause that the run has chosen is shown before a fault, and a fault before an ordinary wait.
    fn show(&mut self, permit: &Permit, now: Timestamp) {
        let activity = self.to_activity(permit, now);
        let rate = self.engine.per_second(now);
        let total = self.engine.counts().replayed;
        let (parts, context) = self.split(now);
        for part in parts.iter_mut().filter(|part| part.end.is_none()) {
            let is_suspended = context.controls.pause.is_some();
            let deadline = (activity.why.is_some() && !is_suspended).then(|| part.deadline(context));
            part.state.activity = PartActivity { until: activity.until.or(deadline), ..activity.clone() };
            part.state.rate =
                rate * part.replayed().max(u64::from(!context.is_joint)) as f64 / total.max(1) as f64;
        }
    }

    /// A message whose copy can expire counts as moved only once it is finished, so the counts can stand still.
    fn describe_kept_originals(&self, now: Timestamp) -> Option<String> {
        let messages = self.parts[0].facts.words().messages;
        let oldest = self.engine.pass_state().oldest_unfinished_copy?;
        (now >= oldest.plus(MAX_SILENT_COPY)).then(|| {
            format!("waiting until the consumers have finished the sent {messages}, which count as moved only then")
        })
    }

    fn to_activity(&self, permit: &Permit, now: Timestamp) -> PartActivity {
        let wait = if let Permit::Wait(wait) = permit { Some(wait) } else { None };
        let pause = wait.filter(|wait| wait.is_pause);
        let obstacle =
            self.engine.obstacle(now).filter(|_| pause.is_none_or(|wait| wait.check_interval.is_some()));
        let fault = obstacle.or(self.engine.connection_problem().filter(|_| pause.is_none()));
        let messages = self.parts[0].facts.words().messages;
        // A run that only rests between two rounds keeps its turn.
        let may_last = wait.is_some_and(|wait| wait.is_pause || wait.check_interval.is_some());
        let has_released_queue = self.engine.has_released_queue() && self.read.is_none() && may_last;
        let paused = ReplayStage::Paused { has_released_queue };
        let stage = |is_test| match is_test {
            _ if !self.engine.has_connected() => ReplayStage::Connecting,
            true => ReplayStage::Testing { has_released_queue },
            false if has_released_queue => ReplayStage::AwaitingConsumers,
            false => ReplayStage::Moving,
        };
        let (stage, why) = match (fault, permit) {
            (Some(why), _) => (paused, Some(why.to_owned())),
            (None, Permit::Wait(wait)) if wait.is_pause => (paused, Some(wait.why.clone())),
            (None, Permit::Wait(wait)) => (stage(wait.is_test), Some(wait.why.clone())),
            (None, Permit::Read(QueueRead::Returns { is_test, .. })) => {
                (stage(*is_test), Some(format!("the replay counts the {messages} that failed again")))
            }
            (None, Permit::Read(QueueRead::Survey)) => {
                (stage(false), Some(format!("waiting for the result of the moved {messages}")))
            }
            (None, Permit::Move(allowance)) => (stage(allowance.is_test), self.describe_kept_originals(now)),
            (None, Permit::End(_)) => (stage(false), None),
        };
        PartActivity { stage, why, until: wait.and_then(|wait| wait.until) }
    }
}
