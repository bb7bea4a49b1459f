//! Shows parts that move together as one replay, with one progress bar.

use std::collections::BTreeMap;

use redrive_replay::run::ReplayStage;
use redrive_resources::{DlqReplay, ReplayProgress};

use crate::cli::commands::replay::text;

/// The latest state of each part, by its index.
pub(super) struct JointProgress(BTreeMap<usize, DlqReplay>);

impl JointProgress {
    pub(super) fn new(parts: impl Iterator<Item = (usize, DlqReplay)>) -> Self {
        Self(parts.collect())
    }

    pub(super) fn update(&mut self, index: usize, replay: DlqReplay) {
        self.0.insert(index, replay);
    }

    /// A replay with the sums of all parts. It is paused only if no part runs.
    pub(super) fn to_replay(&self) -> DlqReplay {
        let rank = |part: &&DlqReplay| match part.progress() {
            Some(ReplayProgress { outcome: Some(_), .. }) => 0,
            Some(progress) if progress.stage().is_paused() => 2,
            Some(_) => 1,
            None => 3,
        };
        let mut sum = self.0.values().min_by_key(rank).expect("a joint run has parts").clone();
        let planned = self.0.values().filter_map(|part| Some(text::most(part, part.plan()?))).sum();
        sum.spec.select = None;
        let status = sum.status.get_or_insert_default();
        if let Some(plan) = &mut status.plan {
            plan.matching = planned;
            plan.staying = None;
            // The screen would take the hash of another part for a new plan.
            plan.hash.clear();
        }
        if let Some(progress) = &mut status.progress {
            let all = || self.0.values().filter_map(DlqReplay::progress);
            let rate: f64 = all().filter_map(|one| one.rate.as_ref()?.parse::<f64>().ok()).sum();
            progress.replayed = all().map(|one| one.replayed).sum();
            progress.returned = Some(all().filter_map(|one| one.returned).sum());
            progress.rate = (rate > 0.0).then(|| format!("{rate:.1}"));
            // The message of a finished part is not true of the sum.
            let stage = progress.stage();
            if matches!(
                stage,
                ReplayStage::Moving | ReplayStage::AwaitingConsumers | ReplayStage::AwaitingResults
            ) && progress.message.is_some()
                && progress.replayed < planned
            {
                let message = "checking the work queues that have finished".to_owned();
                status.conditions.iter_mut().for_each(|condition| condition.message.clone_from(&message));
                progress.message = Some(message);
            }
            let left = (planned - progress.replayed) as f64;
            progress.eta =
                (rate > 0.0).then(|| redrive_resources::Duration::from_secs((left / rate).ceil() as i64));
        }
        sum
    }
}
