//! One transfer for all joined parts, whose counts are divided among them.

use std::sync::Arc;
use std::time::Duration;

use redrive_replay::engine::outcome::{Checkpoint, Counts, ReplayOutcome, RunEnd};
use redrive_replay::engine::{EngineOptions, ReadExtent, Setup};
use redrive_replay::settings::Limits;
use tokio::sync::watch;
use tokio::time::Instant;

use super::JointRun;
use super::check::{CheckedPart, JointCheck};
use super::journal::JointJournal;
use super::member::{JointMember, Membership};
use crate::replay_worker::transfer::{AuditedFields, RunReport, TransferPart, TransferRun, TransferSteering};

pub(super) enum JointTransferEnd {
    /// One part has ended it. Another transfer can follow a count of the returns.
    Repeat,
    /// Each part has reached its end, or must continue alone.
    Last,
}

/// A member during one transfer.
struct MovingMember<'a> {
    member: &'a JointMember,
    checked: &'a CheckedPart,
    /// `None` if it had not begun.
    before: Option<Checkpoint>,
}

impl JointRun {
    /// `elapsed` is the time since the first transfer began.
    pub(super) async fn transfer(&mut self, elapsed: Duration) -> JointTransferEnd {
        let began = Instant::now();
        let moved_before = Vec::from_iter(self.members.values().map(JointMember::moved));
        let (joined, members): (Vec<usize>, Vec<_>) = self
            .members
            .iter()
            .filter(|(_, member)| member.is_joined())
            .map(|(index, member)| (*index, member))
            .unzip();
        let parts = members.iter().map(|member| member.worker.task.to_transfer_part(&member.started, None));
        let Ok(parts) = parts.collect::<Result<Vec<_>, _>>() else { return JointTransferEnd::Last };
        let checked =
            members.iter().zip(&parts).map(|(member, part)| CheckedPart::new(member, part.tracking.clone()));
        let guard = members[0].worker.task.plan.run.guard.clone();
        let left = self.members.values().filter(|member| member.has_begun() && !member.is_joined());
        let check = Arc::new(JointCheck::new(checked.collect(), left, guard, self.words));
        let journal = Arc::new(JointJournal::new(self.audit_file.clone(), &members));
        let moving = Vec::from_iter(members.iter().zip(&check.parts).map(|(member, checked)| MovingMember {
            member,
            checked,
            before: member.worker.progress.checkpoint_so_far(),
        }));
        let run = to_transfer_run(&members, parts, check.clone(), journal.clone(), elapsed);
        let outcome = drive(run, &moving, &journal).await;

        let can_repeat = matches!(outcome, Some(ReplayOutcome::Stopped(_) | ReplayOutcome::Unroutable));
        self.divide_transfer(&moved_before, began.elapsed());
        for (index, checked) in joined.into_iter().zip(&check.parts) {
            let Some(member) = self.members.get_mut(&index) else { continue };
            let findings = checked.findings();
            member.guard = findings.guard.clone();
            member.membership = match outcome {
                Some(ReplayOutcome::Completed) => Membership::Exhausted,
                _ if can_repeat && !findings.needs_own_pace && !checked.tracking.was_refused() => {
                    Membership::Joined
                }
                _ => Membership::Alone,
            };
        }
        if can_repeat { JointTransferEnd::Repeat } else { JointTransferEnd::Last }
    }

    fn divide_transfer(&mut self, moved_before: &[u64], time: Duration) {
        let moved = Vec::from_iter(
            self.members.values().zip(moved_before).map(|(member, before)| member.moved() - before),
        );
        let total: u64 = moved.iter().sum();
        for (member, own) in self.members.values_mut().zip(moved) {
            member.on_moved_by_others(total - own);
            member.worker.progress.update(|progress| progress.rate = None);
            member.used_time += time.mul_f64(share(own, total));
        }
    }
}

