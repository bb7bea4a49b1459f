//! The rule for success. A worker knows only its own messages, so every result passes this rule before it is reported.

use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;

use super::{DlqReplay, DlqReplaySpec, ProgressOutcome, StoredFinding};
use crate::conditions::{ReplayReason, shortened};

/// A way in which a plan covers less than its user has asked for, the most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Shortfall {
    ScanLimit,
    UnmatchedName,
    UnreadMessages,
    /// A selector, the edit or the target can't be applied to them.
    UnplannedMessages,
}

impl Shortfall {
    fn of(finding: &StoredFinding, selected: i64) -> Option<Self> {
        use FindingCode::{
            AfterCutOff, CauseNotFound, EditNotApplicable, ExpressionFailed, GroupBlocked, IdNotFound,
            NoSuchMessage, OutdatedUnknown, PathNotFound, ReadIncomplete, ScanLimit, UnknownAge,
            UnknownQueue, UnknownReason, Unplanned,
        };
        match FindingCode::from_name(finding.code.as_str())? {
            ScanLimit => Some(Self::ScanLimit),
            CauseNotFound | IdNotFound | NoSuchMessage => Some(Self::UnmatchedName),
            // An expression can select messages because they lack a field.
            PathNotFound if selected == 0 => Some(Self::UnmatchedName),
            ReadIncomplete => Some(Self::UnreadMessages),
            AfterCutOff | EditNotApplicable | ExpressionFailed | GroupBlocked | UnknownAge | UnknownQueue
            | UnknownReason | Unplanned => Some(Self::UnplannedMessages),
            // As a note, it is about selected records.
            OutdatedUnknown if finding.severity == Severity::Warning => Some(Self::UnplannedMessages),
            _ => None,
        }
    }
}

impl DlqReplay {
    /// The result of a replay that has reached `outcome`.
    pub fn judge(&self, outcome: ProgressOutcome) -> ProgressOutcome {
        match self.plan() {
            Some(plan) => self.judge_dry_run(self.spec.judge(outcome, plan.matching, &plan.findings)),
            None => outcome,
        }
    }

    /// A dry run is no success if its plan shows that selected messages would stay.
    pub fn judge_dry_run(&self, outcome: ProgressOutcome) -> ProgressOutcome {
        let Some(plan) = self.plan().filter(|_| self.spec.dry_run) else { return outcome };
        let wanted = self.message_limit().map_or(plan.matching, |limit| limit.min(plan.matching));
        if plan.movable() >= wanted {
            return outcome;
        }
        outcome.with_failure(&format!("{} of {} would stay", plan.matching - plan.movable(), plan.matching))
    }
}

impl DlqReplaySpec {
    /// As [`DlqReplay::judge`], for plans that have `selected` messages and these findings together.
    pub fn judge(
        &self,
        outcome: ProgressOutcome,
        selected: i64,
        findings: &[StoredFinding],
    ) -> ProgressOutcome {
        use ReplayReason::{
            Completed, CompletedWithFailures, MessagesReturned, PreflightFailed, ScanLimitReached,
        };
        let with_shortfall = |finding| Some((Shortfall::of(finding, selected)?, finding));
        let mut found = Vec::from_iter(findings.iter().filter_map(with_shortfall));
        found.retain(|(shortfall, _)| self.is_affected_by(*shortfall, selected));
        found.sort_by_key(|(shortfall, _)| *shortfall);
        let Some(((first, reason), others)) = found.split_first() else { return outcome };
        let result = match outcome.result {
            Completed if *first == Shortfall::ScanLimit => ScanLimitReached,
            Completed if selected == 0 && self.recovery.is_none() => PreflightFailed,
            Completed => CompletedWithFailures,
            CompletedWithFailures | MessagesReturned => outcome.result,
            _ => return outcome,
        };
        let message = shortened(format!("{}; {}", reason.message, outcome.message));
        let judged = ProgressOutcome { result, message, ..outcome };
        others.iter().fold(judged, |judged, (_, finding)| judged.with(&finding.message))
    }

