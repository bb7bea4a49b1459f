//! The causes, ids and fingerprints that a selection names, and that no message of a read has had.

use std::collections::BTreeSet;

use redrive_dead_letter::words::BrokerWords;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;

/// The causes, ids and fingerprints of the messages that earlier replays have moved.
pub type MovedNames = BTreeSet<String>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnmatchedNames {
    pub(super) causes: BTreeSet<String>,
    pub(super) ids: BTreeSet<String>,
    pub(super) fingerprints: BTreeSet<String>,
    /// A clause that lists the causes which were read.
    pub(super) read_causes: String,
}

impl UnmatchedNames {
    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.causes.iter().chain(&self.ids).chain(&self.fingerprints)
    }

    /// A queue without messages has nothing for which a cause or an id could be mistyped.
    pub fn findings(&self, moved: &MovedNames, is_queue_empty: bool, words: BrokerWords) -> Vec<Finding> {
        let BrokerWords { message, queue, .. } = words;
        let unexplained = |names: &BTreeSet<String>| {
            names.difference(moved).next().map(|_| list_names(names.difference(moved)))
        };
        let mut findings = Vec::new();
        if let Some(causes) = unexplained(&self.causes).filter(|_| !is_queue_empty) {
            let text =
                format!("some cause ids match no {message} that was read ({causes}): {}", self.read_causes);
            findings.push(Finding::warning(FindingCode::CauseNotFound, text));
        }
        if let Some(ids) = unexplained(&self.ids).filter(|_| !is_queue_empty) {
            let text = format!(
                "some ids match no selected {message}: check their spelling and the other selectors, or see whether they were replayed or discarded already with `redrive inspect --message-id ID` ({ids})"
            );
            findings.push(Finding::warning(FindingCode::IdNotFound, text));
        }
        if let Some(fingerprints) = unexplained(&self.fingerprints) {
            let text = format!(
                "some fingerprints were not found in the {queue} ({fingerprints}): a {message} gets a new fingerprint when it moves or fails again"
            );
            findings.push(Finding::warning(FindingCode::NoSuchMessage, text));
        }
        let explained = Vec::from_iter(self.names().filter(|name| moved.contains(*name)));
        if !explained.is_empty() {
            let text = format!("an earlier replay has moved {}", list_names(explained));
            findings.push(Finding::info(FindingCode::MovedBefore, text));
        }
        findings
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use FindingCode::{CauseNotFound, IdNotFound, MovedBefore, NoSuchMessage};

    #[rstest]
    #[case::mistyped(&[], false, &[CauseNotFound, IdNotFound, NoSuchMessage])]
    #[case::repeated(&["cause", "m-1", "m-2", "print"], false, &[MovedBefore])]
    #[case::one_mistyped_id(&["cause", "m-1", "print"], false, &[IdNotFound, MovedBefore])]
    #[case::empty_queue(&[], true, &[NoSuchMessage])]
    fn name_without_a_match_is_a_warning_unless_it_was_moved_before(
        #[case] moved: &[&str],
        #[case] is_queue_empty: bool,
        #[case] wanted: &[FindingCode],
    ) {
        let set = |names: &[&str]| BTreeSet::from_iter(names.iter().map(ToString::to_string));
        let unmatched = UnmatchedNames {
            causes: set(&["cause"]),
            ids: set(&["m-1", "m-2"]),
            fingerprints: set(&["print"]),
            read_causes: String::new(),
        };
        let findings = unmatched.findings(&set(moved), is_queue_empty, BrokerWords::COMMON);
        assert_eq!(Vec::from_iter(findings.iter().map(|finding| finding.code)), wanted);
    }
}