fn to_transfer_run(
    members: &[&JointMember],
    parts: Vec<TransferPart>,
    check: Arc<JointCheck>,
    journal: Arc<JointJournal>,
    elapsed: Duration,
) -> TransferRun {
    let run = &members[0].worker.task.plan.run;
    let mut controls = run.initial_controls();
    // The check replaces the engine's replay guard, and only a part's own session can bypass its replay exchange.
    controls.guard.min_returns = u32::MAX;
    controls.guard.max_unroutable = 1;
    // The checklists apply the limits on messages.
    let mut limits = Limits { messages: None, ..run.limits.clone() };
    limits.deadline = limits.deadline.saturating_sub(elapsed);
    let sizes = members.iter().map(|member| member.worker.task.plan.run.limits.resources.mean_size);
    limits.resources.mean_size = sizes.max().unwrap_or_default();
    let options = EngineOptions {
        is_round: true,
        extent: ReadExtent::WholeQueue,
        planned: members.iter().map(|member| member.unmoved()).sum(),
        requeued: if members[0].started.transfer.facts().appends_requeued { limits.scan } else { 0 },
        names: run.names,
        ..EngineOptions::default()
    };
    TransferRun {
        parts,
        check,
        queue: run.from.clone(),
        setup: Setup { limits, controls, checkpoint: None, planned: None },
        options,
        audited: Some(AuditedFields::of(run)),
        journal,
    }
}

/// Runs the transfer, and keeps the progress of its members current. `None` if it was interrupted.
async fn drive(
    run: TransferRun,
    members: &[MovingMember<'_>],
    journal: &JointJournal,
) -> Option<ReplayOutcome> {
    let stop = members[0].member.worker.supervision.ended.child_token();
    let controls = watch::Sender::new(run.setup.controls.clone());
    let (sender, mut reports) = watch::channel(RunReport::default());
    let steering = TransferSteering {
        controls: controls.subscribe(),
        test_requests: Arc::default(),
        stop,
        reports: sender,
    };
    let follow = async {
        while reports.changed().await.is_ok() {
            let report = reports.borrow_and_update().clone();
            members.iter().for_each(|member| member.show(&report));
        }
    };
    let end = tokio::join!(Box::pin(run.run(steering)), follow).0;
    tracing::info!(?end, parts = members.len(), "a joint transfer has ended");
    members.iter().for_each(|member| member.record_under_way(journal.under_way()));
    match end {
        Ok(RunEnd::Finished(outcome)) => Some(outcome),
        Ok(RunEnd::Interrupted) | Err(_) => None,
    }
}

impl MovingMember<'_> {
    fn moved(&self) -> u64 {
        self.member.moved() - self.before.as_ref().map_or(0, |before| before.counts.replayed)
    }

    /// The publishes that have not led to a counted move. They bound its share of the transfer's uncertain messages.
    fn unsettled(&self) -> u64 {
        self.checked.tracking.publishes().saturating_sub(self.moved())
    }

    fn show(&self, joint: &RunReport) {
        let before = self.before.as_ref().map(|before| before.counts.clone()).unwrap_or_default();
        let replayed = self.member.moved();
        let counts = Counts {
            examined: before.examined.max(joint.counts.examined),
            matched: replayed,
            replayed,
            duplicates_possible: before.duplicates_possible
                + joint
                    .counts
                    .duplicates_possible
                    .min(self.unsettled() + self.checked.tracking.possible_leftovers()),
            ..before
        };
        let begins = self.before.is_none() && self.checked.tracking.publishes() > 0;
        self.member.worker.progress.show(&RunReport {
            fence: joint.fence.filter(|_| begins),
            rate: joint.rate * share(self.moved(), joint.counts.replayed),
            counts,
            ..joint.clone()
        });
        if replayed > 0 {
            self.member.worker.unverified_exits();
        }
    }

    fn record_under_way(&self, of_all: u64) {
        let before = self.before.as_ref().map_or(0, |before| before.under_way);
        let under_way = before + of_all.min(self.unsettled());
        self.member.worker.progress.update(|progress| progress.under_way = under_way.cast_signed());
    }
}

fn share(own: u64, total: u64) -> f64 {
    own as f64 / total.max(own).max(1) as f64
}
