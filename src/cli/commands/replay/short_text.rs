//! The plan and the result of a replay for the user who has requested it. `--details` shows them whole.

use jiff::Timestamp;
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{
    DlqReplay, ReplayFrom, ReplayPlan, ReplaySummary, ReplayTo, StoredCode, StoredFinding,
};
use redrive_topology::finding_code::FindingCode;

use super::result_table::result_table;
use super::text::{self, clean, number, row};
use crate::actions::replay::cause_rows::planned_rows;
use crate::actions::replay::result_view::ResultView;
use crate::cli::render::cause_cells::cause_table;

const MAX_CAUSES: usize = 3;

/// Findings that need no decision.
const ROUTINE_FINDINGS: [FindingCode; 3] =
    [FindingCode::ConsumerTimeout, FindingCode::NoErrorTypes, FindingCode::TargetGroup];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum TextLength {
    #[default]
    Whole,
    /// It leaves out the selection and the pace that the user has typed.
    Brief,
}

/// How a command prints plans and results.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplayText {
    pub(super) length: TextLength,
    /// The texts and times of the causes, as far as the command has read them.
    pub(super) causes: Vec<CauseRow>,
    /// Whether the plan may repeat what another tool has replayed.
    pub(super) lacks_start_time: bool,
}

impl ReplayText {
    pub(super) fn plan(&self, replay: &DlqReplay, plan: &ReplayPlan, capabilities: Capabilities) -> String {
        let mut out = match self.length {
            TextLength::Whole => return text::plan_with_causes(replay, plan, &self.causes, capabilities),
            TextLength::Brief if is_ordinary(replay, plan) => brief_overview(replay, plan, capabilities),
            TextLength::Brief => text::overview(replay, plan, capabilities),
        };
        if replay.deadline().to_std() != replay.spec.time_limit() || replay.spec.deadline.is_some() {
            row(&mut out, "Deadline", &replay.deadline().to_string());
        }
        if self.lacks_start_time {
            row(&mut out, "Start time", "none (--newer-than): may repeat another tool's replays");
        }
        let rows = planned_rows(plan, &self.causes);
        let shown = &rows[..rows.len().min(MAX_CAUSES)];
        if !shown.is_empty() {
            out.push('\n');
            out += &cause_table(shown, |row| text::variants(plan, row), Timestamp::now(), capabilities.words);
        }
        if rows.len() > MAX_CAUSES {
            out += &format!("and {} more: add --details\n", rows.len() - MAX_CAUSES);
        }
        if self.causes.is_empty() {
            out.extend(text::error_text_hint(replay));
        }
        let shows_times = rows.iter().all(|row| row.period.last_seen.is_some());
        let is_relevant = |finding: &&StoredFinding| match finding.code {
            // The times of the causes show the same.
            StoredCode::Known(FindingCode::StillFailing) => !shows_times || rows.len() > MAX_CAUSES,
            StoredCode::Known(code) => !ROUTINE_FINDINGS.contains(&code),
            StoredCode::Unknown(_) => true,
        };
        let findings = Vec::from_iter(plan.findings.iter().filter(is_relevant).cloned());
        if !findings.is_empty() {
            out.push('\n');
            text::finding_lines(&mut out, &findings, replay.spec.operation());
        }
        out
    }

    pub(super) fn result(&self, replay: &DlqReplay, summary: &ReplaySummary, words: BrokerWords) -> String {
        let has_plan = replay.planned_matches() > Some(0);
        if replay.spec.dry_run && summary.result == ReplayReason::Completed && has_plan {
            return text::dry_run(replay.spec.operation(), words);
        }
        let mut out = text::result_line(summary);
        out.extend(ResultView::of(replay, summary, words).as_ref().map(result_table));
        match self.length {
            TextLength::Whole => out + &text::figures(replay, summary, words),
            TextLength::Brief => out + &further_counts(replay, summary, words),
        }
    }
}

/// The counts that the message of a result lacks.
fn further_counts(replay: &DlqReplay, summary: &ReplaySummary, words: BrokerWords) -> String {
    let mut out = String::new();
    let counts =
        [("Maybe twice", summary.duplicates_possible), ("Unaudited", summary.unaudited.unwrap_or_default())];
    for (label, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
        row(&mut out, label, &number(count));
    }
    out + &text::unmovable_messages(replay, words)
}

