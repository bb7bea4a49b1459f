//! What a plan reports about the keys of its records.
//!
//! The findings change with the work topic, so the hash of a plan leaves them out. It covers the selected records.

use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use crate::count::with_separators;
use crate::keys::{KeyCounts, OutdatedExample, OutdatedSelector, describe_reasons};
use crate::settings::setting_names::SettingNames;

pub struct KeyFindings<'a> {
    pub counts: &'a KeyCounts,
    pub selector: OutdatedSelector,
    pub names: SettingNames,
    /// Whether the records go to consumers.
    pub is_replay: bool,
}

impl KeyFindings<'_> {
    pub fn list(&self) -> Vec<Finding> {
        let for_consumers = [
            self.check_held(),
            self.check_unknown(),
            self.check_redirected(),
            self.check_overtaking(),
            self.check_copies(),
            self.check_differing(),
        ];
        let for_consumers = for_consumers.into_iter().filter(|_| self.is_replay);
        [self.check_outdated()].into_iter().chain(for_consumers).flatten().collect()
    }

    fn describe_share(&self, count: u64) -> String {
        format!("{} of {}", with_separators(count), with_separators(self.counts.selected))
    }

    fn check_held(&self) -> Option<Finding> {
        let count = Some(self.counts.held).filter(|count| *count > 0)?;
        let remedy = match (self.selector, self.names.deciding_on_outdated()) {
            (_, None) => String::new(),
            (OutdatedSelector::States, _) => {
                ": replay them with select.outdated: Include, or leave them out with select.outdated: Exclude"
                    .to_owned()
            }
            (_, Some([events, states])) => {
                format!(
                    ": use {events} if every record counts, or {states} if only the last record of a key counts"
                )
            }
        };
        let verb = if count == 1 { "stays" } else { "stay" };
        let message = format!(
            "{} {verb}, because a replay could overwrite newer data{remedy}",
            self.describe_share(count)
        );
        Some(Finding::warning(FindingCode::OutdatedHeld, message))
    }

    /// It matters only for records that stay.
    fn check_unknown(&self) -> Option<Finding> {
        let count = Some(self.counts.unknown()).filter(|count| *count > 0 && self.counts.held > 0)?;
        let message = format!(
            "for {} it is unknown whether their key has a newer record: {}",
            self.describe_share(count),
            describe_reasons(&self.counts.unknown)
        );
        Some(Finding::info(FindingCode::OutdatedUnknown, message))
    }

    fn check_outdated(&self) -> Option<Finding> {
        let count = Some(self.counts.outdated).filter(|count| *count > 0)?;
        let verb =
            if count == 1 { "has a newer record with its key" } else { "have a newer record with their key" };
        let message = format!("{} {verb}: {}", self.describe_share(count), self.describe_examples());
        Some(Finding::info(FindingCode::Outdated, message))
    }

    /// A key is hidden wherever the body is, so no status has one.
    fn describe_examples(&self) -> String {
        let describe = |OutdatedExample { id, key, newer }: &OutdatedExample| match (key, self.names) {
            (None, _) | (_, SettingNames::Fields) => format!("{id} precedes {newer}"),
            (Some(key), _) => format!("{id} (key {key}) precedes {newer}"),
        };
        let examples = Vec::from_iter(self.counts.examples.iter().map(describe));
        let for_example = if self.counts.outdated > examples.len() as u64 { "for example, " } else { "" };
        format!("{for_example}{}", examples.join(", "))
    }

    fn check_redirected(&self) -> Option<Finding> {
        let count = Some(self.counts.redirected).filter(|count| {
            *count > 0 && matches!(self.selector, OutdatedSelector::Exclude | OutdatedSelector::States)
        })?;
        let message = format!(
            "{} go to another topic than their work topic, so they can still overwrite a record that arrives while they wait there",
            self.describe_share(count)
        );
        Some(Finding::warning(FindingCode::OutdatedInTarget, message))
    }

    fn check_overtaking(&self) -> Option<Finding> {
        let count = Some(self.counts.overtaking).filter(|count| *count > 0)?;
        let message = format!(
            "for {} the plan leaves an earlier dead letter with the same key behind, which will then be outdated",
            self.describe_share(count)
        );
        Some(Finding::warning(FindingCode::EarlierRecordLeft, message))
    }

    fn check_copies(&self) -> Option<Finding> {
        let count = Some(self.counts.copies).filter(|count| *count > 0)?;
        let message = format!(
            "{} are further copies of a selected record: they count as moved, and consumers get the record once",
            self.describe_share(count)
        );
        Some(Finding::info(FindingCode::RecordCopies, message))
    }

    fn check_differing(&self) -> Option<Finding> {
        let count = Some(self.counts.differing).filter(|count| *count > 0)?;
        let message = format!(
            "for {} the dead letter differs from the record that has failed, so the replay publishes the key and the value of that record",
            self.describe_share(count)
        );
        Some(Finding::info(FindingCode::FailedRecordPublished, message))
    }

    /// Replaces the refusal of a compacted target, unless the target is another topic than the one that was checked.
    pub fn check_compacted_target(&self, topic: &str) -> Option<Finding> {
        let KeyCounts { outdated, held, unchecked_in_target, .. } = self.counts;
        if *unchecked_in_target > 0 || !self.is_replay {
            return None;
        }
        let risky = outdated + self.counts.unknown() - held;
        if risky == 0 {
            let message =
                format!("the topic {topic:?} is compacted, so a record stays if it becomes outdated");
            return Some(Finding::info(FindingCode::TargetCompacted, message));
        }
        let message = format!(
            "the topic {topic:?} is compacted, and {} can replace the newer value of their key: leave them out with {}, or use {}",
            self.describe_share(risky),
            self.names.excluding_outdated(),
            self.names.accepted_loss("overflow", "Overflow")
        );
        Some(Finding::error(FindingCode::TargetCompacted, message))
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::keys::UnknownReason;

    fn counts(change: fn(&mut KeyCounts)) -> KeyCounts {
        let mut counts = KeyCounts::default();
        counts.selected = 5;
        change(&mut counts);
        counts
    }

    fn of_replay(counts: &KeyCounts) -> KeyFindings<'_> {
        let selector = OutdatedSelector::Exclude;
        KeyFindings { counts, selector, names: SettingNames::Fields, is_replay: true }
    }

    fn summarize(findings: &[Finding]) -> String {
        Vec::from_iter(findings.iter().map(|finding| format!("{:?} {}", finding.severity, finding.code)))
            .join(", ")
    }

    #[rstest]
    #[case(counts(|_| {}), "", "")]
    #[case(counts(|counts| counts.outdated = 1), "Info Outdated", "Info Outdated")]
    #[case(counts(|counts| (counts.outdated, counts.held) = (1, 1)), "Info Outdated, Warning OutdatedHeld", "Info Outdated")]
    #[case(counts(|counts| counts.differing = 1), "Info FailedRecordPublished", "")]
    #[case(counts(|counts| counts.redirected = 1), "Warning OutdatedInTarget", "")]
    #[case(counts(|counts| counts.overtaking = 1), "Warning EarlierRecordLeft", "")]
    #[case(counts(|counts| counts.copies = 1), "Info RecordCopies", "")]
    fn risks_of_keys_are_warnings_only_if_consumers_get_the_records(
        #[case] counts: KeyCounts,
        #[case] for_replay: &str,
        #[case] for_discard: &str,
    ) {
        assert_eq!(summarize(&of_replay(&counts).list()), for_replay);
        assert_eq!(summarize(&KeyFindings { is_replay: false, ..of_replay(&counts) }.list()), for_discard);
    }

    /// Without a finding, the refusal of the compacted target stays.
    #[rstest]
    #[case(counts(|_| {}), "Info TargetCompacted")]
    #[case(counts(|counts| counts.outdated = 1), "Error TargetCompacted")]
    #[case(counts(|counts| (counts.outdated, counts.held) = (1, 1)), "Info TargetCompacted")]
    #[case(counts(|counts| counts.unknown = [(UnknownReason::Forbidden, 1)].into()), "Error TargetCompacted")]
    #[case(counts(|counts| counts.unchecked_in_target = 1), "")]
    fn compacted_target_takes_only_records_that_are_known_to_be_current(
        #[case] counts: KeyCounts,
        #[case] wanted: &str,
    ) {
        assert_eq!(summarize(of_replay(&counts).check_compacted_target("orders").as_slice()), wanted);
    }
}
