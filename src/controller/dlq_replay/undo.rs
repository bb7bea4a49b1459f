//! The findings of an undo that depend on the history of its pipeline. Pure.

use redrive_dead_letter::words::BrokerWords;
use redrive_resources::replay_history::ReplayHistorySpec;
use redrive_resources::{ReplayOperation, ReplayPlan};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting::counted;

/// What the reads of an undo have found.
pub(super) struct FoundOriginals {
    pub(super) selected: i64,
    /// The originals that must stay, because their message would exist twice.
    pub(super) excluded: usize,
    pub(super) has_selectors: bool,
    pub(super) is_exact: bool,
}

impl FoundOriginals {
    pub(super) fn of(plan: &ReplayPlan, excluded: usize, has_selectors: bool) -> Self {
        Self {
            selected: plan.matching,
            excluded,
            has_selectors,
            is_exact: plan.exact.is_some() || plan.matching == 0,
        }
    }
}

pub(super) fn findings(
    undone: &str,
    found: &FoundOriginals,
    history: &ReplayHistorySpec,
    words: BrokerWords,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let record = history.replays.iter().rfind(|record| record.name == undone && record.removed() > 0);
    if found.excluded > 0 {
        let originals = counted(found.excluded, "original");
        findings.push(match found.is_exact {
            true => {
                let why = format!(
                    "the undo leaves {originals}, whose {} are dead letters again, or were moved again later",
                    words.messages
                );
                Finding::info(FindingCode::AlreadyBack, why)
            }
            false => Finding::error(
                FindingCode::AlreadyBack,
                format!("the plan is too large to leave out {originals}: undo in parts, with select.limit"),
            ),
        });
    }
    if found.selected > 0 && record.is_none_or(|record| record.operation == ReplayOperation::Replay) {
        let when = if record.is_some() {
            "consumers have".to_owned()
        } else {
            format!("if {undone} was a replay, consumers have")
        };
        let message = format!(
            "{when} already received these {}: a replay of the restored ones delivers them a second time",
            words.messages
        );
        findings.push(Finding::warning(FindingCode::AlreadyDelivered, message));
    }
    if found.selected == 0 && found.excluded == 0 {
        findings.extend(
            explain_absence(undone, found, history)
                .map(|why| Finding::error(FindingCode::NothingToUndo, why)),
        );
    }
    findings
}

/// `None` if it is right that no original is selected.
fn explain_absence(undone: &str, found: &FoundOriginals, history: &ReplayHistorySpec) -> Option<String> {
    let was_undone =
        history.replays.iter().any(|record| record.undone_replay() == Some(undone) && record.removed() > 0);
    let named = Vec::from_iter(history.replays.iter().filter(|record| record.name == undone));
    match named.iter().rfind(|record| record.removed() > 0) {
        _ if was_undone => None,
        None if named.is_empty() => Some(format!(
            "the pipeline has no replay {undone:?}, and no original of it: `redrive audit` lists its replays"
        )),
        None => None,
        Some(record) if matches!(record.operation, ReplayOperation::SetAside | ReplayOperation::Undo) => {
            Some(format!(
                "{undone} has kept no originals, because its messages are still on the broker: replay or discard them there"
            ))
        }
        Some(record) if record.is_undoable() && found.has_selectors => None,
        Some(_) => Some(format!(
            "no original of {undone} is left: it has kept none, or they have expired or were purged"
        )),
    }
}

#[cfg(test)]
mod tests {
    use redrive_resources::DlqReplay;
    use redrive_resources::DlqReplaySpec;
    use redrive_resources::ReplayFrom;
    use redrive_resources::ReplayTo;
    use redrive_resources::UndoneReplay;
    use redrive_resources::conditions::now;
    use redrive_resources::replay_history::FinishedReplay;

    use super::*;

    fn finished(name: &str, spec: DlqReplaySpec) -> FinishedReplay {
        FinishedReplay {
            moved: Some(5),
            finished: Some(now()),
            ..FinishedReplay::at_start(&DlqReplay::new(name, spec), None)
        }
    }

    fn codes(replays: Vec<FinishedReplay>, selected: i64) -> Vec<FindingCode> {
        let found = FoundOriginals { selected, excluded: 0, has_selectors: false, is_exact: true };
        let history = ReplayHistorySpec { replays, ..ReplayHistorySpec::default() };
        findings("fix", &found, &history, BrokerWords::COMMON).iter().map(|finding| finding.code).collect()
    }

    #[test]
    fn only_the_undo_of_a_replay_warns_of_a_second_delivery() {
        assert_eq!(
            codes(vec![finished("fix", DlqReplaySpec::default())], 5),
            [FindingCode::AlreadyDelivered]
        );
        let discard = DlqReplaySpec { to: Some(ReplayTo::Discard {}), ..DlqReplaySpec::default() };
        assert_eq!(codes(vec![finished("fix", discard)], 5), []);
    }

    #[test]
    fn undo_without_originals_is_right_only_after_an_earlier_undo() {
        let replay = finished("fix", DlqReplaySpec::default());
        let from = Some(ReplayFrom::Originals(UndoneReplay { of: "fix".to_owned() }));
        let undo = finished("undo-fix", DlqReplaySpec { from, ..DlqReplaySpec::default() });
        assert_eq!(codes(Vec::new(), 0), [FindingCode::NothingToUndo]);
        assert_eq!(codes(vec![replay.clone()], 0), [FindingCode::NothingToUndo]);
        assert_eq!(codes(vec![replay, undo], 0), []);
    }
}
