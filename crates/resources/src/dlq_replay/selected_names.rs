//! The causes, ids and fingerprints by which a selection names its messages.

use std::collections::BTreeSet;

use super::{DlqReplay, DlqReplaySpec, MAX_PLAN_ITEMS};

impl DlqReplaySpec {
    /// The causes, ids and fingerprints of the selection.
    pub fn selected_names(&self) -> impl Iterator<Item = &String> {
        let select = self.select.iter();
        select.flat_map(|select| select.causes.iter().chain(&select.message_ids).chain(&select.fingerprints))
    }

    /// `None` if a list would become empty, and so select all messages.
    pub fn without_names(&self, names: &BTreeSet<String>) -> Option<Self> {
        let mut select = self.select.clone()?;
        for list in [&mut select.causes, &mut select.message_ids, &mut select.fingerprints] {
            let was_given = !list.is_empty();
            list.retain(|name| !names.contains(name));
            if was_given && list.is_empty() {
                return None;
            }
        }
        Some(Self { select: Some(select), ..self.clone() })
    }
}

impl DlqReplay {
    /// The names of its selection that its plan is known to have found.
    pub fn matched_names(&self) -> Vec<String> {
        let Some(plan) = self.plan().filter(|plan| !plan.is_uncounted()) else { return Vec::new() };
        let unmatched = &plan.facts().unmatched;
        let is_matched = |name: &&String| unmatched.len() < MAX_PLAN_ITEMS && !unmatched.contains(name);
        self.spec.selected_names().filter(is_matched).cloned().collect()
    }

    /// The causes of its moved messages. The names of its selection follow, if all their messages have moved.
    pub fn moved_names(&self) -> Vec<String> {
        let Some((plan, summary)) = self.plan().zip(self.summary()) else { return Vec::new() };
        let causes = self.progress().into_iter().flat_map(|progress| &progress.causes);
        let mut names = Vec::from_iter(causes.filter_map(|cause| cause.id.clone()));
        if summary.replayed > 0 && summary.replayed >= plan.matching {
            let mut matched = self.matched_names();
            matched.retain(|name| !names.contains(name));
            names.extend(matched);
        }
        names
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;
    use crate::conditions::ReplayReason;
    use crate::{CauseResult, ReplayProgress};

    #[rstest]
    #[case::all(2, &["kcrcrnbcxg", "m-1", "m-2"])]
    #[case::some(1, &["kcrcrnbcxg"])]
    fn id_counts_as_moved_only_if_it_has_matched_and_no_message_has_stayed(
        #[case] replayed: i64,
        #[case] wanted: &[&str],
    ) {
        let cause = CauseResult { id: Some("kcrcrnbcxg".to_owned()), replayed, ..CauseResult::default() };
        let progress = ReplayProgress { replayed, causes: vec![cause], ..ReplayProgress::default() };
        let plan = json!({
            "hash": "h", "made": "2026-11-29T22:00:00Z", "inSource": 9, "matching": 2, "routeCount": 1,
            "collidingIds": 0, "facts": {"unmatched": ["typo"]},
        });
        let select = json!({"messageIds": ["m-1", "m-2", "typo"]});
        let mut replay: DlqReplay = serde_json::from_value(json!({
            "metadata": {},
            "spec": {"pipelineRef": {"name": "orders"}, "justification": "fixed", "select": select},
            "status": {"plan": plan, "progress": progress},
        }))
        .unwrap();
        let summary = replay.to_summary(ReplayReason::CompletedWithFailures, "");
        replay.status.as_mut().unwrap().summary = Some(summary);
        assert_eq!(replay.moved_names(), wanted);
    }
}
