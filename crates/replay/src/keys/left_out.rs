//! The records that the selector for outdated records does not take.

use std::collections::BTreeMap;

use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::state::{KeyState, UnknownReason};
use crate::count::with_separators;

pub(crate) fn describe_reasons(unknown: &BTreeMap<UnknownReason, u64>) -> String {
    Vec::from_iter(
        unknown.iter().map(|(why, count)| format!("{} {}", with_separators(*count), why.describe())),
    )
    .join(", ")
}

/// The records that only the selector for outdated records has left out.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeftOutRecords {
    outdated: u64,
    unknown: BTreeMap<UnknownReason, u64>,
}

impl LeftOutRecords {
    pub(crate) fn add(&mut self, state: KeyState) {
        match state {
            KeyState::Current => {}
            KeyState::Outdated(_) => self.outdated += 1,
            KeyState::Unknown(why) => *self.unknown.entry(why).or_default() += 1,
        }
    }

    pub(crate) fn findings(&self) -> Vec<Finding> {
        let outdated = match self.outdated {
            0 => None,
            1 => Some("1 record is left out, because its key has a newer record".to_owned()),
            count => Some(format!(
                "{} records are left out, because their key has a newer record",
                with_separators(count)
            )),
        };
        let unknown = (!self.unknown.is_empty()).then(|| {
            format!(
                "some records are left out, because it is unknown whether their key has a newer record: {}",
                describe_reasons(&self.unknown)
            )
        });
        let texts = [(FindingCode::OutdatedLeftOut, outdated), (FindingCode::OutdatedUnknown, unknown)];
        texts.into_iter().filter_map(|(code, text)| Some(Finding::warning(code, text?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::kafka::record::RecordPosition;

    use super::*;
    use crate::keys::state::NewerRecord;

    #[test]
    fn outdated_and_unknown_records_are_reported_separately() {
        let codes = |records: &LeftOutRecords| {
            Vec::from_iter(records.findings().into_iter().map(|finding| finding.code))
        };
        let mut records = LeftOutRecords::default();
        records.add(KeyState::Current);
        assert_eq!(codes(&records), []);
        records.add(KeyState::Unknown(UnknownReason::Expired));
        assert_eq!(codes(&records), [FindingCode::OutdatedUnknown]);
        let position = RecordPosition { partition: 0, offset: 7 };
        records.add(KeyState::Outdated(NewerRecord { position, timestamp: 0, is_tombstone: false }));
        assert_eq!(codes(&records), [FindingCode::OutdatedLeftOut, FindingCode::OutdatedUnknown]);
    }
}
