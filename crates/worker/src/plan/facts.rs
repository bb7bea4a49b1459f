//! The facts that a plan stores for its worker.

use redrive_brokers::interface::PlanFacts;
use redrive_dead_letter::kept::KeptOperation;
use redrive_replay::exits::TargetExit;
use redrive_replay::exits::planned::PlannedRoutes;
use redrive_replay::plan::PlannedReplay;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::selection::unmatched::UnmatchedNames;
use redrive_resources::conditions::cut;
use redrive_resources::{MAX_PLAN_ITEMS, MAX_PLAN_VALUE, StoredFacts, StoredOriginals, StoredRoutes};
use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;

/// `planned` must have all its findings, including those for which a status has no room.
pub(super) fn collect_facts(
    run: &RunSettings,
    planned: &PlannedReplay,
    checked: &PlanFacts,
    exits: Option<&[TargetExit]>,
    unmatched: &UnmatchedNames,
    may_lose_messages: bool,
) -> StoredFacts {
    let PlannedReplay { routes, findings, summary, .. } = planned;
    let has_note =
        |code| findings.iter().any(|finding| finding.code == code && finding.severity == Severity::Info);
    // A plan without messages has checked no exits.
    let exits = exits.filter(|_| summary.as_ref().is_some_and(|counts| counts.matching > 0));
    StoredFacts {
        routes: exits
            .and_then(|exits| StoredRoutes::new(PlannedRoutes::new(routes.clone(), exits, findings))),
        originals: StoredOriginals::of(
            run,
            may_lose_messages || run.kept_for.operation != KeptOperation::Replay,
        ),
        subject: checked.subject.as_ref().map(Into::into),
        groups_digest: None,
        unmatched: unmatched.names().take(MAX_PLAN_ITEMS).map(|name| cut(name, MAX_PLAN_VALUE)).collect(),
        allows_compaction: has_note(FindingCode::TargetCompacted),
    }
}