/// Whether it returns counted, unchanged dead letters to their work queue.
fn is_ordinary(replay: &DlqReplay, plan: &ReplayPlan) -> bool {
    let spec = &replay.spec;
    spec.from() == (ReplayFrom::DeadLetter {})
        && spec.to() == (ReplayTo::WorkQueue {})
        && spec.edit().is_none()
        && !plan.is_uncounted()
        && !plan.has_unseen_messages()
}

fn brief_overview(replay: &DlqReplay, plan: &ReplayPlan, capabilities: Capabilities) -> String {
    let mut out = String::new();
    if let Some(name) = replay.metadata.name.as_ref().filter(|_| replay.metadata.namespace.is_some()) {
        row(&mut out, "Replay", &clean(name));
    }
    let most = text::most(replay, plan);
    let limit = match most < plan.matching {
        true if replay.message_limit() == Some(most) => format!(", limited to {}", number(most)),
        true => format!(", of which {} can move", number(most)),
        false => String::new(),
    };
    row(&mut out, "Selected", &format!("{} of {}{limit}", number(plan.matching), number(plan.in_queue)));
    if replay.spec.undone_replay().is_none() {
        row(&mut out, "Reaches", &text::routes(plan, capabilities.words));
    }
    text::duration_row(&mut out, replay, plan, capabilities);
    out
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::cause::row::SeenPeriod;
    use serde_json::json;

    use super::*;

    fn finished_replay() -> DlqReplay {
        let finding = |severity, check| json!({"severity": severity, "check": check, "message": check});
        let plan = json!({
            "hash": "h", "made": "2026-11-29T22:00:00Z", "inSource": 2903, "matching": 20, "routeCount": 1,
            "routes": ["orders.queue"], "collidingIds": 0, "expectedDuration": "2s",
            "causes": [{"id": "kcrcrnbcxg", "summary": "KeyError", "count": 20}],
            "findings": [finding("Warning", "StillFailing"), finding("Info", "TargetGroup"), finding("Warning", "KeyOrder")],
        });
        let summary = json!({
            "result": "Completed", "message": "every selected message was moved", "finished": "2026-11-29T22:00:00Z",
            "matched": 20, "replayed": 20, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        });
        serde_json::from_value(json!({
            "metadata": {"namespace": "shop", "name": "fix"},
            "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed"},
            "status": {"plan": plan, "summary": summary},
        }))
        .unwrap()
    }

    #[test]
    fn brief_text_has_the_causes_and_only_the_findings_that_they_do_not_show() {
        let now = Timestamp::now().as_second().unsigned_abs();
        let cause = CauseRow {
            id: "kcrcrnbcxg".to_owned(),
            summary: "KeyError".to_owned(),
            text: Some("'currency'\u{1b}".to_owned()),
            count: 96,
            period: SeenPeriod::new(Some((now - 3_060, now - 120)), true),
        };
        let brief = ReplayText { length: TextLength::Brief, causes: vec![cause], lacks_start_time: false };
        let replay = finished_replay();
        let plan = brief.plan(&replay, replay.plan().unwrap(), Capabilities::RABBITMQ);
        let result = brief.result(&replay, replay.summary().unwrap(), Capabilities::RABBITMQ.words);
        expect_test::expect![[r#"
            Replay        fix
            Selected      20 of 2,903
            Reaches       orders.queue
            Takes about   2s

            CAUSE       MESSAGES  FIRST SEEN  LAST SEEN  ERROR
            kcrcrnbcxg        20  51 min ago  2 min ago  KeyError: 'currency'\u{1b}

              ! warning: KeyOrder [KeyOrder]
            Completed: every selected message was moved
        "#]]
        .assert_eq(&(plan + &result));
    }

    #[test]
    fn brief_plan_shows_a_derived_deadline() {
        let brief = ReplayText { length: TextLength::Brief, ..ReplayText::default() };
        let mut replay = finished_replay();
        replay.status.as_mut().unwrap().plan.as_mut().unwrap().expected_duration = "4000s".parse().ok();
        let plan = brief.plan(&replay, replay.plan().unwrap(), Capabilities::RABBITMQ);
        assert!(plan.contains("Deadline      3h"), "{plan}");
    }

    #[test]
    fn brief_plan_without_the_times_of_its_causes_warns_of_recent_failures() {
        let brief = ReplayText { length: TextLength::Brief, ..ReplayText::default() };
        let replay = finished_replay();
        assert!(brief.plan(&replay, replay.plan().unwrap(), Capabilities::RABBITMQ).contains("StillFailing"));
    }
}