    fn is_affected_by(&self, shortfall: Shortfall, selected: i64) -> bool {
        let select = self.select.as_ref();
        let is_at_limit = select.and_then(|select| select.limit).is_some_and(|limit| selected >= limit);
        // Each listed message was either found, or is reported by its name.
        let is_list =
            select.is_some_and(|select| !select.message_ids.is_empty() || !select.fingerprints.is_empty());
        // The rule of recovery can name causes that don't exist yet, and recovery counts what it leaves.
        let is_by_user = self.recovery.is_none();
        match shortfall {
            Shortfall::ScanLimit => !is_at_limit,
            Shortfall::UnmatchedName => is_by_user,
            Shortfall::UnreadMessages => !is_at_limit && (!is_list || selected == 0),
            Shortfall::UnplannedMessages => !is_at_limit && is_by_user,
        }
    }
}

#[cfg(test)]
mod tests {
    use redrive_topology::finding::Finding;
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;
    use FindingCode::{
        CauseNotFound, ExpressionFailed, IdNotFound, MovedBefore, OtherQueues, PathNotFound, ReadIncomplete,
        ScanLimit,
    };
    use ReplayReason::{
        Cancelled, Completed, CompletedWithFailures, MessagesReturned, PreflightFailed, ScanLimitReached,
    };

    fn judge(reached: ReplayReason, mut spec: Value, selected: i64, code: FindingCode) -> ReplayReason {
        json_patch::merge(&mut spec, &json!({"pipelineRef": {"name": "orders"}, "justification": "fixed"}));
        let spec: DlqReplaySpec = serde_json::from_value(spec).unwrap();
        spec.judge(ProgressOutcome::new(reached, ""), selected, &[Finding::warning(code, "").into()]).result
    }

    #[rstest]
    #[case::mistyped_cause(json!({}), 0, CauseNotFound, PreflightFailed)]
    #[case::one_mistyped_id(json!({"select": {"limit": 1}}), 1, IdNotFound, CompletedWithFailures)]
    #[case::repeated(json!({}), 0, MovedBefore, Completed)]
    #[case::failing_expression(json!({}), 0, ExpressionFailed, PreflightFailed)]
    #[case::unknown_whether_outdated(json!({}), 0, FindingCode::OutdatedUnknown, PreflightFailed)]
    #[case::mistyped_path(json!({}), 0, PathNotFound, PreflightFailed)]
    #[case::absent_field(json!({}), 5, PathNotFound, Completed)]
    #[case::held_by_another_client(json!({}), 10, ReadIncomplete, CompletedWithFailures)]
    #[case::held_beyond_the_limit(json!({"select": {"limit": 10}}), 10, ReadIncomplete, Completed)]
    #[case::held_and_unlisted(json!({"select": {"messageIds": ["m-1"]}}), 1, ReadIncomplete, Completed)]
    #[case::scan_limit(json!({}), 10, ScanLimit, ScanLimitReached)]
    #[case::shared_queue(json!({}), 0, OtherQueues, Completed)]
    #[case::rule_of_recovery(json!({"recovery": {"delays": [], "othersSucceed": false}}), 5, CauseNotFound, Completed)]
    #[case::read_of_recovery(json!({"recovery": {"delays": [], "othersSucceed": false}}), 0, ReadIncomplete, CompletedWithFailures)]
    fn success_needs_a_plan_that_covers_the_request(
        #[case] spec: Value,
        #[case] selected: i64,
        #[case] code: FindingCode,
        #[case] wanted: ReplayReason,
    ) {
        assert_eq!(judge(Completed, spec, selected, code), wanted);
    }

    #[rstest]
    #[case::nothing_stays(0, Value::Null, Completed)]
    #[case::some_stay(2, Value::Null, CompletedWithFailures)]
    #[case::limit_is_reached(2, json!(3), Completed)]
    fn dry_run_has_the_result_that_its_plan_predicts(
        #[case] staying: i64,
        #[case] limit: Value,
        #[case] wanted: ReplayReason,
    ) {
        let replay: DlqReplay = serde_json::from_value(json!({
            "metadata": {},
            "spec": {"pipelineRef": {"name": "orders"}, "justification": "fixed", "dryRun": true, "select": {"limit": limit}},
            "status": {"plan": {
                "hash": "h", "made": "2026-11-29T22:00:00Z", "inSource": 5, "matching": 5, "staying": staying,
                "routeCount": 1, "collidingIds": 0,
            }},
        }))
        .unwrap();
        assert_eq!(replay.judge(ProgressOutcome::new(Completed, "")).result, wanted);
    }

    #[rstest]
    fn other_results_stay(#[values(Cancelled, MessagesReturned)] reached: ReplayReason) {
        assert_eq!(judge(reached, json!({}), 5, IdNotFound), reached);
    }
}
