//! The differences that were reported and still exist. Every check finds them again, but each is reported only once.

use std::collections::BTreeSet;

use k8s_openapi::ByteString;
use redrive_resources::conditions::PipelineCondition;
use redrive_resources::{DriftAction, RetryPipelineStatus};
use sha2::{Digest, Sha256};

use super::state::DetectedDrift;

const HASH_LENGTH: usize = 4;

/// The maximum number of hashes in `status.drift.open`.
const MAX_STORED: usize = 256;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OpenDrift(BTreeSet<[u8; HASH_LENGTH]>);

impl OpenDrift {
    pub(super) fn from_findings(findings: &[DetectedDrift]) -> Self {
        Self(findings.iter().filter(|finding| finding.is_open()).map(hash).collect())
    }

    /// What an earlier process has reported. A status of 7f8b5ca has no hashes, and only shows whether drift is open.
    /// All `current` differences then count as reported.
    pub(super) fn from_status(status: &RetryPipelineStatus, current: &Self) -> Self {
        let Some(drift) = &status.drift else { return Self::default() };
        if let Some(ByteString(bytes)) = &drift.open {
            return Self(bytes.as_chunks().0.iter().copied().collect());
        }
        let drifted = status.conditions.iter().find(|one| one.type_ == PipelineCondition::Drifted.as_str());
        let is_open = drifted.is_some_and(|condition| condition.status == "True")
            && drift.last.as_ref().is_some_and(|last| last.action != DriftAction::Repaired);
        if is_open { current.clone() } else { Self::default() }
    }

    pub(super) fn to_stored(&self) -> Option<ByteString> {
        (!self.0.is_empty()).then(|| ByteString(self.0.iter().take(MAX_STORED).flatten().copied().collect()))
    }

    pub(super) fn contains(&self, finding: &DetectedDrift) -> bool {
        self.0.contains(&hash(finding))
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

fn hash(finding: &DetectedDrift) -> [u8; HASH_LENGTH] {
    let digest =
        Sha256::new().chain_update(&finding.object).chain_update([0]).chain_update(&finding.what).finalize();
    std::array::from_fn(|index| digest[index])
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    fn missing(number: usize) -> DetectedDrift {
        DetectedDrift {
            object: format!("exchange {number}"),
            what: "is missing".to_owned(),
            is_missing: true,
            by: None,
            names_author: false,
            action: DriftAction::Reported,
        }
    }

    fn status(drifted: &str, last_action: &str, open: Option<&ByteString>) -> RetryPipelineStatus {
        let time = "2027-01-08T14:15:34Z";
        serde_json::from_value(json!({
            "conditions": [{"type": "Drifted", "status": drifted, "reason": "Any", "message": "", "lastTransitionTime": time}],
            "drift": {"count": 1, "last": {"time": time, "object": "", "what": "", "action": last_action}, "open": open},
        }))
        .unwrap()
    }

    #[test]
    fn restarted_operator_knows_exactly_the_reported_differences() {
        let findings = Vec::from_iter((0..10).map(missing));
        let stored = OpenDrift::from_findings(&findings[..9]).to_stored();
        let current = OpenDrift::from_findings(&findings[1..]);
        let known = OpenDrift::from_status(&status("True", "Reported", stored.as_ref()), &current);
        assert!(findings[..9].iter().all(|finding| known.contains(finding)));
        assert!(!known.contains(&findings[9]));
    }

    #[rstest]
    #[case::open("True", "Blocked", true)]
    #[case::in_sync("False", "Reported", false)]
    #[case::only_an_obstacle_to_an_edit("True", "Repaired", false)]
    fn status_without_hashes_covers_all_differences_while_drift_is_open(
        #[case] drifted: &str,
        #[case] last_action: &str,
        #[case] is_known: bool,
    ) {
        let current = OpenDrift::from_findings(&[missing(0)]);
        let known = OpenDrift::from_status(&status(drifted, last_action, None), &current);
        assert_eq!(known.contains(&missing(0)), is_known);
    }

    #[rstest]
    #[case(0, None)]
    #[case(300, Some(1_024))]
    fn stored_hashes_fit_their_field(#[case] count: usize, #[case] bytes: Option<usize>) {
        let stored = OpenDrift::from_findings(&Vec::from_iter((0..count).map(missing))).to_stored();
        assert_eq!(stored.map(|stored| stored.0.len()), bytes);
    }
}
